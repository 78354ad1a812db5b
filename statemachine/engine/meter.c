#include "statemachine/engine/meter.h"

#include "statemachine/engine/guard.h"

#include <assert.h>

/* There is one for each event, and then one for the admission of each transaction. */
static uint64_t *counter(const struct dsdn_state *s, size_t place)
{
    const struct dsdn_buffer *counters = &dsdn_guard_of(s)->fuel.counters;
    assert(place < counters->len / sizeof(uint64_t));
    return (uint64_t *)(void *)counters->bytes + place;
}

uint64_t dsdn_event_fuel(const struct dsdn_state *s, uint32_t op)
{
    return s->undo ? *counter(s, op) : 0;
}

uint64_t dsdn_transaction_fuel(const struct dsdn_state *s, const struct dsdn_prepared *batch, uint32_t bundle)
{
    if (!s->undo) return 0;
    const struct dsdn_prepared_bundle *b = &batch->bundles[bundle];
    uint64_t fuel = *counter(s, batch->op_cnt + bundle);
    for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++) fuel += *counter(s, op);
    return fuel;
}

uint64_t dsdn_rule_fuel(const struct dsdn_state *s)
{
    return s->undo ? dsdn_guard_of(s)->fuel.rule : 0;
}

uint64_t dsdn_batch_fuel(const struct dsdn_state *s)
{
    return s->undo ? dsdn_guard_of(s)->fuel.batch : 0;
}

int dsdn_meter_reset(struct dsdn_state *s, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    struct dsdn_meter *meter = &dsdn_guard_of(s)->fuel;
    const size_t len = ((size_t)batch->op_cnt + batch->bundle_cnt) * sizeof(uint64_t);
    meter->rule = meter->batch = meter->counters.len = 0;
    int rc = dsdn_buffer_reserve(&meter->counters, len, error);
    if (rc || !len) return rc;
    memset(meter->counters.bytes, 0, len);
    meter->counters.len = len;
    return DSDN_OK;
}

void dsdn_meter_rule(struct dsdn_state *s, uint64_t fuel)
{
    struct dsdn_guard *guard = dsdn_guard_of(s);
    if (guard->repeats) return;
    guard->fuel.rule += fuel;
    guard->fuel.batch += fuel;
    if (guard->step.kind == DSDN_STEP_EVENT) *counter(s, guard->step.number) += fuel;
}

void dsdn_meter_admission(struct dsdn_state *s, const struct dsdn_prepared *batch, uint32_t bundle,
                          uint64_t fuel)
{
    dsdn_guard_of(s)->fuel.batch += fuel;
    *counter(s, batch->op_cnt + bundle) += fuel;
}
