/* twin.h: the naive twin: a second reading of docs/rules/README.md, docs/rules/README.md and state.md, slow and
 * obvious.
 *
 * It shares with the engine what log/ offers: the descriptors of events, hashes and signatures.  Neither
 * tables, reducers nor placement: it keeps facts by name (facts.h), counts by looking, and computes anew
 * whatever follows from other facts.  The library links nothing but log/, so that this stays true. */
#ifndef DSDN_TESTS_TWIN_TWIN_H
#define DSDN_TESTS_TWIN_TWIN_H

#include "log/batch.h"
#include "tests/twin/facts.h"

/* An outcome, and with PRECONDITION its code: outcome | code << 8. */
typedef uint32_t verdict;
enum {
    OK,
    DUPLICATE,
    STALE,
    EXPIRED,
    CONFLICT,
    BAD_SIGNATURE,
    NOT_AUTHORISED,
    PRECONDITION,
    LIMIT,
    DISABLED,
    NO_EFFECT,
    OUTCOMES
};

/* What many logs must meet beside every outcome, event and deadline: the twin counts it as it passes. */
#define TWIN_SIGHTS(X)                                                                                       \
    X(MOVED, "a network moved to version 2")                                                                 \
    X(SAME_NAME, "two owners gave one name")                                                                 \
    X(BOTH_KEYS, "a chunk of version 2 in an object of version 1")                                           \
    X(SAME_BYTES, "a chunk with the bytes of another place")                                                 \
    X(NEXT_LIFE, "an object declared anew after its deletion")                                               \
    X(OLD_LIFE_HELD, "a place taken while a chunk of an earlier life is still held")                         \
    X(CHUNK_GONE, "a chunk went")                                                                            \
    X(CHUNK_EXPIRED, "a chunk that nobody brought expired")                                                  \
    X(PLACE_MOVED, "the place of a chunk moved")                                                             \
    X(ASKED, "a replica was asked")                                                                          \
    X(ANSWERED, "an asked one showed its block")                                                             \
    X(FOUND_AGAIN, "a suspect one showed its block")                                                         \
    X(PROVEN_BY_HASHES, "a chunk of version 1 was proven anew under version 2")                              \
    X(LOG_SILENT, "the log was silent for long")                                                             \
    X(NODE_SILENT, "a node was silent while the log was not")                                                \
    X(OPERATOR_CHANGED, "a node may pass to an operator with enough stake")                                  \
    X(ZONE_PAID, "a new zone has its price")                                                                 \
    X(PRICE_PAID, "a price was paid")                                                                        \
    X(PRICE_TOO_HIGH, "an account could not pay a price")                                                    \
    X(DIRECT_FREE, "a free direct bundle")                                                                   \
    X(DIRECT_FULL, "the free room of somebody who answers was used up")                                      \
    X(DIRECT_PAID, "a paid direct bundle")                                                                   \
    X(DIRECT_TOO_DEAR, "a direct bundle was too dear when it was charged")                                   \
    X(SIGNED_HASHES, "a double sign, shown by batch hashes")                                                 \
    X(SIGNED_HEADERS, "a double sign, shown by headers")                                                     \
    X(SIGNED_TAKEOVERS, "a double sign, shown by two takeovers")                                             \
    X(RENT_ENDED, "a lease was used up, and is over")                                                        \
    X(RENT_SPARED, "a lease was used up during a silence, and is not over yet")                              \
    X(RENT_SHORT, "a node got its part of a lease that is short")                                            \
    X(RENT_BACK_ANEW, "rent went back to an owner who had no account")                                       \
    X(UNPAID_ANEW, "an object that was not paid for was declared anew")                                      \
    X(LET_GO_BY_PAYER, "an owner let go of a replica that he paid for")                                      \
    X(NOT_COLLECTED, "what a node did not collect was its payer's again")                                    \
    X(BYTES_LOST, "a node lost bytes, and what they had earned")                                             \
    X(LOST_BEFORE_DRAW, "a signed receipt went back because its node lost bytes")                            \
    X(BLOCK_SHOWN, "a claim showed the block that was drawn")                                                \
    X(NOTHING_DRAWN, "a claim for storage had nothing to show")                                              \
    X(SIGNED_BY_LAST, "a committee signed a receipt after it was replaced")                                  \
    X(SIGNED_BY_NEXT, "a committee signed a receipt before its first batch")                                 \
    X(WORKER_FULL, "a workload went to a node without a free slot")                                          \
    X(HEAVY_WORK, "a heavy workload went to a data center")                                                  \
    X(WORKER_SILENT, "a node was silent about a workload, and stood behind others")                          \
    X(THIRD_FAILURE, "three nodes failed to compute a workload")                                             \
    X(CLAIM_OUTLASTS, "a receipt was still claimed when it ended")                                           \
    X(PART_SHARED, "validators got their part of what was paid")                                             \
    X(ACCUSED_WRONGLY, "who challenged a result lost")                                                       \
    X(FRAUD_SLASHED, "who answered for a result lost stake")                                                 \
    X(GAME_MOOT, "another challenger was faster")                                                            \
    X(TURN_SPARED, "a turn began anew because the log was silent")                                           \
    X(STEP_WAS_TRUE, "the one step was as the defender said")                                                \
    X(STEP_WAS_FALSE, "the one step was not as the defender said")                                           \
    X(CLAIM_HELD, "a claim waited for a game")                                                               \
    X(CLAIM_REFUTED, "a receipt went because its result was false")                                          \
    X(STAKE_HELD, "a withdrawal waited for a game")                                                          \
    X(NODES_AGREED, "several nodes had the same result")                                                     \
    X(NODES_DIFFERED, "several nodes had different results, and another one was planned")
