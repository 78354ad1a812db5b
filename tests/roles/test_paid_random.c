/* Paid work under random events: after every event and every deadline the supply is what its rows sum up to, leases have used
 * what their holdings earned, and nothing is negative; and how often somebody looks changes no sum.
 *
 * DSDN_PAID_EVENTS   how many events (20,000)
 * DSDN_PAID_SEED     of them (1) */
#include "tests/support/rent_util.h"

#include "roles/receipts/rewards.h"
#include "roles/work/queries.h"

#include <stdlib.h>

enum { FILES = 24, IN_BATCH = 24 };

static struct run {
    struct chain chain;
    uint64_t random, events, ok[DSDN_EVENTS_MAX], fired, issued;
    struct file files[FILES];
    uint32_t made;
} run;

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text && *text ? strtoull(text, NULL, 10) : otherwise;
}

static uint32_t draw(uint32_t below)
{
    return (uint32_t)(test_random(&run.random) >> 32) % below;
}

static struct dsdn_state *state(void)
{
    return chain_state(&run.chain);
}

static void see(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    (void)self;
    assert_true(dsdn_supply_sound(s));
    assert_int_equal(dsdn_supply_at(s, 0)->issued, run.issued);
    rent_sound((struct dsdn_state *)s);
    run.fired += step->kind == DSDN_STEP_DEADLINE;
}

static int user(void) { return BOB + (int)draw(3); }
static int node(void) { return NODE_0 + (int)draw(NODES); }
static const uint8_t *key(int person) { return key_bytes(&run.chain, person); }

static uint64_t some_units(void)
{
    return draw(4) ? draw(300) : (uint64_t)draw(UINT32_MAX) * 50;
}

static void add(int person, uint32_t event, const void *e)
{
    chain_add(&run.chain, person, event, e);
}

/* ---- files come, are lost, and go ---- */

static void tell_file(void)
{
    struct dsdn_state *s = state();
    struct file *f = &run.files[draw(FILES)];
    uint32_t row = dsdn_zero32(f->key) ? DSDN_NO_ROW : dsdn_chunk_find(s, f->key);
    int by = node();
    if (row == DSDN_NO_ROW) {
        uint8_t content[32], own[32];
        file_make(f, user(), ++run.made);
        dsdn_sha256(f->block, FILE_SIZE, content);
        struct dsdn_ev_object_declared object = {
            .object = f->id, .owner = key(f->owner), .size = FILE_SIZE, .chunk_count = 1, .rf = (uint8_t)(1 + draw(3))};
        struct dsdn_ev_chunk_declared chunk = {
            .chunk = content, .object = f->id, .size = FILE_SIZE, .leaf_size = 1024, .leaf_root = f->hash};
        dsdn_object_key(key(f->owner), f->id, own);
        dsdn_chunk_key(own, 0, &chunk, f->key);
        add(f->owner, dsdn_EVENT_object_declared, &object);
        add(f->owner, dsdn_EVENT_chunk_declared, &chunk);
        return;
    }
    struct dsdn_placement plan;
    struct dsdn_ev_replica_added proof = {.chunk = f->key,
                                          .node = key(by),
                                          .leaf_root = f->hash,
                                          .proof_path = {f->hash, 1, 32},
                                          .block = {f->block, FILE_SIZE}};
    struct dsdn_ev_replica_missing_reported missing = {f->key, key(by), 0};
    struct dsdn_ev_replica_removed removed = {f->key, key(by), (uint8_t)draw(3)};
    struct dsdn_ev_delete_requested gone = {f->key, 1, 0};
    switch (draw(12)) {
    case 0: add(draw(2) ? by : draw(2) ? AUTHORITY : f->owner, dsdn_EVENT_replica_missing_reported, &missing); return;
    case 1:
    case 2: add(draw(2) ? by : f->owner, dsdn_EVENT_replica_removed, &removed); return;
    case 3: add(f->owner, dsdn_EVENT_delete_requested, &gone); return;
    case 4:
    case 5:
    case 6:
        if (dsdn_placement_plan(s, run.chain.time_ms, row, dsdn_placement_want(s, row), &plan)) {
            struct dsdn_ev_replica_assigned e = {
                f->key, dsdn_node_at(s, plan.node[0])->id, {(const uint8_t *)"zone", 4}, run.chain.time_ms + 1 + draw(9000)};
            add(AUTHORITY, dsdn_EVENT_replica_assigned, &e);
            proof.node = e.node;
            if (draw(4)) add(person_of_node(&run.chain, plan.node[0]), dsdn_EVENT_replica_added, &proof);
        }
        return;
    default: add(by, dsdn_EVENT_replica_added, &proof);
    }
}

