/* The duties of twelve seats in a hub and two shards: heartbeats, claims, evidence and attestation sessions. */
#include "tests/phantom/linked.h"

#include "products/phantom/duties/duties.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEATS = 12, ATTESTORS = 6, ALL = (1 << ATTESTORS) - 1, RETRY_MS = 1000, MESSAGES_MAX = 4096, BATCHES_MAX = 1024 };
enum { OFFER, CHALLENGE, PARTIAL, AT_SHARD = 1, AT_SENDER = 18, AT_NONCE = 19 };

struct message {
    uint32_t to;
    size_t len;
    uint8_t bytes[256];
};

static struct linked *net;
static struct chain *hub;
static struct test {
    struct phantom_duties *duties[SEATS + 1];
    struct message messages[MESSAGES_MAX];
    uint32_t sent, delivered;
    uint8_t hashes[BATCHES_MAX][32]; /* of the batches of shard 1; nobody has those of shard 2 */
    uint32_t without_data;           /* a seat that has none */
    bool (*lose)(const struct message *message);
    bool lose_events;
    uint32_t submitted[0x20], applied[phantom_EVENT_CNT];
    uint64_t random;
} t;

static const struct dsdn_state *on_state(void *self, uint32_t shard)
{
    (void)self;
    return shard < net->shard_cnt ? net->shards[shard]->s : NULL;
}

static void on_submit(void *self, uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    t.submitted[type & 0x1f]++;
    if (!t.lose_events) linked_submit(self, shard, type, payload, len);
}

static uint32_t seat_of(const uint8_t key[32])
{
    uint32_t n = 1;
    while (!dsdn_equal32(net->nodes[n].key.public_key, key)) n++;
    return n;
}

static void on_send(void *self, const uint8_t seat[32], const uint8_t *message, size_t len)
{
    (void)self;
    assert_true(t.sent < MESSAGES_MAX && len <= sizeof t.messages[0].bytes);
    t.messages[t.sent] = (struct message){.to = seat_of(seat), .len = len};
    memcpy(t.messages[t.sent++].bytes, message, len);
}

static bool on_batch_hash(void *self, uint32_t shard, uint64_t sequence, uint8_t hash[32])
{
    memcpy(hash, t.hashes[sequence], 32);
    return shard == 1 && ((struct linked_node *)self)->number != t.without_data;
}

static void on_random(void *self, uint8_t out[32])
{
    (void)self;
    t.random++;
    phantom_blake3(&t.random, sizeof t.random, out);
}

static void on_applied(const struct chain *c)
{
    chain_supply(c);
    assert_true(dsdn_head(c->s)->sequence <= BATCHES_MAX);
    if (phantom_profile(c->s)->shard == 1) memcpy(t.hashes[dsdn_head(c->s)->sequence - 1], dsdn_head(c->s)->batch_hash, 32);
    for (uint32_t n = 1; n <= SEATS; n++) phantom_duties_applied(t.duties[n], (uint32_t)phantom_profile(c->s)->shard, &c->prepared);
    for (uint32_t i = 0; i < c->prepared.op_cnt; i++) t.applied[c->prepared.ops[i].event] += !c->prepared.outcomes[i];
}

static void start(uint32_t n)
{
    const struct phantom_duties_host host = {&net->nodes[n], on_state, on_submit, on_send, on_batch_hash, on_random};
    const struct chain_account attest = chain_account(SEATS_ATTEST + n);
    phantom_duties_free(t.duties[n]);
    CHAIN_MUST(phantom_duties_new(&host, &(struct phantom_duties_options){&net->nodes[n].key, attest.secret, RETRY_MS, NULL}, &t.duties[n], &chain_error));
}

static void step(void)
{
    for (uint32_t n = 1; n <= SEATS; n++) phantom_duties_tick(t.duties[n], net->now_ms);
    for (; t.delivered < t.sent; t.delivered++) {
        const struct message *m = &t.messages[t.delivered];
        if (!t.lose || !t.lose(m)) CHAIN_MUST(phantom_duties_receive(t.duties[m->to], m->bytes, m->len, net->now_ms, &chain_error));
    }
    linked_step(net);
}

static int setup(void **state)
{
    (void)state;
    struct phantom_row_profile p = linked_profile(3, 4);
    p.attestors = ATTESTORS;
    p.attest_links = 5;
    p.attest_weighted = 1;
    net = linked_of(p, 2);
    net->applied = on_applied;
    hub = net->shards[PHANTOM_HUB];
    for (uint32_t n = 1; n <= SEATS; n++) start(n);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (uint32_t n = 1; n <= SEATS; n++) phantom_duties_free(t.duties[n]);
    linked_free(net);
    return 0;
}

static const struct phantom_row_attested_link *link_1(void)
{
    return phantom_attested_link(hub->s, 1);
}

