/* upkeep_delete.c: chooses and deletes the chunks that a bucket no longer needs.
 *
 * A chunk is *dead* if no commit needs its packs, and *replaced* if a merge has copied them.  Either is doomed first.  Whatever
 * speaks against its deletion then spares it, or marks it. */
#include "products/storage/buckets/upkeep_private.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

enum { SUCCESSOR_DAYS = 7 };

/* ---- choosing ---- */

/* Another writer may be about to name a pack that it has declared within a day.  A purge does not wait for that if a commit that it
 * drops has named the pack, if a merge has moved it, or if this directory wrote the pack's container. */
static bool is_abandoned(const struct upkeep *u, const struct surveyed_pack *p, const struct pack_set *own_containers)
{
    if (p->in_seal || survey_is_day_old(u->survey, p->declared_ms)) return true;
    return u->mode == UPKEEP_PURGE && (pack_set_has(&u->named, p->id) || volume_is_merged(p->volume) || pack_set_has(own_containers, p->id / BUCKET_SLOTS));
}

static uint64_t newest_merge_ms(const struct bucket_survey *v)
{
    uint64_t newest = 0;
    for (size_t i = 0; i < v->volume_cnt; i++)
        if (volume_is_merged(v->volumes[i].id) && v->volumes[i].pack_cnt) newest = MAX(newest, v->volumes[i].declared_ms);
    return newest;
}

/* A volume that the map does not name may be one that another writer is about to publish. */
static bool is_orphan(const struct upkeep *u, const struct surveyed_volume *w, uint64_t merged_ms)
{
    if (survey_is_day_old(u->survey, w->declared_ms) || pack_set_has(&u->bucket->merging.published, w->id)) return true;
    if (volume_is_merged(w->id)) return u->mode == UPKEEP_PURGE || w->declared_ms <= u->survey->history.head.time_ms;
    return u->mode == UPKEEP_PURGE && w->declared_ms < merged_ms; /* an interrupted purge has emptied it */
}

static bool is_dead(const struct upkeep *u, const struct surveyed_pack *p, const struct pack_set *own)
{
    return !u->survey->scope.shallow && !(p->marks & (MARK_KEPT | MARK_LOCKED)) && is_abandoned(u, p, own);
}

/* Whether a merge may have taken packs out of it. */
static bool has_successors(const struct surveyed_volume *w)
{
    uint64_t used = 0;
    for (uint32_t i = 0; i < w->member_cnt; i++) used += w->members[i]->size;
    return used < w->size;
}

/* A listing may name the loose pack if its move came after a pin.  A merge publishes its volume within a day (pins.h). */
static bool may_be_listed(const struct bucket_survey *v, const struct surveyed_pack *p)
{
    return v->pins.cnt && survey_volume(v, p->volume)->declared_ms + UPKEEP_DAY_MS >= v->pins.oldest_ms;
}

static void doom_volumes(struct upkeep *u, const struct pack_set *own)
{
    uint64_t merged_ms = newest_merge_ms(u->survey);
    for (size_t i = 0; i < u->survey->volume_cnt; i++) {
        struct surveyed_volume *w = &u->survey->volumes[i];
        w->doomed = !w->deleted && !w->locked && (w->pack_cnt ? w->listed : is_orphan(u, w, merged_ms));
        for (uint32_t j = 0; w->doomed && j < w->member_cnt; j++) w->doomed = is_dead(u, w->members[j], own);
        w->replaced = w->doomed && !w->pack_cnt;
        if (u->survey->pins.cnt && has_successors(w)) w->doomed = false;
        u->has_doomed |= w->doomed;
        u->has_dead |= w->doomed && w->pack_cnt;
    }
}

static void add_container(void *self, uint64_t first_pack)
{
    struct upkeep *u = self;
    if (!packs_container_in_use(u->bucket->space->packs, &u->bucket->id, first_pack)) (void)pack_set_add(&u->containers, first_pack); /* or next time */
}

int deletion_choose(struct upkeep *u, struct dsdn_error *error)
{
    struct bucket_survey *v = u->survey;
    struct bucket *b = u->bucket;
    struct pack_set own = {0};
    for (size_t i = 0; u->mode == UPKEEP_PURGE && i < v->pack_cnt; i++)
        if (packs_place(b->space->packs, &b->id, v->packs[i].id) != PACKS_ELSEWHERE && !pack_set_add(&own, v->packs[i].id / BUCKET_SLOTS))
            return free(own.ids), merge_fail_memory(error);
    for (size_t i = 0; i < v->pack_cnt; i++) {
        struct surveyed_pack *p = &v->packs[i];
        bool dead = !p->deleted && is_dead(u, p, &own);
        p->replaced = !p->deleted && !dead && p->in_volume && !(p->marks & (MARK_LOOSE | MARK_LOCKED));
        p->doomed = dead || (p->replaced && !may_be_listed(v, p));
        u->has_doomed |= p->doomed;
        u->has_dead |= dead;
    }
    doom_volumes(u, &own);
    free(own.ids);
    return DSDN_OK;
}

