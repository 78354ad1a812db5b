/* link: --wrap=fsync --wrap=rename --wrap=flock */
/* The client's check of a redundant workload, against the reducers and a sequencer that steers the draw. */
#include "tests/support/sync_trace.h"

#include "tests/support/dispute_util.h"

#include "products/compute/client/work/draw.h"
#include "roles/registry/queries.h"
#include "roles/registry/tenure.h"
#include "tests/support/newest.h"

#include <fcntl.h>

enum { WORKERS_MAX = 400, ACCOMPLICES = 2 }; /* the first workers belong to the sequencer */

static uint8_t ids[WORKERS_MAX][32];
static uint32_t worker_cnt;
static struct path home;
static struct dsdn_error why;
static enum probe_result probes_give;
static uint32_t probed;

static struct dsdn_state *state(void)
{
    return chain_state(&chain);
}

static struct dsdn_row_node *node_of(uint32_t worker)
{
    return dsdn_node_edit(state(), dsdn_node_find(state(), ids[worker]));
}

/* Each is its own operator. */
static void add_workers(uint32_t cnt)
{
    for (; cnt--; worker_cnt++) {
        uint8_t *id = ids[worker_cnt];
        struct dsdn_ev_worker_declared e = rent_worker(&chain, NODE_0);
        dsdn_tagged("test/worker", &worker_cnt, sizeof worker_cnt, id);
        memcpy(dsdn_node_edit(state(), chain_node(&chain, id, 1, 0, DSDN_NODE_ACTIVE))->operator, id, 32);
        e.node_id = id;
        gives(OK, chain_made_event(&chain, id, dsdn_EVENT_worker_declared, &e));
    }
}

static int setup(void **unused)
{
    (void)unused;
    struct file f;
    rent_open(&chain, (struct chain_options){
                          .version = NEWEST_MAJOR, .parameters = {{"clock_step_ms", 30ll * DAY}, {"row_fee", 0}, {"storage_price", 0}}});
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module);
    worker_cnt = probed = 0;
    probes_give = PROBE_REACHABLE;
    home = scratch_make();
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    chain_close(&chain);
    scratch_remove(&home);
    return 0;
}

/* ---- the submitter ---- */

static uint8_t chosen[32];
static struct dsdn_row_workload asks;

static int probe(void *self, struct probe *probes, uint32_t cnt, struct dsdn_error *error)
{
    (void)self, (void)error;
    for (uint32_t i = 0; i < cnt; i++) probes[i].result = probes_give;
    probed += cnt;
    return DSDN_OK;
}

static const struct draw_prober prober = {probe, NULL};

static uint32_t order_length(void)
{
    struct draw_order order;
    assert_int_equal(client_draw_order(state(), &asks, chain.time_ms, &prober, &order, NULL), DSDN_OK);
    return order.cnt;
}

static void prepare(uint32_t number)
{
    asks = (struct dsdn_row_workload){.kind = DSDN_WORK_VM, .cpu = 1, .memory_mb = 1, .replicas = 2};
    made_key(number, chosen);
    memcpy(asks.submitter, key_bytes(&chain, CAROL), 32);
    dsdn_work_key(asks.submitter, chosen, key);
    memcpy(asks.workload, key, 32);
}

static void record(void)
{
    assert_int_equal(client_draw_record(home.text, state(), &asks, chain.time_ms, &prober, NULL), DSDN_OK);
}

static void include(void)
{
    struct dsdn_ev_workload_submitted e = {.workload = chosen, .kind = asks.kind, .module = module, .input = zero, .store = zero,
                                           .program = zero, .input_hash = zero, .state_root_before = zero, .cpu = 1, .memory_mb = 1,
                                           .deadline = chain.time_ms + DAY, .max_fee = {0, TOKEN}, .replicas = asks.replicas};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
}

static int confirm(void)
{
    why = (struct dsdn_error)DSDN_ERROR_INIT;
    return client_draw_confirm(home.text, state(), key, &why);
}

/* How many workers have a lower ticket. */
static uint32_t rank_of(uint32_t worker)
{
    uint32_t rank = 0;
    for (uint32_t i = 0; i < worker_cnt; i++) rank += dsdn_work_ticket(&asks, node_of(i)) < dsdn_work_ticket(&asks, node_of(worker));
    return rank;
}