/* Runs until shard 1 has a new link to attest, and lists its attestors. */
static void next_link(uint32_t seats[ATTESTORS])
{
    const struct phantom_row_ticket *attestors[PHANTOM_ATTESTORS_MAX];
    t.lose = NULL;
    t.without_data = 0;
    for (uint64_t old = link_1() ? link_1()->sequence : 0; !link_1() || link_1()->sequence == old;) step();
    assert_int_equal(phantom_attestors(hub->s, link_1(), attestors), ATTESTORS);
    for (int i = 0; i < ATTESTORS; i++) {
        seats[i] = seat_of(attestors[i]->seat);
        assert_int_equal(phantom_member_find(hub->s, 1, link_1()->epoch, attestors[i]->seat), -1);
    }
    t.applied[phantom_EVENT_attestor_aggregate_posted] = 0;
}

static void run(int steps)
{
    while (steps--) step();
}

static struct seats_event aggregate(const uint32_t seats[ATTESTORS], uint64_t signers, uint64_t map, const uint8_t root[32])
{
    uint32_t chosen[ATTESTORS], cnt = 0;
    uint8_t message[32], signature[64];
    for (int i = 0; i < ATTESTORS; i++)
        if (signers >> i & 1) chosen[cnt++] = seats[i];
    phantom_attest_message(hub->genesis.hash, 1, link_1()->sequence, link_1()->draw, root, message);
    seats_aggregate(chosen, cnt, message, signature);
    return seats_encode(PHANTOM_TYPE_attestor_aggregate_posted,
                        &(struct phantom_ev_attestor_aggregate_posted){1, link_1()->sequence, link_1()->draw, root, map, 0, signature});
}

static void test_the_hub_counts_each_attestor_once(void **state)
{
    (void)state;
    uint32_t seats[ATTESTORS];
    uint8_t root[32] = {1};
    next_link(seats);
    assert_int_equal(seats_apply(hub, aggregate(seats, 3, 3, root)), PHANTOM_REFUSE(NO_LINK));
    memcpy(root, link_1()->data_root, 32);
    const uint64_t before = phantom_ticket(hub->s, link_1()->draw, net->nodes[seats[1]].key.public_key)->attestations;
    assert_int_equal(seats_apply(hub, aggregate(seats, 3, 7, root)), DSDN_OUTCOME_BAD_SIGNATURE);
    assert_int_equal(seats_apply(hub, aggregate(seats, 3, 3 | 1 << ATTESTORS, root)), PHANTOM_REFUSE(BAD_MAP));
    assert_int_equal(seats_apply(hub, aggregate(seats, 3, 3, root)), DSDN_OUTCOME_OK);
    assert_int_equal(seats_apply(hub, aggregate(seats, 7, 7, root)), PHANTOM_REFUSE(BAD_MAP));
    assert_int_equal(seats_apply(hub, aggregate(seats, 15, 15, root)), DSDN_OUTCOME_OK);
    assert_int_equal(link_1()->map_low, 15);
    assert_int_equal(phantom_ticket(hub->s, link_1()->draw, net->nodes[seats[1]].key.public_key)->attestations, before + 1);
}

static void test_all_attestors_make_one_signature(void **state)
{
    (void)state;
    uint32_t seats[ATTESTORS];
    next_link(seats);
    run(2);
    assert_int_equal(link_1()->map_low, ALL);
    assert_int_equal(t.applied[phantom_EVENT_attestor_aggregate_posted], 1);
    assert_int_equal(phantom_attested_link(hub->s, 2)->map_low, 0);

    /* Repetitions get no answer, and changed messages an error. */
    const uint32_t sent = t.sent;
    for (struct message *m = t.messages + sent - 15; m < t.messages + sent; m++) {
        assert_int_equal(phantom_duties_receive(t.duties[m->to], m->bytes, m->len, net->now_ms, NULL), DSDN_OK);
        struct message changed = *m;
        changed.bytes[AT_NONCE + 5] ^= 1;
        assert_int_equal(phantom_duties_receive(t.duties[m->to], changed.bytes, m->len, net->now_ms, NULL), DSDN_E_SIGNATURE);
        assert_int_equal(phantom_duties_receive(t.duties[m->to], m->bytes, m->len - 1, net->now_ms, NULL), DSDN_E_MALFORMED);
    }
    assert_int_equal(t.sent, sent);
}

static bool lose_partial_of_3(const struct message *m)
{
    return m->bytes[0] == PARTIAL && m->bytes[AT_SENDER] == 3;
}

static void test_a_session_goes_on_without_a_lost_signer_who_then_signs_alone(void **state)
{
    (void)state;
    uint32_t seats[ATTESTORS];
    next_link(seats);
    t.lose = lose_partial_of_3;
    t.without_data = seats[5];
    run(7);
    assert_int_equal(link_1()->map_low, ALL & ~(1 << 3 | 1 << 5));
    run(3);
    assert_int_equal(link_1()->map_low, ALL & ~(1 << 5));
    assert_int_equal(t.applied[phantom_EVENT_attestor_aggregate_posted], 2);
}

