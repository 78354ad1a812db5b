/* rules_v3.h: the twin's rules of protocol 3.0.0, and the parts of the earlier rules that they build on. */
#ifndef DSDN_TESTS_TWIN_RULES_V3_H
#define DSDN_TESTS_TWIN_RULES_V3_H

#include "tests/twin/rules.h"

/* ---- arithmetic and the fair clock ---- */

static inline uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}
static inline uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}
static inline uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}
static inline uint64_t capped(wide number)
{
    return number > UINT64_MAX ? UINT64_MAX : (uint64_t)number;
}
static inline uint64_t basis_points(uint64_t units, uint64_t bps)
{
    return (uint64_t)((wide)units * bps / 10000);
}
static inline bool is_zero(const uint8_t *id)
{
    static const uint8_t zero[32];
    return same(id, zero);
}
static inline void put_zero(struct fact *row, const char *name)
{
    put_bytes(row, name, "", 0);
}

bool v3(struct twin *t);
/* The fair clock's reading of a time, and its reading once the period in a parameter has passed. */
static inline uint64_t reading(struct twin *t, uint64_t time_ms)
{
    return minus(time_ms, get(head(t), "outage_ms"));
}
static inline uint64_t clock_now(struct twin *t)
{
    return reading(t, t->now);
}
static inline uint64_t clock_after(struct twin *t, const char *parameter)
{
    return later(clock_now(t), setting(t, parameter));
}

rule upgrade_adopted, sequencer_dismissed, fee_offered, node_retiring, replica_released, piece_rebuild_failed,
    reward_collected, param_changed_v3, replica_removed_v3, redundant_result_posted_v3;
effect ring_salt, retire_end, absence_end, abandon_end, lease_review, pot_draw, pot_challenge, seals_due;

/* migrate runs all migrations to 3.0.0. */
void migrate(struct twin *t);

/* ---- parameters (notice.c) ---- */

/* The origin's height, or the batch's sequence number if there is no primary. */
uint64_t height_now(struct twin *t);
/* OK if a change gives enough notice and is small enough. */
verdict notice_check(struct twin *t, const char *name, int64_t value, uint64_t effective);
/* The name in a row of pending_param. */
void pending_name(const struct fact *row, char name[49]);

/* ---- gas (gas.c) ---- */

/* With `answering`, the author gets free direct bundles. */
bool has_part(struct twin *t, const uint8_t *author, bool answering);
bool is_governance(struct twin *t, const struct dsdn_bundle *bundle);
uint64_t gas_of(const struct dsdn_bundle *bundle);
/* gas_charge takes the fee of a pool bundle.  Unless it returns OK, it takes nothing, and that is the outcome of every event. */
verdict gas_charge(struct twin *t, const struct dsdn_bundle *bundle, bool *exempt);
void divide_fee(struct twin *t, uint64_t fee);
void allowance_update(struct twin *t, const struct dsdn_bundle *bundle, const verdict *verdicts, bool exempt);
/* The last checks of ChunkDeclared and of giving up a replica.  If they return OK, the fees are paid. */
verdict declaration_paid(struct twin *t, uint64_t rf);
verdict giving_up_paid(struct twin *t, const struct fact *node);
/* sequencer_rewarded pays the sequencer's share of a reward and returns it. */
uint64_t sequencer_rewarded(struct twin *t, uint64_t reward);

/* ---- placement and stripes (spread.c) ---- */

struct erasure {
    uint64_t k, n, row;
};
uint64_t rf_of(struct twin *t, const struct fact *chunk);
uint64_t live_of(struct twin *t, const struct fact *chunk);
bool is_leaving(struct twin *t, const struct fact *replica);
/* The number of replicas that are not leaving: the live ones, or with `assigned` the counted holders. */
uint32_t staying(struct twin *t, const struct fact *chunk, bool assigned);
bool is_piece(struct twin *t, const struct fact *chunk);
bool is_unreadable(struct twin *t, const struct fact *chunk);
/* The checks of a ChunkDeclared with an erasure record. */
verdict stripe_check(struct twin *t, const struct fact *object, const struct erasure *ec);
void reporters_forgotten(struct twin *t, const uint8_t *chunk);
/* ring_order lists the nodes on the ring in the order in which a walk from `place` first meets them. */
enum { RING_NODES = 256 };
uint32_t ring_order(struct twin *t, uint64_t place, const struct fact *nodes[RING_NODES]);
bool is_free(struct twin *t, const uint8_t *chunk, const struct fact *node);
uint32_t plan_v3(struct twin *t, const struct fact *chunk, const struct fact *chosen[HOLDERS]);
/* The last checks of an assignment. */
verdict placement_check(struct twin *t, const struct fact *chunk, const struct fact *node);
bool is_crowded(struct twin *t, const struct fact *chunk, const struct fact *node);

/* ---- replicas (replica.c, leaving.c) ---- */

enum { SUSPECTS = 8, SWEPT = 32 };
struct found {
    struct fact *chunk, *node, *replica;
};
verdict find_replica(struct twin *t, struct found *f);
bool holds_replicas(struct twin *t, const struct fact *node);
void no_deadline(struct twin *t, struct fact *replica);
void close_replica(struct twin *t, struct fact *replica);
void new_state(struct twin *t, struct fact *replica, uint64_t state);
void challenge(struct twin *t, struct fact *replica, const uint8_t *seed);
/* The first replica of a node whose chunk is above `after`, or the very first if that is NULL. */
struct fact *next_replica(struct twin *t, const uint8_t *node, const uint8_t *after);
void status_changed(struct twin *t, struct fact *node);
/* The reading at which the node was last heard. */
uint64_t heard_of(struct twin *t, const struct fact *node);
/* Whether the subject of a leave_end or absence_end names a node that is still out of service. */
bool is_still_out(struct twin *t, const uint8_t *subject);
void outage_outlasted(struct twin *t, struct fact *node);
void replica_proved(struct twin *t, const struct found *f);
void trim(struct twin *t, const struct fact *chunk);
void lose(struct twin *t, struct fact *replica, bool own_report);
void sweep(struct twin *t, const uint8_t *node, const uint8_t *after);

