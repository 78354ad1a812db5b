/* upkeep_private.h: what the files behind upkeep.h share.
 *
 *     survey.c             marks the packs that commits need     rounds.c          when rounds run, and who gets their results
 *     survey_stock.c       lists packs and volumes               upkeep.c          the phases of one round
 *     survey_unsettled.c   what a rollback would need            upkeep_delete.c   its deletions
 *     survey_strays.c      bytes that the map does not explain   compact.c         moves what is alive out of sparse packs
 *     survey_usage.c       totals                                merge_plan.c      chooses what to merge
 *                                                                merge_undo.c      takes back a merge whose volume is lost */
#ifndef DSDN_STORAGE_BUCKETS_UPKEEP_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_UPKEEP_PRIVATE_H

#include "log/hash_table.h"
#include "products/storage/buckets/history.h"
#include "products/storage/buckets/merge_private.h"
#include "products/storage/buckets/pins.h"
#include "products/storage/buckets/upkeep.h"

enum { UPKEEP_DAY_MS = 86400000, UPKEEP_PAYBACK_DAYS = 30, UPKEEP_STEP_ENTRIES = 4096, UPKEEP_STEP_BYTES = 2 << 20 };
enum { UPKEEP_DEAD_SHARE = 4 }; /* a volume is rewritten once this part of it is dead */

enum pack_mark {
    MARK_HEAD = 1,
    MARK_SNAPSHOT = 2,
    MARK_HISTORY = 4,
    MARK_LATER = 8, /* a write or a commit has named it since the survey began */
    MARK_BUSY = 16, /* it is in the spool, or a transfer or the next commit uses it */
    MARK_HELD = 32, /* busy for another reason than being in the spool */
    MARK_LOOSE = 64, /* it has the head's record, or blocks of its map */
    MARK_LOCKED = 128, /* it is in a seal */
    MARK_KEPT = MARK_HEAD | MARK_SNAPSHOT | MARK_HISTORY,
};

/* A pack can be loose, in a volume, or both. */
struct surveyed_pack {
    uint64_t id, declared_ms;
    uint64_t volume, offset; /* by the map */
    uint32_t size;
    uint32_t data, index; /* bytes that the head needs */
    uint8_t copies, live, marks;
    bool has_row : 1;   /* as a loose pack */
    bool deleted : 1;   /* it has none, or that was deleted when the survey began */
    bool in_volume : 1; /* the log has its volume */
    bool settled_in_volume : 1;
    bool in_seal : 1;
    bool inherited : 1; /* from format 1 */
    bool damaged : 1;   /* a merge could not read it */
    bool rewrite : 1;
    bool doomed : 1, replaced : 1; /* of the loose pack; see upkeep_delete.c */
};

struct surveyed_volume {
    uint64_t id, size, declared_ms;
    struct surveyed_pack **members; /* by offset, if it is listed */
    uint32_t member_cnt;
    uint32_t pack_cnt, settled_cnt; /* in the maps of the head and of the newest settled commit */
    uint32_t group;                 /* not 0: it is meant for a lock that has not ended */
    struct volume_code code;
    bool listed;  /* the survey has its packs */
    bool deleted; /* or the log lacks it */
    bool brief;   /* its code and health are not known, so it is neither listed nor `readable` */
    bool stored, readable, locked;
    bool has_strays;
    bool sparse; /* a quarter of it is dead, or would be after compaction */
    bool doomed, replaced;
};

struct survey_scope {
    bool shallow; /* it reads no index, and lists only packs that could be merged */
    bool sliced;  /* it lists only as many packs as fit the memory, and others at the next turn */
    bool purges;
    uint64_t turn;
    uint64_t slices; /* 0: as many as are needed */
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
    bool is_unshared; /* it is intact, and has no lock for this reader */
    struct bucket_commit commit;
    uint32_t next_run; /* whose blocks are marked next */
    struct run_cursor *cursor;
    struct run_cursor *places; /* of the newest run of its map */
};

struct bucket_survey {
    struct bucket *bucket;
    struct remote_log log; /* when it began */
    uint64_t settled_ms;   /* likewise */
    struct bucket_history history, settled; /* of the head, and of the newest commit that was settled */
    struct survey_scope scope;
    uint64_t slices;
    struct bucket_commit head;
    struct surveyed_pack *packs; /* all that the log had then, by id */
    size_t pack_cnt, pack_cap, sorted_cnt;

