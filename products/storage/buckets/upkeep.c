/* upkeep.c: one round of upkeep for a bucket.
 *
 *     compact   expire, survey, settle, check, delete, unmap, join, rewrite, publish
 *     merge             survey, settle, check, delete,        join,          publish
 *     purge     drain, survey, rewrite;  drain, survey, join;  drain, survey, settle, check, delete, unmap, remove
 *     sweep                              drain, survey, join;  drain, survey, settle, check, delete, unmap, remove
 *
 * If it has joined something, a further pass follows.  A bucket of format 1 is converted before the survey.
 *
 * A pack is deleted only if no commit needs it that is kept now or after any rollback, and nothing has named it since.  The transaction is
 * signed on a state whose head has been checked, so it cannot pass a commit that names the pack again. */
#include "products/storage/buckets/upkeep_private.h"

#include "products/storage/buckets/lifecycle.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    PASSES_MAX = 8,
    QUICK_SETTLEMENT_MS = 60000, /* that a caller would rather wait for than call again */
};

/* ---- waiting for the spool ---- */

static void note_spooled(void *self, const struct bucket_id *bucket, uint64_t id, bool open)
{
    struct upkeep *u = self;
    if (!open && !memcmp(bucket, &u->bucket->id, sizeof *bucket)) (void)pack_set_add(&u->spooled, id); /* otherwise it counts as spared */
}

static void begin_drain(struct upkeep *u)
{
    u->phase = UPKEEP_DRAIN;
    u->serial = u->bucket->space->serial;
    packs_each_spooled(u->bucket->space->packs, note_spooled, u);
}

int upkeep_await_settlement(struct upkeep *u, const char *what, struct dsdn_error *error)
{
    struct space *s = u->bucket->space;
    uint64_t settled = space_log(s).settled;
    s->upkeep_work += settled != u->settled;
    u->settled = settled;
    if (u->hurried) return dsdn_fail(error, DSDN_E_IO, "the rest has to wait until %s is settled", what);
    return dsdn_fail(error, DSDN_E_AGAIN, "waiting until %s is settled, which can take hours; it is safe to stop and repeat this later", what);
}

static int await_published(struct upkeep *u, struct dsdn_error *error)
{
    int rc = space_reached(u->bucket->space, u->bucket, u->serial, BUCKET_LOG, error);
    return rc == DSDN_E_EXISTS ? DSDN_OK : rc;
}

static int drain(struct upkeep *u, struct dsdn_error *error)
{
    struct bucket *b = u->bucket;
    int rc = await_published(u, error);
    if (rc) return rc;
    for (; u->spooled.cnt; u->spooled.cnt--)
        if (packs_stored(b->space->packs, &b->id, u->spooled.ids[u->spooled.cnt - 1], error) == DSDN_E_AGAIN) return DSDN_E_AGAIN;
    u->phase = UPKEEP_SURVEY;
    return DSDN_OK;
}

static int expire(struct upkeep *u, struct dsdn_error *error)
{
    int rc = u->bucket->settings.deleted ? DSDN_OK : expiry_step(u->bucket, &u->expiry, &u->report.expired_objects, error);
    if (rc == DSDN_E_AGAIN) return rc;
    if (rc) dsdn_fail(&u->failure, rc, "lifecycle rules: %s", error ? error->message : "");
    u->phase = UPKEEP_SURVEY;
    if (u->report.expired_objects) begin_drain(u);
    return DSDN_OK;
}

/* ---- the survey ---- */

static void drop_survey(struct upkeep *u)
{
    compaction_free(u->compaction);
    bucket_survey_free(u->survey);
    u->compaction = NULL;
    u->survey = NULL;
    merge_reset(&u->merge);
    checks_reset(u->bucket, &u->checks);
    u->has_doomed = u->has_dead = false;
    u->next = u->next_volume = u->successors.cnt = u->containers.cnt = 0;
    u->containers_stamp = 0;
}

static void begin_pass(struct upkeep *u)
{
    drop_survey(u);
    u->pass++;
    u->phase = UPKEEP_DRAIN;
    u->serial = u->bucket->merging.serial;
}