/* ---- money ---- */

static void tell_money(void)
{
    struct dsdn_ev_rent_paid paid = {key(user()), {0, some_units()}};
    struct dsdn_ev_rent_withdrawn withdrawn = {{0, some_units()}};
    struct dsdn_ev_rent_collected collected = {key(user())};
    struct dsdn_ev_transfer transfer = {.to = key(user()), .amount = {0, some_units()}, .max_fee = {0, 100}};
    switch (draw(8)) {
    case 0:
    case 1: add(user(), dsdn_EVENT_rent_paid, &paid); return;
    case 2: add(user(), dsdn_EVENT_rent_withdrawn, &withdrawn); return;
    case 3: add(user(), dsdn_EVENT_transfer, &transfer); return;
    default: add(node(), dsdn_EVENT_rent_collected, &collected);
    }
}

static uint32_t any_row(uint32_t table)
{
    const struct dsdn_table *t = &state()->tables[table];
    for (int i = 0; i < 8 && t->row_end; i++) {
        uint32_t row = draw(t->row_end);
        if (dsdn_table_live(t, row)) return row;
    }
    return DSDN_NO_ROW;
}

static const struct file *file_of(const uint8_t chunk[32])
{
    for (int i = 0; i < FILES; i++)
        if (dsdn_equal32(run.files[i].key, chunk)) return &run.files[i];
    return NULL;
}

static void tell_receipt(void)
{
    struct dsdn_state *s = state();
    uint32_t row = any_row(dsdn_TABLE_receipt);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
    if (r->state == DSDN_RECEIPT_OPEN && draw(4)) {
        struct signing g;
        struct dsdn_sign_key authority = key_of(200);
        signing_make(&g, &run.chain, row);
        signing_sign(&g, &run.chain, &authority);
        add(AUTHORITY, dsdn_EVENT_receipt_signed, &g.e);
        return;
    }
    struct dsdn_ev_claim_submitted e = {.receipt = r->receipt};
    const struct file *f = dsdn_zero32(r->chunk) ? NULL : file_of(r->chunk);
    if (f) {
        e.proof_path = (struct dsdn_list){f->hash, 1, 32};
        e.block = (struct dsdn_view){f->block, FILE_SIZE};
    }
    add(draw(2) ? ALICE : node(), dsdn_EVENT_claim_submitted, &e);
}

/* ---- workloads ---- */

