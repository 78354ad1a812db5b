#include "client/wallet/hosts.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/duties/hosts.h"
#include "roles/duty/queries.h"
#include "roles/registry/queries.h"
#include "services/host/agreement.h"
#include "statemachine/clock.h"
#include "statemachine/partial.h"

#include <assert.h>
#include <sys/param.h>

#define TOKEN         UINT64_C(100000000)
#define TOKENS(units) ((unsigned long long)((units) / TOKEN))
#define GAS_MONEY     (TOKEN / 4) /* more than all transactions of a plan take */

/* Percentages of a member's power.  Rewards and slashes move a rival by a little. */
enum { RIVAL_PERCENT = 95, LEAVER_PERCENT = 90, SPARE_PERCENT = 80 };

struct planner {
    const struct dsdn_state *s;
    const struct host_wishes *w;
    uint64_t now_ms;
    struct host_plan *plan;
};

/* ---- the state ---- */

/* A tenth above the minimum, so that one slash does not remove the validator. */
uint64_t hosts_stake(const struct dsdn_state *s)
{
    uint64_t least = dsdn_whole(DSDN_SETTING(s, stake_min_validator));
    return least + least / 10;
}

uint64_t hosts_delegated(const struct dsdn_state *s, const uint8_t wallet[32], const uint8_t key[32])
{
    const struct dsdn_row_delegation *d = dsdn_delegation_of(s, wallet, key);
    return d ? d->pending + dsdn_delegation_value(s, d) : 0;
}

uint32_t hosts_of(const struct dsdn_state *s, const uint8_t wallet[32],
                  uint8_t keys[DSDN_DELEGATIONS_MAX][32])
{
    struct dsdn_walk walk;
    uint32_t cnt = 0;
    dsdn_walk_begin(&walk, &s->tables[dsdn_TABLE_delegation], 0, wallet, 32);
    for (uint32_t row; cnt < DSDN_DELEGATIONS_MAX && (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        memcpy(keys[cnt++], dsdn_delegation_at(s, row)->validator, 32);
    return cnt;
}

bool hosts_in_quorum(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_host_has_duty(s, key, DSDN_CERTIFIES);
}

bool hosts_is_leaver(const struct host_wishes *w, const uint8_t key[32])
{
    for (uint32_t i = 0; i < w->leaver_cnt; i++)
        if (dsdn_equal32(w->leavers[i], key)) return true;
    return false;
}

static bool has_seat(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_committee_seated(s, dsdn_head(s)->authority_epoch, key);
}

static uint64_t own_stake(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_stake_of(s, key, key, DSDN_NODE_ROLE_VALIDATOR);
}

/* ---- power ---- */

static uint64_t present_power(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_sys_validator_find(s, key);
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_validator_at(s, row)->stake;
}

/* Once all pending delegations count, and the leavers have lost this wallet's. */
static uint64_t coming_power(const struct planner *p, const uint8_t key[32])
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(p->s, key);
    uint64_t withdrawn = hosts_is_leaver(p->w, key) ? hosts_delegated(p->s, p->w->wallet, key) : 0;
    return own_stake(p->s, key) + dsdn_capped_sub(pool ? pool->bonded + pool->pending : 0, withdrawn);
}

/* Of the members that stay; UINT64_MAX without any. */
static uint64_t weakest_power(const struct dsdn_state *s, const struct host_wishes *w)
{
    const struct dsdn_sys_row_validator *ranked[DSDN_ACTIVE_MAX];
    for (uint32_t i = dsdn_chain_validators(s, ranked, DSDN_ACTIVE_MAX); i--;)
        if (hosts_in_quorum(s, ranked[i]->id) && !hosts_is_leaver(w, ranked[i]->id)) return ranked[i]->stake;
    return UINT64_MAX;
}

static uint64_t percent(uint64_t units, uint64_t parts)
{
    return units / 100 * parts;
}

uint64_t hosts_spare_power(const struct dsdn_state *s, const struct host_wishes *w, uint64_t power)
{
    return percent(MIN(power, weakest_power(s, w)), SPARE_PERCENT) / TOKEN * TOKEN;
}

int hosts_check_spare(const struct dsdn_state *s, const struct host_wishes *w, uint64_t power,
                      struct dsdn_error *error)
{
    uint64_t least = dsdn_succession_least_power(s);
    uint64_t most = dsdn_capped_sub(percent(weakest_power(s, w), LEAVER_PERCENT), hosts_stake(s));
    if (least <= power && power <= most) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "a spare needs over %llu tokens to enter the quorum set, and at most %llu to rank below every member, but would get %llu; %s",
        TOKENS(least), TOKENS(most), TOKENS(power),
        least <= most ? "choose another --power" : "first delegate more to the weakest member");
}

