/* link: --wrap=submission_start */
/* What a validator posts for others, and when (products/network/validator/relay.h). */
#include "tests/support/fail_call.h"
#include "tests/support/follow_util.h"

#include "products/network/validator/relay.h"

enum { NOW = 1000000, DUE = NOW + RELAY_WAIT_MS, VALID = NOW + 600000, DAILY = 4000 };
enum what { HEARTBEAT, REMOVAL, NO_DUTY, MOVE, OFFER_FIRST, OFFER_LAST };

static struct net net;
static struct dsdn_state *state;
static struct coordinators none;
static struct relay relay;
static struct dsdn_view blobs[RELAY_BLOBS_MAX];

/* The members of the quorum have free forced inclusion, as Active nodes do. */
static int begin(void **unused)
{
    (void)unused;
    net_open(&net, true, NULL);
    state = (struct dsdn_state *)(uintptr_t)dsdn_engine_state(net_state(&net, GENESIS));
    relay_open(&relay, net.genesis.hash, &none, DAILY);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    relay_close(&relay);
    net_close(&net);
    return 0;
}

static void put(uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[1024];
    uint32_t len;
    need(dsdn_event_encode(desc, 1, fields, payload, sizeof payload, &len, &error));
    need(dsdn_batch_builder_event(net.builder, desc->type, 1, payload, len, &error));
}

/* Valid until the next call. */
static struct dsdn_view bundle(const struct dsdn_sign_key *key, uint64_t nonce, uint64_t valid_until, enum what what)
{
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    const uint8_t *me = key->public_key;
    dsdn_batch_builder_reset(net.builder);
    need(dsdn_batch_builder_begin(net.builder, DSDN_BUNDLE_POOL, me, nonce, valid_until, &error));
    if (what == OFFER_FIRST) put(dsdn_EVENT_fee_offered, &(struct dsdn_ev_fee_offered){0});
    put(dsdn_EVENT_replica_removed, &(struct dsdn_ev_replica_removed){me, me, 0});
    if (what == MOVE) put(dsdn_EVENT_bisection_move, &(struct dsdn_ev_bisection_move){.game = me});
    if (what != REMOVAL && what != MOVE) put(dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){me, 0, me});
    if (what == OFFER_LAST) put(dsdn_EVENT_fee_offered, &(struct dsdn_ev_fee_offered){0});
    if (what == NO_DUTY) net_object(&net, 0, 1);
    need(dsdn_batch_builder_end(net.builder, net.genesis.hash, key, &error));
    need(dsdn_batch_builder_finish(net.builder, &header, NULL, &batch, &error));
    return (struct dsdn_view){batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN};
}

static enum dsdn_witness_answer take(struct dsdn_view b)
{
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    return relay_take(&relay, state, b, NOW, NOW, &error);
}

static void is_not_taken(struct dsdn_view b, enum dsdn_witness_answer answer, const char *reason)
{
    assert_int_equal(take(b), answer);
    if (!strstr(error.message, reason)) fail_msg("%s", error.message);
}

static struct dsdn_sys_row_nonce *nonce_row(const struct dsdn_sign_key *key)
{
    need(dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_nonce], 1, &error));
    return dsdn_sys_nonce_edit(state, dsdn_sys_nonce_insert(state, key->public_key));
}

static void lands(struct dsdn_view blob)
{
    struct dsdn_da_blob b = {.bytes = blob.bytes, .len = (uint32_t)blob.len};
    relay_saw(&relay, &(struct dsdn_da_height){.height = 200, .blobs = &b, .blob_cnt = 1});
}

