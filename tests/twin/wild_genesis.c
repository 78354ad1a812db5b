/* wild_genesis.c: what a wild log is about, its genesis, and what founders change of it. */
#include "tests/twin/wild_v6.h"
#include "tests/twin/wild_v8.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- parameters ---- */

struct parameter_choice {
    const char *name;
    int64_t values[4];
};

/* Small values, so that limits and ends are reached; sorted by name, as a genesis lists them. */
static const struct parameter_choice parameter_choices[] = {
    {"affinity_transfer_min", {100, 100, 1000, 1}},
    {"affinity_window_ms", {1000, 5000, 100000, 1000}},
    {"answer_ms", {1000, 1000, 5000, 60000}},
    {"attest_every", {1, 2, 3, 1}},
    {"ban_ms", {1000, 5000, 100000, 1000}},
    {"bring_ms", {60000, 1000000, 10000000, 10000000}},
    {"challenge_bond", {1, 100, 100, 1000}},
    {"challenge_max_ms", {5000, 1000000, 1000000, 1000000}},
    {"challenge_mb_ms", {0, 1000, 1000, 86400000}},
    {"challenge_ms", {1000, 30000, 100000, 1000000}},
    {"claim_ms", {60000, 60000, 100000, 31536000000}},
    {"cycle_price", {0, 1000, 1000000, 1000000000}},
    {"deadline_budget", {20000, 20000, 3, 1}},
    {"direct_fee", {0, 10, 100, 1000000}},
    {"direct_free_ms", {0, 1000, 100000, 100000}},
    {"fault_window_ms", {1000, 100000, 1000000, 1000000}},
    {"gate_pilot", {0, 0, 0, 1}},
    {"gpu_price", {0, 1000, 1000000, 1000000000}},
    {"handoff_ms", {1000, 1000, 5000, 86400000}},
    {"heartbeat_min_interval_ms", {0, 1000, 1000, 60000}},
    {"leave_ms", {1, 1, 1000, 5000}},
    {"liveness_timeout_ms", {60000, 60000, 60000, 60001}},
    {"max_validators", {1, 2, 3, 100}},
    {"memory_price", {0, 10000, 1000000, 1000000000}},
    {"network_price", {0, 1000, 1000000, 1000000000}},
    {"proof_rest_ms", {0, 0, 0, 1000}},
    {"receipt_min", {0, 1, 1, 100}},
    {"rent_grace_ms", {0, 999, 1000, 60000}},
    {"rent_look_ms", {1000, 1000, 5000, 60000}},
    {"row_fee", {0, 10, 10, 300}},
    {"slash_accusation_bps", {500, 500, 10000, 0}},
    {"slash_cooldown_ms", {1, 1000, 5000, 100000}},
    {"slash_corruption_bps", {500, 3333, 10000, 0}},
    {"slash_double_sign_bps", {1000, 9999, 1, 5000}},
    {"slash_fraud_bps", {1000, 1000, 10000, 1}},
    {"slash_liveness_bps", {50, 5000, 10000, 1}},
    {"stake_min_datacenter", {2000, 2000, 2000, 0}},
    {"stake_min_reguler", {1000, 1000, 1000, 0}},
    {"stake_min_validator", {5000, 5000, 5000, 1}},
    {"storage_price", {0, 1000000000, 10000000000, 10000000000}},
    {"transfer_fee", {0, 5, 5, 1000}},
    {"turn_ms", {60000, 60000, 60000, 100000}},
    {"unbonding_ms", {1000, 5000, 100000, 1000}},
    {"validator_epoch_ms", {1000, 5000, 60000, 1000}},
};

enum { PARAMETER_CHOICES = sizeof parameter_choices / sizeof *parameter_choices };

/* Version 2 brought it. */
static bool is_new(const struct parameter_choice *c)
{
    return dsdn_parameter_find(c->name, strlen(c->name))->since > DSDN_PROTOCOL(1, 0, 0);
}

/* Paid work brought it: no other log has it. */
static bool is_paid(const struct parameter_choice *c)
{
    return strstr(c->name, "_price") || strncmp(c->name, "rent_", 5) == 0 ||
           strncmp(c->name, "challenge_", 10) == 0 || strcmp(c->name, "claim_ms") == 0 ||
           strcmp(c->name, "slash_accusation_bps") == 0 || strcmp(c->name, "slash_fraud_bps") == 0 ||
           strcmp(c->name, "turn_ms") == 0 ||
           strcmp(c->name, "receipt_min") == 0;
}

