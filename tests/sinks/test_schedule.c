/* Which node gets a workload, and for how long (docs/rules/work.md, "Workers";
 * roles/authority/dispatch.h). */
#include "tests/support/rent_util.h"

#include "roles/authority/authority.h"
#include "roles/authority/dispatch.h"
#include "roles/work/queries.h"
#include "sinks/schedule/schedule.h"
#include "statemachine/ring.h"

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, TIMES = 24, NOBODY = -2 };

static struct chain chain;
static struct dsdn_authority *authority;
static uint8_t module[32];
static uint32_t orders;

static int begin(void **unused)
{
    (void)unused;
    struct file f;
    rent_open(&chain, (struct chain_options){.parameters = {{"receipt_min", 10},
                                                            {"row_fee", 0},
                                                            {"stake_min_datacenter", 0},
                                                            {"storage_price", 0}}});
    chain.unchecked = true;
    file_make(&f, BOB, 1);
    struct dsdn_ev_object_declared e = {
        .object = f.id, .owner = key_bytes(&chain, BOB), .size = 64000, .chunk_count = 1, .rf = 1};
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_object_declared, &e));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module);
    authority = dsdn_authority_new(&(struct dsdn_authority_options){.events_max = 0});
    orders = 0;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_authority_free(authority);
    chain_close(&chain);
    return 0;
}

static struct dsdn_state *state(void)
{
    return chain_state(&chain);
}

static struct dsdn_row_node *node_row(int node)
{
    return dsdn_node_edit(state(), dsdn_node_find(state(), key_bytes(&chain, node)));
}

static const struct dsdn_row_worker *worker_row(int node)
{
    return dsdn_worker_at(state(), dsdn_worker_find(state(), key_bytes(&chain, node)));
}

static dsdn_outcome declare(int by, struct dsdn_ev_worker_declared e)
{
    return chain_event(&chain, by, dsdn_EVENT_worker_declared, &e);
}

static void declare_slots(int node, uint8_t slots)
{
    struct dsdn_ev_worker_declared e = rent_worker(&chain, node);
    e.slots = slots;
    gives(OK, declare(node, e));
}

static struct dsdn_ev_workload_submitted wasm(uint64_t steps)
{
    static const uint8_t zero[32], hash[32] = {7};
    return (struct dsdn_ev_workload_submitted){.kind = DSDN_WORK_WASM,
                                               .module = module,
                                               .input = zero,
                                               .store = zero,
                                               .program = hash,
                                               .input_hash = hash,
                                               .state_root_before = hash,
                                               .steps_max = steps,
                                               .cpu = 1,
                                               .memory_mb = 64,
                                               .deadline = chain.time_ms + HOUR_MS - 1,
                                               .max_fee = {0, 5000}};
}

static struct dsdn_ev_workload_submitted program(uint64_t ns, uint16_t cpu, uint32_t memory_mb, uint8_t gpu)
{
    struct dsdn_ev_workload_submitted e = wasm(ns);
    e.kind = gpu ? DSDN_WORK_GPU : DSDN_WORK_VM;
    e.program = e.input;
    e.cpu = cpu;
    e.memory_mb = memory_mb;
    e.gpu = gpu;
    return e;
}

/* Returns its row. */
static uint32_t submit(struct dsdn_ev_workload_submitted e)
{
    uint8_t name[32], key[32];
    made_key(++orders, name);
    e.workload = name;
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    return dsdn_workload_find(state(), key);
}

static const struct dsdn_row_workload *work(uint32_t row)
{
    return dsdn_workload_at(state(), row);
}

static int holder(uint32_t row)
{
    return work(row)->state == DSDN_WORK_ASSIGNED
               ? person_of_node(&chain, dsdn_node_find(state(), work(row)->node))
               : NOBODY;
}

/* A bit for each node that is planned for one of many such workloads, which are cancelled again. */
static unsigned takers(struct dsdn_ev_workload_submitted e)
{
    unsigned nodes = 0;
    for (int i = 0; i < TIMES; i++) {
        uint32_t row = submit(e), node = dsdn_work_planned(state(), row, chain.time_ms);
        if (node != DSDN_NO_ROW) nodes |= 1u << (person_of_node(&chain, node) - NODE_0);
        gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_cancelled,
                              &(struct dsdn_ev_workload_cancelled){work(row)->workload}));
    }
    return nodes;
}

