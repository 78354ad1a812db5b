#include "products/storage/client/backup/overlap.h"

#include "products/storage/client/backup/contents.h"
#include "products/storage/client/backup/stock.h"
#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/private.h"
#include "products/storage/buckets/takeover.h"

#include <poll.h>
#include <sodium.h>
#include <sys/param.h>

enum { PAUSE_STEP_MS = 20, PAUSE_UNIT_MAX_MS = 120000 };

uint64_t backup_head_generation(const struct folders *f, const struct folder_place *top)
{
    struct space_status status = {.generation = 0};
    if (top->bucket) space_status(f->space, top->bucket, &status);
    return status.generation;
}

bool backup_head_has_moved(const struct folder_place *top, uint64_t generation)
{
    return top->bucket && bucket_has_foreign_commit(top->bucket, generation);
}

/* ---- publishing ---- */

int backup_flush(struct folders *f, struct dsdn_error *error)
{
    int rc = folder_finish(f, error);
    return rc == DSDN_E_EXISTS && !f->stopped ? DSDN_OK : rc;
}

int backup_publish_record(struct folders *f, const struct folder_place *top, struct backup_record *record,
                          const struct word_list *deleted, struct dsdn_error *error)
{
    int rc = f->host.fund(f->host.self, 0, 1, bucket_settings(top->bucket), error);
    if (!rc) rc = backup_record_replace(f, top->bucket, record, deleted, error);
    const uint64_t serial = record->version.serial;
    if (!rc) rc = backup_flush(f, error);
    if (!rc) FOLDER_AWAIT(rc, f, error, space_reached(f->space, top->bucket, serial, BUCKET_LOG, error));
    if (rc != DSDN_E_EXISTS) return rc;
    return dsdn_fail(error, rc, "another machine has backed up into bucket %s at the same time", top->name);
}

/* ---- the entries of a path ---- */

struct census {
    struct bucket *bucket;
    uint64_t generation, files;
    bool has_foreign;
};

static int count_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                       struct dsdn_error *error)
{
    struct census *c = self;
    (void)error;
    c->files += S_ISREG(file->mode) && backup_size_counts(file->name);
    c->has_foreign |= entry->version.generation > c->generation && !bucket_is_own_write(c->bucket, entry);
    return DSDN_OK;
}

/* A deletion leaves no entry that would show its writer, so the files are also counted. */
int backup_check_undisturbed(struct folders *f, const struct folder_place *top,
                             const struct backup_result *result, uint64_t generation,
                             struct dsdn_error *error)
{
    struct census c = {.bucket = top->bucket, .generation = generation};
    int rc = backup_each_entry(f, top, result->path, count_entry, &c, error);
    if (rc || (!c.has_foreign && (result->gap_cnt || c.files >= result->files))) return rc;
    return dsdn_fail(error, DSDN_E_EXISTS, "another machine has written to %.200s at the same time",
                     result->path);
}

struct removing {
    struct folders *f;
    struct bucket *bucket;
};

static int remove_if_own(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                         struct dsdn_error *error)
{
    const struct removing *x = self;
    (void)file;
    if (!folder_is_conflict_copy(entry) || !bucket_is_own_write(x->bucket, entry)) return DSDN_OK;
    return backup_remove_key(x->f, x->bucket, entry->key, error);
}

int backup_remove_own_conflicts(struct folders *f, const struct folder_place *top, struct dsdn_error *error)
{
    const struct folder_place copies = {
        .bucket = top->bucket, .key = BUCKET_CONFLICTS, .is_folder = true, .exists = true};
    if (!f->totals.conflicts) return DSDN_OK;
    int rc = folder_list(f, &copies, true, remove_if_own, &(struct removing){f, top->bucket}, error);
    return rc ? rc : backup_flush(f, error);
}

/* ---- waiting ---- */

uint64_t backup_steady_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

int backup_give_way(struct folders *f, unsigned attempt, uint64_t attempt_ms, struct dsdn_error *error)
{
    const uint32_t most_ms = 2 * attempt * (uint32_t)MIN(attempt_ms, PAUSE_UNIT_MAX_MS);
    const uint64_t end_ms = backup_steady_ms() + randombytes_uniform(most_ms + 1);
    int rc = DSDN_OK;
    while (!rc && backup_steady_ms() < end_ms) {
        (void)poll(NULL, 0, PAUSE_STEP_MS);
        rc = folder_turn(f, error);
    }
    return rc;
}
