/* receipts.c: how fast an auditor checks a log of receipts, beside what their signatures and proofs take
 * alone.
 *
 *     dsdn-replay generate --seed 1 --events 1000000 --families income --protocol 2.0.0 -o year.dsdn
 *     bench-receipts year.dsdn [ROUNDS]
 *
 * From the first collection on, on two threads, in turn:
 *   verify   what `dsdn-replay --verify` does: read, check the archive, decode, all hashes, all signatures,
 * apply least    the signatures of batches, bundles and receipts over what they sign, and for each claim the
 * hash of the block that it shows and those up to the root: from bytes that are in memory and decoded Exit 3
 * when verifying has less than 0.6 of the rate. */
#include "bench/workload.h"
#include "log/archive.h"
#include "log/cpu.h"
#include "log/key_pool.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "statemachine/replay.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { THREADS = 2, HELD = 32, CHECKS = DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES };

struct spent {
    double seconds, used; /* by the clock; of processors */
};

static double used(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static struct spent since(struct spent begun)
{
    return (struct spent){workload_now() - begun.seconds, used() - begun.used};
}

static struct spent start(void)
{
    return (struct spent){workload_now(), used()};
}

static int open_log(const char *path, struct dsdn_source **source, struct dsdn_engine **e,
                    struct dsdn_error *error)
{
    int rc = dsdn_archive_open(&dsdn_io_system, path, DSDN_ARCHIVE_CHECKED, source, error);
    if (!rc) rc = dsdn_engine_new(&dsdn_catalogue, NULL, e, error);
    return rc ? rc : dsdn_engine_genesis(*e, (*source)->genesis.bytes, (*source)->genesis.len, error);
}

/* ---- verify ---- */

struct counted {
    uint64_t receipts, first; /* paid; batch of the first collection, UINT64_MAX: not there yet */
};

static int on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                      const struct dsdn_record *record, struct dsdn_error *error)
{
    struct counted *c = self;
    (void)e;
    bool known = c->first != UINT64_MAX;
    for (uint32_t i = 0; i < p->op_cnt; i++) {
        c->receipts += p->ops[i].event == dsdn_EVENT_claim_submitted && p->outcomes[i] == DSDN_OUTCOME_OK;
        if (p->ops[i].event == dsdn_EVENT_rent_collected && !known) c->first = record->sequence;
    }
    return known || c->first == UINT64_MAX ? DSDN_OK : dsdn_fail(error, DSDN_E_INTERRUPTED, "found");
}

/* Where receipts begin. */
static int find_first(const char *path, struct counted *c, struct dsdn_error *error)
{
    struct dsdn_source *source = NULL;
    struct dsdn_engine *e = NULL;
    struct dsdn_replay_result result;
    const struct dsdn_replay_options options = {
        .jobs = THREADS, .end = UINT64_MAX, .applied = on_applied, .self = c};
    int rc = open_log(path, &source, &e, error);
    if (!rc) rc = dsdn_replay(e, source, &options, &result, error);
    if (rc == DSDN_E_INTERRUPTED)
        rc = DSDN_OK;
    else if (!rc)
        rc = dsdn_fail(error, DSDN_E_USAGE, "nobody collects anything in this log");
    dsdn_source_close(source);
    dsdn_engine_free(e);
    return rc;
}

static int verify(const char *path, struct counted *c, struct spent *spent, struct dsdn_error *error)
{
    struct dsdn_source *source = NULL;
    struct dsdn_engine *e = NULL;
    struct dsdn_replay_result result;
    struct dsdn_replay_options options = {.jobs = THREADS, .end = c->first, .applied = on_applied, .self = c};
    struct dsdn_roots roots;
    int rc = open_log(path, &source, &e, error);
    if (!rc) rc = dsdn_replay(e, source, &options, &result, error);
    if (!rc) {
        c->receipts = 0;
        options.end = UINT64_MAX;
        options.checks = CHECKS;
        *spent = start();
        rc = dsdn_source_seek(source, c->first, error);
        if (!rc) rc = dsdn_replay(e, source, &options, &result, error);
        if (!rc) rc = dsdn_archive_check(source, error); /* what is left of it */
        *spent = since(*spent);
        if (!rc) rc = dsdn_engine_root(e, THREADS, &roots, error); /* once for a log, however long */
    }
    dsdn_source_close(source);
    dsdn_engine_free(e);
    return rc;
}

/* ---- least ---- */

struct held {
    struct dsdn_buffer buffer;
    struct dsdn_prepared batch;
};

struct worker {
    struct held *held;
    uint32_t cnt, *next; /* batch that nobody has taken */
    struct dsdn_key_cache *cache;
    struct dsdn_error error;
};