/* ---- the chunks that take their place ---- */

static bool is_needed(const struct bucket_survey *v, const struct surveyed_volume *w)
{
    if (v->scope.shallow || !w->listed) return w->pack_cnt || w->member_cnt;
    for (uint32_t i = 0; i < w->member_cnt; i++)
        if (w->members[i]->marks & (MARK_KEPT | MARK_LATER)) return true;
    return false;
}

/* The map does not say where the packs of an old volume have gone.  So all recent merges after it count.  Earlier ones are
 * left out, because a large bucket always has one under repair. */
static bool list_successors(struct upkeep *u)
{
    const struct bucket_survey *v = u->survey;
    uint64_t since_ms = UINT64_MAX, newest_ms = newest_merge_ms(v);
    bool ok = true;
    for (size_t i = 0; i < v->volume_cnt; i++)
        if (v->volumes[i].doomed && has_successors(&v->volumes[i])) since_ms = MIN(since_ms, v->volumes[i].declared_ms);
    for (size_t i = 0; i < v->volume_cnt && since_ms != UINT64_MAX; i++) {
        const struct surveyed_volume *w = &v->volumes[i];
        bool recent = w->declared_ms >= since_ms && w->declared_ms + (uint64_t)SUCCESSOR_DAYS * UPKEEP_DAY_MS >= newest_ms;
        if (volume_is_merged(w->id) && (recent || pack_set_has(&v->absent, w->id)) && is_needed(v, w)) ok &= pack_set_add(&u->successors, w->id);
    }
    for (size_t i = 0; i < v->pack_cnt; i++)
        if (v->packs[i].doomed && v->packs[i].replaced) ok &= pack_set_add(&u->successors, v->packs[i].volume);
    for (size_t i = 0; i < u->successors.cnt; i++) ok &= pack_set_add(&u->checks.volumes, u->successors.ids[i]);
    for (size_t i = 0; i < v->head_packs.cnt && u->successors.cnt; i++) ok &= pack_set_add(&u->checks.packs, v->head_packs.ids[i]);
    return ok;
}

/* Spares what this volume may have replaced; with 0, what any has. */
static void spare_replaced(struct upkeep *u, uint64_t volume)
{
    struct bucket_survey *v = u->survey;
    const struct surveyed_volume *successor = survey_volume(v, volume);
    uint64_t until_ms = successor && !successor->deleted ? successor->declared_ms : UINT64_MAX;
    for (size_t i = u->next; i < v->pack_cnt; i++)
        if (v->packs[i].replaced && (!volume || v->packs[i].volume == volume)) v->packs[i].doomed = false;
    for (size_t i = u->next_volume; i < v->volume_cnt; i++)
        if (v->volumes[i].declared_ms <= until_ms && has_successors(&v->volumes[i])) v->volumes[i].doomed = false;
}

static void spare_for_missing_copies(struct upkeep *u)
{
    struct remote_volume row;
    for (size_t i = 0; i < u->successors.cnt; i++)
        if (!merge_find_volume(u->bucket, u->successors.ids[i], &row) || !volume_is_stored(&row)) spare_replaced(u, u->successors.ids[i]);
}

int deletion_check(struct upkeep *u, struct dsdn_error *error)
{
    const struct pack_set *failed = &u->checks.failed;
    if (!u->successors.cnt && !list_successors(u)) return merge_fail_memory(error);
    int rc = checks_step(u->bucket, &u->checks, error);
    if (rc) return rc;
    for (size_t i = 0; i < failed->cnt; i++) spare_replaced(u, failed->ids[i]);
    if (failed->cnt && !u->failure.code)
        dsdn_fail(&u->failure, DSDN_E_IO, "old chunks stay until those that replace them pass a check: %s", u->checks.why.message);
    return DSDN_OK;
}

/* ---- deleting ---- */

static bool is_pack_to_delete(const struct upkeep *u, const struct surveyed_pack *p)
{
    const struct bucket *b = u->bucket;
    struct remote_pack row;
    if (!p->doomed || (p->replaced ? packs_place(b->space->packs, &b->id, p->id) == PACKS_IN_SPOOL : p->marks != 0)) return false;
    return merge_find_loose(b, p->id, &row) && !row.locked_ms;
}

