/* rules_v5.h: the twin's rules of protocol 5.0.0. */
#ifndef DSDN_TESTS_TWIN_RULES_V5_H
#define DSDN_TESTS_TWIN_RULES_V5_H

#include "tests/twin/rules_v4.h"

static inline bool v5(struct twin *t)
{
    return get(head(t), "version") >= DSDN_PROTOCOL(5, 0, 0);
}

rule bid_placed, model_published, task_challenged, dispute_vote_cast, offer_posted, order_posted, quote_cancelled, contract_collected,
    contract_cancelled, result_held, entry_refuted, attestation_submitted, whitelist_updated, bench_challenge_issued,
    bench_result_submitted, bench_opened, miner_weight_submitted, manifest_declared, pointer_blocked, pointer_unblocked;
effect auction_close, task_vote_end, quote_end, contract_end, contract_gone, keepers_draw, keepers_due, bench_step, miner_lapse, block_end;

/* ---- workloads (work.c, crew.c) ---- */

enum { WORK_QUEUED, WORK_ASSIGNED, WORK_DONE, WORK_FAILED, WORK_CANCELLED };
enum { KIND_WASM = 1, KIND_LINUX, KIND_GPU, KIND_MATRIX, KIND_IMAGE };

static inline uint64_t class_needed(uint64_t kind)
{
    return kind == KIND_IMAGE ? 2 : kind == KIND_LINUX;
}

static inline uint64_t class_named(struct twin *t)
{
    return number(t, "images") ? 2 : number(t, "programs");
}
enum { BY_TARIFF, BY_AUCTION, BY_CONTRACT };

/* The node's declaration, capacity and papers allow it to run the workload. */
bool is_fit(struct twin *t, const struct fact *node, const struct fact *workload);
bool have_same_owner(struct twin *t, const uint8_t *a, const uint8_t *b);
void attempt_begins(struct twin *t, struct fact *workload, const uint8_t *node, uint64_t due_ms);
/* The workload ends without a result. */
void in_vain(struct twin *t, struct fact *workload, uint64_t state);
void escrow_goes_back(struct twin *t, struct fact *workload);

/* ---- the scheduler (score.c) ---- */

bool is_downgraded(struct twin *t, const uint8_t *node);
/* The score plus a constant that keeps it positive. */
wide score_of(struct twin *t, const struct fact *node);
void heavy_work_done(struct twin *t, const struct fact *workload);

/* ---- auctions (market.c) ---- */

uint64_t reputation_of(struct twin *t, const uint8_t *node);
void reputation_begins(struct twin *t, const uint8_t *node);
void reputation_adds(struct twin *t, const uint8_t *node, const char *column, uint64_t by);
void settle_leads(struct twin *t);
void round_begins(struct twin *t, const struct fact *workload);
void auction_delivered(struct twin *t, const struct fact *workload);
bool input_is_gone(struct twin *t, const struct fact *workload);
void submitter_fined(struct twin *t, struct fact *workload);
void winner_defaults(struct twin *t, struct fact *workload);
void auction_voided(struct twin *t, struct fact *workload);
/* It does nothing if the workload has no row `auction`. */
void auction_ends(struct twin *t, const struct fact *workload);
uint64_t royalty_of(struct twin *t, const struct fact *workload);
void surplus_returns(struct twin *t, struct fact *workload);
void royalty_paid(struct twin *t, const struct fact *receipt);
static inline bool is_put_to_vote(const struct fact *workload)
{
    return get(workload, "pricing") == BY_AUCTION && (get(workload, "kind") == KIND_LINUX || get(workload, "kind") == KIND_GPU);
}

/* ---- the book (book.c) ---- */

bool is_admitted(struct twin *t, const uint8_t *account);
/* The rows `seller`, which follow from offers and contracts. */
void settle_sellers(struct twin *t);
/* The slots that a worker has not sold, and its workloads outside running contracts. */
uint64_t open_slots(struct twin *t, const struct fact *worker);
uint64_t open_busy(struct twin *t, const struct fact *worker);
/* This WorkerDeclared covers what its node has offered and sold. */
bool declaration_covers(struct twin *t);
/* A contract of the node whose current window needs a heartbeat; NULL if there is none. */
struct fact *unheard_contract(struct twin *t, const uint8_t *node);
void contracts_heard(struct twin *t, const uint8_t *node);
/* The checks of a WorkloadSubmitted for a contract. */
verdict contract_covers(struct twin *t);
/* NULL if the workload has no contract, or that has ended. */
const struct fact *running_contract(struct twin *t, const struct fact *workload);
/* The node of the workload's contract; NULL if it has none, or the node cannot take it now. */
const struct fact *contract_plans(struct twin *t, const struct fact *workload);
void contract_unserved(struct twin *t, const struct fact *workload);
void contract_missed(struct twin *t, const struct fact *workload);

/* ---- matrix products (matrix.c) ---- */

/* An opening in an event.  `wanted` marks the blocks, and opened() copies them to their places in `bytes`. */
enum { OPENED_BLOCKS_MOST = 64 };
struct opening {
    uint64_t len;
    uint32_t cnt;
    uint64_t wanted[OPENED_BLOCKS_MOST]; /* the numbers of `blocks` */
    uint8_t blocks[OPENED_BLOCKS_MOST][1024];
};
void opening_wants(struct opening *o, uint64_t at, uint64_t len);
/* It consumes the opening from *proof, and returns whether that belongs to the root. */
bool opened(struct opening *o, struct dsdn_view *proof, const uint8_t root[32]);
/* A byte that was wanted, and the rest of its block. */
uint8_t *opened_at(struct opening *o, uint64_t at);

/* The checks of a WorkloadSubmitted of kind 4. */
verdict factors_fit(struct twin *t);
void matrix_submitted(struct twin *t, const struct fact *workload);
void matrix_committed(struct twin *t, const struct fact *workload, struct fact *execution);
void matrix_forgotten(struct twin *t, const uint8_t *workload);
bool factor_is_gone(struct twin *t, const struct fact *workload);
bool awaits_keepers(struct twin *t, const uint8_t *workload);

/* ---- attestation (attestation.c) ---- */

bool is_attested_for(struct twin *t, const uint8_t *node, const struct fact *workload);
void spot_check(struct twin *t, const uint8_t *node);
void miners_earn(struct twin *t, uint64_t units);
/* Stops the miners that have left the ring. */
void settle_miners(struct twin *t);

#endif
