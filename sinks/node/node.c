#include "sinks/node/private.h"

#include "net/backoff.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    JOBS_MAX = 16,         /* that are out at the same time, leaves aside */
    LEFTOVER_JOBS_MAX = 4, /* of those */
    AFFORD_MS = 1000,      /* between two looks at a task that the node cannot afford */
    READY_MAX = 512,       /* proofs that wait for a bundle: 5 KB each */
    DECLINED_MS = 3600000, /* see counts.declined_bytes */
    BROUGHT_MS = 120000    /* whoever brings a chunk comes again sooner */
};

struct dsdn_node *dsdn_node_new(const struct dsdn_node_options *options)
{
    struct dsdn_node *n = calloc(1, sizeof *n);
    if (!n) return NULL;
    n->options = *options;
    memcpy(n->genesis, options->genesis, 32);
    struct dsdn_node_options *o = &n->options;
    if (!o->fetches) o->fetches = 2;
    if (o->fetches > DSDN_NODE_FETCHES_MAX) o->fetches = DSDN_NODE_FETCHES_MAX;
    if (!o->pause_ms) o->pause_ms = 60000;
    if (!o->pause_max_ms) o->pause_max_ms = 64 * 60000;
    if (!o->gather_ms) o->gather_ms = 1000;
    if (!o->again_ms) o->again_ms = 20000;
    if (!o->check_ms) o->check_ms = 3600000;
    n->due_ms = n->pay.ready_ms = UINT64_MAX;
    n->builder = dsdn_batch_builder_new();
    if (n->builder) return n;
    free(n);
    return NULL;
}

void dsdn_node_free(struct dsdn_node *n)
{
    if (!n) return;
    for (uint32_t i = 0; i < n->task_cnt; i++) free(n->tasks[i].proof);
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) free(n->pay.claims[i].task.proof);
    free(n->pay.parked);
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++) {
        free(n->slots[i].piece);
        free(n->slots[i].sections);
    }
    node_compute_free(n);
    free(n->tasks);
    content_index_free(&n->contents);
    drops_free(&n->drops);
    free(n->before);
    free(n->lost);
    free(n->check);
    free(n->bundle);
    free(n->challenges.bundle);
    dsdn_batch_builder_free(n->builder);
    free(n);
}

/* ---- tasks ---- */

