/* report_market.c: the market's lists and figures as text. */
#include "views/market/market.h"

#include "log/json_value.h"
#include "log/typed.h"
#include "views/tokens.h"
#include "views/client/wallet.h"

#include <stdlib.h>

enum { COLUMNS_MAX = 13, CELL_LEN = 96, ID_DIGITS = 12 };

enum cell_type { CELL_ID, CELL_STATE, CELL_TEXT, CELL_CLASS, CELL_FLAG, CELL_DATE, CELL_COUNT, CELL_TOKENS, CELL_PERCENT }; /* from CELL_COUNT on, aligned right */

struct column {
    const char *heading;
    enum cell_type type;
    const char *key, *inner; /* of the entry's member, and of a member of that; inner may be NULL */
};

struct layout {
    const char *empty, *remark;
    struct column columns[COLUMNS_MAX + 1];
};

/* Names come last, because others choose them and their width on a terminal is not known. */
static struct layout layout_of(const struct report *r, enum market_list list)
{
    const struct layout layouts[MARKET_LISTS] = {
        [MARKET_BOOK] = {TR(r, "The book has no such offers or orders."),
                         TR(r, "Prices are NUSA for one slot and one hour.  An offer's hours are its longest contract."),
                         {{"ID", CELL_ID, "id", NULL}, {TR(r, "side"), CELL_TEXT, "side", NULL}, {"Linux", CELL_CLASS, "linux", NULL},
                          {TR(r, "tier"), CELL_TEXT, "tier", NULL}, {TR(r, "slots"), CELL_COUNT, "slots", NULL}, {TR(r, "hours"), CELL_COUNT, "hours", NULL},
                          {TR(r, "price"), CELL_TOKENS, "price", NULL}, {TR(r, "owner"), CELL_ID, "owner", NULL}, {TR(r, "expires"), CELL_DATE, "expiry_ms", NULL}}},
        [MARKET_AUCTIONS] = {TR(r, "There are no such auctions."),
                             TR(r, "Amounts are NUSA.  An auction is listed until its result is final."),
                             {{"ID", CELL_ID, "id", NULL}, {TR(r, "stage"), CELL_TEXT, "stage", NULL}, {TR(r, "kind"), CELL_TEXT, "kind", NULL},
                              {TR(r, "escrow"), CELL_TOKENS, "escrow", NULL}, {TR(r, "bids"), CELL_COUNT, "bids", NULL}, {TR(r, "price"), CELL_TOKENS, "price", NULL},
                              {TR(r, "node"), CELL_ID, "bidder", NULL}, {TR(r, "bids until"), CELL_DATE, "closes_ms", NULL}}},
        [MARKET_CONTRACTS] = {TR(r, "There are no such contracts."),
                              TR(r, "Prices are NUSA for one slot and one hour.  More failed windows than allowed are a breach."),
                              {{"ID", CELL_ID, "id", NULL}, {TR(r, "state"), CELL_STATE, "state", NULL}, {TR(r, "node"), CELL_ID, "node", NULL},
                               {TR(r, "tier"), CELL_TEXT, "tier", NULL}, {TR(r, "slots"), CELL_COUNT, "slots", NULL}, {TR(r, "price"), CELL_TOKENS, "price", NULL},
                               {TR(r, "windows"), CELL_COUNT, "windows", NULL}, {TR(r, "failed"), CELL_COUNT, "failed", NULL},
                               {TR(r, "allowed"), CELL_COUNT, "allowed", NULL}, {TR(r, "ends"), CELL_DATE, "ends_ms", NULL}}},
        [MARKET_WORKERS] = {TR(r, "There are no such workers."),
                            TR(r, "Reputation goes from 0 to 10000 and starts at 5000.  An attestation score does not prove that a node has a GPU."),
                            {{"ID", CELL_ID, "id", NULL}, {TR(r, "status"), CELL_TEXT, "status", NULL}, {TR(r, "slots"), CELL_COUNT, "slots", NULL},
                             {TR(r, "reputation"), CELL_COUNT, "reputation", NULL}, {TR(r, "success"), CELL_PERCENT, "success_bps", NULL},
                             {TR(r, "results"), CELL_COUNT, "results", NULL}, {TR(r, "on time"), CELL_COUNT, "timely", NULL},
                             {TR(r, "attestation"), CELL_COUNT, "attestation", "score"}, {"MFLOP/s", CELL_COUNT, "attestation", "mflops"},
                             {TR(r, "eligible"), CELL_FLAG, "eligible", NULL}, {TR(r, "operator"), CELL_ID, "operator", NULL},
                             {TR(r, "recommended"), CELL_FLAG, "recommended", NULL}, {TR(r, "name"), CELL_TEXT, "name", NULL}}},
        [MARKET_MODELS] = {TR(r, "There are no such models."),
                           TR(r, "Royalties are NUSA for one run.  Anybody can publish any name, so check the publisher."),
                           {{"ID", CELL_ID, "id", NULL}, {TR(r, "publisher"), CELL_ID, "publisher", NULL}, {TR(r, "royalty"), CELL_TOKENS, "royalty", NULL},
                            {TR(r, "runs"), CELL_COUNT, "inferences", NULL}, {TR(r, "stored"), CELL_FLAG, "stored", NULL}, {TR(r, "name"), CELL_TEXT, "name", NULL}}}};
    return layouts[list];
}

