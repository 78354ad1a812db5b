/* link: --wrap=dsdn_replica_protected --wrap=dsdn_replica_leaving --wrap=dsdn_piece_rebuildable
 * --wrap=dsdn_rebuild_failed_at --wrap=dsdn_worker_said --wrap=dsdn_rent_expired */
/* Which tasks and events a node derives from the state, and what becomes of them when rows change or vanish.
 */
#include "roles/storage/copies.h"
#include "roles/storage/seniority.h"
#include "roles/work/queries.h"
#include "tests/support/fail_call.h"
#include "tests/support/node_tasks_rig.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

static struct answers {
    bool protected, leaving, rebuildable, rebuild_failed, undeclared, unpaid;
} is;

#define QUERY(name, value, ...)                                                                              \
    INSTEAD(bool, name, (const struct dsdn_state *state, __VA_ARGS__))                                       \
    {                                                                                                        \
        return value;                                                                                        \
    }

QUERY(dsdn_replica_protected, is.protected, uint32_t chunk, uint32_t holder)
QUERY(dsdn_replica_leaving, is.leaving, uint32_t replica)
QUERY(dsdn_piece_rebuildable, is.rebuildable, uint32_t chunk)
QUERY(dsdn_rebuild_failed_at, is.rebuild_failed, uint32_t chunk, uint32_t holder)
QUERY(dsdn_rent_expired, is.unpaid, const struct dsdn_row_object *object)
QUERY(dsdn_worker_said, !is.undeclared, const struct dsdn_ev_worker_declared *e)

static int start(void **state)
{
    is = (struct answers){0};
    return begin(state);
}

static void a_piece_is_not_rebuilt_where_that_has_failed(void **state)
{
    is.rebuildable = true;
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    for (int failed = 0; failed < 2; failed++) {
        is.rebuild_failed = failed;
        look();
        assert_true(node->tasks[0].rebuilds == !failed && node->tasks[0].hope == !failed);
    }
}

static void a_protected_replica_is_restored_if_there_is_a_source(void **state)
{
    is.protected = true;
    dsdn_node_edit(&s, ME)->status = DSDN_NODE_QUARANTINED;
    for (uint8_t i = 1; i <= 2; i++) {
        give(i, DSDN_REPLICA_SUSPECT, i == 1);
        dsdn_node_lost(node, ID(i));
    }
    for (int again = 0; again < 2; again++) {
        look();
        assert_true(node_task(node, ID(1))->aim == AIM_RESTORE);
        assert_true(node_task(node, ID(2))->aim == AIM_PROVE); /* the last copy is sought even without a source */
    }
}

static void a_challenge_comes_after_a_loss_and_before_a_move(void **state)
{
    is.leaving = true;
    struct dsdn_row_replica *r = give(1, DSDN_REPLICA_LIVE, 1);
    r->deadline_ms = NOW + HOUR_MS;
    world_replica(&s, 0, 2, DSDN_REPLICA_ASSIGNED);
    for (int lost = 0; lost < 2; lost++) {
        if (lost) dsdn_node_lost(node, ID(1));
        look();
        assert_int_equal(node->task_cnt, 1);
        assert_int_equal(node->tasks[0].aim, lost ? AIM_REPORT : AIM_PROVE);
    }
}

static void remove_replica(void)
{
    dsdn_replica_erase(&s, dsdn_query_replica(&s, 0, ME));
    dsdn_state_settle(&s);
}

static void remove_chunk(void)
{
    dsdn_chunk_erase(&s, 0);
    dsdn_state_settle(&s);
}

static void a_chunk_whose_rows_are_gone_is_purged_from_the_trash(void **state)
{
    trash_surplus();
    remove_chunk();
    dsdn_node_erase(&s, ME);
    dsdn_state_settle(&s);
    look();
    view.rollbacks++;
    look();
    finish(job(WORK_PURGE, 1), DSDN_OK);
}

static void a_job_whose_task_has_gone_is_discarded(void **state)
{
    for (int returns = 0; returns < 2; returns++, end(state), begin(state)) {
        give(1, DSDN_REPLICA_ASSIGNED, 0);
        look();
        struct dsdn_node_job *proof = job(WORK_PROVE, 1);
        remove_replica();
        look();
        if (returns) world_replica(&s, 0, ME, DSDN_REPLICA_ASSIGNED);
        look();
        finish(proof, DSDN_OK);
        assert_true(!node->ready && !node->jobs);
    }
}

static void a_purge_that_was_rolled_back_is_followed_by_a_search(void **state)
{
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    set_deleted(true);
    settle();
    struct dsdn_node_job *purge = job(WORK_PURGE, 1);
    set_deleted(false);
    finish(purge, DSDN_E_IO);
    finish(job(WORK_PROVE, 1), DSDN_OK);
}

