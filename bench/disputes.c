/* disputes.c: what it costs to commit to a run of WebAssembly, and to prove that a result is false.
 *
 * A node runs a kernel (bench/wasm/) and lies from a third of its steps on.  A challenger repeats the run, and both play the
 * dispute through the engine until the result is deleted.  Times are CPU time.  Exit 3 when hashing costs a tenth of a run. */
#include "tests/support/rent_util.h"

#include "bench/workload.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/work/queries.h"
#include "sinks/exec/wasm.h"

#include <stdio.h>

enum { TRACE_PERCENT = 10, RUNS = 3, JUDGE_ROUNDS = 41, HOUR_MS = 3600000 };
#define WHOLE_RUN (1ull << 30) /* steps that suffice for every kernel */

static struct chain chain;
static const uint8_t zero[32], name[32] = {1};

/* ---- the two parties ---- */

struct party {
    const struct dsdn_wasm_program *program;
    struct dsdn_wasm_run *run;
    uint64_t steps_max;
    struct dsdn_wasm_commitment result;
    uint64_t lie; /* the first step whose state is false; 0: none */
};

static void restart(struct party *p, bool trace)
{
    dsdn_wasm_end(p->run);
    assert_int_equal(dsdn_wasm_begin(p->program, &(struct dsdn_wasm_options){.steps_max = p->steps_max, .trace = trace}, &p->run, NULL), 0);
}

static struct dsdn_wasm_image go_to(struct party *p, uint64_t step)
{
    struct dsdn_wasm_image now;
    dsdn_wasm_look(p->run, &now);
    if (now.step > step) restart(p, false);
    assert_int_equal(dsdn_wasm_go(p->run, step, NULL), 0);
    dsdn_wasm_look(p->run, &now);
    return now;
}

static bool root_at(void *party, uint64_t step, uint8_t root[32])
{
    struct party *p = party;
    if (p->lie && step >= p->result.steps) {
        dsdn_wasm_end_hash(p->result.steps, p->result.output_bytes, p->result.output_hash, p->result.store_after, root);
    } else if (p->lie && step >= p->lie) {
        dsdn_tagged("lie", &step, sizeof step, root);
    } else {
        go_to(p, step);
        assert_int_equal(dsdn_wasm_state_now(p->run, root, NULL), 0);
    }
    return true;
}

static uint32_t witness_at(void *party, uint64_t step, uint8_t out[DSDN_WASM_WITNESS_MAX])
{
    struct party *p = party;
    struct dsdn_wasm_image now;
    uint8_t root[32];
    go_to(p, step);
    assert_int_equal(dsdn_wasm_state_now(p->run, root, NULL), 0);
    dsdn_wasm_look(p->run, &now);
    return dsdn_wasm_witness(&now, dsdn_wasm_run_node, p->run, out);
}

/* ---- measurements ---- */

struct figures {
    struct samples run, hashing, check; /* seconds */
    double challenger, judge;
    uint32_t rounds, events, bytes;
};

/* Hashes the states of a trace between the parts of a run, so that both can be timed. */
static void time_hashing(struct party *p, struct figures *f)
{
    uint8_t root[32];
    double run = 0, hashing = 0;
    restart(p, false);
    for (uint64_t step = 0, ended = 0; !ended; step += DSDN_WASM_INTERVAL) {
        double begun = workload_used();
        ended = go_to(p, step).status;
        double ran = workload_used();
        assert_int_equal(dsdn_wasm_state_now(p->run, root, NULL), 0);
        run += ran - begun;
        hashing += workload_used() - ran;
    }
    samples_add(&f->run, run);
    samples_add(&f->hashing, hashing);
}

/* What a challenger does to check a result. */
static void repeat_run(struct party *p, struct figures *f)
{
    const uint8_t *roots;
    uint32_t cnt;
    double begun = workload_used();
    restart(p, true);
    go_to(p, UINT64_MAX);
    assert_int_equal(dsdn_wasm_commit(p->run, &p->result, &roots, &cnt, NULL), 0);
    samples_add(&f->check, workload_used() - begun);
    restart(p, false);
}

