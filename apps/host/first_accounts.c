#include "apps/host/first_accounts.h"

#include "client/agent.h"
#include "client/wallet/hosts.h"
#include "log/key_file.h"
#include "log/private_dir.h"

#include <sodium.h>
#include <stdlib.h>

enum { FOUNDERS = 5, FOUNDERS_MIN = 3 };

static bool is_set(const struct options *o, const struct profile *profile, uint32_t parameter)
{
    const struct parameters *p = &o->network.parameters;
    int64_t value = p->value[parameter];
    return (p->chosen[parameter] || profile_setting(profile, parameter, &value)) && value;
}

bool first_accounts_need_listing(const struct options *o, const struct profile *profile)
{
    return is_set(o, profile, DSDN_PARAMETER_gate_pilot) || is_set(o, profile, DSDN_PARAMETER_market_listed);
}

int first_accounts_check(const struct options *o, const struct profile *profile, struct dsdn_error *error)
{
    const struct genesis_keys *founders = &o->network.founders;
    if (founders->cnt && founders->cnt < FOUNDERS_MIN)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give --founder at least %d times, so that the others can replace a lost key",
                         FOUNDERS_MIN);
    for (uint32_t i = 0; i < founders->cnt; i++)
        for (uint32_t k = 0; k < i; k++)
            if (dsdn_equal32(founders->keys[i], founders->keys[k]))
                return dsdn_fail(error, DSDN_E_USAGE, "one founder is named twice");
    if (founders->cnt && o->founders && !profile->pools[1].name)
        return dsdn_fail(error, DSDN_E_USAGE, "with --founder no keys are made; leave out --founders");
    return DSDN_OK;
}

static const char *keys_dir(const struct options *o)
{
    return o->founders ? o->founders : "founders";
}

static int key_path(const struct options *o, const char *stem, char path[PATH_MAX], struct dsdn_error *error)
{
    char name[ACCOUNTS_POOL_MAX + sizeof ".key"];
    (void)snprintf(name, sizeof name, "%s.key", stem);
    int rc = dsdn_private_dirs_make(keys_dir(o), error);
    return rc ? rc : client_path(keys_dir(o), name, path, error);
}

static int by_public_key(const void *a, const void *b)
{
    return memcmp(((const struct dsdn_sign_key *)a)->public_key,
                  ((const struct dsdn_sign_key *)b)->public_key, 32);
}

/* New files are numbered in the order of the genesis, so a request asks for 1.key, 2.key and 3.key by
 * default. */
static int make_founders(struct genesis_keys *founders, const struct options *o, struct dsdn_error *error)
{
    struct dsdn_sign_key keys[FOUNDERS];
    uint8_t seed[32];
    char path[PATH_MAX];
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < FOUNDERS; i++) {
        randombytes_buf(seed, sizeof seed);
        dsdn_sign_key_from_seed(&keys[i], seed);
    }
    qsort(keys, FOUNDERS, sizeof *keys, by_public_key);
    for (uint32_t i = 0; !rc && i < FOUNDERS; i++) {
        rc = key_path(o, (const char[]){(char)('1' + i), 0}, path, error);
        if (!rc)
            rc = exists(path) ? dsdn_key_file_load(path, &keys[i], error)
                              : dsdn_key_file_write(path, &keys[i], error);
        memcpy(founders->keys[founders->cnt++], keys[i].public_key, 32);
    }
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(keys, sizeof keys);
    return rc;
}

static int add_account(struct genesis_options *n, const uint8_t key[32], uint64_t units, const char *pool,
                       struct dsdn_error *error)
{
    struct genesis_account account = {.units = units, .source = "create"};
    memcpy(account.key, key, 32);
    (void)snprintf(account.pool, sizeof account.pool, "%s", pool);
    return accounts_put_balance(&n->accounts, &account, error);
}

static int add_pool(struct genesis_options *n, const struct options *o, const char *pool,
                    struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    char path[PATH_MAX];
    int rc = key_path(o, pool, path, error);
    if (!rc) rc = load_or_make_key(path, &key, error);
    if (!rc) rc = add_account(n, key.public_key, ACCOUNTS_REST, pool, error);
    dsdn_sign_wipe(&key);
    return rc;
}

int first_accounts_add(struct genesis_options *n, const struct options *o, const struct profile *profile,
                       const uint8_t wallet[32], struct dsdn_error *error)
{
    int rc = n->founders.cnt ? DSDN_OK : make_founders(&n->founders, o, error);
    for (uint32_t i = 0; !rc && i < n->founders.cnt; i++)
        if (!dsdn_equal32(n->founders.keys[i], wallet))
            rc = add_account(n, n->founders.keys[i], HOST_FEE_MONEY, "", error);
    for (uint32_t i = 1; !rc && i < PROFILE_POOLS_MAX && profile->pools[i].name; i++)
        rc = add_pool(n, o, profile->pools[i].name, error);
    return rc ? rc : add_account(n, wallet, ACCOUNTS_REST, "", error);
}

void first_accounts_tell(const struct options *o, const struct profile *profile, const char *home)
{
    if (o->network.founders.cnt)
        say("the network is open. Back up %s/key", home);
    else
        say("the network is open. Back up %s/key, and give each key in %s to another person", home,
            keys_dir(o));
    for (uint32_t i = 1; i < PROFILE_POOLS_MAX && profile->pools[i].name; i++)
        say("%s/%s.key has the %llu tokens of the pool %s; its holder must back it up", keys_dir(o),
            profile->pools[i].name, (unsigned long long)(profile->pools[i].units / TOKEN),
            profile->pools[i].name);
}
