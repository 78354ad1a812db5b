/* pool_spill.c: keeps a ledger's published transactions on disk until they are final, in case of a rollback.
 *
 * When enough are in memory, they move to a file that is named after the batch that follows their last. Eight
 * bytes of each ID stay in memory, and eight of each batch's hash.  A file returns to the pool when the log
 * no longer has one of its batches, or when its first batch is final.  So transactions wait again, or end, as
 * those do that never left.
 *
 * A transaction is durable in its new place before it leaves the old one.  If a crash leaves it in both, the
 * file counts.
 *
 * A file is a sequence of records, and then their CRC-32C.  A record, little-endian:
 *     0 decided u64    8 decided_by u64    16 outcome u32    20 id[32]    52 the transaction */
#include "log/small_file.h"
#include "sinks/publish/pool_ledger_private.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

enum { AT_DECIDED_BY = 8, AT_OUTCOME = 16, AT_ID = 20, AT_BUNDLE = 52 };
enum { SPILL_BYTES = 16 << 20, FILE_MAX = 1 << 30 };

struct spilled_batch {
    uint64_t decided, decided_by; /* as in struct pool_entry */
};

struct pool_spill {
    struct pool_spill *older, *newer;
    uint64_t first, last;            /* of `decided` */
    struct dsdn_buffer ids, batches; /* sorted uint64_t; struct spilled_batch */
};

struct record {
    struct spilled_batch batch;
    dsdn_outcome outcome;
    const uint8_t *id;
    struct dsdn_view bytes;
    struct dsdn_bundle bundle;
};

/* ---- files ---- */

static const struct dsdn_small_file spill_file = {
    .what = "this copy of published transactions",
    .remedy = "remove it to go on, and a rollback would then lose them",
    .len_max = FILE_MAX};

static const char *path_of(const struct dsdn_pool *pool, uint64_t last, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%llu", pool->ledger->policy.spill_dir, (unsigned long long)last);
    return path;
}

static int add_record(struct dsdn_buffer *file, const struct pool_entry *entry, struct dsdn_error *error)
{
    uint8_t head[AT_BUNDLE];
    dsdn_store64(head, entry->decided);
    dsdn_store64(head + AT_DECIDED_BY, entry->decided_by);
    dsdn_store32(head + AT_OUTCOME, entry->outcome);
    memcpy(head + AT_ID, entry->id, 32);
    int rc = dsdn_buffer_add(file, head, sizeof head, error);
    return rc ? rc : dsdn_buffer_add(file, entry->bytes, entry->len, error);
}

static bool next_record(const struct dsdn_buffer *file, size_t *at, struct record *r)
{
    if (*at + AT_BUNDLE > file->len) return false;
    const uint8_t *head = file->bytes + *at, *bundle = head + AT_BUNDLE, *end = bundle;
    if (dsdn_bundle_next(bundle, &end, file->bytes + file->len, &r->bundle, NULL)) return false;
    r->batch = (struct spilled_batch){dsdn_load64(head), dsdn_load64(head + AT_DECIDED_BY)};
    r->outcome = dsdn_load32(head + AT_OUTCOME);
    r->id = head + AT_ID;
    r->bytes = (struct dsdn_view){bundle, (size_t)(end - bundle)};
    *at += AT_BUNDLE + r->bytes.len;
    return true;
}

static int read_file(const struct dsdn_pool *pool, uint64_t last, struct dsdn_buffer *file,
                     struct dsdn_error *error)
{
    char path[PATH_MAX];
    return dsdn_small_file_read(pool->options.io, &spill_file, path_of(pool, last, path), file, error);
}

/* ---- what stays in memory ---- */

static int compare_ids(const void *a, const void *b)
{
    const uint64_t x = dsdn_load64(a), y = dsdn_load64(b);
    return x < y ? -1 : x > y;
}

static void link_spill(struct pool_spills *spills, struct pool_spill *spill)
{
    for (spill->older = spills->newest; spill->older && spill->older->last > spill->last;
         spill->older = spill->older->older)
        spill->newer = spill->older;
    *(spill->older ? &spill->older->newer : &spills->oldest) = spill;
    *(spill->newer ? &spill->newer->older : &spills->newest) = spill;
    spills->until = spills->newest->last;
}

static void free_spill(struct pool_spills *spills, struct pool_spill *spill)
{
    *(spill == spills->oldest ? &spills->oldest : &spill->older->newer) = spill->newer;
    *(spill == spills->newest ? &spills->newest : &spill->newer->older) = spill->older;
    dsdn_buffer_free(&spill->ids);
    dsdn_buffer_free(&spill->batches);
    free(spill);
}