static double time_judge(const uint8_t before[32], struct dsdn_view witness)
{
    struct samples times = {.cnt = 0};
    uint8_t after[32];
    for (int i = 0; i < JUDGE_ROUNDS; i++) {
        double begun = workload_used();
        assert_true(dsdn_wasm_judge(before, witness.bytes, witness.len, after));
        samples_add(&times, workload_used() - begun);
    }
    return samples_median(&times);
}

/* ---- the log ---- */

static void falsify(struct party *p)
{
    static uint8_t roots[DSDN_GAME_ROOTS_MAX][32];
    uint64_t cnt = (p->result.steps + DSDN_WASM_INTERVAL - 1) / DSDN_WASM_INTERVAL + 1;
    struct dsdn_wasm_extent trace = {.len = 32 * cnt};
    p->lie = p->result.steps / 3;
    p->result.output_hash[0] ^= 1;
    restart(p, false);
    for (uint64_t i = 0; i < cnt; i++) root_at(p, i * DSDN_WASM_INTERVAL, roots[i]);
    dsdn_wasm_area_root(roots[0], trace.len, trace.root);
    dsdn_wasm_trace_hash(&trace, p->result.trace_root);
}

/* Submits and assigns the workload, and commits the party's result.  Returns the node. */
static int commit_result(const struct party *p, const uint8_t key[32])
{
    const struct dsdn_state *s = chain_state(&chain);
    const struct dsdn_wasm_commitment *r = &p->result;
    struct file file;
    uint8_t module[32];
    file_make(&file, BOB, 1);
    gives(OK, file_declare(&chain, &file, 3));
    dsdn_object_key(key_bytes(&chain, BOB), file.id, module);
    struct dsdn_ev_workload_submitted order = {.workload = name,
                                               .kind = DSDN_WORK_WASM,
                                               .module = module,
                                               .input = zero,
                                               .store = zero,
                                               .program = dsdn_wasm_program_id(p->program),
                                               .input_hash = r->input_hash,
                                               .state_root_before = r->store_before,
                                               .steps_max = p->steps_max,
                                               .cpu = 1,
                                               .memory_mb = 64,
                                               .deadline = chain.time_ms + HOUR_MS - 1,
                                               .max_fee = {0, 9 * TOKEN}};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &order));
    int node = person_of_node(&chain, dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms));
    struct dsdn_ev_workload_assigned assigned = {key, key_bytes(&chain, node), order.deadline};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &assigned));
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, node), 1, 500 * TOKEN));
    struct dsdn_ev_execution_committed committed = {.workload = key,
                                                    .input_hash = r->input_hash,
                                                    .output_hash = r->output_hash,
                                                    .state_root_before = r->store_before,
                                                    .state_root_after = r->store_after,
                                                    .trace_root = r->trace_root,
                                                    .output_bytes = r->output_bytes,
                                                    .instructions = r->steps};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &committed));
    return node;
}

/* `fields` receives the decoded event, which points into the word. */
static void post(int author, const struct dsdn_game_word *word, void *fields, struct figures *f)
{
    assert_int_equal(dsdn_event_decode(&dsdn_event_table.events[word->event], 1, word->payload, word->len, fields, NULL), 0);
    gives(OK, chain_event(&chain, author, word->event, fields));
    f->events++;
    f->bytes += word->len;
}