/* The same for protocol 3.0.0. */
#define TWIN_SIGHTS_V3(X)                                                                                    \
    X(FROM_1, "a network upgraded from 1.0.0 straight to 3.0.0")                                             \
    X(FROM_2, "a network upgraded from 2.0.0 to 3.0.0")                                                      \
    X(LEASE_MIGRATED, "a lease that stored data was migrated")                                               \
    X(REPLICA_ADOPTED, "the migration made an unpaid replica earn")                                          \
    X(RECEIPT_MIGRATED, "a receipt existed at the upgrade")                                                  \
    X(GAME_MIGRATED, "a game was open at the upgrade")                                                       \
    X(WORKLOAD_REQUEUED, "the migration queued an assigned redundant workload again")                        \
    X(ASSIGNMENT_MIGRATED, "an assignment was open at the upgrade")                                          \
    X(RETIREMENT_MIGRATED, "the migration retired a node in the zone `retiring`")                            \
    X(CHANGE_MIGRATED, "a scheduled change of a guarded parameter survived the upgrade")                     \
    X(CHANGE_ERASED, "the migration erased such a change")                                                   \
    X(CHANGE_REPLACED, "a scheduled change was replaced")                                                    \
    X(CHANGE_CANCELLED, "a scheduled change was cancelled")                                                  \
    X(CHANGED_WITHOUT_PRIMARY, "a parameter changed on a network without a primary")                         \
    X(OUTAGE, "the fair clock fell behind")                                                                  \
    X(SILENT_AFTER_OUTAGE, "a node was slashed for liveness after an outage")                                \
    X(DISMISSED_IN_BATCH, "a bundle of a dismissed sequencer was refused")                                   \
    X(GOVERNED_IN_BACKLOG, "founders acted during a backlog")                                                \
    X(BATCH_TOO_LARGE, "a batch had too many pool bundles or too much gas")                                  \
    X(GAS_PAID, "a gas fee was paid")                                                                        \
    X(GAS_EXEMPT, "a bundle of duties was exempt")                                                           \
    X(ALLOWANCE_EXHAUSTED, "an allowance was exhausted")                                                     \
    X(COMMITTEE_PAID, "the members of a committee were paid")                                                \
    X(SEQUENCER_REWARDED, "the sequencer got its share of a reward")                                         \
    X(TRIMMED, "a surplus replica was trimmed")                                                              \
    X(REBALANCED, "the sequencer released a replica of a crowded chunk")                                     \
    X(NINTH_LOSS, "a replica was lost while its chunk had 8 suspects")                                       \
    X(SWEEP_CONTINUED, "a sweep needed another deadline")                                                    \
    X(ZERO_KEY_SWEPT, "a sweep passed a chunk whose key is zero")                                            \
    X(ABANDON_SLASHED, "a node was slashed for a lost last replica")                                         \
    X(HELD_FOR_REPLICAS, "a withdrawal waited for the replicas of a node")                                   \
    X(CORRUPTION_SLASHED, "corruption was proven in a tree of 256 KiB leaves")                               \
    X(PIECE_REBUILDABLE, "a lost piece could be rebuilt")                                                    \
    X(THIRD_REPORT, "three nodes failed to rebuild a piece")                                                 \
    X(IN_ARREARS, "a lease was in arrears")                                                                  \
    X(ARREARS_PAID, "a lease left arrears")                                                                  \
    X(LEASE_ENDED, "a lease ended after its grace period")                                                   \
    X(LEASE_REOPENED, "a declaration started an ended lease again")                                          \
    X(HOLDING_EXPIRED, "a holding expired and was credited to its node")                                     \
    X(UNFUNDED_GATHERED, "a node gathered only the funded part of its rent")                                 \
    X(INSOLVENT_GATHERED, "a node gathered from an insolvent lease")                                         \
    X(SEVERAL_DRAWS, "a receipt had more than one draw")                                                     \
    X(DRAW_ANSWERED, "a drawn replica was proved")                                                           \
    X(DRAW_VOIDED, "a drawn chunk was deleted before its proof")                                             \
    X(LOSS_DEDUCTED, "lost replicas were deducted from a receipt")                                           \
    X(WEIGHT_RESTORED, "a suspect replica got its weight back")                                              \
    X(FINED, "a fine was deducted from a receipt")                                                           \
    X(POT_UNSIGNED, "a pooled receipt expired unsigned")                                                     \
    X(POT_UNCLAIMED, "a pooled receipt expired unclaimed")                                                   \
    X(POT_PAID, "a pooled receipt was paid")                                                                 \
    X(SEAT_DECLINED, "an awaited node declined")                                                             \
    X(SEAL_MISSED, "an awaited node did not post in time")                                                   \
    X(CREW_AGREED, "a crew agreed on a result")                                                              \
    X(CREW_DIFFERED, "a crew did not agree")                                                                 \
    X(TURN_LATE, "a turn became overdue")                                                                    \
    X(SILENCE_SLASHED, "a defender was slashed for silence")                                                 \
    X(MOVES_PAID, "a challenger who lost paid for the gas of the moves")                                     \
    X(NEXT_DEFENDER, "a game went on against the next seat")                                                 \
    X(HELD_FOR_PLEDGE, "a withdrawal waited for a game that the node may have to defend")                    \
    X(SENIORITY_MIGRATED, "the migration gave a live replica its seniority")                                 \
    X(SUSPECT_PROTECTED, "a protected suspect stayed although its chunk was repaired")                       \
    X(SENIOR_RETURNED, "a protected suspect was proved and displaced another replica")                       \
    X(RETURN_TOO_EARLY, "such a proof was refused because its node was not Active")                          \
    X(RETURN_POSTPONED, "such a proof was refused because another replica was challenged")                   \
    X(ROOM_MADE, "a protected suspect returned to a chunk with 16 holders")                                  \
    X(JUNIOR_TRIMMED, "the most junior replica was trimmed")                                                 \
    X(DOUBLE_TRIMMED, "an operator's second replica was trimmed")                                            \
    X(TRIMMED_TO_SUSPECT, "a protected replica that was replaced became suspect")                            \
    X(WATCHED_AGAIN, "a node that was out of service kept its protection by a heartbeat")                    \
    X(BANNED_HEARD, "a banned node with replicas sent a heartbeat")                                          \
    X(PROTECTION_EXPIRED, "a sweep ended the protection of an absent node")                                  \
    X(SPARE_SWEPT, "a sweep closed a spare suspect")                                                         \
    X(PAID_BUT_RESERVE, "a withdrawal was paid except for the reserve")                                      \
    X(RESERVE_SLASHED, "a node with less than its minimum stake lost its reserve")                           \
    X(PROOF_UNBACKED, "a node without a reserve could not prove a suspect replica")                          \
    X(ONLY_COPY_EXCUSED, "the loss of a chunk with rf 1 was not slashed")                                    \
    X(PROOFS_PAID, "an owner paid the proof fees of a chunk")                                                \
    X(PROOFS_TOO_DEAR, "an owner could not pay them")                                                        \
    X(QUOTA_USED, "a node gave up a replica within its quota")                                               \
    X(QUOTA_EXCEEDED, "a node paid for giving up a replica")                                                 \
    X(QUOTA_REFUSED, "a node could not pay for that")                                                        \
    X(OUTAGE_REPEATED, "a node was swept again before its last outage was forgiven")                         \
    X(OUTAGES_FORGIVEN, "founders readmitted a node and cleared its outages")                                \
    X(RESUMED_TOO_OFTEN, "a second cancellation of a retirement came too soon")                              \
    X(NOTICE_WAIVED, "the first gas price needed no notice")                                                 \
    X(FINE_HALVED, "a draw was missed for a receipt that was signed late")                                   \
    X(DEMOTED_PASSED_OVER, "a crew was drawn without the demoted nodes")                                     \
    X(DEMOTED_DRAWN, "a crew needed a demoted node")                                                         \
    X(DEMOTIONS_FULL, "a workload had no room for another demotion")                                         \
    X(NO_RIVAL, "a node in a better zone came too late on the walk")                                         \
    X(FATAL_ZONE_AVOIDED, "a piece avoided a zone that had n - k others")                                    \
    X(UNPLEDGED, "a replica was not ranked because its node had no reserve")                                 \
    X(LAST_PROOF_REQUESTED, "the loss of a last replica earned a free proof")                                \
    X(SLASH_POSTPONED, "a second slash for a last replica was postponed")                                    \
    X(GATHER_CONTINUED, "a collection needed another event")                                                 \
    X(DRAW_CONTINUED, "a draw needed another deadline")
