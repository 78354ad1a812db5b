#include "products/phantom/wallet/bip32.h"

#include "products/phantom/crypto/curve.h"

#include <sodium.h>

static void hmac(uint8_t mac[64], const void *key, size_t key_len, const uint8_t *data, size_t len)
{
    crypto_auth_hmacsha512_state state;
    crypto_auth_hmacsha512_init(&state, key, key_len);
    crypto_auth_hmacsha512_update(&state, data, len);
    crypto_auth_hmacsha512_final(&state, mac);
    sodium_memzero(&state, sizeof state);
}

bool phantom_bip32_master(struct phantom_bip32 *key, const uint8_t *seed, size_t seed_len)
{
    uint8_t mac[64];
    hmac(mac, "Bitcoin seed", 12, seed, seed_len);
    key->has_secret = true;
    memcpy(key->secret, mac, 32);
    memcpy(key->chain_code, mac + 32, 32);
    sodium_memzero(mac, sizeof mac);
    return phantom_point_of(key->point, key->secret);
}

bool phantom_bip32_step(struct phantom_bip32 *key, uint32_t index)
{
    uint8_t data[37] = {0}, mac[64];
    if (index < PHANTOM_HARDENED)
        memcpy(data, key->point, 33);
    else if (key->has_secret)
        memcpy(data + 1, key->secret, 32);
    else
        return false;
    dsdn_store32_be(data + 33, index);
    hmac(mac, key->chain_code, 32, data, sizeof data);
    memcpy(key->chain_code, mac + 32, 32);

    bool valid = phantom_scalar_valid(mac);
    if (valid && key->has_secret) {
        phantom_scalar_add(key->secret, key->secret, mac);
        valid = phantom_point_of(key->point, key->secret);
    } else if (valid) {
        valid = phantom_point_tweak(key->point, key->point, mac);
    }
    sodium_memzero(data, sizeof data);
    sodium_memzero(mac, sizeof mac);
    return valid;
}
