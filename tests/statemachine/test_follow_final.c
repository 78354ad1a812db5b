/* Batches that are final before they are settled, and restarts that begin there.  test_follow_simulate.c has
 * random logs. */
#include "tests/support/follow_no_quorum.h"
#include "tests/support/follow_one.h"

#include "log/fork_choice/sequencer_state.h"
#include "log/sequencer_final.h"
#include "statemachine/final.h"
#include "statemachine/follow/follow_internal.h"

static const struct net_parameter long_window[] = {{"fork_window", 100}, {NULL, 0}};

static void begin_without_quorum(void)
{
    net_amend = net_has_no_quorum;
    begin(long_window);
}

static int finish(void **state)
{
    (void)state;
    end();
    return 0;
}

static void save_and_restart(void)
{
    need(dsdn_follow_save_restart_point(fol.f, UINT64_MAX, &error));
    fol_restart(&fol);
}

static void a_quorum_puts_finality_off_until_the_window_closes(void **state)
{
    (void)state;
    begin(NULL);
    chain_of(GENESIS, 101, 110);
    fol_read(&fol, 110);
    assert_int_equal(status_now().included, 10);
    assert_int_equal(status_now().settled, 10 - WINDOW);
    assert_int_equal(dsdn_follow_final(fol.f), 10 - WINDOW);
}

static void an_attested_batch_is_final_only_on_the_primary(void **state)
{
    (void)state;
    uint8_t blob[4096] = "DSDC";
    begin_without_quorum();
    const int tip = chain_of(GENESIS, 101, 102), attested = MAKE(.parent = tip, .origin = 102);
    fol_read(&fol, 102);
    assert_int_equal(dsdn_follow_final(fol.f), 2);
    const size_t len = 4 + net_certificate(&net, attested, DSDN_EMERGENCY_SET, 1, blob + 4);
    memcpy(blob + len, net.nodes[attested].bytes, net.nodes[attested].len);
    const struct dsdn_place place = {.source = DSDN_FOLLOW_EMERGENCY, .height = 1};
    need(dsdn_follow_blob(fol.f, &place, blob, len + net.nodes[attested].len, NULL, &error));
    fol_listen(&fol);
    net_block(&net, 103);
    fol_read(&fol, 103);
    assert_int_equal(fol.next, 3);
    assert_int_equal(dsdn_follow_final(fol.f), 2);
    const int winner = publish(tip, 104);
    fol_read(&fol, 104);
    fol_is_at(&fol, winner);
    assert_int_equal(dsdn_follow_final(fol.f), 3);
    assert_int_equal(fol.settled, 0);
}

/* Makes the batches below sequence 256, and posts one for that sequence, which comes too early to be kept. */
static int post_too_early(int chain[DSDN_SEQUENCER_AHEAD])
{
    int tip = GENESIS;
    for (uint32_t i = 0; i < DSDN_SEQUENCER_AHEAD; i++) tip = chain[i] = MAKE(.parent = tip, .origin = START);
    return post_at(101, MAKE(.parent = tip, .origin = START, .pool = 1), false);
}

/* The later rival is applied first, and loses when the early one's height is read again. */
static void a_mark_puts_finality_off_until_its_height_is_read_again(void **state)
{
    (void)state;
    int chain[DSDN_SEQUENCER_AHEAD];
    begin_without_quorum();
    fol.options.checkpoint_every = 1000;
    fol_restart(&fol);
    const int early = post_too_early(chain);
    post_at(102, chain[0], false);
    post_at(103, MAKE(.parent = chain[DSDN_SEQUENCER_AHEAD - 1], .origin = START, .pool = 2), false);
    for (uint32_t i = 2; i < DSDN_SEQUENCER_AHEAD; i++) post_at(103, chain[i], false);
    post_at(104, chain[1], false);
    for (uint64_t want; (want = dsdn_follow_want(fol.f)) <= 104;) {
        need(fol_feed(&fol, want));
        assert_true(dsdn_follow_final(fol.f) <= DSDN_SEQUENCER_AHEAD ||
                    fol.chain[DSDN_SEQUENCER_AHEAD] == early);
    }
    assert_int_equal(fol.seen[DSDN_FOLLOW_ROLLED_BACK], 1);
    assert_int_equal(dsdn_follow_final(fol.f), DSDN_SEQUENCER_AHEAD + 1);
}

/* A follower turns every mark that is due into a rescan before it asks, so this asks fork choice itself. */
static void a_batch_is_not_first_while_a_possible_rival_is_let_go(void **state)
{
    (void)state;
    begin_without_quorum();
    chain_of(GENESIS, 101, 103);
    fol_read(&fol, 103);
    struct dsdn_sequencer *s = fol.f->s;
    assert_true(dsdn_sequencer_is_first(s, 1));
    dsdn_hold_let_go(s, &(struct dsdn_place){.source = DSDN_SOURCE_PRIMARY, .height = 102}, 1);
    assert_true(dsdn_sequencer_is_first(s, 0) && !dsdn_sequencer_is_first(s, 1));
    dsdn_hold_want_beside(s); /* now it is a mark */
    assert_true(dsdn_sequencer_is_first(s, 0) && !dsdn_sequencer_is_first(s, 1));
}

