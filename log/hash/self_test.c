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

/* The nodes, whose hashes are known to be right, as padded messages for running hashes. */
struct streams {
    uint8_t padded[DSDN_SHA256_LANES_MAX][128];
    const uint8_t *at[DSDN_SHA256_LANES_MAX];
    uint32_t states[DSDN_SHA256_LANES_MAX][8];
};

/* Compares the first cnt states, and resets them. */
static bool states_pass(struct streams *s, size_t cnt, const struct answers *right)
{
    for (size_t i = 0; i < cnt; i++) {
        if (!state_is(s->states[i], right->nodes[i])) return false;
        memcpy(s->states[i], initial_state, 32);
    }
    return true;
}

static bool streams_pass(const struct dsdn_sha256_backend *backend, const uint8_t *bytes, const struct answers *right)
{
    struct streams s = {0};
    uint8_t hash[32] = {0};
    for (size_t i = 0; i < DSDN_SHA256_LANES_MAX; i++) {
        s.at[i] = s.padded[i];
        s.padded[i][0] = 1;
        memcpy(s.padded[i] + 1, bytes + i, 64);
        s.padded[i][65] = 0x80;
        dsdn_store64_be(s.padded[i] + 120, (uint64_t)65 * 8);
        memcpy(s.states[i], initial_state, 32);
    }
    if (backend->two) {
        backend->two((uint32_t *[2]){s.states[0], s.states[1]}, s.at, 2);
        if (!states_pass(&s, 2, right)) return false;
    }
    if (backend->beside) {
        backend->beside(s.states[0], s.at[0], 2, &(struct dsdn_sha256_job){s.at[1], NULL, 65, 0, hash}, 1);
        if (!states_pass(&s, 1, right) || !dsdn_equal32(hash, right->nodes[1])) return false;
    }
    if (!backend->streams) return true;
    backend->streams(s.states, s.at, backend->lanes, 2);
    return states_pass(&s, backend->lanes, right);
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
    return dsdn_equal32(all, known) && streams_pass(backend, bytes, &got);
}
