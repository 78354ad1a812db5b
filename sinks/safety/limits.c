/* limits.c: the safe values of a public network's parameters. */
#include "sinks/safety/private.h"

#include "roles/amount.h"
#include "roles/economy/queries.h"
#include "roles/economy/tariff.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define MINUTE INT64_C(60000)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)

enum { DAY_HEIGHTS = 33000 };

struct limit {
    uint32_t parameter;
    enum { LEAST, OFF_OR_LEAST, MOST, MULTIPLE, MULTIPLE_SINCE_V3 } kind;
    int64_t number;
    uint32_t other; /* of a multiple: the parameter is at least `number` times this one */
    const char *harm;
};

/* clang-format off */
#define AT_LEAST(name, number, harm)        {PARAM(name), LEAST, number, PARAM(name), harm}
#define OFF_OR_AT_LEAST(name, number, harm) {PARAM(name), OFF_OR_LEAST, number, PARAM(name), harm}
#define AT_MOST(name, number, harm)         {PARAM(name), MOST, number, PARAM(name), harm}
#define COVERS(name, times, other, harm)    {PARAM(name), MULTIPLE, times, PARAM(other), harm}
/* A sequencer can hold the fair clock back by origin_lag_max blocks, and then run it forward at once. */
#define COVERS_LAG(name, harm)              {PARAM(name), MULTIPLE_SINCE_V3, BLOCK_TIME_USUAL, PARAM(origin_lag_max), harm}

