/* What one seat carries and serves at most, and what it does when its host fails. */
#include "tests/phantom/one_seat.h"

static struct phantom_row_profile *profile(void)
{
    return phantom_profile_edit(dsdn_engine_state_for_restore(node->engine), 0);
}

static struct phantom_step *own_step(void)
{
    return (struct phantom_step *)(void *)node->seat->epoch.tips[node->seat->epoch.position].step.bytes;
}

static int submit_aggregate(uint8_t version, uint64_t map)
{
    static const uint8_t zero[64];
    const struct phantom_ev_attestor_aggregate_posted e = {
        .data_root = zero, .map_low = map, .signature = zero};
    uint32_t len;
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_attestor_aggregate_posted, &e, payload, sizeof payload, &len,
                                    &chain_error));
    return phantom_seat_submit(node->seat, PHANTOM_TYPE_attestor_aggregate_posted, version, payload, len,
                               &chain_error);
}

static size_t next_payload_len(void)
{
    struct buffer taken = {0};
    phantom_pool_take(node->seat, &taken);
    free(taken.bytes);
    return taken.len;
}

static void events_fill_a_vertex_up_to_its_last_byte(void **state)
{
    (void)state;
    start(4, true);
    offer_first(3);
    const size_t len = put_transaction(0, true, payload);
    for (uint32_t fits = 0; fits < 2; fits++) {
        struct phantom_vertex v = child_of(&first[fits], &first[2]);
        profile()->vertex_bytes = len - 1 + fits;
        assert_int_equal(receive(0, sign(fits, &v, len)), fits ? DSDN_OK : DSDN_E_TOO_LARGE);
        assert_int_equal(forward(1, true), fits ? DSDN_OK : DSDN_E_TOO_LARGE);
        sim->now_ms += 10000;
    }
    assert_true(phantom_pool_fills_vertex(node->seat) && next_payload_len() == len);
}

static void a_vertex_late_in_its_round_carries_no_costly_event_and_then_none(void **state)
{
    (void)state;
    start(1, true);
    assert_int_equal(submit_aggregate(0, 1), DSDN_E_MALFORMED);
    assert_int_equal(submit_aggregate(2, 1), DSDN_E_MALFORMED);
    assert_int_equal(submit_aggregate(1, 0), DSDN_E_MALFORMED);
    profile()->shard = 1;
    assert_int_equal(submit_aggregate(1, 1), DSDN_E_MALFORMED);
    profile()->shard = 0;
    CHAIN_MUST(submit_aggregate(1, 1) || hub_submit(node, 0, 0) || tick(0));
    const size_t len = put_transaction(0, true, payload);
    const size_t cases[][2] = {{3, node->seat->pool.queued_bytes}, {4, len}, {31, len}, {32, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        own_step()->place = (uint32_t)cases[i][0];
        assert_int_equal(next_payload_len(), cases[i][1]);
    }
}

static void a_full_payload_waits_for_a_first_cross_link_and_late_in_a_round(void **state)
{
    (void)state;
    start(4, true);
    CHAIN_MUST(forward(0, true) || forward(1, true));
    expect_after(50, VERTEX, 0);
    offer_first(1);
    CHAIN_MUST(tick(0) || forward(2, true) || forward(3, true));
    own_step()->place = 16;
    expect_after(50, VERTEX, 0);
    own_step()->place = 15;
    CHAIN_MUST(tick(0));
    assert_int_equal(receivers(VERTEX), 7);
}

static void a_late_vertex_is_valid_if_any_cross_link_informs_it(void **state)
{
    (void)state;
    start(4, false);
    offer_first(3);
    for (int i = 0; i < 32; i++) {
        first[0] = child_of(&first[0], &first[1]);
        CHAIN_MUST(receive(0, sign(0, &first[0], 0)));
    }
    struct phantom_vertex v = child_of(&first[0], &first[1]);
    memcpy(v.parents[v.parent_cnt++], first[2].id, 32);
    assert_int_equal(receive(0, sign(0, &v, 0)), DSDN_OK);
    struct phantom_vertex same_number = child_of(&v, &first[2]);
    same_number.number--;
    assert_true(receive(0, sign(0, &same_number, 0)) && strstr(chain_error.message, "the number before"));
}

static void costly_events_are_checked_again_for_a_new_committee(void **state)
{
    (void)state;
    start(1, true);
    node->seat->options.skip_signatures = true;
    CHAIN_MUST(submit_aggregate(1, 0) || submit_aggregate(1, 1) || hub_submit(node, 0, 0));
    node->seat->options.skip_signatures = false;
    phantom_pool_reroute(node->seat);
    CHAIN_MUST(tick(0));
    assert_true(sim_status(node).checked == 2 && sim_status(node).pool_events == 2);
    CHAIN_MUST(tick(250));
    assert_true(sim_status(node).checked == 2 && !sim_status(node).pool_events);
}

static int read_result;
static size_t read_len;

static int read_batch(void *self, uint64_t sequence, struct dsdn_view *batch, struct dsdn_view *certificate,
                      struct dsdn_error *error)
{
    static uint8_t bytes[PHANTOM_MESSAGE_MAX];
    (void)self, (void)sequence, (void)error;
    *batch = (struct dsdn_view){bytes, read_len};
    *certificate = (struct dsdn_view){bytes, 1};
    return read_result;
}

static void batches_are_served_within_a_message_and_an_allowance(void **state)
{
    static const struct {
        int read_result;
        size_t batch_len, reply_len;
    } steps[] = {{DSDN_E_NOT_FOUND, 1, 9},
                 {0, PHANTOM_MESSAGE_MAX - 17, 9},
                 {0, PHANTOM_MESSAGE_MAX - 18, PHANTOM_MESSAGE_MAX},
                 {0, 300000, 300018},
                 {0, 1, 0}};
    (void)state;
    start(1, true);
    sim_add_node(hub, NULL);
    phantom_seat_peer(node->seat, 1, true);
    node->seat->host.read = read_batch;
    begin(WANT_BATCHES, 0);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        read_result = steps[i].read_result, read_len = steps[i].batch_len;
        CHAIN_MUST(receive(1, 9));
        assert_int_equal(receivers(BATCHES) ? sent[BATCHES].len : 0, steps[i].reply_len);
    }
    assert_true(!status(1, 0, 0, NO_POSITION, 0) && !receivers(VERTEX));
    CHAIN_MUST(tick(250));
    read_result = DSDN_E_IO;
    begin(WANT_BATCHES, 0);
    assert_true(receive(1, 9) == DSDN_E_IO && tick(0) == DSDN_E_IO && !receivers(BATCHES));
}