struct task *node_task(struct dsdn_node *n, const uint8_t chunk[32])
{
    uint32_t low = 0, high = n->task_cnt;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = memcmp(n->tasks[middle].chunk, chunk, 32);
        if (!order) return &n->tasks[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

void node_rest(struct dsdn_node *n, struct task *t)
{
    t->step = STEP_REST;
    n->news = true;
}

void node_forget(struct dsdn_node *n, struct task *t)
{
    if (t->step == STEP_READY) n->ready--;
    free(t->proof);
    t->proof = NULL;
    t->declines = false;
}

void node_ready(struct dsdn_node *n, struct task *t, uint64_t now_ms)
{
    t->step = STEP_READY;
    t->ready_ms = now_ms;
    n->ready++;
}

void node_fail(struct dsdn_node *n, struct task *t, int code, const char *why, uint64_t now_ms)
{
    t->tries++;
    t->next_ms = now_ms + backoff_after(t->tries, n->options.pause_ms, n->options.pause_max_ms);
    t->code = code;
    snprintf(t->why, sizeof t->why, "%s", why && *why ? why : dsdn_error_text(code));
    node_rest(n, t);
}

void node_well(struct task *t)
{
    t->tries = 0;
    t->next_ms = 0;
    t->code = 0;
}

struct dsdn_node_job *node_job(enum work work, const struct task *t, uint64_t time_ms, size_t bytes)
{
    struct dsdn_node_job *job = calloc(1, sizeof *job + bytes);
    if (!job) return NULL;
    job->work = work;
    job->time_ms = time_ms;
    if (!t) return job;
    memcpy(job->chunk, t->chunk, 32);
    memcpy(job->content, t->content, 32);
    memcpy(job->leaf_root, t->leaf_root, 32);
    job->size = t->size;
    job->leaf_size = t->leaf_size;
    job->due = t->due;
    return job;
}

bool node_same_proof(const struct dsdn_possession *a, const struct dsdn_possession *b)
{
    return a->leaf == b->leaf && a->leaves == b->leaves && a->bytes == b->bytes;
}

bool dsdn_node_stale(const struct dsdn_node *n)
{
    return n->stale;
}

void dsdn_node_stored(struct dsdn_node *n, const uint8_t chunk[32])
{
    struct task *t = node_task(n, chunk);
    if (t && t->step == STEP_WORK) t->uploaded = true;
    if (t && t->step == STEP_FETCH && t->follows) t->step = STEP_REST;
    if (!t || t->step != STEP_REST) return;
    t->have = HAVE_UNKNOWN;
    t->next_ms = 0;
    n->news = true;
}

void dsdn_node_full(struct dsdn_node *n, const uint8_t chunk[32], const char *why, uint64_t now_ms)
{
    struct task *t = node_task(n, chunk);
    if (!t || t->step != STEP_REST || !node_lacks(t) || t->hope)
        return; /* what others have is fetched, and has its own troubles */
    t->tries++;
    t->next_ms = now_ms + BROUGHT_MS;
    t->code = DSDN_E_NO_SPACE;
    snprintf(t->why, sizeof t->why, "%s", why);
    n->news = true;
}

void dsdn_node_retry(struct dsdn_node *n)
{
    for (uint32_t i = 0; i < n->task_cnt; i++)
        if (n->tasks[i].step != STEP_OVER) n->tasks[i].next_ms = 0; /* for a file in the trash, that is how long it is remembered */
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) n->pay.claims[i].task.next_ms = 0;
    for (uint32_t i = 0; i < n->pay.parked_cap; i++) n->pay.parked[i].next_ms = 0;
    n->full_ms = 0;
    n->news = true;
}

/* ---- what to do next ---- */

struct drops *dsdn_node_drops(struct dsdn_node *n)
{
    return &n->drops;
}

static bool is_drop(enum work what)
{
    return what == WORK_PURGE || what == WORK_TRASH;
}

/* Jobs overtake each other.  A proof waits for a drop of its content, or the log would count a replica whose file is about to go. */
static bool work(struct dsdn_node *n, struct task *t, enum work what, struct dsdn_node_out *out)
{
    if (what == WORK_PROVE && drops_have(&n->drops, t->content)) return false;
    if (is_drop(what) && n->drops.job_cnt >= DROPS_MAX) return false;
    struct dsdn_node_job *job = node_job(what, t, n->log_ms, 0);
    if (!job) return false;
    struct drop drop = {.has_job = true};
    memcpy(drop.content, t->content, 32);
    if (is_drop(what) && !drops_add(&n->drops, &drop)) return free(job), false;
    if (what != WORK_RESERVE) t->step = STEP_WORK;
    t->uploaded = false;
    n->jobs++;
    *out = (struct dsdn_node_out){.what = DSDN_NODE_WORK, .job = job};
    return true;
}

/* The state says that this replica goes; does it for ever? */
static bool leave(struct dsdn_node *n, struct task *t, const struct dsdn_node_view *v,
                  struct dsdn_node_out *out)
{
    if (t->aim == AIM_LEAVE) return false;
    if (t->aim == AIM_REMOVE) return node_ready(n, t, v->now_ms), false;
    if (v->settled < t->since || node_pay_needs(n, t->content)) return false;
    if (!t->shared && t->have != HAVE_NO)
        return work(n, t, t->reason == REMOVED_DELETED && !t->unpaid && !t->elsewhere ? WORK_PURGE : WORK_TRASH, out);
    if (t->aim == AIM_PURGE)
        node_ready(n, t, v->now_ms);
    else {
        t->step = STEP_OVER;
        t->next_ms = v->now_ms + DSDN_CHUNKS_TRASH_MS;
    }
    return false;
}

/* Another node can take at once what this one has no room for. */
static bool decline(struct dsdn_node *n, struct task *t, const struct dsdn_node_view *v)
{
    if (!t->assigned || !node_lacks(t) || t->code != DSDN_E_NO_SPACE ||
        dsdn_protocol_is_outdated(dsdn_head(v->state)->version) || !node_has_spare_gas(n, v->state))
        return false;
    t->declines = true;
    node_ready(n, t, v->now_ms);
    if (t->size > n->counts.declined_bytes) n->counts.declined_bytes = t->size;
    n->declined_ms = v->now_ms;
    n->full_ms = 0; /* the other assignments fit, or are declined too */
    return true;
}

/* One task that rests; true: *out is to be done. */
static bool move(struct dsdn_node *n, struct task *t, const struct dsdn_node_view *v,
                 struct dsdn_node_out *out)
{
    if (t->step != STEP_REST || decline(n, t, v)) return false;
    node_mend(n, t, v->now_ms);
    if (t->next_ms > v->now_ms) {
        if (t->next_ms < n->pass_due) n->pass_due = t->next_ms;
        return false;
    }
    if (t->aim == AIM_REPORT && t->have == HAVE_YES && !node_affords(n, t, v->state))
        t->aim = AIM_RESTORE; /* the file is back before its loss could be reported */
    if (!node_affords(n, t, v->state)) {
        if (v->now_ms + AFFORD_MS < n->pass_due) n->pass_due = v->now_ms + AFFORD_MS;
        return false;
    }
    if (t->aim >= AIM_PURGE) return leave(n, t, v, out);
    if (t->aim == AIM_REPORT) return node_ready(n, t, v->now_ms), false;
    if (t->have == HAVE_NO && !t->hope && t->code == DSDN_E_NO_SPACE)
        node_well(t);                                              /* nobody brings it any more */
    bool waits = n->ready >= (t->pressing ? 2 * READY_MAX : READY_MAX); /* until a bundle is made */
    if (t->have == HAVE_NO || waits) return false;                      /* fetch_begin gets what is missing */
    return work(n, t, WORK_PROVE, out);
}

/* The same bytes come in already: a node has one file for all chunks of one content. */
static bool comes(const struct dsdn_node *n, const uint8_t content[32])
{
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++)
        if (n->slots[i].used && dsdn_equal32(n->slots[i].content, content)) return true;
    return false;
}