static void a_restart_reads_the_height_of_a_mark_again(void **state)
{
    (void)state;
    int chain[DSDN_SEQUENCER_AHEAD];
    begin_without_quorum();
    post_too_early(chain);
    for (uint32_t i = 0; i < 6; i++) post_at(102 + i, chain[i], false);
    fol_read(&fol, 107);
    save_and_restart();
    assert_int_equal(fol.next, 4);
    assert_int_equal(dsdn_follow_want(fol.f), 101);
}

static void a_restart_reads_only_what_follows_its_point(void **state)
{
    (void)state;
    begin_without_quorum();
    int tip = chain_of(GENESIS, 101, 110);
    fol_read(&fol, 110);
    need(dsdn_follow_save_restart_point(fol.f, 7, &error));
    fol_restart(&fol);
    assert_true(fol.next == 4 && dsdn_follow_final(fol.f) == 4);
    fol_read(&fol, 110);
    save_and_restart();
    assert_true(fol.next == 8 && !fol.settled && !fol.report.replayed);
    assert_int_equal(dsdn_follow_want(fol.f), 108);
    assert_int_not_equal(access(sub(&fol.dir, "checkpoints/000000000003.checkpoint").text, F_OK), 0);

    fol_read(&fol, 202); /* the batches settle when they would have */
    assert_int_equal(fol.settled, 2);
    need(dsdn_follow_sync(fol.f, &error));
    fol_restart(&fol);
    assert_true(fol.next == 8 && fol.settled == 2);
    fol_read(&fol, 210);
    assert_int_equal(fol.settled, 10);
    fol_is_at(&fol, tip);
}

static void a_late_double_signature_is_evidence_before_and_after_a_restart(void **state)
{
    (void)state;
    begin_without_quorum();
    const int parent = chain_of(GENESIS, 101, 102), second = MAKE(.parent = parent, .origin = 102, .pool = 5);
    int tip = chain_of(parent, 103, 110);
    fol_read(&fol, 110);
    save_and_restart();
    post_at(111, second, false);
    tip = chain_of(tip, 112, 120);
    fol_read(&fol, 120);
    assert_true(fol.seen[DSDN_FOLLOW_EVIDENCE] == 1 && fol.evidence_kind == DSDN_EVIDENCE_EQUIVOCATION);
    save_and_restart();
    assert_int_equal(fol.next, 16);
    fol_read(&fol, 120);
    assert_int_equal(fol.seen[DSDN_FOLLOW_EVIDENCE], 2);
    assert_int_equal(fol.seen[DSDN_FOLLOW_ROLLED_BACK], 0);
    fol_is_at(&fol, tip);
}

static void a_restart_does_not_pass_an_invalid_batch(void **state)
{
    (void)state;
    begin_without_quorum();
    const int parent = chain_of(GENESIS, 101, 105);
    post_at(106, MAKE(.parent = parent, .origin = 105, .lie_hash = true, .invalid = true), false);
    const int tip = chain_of(parent, 107, 120);
    fol_read(&fol, 120);
    assert_int_equal(dsdn_follow_final(fol.f), 19);
    save_and_restart();
    assert_int_equal(fol.next, 4);
    fol_read(&fol, 120);
    fol_is_at(&fol, tip);
}

static void without_its_files_a_restart_begins_at_the_settled_point(void **state)
{
    (void)state;
    begin_without_quorum();
    const int tip = chain_of(GENESIS, 101, 110);
    const char *const files[] = {"final", "checkpoints/000000000007.checkpoint"};
    for (int i = 0; i < 2; i++) {
        fol_read(&fol, 110);
        need(dsdn_follow_save_restart_point(fol.f, UINT64_MAX, &error));
        assert_int_equal(truncate(sub(&fol.dir, files[i]).text, 300), 0);
        fol_restart(&fol);
        assert_int_equal(dsdn_follow_restart_point_damage(fol.f) != NULL, i == 0);
        assert_int_equal(fol.next, 0);
    }
    fol_read(&fol, 110);
    fol_is_at(&fol, tip);
}

static void a_growing_log_gets_checkpoints(void **state)
{
    (void)state;
    begin_without_quorum();
    fol.options.checkpoint_every = 1000;
    fol_restart(&fol);
    const int tip = chain_of(GENESIS, 101, 110);
    dsdn_follow_checkpoint_for_restarts(fol.f, 6 * net.nodes[tip].len + 1);
    fol_read(&fol, 110);
    assert_int_equal(dsdn_follow_restart_point(fol.f, UINT64_MAX), 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_quorum_puts_finality_off_until_the_window_closes, finish),
        cmocka_unit_test_teardown(an_attested_batch_is_final_only_on_the_primary, finish),
        cmocka_unit_test_teardown(a_mark_puts_finality_off_until_its_height_is_read_again, finish),
        cmocka_unit_test_teardown(a_batch_is_not_first_while_a_possible_rival_is_let_go, finish),
        cmocka_unit_test_teardown(a_restart_reads_the_height_of_a_mark_again, finish),
        cmocka_unit_test_teardown(a_restart_reads_only_what_follows_its_point, finish),
        cmocka_unit_test_teardown(a_late_double_signature_is_evidence_before_and_after_a_restart, finish),
        cmocka_unit_test_teardown(a_restart_does_not_pass_an_invalid_batch, finish),
        cmocka_unit_test_teardown(without_its_files_a_restart_begins_at_the_settled_point, finish),
        cmocka_unit_test_teardown(a_growing_log_gets_checkpoints, finish),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
