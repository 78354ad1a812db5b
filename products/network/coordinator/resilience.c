#include "products/network/coordinator/resilience.h"

#include "roles/governance/queries.h"
#include "statemachine/catalogue.h"

#include <stdlib.h>

#define GUIDE "docs/guide/public-network.md"

enum {
    FOUNDERS_MIN = 3,
    DEFAULT_FOUNDERS_MAX = 7, /* a majority of them signs each decision by hand */
    QUORUM_PERCENT = 67
};

/* The validators with the most stake, in descending order. */
struct ranking {
    struct dsdn_rec_validator_entry best[GENESIS_KEYS_MAX + 1]; /* the last place is scratch */
    uint32_t cnt;
    uint32_t staked; /* all validators with stake, */
    uint64_t total;  /* and its sum */
};

static struct ranking rank_validators(const struct dsdn_list *validators)
{
    struct ranking r = {.cnt = 0};
    struct dsdn_rec_validator_entry v;
    const uint8_t *at = validators->items;
    for (uint32_t i = 0; i < validators->count && (at = dsdn_get_validator_entry(at, validators->items + validators->len, &v)); i++) {
        if (!v.stake.units) continue;
        uint32_t place = r.cnt;
        for (; place && r.best[place - 1].stake.units < v.stake.units; place--) r.best[place] = r.best[place - 1];
        r.best[place] = v;
        r.cnt += r.cnt < GENESIS_KEYS_MAX;
        r.staked++;
        r.total += v.stake.units;
    }
    return r;
}

static struct dsdn_list best_keys(const struct ranking *r, uint32_t most, struct genesis_keys *k)
{
    for (k->cnt = 0; k->cnt < r->cnt && k->cnt < most; k->cnt++) memcpy(k->keys[k->cnt], r->best[k->cnt].id, 32);
    return genesis_keys_sorted(k);
}

static int replace(struct dsdn_genesis *genesis, const struct dsdn_ev_genesis_declared *g, struct dsdn_error *error)
{
    struct dsdn_genesis changed;
    int rc = dsdn_genesis_encode(&changed, g, error);
    if (rc) return rc;
    dsdn_genesis_free(genesis);
    *genesis = changed;
    return DSDN_OK;
}

int resilience_complete(struct dsdn_genesis *genesis, bool no_recovery, struct dsdn_error *error)
{
    struct dsdn_ev_genesis_declared g = genesis->event;
    struct genesis_keys quorum, founders;
    if (g.chain_profile == DSDN_PROFILE_DEVNET) return DSDN_OK;
    const struct ranking ranking = rank_validators(&g.validators);
    bool by_validators = !no_recovery && ranking.cnt >= RESILIENCE_MEMBERS_MIN;
    if (by_validators && !g.quorum_members.count) {
        g.quorum_members = best_keys(&ranking, GENESIS_KEYS_MAX, &quorum);
        g.quorum_threshold_pct = QUORUM_PERCENT;
    }
    if (!g.founder_keys.count && g.coordinator) {
        g.founder_keys = by_validators ? best_keys(&ranking, DEFAULT_FOUNDERS_MAX, &founders) : (struct dsdn_list){g.coordinator, 1, 32};
        g.founder_m = (uint8_t)(g.founder_keys.count / 2 + 1);
    }
    return replace(genesis, &g, error);
}

static bool lists_limit(const struct dsdn_ev_genesis_declared *g)
{
    const uint8_t *at = g->params.items;
    for (uint32_t i = 0; i < g->params.count; i++, at += 1 + *at + 8)
        if (dsdn_parameter_find(at + 1, *at) == &dsdn_parameters[DSDN_PARAMETER_max_validators]) return true;
    return false;
}

/* Only founders who decide alone can open it again. */
static bool can_close_staking(const struct dsdn_ev_genesis_declared *g, const struct profile *profile)
{
    int64_t usual = parameters_initial(DSDN_PARAMETER_stake_min_validator, profile, false);
    return !g->validators.count && g->founder_m && dsdn_genesis_parameter(g, DSDN_PARAMETER_governance_start) == DSDN_MODE_BOOTSTRAP &&
           dsdn_genesis_parameter(g, DSDN_PARAMETER_stake_min_validator) == usual;
}

