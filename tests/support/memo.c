/* memo.c: remembers the results of signing and verifying, for tests that play the same log many times or on many followers.
 *
 * The real code computes each result the first time.  The linker puts these functions in front of it (tests/CMakeLists.txt). */
#include "log/hash.h"
#include "log/sign.h"

#include <string.h>

enum { ENTRIES = 1 << 13, GROUP = 64 };
enum function { KEY_FROM_SEED = 1, SIGN, VERIFY, VERIFY_MESSAGE };

struct call {
    uint64_t function;
    uint8_t in[128];
};

static struct entry {
    struct call call;
    uint8_t out[64];
} entries[ENTRIES];
static bool busy; /* a thread that finds the table in use does without it */

static struct entry *lock(const struct call *call)
{
    uint64_t hash = call->function;
    if (__atomic_test_and_set(&busy, __ATOMIC_ACQUIRE)) return NULL;
    for (size_t at = 0; at < sizeof call->in; at += 8) hash = (hash ^ hash >> 32 ^ dsdn_load64(call->in + at)) * UINT64_C(0x9e3779b97f4a7c15);
    return &entries[(hash >> 32) % ENTRIES];
}

static bool recall(const struct call *call, void *out, size_t len)
{
    const struct entry *e = lock(call);
    if (!e) return false;
    bool known = memcmp(&e->call, call, sizeof *call) == 0;
    if (known) memcpy(out, e->out, len);
    __atomic_clear(&busy, __ATOMIC_RELEASE);
    return known;
}

static void remember(const struct call *call, const void *out, size_t len)
{
    struct entry *e = lock(call);
    if (!e) return;
    e->call = *call;
    memcpy(e->out, out, len);
    __atomic_clear(&busy, __ATOMIC_RELEASE);
}

#define WRAP(type, name, parameters) \
    type __real_##name parameters;   \
    type __wrap_##name parameters;   \
    type __wrap_##name parameters

WRAP(void, dsdn_sign_key_from_seed, (struct dsdn_sign_key *key, const uint8_t seed[32]))
{
    struct call call = {.function = KEY_FROM_SEED};
    memcpy(call.in, seed, 32);
    if (recall(&call, key->secret, 64)) {
        memcpy(key->public_key, key->secret + 32, 32);
        key->signer = NULL;
        return;
    }
    __real_dsdn_sign_key_from_seed(key, seed);
    remember(&call, key->secret, 64);
}

WRAP(void, dsdn_sign, (const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64]))
{
    struct call call = {.function = SIGN};
    memcpy(call.in, key->secret, 64);
    memcpy(call.in + 64, digest, 32);
    if (recall(&call, signature, 64)) return;
    __real_dsdn_sign(key, digest, signature);
    remember(&call, signature, 64);
}

static struct call verification(const struct dsdn_signature *item)
{
    struct call call = {.function = item->len == 32 ? VERIFY : VERIFY_MESSAGE};
    memcpy(call.in, item->signature, 64);
    memcpy(call.in + 64, item->public_key, 32);
    if (item->len == 32)
        memcpy(call.in + 96, item->message, 32);
    else
        dsdn_sha256(item->message, item->len, call.in + 96);
    return call;
}

WRAP(size_t, dsdn_verify_many, (struct dsdn_key_cache *cache, const struct dsdn_signature *items, size_t n, bool *verdicts))
{
    size_t first_bad = n;
    for (size_t from = 0; from < n; from += GROUP) {
        struct dsdn_signature unknown[GROUP];
        size_t cnt = n - from < GROUP ? n - from : GROUP, unknown_cnt = 0;
        bool known[GROUP], good[GROUP], results[GROUP];
        const struct dsdn_signature *group = items + from;
        for (size_t i = 0; i < cnt; i++) {
            struct call call = verification(&group[i]);
            known[i] = recall(&call, &good[i], sizeof *good);
            if (!known[i]) unknown[unknown_cnt++] = group[i];
        }
        if (unknown_cnt) (void)__real_dsdn_verify_many(cache, unknown, unknown_cnt, results);
        for (size_t i = 0, next = 0; i < cnt; i++) {
            if (!known[i]) {
                good[i] = results[next++];
                struct call call = verification(&group[i]);
                remember(&call, &good[i], sizeof *good);
            }
            if (verdicts) verdicts[from + i] = good[i];
            if (!good[i] && first_bad == n) first_bad = from + i;
        }
    }
    return first_bad;
}

WRAP(bool, dsdn_verify, (struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t digest[32], const uint8_t signature[64]))
{
    return __wrap_dsdn_verify_many(cache, &(struct dsdn_signature){key, signature, digest, 32}, 1, NULL) == 1;
}
