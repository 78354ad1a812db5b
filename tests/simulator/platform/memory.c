/* memory.c: which process owns each heap block, mapping and library object, so that its memory can be measured, and
 * released when it is killed. */
#include "tests/simulator/platform/private.h"

#include <errno.h>
#include <lmdb.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zstd.h>

enum { MEASURED_MAX = 256 << 20 /* of one mapping; the state reserves far more than it uses */ };

/* ---- the heap: a hash table of blocks, with linear probing ---- */

struct block {
    void *start;
    struct process *owner;
    size_t len;
};

static struct block *blocks;
static size_t block_cnt, block_mask;

void *REAL(calloc)(size_t cnt, size_t size);
void *REAL(realloc)(void *old, size_t len);
void REAL(free)(void *start);

void *sim_alloc(size_t len)
{
    void *start = REAL(calloc)(1, len ? len : 1);
    SIM_CHECK(start, "out of memory");
    return start;
}

void *sim_realloc(void *old, size_t len)
{
    void *start = REAL(realloc)(old, len ? len : 1);
    SIM_CHECK(start, "out of memory");
    return start;
}

void *sim_duplicate(const void *bytes, size_t len)
{
    void *copy = sim_realloc(NULL, len);
    return len ? memcpy(copy, bytes, len) : copy;
}

static size_t home_of(const void *start)
{
    return (size_t)((uintptr_t)start * UINT64_C(0x9e3779b97f4a7c15) >> 32) & block_mask;
}

static struct block *slot_of(const void *start)
{
    size_t i = home_of(start);
    while (blocks[i].start && blocks[i].start != start) i = (i + 1) & block_mask;
    return &blocks[i];
}

static void grow_table(void)
{
    struct block *old = blocks;
    size_t old_cnt = old ? block_mask + 1 : 0;
    block_mask = old ? 2 * block_mask + 1 : 4095;
    blocks = sim_alloc((block_mask + 1) * sizeof *blocks);
    for (size_t i = 0; i < old_cnt; i++)
        if (old[i].start) *slot_of(old[i].start) = old[i];
    REAL(free)(old);
}

static void *track(void *start, size_t len, struct process *owner)
{
    if (!start || !owner) return start;
    if (2 * block_cnt >= block_mask) grow_table();
    struct block *b = slot_of(start);
    if (b->start) /* a shared library has freed the block that was here */
        b->owner->heap_bytes -= b->len;
    else
        block_cnt++;
    *b = (struct block){start, owner, len};
    owner->heap_bytes += len;
    return start;
}

static struct block untrack(const void *start)
{
    struct block *b = blocks && start ? slot_of(start) : NULL;
    if (!b || !b->start) return (struct block){NULL, NULL, 0};
    struct block found = *b;
    size_t hole = (size_t)(b - blocks);
    for (size_t i = (hole + 1) & block_mask; blocks[i].start; i = (i + 1) & block_mask) {
        if (((i - home_of(blocks[i].start)) & block_mask) < ((i - hole) & block_mask)) continue;
        blocks[hole] = blocks[i];
        hole = i;
    }
    blocks[hole].start = NULL;
    block_cnt--;
    found.owner->heap_bytes -= found.len;
    return found;
}

WRAP(void *, malloc, (size_t len))
{
    return track(REAL(malloc)(len), len, current);
}

WRAP(void *, calloc, (size_t cnt, size_t size))
{
    return track(REAL(calloc)(cnt, size), cnt * size, current);
}

WRAP(void *, aligned_alloc, (size_t alignment, size_t len))
{
    return track(REAL(aligned_alloc)(alignment, len), len, current);
}

WRAP(void *, realloc, (void *old, size_t len))
{
    struct block before = untrack(old);
    void *start = REAL(realloc)(old, len);
    if (!start && len) track(before.start, before.len, before.owner);
    return track(start, len, before.owner ? before.owner : current);
}

WRAP(char *, strdup, (const char *text))
{
    return track(REAL(strdup)(text), strlen(text) + 1, current);
}

WRAP(void, free, (void *start))
{
    untrack(start);
    REAL(free)(start);
}

/* ---- anonymous mappings ---- */

static void mapping_add(struct process *p, uint8_t *start, size_t len)
{
    if (p->mapping_cnt == p->mapping_cap) {
        p->mapping_cap = 2 * p->mapping_cap + 16;
        p->mappings = sim_realloc(p->mappings, p->mapping_cap * sizeof *p->mappings);
    }
    p->mappings[p->mapping_cnt++] = (struct mapping){start, len};
}

static void mapping_remove(struct process *p, uint8_t *start, size_t len)
{
    for (uint32_t i = p->mapping_cnt; i-- > 0;) {
        struct mapping m = p->mappings[i];
        if (m.start >= start + len || m.start + m.len <= start) continue;
        p->mappings[i] = p->mappings[--p->mapping_cnt];
        if (m.start < start) mapping_add(p, m.start, (size_t)(start - m.start));
        if (m.start + m.len > start + len) mapping_add(p, start + len, (size_t)(m.start + m.len - (start + len)));
    }
}

WRAP(void *, mmap, (void *address, size_t len, int protection, int flags, int fd, off_t offset))
{
    void *start = REAL(mmap)(address, len, protection, flags, fd, offset);
    if (current && start != MAP_FAILED) mapping_add(current, start, len);
    return start;
}

