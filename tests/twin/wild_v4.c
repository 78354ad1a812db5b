/* wild_v4.c: the course of a wild log under protocol 4.0.0: its theme, its parameters, and those who act in every batch. */
#include "tests/twin/wild_v6.h"

static const uint64_t two_weeks = 1209600000;

bool at_4(struct wild *w)
{
    return head_number(w, "version") >= DSDN_PROTOCOL(4, 0, 0);
}

uint32_t validator_number(uint32_t i)
{
    return i < VALIDATOR_CNT ? VALIDATORS + i : MORE_VALIDATORS + i - VALIDATOR_CNT;
}

uint32_t a_validator(struct wild *w)
{
    const struct fact *row = one_in(w, 16) ? NULL : some(w, one_in(w, 8) ? "standing" : "validator");
    return row ? (uint32_t)who(row->key.bytes) : validator_number((uint32_t)below(w, VALIDATORS_MOST));
}

uint64_t column_of(struct wild *w, const char *table, const uint8_t *id, const char *column)
{
    const struct fact_table *rows = facts_table(twin_facts(w->twin), table);
    const struct fact *row = id ? facts_by_id(twin_facts(w->twin), table, id) : rows->cnt ? rows->rows[0] : NULL;
    return row ? get(row, column) : 0;
}

uint64_t spendable_by(struct wild *w, int author)
{
    return twin_spendable(w->twin, w->now, id_of((uint32_t)author));
}

uint64_t near_or_extreme(struct wild *w, uint64_t edge)
{
    static const uint64_t extremes[] = {0, 1, 1ull << 57, (1ull << 57) + 1, 1ull << 63, UINT64_MAX - 1, UINT64_MAX};
    return one_in(w, 12) ? extremes[below(w, sizeof extremes / sizeof *extremes)] : near(w, edge);
}

void wild_plan_v4(struct wild *w)
{
    static const enum wild_theme own[] = {WILD_REPORTS, WILD_GOVERNANCE, WILD_DELEGATION, WILD_GOVERNANCE, WILD_SUBSIDY, WILD_REPORTS};
    static const uint64_t units[] = {1000000000, 1000000000, 100000000000, 1ull << 47};
    wild_plan_v3(w, w->seed / 8 * 2 + w->seed % 2);
    if (w->seed % 8 < 6) {
        w->theme = own[w->seed % 8];
        w->paid = w->theme == WILD_SUBSIDY;
        w->upgrade_at = (uint32_t)below(w, 20);
        if (w->theme == WILD_SUBSIDY || !one_in(w, 3)) w->first_version = 3;
    }
    if (w->first_version == 3 && (w->theme == WILD_SUBSIDY || w->theme == WILD_BACKLOG || !one_in(w, 6))) w->first_version = 4;
    w->course = w->first_version == 1 ? WILD_MOVES : WILD_BEGINS_AT_2;
    w->by_way_of_2 &= w->first_version == 1;
    w->by_way_of_3 = one_in(w, 2);
    w->unit = units[below(w, 4)];
    w->validator_cnt = w->theme == WILD_DELEGATION && one_in(w, 2) ? VALIDATORS_MOST : 1 + (uint32_t)below(w, has_theme_v4(w) ? 7 : 4);
    if (w->theme == WILD_SUBSIDY) w->validator_cnt = 1 + (uint32_t)below(w, 2);
    if (w->theme == WILD_REPORTS && w->validator_cnt < 3) w->validator_cnt += 2;
    w->absent = w->theme == WILD_REPORTS || (w->theme != WILD_SUBSIDY && one_in(w, 4)) ? VALIDATORS + 1 : 0;
}

/* ---- parameters ---- */

