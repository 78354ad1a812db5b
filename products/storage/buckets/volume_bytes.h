/* volume_bytes.h: makes the chunks of a volume from its packs' files, and hashes them.  These functions wait
 * for the disk, and may run on any thread.  A *band* is the leaf with the same number in each chunk. */
#ifndef DSDN_STORAGE_BUCKETS_VOLUME_BYTES_H
#define DSDN_STORAGE_BUCKETS_VOLUME_BYTES_H

#include "log/chunk_sections.h"
#include "products/storage/buckets/volume.h"
#include "sinks/transfer/midstate_file.h"

/* A pack in a volume.  Only the last one's `next` ever changes. */
struct volume_part {
    struct volume_part *next;
    uint64_t offset, file_offset;
    uint32_t size;
    char path[];
};

/* A volume as far as it was known when this was copied. */
struct volume_bytes {
    const struct dsdn_io *io;
    struct volume_code code;
    struct volume_part *first, *last;
};

static inline uint64_t volume_bytes_end(const struct volume_bytes *v)
{
    return v->last ? v->last->offset + v->last->size : 0;
}

/* volume_bytes_read makes whole leaves of one chunk.  Bytes that belong to no pack are zeros. */
int volume_bytes_read(const struct volume_bytes *v, uint32_t index, uint32_t first, uint32_t leaf_cnt,
                      uint8_t *out, struct dsdn_error *error);

/* Starts zeroed. */
struct volume_hashes {
    uint32_t band_cnt;
    struct dsdn_sha256 content[VOLUME_PIECES_MAX];
    uint8_t *leaves[VOLUME_PIECES_MAX]; /* 32 bytes for each band */
    struct midstate_file *midstates;    /* may be NULL */
};

static inline struct midstate_list volume_midstates(const struct volume_hashes *h, struct volume_code code,
                                                    uint32_t index)
{
    return (struct midstate_list){h->midstates, index, volume_chunk_cnt(code)};
}

/* volume_hashes_extend hashes the bands below `end`, and can be repeated after a failure.  CHECKSUM: the
 * parity did not decode. */
int volume_hashes_extend(struct volume_hashes *h, const struct volume_bytes *v, uint32_t end,
                         struct dsdn_error *error);
void volume_hashes_result(const struct volume_hashes *h, uint32_t index, struct volume_chunk *chunk);
void volume_hashes_free(struct volume_hashes *h);

#endif
