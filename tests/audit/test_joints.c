/* link: --wrap=clock_time --wrap=clock_ticks --wrap=peers_connect --wrap=peers_newest --wrap=peers_read_from
   --wrap=peers_get --wrap=dsdn_follow_digest --wrap=feed_run --wrap=proof_source_result
   --wrap=invariants_batch --wrap=schedule_join --wrap=proof_source_open --wrap=onlooker_go_back
   --wrap=onlooker_count --wrap=peers_list_checkpoints --wrap=peers_redial --wrap=peers_await_news
   --wrap=p2p_turn --wrap=first_answer --wrap=dsdn_follow_open --wrap=dsdn_store_link_segments */
/* Each reason for which ranges are not joined, on its own.  A real fault usually gives several at once, so
 * some are planted in what a worker is told. */
#include "tests/audit/history_rig.h"

#include "products/audit/heights/proof_source.h"
#include "products/audit/check/onlooker.h"
#include "products/audit/parallel/schedule.h"
#include "products/audit/decide/invariants.h"
#include "log/linked_segments.h"
#include "statemachine/follow_digest.h"
#include "tests/support/scale.h"

enum { HEAD = 36, FAILOVER = 19, NO_FAILOVER = 47 };

static enum trouble {
    NO_TROUBLE,
    /* There is no joint, so one range covers the log: */
    FOLLOWERS_DIFFER,
    FOLLOWERS_ARE_BUSY,
    STEPS_DIFFER,
    TRUST_DIFFERS,
    NO_NEW_STEP,
    /* The log is left to one pass: */
    ALARM,
    PROOFS_END_EARLY,
    PROOFS_HAVE_A_GAP,
    PROOFS_HAVE_A_HOLE,
    LAST_HEIGHT_IS_UNTRUSTED,
    LAST_BATCH_FAILS,
    ROLLBACK_IS_TOO_DEEP,
    RIVAL_OF_AN_EARLIER_RANGE,
    REPOST_IS_A_RIVAL,
    OTHER_FIRST_BATCH,
    OTHER_FIRST_ROOT,
    OTHER_LAST_BATCH,
    OTHER_LAST_ROOT,
    TROUBLES
} trouble;

static pid_t parent;
static uint64_t unsound_next; /* the state before this batch breaks an invariant */

static bool worker_has(enum trouble kind)
{
    return trouble == kind && getpid() != parent;
}

/* No range is given up for being slow. */
INSTEAD(uint64_t, clock_ticks, (void))
{
    return 0;
}

INSTEAD(bool, dsdn_follow_digest, (const struct dsdn_follow *follower, uint8_t digest[32]))
{
    const bool at_rest = __real_dsdn_follow_digest(follower, digest);
    if (worker_has(FOLLOWERS_DIFFER)) dsdn_store32(digest, (uint32_t)getpid());
    return at_rest && !worker_has(FOLLOWERS_ARE_BUSY);
}

INSTEAD(void, proof_source_result, (const struct height_source *source, struct proofs_read *read))
{
    __real_proof_source_result(source, read);
    if (worker_has(STEPS_DIFFER)) dsdn_store32(read->step_hash, (uint32_t)getpid());
    if (worker_has(TRUST_DIFFERS)) read->step_trusted = false;
    if (worker_has(NO_NEW_STEP)) read->step_height = START;
    if (worker_has(PROOFS_HAVE_A_HOLE)) read->hole = HEAD + 1;
}

INSTEAD(int, feed_run, (struct feed * feed, ERROR))
{
    const int rc = __real_feed_run(feed, why);
    if (worker_has(ALARM)) dsdn_fail(&feed->facts->alarm, DSDN_E_CHAIN, "planted");
    if (worker_has(PROOFS_END_EARLY) && feed->to == HEAD) feed->facts->complete--;
    if (worker_has(PROOFS_HAVE_A_GAP)) feed->facts->gap[0] = '?';
    if (worker_has(RIVAL_OF_AN_EARLIER_RANGE) && feed->to == HEAD) feed->headers.reaches_back = true;
    if (worker_has(REPOST_IS_A_RIVAL) && feed->to == HEAD)
        (void)dsdn_buffer_add(&feed->headers.range->late, (const uint8_t[LATE_HEADER_LEN]){0},
                              LATE_HEADER_LEN, NULL);
    return rc;
}

static const struct height_source_ops *true_ops;

static int conclude_short(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end,
                          ERROR)
{
    rc = true_ops->conclude(source, rc, facts, trusted_end, why);
    --*trusted_end;
    return rc;
}

INSTEAD(int, proof_source_open,
        (const struct proof_source_options *options, struct proof_stream *stream, struct height_source **out,
         ERROR))
{
    static struct height_source_ops ops;
    const int rc = __real_proof_source_open(options, stream, out, why);
    if (rc || !worker_has(LAST_HEIGHT_IS_UNTRUSTED)) return rc;
    true_ops = (*out)->ops;
    ops = *true_ops;
    ops.conclude = conclude_short;
    (*out)->ops = &ops;
    return DSDN_OK;
}