/* The same for protocol 4.0.0. */
#define TWIN_SIGHTS_V4(X)                                                                                    \
    X(FROM_3, "a network upgraded from 3.0.0 to 4.0.0")                                                      \
    X(SKIPPED_3, "a network upgraded to 4.0.0 from an earlier version")                                      \
    X(WINDOW_VOID, "a window was void")                                                                      \
    X(WINDOW_CARRIED, "a window was opened for reports that had arrived already")                            \
    X(MEDIAN_TIED, "a median was the mean of two figures")                                                   \
    X(FEES_REPORTED, "a reporter got a part of the fees")                                                    \
    X(JAILED, "a validator was jailed")                                                                      \
    X(THIRD_OFFENCE, "a third offence closed a key")                                                         \
    X(DOUBLE_SIGN_CLOSED, "a double signature closed a key")                                                 \
    X(UNJAIL_PAID, "a validator paid to leave jail early")                                                   \
    X(JAIL_PENALTY, "a jailed validator paid for a withdrawal")                                              \
    X(SLASH_BURNT, "a part of a slash or penalty was burnt")                                                 \
    X(JOIN_REFUSED, "pending units went back because their validator was closed or gone")                    \
    X(DELEGATORS_PAID, "delegators got a reward without a commission")                                       \
    X(COMMISSION_TAKEN, "delegators paid a commission")                                                      \
    X(BONDED_SLASHED, "bonded units were slashed")                                                           \
    X(LEAVING_SLASHED, "leaving units were slashed")                                                         \
    X(UNDELEGATIONS_FULL, "a delegator had 16 undelegations")                                                \
    X(EXECUTED_IN_BOOTSTRAP, "a proposal was executed in Bootstrap mode")                                    \
    X(EXECUTED_IN_TRANSITION, "a proposal was executed in Transition mode")                                  \
    X(EXECUTED_IN_FULL, "a proposal was executed in Full mode")                                              \
    X(FULL_REACHED, "the mode was changed to Full")                                                          \
    X(VOTE_LOST, "a proposal was rejected")                                                                  \
    X(QUORUM_MISSED, "a proposal missed the quorum")                                                         \
    X(PROPOSAL_VETOED, "a proposal was vetoed")                                                              \
    X(VETOED_IN_LOCK, "validators vetoed a proposal during its lock")                                        \
    X(PROPOSAL_LAPSED, "a proposal lapsed")                                                                  \
    X(URGENT_PASSED, "an urgent proposal passed at once")                                                    \
    X(LONG_LOCK, "a lock lasted as long as unbonding")                                                       \
    X(ISSUED_BY_TIME, "tokens were issued under model 1")                                                    \
    X(ISSUED_BY_POWER, "tokens were issued under model 2")                                                   \
    X(ISSUED_IN_LATER_YEAR, "model 2 used a lower rate")                                                     \
    X(POOL_EXHAUSTED, "the reward pool limited the issuance")                                                \
    X(FEE_BURNT, "a part of a gas fee was burnt")                                                            \
    X(TREASURY_BURNT, "the treasury was burnt at the end of a day")                                          \
    X(SHADOW_STEP, "the shadow tariff stepped")                                                              \
    X(LIVE_STEP, "the live tariff stepped")                                                                  \
    X(RISE_HELD, "the live storage price could not rise again yet")                                          \
    X(SUBSIDY_PAID, "a subsidy was paid in full")                                                            \
    X(SUBSIDY_CUT, "a subsidy was cut to the budget")                                                        \
    X(SUBSIDY_TAPERED, "a month had a subsidy below 70 %")                                                   \
    X(SUBSIDY_POSTPONED, "a pause postponed a subsidy")
