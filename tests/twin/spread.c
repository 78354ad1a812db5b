/* spread.c: placement by operator and zone under protocol 3.0.0, and stripes. */
#include "tests/twin/rules_v6.h"
#include "tests/twin/rules_v7.h"

enum { STRIPE_MOST = 16, REPORTERS = 3, RIVALS = 8 };

uint64_t rf_of(struct twin *t, const struct fact *chunk)
{
    return get(object_of(t, get_bytes(chunk, "object")), "rf");
}

uint64_t live_of(struct twin *t, const struct fact *chunk)
{
    uint64_t live;
    uint32_t suspects;
    holder_cnt(t, chunk->key.bytes, &live, &suspects);
    return live;
}

static uint32_t holders_of(struct twin *t, const struct fact *chunk)
{
    uint64_t live;
    uint32_t suspects;
    return holder_cnt(t, chunk->key.bytes, &live, &suspects);
}

bool is_leaving(struct twin *t, const struct fact *replica)
{
    const struct fact *node = node_of(t, replica->key.bytes + 32);
    return get(replica, "leaving") || get(node, "retiring") || get(node, "status") == CLOSED;
}

static bool is_counted(struct twin *t, const struct fact *replica, const struct fact *chunk)
{
    return same(replica->key.bytes, chunk->key.bytes) && get(replica, "state") != SUSPECT && !is_leaving(t, replica);
}

uint32_t staying(struct twin *t, const struct fact *chunk, bool assigned)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    uint32_t n = 0;
    for (uint32_t i = 0; i < replicas->cnt; i++)
        n += is_counted(t, replicas->rows[i], chunk) && (assigned || get(replicas->rows[i], "state") == LIVE);
    return n;
}

/* ---- stripes ---- */

static bool is_well_formed(const struct fact *object, uint64_t index, const struct erasure *ec)
{
    return get(object, "rf") == 1 && 1 <= ec->k && ec->k < ec->n && ec->n <= STRIPE_MOST && ec->row < ec->n &&
           ec->row <= index && index - ec->row + ec->n <= get(object, "chunk_count");
}

static struct erasure record_of(const struct fact *chunk)
{
    return (struct erasure){get(chunk, "ec_k"), get(chunk, "ec_n"), get(chunk, "ec_row")};
}

/* The chunk in a slot, or NULL if there is none or it is to go. */
static const struct fact *in_slot(struct twin *t, const uint8_t *object, uint64_t index)
{
    struct key k = key_of(object, 32);
    key_number(&k, index, 4);
    const struct fact *slot = facts_find(&t->facts, "chunk_slot", &k);
    const struct fact *chunk = slot ? chunk_of(t, get_bytes(slot, "chunk")) : NULL;
    return chunk && !is_to_go(t, chunk) ? chunk : NULL;
}

static bool fits(const struct fact *chunk, const struct erasure *ec, uint64_t row, uint64_t size)
{
    return get(chunk, "ec_k") == ec->k && get(chunk, "ec_n") == ec->n && get(chunk, "ec_row") == row &&
           get(chunk, "size") == size && !is_zero(get_bytes(chunk, "content"));
}

bool is_piece(struct twin *t, const struct fact *chunk)
{
    struct erasure ec = record_of(chunk);
    return !is_zero(get_bytes(chunk, "content")) && !is_to_go(t, chunk) &&
           is_well_formed(object_of(t, get_bytes(chunk, "object")), get(chunk, "index"), &ec);
}

/* A chunk that is not a piece has no siblings. */
static uint32_t siblings_of(struct twin *t, const struct fact *chunk, const struct fact *siblings[STRIPE_MOST])
{
    struct erasure ec = record_of(chunk);
    uint32_t n = 0;
    if (!is_piece(t, chunk)) return 0;
    for (uint64_t row = 0; row < ec.n; row++) {
        const struct fact *other = in_slot(t, get_bytes(chunk, "object"), get(chunk, "index") - ec.row + row);
        if (row != ec.row && other && fits(other, &ec, row, get(chunk, "size"))) siblings[n++] = other;
    }
    return n;
}

verdict stripe_check(struct twin *t, const struct fact *object, const struct erasure *ec)
{
    uint64_t index = number(t, "index");
    if (!is_well_formed(object, index, ec)) return unmet("STRIPE_SHAPE");
    for (uint64_t row = 0; row < ec->n; row++) {
        const struct fact *other = in_slot(t, object->key.bytes, index - ec->row + row);
        if (other && !fits(other, ec, row, number(t, "size"))) return unmet("STRIPE_MISMATCH");
    }
    return OK;
}

