/* link: --wrap=dsdn_follow_next --wrap=dsdn_follow_departed --wrap=dsdn_former_holders
   --wrap=dsdn_chunk_lost --wrap=dsdn_copies_staying --wrap=dsdn_replica_protected
   --wrap=dsdn_piece_rebuildable --wrap=dsdn_stripe_sources --wrap=dsdn_retiring --wrap=dsdn_gas_price
   --wrap=dsdn_gas_left --wrap=dsdn_follow */
/* How a node's tasks follow its duties, and how many of them a transaction takes.  The test supplies the
 * duties. */
#include "tests/support/placement_world.h"

#include "roles/duties/duties.h"
#include "roles/duties/former.h"
#include "roles/duties/retire.h"
#include "roles/gas/queries.h"
#include "roles/protocol.h"
#include "roles/storage/copies.h"
#include "roles/storage/seniority.h"
#include "roles/storage/stripe.h"
#include "tests/support/node_tasks_rig.h"
#include "tests/support/sink_rows.h"

#define SETTING(name) s.parameters[DSDN_PARAMETER_##name]

static struct dsdn_sys_row_head *head;
static struct {
    struct dsdn_duty duties[70];
    uint32_t cnt, at, staying, departed;
    uint64_t gas_price, gas;
    bool is_protected, rebuildable, lost, retiring;
} t;

INSTEAD(void, dsdn_follow, (struct dsdn_follower * f, STATE, uint32_t row))
{
    assert_int_not_equal(row, DSDN_NO_ROW);
    t.at = 0;
}

static uint32_t fill(uint32_t *nodes, uint32_t cnt, uint32_t row)
{
    for (uint32_t i = 0; i < cnt; i++) nodes[i] = row;
    return cnt;
}

ANSWER(bool, dsdn_follow_next, (*d = t.duties[t.at], t.at++ < t.cnt), struct dsdn_follower *f,
       struct dsdn_duty *d)
ANSWER(uint32_t, dsdn_follow_departed, fill(nodes, cap < t.departed ? cap : t.departed, 0), STATE,
       uint32_t chunk, uint32_t *nodes, uint32_t cap)
ANSWER(uint32_t, dsdn_former_holders, fill(nodes, cap, 3), STATE, uint32_t chunk, uint32_t *nodes,
       uint32_t cap)
ANSWER(bool, dsdn_chunk_lost, t.lost, STATE, uint32_t chunk)
ANSWER(uint32_t, dsdn_copies_staying, t.staying, STATE, uint32_t chunk)
ANSWER(bool, dsdn_replica_protected, t.is_protected, STATE, uint32_t chunk, uint32_t row)
ANSWER(bool, dsdn_piece_rebuildable, t.rebuildable, STATE, uint32_t chunk)
ANSWER(struct dsdn_stripe_sources *, dsdn_stripe_sources, (sources->piece[0].doubtful = true, sources), STATE,
       uint32_t chunk, struct dsdn_stripe_sources *sources)
ANSWER(bool, dsdn_retiring, t.retiring, STATE, uint32_t row)
ANSWER(uint64_t, dsdn_gas_price, t.gas_price, STATE)
ANSWER(uint64_t, dsdn_gas_left, t.gas, STATE, const uint8_t id[32])

static int set_up(void **state)
{
    memset(&t, 0, sizeof t);
    begin(state);
    head = dsdn_sys_head_edit(&s, 0);
    head->version = DSDN_PROTOCOL_NEWEST, head->time_ms = NOW;
    SETTING(duty_gas) = SETTING(liveness_timeout_ms) = SETTING(heartbeat_min_interval_ms) = 0;
    node->check_ms = node->handover.next_ms = UINT64_MAX;
    return 0;
}

static int tear_down(void **state)
{
    return end(state);
}

#define DUTY(what, why) DSDN_DUTY_##what, DSDN_DUTY_REASON_##why

static void set_duty(uint32_t i, uint8_t duty, uint8_t reason)
{
    t.duties[i] = (struct dsdn_duty){.chunk = i,
                                     .replica = dsdn_query_replica(&s, i, 0),
                                     .duty = duty,
                                     .reason = reason,
                                     .leaf = 2,
                                     .leaves = 10,
                                     .block = true};
    if (t.cnt <= i) t.cnt = i + 1;
}

