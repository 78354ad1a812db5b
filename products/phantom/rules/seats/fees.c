/* fees.c: the split of an anchor's fees between the members and the attestors' pot. */
#include "products/phantom/rules/seats/internal.h"

enum { DISTANCE_MAX = 8, FIRST_WEIGHT = 10000 };

static struct phantom_row_shard_member *member_at(struct dsdn_state *s, uint32_t position)
{
    return phantom_member_change(s, (uint32_t)phantom_profile(s)->shard, phantom_epoch(s), position);
}

static uint32_t committee_size(const struct dsdn_state *s)
{
    return phantom_committee(s, (uint32_t)phantom_profile(s)->shard, phantom_epoch(s))->size;
}

/* Pays the seat of the vertex that has just been applied for the fees that it carried. */
static void pay_carrier(struct dsdn_state *s)
{
    uint64_t fees = phantom_ledger(s)->fees, carried = fees - phantom_seating(s)->fees_seen;
    if (!carried) return;
    struct phantom_row_seating *seating = phantom_seating_edit(s, 0);
    uint64_t share = carried * phantom_profile(s)->proposer_pct / 100;
    member_at(s, seating->carrier)->pay += share;
    seating->fees_shared += share;
    seating->fees_seen = fees;
}

void phantom_seats_vertex(struct dsdn_context *c, uint32_t position)
{
    pay_carrier(c->state);
    phantom_seating_edit(c->state, 0)->carrier = (uint8_t)position;
    member_at(c->state, position)->vertices++;
}

/* Returns what the judges got. */
static uint64_t pay_judges(struct dsdn_state *s, const struct phantom_ev_anchor_finalized *e, uint64_t fees)
{
    const struct phantom_row_profile *p = phantom_profile(s);
    uint64_t weights[DISTANCE_MAX + 1] = {[1] = FIRST_WEIGHT}, total = 0, paid = 0;
    for (uint32_t d = 2; d <= DISTANCE_MAX; d++) weights[d] = weights[d - 1] * p->alpha_pct / 100;
    for (size_t i = 0; i < e->distances.len; i++) total += weights[e->distances.bytes[i]];

    const uint8_t *distance = e->distances.bytes;
    for (uint64_t mask = e->vote_mask; mask; mask &= mask - 1) {
        __extension__ const unsigned __int128 bonus = fees * p->bonus_pct / 100;
        uint64_t pay = fees * p->judge_pct / 100 / e->distances.len;
        if (total) pay += (uint64_t)(bonus * weights[*distance++] / total);
        struct phantom_row_shard_member *judge = member_at(s, (uint32_t)__builtin_ctzll(mask));
        judge->judged++;
        judge->pay += pay;
        paid += pay;
    }
    return paid;
}

/* Returns what the members paid for vertices beyond their credit. */
static uint64_t charge_vertices(struct dsdn_state *s)
{
    const struct phantom_row_profile *p = phantom_profile(s);
    uint64_t charged = 0;
    for (uint32_t i = 0, size = committee_size(s); i < size; i++) {
        uint32_t vertices = phantom_member(s, (uint32_t)p->shard, phantom_epoch(s), i)->vertices;
        if (!vertices) continue;
        struct phantom_row_shard_member *member = member_at(s, i);
        uint64_t cost = vertices > p->vertex_credit ? phantom_min(member->pay, (vertices - p->vertex_credit) * p->vertex_cost) : 0;
        member->pay -= cost;
        member->vertices = 0;
        charged += cost;
    }
    return charged;
}

void phantom_fees_split(struct dsdn_context *c, const struct phantom_ev_anchor_finalized *e)
{
    struct dsdn_state *s = c->state;
    pay_carrier(s);
    uint64_t fees = phantom_ledger(s)->fees, judges = pay_judges(s, e, fees), charged = charge_vertices(s);
    struct phantom_row_seating *seating = phantom_seating_edit(s, 0);
    seating->pot += fees - seating->fees_shared - judges + charged;
    seating->fees_seen = seating->fees_shared = 0;
    seating->carrier = 0;
    phantom_ledger_edit(s, 0)->fees = 0;
}

void phantom_fees_pay(struct dsdn_context *c)
{
    const struct dsdn_state *s = c->state;
    uint64_t pay = 0;
    for (uint32_t i = 0, size = committee_size(s); i < size; i++)
        pay += phantom_member(s, (uint32_t)phantom_profile(s)->shard, phantom_epoch(s), i)->pay;
    phantom_payout_make(c, PHANTOM_PAYOUT_FEES, phantom_epoch(s), 0, pay, 0);
}

uint64_t phantom_pot_take(struct dsdn_state *s)
{
    uint64_t pot = phantom_seating(s)->pot;
    phantom_seating_edit(s, 0)->pot = 0;
    return pot;
}

void phantom_pot_add(struct dsdn_state *s, uint64_t units)
{
    phantom_seating_edit(s, 0)->pot += units;
}
