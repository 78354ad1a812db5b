#include "roles/authority/transfers.h"

#include "log/array.h"
#include "roles/amount.h"
#include "roles/authority/row_set.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

enum {
    ASK_EVERY_MS = 60000,
    STEP_MAX_MS =
        3 * ASK_EVERY_MS, /* the rest of a longer time between two answers is not the node's fault */
    FETCH_IDLE_MS = 600000,
    OTHER_IDLE_MS = 3600000 /* while the node waits for the uploader, or has only its proof left to submit */
};

bool dsdn_transfer_is_long(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    bool decoded = !k->live_cnt && !k->open_ms && dsdn_chunk_is_piece(s, chunk);
    return (uint64_t)k->size * (decoded ? k->ec_k : 1) > DSDN_CHUNK_MAX;
}

/* Where the key is, or belongs. */
static uint32_t position_of(const struct dsdn_transfers *t, const void *key)
{
    uint32_t low = 0;
    for (uint32_t high = t->cnt; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (memcmp(t->items[middle].key, key, sizeof t->items->key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct dsdn_watched_transfer *find(const struct dsdn_transfers *t, const void *key)
{
    uint32_t at = position_of(t, key);
    return at < t->cnt && memcmp(t->items[at].key, key, sizeof t->items->key) == 0 ? &t->items[at] : NULL;
}

static struct dsdn_watched_transfer *insert(struct dsdn_transfers *t, const void *key)
{
    uint32_t at = position_of(t, key);
    if (!ARRAY_INSERT(t->items, t->cnt, t->cap, at, (struct dsdn_watched_transfer){.noted = false})) return NULL;
    memcpy(t->items[at].key, key, sizeof t->items->key);
    return &t->items[at];
}

void dsdn_transfers_note(struct dsdn_transfers *t, const struct dsdn_state *s, uint32_t chunk,
                         const struct dsdn_row_replica *r, bool has_source)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    struct dsdn_watched_transfer *w = find(t, r);
    if (!w) w = insert(t, r);
    if (!w) return; /* no memory: the next survey tries again */
    if (w->ordinal != r->assigned_ordinal) w->leaves = 0;
    if (w->ordinal != r->assigned_ordinal || w->has_source != has_source) w->idle_ms = w->answered_ms = 0;
    memcpy(w->owner, dsdn_object_at(s, k->object)->owner, 32);
    w->ordinal = r->assigned_ordinal;
    w->all_leaves = dsdn_leaf_count(k->size, DSDN_LEAF_BYTES);
    w->has_source = has_source;
    w->noted = true;
}

void dsdn_transfers_prune(struct dsdn_transfers *t)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < t->cnt; i++) {
        if (!t->items[i].noted) continue;
        t->items[i].noted = false;
        t->items[kept++] = t->items[i];
    }
    t->cnt = kept;
}

bool dsdn_transfers_next(struct dsdn_transfers *t, uint64_t now_ms, uint8_t key[64])
{
    struct dsdn_watched_transfer *oldest = NULL;
    for (uint32_t i = 0; i < t->cnt; i++)
        if (!oldest || t->items[i].asked_ms < oldest->asked_ms) oldest = &t->items[i];
    if (!oldest || now_ms < oldest->asked_ms + ASK_EVERY_MS) return false;
    oldest->asked_ms = now_ms;
    memcpy(key, oldest->key, sizeof oldest->key);
    return true;
}

void dsdn_transfers_done(struct dsdn_transfers *t, const uint8_t key[64], uint32_t leaves, uint64_t now_ms)
{
    struct dsdn_watched_transfer *w = find(t, key);
    if (!w) return;
    uint64_t step_ms = w->answered_ms ? dsdn_capped_sub(now_ms, w->answered_ms) : 0;
    w->idle_ms += step_ms < STEP_MAX_MS ? step_ms : STEP_MAX_MS;
    w->answered_ms = now_ms;
    if (!leaves || leaves == w->leaves) return; /* the number can fall after a crash */
    w->leaves = leaves;
    for (struct dsdn_watched_transfer *other = t->items; other < t->items + t->cnt; other++) {
        bool queued_behind = other->has_source ? dsdn_equal32(other->key + 32, key + 32)
                                               : dsdn_equal32(other->owner, w->owner);
        if (queued_behind) other->idle_ms = 0;
    }
}

bool dsdn_transfer_stalled(const struct dsdn_transfers *t, const struct dsdn_row_replica *r)
{
    const struct dsdn_watched_transfer *w = find(t, r);
    if (!w || w->ordinal != r->assigned_ordinal) return false;
    return w->idle_ms >= (w->has_source && w->leaves < w->all_leaves ? FETCH_IDLE_MS : OTHER_IDLE_MS);
}
