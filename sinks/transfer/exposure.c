#include "sinks/transfer/exposure.h"

#include "log/array.h"
#include "roles/chain/queries.h"
#include "roles/storage/spread.h"
#include "roles/storage/stripe.h"
#include "roles/storage/weight.h"
#include "statemachine/partial.h"

#include <stdlib.h>

/* A little stake may be missing, because a sequencer that censors a node can get it slashed. */
static bool is_member(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    if (node->role != DSDN_NODE_ROLE_STORAGE || node->unplaced || node->retiring || node->status == DSDN_NODE_CLOSED) return false;
    if (node->status == DSDN_NODE_ACTIVE || !dsdn_stake_judged(s)) return true;
    return dsdn_stake_of(s, node->id, node->operator, node->role) >= dsdn_stake_minimum(s, node->role, node->node_class) / 8 * 7;
}

static struct dsdn_census_node census_node(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    struct dsdn_census_node entry;
    memcpy(entry.id, node->id, 32);
    memcpy(entry.salt, node->salt, 32);
    memcpy(entry.operator, node->operator, 32);
    memcpy(entry.zone, dsdn_zone_at(s, node->zone)->name, 32);
    return entry;
}

static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

bool dsdn_census_take(struct dsdn_census *census, const struct dsdn_state *s)
{
    const struct dsdn_table *t = dsdn_table_whole(s, dsdn_TABLE_node);
    *census = (struct dsdn_census){.nodes = malloc(((size_t)t->live_cnt + 1) * sizeof *census->nodes)};
    if (!census->nodes) return false;
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && is_member(s, dsdn_node_at(s, row))) census->nodes[census->cnt++] = census_node(s, dsdn_node_at(s, row));
    qsort(census->nodes, census->cnt, sizeof *census->nodes, by_id);
    return true;
}

/* Only a node itself can retire.  Whatever else happens to it could be the sequencer's doing, and leaves it its place. */
static bool in_census(struct dsdn_natural *n, const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    const struct dsdn_census_node *then = n->census->cnt ? bsearch(node->id, n->census->nodes, n->census->cnt, sizeof *then, by_id) : NULL;
    if (!then || node->retiring || !dsdn_equal32(then->salt, node->salt)) return false;
    struct dsdn_census_node now = census_node(s, node);
    n->altered |= memcmp(then, &now, sizeof now) != 0;
    return true;
}

bool dsdn_natural_update(struct dsdn_natural *n, const struct dsdn_state *s)
{
    const struct dsdn_table *t = dsdn_table_whole(s, dsdn_TABLE_node);
    if (!ARRAY_RESERVE(n->nodes, n->cap, t->row_end)) return false;
    if (t->row_end > n->cnt) memset(n->nodes + n->cnt, 0, (t->row_end - n->cnt) * sizeof *n->nodes);
    n->cnt = t->row_end;
    n->member_cnt = 0;
    n->altered = false;
    for (uint32_t row = 0; row < n->cnt; row++) {
        struct dsdn_natural_node *known = &n->nodes[row];
        known->member = dsdn_table_live(t, row) && (n->census ? in_census(n, s, dsdn_node_at(s, row)) : is_member(s, dsdn_node_at(s, row)));
        if (!known->member) continue;
        const struct dsdn_row_node *node = dsdn_node_at(s, row);
        n->member_cnt++;
        if (dsdn_equal32(known->id, node->id) && dsdn_equal32(known->salt, node->salt)) continue;
        memcpy(known->id, node->id, 32);
        memcpy(known->salt, node->salt, 32);
        dsdn_node_places(node, known->places);
        known->excused = false;
    }
    n->altered |= n->census && n->member_cnt != n->census->cnt;
    return true;
}

void dsdn_natural_free(struct dsdn_natural *n)
{
    free(n->nodes);
    *n = (struct dsdn_natural){.nodes = NULL};
}

/* ---- the natural order ---- */

static bool holds(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    uint32_t replica = dsdn_query_replica(s, chunk, node);
    return replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == DSDN_REPLICA_LIVE;
}

static void measure(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk)
{
    uint64_t place = dsdn_placement_place(dsdn_chunk_at(s, chunk)->chunk);
    uint64_t declared_ms = dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->declared_ms;
    for (uint32_t row = 0; row < n->cnt; row++) {
        struct dsdn_natural_node *node = &n->nodes[row];
        node->listed = node->member && (n->census || dsdn_node_at(s, row)->registered_ms <= declared_ms || holds(s, chunk, row));
        if (node->listed) node->distance = dsdn_places_distance(place, node->places);
    }
}

static bool counts(const struct dsdn_natural *n, uint32_t row, bool excuses)
{
    return n->nodes[row].listed && !(excuses && n->nodes[row].excused);
}

/* The node after `last`, or the first one if that is DSDN_NO_ROW. */
static uint32_t next_node(const struct dsdn_natural *n, uint32_t last, bool excuses)
{
    uint32_t next = DSDN_NO_ROW;
    for (uint32_t row = 0; row < n->cnt; row++) {
        if (!counts(n, row, excuses) || (last != DSDN_NO_ROW && n->nodes[row].distance <= n->nodes[last].distance)) continue;
        if (next == DSDN_NO_ROW || n->nodes[row].distance < n->nodes[next].distance) next = row;
    }
    return next;
}