/* The same for protocol 5.0.0. */
#define TWIN_SIGHTS_V5(X)                                                                                    \
    X(FROM_4, "a network upgraded to 5.0.0")                                                                 \
    X(OUTBID, "a bid replaced another")                                                                      \
    X(DELIVERED_LATE, "a winner needed longer than it bid")                                                  \
    X(AUCTION_REOPENED, "an auction had another round")                                                      \
    X(MARKET_PAID, "a receipt was paid with the market's split")                                             \
    X(ROYALTY_PAID, "a model earned a royalty")                                                              \
    X(REPUTATION_AGED, "a reputation was halved")                                                            \
    X(VOTED_WRONG, "validators voted that a result is wrong")                                                \
    X(VOTE_UNATTENDED, "a vote about a result had no quorum")                                                \
    X(LEFT_DUE, "a workload of a contract was left due")                                                     \
    X(SCORE_DECIDED, "the score passed over the first candidate")                                            \
    X(HELD_BY_KEEPERS, "keepers confirmed a matrix result")                                                  \
    X(HELD_BY_SUBMITTER, "the submitter confirmed a matrix result")                                          \
    X(BENCH_PASSED, "a benchmark was passed")                                                                \
    X(BENCH_WRONG, "a benchmark had a wrong entry")                                                          \
    X(BENCH_SLOW, "a benchmark took too long")                                                               \
    X(BENCH_MISSED, "a benchmark was not answered")                                                          \
    X(MINER_PAID, "tokens were minted for a miner")                                                          \
    X(OFFER_MATCHED, "an offer met a waiting order")                                                         \
    X(ORDER_MATCHED, "an order met a waiting offer")                                                         \
    X(QUOTE_REMOVED, "a waiting offer or order could not trade, and was removed")                            \
    X(CONTRACT_FULFILLED, "a contract was fulfilled")                                                        \
    X(CONTRACT_BREACHED, "a contract was breached")                                                          \
    X(MANIFEST_FLAGGED, "a manifest named a target whose block was simulated")                               \
    X(VOTED_RIGHT, "validators voted that a result is right")                                                \
    X(WINNER_EXCUSED, "a winner was excused because an input was gone")                                      \
    X(VOTE_TIED, "a vote about a result was tied")                                                           \
    X(DOWNGRADED, "a node was downgraded")                                                                   \
    X(REFUTED_THRICE, "a refutation banned a node")
