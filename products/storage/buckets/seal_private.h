/* seal_private.h: what the files of locks and seals share.
 *
 *     lock.c            the rules                           seal.c            when to seal, and who waits
 *     lock_census.c     counts locks                        seal_round.c      seals all locks of one commit
 *     seal_money.c      prices and reserves                 seal_versions.c   drafts the seals of versions
 *     seal_record.c     what a seal says about itself       seal_snapshot.c   drafts that of a snapshot
 *     seal_follow.c     what the log has sealed             seal_draft.c      stores and locks a draft */
#ifndef DSDN_STORAGE_BUCKETS_SEAL_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_SEAL_PRIVATE_H

#include "products/storage/buckets/map.h"
#include "products/storage/buckets/private.h"
#include "products/storage/buckets/seal.h"

enum { SEAL_STEP_ENTRIES = 4096 };

static inline bool key_is_internal(struct dsdn_view key, uint8_t kind)
{
    return key.len >= 2 && key.bytes[0] == BUCKET_INTERNAL && key.bytes[1] == kind;
}

static inline int seal_fail_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the locks of a bucket");
    return DSDN_E_NO_MEMORY;
}

static inline const struct bucket_remote *remote_of(const struct bucket *b)
{
    return b->space->options.remote;
}

/* False: the log lacks it or a part of it. */
static inline bool seal_volume_row(const struct bucket *b, uint64_t id, struct remote_volume *row)
{
    return remote_of(b)->volume(remote_of(b)->self, &b->id, id, row) && row->declared && !row->deleted;
}

/* ---- seal_record.c ---- */

struct sealed_volume {
    uint64_t id, until_ms;
    uint8_t digest[32]; /* of its chunks */
    double need;        /* in a plan: how much of it the lock needs */
};

struct sealed_volumes {
    struct sealed_volume *items; /* by id */
    size_t cnt, cap;
};
/* NULL: it is not there, or there is no memory to add it. */
struct sealed_volume *sealed_volumes_find(const struct sealed_volumes *list, uint64_t id);
struct sealed_volume *sealed_volumes_add(struct sealed_volumes *list, uint64_t id);
void sealed_volume_digest(const struct remote_volume *row, uint8_t digest[32]);
/* False: the log has no volume with this id and content. */
bool sealed_volume_is_there(const struct bucket *b, const struct sealed_volume *volume,
                            struct remote_volume *row);

/* The locks of all generations up to `through` are sealed, except for some in the gap, whose data was lost.
 */
struct seal_range {
    uint64_t through;
    uint64_t gap_first, gap_last; /* 0: there is none */
};

struct seal_record {
    char snapshot[BUCKET_SNAPSHOT_NAME_MAX + 1]; /* "": it has versions */
    uint64_t until_ms;
    struct seal_range range;
    struct sealed_volumes volumes;
};
int seal_record_write(const struct seal_record *record, struct run_writer *writer, struct dsdn_error *error);
/* seal_record_take reads one of its entries.  MALFORMED. */
int seal_record_take(const struct bucket_entry *entry, struct seal_record *record, struct dsdn_error *error);
/* seal_record_read fills a record that starts zeroed, and continues after AGAIN.  Free its volumes whatever
 * the result.  MALFORMED: the commit is not that of a seal. */
int seal_record_read(struct bucket *sealed, struct seal_record *record, struct dsdn_error *error);
/* True if the log has each volume with its lock, unless that has ended. */
bool seal_record_holds(const struct bucket *b, const struct seal_record *record);

/* The id of the first pack of a new seal.  snapshot NULL: of versions. */
uint64_t seal_new_id(const struct bucket_snapshot *snapshot);
bool seal_is_of_versions(const struct remote_seal *row);

struct seal_rows {
    struct remote_seal *items; /* for free(); newest first */
    size_t cnt, cap;
    bool short_of_memory;
};
/* seal_rows_list replaces them with the bucket's locked seals. */
int seal_rows_list(const struct bucket_remote *remote, const struct bucket_id *id, struct seal_rows *rows,
                   struct dsdn_error *error);
bool seal_rows_hold(const struct seal_rows *rows, const struct bucket_snapshot *snapshot);

/* ---- seal_money.c ---- */

/* For bytes of one copy in new volumes, or locked until locked_ms already. */
uint64_t seal_price(const struct bucket *b, uint64_t bytes, uint64_t locked_ms, uint64_t until_ms);
uint64_t seal_volume_price(const struct bucket *b, const struct remote_volume *row, uint64_t until_ms);
/* The stored size of versions, with their entries in a seal. */
uint64_t seal_bytes(uint64_t size, uint64_t cnt);
/* What a seal costs apart from its content. */
uint64_t seal_overhead(const struct bucket *b, uint64_t until_ms);
/* seal_afford is for a new lock of this price.  INCOMPLETE, USAGE. */
int seal_afford(struct bucket *b, uint64_t units, uint64_t until_ms, struct dsdn_error *error);
/* seal_reserve tells the remote what the space owes. */
void seal_reserve(const struct space *s);

/* ---- seal_draft.c ---- */

/* A seal that is being made.  Its author fills it in. */
struct seal_draft {
    struct bucket *bucket;
    uint64_t first_pack;
    struct bucket_commit commit; /* with the runs that it keeps */
    struct seal_record record;
    struct pack_set packs; /* that it needs; until record.until_ms if there are no `needs` */
    struct pack_set leave; /* volumes that are not worth locking */
    uint64_t extension_ms; /* that a volume gets on top if its lock is extended */
    uint64_t bytes;        /* appended so far */
    uint64_t price;        /* of the locks that are left, once that is known */
    bool lacks_funds;      /* for them */
    struct seal_work *work;
};

