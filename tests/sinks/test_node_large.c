/* What a node decides about large chunks: holes, slots, uploads that it follows, and a full disk. */
#include "tests/support/node_tasks_rig.h"

#include "roles/protocol.h"

static void give_large(uint8_t chunk, uint8_t state, uint32_t others)
{
    dsdn_sys_head_edit(&s, 0)->version = DSDN_PROTOCOL_NEWEST;
    give(chunk, state, others);
    dsdn_chunk_edit(&s, dsdn_chunk_find(&s, ID(chunk)))->size = DSDN_CHUNK_LARGE_MAX;
}

static void find_holes(void)
{
    give_large(1, DSDN_REPLICA_LIVE, 2);
    find_lost(true);
    struct dsdn_node_job *examination = job(WORK_PROVE, 1);
    examination->have.place = DSDN_CHUNK_STORED;
    finish(examination, DSDN_E_INCOMPLETE);
}

static void end_fetch(int code)
{
    dsdn_node_fetched(node, ID(1), code, NULL, view.now_ms);
}

static void a_repaired_hole_is_never_reported(void **unused)
{
    (void)unused;
    find_holes();
    begin_fetch(1);
    end_fetch(DSDN_OK);
    finish(job(WORK_PROVE, 1), DSDN_E_AGAIN);
    assert_false(trouble());
    expect_pause(5);
    finish(job(WORK_PROVE, 1), DSDN_OK);
    look();
    view.now_ms += HOUR_MS;
    expect_nothing();
}

static void a_hole_is_reported_after_an_hour_of_failure(void **unused)
{
    (void)unused;
    find_holes();
    while (view.now_ms < NOW + HOUR_MS) {
        begin_fetch(1);
        end_fetch(DSDN_E_NOT_FOUND);
        look();
        expect_nothing();
        view.now_ms = dsdn_node_due(node);
    }
    assert_int_equal(view.now_ms, NOW + HOUR_MS);
    begin_fetch(1);
    expect_bundle(1);
    assert_int_equal(node->counts.reports, 1);
}

static void a_missing_file_is_reported_at_once(void **unused)
{
    (void)unused;
    give_large(1, DSDN_REPLICA_LIVE, 2);
    find_lost(true);
    finish(job(WORK_PROVE, 1), DSDN_E_NOT_FOUND);
    begin_fetch(1);
    expect_bundle(1);
    assert_int_equal(node->counts.reports, 1);
}

static void small_chunks_do_not_wait_for_large_ones(void **unused)
{
    (void)unused;
    for (uint8_t i = 1; i <= 3; i++) give_large(i, DSDN_REPLICA_ASSIGNED, 1);
    give(4, DSDN_REPLICA_ASSIGNED, 2);
    find_missing(4);
    begin_fetch(1);
    begin_fetch(2);
    begin_fetch(4);
    expect_nothing();
}

static void a_slow_disk_pauses_the_fetch_and_a_failed_one_stops_it(void **unused)
{
    struct dsdn_node_job *leaves[32];
    (void)unused;
    give_large(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    begin_fetch(1);
    for (uint32_t i = 0; i < 32; i++) {
        assert_true(dsdn_node_takes_leaves(node, ID(1)));
        leaves[i] = dsdn_node_large_leaf(node, ID(1), i, (struct dsdn_view){ID(1), 32}, ID(1), true);
    }
    assert_false(dsdn_node_takes_leaves(node, ID(1)));
    for (uint32_t i = 0; i < 32; i++) finish(leaves[i], i ? DSDN_OK : DSDN_E_IO);
    expect(DSDN_NODE_STOP);
    assert_int_equal(trouble(), DSDN_E_IO);
}

static void an_upload_is_copied_while_it_is_under_way(void **unused)
{
    (void)unused;
    give_large(1, DSDN_REPLICA_ASSIGNED, 0);
    dsdn_chunk_edit(&s, 0)->open_ms = NOW;
    world_replica(&s, 0, 1, DSDN_REPLICA_ASSIGNED);
    find_missing(1);
    for (uint64_t pause_ms = 200; pause_ms < 1000; pause_ms *= 2) {
        job(WORK_RESERVE, 1)->have.there[0] = 7;
        finish(out.job, DSDN_OK);
        expect(DSDN_NODE_FETCH);
        assert_true(out.follows && out.source_cnt == 1 && out.offset == 3 * DSDN_LEAF_BYTES);
        end_fetch(DSDN_E_NOT_FOUND);
        assert_false(trouble());
        expect_pause(pause_ms);
    }
    begin_fetch(1);
    dsdn_node_stored(node, ID(1));
    expect(DSDN_NODE_STOP);
    finish(job(WORK_PROVE, 1), DSDN_OK);
}

static void an_assignment_without_room_is_declined_if_the_rules_allow(void **unused)
{
    (void)unused;
    give_large(1, DSDN_REPLICA_ASSIGNED, 1);
    dsdn_sys_head_edit(&s, 0)->version = DSDN_PROTOCOL(5, 0, 0);
    find_missing(1);
    finish(job(WORK_RESERVE, 1), DSDN_E_NO_SPACE);
    expect_nothing();
    dsdn_sys_head_edit(&s, 0)->version = DSDN_PROTOCOL_NEWEST;
    look();
    expect_bundle(1);
    const uint8_t *event = memmem(out.bundle.bytes, out.bundle.len, ID(1), 32);
    assert_true(event && dsdn_equal32(event + 32, key.public_key) && event[64] == REMOVED_FAILED);
    assert_int_equal(node->counts.declined_bytes, DSDN_CHUNK_LARGE_MAX);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_repaired_hole_is_never_reported),
        TEST(a_hole_is_reported_after_an_hour_of_failure),
        TEST(a_missing_file_is_reported_at_once),
        TEST(small_chunks_do_not_wait_for_large_ones),
        TEST(a_slow_disk_pauses_the_fetch_and_a_failed_one_stops_it),
        TEST(an_upload_is_copied_while_it_is_under_way),
        TEST(an_assignment_without_room_is_declined_if_the_rules_allow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
