#include "products/storage/client/files/upload_obstacle.h"

#include "products/storage/client/files/probe.h"
#include "log/typed.h"
#include "roles/authority/repair.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "statemachine/partial.h"

#include <stdio.h>

enum { NODES_MAX = 16, CHUNKS_MAX = 64 /* unfinished ones whose nodes are considered */, PROBE_MS = 1000 };

struct search {
    const struct dsdn_state *state;
    struct probe probes[NODES_MAX];
    uint32_t cnt;
};

static void add_node(struct search *q, const struct dsdn_row_node *n)
{
    for (uint32_t i = 0; i < q->cnt; i++)
        if (dsdn_equal32(q->probes[i].node, n->id)) return;
    if (q->cnt < NODES_MAX) memcpy(q->probes[q->cnt++].node, n->id, 32);
}

/* The nodes that are assigned the chunk, and those that the plan would add. */
static void add_nodes_of(struct search *q, uint32_t chunk)
{
    const struct dsdn_state *s = q->state;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    struct dsdn_placement plan = {.cnt = 0};
    for (uint32_t i = 0; i < k->holders_cnt; i++)
        if (dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->holders[i]))->state == DSDN_REPLICA_ASSIGNED)
            add_node(q, dsdn_node_at(s, k->holders[i]));
    uint32_t want = dsdn_placement_want(s, chunk);
    if (want) dsdn_placement_plan(s, dsdn_head(s)->time_ms, chunk, want, &plan);
    for (uint32_t i = 0; i < plan.cnt; i++) add_node(q, dsdn_node_at(s, plan.node[i]));
}

static void add_awaited_nodes(struct search *q, const uint8_t owner[32], const struct dsdn_upload_status *status)
{
    const struct dsdn_state *s = q->state;
    const struct dsdn_table *nodes = dsdn_table_whole(s, dsdn_TABLE_node);
    uint32_t object = dsdn_query_object(s, owner, status->object);
    for (uint32_t row = 0; status->awaits && row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row) && memcmp(dsdn_node_at(s, row)->id, status->node, sizeof status->node) == 0)
            add_node(q, dsdn_node_at(s, row));
    for (uint32_t i = 0, unfinished = 0; object != DSDN_NO_ROW && i < status->chunks && unfinished < CHUNKS_MAX; i++) {
        uint32_t chunk = dsdn_query_chunk(s, object, i);
        if (chunk == DSDN_NO_ROW || dsdn_chunk_at(s, chunk)->live_cnt >= status->rf) continue;
        unfinished++;
        add_nodes_of(q, chunk);
    }
}

/* The plan names too few nodes.  Those in quarantine are asked why. */
static void explain_shortage(const struct dsdn *a, struct search *q, struct upload_obstacle *o)
{
    const struct dsdn_table *nodes = dsdn_table_whole(q->state, dsdn_TABLE_node);
    uint32_t all = 0, full = 0, out = 0;
    for (uint32_t row = 0; row < nodes->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(q->state, row);
        if (!dsdn_table_live(nodes, row) || n->role != DSDN_NODE_ROLE_STORAGE || n->status == DSDN_NODE_CLOSED) continue;
        bool serves = n->status == DSDN_NODE_ACTIVE && !n->retiring;
        all++;
        out += !serves;
        full += serves && !n->unplaced && !n->on_ring;
        if (dsdn_repair_quarantined(n)) add_node(q, n);
    }
    if (full || out)
        (void)snprintf(o->remark, sizeof o->remark, TR(a, "; of %u storage nodes, %u are full and %u out of service"), all, full, out);
}

struct upload_obstacle client_upload_obstacle(const struct dsdn *a, const struct dsdn_upload_status *status)
{
    struct search q = {.state = follower_state(&a->follower)};
    struct upload_obstacle o = {.silent = false};
    char id[17];
    add_awaited_nodes(&q, a->key.public_key, status);
    uint32_t awaited = q.cnt;
    if (status->asked && status->planned < status->rf) explain_shortage(a, &q, &o);
    if (!q.cnt || client_probe_nodes(a, q.probes, q.cnt, PROBE_MS, NULL)) return o;
    for (uint32_t i = 0; i < q.cnt; i++) {
        const struct probe *p = &q.probes[i];
        o.silent = i < awaited && p->result == PROBE_UNREACHABLE;
        o.declines = i < awaited && p->declines;
        if (!o.silent && !p->declines) continue;
        memcpy(o.node, p->node, sizeof o.node);
        dsdn_hex_encode(p->node, sizeof o.node, id);
        const char *cause = dsdn_decline_text(p->declines);
        if (a->words) cause = a->words(cause);
        if (p->declines)
            (void)snprintf(o.remark, sizeof o.remark, TR(a, "; node %s takes no chunks: %s"), id, cause);
        break;
    }
    return o;
}
