#include "statemachine/table.h"

#include "statemachine/group.h"
#include "statemachine/history.h"
#include "statemachine/ordered.h"
#include "statemachine/partial.h"
#include "statemachine/position.h"
#include "statemachine/state/reshape.h"
#include "statemachine/state/ring_internal.h"
#include "statemachine/state/journal_layout.h"
#include "statemachine/state/pages/memory_files.h"
#include "statemachine/state/sparse.h"
#include "statemachine/state.h"
#include "statemachine/state/tree_layout.h"
#include "statemachine/state/undo_log.h"
#include "statemachine/tree.h"

#ifndef __wasm__
#undef NDEBUG
#include <assert.h>
#endif
#include <stdio.h>
#include <stdlib.h>

static void bit_set(uint64_t *bits, uint32_t i) { bits[i / 64] |= (uint64_t)1 << i % 64; }
static void bit_clear(uint64_t *bits, uint32_t i) { bits[i / 64] &= ~((uint64_t)1 << i % 64); }
static bool bit_test(const uint64_t *bits, uint32_t i) { return bits[i / 64] >> i % 64 & 1; }

/* How the key of an ordered index is made: index_leads, index_folds. */
enum { INDEX_LEADS = 1, INDEX_FOLDS = 2 };

enum { FOLDED_LEN = 32 + 8 }; /* bytes of a key that folding puts into another order */

static uint32_t index_count(const struct dsdn_table_desc *desc)
{
    uint32_t n = 0;
    while (n < DSDN_INDEX_MAX && desc->indexes[n].name) n++;
    return n;
}

/* ---- ordered indexes ---- */

/* Numbers are big-endian in index keys, strings zero-padded.  References are row numbers: short, and what
 * refers to one row stands together; no walk depends on which row comes first. */
static uint8_t *index_column(const struct dsdn_column *c, const uint8_t *row, uint8_t *out)
{
    const uint8_t *value = row + c->offset;
    if (c->key) {
        memcpy(out, value, c->max);
        return out + c->max;
    }
    static const uint8_t widths[] = {
        [DSDN_COLUMN_u8] = 1,    [DSDN_COLUMN_u16] = 2,     [DSDN_COLUMN_u32] = 4,    [DSDN_COLUMN_u64] = 8,
        [DSDN_COLUMN_i64] = 8,   [DSDN_COLUMN_time] = 8,    [DSDN_COLUMN_height] = 8, [DSDN_COLUMN_id] = 32,
        [DSDN_COLUMN_hash] = 32, [DSDN_COLUMN_addr] = 32,   [DSDN_COLUMN_ns] = 29,    [DSDN_COLUMN_bytes] = 0,
        [DSDN_COLUMN_ref] = 4,   [DSDN_COLUMN_opt_ref] = 4,
    };
    if (c->kind == DSDN_COLUMN_str || c->kind == DSDN_COLUMN_bytes) {
        memset(out, 0, c->max);
        memcpy(out, value, row[c->count_offset]);
        return out + c->max;
    }
    uint32_t width = widths[c->kind];
    if (width >= 29) memcpy(out, value, width);
    else
        for (uint32_t i = 0; i < width; i++) out[i] = value[width - 1 - i];
    if (c->kind == DSDN_COLUMN_i64) out[0] ^= 0x80; /* order of two's complement */
    return out + width;
}

/* The index stands on the first columns of the primary key, which then is its whole key. */
static bool index_leads(const struct dsdn_table *t, uint32_t i)
{
    const struct dsdn_index_desc *index = &t->desc->indexes[i];
    for (uint32_t c = 0; c < index->column_cnt; c++)
        if (index->columns[c] != c || !dsdn_table_columns(t->desc)[c].key) return false;
    return true;
}

uint32_t dsdn_row_position(const struct dsdn_table *t, uint32_t i, const uint8_t *bytes, uint8_t *out)
{
    const struct dsdn_index_desc *index = &t->desc->indexes[i];
    uint8_t *p = out;
    if (!(t->index_form[i] & INDEX_LEADS)) {
        const struct dsdn_column *columns = dsdn_table_columns(t->desc);
        for (uint32_t c = 0; c < index->column_cnt; c++)
            p = index_column(&columns[index->columns[c]], bytes, p);
    }
    memcpy(p, bytes, t->desc->key_len);
    return (uint32_t)(p - out) + t->desc->key_len;
}

