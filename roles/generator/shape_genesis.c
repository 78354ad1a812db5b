/* shape_genesis.c: the shapes, and the genesis of their networks. */
#include "roles/gas/queries.h"
#include "roles/generator/shape_model.h"

#include <stdlib.h>

static const struct shape shapes[] = {
    {.name = "idle"},
    {.name = "quiet", .nodes = 12, .users = 3, .files = 5, .visit_ms = 3600000, .user_odds = 75, .node_odds = 55},
    {.name = "busy", .nodes = 6, .users = 32, .files = 1, .visit_ms = 0, .user_odds = 35, .node_odds = 33},
};

/* What `dsdn-coordinator init` declares on Celestia's mainnet, by name.  It is a copy so that generated logs keep their bytes;
 * a test says when the two differ. */
static const struct parameter {
    const char *name;
    uint64_t value;
} parameters[] = {
    {"challenge_ms", 10800000},
    {"committee_seats", 13},
    {"gas_price_min", DSDN_GAS_PRICE_PUBLIC},
    {"leave_ms", 1200000},
    {"publisher_reward_bps", DSDN_PUBLISHER_REWARD_BPS_PUBLIC},
    {"turn_ms", 10800000},
};

/* What it declares with --profile mainnet and protocol 6.0.0. */
static const struct parameter mainnet[] = {
    {"attest_every", 4000},
    {"challenge_ms", 10800000},
    {"committee_seats", 13},
    {"cycle_price", 1666666},
    {"duty_ms", 900000},
    {"gas_price_min", 8},
    {"issue_model", 2},
    {"leave_ms", 86400000},
    {"network_price", 20000000},
    {"price_emergency", 50000000},
    {"publisher_reward_bps", 500},
    {"rent_grace_ms", 2592000000},
    {"reward_pool", 50000000000000000},
    {"rotation", 1},
    {"row_deposit", 1000000},
    {"row_fee", 1000000},
    {"storage_price", 66666666},
    {"subsidy_cap_bps", 2800},
    {"subsidy_pool", 10000000000000000},
    {"supply_cap", 100000000000000000},
    {"tariff_mode", 1},
    {"turn_ms", 10800000},
    {"uptime_min_bps", 7500},
    {"validator_absence_ms", 1209600000},
    {"worker_score_min", 70},
    {"worker_vram_mb_min", 16384},
};

enum {
    PARAMETER_CNT = sizeof parameters / sizeof *parameters,
    MAINNET_CNT = sizeof mainnet / sizeof *mainnet,
    PARAMETER_LEN_MAX = 1 + 48 + 8,
    ALLOCATION_LEN = 32 + 9 + 3 * 8 + 1,
    VALIDATOR_LEN = 42 /* a `validator_entry` without a name */
};

int shape_find(const char *name, const struct shape **shape, struct dsdn_error *error)
{
    for (*shape = shapes; *shape < shapes + sizeof shapes / sizeof *shapes; ++*shape)
        if (strcmp((*shape)->name, name) == 0) return DSDN_OK;
    *shape = shapes;
    return dsdn_fail(error, DSDN_E_USAGE, "unknown shape \"%.32s\"; choose quiet or busy", name);
}

void dsdn_shape_sequencer(uint64_t seed, struct dsdn_sign_key *key)
{
    generator_key(seed, KEY_COORDINATOR, 0, key);
}

static struct dsdn_list put_parameters(const struct parameter *list, uint32_t cnt, uint8_t *out)
{
    uint8_t *at = out;
    for (uint32_t i = 0; i < cnt; i++) {
        size_t len = strlen(list[i].name);
        *at++ = (uint8_t)len;
        memcpy(at, list[i].name, len);
        dsdn_store64(at + len, list[i].value);
        at += len + 8;
    }
    return (struct dsdn_list){out, cnt, (uint32_t)(at - out)};
}

static struct dsdn_list put_mainnet(uint64_t fork_window, uint8_t *out)
{
    struct parameter list[MAINNET_CNT + 1];
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < MAINNET_CNT; i++) {
        if (fork_window && cnt == i && strcmp(mainnet[i].name, "fork_window") > 0) list[cnt++] = (struct parameter){"fork_window", fork_window};
        list[cnt++] = mainnet[i];
    }
    return put_parameters(list, cnt, out);
}

