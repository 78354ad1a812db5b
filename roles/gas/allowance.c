/* allowance.c: limits the duties that an author gets free.
 *
 * An answer that succeeds is free, because the request was paid for.  Everything else in an exempt bundle counts against an
 * allowance that refills by duty_gas a day.  An owner can have a storage proof rejected by deleting the chunk, so a requested proof is
 * free whatever its outcome. */
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"
#include "roles/gas/queries.h"
#include "roles/registry/queries.h"
#include "roles/system/queries.h"

#define DAY_MS UINT64_C(86400000)

/* A key has an allowance only if it is scarce: it has a seat or stake, or replicas and a reserve. */
static bool has_allowance(const struct dsdn_state *s, const uint8_t author[32])
{
    if (dsdn_system_answers(s, author)) return true;
    uint32_t row = dsdn_node_find(s, author);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_node *node = dsdn_node_at(s, row);
    if (node->role != DSDN_NODE_ROLE_STORAGE) return false;
    return dsdn_stake_of(s, author, node->operator, node->role) >= dsdn_stake_minimum(s, node->role, node->node_class) / 2;
}

/* When an allowance is full again, after `gas` more is counted at time_ms. */
static uint64_t full_after(const struct dsdn_state *s, uint64_t full_ms, uint64_t time_ms, uint64_t gas)
{
    uint64_t daily = dsdn_whole(DSDN_SETTING(s, duty_gas));
    uint64_t ms = daily ? dsdn_capped_add(dsdn_capped_mul(gas, DAY_MS), daily - 1) / daily : DAY_MS;
    return dsdn_capped_add(full_ms > time_ms ? full_ms : time_ms, ms);
}

bool dsdn_gas_exempt(const struct dsdn_state *s, const uint8_t author[32], uint64_t time_ms, uint64_t pending)
{
    uint32_t row = dsdn_allowance_find(s, author);
    uint64_t full_ms = row == DSDN_NO_ROW ? 0 : dsdn_allowance_at(s, row)->full_ms;
    return full_after(s, full_ms, time_ms, pending) - time_ms < DAY_MS && has_allowance(s, author);
}

uint64_t dsdn_gas_left(const struct dsdn_state *s, const uint8_t author[32])
{
    if (!dsdn_gas_price(s)) return UINT64_MAX;
    uint32_t row = dsdn_allowance_find(s, author);
    uint64_t used_ms = row == DSDN_NO_ROW ? 0 : dsdn_capped_sub(dsdn_allowance_at(s, row)->full_ms, dsdn_head(s)->time_ms);
    return dsdn_capped_sub(DAY_MS, used_ms) / 1000 * dsdn_whole(DSDN_SETTING(s, duty_gas)) / (DAY_MS / 1000);
}

bool dsdn_gas_to_spare(const struct dsdn_state *s, const uint8_t author[32])
{
    return !dsdn_gas_price(s) || dsdn_gas_exempt(s, author, dsdn_head(s)->time_ms, dsdn_whole(DSDN_SETTING(s, duty_gas)) / 2);
}

static struct dsdn_row_allowance *edit_allowance(struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_allowance_find(s, author);
    return dsdn_allowance_edit(s, row == DSDN_NO_ROW ? dsdn_allowance_insert(s, author) : row);
}

void dsdn_gas_proof_requested(struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_gas_price(s) ? dsdn_allowance_find(s, node) : DSDN_NO_ROW;
    if (row != DSDN_NO_ROW) dsdn_allowance_edit(s, row)->requested++;
}

/* The node that a successful event asks for a storage proof, or NULL. */
static const uint8_t *node_asked(const struct dsdn_op *op)
{
    const uint8_t *end = op->payload + op->len;
    struct dsdn_ev_replica_assigned assigned;
    struct dsdn_ev_heal_assigned heal;
    struct dsdn_ev_replica_missing_reported report;
    switch (op->event) {
    case dsdn_EVENT_replica_assigned: return dsdn_decode_replica_assigned(op->payload, end, op->version, &assigned) ? assigned.node : NULL;
    case dsdn_EVENT_heal_assigned: return dsdn_decode_heal_assigned(op->payload, end, op->version, &heal) ? heal.to : NULL;
    case dsdn_EVENT_replica_missing_reported:
        return dsdn_decode_replica_missing_reported(op->payload, end, op->version, &report) ? report.node : NULL;
    default: return NULL;
    }
}

static bool proof_is_free(struct dsdn_context *c, bool succeeded)
{
    uint32_t row = dsdn_allowance_find(c->state, c->author);
    if (row == DSDN_NO_ROW || !dsdn_allowance_at(c->state, row)->requested) return succeeded;
    dsdn_allowance_edit(c->state, row)->requested--;
    return true;
}

/* Updates the counts of proofs for one event.  Returns whether the event is free in an exempt bundle. */
static bool record_event(struct dsdn_context *c, const struct dsdn_op *op, bool succeeded)
{
    if (op->event == dsdn_EVENT_replica_added) return proof_is_free(c, succeeded);
    if (!succeeded) return false;
    const uint8_t *node = node_asked(op);
    if (!node) return c->reducers[op->event].duty == DSDN_GAS_DUTY_ANSWER;
    edit_allowance(c->state, node)->requested++;
    return dsdn_equal32(node, c->author); /* its own report has used its quota, or paid (proofs.c) */
}

void dsdn_gas_account(struct dsdn_context *c, const struct dsdn_bundle *bundle, const struct dsdn_op *ops,
                      const dsdn_outcome *outcomes, bool exempt)
{
    if (!dsdn_gas_price(c->state)) return;
    uint64_t gas = 0, frame = DSDN_GAS_BUNDLE + DSDN_GAS_BYTE * DSDN_BUNDLE_LEN;
    for (uint32_t i = 0; i < bundle->event_count; i++) {
        bool succeeded = outcomes[i] == DSDN_RESULT(OK);
        if (!succeeded && !exempt) continue; /* it may be a replay, which must not use up anything of its author's */
        if (record_event(c, &ops[i], succeeded)) frame = 0;
        else gas += dsdn_frame_gas(&c->reducers[ops[i].event], ops[i].len);
    }
    if (!exempt || !(gas + frame)) return;
    struct dsdn_row_allowance *a = edit_allowance(c->state, c->author);
    a->full_ms = full_after(c->state, a->full_ms, c->time_ms, gas + frame);
}
