/* spread.c: the usual choice costs a few steps on the ring.  Only if those do not decide it, or there are few, are all nodes on the ring
 * ranked once, to learn the lowest rank, at which the walk can stop. */
#include "roles/storage/spread.h"

#include "roles/reducers.h"
#include "roles/storage/copies.h"
#include "roles/storage/seniority.h"
#include "roles/storage/stripe.h"
#include "roles/storage/weight.h"
#include "statemachine/partial.h"
#include "statemachine/ring.h"

enum { WALK_SHORT = 32, FEW_NODES = 16, RANK_ZONE = 1, RANK_OPERATOR = 1 << 8, RANK_NODE = 1 << 16 };
#define NO_RANK UINT32_MAX

struct search {
    const struct dsdn_state *s;
    uint64_t time_ms, place;
    const struct dsdn_row_chunk *chunk; /* NULL: no node has a replica */
    bool anew;                          /* its holders are free too */
    uint32_t parity, turn;
    uint32_t group[DSDN_SPREAD_GROUP + 2 * DSDN_PLACEMENT_MAX], group_cnt;
    uint32_t barred[DSDN_STRIPE_NODES + DSDN_PLACEMENT_MAX], barred_cnt; /* by the stripe of a piece */
    struct dsdn_placement *out;
};

static bool among(const uint32_t *rows, uint32_t cnt, uint32_t row)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (rows[i] == row) return true;
    return false;
}

uint32_t dsdn_spread_group(const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_SPREAD_GROUP])
{
    struct dsdn_stripe stripe;
    const uint8_t *declined = dsdn_chunk_at(s, chunk)->declined;
    uint32_t cnt = dsdn_copies_counted(s, chunk, nodes);
    /* Otherwise the only node of a zone would be chosen again each time that it declines. */
    uint32_t unwilling = dsdn_zero32(declined) ? DSDN_NO_ROW : dsdn_node_find(s, declined);
    if (unwilling != DSDN_NO_ROW) nodes[cnt++] = unwilling;
    return dsdn_stripe_of(s, chunk, &stripe) ? cnt + dsdn_stripe_group(s, &stripe, nodes + cnt) : cnt;
}

uint32_t dsdn_spread_parity(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return dsdn_chunk_is_piece(s, chunk) ? (uint32_t)(k->ec_n - k->ec_k) : 0;
}

uint32_t dsdn_spread_rank(const struct dsdn_state *s, uint32_t parity, const uint32_t *group, uint32_t cnt, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    uint32_t rank = 0, in_zone = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_node *other = dsdn_node_at(s, group[i]);
        if (other == n) rank += RANK_NODE;
        if (dsdn_equal32(other->operator, n->operator)) rank += RANK_OPERATOR;
        in_zone += other->zone == n->zone;
    }
    /* A stripe survives the loss of a zone with fewer pieces even after this one, and does not survive it with more anyway. */
    if (parity) in_zone = in_zone == parity;
    return rank + in_zone * RANK_ZONE;
}

bool dsdn_spread_rivals(uint32_t rank, uint32_t other)
{
    return rank / RANK_OPERATOR == other / RANK_OPERATOR;
}

static uint8_t operator_count(uint32_t rank)
{
    return (uint8_t)(rank / RANK_OPERATOR);
}

static uint8_t zone_count(uint32_t rank)
{
    return (uint8_t)(rank / RANK_ZONE);
}

/* ---- the search ---- */

/* Every node on the ring has room for DSDN_CHUNK_MAX, and a holder's used bytes include the chunk. */
static bool has_room(const struct dsdn_row_chunk *k, const struct dsdn_row_node *n, uint32_t node)
{
    return k->size <= DSDN_CHUNK_MAX || n->used_bytes + k->size <= (uint64_t)n->capacity_gb << 30 || among(k->holders, k->holders_cnt, node);
}

