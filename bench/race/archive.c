/* archive.c: takes the genesis and the batches out of an archive (docs/formats/archive.md).  This fills the
 * verifying peer's store before the race, and checks only bounds. */
#include "bench/race/race.h"

#include <stdlib.h>
#include <zstd.h>

enum { FILE_HEADER_LEN = 96, SECTION_HEADER_LEN = 68, CONTENT_MAX = 4 << 20, FRAME = 1, SEEK_TABLE = 16 };

static struct bytes cut(struct bytes *from, size_t len)
{
    require(len <= from->len, "the archive ends within a part");
    struct bytes part = {from->at, len};
    *from = (struct bytes){from->at + len, from->len - len};
    return part;
}

void unpack_archive(struct bytes file, void (*take)(void *self, struct bytes part), void *self)
{
    const uint8_t *header = cut(&file, FILE_HEADER_LEN).at;
    require(memcmp(header, "DSDNARC1", 8) == 0, "this is not an archive");
    take(self, cut(&file, load(header + 12, 4)));
    uint8_t *content = malloc(CONTENT_MAX);
    require(content, "no memory");
    for (const uint8_t *section; *(section = cut(&file, SECTION_HEADER_LEN).at) != SEEK_TABLE;) {
        struct bytes stored = cut(&file, load(section + 8, 4));
        if (*section != FRAME) continue;
        struct bytes batches = {content, ZSTD_decompress(content, CONTENT_MAX, stored.at, stored.len)};
        if (ZSTD_isError(batches.len)) give_up(ZSTD_getErrorName(batches.len));
        while (batches.len) {
            size_t len = load(cut(&batches, 4).at, 4);
            take(self, cut(&batches, len));
        }
    }
    free(content);
}