static uint32_t at_rank(uint32_t rank)
{
    uint32_t worker = 0;
    while (rank_of(worker) != rank) worker++;
    return worker;
}

/* ---- the sequencer and the nodes ---- */

static void set_status(uint32_t worker, uint8_t status)
{
    struct dsdn_ev_node_status_set e = {.node_id = ids[worker], .status = status};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_node_status_set, &e));
}

static void set_others(uint8_t status)
{
    for (uint32_t i = ACCOMPLICES; i < worker_cnt; i++) set_status(i, status);
}

static void begin_attempt(void)
{
    uint32_t node = dsdn_work_planned(state(), dsdn_workload_find(state(), key), chain.time_ms);
    struct dsdn_ev_workload_assigned e = {key, dsdn_node_at(state(), node)->id, chain.time_ms + HOUR};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e));
}

/* The attempt ends with a result if the two nodes agree. */
static void finish_attempt(bool agree)
{
    const struct dsdn_row_workload w = *work();
    struct dsdn_ev_execution_committed e = {.workload = key, .input_hash = zero, .output_hash = chosen, .state_root_before = zero,
                                            .state_root_after = zero, .trace_root = zero};
    uint8_t seal[32];
    dsdn_work_seal(w.awaited1, key, &(struct dsdn_work_found){chosen, zero, zero, !agree, 0}, seal);
    gives(OK, chain_made_event(&chain, w.awaited1, dsdn_EVENT_redundant_result_posted, &(struct dsdn_ev_redundant_result_posted){key, seal, 0}));
    gives(OK, chain_made_event(&chain, w.node, dsdn_EVENT_execution_committed, &e));
    assert_int_equal(work()->state, agree ? DSDN_WORK_DONE : DSDN_WORK_QUEUED);
}

static void run_attempt(bool agree)
{
    begin_attempt();
    finish_attempt(agree);
}

static void assert_crew(uint32_t first, uint32_t second)
{
    assert_memory_equal(work()->node, ids[first], 32);
    assert_memory_equal(work()->awaited1, ids[second], 32);
}

/* ---- the rules ---- */

static void neither_the_header_nor_a_failed_attempt_changes_the_crew(void **unused)
{
    (void)unused;
    add_workers(12);
    for (uint32_t number = 0; number < 20; number++) {
        prepare(number);
        const uint32_t first = at_rank(0), second = at_rank(1);
        chain_at(&chain, chain.time_ms + number * MINUTE);
        include();
        for (uint32_t attempt = 0; attempt < DSDN_WORK_TRIES; attempt++) {
            begin_attempt();
            assert_crew(first, second);
            gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 0}));
        }
    }
}

static void nodes_that_disagreed_are_not_drawn_again(void **unused)
{
    (void)unused;
    add_workers(7);
    prepare(1);
    include();
    for (uint32_t attempt = 0; attempt < DSDN_WORK_TRIES; attempt++) {
        begin_attempt();
        assert_crew(at_rank(2 * attempt), at_rank(2 * attempt + 1));
        finish_attempt(attempt == DSDN_WORK_TRIES - 1);
    }
}

/* ---- the client ---- */

/* The log accepts the accomplices' result every time.  The client does so only if both were among the first four anyway. */
static void a_quarantine_does_not_move_the_order(void **unused)
{
    (void)unused;
    uint32_t confirmed = 0;
    add_workers(12);
    for (uint32_t number = 0; number < 44; number++) {
        bool beforehand = number % 2;
        prepare(number);
        if (beforehand) set_others(number % 4 == 1 ? DSDN_NODE_QUARANTINED : DSDN_NODE_BANNED);
        record();
        if (!beforehand) set_others(DSDN_NODE_QUARANTINED);
        include();
        run_attempt(true);
        if (number % 4 == 3) set_others(DSDN_NODE_PENDING);
        set_others(DSDN_NODE_ACTIVE);
        assert_int_equal(confirm(), rank_of(0) < 4 && rank_of(1) < 4 ? DSDN_OK : DSDN_E_PROOF);
        confirmed += !why.code;
    }
    assert_in_range(confirmed, 1, 10); /* one in 11 is expected */
}