/* What the authority has to say, in a batch of its own: all of it counts. */
static uint32_t speaks(void)
{
    static struct dsdn_error error;
    uint32_t events;
    assert_int_equal(dsdn_authority_look(authority, state(), chain.time_ms, &events, &error), 0);
    assert_int_equal(dsdn_authority_say(authority, chain.log.builder, &error), 0);
    chain_apply(&chain);
    for (uint32_t i = 0; i < events; i++) gives(OK, chain.log.prepared.outcomes[i]);
    return events;
}

static void commit(uint32_t row)
{
    const uint8_t *hash = work(row)->program;
    struct dsdn_ev_execution_committed e = {work(row)->workload, hash, hash, hash, hash, hash,
                                            .instructions = 2};
    gives(OK, chain_event(&chain, holder(row), dsdn_EVENT_execution_committed, &e));
}

static void set_status(int node, uint8_t status)
{
    struct dsdn_ev_node_status_set e = {.node_id = key_bytes(&chain, node), .status = status};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_node_status_set, &e));
}

static void a_node_speaks_for_itself(void **unused)
{
    (void)unused;
    struct dsdn_ev_worker_declared e = rent_worker(&chain, NODE_0);
    gives(DSDN_RESULT(NOT_AUTHORISED), declare(ALICE, e));
    gives(NO(NODE_UNKNOWN), declare(DAVE, rent_worker(&chain, DAVE)));
    (void)chain_node(&chain, key_bytes(&chain, DAVE), DSDN_NODE_ROLE_COORDINATOR, DSDN_NO_CLASS,
                     DSDN_NODE_ACTIVE);
    gives(NO(NODE_ROLE), declare(DAVE, rent_worker(&chain, DAVE)));
    e.slots = 0;
    gives(DSDN_RESULT(NO_EFFECT), declare(NODE_0, e));
    assert_int_equal(takers(wasm(100)), 0); /* who only stores gets nothing */
    e.slots = 1;
    gives(OK, declare(NODE_0, e));
    gives(DSDN_RESULT(NO_EFFECT), declare(NODE_0, e));
    assert_int_equal(takers(wasm(100)), 1);
    set_status(NODE_0, DSDN_NODE_QUARANTINED);
    assert_int_equal(takers(wasm(100)), 0);
    set_status(NODE_0, DSDN_NODE_ACTIVE);
    assert_int_equal(takers(wasm(100)), 1);
    declare_slots(NODE_0, 0);
    assert_int_equal(takers(wasm(100)), 0);
}

static void nobody_gets_more_than_he_takes(void **unused)
{
    (void)unused;
    gives(OK, declare(NODE_0, (struct dsdn_ev_worker_declared){key_bytes(&chain, NODE_0), 1, 0, 1, 64, 0, 0}));
    gives(OK, declare(NODE_0 + 1,
                      (struct dsdn_ev_worker_declared){key_bytes(&chain, NODE_0 + 1), 1, 1, 2, 63, 0, 0}));
    gives(OK, declare(NODE_0 + 2,
                      (struct dsdn_ev_worker_declared){key_bytes(&chain, NODE_0 + 2), 1, 1, 1, 64, 1, 0}));
    assert_int_equal(takers(wasm(100)), 1 | 4);
    assert_int_equal(takers(program(1, 1, 63, 0)), 2 | 4);
    assert_int_equal(takers(program(1, 2, 63, 0)), 2);
    assert_int_equal(takers(program(1, 2, 64, 0)), 0);
    assert_int_equal(takers(program(1, 1, 1, 1)), 4);
    assert_int_equal(takers(program(1, 1, 1, 2)), 0);
    struct dsdn_ev_workload_submitted e = wasm(100);
    e.disk_gb = 100;
    node_row(NODE_0)->capacity_gb = 99;
    assert_int_equal(takers(e), 4);
}

/* One among thousands that only store is found, and a full disk is no reason not to compute. */
static void a_few_are_found_among_many(void **unused)
{
    (void)unused;
    uint8_t id[32];
    for (uint32_t i = 0; i < 3000; i++) {
        made_key(5000 + i, id);
        dsdn_node_ring(state(), chain_node(&chain, id, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE));
        dsdn_state_settle(state());
    }
    node_row(NODE_0)->used_bytes = 100ull << 30;
    dsdn_node_ring(state(), dsdn_node_find(state(), key_bytes(&chain, NODE_0)));
    dsdn_state_settle(state());
    declare_slots(NODE_0, 16);
    for (int i = 0; i < TIMES; i++) (void)submit(wasm(100));
    assert_int_equal(speaks(), TIMES);
}

