/* follow_internal.h: the inside of a follower, shared by its files only: opening and what is durable
 * (follow_open.c, follow_begin.c), what the sequencer asks of the state (follow_view.c), what it asks to be
 * done (follow_act.c), and what comes in and goes out (follow.c). */
#ifndef DSDN_STATEMACHINE_FOLLOW_INTERNAL_H
#define DSDN_STATEMACHINE_FOLLOW_INTERNAL_H

#include "log/genesis.h"
#include "statemachine/engine.h"
#include "statemachine/follow/second_copy.h"
#include "statemachine/follow_guided.h"
#include "statemachine/follow_owner.h"
#include "statemachine/replay.h"
#include "statemachine/retention.h"
#include "statemachine/workers.h"

enum {
    FOLLOW_REFUSALS = 32,      /* reasons kept until the evidence comes: the sequencer's ring of evidence */
    FOLLOW_SEEN_MAX = 1 << 16, /* places of unsettled batches that are noted for the index */
    FOLLOW_SYNC_BATCHES = 256,
    FOLLOW_SYNC_BYTES = 16 << 20,
    FOLLOW_CHECKPOINTS = 2, /* settled ones that are kept */
    FOLLOW_CHECKPOINT_SMALL = 64 << 20,
    FOLLOW_PATH = 4096
};

struct follow_header {
    uint64_t time_ms;
    uint8_t hash[32];
};

/* One applied batch since the settled one. */
struct follow_applied {
    uint8_t hash[32];
    struct dsdn_cursor cursor;
};

/* Who may publish and certify, in the states with `next` and more batches. */
struct follow_era {
    uint64_t next;
    uint8_t authority[32], next_authority[32];
    uint64_t epoch, next_epoch;
    uint32_t quorum_set;
    uint8_t quorum_pct;
    uint8_t *members; /* of the quorum set, owned */
    uint32_t member_cnt;
};

struct follow_checkpoint {
    uint64_t next; /* batches applied */
    uint8_t hash[32];
    uint8_t root[32]; /* zero: not known */
    /* For retention.c.  The first two are 0 if they are not known. */
    uint64_t time_ms;
    uint64_t needed_from; /* events below this ordinal are not needed in this state or a later one */
    bool cut_point;       /* a segment starts here, and the file is kept until the log starts later */
};

/* A declared root whose checkpoint was skipped. */
struct follow_root {
    uint64_t next; /* batches applied */
    uint8_t root[32];
};

/* statemachine/behind.h */
struct follow_behind {
    uint64_t head; /* of the primary; 0: the follower is not far behind */
    void (*on_replay)(void);
    uint64_t measured_next, measured_height; /* where the measurement of interval_heights began */
    uint64_t interval_heights;
    bool has_rolled_back; /* since the last checkpoint; another rollback is likely, and must not replay as much */
    struct follow_root *skipped; /* ascending by next, and none above the applied state */
    size_t skipped_cnt, skipped_cap;
};

/* The batch for which the direct bundles of some heights are read again (follow_queue.c). */
struct follow_wait {
    bool on;          /* reading; after that `sifted` still says what the queue is good for */
    bool due;         /* read, and not judged yet */
    bool sifted;      /* what it passes over is gone from the queue: up to queue_from that serves it alone */
    bool decided;     /* what the queue holds decides its selection; nothing more is needed */
    uint8_t prev[32]; /* the state it follows, which has `next` batches ... */
    uint64_t next;
    struct dsdn_origin origin; /* ... and what its header says */
    uint64_t time_ms;
    size_t left; /* bytes in the queue when it was sifted last */
};

/* A place on the primary of a batch that is not settled. */
struct follow_seen {
    uint64_t sequence;
    uint8_t hash[32];
    struct dsdn_da_reference place;
};

struct dsdn_follow {
    struct dsdn_follow_options options;
    struct dsdn_follow_guide guide;
    bool guided;
    const struct dsdn_follow_owner *owner; /* may be NULL */
    void *owner_self;
    char dir[FOLLOW_PATH];
    const struct dsdn_io *io;
    struct dsdn_genesis genesis;
    struct dsdn_store *store;
    const struct dsdn_second_copy *copy;  /* has the bodies that the store lacks; may be NULL */
    struct dsdn_engine *engine, *scratch; /* scratch: a state of the past, to confirm provisional batches */
    struct dsdn_sequencer *s;
    struct dsdn_state_view view;
    struct dsdn_workers *workers;
    struct dsdn_key_cache *keys; /* the workers' for this thread */
    struct follow_ahead *ahead;  /* NULL until a height is read ahead */
    struct dsdn_prepared *ready; /* while a blob is fed: its batch, if the workers found all of it good */
    struct dsdn_prepared prepared;
    bool verified; /* `prepared` is a batch that the sequencer gave to be judged, and its bundles' signatures are good */
    struct dsdn_buffer buffer;
    bool primary;
    uint64_t first; /* batch that the log begins with */
    struct dsdn_retention retention;
    bool outdated;  /* while opening: the log ends before the trusted state */

