#include "products/phantom/node/init.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/node/remote.h"
#include "products/phantom/wallet/address.h"

#include <sodium.h>

static int new_profile(const struct phantom_init *init, struct phantom_row_profile *profile, struct dsdn_error *error)
{
    struct phantom_address address = {0};
    phantom_profile_default(profile);
    int rc = phantom_home_set_constants(profile, init->constants, error);
    if (!rc && init->address) rc = phantom_address_parse(&address, init->address, error);
    if (rc) return rc;
    if (profile->shard != PHANTOM_HUB) return dsdn_fail(error, DSDN_E_USAGE, "a new network begins with shard 0");
    if (address.silent || address.kind || address.shard != PHANTOM_HUB)
        return dsdn_fail(error, DSDN_E_USAGE, "--pay-to needs the ordinary address of a key in shard 0");
    memcpy(profile->founder_lock, address.lock, 32);
    if (init->note) phantom_blake3(init->note, strlen(init->note), profile->note);
    randombytes_buf(profile->seed, sizeof profile->seed);
    return DSDN_OK;
}

/* Only the public keys can be used afterwards. */
static int open_keys(const struct phantom_init *init, const uint8_t network[32], struct phantom_home_keys *keys, struct dsdn_error *error)
{
    struct phantom_remote *remote;
    if (!init->signer && !phantom_remote_is_used(init->dir)) return phantom_home_keys(init->dir, true, keys, error);
    if (phantom_home_has(init->dir, "genesis.json"))
        return dsdn_fail(error, DSDN_E_EXISTS, "%.200s already belongs to a network; `run --signer` changes its signer", init->dir);
    if (!init->genesis)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--signer needs --genesis; for a new network, first run `init` on the signer's directory, and use its genesis.json");
    int rc = phantom_remote_open(init->dir, init->signer, network, keys, &remote, error);
    phantom_remote_close(remote);
    return rc;
}

int phantom_init(const struct phantom_init *init, uint8_t network[32], uint8_t seat[32], struct dsdn_error *error)
{
    struct dsdn_genesis genesis = {0};
    struct phantom_row_profile profile;
    struct phantom_home_keys keys;
    int rc = init->genesis ? phantom_home_load_genesis(init->genesis, &genesis, &profile, error) : new_profile(init, &profile, error);
    if (!rc) rc = open_keys(init, genesis.hash, &keys, error);
    if (!rc) memcpy(seat, keys.seat.public_key, 32);
    if (!rc && !init->genesis) rc = phantom_genesis_make(&genesis, &profile, seat, 1, error);
    if (!rc) rc = phantom_home_save_genesis(init->dir, &genesis, error);
    if (!rc) memcpy(network, genesis.hash, 32);
    dsdn_genesis_free(&genesis);
    sodium_memzero(&keys, sizeof keys);
    return rc;
}
