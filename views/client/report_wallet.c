/* report_wallet.c: balances, delegations and validators as text (wallet.h). */
#include "views/client/wallet.h"

#include "log/typed.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "statemachine/clock.h"
#include "statemachine/clock.h"

#include <stdarg.h>
#include <stdlib.h>

enum { LABEL_WIDTH = 13, TOKEN = 100000000, TOKEN_PLACES = 8, USD_PLACES = 9 };

/* ---- parts ---- */

void report_field(const struct report *r, const char *label, const char *format, ...)
{
    va_list args;
    if (!r->out) return;
    (void)fprintf(r->out, "%-*s ", LABEL_WIDTH, label);
    va_start(args, format);
    (void)vfprintf(r->out, format, args);
    va_end(args);
    (void)fputc('\n', r->out);
}

void report_amount(const struct report *r, const char *label, struct usd_rate rate, uint64_t units)
{
    char text[AMOUNT_TEXT_LEN];
    report_field(r, label, "%s", amount_text(rate, units, text));
}

void report_rate(const struct report *r, struct usd_rate rate)
{
    char usd[AMOUNT_TEXT_LEN];
    const char *remark = rate.source == DSDN_PRICE_STALE       ? TR(r, "  * stale: too few validators have reported a price lately")
                         : rate.source == DSDN_PRICE_EMERGENCY ? TR(r, "  * stale: this is the emergency price that governance has set")
                                                               : "";
    if (rate.nano_usd) report_field(r, TR(r, "rate"), "1 NUSA = $%s%s", decimal_text(rate.nano_usd, USD_PLACES, 2, usd), remark);
}

void report_own_text(const struct report *r, const char *label, struct dsdn_view text)
{
    char shown[255];
    size_t len = text.len < sizeof shown ? text.len : sizeof shown;
    if (!len) return;
    memcpy(shown, text.bytes, len);
    report_field(r, label, "\"%.*s\"", (int)dsdn_shown(shown, len), shown);
}

static const char *status_text(const struct report *r, enum account_status status)
{
    switch (status) {
    case VALIDATOR_ACTIVE: return TR(r, "active");
    case VALIDATOR_CANDIDATE: return TR(r, "candidate");
    case VALIDATOR_JAILED: return TR(r, "jailed");
    case VALIDATOR_CLOSED: return TR(r, "closed");
    default: return TR(r, "unregistered");
    }
}

void report_validator_terms(const struct report *r, const struct account_validator *v)
{
    char address[ADDRESS_TEXT_LEN], now[AMOUNT_TEXT_LEN], next[AMOUNT_TEXT_LEN], date[REPORT_DATE_LEN];
    report_field(r, TR(r, "validator"), "%s", address_text(v->key, address));
    report_own_text(r, TR(r, "name"), v->name);
    report_field(r, TR(r, "status"), "%s%s", status_text(r, v->status), v->status == VALIDATOR_ACTIVE ? "" : TR(r, "; it earns no rewards now"));
    percent_text(v->pool->commission, now);
    if (v->pool->next_commission_due)
        report_field(r, TR(r, "commission"), TR(r, "%s of rewards; rises to %s on %s"), now, percent_text(v->pool->next_commission, next),
                     report_date(r->words, dsdn_clock_wall(r->state, v->pool->next_commission_due), date));
    else
        report_field(r, TR(r, "commission"), TR(r, "%s of rewards"), now);
}

/* ---- an account ---- */

void report_balance(const struct report *r)
{
    const struct account_totals sum = account_totals(r->state, r->user, r->now_ms);
    const struct usd_rate rate = usd_rate_of(r->state, r->now_ms);
    char address[ADDRESS_TEXT_LEN];
    account_write(r->json, r->state, r->user, r->now_ms);
    report_field(r, TR(r, "address"), "%s", address_text(r->user, address));
    report_amount(r, TR(r, "spendable"), rate, sum.spendable);
    if (sum.vesting) report_amount(r, TR(r, "vesting"), rate, sum.vesting);
    if (sum.staked) report_amount(r, TR(r, "staked"), rate, sum.staked);
    if (sum.delegated) report_amount(r, TR(r, "delegated"), rate, sum.delegated);
    if (sum.unbonding) report_amount(r, TR(r, "unbonding"), rate, sum.unbonding);
    if (sum.rent) report_amount(r, TR(r, "prepaid rent"), rate, sum.rent);
    if (sum.slots) report_amount(r, TR(r, "prepaid slots"), rate, sum.slots);
    if (sum.workload_fees) report_amount(r, TR(r, "workload fees"), rate, sum.workload_fees);
    if (sum.bonds) report_amount(r, TR(r, "bonds"), rate, sum.bonds);
    if (sum.total != sum.spendable) report_amount(r, TR(r, "total"), rate, sum.total);
    report_rate(r, rate);
}