    /* What is known of the primary.  headers[i] is of height headers_from + i; everything above read_to is
     * not read yet. */
    uint64_t start, want, read_to;
    uint64_t fetch; /* height whose bundles are wanted again; DSDN_HEIGHT_NONE: none */
    uint64_t again; /* lowest height that a rescan named while one was fed */
    struct follow_header *headers;
    uint64_t headers_from;
    size_t header_cnt, header_cap;
    struct dsdn_direct_queue queue; /* all that is behind queue_from in heights below queue_next */
    struct dsdn_cursor queue_from;
    uint64_t queue_next;
    bool fetching; /* heights from queue_next on are wanted again */
    bool shut;     /* the rest of the height that is being fed does not go into the queue */
    struct follow_wait wait;
    bool put_off; /* some batch could not be judged for want of direct bundles */
    struct dsdn_direct_selection selection;

    /* What is known of the batches since the settled one. */
    struct dsdn_fork_root root;        /* the settled point that the fields below begin at */
    struct dsdn_fork_root recorded;    /* the one in DIR/follow */
    struct dsdn_cursor settled_cursor; /* da_cursor of the settled batch */
    struct follow_applied *applied;    /* applied[applied_first + i] is batch root.next + i */
    size_t applied_first, applied_end, applied_cap;
    struct follow_era *eras; /* ascending by next; the first one holds at root.next */
    size_t era_cnt, era_cap;
    uint64_t rights;                       /* rises whenever an era begins or is undone */
    struct follow_checkpoint *checkpoints; /* ascending by next */
    size_t checkpoint_cnt, checkpoint_cap;
    uint64_t checkpoint_bytes, grown_bytes; /* size of the newest one; of the batches applied since */
    struct follow_behind behind;
    struct follow_seen *seen; /* [seen_first, seen_end), ascending by sequence */
    size_t seen_first, seen_end, seen_cap;
    uint32_t unsynced_batches;
    uint64_t unsynced_bytes;

    struct dsdn_follow_event *events; /* [event_first, event_end) are waiting */
    size_t event_first, event_end, event_cap;
    uint8_t *lent[2]; /* bytes of the event handed out last */
    struct {
        uint8_t hash[32];
        struct dsdn_error error;
    } refusals[FOLLOW_REFUSALS];
    uint32_t refusal;
    struct dsdn_error fatal; /* code 0: none */
    struct dsdn_error halt;  /* why a batch could not be judged */
    struct dsdn_error no_space; /* why a confirmation was put off; the end of dsdn_follow_act reports it */
    bool halted;
    bool looked_back; /* a state of the past was needed since opening */
    bool full,
        told_full; /* there is no room for the direct bundles from queue_next on; the alarm was given */
    uint64_t rollbacks, refused;

    uint64_t final;         /* statemachine/final.h; it may lag behind root.next */
    uint64_t restart_point; /* the one in DIR/final; 0: none */
    struct dsdn_error point_damage; /* why that file could not be read */
    uint64_t restart_bytes; /* of dsdn_follow_checkpoint_for_restarts */
};

/* ---- follow_final.c ---- */

struct saved_point;

/* Call it when the sequencer has nothing more to do. */
void dsdn_follow_note_final(struct dsdn_follow *f);
/* Is a checkpoint of the state with `next` batches due for the sake of restarts? */
bool dsdn_follow_restart_due(struct dsdn_follow *f, uint64_t next);
/* The three steps of a restart.  _read_point sets f->restart_point, and the caller frees the result; NULL: there is none.
 * _restore_point needs the list of checkpoints, and sets f->engine; false: start at the settled point instead. */
struct saved_point *dsdn_follow_read_point(struct dsdn_follow *f);
bool dsdn_follow_restore_point(struct dsdn_follow *f, struct saved_point *p);
int dsdn_follow_resume_at(struct dsdn_follow *f, struct saved_point *p, struct dsdn_error *error);

/* follow_reopen.c: writes a checkpoint of the settled state, if it spares the next opening enough bytes of batches. */
void dsdn_follow_save_settled(struct dsdn_follow *f, uint64_t spared);

/* ---- follow_behind.c ---- */