static void note_head(struct bucket *b, const struct remote_log *log)
{
    struct merging *m = &b->merging;
    if (log->settled < m->seen_in && m->seen_in <= log->sequence) return;
    memcpy(m->seen.root, b->root, 32);
    m->seen.moved_ms = b->moved_ms;
    m->seen_in = log->sequence;
}

static void forget_deleted_volumes(const struct bucket_survey *v)
{
    struct pack_set *set = &v->bucket->merging.published;
    size_t kept = 0;
    for (size_t i = 0; i < set->cnt; i++)
        if (survey_volume(v, set->ids[i])) set->ids[kept++] = set->ids[i];
    set->cnt = kept;
}

static int begin_survey(struct upkeep *u, struct dsdn_error *error)
{
    struct bucket *b = u->bucket;
    bool purges = u->mode == UPKEEP_PURGE;
    const struct survey_scope scope = {.shallow = u->mode == UPKEEP_MERGE || (u->compacted && !u->by_name),
                                       .sliced = !purges && b->space->options.upkeep_every_ms,
                                       .purges = purges,
                                       .slices = u->slices,
                                       .turn = b->space->origins[0] / 2 + b->merging.turn};
    int rc = survey_new(b, scope, &u->survey, error);
    if (rc) return rc;
    forget_deleted_volumes(u->survey);
    u->slices = u->survey->slices;
    u->survey->lenient = purges && !u->rewritten;
    u->survey->budget = u->by_name || purges ? NULL : &u->budget;
    u->serial = b->space->serial;
    u->report.replaced_bytes = u->report.locked_bytes = 0;
    if (!scope.shallow) u->report.spared_packs = u->report.spared_bytes = u->report.snapshot_bytes = 0;
    return DSDN_OK;
}

/* A purge drops the commits that show which packs and volumes have been published. */
static bool note_named(struct upkeep *u)
{
    const struct bucket_survey *v = u->survey;
    for (size_t i = 0; i < v->pack_cnt; i++)
        if (v->packs[i].marks & MARK_KEPT && !pack_set_add(&u->named, v->packs[i].id)) return false;
    for (size_t i = 0; i < v->volume_cnt; i++)
        if (v->volumes[i].pack_cnt && !pack_set_add(&u->bucket->merging.published, v->volumes[i].id)) return false;
    return true;
}

static int convert(struct upkeep *u, struct dsdn_error *error)
{
    int rc = bucket_convert(u->bucket, error);
    if (!rc) begin_drain(u);
    return rc;
}

/* The survey reports an index that cannot be read, and a pin that stays is tried again in the next round. */
static int unpin(struct upkeep *u, struct dsdn_error *error)
{
    int rc = bucket_unpin(u->bucket, space_log(u->bucket->space).time_ms, &u->unpinned_cnt, error);
    if (rc == DSDN_E_AGAIN) return rc;
    u->unpinned = true;
    if (u->unpinned_cnt) begin_drain(u);
    return DSDN_OK;
}

/* A deleted bucket is not converted: all that is left to do is to delete its packs. */
static int survey(struct upkeep *u, struct dsdn_error *error)
{
    if (!u->survey && u->bucket->commit.settings.format1 && !u->bucket->settings.deleted) return convert(u, error);
    if (!u->unpinned && u->mode != UPKEEP_MERGE) {
        const int unpinning = unpin(u, error);
        if (unpinning || u->phase != UPKEEP_SURVEY) return unpinning;
    }
    int rc = u->survey ? DSDN_OK : begin_survey(u, error);
    if (rc || (rc = stock_step(u->survey, error))) return rc;
    if (u->pass < PASSES_MAX && (rc = merge_undo_step(u->survey, &u->moved_back, error))) return rc;
    if (u->moved_back) {
        u->moved_back = false;
        begin_pass(u);
        return DSDN_OK;
    }
    if ((rc = survey_step(u->survey, error))) return rc;
    if (u->mode != UPKEEP_PURGE && !u->survey->scope.shallow && (rc = survey_covers_settled(u->survey, &u->covered, error))) return rc;
    if (!u->survey->scope.shallow) u->commit_cnt = u->survey->history.commit_cnt;
    u->phase = UPKEEP_SETTLE;
    if (u->mode == UPKEEP_PURGE && u->survey->volume_cnt && !u->purged_volumes.cnt) u->phase = UPKEEP_JOIN;
    if (!u->survey->lenient) return DSDN_OK;
    u->phase = UPKEEP_REWRITE;
    return note_named(u) ? DSDN_OK : merge_fail_memory(error);
}