/* The key in the order of its columns. */
static uint32_t index_key_plain(const struct dsdn_table *t, uint32_t i, uint32_t row, uint8_t *out)
{
    return dsdn_row_position(t, i, dsdn_row_at(t, row, t->row_size), out);
}

/* Ids tie in 16 bytes only when they are equal, and then what follows the id is what tells entries apart: it
 * is moved forward, to where the tree sees it without a look at the row: id[0..8) next[0..8) id[8..32) */
static bool index_folds(const struct dsdn_table *t, uint32_t i, uint32_t len)
{
    const struct dsdn_column *first = &dsdn_table_columns(t->desc)[t->desc->indexes[i].columns[0]];
    bool id = first->kind == DSDN_COLUMN_id || first->kind == DSDN_COLUMN_hash ||
              first->kind == DSDN_COLUMN_addr;
    return id && len >= FOLDED_LEN;
}

bool dsdn_index_is_folded(const struct dsdn_table *t, uint32_t i)
{
    return t->index_form[i] & INDEX_FOLDS;
}

static void fold(uint8_t *key)
{
    uint8_t next[8];
    memcpy(next, key + 32, 8);
    memmove(key + 16, key + 8, 24);
    memcpy(key + 8, next, 8);
}

uint32_t dsdn_index_key(const struct dsdn_table *t, uint32_t i, uint32_t row, uint8_t *out)
{
    uint32_t len = index_key_plain(t, i, row, out);
    if (t->index_form[i] & INDEX_FOLDS) fold(out);
    return len;
}

#define DEFINE_INDEX_KEY(n)                                                                                  \
    static void index_key_##n(const void *context, uint32_t row, uint8_t *out)                               \
    {                                                                                                        \
        dsdn_index_key(context, n, row, out);                                                                \
    }
DEFINE_INDEX_KEY(0)
DEFINE_INDEX_KEY(1)
DEFINE_INDEX_KEY(2)
static void (*const index_keys[DSDN_INDEX_MAX])(const void *, uint32_t,
                                                uint8_t *) = {index_key_0, index_key_1, index_key_2};

uint32_t dsdn_row_position_len(const struct dsdn_table *t, uint32_t i)
{
    const struct dsdn_index_desc *index = &t->desc->indexes[i];
    const struct dsdn_column *columns = dsdn_table_columns(t->desc);
    static const uint8_t zero_row[DSDN_VALUE_MAX];
    uint8_t key[2 * DSDN_KEY_MAX + 256];
    uint32_t len = t->desc->key_len;
    for (uint32_t c = index_leads(t, i) ? index->column_cnt : 0; c < index->column_cnt; c++)
        len += (uint32_t)(index_column(&columns[index->columns[c]], zero_row, key) - key);
    return len;
}

static void index_remove(struct dsdn_table *t, uint32_t row)
{
    for (uint32_t i = 0; i < DSDN_INDEX_MAX && t->index[i]; i++) dsdn_ordered_remove(t->index[i], row);
}

/* Bit 2 * row: in the list; bit 2 * row + 1: to be put in. */
static bool unsettled(const struct dsdn_table *t, uint32_t row)
{
    return t->unsettled_bits[row / 32] >> row % 32 * 2 & 2;
}

static void unsettle(struct dsdn_table *t, uint32_t row)
{
    uint64_t *bits = &t->unsettled_bits[row / 32];
    if (!t->unsettled_cnt) {
        struct dsdn_table **first = t->late ? &t->state->settling_late : &t->state->settling;
        t->next_settling = *first;
        *first = t;
    }
    if (!(*bits >> row % 32 * 2 & 1)) t->unsettled[t->unsettled_cnt++] = row;
    *bits |= (uint64_t)3 << row % 32 * 2;
}

static void forget(struct dsdn_table *t, uint32_t row)
{
    t->unsettled_bits[row / 32] &= ~((uint64_t)2 << row % 32 * 2);
}