static void heavy_work_goes_to_a_data_center(void **unused)
{
    (void)unused;
    const uint64_t minute_ns = 60000000000;
    rent_workers(&chain);
    assert_int_equal(takers(wasm((1ull << 32) + 1)), 7); /* where there is one */
    node_row(NODE_0 + 1)->node_class = 1;
    assert_int_equal(takers(wasm(1ull << 32)), 7);
    assert_int_equal(takers(wasm((1ull << 32) + 1)), 2);
    assert_int_equal(takers(program(minute_ns / 2, 2, 512, 0)), 7);
    assert_int_equal(takers(program(minute_ns / 2 + 1, 2, 512, 0)), 2);
    assert_int_equal(takers(program(1ull << 63, 2, 1, 0)), 2);
    assert_int_equal(takers(program(0, 1, 1, 0)), 2);
    assert_int_equal(takers(program(1, 1, 513, 0)), 2);
    assert_int_equal(takers(program(1, 1, 1, 1)), 2);
    declare_slots(NODE_0 + 1, 1);
    uint32_t row = submit(wasm(1ull << 33));
    assert_int_equal(speaks(), 1);
    assert_int_equal(takers(wasm(1ull << 33)), 1 | 4); /* rather than wait for it */
    commit(row);
    assert_int_equal(takers(wasm(1ull << 33)), 2);
}

/* Free slots first, then four for each; the rest waits.  One batch has all of it, and nothing is refused. */
static void many_at_once_are_spread(void **unused)
{
    (void)unused;
    uint32_t rows[30];
    for (int i = 0; i < NODES; i++) declare_slots(NODE_0 + i, (uint8_t)(1 + i));
    for (int i = 0; i < 6; i++) rows[i] = submit(wasm(100));
    assert_int_equal(speaks(), 6);
    for (int i = 0; i < NODES; i++) assert_int_equal(worker_row(NODE_0 + i)->busy, 1 + i);
    for (int i = 6; i < 30; i++) rows[i] = submit(wasm(100));
    assert_int_equal(speaks(), 18);
    for (int i = 0; i < NODES; i++) assert_int_equal(worker_row(NODE_0 + i)->busy, 4 * (1 + i));
    uint32_t turns[5] = {0}; /* who has others to do first has more time */
    for (int i = 0; i < 30; i++)
        turns[holder(rows[i]) == NOBODY ? 0 : (work(rows[i])->due_ms - chain.time_ms) / 181000]++;
    for (int i = 0; i < 5; i++) assert_int_equal(turns[i], 6);
    assert_int_equal(speaks(), 0);
    commit(rows[0]);
    assert_int_equal(speaks(), 1);
}

/* After minutes, not at the end of its time; and who was silent is asked last for an hour. */
static void the_workload_of_a_dead_node_goes_to_another(void **unused)
{
    (void)unused;
    const uint64_t first_ms = 3 * MINUTE_MS + 1000 + 20000; /* the least, the module, the steps */
    rent_workers(&chain);
    uint32_t row = submit(wasm(2000000000));
    assert_int_equal(speaks(), 1);
    int dead = holder(row);
    assert_int_equal(work(row)->due_ms, chain.time_ms + first_ms);
    chain_at(&chain, work(row)->due_ms);
    uint64_t since_ms = chain.time_ms;
    assert_int_equal(worker_row(dead)->busy, 0);
    assert_int_equal(speaks(), 1);
    assert_int_equal(work(row)->due_ms, chain.time_ms + 2 * first_ms);
    int honest = holder(row);
    gives(OK, chain_event(&chain, honest, dsdn_EVENT_workload_failed,
                          &(struct dsdn_ev_workload_failed){work(row)->workload, 1}));
    assert_int_equal(speaks(), 1);
    assert_int_equal(work(row)->due_ms, work(row)->deadline);
    assert_true(holder(row) != dead && holder(row) != honest);
    commit(row);
    chain_at(&chain, since_ms + HOUR_MS - 1);
    assert_int_equal(takers(wasm(100)), 7 & ~(1u << (dead - NODE_0)));
    chain_at(&chain, since_ms + HOUR_MS);
    assert_int_equal(takers(wasm(100)), 7);
}

