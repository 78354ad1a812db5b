/* data_restore.c: reads the saved files. */
#include "products/compute/service/data.h"

#include "products/storage/buckets/attributes.h"
#include "products/storage/buckets/stream.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { NS = 1000000000, RAW_LEN = sizeof SERVICE_RAW_PATH - 1, INDEX_LEN = 4 };

struct service_restore {
    struct bucket *bucket;
    struct bucket_cursor *cursor;
    struct service_usage expected, seen;
    struct bucket_entry *entry;
    struct bucket_download *download;
    struct dsdn_view unread; /* of the download */
    uint64_t offset;         /* in the file */
    uint8_t record[DSDN_GUEST_RECORD_MAX];
};

int service_data_next(struct bucket_cursor *cursor, struct bucket_entry **entry, struct dsdn_error *error)
{
    for (;;) {
        int rc = bucket_cursor_next(cursor, entry, error);
        if (rc || (*entry)->key.bytes[0] != BUCKET_INTERNAL) return rc;
        int order = memcmp((*entry)->key.bytes, SERVICE_RAW_PATH, RAW_LEN); /* a zero byte follows the key */
        if (!order) return DSDN_OK;
        free(*entry);
        *entry = NULL;
        if (order > 0) return DSDN_E_NOT_FOUND;
        bucket_cursor_seek(cursor, bucket_key_of(SERVICE_RAW_PATH));
    }
}

struct dsdn_guest_entry service_data_describe(const struct bucket_entry *e)
{
    struct dsdn_guest_entry file = {.size = e->size};
    struct timespec time;
    if (!folder_mode_parse(bucket_entry_attribute(e, FOLDER_MODE), &file.mode)) file.mode = S_IRWXU;
    if (!S_ISLNK(file.mode)) file.mode |= e->key.bytes[e->key.len - 1] == '/' ? S_IFDIR : S_IFREG;
    if (folder_time_parse(bucket_entry_attribute(e, FOLDER_MTIME), &time))
        file.mtime_ns = (int64_t)((uint64_t)time.tv_sec * NS + (uint64_t)time.tv_nsec);
    return file;
}

struct service_restore *service_restore_new(struct bucket *bucket, struct service_usage expected)
{
    struct service_restore *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    r->bucket = bucket;
    r->expected = expected;
    if ((r->cursor = bucket_cursor_new(bucket))) return r;
    free(r);
    return NULL;
}

static void end_file(struct service_restore *r)
{
    bucket_download_free(r->download);
    free(r->entry);
    r->download = NULL;
    r->entry = NULL;
    r->offset = 0;
}

void service_restore_free(struct service_restore *r)
{
    if (!r) return;
    end_file(r);
    bucket_cursor_free(r->cursor);
    free(r);
}

static int next_block(struct service_restore *r, struct service_record *record, struct dsdn_error *error)
{
    int rc = r->download ? DSDN_OK
                         : bucket_download_new(r->bucket, r->entry, 0, r->entry->size, &r->download, error);
    size_t filled = r->offset % DSDN_GUEST_BLOCK;
    dsdn_store32(r->record, (uint32_t)(r->offset / DSDN_GUEST_BLOCK));
    while (!rc && filled < DSDN_GUEST_BLOCK && r->offset < r->entry->size) {
        struct dsdn_view piece = r->unread;
        if (!piece.len && (rc = bucket_download_read(r->download, &piece, error))) break;
        size_t len = piece.len < DSDN_GUEST_BLOCK - filled ? piece.len : DSDN_GUEST_BLOCK - filled;
        memcpy(r->record + INDEX_LEN + filled, piece.bytes, len);
        r->unread = (struct dsdn_view){piece.bytes + len, piece.len - len};
        r->offset += len;
        filled += len;
    }
    *record = (struct service_record){DSDN_GUEST_RECORD_BLOCK, {r->record, INDEX_LEN + filled}};
    return rc;
}

/* A listing also ends when its bucket disappears. */
static int check_complete(const struct service_restore *r, struct dsdn_error *error)
{
    if (r->seen.bytes == r->expected.bytes && r->seen.entries == r->expected.entries) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the bucket has %" PRIu64 " files with %" PRIu64 " bytes, but the last save had %" PRIu64
                     " with %" PRIu64,
                     r->seen.entries, r->seen.bytes, r->expected.entries, r->expected.bytes);
}

int service_restore_next(struct service_restore *r, struct service_record *record, struct dsdn_error *error)
{
    if (r->entry && r->offset < r->entry->size) return next_block(r, record, error);
    end_file(r);
    int rc = service_data_next(r->cursor, &r->entry, error);
    *record = (struct service_record){.type = DSDN_GUEST_RECORD_END};
    if (rc) return rc == DSDN_E_NOT_FOUND ? check_complete(r, error) : rc;
    const struct dsdn_guest_entry file = service_data_describe(r->entry);
    size_t skipped = r->entry->key.bytes[0] == BUCKET_INTERNAL ? RAW_LEN : 0,
           len = r->entry->key.len - skipped - S_ISDIR(file.mode);
    memcpy(r->record, &file, sizeof file);
    memcpy(r->record + sizeof file, r->entry->key.bytes + skipped, len);
    *record = (struct service_record){DSDN_GUEST_RECORD_ENTRY, {r->record, sizeof file + len}};
    r->seen.bytes += file.size;
    r->seen.entries++;
    return DSDN_OK;
}
