/* blake3.h: the BLAKE3 hash function in its plain mode, with 32 bytes of output. */
#ifndef PHANTOM_CRYPTO_BLAKE3_H
#define PHANTOM_CRYPTO_BLAKE3_H

#include "log/base.h"

/* A running hash.  It is plain memory and can be copied. */
struct phantom_blake3 {
    uint32_t chain[8];
    uint8_t block[64];
    uint32_t block_len, blocks; /* bytes in `block`; compressed blocks of the current chunk */
    uint64_t chunks;            /* finished chunks */
    uint32_t depth, stack[54][8];
};

void phantom_blake3_init(struct phantom_blake3 *h);
/* Starts a hash with a domain tag: one byte with the length of `tag`, then the tag. */
void phantom_blake3_init_tag(struct phantom_blake3 *h, const char *tag);
void phantom_blake3_update(struct phantom_blake3 *h, const void *bytes, size_t len);
void phantom_blake3_final(const struct phantom_blake3 *h, uint8_t out[32]);

/* The same for one message. */
void phantom_blake3(const void *bytes, size_t len, uint8_t out[32]);
void phantom_blake3_tagged(const char *tag, const void *bytes, size_t len, uint8_t out[32]);

#endif