/* Takes the next row that is to be put in off the list; false: there is none. */
static bool take_unsettled(struct dsdn_table *t, uint32_t *row)
{
    while (t->unsettled_cnt) {
        *row = t->unsettled[--t->unsettled_cnt];
        bool wanted = unsettled(t, *row);
        t->unsettled_bits[*row / 32] &= ~((uint64_t)3 << *row % 32 * 2);
        if (wanted) return true;
    }
    return false;
}

void dsdn_table_settle(struct dsdn_table *t)
{
    uint32_t row;
    while (take_unsettled(t, &row)) {
        for (uint32_t i = 0; i < DSDN_INDEX_MAX && t->index[i]; i++) dsdn_ordered_insert(t->index[i], row);
        if (t->ring) dsdn_ring_settle(t, row);
    }
}

static int grow_unsettled(struct dsdn_table *t, uint32_t cap, bool sparse, struct dsdn_error *error);

static int new_indexes(struct dsdn_table *t, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < index_count(t->desc); i++)
        if (!(t->index[i] = dsdn_ordered_new(dsdn_row_position_len(t, i), index_keys[i], t)))
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an index of table %s", t->desc->name);
    t->indexed = t->ring || t->index[0];
    return DSDN_OK;
}

static int try_indexes(struct dsdn_table *t)
{
    int rc = new_indexes(t, NULL);
    if (!rc) rc = grow_unsettled(t, t->row_cap, dsdn_sparse(t->row_end, t->row_cap - t->row_end), NULL);
    if (!rc) rc = dsdn_table_sort_indexes(t, NULL);
    /* A deadline may be the first to ask; its batch reserved no room in them for the rows that it adds yet. */
    for (uint32_t i = 0; !rc && i < DSDN_INDEX_MAX && t->index[i]; i++)
        rc = dsdn_ordered_reserve(t->index[i], t->row_cap - t->live_cnt, NULL);
    for (uint32_t i = 0; rc && i < DSDN_INDEX_MAX; i++) {
        dsdn_ordered_free(t->index[i]);
        t->index[i] = NULL;
    }
    t->indexed = t->ring || t->index[0];
    if (!t->indexed) {
        dsdn_pages_free(&t->pages[DSDN_PAGES_UNSETTLED]);
        dsdn_pages_free(&t->pages[DSDN_PAGES_UNSETTLED_BITS]);
        t->unsettled = NULL;
        t->unsettled_bits = NULL;
    }
    return rc;
}

/* The indexes of an INDEX_ASKED table; from then on they are kept like those of INDEX_LATE.  A walk cannot fail, and without
 * an index it reads the whole table for each row.  So with a full state directory they begin in memory. */
static int make_indexes(struct dsdn_table *t)
{
    int rc = try_indexes(t);
    if (rc != DSDN_E_NO_SPACE) return rc;
    dsdn_pages_avoid_files(true);
    rc = try_indexes(t);
    dsdn_pages_avoid_files(false);
    return rc;
}

void dsdn_walk_begin(struct dsdn_walk *w, const struct dsdn_table *t, uint32_t index, const uint8_t *prefix,
                     uint32_t prefix_len)
{
    dsdn_walk_seek(w, t, index, prefix, prefix_len, prefix, prefix_len);
}

void dsdn_walk_seek(struct dsdn_walk *w, const struct dsdn_table *t, uint32_t index, const uint8_t *prefix,
                    uint32_t prefix_len, const uint8_t *from, uint32_t from_len)
{
    uint8_t start[2 * DSDN_KEY_MAX] = {0};
    bool folds = t->index_form[index] & INDEX_FOLDS;
    dsdn_table_need_range(t, index, prefix, prefix_len);
    w->table = t;
    w->index = index;
    w->prefix_len = prefix_len;
    if (prefix_len) memcpy(w->prefix, prefix, prefix_len);
    if (from_len) memcpy(start, from, from_len < sizeof start ? from_len : sizeof start);
    if (folds) fold(start);
    if (folds && from_len > 8) from_len = from_len < FOLDED_LEN ? FOLDED_LEN : from_len;
    /* Making an index is no change that a reader of the table could see. */
    w->scan = !t->index[index] && make_indexes((struct dsdn_table *)t) != DSDN_OK;
    w->past = false;
    if (w->scan)
        memcpy(w->at, start, sizeof start);
    else
        dsdn_ordered_seek(t->index[index], start, from_len, &w->leaf, &w->slot);
}