static bool is_volume_to_delete(const struct upkeep *u, const struct surveyed_volume *w)
{
    const struct bucket *b = u->bucket;
    struct remote_volume row;
    if (!w->doomed || map_volume_is_busy(b, w->id) || merge_is_writing(b->space, w->id) || gatherings_have_volume(b, w->id)) return false;
    for (uint32_t i = 0; i < w->member_cnt; i++)
        if (w->members[i]->marks) return false;
    return merge_find_volume(b, w->id, &row) && !row.locked_ms;
}

/* By the current state, in which another writer may have begun to use one. */
static void list_containers(struct upkeep *u)
{
    const struct bucket_remote *remote = u->bucket->space->options.remote;
    uint64_t stamp = space_log(u->bucket->space).stamp;
    if (u->survey->scope.shallow || u->containers_stamp == stamp) return;
    u->containers.cnt = 0;
    u->containers_stamp = stamp;
    remote->empty_containers(remote->self, &u->bucket->id, add_container, u);
}

uint32_t upkeep_propose(struct upkeep *u, struct remote_change *changes, uint32_t cap)
{
    if (!u || u->phase != UPKEEP_DELETE) return 0;
    struct bucket *b = u->bucket;
    struct bucket_survey *v = u->survey;
    uint32_t cnt = 0;
    if (v->no_memory || bucket_follow(b, NULL) || !dsdn_equal32(b->root, v->root) || bucket_check_writer(b, NULL)) return 0;
    spare_for_missing_copies(u);
    survey_mark_busy(v);
    for (size_t i = u->next; i < v->pack_cnt && cnt < cap; i++) {
        uint64_t id = v->packs[i].id;
        if (!is_pack_to_delete(u, &v->packs[i])) continue;
        changes[cnt++] = (struct remote_change){
            .action = REMOTE_DELETE, .bucket = b->id, .pack = id, .keep_container = packs_container_in_use(b->space->packs, &b->id, id)};
    }
    for (size_t i = u->next_volume; i < v->volume_cnt && cnt < cap; i++)
        if (is_volume_to_delete(u, &v->volumes[i])) changes[cnt++] = (struct remote_change){.action = REMOTE_DELETE_VOLUME, .bucket = b->id, .volume = v->volumes[i].id};
    if (u->containers.cnt) list_containers(u);
    for (size_t i = 0; i < u->containers.cnt && cnt < cap; i++)
        changes[cnt++] = (struct remote_change){.action = REMOTE_DELETE, .bucket = b->id, .pack = u->containers.ids[i]};
    return cnt;
}

static void count_pack(struct upkeep *u, struct surveyed_pack *p)
{
    struct upkeep_report *r = &u->report;
    struct remote_pack row;
    if (p->marks & MARK_SNAPSHOT) r->snapshot_bytes += p->size - p->data - p->index;
    if (p->deleted) return;
    if (!p->replaced && (u->survey->scope.shallow || p->marks & (MARK_SNAPSHOT | MARK_LOCKED))) return;
    if (!p->replaced && p->marks & (MARK_KEPT | MARK_LATER) && !pack_set_has(&u->emptied, p->id)) return;
    p->deleted = p->doomed && !merge_find_loose(u->bucket, p->id, &row);
    u->bucket->space->upkeep_work++;
    if (p->replaced && !p->deleted) {
        r->replaced_bytes += p->size;
        return;
    }
    *(p->deleted ? &r->deleted_packs : &r->spared_packs) += 1;
    *(p->deleted ? &r->deleted_bytes : &r->spared_bytes) += p->size;
}

/* After a purge, any byte that no kept commit needs counts. */
static bool should_go(const struct upkeep *u, const struct surveyed_volume *w)
{
    if (u->mode != UPKEEP_PURGE) return !u->survey->scope.shallow && !is_needed(u->survey, w);
    if (!w->member_cnt || pack_set_has(&u->purged_volumes, w->id)) return true;
    for (uint32_t i = 0; i < w->member_cnt; i++) {
        const struct surveyed_pack *p = w->members[i];
        if (!(p->marks & (MARK_KEPT | MARK_LATER)) || (!(p->marks & MARK_SNAPSHOT) && pack_set_has(&u->emptied, p->id))) return true;
    }
    return false;
}

static void count_volume(struct upkeep *u, struct surveyed_volume *w)
{
    struct upkeep_report *r = &u->report;
    struct remote_volume row;
    if (w->locked) r->locked_bytes += w->size;
    if (w->deleted || w->locked) return;
    /* A light client pays for each lookup, so those that surely stay get none. */
    w->deleted = (w->doomed || (u->mode == UPKEEP_PURGE && should_go(u, w))) && !merge_find_volume(u->bucket, w->id, &row);
    if (w->deleted) {
        r->deleted_volumes += w->doomed;
        r->deleted_bytes += w->doomed ? w->size : 0;
        u->bucket->space->upkeep_work++;
    } else if (w->replaced && u->mode != UPKEEP_PURGE) {
        r->replaced_bytes += w->size;
    } else if (should_go(u, w)) {
        r->spared_packs += MAX(w->pack_cnt, 1);
        r->spared_bytes += w->size;
    }
}

