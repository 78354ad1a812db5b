/* The file DIR/bookmark:  0 "DSDNBKM1"   8 followed u64   16 scanned_end u64   24 CRC32C u32 of bytes [0, 24)
 * 28 what the source has saved, which it checks itself */
#include "audit/heights/bookmark.h"

#include "audit/heights/proof_source.h"
#include "log/hash.h"

#include <stdlib.h>

enum { FOLLOWED_AT = 8, SCANNED_AT = 16, CRC_AT = 24, SCAN_AT = 28 };
enum { FILE_MAX = 64 << 20, PATH_CAP = INPUT_DIR_MAX + 16 };

static const char magic[8] = {'D', 'S', 'D', 'N', 'B', 'K', 'M', '1'};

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
    if (io->unlink(io->self, path) != 0 || !whole || dsdn_io_sync_dir(io, dir, NULL)) {
        free(bytes);
        return false;
    }
    *b = (struct bookmark){.followed = dsdn_load64(bytes + FOLLOWED_AT),
                           .scanned_end = dsdn_load64(bytes + SCANNED_AT),
                           .scan = {bytes + SCAN_AT, len - SCAN_AT},
                           .file = bytes};
    return true;
}

int bookmark_leave(const char *dir, uint64_t followed, const struct height_source *proofs, struct dsdn_error *error)
{
    char path[PATH_CAP];
    uint8_t head[SCAN_AT];
    struct dsdn_buffer file = {0};
    struct proofs_read read;
    proof_source_result(proofs, &read);
    memcpy(head, magic, sizeof magic);
    dsdn_store64(head + FOLLOWED_AT, followed);
    dsdn_store64(head + SCANNED_AT, read.end);
    dsdn_store32(head + CRC_AT, dsdn_crc32c(0, head, CRC_AT));
    (void)snprintf(path, sizeof path, "%s/bookmark", dir);
    int rc = dsdn_buffer_add(&file, head, sizeof head, error);
    if (!rc) rc = proof_source_save(proofs, &file, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, file.bytes, file.len, error);
    dsdn_buffer_free(&file);
    return rc;
}

void bookmark_free(struct bookmark *b)
{
    free(b->file);
    *b = (struct bookmark){0};
}
