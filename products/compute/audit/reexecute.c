#include "products/compute/audit/reexecute.h"

#include "products/compute/audit/objects.h"
#include "products/audit/decide/words.h"
#include "products/audit/tell/members.h"
#include "log/array.h"
#include "log/io.h"
#include "log/machine.h"
#include "log/source.h"
#include "roles/dsdn.h"
#include "roles/reducers.h"
#include "roles/work/queries.h"
#include "products/compute/workload/workload.h"
#include "net/workers.h"
#include "log/text/plural.h"

#include <inttypes.h>
#include <stdlib.h>

enum { LISTED_MAX = 10000 /* that a report names of each kind */ };
#define RUN_BYTES (UINT64_C(512) << 20) /* what one run takes at most, with its files and hashes */
#define SLICE     (UINT64_C(1) << 26)   /* steps between two looks at whether we are to stop */
#define UNKNOWN   UINT64_MAX

enum verdict { NOT_RUN, GOOD, WRONG, VERDICTS };

/* What a node said about a workload.  A further node's result is sealed, and follows that of the first one
 * if there is any. */
struct result {
    uint64_t sequence;
    uint8_t workload[32], node[32], operator[32];
    struct dsdn_workload_ids ids;
    uint64_t steps_max;
    struct dsdn_wasm_commitment said;
    bool sealed; /* false: of the first node */
    uint8_t seal[32];
    uint8_t *list;    /* roots of its trace, when it had to name them in a game; else NULL */

    enum verdict verdict;
    const char *why;     /* it was not run */
    uint32_t differs;    /* bit i: fields[i] */
    uint64_t first_step; /* after so many steps is the first state of its trace that is false, or UNKNOWN */
};

struct reexecution {
    struct result *results;
    size_t cnt, cap;
    struct dsdn_buffer posted; /* of struct result: sealed ones whose workloads have no commitment yet */
    struct objects *objects;
    const struct audit_options *options;
};

static const struct {
    const char *name;
    size_t at, len;
} fields[] = {
#define FIELD(name, member)                                                                                  \
    {                                                                                                        \
        name, offsetof(struct dsdn_wasm_commitment, member),                                                 \
            sizeof((struct dsdn_wasm_commitment *)0)->member                                                 \
    }
    FIELD("input_hash", input_hash),        FIELD("output_hash", output_hash),
    FIELD("output_bytes", output_bytes),    FIELD("state_root_before", store_before),
    FIELD("state_root_after", store_after), FIELD("instructions", steps),
    FIELD("trace_root", trace_root),
#undef FIELD
};
enum { FIELDS = sizeof fields / sizeof *fields, SEALED = FIELDS };

static const char *field_name(uint32_t i)
{
    return i == SEALED ? "result" : fields[i].name;
}

struct reexecution *reexecution_new(void)
{
    return calloc(1, sizeof(struct reexecution));
}

void reexecution_free(struct reexecution *r)
{
    if (!r) return;
    for (size_t i = 0; i < r->cnt; i++) free(r->results[i].list);
    free(r->results);
    dsdn_buffer_free(&r->posted);
    objects_free(r->objects);
    free(r);
}

/* ---- what the log says ---- */

static int add(struct reexecution *r, const struct result *x, struct dsdn_error *error)
{
    if (!ARRAY_ADD(r->results, r->cnt, r->cap, *x))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu results", r->cnt + 1);
    return DSDN_OK;
}

static void set_node(struct result *x, const struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_node_find(s, node);
    memcpy(x->node, node, 32);
    memset(x->operator, 0, 32);
    if (row != DSDN_NO_ROW) memcpy(x->operator, dsdn_node_at(s, row)->operator, 32);
}

static struct result result_of(const struct dsdn_state *s, const struct dsdn_prepared *p, uint32_t op,
                               const uint8_t workload[32])
{
    struct result x = {
        .sequence = p->batch.header.sequence, .why = "re-execution stopped before it", .first_step = UNKNOWN};
    memcpy(x.workload, workload, 32);
    set_node(&x, s, p->ops[op].author);
    return x;
}