static void a_fetch_copes_with_rows_that_vanish_before_the_next_look(void **state)
{
    enum { REPLICA, CHUNK, NODE };
    for (int gone = REPLICA; gone <= NODE; gone++, end(state), begin(state)) {
        give(1, DSDN_REPLICA_ASSIGNED, 1);
        find_missing(1);
        finish(job(WORK_RESERVE, 1), DSDN_OK);
        if (gone == NODE)
            dsdn_node_erase(&s, ME);
        else
            (gone == CHUNK ? remove_chunk : remove_replica)();
        assert_int_equal(dsdn_node_next(node, &view, &out), gone == REPLICA);
        assert_int_equal(trouble(), gone == REPLICA ? DSDN_OK : DSDN_E_NOT_FOUND);
    }
}

static void the_failed_fetch_of_a_deleted_chunk_does_not_delay_its_purge(void **state)
{
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    begin_fetch(1);
    set_deleted(true);
    dsdn_node_fetched(node, ID(1), DSDN_E_IO, NULL, NOW);
    dsdn_node_full(node, ID(1), "full", NOW);
    settle();
    finish(job(WORK_PURGE, 1), DSDN_OK);
}

static void a_full_disk_does_not_delay_the_search_for_a_file(void **state)
{
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    look();
    dsdn_node_full(node, ID(1), "full", NOW);
    finish(job(WORK_PROVE, 1), DSDN_OK);
}

static void a_restore_goes_on_when_a_proof_becomes_due(void **state)
{
    struct dsdn_row_replica *r = give(1, DSDN_REPLICA_LIVE, 1);
    find_lost(true);
    node->tasks[0].aim = AIM_RESTORE;
    begin_fetch(1);
    r->state = DSDN_REPLICA_SUSPECT;
    look();
    assert_true(node->tasks[0].aim == AIM_PROVE && node->tasks[0].step == STEP_FETCH);
}

static void a_fetch_that_has_ended_or_failed_takes_no_decoded_leaf(void **state)
{
    static const uint8_t hashes[(DSDN_LEAVES_MAX + 1) * 32];
    for (int ended = 0; ended < 2; ended++, end(state), begin(state)) {
        give(1, DSDN_REPLICA_ASSIGNED, 1);
        find_missing(1);
        begin_fetch(1);
        for (uint32_t more = 0; more < 2; more++)
            dsdn_node_leaves(node, ID(1), hashes, DSDN_LEAVES_MAX + more);
        assert_int_equal(node->slots[0].hash_cnt, DSDN_LEAVES_MAX);
        struct dsdn_node_job *leaf = dsdn_node_leaf(node, ID(1), 0, hashes, 32);
        if (ended)
            dsdn_node_fetched(node, ID(1), DSDN_OK, NULL, NOW);
        else
            finish(leaf, DSDN_E_IO);
        dsdn_node_decoded_leaf(node, ID(1), 0, hashes, 32);
        assert_null(node->slots[0].piece);
        if (ended) finish(leaf, DSDN_OK);
    }
}

static void a_leaf_that_is_written_late_does_not_hide_an_inconsistent_stripe(void **state)
{
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    begin_fetch(1);
    node->tasks[0].rebuilds = true;
    struct dsdn_node_job *leaf = dsdn_node_leaf(node, ID(1), 0, key.public_key, 32);
    assert_null(dsdn_node_decoded(node, ID(1), DSDN_E_CHECKSUM, NULL, NOW));
    finish(leaf, DSDN_OK);
    assert_true(node->tasks[0].refutes);
}

static void a_request_for_a_look_is_not_forgotten(void **state)
{
    give(1, DSDN_REPLICA_LIVE, 0);
    look();
    struct dsdn_node_job *check = job(WORK_CHECK, 0);
    for (int twice = 0; twice < 2; twice++) dsdn_node_rests(node, true);
    check->len = 0;
    finish(check, DSDN_OK);
    assert_true(dsdn_node_stale(node));
}

static void assign_many(uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t id[32] = {0, (uint8_t)(i >> 8), (uint8_t)i, 1};
        world_replica(&s, world_chunk(&s, id, id, 1), ME, DSDN_REPLICA_ASSIGNED);
    }
    look();
}

static void a_busy_node_forgets_its_trash_and_postpones_the_search_for_files(void **state)
{
    trash_surplus();
    assign_many(DSDN_NODE_TASKS / 2);
    assert_null(node_task(node, ID(1)));
    give(2, DSDN_REPLICA_LIVE, 0);
    view.now_ms += HOUR_MS;
    look();
    assert_null(node->check);
}

/* ---- events ---- */

static void a_full_transaction_does_not_wait_for_more_proofs(void **state)
{
    assign_many(251);
    for (int i = 0; i < 250; i++) finish(job(WORK_PROVE, 0), DSDN_OK);
    struct dsdn_node_job *last = job(WORK_PROVE, 0);
    node->tasks[250].pressing = true; /* it is not in the transaction, so that has the usual validity */
    assert_int_equal(expect_bundle(250).valid_until, NOW + 600000);
    finish(last, DSDN_OK);
}