static void takes_only_what_is_free(void **unused)
{
    const struct dsdn_sign_key *key = &net.member[0];
    uint8_t forged[1024];
    (void)unused;
    is_not_taken(bundle(&net.user[0], 1, VALID, HEARTBEAT), DSDN_ANSWER_WAITS, "no free forced inclusion");
    is_not_taken(bundle(key, 1, VALID, NO_DUTY), DSDN_ANSWER_REFUSED, "only duties");
    is_not_taken(bundle(key, 65537, VALID, HEARTBEAT), DSDN_ANSWER_WAITS, "next nonce is 1");
    is_not_taken(bundle(key, 1, 0, HEARTBEAT), DSDN_ANSWER_REFUSED, "must expire");
    is_not_taken(bundle(key, 1, DUE, HEARTBEAT), DSDN_ANSWER_REFUSED, "must expire");
    is_not_taken(bundle(key, 1, NOW + 5 * 3600000, HEARTBEAT), DSDN_ANSWER_REFUSED, "must expire");

    struct dsdn_view good = bundle(key, 1, VALID, HEARTBEAT);
    for (size_t len = 0; len < good.len; len++) assert_int_equal(take((struct dsdn_view){good.bytes, len}), DSDN_ANSWER_REFUSED);
    memcpy(forged, good.bytes, good.len);
    forged[good.len] = 0;
    assert_int_equal(take((struct dsdn_view){forged, good.len + 1}), DSDN_ANSWER_REFUSED);
    forged[good.len - 1] ^= 1;
    is_not_taken((struct dsdn_view){forged, good.len}, DSDN_ANSWER_REFUSED, "signature");

    struct dsdn_sys_row_nonce *n = nonce_row(key);
    n->free_ms = NOW + 31 * (uint64_t)DSDN_SETTING(state, direct_free_ms) + 1;
    is_not_taken(good, DSDN_ANSWER_WAITS, "free allowance");
    assert_int_equal(relay_due(&relay, DUE, DUE, blobs), 0);
    n->free_ms--;
    assert_int_equal(take(good), DSDN_ANSWER_KEPT);
}

static void posts_after_a_minute_and_pays_once(void **unused)
{
    const struct dsdn_sign_key *key = &net.member[0];
    struct dsdn_bundle decoded;
    (void)unused;
    assert_int_equal(take(bundle(key, 1, VALID, HEARTBEAT)), DSDN_ANSWER_KEPT);
    assert_int_equal(relay_due(&relay, DUE - 1, DUE - 1, blobs), 0);
    assert_int_equal(relay_due(&relay, DUE, DUE, blobs), 1);
    assert_int_equal(relay_due(&relay, DUE, DUE, blobs), 1); /* the first submission failed */
    need(dsdn_direct_decode(blobs[0].bytes, blobs[0].len, net.genesis.hash, &decoded, &error));
    lands(blobs[0]);
    is_not_taken(bundle(key, 1, VALID, REMOVAL), DSDN_ANSWER_WAITS, "another transaction");
    assert_int_equal(take(bundle(key, 1, VALID, HEARTBEAT)), DSDN_ANSWER_KEPT);
    relay_turn(&relay, state, DUE + RELAY_WAIT_MS);
    assert_int_equal(relay_due(&relay, DUE + RELAY_WAIT_MS, DUE + RELAY_WAIT_MS, blobs), 0);
    assert_true(relay.taken == 1 && relay.posted == 1 && budget_used(&relay.budget, DUE) == 1);
}

static void pays_for_nothing_that_arrived_otherwise(void **unused)
{
    uint8_t blob[1024] = "DSDD";
    (void)unused;
    assert_int_equal(take(bundle(&net.member[0], 1, VALID, HEARTBEAT)), DSDN_ANSWER_KEPT);
    struct dsdn_sys_row_nonce *n = nonce_row(&net.member[0]);
    n->highest = n->window = 1; /* the sequencer included it */
    relay_turn(&relay, state, NOW);
    assert_null(relay.queue);
    is_not_taken(bundle(&net.member[0], 1, VALID, HEARTBEAT), DSDN_ANSWER_REFUSED, "next nonce is 2");

    struct dsdn_view b = bundle(&net.member[1], 1, VALID, HEARTBEAT);
    assert_int_equal(take(b), DSDN_ANSWER_KEPT);
    memcpy(blob + 4, net.genesis.hash, 32);
    memcpy(blob + DSDN_DIRECT_PREFIX, b.bytes, b.len);
    lands((struct dsdn_view){blob, DSDN_DIRECT_PREFIX + b.len}); /* of the wrong kind, so that nobody has to include it */
    assert_int_not_equal(relay.bytes, 0);
    blob[DSDN_DIRECT_PREFIX] = DSDN_BUNDLE_DIRECT;
    lands((struct dsdn_view){blob, DSDN_DIRECT_PREFIX + b.len});
    assert_int_equal(relay_due(&relay, DUE, DUE, blobs), 0);
    assert_true(!relay.posted && !budget_used(&relay.budget, DUE));
}

