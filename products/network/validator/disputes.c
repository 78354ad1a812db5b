#include "products/network/validator/private.h"

#include "roles/amount.h"
#include "roles/market/queries.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/program.h"

#include <errno.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    TRIES = 3,        /* to run a program */
    FETCH_TRIES = 8,  /* to fetch it: four minutes, so that its holders can restart */
    PAUSE_MS = 2000,  /* doubled by each failure */
    TIME_PARTS = 3    /* of what is left of the vote: two runs, and the time to submit */
};

static void tell(struct validator *p, enum dsdn_level level, const struct dispute_case *c, const char *what, const char *why)
{
    char hex[65];
    dsdn_hex_encode(c->workload, 32, hex);
    dsdn_line(&p->host->lines, level, "dispute", "workload %.16s: %s: %s", hex, what, why);
}

static void abstain(struct validator *p, struct dispute_case *c, const char *why)
{
    c->stage = CASE_ABSTAINED;
    p->disputes.abstained++;
    tell(p, DSDN_WARN, c, "abstaining", why);
}

/* ---- the current case ---- */

static void remove_files(const struct disputes *d)
{
    char path[4096];
    for (int i = 0; i < RERUN_FILES; i++) {
        rerun_path(d->dir, (enum rerun_file)i, path);
        (void)unlink(path);
    }
}

static void end_current(struct disputes *d)
{
    if (d->running && !uv_is_closing((uv_handle_t *)&d->process)) uv_process_kill(&d->process, SIGKILL);
    dsdn_object_fetch_close(&d->fetch);
    remove_files(d);
    d->current = NULL;
}

static void fail_current(struct validator *p, const struct dsdn_error *error, uint32_t tries)
{
    struct dispute_case *c = p->disputes.current;
    uint64_t pause_ms = (uint64_t)PAUSE_MS << c->tries;
    end_current(&p->disputes);
    c->next_ms = clock_ticks() + pause_ms;
    bool too_late = p->host->has_state && dsdn_clock_latest(host_state(p->host)) + pause_ms >= c->end_ms;
    if (++c->tries >= tries || too_late) abstain(p, c, error->message);
}

static void on_closed(uv_handle_t *handle)
{
    struct validator *p = handle->data;
    p->disputes.running = false;
}

static void on_exit_of(uv_process_t *process, int64_t status, int signal)
{
    struct validator *p = process->data;
    struct disputes *d = &p->disputes;
    struct dispute_case *c = d->current;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct rerun_finding finding;
    uv_close((uv_handle_t *)process, on_closed);
    if (!c) return; /* the vote has ended */
    if (rerun_read(d->dir, RERUN_FINDING, &finding, sizeof finding, NULL)) {
        dsdn_fail(&error, DSDN_E_IO, "its process ended with status %d, signal %d", (int)status, signal);
        fail_current(p, &error, TRIES);
        return;
    }
    end_current(d);
    if (!finding.votes) {
        abstain(p, c, finding.why);
        return;
    }
    c->stage = finding.wrong ? CASE_WRONG : CASE_RIGHT;
    *(finding.wrong ? &d->wrong : &d->right) += 1;
    tell(p, DSDN_INFO, c, finding.wrong ? "voting that the result is wrong" : "voting that the result is right", finding.why);
}

static int spawn(struct validator *p, struct dsdn_error *error)
{
    struct disputes *d = &p->disputes;
    /* The link opens the running program even after an upgrade has replaced its file. */
    char name[] = "dsdn-validator", command[] = "rerun", *arguments[] = {name, command, d->dir, NULL}, *environment[] = {NULL};
    uv_stdio_container_t stdio[3] = {{.flags = UV_IGNORE}, {.flags = UV_IGNORE}, {.flags = UV_INHERIT_FD, .data.fd = 2}};
    const uv_process_options_t options = {
        .exit_cb = on_exit_of, .file = "/proc/self/exe", .args = arguments, .env = environment, .stdio = stdio, .stdio_count = 3};
    d->process.data = p;
    d->running = true;
    int rc = uv_spawn(&p->host->loop.uv, &d->process, &options);
    if (!rc) return DSDN_OK;
    uv_close((uv_handle_t *)&d->process, on_closed);
    return dsdn_fail(error, DSDN_E_IO, "cannot start its process: %s", uv_strerror(rc));
}