/* A checkpoint of the applied state is due.  May it be skipped?  If so, _skip is called in place of writing it. */
bool dsdn_follow_may_skip(struct dsdn_follow *f);
int dsdn_follow_skip(struct dsdn_follow *f, struct dsdn_error *error);
/* The newest skipped root that is settled, or NULL. */
const struct follow_root *dsdn_follow_settled_skipped(const struct dsdn_follow *f);
/* Would a checkpoint that was skipped lately be rebuilt from this one? */
bool dsdn_follow_precedes_skipped(const struct dsdn_follow *f, size_t at);

/* ---- follow_open.c ---- */

/* Make an engine that stands behind `next` batches of the log, from the newest checkpoint that fits. */
int dsdn_follow_state_at(struct dsdn_follow *f, uint64_t next, struct dsdn_engine **engine,
                         struct dsdn_follow_report *report, struct dsdn_error *error);
/* Write a checkpoint of the applied state, or of an earlier one.  Forget, file and all, those above `next`, or all settled ones but
 * the newest. */
int dsdn_follow_checkpoint(struct dsdn_follow *f, struct dsdn_error *error);
int dsdn_follow_checkpoint_of(struct dsdn_follow *f, struct dsdn_engine *engine, struct dsdn_error *error);
void dsdn_follow_checkpoints_cut(struct dsdn_follow *f, uint64_t next);
void dsdn_follow_checkpoints_prune(struct dsdn_follow *f);
void dsdn_follow_checkpoint_forget(struct dsdn_follow *f, size_t at);
bool dsdn_follow_has_checkpoint(const struct dsdn_follow *f, uint64_t next);
/* Only the file and its row in the index, if they exist. */
void dsdn_follow_checkpoint_delete(struct dsdn_follow *f, uint64_t next);
void dsdn_follow_checkpoint_path(const struct dsdn_follow *f, char out[FOLLOW_PATH + 64], uint64_t next);
/* Record in the index that the checkpoint which the log starts from is verified. */
void dsdn_follow_vouch_first(struct dsdn_follow *f);
/* Make an engine from one checkpoint. */
int dsdn_follow_restore(struct dsdn_follow *f, const struct follow_checkpoint *c, struct dsdn_engine **engine,
                        struct dsdn_error *error);
/* The first height that can matter after a state with `next` batches and this cursor. */
uint64_t dsdn_follow_height_after(const struct dsdn_follow *f, uint64_t next, const struct dsdn_cursor *cursor);
/* The last steps of opening, with f->engine: read after its state, or from `earlier` if that is lower; make the sequencer. */
void dsdn_follow_begin_reading(struct dsdn_follow *f, uint64_t earlier);
int dsdn_follow_begin_choosing(struct dsdn_follow *f, struct dsdn_error *error);
/* Write DIR/follow if the settled point moved. */
int dsdn_follow_record(struct dsdn_follow *f, struct dsdn_error *error);

/* dsdn_follow_open; the guide may be NULL, and its module is not looked at. */
int dsdn_follow_new(const struct dsdn_follow_options *options, const struct dsdn_follow_guide *guide,
                    struct dsdn_follow **out, struct dsdn_follow_report *report, struct dsdn_error *error);
/* Open in zeroed memory; release everything but that memory. */
int dsdn_follow_init(struct dsdn_follow *f, const struct dsdn_follow_options *options,
                     struct dsdn_follow_report *report, struct dsdn_error *error);
void dsdn_follow_release(struct dsdn_follow *f);

/* ---- follow_switch.c ---- */

/* Complete a switch that a crash interrupted between its two renames. */
int dsdn_follow_switch_finish(const struct dsdn_follow *f, struct dsdn_error *error);

/* ---- retention.c ---- */

/* A checkpoint of the applied state has just been written: make it a cut point if one is due. */
int dsdn_follow_retention_note(struct dsdn_follow *f, struct dsdn_error *error);

/* ---- follow_scratch.c ---- */

/* The operating system without fsync. */
const struct dsdn_io *dsdn_follow_scratch_io(void);
/* Is a checkpoint of the applied state worth its time in a scratch directory whose past was never needed? */
bool dsdn_follow_scratch_due(struct dsdn_follow *f);
/* A checkpoint has just been written: delete the batches below the newest settled one, if only the state is wanted. */
int dsdn_follow_scratch_trim(struct dsdn_follow *f, struct dsdn_error *error);

/* ---- second_copy.c ---- */

/* How many bytes the log needs of the batch that is about to be applied. */
size_t dsdn_follow_stored_len(struct dsdn_follow *f, const struct dsdn_batch *batch, bool certified);
/* Read a whole batch of the log into f->buffer; replay the log from where `e` stands. */
int dsdn_follow_read(struct dsdn_follow *f, uint64_t sequence, struct dsdn_record *record, struct dsdn_error *error);
int dsdn_follow_replay(struct dsdn_follow *f, struct dsdn_engine *e, struct dsdn_replay_options options, struct dsdn_replay_result *result,
                       struct dsdn_error *error);

