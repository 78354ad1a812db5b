/* listing_erofs.h: the files of a listing as an EROFS file system, which is how a virtual machine gets them.
 *
 *     superblock | an inode for each node | the files, in whole blocks | the folders' blocks
 *
 * mkfs.erofs would need a second copy of the files, and its layout differs between versions.  Nodes must
 * agree on every byte, because an exact run counts the instructions of the kernel that reads them. */
#ifndef DSDN_STORAGE_BUCKETS_LISTING_EROFS_H
#define DSDN_STORAGE_BUCKETS_LISTING_EROFS_H

#include "products/storage/buckets/listing.h"

enum { LISTING_TIME_S = 1767225600 }; /* of every file: 2026-01-01 */

/* Writes everything but the content of the files to an empty file. */
int listing_erofs_write(const struct listing *listing, int fd, struct dsdn_error *error);
/* Where the content of a file belongs. */
uint64_t listing_erofs_offset(const struct listing *listing, uint32_t node);

#endif
