/* The exact limits of failure detection (docs/explanation/placement.md), on rows written by hand. */
#include "tests/support/view_files.h"

#include "roles/authority/repair.h"
#include "roles/protocol.h"
#include "roles/registry/queries.h"

#define MINUTE UINT64_C(60000)
#define HOUR   (60 * MINUTE)
#define GRACE  UINT64_C(450000)

enum { NODE_CNT = 4, TICKS = 100000 };

static struct dsdn_liveness l;
/* The node under test is K, and its replica is that of the chunk C. */
static struct dsdn_node_health *health;
static struct dsdn_row_node *node, first_node;
static struct dsdn_row_replica *replica;

static void step(uint64_t ticks_ms, uint64_t log_ms)
{
    struct dsdn_liveness_clock now = {l.now.ticks_ms + ticks_ms, l.now.log_ms + log_ms, 77};
    rig_head()->time_ms = now.log_ms;
    succeeds(dsdn_liveness_step(&l, rig.s, now, &rig.error));
    health = l.nodes;
}

static int begin(void **unused)
{
    rig_begin(unused);
    rig_head()->version = DSDN_PROTOCOL_NEWEST;
    setting("liveness_timeout_ms", 10 * MINUTE);
    setting("heartbeat_min_interval_ms", 1000);
    setting("leave_ms", 20 * MINUTE);
    setting("proof_rest_ms", MINUTE);
    setting("answer_ms", 2 * MINUTE);
    setting("unbonding_ms", 100 * HOUR);
    for (uint8_t id = 'K'; id <= 'N'; id++) rig_node(id, id);
    rig_file('F', 2, 2);
    rig_chunk('C', 'F', 0);
    replica = rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    node = EDIT(node, 'K');
    node->replica_cnt = 1;
    first_node = *node;
    l = (struct dsdn_liveness){.random = 1};
    step(TICKS, T(0));
    return 0;
}

static int end(void **unused)
{
    dsdn_liveness_free(&l);
    return rig_end(unused);
}

/* ---- probes ---- */

static bool next_probe(struct dsdn_probe *probe)
{
    for (uint32_t i = 1; i < l.cnt; i++) l.nodes[i].probing = true;
    return dsdn_liveness_next(&l, rig.s, probe);
}

/* Ends a probe of K without asking whether one was due.  Returns the time until the next. */
static uint64_t probe_ends(uint8_t chunk, enum dsdn_probe_result result)
{
    l.running[health->lane]++;
    dsdn_liveness_done(&l, &(struct dsdn_probe){.node = ID('K'), .chunk = ID(chunk), .size = chunk}, result);
    return health->due_ticks - l.now.ticks_ms;
}

static void a_probe_is_due_by_either_clock_or_on_demand(void **unused)
{
    static const struct {
        uint64_t ticks_ms, log_ms;
        bool wanted, due;
    } cases[] = {{29999, 29999, false, false}, {30000, 0, false, true}, {200, 30000, false, true},
                 {199, 30000, true, false},    {200, 0, true, true},    {200, 0, false, false}};
    struct dsdn_probe probe;
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        probe_ends(0, DSDN_PROBE_PASSED);
        step(cases[i].ticks_ms, cases[i].log_ms);
        health->wanted |= cases[i].wanted;
        assert_int_equal(next_probe(&probe), cases[i].due);
        assert_false(next_probe(&probe));
    }
    step(1000, MINUTE);
    assert_int_equal(probe_ends(0, DSDN_PROBE_SKIPPED), 1000);
    assert_false(next_probe(&probe));
    assert_true(l.results[DSDN_PROBE_SKIPPED] == 1 && l.results[DSDN_PROBE_PASSED] == COUNT_OF(cases));
}

static void the_node_that_has_waited_longest_is_probed_first(void **unused)
{
    struct dsdn_probe probe;
    char order[NODE_CNT + 1] = "";
    (void)unused;
    for (uint32_t i = 0; i < NODE_CNT; i++) l.nodes[i].begun_ticks = i ^ 2;
    l.nodes[1].watched = false;
    for (size_t i = 0; i < NODE_CNT && dsdn_liveness_next(&l, rig.s, &probe); i++)
        order[i] = (char)probe.node[0];
    assert_string_equal(order, "MNK");
    for (uint32_t late = 0; late < 2; late++) {
        step(late ? 1 : 3000, 0);
        probe_ends(0, DSDN_PROBE_PASSED);
        assert_int_equal(health->slow, late);
    }
}