static void set_program(struct result *x, const struct dsdn_row_workload *w)
{
    memcpy(x->ids.program, w->program, 32);
    memcpy(x->ids.input_hash, w->input_hash, 32);
    memcpy(x->ids.state_root, w->state_root_before, 32);
    x->steps_max = w->steps_max;
}

static int note_seal(struct reexecution *r, const struct dsdn_state *s, const struct dsdn_prepared *p,
                     uint32_t op, const struct dsdn_ev_redundant_result_posted *e, struct dsdn_error *error)
{
    uint32_t row = dsdn_workload_find(s, e->workload);
    if (row == DSDN_NO_ROW || dsdn_workload_at(s, row)->kind != DSDN_WORK_WASM) return DSDN_OK;
    struct result x = result_of(s, p, op, e->workload);
    set_program(&x, dsdn_workload_at(s, row));
    x.sealed = true;
    memcpy(x.seal, e->result, 32);
    return dsdn_buffer_add(&r->posted, (const uint8_t *)&x, sizeof x, error);
}

/* Adds the posted results of a workload, or with NULL of all, that no commitment will follow. */
static int add_uncommitted(struct reexecution *r, const uint8_t *workload, struct dsdn_error *error)
{
    const struct result *posted = (const struct result *)r->posted.bytes;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < r->posted.len / sizeof *posted; i++)
        if (!workload || dsdn_equal32(posted[i].workload, workload)) rc = add(r, &posted[i], error);
    return rc;
}

/* Drops the posted results of a workload. */
static void forget_seals(struct reexecution *r, const uint8_t workload[32])
{
    struct result *posted = (struct result *)r->posted.bytes;
    size_t kept = 0;
    for (size_t i = 0; i < r->posted.len / sizeof *posted; i++)
        if (!dsdn_equal32(posted[i].workload, workload)) posted[kept++] = posted[i];
    r->posted.len = kept * sizeof *posted;
}

/* Adds a sealed result to those that follow results[first], unless it is among them. */
static int add_sealed(struct reexecution *r, const struct dsdn_state *s, size_t first, const uint8_t node[32],
                      const uint8_t seal[32], struct dsdn_error *error)
{
    struct result x = r->results[first];
    if (dsdn_zero32(node)) return DSDN_OK;
    for (size_t i = first + 1; i < r->cnt; i++)
        if (dsdn_equal32(r->results[i].node, node) && dsdn_equal32(r->results[i].seal, seal)) return DSDN_OK;
    set_node(&x, s, node);
    x.sealed = true;
    memcpy(x.seal, seal, 32);
    return add(r, &x, error);
}

/* The row also has seals from before the span, but from protocol 3.0.0 on it drops those of nodes that
 * disagree. */
static int add_seals(struct reexecution *r, const struct dsdn_state *s, const struct dsdn_row_workload *w,
                     struct dsdn_error *error)
{
    const struct result *posted = (const struct result *)r->posted.bytes;
    size_t first = r->cnt - 1;
    int rc = add_sealed(r, s, first, w->second, w->second_result, error);
    if (!rc) rc = add_sealed(r, s, first, w->third, w->third_result, error);
    for (size_t i = 0; !rc && i < r->posted.len / sizeof *posted; i++)
        if (dsdn_equal32(posted[i].workload, w->workload))
            rc = add_sealed(r, s, first, posted[i].node, posted[i].seal, error);
    forget_seals(r, w->workload);
    return rc;
}

static const char *why_not_run(const struct dsdn_row_workload *w)
{
    if (!w) return "the workload ended in the same batch";
    if (w->kind == DSDN_WORK_MATRIX) return "matrix products are not re-executed";
    if (dsdn_work_exact(w)) return "`dsdn run --repeat` checks a public exact run of an image";
    return "only redundant executors can confirm the result of a Linux program";
}

