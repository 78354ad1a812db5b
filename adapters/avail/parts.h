/* parts.h: how blobs travel in Avail's transactions (docs/formats/avail.md).  No I/O.
 *
 * The blobs of a submission must appear together, and may be larger than a transaction.  So they are joined into a list,
 * the list is cut into parts, and each part names the one before.  The blobs belong to the block of the last part.
 *
 * A list is a sequence of items, each a u32 length and that many bytes.  A part, little-endian:
 *     0 "DSAV"   4 namespace[29]   33 u32 length of the list   37 u32 offset of the payload in it
 *     41 u32 block of the previous part   45 its SHA-256[32] (both zero in the first part)   77 payload
 * Only the first part may be shorter than AVAIL_PART_MAX.  Whoever makes a reader fetch earlier blocks has therefore paid
 * for a full part. */
#ifndef DSDN_ADAPTERS_AVAIL_PARTS_H
#define DSDN_ADAPTERS_AVAIL_PARTS_H

#include "adapters/celestia/verify/namespace.h"
#include "adapters/submit.h"
#include "log/source.h"

#define AVAIL_PART_MAX    524288u /* the lowest limit that Avail's public networks have had for a transaction's data */
#define AVAIL_PART_HEADER 77u
#define AVAIL_PAYLOAD_MAX (AVAIL_PART_MAX - AVAIL_PART_HEADER)
#define AVAIL_LIST_MAX    (DSDN_SUBMIT_BYTES_MAX + 4 * DSDN_SUBMIT_BLOBS_MAX)
#define AVAIL_SPAN        128u /* blocks: the earlier parts are at most so far below the last one */

int avail_list_add(struct dsdn_buffer *list, struct dsdn_view item, struct dsdn_error *error);
bool avail_list_has(struct dsdn_view list, struct dsdn_view item);

/* Replaces *part by the part of `list` that begins at *offset, and moves *offset to its end.  Unless *offset is 0, *part
 * must hold the previous part, and `block` is where that was included. */
int avail_part_next(const uint8_t ns[DSDN_NAMESPACE_LEN], const struct dsdn_buffer *list, size_t *offset, uint64_t block,
                    struct dsdn_buffer *part, struct dsdn_error *error);

/* Collects the blobs of one block.  Set ns, and zero the rest. */
struct avail_assembly {
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint64_t block;
    uint64_t needs; /* the earlier block whose transactions must be given next; 0: the blobs are complete */
    struct dsdn_da_blob *blobs;
    uint32_t blob_cnt;
    /* private */
    struct dsdn_buffer transactions, lists; /* of the block; of its complete submissions, joined */
    size_t at;                              /* the next of the transactions */
    uint32_t total, missing;                /* the submission behind `lists`: its length, and the bytes that it lacks */
    uint8_t hash[32];                       /* of the part that is needed */
};

/* Both take the list of a block's transactions.  Whatever is no valid submission is ignored.  NO_MEMORY. */
int avail_assembly_begin(struct avail_assembly *a, uint64_t block, struct dsdn_view transactions, struct dsdn_error *error);
int avail_assembly_give(struct avail_assembly *a, struct dsdn_view transactions, struct dsdn_error *error);
void avail_assembly_free(struct avail_assembly *a);

#endif