/* Assignments expire, so they do not wait for the refilling of a disk.  Then the chunk with the fewest live copies goes first. */
static bool is_more_urgent(const struct task *t, const struct task *other)
{
    if (t->follows != other->follows)
        return other->follows; /* anybody can declare a chunk and never bring it */
    return t->assigned != other->assigned ? t->assigned : t->live < other->live;
}

/* Whole large chunks have slots of their own, so that small chunks and single leaves do not wait for hours.
 */
static bool is_lengthy(const struct task *t)
{
    return dsdn_size_is_large(t->size) && !t->mends;
}

static bool fetch_begin(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out)
{
    struct slot *slot = NULL;
    struct task *best = NULL;
    uint32_t running[2] = {0, 0}; /* by is_lengthy */
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++) {
        running[n->slots[i].lengthy] += n->slots[i].used;
        if (!slot && !n->slots[i].used) slot = &n->slots[i];
    }
    if (!slot) return false;
    if (v->now_ms < n->full_ms) {
        if (n->full_ms < n->pass_due) n->pass_due = n->full_ms;
        return false;
    }
    for (uint32_t i = 0; i < n->task_cnt; i++) {
        struct task *t = &n->tasks[i];
        if ((t->step == STEP_REST || t->aim == AIM_REPORT) && node_lacks(t) && (t->hope || t->follows) &&
            running[is_lengthy(t)] < n->options.fetches && t->next_ms <= v->now_ms &&
            (!best || is_more_urgent(t, best)) && !comes(n, t->content))
            best = t;
    }
    if (!best || !work(n, best, WORK_RESERVE, out)) return false;
    memset(slot, 0, sizeof *slot);
    slot->used = true;
    slot->size = best->size;
    slot->lengthy = is_lengthy(best);
    slot->hash_cnt = UINT32_MAX; /* room is not reserved yet */
    memcpy(slot->chunk, best->chunk, 32);
    memcpy(slot->content, best->content, 32);
    best->refutes = false;
    if (best->aim != AIM_REPORT) best->step = STEP_FETCH;
    return true;
}

