/* run.c: a program, run by nodes that nobody trusts, or here, to the same result (docs/computing.md). */
#include "apps/dsdn/rent.h"
#include "apps/dsdn/work.h"

#include "apps/cli/tokens.h"
#include "apps/dsdn/language.h"

#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

enum {
    HOUR_MS = 3600000,
    TRY_MS = 2000,        /* that a module is tried here before it is submitted */
    TRY_SLICE = 1u << 22, /* steps between two looks at the clock */
    NEWS_MS = 15000       /* in which a node that has just begun tells the log what it computes */
};

struct running {
    const struct options *options;
    struct work_order order;
    struct dsdn_workload workload; /* of a Linux program the image is its module */
    struct dsdn_workload_ids ids;
    uint8_t *bytes[3];
    uint8_t objects[3][32]; /* module, input, store; zeros: none */
    uint64_t fee;
};

/* path NULL: nothing. */
static int read_part(struct running *r, int part, const char *path, size_t most, struct dsdn_view *out,
                     struct dsdn_error *error)
{
    size_t len = 0;
    int rc = path ? dsdn_io_read_file(&dsdn_io_system, path, most, &r->bytes[part], &len, error) : DSDN_OK;
    *out = (struct dsdn_view){r->bytes[part], len};
    return rc;
}

static int load(struct running *r, const char *module, struct dsdn_error *error)
{
    struct dsdn_workload *w = &r->workload;
    const struct options *o = r->options;
    w->steps_max = o->steps;
    int rc = read_part(r, 0, module, DSDN_PROGRAM_IMAGE_MAX, &w->module, error);
    if (!rc) rc = read_part(r, 1, o->work_input, DSDN_WASM_INPUT_MAX, &w->input, error);
    if (!rc) rc = read_part(r, 2, o->store, DSDN_WASM_STORE_MAX, &w->store, error);
    if (rc) return rc;
    bool program = dsdn_is_program(w->module);
    r->order = work_order(o, program);
    if (program && (o->store || o->store_after))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--store and --store-after are for WebAssembly; %s is a Linux program", module);
    rc = program ? dsdn_program_load(w->module, w->input, &r->ids, error)
                 : dsdn_workload_load(w, &r->ids, error);
    if (rc) dsdn_error_at(error, module, DSDN_NO_OFFSET);
    return rc;
}

/* ---- here ---- */

static void on_log(void *self, const char *line, size_t len)
{
    (void)self;
    fprintf(stderr, "%.*s\n", (int)len, line);
}

static int run_program(struct running *r, struct dsdn_error *error)
{
    struct dsdn_program p = {.image = r->workload.module,
                             .input = r->workload.input,
                             .processes = r->order.processors,
                             .processors = r->order.processors,
                             .memory_mb = r->order.memory_mb,
                             .run_ns = r->order.steps_max};
    struct dsdn_vm_commitment commitment;
    struct dsdn_program_use use;
    struct dsdn_answer answer;
    int rc = dsdn_program_run(&p, &commitment, &answer, &use, error);
    if (!rc && !r->options->quiet) (void)work_print(answer.log, stderr, NULL);
    if (!rc) rc = work_put(r->options, &answer, (struct dsdn_view){NULL, 0}, error);
    dsdn_program_end(&p);
    return rc;
}

static int run_module(struct running *r, struct dsdn_error *error)
{
    struct dsdn_answer answer;
    struct dsdn_view store;
    if (!r->options->quiet) r->workload.log = on_log;
    int rc = dsdn_workload_begin(&r->workload, false, error);
    if (!rc) rc = dsdn_workload_run(&r->workload, &answer, &store, error);
    return rc ? rc : work_put(r->options, &answer, store, error);
}

/* ---- by a node ---- */

/* Runs a module quietly, for `steps` and `ms` at most.  If it ends it asks for as many steps as it took: it takes
 * as many on every machine, and by them the log chooses a node and says how long that has. */
