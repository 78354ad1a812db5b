/* The file DIR/bookmark:  0 "DSDNBKM1"   8 height u64   16 header hash[32]   48 CRC32C u32 of bytes [0, 48)
 * 52 what the source has saved, which it checks itself */
#include "audit/heights/bookmark.h"

#include "log/hash.h"

#include <stdlib.h>

enum { HEIGHT_AT = 8, HASH_AT = 16, CRC_AT = 48, SCAN_AT = 52, FILE_MAX = 64 << 20, PATH_CAP = INPUT_DIR_MAX + 16 };

static const char magic[8] = {'D', 'S', 'D', 'N', 'B', 'K', 'M', '1'};

static int begin(struct height_source *s, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct bookmark *b = (struct bookmark *)s;
    b->top = b->saved;
    b->read = b->met = false;
    b->trusted_end = 0;
    return b->inner->ops->begin ? b->inner->ops->begin(b->inner, follow, error) : DSDN_OK;
}

static int get(struct height_source *s, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct bookmark *b = (struct bookmark *)s;
    int rc = b->inner->ops->get(b->inner, height, out, error);
    if (rc) return rc;
    b->read = true;
    if (height == b->saved.height) b->met = dsdn_equal32(out->hash, b->saved.hash);
    if (height >= b->saved.height && b->saved.height && !b->met)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "these are not the heights of the interrupted run");
    if (height > b->top.height) {
        b->top.height = height;
        memcpy(b->top.hash, out->hash, 32);
    }
    return DSDN_OK;
}

static int conclude(struct height_source *s, int rc, struct da_facts *facts, uint64_t *trusted_end,
                    struct dsdn_error *error)
{
    struct bookmark *b = (struct bookmark *)s;
    rc = b->inner->ops->conclude(b->inner, rc, facts, trusted_end, error);
    b->trusted_end = *trusted_end;
    return rc;
}

static void leave_open(struct height_source *s)
{
    (void)s;
}

void bookmark_wrap(struct bookmark *b, struct height_source *inner)
{
    static const struct height_source_ops ops = {begin, get, conclude, leave_open};
    b->base = (struct height_source){.ops = &ops, .last = inner->last};
    b->inner = inner;
}

void bookmark_free(struct bookmark *b)
{
    free(b->file);
    *b = (struct bookmark){0};
}

bool bookmark_take(struct bookmark *b, const char *dir)
{
    const struct dsdn_io *io = &dsdn_io_system;
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    (void)snprintf(path, sizeof path, "%s/bookmark", dir);
    bool whole = !dsdn_io_read_file(io, path, FILE_MAX, &bytes, &len, NULL) && len >= SCAN_AT &&
                 memcmp(bytes, magic, sizeof magic) == 0 &&
                 dsdn_load32(bytes + CRC_AT) == dsdn_crc32c(0, bytes, CRC_AT);
    whole = io->unlink(io->self, path) == 0 && whole && !dsdn_io_sync_dir(io, dir, NULL);
    if (whole) {
        b->saved.height = dsdn_load64(bytes + HEIGHT_AT);
        memcpy(b->saved.hash, bytes + HASH_AT, 32);
        b->scan = (struct dsdn_view){bytes + SCAN_AT, len - SCAN_AT};
    }
    b->file = bytes;
    return whole;
}

bool bookmark_confirmed(const struct bookmark *b)
{
    return !b->saved.height || (b->met && b->saved.height < b->trusted_end);
}

int bookmark_leave(const struct bookmark *b, const char *dir, struct dsdn_view scan, struct dsdn_error *error)
{
    char path[PATH_CAP];
    if (!b->top.height || (b->saved.height && b->read && !b->met))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "no header stands for all heights that were followed");
    uint8_t *bytes = malloc(SCAN_AT + scan.len);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (scan.len) memcpy(bytes + SCAN_AT, scan.bytes, scan.len);
    memcpy(bytes, magic, sizeof magic);
    dsdn_store64(bytes + HEIGHT_AT, b->top.height);
    memcpy(bytes + HASH_AT, b->top.hash, 32);
    dsdn_store32(bytes + CRC_AT, dsdn_crc32c(0, bytes, CRC_AT));
    (void)snprintf(path, sizeof path, "%s/bookmark", dir);
    int rc = dsdn_io_write_file(&dsdn_io_system, path, bytes, SCAN_AT + scan.len, error);
    free(bytes);
    return rc;
}
