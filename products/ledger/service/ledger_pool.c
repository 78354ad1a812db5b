#include "products/ledger/service/ledger_pool.h"

#include "log/small_file.h"
#include "net/server/event_history.h"
#include "products/ledger/service/ledger.h"
#include "products/ledger/module/fuel.h"
#include "sinks/publish/pool_ledger.h"
#include "statemachine/final.h"
#include "statemachine/rules.h"

#include <stdlib.h>

enum { HOUR_MS = 3600000, UTIA_PER_TIA = 1000000, DEFAULT_UTIA = 2 * UTIA_PER_TIA, WARNING_PERCENT = 80 };

/* ---- the cost ---- */

static uint64_t spent_utia(const struct ledger_pool *p)
{
    uint64_t sum = 0;
    for (int i = 0; i < LEDGER_COST_HOURS; i++) sum += p->spent.utia[i];
    return sum;
}

/* The account may have other users, but the node pays no more than its limit for a batch.  0: the usual
 * price. */
static uint64_t gas_price_nano(const struct ledger *l)
{
    const struct coordinator_options *o = l->seq.options;
    const uint64_t paid = fees_price_nano(&l->seq.fees),
                   limit = o->max_gas_price_nano ? o->max_gas_price_nano : DSDN_SPENDING_PRICE_LIMIT;
    return o->gas_price_nano ? o->gas_price_nano : paid < limit ? paid : limit;
}

/* A batch that has no transaction of a priority key is published for the others alone, and so is a hurried
 * one. */
static uint64_t utia_without_priority(const struct ledger *l, const struct dsdn_prepared *batch)
{
    uint64_t bytes = 0;
    bool is_shared = false;
    for (uint32_t i = 0; i < batch->bundle_cnt; i++) {
        const struct dsdn_bundle *b = &batch->bundles[i].bundle;
        if (b->kind == DSDN_BUNDLE_AUTHORITY) continue;
        if (dsdn_pool_has_priority(l->seq.pool, b->author))
            is_shared = true;
        else
            bytes += DSDN_BUNDLE_LEN + b->events_len;
    }
    const bool is_hurried = l->pool.limit_utia && l->pool.hurried_next == batch->batch.header.sequence + 1;
    return bytes || is_hurried ? dsdn_spending_for(bytes, !is_shared || is_hurried, gas_price_nano(l)) : 0;
}

static void allow_the_rest(const struct ledger *l)
{
    const struct ledger_pool *p = &l->pool;
    if (p->limit_utia == UINT64_MAX) return;
    const uint64_t spent = spent_utia(p), left = p->limit_utia > spent ? p->limit_utia - spent : 0;
    dsdn_pool_allow_bytes(l->seq.pool, dsdn_spending_buys(left, gas_price_nano(l)));
}

void ledger_pool_count(void *self, const struct dsdn_prepared *batch)
{
    struct ledger *l = self;
    const struct dsdn_header *h = &batch->batch.header;
    struct ledger_spent *spent = &l->pool.spent;
    if (h->time_ms < spent->time_ms || (h->time_ms == spent->time_ms && h->sequence < spent->next)) return;
    const uint64_t hour = h->time_ms / HOUR_MS, new_hours = hour - spent->time_ms / HOUR_MS;
    const uint64_t utia = utia_without_priority(l, batch);
    for (uint64_t i = 0; i < new_hours && i < LEDGER_COST_HOURS; i++)
        spent->utia[(hour - i) % LEDGER_COST_HOURS] = 0;
    spent->utia[hour % LEDGER_COST_HOURS] += utia;
    spent->time_ms = h->time_ms;
    spent->next = h->sequence + 1;
    l->pool.unsaved |= utia || new_hours;
    allow_the_rest(l);
}

/* With a limit of 0, only priority keys publish, so the deadlines are theirs. */
bool ledger_pool_hurries(void *self, const struct dsdn_state *s)
{
    struct ledger *l = self;
    struct ledger_pool *p = &l->pool;
    const bool hurries =
        ledger_hurry_wanted(&p->hurry, s) &&
        (!p->limit_utia || spent_utia(p) + dsdn_spending_for(0, true, gas_price_nano(l)) <= p->limit_utia);
    p->hurried_next = hurries ? dsdn_head(s)->sequence + 1 : 0;
    return hurries;
}

/* ---- DATA/spent ---- */

static const struct dsdn_small_file spent_file = {.what = "the record of the daily cost",
                                                  .remedy = "remove it to count anew",
                                                  .len = sizeof(struct ledger_spent),
                                                  .checksum = DSDN_CHECKSUM_CRC32C_U64};