/* The first task after a look. */
static struct task *task(void)
{
    look();
    return node->task_cnt ? node->tasks : NULL;
}

static struct task *new_task(void)
{
    node->task_cnt = 0;
    return task();
}

/* ---- tasks ---- */

static void a_task_follows_the_state(void **state)
{
    struct dsdn_row_replica *r = give(1, DSDN_REPLICA_SUSPECT, 0);
    set_duty(0, DUTY(PROVE, SUSPECT));
    SETTING(abandon_ms) = 5;
    UNLESS(task()->unasked && !task()->pressing, r->state, DSDN_REPLICA_ASSIGNED);
    assert_true(task()->unasked);
    r->deadline_ms = NOW + 5;
    UNLESS(task()->pressing && !task()->unasked, r->deadline_ms, NOW + 6);
    UNLESS(!task()->rebuilds, t.rebuildable, true);
    UNLESS(task()->due.bytes, t.duties[0].block, false);
    UNLESS(!task()->live, dsdn_chunk_edit(&s, 0)->live_cnt, 1);
    task()->next_ms = 9;
    t.lost = true;
    assert_true(!task()->hope && task()->next_ms == 9);
    r->state = DSDN_REPLICA_ASSIGNED, dsdn_chunk_edit(&s, 0)->suspects_cnt = 0;
    UNLESS(task()->hope, t.lost, false);
    set_duty(0, DUTY(DROP, SURPLUS));
    assert_true(task()->reason == REMOVED_SURPLUS && !task()->unpaid);
    set_duty(0, DUTY(DROP, RENT_ENDED));
    UNLESS(task()->unpaid, dsdn_object_edit(&s, 0)->deleted, 1);
    UNLESS(task()->unpaid, dsdn_chunk_edit(&s, 0)->life, 1);
}

static void another_block_needs_a_new_proof_and_another_aim_a_new_start(void **state)
{
    static const struct {
        uint8_t aim, step, step_then, have_then;
    } cases[] = {{AIM_PROVE, STEP_SAID, STEP_REST, HAVE_NO},
                 {AIM_PROVE, STEP_OVER, STEP_REST, HAVE_NO},
                 {AIM_PROVE, STEP_WORK, STEP_WORK, HAVE_NO},
                 {AIM_REPORT, STEP_SAID, STEP_REST, HAVE_NO},
                 {AIM_TRASH, STEP_OVER, STEP_REST, HAVE_UNKNOWN}};
    give(1, DSDN_REPLICA_LIVE, 1);
    set_duty(0, DUTY(PROVE, ASKED));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct task *k = task();
        bool same_aim = cases[i].aim == AIM_PROVE;
        k->aim = cases[i].aim, k->step = cases[i].step, k->have = HAVE_NO, k->next_ms = k->tries = 1;
        t.duties[0].leaf += same_aim;
        k = task();
        assert_true(k->aim == AIM_PROVE && k->step == cases[i].step_then && k->have == cases[i].have_then);
        assert_true(k->tries == same_aim && k->next_ms == same_aim);
    }
    task()->step = STEP_WORK;
    set_duty(0, DUTY(DROP, CHUNK_DELETED));
    assert_int_equal(task()->step, STEP_WORK);
}

static void a_file_that_outlasts_its_row_is_removed_later(void **state)
{
    static const struct {
        uint8_t aim, have;
        bool remains;
    } cases[] = {{AIM_PURGE, HAVE_NO, false},
                 {AIM_PURGE, HAVE_UNKNOWN, true},
                 {AIM_REMOVE, HAVE_NO, true},
                 {AIM_RESTORE, HAVE_YES, false}};
    give(1, DSDN_REPLICA_LIVE, 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_duty(0, DUTY(DROP, CHUNK_DELETED));
        struct task *k = new_task();
        k->aim = cases[i].aim, k->have = cases[i].have, k->code = DSDN_E_IO;
        node_ready(node, k, NOW);
        t.cnt = 0;
        k = task();
        assert_true(!k == !cases[i].remains && !node->ready);
        if (k)
            assert_true(k->aim == AIM_TRASH && k->step == STEP_REST && !k->code &&
                        k->reason == REMOVED_DELETED);
    }
}

