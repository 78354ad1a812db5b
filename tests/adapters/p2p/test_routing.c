/* Transactions on their way to the pool: routes, relays that drop or lie, and each gate at its limit. */
#include "tests/support/routing_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { ALICE = FUNDED, BOB = FUNDED + 1, STRANGER = 1, SMALL = 200, ANSWERED = 100, PIECE_TAKEN, WAITING };

/* A peer whose routing is the test's own. */
static struct rogue {
    enum { DROPS, FORGES, SIGNS_ITSELF, REFUSES, REPLAYS } does;
    uint32_t requests, outcome, outcomes[WAITING];
    uint8_t refusal, last_head[SUBMIT_HEAD_LEN], answer[400];
    size_t answer_len;
} rogue;

static void rogue_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    const struct station *s = self;
    uint8_t body[97] = {rogue.refusal};
    memcpy(rogue.last_head, m->body.bytes, SUBMIT_HEAD_LEN);
    rogue.requests++;
    if (rogue.does == REFUSES) swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, (struct dsdn_view){body, 1});
    if (rogue.does == REPLAYS) swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){rogue.answer, rogue.answer_len});
    if (rogue.does != FORGES && rogue.does != SIGNS_ITSELF) return;
    memcpy(body, rogue.does == FORGES ? world.signers[0].key : s->host->key.public_key, 32);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){body, sizeof body});
}

static void rogue_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)self, (void)peer;
    rogue.outcome = r->status == SWARM_REFUSED ? r->body.bytes[0] : r->status != SWARM_OK ? REFUSAL_NO_ANSWER : r->body.len ? ANSWERED : PIECE_TAKEN;
    rogue.outcomes[rogue.outcome]++;
    if (rogue.outcome == ANSWERED) memcpy(rogue.answer, r->body.bytes, rogue.answer_len = r->body.len);
}

