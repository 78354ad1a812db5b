/* output_content.c: writes the bytes of an output. */
#include "sinks/output/output_private.h"

#include <unistd.h>

enum { BLOCK = 4096, PIECE = 16 * BLOCK };

static bool is_zero(const uint8_t *bytes, size_t len)
{
    return !bytes[0] && memcmp(bytes, bytes + 1, len - 1) == 0;
}

/* The length of the leading blocks that are all zero, or that are all not.  The first and the last block may
 * be partial. */
static size_t run_length(const uint8_t *bytes, size_t len, uint64_t offset, bool of_zeros)
{
    size_t at = 0;
    while (at < len) {
        size_t block = BLOCK - (offset + at) % BLOCK;
        if (block > len - at) block = len - at;
        if (is_zero(bytes + at, block) != of_zeros) break;
        at += block;
    }
    return at;
}

static int write_at(const struct dsdn_output *out, const void *bytes, size_t len, uint64_t offset,
                    struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_io_write_at(out->io, out->fd, bytes, len, offset, NULL, &why);
    return rc ? dsdn_fail(error, rc, "writing %.250s%s: %s", out->path, out->is_elsewhere ? " to TMPDIR" : "",
                          why.message)
              : DSDN_OK;
}

int dsdn_output_append(struct dsdn_output *out, struct dsdn_view bytes, uint64_t offset,
                       struct dsdn_error *error)
{
    const char *name = strcmp(out->path, "/dev/stdout") == 0 ? "standard output" : out->path;
    if (out->is_stream) return dsdn_descriptor_write(out->fd, bytes, name, out->waiter, error);
    int rc = DSDN_OK;
    for (size_t at = 0; at < bytes.len && !rc;) {
        at += run_length(bytes.bytes + at, bytes.len - at, offset + at, true);
        size_t len = run_length(bytes.bytes + at, bytes.len - at, offset + at, false);
        rc = write_at(out, bytes.bytes + at, len, offset + at, error);
        out->hole_end = len ? 0 : offset + at;
        at += len;
    }
    return rc;
}

/* Not every file system can extend a file with ftruncate. */
int dsdn_output_end_content(struct dsdn_output *out, struct dsdn_error *error)
{
    return out->hole_end ? write_at(out, "", 1, out->hole_end - 1, error) : DSDN_OK;
}

static int overwrite(struct dsdn_output *out, struct dsdn_view bytes, uint64_t offset,
                     struct dsdn_error *error)
{
    const int punch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    if (is_zero(bytes.bytes, bytes.len) && fallocate(out->fd, punch, (off_t)offset, (off_t)bytes.len) == 0)
        return DSDN_OK;
    return write_at(out, bytes.bytes, bytes.len, offset, error);
}

typedef int write_fn(struct dsdn_output *out, struct dsdn_view bytes, uint64_t offset,
                     struct dsdn_error *error);

static int copy_range(struct dsdn_output *out, int from, uint64_t start, uint64_t end, write_fn *put,
                      struct dsdn_error *error)
{
    uint8_t piece[PIECE];
    int rc = DSDN_OK;
    for (uint64_t at = start; at < end && !rc; at += PIECE) {
        size_t len = end - at < PIECE ? (size_t)(end - at) : PIECE;
        rc = dsdn_io_read_at(out->io, from, piece, len, at, out->path, error);
        if (!rc) rc = put(out, (struct dsdn_view){piece, len}, at, error);
    }
    return rc;
}

/* The part that needs new room is written first, so that a full disk leaves the old content. */
int dsdn_output_copy(struct dsdn_output *out, int from, struct dsdn_error *error)
{
    uint64_t size, old_size;
    int rc = dsdn_io_size(out->io, from, &size, out->path, error);
    if (rc || (rc = dsdn_io_size(out->io, out->fd, &old_size, out->path, error))) return rc;
    out->hole_end = 0;
    rc = copy_range(out, from, old_size, size, dsdn_output_append, error);
    if (!rc) rc = dsdn_output_end_content(out, error);
    if (rc && dsdn_io_truncate(out->io, out->fd, old_size, out->path, NULL) == DSDN_OK) return rc;
    if (!rc) rc = copy_range(out, from, 0, size < old_size ? size : old_size, overwrite, error);
    if (!rc && size < old_size) rc = dsdn_io_truncate(out->io, out->fd, size, out->path, error);
    return old_size ? dsdn_output_note_damage(rc, error) : rc;
}

int dsdn_output_note_damage(int rc, struct dsdn_error *error)
{
    if (!rc || !error) return rc;
    const struct dsdn_error why = *error;
    return dsdn_fail(error, rc, "the file was being overwritten in place, and is now incomplete: %s",
                     why.message);
}
