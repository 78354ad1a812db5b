/* signatures.c: how fast signatures are verified on one core.
 *
 *     bench-signatures
 *
 * Every back end of log/sign.h that this processor has, and crypto_sign_verify_detached of libsodium: short
 * slices in turn, so that other work on the machine hits all alike, in processor time of this thread.  Beside
 * each stands its limit: what the multiply instructions of a signature take when a core does nothing else,
 * measured on the spot.  Exit 3 when a target is missed. */
#include "bench/multipliers.h"
#include "bench/workload.h"
#include "log/sign.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    SIGNATURES = 20480,
    SLICE = 2048,
    ALONE = 64,
    ROUNDS = 60,
    KEYS_MAX = 10000,
    VOTES = 100,
    VOTE_LEN = 120
};

/* Multiplications and squarings modulo p that one signature takes: 69 additions and 42 doublings, and its
 * part of what ends a batch. */
enum { PRODUCTS = 613, SQUARES = 176 };

static const struct {
    const char *name;
    double few, many; /* targets: times as fast as libsodium with 100 and with 10,000 keys */
} backends[] = {
    /* avx512f and neon must at least reach the target of the back end that they replace */
    {"portable", 4, 4}, {"avx2", 10, 10}, {"avx512f", 10, 10}, {"avx512", 36, 32}, {"neon", 4, 4}};

enum { BACKENDS = sizeof backends / sizeof *backends };

struct work {
    struct dsdn_sign_key keys[KEYS_MAX];
    uint8_t digests[SIGNATURES][32], signatures[SIGNATURES][64];
    struct dsdn_signature items[SIGNATURES];
    struct dsdn_key_cache *cache;
};

static void sign_all(struct work *w, uint32_t keys)
{
    uint64_t random = 1;
    for (uint32_t i = 0; i < SIGNATURES; i++) {
        random = random * 6364136223846793005u + 1442695040888963407u;
        const struct dsdn_sign_key *key = &w->keys[(random >> 33) % keys];
        memcpy(w->digests[i], &random, sizeof random);
        dsdn_sign(key, w->digests[i], w->signatures[i]);
        w->items[i] = (struct dsdn_signature){key->public_key, w->signatures[i], w->digests[i], 32};
    }
}

static void must(bool good)
{
    if (good) return;
    fputs("bench-signatures: a good signature is refused\n", stderr);
    exit(1);
}

/* Seconds a signature. */
static double slice(struct work *w, const char *backend, uint32_t from)
{
    uint32_t n = backend ? SLICE : ALONE;
    if (backend) dsdn_sign_force(backend);
    double t = workload_used();
    if (backend)
        must(dsdn_verify_many(w->cache, w->items + from, n, NULL) == n);
    else
        for (uint32_t i = from; i < from + n; i++)
            must(!crypto_sign_verify_detached(w->signatures[i], w->digests[i], 32, w->items[i].public_key));
    return (workload_used() - t) / n;
}

/* Prints one line a back end; returns how many targets are missed. */
static int compare(struct work *w, uint32_t keys)
{
    struct samples alone = {.cnt = 0}, many[BACKENDS] = {{.cnt = 0}};
    int missed = 0;
    sign_all(w, keys);
    must(dsdn_verify_many(w->cache, w->items, SIGNATURES, NULL) == SIGNATURES); /* makes the keys */
    for (uint32_t round = 0; round < ROUNDS; round++) {
        uint32_t from = round * SLICE % SIGNATURES;
        samples_add(&alone, slice(w, NULL, from));
        for (int b = 0; b < BACKENDS; b++)
            if (dsdn_sign_force(backends[b].name)) samples_add(&many[b], slice(w, backends[b].name, from));
    }
    printf("%-9s %6u %9.2f %10.0f\n", "libsodium", keys, samples_median(&alone) * 1e6,
           1 / samples_median(&alone));
    for (int b = 0; b < BACKENDS; b++) {
        if (!many[b].cnt) continue;
        double time = samples_median(&many[b]), target = keys > 100 ? backends[b].many : backends[b].few;
        double times = samples_median(&alone) / time;
        double limit = multiplier_seconds(backends[b].name, PRODUCTS, SQUARES);
        missed += times < target;
        printf("%-9s %6u %9.2f %10.0f %8.1f %8.0f %8.1f\n", backends[b].name, keys, time * 1e6, 1 / time,
               times, target, samples_median(&alone) / limit);
    }
    return missed;
}

/* Votes of a Celestia commit: one message a validator, longer than a digest. */
static void votes(struct work *w)
{
    static uint8_t messages[VOTES][VOTE_LEN], signatures[VOTES][64];
    struct dsdn_signature items[VOTES];
    struct samples s = {.cnt = 0};
    for (uint32_t i = 0; i < VOTES; i++) {
        messages[i][0] = (uint8_t)i;
        crypto_sign_detached(signatures[i], NULL, messages[i], VOTE_LEN, w->keys[i].secret);
        items[i] = (struct dsdn_signature){w->keys[i].public_key, signatures[i], messages[i], VOTE_LEN};
    }
    dsdn_sign_force(NULL);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        double t = workload_used();
        must(dsdn_verify_many(w->cache, items, VOTES, NULL) == VOTES);
        samples_add(&s, workload_used() - t);
    }
    printf("\n%d votes of %d bytes by known keys, %s: %.3f ms\n", VOTES, VOTE_LEN, dsdn_sign_backend_name(),
           samples_median(&s) * 1e3);
}

int main(void)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    static struct work w;
    int missed = 0;
    w.cache = dsdn_key_cache_new(1u << 14);
    if (dsdn_sign_self_test(&error) || !w.cache) {
        char text[512];
        dsdn_error_format(&error, text, sizeof text);
        fprintf(stderr, "bench-signatures: %s\n", w.cache ? text : "no memory");
        return 1;
    }
    for (uint32_t i = 0; i < KEYS_MAX; i++) {
        uint8_t seed[32] = {0};
        dsdn_store32(seed, i);
        dsdn_sign_key_from_seed(&w.keys[i], seed);
    }
    printf("%-9s %6s %9s %10s %8s %8s %8s\n", "", "keys", "us each", "a second", "times", "target", "limit");
    missed += compare(&w, 100);
    missed += compare(&w, KEYS_MAX);
    votes(&w);
    dsdn_key_cache_free(w.cache);
    return missed ? 3 : 0;
}