static void a_rollback_postpones_a_removal_once(void **state)
{
    give(1, DSDN_REPLICA_LIVE, 1);
    set_duty(0, DUTY(DROP, CHUNK_DELETED));
    for (uint64_t batch = 1; batch <= 6; batch++) {
        head->sequence = batch, view.rollbacks = batch / 2, t.cnt = batch < 4;
        assert_int_equal(task()->since, batch == 1 ? 1 : batch / 2 * 2);
    }
}

static void a_moving_replica_leaves_once_it_has_a_successor(void **state)
{
    struct dsdn_row_replica *r = give(1, DSDN_REPLICA_LIVE, 1);
    set_duty(0, DUTY(HOLD, MOVING));
    UNLESS(!new_task() && node->counts.held, r->state, DSDN_REPLICA_SUSPECT);
    dsdn_chunk_edit(&s, 0)->holders_cnt++;
    UNLESS(new_task() != NULL, r->deadline_ms, 1);
    assert_int_equal(new_task()->aim, AIM_LEAVE);
    node->tasks[0].shared = false; /* even then the file outlasts the row */
    expect_nothing();
}

static struct task *task_after_loss(void)
{
    dsdn_node_lost(node, ID(1));
    return new_task();
}

static void an_inactive_node_reports_live_losses_and_restores_protected_suspects(void **state)
{
    struct dsdn_row_replica *r = give(1, DSDN_REPLICA_SUSPECT, 2);
    set_duty(0, DUTY(HOLD, NODE_INACTIVE));
    t.is_protected = t.rebuildable = true;
    UNLESS(task_after_loss() != NULL, t.is_protected, false);
    UNLESS(task_after_loss()->aim == AIM_RESTORE, r->state, DSDN_REPLICA_LIVE);
    assert_true(task_after_loss()->rebuilds);
    r->state = DSDN_REPLICA_LIVE;
    set_duty(0, DUTY(HOLD, LIVE));
    assert_int_equal(task()->aim, AIM_RESTORE);
}

/* Chunks 1 to 6 are deleted.  Chunk 7 has the content of one of them. */
static void a_deletion_spares_a_file_that_another_chunk_needs(void **state)
{
    static const uint8_t contents[] = {5, 3, 6, 1, 4, 2, 0};
    for (uint8_t i = 0; i < 7; i++) {
        give(i + 1, DSDN_REPLICA_LIVE, 0);
        dsdn_chunk_edit(&s, i)->content[0] = contents[i];
        dsdn_chunk_edit(&s, i)->deleted = i < 6;
        set_duty(i, DUTY(DROP, CHUNK_DELETED));
    }
    set_duty(6, DUTY(HOLD, LIVE));
    for (uint32_t i = 0; i < 6; i++) {
        dsdn_chunk_edit(&s, 6)->content[0] = contents[i];
        const struct task *k = task();
        for (uint32_t j = 0; j < 6; j++) assert_true(k[j].shared == (j == i) && k[j].elsewhere == (j == i));
        node->tasks[0].searched = false; /* as after a new deletion */
    }
    t.cnt = 6; /* now only other nodes hold it */
    look();
    for (uint8_t i = 1; i <= 6; i++) finish(job(i < 6 ? WORK_PURGE : WORK_TRASH, i), DSDN_OK);
    assert_int_equal(node->lost_cnt, 6); /* a replica may have come meanwhile */
    for (uint32_t i = 0; i < 6; i++) node->tasks[i].have = HAVE_UNKNOWN;
    t.cnt = 0, view.rollbacks++;
    dsdn_chunk_edit(&s, 6)->content[0] = contents[0];
    assert_true(task()->elsewhere);
}

static void wanted_contents_are_those_of_replicas_and_of_short_chunks(void **state)
{
    static const uint8_t expected[3][32] = {{1}, {2}, {3}};
    uint32_t cnt;
    give(3, DSDN_REPLICA_LIVE, 3);
    give(1, DSDN_REPLICA_LIVE, 3);
    world_chunk(&s, ID(1), ID(2), NODES);
    set_duty(1, DUTY(HOLD, LIVE));
    t.duties[t.cnt++] = t.duties[1];
    set_duty(0, DUTY(HOLD, LIVE));
    t.duties[1] = t.duties[0]; /* a replica with two duties */
    uint8_t *contents = dsdn_node_contents(&s, ME, &cnt);
    assert_int_equal(cnt, 3);
    assert_memory_equal(contents, expected, sizeof expected);
    free(contents);
    ME[0] ^= 1; /* not registered */
    free(dsdn_node_contents(&s, ME, &cnt));
    assert_false(cnt || task());
}

