/* book.h: what the files of the order book share. */
#ifndef DSDN_ROLES_BOOK_BOOK_H
#define DSDN_ROLES_BOOK_BOOK_H

#include "roles/amount.h"
#include "roles/book/queries.h"
#include "roles/reducers.h"

static inline uint64_t dsdn_book_least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- match.c ---- */

/* The rows that a new offer or order meets, best first.  Each is filled or removed, so none can stand in the way twice. */
struct dsdn_matches {
    struct {
        uint32_t row;
        uint8_t slots; /* 0: the row can no longer trade, and is removed */
    } list[DSDN_BOOK_ROWS];
    uint32_t cnt;
    bool more; /* slots are left, and another row would match */
};

/* dsdn_quote_sort sets the columns shelf and rank from the others. */
void dsdn_quote_sort(struct dsdn_row_quote *q);

/* dsdn_book_match finds the rows for a quote that is not in the book.  `node` is zero, or the only node whose offers count. */
void dsdn_book_match(const struct dsdn_state *s, const struct dsdn_row_quote *q, const uint8_t node[32], uint64_t time_ms,
                     struct dsdn_matches *out);

/* dsdn_seller_refusal: why this node cannot sell now, or OK. */
dsdn_outcome dsdn_seller_refusal(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* dsdn_renewal_accepts: the node can trade with the buyer, and meets its terms. */
bool dsdn_renewal_accepts(const struct dsdn_state *s, const struct dsdn_row_renewal *r, const uint8_t node[32], uint64_t time_ms);

/* dsdn_contract_renewalfer returns the best offer for a vacant renewal, or DSDN_NO_ROW.  It looks at no more than 256. */
uint32_t dsdn_contract_renewalfer(const struct dsdn_state *s, const struct dsdn_row_renewal *r, uint64_t time_ms);

/* ---- quote.c ---- */

void dsdn_quote_remove(struct dsdn_context *c, uint32_t row);

/* ---- renewal.c ---- */

/* dsdn_renewal_continue follows the end of a contract whose slots are not yet released.  Needs room for 1 contract and 2 deadlines. */
void dsdn_renewal_continue(struct dsdn_context *c, const struct dsdn_row_contract *k);

/* dsdn_renewal_end erases a renewal.  Its contract goes on. */
void dsdn_renewal_end(struct dsdn_context *c, uint32_t row);

/* ---- contract.c ---- */

/* dsdn_seller_add adds to the counts of a node that has a row `seller`, and erases the row when nothing is offered or sold. */
void dsdn_seller_add(struct dsdn_state *s, const uint8_t node[32], uint8_t programs, int offered, int sold);

/* dsdn_contract_begin moves slots of an offer and an order into a new contract, with its price from the order's escrow.  Needs room
 * for 1 contract and 1 deadline. */
void dsdn_contract_begin(struct dsdn_context *c, struct dsdn_row_quote *offer, struct dsdn_row_quote *order, uint8_t slots, uint64_t price);

/* dsdn_contract_open inserts a contract on an order's terms and schedules its end.  The caller pays for it and counts its slots. */
struct dsdn_row_contract *dsdn_contract_open(struct dsdn_context *c, const uint8_t key[32], const uint8_t node[32],
                                             const struct dsdn_row_quote *order, uint8_t slots, uint64_t price);

/* dsdn_contract_shorten makes the current hour the last one, and returns false if it is already.  Needs room for 1 deadline. */
bool dsdn_contract_shorten(struct dsdn_context *c, uint32_t row);

/* ---- service.c ---- */

/* dsdn_tier_allowed: how many windows of a contract of this length may fail. */
uint16_t dsdn_tier_allowed(uint8_t tier, uint16_t hours);

/* dsdn_contract_elapsed: the number of its windows that are over at a reading. */
uint32_t dsdn_contract_elapsed(const struct dsdn_row_contract *k, uint64_t reading);

/* dsdn_contract_excuse counts the window that has just ended as served, if it is the only one without a heartbeat and the log had an
 * outage since the node was last heard. */
void dsdn_contract_excuse(struct dsdn_context *c, uint32_t row);

#endif
