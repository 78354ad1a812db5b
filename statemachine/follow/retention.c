#include "statemachine/retention.h"

#include "log/trim.h"
#include "statemachine/checkpoint.h"
#include "statemachine/follow/follow_internal.h"

#include <stdio.h>

static bool period_between(const struct dsdn_follow *f, const struct follow_checkpoint *older,
                           const struct follow_checkpoint *newer)
{
    return newer->time_ms >= older->time_ms && newer->time_ms - older->time_ms >= f->retention.period_ms;
}

/* ---- cut points ---- */

static bool cut_point_due(const struct dsdn_follow *f, size_t at)
{
    for (size_t i = at; i-- > 0;)
        if (f->checkpoints[i].cut_point) return period_between(f, &f->checkpoints[i], &f->checkpoints[at]);
    return true;
}

int dsdn_follow_retain(struct dsdn_follow *f, struct dsdn_retention retention, struct dsdn_error *error)
{
    if (retention.period_ms && !f->options.advance)
        return dsdn_fail(error, DSDN_E_USAGE, "a retention period requires the option `advance`");
    f->retention = retention;
    for (size_t i = 0; retention.period_ms && i < f->checkpoint_cnt; i++) {
        struct follow_checkpoint *c = &f->checkpoints[i];
        struct dsdn_checkpoint_info info;
        char path[FOLLOW_PATH + 64];
        dsdn_follow_checkpoint_path(f, path, c->next);
        if (!dsdn_store_starts_segment(f->store, c->next) || dsdn_checkpoint_info(f->io, path, &info, NULL)) continue;
        c->time_ms = info.time_ms;
        c->cut_point = cut_point_due(f, i);
    }
    return DSDN_OK;
}

int dsdn_follow_retention_note(struct dsdn_follow *f, struct dsdn_error *error)
{
    const struct dsdn_state *state = dsdn_engine_state(f->engine);
    struct follow_checkpoint *c = &f->checkpoints[f->checkpoint_cnt - 1];
    struct dsdn_store_info log;
    struct dsdn_error failure = DSDN_ERROR_INIT;
    if (!f->retention.period_ms) return DSDN_OK;
    c->time_ms = dsdn_head(state)->time_ms;
    c->needed_from = f->retention.oldest_needed ? f->retention.oldest_needed(state) : UINT64_MAX;
    if (!cut_point_due(f, f->checkpoint_cnt - 1)) return DSDN_OK;
    dsdn_store_info(f->store, &log);
    /* After a restart the log may be ahead of the state. */
    int rc = log.next_sequence == c->next ? dsdn_store_split(f->store, &failure) : DSDN_OK;
    if (rc && error) *error = failure;
    c->cut_point = !rc && dsdn_store_starts_segment(f->store, c->next);
    return rc;
}

/* ---- deleting ---- */

/* The newest cut point that may become the start of the log, given that `final` can no longer be rolled back. */
static struct follow_checkpoint *expired(struct dsdn_follow *f, struct follow_checkpoint *final)
{
    struct dsdn_position position;
    uint64_t unread = f->retention.oldest_unread ? f->retention.oldest_unread(f->retention.self) : UINT64_MAX;
    for (size_t i = (size_t)(final - f->checkpoints); i-- > 0 && f->checkpoints[i].next > f->first;) {
        struct follow_checkpoint *c = &f->checkpoints[i];
        if (c->cut_point && period_between(f, c, final) && c->next <= unread &&
            !dsdn_store_position(f->store, c->next, &position, NULL) && position.first_event <= final->needed_from)
            return c;
    }
    return NULL;
}

/* The checkpoint is about to become the only way to the state at the start of the log. */
static int prove(struct dsdn_follow *f, const struct follow_checkpoint *c, struct dsdn_error *error)
{
    struct dsdn_engine *engine = NULL;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_follow_restore(f, c, &engine, &why);
    dsdn_engine_free(engine);
    if (!rc) return DSDN_OK;
    return dsdn_fail(error, rc, "old history is kept for now, because the checkpoint after batch %llu cannot be restored: %.300s",
                     (unsigned long long)(c->next - 1), why.message);
}

static int start_at(struct dsdn_follow *f, uint64_t first, struct dsdn_error *error)
{
    char dir[FOLLOW_PATH + 64];
    int rc = dsdn_store_trim(f->store, first, error);
    if (rc) return rc;
    f->first = first;
    while (f->checkpoints[0].next < first) dsdn_follow_checkpoint_forget(f, 0);
    dsdn_follow_vouch_first(f); /* the index may have been rebuilt since the checkpoint was written */
    snprintf(dir, sizeof dir, "%s/checkpoints", f->dir);
    dsdn_store_remove_below(f->io, dir, ".checkpoint", first - 1); /* what a crash or a lost index left behind */
    return DSDN_OK;
}

static int trim_log(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct follow_checkpoint *final = NULL;
    struct dsdn_error failure = DSDN_ERROR_INIT;
    for (size_t i = 0; i < f->checkpoint_cnt && f->checkpoints[i].next <= f->recorded.next; i++) final = &f->checkpoints[i];
    struct follow_checkpoint *cut = final && final->needed_from ? expired(f, final) : NULL;
    if (!cut) return DSDN_OK;
    if (prove(f, cut, &failure)) {
        final->needed_from = 0; /* the next attempt comes with the next checkpoint */
        if (dsdn_error_exit(failure.code) == 4 || failure.code == DSDN_E_NOT_FOUND)
            dsdn_follow_checkpoint_forget(f, (size_t)(cut - f->checkpoints));
        return dsdn_follow_alarm(f, &failure, error);
    }
    int rc = start_at(f, cut->next, &failure);
    if (rc && error) *error = failure;
    return rc;
}

int dsdn_follow_trim(struct dsdn_follow *f, struct dsdn_error *error)
{
    if (!f->retention.period_ms || f->fatal.code) return DSDN_OK;
    int rc = trim_log(f, error);
    if (!rc) dsdn_store_trim_index(f->store);
    return rc;
}
