#include "log/hash/backend.h"
#include "log/hash/constants.h"

enum { MESSAGES = DSDN_SHA256_LANES_MAX + 3, STEP = 23, BYTES = MESSAGES * (STEP + 1) + 64 };

/* SHA-256 of `struct answers`, computed with another implementation. */
static const uint8_t known[32] = {0x70, 0xd8, 0x9d, 0x3f, 0x06, 0x19, 0x54, 0x2f, 0x85, 0x15, 0xa1, 0x43, 0xdc, 0x57, 0x88, 0x16,
                                  0xd3, 0x33, 0x45, 0xba, 0x88, 0x3b, 0xad, 0x3c, 0xe2, 0xc9, 0x81, 0x4b, 0xe3, 0xbc, 0x98, 0xa8};

struct answers {
    uint8_t many[MESSAGES][32], nodes[MESSAGES][32], counted[MESSAGES][32], sum[32];
};

/* Tells whether a state holds the given hash. */
static bool state_is(const uint32_t state[8], const uint8_t hash[32])
{
    uint8_t bytes[32];
    for (size_t i = 0; i < 8; i++) dsdn_store32_be(bytes + 4 * i, state[i]);
    return dsdn_equal32(bytes, hash);
}

/* Repeats the first two nodes, whose hashes are known to be right, as running hashes. */
static bool streams_pass(const struct dsdn_sha256_backend *backend, const uint8_t *bytes, const struct answers *right)
{
    uint8_t padded[2][128] = {{1}, {1}}, hash[32];
    uint32_t states[3][8];
    for (size_t i = 0; i < 2; i++) {
        memcpy(padded[i] + 1, bytes + i, 64);
        padded[i][65] = 0x80;
        dsdn_store64_be(padded[i] + 120, (uint64_t)65 * 8);
    }
    for (size_t i = 0; i < 3; i++) memcpy(states[i], initial_state, 32);
    backend->two((uint32_t *[2]){states[0], states[1]}, (const uint8_t *[2]){padded[0], padded[1]}, 2);
    backend->beside(states[2], padded[0], 2, &(struct dsdn_sha256_job){padded[1], NULL, 65, 0, hash}, 1);
    return state_is(states[0], right->nodes[0]) && state_is(states[1], right->nodes[1]) && state_is(states[2], right->nodes[0]) &&
           dsdn_equal32(hash, right->nodes[1]);
}

bool dsdn_sha256_self_test(const struct dsdn_sha256_backend *backend)
{
    const struct dsdn_sha256_rest in_lanes = {0};
    struct answers got = {0};
    struct dsdn_sha256_job jobs[MESSAGES];
    const uint8_t *in[MESSAGES];
    uint8_t *out[MESSAGES], bytes[BYTES], all[32] = {0};
    for (size_t i = 0; i < BYTES; i++) bytes[i] = (uint8_t)(i * 167 + i / 7);
    for (size_t i = 0; i < MESSAGES; i++) {
        jobs[i] = (struct dsdn_sha256_job){bytes, bytes + i, i, i * STEP, got.many[i]};
        in[i] = bytes + i;
        out[i] = got.nodes[i];
    }
    backend->many(jobs, MESSAGES, in_lanes);
    backend->nodes(1, in, out, MESSAGES);
    backend->counted(bytes, 50, UINT32_MAX - 5, MESSAGES, got.sum, got.counted[0]);
    backend->many(&(struct dsdn_sha256_job){NULL, (const uint8_t *)&got, 0, sizeof got, all}, 1, in_lanes);
    return dsdn_equal32(all, known) && (!backend->two || streams_pass(backend, bytes, &got));
}
