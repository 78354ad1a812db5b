/* private.h: the inside of a space.
 *
 *     space.c     opening, stepping, the list of buckets       head.c      follows a head, and finds what it has published
 *     write.c     adds transactions                            build.c     makes a commit from transactions
 *     read.c      looks up and lists                           publish.c   decides when, and submits packs and heads
 *     history.c   earlier commits and snapshots                owed.c      packs that the head is ahead of
 *     upkeep_private.h, versions_private.h and tails_private.h list the files of upkeep, of versions and of tails
 *
 * A transaction is unpublished, then published, and is freed once that is settled.  A rollback makes it unpublished again.  Which it is
 * follows from the head alone: each commit says how far it has the transactions of each origin.
 *
 * Commits and transactions of format 1 are only read.  A bucket is converted by its next commit, whatever that holds: the commit has format 2,
 * and names the same runs and packs.  One move of the head does it all, so a kill leaves either format, and after a rollback it is done again. */
#ifndef DSDN_STORAGE_BUCKETS_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_PRIVATE_H

#include "roles/protocol.h"
#include "products/storage/buckets/journal.h"
#include "products/storage/buckets/pending.h"
#include "products/storage/buckets/upkeep.h"
#include "products/storage/buckets/volume.h"

enum {
    SPACE_ORIGINS_MAX = BUCKET_PROGRESS_MAX,
    SPACE_LOST_MAX = 4096,          /* as many as requests can wait at once */
    SPACE_PENDING_MAX = 96 << 20,   /* bytes of memory for transactions */
};

/* A set of packs. */
struct pack_set {
    uint64_t *ids; /* ascending */
    size_t cnt, cap;
};
/* False: no memory. */
bool pack_set_add(struct pack_set *set, uint64_t id);
bool pack_set_has(const struct pack_set *set, uint64_t id);
int pack_set_add_value(struct pack_set *set, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error);

/* A commit on its way to the log.  It is abandoned when the head moves. */
struct attempt {
    struct bucket_commit commit;
    uint64_t serial; /* of its last transaction */
    uint64_t begun_ms;
    struct pack_set needs;
    struct pack_set index;   /* those of them that have its run or its record */
    struct pack_set volumes; /* that it needs, for packs that are not in `needs` */
    struct map_builder *map;
    struct builder *builder; /* NULL once the record is written */
    uint8_t root[32];
    uint64_t conflicts, dropped;
    uint64_t appended;   /* bytes */
    bool unreadable;     /* the builder could not read an older run, and can go on from there */
    uint64_t overdue_ms; /* when it stops waiting for the last copies; 0: not yet known */
};

struct owed_pack {
    uint64_t id;
    uint64_t serial;  /* transactions from this one on wait for it */
    uint64_t time_ms; /* since then */
};

/* The locks of a bucket (seal_private.h). */
struct sealing {
    struct sealer *sealer; /* NULL until it is needed */
    uint64_t accepted;     /* counts the writes that have a lock */
    uint64_t owed;         /* the price of the locks that no round has begun to seal */
    uint64_t due_ms;       /* when one begins; 0: none is waiting */
    struct bucket_cursor *search; /* of lock_check_unlocked */
    uint64_t search_stamp;
};

/* A recent result of bucket_locate. */
enum { BUCKET_LOCATED_MAX = 16 };
struct located {
    uint64_t pack, stamp;
    struct pack_place place;
};

/* The new volumes of a bucket (map_private.h). */
struct filling {
    struct volume_policy policy; /* for the following two settings, until policy_ms */
    struct volume_code code;
    uint64_t volume_size, policy_ms;
    uint64_t committed_bytes; /* packs_filling.filled_bytes when the last attempt began */
};

/* What merging remembers between rounds.  All of it only saves time or work. */
struct merging {
    struct gathering *gatherings;
    uint64_t serial;           /* of its last change of the map */
    uint64_t newest;           /* the volume that it wrote last */
    struct pack_set published; /* volumes that a map has named, so that no writer is about to */
    struct pack_set checked;   /* volumes that have passed since the last full round began */
    struct remote_head seen;   /* a head ... */
    uint64_t seen_in;          /* ... that is settled once this batch is */
    bool pending;              /* replaced chunks wait for that */
    uint64_t written, wanting; /* chunks: an estimate of those written until the last round, and how many more could fill a class */
    uint64_t rest_ms;          /* no round only merges before this time */
    uint64_t turn;             /* of the slices of a large bucket */
    bool behind;               /* the last round has used up its budget */
    bool full_failed;          /* a round that only merges does not clear that failure */
};