static void the_longest_evidence_is_submitted(void **state)
{
    static const uint8_t evidence[DSDN_NODE_EVIDENCE_MAX];
    dsdn_node_evidence(node, ID(1), evidence, sizeof evidence);
    expect_bundle(1);
}

static void a_smaller_capacity_is_declared_only_when_it_covers_what_is_sold(void **state)
{
    dsdn_sys_head_edit(&s, 0)->feature_level = 2;
    room(&s, dsdn_TABLE_seller);
    struct dsdn_row_seller *seller = dsdn_seller_edit(&s, dsdn_seller_insert(&s, key.public_key));
    seller->sold = 2;
    node->options.computes = 1;
    node->options.compute_mb = 4096;
    is.undeclared = true;
    look();
    assert_false(node->compute.other);
    seller->sold = 1;
    look();
    assert_true(node->compute.other);
}

static struct errand *ready_errand(enum purpose purpose, uint8_t id)
{
    struct errand *e = node_errand_add(node, purpose, ID(id));
    e->due = true;
    e->step = STEP_READY;
    return e;
}

static void nothing_is_said_about_a_workload_or_game_that_has_gone(void **state)
{
    for (enum purpose purpose = 0; purpose < ERRAND_PURPOSES; purpose++) {
        if (purpose == ERRAND_BENCH || purpose == ERRAND_FURTHER) continue;
        ready_errand(purpose, 1);
        expect_nothing();
    }
}

static void a_squeezed_transaction_that_is_full_takes_no_proof(void **state)
{
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    look();
    finish(job(WORK_PROVE, 1), DSDN_OK);
    node->squeezed = true;
    for (uint8_t i = 0; i < 9; i++) { /* workloads to give up */
        struct errand *e = ready_errand(ERRAND_OWN, i);
        e->step = STEP_WORK;
        e->until_ms = NOW;
    }
    expect_bundle(9);
}

static void each_challenge_keeps_its_pause_and_gets_a_new_nonce(void **state)
{
    dsdn_sys_head_edit(&s, 0)->feature_level = 2;
    dsdn_node_evidence(node, ID(1), ID(2), 32);
    expect_bundle(1);
    for (uint8_t i = 1; i <= 2; i++) {
        room(&s, dsdn_TABLE_execution);
        dsdn_execution_edit(&s, dsdn_execution_insert(&s, ID(i)))->instructions = 1;
        ready_errand(ERRAND_WATCH, i)->next_ms = NOW + i - 1;
    }
    for (uint32_t events = 1; events <= 2; events++, view.now_ms += HOUR_MS)
        assert_int_equal(expect_bundle(events).nonce, 1 + events);
}

static void the_end_of_the_rent_does_not_purge_the_trash(void **state)
{
    trash_surplus();
    dsdn_sys_head_edit(&s, 0)->feature_level = 2;
    is.unpaid = true;
    look();
    finish(job(WORK_TRASH, 1), DSDN_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, end)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_piece_is_not_rebuilt_where_that_has_failed),
                                       TEST(a_protected_replica_is_restored_if_there_is_a_source),
                                       TEST(a_challenge_comes_after_a_loss_and_before_a_move),
                                       TEST(a_chunk_whose_rows_are_gone_is_purged_from_the_trash),
                                       TEST(a_job_whose_task_has_gone_is_discarded),
                                       TEST(a_purge_that_was_rolled_back_is_followed_by_a_search),
                                       TEST(a_fetch_copes_with_rows_that_vanish_before_the_next_look),
                                       TEST(the_failed_fetch_of_a_deleted_chunk_does_not_delay_its_purge),
                                       TEST(a_full_disk_does_not_delay_the_search_for_a_file),
                                       TEST(a_restore_goes_on_when_a_proof_becomes_due),
                                       TEST(a_fetch_that_has_ended_or_failed_takes_no_decoded_leaf),
                                       TEST(a_leaf_that_is_written_late_does_not_hide_an_inconsistent_stripe),
                                       TEST(a_request_for_a_look_is_not_forgotten),
                                       TEST(a_busy_node_forgets_its_trash_and_postpones_the_search_for_files),
                                       TEST(a_full_transaction_does_not_wait_for_more_proofs),
                                       TEST(the_longest_evidence_is_submitted),
                                       TEST(a_smaller_capacity_is_declared_only_when_it_covers_what_is_sold),
                                       TEST(nothing_is_said_about_a_workload_or_game_that_has_gone),
                                       TEST(a_squeezed_transaction_that_is_full_takes_no_proof),
                                       TEST(each_challenge_keeps_its_pause_and_gets_a_new_nonce),
                                       TEST(the_end_of_the_rent_does_not_purge_the_trash)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
