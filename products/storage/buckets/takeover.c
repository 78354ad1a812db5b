#include "products/storage/buckets/takeover.h"

#include "products/storage/buckets/private.h"
#include "products/storage/buckets/read.h"

enum { LAST_COPIES_MS = 2000 };

int bucket_replace_writer(struct bucket *b, struct dsdn_error *error)
{
    const struct bucket_settings settings = {.writer = b->space->options.writer};
    int rc = bucket_follow(b, error);
    if (rc || !bucket_check_writer(b, NULL)) return rc;
    return bucket_configure(b, BUCKET_SET_WRITER, &settings, NULL, error);
}

int bucket_write_as_guest(struct bucket *b, const struct bucket_change *change, struct dsdn_error *error)
{
    return bucket_write(b, change, 1, BUCKET_NO_RESCUE | TRANSACTION_AS_GUEST, NULL, error);
}

int bucket_get_published(struct bucket *b, struct dsdn_view key, struct bucket_entry **entry,
                         struct dsdn_error *error)
{
    struct dsdn_view value;
    int rc = index_ready(b, error);
    if (rc || (rc = index_find(b, &b->commit, key, &value, error))) return rc;
    if (!index_is_object(value)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no such key");
    return bucket_entry_decode(key, value, entry, error);
}

bool bucket_has_foreign_commit(const struct bucket *b, uint64_t generation)
{
    const struct bucket_commit *c = &b->commit;
    for (uint32_t i = 0; i < c->progress_cnt && c->progress[i].generation > generation; i++)
        if (i == BUCKET_PROGRESS_MAX - 1 || !space_has_origin(b->space, c->progress[i].origin)) return true;
    return false;
}

bool bucket_is_own_write(const struct bucket *b, const struct bucket_entry *entry)
{
    return entry->version.origin == b->space->origins[0];
}

int bucket_hurry(struct bucket *b, struct dsdn_error *error)
{
    uint64_t soon_ms = b->space->now_ms + LAST_COPIES_MS;
    if (b->attempt && b->attempt->overdue_ms > soon_ms) b->attempt->overdue_ms = soon_ms;
    return space_reached(b->space, b, space_serial(b->space), BUCKET_LOG, error);
}