static int note(struct reexecution *r, const struct dsdn_state *s, const struct dsdn_prepared *p, uint32_t op,
                const struct dsdn_ev_execution_committed *e, struct dsdn_error *error)
{
    struct result x = result_of(s, p, op, e->workload);
    uint32_t row = dsdn_workload_find(s, e->workload), execution = dsdn_execution_find(s, e->workload);
    if (execution != DSDN_NO_ROW) memcpy(x.operator, dsdn_execution_at(s, execution)->operator, 32);
    memcpy(x.said.input_hash, e->input_hash, 32);
    memcpy(x.said.output_hash, e->output_hash, 32);
    memcpy(x.said.store_before, e->state_root_before, 32);
    memcpy(x.said.store_after, e->state_root_after, 32);
    memcpy(x.said.trace_root, e->trace_root, 32);
    x.said.output_bytes = e->output_bytes;
    x.said.steps = e->instructions;
    const struct dsdn_row_workload *w = row == DSDN_NO_ROW ? NULL : dsdn_workload_at(s, row);
    if (!w || w->kind != DSDN_WORK_WASM) {
        x.why = why_not_run(w);
        return add(r, &x, error);
    }
    set_program(&x, w);
    int rc = add(r, &x, error);
    return rc ? rc : add_seals(r, s, w, error);
}

/* How many states the trace of a run with so many steps has. */
static uint32_t states(const struct result *x)
{
    return (uint32_t)((x->said.steps - 1) / DSDN_WASM_INTERVAL) + 2;
}

static void trace_hash(const uint8_t *roots, uint32_t cnt, uint8_t hash[32])
{
    struct dsdn_wasm_extent trace = {.len = 32 * (uint64_t)cnt};
    dsdn_wasm_area_root(roots, trace.len, trace.root);
    dsdn_wasm_trace_hash(&trace, hash);
}

/* The first list of a game has the states whose hash the node committed to.  Of a run with two states both
 * follow from the log anyway. */
static int note_list(struct reexecution *r, const struct dsdn_list *roots, struct dsdn_error *error)
{
    uint8_t hash[32];
    if (roots->count <= 2) return DSDN_OK;
    trace_hash(roots->items, roots->count, hash);
    for (size_t i = r->cnt; i-- > 0;) {
        struct result *x = &r->results[i];
        if (x->list || x->sealed || states(x) != roots->count) continue;
        if (!dsdn_equal32(x->said.trace_root, hash)) continue;
        x->list = malloc(roots->len);
        if (!x->list) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of states");
        memcpy(x->list, roots->items, roots->len);
    }
    return DSDN_OK;
}

int reexecution_batch(struct reexecution *r, const struct dsdn_state *s, const struct dsdn_prepared *p,
                      struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < p->op_cnt && !rc; i++) {
        const struct dsdn_op *op = &p->ops[i];
        union {
            struct dsdn_ev_execution_committed result;
            struct dsdn_ev_bisection_move move;
            struct dsdn_ev_redundant_result_posted seal;
            struct dsdn_ev_workload_submitted order;
        } e;
        bool result = op->event == dsdn_EVENT_execution_committed,
             move = op->event == dsdn_EVENT_bisection_move,
             seal = op->event == dsdn_EVENT_redundant_result_posted,
             order = op->event == dsdn_EVENT_workload_submitted;
        if (p->outcomes[i] != DSDN_RESULT(OK) || !(result || move || seal || order)) continue;
        rc = dsdn_event_decode(&dsdn_event_table.events[op->event], op->version, op->payload, op->len, &e,
                               error);
        if (!rc && result) rc = note(r, s, p, i, &e.result, error);
        if (!rc && move && !e.move.pick) rc = note_list(r, &e.move.roots, error);
        if (!rc && seal) rc = note_seal(r, s, p, i, &e.seal, error);
        if (!rc && order) { /* the key of an expired workload can be used for another program */
            uint8_t key[32];
            dsdn_work_key(op->author, e.order.workload, key);
            rc = add_uncommitted(r, key, error);
            forget_seals(r, key);
        }
    }
    return rc;
}

/* ---- running ---- */

/* The first state of a node's trace that is not one of the run's, whose roots are given.  Its last state
 * follows from what it said; those on the way are in the log as one hash, unless a game made it name them. */
