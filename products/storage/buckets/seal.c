/* seal.c: decides when a bucket gets a round of sealing, and tells those who wait for one. */
#include "products/storage/buckets/seal_private.h"

#include "roles/amount.h"
#include "products/storage/buckets/loss.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    INTERVAL_SHARE = 1000, /* of the retention */
    INTERVAL_MIN_MS = 60000,
    RETRY_MS = 5000,
    RETRY_DOUBLINGS = 10,
    FAILURES_TOLD = 3, /* so many in a row end the wait for a seal; a rollback causes one */
    LATE_MS = 3600000, /* until a round that waits counts as trouble */
};

void seal_free(struct bucket *b)
{
    struct sealer *z = b->sealing.sealer;
    bucket_cursor_free(b->sealing.search);
    if (z) {
        seal_round_free(z->round);
        lock_counting_free(z->counting);
        free(z->rows.items);
        free(z->census_rows.items);
        free(z->record.volumes.items);
        free(z);
    }
    b->sealing = (struct sealing){0};
}

bool seal_is_named_writer(const struct bucket *b)
{
    return *b->settings.writer.name && !bucket_check_writer(b, NULL);
}

/* A writer that was taken over leaves its locks to the new one. */
static bool may_seal(const struct bucket *b)
{
    return b->ours && !b->settings.deleted && !bucket_check_writer(b, NULL);
}

/* The newest that another process has made, which may have left its locks unsealed. */
static uint64_t foreign_generation(const struct bucket *b)
{
    for (uint32_t i = 0; i < b->commit.progress_cnt; i++)
        if (b->commit.progress[i].origin != b->space->origins[0]) return b->commit.progress[i].generation;
    return 0;
}

/* ---- the schedule ---- */

/* Locked volumes cannot be merged, so a longer lock waits longer for others to share them. */
static void schedule(struct bucket *b, uint64_t until_ms)
{
    uint64_t share_ms = dsdn_capped_sub(until_ms, lock_now(b)) / INTERVAL_SHARE;
    uint64_t due_ms = b->space->now_ms + MIN(MAX(share_ms, INTERVAL_MIN_MS), LOCK_DAY_MS);
    if (!b->sealing.due_ms || due_ms < b->sealing.due_ms) b->sealing.due_ms = due_ms;
}

void seal_schedule(struct bucket *b, uint64_t until_ms, uint64_t units)
{
    struct sealer *z = sealer_of(b);
    if (z) z->expected = dsdn_capped_sub(z->expected, units);
    b->sealing.owed = dsdn_capped_add(b->sealing.owed, units);
    schedule(b, until_ms);
    seal_reserve(b->space);
}

/* Commits without a new lock count too, since a seal records what has replaced or deleted a locked version.
 */
static bool is_due(struct bucket *b)
{
    const struct space *s = b->space;
    const struct sealer *z = b->sealing.sealer;
    if (z->failures)
        return s->now_ms - z->failed_ms >= (uint64_t)RETRY_MS
                                               << (z->asked ? 0 : MIN(z->failures, RETRY_DOUBLINGS));
    if (z->asked || !s->options.seals) return z->asked;
    if (z->scanned.gap_first && s->now_ms >= z->probe_ms) return true;
    if (foreign_generation(b) > z->done_generation || (!z->done_generation && z->seals)) return true;
    if (!b->sealing.due_ms && b->settings.features.lock.enabled && b->commit.generation > z->done_generation)
        schedule(b, z->newest.until_ms);
    return b->sealing.due_ms && s->now_ms >= b->sealing.due_ms;
}

/* ---- rounds ---- */

static void begin_round(struct bucket *b)
{
    struct sealer *z = b->sealing.sealer;
    struct seal_round *r = z->round = calloc(1, sizeof *r);
    if (!r) return;
    r->serial = b->space->serial;
    r->begun_ms = b->space->now_ms;
    r->owed = b->sealing.owed;
    b->sealing.owed = b->sealing.due_ms = z->unpaid = 0;
    if (foreign_generation(b) > z->done_generation) z->searched = false;
}