static bool restart_before_the_challenge(const struct message *m)
{
    if (m->bytes[0] == CHALLENGE) start(m->to);
    return false;
}

static void test_no_nonce_signs_twice_and_none_survives_a_restart(void **state)
{
    (void)state;
    uint32_t seats[ATTESTORS], partials = 0;
    next_link(seats);
    const uint32_t sent = t.sent;
    t.lose = restart_before_the_challenge;
    run(2);
    t.lose = NULL;
    t.delivered = sent; /* all messages arrive again */
    run(10);
    for (uint32_t i = sent; i < t.sent; i++) assert_int_not_equal(t.messages[i].bytes[0], PARTIAL);
    assert_int_equal(link_1()->map_low, ALL);

    for (const struct message *a = t.messages; a < t.messages + t.sent; a++) {
        partials += a->bytes[0] == PARTIAL;
        for (const struct message *b = t.messages; a->bytes[0] == PARTIAL && b < a; b++)
            assert_true(b->bytes[0] != PARTIAL || memcmp(a->bytes + AT_NONCE, b->bytes + AT_NONCE, 66) != 0);
    }
    assert_true(partials >= 12);
}

static uint64_t all_pay(void)
{
    uint64_t sum = 0;
    for (uint32_t shard = 0; shard < 3; shard++)
        for (uint32_t n = 1; n <= SEATS; n++) sum += chain_balance(net->shards[shard], SEATS_PAYOUT + n, NULL);
    return sum;
}

/* The number of claims that all seats submit after this much time without an anchor. */
static uint32_t claims_after(uint64_t ms)
{
    uint32_t *submitted = &t.submitted[PHANTOM_TYPE_payout_claimed & 0x1f];
    *submitted = 0;
    net->now_ms += ms;
    for (uint32_t n = 1; n <= SEATS; n++) phantom_duties_tick(t.duties[n], net->now_ms);
    return *submitted;
}

/* Every open claim is submitted once in each retry period. */
static void expect_claims_repeated(void)
{
    uint32_t open = 0;
    for (uint32_t shard = 0; shard < 3; shard++)
        for (uint32_t n = 1; n <= SEATS; n++) open += seats_claims(net->shards[shard], 0, net->nodes[n].key.public_key, false).cnt;
    assert_true(open > 0);
    assert_int_equal(claims_after(RETRY_MS), open);
    assert_int_equal(claims_after(RETRY_MS - 1), 0);
    assert_int_equal(claims_after(1), open);
}

static void test_fees_of_a_shard_reach_its_seats_and_the_attestors(void **state)
{
    (void)state;
    struct chain_coin coin;
    chain_pay(hub, &net->rich, 5, 1, 10 * PHANTOM_COIN);
    while (!chain_balance(net->shards[1], 5, &coin)) step();
    const uint64_t before = all_pay();
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(&coin)}};
    uint8_t id[32];
    tx.outputs[tx.output_cnt++] = (struct phantom_rec_output){.value = 9 * PHANTOM_COIN, .shard = 1, .lock = coin.owner.key};
    chain_add_tx(net->shards[1], &tx, &coin.owner, id);

    /* Claims are lost and all seats restart: the paths follow from the state alone. */
    t.lose_events = true;
    run(20);
    expect_claims_repeated();
    t.lose_events = false;
    for (uint32_t n = 1; n <= SEATS; n++) start(n);
    run(2);
    assert_true(all_pay() - before >= PHANTOM_COIN * 8 / 10);
    run(60);
    assert_in_range(all_pay() - before, PHANTOM_COIN - 10000, PHANTOM_COIN + 100000);
}

static void test_attestations_weigh_80_to_120_by_those_of_the_previous_draw(void **state)
{
    (void)state;
    uint32_t weighted = 0;
    for (uint64_t draw = phantom_epoch(hub->s) - 3; draw > 1; draw--) {
        uint64_t previous[SEATS + 1], most = 0;
        for (uint32_t n = 1; n <= SEATS; n++) {
            previous[n] = phantom_ticket(hub->s, draw - 1, net->nodes[n].key.public_key)->attestations;
            if (previous[n] > most) most = previous[n];
        }
        for (uint32_t n = 1; n <= SEATS && most; n++) {
            const struct phantom_row_ticket *ticket = phantom_ticket(hub->s, draw, net->nodes[n].key.public_key);
            assert_int_equal(ticket->weight, ticket->attestations * (80 + 40 * previous[n] / most));
            weighted += ticket->weight > 0;
        }
    }
    assert_true(weighted >= 2 * ATTESTORS);
}