/* ---- follow_begin.c ---- */

/* Make and open a log that begins behind the trusted state.  f->engine is NULL, or that state. */
int dsdn_follow_begin(struct dsdn_follow *f, const struct dsdn_store_options *options,
                      struct dsdn_store_report *report, struct dsdn_error *error);
/* There is a log, and a trusted state is named: does the one go with the other?  *anew: there was no batch in
 * it, it is gone, and _begin follows.  Gives a lost index the word back that the first checkpoint is good. */
int dsdn_follow_begun(struct dsdn_follow *f, bool *anew, struct dsdn_error *error);

/* ---- follow_view.c ---- */

void dsdn_follow_view(struct dsdn_follow *f);
/* Does an era end with the applied state?  Notes the new one; room was made by _era_room. */
int dsdn_follow_era_room(struct dsdn_follow *f, struct dsdn_error *error);
int dsdn_follow_era(struct dsdn_follow *f, struct dsdn_error *error);
void dsdn_follow_eras_cut(struct dsdn_follow *f, uint64_t next);  /* states above next are undone */
void dsdn_follow_eras_drop(struct dsdn_follow *f, uint64_t next); /* states below next are settled */

/* A batch that the sequencer holds, if it is prepared already and its bundles' signatures are good; else NULL. */
struct dsdn_prepared *dsdn_follow_verified(struct dsdn_follow *f, const uint8_t *bytes, const uint8_t hash[32]);
/* Prepare any other in f->prepared. */
int dsdn_follow_prepare(struct dsdn_follow *f, const uint8_t *bytes, size_t len, struct dsdn_error *error);

/* Make f->scratch the state of the past with `next` batches. */
int dsdn_follow_past(struct dsdn_follow *f, uint64_t next, struct dsdn_error *error);

/* ---- follow_ahead.c ---- */

/* Called for each blob of a height in order.  Gives its batch if signatures and hashes were found good; it lives until the next call. */
struct dsdn_prepared *dsdn_follow_ahead_take(struct dsdn_follow *f, const struct dsdn_da_blob *blob);
void dsdn_follow_ahead_free(struct dsdn_follow *f);

/* ---- follow_queue.c ---- */

/* Direct bundles that the head has not taken are not all in the queue: there was no room. */
bool dsdn_follow_full(const struct dsdn_follow *f);
/* A height is fed: _begin, _add for each direct blob, _end. */
void dsdn_follow_queue_begin(struct dsdn_follow *f, uint64_t height);
int dsdn_follow_queue_add(struct dsdn_follow *f, const struct dsdn_da_height *h,
                          const struct dsdn_da_blob *blob, struct dsdn_error *error);
int dsdn_follow_queue_end(struct dsdn_follow *f, uint64_t height, struct dsdn_error *error);
/* The head is another one: what it left out for want of room may fit now. */
void dsdn_follow_queue_moved(struct dsdn_follow *f);
/* Can the direct bundles of a batch with this origin and time behind the state of e be selected now?  False:
 * not before origin is read, or they are being read again. */
bool dsdn_follow_queue_ready(struct dsdn_follow *f, const struct dsdn_engine *e,
                             const struct dsdn_origin *origin, uint64_t time_ms);

/* ---- follow_act.c ---- */

/* Carry out all that the sequencer asks for. */
int dsdn_follow_act(struct dsdn_follow *f, struct dsdn_error *error);
/* Is a checkpoint of this state worth its time, where one has its turn? */
bool dsdn_follow_affords_checkpoint(struct dsdn_follow *f, const struct dsdn_engine *e, bool declared);
/* Add an ALARM event, outside dsdn_follow_act. */
int dsdn_follow_alarm(struct dsdn_follow *f, const struct dsdn_error *what, struct dsdn_error *error);
/* The header that was read at a height, or NULL. */
const struct follow_header *dsdn_follow_header(const struct dsdn_follow *f, uint64_t height);

/* Room in an array of `size`d items for one more. */
int dsdn_follow_room(void *array, size_t *cap, size_t cnt, size_t size, struct dsdn_error *error);

static inline struct dsdn_cursor follow_cursor(const struct dsdn_engine *e)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(e));
    return (struct dsdn_cursor){head->cursor_height, head->cursor_index};
}

static inline bool follow_before(const struct dsdn_cursor *a, const struct dsdn_cursor *b)
{
    return a->height < b->height || (a->height == b->height && a->blob_index < b->blob_index);
}

#endif