static const struct limit limits[] = {
    /* The log */
    AT_LEAST(origin_lag_max, 300, "the log stops while blobs are included late, and the change cannot be undone then"),
    COVERS(fork_window, 1, origin_lag_max, "a batch becomes final while a competing one can still arrive"),
    AT_MOST(fork_window, DAY_HEIGHTS, "finality, and so the replacement of a lost sequencer, takes days"),
    COVERS_LAG(authority_timeout_ms, "a sequencer can be replaced while its batches are still under way"),
    AT_MOST(authority_timeout_ms, 7 * DAY, "the log stands still for that long when the sequencer is lost"),
    AT_MOST(attest_every, 10000, "Celestia prunes the last checkpoint of an idle network, so nobody can join"),
    AT_LEAST(clock_step_ms, MINUTE, "ordinary gaps between batches count as outages, which delays every deadline"),
    AT_LEAST(deadline_budget, 1000, "deadlines pile up and hold back transactions"),
    OFF_OR_AT_LEAST(batch_bundles, 100, "heartbeats and proofs do not fit, and honest nodes are slashed"),
    OFF_OR_AT_LEAST(batch_gas, 5000000, "heartbeats and proofs do not fit, and honest nodes are slashed"),
    AT_LEAST(direct_max, 524288, "a censored node cannot post a large proof, and is slashed"),
    AT_LEAST(committee_seats, 4, "the log stops when one member is lost"),
    AT_LEAST(max_validators, 4, "the log stops when one validator is lost"),
    AT_LEAST(ceremony_ms, MINUTE, "honest members miss their rounds, so no committee is formed"),
    AT_LEAST(complaint_ms, MINUTE, "a committee is formed with invalid shares, and cannot sign"),
    AT_LEAST(handoff_ms, MINUTE, "a hand-off lapses before the next committee has signed"),
    AT_MOST(committee_epoch_ms, 30 * DAY, "lost members and stolen keys keep their seats for that long"),
    AT_MOST(validator_epoch_ms, 7 * DAY, "lost validators cannot be replaced for that long"),

    /* Stake */
    AT_LEAST(liveness_timeout_ms, 6 * HOUR, "anybody can have punctual nodes slashed"),
    COVERS(liveness_timeout_ms, 8, heartbeat_min_interval_ms, "nodes are slashed for heartbeats that the log rejects"),
    COVERS_LAG(liveness_timeout_ms, "a sequencer can hold back heartbeats until honest nodes are slashed"),
    COVERS_LAG(answer_ms, "a sequencer can hold back a proof until an honest node has failed its challenge"),
    COVERS_LAG(challenge_ms, "a sequencer can hold back a challenge until a false result is final"),
    COVERS_LAG(challenge_max_ms, "a sequencer can hold back a challenge until a false result is final"),
    COVERS_LAG(turn_ms, "a sequencer can hold back a move until the honest side has lost its dispute"),
    COVERS_LAG(task_vote_ms, "a sequencer can hold back the votes on a result"),
    COVERS(answer_ms, 2, clock_step_ms, "an outage of the log uses up an honest node's time for a proof"),
    COVERS(turn_ms, 2, clock_step_ms, "an outage of the log uses up a turn in a dispute"),
    COVERS(liveness_timeout_ms, 2, clock_step_ms, "honest nodes can be slashed after an outage of the log"),
    AT_LEAST(proof_rest_ms, 10 * MINUTE, "a node can be challenged until it fails"),
    AT_LEAST(bench_ms, 15000, "honest workers fail their benchmarks"),
    AT_LEAST(gpu_mflops_min, 1000000, "an ordinary processor counts as the GPU that its worker claims"),
    OFF_OR_AT_LEAST(duty_ms, MINUTE, "punctual validators miss their windows and are jailed"),
    AT_MOST(slash_liveness_bps, 1000, "one outage costs an honest node much of its stake"),
    AT_MOST(slash_first_bps, 1000, "one outage costs an honest validator much of its stake"),
    AT_MOST(slash_cooldown_ms, 30 * DAY, "one outage takes a node and its replicas out of service for that long"),
    OFF_OR_AT_LEAST(validator_absence_ms, 7 * DAY, "a minority takes over while the other validators are cut off for a few days"),
    AT_LEAST(unbonding_ms, DAY, "an offender is paid out before the evidence arrives"),

    /* Data and pay */
    AT_LEAST(abandon_ms, DAY, "a short outage of the node with the last copy loses the data and is slashed"),
    AT_LEAST(retire_ms, DAY, "the replicas of a node that leaves are dropped before they are rebuilt"),
    AT_LEAST(leave_ms, 5 * MINUTE, "a node loses its replicas during a restart"),
    AT_LEAST(bring_ms, 6 * HOUR, "chunks expire while they are being uploaded"),
    AT_MOST(stake_weight_cap, 4, "a few rich nodes get so many pieces that their failure loses files"),
    AT_LEAST(storage_price, 1, "anybody can lock data for ten years, for which nodes are never paid"),
    AT_LEAST(rent_grace_ms, DAY, "files are deleted before their owner can pay"),
    AT_LEAST(rent_review_ms, DAY, "the reviews of leases crowd out other deadlines"),
    AT_LEAST(price_notice, DAY_HEIGHTS, "rent can rise, and prepaid files expire, before their owners notice"),
    AT_LEAST(claim_ms, DAY, "rewards lapse before nodes can claim them"),
    COVERS(claim_ms, 1, collect_ms, "rent lapses before a node may collect it"),
    AT_MOST(subsidy_cap_bps, 4000, "a node gains more subsidy by storing its own junk than the rent costs it"),
    AT_LEAST(day_ms, DAY, "issuance, burn and the tariff run faster than the calendar"),
    COVERS(price_stale_ms, 1, duty_ms, "the token price goes stale between reports, and a live tariff refuses uploads"),

    /* Governance */
    COVERS_LAG(vote_ms, "a sequencer can hold back votes until the vote has ended"),
    COVERS_LAG(lock_ms, "a sequencer can hold back a veto until the time lock has ended"),
    AT_MOST(lock_ms, 30 * DAY, "no mistake can be corrected for that long"),
    AT_MOST(vote_quorum_bps, 6667, "a few absent validators block every proposal, including the correction"),
    AT_MOST(vote_approval_bps, 7500, "a small minority can block every proposal, including the correction"),
};
/* clang-format on */

static const struct limit *const limits_end = limits + sizeof limits / sizeof *limits;

static bool applies(const struct limit *l, const struct configuration *c)
{
    if (l->kind == OFF_OR_LEAST && !c->values[l->parameter]) return false;
    if (l->kind == MULTIPLE_SINCE_V3 && c->protocol < DSDN_PROTOCOL(3, 0, 0)) return false;
    return dsdn_parameters[l->parameter].since <= c->protocol &&
           dsdn_parameters[l->other].since <= c->protocol;
}

/* The table is written for the usual block time. */
static uint64_t number_of(const struct limit *l, const struct configuration *c)
{
    if (l->kind == MULTIPLE_SINCE_V3) return c->block_ms;
    bool is_heights = l->other == l->parameter && strcmp(dsdn_parameters[l->parameter].unit, "heights") == 0;
    return is_heights ? block_time_scale((uint64_t)l->number, c->block_ms) : (uint64_t)l->number;
}

static uint64_t bound_of(const struct limit *l, const struct configuration *c)
{
    return dsdn_capped_mul(number_of(l, c), l->other == l->parameter ? 1 : dsdn_whole(c->values[l->other]));
}