void upkeep_note_write(struct upkeep *u, const struct bucket *b, const struct transaction *t)
{
    struct pack_set packs = {0};
    if (!u || u->bucket != b || !u->survey || u->survey->scope.shallow || u->phase > UPKEEP_JOIN) return;
    for (uint32_t i = 0; i < t->cnt; i++) u->survey->no_memory |= pack_set_add_value(&packs, t->changes[i].key, t->changes[i].value, NULL) != DSDN_OK;
    for (size_t i = 0; i < packs.cnt; i++) {
        struct surveyed_pack *p = survey_pack(u->survey, packs.ids[i]);
        if (p) p->marks |= MARK_LATER;
        if (!u->survey->stocked) u->survey->no_memory |= !pack_set_add(&u->survey->named_early, packs.ids[i]);
    }
    free(packs.ids);
}

/* ---- deleting ---- */

/* After a rollback.  The next survey counts every pack that the log still has, so the report keeps only those that have gone. */
static void begin_again(struct upkeep *u)
{
    struct upkeep_report *r = &u->report;
    deletion_recount(u);
    u->purged_volumes.cnt = u->bucket->merging.checked.cnt = 0;
    r->spared_packs = r->spared_bytes = r->snapshot_bytes = 0;
    drop_survey(u);
    begin_drain(u);
}

/* The survey is started again if the state that it saw has been rolled back. */
static int follow(struct upkeep *u, struct dsdn_error *error)
{
    const struct bucket_survey *v = u->survey;
    const struct bucket *b = u->bucket;
    int rc = survey_catch_up(u->survey, error);
    bool moved_again = dsdn_equal32(b->root, v->history.head.root) && b->moved_ms != v->history.head.time_ms;
    if (v->no_memory) return merge_fail_memory(error);
    if (rc != DSDN_E_EXISTS && !moved_again && space_log(b->space).sequence >= v->log.sequence) return rc;
    begin_again(u);
    return space_yield(b->space, "the log has been rolled back", error);
}

/* 0 once the state of the survey, and the transactions before it, are settled. */
static int await_settled(struct upkeep *u, struct dsdn_error *error)
{
    const struct bucket *b = u->bucket;
    int rc = await_published(u, error);
    if (rc || (space_log(b->space).settled >= u->survey->log.sequence && (!b->first || b->first->header.serial > u->serial))) return rc;
    if (!u->hurried) return upkeep_await_settlement(u, "the latest commit", error);
    for (size_t i = 0; i < u->survey->pack_cnt; i++) u->survey->packs[i].doomed = false;
    return DSDN_OK;
}

/* Otherwise the round deletes only what no rollback could need. */
static bool waits_for_settlement(const struct upkeep *u)
{
    const struct bucket_survey *v = u->survey;
    if (u->mode == UPKEEP_PURGE) return !u->covered;
    if (u->by_name && v->log.time_ms - v->settled_ms <= QUICK_SETTLEMENT_MS) return true;
    return u->has_dead && !u->covered && !u->hurried;
}

static int settle(struct upkeep *u, struct dsdn_error *error)
{
    struct bucket_survey *v = u->survey;
    int rc = u->has_doomed ? DSDN_OK : deletion_choose(u, error);
    bool waits = u->has_doomed && waits_for_settlement(u), goes_ahead = u->has_doomed && !waits;
    if (!rc && goes_ahead) rc = survey_spare_unsettled(v, u->has_dead && !u->covered, error);
    if (!rc && u->has_doomed) rc = follow(u, error);
    if (!rc && waits) rc = await_settled(u, error);
    if (rc) return rc;
    for (const struct transaction *t = u->bucket->first; t && goes_ahead; t = t->next) upkeep_note_write(u, u->bucket, t);
    u->phase = UPKEEP_CHECK;
    survey_mark_busy(v);
    return DSDN_OK;
}