static void test_a_heartbeat_is_repeated_until_it_counts(void **state)
{
    (void)state;
    for (uint64_t epoch = phantom_epoch(hub->s); epoch == phantom_epoch(hub->s);) step();
    uint32_t *submitted = &t.submitted[PHANTOM_TYPE_seat_heartbeat & 0x1f];
    *submitted = 0;
    t.lose_events = true;
    phantom_duties_tick(t.duties[1], net->now_ms);
    phantom_duties_tick(t.duties[1], net->now_ms + RETRY_MS - 1);
    t.lose_events = false;
    phantom_duties_tick(t.duties[1], net->now_ms += RETRY_MS);
    chain_anchor(hub);
    assert_non_null(phantom_ticket(hub->s, phantom_epoch(hub->s), net->nodes[1].key.public_key));
    phantom_duties_tick(t.duties[1], net->now_ms += RETRY_MS);
    assert_int_equal(*submitted, 2);
}

static void test_evidence_is_posted_until_the_hub_has_it(void **state)
{
    (void)state;
    static struct phantom_payload payload;
    const uint64_t bond = phantom_profile(hub->s)->bond, epoch = phantom_epoch(net->shards[1]->s);
    const uint32_t forker = seat_of(phantom_member(hub->s, 1, epoch, 0)->seat);
    const uint32_t cheat = seat_of(phantom_member(hub->s, PHANTOM_HUB, phantom_epoch(hub->s), 0)->seat);
    const uint32_t witness = seat_of(phantom_member(hub->s, PHANTOM_HUB, phantom_epoch(hub->s), 1)->seat);
    struct phantom_equivocation two = {.seat = net->nodes[forker].key.public_key};
    uint8_t headers[2][PHANTOM_VERTEX_HEADER_MAX];
    for (uint8_t i = 0; i < 2; i++) {
        const struct phantom_vertex v = seats_vertex(net->shards[1]->genesis.hash, forker, epoch, 3, i);
        two.headers[i] = (struct dsdn_view){headers[i], phantom_vertex_encode(&v, headers[i])};
    }
    const struct phantom_vertex invalid = seats_vertex_with(hub, cheat, 1, seats_heartbeat(hub, 1, false), &payload);
    for (int i = 0; i < 2; i++) {
        phantom_duties_equivocated(t.duties[witness], 1, &two);
        phantom_duties_invalid(t.duties[witness], PHANTOM_HUB, &invalid, &payload, 2, NULL);
    }
    const uint64_t before = all_pay();
    t.lose_events = true;
    step();
    t.lose_events = false;
    run(4);
    assert_int_equal(t.submitted[PHANTOM_TYPE_equivocation_evidence & 0x1f], 2);
    assert_int_equal(seats_row(hub, forker)->bond, 0);
    assert_int_equal(seats_row(hub, cheat)->bond, cheat == forker ? 0 : bond / 2);
    assert_in_range(all_pay() - before, bond * 3 / 2 - 2 * SEATS, bond * 3 / 2 + 100000);
}

/* A network in which no seat has been slashed. */
static int fresh_network(void **state)
{
    teardown(state);
    memset(&t, 0, sizeof t);
    return setup(state);
}

static void expect_bonds(uint32_t offender, uint64_t percent_left)
{
    const uint64_t bond = phantom_profile(hub->s)->bond;
    for (uint32_t n = 1; n <= SEATS; n++) assert_int_equal(seats_row(hub, n)->bond, n == offender ? bond * percent_left / 100 : bond);
}

static void test_a_vote_for_an_invalid_parent_is_reported(void **state)
{
    (void)state;
    static struct phantom_payload payload;
    uint32_t seats[ATTESTORS];
    next_link(seats);
    const uint32_t voter = seat_of(phantom_member(hub->s, PHANTOM_HUB, phantom_epoch(hub->s), 0)->seat);
    const struct phantom_vertex invalid = seats_vertex_with(hub, voter % SEATS + 1, 1, seats_heartbeat(hub, 1, false), &payload);
    struct phantom_vertex child = seats_vertex(hub->genesis.hash, voter, invalid.epoch, 9, 0);
    memcpy(child.parents[1], invalid.id, 32);
    phantom_vertex_sign(&child, &net->nodes[voter].key);
    phantom_duties_invalid(t.duties[voter % SEATS + 1], PHANTOM_HUB, &invalid, &payload, 2, &child);
    step();
    expect_bonds(voter, 50);
}

static void test_two_data_roots_of_an_attestor_are_found(void **state)
{
    (void)state;
    uint32_t seats[ATTESTORS];
    const uint8_t other[32] = {1};
    next_link(seats);
    /* Attestor 2 has no data, so it signs only the wrong root.  The claim that attestor 1 signs it too is forged. */
    t.without_data = seats[2];
    assert_int_equal(seats_apply(hub, aggregate(seats, 1 << 2, 1 << 1 | 1 << 2, other)), PHANTOM_REFUSE(NO_LINK));
    on_applied(hub);
    assert_int_equal(seats_apply(hub, aggregate(seats, 1 << 2 | 1 << 4, 1 << 2 | 1 << 4, other)), PHANTOM_REFUSE(NO_LINK));
    on_applied(hub);
    run(6);
    assert_int_equal(link_1()->map_low, ALL & ~(1 << 2));
    expect_bonds(seats[4], 75);
}