static void play(struct party *defender, struct party *challenger, struct figures *f)
{
    static struct dsdn_game_word defence, attack;
    const struct dsdn_game_run runs[] = {{defender, root_at, witness_at}, {challenger, root_at, witness_at}};
    const struct dsdn_state *s = chain_state(&chain);
    struct dsdn_ev_bisection_move move = {.pick = 0};
    uint8_t key[32], game[32], before[32];
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    int node = commit_result(defender, key);
    struct dsdn_ev_challenge_opened opened = {
        .challenge = name, .workload = key, .kind = 1, .bond = {0, (uint64_t)DSDN_SETTING(s, challenge_bond)}};
    gives(OK, chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &opened));
    dsdn_game_key(key_bytes(&chain, DAVE), name, game);
    for (uint32_t row; (row = dsdn_game_find(s, game)) != DSDN_NO_ROW;) {
        if (dsdn_game_stage(s, dsdn_game_at(s, row)) == DSDN_GAME_LIST) {
            assert_int_equal(dsdn_game_defend(s, row, key_bytes(&chain, node), &runs[0], &defence), DSDN_GAME_SAYS);
            post(node, &defence, &move, f);
            f->rounds++;
        }
        memcpy(before, dsdn_game_at(s, row)->root_lo, 32);
        double begun = workload_used();
        assert_int_equal(dsdn_game_accuse(s, row, &move.roots, &runs[1], &attack), DSDN_GAME_SAYS);
        f->challenger += workload_used() - begun;
        if (attack.event == dsdn_EVENT_bisection_move) {
            post(DAVE, &attack, &move, f);
        } else {
            struct dsdn_ev_bisection_step_proof proof;
            post(DAVE, &attack, &proof, f);
            assert_int_equal(proof.lo, defender->lie - 1);
            f->judge = time_judge(before, proof.witness);
        }
    }
    assert_int_equal(dsdn_execution_find(s, key), DSDN_NO_ROW);
}

static struct dsdn_wasm_program *load(const char *kernel)
{
    static uint8_t module[1 << 20];
    struct dsdn_wasm_program *program;
    char path[512];
    (void)snprintf(path, sizeof path, "%s/%s.wasm", DSDN_WASM_KERNELS, kernel);
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    size_t len = fread(module, 1, sizeof module, file);
    (void)fclose(file);
    assert_int_equal(dsdn_wasm_load(module, len, &program, NULL), 0);
    return program;
}

/* Returns the cost of hashing in percent of the run. */
static double measure(const char *kernel, uint64_t steps_max)
{
    struct dsdn_wasm_program *program = load(kernel);
    struct party challenger = {.program = program, .steps_max = steps_max}, defender = challenger;
    struct figures f = {.rounds = 0};
    for (int i = 0; i < RUNS; i++) {
        time_hashing(&challenger, &f);
        repeat_run(&challenger, &f);
    }
    defender.result = challenger.result;
    falsify(&defender);
    rent_open(&chain, (struct chain_options){.version = 3, .parameters = {{"storage_price", 0}}});
    rent_workers(&chain);
    play(&defender, &challenger, &f);
    chain_close(&chain);
    double run = samples_best(&f.run), hashing = samples_best(&f.hashing);
    printf("%-7s %10llu %8.3f ms %7.3f ms %8.2f ms %7u %7u %7u %8.2f ms %6.1f us\n", kernel, (unsigned long long)challenger.result.steps,
           1e3 * run, 1e3 * hashing, 1e3 * samples_best(&f.check), f.rounds, f.events, f.bytes, 1e3 * f.challenger, 1e6 * f.judge);
    dsdn_wasm_end(defender.run);
    dsdn_wasm_end(challenger.run);
    dsdn_wasm_unload(program);
    return 100 * hashing / run;
}

int main(void)
{
    static const char *const kernels[] = {"sha256", "matrix", "sort"};
    static const unsigned lengths[] = {10, 16, 20};
    double most = 0;
    (void)setenv("CMOCKA_TEST_ABORT", "1", 1); /* or a failed assertion prints nothing */
    printf("%-7s %10s %11s %10s %11s %7s %7s %7s %11s %9s\n", "kernel", "steps", "run", "hashing", "check", "rounds", "events", "bytes",
           "challenger", "judge");
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) measure("sort", 1ull << lengths[i]);
    for (size_t i = 0; i < sizeof kernels / sizeof *kernels; i++) {
        double percent = measure(kernels[i], WHOLE_RUN);
        if (percent > most) most = percent;
    }
    printf("hashing adds at most %.1f %% to a whole run; threshold %d %%: %s\n", most, TRACE_PERCENT, most < TRACE_PERCENT ? "met" : "missed");
    return most < TRACE_PERCENT ? 0 : 3;
}
