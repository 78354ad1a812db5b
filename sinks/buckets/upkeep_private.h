/* upkeep_private.h: what the files behind upkeep.h share.
 *
 *     survey.c    marks the packs that commits need        compact.c   chooses packs, and moves what is alive out of them
 *     upkeep.c    one round, and its deletions             rounds.c    when rounds run, and who gets their results */
#ifndef DSDN_SINKS_BUCKETS_UPKEEP_PRIVATE_H
#define DSDN_SINKS_BUCKETS_UPKEEP_PRIVATE_H

#include "sinks/buckets/history.h"
#include "sinks/buckets/private.h"
#include "sinks/buckets/upkeep.h"

enum { UPKEEP_DAY_MS = 86400000, UPKEEP_STEP_ENTRIES = 4096, UPKEEP_STEP_BYTES = 2 << 20 };

enum pack_mark {
    MARK_HEAD = 1,
    MARK_SNAPSHOT = 2,
    MARK_HISTORY = 4,
    MARK_LATER = 8, /* a write or a commit has named it since the survey began */
    MARK_BUSY = 16, /* it is in the spool, or a transfer or the next commit uses it */
    MARK_KEPT = MARK_HEAD | MARK_SNAPSHOT | MARK_HISTORY,
};

struct surveyed_pack {
    uint64_t id, declared_ms;
    uint32_t size;
    uint32_t data, index; /* bytes that the head needs */
    uint8_t copies, live, marks;
    bool deleted; /* in the log, when the survey began */
    bool rewrite, doomed;
};

/* Bytes that several entries name. */
struct shared_span {
    struct bucket_span span, moved; /* moved.len 0: not yet */
};

/* Marks one commit. */
struct walk {
    uint8_t root[32], mark;
    uint64_t generation;
    bool whole;  /* otherwise only its newest run */
    bool loaded; /* `commit` is there */
    struct bucket_commit commit;
    uint32_t next_run; /* whose blocks are marked next */
    struct run_cursor *cursor;
};

struct bucket_survey {
    struct bucket *bucket;
    struct remote_log log; /* when it began */
    uint64_t settled_ms;   /* likewise */
    struct bucket_history history, settled; /* of the head, and of the newest commit that was settled */
    struct surveyed_pack *packs; /* all that the log had then, by id */
    size_t pack_cnt, pack_cap;
    struct pack_set missing;
    bool no_memory;
    bool lenient; /* the history is about to be dropped, so it may be unreadable */

    size_t next; /* of the commits, newest first, and then of the snapshots */
    bool walking;
    struct walk walk;
    uint8_t root[32], target[32]; /* the head up to which all is marked, and the one that survey_catch_up is working on */
    uint64_t generation, target_generation;

    uint64_t *seen; /* a hash set of the head's spans */
    size_t seen_cnt, seen_cap;
    struct shared_span *shared; /* sorted at the end */
    size_t shared_cnt, shared_cap;
    uint64_t objects, object_bytes, upload_entries;
};

/* ---- survey.c ---- */

int survey_new(struct bucket *b, struct bucket_survey **survey, struct dsdn_error *error);
int survey_step(struct bucket_survey *v, struct dsdn_error *error);
/* survey_catch_up marks the commits since the survey began, and returns 0 at the current head.  EXISTS: the log was rolled back. */
int survey_catch_up(struct bucket_survey *v, struct dsdn_error *error);
/* survey_covers_settled: whether all is marked that would be needed if every unsettled commit were rolled back. */
int survey_covers_settled(struct bucket_survey *v, bool *covers, struct dsdn_error *error);
/* NULL: the log did not have it. */
struct surveyed_pack *survey_pack(const struct bucket_survey *v, uint64_t id);
struct shared_span *survey_shared(const struct bucket_survey *v, struct bucket_span span);
/* survey_mark_busy renews MARK_BUSY. */
void survey_mark_busy(struct bucket_survey *v);

/* ---- compact.c ---- */

struct compaction;
/* compaction_new chooses the packs.  The survey outlives it.  NULL: no memory. */
struct compaction *compaction_new(struct bucket_survey *v, enum upkeep_mode mode, struct upkeep_report *report);
void compaction_free(struct compaction *c);
/* compaction_step returns 0 once all its writes are in the spool. */
int compaction_step(struct compaction *c, struct dsdn_error *error);

/* ---- upkeep.c ---- */

enum upkeep_phase { UPKEEP_DRAIN, UPKEEP_SURVEY, UPKEEP_SETTLE, UPKEEP_DELETE, UPKEEP_REWRITE, UPKEEP_PUBLISH, UPKEEP_REMOVE, UPKEEP_DONE };

struct upkeep {
    struct bucket *bucket;
    enum upkeep_mode mode;
    enum upkeep_phase phase;
    bool rewritten;          /* a purge is in its second half */
    bool hurried;            /* it leaves out what would have to wait for settlement */
    bool covered;            /* see survey_covers_settled */
    bool has_doomed;         /* the survey has found packs to delete */
    uint64_t serial;         /* the transactions up to this one are waited for ... */
    struct pack_set spooled; /* ... and so are these packs */
    struct pack_set named;   /* by the commits that a purge drops */
    struct pack_set emptied; /* by a purge */
    struct bucket_survey *survey;
    struct compaction *compaction;
    size_t next; /* no pack before this one is still to be deleted */
    uint64_t settled, deleted_in; /* batches: the newest settled one at the last look, and the newest after the deletions */
    struct upkeep_report report;
};

/* NULL: no memory. */
struct upkeep *upkeep_new(struct bucket *b, enum upkeep_mode mode);
void upkeep_free(struct upkeep *u);
/* upkeep_advance returns 0 at the end of the round. */
int upkeep_advance(struct upkeep *u, struct dsdn_error *error);
/* Settlement takes hours, so its advance counts as progress.  AGAIN; IO if the round is hurried. */
int upkeep_await_settlement(struct upkeep *u, const char *what, struct dsdn_error *error);
/* True if the next round would find nothing new, unless the head moves. */
bool upkeep_left_nothing(const struct upkeep *u);

#endif