static void a_failure_is_retried_six_times_and_survives_a_new_address(void **unused)
{
    (void)unused;
    assert_int_equal(probe_ends(0, DSDN_PROBE_PASSED), 30000);
    assert_true(l.up == 1 && l.pending == 3 && health->contact_unix_ms == 77);
    for (uint32_t i = 0; i < 7; i++) {
        step(1000, GRACE / 5 + i);
        assert_int_equal(probe_ends('C', DSDN_PROBE_UNREACHABLE), i < 6 ? 1000 : 30000);
        assert_int_equal(health->failing_ms, i * GRACE / 5);
        assert_true(health->slow && !health->passes && !health->doubt_cnt && l.up == 0 && l.down == 1);
    }
    assert_true(health->failed_ticks == TICKS + 1000 && health->contact_ticks == TICKS && !l.distrusted_ms);
    node->address[node->address_len++] = 'x';
    step(999, 0);
    assert_false(health->wanted);
    step(1, 0);
    assert_true(health->wanted && health->strikes == 7 && l.totals.reachable == 0);
    assert_string_equal(health->address, "x");
    assert_int_equal(probe_ends(0, DSDN_PROBE_PASSED), 1000);
    assert_true(!health->failing_ms && !health->misses && health->passes == 1 && l.down == 0);
}

static void outage(uint32_t probes, uint64_t ticks_ms)
{
    while (--probes) probe_ends(0, DSDN_PROBE_UNREACHABLE);
    step(ticks_ms, 0);
    probe_ends(0, DSDN_PROBE_UNREACHABLE);
    probe_ends(0, DSDN_PROBE_PASSED);
}

static void thirteen_outages_make_a_node_unstable_for_at_most_four_hours(void **unused)
{
    (void)unused;
    outage(2, 5000);
    outage(3, 4999);
    l.distrusted_ms = T(0);
    outage(3, 5000);
    l.distrusted_ms--;
    for (uint32_t cnt = 1; cnt <= 16; cnt++) {
        outage(3, 5000);
        assert_int_equal(dsdn_liveness_unstable(&l, health), cnt > 12);
    }
    step(0, 4 * HOUR - 1);
    assert_true(dsdn_liveness_unstable(&l, health));
    step(0, 1);
    assert_false(dsdn_liveness_unstable(&l, health));
}

static void eight_bad_replicas_count_as_a_failure_of_the_node(void **unused)
{
    struct dsdn_probe probe;
    (void)unused;
    for (uint8_t id = 1; id <= 9; id++) {
        rig_chunk(id, 'F', id);
        rig_replica(id, 'K', DSDN_REPLICA_LIVE);
    }
    for (uint8_t id = 1; id <= 8; id++) {
        for (uint32_t strikes = 1; strikes <= 3; strikes++) {
            assert_int_equal(health->strikes, 0);
            assert_int_equal(probe_ends(id, DSDN_PROBE_BAD_REPLICA), 1000);
            step(1000, 0);
            assert_true(strikes == 3 || (next_probe(&probe) && probe.chunk[0] == id));
            assert_int_equal(l.totals.unavailable, strikes < 3 ? id - 1 : id < 8 ? id : 10);
        }
    }
    probe_ends(9, DSDN_PROBE_BAD_REPLICA);
    assert_true(health->strikes == 2 && health->doubt_cnt == 8 && health->doubts[7].noted_ms == T(0));
    probe_ends(1, DSDN_PROBE_PASSED);
    assert_int_equal(probe_ends(2, DSDN_PROBE_PASSED), 1000);
    assert_int_equal(probe_ends(3, DSDN_PROBE_BAD_REPLICA), 30000);
    rig_drop(3, 'K');
    rig_replica(4, 'K', DSDN_REPLICA_SUSPECT);
    EDIT(chunk, 5)->deleted = 1;
    step(1000, 0);
    assert_int_equal(health->doubt_cnt, 3);

    /* The bad ones take every other turn. */
    uint32_t turns[10] = {0};
    for (int i = 0; i < 6; i++) {
        step(30000, 0);
        memset(health->sample, 9, 32);
        assert_true(next_probe(&probe) && probe.chunk[0] <= 9);
        turns[probe.chunk[0]]++;
        probe_ends(0, DSDN_PROBE_PASSED);
    }
    assert_memory_equal(turns + 6, ((uint32_t[]){1, 1, 1, 3}), 4 * sizeof *turns);
}

static void an_old_chunk_with_large_leaves_is_not_requested(void **unused)
{
    struct dsdn_probe probe;
    uint32_t held;
    (void)unused;
    EDIT(chunk, 'C')->leaf_size = 2048;
    health->isolation.confined = true;
    for (uint8_t content = 0; content < 2; content++) {
        EDIT(chunk, 'C')->content[0] = EDIT(chunk, 'C')->leaf_root[0] = content;
        health->probing = false;
        assert_true(next_probe(&probe));
        assert_int_equal(probe.size, content * 2000);
        probe = (struct dsdn_probe){.node = ID('K')};
        assert_int_equal(dsdn_isolation_plan(&l, rig.s, &probe, 0, &held),
                         content ? DSDN_TRIAL_ISOLATED : DSDN_TRIAL_NONE);
    }
    assert_true(probe.chunk[0] == 'C' && probe.leaf_root[0] == 1 && probe.size == 2000 && held == 0);
}

