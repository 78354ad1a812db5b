/* merge_undo.c: moves packs back if their merged volume is lost while the old chunks still exist.
 *
 * That happens if its holders fail early, or if the log keeps the head after a rollback but not the copies.  The maps of the
 * earlier commits have the old places. */
#include "products/storage/buckets/upkeep_private.h"

#include <stdlib.h>

enum { COMMITS_MAX = 4096 };

struct undo {
    struct bucket_commit commit;
    uint32_t depth, member, cnt;
    struct map_move moves[MAP_MOVES_MAX];
};

static bool is_lost(const struct bucket_survey *v, const struct surveyed_volume *w)
{
    return volume_is_merged(w->id) && !w->readable && w->member_cnt && (!w->deleted || pack_set_has(&v->absent, w->id));
}

/* AGAIN: this commit's map has no readable place for it.  NOT_FOUND: nor has any other. */
static int find_old_place(struct bucket_survey *v, struct undo *u, const struct surveyed_pack *p, struct pack_place *place, struct dsdn_error *error)
{
    struct bucket_commit previous;
    struct remote_volume row;
    *place = (struct pack_place){0};
    if (!p->deleted && p->live) return DSDN_OK;
    int rc = map_find(v->bucket, &u->commit, p->id, place, error);
    if (rc) return rc;
    const struct surveyed_volume *old = survey_volume(v, place->volume);
    if (old && (old->brief ? merge_find_volume(v->bucket, old->id, &row) && volume_has_enough(&row) : old->readable)) return DSDN_OK;
    if (!volume_is_merged(place->volume) || u->depth == COMMITS_MAX) return DSDN_E_NOT_FOUND;
    if ((rc = bucket_load_commit(v->bucket, u->commit.previous, &previous, error))) return rc;
    u->commit = previous;
    u->depth++;
    return space_yield(v->bucket->space, "looking for the earlier places of packs", error);
}

static int undo_volume(struct bucket_survey *v, struct undo *u, const struct surveyed_volume *w, struct dsdn_error *error)
{
    struct pack_place place;
    for (; u->member < w->member_cnt && u->cnt < MAP_MOVES_MAX; u->member++) {
        const struct surveyed_pack *p = w->members[u->member];
        int rc = find_old_place(v, u, p, &place, error);
        if (rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY) return rc;
        if (!rc) u->moves[u->cnt++] = (struct map_move){p->id, w->id, place};
    }
    return u->cnt ? map_write(v->bucket, u->moves, u->cnt, false, &v->bucket->merging.serial, error) : DSDN_OK;
}

int merge_undo_step(struct bucket_survey *v, bool *moved, struct dsdn_error *error)
{
    for (; v->undone < v->volume_cnt; v->undone++) {
        const struct surveyed_volume *w = &v->volumes[v->undone];
        if (!is_lost(v, w)) continue;
        if (!v->undo) {
            if (!(v->undo = calloc(1, sizeof *v->undo))) return merge_fail_memory(error);
            v->undo->commit = v->head;
        }
        int rc = undo_volume(v, v->undo, w, error);
        if (rc) return rc;
        *moved |= v->undo->cnt != 0;
        free(v->undo);
        v->undo = NULL;
    }
    return DSDN_OK;
}