static void tell_work(void)
{
    static const uint8_t zero[32], hash[32] = {7};
    struct dsdn_state *s = state();
    uint32_t row = any_row(dsdn_TABLE_workload), object = any_row(dsdn_TABLE_object);
    uint64_t now = run.chain.time_ms;
    uint8_t name[32] = {(uint8_t)draw(40)};
    if (!draw(16)) {
        int by = node();
        struct dsdn_ev_worker_declared e = rent_worker(&run.chain, by);
        e.slots = (uint8_t)draw(8);
        add(by, dsdn_EVENT_worker_declared, &e);
        return;
    }
    if (object != DSDN_NO_ROW && (row == DSDN_NO_ROW || !draw(3))) {
        struct dsdn_ev_workload_submitted e = {.workload = name, .kind = 2, .module = dsdn_object_at(s, object)->object, .input = zero,
                                               .store = zero, .program = zero, .input_hash = hash, .state_root_before = hash,
                                               .cpu = 2, .memory_mb = 1024, .deadline = now + 1 + draw(40000), .max_fee = {0, some_units()}};
        add(user(), dsdn_EVENT_workload_submitted, &e);
        return;
    }
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    int by = w->state == DSDN_WORK_QUEUED ? AUTHORITY : node();
    for (int i = 0; i < NODES && w->state; i++)
        if (dsdn_equal32(key(NODE_0 + i), w->node)) by = NODE_0 + i;
    struct dsdn_ev_workload_failed failed = {w->workload, 1};
    struct dsdn_ev_workload_cancelled cancelled = {w->workload};
    struct dsdn_ev_execution_committed done = {.workload = w->workload, .input_hash = hash, .output_hash = hash,
                                               .state_root_before = hash, .state_root_after = hash, .trace_root = zero,
                                               .output_bytes = 1 << 24};
    struct dsdn_ev_usage_proof_submitted used = {.workload = w->workload, .period_start = w->assigned_ms, .period_end = w->done_ms,
                                                 .cycles = draw(1000000), .network_out = (uint64_t)draw(1100) << 14};
    uint32_t planned = dsdn_work_planned(s, row, now);
    switch (w->state) {
    case DSDN_WORK_QUEUED:
        if (draw(6) && planned != DSDN_NO_ROW) {
            struct dsdn_ev_workload_assigned e = {w->workload, dsdn_node_at(s, planned)->id, now + 1 + draw(9000)};
            add(by, dsdn_EVENT_workload_assigned, &e);
        } else
            add(user(), dsdn_EVENT_workload_cancelled, &cancelled);
        return;
    case DSDN_WORK_ASSIGNED:
        if (draw(3)) add(by, dsdn_EVENT_execution_committed, &done);
        else add(by, dsdn_EVENT_workload_failed, &failed);
        return;
    default: add(by, dsdn_EVENT_usage_proof_submitted, &used);
    }
}

static void run_open(uint64_t seed)
{
    struct dsdn_sign_key validator = key_of(61);
    struct dsdn_rec_validator_entry entry = {validator.public_key, {0, 50000 * TOKEN}, {NULL, 0}};
    run = (struct run){.random = seed};
    rent_open(&run.chain, (struct chain_options){.parameters = {{"challenge_ms", 3000},
                                                                {"claim_ms", 60000},
                                                                {"proof_rest_ms", 0},
                                                                {"receipt_min", 3},
                                                                {"rent_grace_ms", 2000},
                                                                {"rent_look_ms", 7000},
                                                                {"row_fee", 1},
                                                                {"validator_epoch_ms", 11000}},
                                                 .validator_cnt = 1,
                                                 .validators = &entry});
    chain_set(&run.chain, "storage_price", PRICE);
    chain_set(&run.chain, "answer_ms", 4000);
    run.issued = chain_supply(&run.chain)->issued;
}

static void run_batch(void)
{
    static void (*const tell[])(void) = {tell_file, tell_file, tell_file, tell_money, tell_receipt, tell_receipt, tell_work};
    if (!draw(500)) chain_set(&run.chain, "storage_price", (int64_t)(draw(4) * (PRICE / 3)));
    for (int i = 0; i < IN_BATCH; i++) tell[draw(sizeof tell / sizeof *tell)]();
    run.chain.time_ms += draw(3) ? draw(300) : draw(4000);
    chain_apply(&run.chain);
    for (uint32_t i = 0; i < run.chain.log.prepared.op_cnt; i++)
        run.ok[run.chain.log.prepared.ops[i].event] += run.chain.log.prepared.outcomes[i] == OK;
    run.events += run.chain.log.prepared.op_cnt;
}

static void the_books_are_always_right(void **unused)
{
    (void)unused;
    uint64_t events = setting("DSDN_PAID_EVENTS", 20000);
    run_open(setting("DSDN_PAID_SEED", 1));
    dsdn_engine_observe(run.chain.log.engine, see, &run);
    while (run.events < events) run_batch();
    for (uint32_t i = 0; i < dsdn_event_table.event_cnt; i++) {
        uint16_t type = dsdn_event_table.events[i].type;
        bool elsewhere = type == 0x0606 || type == 0x060A || type >> 8 == 7; /* the last ones: test_game.c */
        elsewhere |= dsdn_event_table.events[i].since > dsdn_head(state())->version;
        if (dsdn_catalogue.level(type) == 2 && !elsewhere && !run.ok[i])
            fail_msg("%s was never applied", dsdn_event_table.events[i].name);
    }
    assert_true(run.fired > events / 50);
    chain_close(&run.chain);
}