static bool is_free(const struct search *q, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(q->s, node);
    const struct dsdn_row_chunk *k = q->chunk;
    if (n->tls_not_after <= q->time_ms || n->binding_expiry <= q->time_ms) return false;
    if (among(q->out->node, q->out->cnt, node) || (k && !has_room(k, n, node))) return false;
    if (among(q->barred, q->barred_cnt, node) && !(q->anew && among(k->holders, k->holders_cnt, node))) return false;
    return !k || (!among(k->suspects, k->suspects_cnt, node) && (q->anew || !among(k->holders, k->holders_cnt, node)));
}

/* The ranks that one choice has computed.  A walk meets the same nodes again only in a small network, so the first rows do. */
struct ranks {
    uint64_t known;
    uint32_t of[64];
};

static inline uint32_t rank_of(const struct search *q, struct ranks *ranks, uint32_t node)
{
    if (node < 64 && ranks->known >> node & 1) return ranks->of[node];
    uint32_t rank = is_free(q, node) ? dsdn_spread_rank(q->s, q->parity, q->group, q->group_cnt, node) : NO_RANK;
    if (node < 64) {
        ranks->known |= (uint64_t)1 << node;
        ranks->of[node] = rank;
    }
    return rank;
}

/* Reads the ring's bitmap, so that nodes without stake, which cost only a fee, add next to nothing. */
static uint32_t lowest_rank(const struct search *q, struct ranks *ranks)
{
    const struct dsdn_table *t = dsdn_table_whole(q->s, dsdn_TABLE_node);
    uint32_t lowest = NO_RANK;
    for (uint32_t first = 0; first < t->row_end; first += 64)
        for (uint64_t bits = t->on_ring[first / 64]; bits && lowest; bits &= bits - 1) {
            uint32_t rank = rank_of(q, ranks, first + (uint32_t)__builtin_ctzll(bits));
            if (rank < lowest) lowest = rank;
        }
    return lowest;
}

/* The best of the first rivals of the rank `lowest`, which no free node is below.  DSDN_NO_ROW if `places` steps do not decide it. */
static uint32_t best_rival(const struct search *q, struct ranks *ranks, uint32_t lowest, uint32_t places, uint32_t *best_rank)
{
    struct dsdn_ring_walk w;
    uint32_t rivals[DSDN_SPREAD_RIVALS], cnt = 0, best = DSDN_NO_ROW;
    uint32_t cap = dsdn_weight_cap(q->s, q->parity);
    struct dsdn_weighed nearest = {0, cap};
    *best_rank = NO_RANK;
    dsdn_ring_begin(&w, &q->s->tables[dsdn_TABLE_node], q->place);
    for (uint32_t node; places-- && (node = dsdn_ring_next(&w)) != DSDN_NO_ROW;) {
        struct dsdn_weighed next = {dsdn_ring_place(&w) - q->place, cap};
        if (*best_rank == lowest && !dsdn_weighed_nearer(next, nearest)) return best; /* no stake can win from here on */
        uint32_t rank = rank_of(q, ranks, node);
        if (!dsdn_spread_rivals(rank, lowest) || among(rivals, cnt, node)) continue;
        rivals[cnt++] = node;
        if (rank <= *best_rank) next.weight = dsdn_weight_of(q->s, node, cap);
        if (rank < *best_rank || (rank == *best_rank && dsdn_weighed_nearer(next, nearest))) {
            nearest = next;
            best = node;
            *best_rank = rank;
        }
        if ((*best_rank == lowest && nearest.weight == cap) || cnt == DSDN_SPREAD_RIVALS) return best;
    }
    return !w.left && *best_rank == lowest ? best : DSDN_NO_ROW;
}

/* A node's position in the first round, below 2^31.  With the ring's salt, a node cannot choose it. */
static uint32_t turn_of(const struct dsdn_row_chunk *k, const struct dsdn_row_node *n)
{
    uint64_t mixed = dsdn_load64(k->chunk) ^ dsdn_load64(n->id) ^ dsdn_load64(n->salt);
    return (uint32_t)(mixed * UINT64_C(0x9E3779B97F4A7C15) >> 33);
}