/* The next row without an index: the lowest key of all that were not met yet. */
static uint32_t scan_next(struct dsdn_walk *w)
{
    const struct dsdn_table *t = w->table;
    uint8_t lowest[sizeof w->at], key[2 * DSDN_KEY_MAX + 256];
    uint32_t found = DSDN_NO_ROW;
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        uint32_t len = dsdn_index_key(t, w->index, row, key);
        if (memcmp(key, w->at, len) < w->past || (found != DSDN_NO_ROW && memcmp(key, lowest, len) > 0))
            continue;
        memcpy(lowest, key, len);
        found = row;
    }
    if (found != DSDN_NO_ROW) memcpy(w->at, lowest, sizeof lowest);
    w->past = true;
    return found;
}

uint32_t dsdn_walk_next(struct dsdn_walk *w)
{
    for (;;) {
        uint32_t row =
            w->scan ? scan_next(w) : dsdn_ordered_at(w->table->index[w->index], &w->leaf, &w->slot);
        if (row == DSDN_NO_ROW || !w->prefix_len) return row;
        uint8_t key[2 * DSDN_KEY_MAX + 256];
        index_key_plain(w->table, w->index, row, key);
        if (memcmp(key, w->prefix, w->prefix_len) == 0) return row;
        /* Of an id alone the entries are scattered among those of ids with the same 8 bytes in front.  Who
         * walks by an id must know that such ids are not for the asking: node ids are keys that somebody
         * signed with. */
        bool scattered =
            w->table->index_form[w->index] & INDEX_FOLDS && w->prefix_len > 8 && w->prefix_len < FOLDED_LEN;
        if (!scattered || memcmp(key, w->prefix, 8) != 0) return DSDN_NO_ROW;
    }
}

void dsdn_walk_fetch(const struct dsdn_walk *w, uint32_t cnt)
{
    uint32_t leaf = w->leaf, slot = w->slot, row;
    if (w->scan) return;
    while (cnt-- && (row = dsdn_ordered_at(w->table->index[w->index], &leaf, &slot)) != DSDN_NO_ROW) {
        const uint8_t *bytes = dsdn_row_at(w->table, row, w->table->row_size);
        __builtin_prefetch(bytes);
        __builtin_prefetch(bytes + 64);
    }
}

/* ---- rows ---- */

uint32_t dsdn_table_fetch(const struct dsdn_table *t, const uint8_t *key)
{
    struct dsdn_partial *p = (struct dsdn_partial *)t->state;
    return p->find(p, t->number, key);
}

static int grow(struct dsdn_table *t, int which, size_t want, bool sparse, struct dsdn_error *error)
{
    int rc = dsdn_pages_make_room(&t->pages[which], want, sparse, t->desc->name, error);
    if (which == DSDN_PAGES_ROWS) dsdn_pages_expect(&t->pages[which], true);
    t->rows = t->pages[DSDN_PAGES_ROWS].start;
    t->live = t->pages[DSDN_PAGES_LIVE].start;
    t->dirty = dsdn_table_tracking(t) ? dsdn_table_tracking(t)->dirty : NULL;
    t->dirty_rows = t->pages[DSDN_PAGES_DIRTY_ROWS].start;
    t->unsettled = t->pages[DSDN_PAGES_UNSETTLED].start;
    t->unsettled_bits = t->pages[DSDN_PAGES_UNSETTLED_BITS].start;
    t->touched = t->pages[DSDN_PAGES_TOUCHED].start;
    t->on_ring = t->pages[DSDN_PAGES_ON_RING].start;
    t->links = t->pages[DSDN_PAGES_LINKS].start;
    t->heads = t->pages[DSDN_PAGES_HEADS].start;
    return rc;
}

static void slot_put(uint64_t *slots, uint64_t mask, uint64_t slot)
{
    uint64_t at = slot >> 32 & mask;
    while (slots[at]) at = (at + 1) & mask;
    slots[at] = slot;
}