static int advance(struct validator *p, struct dsdn_error *error)
{
    struct disputes *d = &p->disputes;
    char path[4096];
    bool done = false;
    if (d->part > RERUN_INPUT || dsdn_zero32(d->objects[d->part])) return spawn(p, error);
    rerun_path(d->dir, d->part, path);
    const struct dsdn_object_fetch_options part = {.client = d->exchange.client,
                                                   .object = d->objects[d->part],
                                                   .name = rerun_files[d->part],
                                                   .path = path,
                                                   .most = d->part == RERUN_IMAGE ? DSDN_PROGRAM_IMAGE_MAX : DSDN_PROGRAM_INPUT_MAX};
    int rc = d->fetch.download ? DSDN_OK : dsdn_object_fetch_open(&d->fetch, &part, error);
    if (!rc) rc = dsdn_object_fetch_step(&d->fetch, host_state(p->host), clock_ticks(), &done, error);
    if (!done) return rc;
    dsdn_object_fetch_close(&d->fetch);
    d->part++;
    return DSDN_OK;
}

void disputes_step(struct validator *p)
{
    struct disputes *d = &p->disputes;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (d->current && !d->running && p->host->has_state && advance(p, &error)) fail_current(p, &error, FETCH_TRIES);
    if (d->exchange.client) dsdn_exchange_step(&d->exchange, clock_ticks());
}

/* Returns why the validator does not run it, or NULL. */
static const char *begin(struct validator *p, const struct dsdn_state *s, struct dispute_case *c)
{
    struct disputes *d = &p->disputes;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint32_t workload = dsdn_workload_find(s, c->workload), execution = dsdn_execution_find(s, c->workload);
    if (workload == DSDN_NO_ROW || execution == DSDN_NO_ROW) return "the log no longer has its result";
    const struct dsdn_row_workload *w = dsdn_workload_at(s, workload);
    const struct dsdn_row_execution *x = dsdn_execution_at(s, execution);
    if (w->kind != DSDN_WORK_VM) return "validators run only Linux programs";
    if (w->memory_mb > p->options->rerun_mb) return "it asks for more memory than --rerun-memory allows";

    uint64_t share_ns = (dsdn_capped_sub(c->end_ms, dsdn_clock_latest(s)) / TIME_PARTS + 1) * 1000000;
    struct rerun_order order = {.claim = {.output.bytes = x->output_bytes,
                                          .limit_ns = w->steps_max,
                                          .allowed_ns = w->steps_max && w->steps_max < share_ns ? w->steps_max : share_ns},
                                .processes = w->cpu,
                                .memory_mb = w->memory_mb,
                                .has_input = !dsdn_zero32(w->input)};
    memcpy(order.claim.output.hash, x->output_hash, 32);
    memcpy(order.input_hash, w->input_hash, 32);
    memcpy(order.image_hash, w->state_root_before, 32);
    memcpy(d->objects[RERUN_IMAGE], w->module, 32);
    memcpy(d->objects[RERUN_INPUT], w->input, 32);
    d->part = RERUN_IMAGE;
    d->current = c;
    remove_files(d);
    int rc = mkdir(d->dir, 0700) != 0 && errno != EEXIST ? dsdn_fail_errno(&error, errno, "making %s", d->dir) : DSDN_OK;
    if (rc || rerun_write(d->dir, RERUN_ORDER, &order, sizeof order, &error)) fail_current(p, &error, TRIES);
    return NULL;
}

/* ---- the log ---- */