static void what_protects_stake_gets_the_last_unit(void **unused)
{
    (void)unused;
    relay.budget.daily = relay.budget.share = 2;
    assert_int_equal(take(bundle(&net.member[0], 1, VALID, REMOVAL)), DSDN_ANSWER_KEPT);
    assert_int_equal(take(bundle(&net.member[1], 1, VALID, HEARTBEAT)), DSDN_ANSWER_KEPT);
    assert_int_equal(relay_due(&relay, DUE, DUE, blobs), 1);
    struct dsdn_bundle decoded;
    need(dsdn_direct_decode(blobs[0].bytes, blobs[0].len, net.genesis.hash, &decoded, &error));
    assert_memory_equal(decoded.author, net.member[1].public_key, 32);
    is_not_taken(bundle(&net.member[0], 1, VALID, REMOVAL), DSDN_ANSWER_WAITS, "budget");
    relay.budget.daily = 0;
    is_not_taken(bundle(&net.member[2], 1, VALID, HEARTBEAT), DSDN_ANSWER_REFUSED, "does not relay");
}

/* Nonce 1 and nonce 3 belong to challenges.  The sequencer omits the first, and includes the second before the move. */
static void a_move_passes_challenges_and_uses_the_reserve(void **unused)
{
    struct dsdn_bundle decoded;
    (void)unused;
    dsdn_sys_head_edit(state, 0)->version = DSDN_PROTOCOL(3, 0, 0);
    relay.budget.share = 0;
    is_not_taken(bundle(&net.member[0], 2, VALID, REMOVAL), DSDN_ANSWER_WAITS, "budget");
    assert_int_equal(take(bundle(&net.member[0], 2, VALID, MOVE)), DSDN_ANSWER_KEPT);
    struct dsdn_sys_row_nonce *n = nonce_row(&net.member[0]);
    n->highest = 3;
    n->window = 1;
    relay_turn(&relay, state, DUE);
    assert_int_equal(relay_due(&relay, DUE, DUE, blobs), 1);
    need(dsdn_direct_decode(blobs[0].bytes, blobs[0].len, net.genesis.hash, &decoded, &error));
    assert_int_equal(decoded.nonce, 2);
    n->window = 3;
    relay_turn(&relay, state, DUE);
    assert_null(relay.queue);
}

static void nonces_and_expiry_have_exact_bounds(void **unused)
{
    static const struct {
        uint64_t highest, nonce, valid_until;
        bool taken;
    } cases[] = {{0, 0, VALID, false},
                 {100, 35, VALID, false},
                 {100, 36, VALID, false},
                 {100, 37, VALID, true},
                 {100, 65636, VALID, true},
                 {0, 1, NOW + 4 * 3600000, true},
                 {0, 1, NOW + 4 * 3600000 + 1, false}};
    struct dsdn_sys_row_nonce *n = nonce_row(&net.member[0]);
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        n->highest = cases[i].highest;
        assert_int_equal(take(bundle(&net.member[0], cases[i].nonce, cases[i].valid_until, HEARTBEAT)),
                         cases[i].taken ? DSDN_ANSWER_KEPT : DSDN_ANSWER_REFUSED);
        assert_int_equal(relay_due(&relay, cases[i].valid_until, DUE, blobs), 0);
        for (uint64_t late = 0; late < 2; late++) {
            dsdn_sys_head_edit(state, 0)->time_ms = cases[i].valid_until + late;
            relay_turn(&relay, state, NOW);
            assert_int_equal(relay.queue != NULL, cases[i].taken && !late);
        }
    }
}

