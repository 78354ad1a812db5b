/* The back end that every processor has: one message after the other. */
#include "log/hash/backend.h"

static void many(const struct dsdn_sha256_job *jobs, size_t cnt, struct dsdn_sha256_rest rest)
{
    (void)rest;
    for (size_t i = 0; i < cnt; i++) {
        struct dsdn_sha256 s;
        dsdn_sha256_init(&s);
        dsdn_sha256_update(&s, jobs[i].head, jobs[i].head_len);
        dsdn_sha256_update(&s, jobs[i].body, jobs[i].body_len);
        dsdn_sha256_final(&s, jobs[i].out);
    }
}

static void nodes(uint8_t prefix, const uint8_t *const *in, uint8_t *const *out, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) {
        uint8_t message[65] = {prefix};
        memcpy(message + 1, in[i], 64);
        dsdn_sha256(message, sizeof message, out[i]);
    }
}

static void counted(const uint8_t *message, uint32_t len, uint32_t first, uint32_t cnt, uint8_t sum[32], uint8_t *out)
{
    uint8_t copy[55], hash[32];
    memcpy(copy, message, len - 4);
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_store32(copy + len - 4, first + i);
        dsdn_sha256(copy, len, hash);
        for (int k = 0; k < 32; k++) sum[k] ^= hash[k];
        if (out) memcpy(out + 32 * (size_t)i, hash, 32);
    }
}

const struct dsdn_sha256_backend dsdn_sha256_openssl = {.name = "openssl", .lanes = 1, .many = many, .nodes = nodes, .counted = counted};