/* The same for protocol 6.0.0. */
#define TWIN_SIGHTS_V6(X)                                                                                    \
    X(FROM_5, "a network upgraded from 5.0.0 to 6.0.0")                                                      \
    X(SKIPPED_5, "a network upgraded to 6.0.0 from an earlier version")                                      \
    X(ROWS_COUNTED, "the migration counted an object")                                                       \
    X(LARGE_CHUNK, "a chunk had more than 64 MiB")                                                           \
    X(STAKE_WON, "a node with more stake got a piece before a nearer one")                                   \
    X(GPU_BENCH_PASSED, "a GPU benchmark was passed")                                                        \
    X(NO_ROOM, "a node on the ring had no room for a chunk")                                                 \
    X(ASSIGNMENT_ENDED, "an assignment was withdrawn or declined")                                           \
    X(OBJECT_REFUNDED, "the deposit of an object returned")                                                  \
    X(CHUNK_REFUNDED, "the deposit of a chunk returned")                                                     \
    X(HEAD_SPARED, "the sequencer could not erase a deleted head")                                           \
    X(RENEWED, "a payer renewed a lease")                                                                    \
    X(PAYER_SHORT, "a payer had too little for that")                                                        \
    X(RENEWAL_ASKED, "a lease that was behind got a payer")                                                  \
    X(SPONSOR_REPAID, "a payer that was dismissed got the unused rent")                                      \
    X(RENT_ABOVE_LIMIT, "the rent of a chunk exceeded the payer's limit")                                    \
    X(LOCK_EXTENDED, "a lock was extended")                                                                  \
    X(LOCKED_AGAIN, "an object was locked again before its fixed lease was erased")                          \
    X(LOCKED_REPAIRED, "a replica began to earn from a fixed lease")                                         \
    X(UNLOCK_CONTINUED, "the end of a lock needed another deadline")                                         \
    X(LEASE_OUTLIVED, "a locked object outlived its owner's lease")                                          \
    X(PRICE_KEPT, "a lock kept its price")                                                                   \
    X(FIXED_ERASED, "a fixed lease was erased")                                                              \
    X(SUSPENDED, "an absent validator was suspended")                                                        \
    X(ROOT_ERASED, "an old declared root was erased")                                                        \
    X(PERIOD_OVER, "an owner drew funds in another period")                                                  \
    X(SUBSIDY_CAPPED, "a claim was capped by the earnings")                                                  \
    X(LEASE_INSERTED, "the migration inserted a lease")                                                      \
    X(REFUSAL_EXCUSED, "the loss of blocked content was not slashed")
