/* data_save.c: collects the changes of one save. */
#include "products/compute/service/data.h"

#include "log/array.h"
#include "products/storage/buckets/attributes.h"
#include "products/compute/service/patch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum {
    INDEX_MAX = 30 << 20, /* bytes of entries, which must fit into one transaction */
    CHANGE_OVERHEAD = 32,
    CLEAR_STEP = 256, /* entries that one call deletes */
    NS = 1000000000,
    RAW_LEN = sizeof SERVICE_RAW_PATH - 1,
};

struct saved {
    struct bucket_entry *entry;
    struct service_usage replaced;
    size_t order;
    struct packs_hold hold;
};

struct service_save {
    struct bucket *bucket;
    struct service_usage usage;
    uint64_t bytes_max, bytes, index_bytes;
    bool full;
    struct bucket_cursor *clearing;

    /* The current file. */
    struct file_patch *patch;
    struct dsdn_guest_entry file;
    struct service_usage replaced;
    uint8_t key[BUCKET_RAW_KEY_MAX];
    size_t key_len;

    struct saved **list;
    size_t cnt, cap;
    struct bucket_change *changes;
    uint32_t change_cnt;
};

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the changes of /data");
}

static int malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the guest sent a malformed change of /data");
}

static int too_large(const struct service_save *s, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_TOO_LARGE,
                     "the files in /data exceed %" PRIu64
                     " MiB, counting holes; delete some, or raise `disk`",
                     s->bytes_max >> 20);
}

struct service_save *service_save_new(struct bucket *bucket, struct service_usage before, uint64_t bytes_max,
                                      bool full)
{
    struct service_save *s = malloc(sizeof *s);
    if (!s) return NULL;
    *s = (struct service_save){.bucket = bucket,
                               .usage = full ? (struct service_usage){0, 0} : before,
                               .bytes_max = bytes_max,
                               .full = full};
    if (!full || (s->clearing = bucket_cursor_new(bucket))) return s;
    free(s);
    return NULL;
}

void service_save_free(struct service_save *s)
{
    if (!s) return;
    for (size_t i = 0; i < s->cnt; i++) {
        packs_unhold(&s->list[i]->hold);
        free(s->list[i]->entry);
        free(s->list[i]);
    }
    bucket_cursor_free(s->clearing);
    file_patch_free(s->patch);
    free(s->list);
    free(s->changes);
    free(s);
}

/* ---- the list ---- */

static int copy_entry(struct service_save *s, const struct bucket_entry *entry, struct bucket_entry **copy,
                      struct dsdn_error *error)
{
    size_t len;
    int rc = bucket_entry_len(entry, &len, error);
    if (rc) return rc;
    s->index_bytes += len + entry->key.len + CHANGE_OVERHEAD;
    if (s->index_bytes > INDEX_MAX)
        return dsdn_fail(
            error, DSDN_E_TOO_LARGE,
            "more than %zu files in /data have changed since the last save; keep fewer, larger files",
            s->cnt);
    uint8_t *value = malloc(len);
    if (!value) return no_memory(error);
    bucket_entry_encode(entry, value);
    rc = bucket_entry_decode(entry->key, (struct dsdn_view){value, len}, copy, error);
    free(value);
    return rc;
}

static int add(struct service_save *s, const struct bucket_entry *entry, struct service_usage replaced,
               struct dsdn_error *error)
{
    if (!ARRAY_ROOM(s->list, s->cnt, s->cap)) return no_memory(error);
    struct saved *item = malloc(sizeof *item);
    if (!item) return no_memory(error);
    *item = (struct saved){.replaced = replaced, .order = s->cnt};
    int rc = copy_entry(s, entry, &item->entry, error);
    if (rc || !item->entry) {
        free(item);
        return rc;
    }
    item->hold = (struct packs_hold){.bucket = bucket_id(s->bucket),
                                     .extents = item->entry->extents,
                                     .extent_cnt = item->entry->extent_cnt};
    packs_hold(bucket_packs(s->bucket), &item->hold);
    s->list[s->cnt++] = item;
    return DSDN_OK;
}

static int compare_saved(const void *left, const void *right)
{
    const struct saved *a = *(struct saved *const *)left, *b = *(struct saved *const *)right;
    int order = bucket_key_compare(a->entry->key, b->entry->key);
    return order ? order : (a->order > b->order) - (a->order < b->order);
}

/* Of the changes to one key, the last counts. */
static int end_list(struct service_save *s, struct dsdn_error *error)
{
    if (!(s->changes = calloc(s->cnt + 1, sizeof *s->changes))) return no_memory(error);
    if (s->cnt) qsort(s->list, s->cnt, sizeof(struct saved *), compare_saved);
    for (size_t i = 0; i < s->cnt; i++) {
        const struct saved *item = s->list[i];
        if (i + 1 < s->cnt && !bucket_key_compare(item->entry->key, s->list[i + 1]->entry->key)) continue;
        s->changes[s->change_cnt++].entry = item->entry;
        s->usage.bytes += item->entry->size - item->replaced.bytes;
        s->usage.entries += (uint64_t)(item->entry->kind == BUCKET_OBJECT) - item->replaced.entries;
    }
    return s->usage.bytes > s->bytes_max ? too_large(s, error) : DSDN_OK;
}

void service_save_result(const struct service_save *s, struct service_lease_change *change)
{
    change->files = s->changes;
    change->file_cnt = s->change_cnt;
    change->lease.usage = s->usage;
}

/* ---- paths ---- */

bool service_path_is_valid(struct dsdn_view path)
{
    if (!path.len || path.len > DSDN_GUEST_PATH_MAX || memchr(path.bytes, 0, path.len)) return false;
    for (size_t begin = 0, end = 0; end <= path.len; end++) {
        if (end < path.len && path.bytes[end] != '/') continue;
        if (end - begin <= 2 && !memcmp(path.bytes + begin, "..", end - begin)) return false;
        begin = end + 1;
    }
    return true;
}