/* Doubles the slots in use, within their array.  Beginning behind a free slot, no entry is put past one that has yet to move. */
static void double_slots(struct dsdn_table *t)
{
    uint64_t old_mask = t->slot_mask, first = 0;
    while (t->slots[first]) first++;
    t->slot_mask = 2 * old_mask + 1;
    for (uint64_t i = 1; i <= old_mask; i++) {
        uint64_t *at = &t->slots[(first + i) & old_mask], slot = *at;
        if (!slot) continue;
        *at = 0;
        slot_put(t->slots, t->slot_mask, slot);
    }
}

/* A sparse table has the array for all `rows`, but uses only as much of it as its rows need: a few rows spread over megabytes
 * would miss the caches at every lookup. */
static int grow_slots(struct dsdn_table *t, uint64_t rows, bool sparse, struct dsdn_error *error)
{
    uint64_t cnt = t->slots ? t->slot_mask + 1 : 0, want = cnt ? cnt : 64;
    if (cnt && cnt >= 2 * rows) return DSDN_OK;
    while (want * 2 * sizeof *t->slots <= t->pages[DSDN_PAGES_SLOTS].len && want < 2 * rows) want *= 2;
    if (cnt && want >= 2 * rows) {
        while (!sparse && t->slot_mask + 1 < want) double_slots(t);
        return DSDN_OK;
    }
    /* Quadrupling takes a quarter of the rehashing.  In files it counts for more that all pages of the slots are in use. */
    while (want < 2 * rows) want *= dsdn_pages_in_files(&t->pages[DSDN_PAGES_SLOTS]) ? 2 : 4;
    struct dsdn_pages fresh = {0};
    int rc = dsdn_pages_make_room(&fresh, want * 8, sparse, t->desc->name, error);
    if (rc) return rc;
    dsdn_pages_expect(&t->pages[DSDN_PAGES_SLOTS], false);
    dsdn_pages_expect(&fresh, true);
    uint64_t *slots = fresh.start, mask = (sparse && cnt ? cnt : want) - 1;
    for (uint64_t i = 0; i < cnt; i++)
        if (t->slots[i]) slot_put(slots, mask, t->slots[i]);
    dsdn_pages_free(&t->pages[DSDN_PAGES_SLOTS]);
    t->pages[DSDN_PAGES_SLOTS] = fresh;
    t->slots = slots;
    t->slot_mask = mask;
    return DSDN_OK;
}

static int grow_unsettled(struct dsdn_table *t, uint32_t cap, bool sparse, struct dsdn_error *error)
{
    int rc = grow(t, DSDN_PAGES_UNSETTLED, (size_t)cap * 4, sparse, error);
    return rc ? rc : grow(t, DSDN_PAGES_UNSETTLED_BITS, ((size_t)cap + 63) / 64 * 16, sparse, error);
}

static int grow_rows(struct dsdn_table *t, uint32_t cap, bool sparse, struct dsdn_error *error)
{
    size_t words = (cap + 63) / 64 * 8;
    int rc = grow(t, DSDN_PAGES_ROWS, (size_t)cap * t->row_size, sparse, error);
    if (!rc) rc = grow(t, DSDN_PAGES_LIVE, words, sparse, error);
    if (!rc && t->track) rc = grow(t, DSDN_PAGES_DIRTY, sizeof(struct dsdn_tracking) + words, sparse, error);
    if (!rc && t->track) rc = grow(t, DSDN_PAGES_DIRTY_ROWS, (size_t)cap * 4, sparse, error);
    if (!rc && t->state->changes) rc = grow(t, DSDN_PAGES_TOUCHED, words, sparse, error);
    if (!rc && t->indexed) rc = grow_unsettled(t, cap, sparse, error);
    if (!rc && t->group) rc = grow(t, DSDN_PAGES_LINKS, (size_t)cap * sizeof *t->links, sparse, error);
    if (!rc && t->owner) rc = grow(t, DSDN_PAGES_HEADS, (size_t)cap * sizeof *t->heads, sparse, error);
    if (!rc && t->ring) rc = grow(t, DSDN_PAGES_ON_RING, words, sparse, error);
    if (!rc && t->ring) rc = dsdn_ring_reserve(t, cap, error);
    if (!rc && cap > t->row_cap) t->row_cap = cap;
    return rc;
}

