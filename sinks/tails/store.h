/* store.h: the tails that a node keeps for their owners, one file each (file.h).
 *
 *     loop      tail_store_take    queues a request behind the others for its tail
 *     loop      tail_store_next    makes a job of all that wait for one tail
 *     worker    tail_job_run       carries them out in order, with one sync
 *     loop      tail_job_done      calls `done` of each
 *
 * A tail has one job at a time.  So a fence is answered with an end that includes every append that was ever
 * acknowledged, and no append is acknowledged after it.  Only CREATE makes a tail.  A file that is missing or
 * damaged is answered with ABSENT, never as an empty tail.
 *
 * The store has no clock and no threads: now_ms is any clock that never steps back. */
#ifndef DSDN_SINKS_TAILS_STORE_H
#define DSDN_SINKS_TAILS_STORE_H

#include "log/io.h"
#include "sinks/tails/message.h"

/* The limits are on the sizes of the files. */
#define TAIL_OWNER_BYTES (UINT64_C(1) << 30)
#define TAIL_NODE_BYTES  (UINT64_C(8) << 30)
enum {
    TAIL_OWNER_TAILS = 8192,
    TAIL_NODE_TAILS = 65536,
    TAIL_UNLEASED_MS = 3600000, /* a tail outlasts its lease by this, in case the log is rolled back */
};

struct tail_store;
struct tail_job;

struct tail_store_options {
    const char *dir;          /* copied; it is made for the first tail */
    const struct dsdn_io *io; /* NULL: the operating system; outlives the store */
    uint64_t owner_bytes;     /* 0: TAIL_OWNER_BYTES */
    /* A job has failed, or found a damaged tail.  Called by tail_job_done; may be NULL. */
    void (*failed)(void *self, const struct dsdn_error *why);
    void *self;
};

/* The caller's, until `done` is called. */
struct tail_request {
    uint8_t owner[32]; /* proven */
    bool has_lease;
    struct tail_ask ask;
    struct dsdn_view bytes;
    uint8_t *room; /* TAIL_PART_MAX bytes, for those behind the answer */
    void (*done)(struct tail_request *request);

    struct tail_answer answer;
    uint32_t len; /* of the room that is used */
    struct tail_request *next;
};

/* tail_store_open lists the files, and reads none. */
int tail_store_open(const struct tail_store_options *options, uint64_t now_ms, struct tail_store **store,
                    struct dsdn_error *error);
/* No job is running.  Requests that wait end with DISK_FAILED.  Accepts NULL. */
void tail_store_close(struct tail_store *store);
/* Lowers TAIL_NODE_BYTES.  Tails then stop growing, but none is removed. */
void tail_store_set_limit(struct tail_store *store, uint64_t bytes);

/* It may call `done` at once. */
void tail_store_take(struct tail_store *store, struct tail_request *request, uint64_t now_ms);
/* NULL: there is nothing to do now. */
struct tail_job *tail_store_next(struct tail_store *store);
void tail_job_run(struct tail_job *job);
void tail_job_done(struct tail_job *job, uint64_t now_ms);

/* tail_store_tidy has the tails of owners without a lease removed.  Call it about once a minute, but only
 * while the state is the newest. */
void tail_store_tidy(struct tail_store *store, bool (*has_lease)(void *self, const uint8_t owner[32]),
                     void *self, uint64_t now_ms);

struct tail_store_counts {
    uint64_t tails, bytes;                            /* now */
    uint64_t appended_bytes, syncs, refused, damaged; /* since the start; refused: for a limit or a lease */
};
struct tail_store_counts tail_store_counts(const struct tail_store *store);

#endif