WRAP(void *, mremap, (void *old, size_t old_len, size_t len, int flags, ...))
{
    va_list args;
    va_start(args, flags);
    void *target = flags & MREMAP_FIXED ? va_arg(args, void *) : NULL;
    va_end(args);
    void *start = REAL(mremap)(old, old_len, len, flags, target);
    if (!current || start == MAP_FAILED) return start;
    if (target) mapping_remove(current, target, len);
    mapping_remove(current, old, old_len);
    mapping_add(current, start, len);
    return start;
}

WRAP(int, munmap, (void *start, size_t len))
{
    if (current) mapping_remove(current, start, len);
    return REAL(munmap)(start, len);
}

uint64_t process_memory_bytes(const struct process *p)
{
    static unsigned char resident[MEASURED_MAX / 4096];
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    uint64_t bytes = p->heap_bytes;
    for (uint32_t i = 0; i < p->mapping_cnt; i++) {
        size_t len = p->mappings[i].len < MEASURED_MAX ? p->mappings[i].len : MEASURED_MAX;
        if (mincore(p->mappings[i].start, len, resident)) continue;
        for (size_t at = 0; at * page < len; at++) bytes += resident[at] & 1 ? page : 0;
    }
    return bytes;
}

/* ---- other objects ---- */

void resource_add(void *object, void (*release)(void *object))
{
    struct process *p = current;
    if (!p || !object) return;
    if (p->resource_cnt == p->resource_cap) {
        p->resource_cap = 2 * p->resource_cap + 16;
        p->resources = sim_realloc(p->resources, p->resource_cap * sizeof *p->resources);
    }
    p->resources[p->resource_cnt++] = (struct resource){object, release};
}

void resource_remove(void *object)
{
    struct process *p = current;
    for (uint32_t i = p ? p->resource_cnt : 0; i-- > 0;) {
        if (p->resources[i].object != object) continue;
        memmove(&p->resources[i], &p->resources[i + 1], (--p->resource_cnt - i) * sizeof *p->resources);
        return;
    }
}

void memory_reclaim(struct process *p)
{
    while (p->resource_cnt) {
        struct resource r = p->resources[--p->resource_cnt];
        r.release(r.object);
    }
    for (uint32_t i = 0; i < p->mapping_cnt; i++) REAL(munmap)(p->mappings[i].start, p->mappings[i].len);
    for (size_t i = 0; blocks && i <= block_mask; i++)
        while (blocks[i].start && blocks[i].owner == p) free(blocks[i].start);
    free(p->resources);
    free(p->mappings);
    p->resources = NULL;
    p->mappings = NULL;
    p->mapping_cnt = 0;
}

static void release_env(void *env)
{
    mdb_env_close(env);
}

static void release_txn(void *txn)
{
    mdb_txn_abort(txn);
}

WRAP(int, mdb_env_open, (MDB_env *env, const char *path, unsigned flags, mdb_mode_t mode))
{
    resource_add(env, release_env);
    return REAL(mdb_env_open)(env, path, flags | MDB_NOSYNC, mode);
}

WRAP(int, mdb_env_sync, (MDB_env *env, int force))
{
    (void)env, (void)force;
    return 0;
}

WRAP(void, mdb_env_close, (MDB_env *env))
{
    resource_remove(env);
    REAL(mdb_env_close)(env);
}

WRAP(int, mdb_txn_begin, (MDB_env *env, MDB_txn *parent, unsigned flags, MDB_txn **txn))
{
    if (!(flags & MDB_RDONLY) && disk_is_read_only()) return EROFS;
    int rc = REAL(mdb_txn_begin)(env, parent, flags, txn);
    if (!rc) resource_add(*txn, release_txn);
    return rc;
}

WRAP(int, mdb_txn_commit, (MDB_txn *txn))
{
    resource_remove(txn);
    return REAL(mdb_txn_commit)(txn);
}

WRAP(void, mdb_txn_abort, (MDB_txn *txn))
{
    resource_remove(txn);
    REAL(mdb_txn_abort)(txn);
}

static void release_compressor(void *context)
{
    ZSTD_freeCCtx(context);
}

static void release_decompressor(void *context)
{
    ZSTD_freeDCtx(context);
}

WRAP(ZSTD_CCtx *, ZSTD_createCCtx, (void))
{
    ZSTD_CCtx *context = REAL(ZSTD_createCCtx)();
    resource_add(context, release_compressor);
    return context;
}

WRAP(size_t, ZSTD_freeCCtx, (ZSTD_CCtx *context))
{
    resource_remove(context);
    return REAL(ZSTD_freeCCtx)(context);
}

WRAP(ZSTD_DCtx *, ZSTD_createDCtx, (void))
{
    ZSTD_DCtx *context = REAL(ZSTD_createDCtx)();
    resource_add(context, release_decompressor);
    return context;
}

WRAP(size_t, ZSTD_freeDCtx, (ZSTD_DCtx *context))
{
    resource_remove(context);
    return REAL(ZSTD_freeDCtx)(context);
}

/* Shared libraries keep small objects for a killed process, such as cipher contexts.  Leaks of the product show in
 * process_status.leaked instead. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_leaks=0:detect_stack_use_after_return=0";
}
