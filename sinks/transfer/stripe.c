#include "sinks/transfer/stripe.h"

#include "roles/storage/queries.h"

static void add_node(struct dsdn_piece_source *p, const struct dsdn_row_node *node)
{
    if (p->node_cnt < DSDN_PIECE_HOLDERS) memcpy(p->nodes[p->node_cnt++], node->id, 32);
}

static void describe(const struct dsdn_state *s, uint32_t chunk, struct dsdn_piece_source *p)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    memcpy(p->chunk, k->chunk, 32);
    memcpy(p->leaf_root, k->leaf_root, 32);
    p->doubtful = true;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        const struct dsdn_row_node *node = dsdn_node_at(s, k->holders[i]);
        uint32_t replica = dsdn_query_replica(s, chunk, k->holders[i]);
        if (replica == DSDN_NO_ROW || dsdn_replica_at(s, replica)->state != DSDN_REPLICA_LIVE) continue;
        add_node(p, node);
        if (node->status == DSDN_NODE_ACTIVE) p->doubtful = false;
    }
    for (uint32_t i = 0; i < k->suspects_cnt; i++) add_node(p, dsdn_node_at(s, k->suspects[i]));
}

struct dsdn_stripe_sources *dsdn_stripe_sources(const struct dsdn_state *s, uint32_t chunk, struct dsdn_stripe_sources *sources)
{
    struct dsdn_stripe stripe;
    if (chunk == DSDN_NO_ROW || !dsdn_stripe_of(s, chunk, &stripe)) return NULL;
    *sources = (struct dsdn_stripe_sources){.k = stripe.k, .n = stripe.n, .row = stripe.row};
    for (uint32_t row = 0; row < stripe.n; row++)
        if (stripe.piece[row] != DSDN_NO_ROW) describe(s, stripe.piece[row], &sources->piece[row]);
    return sources;
}
