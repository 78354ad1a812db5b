/* market.h: the compute market as JSON, for `dsdn market`, the explorer's routes and the Computing tab (docs/reference/dashboard.md).
 * The tables that the commands print are made from the same JSON. */
#ifndef DSDN_VIEWS_MARKET_MARKET_H
#define DSDN_VIEWS_MARKET_MARKET_H

#include "roles/tables.h"
#include "views/reports/report.h"

bool market_exists(const struct dsdn_state *s);

/* market_find takes a key of the table, or its first 8 or more digits.  `noun` is for messages.  NOT_FOUND, USAGE. */
int market_find(const struct dsdn_state *s, uint32_t table, const char *noun, const char *text, uint32_t *row, struct dsdn_error *error);

/* ---- lists.c ---- */

/* market_pci_text writes PCI IDs as lspci does, such as 10de:2204, and returns `out`. */
enum { MARKET_PCI_LEN = 10 };
const char *market_pci_text(uint32_t pci, char out[MARKET_PCI_LEN]);

enum market_list { MARKET_BOOK, MARKET_AUCTIONS, MARKET_CONTRACTS, MARKET_WORKERS, MARKET_MODELS, MARKET_LISTS };

/* market_list_named returns MARKET_LISTS for any other name than "book", "auctions", "contracts", "workers" and "models". */
enum market_list market_list_named(const char *name);

struct market_query {
    const struct dsdn_state *state;
    uint64_t now_ms;
    enum market_list list;
    const uint8_t *id; /* only entries with this key, party or, for contracts, order; NULL: all */
    uint64_t cursor;   /* 0, or the member "next" of the previous page */
    uint32_t page;     /* entries of a page, whose work is then bounded too; 0: no pages */
};

/* market_put_list writes the member "list", and with pages also "next".  USAGE, NO_MEMORY. */
int market_put_list(struct dsdn_text *t, const struct market_query *query, struct dsdn_error *error);

/* ---- figures.c ---- */

/* Workloads and contracts count while the state has their rows, which is for period_ms after their end.  Amounts are base units. */
struct market_figures {
    uint64_t period_ms;
    uint64_t offers, offered_slots, orders, ordered_slots;
    uint64_t contracts_running, contracts_fulfilled, contracts_breached;
    uint64_t auctions, auctions_open, auctions_awarded, auctions_completed, auctions_disputed;
    uint64_t award_ms; /* the median, from the submission to the latest award */
    uint64_t volume;   /* winning bids of completed auctions, and what contracts have earned */
    uint64_t customers, repeat_customers;
    uint64_t models, inferences, royalties; /* since the genesis */
    uint64_t recent_inferences;
    uint64_t workers, attested_workers, datacenter_workers;
};

/* market_count reads every workload and contract.  NO_MEMORY. */
int market_count(const struct dsdn_state *s, uint64_t now_ms, struct market_figures *f, struct dsdn_error *error);

/* market_put_figures writes the member "figures". */
void market_put_figures(struct dsdn_text *t, const struct market_figures *f);

static inline uint64_t market_dispute_bps(const struct market_figures *f)
{
    return f->auctions_awarded ? 10000 * f->auctions_disputed / f->auctions_awarded : 0;
}

/* ---- report_market.c: these print, and write the same members to r->json ---- */

int report_market_list(const struct report *r, enum market_list list, const uint8_t *id, struct dsdn_error *error);
int report_market_figures(const struct report *r, struct dsdn_error *error);

/* ---- report_attestation.c ---- */

/* report_attestation prints a worker's device, benchmark and score beside the network's minimum. */
void report_attestation(const struct report *r, const uint8_t node[32]);

#endif