/* The tails of a bucket (tails_private.h). */
struct tailing {
    struct own_tail *tails[2]; /* of this run, older first; the second replaces the first */
    struct tail_recovery *recovery; /* of the tail of another run */
    struct bucket_tail seen;   /* that the head named at the last look */
    bool is_wanted;            /* somebody has asked for BUCKET_NODES */
    bool has_written;          /* this run has changed a key */
    bool has_read;             /* this run has read the tail of another */
    uint64_t retry_ms;         /* no tail is begun before then */
    uint64_t fenced;           /* no transaction up to this serial is confirmed */
    uint64_t adopted;          /* the serial of the last unpublished transaction from another run's tail, or 0 */
};

enum merge_slot { MERGE_UPKEEP, MERGE_GATHERING, MERGE_SLOTS };

struct bucket {
    struct space *space;
    struct bucket *next;
    struct bucket_id id;
    uint32_t users;
    bool ours;   /* it is in our space, and follows its head */
    bool pinned; /* it stays at `root` */
    bool own_map;        /* ... and ignores the head */
    struct bucket *head; /* of a pinned one without own_map, with a use: its map counts */

    bool known;     /* the following is so as of `stamp` */
    uint64_t stamp; /* of the log */
    uint8_t root[32];
    uint64_t moved_ms;
    struct bucket_commit commit; /* without a head: generation 0, and deleted */
    uint64_t view;               /* rises when other runs become visible */
    struct lifecycle_cache *lifecycle;
    uint64_t configured;         /* see configuration.h */
    uint64_t unread_pack;        /* of the last block of its index that no node delivered */
    uint64_t unread_map_pack;    /* likewise of its map */
    bool map_failed;             /* the last commit that had to change the map could not */

    struct transaction *first, *last;
    struct transaction *unpublished; /* the first, or NULL */
    struct pending pending;
    uint64_t published;              /* the serial up to which the head has our transactions */
    struct bucket_progress noted;    /* the same, as the journal has it */
    uint64_t cleared;                /* the serial of the last unpublished deletion of the bucket, or 0 */
    struct bucket_settings settings; /* with the unpublished transactions */
    uint64_t unpublished_cnt;
    struct pack_set leftovers; /* were in the spool at the start */
    bool settlement_checked;
    struct owed_pack *owed;    /* oldest first */
    size_t owed_cnt, owed_cap;

    struct sealing sealing;
    struct tailing tailing;
    const uint8_t *const *own_blocks; /* of a recovered state: a span of its runs or its map names one by `pack` */

    LIST_HEAD(, transaction) moves; /* its transactions that change the map, newest first */
    struct located located[BUCKET_LOCATED_MAX];
    struct filling filling;

    struct attempt *attempt;
    uint64_t wanted; /* somebody waits for this serial to be published */
    uint64_t oldest_ms, written_ms; /* when the first and the last unpublished transaction came */
    uint64_t credit_ms;             /* see is_due */
    uint64_t retry_ms;
    uint64_t paused_ms; /* no commit begins before then */
    uint32_t wasted; /* attempts in a row that failed after they had written much */
    struct dsdn_error waits; /* why it is not published yet: AGAIN, or a failure */

    uint64_t upkeep_ms;      /* when its last round ended; 0: it has had none */
    uint64_t upkeep_request; /* rounds.request at that time */
    uint64_t upkeep_idle_at; /* the generation at which that round left nothing to do, or 0 */
    struct dsdn_error upkeep_failure;
    struct merging merging;
};

struct rounds {
    struct upkeep *current;
    struct dsdn_error waits;
    bool started;
    uint64_t look_ms, merge_look_ms, progress_ms;
    struct merge_output *outputs[MERGE_SLOTS]; /* the volumes that merges are writing */

    bool asked; /* a caller waits for the following */
    uint64_t request, asked_ms;
    char name[BUCKET_NAME_MAX + 1]; /* "": all */
    enum upkeep_mode mode;
    struct upkeep_report report;
    struct dsdn_error failure;
};

struct space {
    struct space_options options;
    struct packs *packs;
    struct run_cache *blocks, *map_blocks;
    uint64_t index_bytes;
    uint32_t long_downloads;
    uint64_t configured; /* the highest among its buckets */
    struct journal journal;
    struct mirror *mirror;  /* NULL: there is none */
    uint32_t tail_readers;  /* that are open */
    uint64_t recovered;     /* transactions that this run has taken from the tails of others */
    struct bucket *buckets; /* the most recently used first */
    bool listed;            /* every head of ours is among them, as of `listed_stamp` */
    uint64_t listed_stamp;

    uint64_t now_ms, time_ms;
    uint64_t stamp; /* of the log at the last step */
    bool changed;   /* what space_step returns */