static int try_module(struct running *r, uint64_t steps, uint64_t ms, struct dsdn_error *error)
{
    struct dsdn_wasm_image now = {.status = DSDN_WASM_RUNNING};
    uint64_t begun = clock_ticks();
    int rc = dsdn_workload_begin(&r->workload, false, error);
    while (!rc && now.status == DSDN_WASM_RUNNING && now.step < steps && clock_ticks() - begun < ms) {
        rc = dsdn_wasm_go(r->workload.run, now.step + TRY_SLICE, error);
        dsdn_wasm_look(r->workload.run, &now);
    }
    if (!rc && now.status != DSDN_WASM_RUNNING && now.step < r->order.steps_max) r->order.steps_max = now.step;
    return rc;
}

/* Operators whose nodes take it and are not we, as many as it needs at most: several nodes of one count as one. */
static uint8_t workers(const struct agent *a, const struct work_order *order)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_worker];
    const struct dsdn_row_workload asked = {
        .kind = order->kind, .cpu = order->processors, .memory_mb = order->memory_mb};
    const uint8_t *seen[3];
    uint8_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end && cnt < order->nodes; row++) {
        if (!dsdn_table_live(t, row) || !dsdn_worker_fits(dsdn_worker_at(s, row), &asked)) continue;
        const uint8_t *who = dsdn_node_at(s, dsdn_node_find(s, dsdn_worker_at(s, row)->node))->operator;
        bool counts = !dsdn_chain_affinity(s, who, a->key.public_key);
        for (uint8_t i = 0; i < cnt && counts; i++) counts = !dsdn_chain_affinity(s, who, seen[i]);
        if (counts) seen[cnt++] = who;
    }
    return cnt;
}

static int await_workers(struct agent *a, const struct work_order *order, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks(), ms = a->options->patience * 1000;
    uint8_t there;
    int rc = DSDN_OK;
    while (!rc && (there = workers(a, order)) < order->nodes) {
        if (clock_ticks() - begun >= (ms < NEWS_MS ? ms : NEWS_MS))
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "%u of %u operators are there whose nodes run %s with %u MiB; those who belong "
                             "with you do not count, and who belong together count once",
                             there, order->nodes,
                             order->kind == DSDN_WORK_WASM ? "WebAssembly" : "Linux programs", order->memory_mb);
        rc = agent_turn(a, 200, error);
    }
    return rc;
}

