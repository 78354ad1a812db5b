/* hashes.h: compares a back end of SHA-256 with a plain implementation of FIPS 180-4.  It needs no library. */
#ifndef DSDN_TESTS_EMULATED_HASHES_H
#define DSDN_TESTS_EMULATED_HASHES_H

#include "log/hash/backend.h"
#include "log/hash/constants.h"

enum { MESSAGES = 37, LEN_MAX = 740 };

static uint32_t rotated(uint32_t x, int n)
{
    return x >> n | x << (32 - n);
}

static void plain_blocks(uint32_t state[8], const uint8_t *at, size_t blocks)
{
    for (; blocks; blocks--, at += 64) {
        uint32_t w[64], v[8];
        for (size_t i = 0; i < 16; i++) w[i] = __builtin_bswap32(dsdn_load32(at + 4 * i));
        for (size_t i = 16; i < 64; i++)
            w[i] = w[i - 16] + (rotated(w[i - 15], 7) ^ rotated(w[i - 15], 18) ^ w[i - 15] >> 3) + w[i - 7] +
                   (rotated(w[i - 2], 17) ^ rotated(w[i - 2], 19) ^ w[i - 2] >> 10);
        memcpy(v, state, sizeof v);
        for (size_t i = 0; i < 64; i++) {
            uint32_t t1 = v[7] + (rotated(v[4], 6) ^ rotated(v[4], 11) ^ rotated(v[4], 25)) + ((v[4] & v[5]) ^ (~v[4] & v[6])) +
                          round_constants[i] + w[i];
            uint32_t t2 = (rotated(v[0], 2) ^ rotated(v[0], 13) ^ rotated(v[0], 22)) + ((v[0] & v[1]) ^ (v[0] & v[2]) ^ (v[1] & v[2]));
            v[7] = v[6], v[6] = v[5], v[5] = v[4], v[4] = v[3] + t1;
            v[3] = v[2], v[2] = v[1], v[1] = v[0], v[0] = t1 + t2;
        }
        for (size_t i = 0; i < 8; i++) state[i] += v[i];
    }
}

/* Tells whether job->out holds the hash of the job's message. */
static bool hash_right(const struct dsdn_sha256_job *job)
{
    uint8_t padded[LEN_MAX + 72] = {0}, hash[32];
    uint32_t state[8];
    size_t len = job->head_len + job->body_len, blocks = (len + 72) / 64;
    memcpy(padded, job->head, job->head_len);
    memcpy(padded + job->head_len, job->body, job->body_len);
    padded[len] = 0x80;
    dsdn_store64_be(padded + 64 * blocks - 8, 8 * len);
    memcpy(state, initial_state, sizeof state);
    plain_blocks(state, padded, blocks);
    for (size_t i = 0; i < 8; i++) dsdn_store32_be(hash + 4 * i, state[i]);
    return dsdn_equal32(hash, job->out);
}

/* Every length below LEN_MAX, mixed in calls of MESSAGES messages. */
static bool many_right(const struct dsdn_sha256_backend *backend, const uint8_t *bytes)
{
    struct dsdn_sha256_job jobs[MESSAGES];
    uint8_t hashes[MESSAGES][32];
    for (unsigned call = 0; call < LEN_MAX / MESSAGES; call++) {
        for (size_t i = 0; i < MESSAGES; i++) {
            size_t len = (call * (size_t)MESSAGES + i) * 263 % LEN_MAX, head = len * (i % 4) / 3;
            jobs[i] = (struct dsdn_sha256_job){bytes + call, bytes + i, head, len - head, hashes[i]};
        }
        backend->many(jobs, MESSAGES, (struct dsdn_sha256_rest){call % 5, plain_blocks});
        for (size_t i = 0; i < MESSAGES; i++)
            if (!hash_right(&jobs[i])) return false;
    }
    return true;
}

static bool nodes_right(const struct dsdn_sha256_backend *backend, const uint8_t *bytes)
{
    const uint8_t *in[MESSAGES];
    uint8_t *out[MESSAGES], hashes[MESSAGES][32];
    for (size_t cnt = 1; cnt <= MESSAGES; cnt++) {
        const uint8_t prefix = (uint8_t)(7 * cnt);
        for (size_t i = 0; i < cnt; i++) in[i] = bytes + cnt + 11 * i, out[i] = hashes[i];
        backend->nodes(prefix, in, out, cnt);
        for (size_t i = 0; i < cnt; i++)
            if (!hash_right(&(struct dsdn_sha256_job){&prefix, in[i], 1, 64, out[i]})) return false;
    }
    return true;
}

static bool counted_right(const struct dsdn_sha256_backend *backend, const uint8_t *bytes)
{
    for (uint32_t len = 4; len <= 55; len++) {
        const uint32_t first = len % 2 ? UINT32_MAX - 3 : 0x123456f8, cnt = len % MESSAGES;
        uint8_t hashes[MESSAGES][32], sum[32] = {0}, counter[4];
        backend->counted(bytes, len, first, cnt, sum, hashes[0]);
        for (uint32_t i = 0; i < cnt; i++) {
            dsdn_store32(counter, first + i);
            if (!hash_right(&(struct dsdn_sha256_job){bytes, counter, len - 4, 4, hashes[i]})) return false;
            for (size_t k = 0; k < 32; k++) sum[k] ^= hashes[i][k];
        }
        if (!dsdn_zero32(sum)) return false;
    }
    return true;
}

/* Returns the name of the first check that fails, or NULL. */
static const char *hashes_fault(const struct dsdn_sha256_backend *backend)
{
    uint8_t bytes[LEN_MAX + MESSAGES];
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * 89 + i / 5);
    if (!dsdn_sha256_self_test(backend)) return "self-test";
    if (!many_right(backend, bytes)) return "many";
    if (!nodes_right(backend, bytes)) return "nodes";
    return counted_right(backend, bytes) ? NULL : "counted";
}

#endif
