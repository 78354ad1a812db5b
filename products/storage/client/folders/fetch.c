/* fetch.c: downloads one entry. */
#include "products/storage/client/folders/private.h"

#include "products/storage/client/folders/ownership.h"
#include "products/storage/buckets/hole.h"
#include "products/storage/buckets/stream.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A signal may have cancelled the command. */
static int give_turn(void *f, struct dsdn_error *error)
{
    return folder_work(f, UINT32_MAX, error);
}

/* Writes to `memory`, or with NULL to the output, from position `at` on. */
static int copy_to(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                   uint64_t offset, uint64_t len, struct dsdn_output *out, char *memory, uint64_t at,
                   struct dsdn_error *error)
{
    struct bucket_download *download;
    struct dsdn_view bytes;
    int rc = bucket_download_new(place->bucket, entry, offset, len, &download, error);
    if (rc) return rc;
    for (; !rc; at += bytes.len) {
        FOLDER_AWAIT(rc, f, error, bucket_download_read(download, &bytes, error));
        if (rc || !bytes.len) break;
        if (memory)
            memcpy(memory + at, bytes.bytes, bytes.len);
        else
            rc = dsdn_output_append(out, bytes, at, error);
        f->done += bytes.len;
        if (!rc) rc = folder_work(f, bytes.len, error);
    }
    bucket_download_free(download);
    return rc;
}

/* A whole file passes over its holes.  The last byte of each is copied, which gives the file its size. */
static int copy(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                uint64_t offset, uint64_t len, struct dsdn_output *out, char *memory,
                struct dsdn_error *error)
{
    uint64_t done = 0, start = 0;
    int rc = DSDN_OK;
    if (!out || out->is_stream || len != entry->size) return copy_to(f, place, entry, offset, len, out, memory, 0, error);
    for (uint32_t i = 0; i < entry->extent_cnt && !rc; start += entry->extents[i++].size) {
        if (!bucket_is_hole(&entry->extents[i])) continue;
        rc = copy_to(f, place, entry, done, start - done, out, NULL, done, error);
        done = start + entry->extents[i].size - 1;
        f->done += done - start;
    }
    return rc ? rc : copy_to(f, place, entry, done, len - done, out, NULL, done, error);
}

int folder_fetch(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                 uint64_t offset, uint64_t len, int fd, struct dsdn_error *error)
{
    struct dsdn_output stream = {.is_stream = true, .fd = fd, .path = "the output", .waiter = {give_turn, f}};
    int rc = copy(f, place, entry, offset, len, &stream, NULL, error);
    return rc ? rc : dsdn_output_commit(&stream, error);
}

/* ---- attributes ---- */

static struct dsdn_output_attributes attributes_of(const struct folder_file *file)
{
    bool is_folder = S_ISDIR(file->mode);
    return (struct dsdn_output_attributes){.has_mode = file->has_mode && !S_ISLNK(file->mode),
                                           .has_time = !is_folder,
                                           .mode = (file->mode & ACCESSPERMS) | (is_folder ? S_IRWXU : 0),
                                           .time = file->time};
}

/* What a file system refuses, it refuses for every file. */
static void warn_once(struct folders *f, const char *name, unsigned warnings)
{
    char text[256];
    warnings &= ~f->warned;
    f->warned |= warnings;
    while (warnings) {
        (void)snprintf(text, sizeof text, "%s (not repeated for other files)",
                       dsdn_output_next_warning(&warnings));
        folder_report(f, FOLDER_WARNING, name, text, 0);
    }
}

void folder_restore(struct folders *f, int fd, const struct folder_file *file)
{
    const struct dsdn_output_attributes attributes = attributes_of(file);
    warn_once(f, file->name, dsdn_output_set_attributes(fd, &attributes));
}

/* ---- the files of a folder ---- */

static int fetch_link(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                      struct dsdn_output *out, struct dsdn_error *error)
{
    char target[PATH_MAX] = "";
    int rc =
        entry->size < sizeof target ? copy(f, place, entry, 0, entry->size, NULL, target, error) : DSDN_OK;
    if (rc) return rc;
    if (!*target || strlen(target) != entry->size)
        return dsdn_fail(error, DSDN_E_MALFORMED, "it is a link, and its content is not a path");
    return dsdn_output_link(out, target, !folder_is_public(place), error);
}

static int fetch_file(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                      struct dsdn_output *out, struct dsdn_error *error)
{
    int rc = dsdn_output_open(out, !folder_is_public(place), error);
    if (!rc) rc = copy(f, place, entry, 0, entry->size, out, NULL, error);
    return rc ? rc : dsdn_output_set_aside(out, error);
}

