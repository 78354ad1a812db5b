/* map_build.c: makes the map of a commit from that of the head.
 *
 * It collects the moves of the commit's transactions, and the places of the new packs that the commit needs,
 * which a later transaction may record.  It judges them, and merges the result with the newest runs. */
#include "products/storage/buckets/map_private.h"

#include "log/array.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    STEP_MOVES = 4096,
    STEP_ENTRIES = 32768,
    PROOF_MS = 60000,  /* for a node to prove a chunk that it has just got, or had before a rollback */
    NEEDS_MAX = 16384, /* beyond so many packs, an attempt notes only the volumes of those in the map */
};

struct item {
    struct map_move move;
    size_t order;
    bool is_new; /* it holds unless the pack has a place already */
};

struct map_builder {
    struct item *items; /* the first `changed` of them are results, and those from `judged` on are moves */
    size_t cnt, cap, changed, judged, merged;
    bool rewrites, moves_loose, planned, written;
    struct pack_set new_volumes, merged_volumes; /* that the moves name */
    uint32_t kept;                               /* of the head's runs */
    bool block_moved;
    struct run_cursor *older;
    struct run_writer *writer;
};

static void free_work(struct map_builder *m)
{
    run_cursor_free(m->older);
    run_writer_free(m->writer);
    free(m->items);
    m->older = NULL;
    m->writer = NULL;
    m->items = NULL;
}

void map_build_free(struct map_builder *m)
{
    if (!m) return;
    free_work(m);
    free(m->new_volumes.ids);
    free(m->merged_volumes.ids);
    free(m);
}

static bool is_unsent(const struct bucket *b, uint64_t pack, uint64_t volume)
{
    const struct bucket_remote *remote = b->space->options.remote;
    struct remote_pack loose;
    struct remote_volume row;
    uint32_t unsent = 0;
    if (!volume) return remote->pack(remote->self, &b->id, pack, &loose) && loose.unsent;
    if (!remote->volume(remote->self, &b->id, volume, &row)) return false;
    for (uint32_t i = 0; i < volume_chunk_cnt(row.code); i++) unsent += row.chunks[i].unsent;
    return unsent > row.code.m;
}

/* Nobody can send a pack that the spool has lost.  Holders that have failed may still come back. */
static int check_sent(struct bucket *b, uint64_t pack, uint64_t volume, struct dsdn_error *error)
{
    if (!is_unsent(b, pack, volume)) return DSDN_OK;
    b->space->upkeep_work++; /* so that a command does not time out first */
    return dsdn_fail(error,
                     b->space->now_ms - b->attempt->begun_ms < PROOF_MS ? DSDN_E_AGAIN : DSDN_E_INCOMPLETE,
                     "pack %016" PRIx64 " is missing from the spool, and no node has confirmed it", pack);
}

int map_build_need(struct bucket *b, uint64_t pack, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct pack_place place = {0};
    if (pack_set_has(&a->needs, pack)) return DSDN_OK;
    if (packs_place(b->space->packs, &b->id, pack) == PACKS_IN_SPOOL) {
        if (packs_stored(b->space->packs, &b->id, pack, error) == DSDN_E_INCOMPLETE) return DSDN_E_INCOMPLETE;
    } else {
        int rc = bucket_locate(b, pack, &place, error);
        if (rc || (rc = check_sent(b, pack, place.volume, error))) return rc;
    }
    bool by_volume =
        place.volume && a->needs.cnt >= NEEDS_MAX && !moves_new_place(b, b->published, pack).volume;
    bool added = by_volume ? pack_set_add(&a->volumes, place.volume) : pack_set_add(&a->needs, pack);
    return added ? DSDN_OK : map_no_memory(error);
}

/* ---- collecting; false: no memory ---- */

static bool add_item(struct map_builder *m, struct map_move move, bool is_new)
{
    if (!ARRAY_ROOM(m->items, m->cnt, m->cap)) return false;
    m->items[m->cnt] = (struct item){move, m->cnt, is_new};
    m->cnt++;
    return !move.to.volume || pack_set_add(is_new ? &m->new_volumes : &m->merged_volumes, move.to.volume);
}

static bool collect_needed(struct bucket *b)
{
    const struct attempt *a = b->attempt;
    for (size_t i = 0; i < a->needs.cnt; i++) {
        struct map_move move = {.pack = a->needs.ids[i]};
        if (!packs_volume_place(b->space->packs, &b->id, move.pack, &move.to)) {
            move.to = moves_new_place(b, b->published, move.pack);
            if (!map_volume_presence(b, move.to.volume)) continue;
        }
        if (!add_item(a->map, move, true)) return false;
    }
    return true;
}

