/* backlog.c: the planner's work lists.
 *
 * A chunk is sorted into them when its row changes.  What depends on other rows or on time, such as a
 * retiring holder or an ended lease, is found by a background scan.  All rows are read only for a state that
 * was loaded anew, which costs far more. */
#include "roles/authority/planner.h"

#include "log/array.h"
#include "roles/storage/queries.h"
#include "roles/storage/spread.h"
#include "roles/storage/stripe.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    SCANNED_CHUNKS = 4096, /* in one look */
    SCANNED_OBJECTS = 4096,
    PIECE_COST = 4, /* planning a piece takes as long as so many other chunks */
    FREE_DECLINES = 2,
    DECLINES_MAX = 16,
    BACKOFF_FIRST_S = 30,
    BACKOFF_UPLOAD_S = 600,
    BACKOFF_REPAIR_S = 6 * 3600
};

static const uint32_t slice_lengths[WORK_LISTS] = {[LIST_UPLOAD] = PLANNER_SLICE_MAX,
                                                   [LIST_URGENT] = 512,
                                                   [LIST_SHORT] = 768,
                                                   [LIST_MOVE] = 256,
                                                   [LIST_LOST] = 512,
                                                   [LIST_ENDANGERED] = 256,
                                                   [LIST_SUSPECTS] = 512,
                                                   [LIST_GONE] = 1024};

/* ---- chunks that nodes decline ---- */

/* A chunk gets another place whenever an assignment fails.  If that is sooner than one can expire, it was
 * declined. */
static void note_declines(struct backoff *b, const struct dsdn_row_chunk *k, uint32_t now_s)
{
    if (b->key != dsdn_load32(k->chunk) || k->live_cnt != b->live_cnt) {
        *b = (struct backoff){.key = dsdn_load32(k->chunk), .live_cnt = k->live_cnt};
    } else if (b->place != (uint32_t)k->place && b->offered &&
               now_s - b->since_s < ASSIGNMENT_LEAST_MS / 1000) {
        /* A repair does not slow down until every node has had its turns. */
        bool asking = dsdn_spread_in_turn(k) && !k->open_ms && !b->circled;
        if (!asking && b->declines < DECLINES_MAX) b->declines++;
        b->since_s = now_s;
        b->offered = false;
    }
    b->place = (uint32_t)k->place;
    b->circled |= b->second_turns && !(k->turn >> 31);
    b->second_turns = k->turn >> 31;
}

bool backlog_offer(struct backlog *backlog, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk)
{
    struct backoff *b = &backlog->backoffs[chunk];
    uint32_t now_s = (uint32_t)(time_ms / 1000);
    if (!b->offered && b->declines > FREE_DECLINES) {
        uint32_t wait_s = (uint32_t)BACKOFF_FIRST_S << (b->declines - FREE_DECLINES - 1);
        uint32_t most_s = dsdn_chunk_at(s, chunk)->open_ms ? BACKOFF_UPLOAD_S : BACKOFF_REPAIR_S;
        if (now_s - b->since_s < MIN(wait_s, most_s)) return false;
    }
    b->offered = true;
    b->since_s = now_s;
    return true;
}

/* ---- sorting ---- */

static enum work_list list_for_holders(const struct dsdn_authority *a, const struct dsdn_state *s,
                                       uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (k->live_cnt >= dsdn_object_at(s, k->object)->rf) return LIST_MOVE;
    if (k->live_cnt || dsdn_piece_rebuildable(s, chunk))
        return absent_urgent(a, s, chunk) ? LIST_URGENT : LIST_SHORT;
    bool was_stored = k->suspects_cnt || (!dsdn_zero32(k->content) && !k->open_ms);
    return was_stored ? LIST_LOST : LIST_UPLOAD;
}

/* A bit for each list that a chunk belongs in. */
static uint32_t lists_of(const struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                         uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t lists = k->holders_cnt > k->live_cnt ? 1u << LIST_ASSIGNED : 0;
    if (dsdn_chunk_to_go(s, chunk))
        return cleanup_chunk_due(s, time_ms, chunk) ? lists | 1u << LIST_GONE : lists;
    if (k->suspects_cnt && k->live_cnt) lists |= 1u << LIST_SUSPECTS;
    if (dsdn_placement_want(s, chunk)) lists |= 1u << list_for_holders(a, s, chunk);
    if (absent_endangers(a, s, chunk)) lists |= 1u << LIST_ENDANGERED;
    return lists;
}