/* Those that 4.0.0 brought.  Every combination is a valid genesis. */
static const struct choice {
    const char *name;
    int64_t values[4];
} choices[] = {
    {"duty_ms", {1000, 1000, 1500, 3000}},
    {"vote_ms", {1000, 3000, 3000, 6000}},
    {"lock_ms", {1000, 1000, 3000, 5000}},
    {"proposal_threshold", {0, 5000, 5000, 3000000000}},
    {"proposal_deposit", {0, 1000, 1000000, 1000000000}},
    {"delegation_min", {100000000, 100000000, 100000000, 500000000}},
    {"uptime_min_bps", {9000, 9000, 9000, 0}},
    {"jail_ms", {1000, 1000, 3000, 100000}},
    {"issue_model", {0, 1, 2, 2}},
    {"reward_pool", {0, 1000000000, 10000000000000, 20000000000000000}},
    {"subsidy_pool", {0, 1000000, 1000000000000, 20000000000000000}},
    {"reward_years", {0, 0, 1, 20}},
    {"miner_bps", {0, 0, 3000, 10000}},
    {"tariff_mode", {0, 1, 2, 2}},
    {"price_stale_ms", {1000, 5000, 60000, 60000}},
    {"price_emergency", {0, 0, 50000000, 1}},
    {"burn_phase", {0, 1, 2, 2}},
    {"fee_model", {0, 0, 1, 1}},
    {"commission_notice_ms", {1000, 3000, 3000, 100000}},
    {"power_max_bps", {2000, 3334, 10000, 10000}},
    {"slash_burn_bps", {0, 1, 5000, 10000}},
    {"slash_first_bps", {0, 50, 50, 500}},
    {"slash_second_bps", {0, 100, 100, 1000}},
    {"slash_third_bps", {0, 500, 9999, 10000}},
    {"slash_jailed_bps", {0, 1000, 3333, 10000}},
    {"unjail_fee", {0, 1000, 100000000, 100000000000}},
    {"load_target", {1, 5, 10, 1000000}},
    {"subsidy_target", {1000000, 50000000000, 50000000000, 1000000000000000}},
    {"supply_cap", {0, 0, 144115188075855872, 144000000000000000}},
    {"treasury_floor", {0, 0, 1000, 1000000000}},
    {"tariff_storage_min", {1, 1, 1000, 100000000}},
    {"tariff_storage_max", {100000000, 10000000000, 10000000000, 10000000000}},
    {"tariff_compute_min", {1, 1, 500, 1000}},
    {"tariff_compute_max", {1000, 2000, 10000000000, 10000000000}},
    {"tariff_network_min", {1, 1, 500, 1000}},
    {"tariff_network_max", {1000, 2000, 10000000000, 10000000000}},
    {"usd_storage", {1, 100000000, 100000000, 1000000000000}},
    {"usd_compute", {1, 50000000, 50000000, 1000000000000}},
    {"usd_network", {1, 10000000, 10000000, 1000000000000}},
    {"vote_approval_bps", {5001, 5001, 6667, 10000}},
    {"vote_quorum_bps", {1000, 3334, 5000, 9000}},
    {"day_ms", {1000, 1000, 1000, 2500}},
    {"governance_start", {1, 1, 2, 3}},
};
enum { CHOICES = sizeof choices / sizeof *choices };

static uint32_t put_all(struct wild_setting *settings, uint32_t cnt, const struct wild_setting *more)
{
    for (; more->name; more++) cnt = wild_put(settings, cnt, more->name, more->value);
    return cnt;
}

uint32_t wild_genesis_v4(struct wild *w, struct wild_setting *settings, uint32_t cnt)
{
    static const struct wild_setting jail[] = {{"fault_window_ms", 1000000}, {"max_validators", 100}, {"validator_epoch_ms", 1000}, {0}};
    static const struct wild_setting crowd[] = {{"max_validators", 100}, {"unbonding_ms", 1000000}, {"validator_epoch_ms", 1000}, {0}};
    static const struct wild_setting subsidy[] = {
        {"answer_ms", 10000},  {"claim_ms", 1000000}, {"clock_step_ms", 600000},        {"collect_ms", 1000},
        {"day_ms", 1000},      {"duty_ms", 3000},     {"heartbeat_min_interval_ms", 0}, {"liveness_timeout_ms", 60000},
        {"ring_wait_ms", 0},   {"rent_grace_ms", 1000}, {"storage_price", 100000000},   {"tariff_storage_max", 100000000},
        {"price_emergency", 50000000}, {0}};
    if (has_theme_v4(w)) cnt = wild_put(settings, cnt, "unbonding_ms", 1000 + 2000 * (int64_t)below(w, 3));
    if (has_theme_v4(w)) cnt = wild_put(settings, cnt, "validator_epoch_ms", 1000 + 2000 * (int64_t)below(w, 2));
    if (w->theme == WILD_REPORTS && !one_in(w, 4)) cnt = put_all(settings, cnt, jail);
    if (w->theme == WILD_DELEGATION && w->relives) cnt = put_all(settings, cnt, crowd);
    if (w->first_version < 4) return cnt;
    for (const struct choice *c = choices; c < choices + CHOICES; c++) cnt = wild_put(settings, cnt, c->name, c->values[below(w, 4)]);
    if (one_in(w, 8)) cnt = wild_put(settings, cnt, "duty_ms", 0);
    if (!has_theme_v4(w) && !one_in(w, 4)) cnt = wild_put(settings, cnt, "governance_start", 1); /* scripts need the founders */
    if (w->theme != WILD_SUBSIDY) return cnt;
    cnt = wild_put(settings, cnt, "subsidy_pool", one_in(w, 3) ? 1000000 : 1000000000000);
    return put_all(settings, cnt, subsidy);
}

