/* merge_gather.c: finds the packs of a commit, and gets them into checked volumes.
 *
 * A gathering locates its packs, merges those that are not in a usable volume, and repeats that until none is left. */
#include "products/storage/buckets/upkeep_private.h"

#include "log/array.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- the packs of a commit ---- */

struct commit_walk {
    struct run_cursor *cursor;
    uint32_t next_run;
    struct pack_set found; /* not yet in the caller's set */
    bool no_memory;
};

static void add_block(void *self, struct bucket_span span)
{
    struct commit_walk *w = self;
    w->no_memory |= !pack_set_add(&w->found, span.pack);
}

/* One pass for many packs, since inserting each into a set of millions would take quadratic time. */
static bool add_all(struct pack_set *set, const struct pack_set *more)
{
    size_t cnt = set->cnt;
    for (size_t i = 0; i < more->cnt; i++) cnt += !pack_set_has(set, more->ids[i]);
    if (!ARRAY_RESERVE(set->ids, set->cap, cnt)) return false;
    for (size_t to = cnt, old = set->cnt, added = more->cnt; to > old;) {
        bool keeps = old && set->ids[old - 1] >= more->ids[added - 1];
        added -= keeps && set->ids[old - 1] == more->ids[added - 1];
        set->ids[--to] = keeps ? set->ids[--old] : more->ids[--added];
    }
    set->cnt = cnt;
    return true;
}