static void sort_chunk(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk)
{
    struct backlog *b = &a->backlog;
    bool exists = dsdn_table_live(&s->tables[dsdn_TABLE_chunk], chunk);
    uint32_t lists = exists ? lists_of(a, s, time_ms, chunk) : 0;
    for (uint32_t i = 0; i < WORK_LISTS; i++) dsdn_row_set_put(&b->lists[i], chunk, lists >> i & 1);
    dsdn_allowance_see(&a->allowance, s, chunk);
    if (exists) note_declines(&b->backoffs[chunk], dsdn_chunk_at(s, chunk), (uint32_t)(time_ms / 1000));
}

/* Whether a lost piece can be rebuilt, and how urgent that is, depends on the rest of its stripe. */
static void sort_lost_siblings(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                               uint32_t chunk)
{
    struct dsdn_stripe stripe;
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_chunk], chunk) || dsdn_chunk_at(s, chunk)->open_ms ||
        !dsdn_stripe_of(s, chunk, &stripe))
        return;
    for (uint32_t i = 0; i < stripe.n; i++)
        if (i != stripe.row && stripe.piece[i] != DSDN_NO_ROW &&
            !dsdn_chunk_at(s, stripe.piece[i])->holders_cnt)
            sort_chunk(a, s, time_ms, stripe.piece[i]);
}

static void scan(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, bool all)
{
    struct backlog *b = &a->backlog;
    uint32_t chunks = s->tables[dsdn_TABLE_chunk].row_end, objects = s->tables[dsdn_TABLE_object].row_end;
    for (uint32_t i = 0; i < chunks && (all || i < SCANNED_CHUNKS); i++) {
        b->next_chunk %= chunks;
        sort_chunk(a, s, time_ms, b->next_chunk++);
    }
    for (uint32_t i = 0; i < objects && (all || i < SCANNED_OBJECTS); i++) {
        b->next_object %= objects;
        dsdn_row_set_put(&b->erasable, b->next_object, cleanup_object_due(s, time_ms, b->next_object));
        b->next_object++;
    }
}

static bool reserve(struct backlog *b, const struct dsdn_state *s)
{
    uint32_t chunks = s->tables[dsdn_TABLE_chunk].row_end;
    if (!ARRAY_RESERVE_ZEROED(b->backoffs, b->backoff_cap, chunks + 1)) return false;
    for (uint32_t i = 0; i < WORK_LISTS; i++)
        if (!dsdn_row_set_reserve(&b->lists[i], chunks)) return false;
    return dsdn_row_set_reserve(&b->erasable, s->tables[dsdn_TABLE_object].row_end);
}

void backlog_free(struct backlog *b)
{
    for (uint32_t i = 0; i < WORK_LISTS; i++) dsdn_row_set_free(&b->lists[i]);
    dsdn_row_set_free(&b->erasable);
    free(b->backoffs);
    b->backoffs = NULL;
    b->backoff_cap = 0;
}

bool backlog_update(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    struct backlog *b = &a->backlog;
    bool anew = !dsdn_journal_resume(&b->changes, chunks);
    if (anew) {
        backlog_free(b);
        dsdn_allowance_free(&a->allowance);
        /* The members of a committee scan only in their turns, so each begins elsewhere. */
        b->next_chunk = b->next_object = dsdn_load32(dsdn_head(s)->batch_hash);
    }
    if (!reserve(b, s) || !dsdn_allowance_reserve(&a->allowance, s)) {
        b->changes = (struct dsdn_journal_cursor){.journal = 0};
        return false;
    }
    for (uint32_t chunk; (chunk = dsdn_journal_next(&b->changes, chunks)) != DSDN_NO_ROW;) {
        sort_chunk(a, s, time_ms, chunk);
        sort_lost_siblings(a, s, time_ms, chunk);
    }
    scan(a, s, time_ms, anew);
    dsdn_allowance_begin(&a->allowance, s);
    return true;
}

/* ---- slices ---- */

uint32_t backlog_slice(struct backlog *b, const struct dsdn_state *s, enum work_list list)
{
    uint32_t cnt = dsdn_row_set_slice(&b->lists[list], b->slice, slice_lengths[list]), affordable = 0;
    for (uint32_t cost = 0; affordable < cnt && cost < slice_lengths[list]; affordable++)
        cost += dsdn_chunk_at(s, b->slice[affordable])->ec_k ? PIECE_COST : 1;
    return affordable == cnt ? cnt : dsdn_row_set_slice(&b->lists[list], b->slice, affordable);
}

void backlog_advance(struct backlog *b)
{
    for (uint32_t i = 0; i < WORK_LISTS; i++) b->lists[i].start = b->lists[i].end;
}
