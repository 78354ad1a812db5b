/* file.h: one tail on a node's disk (docs/formats/tails.md).
 *
 * Appends, trims and the fence all become durable with one sync of one file.  The file has three copies of
 * the tail's state, and then blocks for its bytes.  The state lists the blocks in use, so trimmed ones are
 * used again and nothing is ever moved.
 *
 * A commit writes the new bytes, then the state into the older of the first two copies, and syncs.  That
 * state has a checksum of the new bytes, so a torn commit is recognised, and the one before it counts.  After
 * the sync the state is also written to the third copy, as a witness that it is whole.  Damage to a witnessed
 * commit is therefore not mistaken for a tear.  The reader's cipher finds damage to the bytes themselves.
 *
 * Nothing is remembered between two openings, so a failed write or sync needs no handling but closing. */
#ifndef DSDN_SINKS_TAILS_FILE_H
#define DSDN_SINKS_TAILS_FILE_H

#include "log/io.h"
#include "sinks/tails/message.h"

enum {
    TAIL_BLOCK_BYTES = 1 << 20,
    TAIL_BLOCKS_MAX = 1024,
    TAIL_COPY_BYTES = 4096,
    TAIL_HEADER_BYTES = 3 * TAIL_COPY_BYTES,
};

struct tail_state {
    uint64_t commit; /* 0, 1, 2, ... */
    struct tail_start start;
    uint64_t end;
    uint64_t fresh; /* this commit has added the bytes from here to `end` ... */
    uint32_t fresh_crc;
    bool is_fenced;
    uint16_t blocks[TAIL_BLOCKS_MAX]; /* for each multiple of TAIL_BLOCK_BYTES from `start` to `end` */
};

/* Set `io` and `path`, and zero the rest. */
struct tail_file {
    const struct dsdn_io *io;
    const char *path;
    int fd;
    uint64_t size;
    struct tail_state durable, next;
};

/* tail_file_create makes an empty tail durably, unless the file exists. */
int tail_file_create(const struct dsdn_io *io, const char *path, struct dsdn_error *error);

/* tail_file_open finds the newest whole state, and makes it durable if it was not.  NOT_FOUND: there is no
 * file.  CHECKSUM: it is damaged, and a commit may be lost.  Only after 0 must it be closed. */
int tail_file_open(struct tail_file *file, struct dsdn_error *error);
void tail_file_close(struct tail_file *file);

/* These change `next`.  A trim beyond the end moves the end too. */
void tail_file_trim(struct tail_file *file, const struct tail_start *start);
/* TOO_LARGE: the file would grow beyond size_max, and nothing was added. */
int tail_file_append(struct tail_file *file, struct dsdn_view bytes, uint64_t size_max,
                     struct dsdn_error *error);
/* tail_file_commit makes `next` durable, if it differs.  *has_synced says whether it did. */
int tail_file_commit(struct tail_file *file, bool *has_synced, struct dsdn_error *error);

/* The range lies within `durable`. */
int tail_file_read(struct tail_file *file, uint64_t position, uint8_t *bytes, size_t len,
                   struct dsdn_error *error);

#endif