static void end_round(struct bucket *b, int rc)
{
    struct sealer *z = b->sealing.sealer;
    if (!rc) {
        z->done_serial = z->round->serial;
        z->done_generation = z->round->commit.generation;
        z->failures = 0;
        z->failure.code = DSDN_OK;
        z->expected = 0;
    } else if (rc != DSDN_E_AGAIN) {
        z->failures++;
        z->failed_ms = b->space->now_ms;
        dsdn_fail(&z->failure, rc, "the log does not hold the new locks of bucket %s: %s", b->settings.name,
                  z->waits.message);
    }
    z->unpaid = rc ? z->round->owed : 0;
    z->nonce = 0;
    z->asked = rc == DSDN_E_AGAIN;
    seal_round_free(z->round);
    z->round = NULL;
    b->space->changed = true;
}

static void step_bucket(struct bucket *b)
{
    const struct bucket_remote *remote = remote_of(b);
    if (seal_watch(b, NULL)) return;
    struct sealer *z = b->sealing.sealer;
    if (z->round && (z->undone || !may_seal(b))) end_round(b, DSDN_E_AGAIN);
    z->undone = false;
    z->nonce = space_log(b->space).nonce;
    if (b->space->options.seals) lock_census_keep(b);
    if (!may_seal(b)) {
        z->failure.code = DSDN_OK;
        if (b->sealing.owed || z->unpaid) {
            b->sealing.owed = z->unpaid = 0;
            seal_reserve(b->space);
        }
        return;
    }
    if (!z->round && is_due(b)) begin_round(b);
    if (!z->round) return;
    remote->reserve(remote->self, 0); /* it was set aside for this */
    int rc = seal_round_step(b, z->round, &z->waits);
    if (rc != DSDN_E_AGAIN) end_round(b, rc);
    seal_reserve(b->space);
}

static void ignore(void *self, struct bucket *b)
{
    (void)self, (void)b;
}

/* An earlier writer may have left locks in any bucket. */
static int list_buckets(struct space *s)
{
    int rc = space_list(s, ignore, NULL, NULL);
    if (rc != DSDN_E_AGAIN) s->seal_list_ms = rc ? s->now_ms + INTERVAL_MIN_MS : UINT64_MAX;
    return rc;
}

void seal_look_again(struct space *s)
{
    s->seal_list_ms = 0;
}

/* Each look at a head may cost a request, so an idle bucket gets one only after a transaction of the space.
 */
static bool needs_step(const struct bucket *b)
{
    const struct sealer *z = b->sealing.sealer;
    if (z && (z->asked || z->round)) return true;
    if (!b->space->options.seals || !b->ours) return false;
    if (b->sealing.due_ms || (z && (z->failures || z->counting || z->made.pack))) return true;
    return seal_is_named_writer(b) &&
           (!z || z->nonce != space_log(b->space).nonce || b->settings.features.lock.enabled);
}

void seal_step(struct space *s)
{
    if (!space_log(s).live) return;
    if (s->options.seals && s->now_ms >= s->seal_list_ms) (void)list_buckets(s);
    for (struct bucket *b = s->buckets; b; b = b->next)
        if (needs_step(b)) step_bucket(b);
}

uint32_t seal_propose(struct space *s, struct remote_change *changes, uint32_t cap)
{
    uint32_t cnt = 0;
    for (struct bucket *b = s->buckets; b; b = b->next) {
        const struct sealer *z = b->sealing.sealer;
        if (z && z->round && z->round->draft && !seal_watch(b, NULL) && !z->undone)
            cnt += draft_propose(z->round->draft, changes + cnt, cap - cnt);
    }
    return cnt;
}

/* ---- waiting ---- */

static bool lacks_funds(const struct sealer *z)
{
    return z->round && z->round->draft && z->round->draft->lacks_funds;
}