/* ---- the survey ---- */

static void a_node_out_of_service_counts_while_its_replicas_are_needed(void **unused)
{
    (void)unused;
    node->status = DSDN_NODE_QUARANTINED;
    step(1000, 0);
    assert_true(health->holds && !health->active && l.pending == 3);
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    for (uint8_t live = 1; live <= 2; live++) {
        rig_replica('C', 'K' + live, DSDN_REPLICA_LIVE);
        step(1000, 0);
        assert_int_equal(health->holds, live < 2);
        assert_true(dsdn_zero32(health->isolation.spare));
    }
    node->replica_cnt = 0;
    step(1000, 0);
    assert_null(dsdn_liveness_find(&l, KEY_OF('K')));
    node->cause = DSDN_CAUSE_DECISION;
    node->reason = DSDN_REASON_NOT_STORED;
    EDIT(node, 'N')->role = 0;
    step(1000, 0);
    assert_true(health->watched && health->isolation.spare[0] == 'C');
    assert_null(dsdn_liveness_find(&l, KEY_OF('N')));
}

static void submits(uint8_t id)
{
    PUT_SYS(nonce, .author = ID(id), .highest = l.now.ticks_ms);
}

/* Lets time pass, in which L is heard from. */
static void others_work(uint64_t ms)
{
    for (uint64_t part; ms; ms -= part) {
        part = ms < MINUTE ? ms : MINUTE;
        submits('L');
        step(1000, part);
    }
}

/* Its next transaction ends the stall. */
static void stalls_after(uint64_t ms)
{
    others_work(ms - 1);
    assert_false(health->stalled);
    health->wanted = false;
    others_work(1);
    assert_true(health->stalled && health->wanted && l.stalled == 1);
    submits('K');
    step(1000, 0);
    assert_false(health->stalled || l.stalled);
}

static void a_node_without_heartbeats_stalls_after_half_of_the_timeout(void **unused)
{
    (void)unused;
    others_work(10 * MINUTE); /* it has never sent one */
    node->last_seen_ms = 1;
    stalls_after(5 * MINUTE);
    for (int i = 0; i < 3; i++) step(1000, HOUR); /* only the first counts, as 90 seconds */
    submits('L');
    step(1000, 0);
    stalls_after(5 * MINUTE - GRACE / 5);
    setting("heartbeat_min_interval_ms", 4 * MINUTE);
    stalls_after(8 * MINUTE + 2000);
}

static void wants_proof_after(uint64_t ms)
{
    others_work(ms - 1);
    assert_false(dsdn_liveness_wants_proof(&l, health));
    others_work(1);
    assert_true(dsdn_liveness_wants_proof(&l, health));
}

static void an_idle_node_is_asked_once_an_hour_and_stalls_without_an_answer(void **unused)
{
    (void)unused;
    rig_chunk('D', 'F', 1);
    rig_replica('D', 'K', DSDN_REPLICA_ASSIGNED)->deadline_ms = T(9);
    wants_proof_after(GRACE / 2);
    submits('K');
    step(1000, 0);
    others_work(HOUR - 1);
    wants_proof_after(GRACE / 2);
    others_work(GRACE);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE)->deadline_ms = T(9);
    others_work(1);
    assert_false(dsdn_liveness_wants_proof(&l, health));
    stalls_after(GRACE / 2 - 1);

    /* Without a replica, its time counts while another node has the chunk. */
    rig_drop('C', 'K');
    others_work(GRACE);
    rig_replica('D', 'L', DSDN_REPLICA_LIVE);
    stalls_after(GRACE);
}