static void a_trouble_has_its_tries_its_time_and_its_cause(void **state)
{
    struct dsdn_node_trouble found;
    struct dsdn_node_counts counts;
    uint32_t at = 0;
    dsdn_sys_head_edit(&s, 0)->version = DSDN_PROTOCOL(6, 0, 0); /* an outdated network, where it cannot decline */
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    set_duty(0, DUTY(PROVE, ASSIGNED));
    find_missing(1);
    assert_int_equal(node->lost_cnt, 1);
    expect_nothing();
    dsdn_node_full(node, ID(1), "full", NOW);
    expect_pause(120000);
    node->pay.claim_cnt = 3;
    node_fail(node, &node->pay.claims[0].task, DSDN_E_IO, "bad sector", NOW + PAUSE_MS);
    node_fail(node, &node->pay.claims[2].task, DSDN_E_IO, "", NOW + PAUSE_MS);
    node->pay.claims[3].task.code = DSDN_E_IO; /* no longer in use */
    const char *const causes[] = {"full", "bad sector", dsdn_error_text(DSDN_E_IO)};
    for (size_t i = 0; i < 3; i++) {
        assert_true(dsdn_node_trouble(node, &at, &found) && found.tries == 1 &&
                    found.next_ms == NOW + 120000);
        assert_string_equal(found.why, causes[i]);
    }
    dsdn_node_counts(node, &counts);
    assert_true(counts.troubles == 3 && !dsdn_node_trouble(node, &at, &found));
    node->pay.claim_cnt = 0, view.now_ms = NOW;
    dsdn_node_stored(node, ID(1));
    finish(job(WORK_PROVE, 1), DSDN_OK);
    assert_int_equal(node->counts.fetched, 0);
}

static void one_search_for_files_runs_at_a_time(void **state)
{
    give(1, DSDN_REPLICA_LIVE, 1);
    set_duty(0, DUTY(HOLD, LIVE));
    node->check_ms = 0;
    look();
    struct dsdn_node_job *check = job(WORK_CHECK, 0);
    view.now_ms += HOUR_MS;
    look();
    assert_null(node->check);
    check->len = 0, node->pay.asked_ms = 1;
    finish(check, DSDN_OK);
    assert_true(dsdn_node_stale(node)); /* a collection was waiting for it */
}

/* ---- fetches ---- */

/* The rows of the nodes that are asked, as digits. */
static const char *sources(uint32_t tries)
{
    static char text[DSDN_NODE_SOURCES + 1];
    struct task *k = new_task();
    k->have = HAVE_NO, k->tries = tries, node->slots[0].used = false;
    begin_fetch(1);
    assert_in_range(out.source_cnt, 0, DSDN_NODE_SOURCES);
    memset(text, 0, sizeof text);
    for (uint32_t i = 0; i < out.source_cnt; i++) text[i] = (char)('0' + dsdn_node_find(&s, out.sources[i]));
    return text;
}

static void less_likely_sources_are_asked_last(void **state)
{
    give(1, DSDN_REPLICA_LIVE, 0);
    set_duty(0, DUTY(PROVE, ASKED));
    t.rebuildable = true, t.staying = 1;
    assert_true(!*sources(0) && out.stripe && !out.stripe->piece[0].doubtful);
    t.rebuildable = false;
    world_replica(&s, 0, 2, DSDN_REPLICA_SUSPECT);
    assert_true(!strcmp(sources(0), "2") && !out.stripe);
    world_replica(&s, 0, 1, DSDN_REPLICA_LIVE);
    assert_string_equal(sources(0), "1");
    t.staying = 0, t.departed = 2, t.lost = true;
    assert_string_equal(sources(0), "1200333333333333");
    t.departed = 20;
    assert_string_equal(sources(0), "1200000000000000");
}