static void two_workers_may_be_down_but_not_three(void **unused)
{
    (void)unused;
    add_workers(8);
    for (uint32_t down = 0; down <= 3; down++) {
        prepare(down);
        for (uint32_t i = 0; i < down; i++) set_status(at_rank(i), DSDN_NODE_QUARANTINED);
        record();
        include();
        run_attempt(true);
        assert_int_equal(confirm(), down < 3 ? DSDN_OK : DSDN_E_PROOF);
        for (uint32_t i = 0; i < down; i++) set_status(at_rank(i), DSDN_NODE_ACTIVE);
    }
    assert_non_null(strstr(why.message, "passed over at least 3 workers"));
}

enum exclusion { SHORT_BAN, LONG_QUARANTINE, NO_ROOM, CERTIFICATE_EXPIRED, BINDING_EXPIRED, NEVER_ADMITTED, EXCLUSIONS };

static void exclude(uint32_t worker, enum exclusion how)
{
    struct dsdn_ev_node_status_set ban = {.node_id = ids[worker], .status = DSDN_NODE_BANNED, .until = chain.time_ms + 1000};
    struct dsdn_ev_worker_declared full = rent_worker(&chain, NODE_0);
    full.node_id = ids[worker];
    full.slots = 0;
    if (how == SHORT_BAN) gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_node_status_set, &ban));
    if (how == LONG_QUARANTINE || how == NEVER_ADMITTED) set_status(worker, DSDN_NODE_QUARANTINED);
    if (how == NO_ROOM) gives(OK, chain_made_event(&chain, ids[worker], dsdn_EVENT_worker_declared, &full));
    if (how == CERTIFICATE_EXPIRED) node_of(worker)->tls_not_after = chain.time_ms;
    if (how == BINDING_EXPIRED) node_of(worker)->binding_expiry = chain.time_ms;
    if (how == NEVER_ADMITTED) node_of(worker)->unplaced = DSDN_UNPLACED_NEW;
}

/* The accomplices are the only workers that the log can draw. */
static void others_cannot_remove_a_worker_from_the_order(void **unused)
{
    for (enum exclusion how = 0; how < EXCLUSIONS; how++) {
        uint32_t confirmed = 0;
        if (how) teardown(unused), setup(unused);
        add_workers(20);
        for (uint32_t i = ACCOMPLICES; i < worker_cnt; i++) exclude(i, how);
        chain_at(&chain, chain.time_ms + (how == SHORT_BAN || how == NO_ROOM ? MINUTE : 8 * DAY));
        for (uint32_t number = 0; number < 6; number++) {
            prepare(number);
            assert_int_equal(order_length(), worker_cnt);
            record();
            include();
            run_attempt(true);
            assert_int_equal(confirm(), rank_of(0) < 4 && rank_of(1) < 4 ? DSDN_OK : DSDN_E_PROOF);
            confirmed += !why.code;
        }
        assert_in_range(confirmed, 0, 1);
    }
}

static void dead_workers_raise_no_alarm_after_a_week(void **unused)
{
    (void)unused;
    add_workers(40);
    prepare(1);
    set_others(DSDN_NODE_QUARANTINED);
    probes_give = PROBE_UNREACHABLE;
    chain_at(&chain, chain.time_ms + 6 * DAY);
    assert_int_equal(order_length(), DRAW_ORDER_MAX);
    assert_int_equal(probed, 0);
    chain_at(&chain, chain.time_ms + 2 * DAY);
    probes_give = PROBE_UNKNOWN; /* a probe that has not ended excuses nobody */
    assert_int_equal(order_length(), DRAW_ORDER_MAX);
    probes_give = PROBE_UNREACHABLE;
    assert_int_equal(order_length(), ACCOMPLICES);
    for (uint32_t i = ACCOMPLICES; i < 20; i++) set_status(i, DSDN_NODE_ACTIVE);
    probed = 0;
    for (uint32_t number = 0; number < 10; number++) {
        prepare(number);
        record();
        include();
        run_attempt(true);
        assert_int_equal(confirm(), DSDN_OK);
    }
    assert_in_range(probed, 1, 80); /* about four of the 20 for each run */
}