/* ---- seniority (seniority.c) ---- */

enum { STAYS, REPLACED, LOST_BUT_LIVE }; /* replica.leaving */
bool is_protected(struct twin *t, const struct fact *replica);
bool is_doubled(struct twin *t, const struct fact *replica);
enum surplus_of { LIVE_REPLICAS, UNPROTECTED_HOLDERS };
struct fact *first_surplus(struct twin *t, const struct fact *chunk, enum surplus_of among);

/* ---- the reserve (leaving.c) ---- */

bool is_liable(const struct fact *replica);
uint64_t reserve_of(struct twin *t, const struct fact *node);
uint64_t slashable(struct twin *t, const struct fact *node);
bool is_backed(struct twin *t, const struct fact *node);
bool is_pledged(struct twin *t, const struct fact *node);

/* ---- leases (rent.c, lease.c) ---- */

static const uint64_t parts = (1ull << 30) * 2592000; /* of a base unit, in which rent is counted */
enum { HOLDINGS_AT_ONCE = 32 };
uint64_t paid_bytes(uint64_t size, uint64_t chunks);
wide used_of(const struct fact *row);
void set_used(struct fact *row, wide used);
/* A lease as it would be after settling. */
struct lease_now {
    wide used;
    uint64_t index, since_s, price;
};
struct lease_now lease_now(struct twin *t, const struct fact *lease);
void lease_settled(struct twin *t, struct fact *lease);
wide earned_until(const struct fact *holding, uint64_t index);
void holding_settled(struct fact *holding, const struct fact *lease);
wide left_of(struct twin *t, const struct fact *lease);
struct fact *first_over(struct twin *t, const struct fact *lease);
const uint8_t *payer_of(struct twin *t, const struct fact *replica);
/* holding_joined makes a replica earn from its owner's lease. */
void holding_joined(struct twin *t, struct fact *replica);

void reprice(struct twin *t, struct fact *lease);
void wake_v3(struct twin *t, struct fact *lease);
struct fact *lease_opened(struct twin *t, const uint8_t *owner);
/* The rent check for a declaration of `size` more bytes. */
verdict rent_covers(struct twin *t, wide size);
uint64_t spare_v3(struct twin *t, const struct fact *lease);
void settle_declared(struct twin *t);

/* ---- pots (pot.c) ---- */

struct fact *pot_made(struct twin *t, const uint8_t *node, uint64_t collected_ms);
void settle_pots(struct twin *t);
void pot_loses(struct twin *t, struct fact *replica, bool lost);
/* A suspect replica that earned from `earned_ms` until `suspect_ms` is live again. */
void weight_restored(struct twin *t, struct fact *replica, uint64_t earned_ms, uint64_t suspect_ms);
void draws_answered(struct twin *t, const struct fact *replica);
void holding_expires(struct twin *t, struct fact *holding);
bool is_pooled(const struct fact *receipt);
void pot_signed(struct twin *t, const struct fact *receipt);
/* The end of a pooled receipt that is unsigned or unclaimed. */
void pooled_receipt_expires(struct twin *t, struct fact *receipt);

/* ---- redundant workloads and their disputes (work.c, crew.c, game.c) ---- */

/* The smallest reward. */
uint64_t least_reward(struct twin *t);
/* A redundant workload under 3.0.0. */
bool has_crew(struct twin *t, const struct fact *workload);
/* The reading at which the present attempt is due. */
uint64_t attempt_due(const struct fact *workload);
/* The assigned node has not finished in time. */
void mark_silent(struct twin *t, struct fact *workload);
void try_again(struct twin *t, struct fact *workload);
void demote(struct twin *t, struct fact *workload, const uint8_t *node);
uint32_t crew_of(struct twin *t, const struct fact *workload, const struct fact *crew[3]);
void crew_assigned(struct twin *t, struct fact *workload);
void crew_released(struct twin *t, struct fact *workload);
void seals_forgotten(struct fact *workload);
uint32_t awaited(const struct fact *workload, uint8_t nodes[2][32]);
bool is_awaited(const struct fact *workload, const uint8_t *node);
bool crew_member_declines(struct twin *t, struct fact *workload); /* does that end the attempt? */
/* The operator's stake behind the node is not paid out before this reading. */
void answers_until(struct twin *t, const uint8_t *node, const uint8_t *operator, uint64_t until);
/* Seats are 0 to 2; `liable` has a bit for each. */
uint64_t liable(const struct fact *execution);
const uint8_t *seat_node(const struct fact *workload, unsigned seat);
const uint8_t *seat_operator(const struct fact *workload, const struct fact *execution, unsigned seat);
void result_void(struct twin *t, const uint8_t *workload);
uint64_t pledges_of(struct twin *t, const uint8_t *node);
/* As operator_slashed, but it records no fault. */
uint64_t stake_slashed(struct twin *t, const uint8_t *node, const uint8_t *operator, uint64_t bps);

#endif
