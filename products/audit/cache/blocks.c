#include "products/audit/cache/blocks.h"

#include "log/hash.h"
#include "log/io.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

enum { ZSTD_LEVEL = -1 };

/* The file has a head, an entry for each block, and then the blocks. */
struct head {
    struct blocks_label label;
    uint64_t crc;
};

struct entry {
    uint64_t offset, stored, len;
    uint32_t content_crc, crc;
};

static uint32_t entry_crc(const struct blocks_label *label, uint32_t number, const struct entry *e)
{
    return dsdn_crc32c(dsdn_crc32c(number, label, sizeof *label), e, offsetof(struct entry, crc));
}

static uint64_t entry_offset(uint32_t number)
{
    return sizeof(struct head) + number * sizeof(struct entry);
}

/* ---- writing ---- */

static int compress(ZSTD_CCtx *zstd, const struct dsdn_buffer *block, struct dsdn_buffer *stored,
                    struct dsdn_error *error)
{
    int rc = dsdn_buffer_reserve(stored, ZSTD_compressBound(block->len), error);
    if (rc) return rc;
    stored->len =
        block->len ? ZSTD_compressCCtx(zstd, stored->bytes, stored->cap, block->bytes, block->len, ZSTD_LEVEL)
                   : 0;
    return ZSTD_isError(stored->len)
               ? dsdn_fail(error, DSDN_E_NO_MEMORY, "cannot compress: %s", ZSTD_getErrorName(stored->len))
               : DSDN_OK;
}

static int write_content(int fd, const char *path, const struct blocks_label *label,
                         const struct dsdn_buffer *blocks, uint32_t cnt, struct dsdn_error *error)
{
    const struct head head = {*label, dsdn_crc32c(0, label, sizeof *label)};
    struct dsdn_buffer stored = {0};
    struct entry *entries = calloc(cnt, sizeof *entries);
    ZSTD_CCtx *zstd = ZSTD_createCCtx();
    uint64_t offset = entry_offset(cnt);
    int rc = entries && zstd ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for compression");
    for (uint32_t i = 0; !rc && i < cnt; i++) {
        if ((rc = compress(zstd, &blocks[i], &stored, error))) break;
        entries[i] =
            (struct entry){offset, stored.len, blocks[i].len, dsdn_crc32c(0, stored.bytes, stored.len), 0};
        entries[i].crc = entry_crc(label, i, &entries[i]);
        rc = dsdn_io_write_at(&dsdn_io_system, fd, stored.bytes, stored.len, offset, path, error);
        offset += stored.len;
    }
    if (!rc)
        rc = dsdn_io_write_at(&dsdn_io_system, fd, entries, cnt * sizeof *entries, entry_offset(0), path,
                              error);
    if (!rc) rc = dsdn_io_write_at(&dsdn_io_system, fd, &head, sizeof head, 0, path, error);
    ZSTD_freeCCtx(zstd);
    dsdn_buffer_free(&stored);
    free(entries);
    return rc;
}

int blocks_write(const char *path, const struct blocks_label *label, const struct dsdn_buffer *blocks,
                 uint32_t cnt, struct dsdn_error *error)
{
    int fd;
    (void)unlink(path);
    int rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, error);
    if (rc) return rc;
    rc = write_content(fd, path, label, blocks, cnt, error);
    if (close(fd) != 0 && !rc) rc = dsdn_fail_errno(error, errno, "cannot close %.200s", path);
    if (rc) (void)unlink(path);
    return rc;
}

/* ---- reading ---- */

static int damaged(const char *path, uint64_t offset, struct dsdn_error *error)
{
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, path, offset,
                        "the cache is damaged; run the command again to rebuild it");
}

int blocks_read_label(const char *path, struct blocks_label *label, struct dsdn_error *error)
{
    struct head head;
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_read_at(&dsdn_io_system, fd, &head, sizeof head, 0, path, error);
    (void)close(fd);
    if (rc) return rc;
    *label = head.label;
    return head.crc == dsdn_crc32c(0, label, sizeof *label) ? DSDN_OK : damaged(path, 0, error);
}

static int read_content(int fd, const char *path, const struct entry *e, struct dsdn_buffer *out,
                        struct dsdn_error *error)
{
    struct dsdn_buffer stored = {0};
    int rc = dsdn_buffer_reserve(&stored, e->stored, error);
    if (!rc) rc = dsdn_io_read_at(&dsdn_io_system, fd, stored.bytes, e->stored, e->offset, path, error);
    if (!rc && dsdn_crc32c(0, stored.bytes, e->stored) != e->content_crc)
        rc = damaged(path, e->offset, error);
    if (!rc && out) rc = dsdn_buffer_reserve(out, e->len, error);
    if (!rc && out && ZSTD_decompress(out->bytes, e->len, stored.bytes, e->stored) != e->len)
        rc = damaged(path, e->offset, error);
    dsdn_buffer_free(&stored);
    return rc;
}

int blocks_read(const char *path, const struct blocks_label *label, uint32_t number, struct dsdn_buffer *out,
                struct dsdn_error *error)
{
    struct entry e;
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_read_at(&dsdn_io_system, fd, &e, sizeof e, entry_offset(number), path, error);
    if (!rc && e.crc != entry_crc(label, number, &e)) rc = damaged(path, entry_offset(number), error);
    if (!rc && e.len) rc = read_content(fd, path, &e, out, error);
    if (out) out->len = rc ? 0 : e.len;
    (void)close(fd);
    return rc;
}