INSTEAD(int, onlooker_count,
        (struct onlooker * o, struct dsdn_engine *engine, const struct dsdn_prepared *batch, ERROR))
{
    const int rc = __real_onlooker_count(o, engine, batch, why);
    return worker_has(LAST_BATCH_FAILS) && o->run->done.next == HEAD - START
               ? dsdn_fail(why, DSDN_E_INVARIANT, "planted")
               : rc;
}

INSTEAD(int, onlooker_go_back, (struct onlooker * o, const struct dsdn_engine *engine, ERROR))
{
    return worker_has(ROLLBACK_IS_TOO_DEEP) ? dsdn_fail(why, DSDN_E_AGAIN, "planted")
                                            : __real_onlooker_go_back(o, engine, why);
}

INSTEAD(int, schedule_join, (struct schedule * s, struct range *whole, ERROR))
{
    const int rc = __real_schedule_join(s, whole, why);
    whole->done.first += trouble == OTHER_FIRST_BATCH;
    whole->first_root[0] ^= trouble == OTHER_FIRST_ROOT;
    whole->done.next += trouble == OTHER_LAST_BATCH;
    whole->last_root[0] ^= trouble == OTHER_LAST_ROOT;
    return rc;
}

INSTEAD(int, invariants_batch,
        (struct invariant_checks * checks, const struct dsdn_engine *engine,
         const struct dsdn_genesis *genesis, ERROR))
{
    if (unsound_next && dsdn_head(dsdn_engine_state(engine))->sequence == unsound_next)
        return dsdn_fail(why, DSDN_E_INVARIANT, "planted");
    return __real_invariants_batch(checks, engine, genesis, why);
}

/* ---- peers, of which the rig has the rest ---- */

static uint64_t later_head; /* they reach it while the ranges run */

INSTEAD(int, peers_redial, (struct peers * p, const struct audit_options *options, ERROR))
{
    (void)why;
    p->options = options;
    return DSDN_OK;
}

INSTEAD(uint64_t, peers_await_news, (struct peers * p))
{
    (void)p;
    if (later_head) net.head = later_head;
    return later_head;
}

INSTEAD(bool, p2p_turn, (struct p2p * p, uint32_t wait_ms))
{
    (void)p, (void)wait_ms;
    return false;
}

INSTEAD(int, first_answer, (struct peers * p, const struct dsdn_origin *anchor, ERROR))
{
    (void)p, (void)anchor, (void)why;
    return DSDN_OK;
}

/* ---- the workers' segments ---- */

static uint64_t segment_bytes; /* 0: as usual */
static uint64_t linked_batches;

INSTEAD(int, dsdn_follow_open,
        (const struct dsdn_follow_options *options, struct dsdn_follow **out,
         struct dsdn_follow_report *opened, ERROR))
{
    struct dsdn_follow_options changed = *options;
    if (segment_bytes) changed.segment_bytes = segment_bytes;
    return __real_dsdn_follow_open(&changed, out, opened, why);
}

INSTEAD(int, dsdn_store_link_segments,
        (struct dsdn_store * store, struct dsdn_store *from, uint64_t end, ERROR))
{
    struct dsdn_store_info before, after;
    dsdn_store_info(store, &before);
    const int rc = __real_dsdn_store_link_segments(store, from, end, why);
    dsdn_store_info(store, &after);
    linked_batches += after.next_sequence - before.next_sequence;
    return rc;
}

/* ---- whole audits ---- */

static void begin_with_point(struct history history)
{
    open_history(history);
    (void)mkdir("points", 0777);
    copy_file("after4", "points/000000000004.checkpoint");
}

static void begin_history(unsigned failover)
{
    begin_with_point((struct history){HONEST, 2, failover});
}

static unsigned long joined(void)
{
    const char *note = strstr(last.err, "joined ");
    return note ? strtoul(note + strlen("joined "), NULL, 10) : 0;
}

/* Requires the report of one pass.  Returns the number of ranges that were joined. */
static unsigned long ranges_requiring(const char *source, const char *level)
{
    struct audit_options o = ON(source, .verify = true, .json = true, .genesis = "genesis", .require = level);
    const int code = run(audit_replay, o);
    json_t *expected = steady_report();
    o.jobs = 2;
    o.checkpoints = "points";
    fails(audit_replay, o, code, "");
    reports_the_same(expected);
    json_decref(expected);
    return joined();
}

static unsigned long ranges_of(const char *source)
{
    return ranges_requiring(source, NULL);
}

