/* genesis.c: the genesis of generated networks. */
#include "roles/dsdn.h"
#include "roles/generator/model.h"

#include <stdlib.h>

#define TOKEN 100000000ull /* base units */

static struct dsdn_view text_view(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* Times short enough for bans, cooldowns, payments and answers to end within a log; sorted by name. */
enum tells { ALWAYS, PAID, PRICE, EVERY };
static const struct {
    const char *name;
    uint64_t value;
    enum tells tells; /* PAID: only where work is paid; PRICE: also where time passes as on a real network; EVERY: both */
} parameters[] = {
    {"affinity_window_ms", 600000, ALWAYS},
    {"answer_ms", 60000, ALWAYS},
    {"ban_ms", 300000, ALWAYS},
    {"bench_every_ms", 600000, PAID},
    {"bench_retry_ms", 120000, PAID},
    {"bench_side", 16, PAID},
    {"bring_ms", 600000, ALWAYS},
    {"burn_phase", 2, ALWAYS},
    {"challenge_max_ms", 60000, PAID},
    {"challenge_ms", 30000, PAID},
    {"claim_ms", 300000, PAID},
    {"clock_step_ms", 315360000000, EVERY}, /* stories skip time, which is not meant as an outage */
    {"collect_ms", 60000, PRICE},
    {"commission_notice_ms", 30000, ALWAYS},
    {"day_ms", 10000, ALWAYS},
    {"draw_wait_ms", 1, PAID},
    {"duty_ms", 10000, ALWAYS},
    {"fault_window_ms", 3600000, ALWAYS},
    {"fee_model", 1, ALWAYS},
    {"handoff_ms", 60000, ALWAYS},
    {"issue_model", 2, ALWAYS},
    {"leave_ms", 10000, ALWAYS},
    {"liveness_timeout_ms", 900000, ALWAYS},
    {"lock_ms", 10000, ALWAYS},
    {"proof_rest_ms", 60000, ALWAYS},
    {"receipt_min", 1, PAID},
    {"rent_grace_ms", 60000, PAID},
    {"rent_look_ms", 60000, PAID},
    {"retire_ms", 60000, ALWAYS},
    {"reward_pool", 100000000 * TOKEN, ALWAYS},
    {"ring_wait_ms", 0, EVERY},
    {"slash_burn_bps", 5000, ALWAYS},
    {"slash_cooldown_ms", 120000, ALWAYS},
    {"storage_price", 10000000000, PRICE},
    {"subsidy_pool", 1000000 * TOKEN, ALWAYS},
    {"tariff_mode", 1, ALWAYS},
    {"transfer_fee", 1000, ALWAYS},
    {"turn_ms", 60000, PAID},
    {"unbonding_ms", 120000, ALWAYS},
    {"validator_epoch_ms", 60000, ALWAYS},
    {"vote_ms", 20000, ALWAYS},
    {"work_min", 1, PAID},
};
enum { PARAMETER_CNT = sizeof parameters / sizeof *parameters, PARAMETER_MAX = 1 + 48 + 8 };

/* Those that this version knows. */
static struct dsdn_list put_parameters(uint64_t protocol, uint32_t families, uint8_t *out)
{
    uint8_t *at = out;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < PARAMETER_CNT; i++) {
        size_t len = strlen(parameters[i].name);
        bool told = families & DSDN_GENERATE_INCOME ? parameters[i].tells == PRICE
                                                    : parameters[i].tells == ALWAYS || families & DSDN_GENERATE_PAID;
        if (dsdn_parameter_find(parameters[i].name, len)->since > protocol || (!told && parameters[i].tells != EVERY)) continue;
        cnt++;
        *at++ = (uint8_t)len;
        memcpy(at, parameters[i].name, len);
        dsdn_store64(at + len, parameters[i].value);
        at += len + 8;
    }
    return (struct dsdn_list){out, cnt, (uint32_t)(at - out)};
}

/* Everybody who pays for something has an account; every eighth owner's vests for an hour. */
enum { ALLOCATION_CNT = OWNER_CNT + OPERATOR_MAX + CANDIDATE_CNT, ALLOCATION_LEN = 32 + 9 + 3 * 8 + 1 };

static uint8_t *put_allocation(uint8_t *at, uint64_t seed, uint64_t units, enum key_class class, uint32_t index)
{
    struct dsdn_sign_key key;
    bool vests = class == KEY_OWNER && index % 8 == 0;
    generator_key(seed, class, index, &key);
    memcpy(at, key.public_key, 32);
    at[32] = 0;
    dsdn_store64(at + 33, units);
    dsdn_store64(at + 41, vests ? GENESIS_MS : 0);
    dsdn_store64(at + 49, vests ? 60 : 0);
    dsdn_store64(at + 57, vests ? 3600 : 0);
    at[65] = (uint8_t) class;
    return at + ALLOCATION_LEN;
}

