/* allocation.c: accounts_declare.  Checks balances and stakes against a profile, and encodes them in a genesis. */
#include "products/network/coordinator/accounts.h"

#include "views/tokens.h"

#include <stdlib.h>

/* Bytes of an `allocation`, and of a `validator_entry` without its name (log/events.def). */
enum { BALANCE_LEN = 66, VALIDATOR_LEN = 42 };

#define MEMBER_BALANCE UINT64_C(10000000000) /* 100 tokens */
#define LARGE_STAKE    UINT64_C(1000000000000000) /* 10 million tokens */

struct allocation {
    struct accounts all; /* those of the base, then the added ones */
    const struct profile *profile;
    const struct dsdn_ev_genesis_declared *base;
    uint32_t usual_cnt; /* validators that named no stake */
    struct dsdn_error *error;
};

#define REFUSE(a, ...) dsdn_fail((a)->error, DSDN_E_USAGE, __VA_ARGS__)

struct words {
    char text[72];
};

static struct words hex(const uint8_t key[32])
{
    struct words w;
    dsdn_hex_encode(key, 32, w.text);
    return w;
}

static struct words tokens(uint64_t units)
{
    struct words w;
    size_t len = strlen(cli_tokens_text(units, w.text));
    while (w.text[len - 1] == '0') len--;
    w.text[len - (w.text[len - 1] == '.')] = 0;
    return w;
}

static uint64_t parameter(const struct allocation *a, uint32_t index)
{
    return (uint64_t)dsdn_genesis_parameter(a->base, index);
}

static uint64_t sum(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

/* ---- validators ---- */

static int take_base_validators(struct allocation *a)
{
    const struct dsdn_list *list = &a->base->validators;
    const uint8_t *at = list->items;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < list->count; i++) {
        struct dsdn_rec_validator_entry entry;
        struct genesis_validator v = {.source = "the network's own settings"};
        at = dsdn_get_validator_entry(at, list->items + list->len, &entry);
        if (!at || entry.stake.asset) return REFUSE(a, "validators[%u] is invalid", i);
        memcpy(v.key, entry.id, 32);
        memcpy(v.name, entry.name.bytes, entry.name.len);
        v.units = entry.stake.units;
        rc = accounts_put_validator(&a->all, &v, a->error);
    }
    return rc;
}

static int add_validator(struct allocation *a, struct genesis_validator v)
{
    uint64_t least = parameter(a, DSDN_PARAMETER_stake_min_validator);
    struct genesis_validator *same = NULL;
    a->usual_cnt += !v.units;
    if (!v.units) v.units = profile_stake(a->profile, a->base);
    if (v.units < least)
        return REFUSE(a, "%.120s: a stake of %s tokens is below the minimum of %s (stake_min_validator)", v.source, tokens(v.units).text,
                      tokens(least).text);
    for (uint32_t i = 0; i < a->all.validator_cnt; i++) {
        struct genesis_validator *other = &a->all.validators[i];
        if (dsdn_equal32(other->key, v.key))
            same = other;
        else if (v.name[0] && strcmp(other->name, v.name) == 0)
            return REFUSE(a, "two validators have the name \"%s\", in %.120s and in %.120s", v.name, other->source, v.source);
    }
    if (same && same->units)
        return REFUSE(a, "the validator %s occurs twice, in %.120s and in %.120s", hex(v.key).text, same->source, v.source);
    if (!same) return accounts_put_validator(&a->all, &v, a->error);
    *same = v;
    return DSDN_OK;
}

static int check_validator_count(const struct allocation *a)
{
    uint64_t most = parameter(a, DSDN_PARAMETER_max_validators), staked = 0;
    for (uint32_t i = 0; i < a->all.validator_cnt; i++) staked += a->all.validators[i].units != 0;
    if (staked <= most) return DSDN_OK;
    return REFUSE(a, "there are %llu validators with stake, but max_validators is %llu", (unsigned long long)staked,
                  (unsigned long long)most);
}

/* ---- balances ---- */

/* Returns the pool's index, or PROFILE_POOLS_MAX if the profile has none of this name. */
static uint32_t pool_of(const struct profile *profile, const struct genesis_account *b)
{
    for (uint32_t i = 0; i < PROFILE_POOLS_MAX && profile->pools[i].name; i++)
        if (!b->pool[0] || strcmp(b->pool, profile->pools[i].name) == 0) return i;
    return PROFILE_POOLS_MAX;
}

