/* What a dashboard says of workloads: each step of their life and of games about them, and behind every
 * earlier batch later what it said there when that was the newest. */
#include "tests/support/rent_util.h"

#include "views/dashboard/reader.h"
#include "roles/game/queries.h"
#include "roles/generator/generator.h"
#include "roles/wasm/area.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"

#include <jansson.h>

enum { ANSWERS = 1000, TURN_MS = 60000, WINDOW_MS = 3600000, STEPS = 1000 };

static struct dsdn_error error;
#define must(call) must_at((call), #call, __LINE__)
static void must_at(int rc, const char *call, int line)
{
    if (rc) fail_msg("line %d: %s: %s", line, call, error.message);
}

/* ---- asking ---- */

static struct reader reader;

static json_t *ask(uint64_t at, const char *find)
{
    struct question q = {.kind = QUESTION_COMPUTING, .at = at};
    strcpy(q.where, find);
    dsdn_text_init(&q.text, 1 << 20, 0);
    must(answer_computing(&reader, &q, &error));
    json_t *answer = json_loadb(q.text.bytes, q.text.len, 0, NULL);
    assert_non_null(answer);
    json_object_del(answer, "newest");
    dsdn_text_free(&q.text);
    return answer;
}

static struct {
    json_t *answers[ANSWERS];
    uint64_t at[ANSWERS];
    uint32_t cnt;
} told;

static json_t *look(const struct dsdn_prepared *batch)
{
    must(history_batch(reader.history, reader.engine, batch, &error));
    assert_true(told.cnt < ANSWERS);
    told.at[told.cnt] = reader.history->now.sequence;
    return told.answers[told.cnt++] = ask(UINT64_MAX, "");
}

static void tells_the_same_later(void)
{
    for (uint32_t i = 0; i < told.cnt; i++) {
        json_t *again = ask(told.at[i], "");
        assert_true(json_equal(again, told.answers[i]));
        json_decref(again);
        json_decref(told.answers[i]);
    }
    told.cnt = 0;
}

/* ---- one life after the other ---- */

static struct chain chain;
static uint8_t module[32], key[32];
static const uint8_t zero[32], hash[32] = {7};

/* "state how, turn end" of the workload that changed last, and of the first game in the list. */
static void shows(const char *expected)
{
    json_t *answer = look(&chain.log.prepared);
    char line[128];
    const json_t *work = json_array_get(json_object_get(json_object_get(answer, "workloads"), "list"), 0),
                 *game = json_array_get(json_object_get(json_object_get(answer, "games"), "list"), 0);
    const json_t *words[] = {json_object_get(work, "state"), json_object_get(work, "how"),
                             json_object_get(game, "turn"), json_object_get(game, "end")};
    const char *texts[4];
    for (int i = 0; i < 4; i++) texts[i] = json_is_string(words[i]) ? json_string_value(words[i]) : "-";
    snprintf(line, sizeof line, "%s %s, %s %s", texts[0], texts[1], texts[2], texts[3]);
    assert_string_equal(line, expected);
}

static void submit(uint8_t number)
{
    uint8_t name[32] = {number};
    struct dsdn_ev_workload_submitted e = {.workload = name,
                                           .kind = DSDN_WORK_WASM,
                                           .module = module,
                                           .input = zero,
                                           .store = zero,
                                           .program = hash,
                                           .input_hash = hash,
                                           .state_root_before = hash,
                                           .steps_max = STEPS,
                                           .cpu = 1,
                                           .memory_mb = 1,
                                           .deadline = chain.time_ms + 60000,
                                           .max_fee = {0, 9 * TOKEN}};
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
}

static int assign(void)
{
    const struct dsdn_state *s = chain_state(&chain);
    int node = person_of_node(&chain, dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms));
    struct dsdn_ev_workload_assigned e = {key, key_bytes(&chain, node), chain.time_ms + 50000};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e));
    return node;
}

static uint8_t ends[2][32]; /* of the run that a node stands by */

static void commit(int node)
{
    struct dsdn_wasm_extent roots = {.len = sizeof ends};
    uint8_t trace[32];
    dsdn_wasm_start_hash(hash, STEPS, hash, hash, ends[0]);
    dsdn_wasm_end_hash(STEPS, 5, hash, hash, ends[1]);
    dsdn_wasm_area_root(ends[0], sizeof ends, roots.root);
    dsdn_wasm_trace_hash(&roots, trace);
    struct dsdn_ev_execution_committed e = {.workload = key,
                                            .input_hash = hash,
                                            .output_hash = hash,
                                            .state_root_before = hash,
                                            .state_root_after = hash,
                                            .trace_root = trace,
                                            .output_bytes = 5,
                                            .instructions = STEPS};
    chain.time_ms += 1000;
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &e));
}

