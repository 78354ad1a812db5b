/* wild_events_v4.c: events of reports, delegation and money. */
#include "tests/twin/wild_v4.h"

/* ---- reports ---- */

uint64_t current_window(struct wild *w)
{
    uint64_t length = parameter(w, "duty_ms");
    return length ? ((w->now - head_number(w, "outage_ms")) / length + 1) * length : 0;
}

static uint16_t a_cost(struct wild *w)
{
    static const uint16_t costs[] = {0, 1, 4999, 9000, 10000, 10000, 12345, UINT16_MAX};
    return costs[below(w, 8)];
}

void fill_report(struct wild *w, struct draft *d, int validator)
{
    static const uint64_t prices[] = {50000000, 50000000, 1000, 0, 2000000000, UINT64_MAX - 8};
    wild_empty(w, d, dsdn_EVENT_validator_reported);
    struct dsdn_ev_validator_reported *e = EVENT_OF(d, validator_reported);
    uint64_t price = prices[(w->seed / 8 + head_number(w, "sequence") / 12) % 6]; /* it jumps every 12 batches */
    d->author = validator;
    e->window_end = current_window(w);
    e->sequence = head_number(w, "sequence");
    e->root = thing(w, "root", below(w, 2));
    e->version = w->relives || one_in(w, 2) ? DSDN_PROTOCOL(w->reaches_7 ? last_major(w) : 6, 0, 0) : DSDN_PROTOCOL(4, 0, 0);
    e->price = price && !one_in(w, 8) ? price + below(w, 9) : 0;
    e->electricity = a_cost(w);
    e->storage = a_cost(w);
    e->bandwidth = a_cost(w);
}

void make_validator_reported(struct wild *w, struct draft *d)
{
    fill_report(w, d, (int)a_validator(w));
    uint64_t *end = &EVENT_OF(d, validator_reported)->window_end;
    *end = near_or_extreme(w, *end + (below(w, 4) - 2) * parameter(w, "duty_ms"));
}

void make_unjail_requested(struct wild *w, struct draft *d)
{
    d->author = (int)(w->absent && !one_in(w, 4) ? w->absent : a_validator(w));
    EVENT_OF(d, unjail_requested)->max_fee.units = near_or_extreme(w, parameter(w, "unjail_fee"));
}

/* ---- delegation ---- */

void make_delegated(struct wild *w, struct draft *d)
{
    struct dsdn_ev_delegated *e = EVENT_OF(d, delegated);
    uint64_t least = parameter(w, "delegation_min");
    d->author = (int)a_wallet(w);
    e->validator = id_of(w->absent && one_in(w, 3) ? w->absent : a_validator(w));
    uint64_t amounts[] = {least, least + below(w, least), least + below(w, w->unit), spendable_by(w, d->author)};
    e->amount.units = near_or_extreme(w, amounts[below(w, one_in(w, 4) ? 4 : 3)]);
}

void make_undelegated(struct wild *w, struct draft *d)
{
    struct dsdn_ev_undelegated *e = EVENT_OF(d, undelegated);
    const struct fact *row = one_in(w, 16) ? NULL : some(w, "delegation");
    uint64_t all = row ? twin_delegation_worth(w->twin, row) : 0;
    uint64_t amounts[] = {all, all - parameter(w, "delegation_min"), row ? get(row, "pending") : 1, all / 3, 1};
    d->author = row ? who(row->key.bytes) : (int)a_wallet(w);
    e->validator = row ? row_id(w, row->key.bytes + 32) : id_of(a_validator(w));
    e->amount.units = near_or_extreme(w, amounts[below(w, 5)]);
}

void make_commission_changed(struct wild *w, struct draft *d)
{
    d->author = (int)a_validator(w);
    uint64_t old = column_of(w, "delegation_pool", id_of((uint32_t)d->author), "commission");
    uint64_t values[] = {old, old + 100, old + 100, old / 2, 1000, 10000};
    EVENT_OF(d, commission_changed)->commission = (uint16_t)near(w, values[below(w, 6)]);
}

void make_validator_metadata_updated(struct wild *w, struct draft *d)
{
    struct dsdn_ev_validator_metadata_updated *e = EVENT_OF(d, validator_metadata_updated);
    d->author = (int)a_validator(w);
    e->name = text(w, one_in(w, 2) ? "" : "<b>\"name\"</b>");
    e->website = text(w, one_in(w, 4) ? "w" : "");
    e->description = one_in(w, 4) ? (struct dsdn_view){memset(room(w, 255), 'd', 255), 255} : text(w, "");
}

/* ---- faucets and grants ---- */

void make_faucet_opened(struct wild *w, struct draft *d)
{
    static const uint64_t limits[] = {0, 100, 100, UINT64_MAX}, cooldowns[] = {0, 1000, 10000, UINT64_MAX};
    d->author = (int)(WALLETS + below(w, 3));
    EVENT_OF(d, faucet_opened)->limit.units = limits[below(w, 4)];
    EVENT_OF(d, faucet_opened)->cooldown_ms = cooldowns[below(w, 4)];
}

void make_faucet_dispensed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_faucet_dispensed *e = EVENT_OF(d, faucet_dispensed);
    const struct fact *faucet = one_in(w, 16) ? NULL : some(w, "faucet");
    d->author = faucet ? who(faucet->key.bytes) : (int)a_wallet(w);
    e->to = one_in(w, 4) ? random_hash(w) : id_of((uint32_t)(WALLETS + below(w, 4)));
    e->amount.units = near_or_extreme(w, one_in(w, 12) ? spendable_by(w, d->author) : 100);
}

void make_treasury_spent(struct wild *w, struct draft *d)
{
    struct dsdn_ev_treasury_spent *e = EVENT_OF(d, treasury_spent);
    uint64_t granted = one_in(w, 4) ? 0 : column_of(w, "economy", NULL, "grants");
    uint64_t tenth = (column_of(w, "supply", NULL, "treasury") + granted) / 10;
    e->approvals = founders_say(w, &d->author);
    e->to = one_in(w, 4) ? random_hash(w) : id_of(a_wallet(w));
    e->amount.units = near_or_extreme(w, one_in(w, 3) ? tenth - granted : 1 + tenth / 8);
    e->purpose = text(w, "grant");
    if (one_in(w, 2)) return;
    e->vest_len_s = near_or_extreme(w, 20);
    e->vest_cliff_s = one_in(w, 3) ? near(w, e->vest_len_s) : 2;
}

/* ---- the subsidy ---- */

void fill_subsidy_claim(struct wild *w, struct draft *d, const uint8_t *node)
{
    struct twin_figures figures = twin_figures(w->twin, node);
    wild_empty(w, d, dsdn_EVENT_subsidy_metrics_submitted);
    *EVENT_OF(d, subsidy_metrics_submitted) = (struct dsdn_ev_subsidy_metrics_submitted){
        (uint32_t)column_of(w, "economy", NULL, "last_month"), (uint32_t)figures.windows, figures.stored, figures.earned};
    d->author = who(node);
    if (one_in(w, 6)) wild_bend(w, d);
}

void make_subsidy_metrics_submitted(struct wild *w, struct draft *d)
{
    fill_subsidy_claim(w, d, some_node(w));
}

void make_subsidy_extended(struct wild *w, struct draft *d)
{
    struct dsdn_ev_subsidy_extended *e = EVENT_OF(d, subsidy_extended);
    e->approvals = founders_say(w, &d->author);
    e->last_month = (uint32_t)near_or_extreme(w, column_of(w, "economy", NULL, "month") + below(w, 2));
    e->percent = (uint8_t)(35 * below(w, 3));
}
