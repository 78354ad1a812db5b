/* rules.h: inside the twin: what the rules of the events share. */
#ifndef DSDN_TESTS_TWIN_RULES_H
#define DSDN_TESTS_TWIN_RULES_H

#include "log/event.h"
#include "log/hash.h"
#include "log/sign.h"
#include "tests/twin/twin.h"

enum { FIELDS = 32 };
__extension__ typedef unsigned __int128 wide;

/* A field of a payload, found by walking the event's descriptor. */
struct said_field {
    const char *name;
    enum dsdn_kind kind;
    bool present;      /* of optional kinds */
    const uint8_t *at; /* the value, behind lengths and flags */
    uint32_t len;      /* its bytes */
    uint32_t count;    /* of lists and sets */
    const struct dsdn_record_desc *record;
};

struct said {
    struct said_field fields[FIELDS];
    uint32_t cnt;
};

struct twin {
    struct facts facts;
    uint8_t genesis[32];
    struct dsdn_key_cache *keys;
    step_judge *judge; /* or NULL */
    uint32_t fired;
    uint64_t sights[SIGHTS];
    bool displacing; /* the replica that stops earning keeps its rent */
    /* the batch */
    uint64_t now;
    struct dsdn_origin origin;
    /* the event */
    uint64_t ordinal, nonce;
    uint32_t position; /* in its bundle */
    const uint8_t *author; /* zeros: the authority */
    bool from_authority, forced; /* forced: its bundle is direct */
    struct fact *proposal;       /* the one that it is under, or NULL */
    bool early;                  /* `said` is a proposed action: its rule makes only the early checks */
    const struct dsdn_event_desc *event;
    uint8_t version;
    const uint8_t *payload;
    uint32_t len;
    struct said said;
};

/* ---- what an event says ---- */

/* said_walk finds the fields from p on; returns the end, or NULL. */
const uint8_t *said_walk(const struct dsdn_field *fields, uint8_t version, const uint8_t *p,
                         const uint8_t *end, struct said *said);
const struct said_field *said_field(const struct said *said, const char *name);
uint64_t said_number(const struct said *said, const char *name); /* the units of an amount */
const uint8_t *said_bytes(const struct said *said, const char *name);
bool said_is(const struct said *said, const char *name, const char *text);
/* The fields of item `i` of a list of records. */
void said_item(const struct said *said, const char *name, uint32_t i, struct said *item);

static inline uint64_t number(const struct twin *t, const char *name)
{
    return said_number(&t->said, name);
}
static inline const uint8_t *bytes(const struct twin *t, const char *name)
{
    return said_bytes(&t->said, name);
}
static inline bool given(const struct twin *t, const char *name)
{
    return said_field(&t->said, name)->present;
}
static inline uint32_t count(const struct twin *t, const char *name)
{
    return said_field(&t->said, name)->count;
}
static inline uint32_t length(const struct twin *t, const char *name)
{
    return said_field(&t->said, name)->len;
}
/* The asset of an amount. */
static inline uint8_t asset(const struct twin *t, const char *name)
{
    return *said_field(&t->said, name)->at;
}
/* A column that holds a string is the field of that name. */
bool text_is(const struct twin *t, const char *name, const struct fact *row);
void put_text(const struct twin *t, const char *name, struct fact *row);

/* ---- rules ---- */

verdict unmet(const char *code);

typedef verdict rule(struct twin *t);
rule checkpoint_declared, param_changed, authority_replaced, committee_formed, committee_handoff_started,
    committee_handoff_completed, quorum_validator_set_declared, upgrade_scheduled, upgrade_cancelled,
    node_registered, node_updated, operator_bound, node_tls_rotated, node_heartbeat, node_status_set,
    node_deregistered, object_declared, chunk_declared, delete_requested, replica_assigned, heal_assigned,
    replica_added, replica_removed, replica_missing_reported, replica_healed, fallback_activated,
    fallback_deactivated, reconciliation_started, reconciliation_completed, transfer,
    wallet_affinity_declared, stake_deposited, stake_withdraw_requested, slash_evidence_submitted,
    audit_record_posted, worm_segment_sealed, rent_paid, rent_withdrawn, rent_collected, receipt_signed,
    optimistic_receipt_published, claim_submitted, workload_submitted, workload_assigned, workload_failed,
    workload_cancelled, worker_declared, execution_committed, usage_proof_submitted;