static void print_delegation(const struct report *r, struct usd_rate rate, const struct account_delegation *d)
{
    const struct account_validator v = account_validator(r->state, d->row->validator);
    char amount[AMOUNT_TEXT_LEN], date[REPORT_DATE_LEN];
    uint64_t change = d->rewards < 0 ? -(uint64_t)d->rewards : (uint64_t)d->rewards;
    report_validator_terms(r, &v);
    report_amount(r, TR(r, "delegated"), rate, d->value);
    if (d->row->pending)
        report_field(r, TR(r, "pending"), TR(r, "%s until %s"), amount_text(rate, d->row->pending, amount),
                     report_date(r->words, dsdn_clock_wall(r->state, d->row->pending_due), date));
    report_field(r, d->rewards < 0 ? TR(r, "lost") : TR(r, "rewards"), TR(r, "%s since %s%s"), amount_text(rate, change, amount),
                 report_date(r->words, d->row->created_ms, date), d->rewards < 0 ? TR(r, ", to slashes or rounding") : "");
    report_line(r, "%s", "");
}

void report_delegations(const struct report *r)
{
    const struct usd_rate rate = usd_rate_of(r->state, r->now_ms);
    struct account_delegation list[DSDN_DELEGATIONS_MAX];
    uint32_t cnt = account_delegations(r->state, r->user, list);
    uint64_t total = 0;
    account_write_delegations(r->json, r->state, r->user);
    account_write_rewards(r->json, r->state, r->user);
    usd_rate_write(r->json, rate);
    for (uint32_t i = 0; i < cnt; i++) {
        print_delegation(r, rate, &list[i]);
        total += list[i].value + list[i].row->pending;
    }
    if (!cnt) {
        report_line(r, "%s", TR(r, "no delegations; `dsdn validators` lists the validators"));
        return;
    }
    report_amount(r, TR(r, "total"), rate, total);
    report_rate(r, rate);
}

int report_unbonding(const struct report *r, struct dsdn_error *error)
{
    const struct usd_rate rate = usd_rate_of(r->state, r->now_ms);
    struct account_payout *list;
    size_t cnt;
    uint64_t total = 0;
    int rc = account_payouts(r->state, r->user, &list, &cnt, error);
    if (rc) return rc;
    account_write_unbonding(r->json, r->state, r->user);
    usd_rate_write(r->json, rate);
    for (size_t i = 0; i < cnt; i++) {
        char amount[AMOUNT_TEXT_LEN], date[REPORT_DATE_LEN], from[ADDRESS_TEXT_LEN];
        report_line(r, list[i].delegated ? TR(r, "%s  %s  delegated to %s") : TR(r, "%s  %s  staked on %s"), report_date(r->words, list[i].due_ms, date),
                    amount_text(rate, list[i].amount, amount), address_text(list[i].from, from));
        total += list[i].amount;
    }
    free(list);
    if (!cnt) {
        report_line(r, "%s", TR(r, "nothing is unbonding"));
        return DSDN_OK;
    }
    report_amount(r, TR(r, "total"), rate, total);
    report_rate(r, rate);
    report_line(r, "%s", TR(r, "These tokens return by themselves, and can be slashed until then.  An outage postpones the dates."));
    return DSDN_OK;
}

/* ---- validators ---- */

static const char *share_text(uint64_t part, uint64_t whole, char out[AMOUNT_TEXT_LEN])
{
    return whole ? percent_text(dsdn_part_of(10000, part, whole), out) : "-";
}

/* The name comes last, so that it cannot shift a column. */
static void print_validator_row(const struct report *r, const struct account_validator *v, uint64_t all_power)
{
    char id[65], name[REPORT_NAME_LEN], votes[AMOUNT_TEXT_LEN], commission[AMOUNT_TEXT_LEN], reported[AMOUNT_TEXT_LEN];
    dsdn_hex_encode(v->key, 32, id);
    report_line(r, "%.12s  %-12s %8s %10s%c %9s %10llu  %s", id, status_text(r, v->status), share_text(v->power, all_power, votes),
                percent_text(v->pool->commission, commission), v->pool->next_commission_due ? '+' : ' ',
                share_text(v->standing->reported, v->standing->reported + v->standing->missed, reported), (unsigned long long)v->pool->delegators,
                report_name(v->name.bytes, v->name.len, name));
}

int report_validators(const struct report *r, struct dsdn_error *error)
{
    struct account_validator *list;
    size_t cnt;
    uint64_t all_power = 0;
    bool rises = false;
    int rc = account_validators(r->state, &list, &cnt, error);
    if (rc) return rc;
    for (size_t i = 0; i < cnt; i++) all_power += list[i].power;
    report_line(r, "%-12s  %-12s %8s %10s  %9s %10s  %s", TR(r, "validator"), TR(r, "status"), TR(r, "votes"), TR(r, "commission"), TR(r, "reported"),
                TR(r, "delegators"), TR(r, "name"));
    report_open_list(r, "validators");
    for (size_t i = 0; i < cnt; i++) {
        print_validator_row(r, &list[i], all_power);
        rises |= list[i].pool->next_commission_due != 0;
        dsdn_text_open(r->json, '{');
        account_write_validator(r->json, r->state, list[i].key);
        dsdn_text_close(r->json, '}');
    }
    dsdn_text_close(r->json, ']');
    free(list);
    if (rises) report_line(r, "%s", TR(r, "+ a rise of the commission is announced"));
    report_line(r, "%s", TR(r, "Validators choose their own names.  Votes follow stake, which says nothing about a machine."));
    return DSDN_OK;
}