void pool_spills_free(struct pool_spills *spills)
{
    while (spills->oldest) free_spill(spills, spills->oldest);
}

/* Takes note of a durable file, and drops its transactions from memory. */
static int adopt(struct dsdn_pool *pool, uint64_t last, const struct dsdn_buffer *file,
                 struct dsdn_error *error)
{
    struct pool_spill *spill = calloc(1, sizeof *spill);
    if (!spill) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the list of published transactions");
    spill->first = spill->last = last;
    link_spill(&pool->ledger->spills, spill);
    struct record r;
    uint64_t previous = 0;
    int rc = DSDN_OK;
    for (size_t at = 0; !rc && next_record(file, &at, &r); previous = r.batch.decided) {
        if (r.batch.decided < spill->first) spill->first = r.batch.decided;
        if (r.batch.decided != previous)
            rc = dsdn_buffer_add(&spill->batches, (const uint8_t *)&r.batch, sizeof r.batch, error);
        if (!rc) rc = dsdn_buffer_add(&spill->ids, r.id, sizeof(uint64_t), error);
        struct pool_entry *entry =
            pool_entries_find_id(&pool->entries, r.bundle.author, r.bundle.nonce, r.id);
        if (entry) pool_entries_drop(&pool->entries, entry);
    }
    if (spill->ids.len)
        qsort(spill->ids.bytes, spill->ids.len / sizeof(uint64_t), sizeof(uint64_t), compare_ids);
    return rc;
}

bool pool_spills_have(const struct pool_spills *spills, const uint8_t id[32])
{
    for (const struct pool_spill *spill = spills->newest; spill; spill = spill->older)
        if (bsearch(id, spill->ids.bytes, spill->ids.len / sizeof(uint64_t), sizeof(uint64_t), compare_ids))
            return true;
    return false;
}

static int open_file(struct dsdn_pool *pool, const char *name, struct dsdn_error *error)
{
    char *end;
    struct dsdn_buffer file = {0};
    const uint64_t last = strtoull(name, &end, 10);
    if (!last || *end) return DSDN_OK;
    int rc = read_file(pool, last, &file, error);
    if (!rc) rc = adopt(pool, last, &file, error);
    dsdn_buffer_free(&file);
    return rc;
}

int pool_spills_open(struct dsdn_pool *pool, struct dsdn_error *error)
{
    const struct dsdn_io *io = pool->options.io;
    const char *path = pool->ledger->policy.spill_dir;
    if (io->mkdir(io->self, path, 0700) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "creating %.250s", path);
    DIR *dir = opendir(path);
    if (!dir) return dsdn_fail_errno(error, errno, "reading %.250s", path);
    int rc = dsdn_io_sync_parent(io, path, error);
    if (!rc)
        rc = dsdn_io_sync_dir(io, path, error); /* the last process may have ended right after a rename */
    for (const struct dirent *item; !rc && (item = readdir(dir));) rc = open_file(pool, item->d_name, error);
    closedir(dir);
    return rc;
}

/* ---- leaving the pool ---- */

static bool can_spill(const struct pool_spills *spills, const struct pool_entry *entry, uint64_t settled)
{
    return entry->published && entry->decided > spills->until && entry->decided > settled;
}

static bool has_enough(const struct dsdn_pool *pool, uint64_t settled)
{
    struct pool_amount sum = {0, 0};
    for (const struct pool_entry *entry = pool->entries.taken.first; entry; entry = entry->next) {
        if (!can_spill(&pool->ledger->spills, entry, settled)) continue;
        sum.cnt++;
        sum.bytes += entry->len;
    }
    return sum.cnt >= pool->ledger->policy.spill_bundles || sum.bytes >= SPILL_BYTES;
}

static int spill_published(struct dsdn_pool *pool, uint64_t settled, struct dsdn_error *error)
{
    struct dsdn_buffer file = {0};
    char path[PATH_MAX];
    uint64_t last = 0;
    int rc = DSDN_OK;
    for (const struct pool_entry *entry = pool->entries.taken.first; !rc && entry; entry = entry->next) {
        if (!can_spill(&pool->ledger->spills, entry, settled)) continue;
        if (entry->decided > last) last = entry->decided;
        rc = add_record(&file, entry, error);
    }
    assert(!pool->ledger->spills.newest || pool->ledger->spills.newest->last < last);
    if (!rc)
        rc = dsdn_small_file_write(pool->options.io, &spill_file, path_of(pool, last, path), file.bytes,
                                   file.len, error);
    if (!rc) rc = adopt(pool, last, &file, error);
    dsdn_buffer_free(&file);
    return rc;
}