static uint64_t missing_delegation(const struct planner *p, const struct wanted_host *h)
{
    const struct dsdn_row_delegation *d = dsdn_delegation_of(p->s, p->w->wallet, h->key);
    if (!d) return h->power;
    uint64_t missing = dsdn_capped_sub(h->power, dsdn_capped_sub(d->deposited, d->withdrawn));
    /* A delegation returns the few units that buy no share. */
    return missing < MAX(TOKEN, dsdn_whole(DSDN_SETTING(p->s, delegation_min))) ? 0 : missing;
}

static uint64_t final_delegation(const struct planner *p, const struct wanted_host *h)
{
    return dsdn_capped_add(hosts_delegated(p->s, p->w->wallet, h->key), missing_delegation(p, h));
}

/* Half is enough: rewards raise a delegation between two epochs, and a spare need not wait for the rest. */
static bool has_power(const struct planner *p, const struct wanted_host *h)
{
    return present_power(p->s, h->key) > own_stake(p->s, h->key) + final_delegation(p, h) / 2;
}

/* What an active leaver keeps until its successor has its power. */
static uint64_t interim_power(const struct planner *p, const struct wanted_host *successor)
{
    return percent(MIN(final_delegation(p, successor), weakest_power(p->s, p->w)), LEAVER_PERCENT);
}

/* ---- obstacles ---- */

static int check_key(const struct planner *p, const struct wanted_host *h, struct dsdn_error *error)
{
    char key[65];
    dsdn_hex_encode(h->key, 32, key);
    if (dsdn_sys_validator_find(p->s, h->key) != DSDN_NO_ROW && !dsdn_validator_closed(p->s, h->key))
        return DSDN_OK;
    if (own_stake(p->s, h->key) || dsdn_standing_of(p->s, h->key))
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the validator %s is closed for good, or its own stake is below the minimum; replace it", key);
    /* Otherwise a machine could send its stake away, and be paid again. */
    if (agreement_nonce(p->s, h->key) > 1 &&
        dsdn_chain_spendable(p->s, h->key, p->now_ms) <= hosts_stake(p->s))
        return dsdn_fail(error, DSDN_E_AUTHORITY,
                         "the key %s has been used for something else than its stake", key);
    return DSDN_OK;
}

static int check_delegation(const struct planner *p, const struct wanted_host *h, struct dsdn_error *error)
{
    uint8_t keys[DSDN_DELEGATIONS_MAX][32];
    uint64_t units = missing_delegation(p, h), least = dsdn_whole(DSDN_SETTING(p->s, delegation_min));
    uint64_t room =
        dsdn_capped_sub(dsdn_power_room(p->s, h->key), own_stake(p->s, h->key) ? 0 : hosts_stake(p->s));
    if (!dsdn_delegation_of(p->s, p->w->wallet, h->key) &&
        hosts_of(p->s, p->w->wallet, keys) == DSDN_DELEGATIONS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the wallet has %d delegations, which is the limit; end one with `dsdn undelegate`",
                         DSDN_DELEGATIONS_MAX);
    if (units < least) return dsdn_fail(error, DSDN_E_USAGE, "--power must be at least %llu", TOKENS(least));
    if (units > room)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "power_max_bps lets this validator have only %llu more tokens; lower --power",
                         TOKENS(room));
    for (uint32_t i = 0; h->succeeds && i < p->w->leaver_cnt; i++) {
        const uint8_t *leaver = p->w->leavers[i];
        if (dsdn_validator_active(p->s, leaver) && coming_power(p, leaver) > interim_power(p, h))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "the lost validator has %llu tokens that are not this wallet's, so another would be displaced; delegate more to the others and raise --power, or wait until it is jailed",
                TOKENS(coming_power(p, leaver)));
    }
    return DSDN_OK;
}