/* Is the only node behind others after it was silent about a workload for which it had so long? */
static bool silence_counts(uint64_t ms)
{
    struct dsdn_ev_workload_submitted e = wasm(100);
    e.deadline = chain.time_ms + ms;
    uint32_t row = submit(e);
    assert_int_equal(speaks(), 1);
    chain_at(&chain, work(row)->due_ms);
    return worker_row(NODE_0)->behind_ms != 0;
}

static void only_who_could_speak_was_silent(void **unused)
{
    (void)unused;
    declare_slots(NODE_0, 1);
    assert_false(silence_counts(2 * MINUTE_MS - 1));
    chain_set(&chain, "liveness_timeout_ms", 8 * MINUTE_MS);
    assert_false(silence_counts(2 * MINUTE_MS)); /* so was the log */
    chain_set(&chain, "liveness_timeout_ms", 9 * MINUTE_MS);
    assert_true(silence_counts(2 * MINUTE_MS));
    uint32_t row = submit(wasm(100)); /* where there is no other it gets one all the same */
    assert_int_equal(speaks(), 1);
    commit(row); /* a friend could have given it one */
    assert_true(worker_row(NODE_0)->behind_ms > chain.time_ms);
}

/* A class is a matter of stake: a data center that does not do its work gets none before others. */
static void a_silent_data_center_loses_its_rank(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    node_row(NODE_0)->node_class = 1;
    uint32_t row = submit(wasm(1ull << 33));
    assert_int_equal(speaks(), 1);
    assert_int_equal(holder(row), NODE_0);
    chain_at(&chain, work(row)->due_ms);
    assert_int_equal(takers(wasm(1ull << 33)), 2 | 4);
}

static void nobody_waits_for_a_node_that_is_out(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    uint32_t row = submit(wasm(100));
    assert_int_equal(speaks(), 1);
    int first = holder(row);
    set_status(first, DSDN_NODE_QUARANTINED);
    assert_int_equal(speaks(), 1);
    assert_int_equal(speaks(), 1);
    assert_true(holder(row) != NOBODY && holder(row) != first);
}

static void who_was_silent_is_the_last_further_node(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    uint32_t nodes[2];
    rent_workers(&chain);
    for (int i = 0; i < NODES; i++) memcpy(node_row(NODE_0 + i)->operator, key_bytes(&chain, operators[i]), 32);
    uint32_t row = submit(wasm(100));
    assert_int_equal(speaks(), 1);
    int dead = holder(row);
    chain_at(&chain, work(row)->due_ms);
    assert_int_equal(speaks(), 1);
    for (int i = 0; i < TIMES; i++) {
        struct dsdn_ev_workload_submitted e = wasm(100);
        e.replicas = (uint8_t)(2 + i % 2);
        row = submit(e);
        assert_int_equal(speaks(), 1);
        assert_int_equal(dsdn_work_further(state(), row, chain.time_ms, nodes), e.replicas - 1);
        assert_int_not_equal(person_of_node(&chain, nodes[0]), dead);
    }
}

/* They are not told: one that computes stays one, though the hour of who was silent ends meanwhile. */
static void further_nodes_stay_the_same(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    uint32_t nodes[2];
    rent_workers(&chain);
    for (int i = 0; i < NODES; i++)
        memcpy(node_row(NODE_0 + i)->operator, key_bytes(&chain, operators[i]), 32);
    const uint64_t end_ms = chain.time_ms + MINUTE_MS;
    dsdn_worker_edit(state(), dsdn_worker_find(state(), key_bytes(&chain, NODE_0)))->behind_ms = end_ms;
    for (int i = 0; i < TIMES; i++) {
        struct dsdn_ev_workload_submitted e = wasm(100);
        e.replicas = 2;
        uint32_t row = submit(e);
        assert_int_equal(speaks(), 1);
        assert_int_equal(dsdn_work_further(state(), row, end_ms, nodes), 1);
        assert_int_not_equal(person_of_node(&chain, nodes[0]), NODE_0);
    }
}

static void further_nodes_take_time(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    struct dsdn_ev_workload_submitted e = program(7000000000, 1, 64, 0);
    e.replicas = 2;
    uint32_t row = submit(e), endless = submit(program(0, 1, 64, 0));
    assert_int_equal(speaks(), 2);
    assert_int_equal(work(row)->due_ms, chain.time_ms + 2 * (uint64_t)(3 * MINUTE_MS + 1000 + 7000));
    assert_int_equal(work(endless)->due_ms, work(endless)->deadline);
}