/* The head waits for a volume of the spool, even if no entry names it yet. */
static bool collect_volume(struct bucket *b, const struct transaction *t)
{
    uint64_t volume = moves_at(t, 0).to.volume, member = packs_volume_member(b->space->packs, &b->id, volume);
    if (!member && !map_volume_presence(b, volume)) return true;
    for (uint32_t i = 0; i < moves_cnt(t); i++)
        if (!add_item(b->attempt->map, moves_at(t, i), true)) return false;
    return !member || pack_set_add(&b->attempt->needs, member);
}

static bool collect_moves(struct bucket *b, const struct transaction *t)
{
    const struct attempt *a = b->attempt;
    bool may_remove = t->header.base <= b->commit.generation && !attempt_is_contested(b, t);
    a->map->rewrites |= moves_kind(t) == MOVES_REWRITE;
    for (uint32_t i = 0; i < moves_cnt(t); i++) {
        const struct map_move move = moves_at(t, i);
        bool holds = move.to.volume ? pack_set_has(&a->map->merged_volumes, move.to.volume) ||
                                          map_volume_presence(b, move.to.volume) == VOLUME_READABLE
                                    : may_remove && !pack_set_has(&a->needs, move.pack) &&
                                          !pack_set_has(&a->volumes, move.from);
        if (holds && !add_item(a->map, move, false)) return false;
        a->map->moves_loose |= holds && !move.from;
    }
    return true;
}

static bool is_new_volume(const struct transaction *t)
{
    return t->moves.len && moves_kind(t) == MOVES_NEW_VOLUME;
}

/* The records of its own volumes join the commit if they follow it directly.  They would cost another one. */
static bool collect(struct bucket *b)
{
    struct attempt *a = b->attempt;
    if (!collect_needed(b)) return false;
    for (const struct transaction *t = b->unpublished; t; t = t->next) {
        if (t->header.serial > a->serial) {
            if (!is_new_volume(t) || !pack_set_has(&a->map->new_volumes, moves_at(t, 0).to.volume)) break;
            a->serial = t->header.serial;
            attempt_note_progress(&a->commit, &t->header);
        }
        if (t->moves.len && !(is_new_volume(t) ? collect_volume(b, t) : collect_moves(b, t))) return false;
    }
    return true;
}

static int compare_packs(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    return (a->move.pack > b->move.pack) - (a->move.pack < b->move.pack);
}

static int compare_items(const void *left, const void *right)
{
    const struct item *a = left, *b = right;
    return a->move.pack != b->move.pack ? compare_packs(a, b) : (a->order > b->order) - (a->order < b->order);
}

static int begin(struct bucket *b, enum map_rewrite rewrite, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    int rc = fill_send_needed(b, error);
    if (rc) return rc;
    struct map_builder *m = a->map = calloc(1, sizeof *m);
    if (!m || (rewrite != MAP_DROP && !collect(b))) return map_no_memory(error);
    if (m->cnt) qsort(m->items, m->cnt, sizeof *m->items, compare_items);
    if (rewrite == MAP_DROP) a->commit.map_cnt = 0;
    m->rewrites |= rewrite == MAP_REWRITE;
    for (uint32_t i = 0; i < a->commit.map_cnt; i++) /* a private bucket was created again as a public one */
        m->rewrites |= a->commit.map[i].enc && !a->commit.settings.enc;
    return DSDN_OK;
}

/* ---- judging ---- */

static bool move_holds(const struct bucket *b, const struct item *item, uint64_t current)
{
    if (!item->is_new) return item->move.from == current;
    return !pack_set_has(&b->attempt->map->new_volumes, current) && !map_volume_presence(b, current);
}

/* Applies all moves of the next pack. */
static int judge_pack(struct bucket *b, struct dsdn_error *error)
{
    struct attempt *a = b->attempt;
    struct map_builder *m = a->map;
    struct map_move result = {.pack = m->items[m->judged].move.pack};
    int rc = map_find(b, &a->commit, result.pack, &result.to, error);
    if (rc) return rc;
    result.from = result.to.volume;
    for (; m->judged < m->cnt && m->items[m->judged].move.pack == result.pack; m->judged++)
        if (move_holds(b, &m->items[m->judged], result.to.volume)) result.to = m->items[m->judged].move.to;
    if (result.to.volume != result.from) m->items[m->changed++].move = result;
    return DSDN_OK;
}