/* Committees that follow each other, and disputes about their members. */
rule dkg_started, dkg_round1_published, dkg_round2_published, dkg_complaint, dispute_opened, dispute_resolved;
/* Games about results, and several nodes. */
rule redundant_result_posted, challenge_opened, bisection_move, bisection_step_proof;

/* Deadlines: number and what happens. */
enum deadline_kind {
    BAN_END = 1,
    ASSIGNMENT_END,
    UNBONDING_END,
    COOLDOWN_END,
    REPLICA_SWEEP,
    VALIDATOR_EPOCH,
    TRANSFER_LINK_END,
    COMMITTEE_END,
    LEAVE_END = 0x0101,
    RING_SALT = 0x0120,
    RETIRE_END,
    ABSENCE_END = 0x0128,
    BAR_END = 0x0130,
    ANSWER_END = 0x0201,
    ABANDON_END = 0x0220,
    BLOCK_END = 0x0238,
    CEREMONY_END = 0x0503,
    RECEIPT_DRAW = 0x0601,
    LEASE_LOOK,
    RECEIPT_END,
    CLAIM_END,
    LEASE_REVIEW = 0x0620,
    POT_DRAW = 0x0628,
    POT_CHALLENGE,
    RETENTION_END = 0x0630,
    TURN_END = 0x0701,
    WINDOW_END = 0x0830,
    DELEGATION_JOIN = 0x0838,
    UNDELEGATION_END,
    COMMISSION_RISE,
    PROPOSAL_DUE = 0x0901,
    BALLOTS_REMOVAL,
    SUBSIDY_DUE = 0x0A01,
    FAUCET_COOLDOWN_END,
    WORKLOAD_END = 0x0B01,
    WORK_DUE,
    RESULT_FINAL,
    SEALS_DUE = 0x0B21,
    AUCTION_CLOSE = 0x0E20,
    TASK_VOTE_END,
    QUOTE_END = 0x0E28,
    CONTRACT_END,
    CONTRACT_GONE,
    RENEWAL_REVIEW,
    KEEPERS_DRAW = 0x0E30,
    KEEPERS_DUE,
    BENCH_STEP = 0x0E38,
    MINER_LAPSE,
    DEADLINE_KINDS
};
typedef void effect(struct twin *t, const uint8_t *subject);
effect ban_end, assignment_end, unbonding_end, cooldown_end, replica_sweep, validator_epoch,
    transfer_link_end, committee_end, leave_end, answer_end, receipt_draw, lease_look, receipt_end, claim_end,
    workload_end, work_due, ceremony_end, result_final, turn_end;

enum { CLOCK_OBJECTION, CLOCK_HEIGHT, CLOCK_TIME };
void deadline_set(struct twin *t, unsigned clock, uint64_t due, enum deadline_kind kind, const void *subject,
                  uint32_t len);
void deadline_drop(struct twin *t, unsigned clock, uint64_t due, enum deadline_kind kind, const void *subject,
                   uint32_t len);

/* The rules of one family each; `genesis` as an event with fields. */
void genesis_state(struct twin *t);
void genesis_chain(struct twin *t);
void committee_takes_over(struct twin *t); /* the first batch of the next epoch */

/* Everything that follows from other rows: counters, sets of holders, the ring, sums. */
void settle(struct twin *t);
void settle_chain(struct twin *t);
/* A fee of an account to the treasury, as much of it as can be spent. */
void pay_fee(struct twin *t, const uint8_t account[32], uint64_t fee);
/* What the author of the event pays for so many rows that stay; and as its last check: paid, or refused. */
bool rows_have_price(struct twin *t);
uint64_t price_of(struct twin *t, uint64_t rows);
verdict pay(struct twin *t, uint64_t rows);