/* What the tree of a claim costs does not depend on which block was drawn. */
static void look_at_claims(const struct dsdn_prepared *p)
{
    struct dsdn_ev_claim_submitted e[DSDN_PATHS_MAX];
    struct dsdn_path paths[DSDN_PATHS_MAX];
    struct dsdn_view blocks[DSDN_PATHS_MAX];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < p->op_cnt; i++) {
        if (p->ops[i].event != dsdn_EVENT_claim_submitted) continue;
        if (dsdn_event_decode(&dsdn_event_table.events[p->ops[i].event], p->ops[i].version, p->ops[i].payload,
                              p->ops[i].len, &e[cnt], NULL))
            abort();
        const struct dsdn_list *path = &e[cnt].proof_path;
        blocks[cnt] = e[cnt].block;
        paths[cnt++] = (struct dsdn_path){.list = path, .leaves = path->count ? 1u << (path->count - 1) : 1};
        if (cnt == DSDN_PATHS_MAX) dsdn_blocks_follow(paths, blocks, cnt), cnt = 0;
    }
    dsdn_blocks_follow(paths, blocks, cnt);
}

static void *check(void *self)
{
    struct worker *w = self;
    for (uint32_t i; !w->error.code && (i = __atomic_fetch_add(w->next, 1, __ATOMIC_RELAXED)) < w->cnt;) {
        struct dsdn_prepared *p = &w->held[i].batch;
        if (!dsdn_prepare_hashes(&p, 1, DSDN_CHECK_SIGNATURES, &w->error))
            dsdn_prepare_verify(p, &dsdn_catalogue, 0, UINT32_MAX, w->cache, &w->error);
        look_at_claims(p);
    }
    return NULL;
}

static int check_all(struct held *held, uint32_t cnt, struct worker *workers, struct spent *spent,
                     struct dsdn_error *error)
{
    pthread_t threads[THREADS];
    uint32_t next = 0;
    struct spent begun = start();
    for (uint32_t i = 0; i < THREADS; i++) {
        workers[i].held = held;
        workers[i].cnt = cnt;
        workers[i].next = &next;
        if (pthread_create(&threads[i], NULL, check, &workers[i]))
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "no thread");
    }
    for (uint32_t i = 0; i < THREADS; i++) pthread_join(threads[i], NULL);
    begun = since(begun);
    spent->seconds += begun.seconds;
    spent->used += begun.used;
    for (uint32_t i = 0; i < THREADS; i++)
        if (workers[i].error.code) return *error = workers[i].error, error->code;
    return DSDN_OK;
}

static int least(const char *path, uint64_t first, struct spent *spent, struct dsdn_error *error)
{
    static struct held held[HELD];
    struct dsdn_source *source = NULL;
    struct worker workers[THREADS] = {{0}};
    int rc = dsdn_archive_open(&dsdn_io_system, path, 0, &source, error);
    if (!rc) rc = dsdn_source_seek(source, first, error);
    *spent = (struct spent){0, 0};
    struct dsdn_key_pool *pool = dsdn_key_pool_new(1u << 14); /* as in a replay */
    for (uint32_t i = 0; i < THREADS; i++) {
        workers[i] = (struct worker){.cache = dsdn_key_cache_new(1u << 14), .error = DSDN_ERROR_INIT};
        if (workers[i].cache) dsdn_key_cache_share(workers[i].cache, pool);
    }
    for (uint32_t cnt = HELD; !rc && cnt == HELD;) {
        struct dsdn_record record;
        for (cnt = 0; !rc && cnt < HELD; cnt += !rc) {
            rc = dsdn_source_next(source, &held[cnt].buffer, &record, error);
            if (!rc) rc = dsdn_prepare(&held[cnt].batch, &dsdn_catalogue, 1, record.batch, record.len, error);
        }
        if (rc == DSDN_E_AGAIN) rc = DSDN_OK;
        if (!rc) rc = check_all(held, cnt, workers, spent, error);
    }
    for (uint32_t i = 0; i < THREADS; i++) dsdn_key_cache_free(workers[i].cache);
    dsdn_key_pool_free(pool);
    dsdn_source_close(source);
    return rc;
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct counted c = {.first = UINT64_MAX};
    struct samples ratio = {.cnt = 0}, work = {.cnt = 0};
    uint32_t rounds = argc > 2 ? (uint32_t)strtoul(argv[2], NULL, 10) : 3;
    struct spent all, part;
    if (argc < 2) {
        fputs("usage: bench-receipts ARCHIVE [ROUNDS]\n", stderr);
        return 2;
    }
    int rc = dsdn_cpu_start(argv, &error);
    if (!rc) rc = find_first(argv[1], &c, &error);
    printf("%10s %12s %14s %14s %8s\n", "receipts", "a second", "us of a core", "least: us", "rate");
    for (uint32_t i = 0; !rc && i < rounds; i++) {
        rc = verify(argv[1], &c, &all, &error);
        if (!rc) rc = least(argv[1], c.first, &part, &error);
        if (rc) break;
        double cnt = (double)c.receipts;
        samples_add(&ratio, part.seconds / all.seconds);
        samples_add(&work, part.used / all.used);
        printf("%10.0f %12.0f %14.2f %14.2f %8.2f\n", cnt, cnt / all.seconds, 1e6 * all.used / cnt,
               1e6 * part.used / cnt, part.seconds / all.seconds);
    }
    if (rc) {
        fprintf(stderr, "bench-receipts: %s\n", error.message);
        return 2;
    }
    printf("%.2f of the rate of signatures and proofs alone (target 0.6); by processor time %.2f\n",
           samples_median(&ratio), samples_median(&work));
    return samples_median(&ratio) < 0.6 ? 3 : 0;
}