static int check(struct upkeep *u, struct dsdn_error *error)
{
    int rc = deletion_check(u, error);
    if (!rc) u->phase = UPKEEP_DELETE;
    return rc;
}

static int delete_chunks(struct upkeep *u, struct dsdn_error *error)
{
    struct space *s = u->bucket->space;
    const struct remote_log log = space_log(s);
    if (!deletion_is_done(u)) {
        int rc = follow(u, error);
        if (rc) return rc;
        if (s->trouble.code == DSDN_E_INCOMPLETE) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", s->trouble.message);
        return dsdn_fail(error, DSDN_E_AGAIN, "%s", s->trouble.code ? s->trouble.message : "deleting packs");
    }
    if (!u->survey->scope.shallow) packs_discard_deleted(s->packs, &u->bucket->id);
    note_head(u->bucket, &log);
    u->deleted_in = log.sequence;
    u->next = u->next_volume = 0;
    u->phase = UPKEEP_UNMAP;
    return DSDN_OK;
}

static int unmap(struct upkeep *u, struct dsdn_error *error)
{
    int rc = deletion_unmap(u, error);
    if (rc) return rc;
    u->next = u->next_volume = 0;
    u->phase = u->mode == UPKEEP_PURGE ? UPKEEP_REMOVE : UPKEEP_JOIN;
    return DSDN_OK;
}

static int await_removal(struct upkeep *u, struct dsdn_error *error)
{
    int rc = merge_await_published(u->bucket, error);
    if (!rc) rc = deletion_await_removal(u, error);
    if (!rc) u->phase = UPKEEP_DONE;
    if (rc != DSDN_E_EXISTS) return rc;
    begin_again(u);
    return DSDN_OK;
}

/* ---- rewriting ---- */

static void note_merged(struct upkeep *u)
{
    const struct merge *m = &u->merge;
    u->report.merged_packs += m->moved_packs;
    u->report.merged_bytes += m->moved_bytes;
    u->report.merged_volumes += m->volumes;
    for (size_t i = 0; i < m->cnt; i++) {
        struct surveyed_pack *p = survey_pack(u->survey, m->items[i].pack);
        p->damaged = m->items[i].unreadable;
    }
    if (m->unreadable && !u->failure.code)
        dsdn_fail(&u->failure, DSDN_E_IO, "no node delivers %" PRIu64 " of the packs, so they stay where they are", m->unreadable);
}

static int plan_joins(struct upkeep *u, struct dsdn_error *error)
{
    if (u->bucket->settings.deleted || u->has_damage || u->pass >= PASSES_MAX) return DSDN_OK;
    int rc = u->mode == UPKEEP_PURGE ? survey_find_strays(u->survey, error) : DSDN_OK;
    return rc ? rc : merge_plan(u, error);
}

static int join(struct upkeep *u, struct dsdn_error *error)
{
    int rc = u->merge.cnt ? DSDN_OK : plan_joins(u, error);
    if (rc || (rc = merge_step(&u->merge, error))) return rc;
    note_merged(u);
    u->has_damage |= u->merge.unreadable != 0;
    if (u->mode != UPKEEP_PURGE) {
        u->serial = u->bucket->merging.serial;
        u->phase = u->mode == UPKEEP_MERGE || u->compacted ? UPKEEP_PUBLISH : UPKEEP_REWRITE;
    } else if (u->merge.volumes) {
        begin_pass(u);
    } else {
        u->phase = UPKEEP_SETTLE;
    }
    return DSDN_OK;
}

static int rewrite(struct upkeep *u, struct dsdn_error *error)
{
    if (!u->compaction && !(u->compaction = compaction_new(u->survey, u->mode, &u->report))) return merge_fail_memory(error);
    int rc = compaction_step(u->compaction, error);
    if (rc) return rc;
    (void)compaction_damage(u->compaction, &u->failure);
    compaction_free(u->compaction);
    u->compaction = NULL;
    u->serial = u->report.rewritten_packs || u->survey->upload_entries ? u->bucket->space->serial : u->bucket->merging.serial;
    u->phase = UPKEEP_PUBLISH;
    u->compacted = u->mode != UPKEEP_PURGE;
    if (u->compacted) return DSDN_OK;
    for (size_t i = 0; i < u->survey->pack_cnt; i++)
        if (u->survey->packs[i].rewrite && !pack_set_add(&u->emptied, u->survey->packs[i].id)) return merge_fail_memory(error);
    u->rewritten = true;
    drop_survey(u);
    begin_drain(u);
    return DSDN_OK;
}

