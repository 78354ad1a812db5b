/* queries.h: auctions, reputation, models and disputes by vote, as pure functions of the state.  Amounts are base units, time_ms is
 * batch time, and a reading is one of the fair clock.  Rules: docs/rules/market.md. */
#ifndef DSDN_ROLES_MARKET_QUERIES_H
#define DSDN_ROLES_MARKET_QUERIES_H

#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

/* ---- reputation and payment ---- */

/* dsdn_reputation returns 0 to 10,000.  A node without a record has 5,000. */
uint32_t dsdn_reputation(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);
uint32_t dsdn_reputation_from(uint64_t good, uint64_t bad);

struct dsdn_market_split {
    uint64_t node, validators, burnt;
};
struct dsdn_market_split dsdn_market_split(uint64_t reward);

/* ---- auctions ---- */

enum dsdn_auction_stage { DSDN_AUCTION_OPEN, DSDN_AUCTION_AWARDED };

/* dsdn_auction_of returns NULL unless the workload is auctioned and has neither failed nor a final result. */
static inline const struct dsdn_row_auction *dsdn_auction_of(const struct dsdn_state *s, const uint8_t workload[32])
{
    uint32_t row = dsdn_auction_find(s, workload);
    return row == DSDN_NO_ROW ? NULL : dsdn_auction_at(s, row);
}

/* dsdn_auctions_open begins a walk (dsdn_walk_next) through the rows `auction` that take bids. */
void dsdn_auctions_open(struct dsdn_walk *w, const struct dsdn_state *s);

uint64_t dsdn_bid_score(uint64_t price, uint32_t reputation);
uint64_t dsdn_bid_bond(uint64_t escrow, uint32_t reputation);

/* dsdn_bid_ceiling returns the highest price with which a node of this reputation would have the best bid. */
uint64_t dsdn_bid_ceiling(const struct dsdn_state *s, const struct dsdn_row_auction *auction, uint32_t reputation);

/* dsdn_bid_refusal returns the outcome that this bid of a node would have. */
dsdn_outcome dsdn_bid_refusal(const struct dsdn_state *s, const uint8_t node[32], const struct dsdn_ev_bid_placed *e, uint64_t time_ms,
                              uint64_t reading);

/* ---- models ---- */

/* dsdn_model_key: the key of the model that `publisher` calls `id`. */
void dsdn_model_key(const uint8_t publisher[32], const uint8_t id[32], uint8_t key[32]);

/* dsdn_model_refusal returns the outcome that this event would have, apart from its row fee. */
dsdn_outcome dsdn_model_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_model_published *e);

/* dsdn_model_royalty returns 0 if `model` is NULL, zero or unknown. */
uint64_t dsdn_model_royalty(const struct dsdn_state *s, const uint8_t model[32]);

/* ---- disputes ---- */

static inline bool dsdn_task_disputed(const struct dsdn_state *s, const uint8_t workload[32])
{
    return dsdn_task_dispute_find(s, workload) != DSDN_NO_ROW;
}

/* dsdn_task_challenge_refusal returns the outcome that TaskChallenged by this author would have. */
dsdn_outcome dsdn_task_challenge_refusal(const struct dsdn_state *s, const uint8_t author[32], const uint8_t workload[32], uint64_t time_ms);

/* dsdn_task_vote_fee returns what the validators get of the bond of a challenge at this time, unless the result is voted wrong. */
uint64_t dsdn_task_vote_fee(const struct dsdn_state *s, uint64_t opened_ms);

/* dsdn_task_dispute_precedes: should a validator run the program of `a` before that of `b`? */
bool dsdn_task_dispute_precedes(const struct dsdn_state *s, const struct dsdn_row_task_dispute *a, const struct dsdn_row_task_dispute *b);

/* dsdn_task_vote_refusal returns OK if the validator may vote about the workload, and CONFLICT if it has voted. */
dsdn_outcome dsdn_task_vote_refusal(const struct dsdn_state *s, const uint8_t validator[32], const uint8_t workload[32]);

#endif