static bool check_out(struct dsdn_node *n, struct dsdn_node_out *out)
{
    if (!n->check || n->checking) return false;
    n->checking = true;
    *out = (struct dsdn_node_out){.what = DSDN_NODE_WORK, .job = n->check};
    n->check = NULL;
    return true;
}

/* The file of an upload that was given up, or an orphan.  There may be thousands, so most jobs are left to the tasks. */
static bool drop_leftover(struct dsdn_node *n, struct dsdn_node_out *out)
{
    struct drop *drop = n->drops.job_cnt < LEFTOVER_JOBS_MAX ? drops_waiting(&n->drops) : NULL;
    struct dsdn_node_job *job = drop ? node_job(drop->purges ? WORK_PURGE : WORK_TRASH, NULL, drop->time_ms, 0) : NULL;
    if (!job) return false;
    memcpy(job->content, drop->content, 32);
    job->is_leftover = true;
    drops_start(&n->drops, drop);
    n->jobs++;
    *out = (struct dsdn_node_out){.what = DSDN_NODE_WORK, .job = job};
    return true;
}

bool dsdn_node_next(struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out)
{
    n->stale |= !n->listed && n->check_ms && v->now_ms >= n->check_ms; /* only a look begins a check */
    if (v->now_ms - n->declined_ms >= DECLINED_MS) n->counts.declined_bytes = 0;
    if (node_slot_stop(n, out) || node_slot_abort(n, v->now_ms, out) || node_slot_begin(n, v, out) ||
        check_out(n, out) || drop_leftover(n, out) || node_pay_next(n, v, out) || node_compute_next(n, v, out))
        return true;
    while (n->news || v->now_ms >= n->due_ms) {
        if (!n->at) {
            n->news = false;
            n->pass_due = UINT64_MAX;
        }
        while (n->at < n->task_cnt && n->jobs < JOBS_MAX)
            if (move(n, &n->tasks[n->at++], v, out)) return n->news = true;
        if (n->at < n->task_cnt) break; /* go on when a job is done */
        n->at = 0;
        if (fetch_begin(n, v, out)) return n->news = true;
        n->due_ms = n->pass_due;
        if (n->due_ms <= v->now_ms) n->due_ms = v->now_ms + 1;
    }
    return node_say(n, v, out);
}

uint64_t dsdn_node_due(const struct dsdn_node *n)
{
    uint64_t say = node_say_due(n);
    return say < n->due_ms ? say : n->due_ms;
}

/* ---- what came of work ---- */

/* Not there, or not whole: it has to be fetched.  What the log has as live is missing now. */
static void absent(struct dsdn_node *n, struct task *t, const struct dsdn_node_job *job, uint64_t now_ms)
{
    bool first = t->have == HAVE_UNKNOWN; /* and not after it was fetched */
    if (t->uploaded) {                    /* the job may have looked too early */
        node_rest(n, t);
        return;
    }
    t->have = HAVE_NO;
    t->mends = job->have.place == DSDN_CHUNK_STORED;
    node_mend(n, t, now_ms);
    if (t->aim == AIM_PROVE && t->due.bytes && t->due.leaves) dsdn_node_lost(n, t->content);
    if (first)
        node_rest(n, t);
    else
        node_fail(n, t, job->code, job->error.message, now_ms);
}

