/* upkeep.c: one round of upkeep for a bucket.
 *
 *     compact   survey, settle, delete, rewrite, publish
 *     purge     drain, survey, rewrite;  drain, survey, settle, delete, remove
 *     sweep                              drain, survey, settle, delete, remove
 *
 * A pack is deleted only if no commit needs it that is kept now or after any rollback, and nothing has named it since.  The transaction is
 * signed on a state whose head has been checked, so it cannot pass a commit that names the pack again. */
#include "sinks/buckets/upkeep_private.h"

#include <inttypes.h>
#include <stdlib.h>

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the upkeep of a bucket");
}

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

/* ---- the survey ---- */

static void drop_survey(struct upkeep *u)
{
    compaction_free(u->compaction);
    bucket_survey_free(u->survey);
    u->compaction = NULL;
    u->survey = NULL;
    u->has_doomed = false;
    u->next = 0;
}

static int survey(struct upkeep *u, struct dsdn_error *error)
{
    bool rewrites_first = u->mode == UPKEEP_PURGE && !u->rewritten;
    int rc;
    if (!u->survey) {
        if ((rc = survey_new(u->bucket, &u->survey, error))) return rc;
        u->survey->lenient = rewrites_first;
        u->serial = u->bucket->space->serial;
    }
    if ((rc = survey_step(u->survey, error))) return rc;
    if (u->mode == UPKEEP_COMPACT && (rc = survey_covers_settled(u->survey, &u->covered, error))) return rc;
    for (size_t i = 0; rewrites_first && i < u->survey->pack_cnt; i++)
        if (u->survey->packs[i].marks & MARK_KEPT && !pack_set_add(&u->named, u->survey->packs[i].id)) return fail_memory(error);
    u->phase = rewrites_first ? UPKEEP_REWRITE : UPKEEP_SETTLE;
    return DSDN_OK;
}

void upkeep_note_write(struct upkeep *u, const struct bucket *b, const struct transaction *t)
{
    struct pack_set packs = {0};
    if (!u || u->bucket != b || !u->survey || u->phase > UPKEEP_DELETE) return;
    for (uint32_t i = 0; i < t->cnt; i++) u->survey->no_memory |= pack_set_add_value(&packs, t->changes[i].key, t->changes[i].value, NULL) != DSDN_OK;
    for (size_t i = 0; i < packs.cnt; i++) {
        struct surveyed_pack *p = survey_pack(u->survey, packs.ids[i]);
        if (p) p->marks |= MARK_LATER;
    }
    free(packs.ids);
}

/* ---- deleting ---- */

/* Another writer may be about to name a pack that it has declared within a day.  A purge does not wait for that if a commit that it
 * drops has named the pack, or if this directory wrote the pack's container. */
static bool is_abandoned(const struct upkeep *u, const struct surveyed_pack *p, const struct pack_set *own_containers)
{
    if (p->declared_ms + UPKEEP_DAY_MS <= u->survey->log.time_ms) return true;
    return u->mode == UPKEEP_PURGE && (pack_set_has(&u->named, p->id) || pack_set_has(own_containers, p->id / BUCKET_SLOTS));
}

static int doom(struct upkeep *u, struct dsdn_error *error)
{
    struct bucket_survey *v = u->survey;
    struct bucket *b = u->bucket;
    struct pack_set own = {0};
    for (size_t i = 0; u->mode == UPKEEP_PURGE && i < v->pack_cnt; i++)
        if (packs_place(b->space->packs, &b->id, v->packs[i].id) != PACKS_ELSEWHERE && !pack_set_add(&own, v->packs[i].id / BUCKET_SLOTS))
            return free(own.ids), fail_memory(error);
    for (size_t i = 0; i < v->pack_cnt; i++) {
        struct surveyed_pack *p = &v->packs[i];
        p->doomed = !p->deleted && !(p->marks & MARK_KEPT) && is_abandoned(u, p, &own);
        u->has_doomed |= p->doomed;
    }
    free(own.ids);
    return DSDN_OK;
}