static int check_sealed(struct bucket *b, uint64_t serial, struct dsdn_error *error)
{
    if (!may_seal(b))
        return b->sealing.accepted && !b->settings.deleted && !b->space->options.is_guest
                   ? bucket_check_writer(b, error)
                   : DSDN_OK;
    int rc = seal_watch(b, error);
    if (rc) return rc;
    struct sealer *z = b->sealing.sealer;
    if (z->done_generation && z->done_serial >= serial && z->done_generation >= foreign_generation(b))
        return DSDN_OK;
    b->space->changed |= !z->asked;
    z->asked = true;
    if (z->round)
        return dsdn_fail(error, lacks_funds(z) ? DSDN_E_INCOMPLETE : DSDN_E_AGAIN, "%s", z->waits.message);
    if (!z->failures || b->space->now_ms - z->failed_ms >= RETRY_MS)
        return dsdn_fail(error, DSDN_E_AGAIN, "looking for new locks");
    if (z->failure.code == DSDN_E_INCOMPLETE)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", z->failure.message);
    return dsdn_fail(error,
                     z->failure.code == DSDN_E_IO && z->failures < FAILURES_TOLD ? DSDN_E_AGAIN : DSDN_E_IO,
                     "%s", z->failure.message);
}

static bool was_written(const struct bucket *b)
{
    return b->written_ms || b->published || b->first || (b->sealing.sealer && b->sealing.sealer->written);
}

/* All of them become due.  One that waits is reported before one that has failed, so that the others finish.
 */
static int check_all(struct space *s, uint64_t serial, bool only_written, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = DSDN_OK;
    for (struct bucket *b = s->buckets; b; b = b->next) {
        if (!b->ours || !b->known || bucket_is_set_aside(b) || (only_written && !was_written(b))) continue;
        int found = bucket_follow(b, &why);
        if (!found && may_seal(b)) found = check_sealed(b, serial, &why);
        if (found && rc != DSDN_E_AGAIN) rc = dsdn_fail(error, found, "%s", why.message);
    }
    return rc;
}

int seal_reached(struct space *s, struct bucket *bucket, uint64_t serial, struct dsdn_error *error)
{
    if (!space_writes(s)) return DSDN_OK;
    if (bucket) return check_sealed(bucket, serial, error);
    if (s->seal_list_ms != UINT64_MAX && list_buckets(s) == DSDN_E_AGAIN)
        return dsdn_fail(error, DSDN_E_AGAIN, "reading the list of buckets");
    return check_all(s, serial, false, error);
}

int seal_written(struct space *s, uint64_t serial, struct dsdn_error *error)
{
    return space_writes(s) ? check_all(s, serial, true, error) : DSDN_OK;
}

void seal_status(const struct space *s, struct seal_status *status)
{
    *status = (struct seal_status){.owed = 0};
    for (const struct bucket *b = s->buckets; b; b = b->next) {
        const struct sealer *z = b->sealing.sealer;
        status->has_locks |=
            may_seal(b) && was_written(b) && (b->settings.features.lock.enabled || b->sealing.accepted);
        if (!z) continue;
        const struct seal_round *r = z->round;
        uint64_t begun = !r ? z->unpaid : r->draft && r->draft->price ? r->draft->price : r->owed;
        status->owed = dsdn_capped_add(status->owed, dsdn_capped_add(b->sealing.owed, begun));
        status->expected = dsdn_capped_add(status->expected, z->expected);
        status->expected_ms = MAX(status->expected_ms, z->expected_ms);
        status->seals += z->seals;
        if (z->failure.code && (z->failure.code != DSDN_E_IO || z->failures >= FAILURES_TOLD))
            status->trouble = z->failure;
        if (lacks_funds(z) || (r && s->now_ms - r->begun_ms > LATE_MS))
            dsdn_fail(&status->trouble, lacks_funds(z) ? DSDN_E_INCOMPLETE : DSDN_E_IO,
                      "the log does not hold the new locks of bucket %s yet: %s", b->settings.name,
                      z->waits.message);
    }
}