    uint64_t origins[SPACE_ORIGINS_MAX]; /* of this run and of earlier ones in this directory, newest first */
    uint32_t origin_cnt;
    uint64_t serial;
    uint64_t volume_serials; /* the latest serials that only record new volumes */
    bool expects_lock;       /* see space_expect_lock */
    bool sizes_spool;        /* options.spool_max follows the free space */
    uint64_t size_spool_ms, starved_ms;
    size_t pending_memory;
    bool starved; /* a writer has found the spool full */
    uint64_t lost[SPACE_LOST_MAX], lost_cnt; /* a ring of serials */
    uint64_t lost_forgotten;                 /* the highest that has left it */
    uint64_t commits, conflicts, dropped;

    bool submitting;
    uint64_t submit_ms, backoff_ms; /* when to look for something to submit; after a failure */
    struct dsdn_error trouble;      /* of the last submission: AGAIN while it is under way */

    uint64_t seal_list_ms; /* when it lists its buckets, to finish their seals */

    struct rounds rounds;
    uint64_t upkeep_work;
};

static inline struct remote_log space_log(const struct space *s)
{
    struct remote_log log;
    s->options.remote->log(s->options.remote->self, &log);
    return log;
}

static inline bool space_writes(const struct space *s)
{
    return s->journal.file != NULL;
}

/* For work that has used up its share of a step. */
static inline int space_yield(struct space *s, const char *doing, struct dsdn_error *error)
{
    s->changed = true;
    s->upkeep_work++;
    dsdn_fail(error, DSDN_E_AGAIN, "%s", doing);
    return DSDN_E_AGAIN;
}

/* ---- space.c ---- */

/* space_bucket finds or adds a bucket, without a use.  NULL: no memory. */
struct bucket *space_bucket(struct space *s, const struct bucket_id *id, const uint8_t *root);
struct bucket *space_own_bucket(struct space *s, const uint8_t head[32]);
bool space_has_origin(const struct space *s, uint64_t origin);

/* ---- head.c ---- */

/* bucket_follow brings the bucket up to the state of the log. */
int bucket_follow(struct bucket *b, struct dsdn_error *error);
/* bucket_assume_empty takes a head that cannot be read for that of an empty bucket.  False: there is no such head. */
bool bucket_assume_empty(struct bucket *b, const char *name);
/* bucket_add takes a transaction.  False: no memory, and the caller keeps it. */
bool bucket_add(struct bucket *b, struct transaction *t);
/* bucket_count_in makes an unpublished transaction visible. */
void bucket_count_in(struct bucket *b, struct transaction *t);
/* bucket_forget frees the transactions that were published by this batch; with UINT64_MAX, all. */
void bucket_forget(struct bucket *b, uint64_t settled);
struct run_source bucket_source(struct bucket *b);
int bucket_load_commit(struct bucket *b, const uint8_t root[32], struct bucket_commit *commit, struct dsdn_error *error);

/* ---- write.c ---- */

/* USAGE: the network is outdated, and takes no writes.  AGAIN: that is so in a state which is not the newest. */
int space_check_protocol(const struct space *s, struct dsdn_error *error);
/* The two halves of a write: its checks, after which the next serial is its own, and its transaction.  roles may be NULL. */
int write_begin(struct bucket *b, bool adds, unsigned flags, struct dsdn_error *error);
int write_changes(struct bucket *b, const struct bucket_change *changes, const uint8_t *roles, uint32_t cnt, unsigned flags, uint64_t *serial,
                  struct dsdn_error *error);
/* Likewise for a change of the map. */
int write_begin_moves(struct bucket *b, struct dsdn_error *error);
int write_moves(struct bucket *b, struct dsdn_view moves, uint64_t *serial, struct dsdn_error *error);
/* Lifecycle rules count by the log's time, so a slow clock does not make an entry older. */
uint64_t write_time(const struct bucket *b);
/* write_tail replaces the bucket's tail with one at that place, or with NULL with none. */
int write_tail(struct bucket *b, const struct tail_place *place, uint64_t *serial, struct dsdn_error *error);
/* write_adopted repeats a transaction from the tail of another run, whoever the writer is and however full the spool. */
int write_adopted(struct bucket *b, const struct transaction *source, struct dsdn_error *error);
bool space_names_other_writer(const struct space *s, const struct bucket_settings *settings);
/* LOCKED: the bucket names another writer, or one has fenced our tail. */
int bucket_check_writer(const struct bucket *b, struct dsdn_error *error);
/* bucket_convert sees to it that a commit follows, for a bucket of format 1 that nobody writes to. */
int bucket_convert(struct bucket *b, struct dsdn_error *error);
/* bucket_drop_history deletes a deleted bucket again, without its history. */
int bucket_drop_history(struct bucket *b, struct dsdn_error *error);

/* ---- features_change.c ---- */