/* The latest link of this shard that a seat has signed, and that seat's LinkSigned for another hash. */
static struct seats_event second_link(uint32_t shard, uint32_t *offender)
{
    const struct dsdn_state *s = net->shards[shard]->s;
    const struct phantom_row_link_signature *row = NULL;
    for (uint32_t i = 0; i < s->tables[phantom_TABLE_link_signature].row_end; i++) {
        const struct phantom_row_link_signature *r = phantom_link_signature_at(s, i);
        if (r->signature_len && (!row || memcmp(r->sequence, row->sequence, 8) > 0)) row = r;
    }
    assert_non_null(row);
    uint8_t hash[32] = {1}, message[32], signature[64];
    const struct phantom_ev_link_signed e = {dsdn_load64_be(row->sequence), __builtin_bswap32(dsdn_load32(row->epoch)), row->seat, hash, signature};
    *offender = seat_of(row->seat);
    phantom_link_message(dsdn_head(s)->genesis, e.epoch, e.sequence, hash, message);
    dsdn_sign(&net->nodes[*offender].key, message, signature);
    return seats_encode(PHANTOM_TYPE_link_signed, &e);
}

static void test_a_second_link_is_found_among_refused_events(void **state)
{
    (void)state;
    uint32_t seats[ATTESTORS], offender;
    next_link(seats);
    struct seats_event e = second_link(1, &offender);
    const struct dsdn_frame frame = {e.type, 1, e.len, e.payload};
    struct phantom_duties *witness = t.duties[offender % SEATS + 1];

    /* A forgery proves nothing, and uses up the time for verifications. */
    e.payload[e.len - 40] ^= 1;
    phantom_duties_refused(witness, 1, &frame, net->now_ms);
    e.payload[e.len - 40] ^= 1;
    phantom_duties_refused(witness, 1, &frame, net->now_ms + 99);
    step();
    expect_bonds(0, 0);
    phantom_duties_refused(witness, 1, &frame, net->now_ms);
    step();
    expect_bonds(offender, 0);
}

static struct seats_event relayed;

static bool keep_relayed(uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    (void)shard;
    if (type != relayed.type || len > sizeof relayed.payload) return false;
    memcpy(relayed.payload, payload, relayed.len = len);
    return false;
}

/* Three of four seats sign a second state root, and relay it. */
static void test_the_signers_of_a_second_relayed_link_are_found(void **state)
{
    for (int from_hub = 0; from_hub < 2; from_hub++) {
        if (from_hub) fresh_network(state);
        relayed = (struct seats_event){.type = from_hub ? PHANTOM_TYPE_hub_linked : PHANTOM_TYPE_shard_linked};
        net->lose = keep_relayed;
        while (!relayed.len) step();
        net->lose = NULL;
        const struct dsdn_event_desc *desc = &phantom_catalogue.events->events[dsdn_event_find(phantom_catalogue.events, relayed.type)];
        union {
            struct phantom_ev_hub_linked hub;
            struct phantom_ev_shard_linked shard;
        } e;
        CHAIN_MUST(dsdn_event_decode(desc, 1, relayed.payload, relayed.len, &e, &chain_error));
        uint8_t *root = relayed.payload + ((from_hub ? e.hub.state_root : e.shard.state_root) - relayed.payload), hash[32], message[32];
        root[0] ^= 1;
        if (from_hub) {
            phantom_link_message(e.hub.genesis, e.hub.epoch, e.hub.sequence, root, message);
        } else {
            phantom_link_hash(relayed.payload, (size_t)(e.shard.routes.items + e.shard.routes.len - relayed.payload), hash);
            phantom_link_message(e.shard.genesis, e.shard.epoch, e.shard.sequence, hash, message);
        }
        uint32_t signers = 0;
        for (struct dsdn_list list = from_hub ? e.hub.signers : e.shard.signers; list.count;) {
            const struct phantom_rec_signer signer = phantom_next_signer(&list);
            if (!signer.signature) continue;
            signers |= 1u << seat_of(signer.seat);
            dsdn_sign(&net->nodes[seat_of(signer.seat)].key, message, relayed.payload + (signer.signature - relayed.payload));
        }
        assert_int_equal(__builtin_popcount(signers), 3);
        const struct dsdn_frame frame = {relayed.type, 1, relayed.len, relayed.payload};
        phantom_duties_refused(t.duties[__builtin_ctz(~signers & ~1u)], from_hub ? e.hub.shard : PHANTOM_HUB, &frame, net->now_ms);
        step();
        for (uint32_t n = 1; n <= SEATS; n++) assert_int_equal(!seats_row(hub, n)->bond, signers >> n & 1);
    }
}

