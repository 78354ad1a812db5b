/* journal.h: makes the transactions of a space durable, many with one sync, and reads them at the start (docs/formats/spool.md). */
#ifndef DSDN_STORAGE_BUCKETS_JOURNAL_H
#define DSDN_STORAGE_BUCKETS_JOURNAL_H

#include "log/json.h"
#include "products/storage/buckets/space.h"
#include "sinks/publish/journal.h"

enum journal_record { JOURNAL_SPACE = 1, JOURNAL_TRANSACTION, JOURNAL_PUBLISHED };

struct journal {
    struct dsdn_journal *file; /* NULL: the space is only read */
    struct dsdn_journal_place place; /* up to which a space that is only read has read it */
    bool is_borrowed;          /* the transactions belong to a kept journal (reader.h) */
    struct dsdn_text queue;    /* records that wait for the next job, each behind its length */
    bool introduced;           /* the origin of this run has been queued */
    uint64_t durable;          /* the serial of the last transaction that is synced */
    uint64_t live_bytes;       /* of the transactions that are not settled */
    struct dsdn_error failure; /* of the last job */
    uint64_t retry_ms, rewrite_ms;

    /* While `busy`, the job owns `file` and these. */
    bool busy;
    struct work_item job;
    struct packs_sync *packs;
    struct dsdn_text batch, rewrite;
    size_t written; /* of the batch, which is kept after a failure */
    uint64_t batch_serial;
    bool rewrite_failed;
    struct dsdn_error result;
};

struct transaction;

struct kept_journal;

/* journal_open reads the transactions into the space, or borrows them from `kept` unless that is NULL. */
int journal_open(struct space *s, struct kept_journal *kept, struct dsdn_error *error);
/* journal_close first writes what is queued. */
void journal_close(struct space *s);
void journal_step(struct space *s);

/* False: no memory, and nothing was queued. */
bool journal_add(struct space *s, const struct transaction *t);
/* journal_note_published records how far a bucket has been published. */
void journal_note_published(struct space *s, const struct bucket *b);

/* ---- for the mirror: lists of records, each behind its length ---- */

/* False: no memory. */
bool journal_put(struct dsdn_text *records, const void *record, size_t len);
/* False: the end. */
bool journal_next(const struct dsdn_text *records, size_t *at, struct dsdn_view *record);
/* journal_replace gives a space that is being opened these records in place of its own. */
int journal_replace(struct space *s, struct dsdn_text *records, struct dsdn_error *error);

struct journal_summary {
    uint64_t origins[BUCKET_PROGRESS_MAX]; /* newest first */
    uint32_t origin_cnt;
    uint64_t serial, transactions;
};
/* journal_summarize adds the next record. */
int journal_summarize(struct journal_summary *summary, struct dsdn_view record, struct dsdn_error *error);

#endif