/* ---- shared ---- */

struct fact *head(struct twin *t);
/* v2: the protocol version in force is 2.0.0 or later. */
bool v2(struct twin *t);
static inline void saw(struct twin *t, enum sight sight)
{
    t->sights[sight]++;
}
/* later: a + b, at most 2^64 - 1. */
static inline uint64_t later(uint64_t a, uint64_t b)
{
    return a + b < a ? UINT64_MAX : a + b;
}
/* A number of a row grows or shrinks. */
static inline void more(struct fact *row, const char *name, uint64_t by)
{
    set(row, name, get(row, name) + by);
}
static inline void less(struct fact *row, const char *name, uint64_t by)
{
    set(row, name, get(row, name) - by);
}
static inline uint64_t setting(struct twin *t, const char *name)
{
    return (uint64_t)twin_parameter(t, name);
}
/* `names` ends with NULL. */
static inline bool is_listed(const char *name, const char *const *names)
{
    while (*names && strcmp(name, *names) != 0) names++;
    return *names != NULL;
}
bool embedded_verifies(struct twin *t, const char *field, const uint8_t key[32], const uint8_t signature[64]);
verdict founders_agree(struct twin *t);
verdict quorum_agrees(struct twin *t);
bool is_founder(struct twin *t, const uint8_t key[32]);
bool is_active_validator(struct twin *t, const uint8_t key[32]);
uint32_t quorum_size(struct twin *t);
/* "op:" and an address in base64url, 46 characters. */
void operator_parameter(const uint8_t address[32], char name[47]);
bool is_operator_parameter(const uint8_t *name, uint32_t len);

static inline struct fact *node_of(struct twin *t, const uint8_t *id)
{
    return facts_by_id(&t->facts, "node", id);
}
static inline struct fact *chunk_of(struct twin *t, const uint8_t *id)
{
    return facts_by_id(&t->facts, "chunk", id);
}
static inline struct fact *object_of(struct twin *t, const uint8_t *id)
{
    return facts_by_id(&t->facts, "object", id);
}

enum { PENDING, ACTIVE, QUARANTINED, BANNED, CLOSED };
enum { ASSIGNED, LIVE, SUSPECT };
void judge(struct twin *t, struct fact *node); /* node NULL: nothing */
void fault(struct twin *t, struct fact *node);
void repeated(struct twin *t, struct fact *node);
/* Who must stake for a node, and what he staked there for that role. */
const uint8_t *owner_of(const struct fact *node);
uint64_t stake_of(struct twin *t, const uint8_t id[32], const uint8_t owner[32], uint64_t role);
uint64_t minimum(struct twin *t, const struct fact *node);
bool judged(struct twin *t);

bool path_leads(const uint8_t *path, uint32_t cnt, uint64_t leaf, uint64_t leaves, const uint8_t root[32]);
uint64_t leaves_of(const struct fact *chunk);

/* The chunk, or its object, is deleted, or it is of an earlier life; a replica of it is somewhere. */
bool is_to_go(struct twin *t, const struct fact *chunk);
bool is_held(struct twin *t, const struct fact *chunk);
/* It goes, with its place and the request to delete it. */
void chunk_goes(struct twin *t, struct fact *chunk);
/* Where placement begins to look for nodes. */
uint64_t place_of_chunk(const struct fact *chunk);

/* Placement.  holder_cnt counts the holders of a chunk, and of all replicas the live and the suspect ones. */
enum { HOLDERS = 16 };
uint32_t holder_cnt(struct twin *t, const uint8_t *chunk, uint64_t *live, uint32_t *suspects);
bool holder_in(struct twin *t, const uint8_t *chunk, const uint8_t *zone);
uint32_t wanted(struct twin *t, const struct fact *chunk);
uint32_t plan(struct twin *t, const uint8_t chunk[32], uint32_t want, uint8_t chosen[HOLDERS][32]);
bool heal_source(struct twin *t, const uint8_t chunk[32], uint8_t node[32]);
/* The first node on the ring of workers from `place` on that will do for `purpose`; NULL: none within one walk. */
typedef bool suits(struct twin *t, const struct fact *node, const struct fact *purpose);
const struct fact *first_worker(struct twin *t, uint64_t place, suits *will_do, const struct fact *purpose);

