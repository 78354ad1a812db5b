/* wild_v5.h: wild logs of networks that start at protocol 5.0.0 or upgrade to it.
 *
 * A short script prepares workers and two factors.  Then every batch takes each workload, contract and benchmark a step further. */
#ifndef DSDN_TESTS_TWIN_WILD_V5_H
#define DSDN_TESTS_TWIN_WILD_V5_H

#include "tests/twin/wild_v4.h"

/* ---- the course of a log (wild_v5.c) ---- */

bool at_5(struct wild *w);
/* In these logs every product is wrong, and keepers and refuters seldom look, so that one node has several open results. */
bool is_careless(const struct wild *w);
void wild_plan_v5(struct wild *w);
/* wild_genesis_v5 adapts and extends the parameters of a genesis, and returns their new number. */
uint32_t wild_genesis_v5(struct wild *w, struct wild_setting *settings, uint32_t cnt);
/* wild_trade adds to the batch what buyers, nodes and validators do in the market. */
void wild_trade(struct wild *w);
/* Adds what a scene says about each row of a table, with a chance of `percent`. */
void play_each(struct wild *w, const char *table, scene *play, unsigned percent);

/* ---- events (wild_market.c, wild_book.c, wild_proof.c) ---- */

maker make_task, make_bid_placed, make_model_published, make_task_challenged, make_dispute_vote_cast, make_offer_posted,
    make_order_posted, make_quote_cancelled, make_contract_collected, make_contract_cancelled, make_manifest_declared,
    make_pointer_blocked, make_pointer_unblocked, make_entry_refuted, make_result_held, make_attestation_submitted,
    make_whitelist_updated, make_bench_challenge_issued, make_bench_result_submitted, make_bench_opened, make_miner_weight_submitted;
scene scene_endow, scene_factor;

/* The key of an object of the script: 0, or FACTOR_A and the next for the factors. */
enum { FACTOR_A = 20 };
const uint8_t *script_object(struct wild *w, uint64_t number);
void fill_factors(struct wild *w, struct dsdn_ev_workload_submitted *e);
/* fill_product commits to the product of the factors, or to one with a wrong entry. */
void fill_product(struct wild *w, struct dsdn_ev_execution_committed *e);

#endif
