/* fetch.c: downloads one entry. */
#include "client/folders/private.h"

#include "sinks/buckets/stream.h"
#include "sinks/files/output.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

static int write_all(struct folders *f, int fd, struct dsdn_view bytes, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t at = 0; at < bytes.len && !rc;) {
        ssize_t n = write(fd, bytes.bytes + at, bytes.len - at);
        if (n < 0 && errno != EINTR) return dsdn_fail_errno(error, errno, "writing the output");
        at += n > 0 ? (size_t)n : 0;
        if (at < bytes.len) rc = folder_work(f, UINT32_MAX, error); /* a signal may have cancelled the command */
    }
    return rc;
}

/* Writes to `memory`, or with NULL to fd. */
static int copy(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry, uint64_t offset, uint64_t len, int fd,
                char *memory, struct dsdn_error *error)
{
    struct bucket_download *download;
    struct dsdn_view bytes;
    int rc = bucket_download_new(place->bucket, entry, offset, len, &download, error);
    if (rc) return rc;
    while (!rc) {
        FOLDER_AWAIT(rc, f, error, bucket_download_read(download, &bytes, error));
        if (rc || !bytes.len) break;
        if (memory)
            memory = mempcpy(memory, bytes.bytes, bytes.len);
        else
            rc = write_all(f, fd, bytes, error);
        f->done += bytes.len;
        if (!rc) rc = folder_work(f, bytes.len, error);
    }
    bucket_download_free(download);
    return rc;
}

int folder_fetch(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry, uint64_t offset, uint64_t len, int fd,
                 struct dsdn_error *error)
{
    return copy(f, place, entry, offset, len, fd, NULL, error);
}

int folder_fetch_link(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry, int dir, const char *name,
                      struct dsdn_error *error)
{
    char target[PATH_MAX] = "";
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, folder_file_of_entry(place, "", entry).time};
    int rc = entry->size < sizeof target ? copy(f, place, entry, 0, entry->size, -1, target, error) : DSDN_OK;
    if (rc) return rc;
    if (!*target || strlen(target) != entry->size) return dsdn_fail(error, DSDN_E_MALFORMED, "it is a link, and its content is not a path");
    if (symlinkat(target, dir, name) != 0) return dsdn_fail_errno(error, errno, "creating the link");
    return utimensat(dir, name, times, AT_SYMLINK_NOFOLLOW) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "setting its time");
}

int folder_restore(int fd, const struct folder_file *file, struct dsdn_error *error)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, file->time};
    bool is_folder = S_ISDIR(file->mode);
    /* Some file systems have no modes. */
    if (file->has_mode && fchmod(fd, (file->mode & 0777) | (is_folder ? S_IRWXU : 0)) != 0 && errno != EPERM && errno != ENOTSUP && errno != ENOSYS)
        return dsdn_fail_errno(error, errno, "setting its mode");
    return is_folder || futimens(fd, times) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "setting its time");
}

/* The folder may hold links that a bucket has put there, so none is followed.  None is made either: later commands would follow it. */
static int save(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry, uint64_t offset, uint64_t len,
                const char *path, struct dsdn_error *error)
{
    const struct folder_file file = folder_file_of_entry(place, path, entry);
    struct dsdn_output out = {.is_open = false};
    int rc = dsdn_output_prepare(&out, &dsdn_io_system, path, f->options.replaces ? DSDN_OUTPUT_REPLACE : 0, error);
    if (rc || f->options.dry_run) return rc;
    if (S_ISLNK(file.mode)) folder_report(f, FOLDER_WARNING, place->key, "it is a link, and its target is saved as text; a download of its folder makes the link", 0);
    rc = dsdn_output_open(&out, !folder_is_public(place), error);
    if (!rc) rc = folder_fetch(f, place, entry, offset, len, out.fd, error);
    if (!rc && len == entry->size && !S_ISLNK(file.mode)) rc = folder_restore(out.fd, &file, error);
    if (!rc) rc = dsdn_output_commit(&out, error);
    dsdn_output_close(&out);
    return rc;
}

/* Finds the place's entry, and cuts the range at its end. */
static int find_range(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t *len, struct bucket_entry **entry,
                      struct dsdn_error *error)
{
    int rc = folder_entry(f, place, "", entry, error);
    if (rc) return rc;
    uint64_t size = (*entry)->size;
    if (offset > size) return dsdn_fail(error, DSDN_E_USAGE, "the file has only %" PRIu64 " bytes", size);
    if (*len > size - offset) *len = size - offset;
    if (!f->options.dry_run) f->total = *len;
    return DSDN_OK;
}

int folder_get(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t len, const char *path, int fd, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = find_range(f, place, offset, &len, &entry, error);
    if (!rc && path) rc = save(f, place, entry, offset, len, path, error);
    if (!rc && !path && !f->options.dry_run) rc = folder_fetch(f, place, entry, offset, len, fd, error);
    if (!rc) folder_report(f, FOLDER_DOWNLOAD, place->key, NULL, len);
    free(entry);
    return rc;
}

int folder_get_bytes(struct folders *f, const struct folder_place *place, uint64_t offset, uint64_t len, uint8_t **bytes, size_t *bytes_len,
                     struct dsdn_error *error)
{
    struct bucket_entry *entry;
    char *memory = NULL;
    int rc = find_range(f, place, offset, &len, &entry, error);
    if (!rc && (len >= PTRDIFF_MAX || !(memory = malloc(len + 1)))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %" PRIu64 " bytes", len);
    if (!rc) rc = copy(f, place, entry, offset, len, -1, memory, error);
    if (!rc) folder_report(f, FOLDER_DOWNLOAD, place->key, NULL, len);
    if (rc) free(memory);
    *bytes = rc ? NULL : (uint8_t *)memory;
    *bytes_len = rc ? 0 : len;
    free(entry);
    return rc;
}