/* After a rollback.  The next survey counts every pack that the log still has, so the report keeps only those that have gone. */
static void begin_again(struct upkeep *u)
{
    const struct bucket_remote *remote = u->bucket->space->options.remote;
    struct upkeep_report *r = &u->report;
    struct remote_pack row;
    for (size_t i = 0; i < u->survey->pack_cnt; i++) {
        const struct surveyed_pack *p = &u->survey->packs[i];
        if (!p->doomed || !p->deleted || !remote->pack(remote->self, &u->bucket->id, p->id, &row) || row.deleted) continue;
        r->deleted_packs--;
        r->deleted_bytes -= p->size;
    }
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
    if (v->no_memory) return fail_memory(error);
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

static int settle(struct upkeep *u, struct dsdn_error *error)
{
    int rc = u->has_doomed ? DSDN_OK : doom(u, error);
    if (!rc && u->has_doomed) rc = follow(u, error);
    if (!rc && u->has_doomed && !u->covered) rc = await_settled(u, error);
    if (rc) return rc;
    for (const struct transaction *t = u->bucket->first; t && u->has_doomed && u->covered; t = t->next) upkeep_note_write(u, u->bucket, t);
    u->phase = UPKEEP_DELETE;
    survey_mark_busy(u->survey);
    return DSDN_OK;
}

static bool is_to_delete(const struct upkeep *u, const struct surveyed_pack *p)
{
    const struct bucket_remote *remote = u->bucket->space->options.remote;
    struct remote_pack row;
    return p->doomed && !p->marks && remote->pack(remote->self, &u->bucket->id, p->id, &row) && !row.deleted;
}

uint32_t upkeep_propose(struct upkeep *u, struct remote_change *changes, uint32_t cap)
{
    if (!u || u->phase != UPKEEP_DELETE) return 0;
    struct bucket *b = u->bucket;
    struct bucket_survey *v = u->survey;
    uint32_t cnt = 0;
    if (v->no_memory || bucket_follow(b, NULL) || !dsdn_equal32(b->root, v->root) || bucket_check_writer(b, NULL)) return 0;
    survey_mark_busy(v);
    for (size_t i = u->next; i < v->pack_cnt && cnt < cap; i++) {
        uint64_t id = v->packs[i].id;
        if (!is_to_delete(u, &v->packs[i])) continue;
        changes[cnt++] = (struct remote_change){
            .action = REMOTE_DELETE, .bucket = b->id, .pack = id, .keep_container = packs_container_in_use(b->space->packs, &b->id, id)};
    }
    return cnt;
}

static void count_pack(struct upkeep *u, struct surveyed_pack *p)
{
    struct upkeep_report *r = &u->report;
    struct remote_pack row;
    const struct bucket_remote *remote = u->bucket->space->options.remote;
    if (p->marks & MARK_SNAPSHOT) r->snapshot_bytes += p->size - p->data - p->index;
    if (p->deleted || p->marks & MARK_SNAPSHOT) return;
    if (p->marks & (MARK_KEPT | MARK_LATER) && !pack_set_has(&u->emptied, p->id)) return;
    p->deleted = p->doomed && (!remote->pack(remote->self, &u->bucket->id, p->id, &row) || row.deleted);
    *(p->deleted ? &r->deleted_packs : &r->spared_packs) += 1;
    *(p->deleted ? &r->deleted_bytes : &r->spared_bytes) += p->size;
    u->bucket->space->upkeep_work++;
}

static int delete_packs(struct upkeep *u, struct dsdn_error *error)
{
    struct space *s = u->bucket->space;
    for (; u->next < u->survey->pack_cnt; u->next++) {
        if (!is_to_delete(u, &u->survey->packs[u->next])) {
            count_pack(u, &u->survey->packs[u->next]);
            continue;
        }
        int rc = follow(u, error);
        if (rc) return rc;
        if (s->trouble.code == DSDN_E_INCOMPLETE) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", s->trouble.message);
        return dsdn_fail(error, DSDN_E_AGAIN, "%s", s->trouble.code ? s->trouble.message : "deleting packs");
    }
    packs_discard_deleted(s->packs, &u->bucket->id);
    u->next = 0;
    u->deleted_in = space_log(s).sequence;
    u->phase = u->mode == UPKEEP_PURGE ? UPKEEP_REMOVE : UPKEEP_REWRITE;
    return DSDN_OK;
}

static int await_removal(struct upkeep *u, struct dsdn_error *error)
{
    const struct bucket_remote *remote = u->bucket->space->options.remote;
    struct remote_pack row;
    for (; u->next < u->survey->pack_cnt; u->next++, u->bucket->space->upkeep_work++) {
        const struct surveyed_pack *p = &u->survey->packs[u->next];
        if (!p->deleted || !remote->pack(remote->self, &u->bucket->id, p->id, &row)) continue;
        if (!row.deleted) { /* the deletion has been rolled back */
            begin_again(u);
            return DSDN_OK;
        }
        if (row.held && space_log(u->bucket->space).settled < u->deleted_in) return upkeep_await_settlement(u, "the deletion", error);
        if (row.held) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for %u nodes to remove pack %016" PRIx64, row.held, p->id);
    }
    u->phase = UPKEEP_DONE;
    return DSDN_OK;
}

/* ---- rewriting ---- */

static int rewrite(struct upkeep *u, struct dsdn_error *error)
{
    if (!u->compaction && !(u->compaction = compaction_new(u->survey, u->mode, &u->report))) return fail_memory(error);
    int rc = compaction_step(u->compaction, error);
    if (rc) return rc;
    compaction_free(u->compaction);
    u->compaction = NULL;
    u->serial = u->bucket->space->serial;
    u->phase = u->report.rewritten_packs || u->survey->upload_entries ? UPKEEP_PUBLISH : UPKEEP_DONE;
    if (u->mode != UPKEEP_PURGE) return DSDN_OK;
    for (size_t i = 0; i < u->survey->pack_cnt; i++)
        if (u->survey->packs[i].rewrite && !pack_set_add(&u->emptied, u->survey->packs[i].id)) return fail_memory(error);
    u->rewritten = true;
    drop_survey(u);
    begin_drain(u);
    return DSDN_OK;
}

static int publish(struct upkeep *u, struct dsdn_error *error)
{
    int rc = await_published(u, error);
    if (!rc) u->phase = UPKEEP_DONE;
    return rc;
}

/* ---- the round ---- */

struct upkeep *upkeep_new(struct bucket *b, enum upkeep_mode mode)
{
    struct upkeep *u = malloc(sizeof *u);
    if (!u) return NULL;
    *u = (struct upkeep){.bucket = b, .mode = UPKEEP_COMPACT, .phase = UPKEEP_SURVEY};
    if (mode == UPKEEP_COMPACT) return u;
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
    free(u);
}

int upkeep_advance(struct upkeep *u, struct dsdn_error *error)
{
    static int (*const steps[])(struct upkeep *, struct dsdn_error *) = {
        [UPKEEP_DRAIN] = drain,     [UPKEEP_SURVEY] = survey,   [UPKEEP_SETTLE] = settle,       [UPKEEP_DELETE] = delete_packs,
        [UPKEEP_REWRITE] = rewrite, [UPKEEP_PUBLISH] = publish, [UPKEEP_REMOVE] = await_removal};
    if (!space_log(u->bucket->space).live) return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the newest state of the log");
    int rc = bucket_follow(u->bucket, error);
    if (!rc) rc = bucket_check_writer(u->bucket, error);
    if (!rc) rc = steps[u->phase](u, error);
    return rc || u->phase == UPKEEP_DONE ? rc : space_yield(u->bucket->space, "checking the bucket", error);
}

bool upkeep_left_nothing(const struct upkeep *u)
{
    const struct bucket_survey *v = u->survey;
    return v && v->history.commit_cnt <= 1 && !v->upload_entries && !u->report.spared_packs && dsdn_equal32(v->history.head.root, u->bucket->root);
}