/* Overwrites numbers and keys of a row that are in no index and in no event of the test, as a checkpoint that nobody verified may have them. */
static void spoil_row(struct dsdn_table *t, uint32_t row)
{
    uint8_t *bytes = dsdn_table_edit(t, row, t->desc->row_size);
    for (const struct dsdn_column *c = t->desc->columns(); c->name; c++) {
        uint64_t number = draw(2) ? draw(4) - 2ull : test_random(&run.random) >> draw(64);
        bool kept = strcmp(c->name, "kind") == 0 || strcmp(c->name, "end_ms") == 0 || strcmp(c->name, "state") == 0 || strcmp(c->name, "node") == 0 ||
                       strcmp(c->name, "submitter") == 0;
        if (c->key || kept || draw(3)) continue;
        switch (c->kind) {
        case DSDN_COLUMN_u8: bytes[c->offset] = (uint8_t)number; break;
        case DSDN_COLUMN_u32: memcpy(bytes + c->offset, &number, 4); break;
        case DSDN_COLUMN_u64:
        case DSDN_COLUMN_time: memcpy(bytes + c->offset, &number, 8); break;
        case DSDN_COLUMN_hash:
        case DSDN_COLUMN_addr: memcpy(bytes + c->offset, key(user()), 32); break;
        default: break;
        }
    }
}

/* Nothing breaks (the sanitizers look on), nothing spins, and queries answer. */
static void spoiled_rows_do_no_harm(void **unused)
{
    (void)unused;
    static const uint32_t tables[] = {dsdn_TABLE_lease,   dsdn_TABLE_holding,  dsdn_TABLE_receipt,
                                      dsdn_TABLE_earning, dsdn_TABLE_workload, dsdn_TABLE_execution};
    for (uint64_t seed = 1; seed <= 6; seed++) {
        run_open(seed);
        dsdn_engine_observe(run.chain.log.engine, NULL, NULL);
        for (int i = 0; i < 120; i++) {
            struct dsdn_lease_now lease;
            run_batch();
            for (uint32_t k = 0; i % 4 == 3 && k < sizeof tables / sizeof *tables; k++) {
                struct dsdn_table *t = &state()->tables[tables[k]];
                for (uint32_t row = 0; row < t->row_end; row++)
                    if (dsdn_table_live(t, row) && !draw(4)) spoil_row(t, row);
            }
            dsdn_rewards_sum(state(), key(node()), run.chain.time_ms);
            dsdn_rent_lease(state(), key(user()), run.chain.time_ms, &lease);
        }
        chain_close(&run.chain);
    }
}

/* The same lease, looked at each second and once at the end. */
static void looking_changes_nothing(void **unused)
{
    (void)unused;
    struct dsdn_sys_row_head head = {.version = DSDN_PROTOCOL(2, 0, 0)};
    struct dsdn_state s = {.tables[dsdn_sys_TABLE_head].rows = (uint8_t *)&head};
    uint64_t random = 5;
    for (int i = 0; i < 1000; i++) {
        struct dsdn_row_lease often = {.bytes = test_random(&random) >> (20 + test_random(&random) % 40)}, once;
        struct dsdn_row_holding a = {.bytes = often.bytes}, b = a;
        s.parameters[DSDN_PARAMETER_storage_price] = (int64_t)(test_random(&random) % 10000000001ull);
        dsdn_lease_settle(&s, &often, 0);
        once = often;
        uint64_t now = 0;
        for (int k = 0; k < 50; k++) {
            now += test_random(&random) % 100000;
            dsdn_lease_settle(&s, &often, now);
            dsdn_holding_settle(&a, &often);
        }
        dsdn_lease_settle(&s, &once, now);
        dsdn_holding_settle(&b, &once);
        assert_true(dsdn_rent_used(&often) == dsdn_rent_used(&once) && dsdn_rent_used(&a) == dsdn_rent_used(&b));
        assert_true(dsdn_rent_used(&a) == dsdn_rent_used(&often));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_books_are_always_right),
        cmocka_unit_test(spoiled_rows_do_no_harm),
        cmocka_unit_test(looking_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