static void each_part_takes_time_to_fetch(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    for (uint64_t parts = 2; parts <= 3; parts++) {
        struct dsdn_ev_workload_submitted e = wasm(100);
        e.store = module;
        if (parts == 3) e.input = module;
        uint32_t row = submit(e);
        assert_int_equal(speaks(), 1);
        assert_int_equal(work(row)->due_ms, chain.time_ms + 3 * (uint64_t)MINUTE_MS + 1000 * parts);
    }
}

/* Workloads that nobody takes cost their submitter little: a look tries some of them, and the next goes on.
 */
static void what_nobody_takes_holds_up_nothing(void **unused)
{
    (void)unused;
    gives(OK, declare(NODE_0, (struct dsdn_ev_worker_declared){key_bytes(&chain, NODE_0), 1, 0, 1, 64, 0, 0}));
    for (int i = 0; i < 600; i++) (void)submit(program(1, 1, 1, 0));
    uint32_t row = submit(wasm(100));
    assert_int_equal(speaks(), 0);
    assert_int_equal(speaks(), 0);
    assert_int_equal(speaks(), 1);
    commit(row);
    chain_at(&chain, chain.time_ms + 10 * (uint64_t)MINUTE_MS); /* they are old now, and before no new one */
    (void)submit(wasm(100));
    assert_int_equal(speaks(), 1);
}

static void what_finds_no_node_in_time_ends(void **unused)
{
    (void)unused;
    uint32_t row = submit(wasm(100));
    chain_at(&chain, work(row)->deadline - 1);
    assert_int_equal(speaks(), 0);
    chain_at(&chain, work(row)->deadline);
    assert_int_equal(speaks(), 1);
    assert_int_equal(work(row)->state, DSDN_WORK_FAILED);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
}

static void the_key_is_of_submitter_and_name(void **unused)
{
    (void)unused;
    uint8_t both[64], expected[32], key[32];
    made_key(1, both), made_key(2, both + 32);
    dsdn_tagged("dsdn/workload/2", both, sizeof both, expected);
    dsdn_work_key(both, both + 32, key);
    assert_memory_equal(key, expected, 32);
    uint32_t row = submit(wasm(100));
    struct dsdn_walk walk;
    dsdn_work_of_submitter(&walk, state(), key_bytes(&chain, CAROL));
    assert_int_equal(dsdn_walk_next(&walk), row);
    assert_int_equal(dsdn_walk_next(&walk), DSDN_NO_ROW);
}

static void set_apart(void)
{
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    for (int i = 0; i < NODES; i++)
        memcpy(node_row(NODE_0 + i)->operator, key_bytes(&chain, operators[i]), 32);
}

/* The first node on the ring of workers, from the place that the page names, that is not `but`. */
static uint32_t first_from(uint32_t row, uint8_t number, const uint8_t but[32])
{
    uint8_t message[33], place[32];
    struct dsdn_ring_walk walk;
    const uint8_t *id;
    memcpy(message, work(row)->workload, 32);
    message[32] = number;
    dsdn_tagged("dsdn/schedule/2", message, sizeof message, place);
    dsdn_ring_begin(&walk, &state()->tables[dsdn_TABLE_worker], dsdn_load64_be(place));
    do id = dsdn_worker_at(state(), dsdn_ring_next(&walk))->node;
    while (dsdn_equal32(id, but));
    return dsdn_node_find(state(), id);
}

/* Of equal nodes the first on the ring, also where all are behind or too small; each try has its own places. */
/* `self` is the key of the one node that reports 8 free cores, or NULL. */
static void eight_cores(void *self, const uint8_t node[32], double values[DSDN_STAT_CNT])
{
    if (self && dsdn_equal32(self, node)) values[DSDN_STAT_CPU] = 8;
}

