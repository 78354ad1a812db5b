#include "products/compute/images/layer.h"

#include "log/hash.h"
#include "log/io.h"

#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#define EROFS_MAGIC 0xE0F5E1E2u

/* Offsets in the file of the fields of the superblock. */
enum {
    AT_MAGIC = 1024,
    AT_BLOCK_BITS = AT_MAGIC + 12,
    AT_INODES = AT_MAGIC + 16,
    AT_BLOCKS = AT_MAGIC + 36,
    AT_FEATURES = AT_MAGIC + 80,
    AT_EXTRA_DEVICES = AT_MAGIC + 86
};

enum { BLOCK_BITS = 12, HASH_STEP = 64 << 10 };

/* Some versions of mkfs.erofs set the first one even if they compress nothing. */
enum { FEATURE_ZERO_PADDING = 1, FEATURE_CHUNKED_FILE = 4 };

int dsdn_layer_check_size(uint64_t size, struct dsdn_error *error)
{
    if (size > DSDN_LAYER_BYTES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a layer has %" PRIu64 " bytes; the limit is 4 GiB", size);
    if (size && size % DSDN_LAYER_BLOCK == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED,
                     "a layer has %" PRIu64 " bytes, which is not a positive multiple of %u", size,
                     DSDN_LAYER_BLOCK);
}

int dsdn_layer_check_head(struct dsdn_view head, uint64_t size, struct dsdn_error *error)
{
    const uint8_t *p = head.bytes;
    if (head.len < DSDN_LAYER_BLOCK || dsdn_load32(p + AT_MAGIC) != EROFS_MAGIC)
        return dsdn_fail(error, DSDN_E_FORMAT, "a layer is not an EROFS file system");
    int rc = dsdn_layer_check_size(size, error);
    if (rc) return rc;
    if (p[AT_BLOCK_BITS] != BLOCK_BITS)
        return dsdn_fail(error, DSDN_E_FORMAT, "a layer must have blocks of %u bytes", DSDN_LAYER_BLOCK);
    if (dsdn_load32(p + AT_FEATURES) & ~(uint32_t)(FEATURE_ZERO_PADDING | FEATURE_CHUNKED_FILE) ||
        dsdn_load16(p + AT_EXTRA_DEVICES))
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "a layer uses compression, extra devices or another unsupported EROFS feature");
    if (dsdn_load32(p + AT_BLOCKS) > size / DSDN_LAYER_BLOCK)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a layer is truncated: it has %" PRIu64 " of %u blocks",
                         size / DSDN_LAYER_BLOCK, dsdn_load32(p + AT_BLOCKS));
    if (dsdn_load64(p + AT_INODES) > DSDN_LAYER_INODES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a layer has more than %u files", DSDN_LAYER_INODES_MAX);
    return DSDN_OK;
}

int dsdn_layer_check(const char *path, struct dsdn_error *error)
{
    uint8_t head[DSDN_LAYER_BLOCK];
    uint64_t size = 0;
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_size(&dsdn_io_system, fd, &size, path, error);
    size_t len = size < sizeof head ? (size_t)size : sizeof head;
    if (!rc) rc = dsdn_io_read_at(&dsdn_io_system, fd, head, len, 0, path, error);
    close(fd);
    if (!rc) rc = dsdn_layer_check_head((struct dsdn_view){head, len}, size, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

int dsdn_layer_hash(const char *path, struct dsdn_layer *layer, struct dsdn_error *error)
{
    uint8_t bytes[HASH_STEP];
    struct dsdn_sha256 hash;
    int fd, rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    dsdn_sha256_init(&hash);
    rc = dsdn_io_size(&dsdn_io_system, fd, &layer->size, path, error);
    for (uint64_t at = 0; !rc && at < layer->size; at += HASH_STEP) {
        size_t len = layer->size - at < HASH_STEP ? (size_t)(layer->size - at) : HASH_STEP;
        rc = dsdn_io_read_at(&dsdn_io_system, fd, bytes, len, at, path, error);
        if (!rc) dsdn_sha256_update(&hash, bytes, len);
    }
    close(fd);
    dsdn_sha256_final(&hash, layer->hash);
    return rc;
}
