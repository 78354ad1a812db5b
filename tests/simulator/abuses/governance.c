/* governance.c: abuses of proposals and votes (docs/rules/governance.md). */
#include "tests/simulator/abuses/stage.h"

#include "roles/governance/queries.h"

#define FULL_MODE "governance_start=3"
#define DEPOSIT   (1000 * TOKEN)

enum { PLACES = 32 };

static const struct dsdn_view title = {(const uint8_t *)"title", 5};

static uint64_t newest_proposal(void)
{
    return dsdn_governance_at(stage_state(), dsdn_governance_find(stage_state(), "\0"))->proposals;
}

static void vote(person first, uint32_t cnt, uint64_t proposal, enum dsdn_vote choice)
{
    for (uint32_t i = 0; i < cnt; i++) DO(first + i, vote_cast, proposal, (uint8_t)choice);
}

/* ---- grants ---- */

static uint64_t treasury(void)
{
    return dsdn_supply_at(stage_state(), dsdn_supply_find(stage_state(), "\0"))->treasury;
}

/* Fees bring a million tokens into the treasury. */
static void begin_with_treasury(uint32_t bps)
{
    stage_begin(stage_share(POWER, bps, FULL_MODE));
    stage_pay_gas(OTHER + WALLET, 10 * MILLION);
    stage_windows(1);
}

static uint64_t propose_grant(person proposer, person to, uint64_t units)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_treasury_spent];
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t action[255];
    uint32_t len;
    const struct dsdn_ev_treasury_spent grant = {.to = key_of(to), .amount = {0, units}};
    SIM_CHECK(!dsdn_event_encode(desc, desc->version, &grant, action, sizeof action, &len, &error), "%s", error.message);
    DO(proposer, proposal_submitted, .action_type = desc->type, .action_version = desc->version, .action = {action, len}, .title = title);
    return newest_proposal();
}

static dsdn_outcome execute_grant(person to, uint64_t units)
{
    return TRY(to, treasury_spent, .to = key_of(to), .amount = {0, units});
}

struct raid {
    uint32_t bps;
    bool vetoed; /* the others wake up during the time lock */
};

/* The player proposes the largest possible grant to itself.  Figure: the treasury before.  Count: grants paid. */
static struct run raid_treasury(bool abuse, const void *terms)
{
    const struct raid *raid = terms;
    begin_with_treasury(raid->bps);
    uint64_t before = treasury(), units = dsdn_grant_limit(stage_state(), stage_now());
    uint64_t number = abuse ? propose_grant(PLAYER + VALIDATOR, PLAYER + WALLET, units) : 0;
    if (abuse) vote(PLAYER + VALIDATOR, 4, number, DSDN_VOTE_YES);
    stage_windows(2 * WINDOWS_A_DAY - 1);
    if (abuse) SIM_CHECK(execute_grant(PLAYER + WALLET, units) != DSDN_RESULT(OK), "a grant was paid during its time lock");
    if (abuse && raid->vetoed) vote(OTHER + VALIDATOR, 4, number, DSDN_VOTE_VETO);
    stage_windows(1);
    return stage_end(before, abuse && execute_grant(PLAYER + WALLET, units) == DSDN_RESULT(OK));
}

/* All others vote for a grant.  Count: grants paid. */
static struct run block_grant(bool abuse, const void *terms)
{
    (void)terms;
    begin_with_treasury(THIRD);
    uint64_t number = propose_grant(OTHER + VALIDATOR, OTHER + WALLET, 10000 * TOKEN);
    vote(OTHER + VALIDATOR, OTHER_VALIDATORS, number, DSDN_VOTE_YES);
    if (abuse) vote(PLAYER + VALIDATOR, 4, number, DSDN_VOTE_VETO);
    stage_windows(2 * WINDOWS_A_DAY);
    return stage_end(0, execute_grant(OTHER + WALLET, 10000 * TOKEN) == DSDN_RESULT(OK));
}