static uint32_t reporters_of(struct twin *t, const uint8_t *chunk, const uint8_t **ids)
{
    const struct fact *row = facts_by_id(&t->facts, "failed_rebuild", chunk);
    *ids = row ? get_bytes(row, "nodes") : NULL;
    return row ? set_count(row, "nodes") : 0;
}

static bool is_reporter(struct twin *t, const uint8_t *chunk, const uint8_t *node)
{
    const uint8_t *ids;
    for (uint32_t i = reporters_of(t, chunk, &ids); i--;)
        if (same(ids + 32 * i, node)) return true;
    return false;
}

void reporters_forgotten(struct twin *t, const uint8_t *chunk)
{
    struct fact *row = facts_by_id(&t->facts, "failed_rebuild", chunk);
    if (row) facts_drop(&t->facts, "failed_rebuild", row);
}

static bool is_rebuildable(struct twin *t, const struct fact *chunk)
{
    const struct fact *siblings[STRIPE_MOST];
    const uint8_t *ids;
    uint64_t live = 0;
    for (uint32_t i = siblings_of(t, chunk, siblings); i--;) live += live_of(t, siblings[i]) != 0;
    return is_piece(t, chunk) && get(chunk, "open_ms") == 0 && live >= get(chunk, "ec_k") &&
           reporters_of(t, chunk->key.bytes, &ids) < REPORTERS;
}

bool is_unreadable(struct twin *t, const struct fact *chunk)
{
    if (live_of(t, chunk) || is_to_go(t, chunk)) return false;
    if (!is_rebuildable(t, chunk)) return true;
    saw(t, PIECE_REBUILDABLE);
    return false;
}

verdict piece_rebuild_failed(struct twin *t)
{
    struct found f;
    const uint8_t *ids;
    if (!same(t->author, bytes(t, "node"))) return NOT_AUTHORISED;
    if (is_reporter(t, bytes(t, "chunk"), t->author)) return NO_EFFECT; /* so both chunk and node exist */
    verdict v = find_replica(t, &f);
    if (v) return v;
    if (get(f.replica, "state") == LIVE) return unmet("REPLICA_STATE");
    if (!is_piece(t, f.chunk) || get(f.chunk, "open_ms") || live_of(t, f.chunk)) return unmet("PIECE_NOT_LOST");
    uint32_t n = reporters_of(t, f.chunk->key.bytes, &ids), at = 0;
    if (n == REPORTERS) return LIMIT;
    uint8_t sorted[REPORTERS][32];
    while (at < n && memcmp(ids + 32 * at, t->author, 32) < 0) at++;
    for (uint32_t i = 0; i <= n; i++) memcpy(sorted[i], i == at ? t->author : ids + 32 * (i - (i > at)), 32);
    put_bytes(facts_make(&t->facts, "failed_rebuild", &f.chunk->key), "nodes", sorted, 32 * (n + 1));
    if (n + 1 == REPORTERS) saw(t, THIRD_REPORT);
    if (get(f.replica, "state") == ASSIGNED) close_replica(t, f.replica);
    return OK;
}

/* ---- stake weights ---- */

static bool stake_weighs(struct twin *t)
{
    return v6(t) && setting(t, "stake_weight_cap") >= 2 && setting(t, "stake_min_reguler");
}

void stake_will_change(struct twin *t, struct fact *stake)
{
    uint64_t next = get(head(t), "sequence") + 1;
    if (!stake_weighs(t) || get(stake, "role") != 1 || get(stake, "weighs_from") == next) return;
    set(stake, "weighs_from", next);
    set(stake, "amount_before", get(stake, "amount"));
}

static wide weight_of(struct twin *t, const struct fact *node)
{
    const struct fact *stake = or_zeros(facts_by_pair(&t->facts, "stake", node->key.bytes, get_bytes(node, "operator")));
    wide units = get(stake, "role") != 1 ? 0 : get(stake, get(stake, "weighs_from") > get(head(t), "sequence") ? "amount_before" : "amount");
    wide weight = 256 * units / setting(t, "stake_min_reguler"), cap = 256 * setting(t, "stake_weight_cap");
    return weight < 256 ? 256 : weight > cap ? cap : weight;
}

static bool outweighs(struct twin *t, uint64_t place, const struct fact *node, const struct fact *nearer)
{
    bool wins = stake_weighs(t) && ring_distance(t, place, node) * weight_of(t, nearer) < ring_distance(t, place, nearer) * weight_of(t, node);
    if (wins) saw(t, STAKE_WON);
    return wins;
}

/* ---- groups, ranks and plans ---- */

struct group {
    const struct fact *nodes[2 * HOLDERS + STRIPE_MOST + REPORTERS + 1];
    uint32_t cnt;
    uint64_t parity; /* n - k of a piece, otherwise 0 */
};