static int publish(struct upkeep *u, struct dsdn_error *error)
{
    int rc = await_published(u, error);
    if (rc) return rc;
    if (u->merge.volumes) {
        begin_pass(u);
    } else if (u->by_name && ++u->slices_done < u->survey->slices) {
        begin_pass(u);
        u->bucket->merging.turn++;
        u->compacted = u->has_damage = false;
        u->pass = 0;
    } else {
        u->phase = UPKEEP_DONE;
    }
    return DSDN_OK;
}

/* ---- the round ---- */

struct upkeep *upkeep_new(struct bucket *b, enum upkeep_mode mode)
{
    struct upkeep *u = malloc(sizeof *u);
    if (!u) return NULL;
    *u = (struct upkeep){.bucket = b, .mode = mode, .phase = mode == UPKEEP_MERGE ? UPKEEP_SURVEY : UPKEEP_EXPIRE, .merge.bucket = b};
    b->merging.turn += mode == UPKEEP_COMPACT;
    if (mode == UPKEEP_COMPACT || mode == UPKEEP_MERGE) return u;
    u->mode = UPKEEP_PURGE;
    u->rewritten = mode == UPKEEP_SWEEP;
    packs_new_container(b->space->packs, &b->id); /* seals the open packs, which may hold deleted objects */
    begin_drain(u);
    return u;
}

void upkeep_free(struct upkeep *u)
{
    if (!u) return;
    drop_survey(u);
    free(u->spooled.ids);
    free(u->named.ids);
    free(u->emptied.ids);
    free(u->purged_volumes.ids);
    free(u->successors.ids);
    free(u->containers.ids);
    expiry_free(u->expiry);
    free(u);
}

static uint64_t planned_bytes(const struct upkeep *u)
{
    uint64_t bytes = BUCKET_COMMIT_MAX;
    for (size_t i = 0; i < u->merge.cnt; i++) bytes += u->merge.items[i].from.len;
    for (size_t i = 0; u->survey && i < u->survey->pack_cnt; i++) bytes += u->survey->packs[i].rewrite ? u->survey->packs[i].data : 0;
    return bytes - u->merge.moved_bytes;
}

int upkeep_advance(struct upkeep *u, struct dsdn_error *error)
{
    static int (*const steps[])(struct upkeep *, struct dsdn_error *) = {
        [UPKEEP_EXPIRE] = expire,   [UPKEEP_DRAIN] = drain,          [UPKEEP_SURVEY] = survey, [UPKEEP_SETTLE] = settle,
        [UPKEEP_CHECK] = check,     [UPKEEP_DELETE] = delete_chunks, [UPKEEP_UNMAP] = unmap,   [UPKEEP_JOIN] = join,
        [UPKEEP_REWRITE] = rewrite, [UPKEEP_PUBLISH] = publish,      [UPKEEP_REMOVE] = await_removal};
    if (!space_log(u->bucket->space).live) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the newest state of the log");
    int rc = bucket_follow(u->bucket, error);
    if (!rc) rc = bucket_check_writer(u->bucket, error);
    if (!rc) rc = steps[u->phase](u, error);
    if (rc == DSDN_E_INCOMPLETE) u->report.planned_bytes = planned_bytes(u);
    if (!rc && u->phase == UPKEEP_DONE && u->failure.code) return dsdn_fail(error, u->failure.code, "%s", u->failure.message);
    return rc || u->phase == UPKEEP_DONE ? rc : space_yield(u->bucket->space, "checking the bucket", error);
}

bool upkeep_left_nothing(const struct upkeep *u)
{
    const struct bucket_survey *v = u->survey;
    if (!v || !survey_is_whole(v) || v->has_locks || v->pins.cnt || v->volume_cnt || expiry_has_rules(u->expiry)) return false;
    return v->history.commit_cnt <= 1 && !v->upload_entries && !u->report.spared_packs && dsdn_equal32(v->history.head.root, u->bucket->root);
}
