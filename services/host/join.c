#include "services/host/join.h"

#include "adapters/expired.h"
#include "adapters/p2p/discovery.h"
#include "net/backoff.h"
#include "net/clock.h"
#include "net/workers.h"
#include "roles/dsdn.h"
#include "services/host/p2p/p2p.h"
#include "services/host/tickets.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PAUSE_LEAST_MS = 1000, PAUSE_MOST_MS = 120000, PATH_CAP = 4200, NOTICE_CAP = 512 };
enum {
    POLL_MS = 2,
    WAIT_MS = 20,
    LISTS_MS = 20000,       /* for a peer that knows whether there are checkpoints */
    OWN_NODE_MS = 3000,     /* the same, for a follower that can do without peers */
    LINKS_MS = 3000,        /* for further links, if the first peers have no checkpoint */
    STARTING_ROUNDS = 16,   /* unfinished ones, before it reads from the genesis after all; */
    STARTING_DOUBLINGS = 7, /* or so many that ran out of time */
};

struct join_job {
    struct work_item item;
    struct workers *workers; /* attempts are rare, so each has its own pool */
    atomic_bool cancelled;
    bool done;
    bool early; /* further links were expected when it began */
    char urls[COORDINATORS_MAX][COORDINATOR_URL_CAP];
    uint32_t cnt;
    char path[PATH_CAP], partial[PATH_CAP];
    struct join_need need;
    struct dsdn_signers of_ticket; /* none, unless they are newer than the log */
    struct join_round round; /* run is NULL: no peer is asked */
    /* Set by the job, and cleared by the follower's thread when the task is done.  In between only that thread uses the task. */
    struct checkpoint_task *_Atomic task;
    bool task_started;
    /* Written by the job, and read once it is done. */
    struct join_found found;
    struct dsdn_engine *restored;
    struct dsdn_error refusal;
    char shown[JOIN_SHOWN_CAP]; /* the coordinator or peer that `found` is from */
};

/* ---- the job ---- */

/* What a coordinator offered wrongly is more use to the reader of a message than that another one is down. */
static void ask_coordinators(struct join_job *job)
{
    for (uint32_t i = 0; i < job->cnt && !job->cancelled; i++) {
        struct offer_source source = {.url = job->urls[i], .cancelled = &job->cancelled, .requests = &offer_over_http};
        struct dsdn_error why = DSDN_ERROR_INIT;
        dsdn_http_shown(source.url, job->shown, sizeof job->shown);
        int rc = join_fetch(&source, &job->need, job->path, &job->found, &why);
        if (!rc) {
            job->refusal.code = DSDN_OK;
            break;
        }
        if (!job->refusal.code || job->refusal.code == DSDN_E_IO || join_lacks_room(rc) ||
            (!i && job->refusal.code == DSDN_E_INCOMPLETE))
            dsdn_fail(&job->refusal, rc, "coordinator %s: %.300s", job->shown, why.message);
    }
}

static bool run_task(void *self, struct checkpoint_task *task)
{
    struct join_job *job = self;
    job->task = task;
    while (job->task && !job->cancelled) clock_sleep(POLL_MS);
    return !job->cancelled;
}

static void ask_all(struct join_job *job)
{
    job->refusal.code = DSDN_OK;
    (void)unlink(job->path); /* after a crash it is a link to the partial file */
    if (job->round.run && !join_ask_peers(&job->round, &job->need, job->path, &job->found, &job->refusal))
        memcpy(job->shown, job->round.shown, sizeof job->shown);
    else
        ask_coordinators(job);
}

/* After a quick change of validators, no chain of checkpoints leads from the log's signers to today's. */
static void ask(struct work_item *item)
{
    struct join_job *job = (struct join_job *)item;
    ask_all(job);
    if (job->refusal.code != DSDN_E_UNVERIFIED || !job->of_ticket.cnt || job->round.unfinished) return;
    dsdn_signers_free(&job->need.signers);
    job->need.signers = job->of_ticket;
    job->of_ticket = (struct dsdn_signers){.cnt = 0};
    ask_all(job);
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
    dsdn_signers_free(&j->job->of_ticket);
    dsdn_engine_free(j->job->restored);
    free(j->job);
    j->job = NULL;
}

/* Without this wait, the fastest peer alone would decide that the log is read from the genesis. */
static bool awaits_links(const struct join *j)
{
    return j->starting && clock_ticks() < j->links_ms && clock_ticks() < j->starting_ms && discovery_expects_links(j->p2p->discovery);
}