/* Adds the counted holders of a chunk in the order of their ids, at most `most` of them. */
static void add_holders(struct twin *t, struct group *g, const struct fact *chunk, uint32_t most)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    for (uint32_t i = 0; i < replicas->cnt && most; i++)
        if (is_counted(t, replicas->rows[i], chunk)) {
            g->nodes[g->cnt++] = node_of(t, replicas->rows[i]->key.bytes + 32);
            most--;
        }
}

static struct group group_of(struct twin *t, const struct fact *chunk)
{
    const struct fact *siblings[STRIPE_MOST];
    const uint8_t *ids;
    struct group g = {.cnt = 0};
    add_holders(t, &g, chunk, HOLDERS);
    if (!is_zero(get_bytes(chunk, "declined"))) g.nodes[g.cnt++] = node_of(t, get_bytes(chunk, "declined"));
    if (!is_piece(t, chunk)) return g;
    g.parity = get(chunk, "ec_n") - get(chunk, "ec_k");
    for (uint32_t i = siblings_of(t, chunk, siblings); i--;) add_holders(t, &g, siblings[i], 1);
    for (uint32_t i = reporters_of(t, chunk->key.bytes, &ids); i--;) g.nodes[g.cnt++] = node_of(t, ids + 32 * i);
    return g;
}

struct counts {
    uint32_t own, operator, zone;
};

static struct counts rank_of(const struct group *g, const struct fact *node)
{
    struct counts rank = {0, 0, 0};
    for (uint32_t i = 0; i < g->cnt; i++) {
        rank.own += g->nodes[i] == node;
        rank.operator+= same(get_bytes(g->nodes[i], "operator"), get_bytes(node, "operator"));
        rank.zone += same(get_bytes(g->nodes[i], "zone"), get_bytes(node, "zone"));
    }
    if (g->parity) rank.zone = rank.zone == g->parity;
    return rank;
}

static bool is_better(struct counts a, struct counts b)
{
    if (a.own != b.own) return a.own < b.own;
    return a.operator!= b.operator? a.operator<b.operator: a.zone<b.zone;
}

static bool is_free_of_stripe(struct twin *t, const struct fact *chunk, const struct fact *node)
{
    const struct fact *siblings[STRIPE_MOST];
    for (uint32_t i = siblings_of(t, chunk, siblings); i--;)
        if (facts_by_pair(&t->facts, "replica", siblings[i]->key.bytes, node->key.bytes)) return false;
    return !is_piece(t, chunk) || !is_reporter(t, chunk->key.bytes, node->key.bytes);
}

/* The place of the next choice among the nodes that are not NULL, or cnt if there is none. */
static uint32_t best_rival(struct twin *t, const struct group *g, uint64_t place, const struct fact *const *nodes, uint32_t cnt)
{
    struct counts ranks[RING_NODES];
    uint32_t lowest = cnt, best = cnt;
    for (uint32_t i = 0; i < cnt; i++) {
        if (!nodes[i]) continue;
        ranks[i] = rank_of(g, nodes[i]);
        if (lowest == cnt || is_better(ranks[i], ranks[lowest])) lowest = i;
    }
    for (uint32_t i = 0, rivals = 0; i < cnt && rivals < RIVALS; i++) {
        if (!nodes[i] || ranks[i].own != ranks[lowest].own || ranks[i].operator!= ranks[lowest].operator) continue;
        if (rivals++ && g->parity && ranks[i].zone < ranks[best].zone) saw(t, FATAL_ZONE_AVOIDED);
        if (best == cnt || ranks[i].zone < ranks[best].zone) best = i;
        if (g->parity && ranks[i].zone == ranks[best].zone && outweighs(t, place, nodes[i], nodes[best])) best = i;
    }
    if (best != lowest && is_better(ranks[lowest], ranks[best])) saw(t, NO_RIVAL);
    return best;
}

static bool asks_in_turn(const struct fact *chunk)
{
    return get(chunk, "refusals") == 3;
}

/* As best_rival, for such a chunk.  `rival` is any node that step 1 keeps. */
static uint32_t whose_turn(const struct fact *chunk, const struct group *g, const struct fact *const *nodes, uint32_t cnt, uint32_t rival,
                           uint32_t *from)
{
    struct counts kept = rank_of(g, nodes[rival]);
    uint32_t best = cnt, best_turn = 0;
    for (uint32_t half = 0; half < 2; half++)
        for (uint32_t i = 0; i < cnt; i++) {
            if (!nodes[i]) continue;
            if (half == 0 && (rank_of(g, nodes[i]).own != kept.own || rank_of(g, nodes[i]).operator!= kept.operator)) continue;
            uint64_t x = dsdn_load64(chunk->key.bytes) ^ dsdn_load64(nodes[i]->key.bytes) ^ dsdn_load64(get_bytes(nodes[i], "salt"));
            uint32_t turn = (uint32_t)(x * 0x9E3779B97F4A7C15u / (1ull << 33)) + (half << 31);
            if (best == cnt || turn - *from < best_turn - *from ||
                (turn == best_turn && memcmp(nodes[i]->key.bytes, nodes[best]->key.bytes, 32) < 0)) {
                best = i;
                best_turn = turn;
            }
        }
    *from = best_turn + 1;
    return best;
}

