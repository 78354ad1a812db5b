/* upkeep.h: finds out which packs a bucket needs, deletes the others, rewrites those that are mostly dead, and merges them
 * (docs/explanation/buckets.md).  Each step does a bounded amount of work.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_UPKEEP_H
#define DSDN_STORAGE_BUCKETS_UPKEEP_H

#include "products/storage/buckets/space.h"

/* ---- a survey only reads, so anyone who can open a bucket can make one ---- */

struct bucket_share {
    uint64_t packs, bytes; /* of one copy */
    uint64_t rent_per_day; /* of all copies, in base units */
};

struct bucket_usage {
    uint8_t root[32]; /* of the head that was surveyed */
    uint64_t generation;
    uint64_t commits, snapshots; /* that are kept; the head is one of the commits */
    uint64_t objects, object_bytes;
    uint64_t versions, version_bytes; /* that are not current and have content */
    uint64_t volumes, weak_volumes;   /* that are needed, and of those with too few copies or pieces */
    uint64_t purge_bytes;             /* that a purge would write again */
    uint64_t live_bytes; /* of the head's packs: its data and its index.  What copies share counts once */
    /* Each pack is in the first of these that applies. */
    struct bucket_share head, snapshot, history, locked, unused;
    uint64_t missing, first_missing; /* packs that are needed, and that the log lacks or has with too few bytes */
    uint64_t weak, first_weak;       /* that have fewer live copies than they should */
    uint64_t lost;                   /* of those: the head needs them, and they have none */
};

/* bucket_survey_run reads every kept commit and snapshot.  It checks each against its root, that each names the one before it, and the
 * hash of every index block: CHECKSUM, MALFORMED, IO, INCOMPLETE.  It does not read objects.  *survey starts as NULL, and is freed
 * whatever the result, before the bucket is released. */
struct bucket_survey;
int bucket_survey_run(struct bucket *bucket, struct bucket_survey **survey, struct bucket_usage *usage, struct dsdn_error *error);
void bucket_survey_free(struct bucket_survey *survey);

/* ---- upkeep runs in space_step, for one bucket at a time.  See also space_options.upkeep_every_ms ---- */

enum { UPKEEP_EVERY_MS = 6 * 3600000 };

enum upkeep_mode {
    UPKEEP_COMPACT, /* does what saves money, and keeps the history */
    UPKEEP_PURGE,   /* drops the history, rewrites every pack with dead bytes, and ends when the nodes have removed the old ones */
    UPKEEP_SWEEP,   /* after a purge by another process: deletes what that had to leave because it was written here */
    UPKEEP_MERGE,   /* only merges, and deletes what merges have replaced.  It does not read the index */
};

struct upkeep_report {
    uint64_t deleted_packs, deleted_bytes;
    uint64_t rewritten_packs, moved_bytes; /* those packs are deleted once no kept commit needs them */
    uint64_t expired_uploads;
    uint64_t spared_packs, spared_bytes; /* that should go, but a transfer uses them or another writer may */
    uint64_t snapshot_bytes;             /* that only snapshots keep from being deleted or rewritten */
    uint64_t deleted_volumes;            /* their bytes are in deleted_bytes */
    uint64_t merged_packs, merged_bytes, merged_volumes; /* the last are new */
    uint64_t replaced_bytes;             /* that a later round deletes, once their merge is settled and checked */
    uint64_t deferred_bytes;             /* that are worth copying, but were beyond the round's budget */
    uint64_t expired_objects;            /* by lifecycle rules */
    uint64_t locked_bytes;               /* in volumes that the log has locked */
    uint64_t planned_bytes;              /* that it was about to write when it ended with INCOMPLETE */
};

/* space_upkeep starts a round for one of our buckets, which may be deleted, and returns AGAIN until it has ended.  It replaces a round
 * that the space began by itself.  NOT_FOUND; LOCKED: the bucket has another writer, or another round is running; INCOMPLETE: the
 * balance is too low; the errors of a survey.  With name NULL it compacts each bucket that names no writer, leaves out what would
 * have to wait for settlement, and adds up the reports; or, with UPKEEP_MERGE, merges in those of them that space_wants_merge means. */
int space_upkeep(struct space *space, const char *name, enum upkeep_mode mode, struct upkeep_report *report, struct dsdn_error *error);
/* True after about every eighth commit of this run to a bucket that names no writer. */
bool space_wants_merge(const struct space *space);
/* What a round has written stays in the spool. */
void space_upkeep_cancel(struct space *space);

#endif