static void an_operator_can_remove_its_worker_from_the_order(void **unused)
{
    (void)unused;
    add_workers(8);
    prepare(1);
    gives(OK, chain_made_event(&chain, ids[0], dsdn_EVENT_worker_declared, &(struct dsdn_ev_worker_declared){.node_id = ids[0]}));
    assert_int_equal(order_length(), 7);
    gives(OK, chain_made_event(&chain, ids[1], dsdn_EVENT_node_deregistered, &(struct dsdn_ev_node_deregistered){.node_id = ids[1]}));
    assert_int_equal(order_length(), 6);
    node_of(2)->retiring = 1;
    assert_int_equal(order_length(), 5);
    chain_set(&chain, "stake_min_reguler", 1);
    assert_int_equal(order_length(), 0);
}

static void a_slashed_worker_counts_but_gives_its_operator_no_place(void **unused)
{
    (void)unused;
    struct draw_order order;
    uint8_t stake_key[dsdn_KEY_LEN_stake] = {0};
    add_workers(1);
    prepare(1);
    chain_set(&chain, "stake_min_reguler", 100);
    memcpy(stake_key, ids[0], 32);
    memcpy(stake_key + 32, ids[0], 32);
    struct dsdn_row_stake *stake = dsdn_stake_edit(state(), dsdn_stake_insert(state(), stake_key));
    stake->role = DSDN_NODE_ROLE_STORAGE;
    stake->amount = 50;
    assert_int_equal(order_length(), 0);
    node_of(0)->cooldown_until = chain.time_ms;
    assert_int_equal(client_draw_order(state(), &asks, chain.time_ms, &prober, &order, NULL), DSDN_OK);
    assert_int_equal(order.cnt, 1);
    assert_memory_equal(order.operators[0], zero, 32);
    stake->amount = 49;
    assert_int_equal(order_length(), 0);
}

/* The sequencer holds the transaction back and adds workers, and the user repeats the command. */
static void workers_added_after_the_key_was_seen_do_not_count(void **unused)
{
    (void)unused;
    add_workers(2);
    prepare(1);
    record();
    add_workers(2);
    record();
    for (uint32_t i = 0; i < 2; i++) set_status(i, DSDN_NODE_QUARANTINED);
    include();
    run_attempt(true);
    assert_int_equal(confirm(), DSDN_E_PROOF);
}

static void an_operator_with_many_workers_raises_no_alarm(void **unused)
{
    (void)unused;
    add_workers(60);
    for (uint32_t i = 2; i < worker_cnt; i++) memcpy(node_of(i)->operator, ids[1], 32);
    for (uint32_t number = 0; number < 8; number++) {
        prepare(number);
        record();
        include();
        run_attempt(true);
        assert_int_equal(confirm(), DSDN_OK);
    }
}

/* The draw examines only a part of a large ring.  The client's order covers the same part, quarantined workers included. */
static void the_order_is_that_of_the_log_on_a_large_ring(void **unused)
{
    (void)unused;
    struct draw_order order, later;
    uint32_t crew[DSDN_WORK_SEATS], outside = 0;
    add_workers(WORKERS_MAX);
    for (uint32_t number = 0; number < 40; number++) {
        prepare(number);
        asks.submitted_ms = chain.time_ms;
        assert_int_equal(client_draw_order(state(), &asks, chain.time_ms, &prober, &order, NULL), DSDN_OK);
        assert_int_equal(dsdn_work_crew(state(), &asks, chain.time_ms, crew), 2);
        for (uint32_t i = 0; i < 2; i++) assert_memory_equal(order.operators[i], dsdn_worker_at(state(), crew[i])->node, 32);
        outside += rank_of(crew[1]) != 1;
        set_status(crew[0], DSDN_NODE_QUARANTINED);
        assert_int_equal(client_draw_order(state(), &asks, chain.time_ms, &prober, &later, NULL), DSDN_OK);
        assert_memory_equal(later.operators, order.operators, 2 * sizeof *order.operators);
        set_status(crew[0], DSDN_NODE_ACTIVE);
    }
    assert_int_not_equal(outside, 0);
}