static void check_block(void *self, struct bucket_span span)
{
    struct map_builder *m = self;
    const struct item key = {.move.pack = span.pack};
    m->block_moved |= bsearch(&key, m->items, m->changed, sizeof key, compare_packs) != NULL;
}

/* Runs are merged as those of the index are.  So is one that has a block in a pack that leaves for a volume.
 */
static int choose_runs(struct bucket *b, struct dsdn_error *error)
{
    const struct bucket_commit *c = &b->attempt->commit;
    const struct run_source source = map_source(b);
    struct map_builder *m = b->attempt->map;
    uint64_t bytes = m->changed * (uint64_t)(MAP_KEY_LEN + MAP_VALUE_LEN);
    m->kept = m->rewrites ? 0 : c->map_cnt;
    while (m->changed && m->kept && (m->kept == BUCKET_RUNS_MAX || bytes >= c->map[m->kept - 1].bytes / 4))
        bytes += c->map[--m->kept].bytes;
    for (uint32_t i = 0; m->moves_loose && i < m->kept; i++) {
        m->block_moved = false;
        int rc = run_blocks(&source, &c->map[i], check_block, m, error);
        if (rc) return rc;
        if (m->block_moved) m->kept = i;
    }
    m->planned = true;
    m->written = !m->changed && m->kept == c->map_cnt;
    return DSDN_OK;
}

int map_build_plan(struct bucket *b, enum map_rewrite rewrite, bool *done, struct dsdn_error *error)
{
    int rc = b->attempt->map ? DSDN_OK : begin(b, rewrite, error);
    if (rc) return rc;
    const struct map_builder *m = b->attempt->map;
    for (int i = 0; !rc && i < STEP_MOVES && m->judged < m->cnt; i++) rc = judge_pack(b, error);
    if (!rc && m->judged == m->cnt && !m->planned) rc = choose_runs(b, error);
    *done = m->planned;
    return rc;
}

bool map_build_writes(const struct attempt *a)
{
    return a->map && !a->map->written;
}

/* ---- merging ---- */

/* NOT_FOUND: all entries are merged. */
static int merge_one(struct attempt *a, struct dsdn_error *error)
{
    struct map_builder *m = a->map;
    struct map_entry entry = {0};
    const struct map_move *move = m->merged < m->changed ? &m->items[m->merged].move : NULL;
    int rc = map_cursor_peek(m->older, &entry, error);
    a->unreadable = rc && rc != DSDN_E_NOT_FOUND && !a->commit.settings.deleted;
    if (rc && (rc != DSDN_E_NOT_FOUND || !move)) return rc;
    if (!rc && (!move || entry.pack <= move->pack)) run_cursor_skip(m->older);
    if (move && (rc || move->pack <= entry.pack)) {
        entry = (struct map_entry){move->pack, move->to};
        m->merged++;
    }
    return entry.place.volume || m->kept ? map_run_add(m->writer, &entry, error) : DSDN_OK;
}

int map_build_write(struct bucket *b, const struct run_sink *sink, bool *done, struct dsdn_error *error)
{
    struct bucket_commit *c = &b->attempt->commit;
    struct map_builder *m = b->attempt->map;
    int rc = DSDN_OK;
    if (!m->writer) {
        const struct run_source source = map_source(b);
        m->older = run_cursor_new(&source, c->map + m->kept, c->map_cnt - m->kept);
        m->writer = run_writer_new(sink, c->settings.enc);
        if (!m->older || !m->writer) return map_no_memory(error);
    }
    *done = false;
    for (int i = 0; !rc && i < STEP_ENTRIES; i++) rc = merge_one(b->attempt, error);
    if (rc != DSDN_E_NOT_FOUND || (rc = run_writer_finish(m->writer, &c->map[m->kept], error))) return rc;
    c->map_cnt = m->kept + (c->map[m->kept].entry_cnt != 0);
    *done = m->written = true;
    free_work(m);
    return DSDN_OK;
}

bool map_build_holds(const struct bucket *b)
{
    const struct map_builder *m = b->attempt->map;
    for (size_t i = 0; i < b->attempt->volumes.cnt; i++)
        if (!map_volume_presence(b, b->attempt->volumes.ids[i])) return false;
    for (size_t i = 0; m && i < m->new_volumes.cnt; i++) {
        uint64_t volume = m->new_volumes.ids[i];
        if (!packs_volume_member(b->space->packs, &b->id, volume) && !map_volume_presence(b, volume))
            return false;
    }
    for (size_t i = 0; m && i < m->merged_volumes.cnt; i++)
        if (map_volume_presence(b, m->merged_volumes.ids[i]) != VOLUME_READABLE) return false;
    return true;
}