static uint32_t plan_from(struct twin *t, const struct fact *chunk, struct group g, uint32_t want, const struct fact *chosen[HOLDERS],
                          uint32_t *turn)
{
    *turn = (uint32_t)get(chunk, "turn");
    const struct fact *nodes[RING_NODES];
    uint32_t cnt = want ? ring_order(t, place_of_chunk(chunk), nodes) : 0, n = 0;
    for (uint32_t i = 0; i < cnt; i++)
        if (!is_free(t, chunk->key.bytes, nodes[i]) || !is_free_of_stripe(t, chunk, nodes[i])) nodes[i] = NULL;
    for (; n < want; n++) {
        uint32_t best = best_rival(t, &g, place_of_chunk(chunk), nodes, cnt);
        if (best == cnt) break;
        if (asks_in_turn(chunk)) best = whose_turn(chunk, &g, nodes, cnt, best, turn);
        chosen[n] = g.nodes[g.cnt++] = nodes[best];
        nodes[best] = NULL;
    }
    return n;
}

static uint32_t plan_against(struct twin *t, const struct fact *chunk, struct group g, uint32_t want,
                             const struct fact *chosen[HOLDERS])
{
    uint32_t turn;
    return plan_from(t, chunk, g, want, chosen, &turn);
}

void turn_taken(struct twin *t, struct fact *chunk)
{
    const struct fact *chosen[HOLDERS];
    uint32_t turn;
    if (!asks_in_turn(chunk)) return;
    plan_from(t, chunk, group_of(t, chunk), 1, chosen, &turn);
    set(chunk, "turn", turn);
    saw(t, turn >> 31 ? SECOND_TURN : FIRST_TURN);
}

void refusal_noted(struct twin *t, const struct fact *replica, bool declined)
{
    struct fact *chunk = chunk_of(t, replica->key.bytes);
    bool undone = get(chunk, "open_ms") == 0 && later(get(replica, "since_ms"), 60000) <= t->now;
    if (staying(t, chunk, false) < rf_of(t, chunk) && (declined || undone)) {
        put_bytes(chunk, "declined", replica->key.bytes + 32, 32);
        set(chunk, "refusals", smaller(get(chunk, "refusals") + 1, 3));
        if (!declined) saw(t, EXPIRY_COUNTED);
    }
    if (asks_in_turn(chunk)) put_bytes(chunk, "declined", (const uint8_t[32]){0}, 32);
}

static uint32_t want_of(struct twin *t, const struct fact *chunk)
{
    if (is_to_go(t, chunk)) return 0;
    return (uint32_t)smaller(minus(rf_of(t, chunk), staying(t, chunk, true)), HOLDERS - holders_of(t, chunk));
}

uint32_t plan_v3(struct twin *t, const struct fact *chunk, const struct fact *chosen[HOLDERS])
{
    return plan_against(t, chunk, group_of(t, chunk), want_of(t, chunk), chosen);
}

verdict placement_check(struct twin *t, const struct fact *chunk, const struct fact *node)
{
    const struct fact *chosen[HOLDERS];
    if (want_of(t, chunk) == 0) return unmet("REPLICAS_ENOUGH");
    uint32_t n = plan_v3(t, chunk, chosen);
    if (n == 0 || (asks_in_turn(chunk) && chosen[0] != node)) return unmet("NOT_PLANNED");
    struct group g = group_of(t, chunk);
    struct counts own = rank_of(&g, node), best = rank_of(&g, chosen[0]);
    if (own.operator> best.operator) return unmet("OPERATOR_TAKEN");
    if (is_better(best, own)) return unmet(own.zone > best.zone ? "ZONE_TAKEN" : "NOT_PLANNED");
    while (n--)
        if (chosen[n] == node) return OK;
    return unmet("NOT_PLANNED");
}

bool is_crowded(struct twin *t, const struct fact *chunk, const struct fact *node)
{
    const struct fact *chosen[HOLDERS];
    struct group g = group_of(t, chunk);
    uint32_t at = 0;
    if (staying(t, chunk, true) != holders_of(t, chunk)) return false;
    while (g.nodes[at] != node) at++;
    g.nodes[at] = g.nodes[--g.cnt];
    return plan_against(t, chunk, g, 1, chosen) && rank_of(&g, chosen[0]).operator<rank_of(&g, node).operator;
}
