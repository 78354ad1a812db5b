/* validator.c: the validator set: who is active, chosen by stake at the end of every epoch in which a stake
 * moved.
 *
 * The choice keeps the best max_validators seen so far in a binary heap whose root is the worst of them
 * (Williams, "Algorithm 232: Heapsort", CACM 1964): bounded memory, and a result that depends on stake and
 * key alone, not on the order of rows. */
#include "roles/chain/effects.h"
#include "roles/chain/ledger.h"
#include "roles/chain/queries.h"
#include "roles/delegation/effects.h"
#include "roles/delegation/queries.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

typedef const struct dsdn_sys_row_validator *ranked;

/* More stake ranks above less; of equal stakes the lower key. */
static bool ranks_above(ranked a, ranked b)
{
    return a->stake != b->stake ? a->stake > b->stake : memcmp(a->id, b->id, 32) < 0;
}

/* Lets the entry at `at` sink until no child ranks below it. */
static void heap_sink(ranked *heap, uint32_t cnt, uint32_t at)
{
    for (uint32_t child; (child = 2 * at + 1) < cnt; at = child) {
        if (child + 1 < cnt && ranks_above(heap[child], heap[child + 1])) child++;
        if (!ranks_above(heap[at], heap[child])) return;
        ranked swap = heap[at];
        heap[at] = heap[child];
        heap[child] = swap;
    }
}

/* Offers a row to a heap of the best `cap`; returns how many there are then. */
static uint32_t heap_offer(ranked *heap, uint32_t cnt, uint32_t cap, ranked row)
{
    if (cnt == cap) {
        if (!cap || !ranks_above(row, heap[0])) return cnt;
        heap[0] = row;
        heap_sink(heap, cnt, 0);
        return cnt;
    }
    uint32_t at = cnt;
    for (; at && ranks_above(heap[(at - 1) / 2], row); at = (at - 1) / 2) heap[at] = heap[(at - 1) / 2];
    heap[at] = row;
    return cnt + 1;
}

uint32_t dsdn_chain_validators(const struct dsdn_state *s, const struct dsdn_sys_row_validator **out,
                               uint32_t cap)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < t->row_end; i++)
        if (dsdn_table_live(t, i) && dsdn_sys_validator_at(s, i)->status == DSDN_VALIDATOR_ACTIVE)
            cnt = heap_offer(out, cnt, cap, dsdn_sys_validator_at(s, i));
    for (uint32_t left = cnt; left > 1;) { /* the worst goes behind all others, again and again */
        ranked worst = out[0];
        out[0] = out[--left];
        out[left] = worst;
        heap_sink(out, left, 0);
    }
    return cnt;
}

/* The others count with their power of this epoch, so that nobody makes room with tokens that can be taken back at once. */
uint64_t dsdn_power_room(const struct dsdn_state *s, const uint8_t validator[32])
{
    enum { BPS_ALL = 10000, UNLIMITED_UP_TO = 5 };
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    uint64_t bps = dsdn_whole(DSDN_SETTING(s, power_max_bps)), others = 0;
    uint32_t own_row = dsdn_sys_validator_find(s, validator), active = 0;
    if (!dsdn_state_v4(s) || bps >= BPS_ALL) return UINT64_MAX;
    for (uint32_t i = 0; i < t->row_end; i++) {
        if (!dsdn_table_live(t, i) || dsdn_sys_validator_at(s, i)->status != DSDN_VALIDATOR_ACTIVE) continue;
        active++;
        if (i != own_row) others = dsdn_capped_add(others, dsdn_sys_validator_at(s, i)->stake);
    }
    if (active <= UNLIMITED_UP_TO) return UINT64_MAX;
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, validator);
    uint64_t power = dsdn_stake_of(s, validator, validator, DSDN_NODE_ROLE_VALIDATOR);
    if (pool) power = dsdn_capped_add(power, dsdn_capped_add(pool->bonded, pool->pending));
    return dsdn_capped_sub(dsdn_mul_div(others, bps, BPS_ALL - bps), power);
}