    bool stocked; /* the map has been read */
    bool has_locks;
    struct bucket_pins pins;
    struct volume_policy policy;
    struct run_cursor *map;
    struct surveyed_volume *volumes; /* by id */
    size_t volume_cnt, volume_cap;
    size_t examined;       /* the volumes before this one are brief only if the survey does not need them */
    uint64_t examine_ms;   /* when the next ones are looked up */
    uint64_t lasting_cnt;  /* loose packs that merges leave alone, also outside the scope */
    struct surveyed_pack **members;
    struct pack_set absent;     /* volumes that only the map has */
    struct pack_set head_packs; /* see MARK_LOOSE */
    struct pack_set named_early; /* by writes, while the map was being read */
    struct unsettled *unsettled;
    struct strays *strays;
    struct undo *undo;
    size_t undone;    /* volumes */
    uint64_t *budget; /* bytes that its round may still copy; NULL: any number */

    struct pack_set missing;
    bool no_memory;
    bool lenient; /* the history is about to be dropped, so it may be unreadable */

    size_t next; /* of the commits, newest first, and then of the snapshots */
    bool walking;
    bool lacks_older_runs; /* of the commit that was marked last */
    bool repeats;          /* that commit is marked again, whole */
    uint64_t unshared_commits, unshared_snapshots;
    struct walk walk;
    uint8_t root[32], target[32]; /* the head up to which all is marked, and the one that survey_catch_up is working on */
    uint64_t generation, target_generation;

    struct dsdn_hash_table seen; /* the head's spans */
    struct shared_span *shared; /* sorted at the end */
    size_t shared_cnt, shared_cap;
    uint64_t objects, object_bytes, versions, version_bytes, upload_entries;
};

static inline bool survey_is_day_old(const struct bucket_survey *v, uint64_t declared_ms)
{
    return declared_ms + UPKEEP_DAY_MS <= v->log.time_ms;
}

static inline bool survey_is_whole(const struct bucket_survey *v)
{
    return !v->scope.shallow && v->slices == 1;
}

/* The last piece of work may exceed the budget.  False: it is used up. */
static inline bool survey_spend(struct bucket_survey *v, uint64_t bytes, struct upkeep_report *report)
{
    bool allowed = !v->budget || *v->budget;
    if (v->budget) *v->budget -= bytes < *v->budget ? bytes : *v->budget;
    if (!allowed) report->deferred_bytes += bytes;
    return allowed;
}

/* ---- survey_stock.c ---- */

/* For arrays whose elements begin with an id. */
int upkeep_compare_ids(const void *left, const void *right);
uint64_t survey_entry_cnt(const struct bucket_run *runs, uint32_t cnt);
/* stock_begin reads the log, and stock_step the map. */
void stock_begin(struct bucket_survey *v);
int stock_step(struct bucket_survey *v, struct dsdn_error *error);
void stock_free(struct bucket_survey *v);
/* NULL: the log did not have it, or it is not in the scope. */
struct surveyed_pack *survey_pack(const struct bucket_survey *v, uint64_t id);
struct surveyed_volume *survey_volume(const struct bucket_survey *v, uint64_t id);

/* ---- survey.c ---- */

int survey_new(struct bucket *b, struct survey_scope scope, struct bucket_survey **survey, struct dsdn_error *error);
int survey_step(struct bucket_survey *v, struct dsdn_error *error);
/* survey_catch_up marks the commits since the survey began, and returns 0 at the current head.  EXISTS: the log was rolled back. */
int survey_catch_up(struct bucket_survey *v, struct dsdn_error *error);
/* survey_covers_settled: whether all is marked that would be needed if every unsettled commit were rolled back. */
int survey_covers_settled(struct bucket_survey *v, bool *covers, struct dsdn_error *error);
/* survey_mark_commit gives MARK_LATER to what a commit needs, or its newest run.  *work counts the entries of this step. */
int survey_mark_commit(struct bucket_survey *v, const uint8_t root[32], uint64_t generation, bool whole, size_t *work, struct dsdn_error *error);
/* A cursor over the newest run of a map.  NULL: no memory. */
struct run_cursor *survey_newest_places(struct bucket *b, const struct bucket_commit *commit);
struct shared_span *survey_shared(const struct bucket_survey *v, struct bucket_span span);
/* survey_mark_busy renews MARK_BUSY and MARK_HELD. */
void survey_mark_busy(struct bucket_survey *v);

/* ---- survey_unsettled.c and survey_strays.c ---- */

/* survey_spare_unsettled spares the doomed chunks that a rollback could bring back into use: all, if it cannot tell.  Without
 * `with_entries`, the survey covers the entries already. */
