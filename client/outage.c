#include "client/outage.h"

#include "adapters/avail.h"
#include "client/agent.h"
#include "statemachine/system.h"

#include <stdio.h>

enum {
    GRACE_MS = 5000,       /* without progress before a reader goes on; a slow link needs a few seconds for one header */
    FALLBACK_MS = 3000,    /* for the fallback layers to respond */
    OVERDUE_MS = 20000,    /* a transaction that takes longer may be in a batch that only the fallback layers have */
    SEEN_MS = 10000,       /* for them to deliver another of the batches that the home has seen */
    SEEN_BEAT_MS = 50,
    OLD_BLOCK_MS = 30000,  /* the primary makes a block every few seconds */
    OLD_BATCH_MS = 150000, /* an idle coordinator publishes a batch every minute */
    STOPPED_MS = 300000    /* from then on batches go to the fallback layers */
};

static uint64_t age_of(uint64_t time_ms)
{
    uint64_t now = clock_time();
    return now > time_ms ? now - time_ms : 0;
}

static uint64_t batch_age(const struct follower *f)
{
    return age_of(dsdn_head(follower_state(f))->time_ms);
}

/* Time since the newest block or batch that was read, whichever is younger. */
static uint64_t log_age(const struct follower *f)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(f->follow, &log);
    uint64_t block = age_of(log.newest.time_ms), batch = batch_age(f);
    return block < batch ? block : batch;
}

/* Avail's head has no time. */
static uint64_t head_age(const struct follower *f)
{
    struct dsdn_follow_status log;
    if (!dsdn_avail_genesis(&f->genesis)) return age_of(dsdn_da_head(f->da).time_ms);
    dsdn_follow_status(f->follow, &log);
    return age_of(log.newest.time_ms);
}

void client_outage_open(struct dsdn *a)
{
    char path[LOG_COPY_PATH + 16];
    (void)snprintf(path, sizeof path, "%s/certificates", a->copy.dir);
    /* The validators have the certificates too, so a damaged file is only a delay. */
    if (dsdn_shelf_open(&dsdn_io_system, path, a->follower.genesis.hash, &a->outage.certificates, NULL)) {
        a->outage.certificates = NULL;
        (void)remove(path);
    }
    a->follower.fallback.shelf = a->outage.certificates;
    a->follower.hold_fallback = true;
    follower_open_layers(&a->follower);
}

void client_outage_close(struct dsdn *a)
{
    struct dsdn_follow_status log;
    if (!a->outage.certificates) return;
    fallback_close(&a->follower.fallback);
    dsdn_follow_status(a->follower.follow, &log);
    (void)dsdn_shelf_settled(a->outage.certificates, log.settled, NULL);
    dsdn_shelf_close(a->outage.certificates);
    a->outage.certificates = NULL;
}

/* A hosted node that is down may return its provider's error page.  A node that refuses the token, has pruned or returns false
 * proofs is an error to correct, not an outage. */
static bool is_unavailable(const struct follower *f)
{
    return f->why.code == DSDN_E_AGAIN || f->why.code == DSDN_E_MALFORMED;
}

/* Old batches beside new blocks mean that the coordinator cannot post, which also sends batches to the fallback layers. */
static bool needs_fallback(const struct follower *f)
{
    struct dsdn_follow_status log;
    if (follower_behind(f)) return is_unavailable(f);
    dsdn_follow_status(f->follow, &log);
    if (log.included < log.next) return true; /* an earlier command has followed them, and the primary has not caught up */
    return follower_away(f) || age_of(dsdn_da_head(f->da).time_ms) > OLD_BLOCK_MS || batch_age(f) > OLD_BATCH_MS;
}

static bool lacks_seen(const struct dsdn *a)
{
    return seen_is_newer(a->outage.seen, dsdn_head(follower_state(&a->follower)));
}

void client_outage_turn(struct dsdn *a)
{
    struct follower *f = &a->follower;
    f->prefer_fallback = !follower_behind(f);
    if (!a->tracker.pending || !a->outage.waiting_ms) a->outage.waiting_ms = a->tracker.pending ? clock_ticks() : 0;
    if (a->outage.fallback_ms || !*follower_layers(f)) return;
    const bool is_overdue = a->outage.waiting_ms && clock_ticks() - a->outage.waiting_ms > OVERDUE_MS;
    if (!needs_fallback(f) && (follower_behind(f) || !(is_overdue || lacks_seen(a)))) return;
    a->outage.fallback_ms = clock_ticks();
    f->hold_fallback = false;
    follower_open_layers(f);
}

bool client_outage_may_read(const struct dsdn *a, uint64_t stalled_ms)
{
    const struct follower *f = &a->follower;
    uint64_t timeout_ms = a->timeout_ms;
    return is_unavailable(f) && dsdn_head(follower_state(f))->sequence &&
           stalled_ms >= (timeout_ms < GRACE_MS ? timeout_ms : GRACE_MS);
}

bool client_outage_pending(const struct dsdn *a)
{
    const struct fallback *layers = &a->follower.fallback;
    if (layers->resuming || layers->peers_ahead) return true;
    if (layers->peers_current) return false;
    if (!layers->cnt) return a->coordinators.discovery.call && needs_fallback(&a->follower);
    return !fallback_current(layers) && clock_ticks() - a->outage.fallback_ms < FALLBACK_MS;
}

static int fail_older_than_seen(const struct dsdn *a, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "this home has seen %llu batches, but only %llu can be read now, so the result would be out of date; "
                     "try again later, or remove %.200s/" SEEN_FILE " to accept the older state",
                     (unsigned long long)a->outage.seen.batch_cnt,
                     (unsigned long long)dsdn_head(follower_state(&a->follower))->sequence, a->options.home);
}

int client_outage_await_seen(struct dsdn *a, struct dsdn_error *error)
{
    const struct follower *f = &a->follower;
    uint64_t batch_cnt = dsdn_head(follower_state(f))->sequence, moved_ms = clock_ticks();
    int rc = DSDN_OK;
    while (!rc && lacks_seen(a)) {
        const uint64_t waited_ms = clock_ticks() - moved_ms;
        if (waited_ms > a->timeout_ms || (waited_ms > SEEN_MS && a->use == AGENT_READS && is_unavailable(f)))
            return fail_older_than_seen(a, error);
        rc = agent_turn(a, SEEN_BEAT_MS, error);
        if (batch_cnt != dsdn_head(follower_state(f))->sequence) moved_ms = clock_ticks();
        batch_cnt = dsdn_head(follower_state(f))->sequence;
    }
    return rc;
}

void client_outage_report(struct dsdn *a)
{
    const struct follower *f = &a->follower;
    char age[REPORT_DURATION_LEN];
    bool reported = a->outage.reported;
    a->outage.reported = f->why.code || head_age(f) >= STOPPED_MS;
    if (reported || !a->outage.reported) return;
    if (fallback_current(&f->fallback))
        agent_info(a, "%s", TR(a, "the DA layer is unavailable; following its fallback layers"));
    else if (f->da->from_peers) /* the result may be out of date */
        agent_warn(a, TR(a, "warning: no peer has a recent block; using the local log, which is %s old and lacks any later changes"),
                   report_duration(a->words, log_age(f), age));
    else
        agent_warn(a,
                   f->why.code ? TR(a, "warning: the DA node is unavailable; using the local log, which is %s old and lacks any later changes")
                               : TR(a, "warning: the DA node has no recent block; the log is %s old and lacks any later changes"),
                   report_duration(a->words, log_age(f), age));
}
