#include "services/host/join.h"

#include "net/backoff.h"
#include "net/clock.h"
#include "net/workers.h"
#include "services/host/join_fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PAUSE_LEAST_MS = 1000, PAUSE_MOST_MS = 120000, SHOWN_CAP = 64, PATH_CAP = 4200, NOTICE_CAP = 512 };

struct join_job {
    struct work_item item;
    struct workers *workers; /* attempts are rare, so each has its own pool */
    atomic_bool cancelled;
    bool done;
    char urls[COORDINATORS_MAX][COORDINATOR_URL_CAP];
    uint32_t cnt;
    char path[PATH_CAP];
    struct join_need need;
    /* Written by the job, and read once it is done. */
    struct join_found found;
    struct dsdn_error refusal;
    char shown[SHOWN_CAP]; /* the coordinator that `found` is from */
};

/* ---- the job ---- */

/* What a coordinator offered wrongly is more use to the reader of a message than that another one is down. */
static void ask_coordinators(struct work_item *item)
{
    struct join_job *job = (struct join_job *)item;
    for (uint32_t i = 0; i < job->cnt && !job->cancelled; i++) {
        struct offer_source source = {.url = job->urls[i], .cancelled = &job->cancelled};
        struct dsdn_error why = DSDN_ERROR_INIT;
        dsdn_http_shown(source.url, job->shown, sizeof job->shown);
        int rc = join_fetch(&source, &job->need, job->path, &job->found, &why);
        if (!rc) {
            job->refusal.code = DSDN_OK;
            break;
        }
        if (!job->refusal.code || job->refusal.code == DSDN_E_IO)
            dsdn_fail(&job->refusal, rc, "coordinator %s: %.300s", job->shown, why.message);
    }
}

static void on_done(struct work_item *item)
{
    ((struct join_job *)item)->done = true;
}

/* join_turn polls for the result. */
static void on_wake(void *self)
{
    (void)self;
}

static void free_job(struct join *j)
{
    workers_free(j->job->workers);
    (void)unlink(j->job->path);
    dsdn_signers_free(&j->job->need.signers);
    free(j->job);
    j->job = NULL;
}

static int start_job(struct join *j, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct join_job *job = j->job = calloc(1, sizeof *job);
    if (!job) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to fetch a checkpoint");
    job->cnt = j->coordinators->cnt;
    memcpy(job->urls, j->coordinators->urls, sizeof job->urls);
    snprintf(job->path, sizeof job->path, "%s/checkpoint.download", j->dir);
    int rc = join_need_of(follow, &job->need, error);
    job->need.pruned = j->pruned;
    job->need.now_ms = clock_time();
    job->item = (struct work_item){.run = ask_coordinators, .done = on_done};
    if (!rc) rc = workers_new(2, on_wake, NULL, &job->workers, error);
    if (rc)
        free_job(j);
    else
        workers_add(job->workers, WORK_USER, &job->item);
    return rc;
}

/* ---- the follower's thread ---- */

bool join_failed(struct join *j, enum dsdn_da_answer answer, struct dsdn_error *why)
{
    bool pruned = answer == DSDN_DA_PRUNED;
    if (!pruned && why->code != DSDN_E_UNVERIFIED) return false;
    if (!j->coordinators || !j->coordinators->cnt) {
        size_t len = strlen(why->message);
        snprintf(why->message + len, sizeof why->message - len, "; %s",
                 pruned ? "use an archival node, or continue from a checkpoint with --coordinator URL or --trusted-state ROOT:FILE"
                        : "with --coordinator URL it is fetched automatically");
        return false;
    }
    const char *detail = strstr(why->message, " (");
    if (pruned)
        snprintf(j->cause, sizeof j->cause, "%.*s", detail ? (int)(detail - why->message) : (int)sizeof j->cause - 1,
                 why->message);
    else
        snprintf(j->cause, sizeof j->cause, "the trusted Celestia header is older than the trusting period");
    j->blocked = true;
    j->pruned = pruned;
    return true;
}

void join_reset(struct join *j)
{
    j->blocked = false;
    j->refusal.code = DSDN_OK;
    j->pause_ms = 0;
    if (!j->job) return;
    j->job->cancelled = true;
    free_job(j);
}

static void announce(const struct join *j, const struct join_job *job)
{
    const struct join_found *found = &job->found;
    char notice[NOTICE_CAP], who[SHOWN_CAP] = "the sequencer alone (no validators are known)", root[65];
    if (found->validator_cnt) snprintf(who, sizeof who, "%u of %u validators", found->signed_cnt, found->validator_cnt);
    dsdn_hex_encode(found->declared.root, 32, root);
    if (found->checkpoint)
        snprintf(notice, sizeof notice, "continuing from the checkpoint after batch %llu from %s: root %s, declared by %s",
                 (unsigned long long)found->declared.sequence, job->shown, root, who);
    else
        snprintf(notice, sizeof notice, "trusting the Celestia header of height %llu from %s, signed by the sequencer",
                 (unsigned long long)found->header.height, job->shown);
    if (j->switching) j->switching(j->self, notice);
}

static int finish_job(struct join *j, struct dsdn_follow *follow, bool *moved, struct dsdn_error *error)
{
    struct join_job *job = j->job;
    struct dsdn_store_info log;
    int rc = DSDN_OK;
    dsdn_store_info(dsdn_follow_store(follow), &log);
    j->refusal = job->refusal;
    /* A fallback layer may have extended the log meanwhile. */
    bool overtaken = job->found.checkpoint && job->found.declared.sequence < log.next_sequence;
    if (!job->refusal.code && !overtaken) {
        announce(j, job);
        if (job->found.checkpoint) rc = dsdn_follow_switch(follow, job->path, job->found.declared.root, error);
        if (!rc) j->header = job->found.header;
        *moved = !rc;
        j->blocked = !*moved;
    }
    j->pause_ms = backoff_next(j->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
    j->retry_ms = *moved ? 0 : clock_ticks() + j->pause_ms;
    free_job(j);
    return rc;
}

int join_turn(struct join *j, struct dsdn_follow *follow, bool *moved, struct dsdn_error *error)
{
    *moved = false;
    if (j->job) workers_done(j->job->workers);
    if (j->job) return j->job->done ? finish_job(j, follow, moved, error) : DSDN_OK;
    return j->blocked && clock_ticks() >= j->retry_ms ? start_job(j, follow, error) : DSDN_OK;
}

void join_explain(const struct join *j, struct dsdn_error *why)
{
    if (j->refusal.code)
        dsdn_fail(why, j->refusal.code, "%s; %.250s", j->cause, j->refusal.message);
    else
        dsdn_fail(why, DSDN_E_INCOMPLETE, "%s; asking a coordinator", j->cause);
}

struct dsdn_origin join_trusted(const struct join *j, const struct dsdn_follow *follow)
{
    struct dsdn_origin logged = {.height = 0};
    dsdn_follow_anchor(follow, &logged.height, logged.hash);
    return j->header.height > logged.height ? j->header : logged;
}