/* Both check `given` and put it into `settings`: of a new bucket, or of one that exists. */
int features_start(const struct space *s, const struct bucket_features *given, struct bucket_settings *settings, struct dsdn_error *error);
int features_change(const struct space *s, unsigned which, const struct bucket_features *given, struct bucket_settings *settings,
                    struct dsdn_error *error);

/* ---- history.c ---- */

enum { HISTORY_KEY_LEN = 18 };

static inline bool history_is_key(struct dsdn_view key)
{
    return key.len == HISTORY_KEY_LEN && key.bytes[0] == BUCKET_INTERNAL && key.bytes[1] == BUCKET_HISTORY;
}

/* history_remains: a commit is kept in which the bucket exists. */
bool history_remains(const struct bucket *b);
/* history_initial_keep is the retention of a bucket that is created in place of one with deleted_keep_ms. */
uint64_t history_initial_keep(const struct bucket *b, uint64_t wanted_ms, uint64_t deleted_keep_ms);

struct bucket_history;
/* history_begin fixes the head that bucket_history_read will read. */
int history_begin(struct bucket *b, struct bucket_history *h, struct dsdn_error *error);
/* history_begin_at does so for an earlier commit. */
int history_begin_at(struct bucket *b, const struct bucket_commit *commit, struct bucket_history *h, struct dsdn_error *error);
struct bucket_snapshot;
int history_read_snapshot(struct dsdn_view key, struct dsdn_view value, struct bucket_snapshot *snapshot, struct dsdn_error *error);
/* history_describe_head completes an entry that has key, version and time.  *memory, for free(), holds the key and *len bytes of value. */
int history_describe_head(const struct bucket *b, struct bucket_entry entry, uint8_t **memory, size_t *len, struct dsdn_error *error);

/* ---- upkeep.c and rounds.c; `u` may be NULL ---- */

void rounds_step(struct space *s);
void upkeep_note_write(struct upkeep *u, const struct bucket *b, const struct transaction *t);
/* upkeep_propose lists the deletions that are safe in the current state of the log, and returns how many. */
uint32_t upkeep_propose(struct upkeep *u, struct remote_change *changes, uint32_t cap);

/* ---- seal.c and lock.c ---- */

void seal_step(struct space *s);
/* seal_propose lists the declarations and locks that are due, and returns how many. */
uint32_t seal_propose(struct space *s, struct remote_change *changes, uint32_t cap);
/* What BUCKET_SEALED adds to BUCKET_LOG. */
int seal_reached(struct space *s, struct bucket *bucket, uint64_t serial, struct dsdn_error *error);
void seal_free(struct bucket *b);
/* TOO_LARGE: this writer would refuse every version with that default. */
int lock_check_rule(const struct space *s, const struct bucket_lock_rule *rule, struct dsdn_error *error);

/* ---- settled.c ---- */

/* The commit is the head or comes before it, and became the head at moved_ms. */
void bucket_note_settled(struct bucket *b, const struct bucket_commit *commit, uint64_t moved_ms);
/* bucket_check_settled does so once, if the head is settled. */
void bucket_check_settled(struct bucket *b);

/* ---- merge.c ---- */

/* merge_propose lists the declarations that merged volumes lack. */
uint32_t merge_propose(struct space *s, struct remote_change *changes, uint32_t cap);
/* merge_clean removes the files that a crash has left. */
void merge_clean(struct space *s);

/* ---- build.c and build_judge.c ---- */

/* Whether another writer may have committed since the head that the transaction saw. */
bool attempt_is_contested(const struct bucket *b, const struct transaction *t);
void attempt_note_progress(struct bucket_commit *c, const struct transaction_header *h);
/* `limit` is the serial of the last transaction that it may include, or UINT64_MAX. */
int attempt_begin(struct bucket *b, uint64_t limit, struct dsdn_error *error);
/* attempt_build does a bounded amount of work.  It is done when b->attempt->builder is NULL. */
int attempt_build(struct bucket *b, struct dsdn_error *error);
void attempt_end(struct bucket *b);

/* ---- owed.c ---- */

int owed_add(struct bucket *b, uint64_t pack, uint64_t serial, struct dsdn_error *error);
/* AGAIN: a pack that this transaction waits for is not stored. */
int owed_check(struct bucket *b, uint64_t serial, struct dsdn_error *error);
/* bucket_unpublished_packs adds those that the unpublished transactions name. */
int bucket_unpublished_packs(const struct bucket *b, struct pack_set *packs, struct dsdn_error *error);
/* owed_sort_leftovers discards the leftovers that the log lacks and nothing needs, and notes those that are owed. */
int owed_sort_leftovers(struct bucket *b, struct dsdn_error *error);

/* ---- publish.c ---- */

void space_publish(struct space *s, const struct remote_log *log);

#endif