/* What the user gave counts as far as it is ahead of the log. */
static int trust_start(struct join_job *job, const struct join_start *start, struct dsdn_error *error)
{
    struct join_need *need = &job->need;
    int rc = DSDN_OK;
    if (start->pinned.sequence >= need->log_end) need->pinned = start->pinned;
    if (!need->log_end) need->computed = start->pinned;
    if (!need->log_end && start->validator_cnt) rc = join_need_validators(need, start->validators, start->validator_cnt, error);
    if (!rc && start->signers && start->signers->batches > need->log_end)
        rc = ticket_read_signers(start->signers, need->signers.genesis, &job->of_ticket, error);
    return rc;
}

static int start_job(struct join *j, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct join_job *job = j->job = calloc(1, sizeof *job);
    if (!job) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to fetch a checkpoint");
    job->cnt = j->coordinators ? j->coordinators->cnt : 0;
    if (job->cnt) memcpy(job->urls, j->coordinators->urls, sizeof job->urls);
    snprintf(job->partial, sizeof job->partial, "%s/" JOIN_PARTIAL, j->dir);
    if (j->p2p) job->round = (struct join_round){.run = run_task, .self = job, .partial = job->partial, .patience = j->patience};
    snprintf(job->path, sizeof job->path, "%s/checkpoint.download", j->dir);
    int rc = join_need_of(follow, &job->need, error);
    if (!rc) rc = trust_start(job, &j->start, error);
    job->early = awaits_links(j);
    job->need.restored = &job->restored;
    job->need.pruned = j->pruned;
    job->need.now_ms = clock_time();
    job->item = (struct work_item){.run = ask, .done = on_done};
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
    if (!j->p2p && (!j->coordinators || !j->coordinators->cnt)) {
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

void join_begin(struct join *j, struct dsdn_follow *follow, bool own_node)
{
    struct dsdn_store_info log;
    dsdn_store_info(dsdn_follow_store(follow), &log);
    if (!j->p2p || j->start.whole_history || log.next_sequence || dsdn_engine_catalogue(dsdn_follow_engine(follow)) != &dsdn_catalogue) return;
    j->starting = j->blocked = j->pruned = true;
    j->starting_ms = own_node ? clock_ticks() + OWN_NODE_MS : 0;
    snprintf(j->cause, sizeof j->cause, "the log is empty");
}

static void serve_task(struct join *j)
{
    struct checkpoint_task *task = j->job->task;
    if (!task) return;
    if (!j->job->task_started) checkpoint_start(j->p2p->checkpoints, task);
    j->job->task_started = !task->done;
    if (task->done) j->job->task = NULL;
}

uint32_t join_wait(struct join *j, uint32_t wait_ms)
{
    if (!j->p2p || (!j->job && !j->starting)) return wait_ms;
    if (j->job) serve_task(j);
    (void)p2p_turn(j->p2p, j->job && !j->job->task ? POLL_MS : wait_ms < WAIT_MS ? wait_ms : WAIT_MS);
    if (j->job) serve_task(j);
    return 0;
}

void join_close(struct join *j)
{
    if (!j->job) return;
    if (j->p2p) checkpoint_start(j->p2p->checkpoints, NULL);
    j->job->cancelled = true;
    free_job(j);
}

static void unblock(struct join *j)
{
    char partial[PATH_CAP];
    snprintf(partial, sizeof partial, "%s/" JOIN_PARTIAL, j->dir);
    if (j->p2p) (void)unlink(partial);
    j->blocked = j->starting = false;
    j->patience = (struct join_patience){.rounds = 0};
}

void join_reset(struct join *j)
{
    join_close(j);
    if (j->blocked) unblock(j);
    j->refusal.code = DSDN_OK;
    j->pause_ms = 0;
}

static void announce(const struct join *j, const struct join_job *job)
{
    const struct join_found *found = &job->found;
    char notice[NOTICE_CAP], who[JOIN_SHOWN_CAP] = "the sequencer alone (no validators are known)", root[65];
    if (found->validator_cnt) snprintf(who, sizeof who, "%u of %u validators", found->signed_cnt, found->validator_cnt);
    if (found->pinned) snprintf(who, sizeof who, "the ticket");
    dsdn_hex_encode(found->declared.root, 32, root);
    if (found->checkpoint)
        snprintf(notice, sizeof notice, "continuing from the checkpoint after batch %llu from %s: root %s, declared by %s",
                 (unsigned long long)found->declared.sequence, job->shown, root, who);
    else
        snprintf(notice, sizeof notice, "trusting the Celestia header of height %llu from %s, signed by the sequencer",
                 (unsigned long long)found->header.height, job->shown);
    if (j->switching) j->switching(j->self, notice);
}

/* A new follower keeps asking while a download is under way, or no peer has said whether there is a checkpoint. */
static bool keeps_starting(const struct join *j, const struct join_round *round)
{
    if (round->unfinished) return j->patience.rounds < STARTING_ROUNDS && j->patience.time_doublings < STARTING_DOUBLINGS;
    return j->doubted || (!round->answered && (!j->starting_ms || clock_ticks() < j->starting_ms));
}

/* The file becomes part of the log, so no link may remain through which a later download would overwrite it. */
static int switch_log(struct join_job *job, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct dsdn_engine *engine = job->restored;
    if (unlink(job->partial) != 0 && errno != ENOENT) return dsdn_fail_errno(error, errno, "cannot remove %.200s", job->partial);
    job->restored = NULL;
    return dsdn_follow_switch_restored(follow, job->path, job->found.declared.root, engine, error);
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
        if (job->found.checkpoint) rc = switch_log(job, follow, error);
        if (!rc) j->header = job->found.header;
        *moved = !rc;
    }
    j->patience = job->round.patience;
    j->doubted = job->early && job->round.answered && !job->round.unfinished && !rc;
    *moved |= !rc && j->starting && !keeps_starting(j, &job->round);
    bool soon = j->starting || job->round.unfinished;
    if (soon) j->refusal.code = DSDN_OK;
    j->pause_ms = soon && !rc ? PAUSE_LEAST_MS : backoff_next(j->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
    if (*moved) unblock(j);
    j->retry_ms = *moved || j->doubted || job->round.at_once ? 0 : clock_ticks() + j->pause_ms;
    free_job(j);
    return rc;
}

int join_turn(struct join *j, struct dsdn_follow *follow, bool *moved, struct dsdn_error *error)
{
    *moved = false;
    if (j->job) workers_done(j->job->workers);
    if (j->job) return j->job->done ? finish_job(j, follow, moved, error) : DSDN_OK;
    bool alone = j->p2p && !swarm_count(j->p2p->swarm);
    if (j->starting && !alone && !j->starting_ms) j->starting_ms = clock_ticks() + LISTS_MS;
    if (j->starting && !alone && !j->links_ms) j->links_ms = clock_ticks() + LINKS_MS;
    if (j->doubted && awaits_links(j)) return DSDN_OK;
    if (alone && (j->starting ? !j->starting_ms || clock_ticks() < j->starting_ms : !j->coordinators || !j->coordinators->cnt)) return DSDN_OK;
    return j->blocked && clock_ticks() >= j->retry_ms ? start_job(j, follow, error) : DSDN_OK;
}

void join_explain(const struct join *j, struct dsdn_error *why)
{
    const char *remedy = j->p2p && j->refusal.code == DSDN_E_UNVERIFIED ? "; if this lasts, join again with a new ticket from `dsdn peers invite`" : "";
    if (j->refusal.code && !j->pruned)
        dsdn_fail(why, j->refusal.code, "%s; %.170s; " EXPIRED_HEADER_ADVICE, j->cause, j->refusal.message);
    else if (j->refusal.code)
        dsdn_fail(why, j->refusal.code, "%s; %.250s%s", j->cause, j->refusal.message, remedy);
    else if (j->p2p && !j->pruned && !swarm_count(j->p2p->swarm)) /* a single sequencer may never get a peer */
        dsdn_fail(why, DSDN_E_AGAIN, "%s; no peer is connected; " EXPIRED_HEADER_ADVICE, j->cause);
    else if (j->p2p)
        dsdn_fail(why, DSDN_E_AGAIN, "%s; %s", j->cause, swarm_count(j->p2p->swarm) ? "asking peers for a checkpoint" : "no peer is connected");
    else
        dsdn_fail(why, DSDN_E_INCOMPLETE, "%s; asking a coordinator", j->cause);
}

struct dsdn_origin join_trusted(const struct join *j, const struct dsdn_follow *follow)
{
    struct dsdn_origin logged = {.height = 0};
    dsdn_follow_anchor(follow, &logged.height, logged.hash);
    return j->header.height > logged.height ? j->header : logged;
}