static struct station *make_rogue(struct station *s)
{
    static const struct swarm_kind kinds[] = {{KIND_SUBMIT, LANE_BULK, BULK_MAX - 1, sizeof rogue.answer, false}, {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {.kinds = kinds, .message = rogue_message, .response = rogue_response};
    routing_free(s->routing);
    s->routing = NULL;
    assert_int_equal(swarm_add(s->host->swarm, &protocol, s, NULL), 0);
    return s;
}

struct request {
    struct dsdn_view bytes;
    struct work_proof work;
    uint8_t hops;   /* 0: 16 */
    uint32_t total; /* 0: that of the bytes */
    uint32_t offset;
    uint64_t number; /* 0: a new one */
};

static void post(const struct station *from, const struct station *to, const struct request *r)
{
    static uint8_t body[SUBMIT_HEAD_LEN + SUBMIT_PIECE_MAX];
    body[0] = r->hops ? r->hops : SUBMIT_HOPS;
    dsdn_store64(body + 1, r->number ? r->number : swarm_random(from->host->swarm, UINT64_MAX));
    dsdn_store32(body + 9, r->total ? r->total : (uint32_t)r->bytes.len);
    dsdn_store32(body + 13, r->offset);
    memcpy(body + 17, r->work.head, 32);
    dsdn_store64(body + 49, r->work.nonce);
    memcpy(body + SUBMIT_HEAD_LEN, r->bytes.bytes, r->bytes.len);
    assert_true(swarm_request(link_to(from, to), KIND_SUBMIT, (struct dsdn_view){body, SUBMIT_HEAD_LEN + r->bytes.len}, 60000, 0));
}

static uint32_t ask(const struct station *from, const struct station *to, const struct request *r)
{
    post(from, to, r);
    for (rogue.outcome = WAITING; rogue.outcome == WAITING;) run(1);
    return rogue.outcome;
}

static struct work_proof work_for(const uint8_t id[32])
{
    struct work_proof work = {.nonce = 0};
    memcpy(work.head, world.head.hash, 32);
    while (!work_search(id, &work, TEST_WORK_BITS, 256)) continue;
    return work;
}

static uint64_t took_ms;

static struct delivery_result deliver(const struct station *from, struct dsdn_view bundle)
{
    uint64_t start_ms = world.net->now_ms;
    struct delivery *d = delivery_start(from->routing, bundle);
    while (!delivery_result(d)->end) run(1);
    struct delivery_result result = *delivery_result(d);
    delivery_end(d);
    took_ms = world.net->now_ms - start_ms;
    return result;
}

static struct delivery_result submit(const struct station *from, uint8_t author, size_t len)
{
    static uint64_t nonce = 1000;
    struct dsdn_view bundle = make_bundle(author, nonce++, len, NULL);
    struct delivery_result result = deliver(from, bundle);
    free_bundle(bundle);
    return result;
}

static bool accepted(struct delivery_result r)
{
    return r.end == DELIVERY_ANSWERED && r.answer.code == 0;
}

static struct station *c;

static int open_world(void **unused)
{
    (void)unused;
    world_open(2);
    rogue = (struct rogue){.does = DROPS, .refusal = REFUSAL_NONCE_USED};
    c = world_add(ROLE_COORDINATOR);
    return 0;
}

static int close_world(void **unused)
{
    (void)unused;
    world_close();
    return 0;
}

static struct station *chain(struct station *from, int hops)
{
    while (hops--) from = world_attach(from);
    return from;
}

/* ---- routes ---- */

static void three_hops(void **unused)
{
    struct station *user = chain(c, 3);
    (void)unused;
    assert_true(accepted(submit(user, ALICE, SMALL))); /* before there is any link */
    assert_true(c->offered == 1 && c->synced == 1);
    c->code = 15;
    struct delivery_result r = submit(user, ALICE, SMALL);
    assert_true(r.end == DELIVERY_ANSWERED && r.answer.code == 15 && c->offered == 2);
    assert_string_equal(r.answer.text, "be?cause");
    c->code = 0;
    c->disk_fails = true;
    assert_int_equal(submit(user, ALICE, SMALL).end, DELIVERY_FAILED);
    c->takes = false;
    run(BEACON_FRESH_MS);
    r = submit(user, ALICE, SMALL);
    assert_true(r.end == DELIVERY_FAILED && r.refusal == REFUSAL_NO_ROUTE);
}

static void at_most_16_hops(void **unused)
{
    struct station *last = chain(c, SUBMIT_HOPS), *beyond = chain(last, 1);
    (void)unused;
    run(5000);
    assert_true(accepted(submit(last, ALICE, SMALL)));
    assert_int_equal(submit(beyond, ALICE, SMALL).refusal, REFUSAL_HOPS);
    assert_int_equal(c->offered, 1);
}

static void long_transactions_travel_in_pieces(void **unused)
{
    static const size_t lens[] = {SUBMIT_PIECE_MAX, SUBMIT_PIECE_MAX + 1, DSDN_BATCH_LIMIT - DSDN_BATCH_FIXED_LEN};
    struct station *user = chain(c, 2);
    uint8_t hash[32];
    (void)unused;
    for (size_t i = 0; i < sizeof lens / sizeof *lens; i++) {
        struct dsdn_view bundle = make_bundle(ALICE, i + 1, lens[i], NULL);
        dsdn_sha256(bundle.bytes, bundle.len, hash);
        assert_true(accepted(deliver(user, bundle)) && dsdn_equal32(hash, c->last_hash) && c->offered == i + 1);
        free_bundle(bundle);
    }
    struct delivery_result r = submit(user, ALICE, lens[2] + 1);
    assert_true(r.end == DELIVERY_INVALID && r.refusal == REFUSAL_TOO_LARGE);
}

static void unfinished_transactions_are_bounded(void **unused)
{
    static uint8_t piece[SUBMIT_PIECE_MAX];
    struct station *senders[6];
    struct request r = {.bytes = {piece, sizeof piece}, .total = DSDN_BATCH_LIMIT, .number = 1};
    (void)unused;
    for (int i = 0; i < 6; i++) senders[i] = make_rogue(world_attach(c));
    world.net->latency_ms = world.net->step_ms = 10;
    run(1000);
    for (int i = 0; i < 4 * 16; i++) { /* 16 MiB, all but the last piece of four senders and four pieces of a fifth */
        r.offset = (uint32_t)(i % 15) * SUBMIT_PIECE_MAX;
        assert_int_equal(ask(senders[i / 15], c, &r), PIECE_TAKEN);
    }
    r.offset = 0;
    assert_int_equal(ask(senders[5], c, &r), PIECE_TAKEN);
    r.offset = 15 * SUBMIT_PIECE_MAX;
    assert_int_equal(ask(senders[0], c, &r), REFUSAL_BUSY);
    assert_int_equal(ask(senders[1], c, &r), REFUSAL_MALFORMED);
    run(11000);
    assert_int_equal(ask(senders[2], c, &r), REFUSAL_BUSY);
    r.total++;
    assert_int_equal(ask(senders[2], c, &r), REFUSAL_TOO_LARGE);
}

/* The rogue is one hop from the coordinator and from `fork`; the honest route is longer. */
static struct station *detour(struct station **bad)
{
    struct station *fork = chain(c, 3);
    *bad = make_rogue(world_attach(c));
    world_dial(fork, *bad);
    run(25000);
    return fork;
}

static void a_dropping_relay_is_avoided(void **unused)
{
    struct station *bad, *fork = detour(&bad), *user = chain(fork, 2);
    (void)unused;
    run(1000);
    assert_true(accepted(submit(fork, ALICE, SMALL)) && rogue.requests == 1);
    assert_in_range(took_ms, SUBMIT_RETRY_MS, SUBMIT_RETRY_MS + 1000);
    run(30000);
    assert_true(accepted(submit(fork, ALICE, SMALL)) && rogue.requests == 1 && took_ms < 1000);
    /* Two hops away, and with the same work on both routes. */
    assert_true(accepted(submit(user, STRANGER, SMALL)) && rogue.requests == 2 && c->offered == 3);
}

static void many_dropping_relays_are_avoided(void **unused)
{
    struct station *user = chain(c, 3);
    int submissions = 1;
    (void)unused;
    for (int i = 0; i < 5; i++) world_dial(user, make_rogue(world_attach(c)));
    run(25000);
    while (!accepted(submit(user, ALICE, SMALL))) assert_true(++submissions < 5);
    assert_true(rogue.requests >= 3);
    assert_true(accepted(submit(user, ALICE, SMALL)) && took_ms < 1000);
}

static void strangers_that_dial_in_cost_one_attempt(void **unused)
{
    struct station *user = chain(c, 3);
    (void)unused;
    for (int i = 0; i < 40; i++) world_dial(make_rogue(world_attach(c)), user);
    run(25000);
    for (uint8_t author = ALICE; author < ALICE + 3; author++) {
        rogue.requests = 0;
        assert_true(accepted(submit(user, author, SMALL)));
        assert_int_equal(rogue.requests, 1);
    }
}

static void an_obstructed_submitter_wants_a_link_of_its_own(void **unused)
{
    struct station *user = world_attach(make_rogue(world_attach(c))), *other = world_attach(c);
    (void)unused;
    assert_true(accepted(submit(other, BOB, SMALL)) && !routing_is_obstructed(other->routing));
    assert_true(submit(user, ALICE, SMALL).end == DELIVERY_FAILED && routing_is_obstructed(user->routing));
    world_dial(user, c);
    run(500);
    assert_true(accepted(submit(user, ALICE, SMALL)) && took_ms < 1000);
    world.net->step_ms = 1000;
    run(300000);
    assert_false(routing_is_obstructed(user->routing));
}

static void a_relay_cannot_answer_for_the_coordinator(void **unused)
{
    struct station *bad, *user = detour(&bad);
    (void)unused;
    rogue.does = REFUSES;
    assert_true(accepted(submit(user, ALICE, SMALL)) && took_ms < 1000);
    rogue.does = SIGNS_ITSELF;
    assert_true(accepted(submit(user, BOB, SMALL)) && !has_banned(user, bad));
    rogue.does = FORGES;
    assert_true(accepted(submit(user, BOB + 1, SMALL)) && has_banned(user, bad));
    assert_true(rogue.requests == 3 && c->offered == 3);
}

static void an_old_answer_does_not_count(void **unused)
{
    struct station *bad, *user = detour(&bad);
    struct dsdn_view bundle = make_bundle(ALICE, 1, SMALL, NULL);
    (void)unused;
    c->code = 15;
    assert_int_equal(ask(bad, c, &(struct request){.bytes = bundle}), ANSWERED);
    c->code = 0;
    rogue.does = REPLAYS;
    assert_true(accepted(deliver(user, bundle)) && rogue.requests == 1);
    free_bundle(bundle);
}

static void an_attempt_passes_a_relay_once(void **unused)
{
    struct station *relay = world_attach(make_rogue(world_attach(c))), *sender = make_rogue(world_attach(relay));
    struct request r = {.bytes = make_bundle(ALICE, 1, SMALL, NULL), .number = 5};
    (void)unused;
    run(2000);
    post(sender, relay, &r);
    assert_int_equal(ask(sender, relay, &r), REFUSAL_LOOP);
    for (r.number = 6; r.number < 6 + 7; r.number++) post(sender, relay, &r);
    assert_int_equal(ask(sender, relay, &r), REFUSAL_BUSY); /* 8 of one author are open */
    run(10000);
    assert_true(rogue.requests == 8 && rogue.outcomes[REFUSAL_NO_ANSWER] == 8);
    free_bundle(r.bytes);
}

static void one_neighbour_cannot_take_a_whole_link(void **unused)
{
    static const uint32_t gets[] = {16, 2, 2, 2, 2, 0};
    struct station *relay = world_attach(make_rogue(world_attach(c))), *senders[6];
    uint8_t author = FUNDED;
    (void)unused;
    for (int i = 0; i < 6; i++) senders[i] = make_rogue(world_attach(relay));
    run(2000);
    for (int i = 0; i < 6; i++) {
        for (uint32_t k = 0; k <= gets[i]; k++) {
            struct request r = {.bytes = make_bundle(author++, 1, SMALL, NULL)};
            post(senders[i], relay, &r);
            free_bundle(r.bytes);
        }
        run(300);
        assert_int_equal(rogue.outcomes[REFUSAL_BUSY], i + 1);
    }
    assert_int_equal(rogue.requests, 24);
}

static void another_member_gets_what_one_has_swallowed(void **unused)
{
    struct station *other = world_add(ROLE_COORDINATOR), *user = world_attach(c);
    struct dsdn_view bundle = make_bundle(ALICE, 1, SMALL, NULL);
    (void)unused;
    world_dial(user, other);
    run(2000);
    assert_true(accepted(deliver(user, bundle)) && accepted(deliver(user, bundle)));
    assert_true(c->offered == 1 && other->offered == 1);
    free_bundle(bundle);
}

/* ---- gates ---- */

static void work_has_20_bits(void **unused)
{
    const uint8_t id[32] = {1};
    struct work_proof work = {.head = {2}, .nonce = 0};
    uint8_t preimage[64], hash[32];
    struct gate gate;
    (void)unused;
    gate_open(&gate, c->host->swarm, c->beacons, &(struct gate_options){.facts = NULL});
    assert_true(gate.options.work_bits == 20 && gate.options.strangers_kib == 16);
    assert_true(work_search(id, &work, 20, 1 << 24));
    assert_true(work_is_valid(id, &work, 20));
    memcpy(preimage, id, 32);
    memcpy(preimage + 32, work.head, 32);
    dsdn_tagged("dsdn/work/1", preimage, 64, hash);
    memcpy(preimage, hash, 32);
    dsdn_store64(preimage + 32, work.nonce);
    dsdn_sha256(preimage, 40, hash);
    uint32_t zeros = (uint32_t)__builtin_clz(__builtin_bswap32(dsdn_load32(hash)));
    assert_true(zeros >= 20 && work_is_valid(id, &work, zeros) && !work_is_valid(id, &work, zeros + 1));
}

static void work_missing_used_or_stale_is_refused_at_the_first_hop(void **unused)
{
    struct station *relay = chain(c, 2), *sender = make_rogue(world_attach(relay));
    uint8_t id[32];
    struct request r = {.bytes = make_bundle(STRANGER, 1, SMALL, id)}, other = {.bytes = make_bundle(STRANGER, 2, SMALL, NULL)};
    (void)unused;
    run(2000);
    assert_int_equal(ask(sender, relay, &r), REFUSAL_WORK_NEEDED);
    other.work = r.work = work_for(id);
    assert_int_equal(ask(sender, relay, &other), REFUSAL_WORK_NEEDED);
    assert_int_equal(ask(sender, relay, &r), ANSWERED);
    assert_int_equal(ask(sender, relay, &r), REFUSAL_WORK_USED);

    world_next_batch();
    r.work = work_for(id);
    assert_int_equal(ask(sender, relay, &r), REFUSAL_WORK_STALE); /* no beacon has named it */
    run(BEACON_MS);
    world_next_batch();
    world.net->step_ms = 250;
    run(BEACON_HEAD_MS - 2 * BEACON_MS);
    c->disk_fails = true;
    for (int i = 0; i < GATE_WORK_PASSES; i++) assert_int_equal(ask(sender, relay, &r), REFUSAL_BUSY);
    assert_int_equal(ask(sender, relay, &r), REFUSAL_WORK_USED);
    run(2 * BEACON_MS);
    assert_int_equal(ask(sender, relay, &r), REFUSAL_WORK_STALE);
    assert_int_equal(c->offered, 1 + GATE_WORK_PASSES);
    free_bundle(r.bytes);
    free_bundle(other.bytes);
}

static void the_submitter_works_if_a_relay_lags(void **unused)
{
    struct station *relay = chain(c, 1), *user = chain(relay, 1);
    (void)unused;
    relay->knows_nobody = true;
    assert_true(accepted(submit(user, ALICE, SMALL)));
}

static void sybils_without_stake_or_work_are_refused(void **unused)
{
    struct station *relay = chain(c, 1), *sender = make_rogue(world_attach(relay)), *user = world_attach(relay);
    uint8_t id[32];
    (void)unused;
    run(2000);
    for (int with_work = 0; with_work < 2; with_work++) {
        for (uint8_t author = 1; author <= 17; author++) {
            struct request r = {.bytes = make_bundle(author, 1, 1024, id)};
            if (with_work) r.work = work_for(id);
            post(sender, relay, &r);
            free_bundle(r.bytes);
        }
        run(500);
    }
    assert_true(rogue.outcomes[REFUSAL_WORK_NEEDED] == 17 && rogue.outcomes[REFUSAL_STRANGERS_RATE] == 1 && c->offered == 16);
    assert_int_equal(submit(user, STRANGER, 4096).refusal, REFUSAL_STRANGERS_RATE);
    assert_true(accepted(submit(user, ALICE, SMALL)));
    run(60000);
    assert_int_equal(submit(user, STRANGER, 65537).refusal, REFUSAL_STRANGER_SIZE);
    assert_true(accepted(submit(user, STRANGER, 65536)));
    run(170000);
    assert_int_equal(submit(user, STRANGER, SMALL).refusal, REFUSAL_STRANGERS_RATE);
}

static enum gate_refusal admit(struct gate *gate, struct dsdn_view bundle)
{
    struct gate_transaction t;
    enum gate_refusal refusal = gate_read(gate, bundle, &t);
    return refusal ? refusal : gate_admit(gate, &t, &(struct work_proof){.nonce = 0});
}

static void each_author_has_a_rate_that_others_cannot_use_up(void **unused)
{
    struct dsdn_view small = make_bundle(ALICE, 1, SMALL, NULL), next = make_bundle(ALICE, 2, SMALL, NULL), bobs = make_bundle(BOB, 1, SMALL, NULL);
    struct gate gate;
    (void)unused;
    gate_open(&gate, c->host->swarm, c->beacons, &(struct gate_options){.facts = station_facts, .self = c});
    for (int i = 0; i < 1 + GATE_AUTHOR_BURST / GATE_AUTHOR_COST_MIN; i++) assert_int_equal(admit(&gate, small), REFUSAL_NONE);
    assert_int_equal(admit(&gate, small), REFUSAL_AUTHOR_RATE);
    for (uint64_t i = 0; i < 8; i++) {
        struct dsdn_view large = make_bundle(ALICE, 10 + i, (1 << 20) - (i ? 0 : GATE_AUTHOR_COST_MIN), NULL);
        uint8_t *signature = (uint8_t *)(uintptr_t)large.bytes + DSDN_BUNDLE_AT_SIGNATURE;
        *signature ^= 1;
        assert_int_equal(admit(&gate, large), REFUSAL_BAD_SIGNATURE);
        *signature ^= 1;
        assert_int_equal(admit(&gate, large), REFUSAL_NONE);
        free_bundle(large);
    }
    assert_int_equal(admit(&gate, next), REFUSAL_AUTHOR_RATE);
    assert_int_equal(admit(&gate, bobs), REFUSAL_NONE);
    run(100);
    assert_int_equal(admit(&gate, next), REFUSAL_NONE);
    gate_close(&gate);
    free_bundle(small);
    free_bundle(next);
    free_bundle(bobs);
}

static void old_and_forged_transactions_stop_at_the_first_hop(void **unused)
{
    struct station *relay = chain(c, 1), *sender = make_rogue(world_attach(relay)), *user = world_attach(relay);
    struct request r = {.bytes = make_bundle(ALICE, 5, SMALL, NULL)};
    (void)unused;
    run(2000);
    ((uint8_t *)(uintptr_t)r.bytes.bytes)[DSDN_BUNDLE_AT_SIGNATURE] ^= 1;
    world.highest_nonce = 5;
    assert_int_equal(ask(sender, relay, &r), REFUSAL_NONCE_USED); /* before the signature is looked at */
    world.highest_nonce = 4;
    assert_int_equal(ask(sender, relay, &(struct request){.bytes = r.bytes, .hops = SUBMIT_HOPS + 1}), REFUSAL_HOPS);
    assert_false(has_banned(relay, sender));
    assert_int_equal(ask(sender, relay, &r), REFUSAL_NO_ANSWER);
    assert_int_equal(deliver(user, r.bytes).end, DELIVERY_INVALID);
    assert_true(has_banned(relay, sender) && !has_banned(relay, user) && !c->offered);
    free_bundle(r.bytes);
}

/* ---- attempts and pieces ---- */

static void a_refusal_is_retried_8_times_with_growing_pauses(void **state)
{
    static const uint8_t cases[][3] = {/* said, reported, work is done */
                                       {REFUSAL_AUTHOR_RATE, REFUSAL_AUTHOR_RATE, false},
                                       {REFUSAL_NONE, REFUSAL_NO_ANSWER, false},
                                       {REFUSAL_CNT, REFUSAL_NO_ANSWER, false},
                                       {REFUSAL_WORK_STALE, REFUSAL_WORK_STALE, true},
                                       {REFUSAL_WORK_USED, REFUSAL_WORK_USED, true}};
    struct station *user = world_attach(make_rogue(world_attach(c)));
    (void)state;
    run(2000);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        rogue = (struct rogue){.does = REFUSES, .refusal = cases[i][0]};
        assert_int_equal(submit(user, ALICE, SMALL).refusal, cases[i][1]);
        assert_int_equal(rogue.requests, 8);
        assert_in_range(took_ms, 2800 + 800, 5000);
        assert_int_equal(dsdn_equal32(rogue.last_head + 17, world.head.hash), cases[i][2]);
    }
}

static void work_is_done_twice_at_most_and_the_reason_of_a_gate_is_kept(void **state)
{
    struct station *user = world_attach(make_rogue(world_attach(c)));
    struct dsdn_view bundle = make_bundle(STRANGER, 1, SMALL, NULL);
    struct delivery *d = delivery_start(user->routing, bundle);
    uint64_t nonce = 0;
    (void)state;
    rogue.does = REFUSES;
    for (uint32_t attempt = 1; attempt <= 8; attempt++) {
        rogue.refusal = attempt == 1 || attempt == 8 ? REFUSAL_NO_STATE : REFUSAL_WORK_USED;
        for (; rogue.requests < attempt; run(1)) assert_false(delivery_result(d)->end);
        assert_int_equal(dsdn_load64(rogue.last_head + 49) != nonce, attempt == 1 || attempt == 3);
        assert_int_equal(routing_is_obstructed(user->routing), attempt >= 4);
        nonce = dsdn_load64(rogue.last_head + 49);
    }
    run(500);
    assert_true(delivery_result(d)->end == DELIVERY_FAILED &&
                delivery_result(d)->refusal == REFUSAL_WORK_USED);
    delivery_end(d);
    free_bundle(bundle);
}

static void a_delivery_ends_without_a_route_a_state_or_its_routing(void **state)
{
    struct station *user = world_add(ROLE_NONE);
    struct dsdn_view bundle = make_bundle(ALICE, 1, SMALL, NULL);
    (void)state;
    for (int stranger = 0; stranger < 2; stranger++) {
        assert_int_equal(submit(user, stranger ? STRANGER : ALICE, SMALL).refusal, REFUSAL_NO_ROUTE);
        assert_in_range(took_ms, 4900, 5200);
    }
    struct delivery *d = delivery_start(user->routing, bundle);
    user->stateless = true;
    const struct delivery_result r = deliver(user, bundle);
    assert_true(r.end == DELIVERY_FAILED && r.refusal == REFUSAL_NO_STATE);
    make_rogue(user);
    assert_int_equal(delivery_result(d)->end, DELIVERY_FAILED);
    delivery_end(d);
    free_bundle(bundle);
}

static void pieces_must_follow_each_other_within_one_attempt(void **state)
{
    enum { PIECE = SUBMIT_PIECE_MAX };
    static const uint32_t cases[][4] = {/* attempt, offset, length, outcome */
                                        {1, 0, 0, REFUSAL_MALFORMED},
                                        {1, 0, PIECE - 1, REFUSAL_MALFORMED},
                                        {1, 5 * PIECE, PIECE, REFUSAL_MALFORMED},
                                        {1, 0, PIECE, PIECE_TAKEN},
                                        {2, PIECE, PIECE, REFUSAL_BUSY},
                                        {2, 0, PIECE, PIECE_TAKEN},
                                        {2, 2 * PIECE, PIECE, REFUSAL_BUSY},
                                        {2, PIECE, PIECE, PIECE_TAKEN},
                                        {2, PIECE, PIECE, REFUSAL_BUSY},
                                        {2, 2 * PIECE, PIECE, PIECE_TAKEN}};
    static uint8_t piece[PIECE];
    struct station *sender = make_rogue(world_attach(c));
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct request r = {
            .bytes = {piece, cases[i][2]}, .total = 4 * PIECE, .offset = cases[i][1], .number = cases[i][0]};
        run(4500); /* the 10 seconds count from the last piece */
        assert_int_equal(ask(sender, c, &r), cases[i][3]);
    }
}