bool deletion_is_done(struct upkeep *u)
{
    struct bucket_survey *v = u->survey;
    for (; u->next < v->pack_cnt && !is_pack_to_delete(u, &v->packs[u->next]); u->next++) count_pack(u, &v->packs[u->next]);
    for (; u->next_volume < v->volume_cnt && !is_volume_to_delete(u, &v->volumes[u->next_volume]); u->next_volume++) count_volume(u, &v->volumes[u->next_volume]);
    if (u->next < v->pack_cnt || u->next_volume < v->volume_cnt) return false;
    list_containers(u);
    return !u->containers.cnt;
}

void deletion_recount(struct upkeep *u)
{
    struct upkeep_report *r = &u->report;
    struct remote_pack pack;
    struct remote_volume volume;
    for (size_t i = 0; i < u->survey->pack_cnt; i++) {
        const struct surveyed_pack *p = &u->survey->packs[i];
        if (!p->doomed || !p->deleted || !merge_find_loose(u->bucket, p->id, &pack)) continue;
        r->deleted_packs--;
        r->deleted_bytes -= p->size;
    }
    for (size_t i = 0; i < u->survey->volume_cnt; i++) {
        const struct surveyed_volume *w = &u->survey->volumes[i];
        if (!w->doomed || !w->deleted || !merge_find_volume(u->bucket, w->id, &volume)) continue;
        r->deleted_volumes--;
        r->deleted_bytes -= w->size;
    }
}

/* ---- afterwards ---- */

int deletion_unmap(struct upkeep *u, struct dsdn_error *error)
{
    const struct bucket_survey *v = u->survey;
    struct bucket *b = u->bucket;
    size_t next = u->next;
    uint32_t cnt = 0;
    if (v->scope.shallow || !v->volume_cnt || next == v->pack_cnt) return DSDN_OK;
    struct map_move *moves = calloc(MIN(v->pack_cnt, MAP_MOVES_MAX), sizeof *moves);
    if (!moves) return merge_fail_memory(error);
    for (; next < v->pack_cnt && cnt < MAP_MOVES_MAX; next++) {
        const struct surveyed_pack *p = &v->packs[next];
        if (p->volume && !p->marks && survey_volume(v, p->volume)->deleted) moves[cnt++] = (struct map_move){.pack = p->id, .from = p->volume};
    }
    int rc = cnt ? map_write(b, moves, cnt, false, &b->merging.serial, error) : DSDN_OK;
    free(moves);
    if (rc) return rc;
    u->next = next;
    return space_yield(b->space, "removing packs from the map", error);
}

static int await_holders(struct upkeep *u, bool deleted, unsigned held, const char *what, uint64_t id, struct dsdn_error *error)
{
    if (!deleted) return DSDN_E_EXISTS;
    if (held && space_log(u->bucket->space).settled < u->deleted_in) return upkeep_await_settlement(u, "the deletion", error);
    return held ? dsdn_fail(error, DSDN_E_AGAIN, "waiting for %u nodes to remove %s %016" PRIx64, held, what, id) : DSDN_OK;
}

int deletion_await_removal(struct upkeep *u, struct dsdn_error *error)
{
    const struct bucket_remote *remote = u->bucket->space->options.remote;
    struct remote_pack pack;
    struct remote_volume volume;
    int rc;
    for (; u->next < u->survey->pack_cnt; u->next++, u->bucket->space->upkeep_work++) {
        const struct surveyed_pack *p = &u->survey->packs[u->next];
        if (!p->has_row || !p->deleted || !remote->pack(remote->self, &u->bucket->id, p->id, &pack)) continue;
        if ((rc = await_holders(u, pack.deleted, pack.held, "pack", p->id, error))) return rc;
    }
    for (; u->next_volume < u->survey->volume_cnt; u->next_volume++, u->bucket->space->upkeep_work++) {
        const struct surveyed_volume *w = &u->survey->volumes[u->next_volume];
        unsigned held = 0;
        if (!w->deleted || !remote->volume(remote->self, &u->bucket->id, w->id, &volume)) continue;
        for (size_t i = 0; i < VOLUME_PIECES_MAX; i++) held += volume.chunks[i].held;
        if ((rc = await_holders(u, volume.deleted, held, "volume", w->id, error))) return rc;
    }
    return DSDN_OK;
}