static void any_doubt_keeps_ranges_apart(void **state)
{
    (void)state;
    begin_history(NO_FAILOVER);
    const char *source = offer(DATA, HEAD);
    assert_int_equal(ranges_of(source), 2);
    for (trouble = FOLLOWERS_DIFFER; trouble < TROUBLES; trouble += (unsigned)test_stride()) {
        if (ranges_of(source) != (trouble < ALARM)) fail_msg("trouble %d: %s", trouble, last.err);
        has_string("assurance", "canonical");
    }
    trouble = NO_TROUBLE;
}

static void a_broken_invariant_is_left_to_one_pass(void **state)
{
    (void)state;
    begin_history(NO_FAILOVER);
    for (uint64_t head = HEAD - 1; head <= HEAD; head += test_stride()) {
        const char *source = offer(DATA, head);
        for (unsound_next = HEAD - START - 1; unsound_next <= head - START; unsound_next++) {
            assert_int_equal(ranges_of(source), 0);
            has_string("error.code", "INVARIANT");
        }
        unsound_next = 0;
    }
}

static void an_unexpected_root_in_days_is_left_to_one_pass(void **state)
{
    (void)state;
    off_interval = true;
    begin_with_point((struct history){VALIDATOR_ROOT, 10, NO_FAILOVER});
    off_interval = false;
    assert_int_equal(ranges_of(offer(DAYS, TOP)), 0);
    notes("a root was signed for an unexpected batch");
    has_string("error.code", "MISCONDUCT");
}

