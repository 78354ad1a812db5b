/* collect.c: RewardCollected gathers a node's holdings and makes its storage receipt. */
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/economy/queries.h"
#include "roles/receipts/receipts.h"
#include "roles/registry/queries.h"
#include "roles/rent/effects.h"

static const uint8_t nobody[32];

dsdn_outcome dsdn_collect_refusal(const struct dsdn_state *s, const uint8_t id[32], uint64_t time_ms)
{
    uint32_t node = dsdn_node_find(s, id), row = dsdn_pot_find(s, id);
    if (node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    if (dsdn_node_at(s, node)->status == DSDN_NODE_CLOSED)
        return DSDN_UNMET_BY(s, NODE_CLOSED, dsdn_node_at(s, node)->status);
    if (dsdn_node_at(s, node)->status == DSDN_NODE_BANNED)
        return DSDN_UNMET_BY(s, NODE_BANNED, dsdn_node_at(s, node)->status);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(HOLDING_UNKNOWN);
    const struct dsdn_row_pot *pot = dsdn_pot_at(s, row);
    if (pot->stage != DSDN_POT_IDLE) return DSDN_UNMET_BY(s, RECEIPT_PENDING, pot->stage);
    return dsdn_time_after(time_ms, DSDN_SETTING(s, collect_ms)) < pot->due_ms ? DSDN_UNMET(RECEIPT_EARLY) : DSDN_RESULT(OK);
}

bool dsdn_pot_settling(const struct dsdn_state *s, const uint8_t node[32], uint64_t since_ms)
{
    uint32_t row = dsdn_pot_find(s, node);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_pot *pot = dsdn_pot_at(s, row);
    if (pot->stage >= DSDN_POT_DRAWING) return true;
    if (time_ms >= dsdn_time_after(since_ms, DSDN_SETTING(s, answer_ms) / 6)) return false;
    return pot->stage == DSDN_POT_UNSIGNED || (pot->collected_ms < since_ms && pot->bytes && dsdn_storage_price(s) &&
                                               !dsdn_collect_refusal(s, node, time_ms));
}

/* A collection must be finished soon: rent that it left behind would be paid for a later period, in which the node may have
 * nothing to prove. */
static bool resumes(const struct dsdn_state *s, const struct dsdn_row_pot *pot, uint64_t time_ms)
{
    return pot->gather_ms && time_ms < dsdn_time_after(pot->gather_ms, DSDN_SETTING(s, answer_ms));
}

/* A walk through the holdings that a collection has yet to gather. */
struct remaining {
    const struct dsdn_state *state;
    const uint8_t *after; /* owner; NULL: from the first */
    struct dsdn_walk walk;
};

static void remaining_begin(struct remaining *r, const struct dsdn_state *s, const struct dsdn_row_pot *pot, uint64_t time_ms)
{
    enum { BY_NODE = 1 };
    uint8_t from[64];
    r->state = s;
    r->after = resumes(s, pot, time_ms) ? pot->cursor : NULL;
    memcpy(from, pot->node, 32);
    memcpy(from + 32, r->after ? r->after : nobody, 32);
    dsdn_walk_seek(&r->walk, &s->tables[dsdn_TABLE_holding], BY_NODE, from, 32, from, sizeof from);
}

static uint32_t remaining_next(struct remaining *r)
{
    uint32_t row = dsdn_walk_next(&r->walk);
    bool done = row != DSDN_NO_ROW && r->after && dsdn_equal32(dsdn_holding_at(r->state, row)->owner, r->after);
    return done ? dsdn_walk_next(&r->walk) : row;
}

struct dsdn_collection dsdn_collection_of(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    uint32_t pot = dsdn_pot_find(s, node), cnt = 0;
    struct remaining r;
    if (pot == DSDN_NO_ROW) return (struct dsdn_collection){0, 0};
    uint64_t reward = dsdn_pot_at(s, pot)->funds;
    remaining_begin(&r, s, dsdn_pot_at(s, pot), time_ms);
    for (uint32_t row; (row = remaining_next(&r)) != DSDN_NO_ROW; cnt++)
        reward = dsdn_capped_add(reward, dsdn_rent_gatherable(s, row, time_ms));
    return (struct dsdn_collection){reward, cnt ? (cnt - 1) / DSDN_GATHER_MAX + 1 : 1};
}

static bool brings_nothing(const struct dsdn_context *c, const struct dsdn_row_pot *pot, const uint32_t *holdings, uint32_t cnt)
{
    for (uint32_t i = 0; !pot->funds && i < cnt; i++)
        if (dsdn_rent_gatherable(c->state, holdings[i], c->time_ms)) return false;
    return !pot->funds;
}

static void receipt_begin(struct dsdn_context *c, struct dsdn_row_pot *pot, const struct dsdn_receipt_place *place)
{
    const struct dsdn_receipt_made made = {.kind = DSDN_RECEIPT_STORAGE,
                                           .workload = nobody,
                                           .node = pot->node,
                                           .payer = nobody,
                                           .reward = pot->funds,
                                           .since_ms = pot->collected_ms};
    dsdn_receipt_make(c, place, &made, &pot->funds);
    dsdn_draws_make(c->state, pot, made.reward);
    pot->stage = DSDN_POT_UNSIGNED;
    memcpy(pot->receipt, place->key, 32);
    pot->before_ms = pot->collected_ms;
    pot->dropped = pot->lost;
    pot->collected_ms = c->time_ms;
    pot->due_ms = dsdn_time_after(pot->due_ms > c->time_ms ? pot->due_ms : c->time_ms, DSDN_SETTING(c->state, collect_ms));
    pot->lost = pot->gather_ms = 0;
    memset(pot->cursor, 0, 32);
}

dsdn_outcome dsdn_reduce_reward_collected(struct dsdn_context *c, const struct dsdn_ev_reward_collected *e)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_equal32(c->author, e->node)) return DSDN_RESULT(NOT_AUTHORISED);
    dsdn_outcome refusal = dsdn_collect_refusal(s, e->node, c->time_ms);
    if (refusal) return refusal;

    uint32_t row = dsdn_pot_find_hashed(s, e->node, c->hash[0]), holdings[DSDN_GATHER_MAX], cnt = 0, next;
    struct dsdn_receipt_place place;
    struct remaining r;
    dsdn_state_settle(s); /* the index of holdings is a late one, and must show those made earlier in this batch */
    remaining_begin(&r, s, dsdn_pot_at(s, row), c->time_ms);
    while ((next = remaining_next(&r)) != DSDN_NO_ROW && cnt < DSDN_GATHER_MAX) holdings[cnt++] = next;
    bool last = next == DSDN_NO_ROW;
    if (last) {
        if (brings_nothing(c, dsdn_pot_at(s, row), holdings, cnt)) return DSDN_UNMET(REWARD_TOO_SMALL);
        dsdn_receipt_place(c, nobody, e->node, &place);
        if (!dsdn_receipt_free(s, &place)) return DSDN_RESULT(LIMIT);
    }

    struct dsdn_row_pot *pot = dsdn_pot_edit(s, row);
    if (!r.after) pot->gather_ms = c->time_ms;
    if (cnt) memcpy(pot->cursor, dsdn_holding_at(s, holdings[cnt - 1])->owner, 32);
    for (uint32_t i = 0; i < cnt; i++) dsdn_rent_gather(c, holdings[i], &pot->funds);
    if (last) receipt_begin(c, pot, &place);
    return DSDN_RESULT(OK);
}