static void test_the_lowest_ranks_attest_until_their_draw_is_paid(void **state)
{
    (void)state;
    uint32_t seats[ATTESTORS];
    uint8_t ranks[SEATS + 1][32], text[81] = {[32] = 1}, expected[32], message[32];
    next_link(seats);
    const struct phantom_row_attested_link link = *link_1();
    assert_int_equal(phantom_shard(hub->s, 1)->links, 5);
    assert_int_equal(link.draw, link.requested_at / 16 - 1);
    for (uint32_t n = 1; n <= SEATS; n++) {
        memcpy(text, phantom_ticket(hub->s, link.draw, net->nodes[n].key.public_key)->ticket, 32);
        phantom_blake3_tagged("phantom/attestor/1", text, 33, ranks[n]);
        if (phantom_member_find(hub->s, 1, link.epoch, net->nodes[n].key.public_key) >= 0)
            memset(ranks[n], 0xff, 32);
    }
    for (uint32_t i = 0; i < ATTESTORS; i++) {
        uint32_t lower = 0;
        for (uint32_t n = 1; n <= SEATS; n++) lower += memcmp(ranks[n], ranks[seats[i]], 32) < 0;
        assert_int_equal(lower, i);
    }
    text[33] = 2, text[41] = 3, text[80] = 4;
    phantom_blake3_tagged("phantom/attest/1", text, sizeof text, expected);
    phantom_attest_message(text, 1, 2, 3, text + 49, message);
    assert_memory_equal(message, expected, 32);

    /* No seat signs a root that its log does not have. */
    t.hashes[link.sequence - 1][0] ^= 1;
    for (uint32_t i = 0; i < ATTESTORS; i++) phantom_duties_tick(t.duties[seats[i]], net->now_ms);
    assert_int_equal(t.sent, 0);

    const struct seats_event good = aggregate(seats, 1, 1, link.data_root);
    static const struct {
        size_t at; /* of the sequence, the draw, and both halves of the map */
        dsdn_outcome outcome;
    } changes[] = {{1, PHANTOM_REFUSE(NO_LINK)},
                   {9, PHANTOM_REFUSE(NO_LINK)},
                   {49, PHANTOM_REFUSE(BAD_MAP)},
                   {57, PHANTOM_REFUSE(BAD_MAP)}};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        struct seats_event e = good;
        e.payload[changes[i].at] ^= 1;
        assert_int_equal(phantom_preview(hub->s, e.type, e.payload, e.len), changes[i].outcome);
        assert_int_equal(seats_check(hub, e), changes[i].at == 49 ? DSDN_E_MALFORMED : DSDN_OK);
    }
    chain_wait(hub, 16 * (link.draw + 3) - 1 - phantom_ledger(hub->s)->index);
    assert_int_equal(seats_apply(hub, good), DSDN_OUTCOME_OK);
    assert_int_equal(seats_apply(hub, good), PHANTOM_REFUSE(NO_LINK));
    assert_int_equal(phantom_ticket(hub->s, link.draw, net->nodes[seats[0]].key.public_key)->weight, 1);
}

/* Delivers a message after a seat has flipped bits of one byte and signed it. */
static int deliver_changed(struct message m, uint32_t signer, size_t at, uint8_t bits)
{
    uint8_t text[32 + sizeof m.bytes], digest[32];
    m.bytes[at] ^= bits;
    memcpy(text, hub->genesis.hash, 32);
    memcpy(text + 32, m.bytes, m.len - 64);
    phantom_blake3_tagged("phantom/session/1", text, 32 + m.len - 64, digest);
    dsdn_sign(&net->nodes[signer].key, digest, m.bytes + m.len - 64);
    return phantom_duties_receive(t.duties[m.to], m.bytes, m.len, net->now_ms, NULL);
}

