/* link: --wrap=beacons_status --wrap=beacons_rank --wrap=beacons_is_recent_head
 * --wrap=beacons_is_coordinator --wrap=dsdn_verify */
/* A relay of transactions, message by message (docs/reference/peers.md, "Transactions").  Older outbound
 * links are better routes, and a signature is valid if it begins with 0. */
#include "adapters/p2p/routing_private.h"
#include "tests/support/peer_wire.h"

enum { SMALL = 256, KIB = 1024, PIECE = 256 * KIB };

static struct routing *routing;
static struct far *route, *sender;
static struct gate_facts facts;
static uint64_t beacon_age_ms, serial;

__typeof__(beacons_status) __wrap_beacons_status;
__typeof__(beacons_rank) __wrap_beacons_rank;
__typeof__(beacons_is_coordinator) __wrap_beacons_is_coordinator, __wrap_beacons_is_recent_head;
__typeof__(dsdn_verify) __wrap_dsdn_verify;

void __wrap_beacons_status(const struct beacons *b, struct beacon_status *out)
{
    (void)b;
    *out = (struct beacon_status){.coordinator_age_ms = beacon_age_ms, .hash = {1}};
}

uint64_t __wrap_beacons_rank(const struct beacons *b, const struct swarm_peer *peer)
{
    (void)b;
    return peer->outbound ? 1000 - peer->id : 0;
}

bool __wrap_beacons_is_coordinator(const struct beacons *b, const uint8_t key[32])
{
    (void)b;
    return !key[0];
}

bool __wrap_beacons_is_recent_head(const struct beacons *b, const uint8_t hash[32])
{
    (void)b, (void)hash;
    return true;
}

bool __wrap_dsdn_verify(struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t message[32],
                        const uint8_t signature[64])
{
    (void)cache, (void)key, (void)message;
    return !signature[0];
}

static bool read_facts(void *self, const struct dsdn_bundle *bundle, struct gate_facts *out)
{
    (void)self, (void)bundle;
    *out = facts;
    return true;
}