static void trials_have_their_documented_weights(void **unused)
{
    static const struct {
        enum dsdn_trial kind;
        bool passed;
        uint32_t strikes, evidence, lapses, hurry;
    } cases[] = {{DSDN_TRIAL_NONE, false, 1, 9, 9, 9},    {DSDN_TRIAL_NONE, false, 2, 9, 15, 9},
                 {DSDN_TRIAL_NONE, false, 3, 9, 9, 9},    {DSDN_TRIAL_NONE, true, 2, 9, 9, 9},
                 {DSDN_TRIAL_PLAIN, true, 0, 9, 8, 9},    {DSDN_TRIAL_PLAIN, false, 0, 9, 12, 9},
                 {DSDN_TRIAL_CONTROL, false, 0, 7, 9, 8}, {DSDN_TRIAL_ISOLATED, false, 0, 10, 9, 32},
                 {DSDN_TRIAL_ISOLATED, true, 0, 9, 9, 8}};
    struct dsdn_isolation *is = &health->isolation;
    (void)unused;
    health->doubt_cnt = 1;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        *is = (struct dsdn_isolation){.evidence = 9, .lapses = 9, .hurry = 9};
        health->doubts[0].strikes = cases[i].strikes;
        dsdn_isolation_done(&l, &(struct dsdn_probe){.node = ID('K')}, cases[i].kind, cases[i].passed);
        assert_true(is->evidence == cases[i].evidence && is->lapses == cases[i].lapses);
        assert_true(is->hurry == cases[i].hurry && !is->passes);
    }
    dsdn_isolation_survey(is, &(struct dsdn_row_node){.status = DSDN_NODE_QUARANTINED,
                                                      .cause = DSDN_CAUSE_DECISION,
                                                      .reason = DSDN_REASON_NOT_STORED});
    dsdn_isolation_survey(
        is,
        &(struct dsdn_row_node){.status = DSDN_NODE_ACTIVE, .cause = DSDN_CAUSE_DECISION, .replica_cnt = 1});
    assert_true(is->evidence == 15 && !is->lapses && is->hurry == 32);
}

/* ---- events ---- */

/* Q and A quarantine and release an unreachable node, q and a one without its data; ? requests a proof. */
static void note(void *self, uint16_t event, const void *fields)
{
    const struct dsdn_ev_node_status_set *e = fields;
    char *end = strchr(self, 0);
    *end = '?';
    if (event == dsdn_EVENT_node_status_set)
        *end = (e->reason == 65281 ? "QA" : "qa")[e->status == DSDN_NODE_ACTIVE];
}

static const char *planned(void)
{
    static char events[256];
    memset(events, 0, sizeof events);
    dsdn_repair_plan(&l, rig.s, T(0), note, events);
    assert_false(health->blocks);
    return events;
}

/* Sets up one of the following situations, changes it, and expects these events. */
#define PLANS(events, situation, ...) (situation(), __VA_ARGS__, assert_string_equal(planned(), events))

static void healthy(void)
{
    *node = first_node;
    *replica = (struct dsdn_row_replica){.chunk = ID('C'), .node = ID('K'), .state = DSDN_REPLICA_LIVE};
    rig_head()->version = DSDN_PROTOCOL_NEWEST;
    for (uint32_t i = 0; i < l.cnt; i++) {
        uint8_t id = l.nodes[i].id[0];
        l.nodes[i] = (struct dsdn_node_health){.id = ID(id),
                                               .watched = true,
                                               .active = true,
                                               .holds = true,
                                               .probes = 9,
                                               .passes = 2,
                                               .probed_ticks = l.now.ticks_ms,
                                               .contact_ticks = l.now.ticks_ms,
                                               .probed_log_ms = T(0),
                                               .sample = ID('C')};
    }
    l.up = l.cnt;
    l.distrusted_ms = l.down = l.pending = l.stalled = 0;
}

static void failing(void)
{
    healthy();
    health->passes = 0;
    health->strikes = health->misses = 3;
    health->failing_ms = GRACE;
    health->failed_ticks = TICKS - 5000;
    l.up--;
    l.down++;
}

static void blocking(void)
{
    failing();
    health->failing_ms = 0;
    health->blocks = true;
}

static void mass_failure(void)
{
    failing();
    l.up = 2;
    l.down = 3;
}

static void unanswered(void)
{
    mass_failure();
    replica->state = DSDN_REPLICA_SUSPECT;
    replica->since_ms = T(0);
}

static void decided_before(uint64_t ms)
{
    node->cause = DSDN_CAUSE_DECISION;
    node->reason = DSDN_REASON_UNREACHABLE;
    node->status_ms = T(0) - ms;
}

static void quarantined(void)
{
    healthy();
    node->status = DSDN_NODE_QUARANTINED;
    decided_before(MINUTE);
}

static void absent_twice(void)
{
    quarantined();
    node->absent_ms = T(0);
    node->forgiven_ms = T(0) + 200 * HOUR;
}

static void bad_replica(void)
{
    healthy();
    health->doubts[health->doubt_cnt++] =
        (struct dsdn_doubt){.chunk = ID('C'), .noted_ms = T(0), .strikes = 3};
}

static void proved_again(void)
{
    bad_replica();
    replica->since_ms = 2;
    health->doubts[0].noted_ms = 1;
}

