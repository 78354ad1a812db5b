/* midstate_file.h: keeps the midstates of chunks from when they are hashed until they are sent.
 *
 * They take 0.2 % of the data, which is too much for memory, so they go to a temporary file without a name.
 * It is a ring of numbered records, and its user gives each leaf a number.  Midstates only save time, and
 * their receiver checks them, so nothing here reports a failure.  On any thread. */
#ifndef DSDN_SINKS_TRANSFER_MIDSTATE_FILE_H
#define DSDN_SINKS_TRANSFER_MIDSTATE_FILE_H

#include "log/midstates.h"

enum { MIDSTATE_FILE_LEAVES = 1 << 17 }; /* 65 MiB for 32 GiB of data */

/* The file is created at the first use, in the directory that contains `neighbour`, if 1 GiB is free there.
 * NULL: midstates are not faster on this processor, or memory is short. */
struct midstate_file *midstate_file_new(const char *neighbour);
void midstate_file_free(struct midstate_file *file);

/* The records of one chunk: leaf i has the number first + i * stride. */
struct midstate_list {
    struct midstate_file *file; /* NULL: none are kept */
    uint64_t first;
    uint32_t stride;
};

/* Takes the next unused numbers, for a chunk of `size` bytes.  file may be NULL. */
struct midstate_list midstate_list_new(struct midstate_file *file, uint32_t size);

void midstate_list_put(const struct midstate_list *list, uint32_t leaf,
                       const struct dsdn_midstates *midstates);
bool midstate_list_get(const struct midstate_list *list, uint32_t leaf, struct dsdn_midstates *midstates);

/* The next leaf of a chunk that is hashed in order. */
struct midstate_leaf {
    struct midstate_list list;
    const uint8_t *bytes;
    uint8_t *hash; /* gets the leaf's hash; may be NULL */
};

/* Continues the content hashes of up to DSDN_SHA256_LANES_MAX chunks with their leaves of this number and
 * length, and keeps the midstates. */
void midstate_hash_leaves(struct dsdn_sha256 *contents, const struct midstate_leaf *leaves, uint32_t cnt,
                          uint32_t number, size_t len);

#endif