static void grants(void)
{
    struct row r = row_measure(raid_treasury, &(struct raid){.bps = THIRD});
    row_print("A third votes itself a grant while the others sleep", &r, "takes %.1f %% of the treasury",
              100 * tokens(r.gain) / tokens(r.with.figure));
    SIM_CHECK(r.with.count == 1 && row_pays(&r) && r.gain <= r.with.figure / 10, "a grant exceeds a tenth of the treasury");

    r = row_measure(raid_treasury, &(struct raid){.bps = THIRD - 1});
    row_print("  with just under a third", &r, "%llu grants are paid", (unsigned long long)r.with.count);
    SIM_CHECK(!r.with.count && about(r.cost, DEPOSIT), "less than a third reached the quorum");

    r = row_measure(raid_treasury, &(struct raid){.bps = THIRD, .vetoed = true});
    row_print("  and the others veto in the last window of the time lock", &r, "%llu grants are paid", (unsigned long long)r.with.count);
    SIM_CHECK(!r.with.count && about(r.cost, DEPOSIT), "the veto failed");

    r = row_measure(block_grant, NULL);
    row_print("A third vetoes a grant that all others want", &r, "%llu of %llu grants are paid, and the proposer loses its deposit",
              (unsigned long long)r.with.count, (unsigned long long)r.without.count);
    SIM_CHECK(r.without.count == 1 && !r.with.count && !row_pays(&r) && about((uint64_t)-r.others, 10000 * TOKEN + DEPOSIT), "the veto failed");
}

/* ---- the 32 places ---- */

/* The player has 32 validators with the least stake.  `terms` says whether the others vote its proposals down.
 * Count: days on which somebody else could propose. */
static struct run fill_places(bool abuse, const void *terms)
{
    uint64_t accepted = 0;
    stage_begin((struct stage_plan){PLACES, {PLACES * 50000 * TOKEN, POWER}, .parameters = FULL_MODE});
    for (int day = 0; day < 3; day++) {
        for (uint32_t i = 0; abuse && i < PLACES; i++) {
            DO(PLAYER + VALIDATOR + i, proposal_submitted, .title = title);
            if (*(const bool *)terms) vote(OTHER + VALIDATOR, 3, newest_proposal(), DSDN_VOTE_NO);
        }
        if (TRY(OTHER + VALIDATOR, proposal_submitted, .title = title) == DSDN_RESULT(OK)) {
            vote(OTHER + VALIDATOR, 3, newest_proposal(), DSDN_VOTE_ABSTAIN);
            accepted++;
        }
        stage_windows(WINDOWS_A_DAY);
    }
    return stage_end(0, accepted);
}

static void places(void)
{
    for (int i = 0; i < 2; i++) {
        const bool voted_down = i;
        struct row r = row_measure(fill_places, &voted_down);
        row_print(voted_down ? "  and the others vote no, so that the deposits return" : "32 small validators fill all places for proposals", &r,
                  "%llu of %llu other proposals are accepted", (unsigned long long)r.with.count, (unsigned long long)r.without.count);
        SIM_CHECK(!r.with.count && r.without.count == 3 && !row_pays(&r), "the places were not filled");
        SIM_CHECK(voted_down || about(r.cost, 3 * PLACES * DEPOSIT), "ignored proposals do not cost 32,000 a day");
    }
}

/* ---- advisory votes ---- */

/* A million tokens vote yes, from one account or from 100.  Figure: their weight.  Count: the proposal's status. */
static struct run split_votes(bool abuse, const void *terms)
{
    const uint32_t accounts = abuse ? 100 : 1;
    (void)terms;
    stage_begin((struct stage_plan){.stakes = {0, POWER}, .parameters = FULL_MODE});
    for (uint32_t i = 0; i < accounts; i++) {
        stage_pay(PLAYER + WALLET, PLAYER + SPARE + i, MILLION / accounts + TOKEN);
        DO(PLAYER + SPARE + i, delegated, key_of(OTHER + VALIDATOR), {0, MILLION / accounts});
    }
    stage_windows(8);
    DO(OTHER + VALIDATOR, proposal_submitted, .title = title);
    vote(OTHER + VALIDATOR, 3, 1, DSDN_VOTE_NO);
    for (uint32_t i = 0; i < accounts; i++) DO(PLAYER + SPARE + i, community_vote_cast, 1, DSDN_VOTE_YES);
    stage_windows(WINDOWS_A_DAY);
    const struct dsdn_row_proposal *p = dsdn_proposal_of(stage_state(), 1);
    return stage_end(p->community_yes, p->status);
}

void abuse_governance(void)
{
    grants();
    places();
    struct row r = row_measure(split_votes, NULL);
    row_print("A delegator splits its advisory vote over 100 accounts", &r, "weight %llu instead of %llu; the result is the same",
              (unsigned long long)r.with.figure, (unsigned long long)r.without.figure);
    SIM_CHECK(r.with.figure == 10 * r.without.figure && r.with.count == r.without.count && !row_pays(&r), "advisory votes decided something");
}
