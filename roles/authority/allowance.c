#include "roles/authority/allowance.h"

#include "log/array.h"
#include "log/chunk_tree.h"
#include "roles/amount.h"
#include "roles/authority/row_set.h"
#include "roles/storage/stripe.h"

#include <stdlib.h>
#include <sys/param.h>

#define WHOLE_SHARE UINT64_C(720720) /* divisible by every number of pieces */

bool dsdn_allowance_reserve(struct dsdn_allowance *a, const struct dsdn_state *s)
{
    return ARRAY_RESERVE_ZEROED(a->owners, a->owner_cap, s->tables[dsdn_sys_TABLE_nonce].row_end + 1) &&
           ARRAY_RESERVE_ZEROED(a->chunks, a->chunk_cap, s->tables[dsdn_TABLE_chunk].row_end + 1);
}

void dsdn_allowance_free(struct dsdn_allowance *a)
{
    free(a->owners);
    free(a->chunks);
    *a = (struct dsdn_allowance){.owners = NULL};
}

static uint32_t class_of(const struct dsdn_allowance_chunk *c)
{
    return c->size > DSDN_CHUNK_MAX ? DSDN_LARGE_CHUNKS : DSDN_SMALL_CHUNKS;
}

static uint64_t weight(const struct dsdn_allowance_chunk *c, uint32_t copies)
{
    return (uint64_t)MAX(c->size, DSDN_ALLOWANCE_CHUNK) * copies;
}

static uint64_t share_of(const struct dsdn_allowance_chunk *c)
{
    return class_of(c) == DSDN_LARGE_CHUNKS ? WHOLE_SHARE / c->pieces : 0;
}

/* Adds a chunk to the sums (by 1), or takes it out of them (by -1). */
static void tally(struct dsdn_allowance *a, const struct dsdn_allowance_chunk *c, int by)
{
    struct dsdn_allowance_owner *owner = &a->owners[c->owner];
    uint64_t times = (uint64_t)by;
    if (!c->holders) return;
    for (uint32_t i = 0; i < DSDN_CHUNK_CLASSES; i++)
        a->unbacked[i] -= dsdn_capped_sub(owner->open.bytes[i], owner->brought);
    if (c->stored) {
        owner->brought += times * c->size; /* once: the others were copied */
    } else {
        owner->open.bytes[class_of(c)] += times * weight(c, c->holders);
        owner->open.shares += times * share_of(c);
        a->unfilled += times * c->size * c->holders;
    }
    for (uint32_t i = 0; i < DSDN_CHUNK_CLASSES; i++)
        a->unbacked[i] += dsdn_capped_sub(owner->open.bytes[i], owner->brought);
}

void dsdn_allowance_see(struct dsdn_allowance *a, const struct dsdn_state *s, uint32_t chunk)
{
    struct dsdn_allowance_chunk *c = &a->chunks[chunk];
    tally(a, c, -1);
    c->holders = 0;
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_chunk], chunk)) return;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t nonce = dsdn_sys_nonce_find(s, dsdn_object_at(s, k->object)->owner);
    bool rebuilt = !k->open_ms && !dsdn_zero32(k->content);
    *c = (struct dsdn_allowance_chunk){.owner = nonce == DSDN_NO_ROW ? 0 : nonce + 1,
                                       .size = k->size,
                                       .holders = k->holders_cnt,
                                       .pieces = k->open_ms && dsdn_chunk_is_piece(s, chunk) ? k->ec_n : 1,
                                       .stored = k->live_cnt || rebuilt};
    tally(a, c, 1);
}

void dsdn_allowance_begin(struct dsdn_allowance *a, const struct dsdn_state *s)
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    a->look++;
    a->nodes = 0;
    a->free = a->unfilled;
    memcpy(a->lent, a->unbacked, sizeof a->lent);
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (!dsdn_table_live(nodes, row) || !n->on_ring) continue;
        a->nodes++;
        a->free = dsdn_capped_add(a->free, dsdn_capped_sub((uint64_t)n->capacity_gb << 30, n->used_bytes));
    }
}

bool dsdn_allowance_take(struct dsdn_allowance *a, uint32_t chunk, uint32_t copies, bool again)
{
    const struct dsdn_allowance_chunk *c = &a->chunks[chunk];
    struct dsdn_allowance_owner *owner = &a->owners[c->owner];
    uint32_t class = class_of(c);
    if (owner->look != a->look) owner->planned = owner->open;
    owner->look = a->look;
    uint64_t before = owner->planned.bytes[class], after = before + weight(c, copies);
    uint64_t shares = owner->planned.shares + (c->holders ? 0 : share_of(c));
    uint64_t lent =
        a->lent[class] - dsdn_capped_sub(before, owner->brought) + dsdn_capped_sub(after, owner->brought);
    uint64_t start = MIN(a->free / 64, DSDN_ALLOWANCE_START), most = MIN(owner->brought + start, a->free / 4);
    bool always =
        class == DSDN_LARGE_CHUNKS ? c->holders || shares <= (again ? 1 : 2) * WHOLE_SHARE : !before;
    if (!always && after > (again ? most / 16 : most)) return false;
    bool alone = a->lent[class] == dsdn_capped_sub(before, owner->brought);
    if (!alone && lent > a->lent[class] && lent > a->free / 4) return false;
    owner->planned.bytes[class] = after;
    owner->planned.shares = shares;
    a->lent[class] = lent;
    return true;
}