void dsdn_epoch_due(struct dsdn_context *c)
{
    uint64_t length = dsdn_whole(DSDN_SETTING(c->state, validator_epoch_ms));
    if (!length) length = 1;
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, dsdn_capped_mul(c->time_ms / length + 1, length),
                      DSDN_DEADLINE_validator_epoch, "", 0);
}

void dsdn_epoch_due_for(struct dsdn_context *c, uint32_t stake)
{
    const struct dsdn_row_stake *row = dsdn_stake_at(c->state, stake);
    if (row->role == DSDN_NODE_ROLE_VALIDATOR &&
        dsdn_sys_validator_find(c->state, row->beneficiary) != DSDN_NO_ROW)
        dsdn_epoch_due(c);
}

/* The units that one validator has a part of: none unless it was active and has an account, as every staker has. */
static uint64_t weight(const struct dsdn_state *s, ranked v)
{
    return v->status == DSDN_VALIDATOR_ACTIVE && dsdn_account_find(s, v->id) != DSDN_NO_ROW ? v->stake : 0;
}

/* What work brought in since the last epoch goes to those who were active, by stake.  What rounding leaves, less than a unit
 * for each, waits for the next epoch. */
static void share_out(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    uint32_t supply = dsdn_supply_find(s, "\0");
    uint64_t units = supply == DSDN_NO_ROW ? 0 : dsdn_supply_at(s, supply)->shared, all = 0;
    if (!units) return;
    for (uint32_t i = 0; i < t->row_end; i++)
        if (dsdn_table_live(t, i)) all = dsdn_capped_add(all, weight(s, dsdn_sys_validator_at(s, i)));
    for (uint32_t i = 0; all && i < t->row_end; i++) {
        if (!dsdn_table_live(t, i)) continue;
        ranked v = dsdn_sys_validator_at(s, i);
        uint64_t part = dsdn_part_of(units, weight(s, v), all);
        if (part) dsdn_validator_reward(c, &dsdn_supply_edit(s, supply)->shared, v->id, part);
    }
}

void dsdn_fire_validator_epoch(struct dsdn_context *c, const uint8_t subject[72])
{
    (void)subject;
    struct dsdn_state *s = c->state;
    if (!dsdn_v4(c) || !DSDN_SETTING(s, duty_ms)) share_out(c); /* otherwise reporting windows pay it */
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    uint64_t least = dsdn_whole(DSDN_SETTING(s, stake_min_validator));
    uint64_t most = dsdn_whole(DSDN_SETTING(s, max_validators));
    uint32_t cap = most < DSDN_ACTIVE_MAX ? (uint32_t)most : DSDN_ACTIVE_MAX, cnt = 0;
    ranked best[DSDN_ACTIVE_MAX];
    for (uint32_t i = 0; i < t->row_end; i++) {
        if (!dsdn_table_live(t, i)) continue;
        const uint8_t *id = dsdn_sys_validator_at(s, i)->id;
        uint64_t power = dsdn_stake_of(s, id, id, DSDN_NODE_ROLE_VALIDATOR);
        if (power < least || dsdn_validator_closed(s, id)) {
            dsdn_sys_validator_erase(s, i);
            continue;
        }
        const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, id);
        if (pool) power = dsdn_capped_add(power, pool->bonded);
        if (dsdn_sys_validator_at(s, i)->stake != power) dsdn_sys_validator_edit(s, i)->stake = power;
        if (dsdn_sys_validator_at(s, i)->status != DSDN_VALIDATOR_JAILED) cnt = heap_offer(best, cnt, cap, dsdn_sys_validator_at(s, i));
    }
    for (uint32_t i = 0; i < t->row_end; i++) {
        if (!dsdn_table_live(t, i)) continue;
        ranked row = dsdn_sys_validator_at(s, i);
        /* best[0] is the worst of the chosen. */
        uint8_t status = cnt && !ranks_above(best[0], row) ? DSDN_VALIDATOR_ACTIVE : DSDN_VALIDATOR_CANDIDATE;
        if (row->status == status || row->status == DSDN_VALIDATOR_JAILED) continue;
        struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit(s, i);
        v->status = status;
        v->since_ms = c->time_ms;
    }
}
