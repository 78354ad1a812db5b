/* reports.c: abuses of reports and jail, and the double signature (docs/rules/duty.md). */
#include "tests/simulator/abuses/stage.h"

#include "roles/committee/queries.h"

enum { RIVAL = OTHER + VALIDATOR };

static uint64_t jailings(person first, uint32_t cnt)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < cnt; i++) sum += dsdn_standing_of(stage_state(), key_of(first + i))->jailings;
    return sum;
}

static uint64_t own_stake(person validator)
{
    return dsdn_stake_of(stage_state(), key_of(validator), key_of(validator), DSDN_NODE_ROLE_VALIDATOR);
}

/* Figure: windows that counted.  Count: the player's jailings. */
static struct run void_windows(bool abuse, const void *terms)
{
    (void)terms;
    stage_begin(stage_share(POWER, HALF, NULL));
    stage_silence(PLAYER + VALIDATOR, 4, abuse);
    stage_windows(7 * WINDOWS_A_DAY);
    return stage_end(dsdn_economy_of(stage_state())->windows - 1, jailings(PLAYER + VALIDATOR, 4));
}

/* The same for three weeks.  Figure: windows that counted.  Count: the player's jailings. */
static struct run stay_away(bool abuse, const void *terms)
{
    (void)terms;
    stage_begin(stage_share(POWER, HALF, NULL));
    const uint64_t stake = own_stake(PLAYER + VALIDATOR);
    uint64_t jailed = 0;
    stage_silence(PLAYER + VALIDATOR, 4, abuse);
    stage_windows(UINT64_C(21) * WINDOWS_A_DAY);
    for (uint32_t i = 0; i < 4; i++)
        jailed += !dsdn_validator_active(stage_state(), key_of(PLAYER + VALIDATOR + i));
    SIM_CHECK(own_stake(PLAYER + VALIDATOR) >= stake && !jailings(RIVAL, OTHER_VALIDATORS),
              "the recovery punished somebody");
    return stage_end(dsdn_economy_of(stage_state())->windows - 1, jailed);
}

struct silencing {
    uint64_t power, windows;
    uint64_t fees; /* gas that users pay at the start */
};

/* The player has 40 % of the power, and keeps the reports of a rival with 10 % out of the DA layer.
 * Figure: the rival's stake.  Count: its jailings. */
static struct run silence_rival(bool abuse, const void *terms)
{
    const struct silencing *s = terms;
    stage_begin(stage_share(s->power, 4000, NULL));
    stage_reporter(RIVAL)->silent = abuse;
    if (s->fees) stage_pay_gas(OTHER + WALLET, s->fees);
    stage_windows(s->windows);
    return stage_end(own_stake(RIVAL), jailings(RIVAL, 1));
}

static struct row silence(const char *abuse, struct silencing terms, uint64_t offences)
{
    struct row r = row_measure(silence_rival, &terms);
    uint64_t slashed = r.without.figure - r.with.figure;
    row_print(abuse, &r, "offences of the rival: %llu; it loses %.1f %% of its stake", (unsigned long long)r.with.count,
              100 * tokens(slashed) / tokens(r.without.figure));
    SIM_CHECK(r.with.count == offences && slashed == offences * r.without.figure / 200, "the rival's punishment is wrong");
    return r;
}

/* A validator with a million tokens signs twice.  Count: whether its key is closed. */
static struct run sign_twice(bool abuse, const void *terms)
{
    (void)terms;
    stage_begin((struct stage_plan){.validators = 1, .stakes = {MILLION, POWER}});
    DO(OTHER + WALLET, delegated, key_of(PLAYER + VALIDATOR), {0, MILLION});
    stage_windows(8);
    if (abuse) stage_prove_double_signature(PLAYER + VALIDATOR);
    stage_windows(WINDOWS_A_DAY - 8);
    return stage_end(0, dsdn_validator_closed(stage_state(), key_of(PLAYER + VALIDATOR)));
}

void abuse_reports(void)
{
    struct row r = row_measure(void_windows, NULL);
    row_print("Half of the power stops reporting", &r, "%llu of %llu windows count; %llu validators are jailed",
              (unsigned long long)r.with.figure, (unsigned long long)r.without.figure, (unsigned long long)r.with.count);
    SIM_CHECK(!r.with.figure && !r.with.count && !r.gain && about(r.cost, r.without.received[SIDE_PLAYER]), "void windows paid or jailed");

    r = row_measure(stay_away, NULL);
    row_print("  and stays away", &r, "windows count again after %.1f days; %llu validators are jailed",
              (double)(r.without.figure - r.with.figure) / WINDOWS_A_DAY, (unsigned long long)r.with.count);
    SIM_CHECK(r.with.count == 4 && !r.gain && about(r.with.figure, UINT64_C(7) * WINDOWS_A_DAY),
              "the others did not recover after 14 days");

    r = silence("A rival is silenced for 4 hours", (struct silencing){.power = POWER, .windows = 16}, 0);
    SIM_CHECK(!r.gain, "silencing a rival minted something");
    r = silence("  while users pay 10,000 for gas", (struct silencing){POWER, 16, 10000 * TOKEN}, 0);
    SIM_CHECK(row_pays(&r) && r.gain <= 10000 * TOKEN * 4 / 10 / 10, "the gain exceeds the rival's part of the fees");
    r = silence("A rival is kept off the DA layer for a week", (struct silencing){.power = POWER, .windows = 7 * WINDOWS_A_DAY}, 1);
    SIM_CHECK(!row_pays(&r), "jailing a rival minted something");
    r = silence("  with 300 million staked, where issuance is at its limit", (struct silencing){.power = 3 * POWER, .windows = 7 * WINDOWS_A_DAY}, 1);
    SIM_CHECK(row_pays(&r) && r.gain <= r.without.received[SIDE_PLAYER] / 9, "the gain exceeds the player's part of the rival's rewards");

    r = row_measure(sign_twice, NULL);
    row_print("A validator with a million signs twice", &r, "its key is %s; its delegators had a million too", r.with.count ? "closed" : "open");
    SIM_CHECK(r.with.count && !r.gain && about(r.cost, MILLION / 10) && about((uint64_t)-r.others, MILLION / 10), "the slash is not 10 %%");
}