/* The choice of spread.h. */
static uint32_t best_node(const struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, const struct dsdn_placement *group,
                          bool excuses)
{
    uint32_t parity = dsdn_spread_parity(s, chunk);
    uint32_t lowest = UINT32_MAX, rivals[DSDN_SPREAD_RIVALS], cnt = 0; /* the nearest first */
    for (uint32_t row = 0; row < n->cnt; row++) {
        if (!counts(n, row, excuses)) continue;
        uint32_t rank = dsdn_spread_rank(s, parity, group->node, group->cnt, row);
        if (!dsdn_spread_rivals(rank, lowest)) {
            if (rank > lowest) continue;
            lowest = rank;
            cnt = 0;
        }
        uint32_t at = cnt;
        if (cnt < DSDN_SPREAD_RIVALS) cnt++;
        for (; at && n->nodes[row].distance < n->nodes[rivals[at - 1]].distance; at--)
            if (at < cnt) rivals[at] = rivals[at - 1];
        if (at < cnt) rivals[at] = row;
    }
    uint32_t best = DSDN_NO_ROW, cap = dsdn_weight_cap(s, parity);
    struct dsdn_weighed nearest = {0, cap};
    lowest = UINT32_MAX;
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t rank = dsdn_spread_rank(s, parity, group->node, group->cnt, rivals[i]);
        struct dsdn_weighed next = {n->nodes[rivals[i]].distance, cap};
        if (rank > lowest || (rank == lowest && !dsdn_weighed_nearer(next, nearest))) continue;
        next.weight = dsdn_weight_of(s, rivals[i], cap); /* only now, because a light client has to fetch the stake */
        if (rank == lowest && !dsdn_weighed_nearer(next, nearest)) continue;
        nearest = next;
        best = rivals[i];
        lowest = rank;
    }
    return best;
}

/* ---- exposure ---- */

static uint32_t copies(const struct dsdn_state *s, uint32_t chunk)
{
    uint32_t rf = dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->rf;
    return rf < DSDN_PLACEMENT_MAX ? rf : DSDN_PLACEMENT_MAX;
}

static bool in_first_places(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, const struct dsdn_spares *spares)
{
    uint32_t rf = copies(s, chunk), with = 0, without = 0, node = DSDN_NO_ROW;
    measure(n, s, chunk);
    while (with < rf && without < rf && (node = next_node(n, node, spares != NULL)) != DSDN_NO_ROW) {
        bool has = holds(s, chunk, node);
        for (uint32_t i = 0; spares && i < spares->cnt; i++) has |= spares->node[i] == node;
        with += has;
        without += !has;
    }
    return with == rf || !without;
}

/* The pieces of a stripe are planned in order, each apart from the nodes that the earlier ones should have gone to. */
static bool as_planned(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, bool excuses)
{
    struct dsdn_placement group = {.cnt = 0};
    struct dsdn_stripe stripe;
    if (!dsdn_stripe_of(s, chunk, &stripe)) stripe.row = 0;
    for (uint32_t row = 0; row < stripe.row; row++) {
        if (stripe.piece[row] == DSDN_NO_ROW) continue;
        measure(n, s, stripe.piece[row]);
        uint32_t node = best_node(n, s, chunk, &group, excuses);
        if (node != DSDN_NO_ROW) group.node[group.cnt++] = node;
    }
    measure(n, s, chunk);
    for (uint32_t i = copies(s, chunk); i && group.cnt < DSDN_PLACEMENT_MAX; i--) {
        uint32_t node = best_node(n, s, chunk, &group, excuses);
        if (node == DSDN_NO_ROW || !holds(s, chunk, node)) return false;
        group.node[group.cnt++] = node;
    }
    return true;
}

bool dsdn_chunk_exposed(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, const struct dsdn_spares *spares)
{
    return dsdn_state_v3(s) && dsdn_former_content(s, chunk) && !in_first_places(n, s, chunk, spares) &&
           (n->altered || !as_planned(n, s, chunk, spares != NULL));
}

uint32_t dsdn_spare_candidates(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_SPARE_NODES])
{
    uint32_t cnt = 0, in_service = 0, node = DSDN_NO_ROW;
    measure(n, s, chunk);
    while (cnt < DSDN_SPARE_NODES && in_service <= 2 * copies(s, chunk) && (node = next_node(n, node, false)) != DSDN_NO_ROW) {
        if (holds(s, chunk, node)) continue;
        nodes[cnt++] = node;
        in_service += dsdn_node_at(s, node)->on_ring == 1;
    }
    return cnt;
}

bool dsdn_spare_candidate(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    uint32_t nodes[DSDN_SPARE_NODES];
    for (uint32_t i = dsdn_spare_candidates(n, s, chunk, nodes); i--;)
        if (nodes[i] == node) return true;
    return false;
}

bool dsdn_spares_have(const struct dsdn_spares *list, uint32_t node)
{
    for (uint32_t i = 0; i < list->cnt; i++)
        if (list->node[i] == node) return true;
    return false;
}

uint32_t dsdn_spare_next(struct dsdn_natural *n, const struct dsdn_state *s, uint32_t chunk,
                         const struct dsdn_spares *asked, const struct dsdn_spares *given)
{
    uint32_t nodes[DSDN_SPARE_NODES], cnt = dsdn_spare_candidates(n, s, chunk, nodes);
    if (given->cnt == copies(s, chunk) || asked->cnt == DSDN_SPARE_NODES) return DSDN_NO_ROW;
    for (uint32_t i = 0; i < cnt; i++)
        if (!n->nodes[nodes[i]].excused && !dsdn_spares_have(asked, nodes[i])) return nodes[i];
    return DSDN_NO_ROW;
}

void dsdn_spare_refused(struct dsdn_natural *n, uint32_t node, int code, uint32_t *refusal_cnt)
{
    enum { EXCUSED_SHARE = 8 }; /* one node in so many may refuse without a reason, as a stalled one does */
    if (code == DSDN_E_NO_SPACE || ++*refusal_cnt <= n->member_cnt / EXCUSED_SHARE)
        n->nodes[node].excused = true;
}
