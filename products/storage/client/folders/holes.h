/* holes.h: finds the holes of a sparse file, which a backup does not store. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_HOLES_H
#define DSDN_STORAGE_CLIENT_FOLDERS_HOLES_H

#include "products/storage/client/folders/private.h"

enum { FOLDER_SPARSE_MIN = 1 << 20 /* a file that lacks fewer bytes on the disk is stored whole */ };

struct folder_range {
    uint64_t offset, len;
    bool is_hole;
};

/* folder_ranges divides the first `size` bytes of a file into at most BUCKET_EXTENTS_MAX ranges.  Small holes
 * count as data.  For free(); NULL: no memory. */
struct folder_range *folder_ranges(int fd, uint64_t size, uint32_t *cnt);
/* How many bytes an upload of a local item stores. */
uint64_t folder_upload_size(const struct folder_item *item);
/* False also if it cannot be read. */
bool folder_range_is_zero(int fd, uint64_t offset, uint64_t len);

#endif