static int add_balance(struct allocation *a, struct genesis_account b)
{
    if (!a->profile && (b.pool[0] || b.units == ACCOUNTS_REST))
        return REFUSE(a, "%.120s: only a network with --profile has pools, or a rest of one", b.source);
    if (a->profile) {
        uint32_t pool = pool_of(a->profile, &b);
        if (pool == PROFILE_POOLS_MAX)
            return REFUSE(a, "%.120s: the profile %s has no pool \"%s\"; see dsdn-coordinator profile %s", b.source, a->profile->name,
                          b.pool, a->profile->name);
        uint64_t least = a->profile->pools[pool].vest_s;
        if (!b.vest_s) b.vest_s = least;
        if (b.vest_s < least)
            return REFUSE(a, "%.120s: tokens of the pool %s must vest over at least %llu seconds", b.source, b.pool,
                          (unsigned long long)least);
    }
    if (b.vest_s > ACCOUNTS_VEST_S) return REFUSE(a, "%.120s: the vesting period is longer than 100 years", b.source);
    if (b.cliff_s > b.vest_s) return REFUSE(a, "%.120s: the cliff is longer than the vesting period", b.source);
    return accounts_put_balance(&a->all, &b, a->error);
}

static int take_base_balances(struct allocation *a)
{
    const struct dsdn_list *list = &a->base->allocations;
    const uint8_t *at = list->items;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < list->count; i++) {
        struct dsdn_rec_allocation r;
        at = dsdn_get_allocation(at, list->items + list->len, &r);
        const char *pool = at && a->profile && r.pool && r.pool <= PROFILE_POOLS_MAX ? a->profile->pools[r.pool - 1].name : NULL;
        if (!pool || r.amount.asset || r.amount.units == ACCOUNTS_REST || r.vest_start != (r.vest_len_s ? a->base->genesis_time : 0))
            return REFUSE(a, "allocations[%u] of the draft does not fit its profile", i);
        struct genesis_account b = {.units = r.amount.units, .vest_s = r.vest_len_s, .cliff_s = r.vest_cliff_s, .source = "the draft"};
        memcpy(b.key, r.account, 32);
        memcpy(b.pool, pool, strlen(pool));
        rc = add_balance(a, b);
    }
    return rc;
}

/* ---- the first committee ---- */

static int fund_member(struct allocation *a, const uint8_t key[32])
{
    struct genesis_account b = {.units = MEMBER_BALANCE, .source = "the committee"};
    bool has_rest = false;
    for (uint32_t i = 0; i < a->all.balance_cnt; i++) {
        const struct genesis_account *other = &a->all.balances[i];
        if (dsdn_equal32(other->key, key)) return DSDN_OK;
        has_rest |= other->units == ACCOUNTS_REST && pool_of(a->profile, other) == 0;
    }
    memcpy(b.key, key, 32);
    return has_rest ? add_balance(a, b) : DSDN_OK;
}

/* To be drawn again, a member needs a stake, and tokens to register its coordinator. */
static int equip_members(struct allocation *a)
{
    const struct dsdn_list *seats = &a->base->committee;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < a->all.validator_cnt; i++) {
        struct genesis_validator *v = &a->all.validators[i];
        if (!memmem(seats->items, seats->len, v->key, sizeof v->key)) continue;
        a->usual_cnt += !v->units;
        if (!v->units) v->units = profile_stake(a->profile, a->base);
        rc = fund_member(a, v->key);
    }
    return rc;
}

/* ---- pools ---- */

/* Above five validators, power_max_bps refuses the large delegations that would make their places costly.  So unless a stake
 * was named, they get large stakes, out of at most half of the rest. */
static void enlarge_stakes(struct allocation *a, struct genesis_account *rest)
{
    uint32_t cnt = a->all.validator_cnt;
    uint64_t usual = profile_stake(a->profile, a->base);
    if (!profile_is_public(a->profile)) return;
    if (cnt <= 5 || a->usual_cnt != cnt || usual >= LARGE_STAKE) return;
    uint64_t most = rest->units / 2 / cnt, more = LARGE_STAKE - usual < most ? LARGE_STAKE - usual : most;
    for (uint32_t i = 0; i < cnt; i++) a->all.validators[i].units += more;
    rest->units -= more * cnt;
}

static int settle_pool(struct allocation *a, uint32_t index, bool complete)
{
    const struct profile_pool *pool = &a->profile->pools[index];
    struct genesis_account *rest = NULL;
    uint64_t used = 0;
    for (uint32_t i = 0; index == 0 && i < a->all.validator_cnt; i++) used = sum(used, a->all.validators[i].units);
    for (uint32_t i = 0; i < a->all.balance_cnt; i++) {
        struct genesis_account *b = &a->all.balances[i];
        if (pool_of(a->profile, b) != index) continue;
        if (b->units != ACCOUNTS_REST)
            used = sum(used, b->units);
        else if (rest)
            return REFUSE(a, "two accounts take the rest of the pool %s, in %.120s and in %.120s", pool->name, rest->source, b->source);
        else
            rest = b;
    }
    if (used > pool->units)
        return REFUSE(a, "the allocations do not add up: the pool %s has %s tokens, and they exceed it by %s", pool->name,
                      tokens(pool->units).text, tokens(used - pool->units).text);
    if (rest && !complete)
        return REFUSE(a, "%s: a draft cannot allocate the rest of a pool; give an amount, or let that key sign an entry with --balance rest",
                      rest->source);
    if (rest && used == pool->units) return REFUSE(a, "%.120s: nothing is left of the pool %s", rest->source, pool->name);
    if (rest) rest->units = pool->units - used;
    if (rest && index == 0) enlarge_stakes(a, rest);
    if (rest || !complete || used == pool->units) return DSDN_OK;
    return REFUSE(a, "the allocations do not add up: %s of the %s tokens of the pool %s are left; give one account the balance rest,pool=%s",
                  tokens(pool->units - used).text, tokens(pool->units).text, pool->name, pool->name);
}

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, 32); /* both kinds of item begin with the key */
}

