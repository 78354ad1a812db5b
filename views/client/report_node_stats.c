#include "views/client/node_stats.h"

#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"

/* ---- counting ---- */

static uint64_t minted(const struct dsdn_state *s)
{
    uint32_t row = dsdn_supply_find(s, "\0");
    return row == DSDN_NO_ROW ? 0 : dsdn_supply_at(s, row)->minted;
}

void node_stats_batch(struct node_stats *stats, const struct dsdn_state *s)
{
    stats->minted = minted(s);
}

static bool is_counted(const struct node_stats *stats, const uint8_t node[32], const uint8_t payee[32])
{
    return stats->node ? dsdn_equal32(node, stats->node) : dsdn_equal32(payee, stats->operator);
}

static void add(struct node_stats *stats, enum node_income kind, uint64_t units, struct usd_rate rate)
{
    stats->income[kind].units += units;
    stats->income[kind].nano_usd += usd_value(rate, units);
    stats->income[kind].unpriced |= units && !rate.nano_usd;
}

static void add_receipt(struct node_stats *stats, const struct dsdn_state *s, const uint8_t key[32], uint64_t time_ms)
{
    uint32_t row = dsdn_receipt_find(s, key);
    const struct dsdn_row_receipt *r = row == DSDN_NO_ROW ? NULL : dsdn_receipt_at(s, row);
    if (r && r->state == DSDN_RECEIPT_PAID && is_counted(stats, r->node, r->payee))
        add(stats, r->kind == DSDN_RECEIPT_STORAGE ? NODE_STORAGE : NODE_COMPUTE,
            dsdn_receipt_split(r->paid, r->market).node, usd_rate_of(s, time_ms));
}

static void add_subsidy(struct node_stats *stats, const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    uint32_t row = dsdn_service_find(s, node);
    if (row != DSDN_NO_ROW && is_counted(stats, node, dsdn_service_at(s, row)->payee))
        add(stats, NODE_SUBSIDY, minted(s) - stats->minted, usd_rate_of(s, time_ms));
}

static void add_download(struct node_stats *stats, const struct dsdn_state *s, const struct dsdn_op *op,
                         uint64_t time_ms)
{
    struct dsdn_ev_transfer e;
    if (!dsdn_decode_transfer(op->payload, op->payload + op->len, op->version, &e) || !e.memo_hash ||
        !dsdn_equal32(e.memo_hash, stats->read_memo))
        return;
    uint32_t node = dsdn_node_find(s, e.to);
    if (node != DSDN_NO_ROW && is_counted(stats, e.to, dsdn_node_at(s, node)->operator))
        add(stats, NODE_DOWNLOADS, e.amount.units, usd_rate_of(s, time_ms));
}

void node_stats_step(struct node_stats *stats, const struct dsdn_state *s, const struct dsdn_prepared *batch, const struct dsdn_step *step)
{
    uint64_t time_ms = batch->batch.header.time_ms;
    if (step->kind == DSDN_STEP_EVENT && step->outcome == DSDN_OUTCOME_OK) {
        const struct dsdn_op *op = &batch->ops[step->number];
        struct dsdn_ev_claim_submitted claim;
        if (op->event == dsdn_EVENT_claim_submitted && dsdn_decode_claim_submitted(op->payload, op->payload + op->len, op->version, &claim))
            add_receipt(stats, s, claim.receipt, time_ms);
        if (op->event == dsdn_EVENT_transfer) add_download(stats, s, op, time_ms);
    } else if (step->kind == DSDN_STEP_DEADLINE) {
        const uint8_t *subject = step->key + offsetof(struct dsdn_sys_row_deadline, subject);
        if (step->number == DSDN_DEADLINE_claim_end) add_receipt(stats, s, subject, time_ms);
        if (step->number == DSDN_DEADLINE_subsidy_due) add_subsidy(stats, s, subject, time_ms);
        stats->minted = minted(s);
    } else if (step->kind == DSDN_STEP_HEAD) {
        struct usd_rate rate = usd_rate_of(s, time_ms);
        if (rate.nano_usd) stats->rate = rate;
    }
}

/* ---- reporting ---- */

/* Either of the two amounts can be unknown for want of a price. */
struct figure {
    __extension__ __int128 units, nano_usd;
    bool no_units, no_usd;
};

static struct figure sum(struct figure a, int sign, struct figure b)
{
    return (struct figure){a.units + sign * b.units, a.nano_usd + sign * b.nano_usd, a.no_units || b.no_units, a.no_usd || b.no_usd};
}

