/* commit.h: one state of a bucket: its settings and the runs of its index (docs/formats/bucket.md).  Pure functions.
 *
 * The record ends its pack, and its last four bytes are its length.  A private one is encrypted under a key of its own, which it holds
 * in a sealed box for the owner and for each reader.  The root, which is the manifest of the head in the log, is the id of that pack and
 * the first 24 bytes of the record's SHA-256.
 *
 * Each commit adds an entry about its predecessor to the index: the key is BUCKET_INTERNAL ‖ BUCKET_HISTORY ‖ the log's time when that
 * became the head ‖ its generation, both u64 big-endian; the attributes ":root" and ":keep" are its root in hex and its keep_ms; time_ms
 * is the time of the commit that replaced it. */
#ifndef DSDN_STORAGE_BUCKETS_COMMIT_H
#define DSDN_STORAGE_BUCKETS_COMMIT_H

#include "products/storage/buckets/features.h"
#include "products/storage/buckets/names.h"
#include "products/storage/buckets/run.h"
#include "sinks/tails/tail.h"

enum { BUCKET_READERS_MAX = 63, BUCKET_PROGRESS_MAX = 64, BUCKET_WRITER_NAME_MAX = 63, BUCKET_COMMIT_MAX = 32768 };

/* The gateway that alone may write.  All zero: anyone with the key. */
struct bucket_writer {
    uint8_t id[16];
    char name[BUCKET_WRITER_NAME_MAX + 1]; /* printable ASCII, such as a host name */
};

/* Where the writer keeps the writes that it has confirmed and not yet committed (tails.h).  All zero: it has none. */
struct bucket_tail {
    struct tail_place place;
    uint64_t origin;  /* of the run that writes it */
    uint64_t through; /* the commit has that run's transactions up to this serial */
};

struct bucket_settings {
    char name[BUCKET_NAME_MAX + 1];
    bool deleted;
    uint8_t enc;    /* enum dsdn_file_enc.  DSDN_FILE_PLAIN: the bucket is public, which cannot change */
    uint8_t copies; /* of packs that are written from now on: 1 to 16 */
    uint64_t created_ms;
    uint64_t keep_ms; /* how long a replaced commit stays readable */
    struct bucket_writer writer;
    struct bucket_tail tail;
    uint32_t reader_cnt;
    uint8_t readers[BUCKET_READERS_MAX][32]; /* Ed25519 keys */
    bool format1;                            /* the head's record has format 1, which is only read.  The next commit converts the bucket */
    struct bucket_features features;
};

/* Of the record that has these settings. */
static inline unsigned bucket_format(const struct bucket_settings *settings)
{
    if (settings->format1) return 1;
    return settings->tail.origin ? 3 : 2;
}

/* The copies of loose packs and of volumes without a code.  They survive as many failures as a stripe. */
static inline uint8_t bucket_copies(const struct bucket_settings *settings)
{
    return settings->features.erasure.data ? (uint8_t)(settings->features.erasure.parity + 1) : settings->copies;
}

/* The bucket has every transaction of this origin up to `serial`, the last of them since commit `generation`. */
struct bucket_progress {
    uint64_t origin, serial, generation;
};

struct bucket_commit {
    uint64_t generation;  /* 1 for the first */
    uint8_t previous[32]; /* the root before; zeros for the first */
    uint64_t time_ms;
    uint64_t upgraded_ms; /* the log's time at the conversion from format 1; 0: there was none */
    struct bucket_settings settings;
    uint32_t run_cnt, progress_cnt, map_cnt;
    struct bucket_run runs[BUCKET_RUNS_MAX];              /* oldest first */
    struct bucket_progress progress[BUCKET_PROGRESS_MAX]; /* newest first */
    struct bucket_run map[BUCKET_RUNS_MAX];               /* oldest first */
};

/* bucket_commit_seal writes the record: in format 3 if it names a tail, so that no program that would overlook the tail takes the
 * bucket over, and otherwise in format 2.  USAGE: a reader's key is not valid. */
int bucket_commit_seal(const struct bucket_commit *commit, const struct bucket_id *id, uint8_t record[BUCKET_COMMIT_MAX], uint32_t *len,
                       struct dsdn_error *error);
void bucket_root_of(uint64_t pack, struct dsdn_view record, uint8_t root[32]);

/* bucket_commit_open reads the record at the end of `tail`, the last BUCKET_COMMIT_MAX bytes of the pack or all of it.  reader may be
 * NULL.  CHECKSUM: it is not that of the root.  NOT_FOUND: it is not for this reader.  FORMAT: a newer version.  MALFORMED. */
int bucket_commit_open(struct dsdn_view tail, const uint8_t root[32], const struct bucket_id *id, const struct dsdn_sign_key *reader,
                       struct bucket_commit *commit, struct dsdn_error *error);
/* bucket_commit_open_any does so for whichever bucket the record is of.  The caller checks the name in its settings. */
int bucket_commit_open_any(struct dsdn_view tail, const uint8_t root[32], const struct dsdn_sign_key *reader, struct bucket_commit *commit,
                           struct dsdn_error *error);

#endif