static void challenge(uint8_t number, uint8_t game[32])
{
    uint8_t id[32] = {number};
    struct dsdn_ev_challenge_opened e = {
        .challenge = id, .workload = key, .kind = 1, .bond = {0, 100 * TOKEN}};
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &e));
    dsdn_game_key(key_bytes(&chain, DAVE), id, game);
}

static void open_world(void)
{
    struct file f;
    rent_open(&chain, (struct chain_options){.parameters = {{"challenge_ms", WINDOW_MS},
                                                            {"claim_ms", 100000000},
                                                            {"receipt_min", 0},
                                                            {"row_fee", 0},
                                                            {"storage_price", 0},
                                                            {"turn_ms", TURN_MS}}});
    rent_workers(&chain);
    reader = (struct reader){.engine = chain.log.engine};
    must(history_new(&reader.history, reader.engine, &error));
    chain_set(&chain, "challenge_bond", 100 * TOKEN);
    chain_set(&chain, "cycle_price", 1000000000);
    chain_set(&chain, "liveness_timeout_ms", 1ll << 40);
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module);
    for (int i = 0; i < NODES; i++)
        gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, NODE_0 + i), 1, 100 * TOKEN));
}

static void every_step_is_shown(void **unused)
{
    (void)unused;
    uint8_t game[32];
    open_world();

    submit(1);
    shows("queued -, - -");
    struct dsdn_ev_workload_cancelled cancelled = {key};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_cancelled, &cancelled));
    shows("cancelled -, - -");

    submit(2);
    shows("queued -, - -");
    assign();
    shows("assigned -, - -");
    chain_at(&chain, chain.time_ms + 60000); /* neither this node nor another one did it in time */
    shows("failed missed, - -");

    submit(3);
    int node = assign();
    shows("assigned -, - -");
    commit(node);
    shows("ended open, - -");
    challenge(1, game);
    shows("ended open, node -");
    struct dsdn_ev_bisection_move list = {.game = game, .roots = {ends[0], 2, sizeof ends}};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_bisection_move, &list));
    shows("ended open, challenger -");
    chain_at(&chain, chain.time_ms + TURN_MS);
    shows("ended open, - upheld");
    chain_at(&chain, chain.time_ms + WINDOW_MS);
    shows("ended final, - upheld");

    submit(4);
    commit(assign());
    shows("ended open, - upheld");
    challenge(2, game);
    shows("ended open, node -");
    chain_at(&chain, chain.time_ms + TURN_MS);
    shows("failed refuted, - refuted");

    json_t *failed = ask(UINT64_MAX, "failed"), *nobody = ask(UINT64_MAX, "nobody");
    assert_int_equal(json_integer_value(json_object_get(json_object_get(failed, "workloads"), "count")), 2);
    assert_int_equal(json_integer_value(json_object_get(json_object_get(nobody, "workloads"), "count")), 0);
    json_decref(failed);
    json_decref(nobody);
    tells_the_same_later();
    history_free(reader.history);
    chain_close(&chain);
}

/* "computes missed" of a node. */
static void did(const json_t *answer, int node, const char *expected)
{
    char id[65], line[64] = "nothing";
    size_t i;
    const json_t *one;
    dsdn_hex_encode(key_bytes(&chain, node), 32, id);
    json_array_foreach(
        json_object_get(json_object_get(answer, "nodes"), "list"), i,
        one) if (!strcmp(json_string_value(json_object_get(json_object_get(one, "node"), "id")), id))
        snprintf(line, sizeof line, "%lld %lld", json_integer_value(json_object_get(one, "assigned")),
                 json_integer_value(json_object_get(one, "missed")));
    assert_string_equal(line, expected);
}

/* Of two nodes that have a workload within one batch each is told what it did. */
static void who_gave_up_is_named(void **unused)
{
    (void)unused;
    open_world();
    submit(1);
    look(&chain.log.prepared);

    const struct dsdn_state *s = chain_state(&chain);
    int first = person_of_node(&chain, dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms));
    struct dsdn_ev_workload_assigned e = {key, key_bytes(&chain, first), chain.time_ms + 50000};
    struct dsdn_ev_workload_failed failed = {.workload = key};
    chain_add(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e);
    chain_add(&chain, first, dsdn_EVENT_workload_failed, &failed);
    for (int i = 0; i < NODES; i++) { /* the one that is planned now gets it */
        e.node = key_bytes(&chain, NODE_0 + i);
        chain_add(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e);
    }
    chain_apply(&chain);
    const json_t *answer = look(&chain.log.prepared);
    int second = person_of_node(&chain, dsdn_node_find(s, dsdn_workload_at(s, 0)->node));
    assert_int_not_equal(first, second);
    did(answer, first, "0 1");
    did(answer, second, "1 0");

    chain_at(&chain, chain.time_ms + 50000); /* its time is over */
    answer = look(&chain.log.prepared);
    did(answer, first, "0 1");
    did(answer, second, "0 1");
    tells_the_same_later();
    history_free(reader.history);
    chain_close(&chain);
}

