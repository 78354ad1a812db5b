/* queries.h: reading the order book and its contracts (docs/rules/book.md).  A `reading` is of the fair clock.  Pointers to rows
 * are valid until the next event. */
#ifndef DSDN_ROLES_BOOK_QUERIES_H
#define DSDN_ROLES_BOOK_QUERIES_H

#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/clock.h"

enum dsdn_quote_side { DSDN_QUOTE_OFFER = 0, DSDN_QUOTE_ORDER = 1 };
enum dsdn_tier { DSDN_TIER_BRONZE = 0, DSDN_TIER_SILVER = 1, DSDN_TIER_GOLD = 2, DSDN_TIER_CNT = 3 };
enum dsdn_contract_state { DSDN_CONTRACT_RUNNING = 0, DSDN_CONTRACT_FULFILLED = 1, DSDN_CONTRACT_BREACHED = 2 };

#define DSDN_BOOK_ROWS        16u          /* that one event fills or removes */
#define DSDN_BOOK_HOURS_MAX   720u         /* of a contract */
#define DSDN_BOOK_PRICE_MAX   (1ull << 48) /* base units for a slot and an hour */
#define DSDN_BOOK_MEMORY_MB   256u         /* that a seller must declare for each workload */
#define DSDN_CONTRACT_WINDOWS 4u           /* of an hour */

/* ---- who may trade ---- */

/* dsdn_market_admits: market_listed is 0, or this account is listed.  For a node, pass its operator. */
static inline bool dsdn_market_admits(const struct dsdn_state *s, const uint8_t account[32])
{
    return !DSDN_SETTING(s, market_listed) || dsdn_operator_allowed(s, account);
}

/* ---- the book ---- */

/* dsdn_quote_key: the key of the offer or order that `author` calls `id`. */
void dsdn_quote_key(const uint8_t author[32], const uint8_t id[32], uint8_t key[32]);

/* dsdn_book_term: the shortest of 1, 24, 168 and 720 that is at least `hours`. */
uint16_t dsdn_book_term(uint16_t hours);

/* dsdn_book_least_price: the lowest price of a slot for an hour, in base units. */
uint64_t dsdn_book_least_price(const struct dsdn_state *s);

/* Why the log would refuse this event from this author now, or OK.  The fee for the rows of an order is not counted. */
dsdn_outcome dsdn_offer_refusal(const struct dsdn_state *s, const uint8_t node[32], const struct dsdn_ev_offer_posted *e, uint64_t time_ms);
dsdn_outcome dsdn_order_refusal(const struct dsdn_state *s, const uint8_t buyer[32], const struct dsdn_ev_order_posted *e, uint64_t time_ms);

/* These begin a walk (dsdn_walk_next) through rows `quote`: those of one side, class and tier whose term is that of `hours`, best first;
 * or the offers and then the orders of one author, oldest first. */
void dsdn_quotes_of_side(struct dsdn_walk *w, const struct dsdn_state *s, enum dsdn_quote_side side, uint8_t programs, enum dsdn_tier tier,
                         uint16_t hours);
void dsdn_quotes_of_owner(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t owner[32]);

/* ---- slots ---- */

/* dsdn_seller_of returns NULL for a node that has nothing offered or sold. */
static inline const struct dsdn_row_seller *dsdn_seller_of(const struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = s->tables[dsdn_TABLE_seller].live_cnt ? dsdn_seller_find(s, node) : DSDN_NO_ROW;
    return row == DSDN_NO_ROW ? NULL : dsdn_seller_at(s, row);
}

/* The slots of a worker that are not sold, and its assigned workloads outside running contracts.  `slots` can be 0. */
struct dsdn_open_slots {
    uint32_t slots, busy;
};
static inline struct dsdn_open_slots dsdn_book_open_slots(const struct dsdn_state *s, const struct dsdn_row_worker *worker)
{
    const struct dsdn_row_seller *seller = dsdn_seller_of(s, worker->node);
    uint32_t sold = seller ? seller->sold : 0, busy = seller ? seller->busy : 0;
    return (struct dsdn_open_slots){worker->slots > sold ? worker->slots - sold : 0, worker->busy > busy ? worker->busy - busy : 0};
}