/* Finds or adds the case; NULL if there is no room. */
static struct dispute_case *case_of(struct disputes *d, const uint8_t workload[32], uint64_t end_ms)
{
    struct dispute_case *unused = NULL;
    for (struct dispute_case *c = d->cases; c < d->cases + DISPUTE_CASES; c++) {
        if (c->stage == CASE_FREE && !unused) unused = c;
        if (c->stage != CASE_FREE && c->end_ms == end_ms && dsdn_equal32(c->workload, workload)) return c;
    }
    if (!unused) return NULL;
    *unused = (struct dispute_case){.stage = CASE_WAITING, .end_ms = end_ms};
    memcpy(unused->workload, workload, 32);
    return unused;
}

void disputes_vote(struct validator *p, const struct dsdn_state *s)
{
    struct disputes *d = &p->disputes;
    const struct dsdn_table *table = &s->tables[dsdn_TABLE_task_dispute];
    const struct dsdn_row_task_dispute *first = NULL;
    bool open[DISPUTE_CASES] = {false};
    for (uint32_t row = 0; row < table->row_end; row++) {
        const struct dsdn_row_task_dispute *r = dsdn_task_dispute_at(s, row);
        if (!dsdn_table_live(table, row) || dsdn_task_vote_refusal(s, p->key.public_key, r->workload)) continue;
        struct dispute_case *c = case_of(d, r->workload, r->closes_ms);
        if (!c) continue;
        open[c - d->cases] = true;
        if (c->stage == CASE_WAITING && c->next_ms <= clock_ticks() && (!first || dsdn_task_dispute_precedes(s, r, first))) first = r;
        if (c->stage != CASE_RIGHT && c->stage != CASE_WRONG) continue;
        const struct dsdn_duty duty = {
            .event = dsdn_EVENT_dispute_vote_cast, .subject = dsdn_load64(c->workload), .force_after_ms = DSDN_DUTY_FORCE_MS};
        dsdn_outbox_put(p->outbox, &duty, &(struct dsdn_ev_dispute_vote_cast){.workload = c->workload, .wrong = c->stage == CASE_WRONG});
    }
    for (uint32_t i = 0; i < DISPUTE_CASES; i++) {
        if (open[i]) continue;
        if (d->current == &d->cases[i]) end_current(d);
        if (d->cases[i].stage == CASE_WAITING) abstain(p, &d->cases[i], "the program has not finished in the time for voting");
        d->cases[i].stage = CASE_FREE;
    }
    if (!first || d->current || d->running) return;
    struct dispute_case *next = case_of(d, first->workload, first->closes_ms);
    const char *why = begin(p, s, next);
    if (why) abstain(p, next, why);
}

/* ---- transfers ---- */

static struct pin find_pin(void *self, const uint8_t node[32])
{
    const struct validator *p = self;
    return pin_of(host_state(p->host), node);
}

static bool find_address(void *self, const uint8_t node[32], char *out, size_t cap)
{
    const struct validator *p = self;
    return follower_address(&p->host->follower, node, out, cap);
}

static void take(void *self, const struct dsdn_client_out *out)
{
    struct validator *p = self;
    dsdn_object_fetch_take(&p->disputes.fetch, out);
}

int disputes_open(struct validator *p, struct dsdn_error *error)
{
    struct disputes *d = &p->disputes;
    uint8_t seed[32];
    if (getrandom(seed, sizeof seed, 0) != (ssize_t)sizeof seed) return dsdn_fail(error, DSDN_E_IO, "cannot get random bytes from the system");
    snprintf(d->dir, sizeof d->dir, "%.4000s/rerun", p->options->host.data);
    const struct dsdn_client_options client = {.genesis = p->genesis, .key = &p->key, .seed = seed};
    d->exchange = (struct dsdn_exchange){dsdn_client_new(&client), p->carrier, find_address, take, p, find_pin};
    return d->exchange.client ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for transfers");
}

void disputes_close(struct validator *p)
{
    struct disputes *d = &p->disputes;
    if (d->current) end_current(d);
    if (d->running && !uv_is_closing((uv_handle_t *)&d->process)) uv_close((uv_handle_t *)&d->process, NULL);
    if (d->exchange.client) dsdn_client_free(d->exchange.client);
}