/* The genesis supply plus both pools, unless one of them is about to change. */
static uint64_t promised(struct wild *w)
{
    return column_of(w, "supply", NULL, "issued") + column_of(w, "supply", NULL, "burned") - column_of(w, "supply", NULL, "minted") +
           parameter(w, "reward_pool") + parameter(w, "subsidy_pool");
}

void make_change_v4(struct wild *w, struct draft *d)
{
    static const char *const older[] = {"deadline_budget", "slash_liveness_bps", "max_validators"};
    static const char *const hurdles[] = {"proposal_threshold", "proposal_deposit", "stake_min_validator"};
    static const char *const bounds[] = {"tariff_storage_min", "tariff_storage_max", "tariff_compute_min", "tariff_compute_max"};
    const struct choice *c = &choices[one_in(w, 4) ? 0 : below(w, CHOICES)];
    uint64_t cap = parameter(w, "supply_cap") ? parameter(w, "supply_cap") : 1ull << 57, i = below(w, 12);
    const char *pool = one_in(w, 2) ? "reward_pool" : "subsidy_pool";
    switch (below(w, 11)) {
    case 0: wild_tune(w, d, older[i % 3], (int64_t)(parameter(w, older[i % 3]) + below(w, 4)) - 1); break;
    case 1: wild_tune(w, d, bounds[i % 4], (int64_t)near(w, parameter(w, bounds[i % 4 ^ 1]))); break;
    case 2: wild_tune(w, d, "supply_cap", (int64_t)near(w, one_in(w, 3) ? cap : promised(w))); break;
    case 3: wild_tune(w, d, pool, (int64_t)near(w, parameter(w, pool) + cap - promised(w))); break;
    case 4: wild_tune(w, d, hurdles[i % 3], (int64_t)near(w, column_of(w, "validator", id_of(a_validator(w)), "stake"))); break;
    default: wild_tune(w, d, c->name, c == choices && one_in(w, 4) ? 0 : c->values[below(w, 4)]);
    }
    if (one_in(w, 4)) EVENT_OF(d, param_changed)->effective += below(w, 6);
}

/* ---- those who act by themselves ---- */

static void act(struct wild *w, int event, maker *make)
{
    struct draft d;
    w->room_used = 0;
    wild_empty(w, &d, event);
    make(w, &d);
    wild_say(w, &d);
}

/* After an upgrade, the founders set the new parameters. */
static void founders_tune(struct wild *w)
{
    struct draft d;
    if (w->first_version >= 4 || !head_number(w, "founder_m")) return;
    for (uint32_t n = 0; n < 8 && w->tuned_v4 < CHOICES; n++, w->tuned_v4++) {
        w->room_used = 0;
        wild_tune(w, &d, choices[w->tuned_v4].name, choices[w->tuned_v4].values[below(w, 4)]);
        wild_say(w, &d);
    }
}

static void make_absent_withdrawal(struct wild *w, struct draft *d)
{
    const struct fact *stake = facts_by_pair(twin_facts(w->twin), "stake", id_of(w->absent), id_of(w->absent));
    uint64_t all = stake ? get(stake, "amount") : 0;
    d->author = (int)w->absent;
    EVENT_OF(d, stake_withdraw_requested)->beneficiary = id_of(w->absent);
    EVENT_OF(d, stake_withdraw_requested)->amount.units = near(w, one_in(w, 6) ? all : all / 8);
}

static void validators_report(struct wild *w)
{
    const struct fact_table *validators = facts_table(twin_facts(w->twin), "validator");
    struct draft d;
    if (w->theme == WILD_SUBSIDY && !some(w, "pot")) return; /* the first month begins when data is stored */
    bool jailed = column_of(w, "standing", id_of(w->absent), "jailed_until");
    if (jailed && one_in(w, 6)) act(w, dsdn_EVENT_stake_withdraw_requested, make_absent_withdrawal);
    if (jailed && one_in(w, 2)) act(w, dsdn_EVENT_unjail_requested, make_unjail_requested);
    for (uint32_t i = 0; i < validators->cnt; i++) {
        const uint8_t *id = validators->rows[i]->key.bytes;
        if (get(validators->rows[i], "status") != 1 || column_of(w, "standing", id, "window_end") >= current_window(w)) continue;
        if (is_on_strike(w, i)) continue;
        if (who(id) == (int)w->absent ? !one_in(w, 16) : one_in(w, 16)) continue;
        w->room_used = 0;
        fill_report(w, &d, who(id));
        wild_say(w, &d);
    }
}