/* dsdn_book_covered: this declaration keeps up with what the node has offered and sold.  Otherwise it is SLOTS_COMMITTED. */
static inline bool dsdn_book_covered(const struct dsdn_state *s, const struct dsdn_ev_worker_declared *e)
{
    const struct dsdn_row_seller *seller = dsdn_seller_of(s, e->node_id);
    return !seller || (e->slots >= seller->offered + seller->sold && (e->images || (!seller->images && (e->programs || !seller->programs))) && e->cpu &&
                       e->memory_mb >= DSDN_BOOK_MEMORY_MB);
}

/* ---- contracts ---- */

/* These begin a walk through rows `contract`, the running ones first. */
void dsdn_contracts_of_node(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32]);
void dsdn_contracts_of_buyer(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t buyer[32]);

/* dsdn_contract_ends: the reading at which it ends. */
uint64_t dsdn_contract_ends(const struct dsdn_row_contract *k);

/* dsdn_tier_name: "bronze", "silver" or "gold". */
const char *dsdn_tier_name(uint8_t tier);

/* How a contract stands at a reading. */
struct dsdn_contract_standing {
    uint32_t windows, failed; /* that are over, and those of them that failed */
    bool breached;            /* more failed than its tier allows, which cannot be undone */
    uint64_t earned;          /* base units for the others, less the holdback unless the contract was fulfilled */
    uint64_t due;             /* what ContractCollected would put into a receipt; 0: it would have no effect */
};
struct dsdn_contract_standing dsdn_contract_standing(const struct dsdn_row_contract *k, uint64_t reading);

/* dsdn_book_heartbeat_due: when a quarter is over of the earliest current or next window, of any running contract of this node, that
 * has no heartbeat yet.  2^64 - 1: there is none. */
uint64_t dsdn_book_heartbeat_due(const struct dsdn_state *s, const uint8_t node[32], uint64_t reading);

/* dsdn_book_awaits_heartbeat: the current window of one of its contracts has none. */
bool dsdn_book_awaits_heartbeat(const struct dsdn_state *s, const uint8_t node[32], uint64_t reading);

/* ---- renewals ---- */

#define DSDN_RENEWAL_PLACES    8u /* of one order */
#define DSDN_RENEWAL_OPERATORS 7u /* that one can name */

static inline bool dsdn_renewal_names_operators(const struct dsdn_row_renewal *r)
{
    return r->recommended || r->operators_len;
}

static inline bool dsdn_renewal_takes_any_node(const struct dsdn_row_renewal *r)
{
    return !r->nodes_cnt && !dsdn_renewal_names_operators(r);
}

/* dsdn_renewal_row returns the row `renewal` at a place of an order, or DSDN_NO_ROW.  Unlike its contract, it keeps its key. */
uint32_t dsdn_renewal_row(const struct dsdn_state *s, const uint8_t order_key[32], uint8_t place);

/* dsdn_contract_renewal returns the row `renewal` whose current contract this is, or DSDN_NO_ROW. */
uint32_t dsdn_contract_renewal(const struct dsdn_state *s, const struct dsdn_row_contract *k);

/* dsdn_renewal_budget: the base units that its limit and its buyer's account allow it to spend at a batch time. */
uint64_t dsdn_renewal_budget(const struct dsdn_state *s, const struct dsdn_row_renewal *r, uint64_t time_ms);

/* ---- workloads in a contract ---- */

/* dsdn_contract_refusal: why this workload cannot be submitted to this contract, or OK. */
dsdn_outcome dsdn_contract_refusal(const struct dsdn_state *s, const uint8_t contract[32], const uint8_t submitter[32],
                                   const struct dsdn_ev_workload_submitted *e, uint64_t reading);

/* dsdn_contract_running returns NULL if there is no such contract, or it has ended. */
const struct dsdn_row_contract *dsdn_contract_running(const struct dsdn_state *s, const uint8_t contract[32]);

/* dsdn_contract_lapsed: the workload belongs to a contract that has ended. */
bool dsdn_contract_lapsed(const struct dsdn_state *s, const struct dsdn_row_workload *w);

/* dsdn_contract_plan: the row `worker` that is to run a workload of this contract, or DSDN_NO_ROW: no slot is free, or the node
 * takes no work now. */
uint32_t dsdn_contract_plan(const struct dsdn_state *s, const uint8_t contract[32], const struct dsdn_row_workload *w, uint64_t time_ms);

#endif