static void idle(void)
{
    healthy();
    health->assigned = true;
    health->idle_ms = GRACE / 2;
}

static void a_failing_node_is_quarantined_once_others_confirm_it(void **unused)
{
    (void)unused;
    PLANS("", failing, health->failing_ms--);
    PLANS("", failing, health->strikes--);
    PLANS("Q", failing, health->probed_ticks -= 5000);
    PLANS("", failing, health->probed_ticks -= 5001);
    PLANS("Q", failing, health->failing_ms = 0, health->forgiven_ms = T(1) + 24 * HOUR);
    PLANS("Q", failing, l.distrusted_ms = T(-90));
    PLANS("", failing, l.distrusted_ms = T(-90) + 1);
    PLANS("Q", failing, l.distrusted_ms = T(0), health->holds = false);
    PLANS("", failing, l.nodes[1].contact_ticks = l.nodes[2].contact_ticks = health->failed_ticks);
    assert_true(l.nodes[1].wanted && !l.nodes[3].wanted && !health->wanted);
    PLANS("", failing, l.nodes[1].strikes = 1, l.nodes[2].active = false);
    PLANS("Q", failing, l.nodes[1].strikes = 1, l.nodes[1].holds = l.nodes[2].active = false);
    PLANS("Q", failing, l.nodes[1].strikes = l.nodes[2].strikes = 1, health->holds = false);
    PLANS("", failing, health->failed_ticks = TICKS, health->holds = false);
    PLANS("", blocking, health->failed_ticks++);
}