static void a_record_stays_as_long_as_its_workload(void **unused)
{
    (void)unused;
    const struct timespec old[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char folder[sizeof home.text + 8], hex[65];
    snprintf(folder, sizeof folder, "%s/draws", home.text);
    add_workers(2);
    prepare(1);
    include();
    run_attempt(true);
    assert_int_equal(confirm(), DSDN_E_NOT_FOUND);
    for (uint32_t number = 1; number <= 3; number++) {
        prepare(number);
        record();
        int dir = open(folder, O_RDONLY);
        dsdn_hex_encode(key, 32, hex);
        assert_int_equal(utimensat(dir, hex, old, 0), 0);
        close(dir);
    }
    assert_int_equal(scratch_count(folder), 2);
    prepare(1);
    assert_int_equal(confirm(), DSDN_OK);
}

static void a_record_is_durable_and_private(void **unused)
{
    (void)unused;
    add_workers(2);
    prepare(1);
    assert_int_equal(chdir(home.text), 0);
    sync_trace.on = true;
    assert_int_equal(client_draw_record(".", state(), &asks, chain.time_ms, &prober, NULL), DSDN_OK);
    sync_trace.on = false;
    assert_string_equal(sync_trace.calls, "sync ., " REPLACES("draws", "#"));
    assert_private("draws");
    assert_int_equal(chdir("/"), 0);
}

static void new_small_and_the_submitters_own_nodes_are_not_in_the_order(void **unused)
{
    (void)unused;
    add_workers(3);
    prepare(1);
    asks.disk_gb = 1;
    node_of(0)->capacity_gb = 1;
    chain_set(&chain, "ring_wait_ms", 1000);
    node_of(1)->unplaced = 1;
    node_of(1)->registered_ms = chain.time_ms - 2000;
    assert_int_equal(order_length(), 3);
    node_of(1)->registered_ms++;
    assert_int_equal(order_length(), 2);
    node_of(0)->capacity_gb = 0;
    assert_int_equal(order_length(), 1);
    memcpy(node_of(2)->operator, asks.submitter, 32);
    assert_int_equal(order_length(), 0);
    assert_int_equal(confirm(), DSDN_OK);
}

static void a_worker_is_probed_after_exactly_a_week_of_silence(void **unused)
{
    (void)unused;
    add_workers(1);
    prepare(1);
    set_status(0, DSDN_NODE_QUARANTINED);
    chain_at(&chain, chain.time_ms + 1);
    chain_at(&chain,
             chain.time_ms + dsdn_node_heard(state(), node_of(0)) + 7 * DAY - 1 - dsdn_clock_latest(state()));
    assert_true(order_length() == 1 && probed == 0);
    chain_at(&chain, chain.time_ms + 1);
    assert_true(order_length() == 1 && probed == 1);
}

static void an_empty_or_unreadable_record_confirms_nothing(void **unused)
{
    (void)unused;
    prepare(1);
    record();
    add_workers(2);
    include();
    run_attempt(true);
    assert_int_equal(confirm(), DSDN_E_PROOF);
    int rc = client_draw_confirm("/dev/null", state(), key, &why);
    assert_true(rc && rc != DSDN_E_NOT_FOUND);
    dsdn_workload_edit(state(), dsdn_workload_find(state(), key))->state = DSDN_WORK_FAILED;
    assert_int_equal(confirm(), DSDN_OK); /* there is no result to doubt */
}

int main(void)
{
#define TEST(chosen) cmocka_unit_test_setup_teardown(chosen, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(neither_the_header_nor_a_failed_attempt_changes_the_crew),
        TEST(nodes_that_disagreed_are_not_drawn_again),
        TEST(a_quarantine_does_not_move_the_order),
        TEST(two_workers_may_be_down_but_not_three),
        TEST(others_cannot_remove_a_worker_from_the_order),
        TEST(dead_workers_raise_no_alarm_after_a_week),
        TEST(an_operator_can_remove_its_worker_from_the_order),
        TEST(a_slashed_worker_counts_but_gives_its_operator_no_place),
        TEST(workers_added_after_the_key_was_seen_do_not_count),
        TEST(an_operator_with_many_workers_raises_no_alarm),
        TEST(the_order_is_that_of_the_log_on_a_large_ring),
        TEST(a_record_stays_as_long_as_its_workload),
        TEST(a_record_is_durable_and_private),
        TEST(new_small_and_the_submitters_own_nodes_are_not_in_the_order),
        TEST(a_worker_is_probed_after_exactly_a_week_of_silence),
        TEST(an_empty_or_unreadable_record_confirms_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