/* Before the wallet pays, a narrow win is not enough, because it would displace a member. */
static int check_place(const struct planner *p, const struct wanted_host *h, struct dsdn_error *error)
{
    const struct dsdn_table *t = dsdn_table_whole(p->s, dsdn_sys_TABLE_validator);
    uint64_t bar =
        missing_delegation(p, h) ? percent(final_delegation(p, h), RIVAL_PERCENT) : coming_power(p, h->key);
    long long rivals = 0, places = DSDN_SETTING(p->s, max_validators);
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(p->s, row);
        rivals += v->status != DSDN_VALIDATOR_JAILED && !dsdn_equal32(v->id, h->key) &&
                  coming_power(p, v->id) >= bar;
    }
    if (rivals < places) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "other validators with as much power would keep all %lld places; replace one of those, raise --power, or give --spare",
        places);
}

static int check_host(const struct planner *p, const struct wanted_host *h, struct dsdn_error *error)
{
    assert(!hosts_is_leaver(p->w, h->key));
    int rc = dsdn_zero32(h->key) ? DSDN_OK : check_key(p, h, error);
    if (!rc && missing_delegation(p, h)) rc = check_delegation(p, h, error);
    if (!rc && h->needs_place && !dsdn_validator_active(p->s, h->key)) rc = check_place(p, h, error);
    return rc;
}

/* ---- steps ---- */

static void add_step(struct planner *p, enum host_step_kind kind, uint32_t index, uint64_t units, bool is_due)
{
    assert(p->plan->cnt < HOST_STEPS_CAP);
    p->plan->steps[p->plan->cnt++] = (struct host_step){kind, index, units, is_due};
    if (kind != STEP_WEAKEN && kind != STEP_WITHDRAW) p->plan->cost = dsdn_capped_add(p->plan->cost, units);
}

static void add_wait(struct planner *p, enum host_step_kind kind, uint32_t host)
{
    add_step(p, kind, host, 0, false);
}

/* A host registers its address once it follows the log.  So one that cannot start gets no place, and one
 * that is lost later can be found by its address. */
static bool has_started(const struct planner *p, const struct wanted_host *h)
{
    return h->answers && own_stake(p->s, h->key) &&
           (dsdn_node_find(p->s, h->key) != DSDN_NO_ROW || has_seat(p->s, h->key));
}

/* The log would refuse its registration, so it could never be drawn for a committee. */
static bool needs_listing(const struct planner *p, const struct wanted_host *h)
{
    return !dsdn_zero32(h->key) && dsdn_gate_operator(p->s, h->key) &&
           dsdn_node_find(p->s, h->key) == DSDN_NO_ROW;
}

static void plan_start(struct planner *p, uint32_t host)
{
    const struct wanted_host *h = &p->w->hosts[host];
    bool is_known = !dsdn_zero32(h->key);
    uint64_t balance = is_known ? dsdn_chain_spendable(p->s, h->key, p->now_ms) : 0;
    if (!own_stake(p->s, h->key) && balance <= hosts_stake(p->s))
        add_step(p, STEP_PAY_STAKE, host, hosts_stake(p->s) + HOST_FEE_MONEY - balance, is_known);
    if (!needs_listing(p, h)) add_wait(p, STEP_AWAIT_START, host);
}

static void plan_release(struct planner *p, uint32_t host)
{
    const struct wanted_host *h = &p->w->hosts[host];
    uint64_t fee = dsdn_unjail_fee(p->s, dsdn_standing_of(p->s, h->key), dsdn_clock_latest(p->s));
    uint64_t balance = dsdn_chain_spendable(p->s, h->key, p->now_ms);
    if (fee > balance) add_step(p, STEP_PAY_RELEASE, host, fee + HOST_FEE_MONEY - balance, h->agrees);
    add_wait(p, STEP_AWAIT_RELEASE, host);
}