static void test_a_session_refuses_signed_messages_that_are_wrong(void **state)
{
    (void)state;
    enum { AT_SEQUENCE = 2, AT_DRAW = 10, AT_BODY = AT_NONCE + 66 };
    static const uint8_t malformed[][2] = {{0, 3},         {AT_SHARD, 1 ^ 64},
                                           {AT_SENDER, 5}, {AT_SENDER, 5 ^ ATTESTORS},
                                           {AT_NONCE, 8},  {AT_NONCE + 33, 8}};
    const struct message *offers = t.messages, *challenges = offers + 5, *partial = challenges + 5;
    uint32_t seats[ATTESTORS];
    next_link(seats);
    for (uint32_t i = 0; i < ATTESTORS; i++) phantom_duties_tick(t.duties[seats[i]], net->now_ms);
    for (size_t i = 0; i < 4; i++) assert_int_equal(deliver_changed(offers[i], seats[i + 1], 0, 0), DSDN_OK);
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
        assert_int_equal(deliver_changed(offers[4], seats[5], malformed[i][0], malformed[i][1]),
                         DSDN_E_MALFORMED);
    struct message misdirected = offers[4];
    misdirected.to = seats[1];
    assert_int_equal(deliver_changed(misdirected, seats[5], 0, 0), DSDN_E_MALFORMED);
    assert_int_equal(deliver_changed(offers[4], seats[5], AT_SEQUENCE, 1), DSDN_OK);
    assert_int_equal(deliver_changed(offers[4], seats[5], AT_DRAW, 1), DSDN_OK);
    assert_int_equal(t.sent, 5);
    assert_int_equal(deliver_changed(offers[4], seats[5], 0, 0), DSDN_OK);

    /* A map without the receiver, or with an unknown attestor, uses up the nonce. */
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(deliver_changed(challenges[i], seats[0], AT_BODY, i ? 1 << ATTESTORS : 2),
                         DSDN_E_MALFORMED);
        assert_int_equal(deliver_changed(challenges[i], seats[0], 0, 0), DSDN_OK);
    }
    assert_int_equal(deliver_changed(challenges[2], seats[1], AT_SENDER, 1), DSDN_E_MALFORMED);
    assert_int_equal(deliver_changed(challenges[2], seats[0], AT_NONCE, 1), DSDN_OK);
    assert_int_equal(t.sent, 10);
    assert_int_equal(deliver_changed(challenges[2], seats[0], 0, 0), DSDN_OK);
    assert_int_equal(deliver_changed(offers[2], seats[3], AT_NONCE, 1), DSDN_OK); /* too late to count */
    assert_int_equal(deliver_changed(*partial, seats[3], AT_NONCE, 1), DSDN_OK);
    assert_int_equal(deliver_changed(*partial, seats[3], AT_BODY + 31, 1), DSDN_E_SIGNATURE);
}

static void test_two_batches_are_reported_by_others_and_not_by_their_signer(void **state)
{
    (void)state;
    static const uint8_t hashes[2][32] = {{1}, {2}};
    uint8_t message[32], signatures[2][64];
    const uint32_t epoch = (uint32_t)phantom_epoch(hub->s);
    const uint32_t offender = seat_of(phantom_member(hub->s, PHANTOM_HUB, epoch, 0)->seat);
    const struct phantom_equivocation two = {.seat = net->nodes[offender].key.public_key,
                                             .batches = true,
                                             .set_id = epoch,
                                             .sequence = 7,
                                             .hashes = {hashes[0], hashes[1]},
                                             .signatures = {signatures[0], signatures[1]}};
    for (size_t i = 0; i < 2; i++) {
        dsdn_certificate_message(hub->genesis.hash, epoch, 7, hashes[i], message);
        dsdn_sign(&net->nodes[offender].key, message, signatures[i]);
    }
    phantom_duties_equivocated(t.duties[offender], PHANTOM_HUB, &two);
    step();
    expect_bonds(0, 0);
    phantom_duties_equivocated(t.duties[offender % SEATS + 1], PHANTOM_HUB, &two);
    step();
    expect_bonds(offender, 0);
}

static void test_an_attestor_needs_its_key_and_the_log_but_no_peers(void **state)
{
    enum { OTHER_KEY, NO_LOG, ALONE };
    static const uint8_t zero[32];
    uint32_t seats[ATTESTORS];
    struct phantom_duties *d;
    (void)state;
    next_link(seats);
    struct linked_node *leader = &net->nodes[seats[0]];
    struct phantom_duties_host host = {leader, on_state, on_submit, NULL, NULL, NULL};
    assert_int_equal(
        phantom_duties_new(&host, &(struct phantom_duties_options){&leader->key, zero, 0, NULL}, &d, NULL),
        DSDN_E_USAGE);
    host.random = on_random;
    assert_int_equal(phantom_duties_new(&host, &(struct phantom_duties_options){NULL, zero, 0, NULL}, &d, NULL),
                     DSDN_E_USAGE);
    assert_int_equal(
        phantom_duties_new(&host, &(struct phantom_duties_options){&leader->key, zero, 0, NULL}, &d, NULL),
        DSDN_E_MALFORMED);
    phantom_duties_tick(t.duties[seats[1]], net->now_ms);
    const struct message *offer = &t.messages[t.sent - 1];
    for (int n = OTHER_KEY; n <= ALONE; n++) {
        const struct chain_account attest = chain_account(SEATS_ATTEST + seats[n == OTHER_KEY]);
        const uint64_t nonces = t.random;
        host.batch_hash = n == NO_LOG ? NULL : on_batch_hash;
        host.send = n == ALONE ? NULL : on_send;
        CHAIN_MUST(phantom_duties_new(&host, &(struct phantom_duties_options){&leader->key, attest.secret, 0, NULL},
                                      &d, &chain_error));
        phantom_duties_tick(d, net->now_ms);
        assert_int_equal(t.random - nonces, n == ALONE);
        assert_int_equal(phantom_duties_receive(d, offer->bytes, offer->len, net->now_ms + 9000, NULL),
                         DSDN_OK);
        assert_int_equal(phantom_duties_receive(d, offer->bytes, offer->len + 1, net->now_ms, NULL),
                         DSDN_E_MALFORMED);
        phantom_duties_tick(d, net->now_ms + 9000);
        assert_int_equal(t.random - nonces, n == ALONE);
        phantom_duties_free(d);
    }
    chain_anchor(hub);
    assert_int_equal(link_1()->map_low, 1);
}