static int set_up(void **state)
{
    (void)state;
    wire_open(NULL);
    route = far_dialled();
    sender = far_stranger();
    facts = (struct gate_facts){.size_max = 2 * PIECE, .established = true};
    beacon_age_ms = 60000;
    return routing_new(wire.swarm, NULL, &(struct gate_options){.facts = read_facts, .work_bits = 1},
                       &routing, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    routing_free(routing);
    wire_close();
    return 0;
}

static struct dsdn_view bundle_of(uint8_t author, size_t len)
{
    static uint8_t bytes[PIECE + 1] = {
        DSDN_BUNDLE_POOL, [DSDN_BUNDLE_AT_SCHEME] = 1, [DSDN_BUNDLE_AT_EVENT_COUNT] = 1};
    bytes[DSDN_BUNDLE_AT_AUTHOR] = author;
    dsdn_store64(bytes + DSDN_BUNDLE_AT_NONCE, ++serial);
    dsdn_store32(bytes + DSDN_BUNDLE_AT_EVENTS_LEN, (uint32_t)(len - DSDN_BUNDLE_LEN));
    return (struct dsdn_view){bytes, len};
}

/* The reason for which its last request was refused; REFUSAL_NONE: it was not. */
static int refusal(struct far *far)
{
    const struct sent *response = far_response(far, far->request);
    return has_status(response, SWARM_REFUSED) ? response->body.bytes[0] : REFUSAL_NONE;
}

static int submit_piece(struct far *far, struct dsdn_view bundle, size_t at)
{
    size_t len = bundle.len - at < PIECE ? bundle.len - at : PIECE;
    far_ask(far, KIND_SUBMIT,
            BODY(U8(16), U64(7), U32(bundle.len), U32(at), FILL(0, 40), BYTES(bundle.bytes + at, len)));
    return refusal(far);
}

static int submit(struct far *far, uint8_t author)
{
    return submit_piece(far, bundle_of(author, SMALL), 0);
}

static int submit_long(uint64_t pause_ms)
{
    const struct dsdn_view bundle = bundle_of(1, PIECE + 1);
    assert_int_equal(submit_piece(sender, bundle, 0), REFUSAL_NONE);
    wire_pass(pause_ms);
    return submit_piece(sender, bundle, PIECE);
}

static void respond(struct far *far, enum swarm_status status, size_t len)
{
    far_answer(far, far_next(far, KIND_SUBMIT), status, BODY(FILL(0, len)));
}

static void a_request_is_checked_and_passed_on_with_one_hop_less(void **state)
{
    static const uint32_t cases[][4] = {
        /* hops, total, offset, refusal */
        {0, SMALL, 0, REFUSAL_HOPS},           {1, SMALL, 0, REFUSAL_HOPS},
        {17, SMALL, 0, REFUSAL_HOPS},          {2, SMALL + 1, 0, REFUSAL_MALFORMED},
        {2, 4 << 20, 0, REFUSAL_MALFORMED},    {2, (4 << 20) + 1, 0, REFUSAL_TOO_LARGE},
        {2, 0, 0u - SMALL, REFUSAL_MALFORMED}, {2, SMALL - 1, 0, REFUSAL_MALFORMED},
        {2, SMALL, SMALL, REFUSAL_MALFORMED},  {2, SMALL, 0, REFUSAL_NONE}};
    const struct dsdn_view bundle = bundle_of(1, SMALL);
    (void)state;
    facts.size_max = SMALL;
    for (size_t i = 0; i < COUNT(cases); i++) {
        far_ask(sender, KIND_SUBMIT,
                BODY(U8(cases[i][0]), U64(7), BYTES(cases[i] + 1, 8), FILL(5, 40), VIEW(bundle)));
        assert_int_equal(refusal(sender), cases[i][3]);
    }
    assert_body(far_next(route, KIND_SUBMIT),
                BODY(U8(1), U64(7), U32(SMALL), U32(0), FILL(5, 40), VIEW(bundle)));
    assert_int_equal(submit_piece(sender, BODY(VIEW(bundle), U8(0)), 0), REFUSAL_MALFORMED);
    beacon_age_ms++;
    assert_int_equal(submit(sender, 1), REFUSAL_NO_ROUTE);
    facts.expired = true;
    assert_int_equal(submit(sender, 1), REFUSAL_EXPIRED);
    facts.size_max--;
    assert_int_equal(submit(sender, 1), REFUSAL_TOO_LARGE);
}

static void only_a_signed_answer_or_a_known_reason_is_passed_back(void **state)
{
    static const uint8_t cases[][4] = {
        /* status, every byte, length, refusal */
        {SWARM_OK, 0, 97, REFUSAL_NONE},           {SWARM_OK, 0, 96, REFUSAL_NO_ANSWER},
        {SWARM_OK, 1, 97, REFUSAL_NO_ANSWER},      {SWARM_BUSY, 0, 4, REFUSAL_BUSY},
        {SWARM_REFUSED, 3, 1, REFUSAL_NONCE_USED}, {SWARM_REFUSED, 0, 97, REFUSAL_NO_ANSWER},
        {SWARM_REFUSED, 18, 1, REFUSAL_NO_ANSWER}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        submit(sender, 1);
        far_answer(route, far_next(route, KIND_SUBMIT), (enum swarm_status)cases[i][0],
                   BODY(FILL(cases[i][1], cases[i][2])));
        assert_true(far_response(sender, sender->request) && refusal(sender) == cases[i][3] &&
                    far_is_up(route));
    }
    submit(sender, 1);
    wire_pass(6000 + 4 * SMALL / 128 - 1);
    assert_int_equal(refusal(sender), REFUSAL_NONE);
    wire_pass(1);
    assert_int_equal(refusal(sender), REFUSAL_NO_ANSWER);
}

static void a_link_carries_24_transactions_and_keeps_8_places_for_modest_senders(void **state)
{
    static const int passed[] = {8, 8, 2, 2, 2, 2, 0};
    (void)state;
    for (size_t i = 0; i < COUNT(passed); i++) {
        struct far *far = far_stranger();
        for (int n = 0; n <= passed[i]; n++)
            assert_int_equal(submit(far, (uint8_t)(i ? n + 1 : 0)),
                             n < passed[i] ? REFUSAL_NONE : REFUSAL_BUSY);
    }
}

static void a_route_that_is_slow_or_fails_is_avoided_for_that_author(void **state)
{
    struct far *second = far_dialled(), *third = far_dialled();
    (void)state;
    submit(sender, 1);
    wire_pass(1500 + SMALL / 128 - 1);
    assert_false(submit(sender, 1) || far_next(second, KIND_SUBMIT));
    wire_pass(1);
    submit(sender, 1);
    respond(second, SWARM_REFUSED, 0);
    submit(sender, 2);
    for (int i = 0; i < 3; i++) respond(route, SWARM_REFUSED, 0);
    wire_pass(299999);
    assert_true(!submit(sender, 1) && far_next(third, KIND_SUBMIT));
    assert_true(!submit(sender, 3) && far_next(route, KIND_SUBMIT));
    wire_pass(1);
    assert_true(!submit(sender, 1) && far_next(route, KIND_SUBMIT));
    assert_true(!submit(route, 1) && far_next(second, KIND_SUBMIT));
}

static void a_piece_may_take_ten_seconds_and_a_link_carries_one_long_transaction(void **state)
{
    (void)state;
    assert_int_equal(submit_long(10001), REFUSAL_BUSY);
    assert_int_equal(submit_long(10000), REFUSAL_NONE);
    assert_true(submit_long(0) == REFUSAL_BUSY && routing->sending == PIECE + 1);
    respond(route, SWARM_OK, 0);
    assert_true(!routing->sending && !routing->receiving && submit_long(0) == REFUSAL_NONE);
    submit_piece(sender, bundle_of(1, PIECE + 1), 0);
    far_hang_up(sender);
    far_hang_up(route);
    assert_false(routing->sending || routing->receiving);
}

static enum gate_refusal admit(uint8_t id, size_t len)
{
    static const uint8_t zeros[64];
    const struct gate_transaction t = {
        .bundle = {.author = zeros, .signature = zeros}, .facts = facts, .id = {id}, .len = len};
    struct work_proof work = {.head = {1}};
    assert_true(work_search(t.id, &work, 1, 256));
    return gate_admit(&routing->gate, &t, &work);
}

static void the_gates_have_their_exact_rates(void **state)
{
    static const uint32_t cases[][5] = {/* established, pause, id, bytes, refusal */
                                        {true, 0, 1, 8184 * KIB, REFUSAL_NONE},
                                        {true, 0, 2, 1, REFUSAL_NONE},
                                        {true, 62, 3, 1, REFUSAL_AUTHOR_RATE},
                                        {true, 0, 2, 1, REFUSAL_NONE},
                                        {true, 1, 3, 1, REFUSAL_NONE},
                                        {false, 0, 4, 64 * KIB + 1, REFUSAL_STRANGER_SIZE},
                                        {false, 0, 4, 64 * KIB, REFUSAL_NONE},
                                        {false, 0, 4, 64 * KIB, REFUSAL_NONE},
                                        {false, 209999, 5, 8 * KIB, REFUSAL_STRANGERS_RATE},
                                        {false, 1, 5, 8 * KIB, REFUSAL_NONE}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        facts.established = cases[i][0];
        wire_pass(cases[i][1]);
        if (admit((uint8_t)cases[i][2], cases[i][3]) != cases[i][4]) fail_msg("case %zu", i);
    }
    for (int pass = 2; pass <= 9; pass++)
        assert_int_equal(admit(5, 1), pass <= 8 ? REFUSAL_NONE : REFUSAL_WORK_USED);
}

static void only_a_whole_transaction_in_a_request_is_passed_on(void **state)
{
    (void)state;
    struct dsdn_view bundle = bundle_of(1, SMALL);
    far_tell(sender, KIND_SUBMIT, BODY(U8(16), U64(7), U32(SMALL), FILL(0, 44), VIEW(bundle)));
    assert_int_equal(submit_piece(sender, BODY(BYTES(bundle.bytes, DSDN_BUNDLE_LEN - 1)), 0),
                     REFUSAL_MALFORMED);
    uint8_t authority[SMALL] = {DSDN_BUNDLE_AUTHORITY, [DSDN_BUNDLE_AT_EVENT_COUNT] = 1};
    dsdn_store32(authority + DSDN_BUNDLE_AT_EVENTS_LEN, SMALL - DSDN_BUNDLE_LEN);
    assert_int_equal(submit_piece(sender, BODY(BYTES(authority, SMALL)), 0), REFUSAL_MALFORMED);
    assert_int_equal(submit_piece(sender, bundle_of(1, PIECE + 1), 0), REFUSAL_NONE);
    far_ask(sender, KIND_SUBMIT, BODY(U8(16), U64(6), U32(PIECE + 1), U32(PIECE), FILL(0, 41)));
    assert_true(refusal(sender) == REFUSAL_BUSY && !far_next(route, KIND_SUBMIT));
}

static void a_route_that_takes_no_request_is_avoided(void **state)
{
    (void)state;
    struct far *second = far_dialled();
    route->mute = true;
    while (swarm_request(route->peer, KIND_PING, NO_BODY, 1000, 0)) continue;
    assert_true(submit_long(0) == REFUSAL_BUSY && !routing->sending);
    assert_true(submit(sender, 1) == REFUSAL_NONE && far_next(second, KIND_SUBMIT));
}

static void long_transactions_share_a_limit_and_end_at_an_early_answer(void **state)
{
    (void)state;
    routing->sending = HELD_MAX - PIECE;
    assert_int_equal(submit_long(0), REFUSAL_BUSY);
    routing->sending--;
    assert_int_equal(submit_long(0), REFUSAL_NONE);
    respond(route, SWARM_OK, 1);
    assert_true(refusal(sender) && !far_next(route, KIND_SUBMIT));
}

static void the_oldest_unfinished_transaction_gives_way(void **state)
{
    (void)state;
    struct far *later = far_stranger();
    const struct dsdn_view bundle = bundle_of(1, PIECE + 1);
    routing->receiving = HELD_MAX - PIECE;
    submit_piece(sender, bundle, 0);
    wire_pass(1);
    submit_piece(later, bundle, 0);
    assert_true(submit_piece(sender, bundle, PIECE) == REFUSAL_BUSY &&
                submit_piece(later, bundle, PIECE) == REFUSAL_NONE);
}

static void a_bootstrap_node_is_no_random_route(void **state)
{
    (void)state;
    struct far *bootstrap = far_new(NULL);
    bootstrap->hello.role = ROLE_BOOTSTRAP;
    far_accept(bootstrap);
    far_hang_up(route);
    assert_int_equal(submit(sender, 1), REFUSAL_NO_ROUTE);
}

static void proofs_of_work_do_not_displace_each_other_early(void **state)
{
    (void)state;
    facts.established = false;
    for (int pass = 1; pass <= 9; pass++)
        for (uint8_t id = 0; id < 128; id++)
            assert_int_equal(admit(id, 1), pass <= 8 ? REFUSAL_NONE : REFUSAL_WORK_USED);
}

static void an_unanswered_delivery_ends_after_20_seconds_and_obstructs_for_five_minutes(void **state)
{
    (void)state;
    struct delivery *d = delivery_start(routing, bundle_of(1, SMALL));
    wire_pass(20000 + 4 * SMALL / 128 - 1);
    assert_int_equal(delivery_result(d)->end, DELIVERY_PENDING);
    wire_pass(1);
    assert_true(delivery_result(d)->end == DELIVERY_FAILED &&
                delivery_result(d)->refusal == REFUSAL_NO_ANSWER);
    for (struct far *far = wire.fars; far; far = far->next)
        for (const struct sent *m; (m = far_next(far, KIND_SUBMIT));)
            far_answer(far, m, SWARM_OK, BODY(FILL(0, 97)));
    assert_int_equal(delivery_result(d)->end, DELIVERY_FAILED);
    wire_pass(routing->obstructed_until_ms - wire.now_ms - 1);
    for (int over = 0; over < 2; over++, wire_pass(1))
        assert_int_equal(routing_is_obstructed(routing), !over);
    assert_false(tear_down(NULL) || set_up(NULL));
    assert_int_equal(delivery_result(d)->refusal, REFUSAL_NO_ANSWER);
    delivery_end(d);
}

static void a_stranger_sends_nothing_before_its_work_is_done(void **state)
{
    (void)state;
    facts.established = false;
    routing->gate.options.work_bits = 32;
    struct delivery *d = delivery_start(routing, bundle_of(1, SMALL));
    wire_tick();
    assert_null(far_next(route, KIND_SUBMIT));
    routing->gate.options.work_bits = 1;
    wire_tick();
    assert_non_null(far_next(route, KIND_SUBMIT));
    delivery_end(d);
}

static void a_route_that_has_worked_for_the_author_comes_after_the_best(void **state)
{
    (void)state;
    const uint64_t author = routing_author(routing, (const uint8_t[32]){1});
    struct far *of_another = far_stranger(), *proven = far_stranger();
    for (uint64_t link = 1000; link < 1000 + 1024; link++) routing_mark(routing, author + 1, link, true);
    routing_mark(routing, author + 1, of_another->peer->id, false);
    routing_mark(routing, author, route->peer->id, true);
    routing_mark(routing, author, sender->peer->id, false);
    routing_mark(routing, author, proven->peer->id, false);
    for (int i = 0; i < 8; i++) assert_int_equal(submit(sender, 1), REFUSAL_NONE);
    assert_int_equal(far_count(proven, KIND_SUBMIT), 8);
}

static void a_second_piece_that_cannot_be_sent_is_refused_as_busy(void **state)
{
    (void)state;
    assert_int_equal(submit_long(0), REFUSAL_NONE);
    const struct sent *request = far_next(route, KIND_SUBMIT);
    while (swarm_send(route->peer, KIND_SUBMIT, BODY(FILL(0, PIECE)))) continue;
    far_answer(route, request, SWARM_OK, NO_BODY);
    assert_true(refusal(sender) == REFUSAL_BUSY && !routing->sending);
}

static struct dsdn_sign_key pool_key;
static bool has_pool_key;

static const struct dsdn_sign_key *key_of_pool(void *self)
{
    (void)self;
    return has_pool_key ? &pool_key : NULL;
}

static void offer_to_pool(void *self, struct dsdn_view bundle, struct pool_answer *out)
{
    (void)self, (void)bundle, (void)out;
}

static bool sync_pool(void *self)
{
    (void)self;
    return true;
}

static void a_pool_that_loses_its_key_signs_no_answer(void **state)
{
    (void)state;
    struct far *gone = far_stranger();
    routing_set_pool(routing, &(struct routing_pool){key_of_pool, offer_to_pool, sync_pool, NULL});
    has_pool_key = true;
    assert_false(submit(sender, 1) || submit(gone, 1) || far_next(route, KIND_SUBMIT));
    has_pool_key = false;
    far_hang_up(gone);
    assert_int_equal(refusal(sender), REFUSAL_BUSY);
}

static void a_proven_route_does_not_count_while_it_is_overdue(void **state)
{
    const uint64_t author = routing_author(routing, (const uint8_t[32]){1});
    struct far *proven[] = {sender, far_stranger()}, *from = far_stranger();
    (void)state;
    routing_mark(routing, author, route->peer->id, true);
    for (int i = 0; i < 2; i++) routing_mark(routing, author, proven[i]->peer->id, false);
    for (int i = 0; i < 2; i++, wire_pass(2000)) {
        for (int n = 0; n < 8; n++) submit(from, 1);
        assert_int_equal(far_count(proven[i], KIND_SUBMIT), 8);
    }
}

static void refusals_pause_a_delivery_ever_longer_and_renew_its_work_twice(void **state)
{
    uint64_t nonce = 0;
    (void)state;
    far_hang_up(sender);
    struct delivery *d = delivery_start(routing, bundle_of(1, SMALL));
    for (uint64_t attempt = 1; attempt <= 8; attempt++) {
        const struct sent *request = far_next(route, KIND_SUBMIT);
        assert_true(request && request->body.bytes[0] == 16 &&
                    routing_is_obstructed(routing) == (attempt >= 4));
        assert_int_equal(dsdn_load64(request->body.bytes + 49) != nonce, attempt == 2 || attempt == 3);
        nonce = dsdn_load64(request->body.bytes + 49);
        far_answer(route, request, SWARM_REFUSED,
                   BODY(U8(attempt == 1  ? REFUSAL_WORK_USED
                           : attempt < 8 ? REFUSAL_WORK_STALE
                                         : REFUSAL_NO_STATE)));
        assert_due_in(route, KIND_SUBMIT, 100 * attempt);
    }
    assert_true(delivery_result(d)->end == DELIVERY_FAILED &&
                delivery_result(d)->refusal == REFUSAL_WORK_STALE);
    delivery_end(d);
}

static void a_delivery_waits_five_seconds_for_a_route(void **state)
{
    (void)state;
    beacon_age_ms++;
    for (int i = 0; i < 2; i++, facts.established = false) {
        struct delivery *d = delivery_start(routing, bundle_of(1, SMALL));
        wire_pass(4999);
        assert_int_equal(delivery_result(d)->end, DELIVERY_PENDING);
        wire_pass(1);
        assert_int_equal(delivery_result(d)->refusal, REFUSAL_NO_ROUTE);
        delivery_end(d);
    }
}

static void work_extends_a_delivery_by_a_minute(void **state)
{
    (void)state;
    facts.established = false;
    struct delivery *d = delivery_start(routing, bundle_of(1, SMALL));
    for (int over = 0; over < 2; over++) {
        swarm_set_time(wire.swarm, wire.now_ms + 80000 + 4 * SMALL / 128 - 1 + (uint64_t)over, 0);
        deliveries_advance(routing, false);
        assert_int_equal(delivery_result(d)->refusal, over ? REFUSAL_NO_ANSWER : REFUSAL_NONE);
    }
    delivery_end(d);
}

static void only_a_bundle_for_the_pool_is_passed_on(void **state)
{
    uint8_t bytes[SMALL];
    (void)state;
    memcpy(bytes, bundle_of(0, SMALL).bytes, SMALL);
    dsdn_store64(bytes + DSDN_BUNDLE_AT_NONCE, 0);
    for (bytes[0] = 0; bytes[0] < 4; bytes[0]++)
        assert_int_equal(submit_piece(sender, BODY(BYTES(bytes, SMALL)), 0),
                         bytes[0] == DSDN_BUNDLE_POOL ? REFUSAL_NONE : REFUSAL_MALFORMED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_request_is_checked_and_passed_on_with_one_hop_less),
        TEST(only_a_signed_answer_or_a_known_reason_is_passed_back),
        TEST(a_link_carries_24_transactions_and_keeps_8_places_for_modest_senders),
        TEST(a_route_that_is_slow_or_fails_is_avoided_for_that_author),
        TEST(a_piece_may_take_ten_seconds_and_a_link_carries_one_long_transaction),
        TEST(the_gates_have_their_exact_rates),
        TEST(only_a_whole_transaction_in_a_request_is_passed_on),
        TEST(a_route_that_takes_no_request_is_avoided),
        TEST(long_transactions_share_a_limit_and_end_at_an_early_answer),
        TEST(the_oldest_unfinished_transaction_gives_way),
        TEST(a_bootstrap_node_is_no_random_route),
        TEST(proofs_of_work_do_not_displace_each_other_early),
        TEST(an_unanswered_delivery_ends_after_20_seconds_and_obstructs_for_five_minutes),
        TEST(a_stranger_sends_nothing_before_its_work_is_done),
        TEST(a_route_that_has_worked_for_the_author_comes_after_the_best),
        TEST(a_second_piece_that_cannot_be_sent_is_refused_as_busy),
        TEST(a_pool_that_loses_its_key_signs_no_answer),
        TEST(a_proven_route_does_not_count_while_it_is_overdue),
        TEST(refusals_pause_a_delivery_ever_longer_and_renew_its_work_twice),
        TEST(a_delivery_waits_five_seconds_for_a_route),
        TEST(work_extends_a_delivery_by_a_minute),
        TEST(only_a_bundle_for_the_pool_is_passed_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
