/* index.c: a bucket's entries as files. */
#include "products/storage/client/folders/private.h"

#include "products/storage/client/folders/losses.h"
#include "products/storage/client/folders/nodes.h"
#include "products/storage/client/folders/ownership.h"
#include "products/storage/buckets/versions.h"
#include "products/storage/buckets/raw_path.h"

#include <stdio.h>
#include <stdlib.h>

struct folder_file folder_file_of_entry(const struct folder_place *place, const char *name, const struct bucket_entry *entry)
{
    struct folder_file file = {.name = name, .size = entry->size};
    if (!folder_time_parse(bucket_entry_attribute(entry, FOLDER_MTIME), &file.time))
        file.time = (struct timespec){(time_t)(entry->time_ms / 1000), (long)(entry->time_ms % 1000) * 1000000};
    file.has_mode = folder_mode_parse(bucket_entry_attribute(entry, FOLDER_MODE), &file.mode);
    if (place->foreign) file.mode &= ~(uint32_t)(S_IWGRP | S_IWOTH); /* a stranger does not open our files to other users */
    if (entry->key.bytes[entry->key.len - 1] == '/')
        file.mode = S_IFDIR | (file.mode & 0777);
    else if (!S_ISLNK(file.mode))
        file.mode |= S_IFREG;
    return file;
}

static struct bucket_span first_span(const struct bucket_entry *entry)
{
    return entry->extent_cnt && entry->extents[0].span_cnt ? entry->extents[0].spans[0] : (struct bucket_span){0};
}

struct folder_content folder_content_of(const struct bucket_entry *entry)
{
    struct folder_content content = {.multipart = entry->parts != 0};
    memcpy(content.md5, entry->md5, FOLDER_MD5_LEN);
    return content;
}

struct folder_item folder_item_of_entry(const struct folders *f, struct folder_file file, const struct bucket_entry *entry)
{
    const char *machine = bucket_entry_attribute(entry, FOLDER_MACHINE);
    struct folder_item item = {.file = file, .first = first_span(entry), .content = folder_content_of(entry)};
    if (f->sending) {
        item.origin = entry->version.origin;
        item.serial = entry->version.serial;
    }
    item.ownership = folder_ownership_hash(bucket_entry_attribute(entry, FOLDER_OWNERSHIP));
    if (machine) item.writer = strcmp(machine, f->machine) == 0 ? FOLDER_WRITER_HERE : FOLDER_WRITER_ELSEWHERE;
    return item;
}

static int chosen_version(struct folders *f, const struct folder_place *place, struct bucket_entry **entry, struct dsdn_error *error)
{
    struct version_id id;
    int rc = version_id_parse(place->version, &id, error);
    if (!rc) FOLDER_AWAIT(rc, f, error, version_get(place->bucket, bucket_key_of(place->key), &id, entry, error));
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, rc, "\"%.200s\" has no version %s", place->key, place->version);
    if (rc || !version_is_marker(*entry)) return rc;
    free(*entry);
    *entry = NULL;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "that version is a delete marker");
}

/* Only a service's bucket has raw paths, and its key is never the user's own. */
static bool raw_key(const struct folder_place *place, const char *name, char key[FOLDER_KEY_CAP])
{
    return place->foreign && place->is_folder && snprintf(key, FOLDER_KEY_CAP, SERVICE_RAW_PATH "%s%s", place->key, name) <= BUCKET_RAW_KEY_MAX;
}

int folder_entry(struct folders *f, const struct folder_place *place, const char *name, struct bucket_entry **entry, struct dsdn_error *error)
{
    char key[FOLDER_KEY_CAP];
    *entry = NULL;
    if (place->version) return chosen_version(f, place, entry, error);
    int rc = DSDN_E_NOT_FOUND;
    if (!folder_is_utf8(name) && raw_key(place, name, key)) FOLDER_AWAIT(rc, f, error, bucket_get(place->bucket, bucket_key_of(key), entry, error));
    if (rc != DSDN_E_NOT_FOUND) return rc;
    rc = folder_key(place, name, key, error);
    if (!rc) FOLDER_AWAIT(rc, f, error, bucket_get(place->bucket, bucket_key_of(key), entry, error));
    return rc;
}

static int list_key(struct folders *f, const struct folder_place *place, folder_list_fn *each, void *self, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    const char *slash = strrchr(place->key, '/');
    int rc = folder_entry(f, place, "", &entry, error);
    if (rc) return rc;
    const struct folder_file file = folder_file_of_entry(place, slash ? slash + 1 : place->key, entry);
    rc = each(self, &file, entry, error);
    free(entry);
    return rc;
}