void report_validator(const struct report *r, const uint8_t key[32])
{
    const struct account_validator v = account_validator(r->state, key);
    const struct usd_rate rate = usd_rate_of(r->state, r->now_ms);
    char hex[65], date[REPORT_DATE_LEN];
    account_write_validator(r->json, r->state, key);
    dsdn_hex_encode(key, 32, hex);
    report_validator_terms(r, &v);
    report_field(r, TR(r, "public key"), "%s", hex);
    report_own_text(r, TR(r, "website"), (struct dsdn_view){(const uint8_t *)v.pool->website, v.pool->website_len});
    report_own_text(r, TR(r, "description"), (struct dsdn_view){(const uint8_t *)v.pool->description, v.pool->description_len});
    report_amount(r, TR(r, "own stake"), rate, v.own);
    report_amount(r, TR(r, "delegated"), rate, v.pool->bonded);
    if (v.pool->pending) report_amount(r, TR(r, "pending"), rate, v.pool->pending);
    report_field(r, TR(r, "delegators"), "%llu", (unsigned long long)v.pool->delegators);
    report_field(r, TR(r, "reports"), TR(r, "%llu made, %llu missed; times in jail: %u"), (unsigned long long)v.standing->reported,
                 (unsigned long long)v.standing->missed, v.standing->jailings);
    if (v.standing->jailed_until)
        report_field(r, TR(r, "jail"), TR(r, "leaving is free from %s"), report_date(r->words, dsdn_clock_wall(r->state, v.standing->jailed_until), date));
    report_rate(r, rate);
}

/* ---- the estimate ---- */

static void print_cost(const struct report *r, const char *label, struct usd_rate rate, uint64_t units)
{
    enum { HUNDREDTH = TOKEN / 100 };
    char usd[AMOUNT_TEXT_LEN], tokens[AMOUNT_TEXT_LEN];
    dsdn_u128 rounded = units < TOKEN ? units : ((dsdn_u128)units + HUNDREDTH / 2) / HUNDREDTH * HUNDREDTH;
    report_line(r, "  %-24s %s%s (~%s NUSA)", label, usd_text(usd_value(rate, units), usd), rate.source == DSDN_PRICE_FRESH ? "" : "*",
                decimal_text(rounded, TOKEN_PLACES, 0, tokens));
}

void report_monthly_costs(const struct report *r, struct usd_rate rate, uint64_t size, uint64_t storage, uint64_t egress_gib)
{
    uint64_t bandwidth = dsdn_capped_mul(egress_gib, dsdn_network_price(r->state)), total = dsdn_capped_add(storage, bandwidth);
    char label[2 * AMOUNT_TEXT_LEN], text[AMOUNT_TEXT_LEN];
    dsdn_text_member_decimal(r->json, "monthly_storage", storage);
    dsdn_text_member_decimal(r->json, "monthly_bandwidth", bandwidth);
    usd_rate_write(r->json, rate);
    if (!r->out) return;
    if (!rate.nano_usd && egress_gib) report_line(r, TR(r, "bandwidth    %s tokens for 30 days"), decimal_text(bandwidth, TOKEN_PLACES, TOKEN_PLACES, text));
    if (!rate.nano_usd) return;
    report_line(r, "%s", TR(r, "Estimated costs (monthly):"));
    (void)snprintf(label, sizeof label, TR(r, "Storage (%s):"), size_text(size, text));
    print_cost(r, label, rate, storage);
    (void)snprintf(label, sizeof label, TR(r, "Bandwidth (%s):"), size_text(egress_gib << 30, text));
    print_cost(r, label, rate, bandwidth);
    print_cost(r, TR(r, "Total:"), rate, total);
    report_line(r, "%s",
                dsdn_state_v6(r->state) ? TR(r, "Note: the amounts vary with the token price.  Bandwidth is paid downloads and what programs send (--egress).")
                                          : TR(r, "Note: the amounts vary with the token price.  Downloads are free; bandwidth is what programs send (--egress)."));
    report_line(r, TR(r, "Current rate: 1 NUSA = $%s%s"), decimal_text(rate.nano_usd, USD_PLACES, 2, text),
                rate.source == DSDN_PRICE_FRESH ? "" : TR(r, "  * stale"));
    report_line(r, "%s", "");
}