/* The same for protocol 7.0.0. */
#define TWIN_SIGHTS_V7(X)                                                                                    \
    X(FROM_6, "a network upgraded from 6.0.0 to 7.0.0")                                                      \
    X(FOUNDER_REPLACED, "a founder was replaced")                                                            \
    X(RENT_KEPT, "a displaced replica kept its rent")                                                        \
    X(EXPIRY_COUNTED, "an assignment that was left undone counted as a refusal")                             \
    X(FIRST_TURN, "a node was asked in its first turn")                                                      \
    X(SECOND_TURN, "a node was asked in its second turn")                                                    \
    X(CONTRACT_ADOPTED, "a renewal adopted a contract")                                                      \
    X(CONTRACT_CONTINUED, "a contract was renewed with its node")                                            \
    X(CONTRACT_MOVED, "a renewal left a node and bought from another")                                       \
    X(BUDGET_SHORT, "the budget allowed fewer hours than wanted")                                            \
    X(SIBLING_AVOIDED, "an offer was passed over for the order's other renewal")                             \
    X(IMAGE_REFUSED, "a refusal of an image ended an attempt, and did not count")                            \
    X(FAST_RUN_DIFFERED, "a disagreement ended a fast run")                                                  \
    X(VACANCY_ENDED, "a renewal ended because it stayed vacant")
