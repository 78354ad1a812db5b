#include "log/small_file.h"

#include "log/hash.h"

#include <assert.h>
#include <string.h>

enum { CHECKSUM_MAX = 32 };

static size_t checksum_len(const struct dsdn_small_file *kind)
{
    return kind->checksum == DSDN_CHECKSUM_SHA256 ? 32 : kind->checksum == DSDN_CHECKSUM_CRC32C_U64 ? 8 : 4;
}

/* A u64 begins with the bytes of the same number as u32. */
static void compute_checksum(const struct dsdn_small_file *kind, const void *content, size_t len,
                             uint8_t out[CHECKSUM_MAX])
{
    if (kind->checksum == DSDN_CHECKSUM_SHA256)
        dsdn_sha256(content, len, out);
    else
        dsdn_store64(out, dsdn_crc32c(0, content, len));
}

static size_t longest(const struct dsdn_small_file *kind)
{
    return kind->len_max ? kind->len_max : kind->len;
}

static bool has_form(const struct dsdn_small_file *kind, const void *content, size_t len)
{
    assert(!kind->magic || strlen(kind->magic) <= kind->len);
    return len >= kind->len && len <= longest(kind) &&
           (!kind->magic || memcmp(content, kind->magic, strlen(kind->magic)) == 0);
}

static bool is_intact(const struct dsdn_small_file *kind, const struct dsdn_buffer *file)
{
    uint8_t checksum[CHECKSUM_MAX];
    if (file->len < checksum_len(kind)) return false;
    const size_t len = file->len - checksum_len(kind);
    compute_checksum(kind, file->bytes, len, checksum);
    return has_form(kind, file->bytes, len) && memcmp(file->bytes + len, checksum, checksum_len(kind)) == 0;
}

int dsdn_small_file_damaged(const struct dsdn_small_file *kind, const char *path, struct dsdn_error *error)
{
    assert(kind->what && kind->remedy);
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, path, DSDN_NO_OFFSET, "%s is damaged; %s", kind->what,
                        kind->remedy);
}

int dsdn_small_file_read(const struct dsdn_io *io, const struct dsdn_small_file *kind, const char *path,
                         struct dsdn_buffer *content, struct dsdn_error *error)
{
    struct dsdn_buffer file = {};
    *content = file;
    int rc = dsdn_io_read_file(io, path, longest(kind) + checksum_len(kind), &file.bytes, &file.len, error);
    if (!rc && !file.len && kind->begins_empty)
        rc = dsdn_fail_at(error, DSDN_E_NOT_FOUND, path, DSDN_NO_OFFSET, "%s has not been written yet",
                          kind->what);
    else if (rc == DSDN_E_TOO_LARGE || (!rc && !is_intact(kind, &file)))
        rc = dsdn_small_file_damaged(kind, path, error);
    if (rc)
        dsdn_buffer_free(&file);
    else
        *content =
            (struct dsdn_buffer){.bytes = file.bytes, .len = file.len - checksum_len(kind), .cap = file.len};
    return rc;
}

int dsdn_small_file_read_into(const struct dsdn_io *io, const struct dsdn_small_file *kind, const char *path,
                              void *content, struct dsdn_error *error)
{
    struct dsdn_buffer read;
    assert(kind->len && !kind->len_max);
    const int rc = dsdn_small_file_read(io, kind, path, &read, error);
    if (read.bytes) memcpy(content, read.bytes, kind->len);
    dsdn_buffer_free(&read);
    return rc;
}

/* It refuses what the reader would take for damage. */
static int add_checksum(const struct dsdn_small_file *kind, const char *path, const void *content, size_t len,
                        struct dsdn_buffer *file, struct dsdn_error *error)
{
    uint8_t checksum[CHECKSUM_MAX];
    if (len > longest(kind))
        return dsdn_fail_at(error, DSDN_E_TOO_LARGE, path, DSDN_NO_OFFSET,
                            "%s would have %zu bytes; the limit is %zu", kind->what, len, longest(kind));
    assert(has_form(kind, content, len));
    compute_checksum(kind, content, len, checksum);
    int rc = dsdn_buffer_reserve(file, len + checksum_len(kind), error);
    if (!rc) rc = dsdn_buffer_add(file, content, len, error);
    return rc ? rc : dsdn_buffer_add(file, checksum, checksum_len(kind), error);
}

int dsdn_small_file_write(const struct dsdn_io *io, const struct dsdn_small_file *kind, const char *path,
                          const void *content, size_t len, struct dsdn_error *error)
{
    struct dsdn_buffer file = {};
    int rc = add_checksum(kind, path, content, len, &file, error);
    if (!rc) rc = dsdn_io_write_file(io, path, file.bytes, file.len, error);
    dsdn_buffer_free(&file);
    return rc;
}

int dsdn_small_file_overwrite(const struct dsdn_io *io, const struct dsdn_small_file *kind, int fd,
                              const char *path, const void *content, size_t len, struct dsdn_error *error)
{
    struct dsdn_buffer file = {};
    int rc = add_checksum(kind, path, content, len, &file, error);
    if (!rc) rc = dsdn_io_write_at(io, fd, file.bytes, file.len, 0, path, error);
    dsdn_buffer_free(&file);
    return rc;
}