static void a_failed_fetch_keeps_its_message(void **state)
{
    static const struct dsdn_error errors[] = {{.message = "timeout"}, {.message = ""}};
    give(1, DSDN_REPLICA_ASSIGNED, 2);
    set_duty(0, DUTY(PROVE, HEALING));
    for (size_t i = 0; i < 2; i++) {
        assert_string_equal(sources(0), "12");
        expect_nothing();
        dsdn_node_fetched(node, ID(1), DSDN_E_IO, &errors[i], view.now_ms);
        assert_string_equal(node->tasks[0].why, i ? dsdn_error_text(DSDN_E_IO) : "timeout");
    }
    sources(0);
    expect_nothing();
    dsdn_node_fetched(node, ID(1), DSDN_OK, NULL, view.now_ms);
    finish(job(WORK_PROVE, 1), DSDN_E_MALFORMED);
    assert_true(node->tasks[0].have == HAVE_NO && !node->ready);
}

static void a_stopped_fetch_does_not_count_for_a_later_task(void **state)
{
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    set_duty(0, DUTY(PROVE, HEALING));
    sources(0);
    struct dsdn_node_job *leaf = dsdn_node_leaf(node, ID(1), 3, ID(1), 1);
    assert_int_equal(leaf->leaf, 3);
    t.cnt = 0;
    look();
    expect(DSDN_NODE_STOP);
    assert_null(node_slot(node, ID(1)));
    t.cnt = 1;
    find_missing(1);
    finish(leaf, DSDN_OK);
    begin_fetch(1);
}

/* ---- transactions ---- */

static void make_ready(uint32_t cnt)
{
    free(node->tasks);
    node->tasks = calloc(cnt, sizeof *node->tasks);
    node->task_cnt = node->task_cap = node->ready = cnt;
    for (uint32_t i = 0; i < cnt; i++) node->tasks[i] = (struct task){.aim = AIM_REPORT, .step = STEP_READY};
    free(node->bundle);
    node->bundle = NULL;
}

/* A step of the free allowance takes eight events, and 32 steps can be saved up. */
static void a_node_that_is_left_out_fits_its_free_allowance(void **state)
{
    static const struct {
        uint32_t events, used_ms;
        bool expired, last_proof, direct;
    } cases[] = {{250, 0, .expired = true},      {248, 1, .expired = true},
                 {248, 1000, .expired = true},   {240, 1001, .last_proof = true},
                 {8, 32000, .expired = true},
                 {250, 32000, .expired = false}, {250, 32000, .expired = true, .direct = true}};
    use_nonce(1);
    SETTING(direct_free_ms) = 1000;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        make_ready(251);
        dsdn_sys_nonce_edit(&s, 0)->free_ms = NOW + cases[i].used_ms;
        node->expired = cases[i].expired, node->options.direct = cases[i].direct;
        node->tasks[250].pressing = cases[i].last_proof;
        expect_bundle(cases[i].events);
        assert_true(node->ready == 251 - cases[i].events && node->bundle_tasks == cases[i].events);
        assert_int_equal(node->tasks[250].step == STEP_SAID, cases[i].last_proof);
    }
}

static void a_transaction_that_was_forced_in_shows_that_the_node_is_left_out(void **state)
{
    static const struct {
        uint32_t expired, forced, direct, then;
    } cases[] = {{0, 1, 0, 1}, {3, 1, 0, 3}, {0, 1, 1, 0}, {3, 0, 0, 0}};
    use_nonce(1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        make_ready(1);
        node->expired = cases[i].expired, node->options.direct = cases[i].direct;
        uint64_t nonce = expect_bundle(1).nonce;
        dsdn_sys_nonce_edit(&s, 0)->free_ms += cases[i].forced;
        use_nonce(nonce);
        assert_int_equal(node->expired, cases[i].then);
    }
}

static void claims_go_with_tasks_unless_the_transaction_must_be_small(void **state)
{
    struct claim *c = node->pay.claims;
    node->pay.claim_cnt = 2, c[1].task.step = STEP_WORK;
    for (int squeezed = 0; squeezed <= 1; squeezed++) {
        make_ready(1);
        node_ready(node, &c->task, NOW);
        node->squeezed = squeezed, node->pay.collection_cnt = 2, node->pay.ready_ms = NOW;
        expect_bundle(squeezed ? 1 : 4);
        assert_true(node->counts.claimed == 1 && node->counts.collected == 2 && c[1].task.step == STEP_WORK);
        assert_int_equal(node->ready + node->pay.collection_cnt, 3 * squeezed);
        assert_int_equal(node_pay_since(node), squeezed ? NOW : UINT64_MAX);
    }
}