static int walk_entries(struct bucket *b, struct commit_walk *w, struct dsdn_error *error)
{
    struct dsdn_view key, value;
    int rc;
    for (size_t work = 0; !(rc = run_cursor_peek(w->cursor, &key, &value, error)); run_cursor_skip(w->cursor)) {
        if (work >= UPKEEP_STEP_ENTRIES) return space_yield(b->space, "reading the index of the bucket", error);
        if ((rc = pack_set_add_value(&w->found, key, value, error))) return rc;
        work += 1 + value.len / 512;
    }
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

int commit_packs_step(struct bucket *b, const struct bucket_commit *commit, struct commit_walk **walk, struct pack_set *packs, struct dsdn_error *error)
{
    const struct run_source source = bucket_source(b);
    int rc;
    if (!*walk && !(*walk = calloc(1, sizeof **walk))) return merge_fail_memory(error);
    struct commit_walk *w = *walk;
    if (!w->cursor && !(w->cursor = run_cursor_new(&source, commit->runs, commit->run_cnt))) return merge_fail_memory(error);
    for (; w->next_run < commit->run_cnt; w->next_run++)
        if ((rc = run_blocks(&source, &commit->runs[w->next_run], add_block, w, error))) return rc;
    rc = walk_entries(b, w, error);
    if (w->no_memory || !add_all(packs, &w->found)) return merge_fail_memory(error);
    w->found.cnt = 0;
    return rc;
}

void commit_walk_free(struct commit_walk *w)
{
    if (!w) return;
    if (w->cursor) run_cursor_free(w->cursor);
    free(w->found.ids);
    free(w);
}

/* ---- gatherings ---- */

struct gathering {
    struct bucket *bucket;
    struct gathering *next; /* of the bucket */
    struct pack_set leave, volumes;
    struct gathered_pack *places;
    size_t cnt, located;
    struct merge merge;
    struct checks checks;
    uint64_t overdue_ms; /* when it stops waiting for the last copies and the checks; 0: not yet known */
};

struct gathering *gathering_new(struct bucket *b, const struct pack_set *packs, const struct pack_set *leave)
{
    struct gathering *g = calloc(1, sizeof *g);
    if (!g) return NULL;
    g->bucket = b;
    g->next = b->merging.gatherings;
    g->merge = (struct merge){.bucket = b, .slot = MERGE_GATHERING};
    b->merging.gatherings = g;
    if (!(g->places = calloc(packs->cnt + 1, sizeof *g->places)) || (leave && !add_all(&g->leave, leave))) {
        gathering_free(g);
        return NULL;
    }
    for (; g->cnt < packs->cnt; g->cnt++) g->places[g->cnt].pack = packs->ids[g->cnt];
    return g;
}

static void begin_again(struct gathering *g)
{
    merge_reset(&g->merge);
    checks_reset(g->bucket, &g->checks);
    g->located = g->volumes.cnt = 0;
}

void gathering_free(struct gathering *g)
{
    if (!g) return;
    struct gathering **link = &g->bucket->merging.gatherings;
    while (*link != g) link = &(*link)->next;
    *link = g->next;
    begin_again(g);
    free(g->leave.ids);
    free(g->volumes.ids);
    free(g->places);
    free(g);
}

static int note_volume(struct gathering *g, const struct remote_volume *row, struct dsdn_error *error)
{
    return pack_set_add(&g->volumes, row->id) && (row->locked_ms || pack_set_add(&g->checks.volumes, row->id)) ? DSDN_OK : merge_fail_memory(error);
}

static int locate(struct gathering *g, struct gathered_pack *p, struct dsdn_error *error)
{
    struct bucket *b = g->bucket;
    struct pack_place place = {0};
    struct remote_volume volume;
    struct remote_pack loose;
    int rc = map_find(b, &b->commit, p->pack, &place, error);
    if (rc) return rc;
    *p = (struct gathered_pack){p->pack, place.volume, place.offset, place.len};
    if (pack_set_has(&g->volumes, place.volume)) return DSDN_OK;
    bool usable = place.volume && merge_find_volume(b, place.volume, &volume) && volume_has_enough(&volume);
    if (usable && !pack_set_has(&g->leave, place.volume)) return note_volume(g, &volume, error);
    if (!usable && !merge_find_loose(b, p->pack, &loose)) {
        if (packs_place(b->space->packs, &b->id, p->pack) == PACKS_IN_SPOOL)
            return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the nodes to store pack %016" PRIx64, p->pack);
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the network does not have pack %016" PRIx64, p->pack);
    }
    if (!usable) place.len = loose.size;
    return merge_add(&g->merge, (struct merge_item){.pack = p->pack, .from = place}) ? DSDN_OK : merge_fail_memory(error);
}

static int merge_rest(struct gathering *g, struct dsdn_error *error)
{
    int rc = merge_step(&g->merge, error);
    if (rc) return rc;
    if (g->merge.unreadable) return dsdn_fail(error, DSDN_E_IO, "no node delivers %" PRIu64 " of the packs", g->merge.unreadable);
    begin_again(g);
    return space_yield(g->bucket->space, "merging packs", error);
}

static int await_stored(struct gathering *g, bool overdue, struct dsdn_error *error)
{
    struct remote_volume row;
    for (size_t i = 0; i < g->volumes.cnt; i++) {
        if (!merge_find_volume(g->bucket, g->volumes.ids[i], &row) || !volume_has_enough(&row)) {
            begin_again(g);
            return space_yield(g->bucket->space, "a volume has gone", error);
        }
        if (!row.locked_ms && !(overdue && !row.code.k ? volume_is_mostly_stored(&row) : volume_is_stored(&row)))
            return dsdn_fail(error, DSDN_E_AGAIN, "waiting for the nodes to store all of volume %016" PRIx64, row.id);
    }
    return DSDN_OK;
}

/* The last copies of the commit are not waited for. */
static int await_moves(struct bucket *b, struct dsdn_error *error)
{
    return b->unpublished && b->unpublished->header.serial <= b->merging.serial ? merge_await_published(b, error) : DSDN_OK;
}

static int advance(struct gathering *g, struct dsdn_error *error)
{
    int rc = bucket_follow(g->bucket, error);
    if (rc || (!g->located && (rc = await_moves(g->bucket, error)))) return rc;
    for (size_t work = 0; g->located < g->cnt; g->located++) {
        if (work++ == UPKEEP_STEP_ENTRIES) return space_yield(g->bucket->space, "reading the map of the bucket", error);
        if ((rc = locate(g, &g->places[g->located], error))) return rc;
    }
    if (g->merge.cnt) return merge_rest(g, error);
    struct space *s = g->bucket->space;
    if (!g->overdue_ms) g->overdue_ms = s->now_ms + MERGE_PATIENCE_MS;
    bool overdue = s->now_ms >= g->overdue_ms;
    s->upkeep_work += !overdue;
    rc = await_stored(g, overdue, error);
    return rc || overdue ? rc : checks_step(g->bucket, &g->checks, error);
}

int gathering_step(struct gathering *g, struct dsdn_error *error)
{
    int rc = advance(g, error);
    if (rc && rc != DSDN_E_AGAIN) begin_again(g);
    return rc;
}

const struct gathered_pack *gathering_places(const struct gathering *g, size_t *cnt)
{
    *cnt = g->cnt;
    return g->places;
}

const struct pack_set *gathering_volumes(const struct gathering *g)
{
    return &g->volumes;
}

bool gatherings_have_pack(const struct bucket *b, uint64_t pack)
{
    for (const struct gathering *g = b->merging.gatherings; g; g = g->next)
        if (bsearch(&pack, g->places, g->cnt, sizeof *g->places, upkeep_compare_ids)) return true;
    return false;
}

bool gatherings_have_volume(const struct bucket *b, uint64_t volume)
{
    for (const struct gathering *g = b->merging.gatherings; g; g = g->next)
        if (pack_set_has(&g->volumes, volume)) return true;
    return false;
}
