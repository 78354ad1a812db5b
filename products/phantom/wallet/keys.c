/* keys.c: the seed and the derivation of keys; key_files.c stores them. */
#include "products/phantom/wallet/keys.h"

#include "log/lines.h"
#include "products/phantom/crypto/curve.h"
#include "products/phantom/wallet/bech32m.h"

#include <sodium.h>

#define PURPOSE      0x5043u /* "PC" */
#define SCAN_ACCOUNT 3u      /* hardened, because watch-only wallets hold its secret */

const char *const phantom_role_names[PHANTOM_ROLE_CNT] = {"wallet", "bond", "payout"};
const char *const phantom_chain_names[PHANTOM_CHAIN_CNT] = {"receive", "change", "payout",  "bond",
                                                            "shared",  "silent", "operator"};

enum phantom_role phantom_chain_role(enum phantom_chain chain)
{
    if (chain == PHANTOM_CHAIN_BOND || chain == PHANTOM_CHAIN_OPERATOR) return PHANTOM_ROLE_BOND;
    return chain == PHANTOM_CHAIN_PAYOUT ? PHANTOM_ROLE_PAYOUT : PHANTOM_ROLE_WALLET;
}

void phantom_seed_format(const uint8_t seed[32], char text[PHANTOM_SEED_TEXT_CAP])
{
    phantom_bech32m_encode(text, "pcseed", 0, seed, 32);
}

int phantom_seed_parse(uint8_t seed[32], const char *text, size_t len, struct dsdn_error *error)
{
    struct phantom_bech32m code;
    struct dsdn_error cause;
    char joined[2 * PHANTOM_SEED_TEXT_CAP];
    int rc = 0;
    bool fits = dsdn_lines_join_code(text, len, joined, sizeof joined);
    if (fits && phantom_bech32m_decode(&code, joined, strlen(joined), 90, &cause))
        rc = dsdn_fail(error, DSDN_E_USAGE, "invalid seed: %s", cause.message);
    else if (!fits || strcmp(code.prefix, "pcseed") != 0 || phantom_bech32m_bytes(&code, 1, seed, 32) != 32 ||
             code.groups[0])
        rc = dsdn_fail(error, DSDN_E_USAGE, "invalid seed: a seed starts with pcseed1q and has 66 characters");
    sodium_memzero(joined, sizeof joined);
    sodium_memzero(&code, sizeof code);
    return rc;
}

static bool account_of(struct phantom_bip32 *key, const uint8_t seed[32], uint32_t account)
{
    return phantom_bip32_master(key, seed, 32) && phantom_bip32_step(key, PHANTOM_HARDENED + PURPOSE) &&
           phantom_bip32_step(key, PHANTOM_HARDENED + account);
}

int phantom_keys_from_seed(struct phantom_keys *keys, const uint8_t seed[32], unsigned roles,
                           struct dsdn_error *error)
{
    struct phantom_bip32 scan;
    bool valid = account_of(&scan, seed, SCAN_ACCOUNT);
    memcpy(keys->scan_secret, scan.secret, 32);
    sodium_memzero(&scan, sizeof scan);
    for (uint32_t role = 0; role < PHANTOM_ROLE_CNT; role++) {
        struct phantom_bip32 *account = &keys->accounts[role];
        valid &= account_of(account, seed, role);
        account->has_secret = roles >> role & 1;
        if (!account->has_secret) sodium_memzero(account->secret, 32);
    }
    valid = valid && phantom_keys_derive_chains(keys);
    return valid ? 0 : dsdn_fail(error, DSDN_E_USAGE, "this seed gives an invalid key; use another one");
}

void phantom_keys_wipe(struct phantom_keys *keys)
{
    sodium_memzero(keys, sizeof *keys);
}

bool phantom_keys_derive_chains(struct phantom_keys *keys)
{
    bool valid = true;
    for (enum phantom_chain chain = 0; chain < PHANTOM_CHAIN_CNT; chain++) {
        const struct phantom_bip32 *account = &keys->accounts[phantom_chain_role(chain)];
        keys->chains[chain] = (struct phantom_bip32){0};
        memcpy(keys->chains[chain].point, account->point, 33);
        memcpy(keys->chains[chain].chain_code, account->chain_code, 32);
        valid &= phantom_bip32_step(&keys->chains[chain], chain);
    }
    return valid;
}

bool phantom_keys_point(const struct phantom_keys *keys, const struct phantom_path *path, uint8_t point[33])
{
    struct phantom_bip32 key = keys->chains[path->chain];
    if (!phantom_bip32_step(&key, path->index)) return false;
    memcpy(point, key.point, 33);
    return path->chain != PHANTOM_CHAIN_SILENT || phantom_point_tweak(point, point, path->tweak);
}

bool phantom_keys_secret(const struct phantom_keys *keys, const struct phantom_path *path,
                         const uint8_t key[32], uint8_t secret[32])
{
    struct phantom_bip32 child = keys->accounts[phantom_chain_role(path->chain)];
    bool valid = child.has_secret && phantom_bip32_step(&child, path->chain) && phantom_bip32_step(&child, path->index);
    if (path->chain == PHANTOM_CHAIN_SILENT) phantom_scalar_add(child.secret, child.secret, path->tweak);
    valid = valid && phantom_point_even(child.point, child.secret) && dsdn_equal32(child.point + 1, key);
    if (valid) memcpy(secret, child.secret, 32);
    sodium_memzero(&child, sizeof child);
    return valid;
}