/* The same for protocol 8.0.0. */
#define TWIN_SIGHTS_V8(X)                                                                                    \
    X(FROM_7, "a network upgraded from 7.0.0 to 8.0.0")                                                      \
    X(OPERATOR_WANTED, "a renewal wanted a node for its operator")                                           \
    X(TIME_OUTVOTED, "the times of the other nodes changed the cost of a fast run")                           \
    X(REJECTION_REPEATED, "a rejected transaction was repeated under its reference")                         \
    X(REJECTED_AFTER_OFFER, "a reference remembered a rejection behind an offer of a fee")
enum sight {
#define X(name, doc) name,
    TWIN_SIGHTS(X) TWIN_SIGHTS_V3(X) TWIN_SIGHTS_V4(X) TWIN_SIGHTS_V5(X) TWIN_SIGHTS_V6(X) TWIN_SIGHTS_V7(X)
    TWIN_SIGHTS_V8(X)
#undef X
    SIGHTS,
    FIRST_SIGHT_V3 = FROM_1,
    FIRST_RARE_SIGHT = GATHER_CONTINUED, /* only long runs meet those of 3.0.0 from here on */
    FIRST_SIGHT_V4 = FROM_3,
    FIRST_SIGHT_V5 = FROM_4,
    FIRST_RARE_SIGHT_V5 = VOTED_RIGHT,
    FIRST_SIGHT_V6 = FROM_5,
    FIRST_RARE_SIGHT_V6 = LEASE_INSERTED,
    FIRST_SIGHT_V7 = FROM_6,
    FIRST_SIGHT_V8 = FROM_7
};

struct twin;

/* twin_new reads the canonical bytes of a genesis. */
struct twin *twin_new(const uint8_t *genesis, size_t len);
void twin_free(struct twin *t);

/* The twin has no WebAssembly machine, and judges only a program's first step.  For real games it borrows a judge of the others. */
typedef bool step_judge(bool large_modules, const uint8_t before[32], const uint8_t *witness, size_t len, uint8_t after[32]);
void twin_borrow_judge(struct twin *t, step_judge *borrowed);

/* twin_valid says whether a batch is valid after the present state (wire.md, "Validity", 4 to 11; that it
 * decodes and who signed it is the caller's).  certificate: NULL without one. */
bool twin_valid(struct twin *t, const struct dsdn_batch *batch, const struct dsdn_certificate *certificate);

/* twin_apply applies a valid batch and writes the verdict of each event; returns how many, or UINT32_MAX when
 * the body does not decode or holds more than cap. */
uint32_t twin_apply(struct twin *t, const struct dsdn_batch *batch, verdict *verdicts, uint32_t cap);

/* What it knows: to compare, and for generators that want to say something sensible. */
struct facts *twin_facts(struct twin *t);
const uint8_t *twin_genesis(const struct twin *t);
/* Number of deadlines that fired in the newest batch. */
uint32_t twin_fired(const struct twin *t);
/* How often each sight was met since the genesis: SIGHTS numbers. */
const uint64_t *twin_sights(const struct twin *t);

