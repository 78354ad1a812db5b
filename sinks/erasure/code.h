/* code.h: the systematic Cauchy code of stripes (docs/formats/file.md, "Erasure-coded files").
 *
 * Encoding and decoding are the same operation: every output is a linear combination of k inputs.  The inputs are added one at a
 * time, in any order and in parts of any length, to outputs that start as zeros, so no input has to be kept. */
#ifndef DSDN_SINKS_ERASURE_CODE_H
#define DSDN_SINKS_ERASURE_CODE_H

#include "roles/storage/stripe.h"

struct dsdn_erasure {
    uint8_t input_cnt, output_cnt;
    uint8_t tables[32 * (DSDN_STRIPE_MAX / 2) * (DSDN_STRIPE_MAX / 2)];
};

/* The inputs are the k data pieces, and the outputs are the n - k parity pieces.  1 <= k < n <= DSDN_STRIPE_MAX. */
void dsdn_erasure_encoder(struct dsdn_erasure *e, uint32_t k, uint32_t n);

/* The inputs are the pieces in k different rows, and the one output is the piece in row `target`. */
void dsdn_erasure_decoder(struct dsdn_erasure *e, uint32_t k, const uint8_t *rows, uint32_t target);

/* The inputs are the last k pieces, and the outputs are the first n - k. */
void dsdn_erasure_reverser(struct dsdn_erasure *e, uint32_t k, uint32_t n);

/* dsdn_erasure_apply overwrites len bytes of every output.  It needs all inputs at once, and is faster than adding them. */
void dsdn_erasure_apply(const struct dsdn_erasure *e, uint8_t **inputs, uint32_t len, uint8_t **outputs);

/* dsdn_erasure_add adds len bytes of one input to the same part of every output. */
void dsdn_erasure_add(const struct dsdn_erasure *e, uint32_t input, const uint8_t *bytes, uint32_t len, uint8_t **outputs);

#endif