static void a_release_by_another_member_delays_the_next_quarantine(void **unused)
{
    static const struct {
        uint64_t failing_ms, wait_ms;
        bool blocks;
    } cases[] = {{GRACE, GRACE, false}, {2 * HOUR, HOUR, false},    {24 * HOUR, 6 * HOUR, false},
                 {0, GRACE / 15, true}, {2 * MINUTE, MINUTE, true}, {24 * HOUR, GRACE, true}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        for (uint64_t early = 0; early < 2; early++)
            PLANS(early ? "" : "Q", failing, health->failing_ms = cases[i].failing_ms,
                  health->blocks = cases[i].blocks, decided_before(cases[i].wait_ms - early));
    PLANS("Q", failing, decided_before(0), node->reason = 0);
}

static void in_a_mass_failure_only_the_log_decides(void **unused)
{
    (void)unused;
    PLANS("?", mass_failure, replica->since_ms = T(0) - GRACE);
    PLANS("", mass_failure, replica->since_ms = T(0) - GRACE + 1);
    PLANS("", mass_failure, l.up = 1);
    PLANS("", mass_failure, health->holds = false);
    PLANS("", blocking, l.down = 3);
    PLANS("Q", blocking, l.down = 3, health->holds = false);
    PLANS("Q", unanswered, node->last_seen_ms = T(-120) - 1);
    PLANS("", unanswered, replica->state = DSDN_REPLICA_ASSIGNED);
    PLANS("", unanswered, node->last_seen_ms = T(-120));
    assert_true(dsdn_zero32(health->sample));
    PLANS("?", failing, health->stalled = true, l.stalled = 3, health->misses = 0);
    PLANS("Q", failing, health->stalled = true, l.stalled = 3);
    PLANS("Q", failing, l.stalled = 3, health->misses = 0);
}

static void a_release_needs_every_condition(void **unused)
{
    (void)unused;
    PLANS("A", quarantined, node->cooldown_until = T(0));
    PLANS("", quarantined, node->cooldown_until = T(0) + 1);
    PLANS("", quarantined, health->passes = 1);
    PLANS("", quarantined, health->probed_ticks -= 5001);
    PLANS("", quarantined, health->forgiven_ms = T(1) + 24 * HOUR);
    PLANS("A", quarantined, health->forgiven_ms = T(1) + 24 * HOUR, l.up = 2);
    PLANS("", quarantined, node->tls_not_after = T(0));
    PLANS("", quarantined, node->binding_expiry = T(0));
    PLANS("", quarantined, node->reason = 1, health->isolation.passes = 30);
    PLANS("", quarantined, node->cause = 0);
    PLANS("A", absent_twice, decided_before(160 * MINUTE));
    PLANS("", absent_twice, decided_before(160 * MINUTE - 1));
    PLANS("A", absent_twice, l.up = 2);
    PLANS("", absent_twice, l.up = 2, l.pending = 1);
    PLANS("", quarantined, setting("stake_min_reguler", 1));
}

static void isolation_trials_begin_and_end_their_own_quarantine(void **unused)
{
    struct dsdn_isolation *is = &health->isolation;
    (void)unused;
    PLANS("", healthy, is->evidence = 29, is->lapses = 89);
    PLANS("q", healthy, is->evidence = 30);
    PLANS("q", healthy, is->lapses = 90, l.nodes[1].isolation.confined = true,
          l.nodes[2].isolation.lapses = 14);
    PLANS("", healthy, is->lapses = 90, l.nodes[1].isolation.confined = true,
          l.nodes[2].isolation.lapses = 15);
    PLANS("", healthy, is->lapses = 90, l.nodes[1].isolation.confined = true, l.nodes[2].holds = false);
    PLANS("a", quarantined, node->reason = 65282, is->passes = 30);
    PLANS("", quarantined, node->reason = 65282, is->passes = 29, is->evidence = 30);
    PLANS("", quarantined, node->reason = 65282, is->passes = 30, health->passes = 1);
}

static void a_proof_is_requested_only_when_the_rules_allow_it(void **unused)
{
    (void)unused;
    PLANS("?", bad_replica, replica->since_ms = T(-60));
    PLANS("", bad_replica, replica->since_ms = T(-60) + 1);
    PLANS("", bad_replica, rig_head()->version = DSDN_PROTOCOL(1, 0, 0));
    PLANS("", bad_replica, replica->deadline_ms = 1);
    PLANS("", bad_replica, replica->state = DSDN_REPLICA_SUSPECT);
    PLANS("", bad_replica, health->doubts[0].strikes = 2);
    PLANS("", bad_replica, health->misses = 1);
    PLANS("?", bad_replica, node->asked_until = T(120) - RIG_OUTAGE_MS - 500);
    PLANS("", bad_replica, node->asked_until = T(120) - RIG_OUTAGE_MS - 499);
    PLANS("", proved_again, node->status_ms = 0);
    PLANS("", proved_again, node->status = DSDN_NODE_QUARANTINED, node->status_ms = T(-1200));
    PLANS("?", proved_again, node->status = DSDN_NODE_QUARANTINED, node->status_ms = T(-1200) - 1);
    PLANS("?", failing, node->status = DSDN_NODE_CLOSED, node->status_ms = T(0));
    assert_int_equal(health->sample[0], 'C');
    PLANS("", failing, node->status = DSDN_NODE_CLOSED, replica->deadline_ms = 1);
    assert_true(dsdn_zero32(health->sample));
    PLANS("", failing, node->status = DSDN_NODE_CLOSED, health->failing_ms--);
    PLANS("", failing, node->status = DSDN_NODE_CLOSED, health->misses = 0);
    PLANS("", idle, rig_head()->version = DSDN_PROTOCOL(1, 0, 0));
    PLANS("", idle, health->assigned = false);
    PLANS("", idle, health->stalled = true);
    PLANS("", idle, health->doubt_cnt = 1);
    PLANS("", idle, health->strikes = 1);
    PLANS("", idle, node->status = DSDN_NODE_QUARANTINED);
    PLANS("", idle, EDIT(chunk, 'C')->deleted = 1);
}

static void a_batch_has_at_most_16_quarantines_and_64_requests(void **unused)
{
    (void)unused;
    for (uint8_t id = 100; id < 170; id++) {
        rig_node(id, id);
        PUT(replica, .chunk = ID('C'), .node = ID(id), .state = DSDN_REPLICA_LIVE);
    }
    node = EDIT(node, 'K');
    replica = dsdn_replica_edit(rig.s, 0);
    step(1000, 0);
    healthy();
    for (uint32_t i = 0; i < 17; i++) l.nodes[i].strikes = 3, l.nodes[i].failing_ms = GRACE;
    assert_int_equal(strlen(planned()), 16);
    healthy();
    for (uint32_t i = 0; i < l.cnt; i++) l.nodes[i].assigned = true, l.nodes[i].idle_ms = GRACE;
    assert_int_equal(strlen(planned()), 64);
}

static void a_node_blocks_a_chunk_only_if_a_healthy_one_is_free(void **unused)
{
    (void)unused;
    for (uint32_t flags = 0; flags < 8; flags++) {
        healthy();
        health->strikes = flags & 1;
        health->active = !(flags & 2);
        dsdn_repair_blocked(&l, rig.s, 0, 1, flags & 4 ? 2 : 3);
        assert_int_equal(l.nodes[1].blocks, flags != 0);
    }
}

static void a_suspect_replica_is_a_source_if_its_node_is_healthy_and_out_of_service(void **unused)
{
    (void)unused;
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    for (uint32_t flags = 0; flags < 8; flags++) {
        health->strikes = flags & 1;
        health->probes = !(flags & 2);
        node->status = flags & 4 ? DSDN_NODE_ACTIVE : DSDN_NODE_QUARANTINED;
        assert_int_equal(dsdn_repair_source(&l, rig.s, 0), flags ? DSDN_NO_ROW : 0);
    }
}

/* ---- the survey ---- */

static void a_probe_names_the_address_and_the_root(void **unused)
{
    (void)unused;
    struct dsdn_probe probe;
    memcpy(node->address, "a.test:12", 9);
    node->address_len = 8, EDIT(chunk, 'C')->leaf_root[31] = 5;
    step(1000, 0);
    step(1000, 0);
    assert_true(health->wanted && next_probe(&probe) && probe.leaf_root[31] == 5);
    assert_string_equal(probe.address, "a.test:1");
    probe_ends(0, DSDN_PROBE_PASSED);
    rig_node('A', 'A');
    step(1000, 0);
    assert_true(l.nodes[0].id[0] == 'A' && l.totals.reachable == 1 && l.totals.unknown == 4);
}

static void each_survey_finds_the_open_duties_anew(void **unused)
{
    (void)unused;
    static const struct {
        uint8_t state, deadline, other;
        bool assigned, fetchable, asked;
    } cases[] = {{DSDN_REPLICA_ASSIGNED, 1, DSDN_REPLICA_LIVE, true, true, false},
                 {DSDN_REPLICA_ASSIGNED, 1, DSDN_REPLICA_SUSPECT, true, false, false},
                 {DSDN_REPLICA_LIVE, 1, DSDN_REPLICA_LIVE, false, false, true},
                 {DSDN_REPLICA_LIVE, 0, DSDN_REPLICA_ASSIGNED, false, false, false}};
    rig_chunk('D', 'F', 1);
    rig_replica('D', 'K', DSDN_REPLICA_LIVE);
    health->idle_ms = GRACE / 2;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        rig_replica('C', 'K', cases[i].state)->deadline_ms = cases[i].deadline;
        rig_replica('C', 'L', cases[i].other);
        step(1000, 0);
        assert_true(health->assigned == cases[i].assigned && health->fetchable == cases[i].fetchable &&
                    health->asked == cases[i].asked);
    }
}

