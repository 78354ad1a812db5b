/* volume.h: the layout of a volume (docs/formats/volume.md), and the writer that stores one on the network.
 *
 *     volume_writer_open, volume_writer_add for each pack, volume_writer_finish
 *     volume_writer_step       at every step of the space
 *     volume_writer_propose    whenever the space can submit a transaction
 *     volume_writer_stage      until it is far enough; after a rollback it goes back, and the writer repeats
 * the work
 *
 * The writer reads the packs where they are and writes no file.  It hashes each pack once, as soon as it is
 * added, so the caller need not hash them.  It records nothing: a writer with the same id, code and packs
 * continues what an earlier one began, and reads nothing while the log has all of the volume.  One thread. */
#ifndef DSDN_STORAGE_BUCKETS_VOLUME_H
#define DSDN_STORAGE_BUCKETS_VOLUME_H

#include "log/io.h"
#include "net/workers.h"
#include "products/storage/buckets/remote.h"

/* ---- layout ---- */

static inline uint32_t volume_chunk_cnt(struct volume_code code)
{
    return code.k ? (uint32_t)code.k + code.m : 1;
}

static inline uint32_t volume_data_cnt(struct volume_code code)
{
    return code.k ? code.k : 1;
}

/* Random, even, and never 0.  A merge adds 1. */
uint64_t volume_new_id(void);
/* The offset of a pack that is added to a volume of `end` bytes.  A large pack begins at a leaf. */
uint64_t volume_place(uint64_t end, uint32_t pack_size);
/* The size of each chunk of a volume whose last pack ends at `end`. */
uint64_t volume_chunk_size(struct volume_code code, uint64_t end);
/* How many of the volume's bytes before `offset` are in the data chunk `index`. */
uint32_t volume_chunk_share(uint32_t data_cnt, uint32_t index, uint64_t offset);
/* The offset in the volume of a byte of that chunk. */
uint64_t volume_offset_of(uint32_t data_cnt, uint32_t index, uint32_t offset);

/* What a bucket's settings mean on this network.  `setting` has the bucket's k, m and copies. */
struct volume_policy {
    struct volume_code small, large; /* for volumes below `min` bytes, and the others: copies if the network
                                        cannot place a stripe */
    uint64_t min;
    uint64_t full; /* the largest volume to write; at least `min` */
};
/* volume_policy_of scans the nodes.  volume_size 0: the default.  spool_max 0: no limit. */
struct volume_policy volume_policy_of(const struct bucket_remote *remote, struct volume_code setting,
                                      uint64_t volume_size, uint64_t spool_max);

/* It has more than half of its copies, or k + ceil(m / 2) pieces: enough for a head that has waited a minute.
 */
bool volume_is_mostly_stored(const struct remote_volume *volume);
bool volume_is_stored(const struct remote_volume *volume);
/* The rent of a volume and the fees for writing it, in base units. */
void volume_prices(const struct bucket_remote *remote, struct volume_code code, uint64_t size,
                   uint64_t *rent_per_day, uint64_t *fees);

/* ---- the writer ---- */

struct volume_options {
    const struct dsdn_io *io;
    const struct bucket_remote *remote;
    struct workers *jobs; /* NULL: slow work is done in volume_writer_step, some MiB at a time */
    struct bucket_id bucket;
    uint64_t id;
    struct volume_code code;
    uint8_t enc;
    bool check; /* go on to VOLUME_CHECKED */
};

/* A pack on the local disk.  The caller syncs it if need be, and leaves it unchanged at this path until
 * volume_writer_close. */
struct volume_source {
    const char *path; /* copied */
    uint64_t offset;  /* in that file */
    uint32_t size;
};

enum volume_stage {
    VOLUME_FAILED, /* for good: a source is missing or short, or the log has other bytes under this id.  Other
                      failures are retried */
    VOLUME_HASHING, /* or not finished */
    VOLUME_UNDECLARED,
    VOLUME_DECLARED,
    VOLUME_MOSTLY_STORED,
    VOLUME_STORED,
    VOLUME_CHECKED, /* see struct remote_check */
};

struct volume_writer;

int volume_writer_open(const struct volume_options *options, struct volume_writer **writer,
                       struct dsdn_error *error);
/* Accepts NULL.  It does not wait for its jobs, and deletes nothing in the log. */
void volume_writer_close(struct volume_writer *writer);

/* volume_writer_add sets *offset to volume_place of the size so far.  USAGE: a chunk would be too large for
 * the log. */
int volume_writer_add(struct volume_writer *writer, const struct volume_source *source, uint64_t *offset,
                      struct dsdn_error *error);
/* Where its last pack ends. */
uint64_t volume_writer_size(const struct volume_writer *writer);
/* Due after the last pack, of which there is at least one. */
void volume_writer_finish(struct volume_writer *writer);

/* True if something has happened, so that the caller's loop should turn again at once. */
bool volume_writer_step(struct volume_writer *writer, uint64_t now_ms);
/* True, with *change set, if the log lacks a declaration. */
bool volume_writer_propose(struct volume_writer *writer, struct remote_change *change);
/* By the current state of the log.  `why` may be NULL; it gets the failure, or AGAIN and what the writer
 * waits for, or code 0. */
enum volume_stage volume_writer_stage(struct volume_writer *writer, struct dsdn_error *why);

/* In bytes of the volume.  `sent` is that of the first copy, or the mean of the pieces; it falls when a push
 * starts again. */
struct volume_progress {
    uint64_t hashed, sent;
};
struct volume_progress volume_writer_progress(const struct volume_writer *writer);

#endif