static void the_version_and_the_parameters_of_the_log_apply(void **unused)
{
    int64_t *direct_max = &state->parameters[dsdn_parameter_find("direct_max", 10) - dsdn_parameters];
    (void)unused;
    dsdn_sys_head_edit(state, 0)->version = DSDN_PROTOCOL(1, 0, 0);
    is_not_taken(bundle(&net.member[0], 1, VALID, MOVE), DSDN_ANSWER_REFUSED, "later protocol version");
    struct dsdn_view b = bundle(&net.member[0], 1, VALID, HEARTBEAT);
    *direct_max = (int64_t)(DSDN_DIRECT_PREFIX + b.len - 1);
    is_not_taken(b, DSDN_ANSWER_REFUSED, "exceeds direct_max");
    ++*direct_max;
    state->parameters[dsdn_parameter_find("direct_free_ms", 14) - dsdn_parameters] = 0;
    nonce_row(&net.member[0])->free_ms = VALID;
    assert_int_equal(take(b), DSDN_ANSWER_KEPT);
}

static unsigned offers;

INSTEAD(int, submission_start,
        (struct submission * s, struct coordinators *c, struct dsdn_view bundle, ERROR))
{
    (void)s, (void)c, (void)why;
    assert_int_equal(*bundle.bytes, DSDN_BUNDLE_POOL);
    offers++;
    return DSDN_OK;
}

static void the_sequencer_gets_a_minute_from_the_first_offer(void **unused)
{
    (void)unused;
    static struct coordinators one = {.cnt = 1};
    static const uint32_t steps[][2] = {{5, 1}, {20004, 1}, {20005, 2}};
    relay.coordinators = &one;
    assert_int_equal(take(bundle(&net.member[0], 1, VALID, HEARTBEAT)), DSDN_ANSWER_KEPT);
    for (size_t i = 0; i < 3; i++) {
        relay_turn(&relay, state, NOW + steps[i][0]);
        assert_int_equal(offers, steps[i][1]);
    }
    assert_true(relay_due(&relay, DUE, DUE + 4, blobs) == 0 && relay_due(&relay, DUE, DUE + 5, blobs) == 1);
    relay_turn(&relay, state, DUE + 5);
    lands(blobs[0]);
    assert_true(offers == 2 && !relay.bytes && !relay.refused);
}

static void only_a_validator_may_offer_a_fee_before_its_duties(void **unused)
{
    (void)unused;
    const struct dsdn_sign_key *key = &net.member[0];
    is_not_taken(bundle(key, 0, VALID, OFFER_FIRST), DSDN_ANSWER_REFUSED, "only duties");
    need(dsdn_table_reserve(&state->tables[dsdn_sys_TABLE_validator], 1, &error));
    dsdn_sys_validator_insert(state, key->public_key);
    is_not_taken(bundle(key, 0, VALID, OFFER_FIRST), DSDN_ANSWER_REFUSED, "next nonce");
    is_not_taken(bundle(key, 0, VALID, OFFER_LAST), DSDN_ANSWER_REFUSED, "only duties");
    assert_int_equal(relay.refused, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(takes_only_what_is_free, begin, end),
        cmocka_unit_test_setup_teardown(posts_after_a_minute_and_pays_once, begin, end),
        cmocka_unit_test_setup_teardown(pays_for_nothing_that_arrived_otherwise, begin, end),
        cmocka_unit_test_setup_teardown(what_protects_stake_gets_the_last_unit, begin, end),
        cmocka_unit_test_setup_teardown(a_move_passes_challenges_and_uses_the_reserve, begin, end),
        cmocka_unit_test_setup_teardown(nonces_and_expiry_have_exact_bounds, begin, end),
        cmocka_unit_test_setup_teardown(the_version_and_the_parameters_of_the_log_apply, begin, end),
        cmocka_unit_test_setup_teardown(the_sequencer_gets_a_minute_from_the_first_offer, begin, end),
        cmocka_unit_test_setup_teardown(only_a_validator_may_offer_a_fee_before_its_duties, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