static void expect_event(int event, void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    const struct dsdn_bundle b = expect_bundle(1);
    const uint8_t *at = b.events;
    struct dsdn_frame f = {.len = 0};
    assert_int_equal(dsdn_frame_next(at, &at, at + b.events_len, &f, NULL), 0);
    assert_int_equal(f.type, desc->type);
    assert_int_equal(dsdn_event_decode(desc, f.version, f.payload, f.len, fields, NULL), 0);
}

static void the_first_evidence_is_submitted_until_the_log_has_it(void **state)
{
    struct dsdn_ev_slash_evidence_submitted e;
    struct dsdn_ev_replica_missing_reported report;
    for (uint64_t nonce = 1; nonce <= 3; nonce += 2) {
        make_ready(1);
        expect_event(dsdn_EVENT_replica_missing_reported, &report);
        assert_int_equal(report.observed, NOW);
        dsdn_node_evidence(node, ID(4), ID(5), 6);
        dsdn_node_evidence(node, ID(7), ID(8), 9);
        use_nonce(nonce);
        expect_event(dsdn_EVENT_slash_evidence_submitted, &e);
        assert_true(e.kind == 2 && *e.target == 4 && *e.evidence.bytes == 5 && e.evidence.len == 6);
        use_nonce(nonce + 1);
        expect_nothing();
    }
}

static void a_subsidy_claim_has_its_figures(void **state)
{
    struct dsdn_ev_subsidy_metrics_submitted e;
    node->subsidy = (struct subsidy){.due = true, .claim = {1, 2, 3, 4, 5, 6}};
    expect_event(dsdn_EVENT_subsidy_metrics_submitted, &e);
    assert_true(e.month == 1 && e.windows == 2 && e.stored == 3 && e.earned == 4 && !node->subsidy.due);
}

static void a_heartbeat_names_the_latest_batch(void **state)
{
    struct dsdn_ev_node_heartbeat e;
    static const uint8_t root[32] = {3};
    view.root = root;
    for (uint64_t nonce = 1; nonce <= 2; nonce++, view.now_ms += 1000) {
        look();
        head->sequence = 10 - nonce; /* the second one follows a rollback */
        look();
        expect_event(dsdn_EVENT_node_heartbeat, &e);
        assert_true(e.applied_seq == 9 - nonce && node->beats.known == 9 && !node->beats.soon &&
                    !node->beats.due);
        use_nonce(nonce);
    }
}

static void an_expiry_repeats_only_what_was_sent(void **state)
{
    make_ready(2);
    node->tasks[1].step = STEP_WORK, node->expired = 0;
    head->time_ms = expect_bundle(1).valid_until + 1;
    assert_false(node_heard(node, &view) || node->squeezed);
    assert_true(node->tasks[0].step == STEP_READY && node->tasks[1].step == STEP_WORK);
}

static void only_proofs_that_are_coming_delay_a_transaction(void **state)
{
    make_ready(4);
    struct task *k = node->tasks;
    k[0] = (struct task){.aim = AIM_PROVE, .step = STEP_WORK};
    k[1].ready_ms = 6, k[2].ready_ms = 5, k[3].ready_ms = 7;
    assert_int_equal(node_say_due(node), 1005);
    UNLESS(node_say_due(node) != 5, k->code, DSDN_E_IO);
    UNLESS(node_say_due(node) != 5, k->aim, AIM_PURGE);
}

static void tasks_without_a_deadline_wait_for_spare_gas(void **state)
{
    assert_true(node_has_spare_gas(node, &s));
    t.gas_price = 1;
    for (uint8_t aim = AIM_RESTORE; aim <= AIM_TRASH; aim++)
        assert_int_equal(node_affords(node, &(struct task){.aim = aim}, &s),
                         aim != AIM_PURGE && aim != AIM_REMOVE);
    assert_true(node_affords(node, &(struct task){.aim = AIM_PROVE}, &s));
    give(1, DSDN_REPLICA_SUSPECT, 1);
    set_duty(0, DUTY(PROVE, SUSPECT));
    look();
    expect_pause(1000);
    t.gas = 34000 + 16 * 32 * DSDN_SECTION_PATH, node->bundle_tasks = 2;
    UNLESS(node_affords(node, node->tasks, &s), node->jobs, 1);
    node->bundle = malloc(1);
    t.gas *= 3;
    UNLESS(node_affords(node, node->tasks, &s), t.gas, t.gas - 1);
    t.gas = UINT64_MAX, node->ready = 100000; /* more than its quota of reports */
    UNLESS(node_affords(node, node->tasks, &s), node->tasks[0].aim, AIM_REPORT);
}