static void a_node_out_of_service_holds_only_what_was_not_rebuilt(void **unused)
{
    (void)unused;
    node->status = DSDN_NODE_QUARANTINED;
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    rig_chunk('D', 'F', 1); /* never stored */
    EDIT(chunk, 'D')->content[0] = 1, EDIT(chunk, 'D')->open_ms = 1;
    for (uint8_t live = 0; live <= 2; live++) {
        if (live) rig_replica('C', 'K' + live, DSDN_REPLICA_LIVE);
        step(1000, 0);
        assert_true(health->holds == (live < 2) && l.totals.lost == !live && !l.nodes[3].holds);
    }
}

static void the_sample_of_a_failing_node_stays_while_its_chunk_exists(void **unused)
{
    (void)unused;
    for (uint32_t misses = 0; misses <= 1; misses++) {
        rig_chunk('D', 'F', 1);
        memset(health->sample, 'D', 32);
        health->misses = misses, health->stalled = !misses, health->idle_ms = misses ? 0 : GRACE;
        step(1000, 0);
        assert_true(health->sample[0] == 'D' && !health->wanted && l.stalled == !misses);
        ERASE(chunk, 'D');
        health->idle_ms = l.nodes[1].idle_ms = GRACE;
        step(1000, 0);
        assert_true(health->sample[0] == 'C' && l.stalled == !misses);
    }
}

static void both_samples_follow_the_paid_bytes_independently(void **unused)
{
    (void)unused;
    uint32_t cnt[4] = {0};
    rig_chunk('D', 'F', 1);
    EDIT(chunk, 'D')->size = 3 << 18;
    rig_replica('D', 'K', DSDN_REPLICA_LIVE);
    for (int i = 0; i < 1600; i++) {
        step(1000, 0);
        cnt[(health->sample[0] == 'D') + 2 * (health->isolation.spare[0] == 'D')]++;
    }
    assert_true(health->seen == 4 && health->isolation.seen == 4);
    static const uint32_t expected[] = {100, 300, 300, 900};
    for (size_t i = 0; i < 4; i++) assert_in_range(cnt[i], expected[i] - 60, expected[i] + 60);
}

