/* run.c: a program, run by nodes that nobody trusts, or here, to the same result (docs/reference/workloads.md). */
#include "client/job.h"
#include "client/rent.h"
#include "client/work.h"
#include "client/workloads.h"

#include "views/tokens.h"
#include "apps/dsdn/language.h"

#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"

#include <unistd.h>

enum {
    DEADLINE_MS = 3 * 3600000, /* room for three tries of the longest workload */
    NEWS_MS = 15000 /* in which a node that has just begun tells the log what it computes */
};

struct running {
    const struct options *options;
    struct job job;
    uint8_t objects[JOB_PARTS][32]; /* zeros: none */
    uint64_t fee;
};

/* ---- here ---- */

static void on_log(void *self, const char *line, size_t len)
{
    (void)self;
    fprintf(stderr, "%.*s\n", (int)len, line);
}

static int run_program(struct running *r, struct dsdn_error *error)
{
    struct dsdn_program p = {.image = r->job.workload.module,
                             .input = r->job.workload.input,
                             .processes = r->job.asks.cpu,
                             .processors = r->job.asks.cpu,
                             .memory_mb = r->job.asks.memory_mb,
                             .run_ns = r->job.asks.steps_max};
    struct dsdn_vm_commitment commitment;
    struct dsdn_program_use use;
    struct dsdn_answer answer;
    int rc = dsdn_program_run(&p, &commitment, &answer, &use, error);
    if (!rc && !r->options->quiet) (void)work_print(answer.log, stderr, NULL);
    if (!rc) rc = work_put(r->options, &answer, (struct dsdn_view){NULL, 0}, p.run_ns, error);
    dsdn_program_end(&p);
    return rc;
}

static int run_module(struct running *r, struct dsdn_error *error)
{
    struct dsdn_answer answer;
    struct dsdn_view store;
    if (!r->options->quiet) r->job.workload.log = on_log;
    int rc = dsdn_workload_begin(&r->job.workload, false, error);
    if (!rc) rc = dsdn_workload_run(&r->job.workload, &answer, &store, error);
    return rc ? rc : work_put(r->options, &answer, store, r->job.asks.steps_max, error);
}

/* ---- by a node ---- */

static int await_workers(const struct job *j, struct agent *a, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks(), ms = a->options->patience * 1000;
    struct dsdn_error lacks = DSDN_ERROR_INIT;
    int rc = DSDN_OK;
    if (ms > NEWS_MS) ms = NEWS_MS;
    for (bool told = a->options->quiet; !rc && job_taken(j, a, &lacks); told = true) {
        if (clock_ticks() - begun >= ms) return job_taken(j, a, error);
        if (!told) fprintf(stderr, "%s\n", spoken("too few nodes would take it; waiting a little for one that is just starting"));
        rc = agent_turn(a, 200, error);
    }
    return rc;
}

static int check_money(struct running *r, const struct agent *a, struct dsdn_error *error)
{
    char all[CLI_TOKENS_LEN], fee[CLI_TOKENS_LEN], there[CLI_TOKENS_LEN], lacks[CLI_TOKENS_LEN], key[65];
    struct job_bill bill;
    int rc = job_bill(&r->job, a, &bill, error);
    if (rc) return rc;
    if (!r->fee) r->fee = bill.most;
    if (r->fee < bill.least)
        return dsdn_fail(error, DSDN_E_USAGE, "--fee is at least %s on this network, for all that it may take",
                         cli_tokens_text(bill.least, fee));
    uint64_t needed = r->fee < UINT64_MAX - bill.files ? r->fee + bill.files : UINT64_MAX;
    if (needed <= bill.spendable) return DSDN_OK;
    dsdn_hex_encode(a->key.public_key, 32, key);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "%s tokens are needed, %s of them for the run, and %s are there: %s are missing.  Nothing was paid.  Have them "
                     "sent to the account %s",
                     cli_tokens_text(needed, all), cli_tokens_text(r->fee, fee), cli_tokens_text(bill.spendable, there),
                     cli_tokens_text(needed - bill.spendable, lacks), key);
}