bool wild_new_parameter(struct wild *w, struct draft *d)
{
    while (w->tuned < PARAMETER_CHOICES &&
           (!is_new(&parameter_choices[w->tuned]) || (is_paid(&parameter_choices[w->tuned]) && !w->paid)))
        w->tuned++;
    if (w->tuned == PARAMETER_CHOICES || !head_number(w, "has_primary")) return false;
    const struct parameter_choice *c = &parameter_choices[w->tuned++];
    if (one_in(w, 2)) return false;
    wild_tune(w, d, c->name, c->values[below(w, 4)]);
    return true;
}

void wild_terms(struct wild *w, struct draft *d)
{
    const struct parameter_choice *c;
    do c = &parameter_choices[below(w, PARAMETER_CHOICES)];
    while (!is_paid(c));
    wild_tune(w, d, c->name, c->values[below(w, 4)]);
}

/* ---- genesis ---- */

static void append(struct dsdn_list *list, const void *bytes, uint32_t len)
{
    memcpy((uint8_t *)(uintptr_t)list->items + list->len, bytes, len);
    list->len += len;
}

/* cnt people from `first` on, sorted. */
static struct dsdn_list sorted_people(struct wild *w, uint32_t first, uint32_t cnt)
{
    uint8_t *ids = room(w, 32u * cnt + 1);
    for (uint32_t i = 0; i < cnt; i++) memcpy(ids + 32 * i, id_of(first + i), 32);
    sort_ids(ids, cnt);
    return (struct dsdn_list){ids, cnt, 32 * cnt};
}

static void genesis_parameters(struct wild *w, struct dsdn_ev_genesis_declared *g)
{
    bool limits = w->theme >= WILD_PENDING;
    struct wild_setting settings[DSDN_PARAMETER_CNT];
    uint32_t cnt = 0;
    g->params.items = room(w, 8192);
    for (size_t i = 0; i < PARAMETER_CHOICES; i++) {
        const struct parameter_choice *c = &parameter_choices[i];
        if (is_new(c) && w->course != WILD_BEGINS_AT_2) continue;
        if (is_paid(c) && !w->paid) continue;
        int64_t chosen = c->values[below(w, 4)];
        if (limits && strcmp(c->name, "gate_pilot") == 0) chosen = 0;
        if (limits && !w->paid && strcmp(c->name, "unbonding_ms") == 0) chosen = 1000000;
        if (w->paid && strcmp(c->name, "handoff_ms") == 0) /* old committees sign too */
            chosen = one_in(w, 2) ? 86400000 : 60000;
        if (limits && strcmp(c->name, "deadline_budget") == 0 && w->theme != WILD_SWEEP &&
            !(w->paid && one_in(w, 2)))
            chosen = 20000;
        if (one_in(w, 8) && strncmp(c->name, "stake_min", 9) != 0 && strncmp(c->name, "affinity", 8) != 0 &&
            !is_paid(c))
            continue;
        settings[cnt++] = (struct wild_setting){c->name, chosen};
    }
    if (w->reaches_3) cnt = wild_genesis_v3(w, settings, cnt);
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t len = (uint8_t)strlen(settings[i].name), value[8];
        append(&g->params, &len, 1);
        append(&g->params, settings[i].name, len);
        dsdn_store64(value, (uint64_t)settings[i].value);
        append(&g->params, value, 8);
        g->params.count++;
    }
}