static void put_allocations(uint64_t seed, uint64_t protocol, uint8_t out[ALLOCATION_CNT * ALLOCATION_LEN])
{
    /* A network that mints must stay within DSDN_SUPPLY_MAX. */
    uint64_t units = (protocol < DSDN_PROTOCOL(4, 0, 0) ? 20000000 : 8000000) * TOKEN;
    uint8_t *at = out;
    for (uint32_t i = 0; i < OWNER_CNT; i++) at = put_allocation(at, seed, units, KEY_OWNER, i);
    for (uint32_t i = 0; i < OPERATOR_MAX; i++) at = put_allocation(at, seed, units, KEY_OPERATOR, i);
    for (uint32_t i = 0; i < CANDIDATE_CNT; i++)
        at = put_allocation(at, seed, units, KEY_VALIDATOR, VALIDATOR_CNT + i);
}

int dsdn_generator_genesis(uint64_t seed, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    return dsdn_generator_genesis_at(seed, 0, genesis, error);
}

int dsdn_generator_genesis_at(uint64_t seed, uint64_t protocol, struct dsdn_genesis *genesis,
                              struct dsdn_error *error)
{
    const struct dsdn_generator_options options = {.seed = seed, .protocol = protocol};
    return dsdn_generator_genesis_of(&options, genesis, error);
}

int dsdn_generator_genesis_of(const struct dsdn_generator_options *options, struct dsdn_genesis *genesis,
                              struct dsdn_error *error)
{
    uint64_t seed = options->seed, protocol = options->protocol ? options->protocol : dsdn_catalogue.version;
    bool paid = options->families & (DSDN_GENERATE_PAID | DSDN_GENERATE_INCOME);
    static const uint8_t zero[32];
    struct dsdn_sign_key key, coordinator;
    uint8_t founders[32 * FOUNDER_CNT], quorum[32 * VALIDATOR_CNT], validators[VALIDATOR_CNT * 64];
    uint8_t params[PARAMETER_CNT * PARAMETER_MAX], allocations[ALLOCATION_CNT * ALLOCATION_LEN];
    uint8_t *at = validators;
    for (uint32_t i = 0; i < FOUNDER_CNT; i++) {
        generator_key(seed, KEY_FOUNDER, i, &key);
        memcpy(founders + (size_t)i * 32, key.public_key, 32);
    }
    qsort(founders, FOUNDER_CNT, 32, compare_keys);
    for (uint32_t i = 0; i < VALIDATOR_CNT; i++) { /* a validator_entry: id, stake, name */
        generator_key(seed, KEY_VALIDATOR, i, &key);
        memcpy(quorum + (size_t)i * 32, key.public_key, 32);
        memcpy(at, key.public_key, 32);
        at[32] = 0;
        dsdn_store64(at + 33, 100000 * TOKEN);
        at[41] = 11;
        memcpy(at + 42, "validator-", 10);
        at[52] = (uint8_t)('0' + i);
        at += 53;
    }
    qsort(quorum, VALIDATOR_CNT, 32, compare_keys);
    generator_key(seed, KEY_COORDINATOR, 0, &coordinator);
    put_allocations(seed, protocol, allocations);
    struct dsdn_ev_genesis_declared g = {
        .network_id = text_view("generated"),
        .da_chain_id = text_view(""),
        .da_namespace = zero,
        .da_start_hash = zero,
        .version_major = (uint16_t)(protocol >> 32),
        .version_minor = (uint16_t)(protocol >> 16),
        .version_patch = (uint16_t)protocol,
        .quorum_members = {quorum, VALIDATOR_CNT, sizeof quorum},
        .quorum_threshold_pct = 67,
        .emergency_url = text_view(""),
        .chain_profile = DSDN_PROFILE_DEVNET,
        .feature_level = paid ? 2 : 1,
        .genesis_time = GENESIS_MS,
        .params = put_parameters(protocol, options->families, params),
        .allocations = {allocations, ALLOCATION_CNT, sizeof allocations},
        .founder_keys = {founders, FOUNDER_CNT, sizeof founders},
        .founder_m = 2,
        .validators = {validators, VALIDATOR_CNT, (uint32_t)(at - validators)},
        .coordinator = coordinator.public_key,
        .tss_transcript = zero,
        .profile = text_view(""),
    };
    dsdn_sign_wipe(&key);
    int rc = dsdn_genesis_encode(genesis, &g, error);
    dsdn_sign_wipe(&coordinator);
    return rc;
}