int resilience_guard(struct dsdn_genesis *genesis, const struct profile *profile, bool keeps_minimum, struct dsdn_error *error)
{
    struct dsdn_ev_genesis_declared g = genesis->event;
    struct parameters p = {.token_nano_usd = 0};
    if (g.chain_profile == DSDN_PROFILE_DEVNET || !g.feature_level) return DSDN_OK;
    bool closes = !keeps_minimum && can_close_staking(&g, profile);
    if (!closes && !profile) return DSDN_OK;
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        p.chosen[i] = true;
        p.value[i] = dsdn_genesis_parameter(&g, i);
    }
    uint32_t staked = rank_validators(&g.validators).staked;
    if (!lists_limit(&g)) p.value[DSDN_PARAMETER_max_validators] = staked > RESILIENCE_MEMBERS_MIN ? staked : RESILIENCE_MEMBERS_MIN;
    if (closes) p.value[DSDN_PARAMETER_stake_min_validator] = INT64_MAX;
    g.params = parameters_list(&p, profile, dsdn_genesis_version(&g), false);
    return replace(genesis, &g, error);
}

static bool quorum_needs_all(const struct dsdn_ev_genesis_declared *g)
{
    return g->quorum_members.count && dsdn_quorum_needed(g->quorum_members.count, g->quorum_threshold_pct) >= g->quorum_members.count;
}

static bool has_few_founders(const struct dsdn_ev_genesis_declared *g)
{
    return g->founder_keys.count && g->founder_keys.count < FOUNDERS_MIN;
}

int resilience_check(const struct dsdn_ev_genesis_declared *g, const struct profile *profile, struct dsdn_error *error)
{
    if (!profile_needs_recovery(profile)) return DSDN_OK;
    const char *need = g->quorum_members.count < RESILIENCE_MEMBERS_MIN ? "a quorum set of at least four validators, which can replace a lost sequencer"
                       : quorum_needs_all(g)                            ? "a --quorum-threshold that the set reaches without one of its members"
                       : has_few_founders(g)                            ? "at least three founders; without --founder, the validators are the founders"
                                                                        : NULL;
    if (!need) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the profile %s needs %s. See " GUIDE ", or pass --no-recovery to accept that one key can end the network",
                     profile->name, need);
}

static const char *sequencer_risk(const struct dsdn_ev_genesis_declared *g)
{
    if (!g->coordinator)
        return g->committee_threshold < g->committee.count ? NULL : "warning: every member of the committee must sign, so the log stops with any one";
    if (dsdn_genesis_parameter(g, DSDN_PARAMETER_rotation))
        return "warning: the log stops with its one coordinator, until the validators run coordinators with --seat and have taken over";
    return "warning: the log stops whenever its one coordinator does; " GUIDE " sets up a committee";
}

static const char *quorum_risk(const struct dsdn_ev_genesis_declared *g)
{
    if (!g->quorum_members.count)
        return "warning: there is no quorum set: if the sequencer's key is lost, the network ends for good, with all balances. Back up that key, "
               "or make the genesis again with at least four validators (" GUIDE ")";
    return quorum_needs_all(g) ? "warning: every member of the quorum set must sign, so one lost key disables it for good" : NULL;
}

static const char *stake_risk(const struct dsdn_ev_genesis_declared *g)
{
    const struct ranking r = rank_validators(&g->validators);
    if (!r.cnt || r.best[0].stake.units < r.total / 3) return NULL;
    return "warning: one validator has a third of the stake or more, so checkpoints and prices can depend on it";
}

void resilience_warn(const struct dsdn_ev_genesis_declared *g, const struct genesis_options *o)
{
    if (!o->notice || g->chain_profile == DSDN_PROFILE_DEVNET) return;
    const char *const risks[] = {
        sequencer_risk(g), quorum_risk(g), stake_risk(g),
        has_few_founders(g) ? "warning: there are fewer than three founders: if one of their keys is lost, they can never decide again" : NULL};
    for (size_t i = 0; i < sizeof risks / sizeof *risks; i++)
        if (risks[i]) o->notice(o->self, true, risks[i]);
}
