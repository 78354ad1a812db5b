/* fill_resume.c: puts the packs that an earlier run left in the spool back into their volumes.
 *
 * The head's map and the unpublished transactions have their places.  Published transactions do not count,
 * because another writer may since have merged or purged those volumes. */
#include "products/storage/buckets/map_private.h"

#include <stdlib.h>

static int compare_places(const void *left, const void *right)
{
    const struct pack_place *a = &((const struct placed_pack *)left)->place,
                            *b = &((const struct placed_pack *)right)->place;
    if (a->volume != b->volume) return a->volume < b->volume ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static bool find_row(const struct bucket *b, uint64_t volume, struct remote_volume *row)
{
    const struct bucket_remote *remote = b->space->options.remote;
    return remote->volume(remote->self, &b->id, volume, row);
}

/* Adds to `mapped` the volume that the head names.  A map that cannot be read must not block the bucket. */
static int find_place(struct bucket *b, struct placed_pack *pack, struct pack_set *mapped,
                      struct dsdn_error *error)
{
    struct remote_volume row;
    if (!packs_is_waiting(b->space->packs, &b->id, pack->id) || pack->id == bucket_root_pack(b->root))
        return DSDN_OK;
    int rc = map_find(b, &b->commit, pack->id, &pack->place, error);
    if (rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY) return rc;
    if (!pack->place.volume) {
        pack->place = moves_new_place(b, rc ? 0 : b->published, pack->id);
        if (pack->place.volume && find_row(b, pack->place.volume, &row) && row.deleted)
            pack->place.volume = 0;
        if (!rc) return DSDN_OK;
    }
    return pack_set_add(mapped, pack->place.volume) ? DSDN_OK : map_no_memory(error);
}

/* Also sets the code. */
static bool is_whole(const struct bucket *b, struct packs_volume *v)
{
    const struct pack_place *last = &v->packs[v->cnt - 1].place;
    struct remote_volume row;
    for (const struct transaction *t = LIST_FIRST(&b->moves); t; t = LIST_NEXT(t, of_moves)) {
        if (moves_kind(t) != MOVES_NEW_VOLUME || moves_at(t, 0).to.volume != last->volume) continue;
        v->code = moves_code(t);
        return moves_cnt(t) == v->cnt;
    }
    if (!find_row(b, last->volume, &row) || !row.declared) return false;
    v->code = row.code;
    return volume_chunk_size(row.code, last->offset + last->len) * volume_data_cnt(row.code) == row.size;
}

/* The volume of an upload that was interrupted is not sent. */
static int resume_volume(struct bucket *b, struct packs_volume *v, bool is_mapped,
                         const struct pack_set *wanted, struct dsdn_error *error)
{
    bool is_needed = is_mapped || map_volume_presence(b, v->packs[0].place.volume) == VOLUME_READABLE;
    for (uint32_t i = 0; i < v->cnt; i++) is_needed |= pack_set_has(wanted, v->packs[i].id);
    for (uint32_t i = 0; !is_needed && i < v->cnt; i++)
        packs_discard(b->space->packs, &b->id, v->packs[i].id);
    if (!is_needed) return DSDN_OK;
    int rc = packs_adopt_volume(b->space->packs, &b->id, v, is_whole(b, v), b->settings.enc, error);
    for (uint32_t i = 0; !rc && is_mapped && i < v->cnt; i++)
        if (packs_stored(b->space->packs, &b->id, v->packs[i].id, NULL) == DSDN_E_AGAIN)
            rc = owed_add(b, v->packs[i].id, 0, error);
    return rc;
}

static void remove_leftovers(struct pack_set *leftovers, const struct packs_volume *v)
{
    size_t kept = 0;
    for (size_t i = 0; i < leftovers->cnt; i++) {
        uint32_t at = 0;
        while (at < v->cnt && v->packs[at].id != leftovers->ids[i]) at++;
        if (at == v->cnt) leftovers->ids[kept++] = leftovers->ids[i];
    }
    leftovers->cnt = kept;
}

static int resume_volumes(struct bucket *b, struct placed_pack *packs, size_t cnt,
                          const struct pack_set *mapped, struct dsdn_error *error)
{
    struct pack_set wanted = {0};
    int rc = bucket_unpublished_packs(b, &wanted, error);
    qsort(packs, cnt, sizeof *packs, compare_places);
    for (size_t at = 0; !rc && at < cnt;) {
        struct packs_volume v = {.packs = packs + at, .cnt = 1};
        uint64_t id = packs[at].place.volume;
        for (at++; at < cnt && packs[at].place.volume == id; at++) v.cnt++;
        rc = resume_volume(b, &v, pack_set_has(mapped, id), &wanted, error);
        if (!rc) remove_leftovers(&b->leftovers, &v);
    }
    free(wanted.ids);
    return rc;
}

int fill_resume(struct bucket *b, struct dsdn_error *error)
{
    struct pack_set mapped = {0};
    struct placed_pack *packs = calloc(b->leftovers.cnt + 1, sizeof *packs);
    size_t cnt = 0;
    int rc = packs ? DSDN_OK : map_no_memory(error);
    for (size_t i = 0; !rc && i < b->leftovers.cnt; i++) {
        packs[cnt] = (struct placed_pack){.id = b->leftovers.ids[i]};
        rc = find_place(b, &packs[cnt], &mapped, error);
        cnt += packs[cnt].place.volume != 0;
    }
    if (!rc && cnt) rc = resume_volumes(b, packs, cnt, &mapped, error);
    free(packs);
    free(mapped.ids);
    return rc;
}

int fill_show_volumes(struct bucket *b, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (const struct transaction *t = LIST_FIRST(&b->moves); t && !rc; t = LIST_NEXT(t, of_moves)) {
        if (moves_kind(t) != MOVES_NEW_VOLUME) continue;
        struct placed_pack *packs = malloc(moves_cnt(t) * sizeof *packs);
        if (!packs) return map_no_memory(error);
        const struct packs_volume v = {.code = moves_code(t), .packs = packs, .cnt = moves_cnt(t)};
        for (uint32_t i = 0; i < v.cnt; i++)
            packs[i] = (struct placed_pack){moves_at(t, i).pack, moves_at(t, i).to};
        qsort(packs, v.cnt, sizeof *packs, compare_places);
        rc = packs_adopt_volume(b->space->packs, &b->id, &v, false, 0, error);
        free(packs);
    }
    return rc;
}
