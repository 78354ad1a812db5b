/* service.c: service levels: which windows of a contract were served, and what that earns (docs/rules/book.md, "Service levels").
 *
 * A window has no timer.  A contract counts its good windows as they happen, and all others have failed. */
#include "roles/book/book.h"
#include "roles/book/effects.h"
#include "roles/registry/queries.h"

enum { CONTRACTS_MAX = 16 }; /* that run at one node: each has a slot */

static const struct tier {
    const char *name;
    uint16_t promised_bps, holdback_bps;
} tiers[DSDN_TIER_CNT] = {
    [DSDN_TIER_BRONZE] = {"bronze", 9900, 500},
    [DSDN_TIER_SILVER] = {"silver", 9950, 1000},
    [DSDN_TIER_GOLD] = {"gold", 9990, 2500},
};

static const struct tier *tier_of(uint8_t tier)
{
    return &tiers[tier % DSDN_TIER_CNT];
}

const char *dsdn_tier_name(uint8_t tier)
{
    return tier_of(tier)->name;
}

uint16_t dsdn_tier_allowed(uint8_t tier, uint16_t hours)
{
    return (uint16_t)dsdn_bps_of(DSDN_CONTRACT_WINDOWS * hours, 10000u - tier_of(tier)->promised_bps);
}

uint32_t dsdn_contract_elapsed(const struct dsdn_row_contract *k, uint64_t reading)
{
    uint64_t all = DSDN_CONTRACT_WINDOWS * k->hours;
    if (k->state != DSDN_CONTRACT_RUNNING || !k->window_ms) return (uint32_t)all;
    return (uint32_t)dsdn_book_least(dsdn_capped_sub(reading, k->begun_ms) / k->window_ms, all);
}

/* The number of the window at a reading, counted from 1; 0 once the last one is over. */
static uint16_t current_window(const struct dsdn_row_contract *k, uint64_t reading)
{
    uint32_t elapsed = dsdn_contract_elapsed(k, reading);
    return elapsed < DSDN_CONTRACT_WINDOWS * k->hours ? (uint16_t)(elapsed + 1) : 0;
}

struct dsdn_contract_standing dsdn_contract_standing(const struct dsdn_row_contract *k, uint64_t reading)
{
    struct dsdn_contract_standing out = {.windows = dsdn_contract_elapsed(k, reading)};
    bool counts_current = k->heard > out.windows && k->missed != k->heard;
    uint32_t good = (uint32_t)dsdn_book_least(dsdn_capped_sub(k->served, counts_current), out.windows);
    out.failed = out.windows - good;
    out.breached = out.failed > k->allowed;
    out.earned = dsdn_mul_div(k->price, (uint64_t)k->slots * good, DSDN_CONTRACT_WINDOWS);
    if (k->state != DSDN_CONTRACT_FULFILLED) out.earned -= dsdn_bps_of(out.earned, tier_of(k->tier)->holdback_bps);
    if (k->state != DSDN_CONTRACT_RUNNING || out.windows / DSDN_CONTRACT_WINDOWS > k->billed)
        out.due = dsdn_book_least(dsdn_capped_sub(out.earned, k->collected), k->escrow);
    return out;
}

/* Writes the running contracts (rows) of a node and returns their number.  A node that takes no work serves none. */
static uint32_t served_contracts(const struct dsdn_state *s, const uint8_t node[32], uint32_t rows[CONTRACTS_MAX])
{
    const struct dsdn_row_seller *seller = dsdn_seller_of(s, node);
    uint32_t worker = seller && seller->sold ? dsdn_worker_find(s, node) : DSDN_NO_ROW, cnt = 0;
    if (worker == DSDN_NO_ROW || !dsdn_worker_at(s, worker)->on_ring) return 0;
    struct dsdn_walk walk;
    dsdn_contracts_of_node(&walk, s, node);
    for (uint32_t row; cnt < CONTRACTS_MAX && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        if (dsdn_contract_at(s, row)->state != DSDN_CONTRACT_RUNNING) break;
        rows[cnt++] = row;
    }
    return cnt;
}

bool dsdn_book_awaits_heartbeat(const struct dsdn_state *s, const uint8_t node[32], uint64_t reading)
{
    uint32_t rows[CONTRACTS_MAX], cnt = served_contracts(s, node, rows);
    for (uint32_t i = 0; i < cnt; i++)
        if (current_window(dsdn_contract_at(s, rows[i]), reading) > dsdn_contract_at(s, rows[i])->heard) return true;
    return false;
}

uint64_t dsdn_book_heartbeat_due(const struct dsdn_state *s, const uint8_t node[32], uint64_t reading)
{
    uint32_t rows[CONTRACTS_MAX], cnt = served_contracts(s, node, rows);
    uint64_t due = UINT64_MAX;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_row_contract *k = dsdn_contract_at(s, rows[i]);
        uint32_t elapsed = dsdn_contract_elapsed(k, reading), before = k->heard > elapsed ? k->heard : elapsed;
        if (before < DSDN_CONTRACT_WINDOWS * k->hours) due = dsdn_book_least(due, k->begun_ms + before * k->window_ms + k->window_ms / 4);
    }
    return due;
}

/* A node stays on the ring when its certificate or binding expires, but no workload is assigned to it. */
static bool has_papers(const struct dsdn_context *c, const uint8_t node[32])
{
    uint32_t row = dsdn_node_find(c->state, node);
    const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(c->state, row);
    return n && !dsdn_gate_papers(n->tls_not_after, n->binding_expiry, c->time_ms);
}

/* An outage of the DA layer can take two steps of the fair clock, and so a whole window. */
void dsdn_contract_excuse(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_contract *known = dsdn_contract_at(s, row);
    uint32_t over = dsdn_contract_elapsed(known, dsdn_clock(c)), node = dsdn_node_find(s, known->node);
    if (known->heard + 1u != over || known->missed >= over) return;
    if (node == DSDN_NO_ROW || dsdn_node_at(s, node)->heard_outage_ms == dsdn_head(s)->outage_ms) return;
    struct dsdn_row_contract *k = dsdn_contract_edit(s, row);
    k->heard++;
    k->served++;
}

void dsdn_book_heartbeat(struct dsdn_context *c, const uint8_t node[32])
{
    uint32_t rows[CONTRACTS_MAX], cnt = served_contracts(c->state, node, rows);
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_contract_excuse(c, rows[i]);
        uint16_t window = current_window(dsdn_contract_at(c->state, rows[i]), dsdn_clock(c));
        if (window <= dsdn_contract_at(c->state, rows[i])->heard) continue;
        struct dsdn_row_contract *k = dsdn_contract_edit(c->state, rows[i]);
        k->heard = window;
        if (!has_papers(c, node)) k->missed = window;
        if (k->missed != window) k->served++;
    }
}

void dsdn_contract_missed(struct dsdn_context *c, const uint8_t contract[32])
{
    const struct dsdn_row_contract *known = dsdn_contract_running(c->state, contract);
    uint16_t window = known ? current_window(known, dsdn_clock(c)) : 0;
    if (!window || window == known->missed) return;
    struct dsdn_row_contract *k = dsdn_contract_edit(c->state, dsdn_contract_find(c->state, contract));
    k->missed = window;
    if (k->heard == window) k->served--;
}