/* ---- for generators: questions to the state as it would be for an event at `now` ---- */

int64_t twin_parameter(struct twin *t, const char *name);
/* A parameter that has at most one scheduled change since 3.0.0.  start is the highest value for which a price can leave 0. */
struct twin_guard {
    const char *name;
    enum { GUARD_PRICE, GUARD_PERIOD, GUARD_BOUND, GUARD_MODE, GUARD_SUPPLY } kind;
    uint64_t start;
};
const struct twin_guard *twin_guard(const char *name); /* NULL if it is not guarded */
/* The governance mode, 1 to 3. */
uint64_t twin_mode(struct twin *t);
/* The pending units of a delegation plus the worth of its shares. */
uint64_t twin_delegation_worth(struct twin *t, const struct fact *delegation);
/* What a node must state to claim the subsidy. */
struct twin_figures {
    uint64_t windows, stored, earned;
};
struct twin_figures twin_figures(struct twin *t, const uint8_t node[32]);
/* The weight that a miner must submit. */
uint64_t twin_weight(struct twin *t, uint64_t now, const uint8_t node[32]);
/* The nodes that placement chooses next for a chunk (at most 16); how many. */
uint32_t twin_planned(struct twin *t, uint64_t now, const uint8_t chunk[32], uint8_t nodes[16][32]);
/* The node to copy a chunk from; false when none has it. */
bool twin_source(struct twin *t, const uint8_t chunk[32], uint8_t node[32]);
/* The key of an author's own object of a name, as it is or would be made. */
void twin_object_key(struct twin *t, const uint8_t author[32], const uint8_t name[32], uint8_t key[32]);
/* The leaf, or under version 2 the block, that proves a replica. */
uint64_t twin_drawn(const struct fact *replica, const struct fact *chunk);
uint64_t twin_spendable(struct twin *t, uint64_t now, const uint8_t account[32]);
/* The object is deleted, or was not paid for. */
bool is_gone(struct twin *t, const struct fact *object);
/* Base units that an owner can take back from his lease. */
uint64_t twin_rent_spare(struct twin *t, uint64_t now, const uint8_t owner[32]);
/* The key of an object's fixed lease, and the rent that a lock would cost. */
void twin_fixed_key(const uint8_t object[32], uint8_t key[32]);
uint64_t twin_lock_rent(struct twin *t, uint64_t now, const struct fact *object, uint64_t until);
/* The node that is to compute a workload; false when there is none. */
bool twin_worker(struct twin *t, uint64_t now, const struct fact *workload, uint8_t node[32]);
/* The block that a receipt of storage asks for. */
uint64_t twin_drawn_block(const struct fact *receipt);
/* The further nodes that are to compute an assigned workload, of two or three; how many. */
uint32_t twin_further(struct twin *t, uint64_t now, const struct fact *workload, uint8_t nodes[2][32]);
/* Steps of the parts of a game, and how many there are. */
uint64_t game_part(const struct fact *game);
uint64_t game_parts(const struct fact *game);
/* trace_root of so many roots.  What a witness of the first step says: the state before it and after. */
void trace_hash(const uint8_t *roots, uint32_t cnt, uint8_t out[32]);
enum { FIRST_WITNESS = 249 };
void first_state(const uint8_t *witness, uint8_t before[32], uint8_t after[32]);
/* The digest of embedded signatures: what a second party signs (wire.md, "Embedded signatures"). */
void twin_embedded(const uint8_t genesis[32], const uint8_t author[32], uint64_t nonce, uint16_t type,
                   uint8_t version, const char *field, const uint8_t *payload, uint32_t len,
                   uint8_t digest[32]);
/* The number of a code, 0 when there is no such name; and back ("" when there is none). */
uint16_t twin_code(const char *name);
const char *twin_code_name(uint16_t code);
const char *twin_outcome_name(uint32_t outcome);

#endif