static uint64_t first_false(const struct result *x, const uint8_t *roots, uint32_t cnt)
{
    uint32_t said = states(x);
    uint8_t *list = malloc(32 * (size_t)said), end[32], hash[32];
    uint64_t first = UNKNOWN;
    if (!list) return UNKNOWN;
    for (uint32_t i = 0; i < said; i++) /* a run that has ended stays as it is */
        memcpy(list + 32 * (size_t)i, roots + 32 * (size_t)(i < cnt ? i : cnt - 1), 32);
    for (uint32_t i = 0; x->list && i + 1 < said && first == UNKNOWN; i++)
        if (!dsdn_equal32(x->list + 32 * (size_t)i, list + 32 * (size_t)i)) first = i * DSDN_WASM_INTERVAL;
    dsdn_wasm_end_hash(x->said.steps, x->said.output_bytes, x->said.output_hash, x->said.store_after, end);
    memcpy(list + 32 * (size_t)(said - 1), end, 32);
    trace_hash(list, said, hash);
    bool only_the_end = x->list || said == 2 || dsdn_equal32(hash, x->said.trace_root);
    if (first == UNKNOWN && only_the_end && !dsdn_equal32(end, roots + 32 * (size_t)(cnt - 1)))
        first = x->said.steps;
    free(list);
    return first;
}

static void compare(struct result *x, const struct dsdn_wasm_commitment *c, const uint8_t *roots,
                    uint32_t cnt)
{
    if (!x->sealed) {
        for (uint32_t i = 0; i < FIELDS; i++)
            if (memcmp((const char *)c + fields[i].at, (const char *)&x->said + fields[i].at,
                       fields[i].len) != 0)
                x->differs |= 1u << i;
        if (x->differs) x->first_step = first_false(x, roots, cnt);
    } else {
        const struct dsdn_work_found found = {c->output_hash, c->store_after, c->trace_root, c->output_bytes, c->steps};
        uint8_t seal[32];
        dsdn_work_seal(x->node, x->workload, &found, seal);
        if (!dsdn_equal32(seal, x->seal)) x->differs = 1u << SEALED;
    }
    x->verdict = x->differs ? WRONG : GOOD;
}

/* Returns why not; NULL: they are there. */
static const char *take(const struct reexecution *r, const uint8_t hash[32], const char *missing,
                        struct dsdn_view *out, uint8_t **bytes)
{
    uint8_t nothing[32];
    dsdn_workload_hash((struct dsdn_view){NULL, 0}, nothing);
    if (dsdn_equal32(hash, nothing)) return NULL;
    const char *path = objects_find(r->objects, hash);
    if (!path) return missing;
    if (dsdn_io_read_file(&dsdn_io_system, path, DSDN_WASM_STORE_MAX, bytes, &out->len, NULL))
        return "a file in --objects can no longer be read";
    out->bytes = *bytes;
    return NULL;
}

static const char *run(const struct reexecution *r, struct dsdn_workload *w, struct result *x, size_t cnt)
{
    struct dsdn_workload_ids ids;
    struct dsdn_wasm_image now = {.status = DSDN_WASM_RUNNING};
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t root_cnt;
    if (dsdn_workload_load(w, &ids, NULL) || memcmp(&ids, &x->ids, sizeof ids) != 0)
        return "a file in --objects has changed or does not fit in memory";
    int rc = dsdn_workload_begin(w, true, NULL);
    for (uint64_t step = SLICE; !rc && !now.status; step += SLICE) {
        if (options_stopped(r->options)) return x->why;
        rc = dsdn_wasm_go(w->run, step, NULL);
        dsdn_wasm_look(w->run, &now);
    }
    if (!rc) rc = dsdn_wasm_commit(w->run, &c, &roots, &root_cnt, NULL);
    if (rc) return "not enough memory to run it";
    for (size_t i = 0; i < cnt; i++) compare(&x[i], &c, roots, root_cnt);
    return NULL;
}

