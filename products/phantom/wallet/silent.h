/* silent.h: silent payments (BIP-352).  The sender derives a new key for the receiver from the inputs of the
 * transaction, and only the two of them can link that key to the receiver's address. */
#ifndef PHANTOM_WALLET_SILENT_H
#define PHANTOM_WALLET_SILENT_H

#include "products/phantom/crypto/curve.h"

#define PHANTOM_SILENT_OUTPUTS_MAX 2323u /* K_max: outputs of one transaction for one scan key */

/* The inputs of a transaction; starts as {0}. */
struct phantom_silent_inputs {
    bool any;
    uint8_t least_outpoint[36];
    struct phantom_sum keys;
};

/* phantom_silent_input adds an input.  `key` is NULL if the input is not locked by a key. */
void phantom_silent_input(struct phantom_silent_inputs *inputs, const uint8_t outpoint[36], const uint8_t *key);

/* phantom_silent_coin is the same for an output of Phantom, whose key is x-only. */
void phantom_silent_coin(struct phantom_silent_inputs *inputs, const uint8_t id[32], uint32_t index,
                         const uint8_t *key);

/* phantom_silent_share computes the shared secret.  The sender passes the sum of the inputs' secrets and the
 * scan key; the receiver passes the scan secret and NULL.  It returns false if the inputs have no keys or
 * their keys cancel out. */
bool phantom_silent_share(uint8_t shared[33], const struct phantom_silent_inputs *inputs,
                          const uint8_t secret[32], const uint8_t *scan_key);

/* phantom_silent_output derives the x-only key of the receiver's k-th output.  Its secret is the spend secret
 * plus the tweak. */
bool phantom_silent_output(uint8_t key[32], uint8_t tweak[32], const uint8_t shared[33],
                           const uint8_t spend_key[33], uint32_t k);

/* phantom_silent_label derives the tweak that turns the spend key into that of the address with label m. */
void phantom_silent_label(uint8_t tweak[32], const uint8_t scan_secret[32], uint32_t m);

struct phantom_silent_candidate {
    uint8_t key[32]; /* of an output */
    bool found;
    uint8_t tweak[32];
};

/* phantom_silent_scan marks the candidates that pay the spend key, or that key with one of the labels (tweaks
 * of 32 bytes each).  It returns their number. */
size_t phantom_silent_scan(struct phantom_silent_candidate *candidates, size_t candidate_cnt,
                           const uint8_t shared[33], const uint8_t spend_key[33], const uint8_t *labels,
                           size_t label_cnt);

#endif