int dsdn_table_make_room(struct dsdn_table *t, uint32_t extra, bool sparse, struct dsdn_error *error)
{
    uint64_t need = (uint64_t)t->row_end + (extra > t->free_cnt ? extra - t->free_cnt : 0);
    /* The second limit matters only if size_t has 32 bits: it keeps the sizes of all the table's arrays from wrapping around. */
    if (need > UINT32_MAX / 2 || need * (t->row_size + 128u) > SIZE_MAX / 2)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "table %s is full: %llu rows", t->desc->name,
                         (unsigned long long)need);
    int rc = grow_slots(t, (uint64_t)t->live_cnt + extra, sparse, error);
    if (!rc && need > t->row_cap) {
        uint64_t cap = (uint64_t)t->row_cap + t->row_cap / 2;
        rc = grow_rows(t, (uint32_t)(cap < need ? need : cap), sparse, error);
    }
    for (uint32_t i = 0; !rc && i < DSDN_INDEX_MAX && t->index[i]; i++)
        rc = dsdn_ordered_make_room(t->index[i], extra + t->unsettled_cnt + 16, sparse, error);
    return rc;
}

int dsdn_table_reserve(struct dsdn_table *t, uint32_t extra, struct dsdn_error *error)
{
    return dsdn_table_make_room(t, extra, false, error);
}

int dsdn_table_track(struct dsdn_table *t, struct dsdn_error *error)
{
    if (t->track) return DSDN_OK;
    t->track = true;
    int rc = grow_rows(t, t->row_cap, dsdn_sparse(t->row_end, t->row_cap - t->row_end), error);
    if (rc) {
        t->track = false;
        return rc;
    }
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && !bit_test(t->dirty, row)) {
            bit_set(t->dirty, row);
            t->dirty_rows[t->dirty_cnt++] = row;
        }
    return DSDN_OK;
}

void dsdn_table_unmark(struct dsdn_table *t)
{
    for (uint32_t i = 0; i < t->dirty_cnt; i++) {
        uint32_t row = t->dirty_rows[i];
        t->dirty[row / 64] &= ~((uint64_t)1 << row % 64);
    }
    t->dirty_cnt = 0;
}

static void describe_indexes(struct dsdn_table *t)
{
    const struct dsdn_table_desc *desc = t->desc;
    t->asked = desc->indexes[0].asked; /* all indexes of a table are, or none */
    t->late = t->asked || desc->indexes[0].late;
    for (uint32_t i = 0; i < index_count(desc); i++)
        t->index_form[i] = (uint8_t)((index_leads(t, i) ? INDEX_LEADS : 0) |
                                     (index_folds(t, i, dsdn_row_position_len(t, i)) ? INDEX_FOLDS : 0));
}

int dsdn_table_init(struct dsdn_table *t, struct dsdn_state *s, uint32_t number,
                    const struct dsdn_table_desc *desc, uint32_t rows, struct dsdn_error *error)
{
    *t = (struct dsdn_table){.desc = desc, .state = s, .number = number, .row_size = desc->row_size};
    t->ring_points = desc->ring()->points;
    t->ring_offset = desc->ring()->offset;
    if (desc->group()->there) t->group = desc->group();
    for (uint32_t i = 0; i < s->table_cnt; i++) {
        const struct dsdn_group_desc *group = s->tables[i].desc->group();
        t->owner |= group->there && group->owner == number;
    }
    describe_indexes(t);
    if (t->ring_points && !(t->ring = dsdn_ring_new()))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the ring of table %s", desc->name);
    t->indexed = t->ring != NULL;
    int rc = t->asked ? DSDN_OK : new_indexes(t, error);
    return rc ? rc : dsdn_table_make_room(t, rows ? rows : 1, rows != 0, error); /* most tables stay empty */
}

void dsdn_table_free(struct dsdn_table *t)
{
    if (dsdn_table_tracking(t)) free(dsdn_table_tracking(t)->journal);
    for (int i = 0; i < DSDN_TABLE_PAGES; i++) dsdn_pages_free(&t->pages[i]);
    for (uint32_t i = 0; i < DSDN_INDEX_MAX; i++) dsdn_ordered_free(t->index[i]);
    dsdn_ring_free(t->ring);
    dsdn_tree_free(t->tree);
    *t = (struct dsdn_table){0};
}