/* Turns go round a circle.  Its first half has the nodes that spread the chunk best over operators, and its second half has all. */
static uint32_t next_in_turn(struct search *q, struct ranks *ranks, uint32_t *next_rank)
{
    const struct dsdn_table *t = dsdn_table_whole(q->s, dsdn_TABLE_node);
    uint32_t lowest = lowest_rank(q, ranks), next = DSDN_NO_ROW, least = UINT32_MAX;
    for (uint32_t first = 0; first < t->row_end; first += 64)
        for (uint64_t bits = t->on_ring[first / 64]; bits; bits &= bits - 1) {
            uint32_t node = first + (uint32_t)__builtin_ctzll(bits);
            const struct dsdn_row_node *n = dsdn_node_at(q->s, node);
            uint32_t to_first = turn_of(q->chunk, n) - q->turn, wait = to_first + (1u << 31);
            uint32_t rank = to_first <= least || wait <= least ? rank_of(q, ranks, node) : NO_RANK;
            if (dsdn_spread_rivals(rank, lowest) && to_first < wait) wait = to_first;
            if (rank == NO_RANK || wait > least) continue;
            if (wait == least && next != DSDN_NO_ROW && memcmp(n->id, dsdn_node_at(q->s, next)->id, 32) > 0) continue;
            next = node;
            least = wait;
            *next_rank = rank;
        }
    q->turn += least + 1;
    return next;
}

static uint32_t best_ranked(const struct search *q, struct ranks *ranks, uint32_t *rank)
{
    bool few = dsdn_table_whole(q->s, dsdn_TABLE_node)->row_end <= FEW_NODES;
    uint32_t lowest, node = few ? DSDN_NO_ROW : best_rival(q, ranks, 0, WALK_SHORT, rank);
    if (node == DSDN_NO_ROW && (lowest = lowest_rank(q, ranks)) != NO_RANK) node = best_rival(q, ranks, lowest, UINT32_MAX, rank);
    return node;
}

/* Adds one node to the plan; false if none is free. */
static bool choose(struct search *q)
{
    struct ranks ranks;
    ranks.known = 0;
    bool in_turn = q->chunk && dsdn_spread_in_turn(q->chunk);
    uint32_t rank = NO_RANK, node = in_turn ? next_in_turn(q, &ranks, &rank) : best_ranked(q, &ranks, &rank);
    if (node == DSDN_NO_ROW) return false;
    q->out->rule[q->out->cnt] = operator_count(rank) ? DSDN_PLACEMENT_OPERATOR : rank ? DSDN_PLACEMENT_AGAIN : DSDN_PLACEMENT_RING;
    q->out->node[q->out->cnt++] = node;
    q->group[q->group_cnt++] = node;
    return true;
}

static uint32_t plan(struct search *q, uint32_t want)
{
    while (q->out->cnt < want && q->out->cnt < DSDN_PLACEMENT_MAX && choose(q)) continue;
    return q->out->cnt;
}

static void begin(struct search *q, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, struct dsdn_placement *out)
{
    q->s = s;
    q->time_ms = time_ms;
    q->chunk = dsdn_chunk_at(s, chunk);
    q->place = dsdn_chunk_place(q->chunk);
    q->anew = false;
    q->turn = q->chunk->turn;
    q->parity = dsdn_spread_parity(s, chunk);
    q->group_cnt = dsdn_spread_group(s, chunk, q->group);
    struct dsdn_stripe stripe;
    q->barred_cnt = dsdn_stripe_of(s, chunk, &stripe) ? dsdn_stripe_nodes(s, &stripe, q->barred) : 0;
    q->out = out;
    out->cnt = 0;
}

/* Takes one entry of a node out of the group. */
static void leave_out(struct search *q, uint32_t node)
{
    for (uint32_t i = 0; i < q->group_cnt; i++)
        if (q->group[i] == node) {
            q->group[i] = q->group[--q->group_cnt];
            return;
        }
}

/* ---- plans ---- */

uint32_t dsdn_spread_plan(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t want, const uint32_t *extra,
                          uint32_t extra_cnt, struct dsdn_placement *out)
{
    struct search q;
    begin(&q, s, time_ms, chunk, out);
    for (uint32_t i = 0; i < extra_cnt && i < DSDN_PLACEMENT_MAX; i++) q.group[q.group_cnt++] = q.barred[q.barred_cnt++] = extra[i];
    return plan(&q, want);
}