/* ---- returning to it ---- */

static int load(struct dsdn_pool *pool, const struct pool_spill *spill, struct dsdn_error *error)
{
    struct dsdn_buffer file = {0};
    struct pool_entry *previous = NULL;
    struct record r;
    int rc = read_file(pool, spill->last, &file, error);
    for (size_t at = 0; !rc && next_record(&file, &at, &r);) {
        if (pool_entries_find(&pool->entries, r.bundle.author, r.bundle.nonce)) continue;
        rc = pool_entries_add(&pool->entries, &r.bundle, r.id, r.bytes.bytes, (uint32_t)r.bytes.len, NULL,
                              error);
        if (rc) break;
        struct pool_entry *entry = pool->entries.waiting.last;
        pool_read_terms(pool->options.catalogue, &r.bundle, entry);
        entry->decided = r.batch.decided;
        entry->decided_by = r.batch.decided_by;
        entry->outcome = r.outcome;
        pool_entries_take_decided(&pool->entries, entry, previous);
        previous = entry;
    }
    dsdn_buffer_free(&file);
    return rc;
}

/* Returns the files from `newest` back to `kept`, which stays and may be NULL. */
static int restore(struct dsdn_pool *pool, struct pool_spill *newest, const struct pool_spill *kept,
                   struct dsdn_error *error)
{
    const struct dsdn_io *io = pool->options.io;
    char path[PATH_MAX];
    int rc = DSDN_OK;
    for (const struct pool_spill *spill = newest; !rc && spill != kept; spill = spill->older)
        rc = load(pool, spill, error);
    if (!rc) rc = pool_rewrite_journal(pool, error);
    for (struct pool_spill *spill = newest, *older; !rc && spill != kept; spill = older) {
        older = spill->older;
        if (io->unlink(io->self, path_of(pool, spill->last, path)) != 0)
            return dsdn_fail_errno(error, errno, "removing %.250s", path);
        free_spill(&pool->ledger->spills, spill);
    }
    return rc ? rc : dsdn_io_sync_dir(io, pool->ledger->policy.spill_dir, error);
}

/* The log has none of the spilled batches from `sequence` on. */
static int roll_back(struct dsdn_pool *pool, uint64_t sequence, struct dsdn_error *error)
{
    struct pool_spills *spills = &pool->ledger->spills;
    const struct pool_spill *kept = spills->newest;
    while (kept && kept->last > sequence) kept = kept->older;
    if (spills->until > sequence) spills->until = sequence;
    if (kept == spills->newest) return DSDN_OK;
    int rc = restore(pool, spills->newest, kept, error);
    pool_forget_outcomes(pool, sequence);
    return rc;
}

static bool is_replaced(const struct pool_spills *spills, struct spilled_batch now)
{
    for (const struct pool_spill *spill = spills->newest; spill && spill->last >= now.decided;
         spill = spill->older) {
        const struct spilled_batch *batches = (const void *)spill->batches.bytes;
        for (size_t i = 0; spill->first <= now.decided && i < spill->batches.len / sizeof *batches; i++)
            if (batches[i].decided == now.decided) return batches[i].decided_by != now.decided_by;
    }
    return false;
}

void pool_spills_compare(struct dsdn_pool *pool, const struct dsdn_batch *batch)
{
    struct pool_spills *spills = &pool->ledger->spills;
    if (spills->failure.code ||
        !is_replaced(spills, (struct spilled_batch){batch->header.sequence + 1, dsdn_load64(batch->hash)}))
        return;
    (void)roll_back(pool, batch->header.sequence, &spills->failure); /* the next turn reports it */
}

int pool_spills_turn(struct dsdn_pool *pool, uint64_t next, uint64_t settled, struct dsdn_error *error)
{
    struct pool_spills *spills = &pool->ledger->spills;
    if (spills->failure.code) return *error = spills->failure, error->code;
    int rc = roll_back(pool, next, error);
    if (!rc && spills->oldest && spills->oldest->first <= settled)
        rc = restore(pool, spills->oldest, NULL, error);
    if (!rc && spills->looked != next && has_enough(pool, settled))
        rc = spill_published(pool, settled, error);
    spills->looked = next;
    return rc;
}
