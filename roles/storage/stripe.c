#include "roles/storage/stripe.h"

#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "statemachine/clock.h"

_Static_assert(sizeof((struct dsdn_row_failed_rebuild *)0)->nodes == DSDN_REBUILD_FAILURES * sizeof(uint32_t),
               "the row holds every report");

/* ---- stripes ---- */

static bool well_formed(const struct dsdn_row_object *o, uint32_t index, const struct dsdn_rec_erasure *ec)
{
    return o->rf == 1 && ec->k >= 1 && ec->k < ec->n && ec->n <= DSDN_STRIPE_MAX && ec->row < ec->n && ec->row <= index &&
           (uint64_t)index - ec->row + ec->n <= o->chunk_count;
}

static uint32_t chunk_in_slot(const struct dsdn_state *s, uint32_t object, uint32_t index)
{
    uint32_t chunk = dsdn_query_chunk(s, object, index);
    return chunk != DSDN_NO_ROW && !dsdn_chunk_to_go(s, chunk) ? chunk : DSDN_NO_ROW;
}

static bool fits(const struct dsdn_row_chunk *other, uint8_t k, uint8_t n, uint32_t row, uint64_t size)
{
    return other->ec_k == k && other->ec_n == n && other->ec_row == row && other->size == size && !dsdn_zero32(other->content);
}

/* Earlier protocol versions accepted almost any erasure record, so the shape is checked again here. */
bool dsdn_chunk_is_piece(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return k->ec_k && dsdn_state_v3(s) && !dsdn_zero32(k->content) && !dsdn_chunk_to_go(s, chunk) &&
           well_formed(dsdn_object_at(s, k->object), k->index, &(struct dsdn_rec_erasure){k->ec_k, k->ec_n, k->ec_row});
}

bool dsdn_stripe_of(const struct dsdn_state *s, uint32_t chunk, struct dsdn_stripe *stripe)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (!dsdn_chunk_is_piece(s, chunk)) return false;
    *stripe = (struct dsdn_stripe){.k = k->ec_k, .n = k->ec_n, .row = k->ec_row};
    for (uint32_t row = 0; row < stripe->n; row++) {
        uint32_t other = row == stripe->row ? chunk : chunk_in_slot(s, k->object, k->index - k->ec_row + row);
        bool member = other != DSDN_NO_ROW && fits(dsdn_chunk_at(s, other), k->ec_k, k->ec_n, row, k->size);
        stripe->piece[row] = member ? other : DSDN_NO_ROW;
    }
    return true;
}

uint32_t dsdn_stripe_live(const struct dsdn_state *s, const struct dsdn_stripe *stripe)
{
    uint32_t live = 0;
    for (uint32_t row = 0; row < stripe->n; row++)
        live += row != stripe->row && stripe->piece[row] != DSDN_NO_ROW && dsdn_chunk_at(s, stripe->piece[row])->live_cnt;
    return live;
}

dsdn_outcome dsdn_stripe_admits(const struct dsdn_state *s, uint32_t object, const struct dsdn_ev_chunk_declared *e,
                                const struct dsdn_rec_erasure *ec)
{
    if (!well_formed(dsdn_object_at(s, object), e->index, ec)) return DSDN_UNMET(STRIPE_SHAPE);
    for (uint32_t row = 0; row < ec->n; row++) {
        uint32_t other = chunk_in_slot(s, object, e->index - ec->row + row);
        if (other != DSDN_NO_ROW && !fits(dsdn_chunk_at(s, other), ec->k, ec->n, row, e->size)) return DSDN_UNMET(STRIPE_MISMATCH);
    }
    return DSDN_RESULT(OK);
}

/* ---- placement ---- */

static uint32_t add_new(uint32_t *nodes, uint32_t cnt, const uint32_t *more, uint32_t more_cnt)
{
    for (uint32_t i = 0; i < more_cnt; i++) {
        uint32_t at = 0;
        while (at < cnt && nodes[at] != more[i]) at++;
        if (at == cnt) nodes[cnt++] = more[i];
    }
    return cnt;
}

uint32_t dsdn_stripe_nodes(const struct dsdn_state *s, const struct dsdn_stripe *stripe, uint32_t nodes[DSDN_STRIPE_NODES])
{
    const uint32_t *failed;
    uint32_t failed_cnt = dsdn_rebuild_failures(s, stripe->piece[stripe->row], &failed), cnt = add_new(nodes, 0, failed, failed_cnt);
    for (uint32_t row = 0; row < stripe->n; row++) {
        if (stripe->piece[row] == DSDN_NO_ROW) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, stripe->piece[row]);
        cnt = add_new(nodes, cnt, k->holders, k->holders_cnt);
        cnt = add_new(nodes, cnt, k->suspects, k->suspects_cnt);
    }
    return cnt;
}