/* NULL: no memory. */
struct seal_draft *draft_new(struct bucket *b, const struct bucket_commit *commit, uint64_t first_pack);
void draft_free(struct seal_draft *draft);
/* A writer of a run in the seal's own packs.  NULL: no memory. */
struct run_writer *draft_run_writer(struct seal_draft *draft);
int draft_need(struct seal_draft *draft, uint64_t pack, uint64_t until_ms, struct dsdn_error *error);
/* draft_step returns 0 once the log holds all its locks, or they have ended.  After a failure it is only
 * freed. */
int draft_step(struct seal_draft *draft, struct dsdn_error *error);
uint32_t draft_propose(struct seal_draft *draft, struct remote_change *changes, uint32_t cap);

/* seal_locate is bucket_locate, with the row of the volume; id 0: it is loose.  INCOMPLETE: also if no node
 * has it. */
int seal_locate(struct bucket *b, uint64_t pack, struct pack_place *place, struct remote_volume *row,
                struct dsdn_error *error);

/* ---- seal_versions.c ---- */

struct version_totals {
    uint64_t price;    /* of the new locks */
    uint64_t lost_cnt; /* versions that are left out */
    struct seal_range range;
};

/* For the locks that a commit has after totals->range, and with `probes` for those of its gap if none is
 * lost any more.  The commit and the totals outlive the scan.  NULL: no memory. */
struct version_scan *version_scan_new(struct bucket *b, const struct bucket_commit *commit,
                                      struct version_totals *totals, bool probes);
void version_scan_free(struct version_scan *scan);
/* The caller seals each draft before it asks for the next.  *draft NULL: there are no more. */
int version_scan_next(struct version_scan *scan, struct seal_draft **draft, struct dsdn_error *error);

/* ---- seal_snapshot.c ---- */

/* *plan is as for seal_quote_step. */
int snapshot_draft(struct bucket *b, const struct bucket_snapshot *snapshot, struct snapshot_plan **plan,
                   struct seal_draft **draft, struct dsdn_error *error);
/* snapshot_next_locked finds the next snapshot by name whose lock has not ended.  The name starts as "", and
 * is so again at the end. */
int snapshot_next_locked(struct bucket *b, struct bucket_snapshot *snapshot, struct dsdn_error *error);

/* ---- seal_round.c ---- */

struct seal_round {
    uint64_t serial; /* it covers the transactions up to this one */
    uint64_t begun_ms;
    uint64_t owed;
    struct bucket_commit commit; /* generation 0: it waits for them to be published */
    struct version_scan *scan;
    struct version_totals totals;
    bool versions_done;
    struct bucket_snapshot snapshot;
    bool snapshot_is_due, listed;
    struct snapshot_plan *plan;
    struct seal_rows rows;
    struct seal_draft *draft;
    struct dsdn_error failure; /* of one part, which does not stop the others */
};
int seal_round_step(struct bucket *b, struct seal_round *round, struct dsdn_error *error);
void seal_round_free(struct seal_round *round);
/* seal_await_head returns 0 once the head has this transaction, even if some copies are missing. */
int seal_await_head(struct bucket *b, uint64_t serial, struct dsdn_error *error);

/* ---- seal_follow.c and seal.c ---- */

/* A seal that was seen locked. */
struct seen_seal {
    uint64_t pack, until_ms;
};

struct sealer {
    /* The log, as last seen. */
    uint64_t stamp, created_ms;
    uint8_t root[32];
    struct seen_seal newest;  /* of versions ... */
    struct seal_range sealed; /* ... and its range */
    struct seen_seal made;    /* the last one that a round has made or relied on */

    /* The search for the newest. */
    bool searched, searching;
    uint64_t searched_ms, searched_nonce;
    struct seal_rows rows;
    size_t row_at, unread_cnt;
    struct seal_record record;

    /* The writer. */
    struct seal_round *round;
    struct seal_range scanned; /* beyond `sealed` if there was nothing to seal */
    uint64_t nonce;            /* of the space at the last step */
    uint64_t probe_ms;         /* when it next looks whether the data of its gap is back */
    uint64_t done_serial, done_generation;
    bool undone;  /* the log may have been rolled back, so the round is void */
    bool asked;   /* somebody waits */
    bool written; /* see seal_written */
    uint64_t expected, expected_ms;
    uint64_t unpaid; /* what the last round still owed when it failed */
    uint64_t seals;
    uint32_t failures; /* in a row */
    uint64_t failed_ms;
    struct dsdn_error waits, failure;

    struct lock_counting *counting;
    struct lock_census census;
    uint64_t census_ms, census_mark;
    struct seal_rows census_rows; /* of the last count ... */
    uint64_t census_rows_ms;      /* ... which serve the next ones until this time */
};

/* NULL: no memory. */
struct sealer *sealer_of(struct bucket *b);
/* seal_watch follows the head, and forgets what a rollback may have undone. */
int seal_watch(struct bucket *b, struct dsdn_error *error);
/* seal_adopt is for a seal of versions that the log holds with its volumes. */
void seal_adopt(struct sealer *z, uint64_t pack, const struct seal_record *record);
bool seal_is_named_writer(const struct bucket *b);
/* seal_schedule is for a lock that has been accepted. */
void seal_schedule(struct bucket *b, uint64_t until_ms, uint64_t units);

/* ---- lock_census.c ---- */

void lock_census_keep(struct bucket *b);

#endif