/* Sets the current key, and *old to its entry or NULL. */
static int look_up(struct service_save *s, struct dsdn_view path, bool is_folder, struct bucket_entry **old,
                   struct dsdn_error *error)
{
    *old = NULL;
    if (!service_path_is_valid(path)) return malformed(error);
    s->key_len = dsdn_utf8_valid(path.bytes, path.len) ? 0 : RAW_LEN;
    memcpy(s->key, SERVICE_RAW_PATH, s->key_len);
    memcpy(s->key + s->key_len, path.bytes, path.len);
    s->key_len += path.len;
    if (is_folder) s->key[s->key_len++] = '/';
    int rc = s->full ? DSDN_OK : bucket_get(s->bucket, (struct dsdn_view){s->key, s->key_len}, old, error);
    s->replaced = *old ? (struct service_usage){(*old)->size, 1} : (struct service_usage){0, 0};
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- records ---- */

static int delete_all(struct service_save *s, bool *busy, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (int i = 0; !rc && i < CLEAR_STEP; i++) {
        struct bucket_entry *old;
        if ((rc = service_data_next(s->clearing, &old, error))) break;
        rc = add(s, &(struct bucket_entry){.key = old->key, .kind = BUCKET_DELETED},
                 (struct service_usage){0, 0}, error);
        free(old);
    }
    *busy = !rc;
    if (rc != DSDN_E_NOT_FOUND)
        return rc ? rc : dsdn_fail(error, DSDN_E_AGAIN, "the saved files are being listed");
    bucket_cursor_free(s->clearing);
    s->clearing = NULL;
    return DSDN_OK;
}

static int delete_path(struct service_save *s, struct dsdn_view path, struct dsdn_error *error)
{
    struct bucket_entry *old;
    int rc = look_up(s, path, false, &old, error);
    if (!rc && !old) rc = look_up(s, path, true, &old, error);
    if (!rc && old)
        rc = add(s, &(struct bucket_entry){.key = old->key, .kind = BUCKET_DELETED}, s->replaced, error);
    free(old);
    return rc;
}

static int begin_file(struct service_save *s, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct dsdn_guest_entry *file = &s->file;
    struct bucket_entry *old;
    if (bytes.len < sizeof *file) return malformed(error);
    memcpy(file, bytes.bytes, sizeof *file);
    if (S_ISDIR(file->mode))
        file->size = 0;
    else if (!S_ISREG(file->mode) && !S_ISLNK(file->mode))
        return malformed(error);
    if (file->size > s->bytes_max - s->bytes) return too_large(s, error);
    if (file->size > FILE_PATCH_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a file in /data exceeds %" PRIu64 " MiB",
                         FILE_PATCH_MAX >> 20);
    int rc = look_up(s, (struct dsdn_view){bytes.bytes + sizeof *file, bytes.len - sizeof *file},
                     S_ISDIR(file->mode), &old, error);
    if (rc) return rc;
    if (old && (service_data_describe(old).mode ^ file->mode) & S_IFMT) {
        free(old);
        old = NULL;
    }
    s->bytes += file->size;
    s->patch = file_patch_new(s->bucket, old, file->size);
    return s->patch ? DSDN_OK : no_memory(error);
}

static int end_file(struct service_save *s, bool *busy, struct dsdn_error *error)
{
    char mtime[FOLDER_VALUE_CAP], mode[FOLDER_VALUE_CAP];
    const struct bucket_attribute attributes[] = {{FOLDER_MODE, mode}, {FOLDER_MTIME, mtime}};
    struct timespec time = {s->file.mtime_ns / NS, s->file.mtime_ns % NS};
    struct bucket_entry entry;
    int rc = file_patch_finish(s->patch, &entry, busy, error);
    if (rc) return rc;
    folder_time_format(time.tv_nsec < 0 ? (struct timespec){time.tv_sec - 1, time.tv_nsec + NS} : time,
                       mtime);
    (void)snprintf(mode, sizeof mode, "%u", s->file.mode & (S_IFMT | ACCESSPERMS));
    entry.key = (struct dsdn_view){s->key, s->key_len};
    entry.attributes = attributes;
    entry.attribute_cnt = sizeof attributes / sizeof *attributes;
    rc = add(s, &entry, s->replaced, error);
    file_patch_free(s->patch);
    s->patch = NULL;
    return rc;
}

int service_save_take(struct service_save *s, struct service_record record, bool *busy,
                      struct dsdn_error *error)
{
    const struct dsdn_view bytes = record.bytes;
    *busy = false;
    if (s->changes) return record.type == DSDN_GUEST_RECORD_END ? DSDN_OK : malformed(error);
    int rc = s->clearing ? delete_all(s, busy, error) : DSDN_OK;
    if (!rc && s->patch && record.type != DSDN_GUEST_RECORD_BLOCK) rc = end_file(s, busy, error);
    if (rc) return rc;
    switch (record.type) {
    case DSDN_GUEST_RECORD_DELETED: return delete_path(s, bytes, error);
    case DSDN_GUEST_RECORD_ENTRY: return begin_file(s, bytes, error);
    case DSDN_GUEST_RECORD_END: return end_list(s, error);
    case DSDN_GUEST_RECORD_BLOCK:
        if (!s->patch || bytes.len < 4) return malformed(error);
        return file_patch_write(s->patch, dsdn_load32(bytes.bytes),
                                (struct dsdn_view){bytes.bytes + 4, bytes.len - 4}, busy, error);
    default: return malformed(error);
    }
}
