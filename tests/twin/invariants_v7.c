/* invariants_v7.c: what holds of the engine's state after every event and deadline under protocol 7.0.0. */
#include "roles/dsdn.h"
#include "tests/twin/invariants.h"

static bool founders_can_act(struct invariants *v, const struct dsdn_state *s)
{
    uint64_t positions = 0;
    uint32_t cnt = s->tables[dsdn_sys_TABLE_founder].live_cnt, needed = dsdn_head(s)->founder_m;
    for (EACH(s, dsdn_sys_TABLE_founder, row)) positions |= 1ull << dsdn_sys_founder_at(s, row)->position;
    if ((uint32_t)__builtin_popcountll(positions) != cnt) return BROKEN(v, "two founders share a position");
    return (needed <= cnt && (needed || !cnt)) || BROKEN(v, "the threshold of the founders is out of range");
}

static bool renewal_is_sound(struct invariants *v, const struct dsdn_state *s,
                             const struct dsdn_row_renewal *r)
{
    bool vacant = dsdn_zero32(r->contract);
    if ((vacant || r->review_ms) && !has_deadline(s, 0, r->review_ms, 0x0E2B, (const uint8_t *)r, 33))
        return BROKEN(v, "a renewal is never reviewed");
    if (vacant) return true;
    uint32_t row = dsdn_contract_find(s, r->contract);
    const struct dsdn_row_contract *k = row == DSDN_NO_ROW ? NULL : dsdn_contract_at(s, row);
    if (!k || k->state || !dsdn_equal32(k->buyer, r->buyer) || !dsdn_equal32(k->order_key, r->order_key))
        return BROKEN(v, "a renewal's contract has ended or is not its own");
    for (EACH(s, dsdn_TABLE_renewal, other))
        if (dsdn_renewal_at(s, other) != r && dsdn_equal32(dsdn_renewal_at(s, other)->contract, r->contract))
            return BROKEN(v, "a contract is renewed twice");
    return true;
}

/* A buyer can lower its terms below what it has bought, so they are compared only at a purchase. */
static bool purchases_keep_terms(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_renewal, row)) {
        const struct dsdn_row_renewal *r = dsdn_renewal_at(s, row);
        if (row >= RENEWALS_WATCHED) break;
        if (r->bought > v->bought[row] &&
            (r->spent > r->limit ||
             dsdn_contract_at(s, dsdn_contract_find(s, r->contract))->price > r->price))
            return BROKEN(v, "a renewal exceeded its limit or its price");
        v->bought[row] = r->bought;
    }
    return true;
}

bool invariants_v7(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_renewal, row))
        if (!renewal_is_sound(v, s, dsdn_renewal_at(s, row))) return false;
    return purchases_keep_terms(v, s) && founders_can_act(v, s);
}