/* POST /schedule agrees with the protocol until nodes report, and never exceeds what a node declared. */
static void advice_follows_declarations_and_reports(void **unused)
{
    uint8_t reporter[32];
    (void)unused;
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        struct dsdn_ev_worker_declared e = rent_worker(&chain, node);
        e.cpu = 16;
        e.memory_mb = 4096;
        gives(OK, declare(node, e));
    }
    struct dsdn_schedule request = {
        .state = state(), .time_ms = chain.time_ms, .cpu = 8, .memory_gb = 4, .stats = eight_cores};
    struct dsdn_scheduled first = dsdn_schedule_choose(&request);
    assert_true(first.node != DSDN_NO_ROW && first.node == first.planned && first.checked);
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        request.self = memcpy(reporter, key_bytes(&chain, node), 32);
        uint32_t row = dsdn_node_find(state(), reporter);
        request.cpu = 8;
        assert_int_equal(dsdn_schedule_choose(&request).node, row);
        request.cpu = 9;
        uint32_t other = dsdn_schedule_choose(&request).node;
        assert_true(other != row && other != DSDN_NO_ROW);
    }
    request.cpu = 65537;
    request.self = NULL;
    assert_int_equal(dsdn_schedule_choose(&request).node, DSDN_NO_ROW);
    request.cpu = 8;
    for (uint64_t over = 0; over < 2; over++) {
        request.disk_gb = node_row(NODE_0)->capacity_gb + over;
        assert_int_equal(dsdn_schedule_choose(&request).node == DSDN_NO_ROW, over);
    }
    request.disk_gb = 0;
    request.memory_gb = 1 << 22;
    assert_int_equal(dsdn_schedule_choose(&request).node, DSDN_NO_ROW);
    request.memory_gb = 5;
    assert_int_equal(dsdn_schedule_choose(&request).node, DSDN_NO_ROW);
}

static void the_ring_decides(void **unused)
{
    (void)unused;
    uint32_t nodes[2];
    rent_workers(&chain);
    set_apart();
    for (int i = 0; i < 2 * TIMES; i++) {
        struct dsdn_ev_workload_submitted e = wasm(i % 2 ? 1ull << 33 : 100);
        e.replicas = 2;
        uint32_t row = submit(e);
        struct dsdn_row_workload *w = dsdn_workload_edit(state(), row);
        w->tries = (uint8_t)(i % 3);
        for (uint32_t k = 0; k < NODES && i == TIMES; k++)
            dsdn_worker_edit(state(), k)->behind_ms = UINT64_MAX;
        assert_int_equal(dsdn_work_planned(state(), row, chain.time_ms), first_from(row, w->tries, w->node));
        assert_int_equal(speaks(), 1);
        assert_int_equal(dsdn_work_further(state(), row, chain.time_ms, nodes), 1);
        assert_int_equal(nodes[0], first_from(row, (uint8_t)(128 + work(row)->tries), work(row)->node));
        gives(OK, chain_event(&chain, holder(row), dsdn_EVENT_workload_failed,
                              &(struct dsdn_ev_workload_failed){work(row)->workload, 1}));
        if (work(row)->state == DSDN_WORK_QUEUED)
            gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_cancelled,
                                  &(struct dsdn_ev_workload_cancelled){work(row)->workload}));
    }
}