/* `entry` NULL: the heading. */
static const char *cell_text(const struct report *r, const struct column *c, const json_t *entry, char out[CELL_LEN])
{
    const json_t *outer = json_object_get(entry, c->key), *value = c->inner ? json_object_get(outer, c->inner) : outer;
    uint64_t number = (uint64_t)json_integer_value(value);
    if (!entry) return c->heading;
    if (!value || json_is_null(value)) return "-";
    switch (c->type) {
    case CELL_ID: (void)snprintf(out, CELL_LEN, "%.*s", ID_DIGITS, json_string_value(value)); return out;
    case CELL_STATE:
        if (json_is_true(json_object_get(entry, "breached")) && strcmp(json_string_value(value), "running") == 0) return "in breach";
        __attribute__((fallthrough));
    case CELL_TEXT: return report_name((const uint8_t *)json_string_value(value), json_string_length(value), out);
    case CELL_CLASS:
        if (json_is_true(json_object_get(entry, "images"))) return "images";
        __attribute__((fallthrough));
    case CELL_FLAG: return json_is_true(value) ? TR(r, "yes") : TR(r, "no");
    case CELL_DATE: return report_date(r->words, number, out);
    case CELL_TOKENS: return cli_tokens_text(strtoull(json_string_value(value), NULL, 10), out);
    case CELL_PERCENT: return percent_text(number, out);
    case CELL_COUNT: break;
    }
    (void)snprintf(out, CELL_LEN, "%llu", (unsigned long long)number);
    return out;
}

static void print_table(const struct report *r, const struct layout *l, const json_t *entries)
{
    int widths[COLUMNS_MAX] = {0};
    char cell[CELL_LEN];
    for (size_t line = 0; line <= json_array_size(entries); line++)
        for (size_t i = 0; l->columns[i].key; i++) {
            int len = (int)strlen(cell_text(r, &l->columns[i], line ? json_array_get(entries, line - 1) : NULL, cell));
            if (len > widths[i]) widths[i] = len;
        }
    for (size_t line = 0; line <= json_array_size(entries); line++)
        for (size_t i = 0; l->columns[i].key; i++) {
            const struct column *c = &l->columns[i];
            int width = c->type >= CELL_COUNT ? widths[i] : c[1].key ? -widths[i] : 0;
            (void)fprintf(r->out, "%*s%s", width, cell_text(r, c, line ? json_array_get(entries, line - 1) : NULL, cell), c[1].key ? "  " : "\n");
        }
    report_line(r, "\n%s", l->remark);
}

static int print_list(const struct report *r, const struct market_query *query, struct dsdn_error *error)
{
    const struct layout layout = layout_of(r, query->list);
    struct dsdn_json_document document;
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_JSON_TEXT_MAX, 0);
    dsdn_text_open(&t, '{');
    int rc = market_put_list(&t, query, error);
    dsdn_text_close(&t, '}');
    if (!rc) rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_json_load(&document, t.bytes, t.len, error);
    dsdn_text_free(&t);
    if (rc) return rc;
    const json_t *entries = json_object_get(document.root, "list");
    if (json_array_size(entries))
        print_table(r, &layout, entries);
    else
        report_line(r, "%s", layout.empty);
    dsdn_json_unload(&document);
    return DSDN_OK;
}

int report_market_list(const struct report *r, enum market_list list, const uint8_t *id, struct dsdn_error *error)
{
    const struct market_query query = {r->state, r->now_ms, list, .id = id};
    int rc = market_put_list(r->json, &query, error);
    if (rc || !r->out || (rc = print_list(r, &query, error))) return rc;
    if (list == MARKET_WORKERS && id && dsdn_worker_find(r->state, id) != DSDN_NO_ROW) report_attestation(r, id);
    return DSDN_OK;
}

#define N(figure) ((unsigned long long)f.figure)

int report_market_figures(const struct report *r, struct dsdn_error *error)
{
    const struct usd_rate rate = usd_rate_of(r->state, r->now_ms);
    char text[AMOUNT_TEXT_LEN];
    struct market_figures f;
    int rc = market_count(r->state, r->now_ms, &f, error);
    if (rc) return rc;
    market_put_figures(r->json, &f);
    report_field(r, TR(r, "workers"), TR(r, "%llu; with a valid benchmark: %llu; in data centers: %llu"), N(workers), N(attested_workers), N(datacenter_workers));
    report_field(r, TR(r, "offers"), TR(r, "%llu; slots: %llu"), N(offers), N(offered_slots));
    report_field(r, TR(r, "orders"), TR(r, "%llu; slots: %llu"), N(orders), N(ordered_slots));
    report_field(r, TR(r, "models"), TR(r, "%llu; paid runs: %llu; royalties: %s"), N(models), N(inferences), amount_text(rate, f.royalties, text));
    report_line(r, "%s", "");
    report_line(r, TR(r, "Running, or ended within %s:"), report_duration(r->words, f.period_ms, text));
    report_field(r, TR(r, "contracts"), TR(r, "%llu running, %llu fulfilled, %llu breached"), N(contracts_running), N(contracts_fulfilled), N(contracts_breached));
    report_field(r, TR(r, "auctions"), TR(r, "%llu: %llu open, %llu awarded, %llu completed"), N(auctions), N(auctions_open), N(auctions_awarded), N(auctions_completed));
    if (f.auctions_awarded) {
        report_field(r, TR(r, "award"), TR(r, "after %s (median)"), report_duration(r->words, f.award_ms, text));
        report_field(r, TR(r, "disputed"), TR(r, "%s of the awarded auctions"), percent_text(market_dispute_bps(&f), text));
    }
    report_field(r, TR(r, "customers"), TR(r, "%llu; more than once: %llu"), N(customers), N(repeat_customers));
    report_amount(r, TR(r, "volume"), rate, f.volume);
    report_rate(r, rate);
    return DSDN_OK;
}