int survey_spare_unsettled(struct bucket_survey *v, bool with_entries, struct dsdn_error *error);
void survey_unsettled_free(struct unsettled *s);
int survey_find_strays(struct bucket_survey *v, struct dsdn_error *error);
void survey_strays_free(struct bucket_survey *v);

/* ---- merge_plan.c and merge_undo.c ---- */

/* A day's rent. */
double survey_rent(const struct bucket_survey *v, struct volume_code code, uint64_t size);
double survey_rent_in_volume(const struct bucket_survey *v, uint64_t bytes);
/* What nodes charge for sending so many bytes. */
double survey_read_price(const struct bucket_survey *v, uint64_t bytes);
/* Whether freeing the dead bytes of a chunk is worth downloading the others. */
bool survey_read_pays(const struct bucket_survey *v, uint64_t alive, uint64_t dead, uint64_t declared_ms);
/* merge_plan fills u->merge. */
int merge_plan(struct upkeep *u, struct dsdn_error *error);
/* It sets *moved if it has changed the map. */
int merge_undo_step(struct bucket_survey *v, bool *moved, struct dsdn_error *error);

/* ---- compact.c ---- */

struct compaction;
/* compaction_new chooses the packs.  The survey outlives it.  NULL: no memory. */
struct compaction *compaction_new(struct bucket_survey *v, enum upkeep_mode mode, struct upkeep_report *report);
void compaction_free(struct compaction *c);
/* compaction_step returns 0 once all its writes are in the spool. */
int compaction_step(struct compaction *c, struct dsdn_error *error);
/* INCOMPLETE, with their names: it has found objects that cannot be read. */
int compaction_damage(const struct compaction *c, struct dsdn_error *error);

/* ---- upkeep_delete.c, in the order of use ---- */

int deletion_choose(struct upkeep *u, struct dsdn_error *error);
int deletion_check(struct upkeep *u, struct dsdn_error *error);
/* It adds what has gone or stays to the report. */
bool deletion_is_done(struct upkeep *u);
/* deletion_unmap removes the packs of deleted volumes from the map. */
int deletion_unmap(struct upkeep *u, struct dsdn_error *error);
/* EXISTS: a deletion has been rolled back. */
int deletion_await_removal(struct upkeep *u, struct dsdn_error *error);
/* deletion_recount takes out of the report what a rollback has brought back. */
void deletion_recount(struct upkeep *u);

/* ---- upkeep.c ---- */

enum upkeep_phase {
    UPKEEP_EXPIRE,
    UPKEEP_DRAIN,
    UPKEEP_SURVEY,
    UPKEEP_SETTLE,
    UPKEEP_CHECK,
    UPKEEP_DELETE,
    UPKEEP_UNMAP,
    UPKEEP_JOIN,
    UPKEEP_REWRITE,
    UPKEEP_PUBLISH,
    UPKEEP_REMOVE,
    UPKEEP_DONE,
};

struct upkeep {
    struct bucket *bucket;
    enum upkeep_mode mode;
    enum upkeep_phase phase;
    bool rewritten;          /* a purge is in its second half */
    bool hurried;            /* it leaves out what would have to wait for settlement */
    bool covered;            /* see survey_covers_settled */
    bool has_doomed;         /* the survey has found packs to delete */
    bool has_dead;           /* not all of them are merely replaced */
    bool by_name;            /* a caller has asked for this bucket, so the round does all there is */
    bool compacted;          /* later passes only merge and delete */
    bool has_damage;         /* later passes only delete */
    bool moved_back;         /* see merge_undo.c */
    bool unpinned;           /* the pins that have ended are deleted ... */
    uint32_t unpinned_cnt;   /* ... and were so many */
    uint32_t pass;           /* each begins with a survey */
    uint64_t slices, slices_done;
    uint64_t budget;         /* bytes */
    uint64_t commit_cnt;     /* that its survey has read */
    uint64_t serial;         /* the transactions up to this one are waited for ... */
    struct pack_set spooled; /* ... and so are these packs */
    struct pack_set named;   /* by the commits that a purge drops */
    struct pack_set emptied; /* by a purge */
    struct pack_set purged_volumes;
    struct pack_set successors; /* volumes that replace doomed chunks */
    struct pack_set containers; /* that are empty, by their first packs ... */
    uint64_t containers_stamp;  /* ... in this state of the log */
    struct expiry *expiry;
    struct bucket_survey *survey;
    struct compaction *compaction;
    struct merge merge;
    struct checks checks;
    struct dsdn_error failure; /* that the round ends with, after it has done the rest */
    size_t next, next_volume;  /* nothing before these is still to be deleted */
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