/* Each try has two nodes, and each of them finds something else. */
static void nodes_that_differ_are_shown(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    const uint8_t name[32] = {1};
    open_world();
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++)
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator, key_bytes(&chain, operators[i]), 32);
    struct dsdn_ev_workload_submitted e = {.workload = name,
                                           .kind = DSDN_WORK_VM,
                                           .module = module,
                                           .input = zero,
                                           .store = zero,
                                           .program = zero,
                                           .input_hash = hash,
                                           .state_root_before = hash,
                                           .steps_max = STEPS,
                                           .cpu = 1,
                                           .memory_mb = 1,
                                           .deadline = chain.time_ms + 60000,
                                           .max_fee = {0, 9 * TOKEN},
                                           .replicas = 2};
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    shows("queued -, - -");
    for (uint32_t try = 1; try <= DSDN_WORK_TRIES; try++) {
        const uint8_t output[32] = {(uint8_t)try};
        uint32_t further[2];
        int node = assign();
        shows("assigned -, - -");
        if (dsdn_work_further(s, dsdn_workload_find(s, key), chain.time_ms, further))
            gives(OK, chain_event(&chain, person_of_node(&chain, further[0]), dsdn_EVENT_redundant_result_posted,
                                  &(struct dsdn_ev_redundant_result_posted){key, hash, 0}));
        struct dsdn_ev_execution_committed result = {.workload = key,
                                                     .input_hash = hash,
                                                     .output_hash = output,
                                                     .state_root_before = hash,
                                                     .state_root_after = hash,
                                                     .trace_root = zero};
        gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &result));
        shows(try < DSDN_WORK_TRIES ? "queued -, - -" : "failed differed, - -");
    }
    const json_t *list = json_object_get(json_object_get(told.answers[0], "workloads"), "list");
    assert_string_equal(json_string_value(json_object_get(json_array_get(list, 0), "kind")), "Linux program");
    tells_the_same_later();
    history_free(reader.history);
    chain_close(&chain);
}

/* ---- a long log ---- */

static struct dsdn_prepared prepared;

static uint64_t count_of(const json_t *answer, uint32_t state)
{
    return (uint64_t)json_integer_value(
        json_object_get(json_array_get(json_object_get(answer, "states"), state), "count"));
}

static int take(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *e)
{
    (void)self;
    (void)e;
    must(dsdn_prepare(&prepared, &dsdn_catalogue, dsdn_engine_seed(reader.engine), batch->bytes, batch->len,
                      &error));
    must(dsdn_engine_judge(reader.engine, &prepared, NULL, &error));
    must(dsdn_engine_apply(reader.engine, &prepared, &error));
    const json_t *answer = look(&prepared);
    const struct dsdn_state *s = dsdn_engine_state(reader.engine);
    uint64_t cnt[2] = {0};
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_workload].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_workload], i) &&
            dsdn_workload_at(s, i)->state <= DSDN_WORK_ASSIGNED)
            cnt[dsdn_workload_at(s, i)->state]++;
    assert_int_equal(count_of(answer, 0), cnt[0]);
    assert_int_equal(count_of(answer, 1), cnt[1]);
    return DSDN_OK;
}

static void what_it_said_stays(void **unused)
{
    (void)unused;
    struct dsdn_genesis genesis;
    struct dsdn_generator_options o = {.seed = 1,
                                       .events = 80000,
                                       .signed_percent = 10,
                                       .families = DSDN_GENERATE_CHUNK | DSDN_GENERATE_PAID,
                                       .events_per_batch = 100,
                                       .emit = take,
                                       .protocol = DSDN_PROTOCOL(2, 0, 0)};
    reader = (struct reader){0};
    must(dsdn_generator_genesis_of(&o, &genesis, &error));
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &reader.engine, &error));
    must(dsdn_engine_genesis(reader.engine, genesis.bytes, genesis.len, &error));
    must(history_new(&reader.history, reader.engine, &error));
    must(dsdn_generate(&o, &error));
    assert_true(count_of(told.answers[told.cnt - 1], 3) > 20 && reader.history->computing.game_cnt > 0);
    tells_the_same_later();
    history_free(reader.history);
    dsdn_engine_free(reader.engine);
    dsdn_prepared_free(&prepared);
    dsdn_genesis_free(&genesis);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_step_is_shown),
                                       cmocka_unit_test(who_gave_up_is_named),
                                       cmocka_unit_test(nodes_that_differ_are_shown),
                                       cmocka_unit_test(what_it_said_stays)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