/* Not inlined, so that marking a row saves no registers where nobody keeps changes. */
__attribute__((noinline)) static void remember(struct dsdn_table *t, uint32_t row, bool existed)
{
    if (bit_test(t->touched, row)) return;
    bit_set(t->touched, row);
    dsdn_state_remember(t->state, t, row, existed);
}

void dsdn_table_record(struct dsdn_table *t, const struct dsdn_recorder *recorder)
{
    t->tree->recorder = recorder;
    t->recorded = true;
}

__attribute__((noinline, cold)) static void record(struct dsdn_table *t, uint32_t row, enum dsdn_write_kind kind)
{
    const struct dsdn_recorder *r = t->tree ? t->tree->recorder : NULL;
    const bool existed = kind != DSDN_WRITE_INSERT;
    if (r && (!existed || !bit_test(t->dirty, row))) r->changing(r->self, t, row, existed);
    if (t->state->undo) dsdn_undo_note(t, row, kind);
}

static inline void mark(struct dsdn_table *t, uint32_t row, enum dsdn_write_kind kind)
{
    if (t->recorded) record(t, row, kind);
    if (!bit_test(t->dirty, row)) {
        bit_set(t->dirty, row);
        t->dirty_rows[t->dirty_cnt++] = row;
    }
    if (t->state->changes) remember(t, row, kind != DSDN_WRITE_INSERT);
    struct dsdn_journal *journal = dsdn_table_tracking(t)->journal;
    if (journal) journal->rows[journal->written++ % DSDN_JOURNAL_ROWS] = row;
}

void dsdn_table_mark(struct dsdn_table *t, uint32_t row) { mark(t, row, DSDN_WRITE_EDIT); }

void *dsdn_table_edit_indexed(struct dsdn_table *t, uint32_t row)
{
    if (t->track) mark(t, row, DSDN_WRITE_EDIT_INDEXED);
    if (t->indexed && !unsettled(t, row)) {
        index_remove(t, row);
        unsettle(t, row);
    }
    return dsdn_row_at(t, row, t->desc->row_size);
}

/* Half of a batch is applied, and that cannot be undone. */
__attribute__((cold, noreturn)) static void stop_without_room(const struct dsdn_table *t)
{
#ifdef __wasm__ /* the browser verifier has no standard error */
    abort();
#else
    char text[256];
    (void)snprintf(text, sizeof text, "room is reserved for a new row of table %s; an event's INSERTS line does that, or a deadline, migration or genesis",
                   t->desc->name);
    __assert_fail(text, __FILE__, __LINE__, __func__); /* as assert() does, but in every build */
#endif
}

uint32_t dsdn_table_insert(struct dsdn_table *t, const uint8_t *key, uint64_t hash)
{
    uint32_t row = t->free_cnt ? t->free_row : t->row_end;
    if (row >= t->row_cap || t->live_cnt >= t->slot_mask) stop_without_room(t);
    uint8_t *bytes = dsdn_row_at(t, row, t->desc->row_size);
    if (t->free_cnt) {
        t->free_cnt--;
        t->free_row = dsdn_load32(bytes);
        memset(bytes, 0, t->desc->row_size);
        const uint8_t *next = dsdn_row_at(t, t->free_row, t->desc->row_size); /* the last one names any row */
        for (uint32_t at = 0; t->free_cnt && at < t->desc->row_size; at += 64)
            __builtin_prefetch(next + at, 1);
    } else {
        t->row_end++; /* nobody wrote there: it is zero */
    }
    memcpy(bytes, key, t->desc->key_len);
    if (2 * (uint64_t)t->live_cnt > t->slot_mask && (t->slot_mask + 1) * 2 * sizeof *t->slots <= t->pages[DSDN_PAGES_SLOTS].len)
        double_slots(t);
    slot_put(t->slots, t->slot_mask, hash << 32 | (row + 1));
    bit_set(t->live, row);
    t->live_cnt++;
    if (t->track) mark(t, row, DSDN_WRITE_INSERT);
    if (t->indexed) unsettle(t, row);
    if (t->group) dsdn_group_enter(t, row);
    return row;
}

void dsdn_table_erase(struct dsdn_table *t, uint32_t row)
{
    const uint8_t *key = dsdn_row_at(t, row, t->desc->row_size);
    dsdn_table_erase_hashed(t, row, dsdn_key_hash(&t->state->hash_key, key, t->desc->key_len));
}