/* Before anything is uploaded: is there a network that computes, and what is the most that this can cost? */
static int price(struct running *r, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = r->options;
    char tokens[CLI_TOKENS_LEN];
    int rc = agent_open(&a, o, AGENT_READS, error);
    if (!rc && !dsdn_rent_known(follower_state(&a.follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "nobody is paid for computing on this network: it has feature level %u",
                       dsdn_head(follower_state(&a.follower))->feature_level);
    if (!rc) rc = await_workers(&a, &r->order, error);
    if (!rc) {
        const struct dsdn_state *s = follower_state(&a.follower);
        uint64_t least, most = work_price(s, &r->order, &least);
        if (!r->fee) r->fee = most;
        if (r->fee < least)
            rc = dsdn_fail(error, DSDN_E_USAGE, "--fee is at least %s on this network, for all that it may take",
                           cli_tokens_text(least, tokens));
        else if (r->fee > dsdn_chain_spendable(s, a.key.public_key, rent_now(&a)))
            rc = dsdn_fail(
                error, DSDN_E_INCOMPLETE,
                "it may cost %s tokens, and fewer are there: let it take less, or say a smaller --fee",
                cli_tokens_text(r->fee, tokens));
    }
    agent_close(&a);
    return rc;
}

static int upload(struct running *r, const char *module, struct dsdn_error *error)
{
    const char *const paths[] = {module, r->options->work_input, r->options->store};
    const size_t lens[] = {r->workload.module.len, r->workload.input.len, r->workload.store.len};
    int rc = DSDN_OK;
    for (int i = 0; i < 3 && !rc; i++)
        if (lens[i]) rc = upload_for_all(r->options, paths[i], r->objects[i], error);
    return rc;
}

/* Says it to the log, and looks whether that counted. */
static int submit(struct running *r, struct agent *a, uint8_t key[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint8_t name[32], rows[3][32] = {{0}};
    uint64_t most = (uint64_t)DSDN_SETTING(s, claim_ms) / 2, now = rent_now(a);
    if (getrandom(name, sizeof name, 0) != (ssize_t)sizeof name)
        return dsdn_fail_errno(error, errno, "random bytes");
    for (int i = 0; i < 3; i++)
        if (!dsdn_zero32(r->objects[i])) {
            uint32_t row = dsdn_query_object(s, a->key.public_key, r->objects[i]);
            if (row == DSDN_NO_ROW)
                return dsdn_fail(error, DSDN_E_NOT_FOUND, "what was uploaded just now is gone");
            memcpy(rows[i], dsdn_object_at(s, row)->object, 32);
        }
    const struct dsdn_ev_workload_submitted e = {.workload = name,
                                                 .kind = r->order.kind,
                                                 .module = rows[0],
                                                 .input = rows[1],
                                                 .store = rows[2],
                                                 .program = r->ids.program,
                                                 .input_hash = r->ids.input_hash,
                                                 .state_root_before = r->ids.state_root,
                                                 .steps_max = r->order.steps_max,
                                                 .cpu = r->order.processors,
                                                 .memory_mb = r->order.memory_mb,
                                                 .deadline = now + (most < HOUR_MS ? most : HOUR_MS),
                                                 .max_fee = {0, r->fee},
                                                 .replicas =
                                                     (uint8_t)(r->order.nodes > 1 ? r->order.nodes : 0)};
    dsdn_work_key(a->key.public_key, name, key);
    int rc = agent_say(a, dsdn_EVENT_workload_submitted, &e, error);
    if (!rc) rc = agent_settle(a, a->nonce, error);
    if (rc || dsdn_workload_find(follower_state(&a->follower), key) != DSDN_NO_ROW) return rc;
    return dsdn_fail(error, DSDN_E_AUTHORITY, "the log rejected it; `dsdn-replay inspect` says why");
}

static void tell_number(const char *hex)
{
    fprintf(stderr, spoken("workload %s"), hex);
    fputc('\n', stderr);
}

static int run_there(struct running *r, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = r->options;
    struct work_result result = {.bytes = NULL};
    uint8_t key[32];
    char hex[65];
    int rc = agent_open(&a, o, AGENT_WRITES, error);
    if (!rc) rc = submit(r, &a, key, error);
    if (!rc) {
        dsdn_hex_encode(key, 32, hex);
        if (o->no_wait)
            puts(hex);
        else if (!o->quiet)
            tell_number(hex);
    }
    if (a.lock >= 0) close(a.lock); /* others may write while we wait */
    a.lock = -1;
    bool submitted = !rc;
    if (!rc && !o->no_wait) {
        rc = work_wait(&a, key, error);
        if (!rc) rc = work_get(&a, key, o->store_after != NULL, &result, error);
        if (!rc)
            rc =
                work_put(o, &result.answer,
                         (struct dsdn_view){result.store, result.store ? result.answer.store_len : 0}, error);
    }
    if (submitted && rc == DSDN_E_INTERRUPTED)
        rc = dsdn_fail(error, rc, "stopped; the workload goes on, and `dsdn result %s` gets what it comes to",
                       hex);
    agent_close(&a);
    work_free(&result);
    return rc;
}

static void close_all(struct running *r)
{
    dsdn_workload_end(&r->workload);
    for (int i = 0; i < 3; i++) free(r->bytes[i]);
}

int work_try(const struct options *options, const char *module, struct work_order *order,
             struct dsdn_error *error)
{
    struct running r = {.options = options};
    int rc = load(&r, module, error);
    if (!rc && r.order.kind == DSDN_WORK_WASM) rc = try_module(&r, UINT64_MAX, UINT64_MAX, error);
    *order = r.order;
    close_all(&r);
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct running r = {.options = options};
    const char *module = arguments->items[0], *fee = r.options->fee;
    int rc = fee && !cli_tokens(fee, &r.fee)
                 ? dsdn_fail(error, DSDN_E_USAGE, "--fee is a number of tokens, such as 5 or 0.25")
                 : load(&r, module, error);
    if (!rc && r.options->here) {
        rc = r.order.kind == DSDN_WORK_WASM ? run_module(&r, error) : run_program(&r, error);
    } else if (!rc) {
        if (r.order.kind == DSDN_WORK_WASM) rc = try_module(&r, DSDN_WORK_LIGHT_STEPS, TRY_MS, error);
        if (!rc) rc = price(&r, error);
        if (!rc) rc = upload(&r, module, error);
        if (!rc) rc = run_there(&r, error);
    }
    close_all(&r);
    return rc;
}