/* By how much the limit is missed. */
static uint64_t excess(const struct limit *l, const struct configuration *c)
{
    if (!c || !applies(l, c)) return 0;
    uint64_t value = dsdn_whole(c->values[l->parameter]), bound = bound_of(l, c);
    return l->kind == MOST ? dsdn_capped_sub(value, bound) : dsdn_capped_sub(bound, value);
}

struct range {
    uint64_t least, most;
};

/* The values of one parameter that meet all limits while the others stay as they are. */
static struct range safe_range(const struct configuration *c, uint32_t parameter)
{
    struct range r = {0, UINT64_MAX};
    for (const struct limit *l = limits; l < limits_end; l++) {
        if (!applies(l, c)) continue;
        if (l->parameter == parameter && l->kind == MOST)
            r.most = MIN(r.most, bound_of(l, c));
        else if (l->parameter == parameter)
            r.least = MAX(r.least, bound_of(l, c));
        else if (l->other == parameter)
            r.most = MIN(r.most, dsdn_whole(c->values[l->parameter]) / number_of(l, c));
    }
    return r;
}

/* Of the two parameters of a limit, it blames the one that was changed. */
static int refuse(const struct limit *l, const struct configuration *before, const struct configuration *after,
                  struct dsdn_error *error)
{
    int64_t earlier = before ? before->values[l->other] : dsdn_parameters[l->other].value;
    bool other_rose = after->values[l->other] > earlier;
    uint32_t blamed = other_rose ? l->other : l->parameter, partner = other_rose ? l->parameter : l->other;
    bool too_high = l->kind == MOST || blamed != l->parameter;
    struct range safe = safe_range(after, blamed);
    char with[80] = "";
    if (partner != blamed)
        (void)snprintf(with, sizeof with, " with %s %" PRId64, dsdn_parameters[partner].name,
                       after->values[partner]);
    return dsdn_fail(error, DSDN_E_USAGE, "%s %" PRId64 " is unsafe%s: %s. A safe value is at %s %" PRIu64,
                     dsdn_parameters[blamed].name, after->values[blamed], with, l->harm,
                     too_high ? "most" : "least", too_high ? safe.most : safe.least);
}

static bool lacks_price(const struct configuration *c)
{
    return c && c->values[PARAM(tariff_mode)] == DSDN_TARIFF_LIVE && !c->values[PARAM(duty_ms)] &&
           !c->values[PARAM(price_emergency)];
}

static bool lacks_subsidy_cap(const struct configuration *c)
{
    return c->protocol >= dsdn_parameters[PARAM(subsidy_cap_bps)].since && c->values[PARAM(subsidy_pool)] &&
           !c->values[PARAM(subsidy_cap_bps)];
}

int limits_check(const struct configuration *before, const struct configuration *after,
                 struct dsdn_error *error)
{
    for (const struct limit *l = limits; l < limits_end; l++)
        if (excess(l, after) > excess(l, before)) return refuse(l, before, after, error);
    if (lacks_subsidy_cap(after) && (!before || before->values[PARAM(subsidy_cap_bps)]))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "subsidy_cap_bps 0 is unsafe with a subsidy_pool: a node gains subsidy by storing its "
                         "own junk. A safe value is 1 to 4000");
    if (!lacks_price(after) || lacks_price(before)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "tariff_mode 2 is unsafe with duty_ms 0 and price_emergency 0: without a token price "
                     "every upload is refused. Set one of the two");
}

bool limits_improved(const struct configuration *before, const struct configuration *after)
{
    for (const struct limit *l = limits; l < limits_end; l++)
        if (excess(l, after) < excess(l, before)) return true;
    return false;
}

int limits_check_tariff(const struct configuration *c, const struct dsdn_state *s, struct dsdn_error *error)
{
    struct dsdn_tariff_target targets[DSDN_TARIFF_PRICES];
    if (!dsdn_tariff_targets(s, c->values, targets))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "tariff_mode 2 is unsafe while there is no token price: every upload is refused. "
                         "Keep 1 until validators report a price, or set price_emergency");
    for (const struct dsdn_tariff_target *t = targets; t < targets + DSDN_TARIFF_PRICES; t++) {
        uint64_t fixed = dsdn_whole(c->values[t->fixed]), least = dsdn_mul_div_up(t->price, 4, 5);
        const char *name = dsdn_parameters[t->fixed].name;
        if (fixed && fixed < least) /* what is free stays free */
            return dsdn_fail(error, DSDN_E_USAGE,
                             "tariff_mode 2 is unsafe with %s %" PRIu64 ": the price climbs to %" PRIu64
                             ", so prepaid funds run out early. First raise %s to at least %" PRIu64
                             ", or lower the USD tariff",
                             name, fixed, t->price, name, least);
    }
    return DSDN_OK;
}