static bool starts_a_proof(uint32_t ready)
{
    new_task();
    node->ready = ready;
    if (!dsdn_node_next(node, &view, &out)) return false;
    finish(out.job, DSDN_E_IO);
    return true;
}

static void proofs_wait_for_room_and_last_replicas_have_more(void **state)
{
    struct dsdn_row_replica *r = give(1, DSDN_REPLICA_SUSPECT, 0);
    set_duty(0, DUTY(PROVE, SUSPECT));
    assert_true(starts_a_proof(511) && !starts_a_proof(512));
    r->deadline_ms = NOW;
    assert_true(starts_a_proof(1023) && !starts_a_proof(1024));
}

/* ---- other inputs ---- */

static void an_upload_leaves_a_running_fetch_alone(void **state)
{
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    set_duty(0, DUTY(PROVE, HEALING));
    sources(0);
    node->tasks[0].hope = false;
    dsdn_node_stored(node, ID(1));
    dsdn_node_full(node, ID(1), "full", NOW);
    expect_nothing();
    assert_int_equal(trouble(), DSDN_OK);
}

static void a_piece_that_was_refuted_can_still_be_proved(void **state)
{
    struct dsdn_ev_replica_added e;
    give(1, DSDN_REPLICA_SUSPECT, 1);
    set_duty(0, DUTY(PROVE, SUSPECT));
    task()->refutes = true;
    finish(job(WORK_PROVE, 1), DSDN_OK);
    expect_event(dsdn_EVENT_replica_added, &e);
    assert_true(*e.chunk == 1 && dsdn_equal32(e.node, ME));
}

static void an_earlier_pause_ends_before_that_of_a_full_disk(void **state)
{
    give(1, DSDN_REPLICA_SUSPECT, 1);
    set_duty(0, DUTY(PROVE, SUSPECT));
    task()->next_ms = NOW + 5, node->full_ms = NOW + 6;
    expect_pause(5);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_task_follows_the_state),
        TEST(another_block_needs_a_new_proof_and_another_aim_a_new_start),
        TEST(a_file_that_outlasts_its_row_is_removed_later),
        TEST(a_rollback_postpones_a_removal_once),
        TEST(a_moving_replica_leaves_once_it_has_a_successor),
        TEST(an_inactive_node_reports_live_losses_and_restores_protected_suspects),
        TEST(a_deletion_spares_a_file_that_another_chunk_needs),
        TEST(wanted_contents_are_those_of_replicas_and_of_short_chunks),
        TEST(a_trouble_has_its_tries_its_time_and_its_cause),
        TEST(one_search_for_files_runs_at_a_time),
        TEST(less_likely_sources_are_asked_last),
        TEST(a_failed_fetch_keeps_its_message),
        TEST(a_stopped_fetch_does_not_count_for_a_later_task),
        TEST(a_node_that_is_left_out_fits_its_free_allowance),
        TEST(a_transaction_that_was_forced_in_shows_that_the_node_is_left_out),
        TEST(claims_go_with_tasks_unless_the_transaction_must_be_small),
        TEST(the_first_evidence_is_submitted_until_the_log_has_it),
        TEST(a_subsidy_claim_has_its_figures),
        TEST(a_heartbeat_names_the_latest_batch),
        TEST(an_expiry_repeats_only_what_was_sent),
        TEST(only_proofs_that_are_coming_delay_a_transaction),
        TEST(tasks_without_a_deadline_wait_for_spare_gas),
        TEST(proofs_wait_for_room_and_last_replicas_have_more),
        TEST(an_upload_leaves_a_running_fetch_alone),
        TEST(a_piece_that_was_refuted_can_still_be_proved),
        TEST(an_earlier_pause_ends_before_that_of_a_full_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