static void a_member_that_refuses_an_author_is_avoided(void **state)
{
    struct station *other = world_add(ROLE_COORDINATOR), *user = world_attach(c);
    (void)state;
    world_dial(user, other);
    run(2000);
    for (uint8_t code = 1; code <= 2; code++) {
        c->code = other->code = code;
        c->offered = other->offered = 0;
        for (int i = 0; i < 2; i++) assert_int_equal(submit(user, ALICE, SMALL).answer.code, code);
        assert_int_equal(c->offered == 1, code == 2);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(three_hops),
                                       TEST(at_most_16_hops),
                                       TEST(long_transactions_travel_in_pieces),
                                       TEST(unfinished_transactions_are_bounded),
                                       TEST(a_dropping_relay_is_avoided),
                                       TEST(many_dropping_relays_are_avoided),
                                       TEST(strangers_that_dial_in_cost_one_attempt),
                                       TEST(an_obstructed_submitter_wants_a_link_of_its_own),
                                       TEST(a_relay_cannot_answer_for_the_coordinator),
                                       TEST(an_old_answer_does_not_count),
                                       TEST(an_attempt_passes_a_relay_once),
                                       TEST(one_neighbour_cannot_take_a_whole_link),
                                       TEST(another_member_gets_what_one_has_swallowed),
                                       TEST(work_has_20_bits),
                                       TEST(work_missing_used_or_stale_is_refused_at_the_first_hop),
                                       TEST(the_submitter_works_if_a_relay_lags),
                                       TEST(sybils_without_stake_or_work_are_refused),
                                       TEST(each_author_has_a_rate_that_others_cannot_use_up),
                                       TEST(old_and_forged_transactions_stop_at_the_first_hop),
                                       TEST(a_refusal_is_retried_8_times_with_growing_pauses),
                                       TEST(work_is_done_twice_at_most_and_the_reason_of_a_gate_is_kept),
                                       TEST(a_delivery_ends_without_a_route_a_state_or_its_routing),
                                       TEST(pieces_must_follow_each_other_within_one_attempt),
                                       TEST(a_member_that_refuses_an_author_is_avoided)};
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
