/* sha.h: SHA-256 by the fastest ways that OpenSSL has.
 *
 * Its current interface, EVP, spends more time on dispatch than on a short message.  So these are the older
 * functions, and a short message is padded in place, which saves the copying and wiping of SHA256_Final. */
#ifndef DSDN_BENCH_RACE_SHA_H
#define DSDN_BENCH_RACE_SHA_H

#include "bench/race/race.h"

#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

enum { HASH_LEN = 32, SHA_BLOCK = 64, MESSAGE_CAP = 8 * SHA_BLOCK };

struct message {
    size_t len;
    uint8_t bytes[MESSAGE_CAP];
};

/* With the padding, a message must stay within MESSAGE_CAP. */
static inline void put_bytes(struct message *m, const void *bytes, size_t len)
{
    memcpy(m->bytes + m->len, bytes, len);
    m->len += len;
}

static inline void put_number(struct message *m, uint64_t value, size_t len)
{
    put_bytes(m, &value, len);
}

/* Begins a message for H(tag, m) of docs/formats/wire.md. */
static inline void begin_tagged(struct message *m, const char *tag)
{
    m->len = 0;
    put_number(m, strlen(tag), 1);
    put_bytes(m, tag, strlen(tag));
}

/* Returns the length with the padding.  Until the message's length changes, it need not be padded again. */
static inline size_t pad(struct message *m)
{
    size_t padded_len = (m->len + 8) / SHA_BLOCK * SHA_BLOCK + SHA_BLOCK;
    uint64_t bits = __builtin_bswap64(8 * m->len);
    m->bytes[m->len] = 0x80;
    memset(m->bytes + m->len + 1, 0, padded_len - m->len - 9);
    memcpy(m->bytes + padded_len - 8, &bits, 8);
    return padded_len;
}

static inline void hash_padded(const uint8_t *blocks, size_t len, uint8_t hash[HASH_LEN])
{
    static const uint32_t initial[8] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                        0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
    SHA256_CTX sha;
    memcpy(sha.h, initial, sizeof initial);
    for (size_t at = 0; at < len; at += SHA_BLOCK) SHA256_Transform(&sha, blocks + at);
    for (size_t i = 0; i < 8; i++) sha.h[i] = __builtin_bswap32(sha.h[i]);
    memcpy(hash, sha.h, HASH_LEN);
}

static inline void hash_message(struct message *m, uint8_t hash[HASH_LEN])
{
    hash_padded(m->bytes, pad(m), hash);
}

/* Hashes the message and then a tail of any length. */
static inline void hash_with_tail(const struct message *m, struct bytes tail, uint8_t hash[HASH_LEN])
{
    SHA256_CTX sha;
    SHA256_Init(&sha);
    SHA256_Update(&sha, m->bytes, m->len);
    SHA256_Update(&sha, tail.at, tail.len);
    SHA256_Final(hash, &sha);
}

static inline void hash_tagged(const char *tag, struct bytes text, uint8_t hash[HASH_LEN])
{
    struct message m;
    begin_tagged(&m, tag);
    hash_with_tail(&m, text, hash);
}

#endif
