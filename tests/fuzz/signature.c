/* Raw signatures: every back end that the processor has says what libsodium says.  Input: key, signature,
 * digest, as often as they fit. */
#include "tests/fuzz/fuzz.h"

#include "log/sign.h"

#include <sodium.h>

enum { TRIPLE = 32 + 64 + 32, TRIPLES_MAX = 12 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const backends[] = {"portable", "avx2", "avx512f", "avx512", "neon"};
    struct dsdn_signature items[TRIPLES_MAX];
    bool want[TRIPLES_MAX], got[TRIPLES_MAX];
    size_t n = size / TRIPLE, first = 0;
    if (n > TRIPLES_MAX) n = TRIPLES_MAX;
    for (size_t i = 0; i < n; i++) {
        const uint8_t *at = data + i * TRIPLE;
        items[i] = (struct dsdn_signature){at, at + 32, at + 96, 32};
        want[i] = dsdn_key_valid(at) && crypto_sign_verify_detached(at + 32, at + 96, 32, at) == 0;
    }
    while (first < n && want[first]) first++;
    for (size_t b = 0; b < sizeof backends / sizeof *backends; b++) {
        if (!dsdn_sign_force(backends[b])) continue;
        struct dsdn_key_cache *cache = dsdn_key_cache_new(4);
        CHECK(cache);
        for (int cached = 0; cached < 2; cached++) {
            CHECK(dsdn_verify_many(cached ? cache : NULL, items, n, got) == first);
            CHECK(memcmp(got, want, n * sizeof *got) == 0);
        }
        dsdn_key_cache_free(cache);
    }
    return 0;
}