static void the_second_half_of_an_idle_time_counts_only_while_others_submit(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t idle_ms, silent_ms, rest_ms;
        bool counts;
    } cases[] = {{GRACE / 2 - 1, GRACE, 1, true},
                 {GRACE / 2, GRACE / 2 - 2, 0, true},
                 {GRACE / 2, GRACE / 2 - 1, 0, false},
                 {0, 0, 2, false}};
    rig_replica('C', 'L', DSDN_REPLICA_ASSIGNED);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        l.nodes[1].idle_ms = cases[i].idle_ms, l.nodes[1].rest_ms = l.batch_ms + cases[i].rest_ms;
        l.silent_ms = cases[i].silent_ms;
        step(1000, 1);
        assert_true(l.nodes[1].idle_ms == cases[i].idle_ms + cases[i].counts && !health->idle_ms);
    }
    l.silent_ms = 150000 - 2, node->last_seen_ms = 1;
    step(1000, 1), step(1000, 1);
    assert_int_equal(health->quiet_ms, 1);
    step(1000, (uint64_t)-5); /* a rollback */
    assert_int_equal(l.silent_ms, 150000);
}

static void a_mass_failure_counts_holders_once_all_nodes_are_probed(void **unused)
{
    (void)unused;
    health->holds = false;
    for (uint64_t i = 0; i < 3; i++, step(0, 7)) probe_ends(0, DSDN_PROBE_UNREACHABLE);
    assert_true(!l.down && health->failing_ms == 14);
    l.down = 1, l.pending = 0;
    for (uint32_t up = 2; up--;) {
        l.up = up;
        step(0, 0);
        assert_int_equal(l.distrusted_ms, up ? 0 : l.now.log_ms);
    }
}

static void only_a_release_by_decision_halves_the_evidence(void **unused)
{
    (void)unused;
    for (uint8_t status = DSDN_NODE_PENDING; status <= DSDN_NODE_QUARANTINED; status++) {
        const struct dsdn_row_node n = {.status = status, .reason = DSDN_REASON_NOT_STORED, .replica_cnt = 1};
        struct dsdn_row_node decided = n;
        struct dsdn_isolation i = {.confined = true, .evidence = 15};
        decided.cause = DSDN_CAUSE_DECISION;
        dsdn_isolation_survey(&i, &decided);
        assert_true(i.evidence == (status == DSDN_NODE_PENDING ? 30 : 15) && !dsdn_isolation_quarantined(&n));
    }
}

static void lapses_stop_growing_at_their_limit(void **unused)
{
    (void)unused;
    health->doubts[health->doubt_cnt++] = (struct dsdn_doubt){.chunk = ID('C'), .strikes = 2};
    for (enum dsdn_trial kind = DSDN_TRIAL_NONE; kind <= DSDN_TRIAL_PLAIN; kind++) {
        health->isolation.lapses = 84;
        for (int i = 0; i < 2; i++)
            dsdn_isolation_done(&l, &(struct dsdn_probe){.node = ID('K'), .chunk = ID('C')}, kind, false);
        assert_int_equal(health->isolation.lapses, 90);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_probe_is_due_by_either_clock_or_on_demand),
        TEST(the_node_that_has_waited_longest_is_probed_first),
        TEST(a_failure_is_retried_six_times_and_survives_a_new_address),
        TEST(thirteen_outages_make_a_node_unstable_for_at_most_four_hours),
        TEST(eight_bad_replicas_count_as_a_failure_of_the_node),
        TEST(an_old_chunk_with_large_leaves_is_not_requested),
        TEST(a_node_out_of_service_counts_while_its_replicas_are_needed),
        TEST(a_node_without_heartbeats_stalls_after_half_of_the_timeout),
        TEST(an_idle_node_is_asked_once_an_hour_and_stalls_without_an_answer),
        TEST(trials_have_their_documented_weights),
        TEST(a_failing_node_is_quarantined_once_others_confirm_it),
        TEST(a_release_by_another_member_delays_the_next_quarantine),
        TEST(in_a_mass_failure_only_the_log_decides),
        TEST(a_release_needs_every_condition),
        TEST(isolation_trials_begin_and_end_their_own_quarantine),
        TEST(a_proof_is_requested_only_when_the_rules_allow_it),
        TEST(a_batch_has_at_most_16_quarantines_and_64_requests),
        TEST(a_node_blocks_a_chunk_only_if_a_healthy_one_is_free),
        TEST(a_suspect_replica_is_a_source_if_its_node_is_healthy_and_out_of_service),
        TEST(a_probe_names_the_address_and_the_root),
        TEST(each_survey_finds_the_open_duties_anew),
        TEST(a_node_out_of_service_holds_only_what_was_not_rebuilt),
        TEST(the_sample_of_a_failing_node_stays_while_its_chunk_exists),
        TEST(both_samples_follow_the_paid_bytes_independently),
        TEST(the_second_half_of_an_idle_time_counts_only_while_others_submit),
        TEST(a_mass_failure_counts_holders_once_all_nodes_are_probed),
        TEST(only_a_release_by_decision_halves_the_evidence),
        TEST(lapses_stop_growing_at_their_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
