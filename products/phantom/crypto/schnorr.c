/* schnorr.c: BIP-340 through libsecp256k1. */
#include "products/phantom/crypto/schnorr.h"

#include "products/phantom/crypto/curve.h"

#include <secp256k1_schnorrsig.h>
#include <sodium.h>

bool phantom_schnorr_public(const uint8_t secret[32], uint8_t key[32])
{
    uint8_t point[33];
    if (!phantom_point_of(point, secret)) return false;
    memcpy(key, point + 1, 32);
    return true;
}

bool phantom_schnorr_sign_bytes(const uint8_t secret[32], struct dsdn_view message, const uint8_t *aux, uint8_t signature[64])
{
    secp256k1_keypair pair;
    secp256k1_schnorrsig_extraparams extra = SECP256K1_SCHNORRSIG_EXTRAPARAMS_INIT;
    extra.ndata = (void *)(uintptr_t)aux;
    bool done = secp256k1_keypair_create(phantom_curve(), &pair, secret) &&
                secp256k1_schnorrsig_sign_custom(phantom_curve(), signature, message.bytes, message.len, &pair, &extra);
    sodium_memzero(&pair, sizeof pair);
    return done;
}

bool phantom_schnorr_key_valid(const uint8_t key[32])
{
    secp256k1_xonly_pubkey point;
    return secp256k1_xonly_pubkey_parse(phantom_curve(), &point, key);
}

bool phantom_schnorr_verify_bytes(const uint8_t key[32], struct dsdn_view message, const uint8_t signature[64])
{
    secp256k1_xonly_pubkey point;
    return secp256k1_xonly_pubkey_parse(phantom_curve(), &point, key) &&
           secp256k1_schnorrsig_verify(phantom_curve(), signature, message.bytes, message.len, &point);
}