static int load(struct ledger_pool *p, struct dsdn_error *error)
{
    const int rc = dsdn_small_file_read_into(&dsdn_io_system, &spent_file, p->spent_path, &p->spent, error);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

int ledger_pool_turn(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_pool *p = &l->pool;
    const bool runs_out = p->limit_utia && 100 * spent_utia(p) / p->limit_utia >= WARNING_PERCENT;
    dsdn_pool_set_final(l->seq.pool, dsdn_follow_final(l->seq.follow));
    if (!runs_out)
        dsdn_trouble_off(l->seq.lines, &p->running_out, "pool");
    else if (!p->running_out.on)
        dsdn_trouble_on(
            l->seq.lines, &p->running_out, "pool",
            "keys without priority have used most of their daily cost, and are refused at the limit",
            "raise --daily-cost, or name the application's keys with --priority-key");
    if (!p->unsaved) return DSDN_OK;
    p->unsaved = false;
    return dsdn_small_file_write(&dsdn_io_system, &spent_file, p->spent_path, &p->spent, sizeof p->spent,
                                 error);
}

static void put_gauge(struct dsdn_text *t, const char *name, const char *help, uint64_t value)
{
    dsdn_text_format(t, "# TYPE %s gauge\n# HELP %s %s\n%s %llu\n", name, name, help, name,
                     (unsigned long long)value);
}

void ledger_pool_metrics(const struct ledger *l, struct dsdn_text *t)
{
    const struct ledger_pool *p = &l->pool;
    put_gauge(t, "dsdn_ledger_daily_cost_utia", "estimated fees for keys without priority in the last day",
              spent_utia(p));
    if (p->limit_utia != UINT64_MAX)
        put_gauge(t, "dsdn_ledger_daily_cost_limit_utia", "the value of --daily-cost", p->limit_utia);
}

/* ---- the policy ---- */

static uint64_t fuel_bound(const struct dsdn_prepared *transaction)
{
    const struct dsdn_rules *rules = transaction->catalogue->rules;
    if (!rules || !rules->module.len) return 0;
    uint64_t fuel = LEDGER_FUEL_SHORT;
    for (uint32_t op = 1; op < transaction->op_cnt; op++)
        fuel += ledger_fuel_refill(transaction->ops[op].len);
    return fuel;
}

static void on_ended(void *self, const struct dsdn_pool_end *ends, uint32_t cnt)
{
    const struct ledger *l = self;
    event_history_gather(l->seq.serve.lines.history);
    for (uint32_t i = 0; i < cnt; i++) intake_ended(self, &ends[i]);
    event_history_flush(l->seq.serve.lines.history);
}

/* Whether a ledger's sequencer has a --daily-cost by default.  Every host must agree on that, and earlier
 * releases must still read the genesis.  So the mark is that the list has gate_pilot with its default value,
 * which they never wrote and no ledger reads. */
static bool asks_for_daily_cost(struct dsdn_list params)
{
    const struct dsdn_parameter_desc *mark = &dsdn_parameters[DSDN_PARAMETER_gate_pilot];
    const uint8_t *at = params.items;
    for (uint32_t i = 0; i < params.count; i++, at += 1 + *at + 8)
        if (dsdn_parameter_rule(at + 1, *at) == mark)
            return (int64_t)dsdn_load64(at + 1 + *at) == mark->value;
    return false;
}

int ledger_pool_open(struct ledger *l, struct dsdn_error *error)
{
    const struct coordinator_options *o = l->seq.options;
    struct ledger_pool *p = &l->pool;
    const bool has_default_limit = asks_for_daily_cost(l->seq.genesis.event.params);
    p->limit_utia = o->has_daily_cost ? o->daily_cost_utia : has_default_limit ? DEFAULT_UTIA : UINT64_MAX;
    (void)snprintf(p->spent_path, sizeof p->spent_path, "%s/spent", o->host.data);
    (void)snprintf(p->spill_dir, sizeof p->spill_dir, "%s/published", o->host.data);
    const bool is_limited = p->limit_utia != UINT64_MAX;
    const struct dsdn_pool_policy policy = {.priority_keys = o->priority_keys,
                                            .batch_fuel = o->batch_fuel,
                                            .fuel_bound =
                                                has_default_limit || o->batch_fuel ? fuel_bound : NULL,
                                            .spill_dir = p->spill_dir,
                                            .ceiling = ledger_nonces_ceiling,
                                            .pause = ledger_pause,
                                            .ended = on_ended};
    int rc = dsdn_pool_serve_ledger(l->seq.pool, &policy, error);
    if (!rc) rc = load(p, error);
    if (rc) return rc;
    allow_the_rest(l);
    if (l->seq.options->read_only) return DSDN_OK; /* it publishes nothing */
    if (is_limited)
        dsdn_line(l->seq.lines, DSDN_INFO, "pool",
                  "keys without --priority-key may cost %.10g TIA a day together (--daily-cost)",
                  (double)p->limit_utia / UTIA_PER_TIA);
    else
        dsdn_line(l->seq.lines, DSDN_INFO, "pool",
                  "any key may publish at this sequencer's cost; --daily-cost sets a limit");
    return DSDN_OK;
}