uint32_t dsdn_spread_of(const struct dsdn_state *s, uint64_t time_ms, uint64_t place, uint32_t want, uint32_t parity,
                        struct dsdn_placement *out)
{
    struct search q = {.s = s, .time_ms = time_ms, .place = place, .parity = parity, .out = out};
    out->cnt = 0;
    return plan(&q, want);
}

dsdn_outcome dsdn_spread_check(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t node)
{
    struct search q;
    struct dsdn_placement out;
    begin(&q, s, time_ms, chunk, &out);
    uint32_t held = q.group_cnt;
    if (!choose(&q)) return DSDN_UNMET(NOT_PLANNED);
    if (out.node[0] == node) return DSDN_RESULT(OK);
    if (dsdn_spread_in_turn(q.chunk)) return DSDN_UNMET(NOT_PLANNED);
    uint32_t rank = dsdn_spread_rank(s, q.parity, q.group, held, node);
    uint32_t best = dsdn_spread_rank(s, q.parity, q.group, held, out.node[0]);
    if (operator_count(rank) > operator_count(best)) return DSDN_UNMET(OPERATOR_TAKEN);
    if (rank > best) return zone_count(rank) > zone_count(best) ? DSDN_UNMET(ZONE_TAKEN) : DSDN_UNMET(NOT_PLANNED);
    for (uint32_t want = dsdn_placement_want(s, chunk); out.node[out.cnt - 1] != node;)
        if (out.cnt >= want || !choose(&q)) return DSDN_UNMET(NOT_PLANNED);
    return DSDN_RESULT(OK);
}

uint32_t dsdn_spread_next_turn(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk)
{
    struct search q;
    struct dsdn_placement out;
    begin(&q, s, time_ms, chunk, &out);
    choose(&q);
    return q.turn;
}

/* ---- replacing a holder ---- */

bool dsdn_spread_crowded(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder)
{
    struct search q;
    struct dsdn_placement out;
    if (dsdn_copies_counted(s, chunk, NULL) != dsdn_chunk_at(s, chunk)->holders_cnt) return false;
    if (!dsdn_seniority_doubled(s, chunk, holder)) return false;
    begin(&q, s, time_ms, chunk, &out);
    leave_out(&q, holder);
    uint32_t others = q.group_cnt, now = operator_count(dsdn_spread_rank(s, q.parity, q.group, others, holder));
    return now && choose(&q) && operator_count(dsdn_spread_rank(s, q.parity, q.group, others, out.node[0])) < now;
}

uint32_t dsdn_spread_replacement(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder)
{
    struct search q;
    struct dsdn_placement next;
    begin(&q, s, time_ms, chunk, &next);
    leave_out(&q, holder);
    uint32_t others = q.group_cnt, now = dsdn_spread_rank(s, q.parity, q.group, others, holder);
    if (!choose(&q) || dsdn_spread_rank(s, q.parity, q.group, others, next.node[0]) > now) return DSDN_NO_ROW;
    return next.node[0];
}

uint32_t dsdn_spread_successor(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t holder)
{
    struct search q;
    struct dsdn_placement ideal;
    uint32_t next = dsdn_spread_replacement(s, time_ms, chunk, holder);
    if (next == DSDN_NO_ROW) return DSDN_NO_ROW;
    begin(&q, s, time_ms, chunk, &ideal);
    q.anew = true;
    for (uint32_t i = 0; i < q.chunk->holders_cnt; i++) leave_out(&q, q.chunk->holders[i]);
    plan(&q, dsdn_object_at(s, q.chunk->object)->rf);
    bool newer = dsdn_node_at(s, next)->registered_ms > dsdn_node_at(s, holder)->registered_ms;
    return among(ideal.node, ideal.cnt, next) && (newer || !among(ideal.node, ideal.cnt, holder)) ? next : DSDN_NO_ROW;
}