static void put_public_key(uint64_t seed, enum key_class class, uint32_t index, uint8_t out[32])
{
    struct dsdn_sign_key key;
    generator_key(seed, class, index, &key);
    memcpy(out, key.public_key, 32);
}

/* Each user and each operator has an account, like each validator that operates a coordinator; `out` is zeroed. */
static struct dsdn_list put_allocations(uint64_t seed, const struct shape *shape, uint32_t seats, uint8_t *out)
{
    uint32_t cnt = shape->users + shape->nodes + seats;
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t *at = out + (size_t)i * ALLOCATION_LEN;
        if (i < shape->users)
            put_public_key(seed, KEY_OWNER, i, at);
        else if (i >= cnt - seats)
            put_public_key(seed, KEY_VALIDATOR, cnt - 1 - i, at);
        else
            put_public_key(seed, KEY_OPERATOR, i - shape->users, at);
        dsdn_store64(at + 33, 8000000 * SHAPE_TOKEN);
    }
    return (struct dsdn_list){out, cnt, cnt * ALLOCATION_LEN};
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

int dsdn_shape_genesis(const struct dsdn_shape_options *o, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    static const uint8_t zero[32];
    static const struct dsdn_shape_primary none = {.chain_id = "", .ns = zero, .start.time_ms = GENESIS_MS};
    const struct dsdn_shape_primary *primary = o->primary ? o->primary : &none;
    const struct shape *shape;
    const uint32_t validator_cnt = shape_validators(o);
    uint8_t sequencer[32], quorum[SHAPE_VALIDATORS_MAX][32], validators[SHAPE_VALIDATORS_MAX][VALIDATOR_LEN] = {{0}};
    uint8_t params[(MAINNET_CNT + 1) * PARAMETER_LEN_MAX];
    uint8_t allocations[(SHAPE_USERS_MAX + SHAPE_NODES_MAX + SHAPE_VALIDATORS_MAX) * ALLOCATION_LEN] = {0};
    int rc = shape_find(o->shape, &shape, error);
    if (rc) return rc;
    if (shape_protocol(o) < DSDN_SHAPE_PROTOCOL) return dsdn_fail(error, DSDN_E_USAGE, "--shape needs protocol 5.0.0 or later");
    put_public_key(o->seed, KEY_COORDINATOR, 0, sequencer);
    for (uint32_t i = 0; i < validator_cnt; i++) put_public_key(o->seed, KEY_VALIDATOR, i, quorum[i]);
    qsort(quorum, validator_cnt, 32, compare_keys);
    for (uint32_t i = 0; i < validator_cnt; i++) {
        memcpy(validators[i], quorum[i], 32);
        dsdn_store64(validators[i] + 33, 100000 * SHAPE_TOKEN);
    }
    const struct dsdn_ev_genesis_declared g = {
        .network_id = {(const uint8_t *)shape->name, strlen(shape->name)},
        .da_chain_id = {(const uint8_t *)primary->chain_id, strlen(primary->chain_id)},
        .da_namespace = primary->ns,
        .da_start = primary->start.height,
        .da_start_hash = primary->start.hash,
        .version_major = (uint16_t)(shape_protocol(o) >> 32),
        .version_minor = (uint16_t)(shape_protocol(o) >> 16),
        .version_patch = (uint16_t)shape_protocol(o),
        .quorum_members = {quorum[0], validator_cnt, validator_cnt * 32},
        .quorum_threshold_pct = 67,
        .chain_profile = DSDN_PROFILE_TESTNET, /* everybody can derive the keys */
        .feature_level = 2,
        .genesis_time = primary->start.time_ms,
        .params = o->committee ? put_mainnet(o->fork_window, params) : put_parameters(parameters, PARAMETER_CNT, params),
        .allocations = put_allocations(o->seed, shape, o->committee ? validator_cnt : 0, allocations),
        .founder_keys = {sequencer, 1, sizeof sequencer},
        .founder_m = 1,
        .validators = {validators[0], validator_cnt, validator_cnt * VALIDATOR_LEN},
        .coordinator = sequencer,
        .tss_transcript = zero,
    };
    return dsdn_genesis_encode(genesis, &g, error);
}