/* Neither as the first node nor as a further one. */
static void who_does_not_suit_gets_nothing(void **unused)
{
    (void)unused;
    enum { SUITS, TLS, BINDING, SUBMITTER, SECOND, THIRD, SMALL, OFF, CASES };
    uint8_t sibling[32];
    uint32_t nodes[2];
    struct dsdn_ev_workload_submitted e = wasm(100);
    e.replicas = 3;
    declare_slots(NODE_0, 1);
    made_key(5000, sibling);
    (void)chain_node(&chain, sibling, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    const uint32_t row = submit(e), node = dsdn_node_find(state(), key_bytes(&chain, NODE_0));
    for (int which = SUITS; which < CASES; which++) {
        struct dsdn_row_workload *w = dsdn_workload_edit(state(), row);
        node_row(NODE_0)->tls_not_after = chain.time_ms + (which != TLS);
        node_row(NODE_0)->binding_expiry = chain.time_ms + (which != BINDING);
        memcpy(node_row(NODE_0)->operator, key_bytes(&chain, which == SUBMITTER ? CAROL : ALICE), 32);
        memset(w->second, 0, 32), memset(w->third, 0, 32);
        if (which == SECOND || which == THIRD) memcpy(which == SECOND ? w->second : w->third, sibling, 32);
        if (which == SMALL) dsdn_worker_edit(state(), 0)->memory_mb = 63;
        if (which == OFF) {
            declare_slots(NODE_0, 0);
            node_row(NODE_0)->tls_not_after = UINT64_MAX;
        }
        assert_int_equal(dsdn_work_planned(state(), row, chain.time_ms), which == SUITS ? node : DSDN_NO_ROW);
        assert_int_equal(dsdn_work_could_further(state(), row, node, chain.time_ms), which == SUITS);
        assert_int_equal(dsdn_work_further(state(), row, chain.time_ms, nodes), which == SUITS);
    }
}

/* Two results of one operator are one. */
static void further_nodes_have_operators_of_their_own(void **unused)
{
    (void)unused;
    uint32_t nodes[2];
    struct dsdn_ev_workload_submitted e = wasm(100);
    e.replicas = 3;
    rent_workers(&chain);
    uint32_t row = submit(e);
    assert_int_equal(speaks(), 1);
    assert_int_equal(dsdn_work_further(state(), row, chain.time_ms, nodes), 0);
    memcpy(node_row(holder(row))->operator, key_bytes(&chain, BOB), 32);
    assert_int_equal(dsdn_work_further(state(), row, chain.time_ms, nodes), 1);
    set_apart();
    assert_int_equal(dsdn_work_further(state(), row, chain.time_ms, nodes), 2);
    for (uint64_t behind = 0; behind <= 1; behind++) { /* above the time of the assignment, not at it */
        uint32_t now[2];
        dsdn_worker_edit(state(), dsdn_worker_find(state(), dsdn_node_at(state(), nodes[0])->id))->behind_ms =
            work(row)->assigned_ms + behind;
        assert_int_equal(dsdn_work_further(state(), row, chain.time_ms, now), 2);
        assert_int_equal(now[behind], nodes[0]);
    }
}

/* The row that a look at time_ms gives out first, or DSDN_NO_ROW. */
static uint32_t first_given(uint64_t time_ms)
{
    static struct dsdn_error error;
    struct dsdn_dispatch d = {.cap = 0};
    struct dsdn_ev_workload_assigned e;
    assert_int_equal(dsdn_dispatch_begin(&d, state(), &error), 0);
    bool there = dsdn_dispatch_next(&d, state(), time_ms, UINT64_MAX, &e);
    free(d.given);
    return there ? dsdn_workload_find(state(), e.workload) : DSDN_NO_ROW;
}

/* Ten minutes since it was submitted, or since its last try began. */
static void who_waited_long_is_served_first(void **unused)
{
    (void)unused;
    const uint64_t start_ms = chain.time_ms, old_ms = 10 * MINUTE_MS;
    rent_workers(&chain);
    uint32_t tried = submit(wasm(100));
    chain_at(&chain, start_ms + 2000);
    assert_int_equal(speaks(), 1);
    gives(OK, chain_event(&chain, holder(tried), dsdn_EVENT_workload_failed,
                          &(struct dsdn_ev_workload_failed){work(tried)->workload, 1}));
    uint32_t fresh = submit(wasm(100));
    dsdn_workload_edit(state(), fresh)->end_ms -= 1000; /* as if it had come before that try */
    assert_int_equal(first_given(start_ms + 1000 + old_ms - 1), tried); /* both are new: by rows */
    assert_int_equal(first_given(start_ms + 1000 + old_ms), fresh);
    assert_int_equal(first_given(start_ms + 2000 + old_ms - 1), fresh);
    assert_int_equal(first_given(start_ms + 2000 + old_ms), tried);
}

/* The authority says nothing that the log would refuse. */
static void what_is_over_is_neither_given_nor_taken_back(void **unused)
{
    (void)unused;
    struct dsdn_ev_workload_failed e;
    declare_slots(NODE_0, 1);
    uint32_t row = submit(wasm(100)), at = 0;
    assert_int_equal(first_given(work(row)->deadline - 1), row);
    assert_int_equal(first_given(work(row)->deadline), DSDN_NO_ROW);
    node_row(NODE_0)->tls_not_after = chain.time_ms + 1;
    assert_int_equal(first_given(chain.time_ms), row);
    assert_int_equal(first_given(chain.time_ms + 1), DSDN_NO_ROW);
    assert_int_equal(speaks(), 1);
    set_status(NODE_0, DSDN_NODE_QUARANTINED);
    assert_true(dsdn_dispatch_orphan(state(), work(row)->due_ms - 1, &at, &e));
    chain_at(&chain, work(row)->due_ms);
    at = 0;
    assert_false(dsdn_dispatch_orphan(state(), chain.time_ms, &at, &e)); /* its deadline has done that */

    /* A row that ends while it is queued. */
    chain_at(&chain, work(row)->end_ms);
    assert_false(dsdn_table_live(&state()->tables[dsdn_TABLE_workload], row));
    at = 0;
    assert_false(dsdn_dispatch_orphan(state(), chain.time_ms, &at, &e));
}

/* One replica is the first node. */
static void one_node_has_no_more_time(void **unused)
{
    (void)unused;
    rent_workers(&chain);
    struct dsdn_ev_workload_submitted e = wasm(100);
    e.replicas = 1;
    uint32_t row = submit(e);
    assert_int_equal(speaks(), 1);
    assert_int_equal(work(row)->due_ms, chain.time_ms + 3 * MINUTE_MS + 1000);
}

/* 1,024 places are looked at, and no more: anybody can have everybody walk. */
static void a_walk_on_the_ring_has_an_end(void **unused)
{
    (void)unused;
    enum { PLACES = 1024 };
    struct dsdn_table *workers = &state()->tables[dsdn_TABLE_worker];
    struct dsdn_ev_workload_submitted e = wasm(100);
    uint8_t message[33], place[32], key[32];
    uint32_t nodes[2];
    e.replicas = 2;
    declare_slots(NODE_0, 1);
    const uint32_t row = submit(e), only = dsdn_worker_find(state(), key_bytes(&chain, NODE_0));
    for (uint32_t i = 0; i < 2 * PLACES; i++) { /* they have no memory for it */
        made_key(5000 + i, key);
        assert_int_equal(dsdn_table_reserve(workers, 1, NULL), 0);
        struct dsdn_row_worker *w = dsdn_worker_edit_indexed(state(), dsdn_worker_insert(state(), key));
        w->on_ring = w->slots = 1;
        dsdn_state_settle(state());
    }
    struct dsdn_row_workload *w = dsdn_workload_edit(state(), row);
    memcpy(key, w->workload, 32);
    for (uint32_t further = 0; further <= 1; further++)
        for (uint32_t met = 0, number = 0; met != 3; number++) { /* until it was the last, and the next */
            struct dsdn_ring_walk walk;
            uint32_t before = 0;
            made_key(number, message);
            message[32] = further ? 128 : 0;
            dsdn_tagged("dsdn/schedule/2", message, sizeof message, place);
            dsdn_ring_begin(&walk, workers, dsdn_load64_be(place));
            while (before <= PLACES && dsdn_ring_next(&walk) != only) before++;
            if (before != PLACES - 1 && before != PLACES) continue;
            met |= before == PLACES ? 2 : 1;
            memcpy(w->workload, message, 32);
            assert_int_equal(further ? dsdn_work_further(state(), row, chain.time_ms, nodes)
                                     : dsdn_work_planned(state(), row, chain.time_ms) != DSDN_NO_ROW,
                             before < PLACES);
        }
    memcpy(w->workload, key, 32);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_node_speaks_for_itself),
        TEST(nobody_gets_more_than_he_takes),
        TEST(a_few_are_found_among_many),
        TEST(heavy_work_goes_to_a_data_center),
        TEST(many_at_once_are_spread),
        TEST(the_workload_of_a_dead_node_goes_to_another),
        TEST(only_who_could_speak_was_silent),
        TEST(a_silent_data_center_loses_its_rank),
        TEST(nobody_waits_for_a_node_that_is_out),
        TEST(who_was_silent_is_the_last_further_node),
        TEST(further_nodes_stay_the_same),
        TEST(further_nodes_take_time),
        TEST(each_part_takes_time_to_fetch),
        TEST(what_nobody_takes_holds_up_nothing),
        TEST(what_finds_no_node_in_time_ends),
        TEST(the_key_is_of_submitter_and_name),
        TEST(the_ring_decides),
        TEST(advice_follows_declarations_and_reports),
        TEST(who_does_not_suit_gets_nothing),
        TEST(further_nodes_have_operators_of_their_own),
        TEST(who_waited_long_is_served_first),
        TEST(what_is_over_is_neither_given_nor_taken_back),
        TEST(one_node_has_no_more_time),
        TEST(a_walk_on_the_ring_has_an_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
