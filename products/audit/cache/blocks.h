/* blocks.h: a file of numbered, compressed blocks, which is written once.
 *
 * Only the program that wrote it reads it, so structs are stored as they are.  It is never synced: whatever a
 * crash or a disk does to it shows as a wrong checksum.  Each block's checksum includes the label, so another
 * file's blocks do not pass. */
#ifndef DSDN_AUDIT_CACHE_BLOCKS_H
#define DSDN_AUDIT_CACHE_BLOCKS_H

#include "log/source.h"

/* What the file is about: the batches [first, end), of which the last has this hash. */
struct blocks_label {
    uint64_t first, end;
    uint8_t prev[32], hash[32];
};

int blocks_write(const char *path, const struct blocks_label *label, const struct dsdn_buffer *blocks,
                 uint32_t cnt, struct dsdn_error *error);

int blocks_read_label(const char *path, struct blocks_label *label, struct dsdn_error *error);

/* Replaces `out` with a block.  With NULL, it only checks the block. */
int blocks_read(const char *path, const struct blocks_label *label, uint32_t number, struct dsdn_buffer *out,
                struct dsdn_error *error);

#endif