static void genesis_people(struct wild *w, struct dsdn_ev_genesis_declared *g)
{
    uint8_t record[128], *at;
    bool rich = w->theme >= WILD_PENDING || (w->course == WILD_MOVES && one_in(w, 2));
    g->allocations.items = room(w, 4096);
    for (uint32_t i = 0; i < WALLET_CNT + VALIDATOR_CNT + 1; i++) { /* vesting starts around the genesis */
        uint32_t whose = i < WALLET_CNT                   ? WALLETS + i
                         : i < WALLET_CNT + VALIDATOR_CNT ? VALIDATORS + i - WALLET_CNT
                                                          : NODES + 4;
        bool vests = one_in(w, 4);
        uint64_t numbers[3] = {vests ? 999000 + below(w, 3) * 1000 : 0, vests ? below(w, 4) : 0,
                               vests ? below(w, 200) : 0};
        memcpy(record, id_of(whose), 32);
        record[32] = one_in(w, 12);
        dsdn_store64(record + 33, w->gas && !one_in(w, 16) ? 10000000000 : rich ? 10000000 : 1000 + below(w, 100000));
        if (w->reaches_4 && !one_in(w, 16)) dsdn_store64(record + 33, w->unit * (10 + below(w, 22)));
        memcpy(record + 41, numbers, 24);
        record[65] = (uint8_t)i;
        append(&g->allocations, record, 66);
        g->allocations.count++;
    }
    g->validators.items = room(w, 2048);
    uint64_t validators = below(w, 4);
    if (w->paid && one_in(w, 2)) validators = 3; /* of whom a committee may be */
    if (w->reaches_4 && (has_theme_v4(w) || validators < 3)) validators = w->validator_cnt;
    bool large = w->reaches_4 && !one_in(w, 4);
    for (uint32_t i = 0; i < validators; i++) {
        memcpy(record, id_of(validator_number(i)), 32);
        record[32] = one_in(w, 12);
        dsdn_store64(record + 33, one_in(w, 8) ? 0 : 4999 + below(w, 3) * 1000);
        if (large && !one_in(w, 16)) dsdn_store64(record + 33, w->unit * (validator_number(i) == w->absent ? 1 : 2 + below(w, 3)));
        if (w->theme == WILD_AUCTIONS && w->seed % 2) dsdn_store64(record + 33, w->unit); /* so that votes can tie */
        at = dsdn_varint_put(record + 41, 1);
        *at++ = (uint8_t)('a' + i);
        append(&g->validators, record, (uint32_t)(at - record));
        g->validators.count++;
    }
    g->coordinator = id_of(AUTHORITIES);
    if (validators < 3 || (!one_in(w, 2) && !w->paid)) return;
    g->coordinator = NULL; /* a committee of three */
    g->group_public = id_of(AUTHORITIES);
    g->committee_threshold = one_in(w, 2) ? 2 : 3;
    g->committee.items = room(w, 1024);
    for (uint32_t i = 0; i < 3; i++) {
        memcpy(record, id_of(SEATS + i), 32);
        memcpy(record + 32, id_of(VALIDATORS + i), 32);
        memset(record + 64, (int)i, 32);
        dsdn_store16(record + 96, (uint16_t)(i + 1));
        append(&g->committee, record, 98);
        g->committee.count++;
    }
}