static void test_a_leader_signs_alone_when_the_hub_has_most_of_its_aggregate(void **state)
{
    uint32_t seats[ATTESTORS];
    (void)state;
    next_link(seats);
    t.lose_events = true;
    run(1);
    t.lose_events = false;
    assert_int_equal(seats_apply(hub, aggregate(seats, 30, 30, link_1()->data_root)), DSDN_OUTCOME_OK);
    net->now_ms += 8 * RETRY_MS;
    run(1);
    assert_int_equal(link_1()->map_low, ALL);
}

static void test_a_node_without_a_seat_reports_and_spends_no_time_on_what_it_knows(void **state)
{
    const struct phantom_duties_host host = {.self = net->nodes, .state = on_state, .submit = on_submit};
    const uint32_t *submitted = &t.submitted[PHANTOM_TYPE_conflicting_da_evidence & 0x1f];
    const uint8_t other[32] = {1};
    uint32_t seats[ATTESTORS];
    struct phantom_duties *d;
    (void)state;
    next_link(seats);
    const struct seats_event first = aggregate(seats, 1, 1, link_1()->data_root),
                             second = aggregate(seats, 1, 1, other);
    struct seats_event events[] = {first,
                                   first,
                                   second,
                                   second,
                                   {first.type, 1, {0}},
                                   {PHANTOM_TYPE_link_signed, 1, {0}},
                                   {PHANTOM_TYPE_shard_linked, 1, {0}},
                                   {PHANTOM_TYPE_hub_linked, 1, {0}},
                                   second};
    events[2].payload[8]++; /* the sequence */
    events[3].payload[9]++; /* the draw */
    CHAIN_MUST(phantom_duties_new(&host, &(struct phantom_duties_options){0}, &d, &chain_error));
    for (size_t i = 0; i < sizeof events / sizeof *events; i++) {
        phantom_duties_tick(d, 0);
        assert_int_equal(*submitted, 0);
        phantom_duties_refused(d, PHANTOM_HUB,
                               &(struct dsdn_frame){events[i].type, 1, events[i].len, events[i].payload},
                               i ? 100 : 0);
    }
    phantom_duties_equivocated(d, 3, &(struct phantom_equivocation){.seat = other});
    phantom_duties_tick(d, 100);
    phantom_duties_tick(d, 2099);
    assert_int_equal(*submitted, 1);
    phantom_duties_tick(d, 2100);
    assert_int_equal(*submitted, 2);
    phantom_duties_free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_hub_counts_each_attestor_once),
        cmocka_unit_test(test_all_attestors_make_one_signature),
        cmocka_unit_test(test_a_session_goes_on_without_a_lost_signer_who_then_signs_alone),
        cmocka_unit_test(test_no_nonce_signs_twice_and_none_survives_a_restart),
        cmocka_unit_test(test_fees_of_a_shard_reach_its_seats_and_the_attestors),
        cmocka_unit_test(test_attestations_weigh_80_to_120_by_those_of_the_previous_draw),
        cmocka_unit_test(test_a_heartbeat_is_repeated_until_it_counts),
        cmocka_unit_test(test_evidence_is_posted_until_the_hub_has_it),
        cmocka_unit_test_setup(test_a_vote_for_an_invalid_parent_is_reported, fresh_network),
        cmocka_unit_test_setup(test_two_data_roots_of_an_attestor_are_found, fresh_network),
        cmocka_unit_test_setup(test_a_second_link_is_found_among_refused_events, fresh_network),
        cmocka_unit_test_setup(test_the_signers_of_a_second_relayed_link_are_found, fresh_network),
        cmocka_unit_test_setup(test_the_lowest_ranks_attest_until_their_draw_is_paid, fresh_network),
        cmocka_unit_test_setup(test_a_session_refuses_signed_messages_that_are_wrong, fresh_network),
        cmocka_unit_test_setup(test_two_batches_are_reported_by_others_and_not_by_their_signer,
                               fresh_network),
        cmocka_unit_test_setup(test_an_attestor_needs_its_key_and_the_log_but_no_peers, fresh_network),
        cmocka_unit_test_setup(test_a_leader_signs_alone_when_the_hub_has_most_of_its_aggregate,
                               fresh_network),
        cmocka_unit_test_setup(test_a_node_without_a_seat_reports_and_spends_no_time_on_what_it_knows,
                               fresh_network),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
