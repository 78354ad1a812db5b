#include "roles/duties/shed.h"

#include "roles/duties/handover.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "roles/storage/seniority.h"
#include "roles/storage/spread.h"

enum { INDEX_BY_NODE = 0 };

uint32_t dsdn_shed_next(const struct dsdn_state *s, uint32_t holder, const uint8_t after[32])
{
    struct dsdn_walk walk;
    uint8_t from[64];
    memcpy(from, dsdn_node_at(s, holder)->id, 32);
    memcpy(from + 32, after, 32);
    dsdn_walk_seek(&walk, &s->tables[dsdn_TABLE_replica], INDEX_BY_NODE, from, 32, from, sizeof from);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        if (!dsdn_equal32(dsdn_replica_at(s, row)->chunk, after)) return dsdn_chunk_find(s, dsdn_replica_at(s, row)->chunk);
    return DSDN_NO_ROW;
}

static bool add_others(const struct dsdn_state *s, uint32_t chunk, uint32_t holder, struct dsdn_shed_plan *plan)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (k->holders_cnt != dsdn_object_at(s, k->object)->rf || dsdn_copies_staying(s, chunk) != k->holders_cnt) return false;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        uint32_t node = k->holders[i];
        if (node == holder) continue;
        if (dsdn_node_at(s, node)->status != DSDN_NODE_ACTIVE || !dsdn_replica_protected(s, chunk, node)) return false;
        plan->others[plan->other_cnt++] = node;
    }
    return true;
}

bool dsdn_shed_plan(const struct dsdn_state *s, uint32_t chunk, uint32_t holder, struct dsdn_shed_plan *plan)
{
    struct dsdn_stripe stripe;
    *plan = (struct dsdn_shed_plan){.at_rest = false};
    if (!dsdn_handover_at_rest(s, chunk, holder)) return false;
    if (!dsdn_stripe_of(s, chunk, &stripe)) stripe = (struct dsdn_stripe){.n = 1, .piece = {chunk}};
    for (uint32_t i = 0; i < stripe.n; i++)
        if (stripe.piece[i] == DSDN_NO_ROW || !add_others(s, stripe.piece[i], holder, plan)) return false;
    plan->at_rest = true;
    plan->successor = dsdn_spread_replacement(s, dsdn_head(s)->time_ms, chunk, holder);
    return plan->successor != DSDN_NO_ROW && dsdn_handover_emptier(dsdn_node_at(s, plan->successor), dsdn_node_at(s, holder));
}

bool dsdn_shed_awaits_node(const struct dsdn_state *s)
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_table_live(nodes, row) ? dsdn_node_at(s, row) : NULL;
        if (n && n->role == DSDN_NODE_ROLE_STORAGE && n->status == DSDN_NODE_ACTIVE && n->unplaced) return true;
    }
    return false;
}

enum dsdn_shed_stage dsdn_shed_stage(const struct dsdn_state *s, const uint8_t key[32], uint32_t holder, const uint8_t successor[32])
{
    uint32_t chunk = dsdn_chunk_find(s, key), nodes[DSDN_HOLDER_MAX];
    if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk)) return DSDN_SHED_GONE;
    uint32_t own = dsdn_query_replica(s, chunk, holder), cnt = dsdn_copies_counted(s, chunk, nodes);
    if (own != DSDN_NO_ROW && !dsdn_replica_leaving(s, own)) return DSDN_SHED_HELD;
    for (uint32_t i = 0; i < cnt; i++)
        if (dsdn_equal32(dsdn_node_at(s, nodes[i])->id, successor)) return own == DSDN_NO_ROW ? DSDN_SHED_GONE : DSDN_SHED_MOVING;
    return own != DSDN_NO_ROW && cnt < dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->rf ? DSDN_SHED_MOVING : DSDN_SHED_DIVERTED;
}