/* Before anything is paid: is there a network that computes it, and is there enough for all of it? */
static int check(struct running *r, struct dsdn_error *error)
{
    static struct agent a;
    int rc = agent_open(&a, r->options, AGENT_READS, error);
    if (!rc && !dsdn_rent_known(follower_state(&a.follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "nobody is paid for computing on this network: it has feature level %u",
                       dsdn_head(follower_state(&a.follower))->feature_level);
    if (!rc) rc = await_workers(&r->job, &a, error);
    if (!rc) rc = check_money(r, &a, error);
    agent_close(&a);
    return rc;
}

static int upload(struct running *r, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (int i = 0; i < JOB_PARTS && !rc; i++)
        if (r->job.lens[i]) rc = upload_for_all(r->options, r->job.paths[i], r->objects[i], error);
    return rc;
}

/* A command that is repeated while the bundle of the first is on its way has the same nonce: so it means the same
 * workload. */
static void name_of(const struct running *r, const struct agent *a, uint8_t name[32])
{
    const struct dsdn_row_workload *asks = &r->job.asks;
    const uint64_t numbers[] = {agent_next(a, a->key.public_key), asks->steps_max, asks->cpu, asks->memory_mb, asks->replicas, r->fee};
    struct dsdn_sha256 all;
    dsdn_sha256_init(&all);
    dsdn_sha256_update(&all, r->objects, sizeof r->objects);
    dsdn_sha256_update(&all, numbers, sizeof numbers);
    dsdn_sha256_final(&all, name);
}

/* Says it to the log, and looks whether that counted. */
static int submit(struct running *r, struct agent *a, uint8_t key[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint8_t name[32], rows[3][32] = {{0}};
    uint64_t most = (uint64_t)DSDN_SETTING(s, claim_ms) / 2, now = rent_now(a);
    name_of(r, a, name);
    for (int i = 0; i < 3; i++)
        if (!dsdn_zero32(r->objects[i])) {
            uint32_t row = dsdn_query_object(s, a->key.public_key, r->objects[i]);
            if (row == DSDN_NO_ROW)
                return dsdn_fail(error, DSDN_E_NOT_FOUND, "what was uploaded just now is gone");
            memcpy(rows[i], dsdn_object_at(s, row)->object, 32);
        }
    const struct dsdn_ev_workload_submitted e = {.workload = name,
                                                 .kind = r->job.asks.kind,
                                                 .module = rows[0],
                                                 .input = rows[1],
                                                 .store = rows[2],
                                                 .program = r->job.ids.program,
                                                 .input_hash = r->job.ids.input_hash,
                                                 .state_root_before = r->job.ids.state_root,
                                                 .steps_max = r->job.asks.steps_max,
                                                 .cpu = r->job.asks.cpu,
                                                 .memory_mb = r->job.asks.memory_mb,
                                                 .deadline = now + (most < DEADLINE_MS ? most : DEADLINE_MS),
                                                 .max_fee = {0, r->fee},
                                                 .replicas =
                                                     (uint8_t)(r->job.asks.replicas > 1 ? r->job.asks.replicas : 0)};
    dsdn_work_key(a->key.public_key, name, key);
    int rc = agent_say(a, dsdn_EVENT_workload_submitted, &e, error);
    if (!rc) rc = agent_settle(a, a->nonce, error);
    if (rc || dsdn_workload_find(follower_state(&a->follower), key) != DSDN_NO_ROW) return rc;
    return agent_in_vain(a, error);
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
    uint8_t key[32] = {0};
    char hex[65];
    int rc = agent_open(&a, o, AGENT_WRITES, error);
    if (!rc) rc = submit(r, &a, key, error);
    dsdn_hex_encode(key, 32, hex);
    if (rc == DSDN_E_INTERRUPTED && !dsdn_zero32(key))
        rc = dsdn_fail(error, rc, "stopped; the workload may be on its way: `dsdn status %s`", hex);
    if (!rc) {
        if (o->no_wait)
            puts(hex);
        else if (!o->quiet)
            tell_number(hex);
    }
    if (a.lock >= 0) close(a.lock); /* others may write while we wait */
    a.lock = -1;
    bool submitted = !rc;
    if (!rc && !o->no_wait) {
        rc = workloads_wait(&a, key, error);
        if (!rc) rc = work_get(&a, key, o->store_after != NULL, &result, error);
        if (!rc)
            rc = work_put(o, &result.answer, (struct dsdn_view){result.store, result.store ? result.answer.store_len : 0},
                          result.steps_max, error);
    }
    if (submitted && rc == DSDN_E_INTERRUPTED)
        rc = dsdn_fail(error, rc, "stopped; the workload goes on, and `dsdn result %s` gets what it comes to",
                       hex);
    agent_close(&a);
    work_free(&result);
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct running r = {.options = options};
    const char *fee = r.options->fee;
    if (fee && !cli_tokens(fee, &r.fee)) return dsdn_fail(error, DSDN_E_USAGE, "--fee is a number of tokens, such as 5 or 0.25");
    int rc = work_can_put(r.options, error);
    if (rc) return rc;
    rc = job_load(&r.job, r.options, arguments->items[0], error);
    bool module = r.job.asks.kind == DSDN_WORK_WASM;
    if (!rc && r.options->here) {
        rc = module ? run_module(&r, error) : run_program(&r, error);
    } else if (!rc) {
        if (module) rc = job_try(&r.job, DSDN_WORK_LIGHT_STEPS, JOB_TRY_MS, error);
        if (!rc) rc = check(&r, error);
        if (!rc) rc = upload(&r, error);
        if (!rc) rc = run_there(&r, error);
    }
    job_close(&r.job);
    return rc;
}
