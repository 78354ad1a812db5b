/* backend.h: the implementations behind the functions of hash.h that take many messages.
 *
 * A narrow back end is efficient for any number of messages: OpenSSL, or the SHA-256 instructions of the processor
 * (interleaved.h).  A wide one keeps a message in each lane of a vector (lanes.h), and takes the same time however few of
 * its lanes are in use.  Call a back end only if the processor has what it `needs`. */
#ifndef DSDN_LOG_HASH_BACKEND_H
#define DSDN_LOG_HASH_BACKEND_H

#include "log/cpu.h"
#include "log/hash.h"

/* What a wide back end does when fewer than `least` messages are left: it passes their blocks to `blocks`, one message at a
 * time.  A state is the eight words of FIPS 180-4. */
struct dsdn_sha256_rest {
    unsigned least;
    void (*blocks)(uint32_t state[8], const uint8_t *at, size_t blocks);
};

/* Each function computes what the function of hash.h with the same last word computes. */
struct dsdn_sha256_backend {
    const char *name;
    unsigned needs; /* features of cpu.h */
    unsigned lanes; /* a power of two */
    void (*many)(const struct dsdn_sha256_job *jobs, size_t cnt, struct dsdn_sha256_rest rest);
    void (*nodes)(uint8_t prefix, const uint8_t *const *in, uint8_t *const *out, size_t cnt);
    void (*counted)(const uint8_t *message, uint32_t len, uint32_t first, uint32_t cnt, uint8_t sum[32], uint8_t *out);
    /* These two take whole blocks.  They are NULL if the back end gains nothing from two messages at a time. */
    void (*two)(uint32_t *const state[2], const uint8_t *const at[2], size_t blocks);
    void (*beside)(uint32_t *state, const uint8_t *at, size_t blocks, const struct dsdn_sha256_job *jobs, size_t cnt);
    /* Continues 1 to `lanes` states, each with its own whole blocks.  May be NULL. */
    void (*streams)(uint32_t (*states)[8], const uint8_t *const *at, size_t cnt, size_t blocks);
};

extern const struct dsdn_sha256_backend dsdn_sha256_openssl;
extern const struct dsdn_sha256_backend dsdn_sha256_shani, dsdn_sha256_avx2, dsdn_sha256_avx512; /* only on x86-64 */
extern const struct dsdn_sha256_backend dsdn_sha256_armv8;                                       /* only on aarch64 */

/* dsdn_sha256_blocks continues a state with whole blocks, through OpenSSL. */
void dsdn_sha256_blocks(uint32_t state[8], const uint8_t *at, size_t blocks);

/* dsdn_sha256_self_test tells whether every function of a back end gives the known answer in every lane. */
bool dsdn_sha256_self_test(const struct dsdn_sha256_backend *backend);

#endif