/* Of one workload: the result of its first node, and those of further ones. */
static void run_again(const struct reexecution *r, struct result *x, size_t cnt)
{
    struct dsdn_workload w = {.steps_max = x->steps_max};
    uint8_t *bytes[3] = {NULL, NULL, NULL};
    const char *why = take(r, x->ids.program, "its module is not in --objects", &w.module, &bytes[0]);
    if (!why) why = take(r, x->ids.input_hash, "its input is not in --objects", &w.input, &bytes[1]);
    if (!why) why = take(r, x->ids.state_root, "its store is not in --objects", &w.store, &bytes[2]);
    if (!why) why = run(r, &w, x, cnt);
    dsdn_workload_end(&w);
    for (int i = 0; i < 3; i++) free(bytes[i]);
    for (size_t i = 0; i < cnt && why; i++) x[i].why = why;
}

/* One workload to run again.  A job writes only to its own results. */
struct job {
    struct work_item item;
    const struct reexecution *r;
    struct result *results;
    size_t cnt;
};

static void run_job(struct work_item *item)
{
    const struct job *job = (struct job *)item;
    if (job->results->steps_max && !options_stopped(job->r->options)) run_again(job->r, job->results, job->cnt);
}

static void job_done(struct work_item *item)
{
    (void)item;
}

static void no_wake(void *self)
{
    (void)self;
}

static bool shares_run(const struct result *first, const struct result *x)
{
    return x->sealed && x->steps_max == first->steps_max && memcmp(&x->ids, &first->ids, sizeof x->ids) == 0;
}

static int run_all(struct reexecution *r, uint64_t threads, struct dsdn_error *error)
{
    struct workers *workers = NULL;
    struct job *jobs = calloc(r->cnt, sizeof *jobs);
    if (!jobs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu results", r->cnt);
    if (threads > 1) (void)workers_new((uint32_t)threads, no_wake, NULL, &workers, NULL); /* else on this thread */
    for (size_t from = 0, end; from < r->cnt; from = end) {
        for (end = from + 1; end < r->cnt && shares_run(&r->results[from], &r->results[end]);) end++;
        jobs[from] = (struct job){{.run = run_job, .done = job_done}, r, &r->results[from], end - from};
        if (workers)
            workers_add(workers, WORK_USER, &jobs[from].item);
        else
            run_job(&jobs[from].item);
    }
    workers_free(workers);
    free(jobs);
    return DSDN_OK;
}

static uint64_t count(const struct reexecution *r, enum verdict verdict)
{
    uint64_t cnt = 0;
    for (size_t i = 0; i < r->cnt; i++) cnt += r->results[i].verdict == verdict;
    return cnt;
}

static int judge(const struct reexecution *r, struct dsdn_error *error)
{
    uint64_t wrong = count(r, WRONG), missing = count(r, NOT_RUN);
    const struct result *x = r->results;
    if (!wrong && !missing) return DSDN_OK;
    while (x->verdict != (wrong ? WRONG : NOT_RUN)) x++;
    if (wrong)
        dsdn_fail(error, DSDN_E_PROOF,
                  "%" PRIu64 " of %s failed re-execution; the first is from node %s for workload %s", wrong,
                  COUNTED(r->cnt, "result", "results"), HEX(x->node), HEX(x->workload));
    else
        dsdn_fail(error, DSDN_E_INCOMPLETE,
                  "%" PRIu64 " of %s could not be re-executed; the first is for workload %s: %s", missing,
                  COUNTED(r->cnt, "result", "results"), HEX(x->workload), x->why);
    dsdn_error_in(error, x->sequence);
    return wrong ? DSDN_E_PROOF : DSDN_E_INCOMPLETE;
}

int reexecution_run(struct reexecution *r, const struct audit_options *options, struct dsdn_error *error)
{
    uint64_t room = dsdn_machine_memory_bytes() / 2 / RUN_BYTES;
    uint64_t threads = options_jobs(options);
    int rc = add_uncommitted(r, NULL, error);
    if (rc || !r->cnt) return rc;
    if (threads > room) threads = room;
    if (threads > r->cnt) threads = r->cnt;
    r->options = options;
    rc = objects_open(options, &r->objects, error);
    if (!rc) rc = run_all(r, threads, error);
    if (rc) return rc;
    return options_stopped(r->options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted during re-execution")
                       : judge(r, error);
}

/* ---- telling ---- */

uint64_t reexecution_good(const struct reexecution *r)
{
    return count(r, GOOD);
}

static void put_result(struct dsdn_text *t, const struct result *x)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "seq", x->sequence);
    dsdn_text_member_hex(t, "workload", x->workload, 32);
    dsdn_text_member_hex(t, "node", x->node, 32);
    dsdn_text_member_hex(t, "operator", x->operator, 32);
    if (x->verdict == NOT_RUN) {
        dsdn_text_member_string(t, "why", x->why);
    } else {
        dsdn_text_key(t, "differs");
        dsdn_text_open(t, '[');
        for (uint32_t i = 0; i <= SEALED; i++)
            if (x->differs >> i & 1) dsdn_text_string(t, field_name(i));
        dsdn_text_close(t, ']');
        member_u64(t, "first_step", x->first_step, x->first_step != UNKNOWN);
    }
    dsdn_text_close(t, '}');
}