static void plan_weakening(struct planner *p, const struct wanted_host *successor, uint32_t leaver,
                           bool is_due)
{
    const uint8_t *key = p->w->leavers[leaver];
    uint64_t kept = dsdn_capped_sub(interim_power(p, successor), coming_power(p, key));
    kept = MAX(kept, 2 * dsdn_whole(DSDN_SETTING(p->s, delegation_min)));
    uint64_t units = dsdn_capped_sub(hosts_delegated(p->s, p->w->wallet, key), kept);
    if (units > percent(kept, 1)) add_step(p, STEP_WEAKEN, leaver, units, is_due); /* not for each reward */
}

static void plan_power(struct planner *p, uint32_t host, bool is_fit)
{
    const struct wanted_host *h = &p->w->hosts[host];
    uint32_t leaver_cnt = h->succeeds ? p->w->leaver_cnt : 0;
    bool counts = has_power(p, h);
    for (uint32_t i = 0; !counts && i < leaver_cnt; i++) plan_weakening(p, h, i, is_fit);
    if (missing_delegation(p, h)) add_step(p, STEP_DELEGATE, host, missing_delegation(p, h), is_fit);
    if (!counts && final_delegation(p, h)) add_wait(p, STEP_AWAIT_POWER, host);
    for (uint32_t i = 0; i < leaver_cnt; i++) {
        uint64_t units = hosts_delegated(p->s, p->w->wallet, p->w->leavers[i]);
        if (units) add_step(p, STEP_WITHDRAW, i, units, is_fit && counts);
    }
}

static void plan_duties(struct planner *p, uint32_t host)
{
    const uint8_t *key = p->w->hosts[host].key;
    bool all_sit = DSDN_SETTING(p->s, max_validators) <= DSDN_SETTING(p->s, committee_seats);
    bool is_committee_old = all_sit && !has_seat(p->s, key), is_quorum_old = !hosts_in_quorum(p->s, key);
    for (uint32_t i = 0; i < p->w->leaver_cnt; i++) {
        is_committee_old |= has_seat(p->s, p->w->leavers[i]);
        is_quorum_old |= hosts_in_quorum(p->s, p->w->leavers[i]);
    }
    if (!dsdn_validator_active(p->s, key)) add_wait(p, STEP_AWAIT_PLACE, host);
    if (is_committee_old) add_wait(p, STEP_AWAIT_COMMITTEE, host);
    if (is_quorum_old) add_wait(p, STEP_AWAIT_QUORUM, host);
}

static void plan_host(struct planner *p, uint32_t host)
{
    const struct wanted_host *h = &p->w->hosts[host];
    /* A first member that is lost early still gets its delegation, so that it can be replaced as usual. */
    bool runs = has_started(p, h) || (!h->succeeds && hosts_in_quorum(p->s, h->key));
    bool is_jailed = dsdn_validator_jailed(p->s, h->key);
    const uint32_t first = p->plan->cnt;
    if (needs_listing(p, h)) add_wait(p, STEP_AWAIT_LISTING, host);
    if (!runs) plan_start(p, host);
    if (is_jailed) plan_release(p, host);
    plan_power(p, host, runs && !is_jailed);
    if (h->needs_place) plan_duties(p, host);
    for (uint32_t i = first; needs_listing(p, h) && i < p->plan->cnt; i++) p->plan->steps[i].is_due = false;
}

int hosts_plan(const struct dsdn_state *s, const struct host_wishes *w, uint64_t now_ms,
               struct host_plan *plan, struct dsdn_error *error)
{
    struct planner p = {s, w, now_ms, plan};
    plan->cost = plan->cnt = 0;
    for (uint32_t i = 0; i < w->host_cnt; i++) {
        int rc = check_host(&p, &w->hosts[i], error);
        if (rc) return rc;
        plan_host(&p, i);
    }
    uint64_t balance = dsdn_chain_spendable(s, w->wallet, now_ms);
    if (plan->cost <= dsdn_capped_sub(balance, GAS_MONEY)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the wallet needs %llu tokens that it can spend, and has %llu",
                     TOKENS(dsdn_capped_add(plan->cost, GAS_MONEY)) + 1, TOKENS(balance));
}

const struct host_step *hosts_next(const struct host_plan *plan)
{
    for (uint32_t i = 0; i < plan->cnt; i++)
        if (plan->steps[i].is_due) return &plan->steps[i];
    return NULL;
}