void dsdn_table_erase_hashed(struct dsdn_table *t, uint32_t row, uint64_t hash)
{
    uint64_t at = (uint32_t)hash & t->slot_mask;
    while ((uint32_t)t->slots[at] != row + 1) at = (at + 1) & t->slot_mask;
    /* Close the gap: move back every later entry of the run whose home is not behind the gap. */
    for (uint64_t next = (at + 1) & t->slot_mask; t->slots[next]; next = (next + 1) & t->slot_mask) {
        uint64_t home = t->slots[next] >> 32 & t->slot_mask;
        if (((next - home) & t->slot_mask) >= ((next - at) & t->slot_mask)) {
            t->slots[at] = t->slots[next];
            at = next;
        }
    }
    t->slots[at] = 0;
    if (t->track) mark(t, row, DSDN_WRITE_ERASE);
    if (t->state->changes) bit_clear(t->touched, row); /* the number may get another key in this batch */
    if (t->tree) dsdn_tree_remove(t->tree, row);
    if (t->ring) dsdn_ring_leave(t, row);
    if (t->group) dsdn_group_leave(t, row);
    if (t->indexed) {
        if (unsettled(t, row)) forget(t, row);
        else index_remove(t, row);
    }
    bit_clear(t->live, row);
    t->live_cnt--;
    dsdn_store32(dsdn_row_at(t, row, t->desc->row_size), t->free_row);
    t->free_row = row;
    t->free_cnt++;
}

/* ---- a wider schema ---- */

static int widen_rows(struct dsdn_table *t, uint32_t row_size, struct dsdn_error *error)
{
    if (row_size == t->row_size) return DSDN_OK;
    if ((uint64_t)t->row_cap * row_size > SIZE_MAX / 2) return dsdn_fail(error, DSDN_E_NO_MEMORY, "table %s is full", t->desc->name);
    int rc = grow(t, DSDN_PAGES_ROWS, (size_t)t->row_cap * row_size, false, error);
    if (rc) return rc;
    for (uint32_t row = t->row_end; row-- > 0;) {
        uint8_t *to = memmove(dsdn_row_at(t, row, row_size), dsdn_row_at(t, row, t->row_size), t->row_size);
        memset(to + t->row_size, 0, row_size - t->row_size);
    }
    t->row_size = row_size;
    return DSDN_OK;
}

/* New columns may lie in the padding of the old rows, into which native code may have copied anything. */
static void clear_new_columns(struct dsdn_table *t, const struct dsdn_table_desc *desc)
{
    const struct dsdn_column *first = dsdn_table_columns(desc);
    for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name; c++) first++;
    if (!first->name) return;
    uint32_t from = first->count_offset && first->count_offset < first->offset ? first->count_offset : first->offset;
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row)) memset(dsdn_row_at(t, row, t->row_size) + from, 0, t->row_size - from);
}

static int reshape(struct dsdn_table *t, const struct dsdn_table_desc *desc, struct dsdn_error *error)
{
    int rc = widen_rows(t, desc->row_size, error);
    if (rc) return rc;
    clear_new_columns(t, desc);
    t->desc = desc;
    describe_indexes(t);
    if (!index_count(desc) || t->index[index_count(desc) - 1]) return DSDN_OK;
    for (uint32_t i = 0; i < DSDN_INDEX_MAX; i++) {
        dsdn_ordered_free(t->index[i]);
        t->index[i] = NULL;
    }
    rc = make_indexes(t);
    return rc ? dsdn_fail(error, rc, "no memory for an index of table %s", desc->name) : DSDN_OK;
}

int dsdn_state_reshape(struct dsdn_state *s, const struct dsdn_table_desc *const *descs, uint32_t table_cnt, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < s->table_cnt; i++) rc = reshape(&s->tables[i], descs[i], error);
    while (!rc && s->table_cnt < table_cnt) {
        struct dsdn_table *t = &s->tables[s->table_cnt];
        rc = dsdn_table_init(t, s, s->table_cnt, descs[s->table_cnt], 0, error);
        if (!rc && s->tables[0].track) rc = dsdn_table_track(t, error);
        if (rc)
            dsdn_table_free(t);
        else
            s->table_cnt++;
    }
    return rc;
}
