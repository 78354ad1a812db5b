/* promise.h: the format of a promise, by which a coordinator announces a batch that it has signed (docs/formats/promises.md).
 *
 *       0 header[225]    225 signer[32]    257 signature[64]    321 SHA-256 of each piece of the body
 *     and, only if the signer is not the header's publisher, the committee's signature of the batch [64] */
#ifndef DSDN_ADAPTERS_P2P_PROMISE_H
#define DSDN_ADAPTERS_P2P_PROMISE_H

#include "log/batch.h"

enum {
    PROMISE_PIECE = 32 << 10,
    PROMISE_AT_SIGNER = DSDN_HEADER_LEN,
    PROMISE_AT_SIGNATURE = PROMISE_AT_SIGNER + 32,
    PROMISE_AT_HASHES = PROMISE_AT_SIGNATURE + 64,
    PROMISE_MAX = PROMISE_AT_HASHES + 32 * (DSDN_BATCH_LIMIT / PROMISE_PIECE) + 64,
};

/* The pointers lead into the decoded bytes. */
struct promise {
    struct dsdn_view bytes;
    struct dsdn_header header;
    uint8_t hash[32]; /* of the batch */
    const uint8_t *signer;
    const uint8_t *hashes;
    uint32_t piece_cnt;
    const uint8_t *group_signature; /* NULL: the signer is the publisher */
};

/* promise_decode reads exactly one promise, and checks its form but no signature. */
int promise_decode(struct dsdn_view bytes, struct promise *out, struct dsdn_error *error);
/* promise_is_signed checks its signatures.  Whether those keys may sign is for the caller to decide. */
bool promise_is_signed(const struct promise *p);
/* promise_fits_body: the body has the header's length and hash, and consists of its number of bundles. */
bool promise_fits_body(const struct promise *p, struct dsdn_view body);

/* promise_make returns the length.  Unless `key` is the batch's publisher, the result contains the batch's signature. */
size_t promise_make(const struct dsdn_batch *batch, const struct dsdn_sign_key *key, uint8_t out[PROMISE_MAX]);

#endif