static void a_late_reply_does_not_end_the_request_to_the_next_peer(void **state)
{
    (void)state;
    start(4, false);
    for (uint32_t peer = 0; peer < 2; peer++) CHAIN_MUST(status(peer, 0, 5000, NO_POSITION, 0));
    expect_after(500, WANT_BATCHES, 1);
    for (uint32_t late = 0; late < 3; late++) {
        expect_after(500, WANT_BATCHES, 2 - late % 2);
        begin(BATCHES, 0);
        assert_int_equal(receive(late % 2, 10), DSDN_E_MALFORMED);
    }
    assert_int_equal(phantom_seat_receive(node->seat, 0, NULL, 0, sim->now_ms, NULL), DSDN_E_MALFORMED);
}

static struct phantom_host disk;
static uint8_t lost_kind;

static int get_unless_lost(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value,
                           struct dsdn_error *error)
{
    return key[PHANTOM_STORE_AT_KIND] == lost_kind ? DSDN_E_NOT_FOUND : disk.get(self, key, value, error);
}

static void no_batch_is_derived_from_a_vertex_that_the_store_has_lost(void **state)
{
    (void)state;
    for (int header = 0; header < 2; header++) {
        if (header) tear_down(NULL);
        start(1, false);
        disk = node->seat->host;
        node->seat->host.get = get_unless_lost;
        lost_kind = header ? PHANTOM_STORE_HEADER : PHANTOM_STORE_PAYLOAD;
        assert_int_equal(receive(0, sign(0, first, put_transaction(0, true, payload))), DSDN_E_CHECKSUM);
        assert_true(strstr(chain_error.message, header ? "it is missing" : "its payload is missing") &&
                    !sim_status(node).applied);
    }
}

static int derive_with(const struct dsdn_sign_key *key)
{
    struct phantom_seat *seat;
    struct dsdn_view batch;
    int rc = phantom_seat_new(node->engine, &node->seat->host, &(struct phantom_seat_options){.key = key},
                              &seat, NULL);
    if (!rc) rc = phantom_seat_derive(seat, &batch, NULL);
    phantom_seat_free(seat);
    return rc;
}

static void only_a_new_seat_without_a_key_derives_a_log(void **state)
{
    struct dsdn_view batch;
    (void)state;
    start(1, false);
    assert_int_equal(phantom_seat_derive(node->seat, &batch, NULL), DSDN_E_USAGE);
    assert_int_equal(derive_with(&hub->nodes[0]->key), DSDN_E_USAGE);
    profile()->coin_round = profile()->first_votes + 1;
    assert_int_equal(derive_with(NULL), DSDN_E_MALFORMED);
    profile()->coin_round++;
    assert_int_equal(derive_with(NULL), DSDN_E_AGAIN);
    offer_first(1);
    assert_int_equal(derive_with(NULL), DSDN_E_USAGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(events_fill_a_vertex_up_to_its_last_byte, tear_down),
        cmocka_unit_test_teardown(a_vertex_late_in_its_round_carries_no_costly_event_and_then_none,
                                  tear_down),
        cmocka_unit_test_teardown(a_full_payload_waits_for_a_first_cross_link_and_late_in_a_round, tear_down),
        cmocka_unit_test_teardown(a_late_vertex_is_valid_if_any_cross_link_informs_it, tear_down),
        cmocka_unit_test_teardown(costly_events_are_checked_again_for_a_new_committee, tear_down),
        cmocka_unit_test_teardown(batches_are_served_within_a_message_and_an_allowance, tear_down),
        cmocka_unit_test_teardown(a_late_reply_does_not_end_the_request_to_the_next_peer, tear_down),
        cmocka_unit_test_teardown(no_batch_is_derived_from_a_vertex_that_the_store_has_lost, tear_down),
        cmocka_unit_test_teardown(only_a_new_seat_without_a_key_derives_a_log, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