/* ---- paid work: docs/rules/README.md ---- */

/* Feature level 2 under version 2.  Without it there is none of its rows, and nobody pays or earns. */
bool work_is_paid(struct twin *t);
struct fact *account_of(struct twin *t, const uint8_t *address); /* made if need be */
struct fact *supply(struct twin *t);
void epoch_due(struct twin *t);
struct fact *committee_of(struct twin *t, uint64_t epoch);
/* A bit for each kind that was declared between two wallets. */
uint64_t affinity_of(struct twin *t, const uint8_t *a, const uint8_t *b);

struct fact *lease_of(struct twin *t, const uint8_t *owner);
void wake(struct twin *t, struct fact *lease);
/* What follows from the replicas that earn. */
void settle_rent(struct twin *t);
/* The author can pay for data of that size, in so many chunks and copies, for some time: OK, or why not. */
verdict rent_lasts(struct twin *t, uint64_t size, uint64_t chunks, uint64_t copies);
/* A replica that is live earns, if somebody pays; then no longer.  lost: because the node lost the bytes. */
void earning_begins(struct twin *t, struct fact *replica);
void earning_ends(struct twin *t, struct fact *replica, bool lost);

/* What somebody is owed, and for what; the receipt about it has a key of its own at every moment. */
struct debt {
    uint64_t kind, reward, since_ms;
    const uint8_t *workload, *node, *payer;
};
bool receipt_known(struct twin *t, const struct debt *debt);
struct fact *receipt_new(struct twin *t, const struct debt *debt);
/* The committee signed it. */
void receipt_is_signed(struct twin *t, struct fact *receipt, uint64_t epoch);
/* The part of validators in what was paid since the last epoch. */
void validators_share(struct twin *t);
/* It is not paid, and its payer has the money again. */
void receipt_refuted(struct twin *t, struct fact *receipt);

/* ---- games about results, and several nodes: docs/rules/game.md ---- */

bool game_about(struct twin *t, const uint8_t *workload);
bool game_against(struct twin *t, const uint8_t *node, const uint8_t *operator);
/* A result goes, with all that is owed for it. */
void result_refuted(struct twin *t, const uint8_t *workload);
/* Takes a part of what an operator staked behind a node; returns how much. */
uint64_t operator_slashed(struct twin *t, const uint8_t *node, const uint8_t *operator, uint64_t bps);

/* Their operators are two who have nothing to do with each other. */
bool are_apart(struct twin *t, const struct fact *a, const struct fact *b);
void settle_workers(struct twin *t);
bool can_compute(struct twin *t, const struct fact *node, const struct fact *workload);
enum consent { NOT_ASKED, ALONE, DIFFERS, AGREES };
uint64_t games_of(struct twin *t, const uint8_t *node);
void sealed(const uint8_t *node, const uint8_t *workload, const struct fact *execution, uint8_t out[32]);
enum consent consent_to(const struct fact *workload, const struct fact *execution);
bool has_same_result(const struct fact *workload, const struct fact *execution, bool third);

/* ---- committees: docs/rules/committee.md and docs/rules/disputes.md ---- */

/* CommitteeFormed says what the key ceremony made: OK, or why not. */
verdict committee_is_made(struct twin *t);
/* The key was drawn for the next committee. */
bool is_dealer(struct twin *t, const uint8_t *key);
/* Validators answer for its seats; this one answers for a seat of one. */
bool disputes_are_judged(struct twin *t);
bool committee_answers(struct twin *t, uint64_t epoch);
bool validator_answers(struct twin *t, const uint8_t *validator);
/* A share, named by its parameter, of what a validator staked for itself; how much that was. */
uint64_t slash_validator(struct twin *t, const uint8_t *validator, const char *bps);

#endif