uint32_t dsdn_stripe_group(const struct dsdn_state *s, const struct dsdn_stripe *stripe, uint32_t *nodes)
{
    const uint32_t *failed;
    uint32_t failed_cnt = dsdn_rebuild_failures(s, stripe->piece[stripe->row], &failed), cnt = add_new(nodes, 0, failed, failed_cnt);
    for (uint32_t row = 0; row < stripe->n; row++) {
        uint32_t holders[DSDN_HOLDER_MAX];
        if (row == stripe->row || stripe->piece[row] == DSDN_NO_ROW) continue;
        uint32_t holder_cnt = dsdn_copies_counted(s, stripe->piece[row], holders), lowest = 0;
        for (uint32_t i = 1; i < holder_cnt; i++)
            if (memcmp(dsdn_node_at(s, holders[i])->id, dsdn_node_at(s, holders[lowest])->id, 32) < 0) lowest = i;
        if (holder_cnt) nodes[cnt++] = holders[lowest];
    }
    return cnt;
}

/* ---- rebuilding ---- */

static uint32_t failures_row(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return k->ec_k ? dsdn_failed_rebuild_find(s, k->chunk) : DSDN_NO_ROW;
}

uint32_t dsdn_rebuild_failures(const struct dsdn_state *s, uint32_t chunk, const uint32_t **nodes)
{
    uint32_t row = failures_row(s, chunk);
    *nodes = row == DSDN_NO_ROW ? NULL : dsdn_failed_rebuild_at(s, row)->nodes;
    return row == DSDN_NO_ROW ? 0 : dsdn_failed_rebuild_at(s, row)->nodes_cnt;
}

bool dsdn_rebuild_failed_at(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    const uint32_t *nodes;
    for (uint32_t i = dsdn_rebuild_failures(s, chunk, &nodes); i--;)
        if (nodes[i] == node) return true;
    return false;
}

void dsdn_rebuild_failures_clear(struct dsdn_state *s, uint32_t chunk)
{
    uint32_t row = failures_row(s, chunk);
    if (row != DSDN_NO_ROW) dsdn_failed_rebuild_erase(s, row);
}

bool dsdn_piece_rebuildable(const struct dsdn_state *s, uint32_t chunk)
{
    struct dsdn_stripe stripe;
    const uint32_t *nodes;
    return !dsdn_chunk_at(s, chunk)->open_ms && dsdn_stripe_of(s, chunk, &stripe) && dsdn_stripe_live(s, &stripe) >= stripe.k &&
           dsdn_rebuild_failures(s, chunk, &nodes) < DSDN_REBUILD_FAILURES;
}

/* The log cannot check the report: a proof would need bytes of the lost piece.  So one node's word only passes the work on. */
dsdn_outcome dsdn_reduce_piece_rebuild_failed(struct dsdn_context *c, const struct dsdn_ev_piece_rebuild_failed *e)
{
    struct dsdn_state *s = c->state;
    const uint32_t *nodes;
    if (!dsdn_equal32(c->author, e->node)) return DSDN_RESULT(NOT_AUTHORISED);
    struct dsdn_replica_rows rows = {.chunk = dsdn_chunk_find_hashed(s, e->chunk, c->hash[0]),
                                     .node = dsdn_node_find_hashed(s, e->node, c->hash[1])};
    if (rows.chunk == DSDN_NO_ROW) return DSDN_UNMET(CHUNK_UNKNOWN);
    if (rows.node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    if (dsdn_rebuild_failed_at(s, rows.chunk, rows.node)) return DSDN_RESULT(NO_EFFECT);
    rows.replica = dsdn_query_replica(s, rows.chunk, rows.node);
    if (rows.replica == DSDN_NO_ROW) return DSDN_UNMET(REPLICA_UNKNOWN);
    uint8_t state = dsdn_replica_at(s, rows.replica)->state;
    if (state == DSDN_REPLICA_LIVE) return DSDN_UNMET(REPLICA_STATE);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, rows.chunk);
    if (!dsdn_chunk_is_piece(s, rows.chunk) || k->open_ms || k->live_cnt) return DSDN_UNMET(PIECE_NOT_LOST);
    if (dsdn_rebuild_failures(s, rows.chunk, &nodes) == DSDN_REBUILD_FAILURES) return DSDN_RESULT(LIMIT);

    uint32_t row = failures_row(s, rows.chunk);
    struct dsdn_row_failed_rebuild *f = dsdn_failed_rebuild_edit(s, row != DSDN_NO_ROW ? row : dsdn_failed_rebuild_insert(s, e->chunk));
    f->nodes[f->nodes_cnt++] = rows.node;
    if (state == DSDN_REPLICA_ASSIGNED) dsdn_replica_close(c, &rows);
    return DSDN_RESULT(OK);
}
