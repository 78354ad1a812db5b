/* bip32.h: hierarchical keys (BIP-32).  A step fails with a probability below 2^-127. */
#ifndef PHANTOM_WALLET_BIP32_H
#define PHANTOM_WALLET_BIP32_H

#include "log/base.h"

#define PHANTOM_HARDENED 0x80000000u

struct phantom_bip32 {
    bool has_secret; /* if so, wipe the struct after use */
    uint8_t secret[32], point[33], chain_code[32];
};

bool phantom_bip32_master(struct phantom_bip32 *key, const uint8_t *seed, size_t seed_len);

/* phantom_bip32_step replaces the key by its child.  A hardened step needs the secret. */
bool phantom_bip32_step(struct phantom_bip32 *key, uint32_t index);

#endif