void wild_begin(struct wild *w, uint64_t seed, struct played_log *log)
{
    static const uint8_t zero[32];
    struct dsdn_error error = DSDN_ERROR_INIT;
    memset(w, 0, sizeof *w);
    memset(log, 0, sizeof *log);
    dsdn_random_seed(&w->random, seed);
    w->seed = seed;
    /* Scripts that fill something up are long: one log in five. */
    w->theme = (enum wild_theme)(seed % 30 < 24 ? seed % 8 : WILD_PENDING + seed % 30 - 24);
    w->course = (enum wild_course)((seed + seed / 30) % WILD_COURSES);
    if (w->theme == WILD_UPGRADES && w->course == WILD_MOVES) w->course = WILD_BEGINS_AT_2;
    w->paid = seed / 30 % 6 == 5;
    if (w->paid) {
        w->theme = seed % 30 == 13 ? WILD_CROWD : seed % 2 ? WILD_RENT : WILD_WORK;
        w->course = seed % 8 < 6 ? WILD_BEGINS_AT_2 : WILD_MOVES;
    }
    w->reaches_3 = seed >= first_seed_v3;
    w->reaches_4 = seed >= first_seed_v4;
    w->reaches_5 = seed >= first_seed_v5;
    w->reaches_6 = seed >= first_seed_v6;
    w->reaches_7 = seed >= first_seed_v7;
    w->reaches_8 = seed >= first_seed_v8;
    if (w->reaches_8)
        wild_plan_v8(w);
    else if (w->reaches_7)
        wild_plan_v7(w);
    else if (w->reaches_6)
        wild_plan_v6(w);
    else if (w->reaches_5)
        wild_plan_v5(w);
    else if (w->reaches_4)
        wild_plan_v4(w);
    else if (w->reaches_3)
        wild_plan_v3(w, seed);
    w->move_at = (uint32_t)below(w, 60);
    w->steady = one_in(w, w->theme == WILD_FAULTS || w->paid ? 2 : 8);
    w->relives = one_in(w, 2);
    w->verified = below(w, 16) == 0 && w->theme != WILD_TENANTS;
    w->event_target = UINT32_MAX;
    w->node_cnt = 3 + (uint32_t)below(w, 6);
    w->zone_cnt = 1 + (uint32_t)below(w, 4);
    uint64_t primary = w->theme == WILD_PENDING || w->theme == WILD_FALLBACK || below(w, 8);
    uint64_t level =
        w->theme == WILD_UNBONDING || w->theme == WILD_CHAIN || w->theme == WILD_FAULTS || below(w, 4);
    if (w->theme == WILD_CROWD || w->theme == WILD_SWEEP || w->theme == WILD_FULL) level = below(w, 8) == 0;
    if (w->theme == WILD_CROWD) w->node_cnt = 18, w->zone_cnt = 2 + (uint32_t)below(w, 18);
    if (w->theme == WILD_SWEEP || w->theme == WILD_FULL) w->node_cnt = 2;
    if (w->theme == WILD_LEAVING || w->theme == WILD_OUTAGES || w->theme == WILD_STRIPES ||
        (w->reaches_3 && w->theme == WILD_WORK))
        w->node_cnt = 6 + (uint32_t)below(w, 5);
    if (w->theme == WILD_STRIPES && w->relives) w->zone_cnt = 2;
    if (w->theme == WILD_BACKLOG || w->theme == WILD_QUOTA) level = 1;
    if (w->theme == WILD_TENANTS) w->node_cnt = 1;
    if (has_theme_v4(w)) w->node_cnt = w->theme == WILD_REPORTS ? 5 : 2, level = !one_in(w, 24);
    uint64_t founders = w->theme >= WILD_PENDING ? 1 : below(w, FOUNDER_CNT + 1);
    if (w->reaches_5 || w->theme == WILD_LOCKS) level = 1, founders = !one_in(w, 6);
    if (w->theme == WILD_GOVERNANCE) founders = below(w, FOUNDER_CNT + 1);
    if (w->course == WILD_MOVES && !founders && !w->reaches_3) founders = 1;
    uint64_t quorum = below(w, 4) ? 1 + below(w, 5) : 0;
    static const uint8_t percents[] = {67, 67, 68, 75, 99, 100};
    struct dsdn_ev_genesis_declared g = {
        .network_id = {(const uint8_t *)"wild", 4},
        .da_namespace = zero,
        .da_start_hash = zero,
        .version_major = w->reaches_3 ? w->first_version : w->course == WILD_BEGINS_AT_2 ? 2 : 1,
        .quorum_members = sorted_people(w, QUORUM, (uint32_t)quorum),
        .quorum_threshold_pct = quorum ? percents[below(w, 6)] : 0,
        .chain_profile = DSDN_PROFILE_DEVNET,
        .feature_level = (uint8_t)(w->paid ? 2 - (seed % 15 == 7 && w->theme != WILD_TENANTS) : level != 0),
        .genesis_time = 1000000,
        .founder_keys = sorted_people(w, FOUNDERS, (uint32_t)founders),
        .founder_m = founders ? (uint8_t)(1 + below(w, founders < 3 ? founders : 3)) : 0,
        .tss_transcript = zero,
    };
    if (primary) {
        g.da_chain_id = (struct dsdn_view){(const uint8_t *)"mock", 4};
        g.da_start = 100;
        g.da_start_hash = thing(w, "header", 100);
    }
    genesis_parameters(w, &g);
    genesis_people(w, &g);
    if (dsdn_genesis_encode(&log->genesis, &g, &error)) {
        fprintf(stderr, "wild: seed %llu: %s\n", (unsigned long long)seed, error.message);
        abort();
    }
    log->seed = seed;
    log->verified = w->verified;
}