static void proved(struct dsdn_node *n, struct task *t, struct dsdn_node_job *job, uint64_t now_ms)
{
    t->refutes = false;
    if (node_resumes(n, t, job, now_ms)) return;
    switch (job->code) {
    case DSDN_OK:
        if (t->have == HAVE_YES) n->counts.fetched++;
        t->have = HAVE_UNKNOWN;
        t->step = STEP_OVER;
        n->stale |= t->aim == AIM_RESTORE; /* it is no longer missing, and no batch will show that */
        if (t->aim == AIM_RESTORE) return;
        t->proof = job;
        node_ready(n, t, now_ms);
        return;
    case DSDN_E_NOT_FOUND:
    case DSDN_E_CHECKSUM:
    case DSDN_E_INCOMPLETE: absent(n, t, job, now_ms); return;
    case DSDN_E_IO: /* the file may be intact, and the only copy: the proof is tried again */
    case DSDN_E_NO_SPACE:
    case DSDN_E_NO_MEMORY:
    case DSDN_E_AGAIN: node_fail(n, t, job->code, job->error.message, now_ms); return;
    default: /* the log declares another hash than that of the bytes */
        t->have = HAVE_NO;
        if (job->code == DSDN_E_MALFORMED && node_refute(n, t, now_ms)) return;
        node_fail(n, t, job->code, job->error.message, now_ms);
    }
}

void dsdn_node_done(struct dsdn_node *n, struct dsdn_node_job *job, uint64_t now_ms)
{
    struct task *t = node_task(n, job->chunk);
    n->news = true;
    if ((job->code == DSDN_E_IO || job->code == DSDN_E_NO_SPACE) && n->options.failed) n->options.failed(n->options.self, &job->error);
    if (job->work == WORK_CHECK) {
        node_inventory_done(n, job);
    } else if (job->work == WORK_CLAIM) {
        if (node_pay_shown(n, job, now_ms)) return;
    } else if (job->work == WORK_LEAF || job->work == WORK_DECODED) {
        node_leaf_done(n, job, now_ms);
    } else {
        n->jobs--;
        if (is_drop(job->work)) drops_end(&n->drops, job->content, !job->code);
        if (job->is_leftover) {
            if (!job->code) dsdn_node_lost(n, job->content); /* a rollback may have brought its replica back */
        } else if (job->work == WORK_RESERVE) {
            node_reserved(n, job, now_ms);
        } else if (t && t->step == STEP_WORK) {
            bool proves = job->work == WORK_PROVE, fits = proves == (t->aim <= AIM_RESTORE);
            if (!fits || (proves && !node_same_proof(&job->due, &t->due)))
                node_rest(n, t); /* the state asks for something else by now */
            else if (proves)
                proved(n, t, job, now_ms);
            else if (job->code)
                node_fail(n, t, job->code, job->error.message, now_ms);
            else {
                dsdn_node_lost(n, t->content); /* should a replica have come meanwhile that needs it */
                t->have = HAVE_NO;
                node_well(t);
                node_rest(n, t);
            }
            if (t->proof == job) return; /* kept until the log has it */
        }
    }
    free(job);
}

/* ---- what it is doing ---- */

void dsdn_node_counts(const struct dsdn_node *n, struct dsdn_node_counts *counts)
{
    *counts = n->counts;
    counts->left_out = n->expired != 0;
    node_compute_counts(n, counts);
    for (uint32_t i = 0; i < n->task_cnt; i++) {
        const struct task *t = &n->tasks[i];
        if (t->step == STEP_OVER) continue;
        if (t->aim >= AIM_PURGE)
            counts->leaving++;
        else
            counts->wanted++;
        counts->troubles += t->code != 0;
    }
    for (uint32_t i = 0; i < n->pay.claim_cnt; i++) counts->troubles += n->pay.claims[i].task.code != 0;
    for (uint32_t i = 0; i < DSDN_NODE_FETCHES_MAX; i++) counts->fetching += n->slots[i].used;
}

bool dsdn_node_trouble(const struct dsdn_node *n, uint32_t *at, struct dsdn_node_trouble *out)
{
    while (*at < n->task_cnt + n->pay.claim_cnt) {
        uint32_t i = (*at)++;
        const struct task *t = i < n->task_cnt ? &n->tasks[i] : &n->pay.claims[i - n->task_cnt].task;
        if (!t->code) continue;
        *out = (struct dsdn_node_trouble){t->chunk, t->content, t->tries, t->next_ms, t->code, t->why};
        return true;
    }
    return false;
}