/* How a validator votes on a proposal; 0: not now.  Most proposals pass, and some are vetoed during their lock. */
static uint8_t opinion(struct wild *w, const struct fact *proposal, const struct fact *ballot)
{
    uint64_t mood = get(proposal, "ordinal") % 10;
    if (get(proposal, "status") != 0) return get(proposal, "status") == 1 && !get(proposal, "unlocked") && mood == 0 ? 4 : 0;
    if (get(ballot, "vote") || mood == 9 || one_in(w, 8)) return 0;
    return mood < 7 ? 1 : (uint8_t)(1 + below(w, 4));
}

static void validators_govern(struct wild *w)
{
    struct facts *facts = twin_facts(w->twin);
    const struct fact_table *ballots = facts_table(facts, "ballot"), *proposals = facts_table(facts, "proposal");
    struct draft d;
    for (uint32_t i = 0; i < ballots->cnt; i++) {
        struct key k = key_of(ballots->rows[i]->key.bytes, 8);
        uint8_t vote = opinion(w, facts_find(facts, "proposal", &k), ballots->rows[i]);
        if (!vote) continue;
        w->room_used = 0;
        wild_empty(w, &d, dsdn_EVENT_vote_cast);
        d.author = who(ballots->rows[i]->key.bytes + 8);
        *EVENT_OF(&d, vote_cast) = (struct dsdn_ev_vote_cast){.proposal = dsdn_load64_be(k.bytes), .vote = vote};
        wild_say(w, &d);
    }
    for (uint32_t i = 0; i < proposals->cnt; i++) {
        const struct fact *p = proposals->rows[i];
        if (get(p, "status") != 1 || !get(p, "action_type") || !one_in(w, get(p, "unlocked") ? 3 : 8)) continue;
        w->room_used = 0;
        fill_execution(w, &d, p);
        wild_say(w, &d);
    }
}

static void nodes_serve(struct wild *w)
{
    const struct fact_table *nodes = facts_table(twin_facts(w->twin), "node");
    struct draft d;
    for (uint32_t i = 0; i < nodes->cnt; i++) {
        const uint8_t *id = nodes->rows[i]->key.bytes;
        w->room_used = 0;
        wild_empty(w, &d, dsdn_EVENT_node_heartbeat);
        EVENT_OF(&d, node_heartbeat)->node_id = id;
        d.author = who(id);
        if (!one_in(w, 3)) wild_say(w, &d);
        if (column_of(w, "economy", NULL, "claims_end") + head_number(w, "outage_ms") <= w->now) continue;
        fill_subsidy_claim(w, &d, id);
        wild_say(w, &d);
    }
}

/* One wallet delegates to every validator in turn, and takes its first delegation back unit by unit. */
static void wallet_spreads(struct wild *w)
{
    const struct fact *first = facts_by_pair(twin_facts(w->twin), "delegation", id_of(WALLETS + 1), id_of(VALIDATORS));
    uint32_t next = first ? validator_number((uint32_t)(head_number(w, "sequence") % w->validator_cnt)) : VALIDATORS;
    struct draft d;
    wild_empty(w, &d, dsdn_EVENT_delegated);
    *EVENT_OF(&d, delegated) = (struct dsdn_ev_delegated){id_of(next), {0, parameter(w, "delegation_min") + 1000}};
    d.author = WALLETS + 1;
    if (!first || next != VALIDATORS) wild_say(w, &d);
    wild_empty(w, &d, dsdn_EVENT_undelegated);
    *EVENT_OF(&d, undelegated) = (struct dsdn_ev_undelegated){id_of(VALIDATORS), {0, 1}};
    d.author = WALLETS + 1;
    if (first) wild_say(w, &d);
}

/* The gap before the next batch; 0 leaves it to chance. */
static uint64_t next_gap(struct wild *w)
{
    if (w->theme == WILD_SUBSIDY) return !some(w, "pot") ? 0 : one_in(w, 40) ? 30000 * (1 + below(w, 12)) : 2500 + below(w, 1000);
    if (w->theme == WILD_GOVERNANCE && one_in(w, 40)) return two_weeks + below(w, 5000);
    return has_theme_v4(w) && one_in(w, 80) ? 400000 : 0; /* more than a year */
}

void wild_act(struct wild *w)
{
    founders_tune(w);
    validators_report(w);
    validators_govern(w);
    if (w->theme == WILD_SUBSIDY) nodes_serve(w);
    if (w->theme == WILD_SUBSIDY && one_in(w, 12)) act(w, dsdn_EVENT_emergency_action_taken, make_emergency_action_taken);
    if (w->theme == WILD_DELEGATION && w->relives) wallet_spreads(w);
    if (!has_theme_v4(w) && one_in(w, 4)) act(w, dsdn_EVENT_delegated, make_delegated);
    w->sleep_ms = next_gap(w);
}