/* Reports a subfolder, and moves the cursor past its keys. */
static int list_subfolder(struct bucket_cursor *cursor, const char *key, size_t prefix_len, folder_list_fn *each, void *self,
                          struct dsdn_error *error)
{
    char folder[FOLDER_KEY_CAP];
    size_t len = prefix_len + strcspn(key + prefix_len, "/") + 1;
    memcpy(folder, key, len);
    folder[len] = 0;
    int rc = each(self, &(struct folder_file){.name = folder + prefix_len, .mode = S_IFDIR}, NULL, error);
    folder[len - 1] = '/' + 1;
    bucket_cursor_seek(cursor, bucket_key_of(folder));
    return rc;
}

/* *entry is NULL at the end.  A bucket that disappears meanwhile must not look like a shorter one. */
static int next_entry(struct folders *f, const struct folder_place *place, struct bucket_cursor *cursor, struct bucket_entry **entry,
                      struct dsdn_error *error)
{
    int rc;
    *entry = NULL;
    FOLDER_AWAIT(rc, f, error, bucket_cursor_next(cursor, entry, error));
    return rc == DSDN_E_NOT_FOUND && !bucket_settings(place->bucket)->deleted ? DSDN_OK : rc;
}

/* Internal keys are listed only under an internal prefix. */
static int list_prefix(struct folders *f, const struct folder_place *place, const char *prefix, bool recursive, folder_list_fn *each, void *self,
                       struct dsdn_error *error)
{
    size_t len = strlen(prefix);
    int rc = DSDN_OK;
    struct bucket_cursor *cursor = bucket_cursor_new(place->bucket);
    if (!cursor) return folder_no_memory(error);
    bucket_cursor_seek(cursor, bucket_key_of(prefix));
    for (bool more = true; more && !rc;) {
        struct bucket_entry *entry;
        rc = next_entry(f, place, cursor, &entry, error);
        const char *key = entry ? (const char *)entry->key.bytes : NULL;
        more = key && (len || (uint8_t)*key != BUCKET_INTERNAL) && strncmp(key, prefix, len) == 0;
        if (more && !recursive && strchr(key + len, '/')) {
            rc = list_subfolder(cursor, key, len, each, self, error);
        } else if (more) {
            const struct folder_file file = folder_file_of_entry(place, key + len, entry);
            rc = each(self, &file, entry, error);
        }
        free(entry);
        if (!rc) rc = folder_work(f, FOLDER_ITEM_WORK, error);
    }
    bucket_cursor_free(cursor);
    return rc;
}

int folder_list(struct folders *f, const struct folder_place *place, bool recursive, folder_list_fn *each, void *self, struct dsdn_error *error)
{
    if (!place->exists || (place->is_folder && (uint8_t)*place->key == BUCKET_INTERNAL)) return DSDN_OK;
    return place->is_folder ? list_prefix(f, place, place->key, recursive, each, self, error) : list_key(f, place, each, self, error);
}

struct indexing {
    const struct folders *f;
    const struct folder_place *place;
    bool with_conflicts;
    struct folder_items *list;
    struct folder_losses losses;
};

static int add_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry, struct dsdn_error *error)
{
    struct indexing *x = self;
    struct folder_item item = folder_item_of_entry(x->f, *file, entry);
    char raw[FOLDER_KEY_CAP];
    if (!x->with_conflicts && folder_is_conflict_copy(entry)) return DSDN_OK;
    if (bucket_entry_attribute(entry, FOLDER_ESCAPED) && folder_unescape(file->name, raw)) {
        item.file.name = raw;
        x->list->has_raw_names = true;
    }
    if (folder_keeps_excluded(x->f) && folder_excluded(x->f, item.file.name)) return folder_items_leave_out(x->list, item.file, false, error);
    if (!x->place->foreign) folder_node_parse(bucket_entry_attribute(entry, FOLDER_NODE), &item);
    if (!x->place->is_folder) item.file.name = "";
    int rc = folder_mark_loss(&x->losses, entry, &item, error);
    return rc ? rc : folder_items_add(x->list, item, error);
}

static int add_raw_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry, struct dsdn_error *error)
{
    const struct indexing *x = self;
    if (folder_is_utf8(file->name) || memchr(entry->key.bytes, 0, entry->key.len)) return DSDN_OK; /* no node writes such a key */
    x->list->has_raw_names = true;
    return add_entry(self, file, entry, error);
}

int folder_index(struct folders *f, const struct folder_place *place, bool with_conflicts, struct folder_items *list, struct dsdn_error *error)
{
    struct indexing x = {f, place, with_conflicts || *place->key, list, {.f = f, .bucket = place->bucket}};
    char raw[FOLDER_KEY_CAP];
    int rc = folder_list(f, place, true, add_entry, &x, error);
    if (!rc && place->exists && raw_key(place, "", raw)) rc = list_prefix(f, place, raw, true, add_raw_entry, &x, error);
    if (list->has_raw_names) folder_items_sort(list);
    return rc;
}
