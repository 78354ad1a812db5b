/* The events of the seats, above all evidence, and the messages of attestation sessions.
 *
 * The first byte selects a valid sample.  If its high bit is set, the rest replaces the sample; otherwise it is a list of changes:
 * a u16 position and a byte to XOR.  Properties: only the one offender can be slashed; the preview foresees every outcome; the
 * supply adds up; and one nonce gets at most one partial signature. */
#include "tests/fuzz/fuzz.h"

#include "products/phantom/duties/duties.h"
#include "tests/phantom/linked.h"

enum { SEATS = 4, OFFENDER = 4, EVENTS = 10, MESSAGES = 3, AT_SENDER = 18, PARTIAL = 2 };

static struct seats_event samples[EVENTS + MESSAGES];
static struct chain *hub;

/* The latest event of the anchor that was just applied. */
static struct seats_event last_event(void)
{
    const struct dsdn_op *op = &hub->prepared.ops[hub->prepared.op_cnt - 2];
    struct seats_event e = {.type = phantom_event_table.events[op->event].type, .len = op->len};
    memcpy(e.payload, op->payload, op->len);
    return e;
}

static void new_hub(struct chain_coin *coin)
{
    const struct phantom_row_profile profile = seats_profile();
    if (hub) chain_free(hub);
    hub = seats_hub(&profile, SEATS, coin);
    CHECK(seats_apply(hub, seats_conflict(hub, OFFENDER, OFFENDER, 1, 1)) == DSDN_OUTCOME_OK);
}

static void make_event_samples(void)
{
    struct chain_coin coin;
    new_hub(&coin);
    const struct seats_event invalid = seats_heartbeat(hub, 1, false);
    const struct seats_claims claims = seats_claims(hub, 0, NULL, false);
    samples[0] = seats_equivocation(hub, OFFENDER, 2, 3);
    samples[1] = seats_two_statements(hub, OFFENDER, PHANTOM_TWO_BATCHES, PHANTOM_TWO_BATCHES);
    samples[2] = seats_invalid_vote(hub, OFFENDER, OFFENDER, 1, invalid);
    samples[3] = seats_invalid_vote(hub, 9, OFFENDER, 1, invalid);
    samples[4] = seats_conflict(hub, OFFENDER, OFFENDER, 1, 2);
    samples[5] = seats_heartbeat(hub, 1, true);
    samples[6] = (struct seats_event){.type = PHANTOM_TYPE_payout_claimed, .len = claims.len};
    memcpy(samples[6].payload, claims.last, claims.len);
    seats_add_bond(hub, &coin, OFFENDER);
    chain_anchor(hub);
    samples[7] = last_event();
    seats_add_unlock(hub, 1, SEATS_BOND + 1, 1);
    chain_anchor(hub);
    samples[8] = last_event();
    new_hub(&coin);
}

static void fuzz_event(struct seats_event e)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct chain_coin coin;
    uint8_t *payload = fuzz_copy(e.payload, e.len);
    int rc = phantom_check(hub->genesis.hash, e.type, 1, payload, e.len, &error);
    CHECK(!rc || ((rc == DSDN_E_MALFORMED || rc == DSDN_E_SIGNATURE) && error.message[0]));
    dsdn_outcome foreseen = phantom_preview(hub->s, e.type, payload, e.len);
    free(payload);
    /* Without the check, as in a replay without --verify, for a part of the inputs: each costs a new hub. */
    if (foreseen || (rc && dsdn_crc32c(0, e.payload, e.len) % 32)) return;
    hub->unchecked = true;
    chain_add_payload(hub, e.type, e.payload, e.len);
    CHECK(chain_anchor(hub) == DSDN_OUTCOME_OK || rc);
    chain_supply(hub);
    for (uint32_t n = 1; n < OFFENDER && !rc; n++) CHECK(seats_row(hub, n)->bond == phantom_profile(hub->s)->bond);
    new_hub(&coin);
}

/* ---- a session of attestor 0, who leads, and attestor 1 ---- */

static struct linked *net;
static struct linked_node *attestors[2];
static struct seats_event sent[MESSAGES];
static uint32_t partials;

static void on_submit(void *self, uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    (void)self;
    if (type != PHANTOM_TYPE_attestor_aggregate_posted) return;
    CHECK(phantom_preview(net->shards[shard]->s, type, payload, len) == DSDN_OUTCOME_OK);
    samples[9] = (struct seats_event){.type = type, .len = len};
    memcpy(samples[9].payload, payload, len);
}