static struct figure income(const struct node_stats *stats, enum node_income kind)
{
    struct figure f = {.units = stats->income[kind].units, .no_usd = stats->income[kind].unpriced};
    f.nano_usd = (__typeof__(f.nano_usd))stats->income[kind].nano_usd;
    return f;
}

static struct figure cost(const struct node_stats *stats, enum node_cost kind)
{
    enum { TOKEN = 100000000 };
    struct figure f = {.nano_usd = stats->costs[kind], .no_units = stats->costs[kind] && !stats->rate.nano_usd};
    if (stats->rate.nano_usd) f.units = f.nano_usd * TOKEN / stats->rate.nano_usd;
    return f;
}

static void write_number(struct dsdn_text *t, const char *key, bool unknown, bool negative, dsdn_u128 value, unsigned places)
{
    char digits[AMOUNT_TEXT_LEN], text[AMOUNT_TEXT_LEN + 1];
    if (unknown) {
        dsdn_text_key(t, key);
        dsdn_text_null(t);
        return;
    }
    snprintf(text, sizeof text, "%s%s", negative ? "-" : "", decimal_text(value, places, places, digits));
    dsdn_text_member_string(t, key, text);
}

static void put(const struct report *r, const char *key, const char *label, struct figure f)
{
    enum { TOKEN_PLACES = 8, USD_PLACES = 9 };
    dsdn_u128 units = (dsdn_u128)(f.units < 0 ? -f.units : f.units), nano_usd = (dsdn_u128)(f.nano_usd < 0 ? -f.nano_usd : f.nano_usd);
    char number[AMOUNT_TEXT_LEN], usd[AMOUNT_TEXT_LEN + 1] = "?", tokens[AMOUNT_TEXT_LEN + 1] = "?";
    if (!f.no_usd) snprintf(usd, sizeof usd, "%s%s", f.nano_usd < 0 ? "-" : "", usd_text(nano_usd, number));
    if (!f.no_units) snprintf(tokens, sizeof tokens, "%s%s", f.units < 0 ? "-" : "", decimal_text(units, TOKEN_PLACES, 0, number));
    report_line(r, "%-18s %12s %20s NUSA", label, usd, tokens);
    if (!r->json) return;
    dsdn_text_key(r->json, key);
    dsdn_text_open(r->json, '{');
    write_number(r->json, "units", f.no_units, f.units < 0, units, 0);
    write_number(r->json, "usd", f.no_usd, f.nano_usd < 0, nano_usd, USD_PLACES);
    dsdn_text_close(r->json, '}');
}

void report_node_stats(const struct report *r, const struct node_stats *stats)
{
    struct figure revenue = {.units = 0};
    for (enum node_income kind = 0; kind < NODE_INCOMES; kind++)
        revenue = sum(revenue, 1, income(stats, kind));
    struct figure costs = sum(cost(stats, NODE_SERVER), 1, cost(stats, NODE_BANDWIDTH)), profit = sum(revenue, -1, costs);
    report_line(r, stats->complete ? TR(r, "Payments in %s") : TR(r, "Payments in %s so far"), stats->month);
    if (r->json) {
        dsdn_text_member_string(r->json, "month", stats->month);
        dsdn_text_key(r->json, "complete");
        dsdn_text_bool(r->json, stats->complete);
        usd_rate_write(r->json, stats->rate);
    }
    put(r, "storage", TR(r, "  Storage"), income(stats, NODE_STORAGE));
    put(r, "compute", TR(r, "  Compute"), income(stats, NODE_COMPUTE));
    put(r, "subsidy", TR(r, "  Subsidy"), income(stats, NODE_SUBSIDY));
    if (stats->income[NODE_DOWNLOADS].units)
        put(r, "downloads", TR(r, "  Downloads"), income(stats, NODE_DOWNLOADS));
    put(r, "revenue", TR(r, "Revenue"), revenue);
    if (costs.nano_usd) {
        put(r, "server", TR(r, "  Server"), cost(stats, NODE_SERVER));
        put(r, "bandwidth", TR(r, "  Bandwidth"), cost(stats, NODE_BANDWIDTH));
        put(r, "costs", TR(r, "Costs"), costs);
        put(r, "profit", TR(r, "Profit"), profit);
    } else {
        report_line(r, "%s", TR(r, "For costs and profit, add --server-cost and --bandwidth-cost, as in --server-cost 100usd."));
    }
    if (profit.no_usd || profit.no_units) report_line(r, "%s", TR(r, "? The network had no token price at that time."));
}
