/* musig.h: MuSig2 (BIP-327).  Several signers make one BIP-340 signature for one aggregate key.
 *
 *   everyone     phantom_musig_group         the aggregate key
 *   each signer  phantom_musig_nonce         round 1: publish the public nonce
 *   everyone     phantom_musig_nonce_sum, phantom_musig_session
 *   each signer  phantom_musig_sign          round 2: publish the partial signature
 *   anyone       phantom_musig_verify, phantom_musig_finish
 *
 * Two partial signatures with one secret nonce reveal the secret key.  Never copy a secret nonce.
 *
 * Public keys have 33 bytes.  An x-only key takes part as 0x02 followed by the key; its owner passes the
 * secret through phantom_point_even (curve.h) first.  Nothing here allocates or draws random numbers. */
#ifndef PHANTOM_CRYPTO_MUSIG_H
#define PHANTOM_CRYPTO_MUSIG_H

#include "products/phantom/crypto/curve.h"

#define PHANTOM_MUSIG_NONCE_LEN 66u

struct phantom_musig_group {
    uint8_t point[33];   /* the aggregate key; point + 1 is the x-only key that signatures verify against */
    const uint8_t *keys; /* borrowed: key_cnt keys of 33 bytes */
    size_t key_cnt;
    uint8_t list_hash[32], second_key[33];
    bool negated;      /* gacc is -1 */
    uint8_t tweak[32]; /* tacc */
};

struct phantom_musig_secret_nonce {
    uint8_t k[2][32];
    uint8_t key[33];
};

/* What a nonce is derived from besides randomness.  All but `key` may be NULL; each one that is given
 * limits the damage of a bad random number generator. */
struct phantom_musig_nonce_input {
    const uint8_t *key;       /* the signer's public key, 33 bytes */
    const uint8_t *secret;    /* 32 bytes */
    const uint8_t *group_key; /* x-only, 32 bytes */
    struct dsdn_view message; /* absent if bytes is NULL */
    struct dsdn_view extra;
};

struct phantom_musig_session {
    const struct phantom_musig_group *group; /* borrowed */
    uint8_t b[32], e[32], r[33];
};

/* phantom_musig_sort sorts keys of 33 bytes, so that the aggregate key does not depend on their order. */
void phantom_musig_sort(uint8_t *keys, size_t key_cnt);

/* phantom_musig_group aggregates keys in the order given.  On failure *culprit (if not NULL) is the index
 * of an invalid key, or key_cnt if there are none. */
bool phantom_musig_group(struct phantom_musig_group *group, const uint8_t *keys, size_t key_cnt,
                         size_t *culprit);

/* phantom_musig_tweak adds tweak * G to the key.  It fails if the tweak is not below n or the result is
 * infinity. */
bool phantom_musig_tweak(struct phantom_musig_group *group, const uint8_t tweak[32], bool x_only);

/* phantom_musig_nonce makes a nonce from 32 fresh random bytes. */
bool phantom_musig_nonce(struct phantom_musig_secret_nonce *secret_nonce, uint8_t nonce[66],
                         const uint8_t random[32], const struct phantom_musig_nonce_input *input);

/* phantom_musig_nonce_sum adds nonces of 66 bytes.  On failure *culprit (if not NULL) is the invalid one. */
bool phantom_musig_nonce_sum(uint8_t sum[66], const uint8_t *nonces, size_t nonce_cnt, size_t *culprit);

/* phantom_musig_session fails if the sum of nonces is malformed. */
bool phantom_musig_session(struct phantom_musig_session *session, const struct phantom_musig_group *group,
                           const uint8_t nonce_sum[66], struct dsdn_view message);

/* phantom_musig_sign makes a partial signature and always wipes the secret nonce.  It fails if the nonce is
 * wiped or belongs to another key, or the signer is not in the group. */
bool phantom_musig_sign(uint8_t partial[32], struct phantom_musig_secret_nonce *secret_nonce,
                        const uint8_t secret[32], const struct phantom_musig_session *session);

/* phantom_musig_sign_last does both rounds at once for the one signer who knows the sum of all other nonces
 * (DeterministicSign of BIP-327).  It needs no state.  `random` is 32 bytes or NULL. */
bool phantom_musig_sign_last(uint8_t nonce[66], uint8_t partial[32], const uint8_t secret[32],
                             const uint8_t others[66], const struct phantom_musig_group *group,
                             struct dsdn_view message, const uint8_t *random);

/* phantom_musig_verify checks the partial signature of the signer with this nonce and key. */
bool phantom_musig_verify(const uint8_t partial[32], const uint8_t nonce[66], const uint8_t key[33],
                          const struct phantom_musig_session *session);

/* phantom_musig_finish adds the partial signatures (32 bytes each) of all signers.  It does not verify them.
 * On failure *culprit (if not NULL) is one that is not below n. */
bool phantom_musig_finish(uint8_t signature[64], const uint8_t *partials, size_t partial_cnt,
                          const struct phantom_musig_session *session, size_t *culprit);

#endif