static void on_send(void *self, const uint8_t seat[32], const uint8_t *message, size_t len)
{
    (void)self, (void)seat;
    partials += message[0] == PARTIAL;
    sent[message[0]].len = (uint32_t)len;
    memcpy(sent[message[0]].payload, message, len);
}

static bool on_batch_hash(void *self, uint32_t shard, uint64_t sequence, uint8_t hash[32])
{
    (void)self, (void)sequence;
    memcpy(hash, phantom_attested_link(net->shards[PHANTOM_HUB]->s, shard)->data_root, 32);
    return true;
}

static void on_random(void *self, uint8_t out[32])
{
    (void)self;
    memset(out, 7, 32);
}

/* Runs a session in which `changed`, signed by its sender, arrives before message `kind`. */
static void fuzz_session(uint32_t kind, struct seats_event changed)
{
    struct phantom_duties *duties[2];
    partials = 0;
    memset(sent, 0, sizeof sent);
    for (int i = 0; i < 2; i++) {
        const struct phantom_duties_host host = {attestors[i], linked_state, on_submit, on_send, on_batch_hash, on_random};
        const struct chain_account attest = chain_account(SEATS_ATTEST + attestors[i]->number);
        CHECK(!phantom_duties_new(&host, &(struct phantom_duties_options){&attestors[i]->key, attest.secret, 0, NULL}, &duties[i], NULL));
        phantom_duties_tick(duties[i], 1);
    }
    if (changed.len > AT_SENDER + 64) {
        struct phantom_blake3 h;
        uint8_t digest[32];
        phantom_blake3_init_tag(&h, "phantom/session/1");
        phantom_blake3_update(&h, net->shards[PHANTOM_HUB]->genesis.hash, 32);
        phantom_blake3_update(&h, changed.payload, changed.len - 64);
        phantom_blake3_final(&h, digest);
        dsdn_sign(&attestors[changed.payload[AT_SENDER] % 2]->key, digest, changed.payload + changed.len - 64);
    }
    uint8_t *exact = fuzz_copy(changed.payload, changed.len);
    for (uint32_t i = 0; i < MESSAGES; i++) {
        if (i == kind) phantom_duties_receive(duties[i % 2], exact, changed.len, 1, NULL);
        phantom_duties_receive(duties[i % 2], sent[i].payload, sent[i].len, 1, NULL);
    }
    CHECK(partials <= 1);
    free(exact);
    for (int i = 0; i < 2; i++) phantom_duties_free(duties[i]);
}

static void make_message_samples(void)
{
    struct phantom_row_profile profile = linked_profile(2, 2);
    const struct phantom_row_ticket *tickets[PHANTOM_ATTESTORS_MAX];
    profile.attest_links = 1;
    net = linked_of(profile, 1);
    const struct dsdn_state *s = net->shards[PHANTOM_HUB]->s;
    while (!phantom_attested_link(s, 1)) linked_step(net);
    CHECK(phantom_attestors(s, phantom_attested_link(s, 1), tickets) == 2);
    for (int i = 0; i < 2; i++)
        for (attestors[i] = net->nodes; !dsdn_equal32(attestors[i]->key.public_key, tickets[i]->seat);) attestors[i]++;
    fuzz_session(MESSAGES, (struct seats_event){0});
    memcpy(samples + EVENTS, sent, sizeof sent);
    CHECK(samples[9].len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!hub) make_event_samples(), make_message_samples();
    struct input in = {data, size};
    const uint8_t selector = take8(&in), which = (selector & 0x7f) % (EVENTS + MESSAGES);
    struct seats_event e = samples[which];
    if (selector & 0x80) {
        e.len = (uint32_t)(in.left < sizeof e.payload ? in.left : sizeof e.payload);
        memcpy(e.payload, in.at, e.len);
    }
    while (!(selector & 0x80) && in.left) {
        uint32_t at = take16(&in) % e.len;
        e.payload[at] ^= take8(&in);
    }
    if (which >= EVENTS) fuzz_session(which - EVENTS, e);
    else if (e.type == PHANTOM_TYPE_attestor_aggregate_posted)
        CHECK(phantom_preview(net->shards[PHANTOM_HUB]->s, e.type, e.payload, e.len) ||
              (e.len == samples[which].len && !memcmp(e.payload, samples[which].payload, e.len)));
    else fuzz_event(e);
    return 0;
}