/* Only backups store owners, and giving a new file to the folder's owner could expose it. */
static bool is_new_for_another_user(const struct dsdn_output *out, const struct bucket_entry *entry)
{
    struct stat folder;
    if (bucket_entry_attribute(entry, FOLDER_OWNERSHIP)) return false;
    return !(out->flags & DSDN_OUTPUT_REPLACE) && geteuid() == 0 && fstat(out->dir, &folder) == 0 &&
           folder.st_uid != 0;
}

int folder_fetch_part(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                      const struct folder_file *file, struct dsdn_output *out, struct dsdn_error *error)
{
    out->attributes = attributes_of(file);
    int rc = (S_ISLNK(file->mode) ? fetch_link : fetch_file)(f, place, entry, out, error);
    if (rc) dsdn_output_close(out);
    if (!rc)
        warn_once(f, file->name,
                  out->warnings | (is_new_for_another_user(out, entry) ? DSDN_OUTPUT_OWNED_BY_ROOT : 0));
    return rc;
}

int folder_name_part(struct folders *f, const struct folder_place *place, const struct folder_file *file,
                     struct dsdn_output *out, struct dsdn_error *error)
{
    out->attributes = attributes_of(file);
    out->is_private = !folder_is_public(place);
    int rc = dsdn_output_publish(out, error);
    if (!rc) warn_once(f, file->name, out->warnings);
    dsdn_output_close(out);
    return rc;
}

/* ---- one key ---- */

/* The folder may hold links that a bucket has put there, so only a typed one is followed.  None is made:
 * later commands would follow it. */
static int save(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry,
                uint64_t offset, uint64_t len, const char *path, struct dsdn_error *error)
{
    const struct folder_file file = folder_file_of_entry(place, path, entry);
    struct dsdn_output out = {.is_open = false};
    unsigned flags = (f->options.replaces ? DSDN_OUTPUT_REPLACE : 0u) |
                     (f->options.path_is_typed ? DSDN_OUTPUT_TYPED : 0u);
    int rc = dsdn_output_prepare(&out, &dsdn_io_system, path, flags, error);
    if (rc || f->options.dry_run) return rc;
    if (S_ISLNK(file.mode))
        folder_report(
            f, FOLDER_WARNING, place->key,
            "it is a link, and its target is saved as text; a download of its folder makes the link", 0);
    if (len == entry->size && !S_ISLNK(file.mode)) out.attributes = attributes_of(&file);
    out.waiter = (struct dsdn_waiter){give_turn, f};
    rc = dsdn_output_open(&out, !folder_is_public(place), error);
    if (!rc) rc = copy(f, place, entry, offset, len, &out, NULL, error);
    if (!rc) rc = dsdn_output_commit(&out, error);
    while (!rc && out.warnings)
        folder_report(f, FOLDER_WARNING, path, dsdn_output_next_warning(&out.warnings), 0);
    dsdn_output_close(&out);
    return rc;
}

/* Finds the place's entry, and cuts the range at its end. */
static int find_range(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t *len,
                      struct bucket_entry **entry, struct dsdn_error *error)
{
    int rc = folder_entry(f, place, "", entry, error);
    if (rc) return rc;
    uint64_t size = (*entry)->size;
    if (offset > size) return dsdn_fail(error, DSDN_E_USAGE, "the file has only %" PRIu64 " bytes", size);
    if (*len > size - offset) *len = size - offset;
    if (!f->options.dry_run) f->total = *len;
    return DSDN_OK;
}

int folder_get(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t len,
               const char *path, int fd, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = find_range(f, place, offset, &len, &entry, error);
    if (!rc && path) rc = save(f, place, entry, offset, len, path, error);
    if (!rc && !path && !f->options.dry_run) rc = folder_fetch(f, place, entry, offset, len, fd, error);
    if (!rc) folder_report(f, FOLDER_DOWNLOAD, place->key, NULL, len);
    free(entry);
    return rc;
}

int folder_get_bytes(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t len,
                     uint8_t **bytes, size_t *bytes_len, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    char *memory = NULL;
    int rc = find_range(f, place, offset, &len, &entry, error);
    if (!rc && (len >= PTRDIFF_MAX || !(memory = malloc(len + 1))))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %" PRIu64 " bytes", len);
    if (!rc) rc = copy(f, place, entry, offset, len, NULL, memory, error);
    if (!rc) folder_report(f, FOLDER_DOWNLOAD, place->key, NULL, len);
    if (rc) free(memory);
    *bytes = rc ? NULL : (uint8_t *)memory;
    *bytes_len = rc ? 0 : len;
    free(entry);
    return rc;
}
