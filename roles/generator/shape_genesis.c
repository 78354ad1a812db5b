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
static const struct {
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

enum {
    PARAMETER_CNT = sizeof parameters / sizeof *parameters,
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

static struct dsdn_list put_parameters(uint8_t *out)
{
    uint8_t *at = out;
    for (uint32_t i = 0; i < PARAMETER_CNT; i++) {
        size_t len = strlen(parameters[i].name);
        *at++ = (uint8_t)len;
        memcpy(at, parameters[i].name, len);
        dsdn_store64(at + len, parameters[i].value);
        at += len + 8;
    }
    return (struct dsdn_list){out, PARAMETER_CNT, (uint32_t)(at - out)};
}

static void put_public_key(uint64_t seed, enum key_class class, uint32_t index, uint8_t out[32])
{
    struct dsdn_sign_key key;
    generator_key(seed, class, index, &key);
    memcpy(out, key.public_key, 32);
}

/* Each user and each operator has an account; `out` is zeroed. */
static struct dsdn_list put_allocations(uint64_t seed, const struct shape *shape, uint8_t *out)
{
    uint32_t cnt = shape->users + shape->nodes;
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t *at = out + (size_t)i * ALLOCATION_LEN;
        if (i < shape->users)
            put_public_key(seed, KEY_OWNER, i, at);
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
    uint8_t sequencer[32], quorum[SHAPE_VALIDATORS][32], validators[SHAPE_VALIDATORS][VALIDATOR_LEN] = {{0}};
    uint8_t params[PARAMETER_CNT * PARAMETER_LEN_MAX], allocations[(SHAPE_USERS_MAX + SHAPE_NODES_MAX) * ALLOCATION_LEN] = {0};
    int rc = shape_find(o->shape, &shape, error);
    if (rc) return rc;
    put_public_key(o->seed, KEY_COORDINATOR, 0, sequencer);
    for (uint32_t i = 0; i < SHAPE_VALIDATORS; i++) put_public_key(o->seed, KEY_VALIDATOR, i, quorum[i]);
    qsort(quorum, SHAPE_VALIDATORS, 32, compare_keys);
    for (uint32_t i = 0; i < SHAPE_VALIDATORS; i++) {
        memcpy(validators[i], quorum[i], 32);
        dsdn_store64(validators[i] + 33, 100000 * SHAPE_TOKEN);
    }
    const struct dsdn_ev_genesis_declared g = {
        .network_id = {(const uint8_t *)shape->name, strlen(shape->name)},
        .da_chain_id = {(const uint8_t *)primary->chain_id, strlen(primary->chain_id)},
        .da_namespace = primary->ns,
        .da_start = primary->start.height,
        .da_start_hash = primary->start.hash,
        .version_major = (uint16_t)(DSDN_SHAPE_PROTOCOL >> 32),
        .version_minor = (uint16_t)(DSDN_SHAPE_PROTOCOL >> 16),
        .version_patch = (uint16_t)DSDN_SHAPE_PROTOCOL,
        .quorum_members = {quorum[0], SHAPE_VALIDATORS, sizeof quorum},
        .quorum_threshold_pct = 67,
        .chain_profile = DSDN_PROFILE_TESTNET, /* everybody can derive the keys */
        .feature_level = 2,
        .genesis_time = primary->start.time_ms,
        .params = put_parameters(params),
        .allocations = put_allocations(o->seed, shape, allocations),
        .founder_keys = {sequencer, 1, sizeof sequencer},
        .founder_m = 1,
        .validators = {validators[0], SHAPE_VALIDATORS, sizeof validators},
        .coordinator = sequencer,
        .tss_transcript = zero,
    };
    return dsdn_genesis_encode(genesis, &g, error);
}