static void a_log_and_its_proofs_may_end_at_different_batches(void **state)
{
    static const struct {
        unsigned failover, log_head;
        const char *note, *require;
    } rows[] = {
        {NO_FAILOVER, HEAD - 1, "ends before its proofs do", NULL},
        {NO_FAILOVER, HEAD - 2 * WINDOW, "lacks a final batch", NULL},
        {NO_FAILOVER, HEAD + 1, "joined 2 ranges", NULL},
        {FAILOVER, HEAD, "joined 2 ranges", NULL},
        {FAILOVER, HEAD + 1, "joined 2 ranges", NULL},
        {FAILOVER, HEAD + 1, "end at different batches", "authorised"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i += test_stride()) {
        if (!i || rows[i].failover != net.history.failover) begin_history(rows[i].failover);
        (void)offer(DATA, HEAD);
        remove_all("data/log");
        succeeds(audit_export, ON(offer(ARCHIVE, rows[i].log_head), .output = "data/log/"));
        (void)ranges_requiring("data", rows[i].require);
        notes(rows[i].note);
    }
}

/* ---- ranges that keep the log ---- */

/* As ranges_of, with a new --state.  The run after it must report the same too. */
static unsigned long saved_ranges_of(const char *source)
{
    struct audit_options o = ON(source, .verify = true, .json = true, .genesis = "genesis", .state = "state");
    json_t *expected[2];
    int codes[2];
    remove_all("state");
    for (size_t i = 0; i < 2; i++) {
        codes[i] = run(audit_replay, o);
        expected[i] = steady_report();
    }
    remove_all("state");
    o.jobs = 2;
    o.checkpoints = "points";
    unsigned long cnt = 0;
    for (size_t i = 0; i < 2; i++) {
        fails(audit_replay, o, codes[i], "");
        reports_the_same(expected[i]);
        json_decref(expected[i]);
        cnt += joined();
    }
    return cnt;
}

static void ranges_from_peers_are_compared_at_their_joint(void **state)
{
    (void)state;
    begin_history(NO_FAILOVER);
    const char *ticket = offer(PEERS, HEAD);
    assert_int_equal(saved_ranges_of(ticket), 2);
    has_string("assurance", "canonical");
    trouble = FOLLOWERS_DIFFER;
    assert_int_equal(saved_ranges_of(ticket), 1);
    trouble = REPOST_IS_A_RIVAL;
    assert_int_equal(saved_ranges_of(ticket), 0);
    trouble = NO_TROUBLE;
}

/* Those of a worker have no hashes, so a log that lasts gets copies. */
static void whole_segments_are_linked_into_a_log_that_is_thrown_away(void **state)
{
    (void)state;
    begin_history(NO_FAILOVER);
    for (segment_bytes = 1; segment_bytes < 2000; segment_bytes += 1500) {
        linked_batches = 0;
        assert_int_equal(saved_ranges_of(offer(PEERS, HEAD)), 2);
        assert_int_equal(linked_batches, 0);
        assert_int_equal(ranges_of(offer(PEERS, HEAD)), 2);
        assert_true(linked_batches > 0);
        assert_null(strstr(last.err, "continuing"));
    }
    segment_bytes = 0;
}

/* Batch 2 is in the first range.  Batch 6 is in the second, and names a root of the first. */
static void a_saved_log_has_the_findings_of_each_range(void **state)
{
    static const struct history histories[] = {
        {SEQUENCER_ROOT, 6, NO_FAILOVER},    {VALIDATOR_ROOT, 2, NO_FAILOVER},
        {VALIDATOR_ROOT, 6, NO_FAILOVER},    {DOUBLE_SIGNATURE, 2, NO_FAILOVER},
        {DOUBLE_SIGNATURE, 18, NO_FAILOVER}, {INVALID_BATCH, 18, NO_FAILOVER},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(histories); i += test_stride()) {
        begin_with_point(histories[i]);
        assert_int_equal(saved_ranges_of(offer(PEERS, HEAD)), 2);
        assert_non_null(json_string_value(member("error.code")));
    }
}

static void ranges_save_no_height_that_is_not_linked_to_the_trusted_header(void **state)
{
    (void)state;
    begin_history(NO_FAILOVER);
    trouble = TRUST_DIFFERS;
    assert_int_equal(saved_ranges_of(offer(DAYS, HEAD)), 0);
    trouble = NO_TROUBLE;
}

static void heights_that_come_during_the_ranges_are_read(void **state)
{
    (void)state;
    begin_history(NO_FAILOVER);
    later_head = HEAD + 1;
    succeeds(audit_replay, ON(offer(PEERS, HEAD), .verify = true, .json = true, .genesis = "genesis",
                              .jobs = 2, .checkpoints = "points"));
    later_head = 0;
    assert_int_equal(joined(), 2);
    has_number("as_of.height", HEAD + 1);
}

/* ---- ranges of an earlier run ---- */

/* The root and the joint before a batch begin with its number. */
static struct range range_between(uint8_t first, uint8_t next)
{
    struct range range = {.done = range_nothing_done(first),
                          .started = true,
                          .first_root = {first},
                          .first_joint = {first},
                          .last_root = {next},
                          .last_joint = {next}};
    range.done.next = next;
    return range;
}

static void ranges_meet_in_batch_root_and_joint(void **state)
{
    const struct range before = range_between(0, 10);
    (void)state;
    for (int part = 0; part < 4; part++) {
        struct range after = range_between(10, 20);
        after.done.first += part == 1;
        after.first_root[31] = part == 2;
        after.first_joint[31] = part == 3;
        assert_int_equal(range_meets(&before, &after), part == 0);
    }
}

static void an_earlier_range_must_lead_from_point_to_point(void **state)
{
    enum { POINTS = 5 }; /* before the batches 0, 10, ... 40; the last element only looks like one */
    static const struct {
        uint8_t first, next, root;
        size_t last_point, end;
    } rows[] = {
        {10, 30, 30, 3, 3}, {0, 20, 20, 3, 0},  {10, 10, 10, 3, 0},      {10, 40, 40, 3, 0},
        {11, 30, 30, 3, 0}, {10, 30, 31, 3, 0}, {10, 50, 50, POINTS, 0},
    };
    struct point list[POINTS + 1] = {0};
    struct division division = {.points = {list, POINTS, POINTS}};
    (void)state;
    for (size_t i = 0; i <= POINTS; i++) list[i].claimed.next = list[i].claimed.root[0] = (uint8_t)(10 * i);
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct range range = range_between(rows[i].first, rows[i].next);
        const struct range second = range_between(10, 20);
        struct schedule s;
        range.last_root[0] = rows[i].root;
        assert_int_equal(schedule_begin(&s, &division, &division.options, 1, rows[i].last_point, NULL),
                         DSDN_OK);
        schedule_add_range(&s, &range);
        if (rows[i].end) schedule_add_range(&s, &second);
        assert_int_equal(s.slots[rows[i].first / 10].end, rows[i].end);
        schedule_end(&s);
    }
}

static int set_up(void **state)
{
    parent = getpid();
    return rig_open(state) || setenv("XDG_CACHE_HOME", sub(&work, "cache").text, 1);
}

static int tear_down(void **state)
{
    close_history();
    return rig_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_doubt_keeps_ranges_apart),
        cmocka_unit_test(a_broken_invariant_is_left_to_one_pass),
        cmocka_unit_test(an_unexpected_root_in_days_is_left_to_one_pass),
        cmocka_unit_test(a_log_and_its_proofs_may_end_at_different_batches),
        cmocka_unit_test(ranges_from_peers_are_compared_at_their_joint),
        cmocka_unit_test(whole_segments_are_linked_into_a_log_that_is_thrown_away),
        cmocka_unit_test(a_saved_log_has_the_findings_of_each_range),
        cmocka_unit_test(ranges_save_no_height_that_is_not_linked_to_the_trusted_header),
        cmocka_unit_test(heights_that_come_during_the_ranges_are_read),
        cmocka_unit_test(ranges_meet_in_batch_root_and_joint),
        cmocka_unit_test(an_earlier_range_must_lead_from_point_to_point),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
