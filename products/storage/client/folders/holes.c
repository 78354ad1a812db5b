#include "products/storage/client/folders/holes.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum { HOLE_MIN = 64 << 10, PIECE = 64 << 10 };

/* Where a file system cannot tell, these two find only data. */
static uint64_t next_data(int fd, uint64_t at, uint64_t end)
{
    off_t found = lseek(fd, (off_t)at, SEEK_DATA);
    if (found < 0) return errno == ENXIO ? end : at;
    return MIN(MAX((uint64_t)found, at), end);
}

static uint64_t next_hole(int fd, uint64_t at, uint64_t end)
{
    off_t found = lseek(fd, (off_t)at, SEEK_HOLE);
    return found > (off_t)at ? MIN((uint64_t)found, end) : end;
}

/* False: there are too many. */
static bool divide(int fd, uint64_t size, uint64_t hole_min, struct folder_range *ranges, uint32_t *cnt)
{
    *cnt = 0;
    for (uint64_t at = 0, end; at < size; at = end) {
        end = next_data(fd, at, size);
        bool is_hole = end - at >= hole_min;
        if (!is_hole) end = next_hole(fd, end, size);
        if (!*cnt || ranges[*cnt - 1].is_hole != is_hole) {
            if (*cnt == BUCKET_EXTENTS_MAX) return false;
            ranges[(*cnt)++] = (struct folder_range){.offset = at, .is_hole = is_hole};
        }
        ranges[*cnt - 1].len += end - at;
    }
    return true;
}

struct folder_range *folder_ranges(int fd, uint64_t size, uint32_t *cnt)
{
    struct folder_range *ranges = calloc(BUCKET_EXTENTS_MAX, sizeof *ranges);
    uint64_t hole_min = HOLE_MIN;
    *cnt = 0;
    while (ranges && !divide(fd, size, hole_min, ranges, cnt)) hole_min *= 2;
    (void)lseek(fd, 0, SEEK_SET); /* where it fails, the position has not moved */
    return ranges;
}

uint64_t folder_upload_size(const struct folder_item *item)
{
    uint64_t size = item->file.size;
    struct stat st;
    uint32_t cnt;
    int fd;
    if (!item->is_sparse || folder_tree_open(item->tree, item->file.name, &fd, &st, NULL)) return size;
    struct folder_range *ranges = folder_ranges(fd, size, &cnt);
    for (uint32_t i = 0; i < cnt; i++) size -= ranges[i].is_hole ? ranges[i].len : 0;
    free(ranges);
    close(fd);
    return size;
}

bool folder_range_is_zero(int fd, uint64_t offset, uint64_t len)
{
    uint8_t piece[PIECE];
    const uint64_t end = offset + len;
    while ((offset = next_data(fd, offset, end)) < end) {
        ssize_t got = pread(fd, piece, MIN(end - offset, sizeof piece), (off_t)offset);
        if (got <= 0 || *piece || memcmp(piece, piece + 1, (size_t)got - 1) != 0) return false;
        offset += (uint64_t)got;
    }
    return true;
}
