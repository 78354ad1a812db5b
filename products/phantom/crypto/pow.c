/* pow.c: RandomX in light mode, behind a cache of prepared keys.
 *
 * Threads hash in parallel, each with a virtual machine of its own.  A key is prepared by the first thread that needs it,
 * outside the lock, while the others wait. */
#include "products/phantom/crypto/pow.h"

#include "products/phantom/crypto/blake3.h"

#include <pthread.h>
#include <randomx.h>

struct slot {
    randomx_cache *cache; /* NULL: empty, or being prepared */
    randomx_vm *spare;    /* an idle machine for this key */
    uint8_t key[32];
    size_t key_len;
    uint32_t users;
    uint64_t used; /* value of `clock` at the latest use */
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct slot slots[PHANTOM_POW_KEYS];
    uint64_t clock;
    bool restricted;
    uint32_t allowed_cnt;
    uint8_t allowed[PHANTOM_POW_KEYS][32];
} keys = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

/* SECURE keeps generated code from being writable and executable at the same time. */
static randomx_flags compiled(void)
{
    return randomx_get_flags() | RANDOMX_FLAG_SECURE;
}

/* For systems that forbid generated code.  It is ten times slower. */
static randomx_flags interpreted(void)
{
    return randomx_get_flags() & ~(randomx_flags)RANDOMX_FLAG_JIT;
}

static bool allowed(struct dsdn_view key)
{
    for (uint32_t i = 0; i < keys.allowed_cnt; i++)
        if (key.len == 32 && dsdn_equal32(key.bytes, keys.allowed[i])) return true;
    return !keys.restricted;
}

static void empty(struct slot *slot)
{
    if (slot->spare) randomx_destroy_vm(slot->spare);
    if (slot->cache) randomx_release_cache(slot->cache);
    *slot = (struct slot){0};
}

/* The slot that has the key or is preparing it. */
static struct slot *find(struct dsdn_view key)
{
    for (struct slot *slot = keys.slots; slot < keys.slots + PHANTOM_POW_KEYS; slot++)
        if ((slot->cache || slot->users) && slot->key_len == key.len && !memcmp(slot->key, key.bytes, key.len)) return slot;
    return NULL;
}

static struct slot *oldest_idle(void)
{
    struct slot *oldest = NULL;
    for (struct slot *slot = keys.slots; slot < keys.slots + PHANTOM_POW_KEYS; slot++)
        if (!slot->users && (!oldest || slot->used < oldest->used)) oldest = slot;
    return oldest;
}

/* Called with the lock, which it releases meanwhile.  The slot then has one user, or is empty if there was no memory. */
static bool prepare(struct slot *slot, struct dsdn_view key)
{
    empty(slot);
    memcpy(slot->key, key.bytes, key.len);
    slot->key_len = key.len;
    slot->users = 1;
    pthread_mutex_unlock(&keys.lock);
    randomx_cache *cache = randomx_alloc_cache(compiled());
    if (!cache) cache = randomx_alloc_cache(interpreted());
    if (cache) randomx_init_cache(cache, key.bytes, key.len);
    pthread_mutex_lock(&keys.lock);
    slot->cache = cache;
    slot->users = cache != NULL;
    pthread_cond_broadcast(&keys.changed);
    return cache != NULL;
}

/* Called with the lock.  Returns the prepared slot with one more user, or NULL if there is no memory. */
static struct slot *acquire(struct dsdn_view key)
{
    for (;;) {
        struct slot *slot = find(key);
        if (slot && slot->cache) {
            slot->users++;
            return slot;
        }
        if (!slot && (slot = oldest_idle())) return prepare(slot, key) ? slot : NULL;
        pthread_cond_wait(&keys.changed, &keys.lock);
    }
}

/* Called with the lock, which it releases meanwhile.  Returns false if there is no memory. */
static bool hash_and_release(struct slot *slot, struct dsdn_view input, uint8_t out[32])
{
    randomx_vm *vm = slot->spare;
    slot->spare = NULL;
    slot->used = ++keys.clock;
    pthread_mutex_unlock(&keys.lock);
    if (!vm) vm = randomx_create_vm(compiled(), slot->cache, NULL);
    if (!vm) vm = randomx_create_vm(interpreted(), slot->cache, NULL);
    if (vm) randomx_calculate_hash(vm, input.bytes, input.len, out);
    bool done = vm != NULL;
    pthread_mutex_lock(&keys.lock);
    if (!slot->spare) slot->spare = vm;
    else if (vm) randomx_destroy_vm(vm);
    slot->users--;
    pthread_cond_broadcast(&keys.changed);
    return done;
}

int phantom_pow_hash(enum phantom_pow pow, struct dsdn_view key, struct dsdn_view input, uint8_t out[32],
                     struct dsdn_error *error)
{
    if (key.len > 32) return dsdn_fail(error, DSDN_E_USAGE, "a proof-of-work key has at most 32 bytes, not %zu", key.len);
    if (pow == PHANTOM_POW_BLAKE3) {
        struct phantom_blake3 h;
        phantom_blake3_init(&h);
        phantom_blake3_update(&h, key.bytes, key.len);
        phantom_blake3_update(&h, input.bytes, input.len);
        phantom_blake3_final(&h, out);
        return DSDN_OK;
    }
    pthread_mutex_lock(&keys.lock);
    bool known = allowed(key);
    struct slot *slot = known ? acquire(key) : NULL;
    bool done = slot && hash_and_release(slot, input, out);
    pthread_mutex_unlock(&keys.lock);
    if (!known) return dsdn_fail(error, DSDN_E_AGAIN, "the RandomX key is neither the current nor the previous one");
    return done ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for RandomX, which needs 256 MiB for a key");
}

void phantom_pow_restrict(const uint8_t *list, uint32_t cnt)
{
    pthread_mutex_lock(&keys.lock);
    keys.restricted = true;
    keys.allowed_cnt = cnt < PHANTOM_POW_KEYS ? cnt : PHANTOM_POW_KEYS;
    for (size_t i = 0; i < keys.allowed_cnt; i++) memcpy(keys.allowed[i], list + 32 * i, 32);
    /* A key that is no longer allowed is the first to be replaced. */
    for (struct slot *slot = keys.slots; slot < keys.slots + PHANTOM_POW_KEYS; slot++)
        if (!allowed((struct dsdn_view){slot->key, slot->key_len})) slot->used = 0;
    pthread_mutex_unlock(&keys.lock);
}

void phantom_pow_reset(void)
{
    pthread_mutex_lock(&keys.lock);
    for (uint32_t i = 0; i < PHANTOM_POW_KEYS; i++) empty(&keys.slots[i]);
    keys.restricted = false;
    keys.allowed_cnt = 0;
    pthread_mutex_unlock(&keys.lock);
}