static void line_result(struct dsdn_text *t, const struct result *x)
{
    dsdn_text_format(t, "%-13s workload %s, node %s, operator %s: ",
                     x->verdict == WRONG ? "false result:" : "not run:", HEX(x->workload), HEX(x->node), HEX(x->operator));
    if (x->verdict == NOT_RUN) {
        dsdn_text_format(t, "%s\n", x->why);
        return;
    }
    const char *before = "";
    for (uint32_t i = 0; i <= SEALED; i++) {
        if (!(x->differs >> i & 1)) continue;
        dsdn_text_format(t, "%s%s", before, field_name(i));
        before = ", ";
    }
    if (x->sealed)
        dsdn_text_format(t, " is wrong; it is sealed, so no details are available\n");
    else if (x->first_step == UNKNOWN)
        dsdn_text_format(t, "; the log does not show which state is the first wrong one\n");
    else
        dsdn_text_format(t, "; the first wrong state is after %" PRIu64 " steps\n", x->first_step);
}

/* Those with a verdict, up to LISTED_MAX. */
static void each(const struct reexecution *r, enum verdict verdict, struct dsdn_text *t,
                 void (*tell)(struct dsdn_text *t, const struct result *x))
{
    for (size_t i = 0, told = 0; i < r->cnt && told < LISTED_MAX; i++) {
        if (r->results[i].verdict != verdict) continue;
        tell(t, &r->results[i]);
        told++;
    }
}

void reexecution_json(const struct reexecution *r, struct dsdn_text *t)
{
    static const char *const names[VERDICTS] = {[NOT_RUN] = "not_run", [GOOD] = "good", [WRONG] = "wrong"};
    static const char *const lists[VERDICTS] = {[NOT_RUN] = "missing", [WRONG] = "false"};
    dsdn_text_key(t, "results");
    dsdn_text_open(t, '{');
    for (int i = 0; i < VERDICTS; i++) dsdn_text_member_u64(t, names[i], count(r, (enum verdict)i));
    for (int i = 0; i < VERDICTS; i++) {
        if (!lists[i]) continue;
        dsdn_text_key(t, lists[i]);
        dsdn_text_open(t, '[');
        each(r, (enum verdict)i, t, put_result);
        dsdn_text_close(t, ']');
    }
    dsdn_text_close(t, '}');
}

void reexecution_lines(const struct reexecution *r, struct dsdn_text *t)
{
    dsdn_text_format(t, "%-13s %zu: %" PRIu64 " reproduced, %" PRIu64 " false, %" PRIu64 " not run\n",
                     "results:", r->cnt, count(r, GOOD), count(r, WRONG), count(r, NOT_RUN));
    each(r, WRONG, t, line_result);
    each(r, NOT_RUN, t, line_result);
}