static int apply_profile(struct allocation *a, bool complete)
{
    struct accounts *all = &a->all;
    uint64_t cap = parameter(a, DSDN_PARAMETER_supply_cap);
    uint64_t supply = parameter(a, DSDN_PARAMETER_reward_pool) + parameter(a, DSDN_PARAMETER_subsidy_pool);
    if (all->validator_cnt) qsort(all->validators, all->validator_cnt, sizeof *all->validators, by_key);
    if (all->balance_cnt) qsort(all->balances, all->balance_cnt, sizeof *all->balances, by_key);
    for (uint32_t i = 1; i < all->balance_cnt; i++) {
        const struct genesis_account *b = &all->balances[i];
        if (dsdn_equal32(b[-1].key, b->key))
            return REFUSE(a, "the account %s has two balances, in %.120s and in %.120s", hex(b->key).text, b[-1].source, b->source);
    }
    for (uint32_t i = 0; i < PROFILE_POOLS_MAX && a->profile->pools[i].name; i++) {
        int rc = settle_pool(a, i, complete);
        if (rc) return rc;
        supply += a->profile->pools[i].units;
    }
    if (cap && supply > cap)
        return REFUSE(a, "the genesis supply, reward_pool and subsidy_pool add up to %s tokens, more than supply_cap, %s",
                      tokens(supply).text, tokens(cap).text);
    return DSDN_OK;
}

/* ---- encoding ---- */

static uint8_t *put_balance(const struct allocation *a, const struct genesis_account *b, uint8_t *at)
{
    memcpy(at, b->key, 32);
    dsdn_store64(at + 33, b->units);
    dsdn_store64(at + 41, b->vest_s ? a->base->genesis_time : 0);
    dsdn_store64(at + 49, b->cliff_s);
    dsdn_store64(at + 57, b->vest_s);
    at[65] = (uint8_t)(a->profile ? pool_of(a->profile, b) + 1 : 0);
    return at + BALANCE_LEN;
}

static uint8_t *put_validator(const struct genesis_validator *v, uint8_t *at)
{
    size_t len = strlen(v->name);
    memcpy(at, v->key, 32);
    dsdn_store64(at + 33, v->units);
    at[41] = (uint8_t)len;
    memcpy(at + VALIDATOR_LEN, v->name, len);
    return at + VALIDATOR_LEN + len;
}

static int encode(const struct allocation *a, struct dsdn_genesis *genesis)
{
    const struct accounts *all = &a->all;
    struct dsdn_ev_genesis_declared g = *a->base;
    size_t most = (size_t)all->balance_cnt * BALANCE_LEN + (size_t)all->validator_cnt * (VALIDATOR_LEN + ACCOUNTS_NAME_MAX);
    uint8_t *bytes = calloc(most + 1, 1), *at = bytes;
    if (!bytes) return dsdn_fail(a->error, DSDN_E_NO_MEMORY, "out of memory");
    for (uint32_t i = 0; i < all->balance_cnt; i++) at = put_balance(a, &all->balances[i], at);
    g.allocations = (struct dsdn_list){bytes, all->balance_cnt, (uint32_t)(at - bytes)};
    uint8_t *validators = at;
    for (uint32_t i = 0; i < all->validator_cnt; i++) at = put_validator(&all->validators[i], at);
    g.validators = (struct dsdn_list){validators, all->validator_cnt, (uint32_t)(at - validators)};
    int rc = dsdn_genesis_encode(genesis, &g, a->error);
    free(bytes);
    return rc;
}

int accounts_declare(const struct accounts *added, const struct profile *profile, bool complete,
                     const struct dsdn_ev_genesis_declared *base, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct allocation a = {.profile = profile, .base = base, .error = error};
    int rc = take_base_validators(&a);
    if (!rc) rc = take_base_balances(&a);
    for (uint32_t i = 0; !rc && i < added->validator_cnt; i++) rc = add_validator(&a, added->validators[i]);
    for (uint32_t i = 0; !rc && i < added->balance_cnt; i++) rc = add_balance(&a, added->balances[i]);
    if (!rc && complete && added->equips_members && profile_is_public(profile) && base->committee.count) rc = equip_members(&a);
    if (!rc && (profile || added->validator_cnt)) rc = check_validator_count(&a);
    if (!rc && profile) rc = apply_profile(&a, complete);
    if (!rc) rc = encode(&a, genesis);
    accounts_free(&a.all);
    return rc;
}
