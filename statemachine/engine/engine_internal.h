/* engine_internal.h: what the parts of the engine share; no one else includes it. */
#ifndef DSDN_STATEMACHINE_ENGINE_INTERNAL_H
#define DSDN_STATEMACHINE_ENGINE_INTERNAL_H

#include "statemachine/engine.h"
#include "statemachine/engine/changed_rows.h"
#include "statemachine/engine/excerpt.h"
#include "statemachine/engine/pause.h"
#include "statemachine/engine/print.h"
#include "statemachine/movements.h"
#include "statemachine/nonces.h"
#include "statemachine/partial.h"

/* The most rows that one deadline can add to a table. */
struct dsdn_deadline_insert {
    uint16_t table, rows;
};

struct dsdn_engine {
    /* Whose code runs, whose tables the state has, and what the engine was made with.  They differ only for a ledger. */
    const struct dsdn_catalogue *catalogue, *schema, *given;
    bool is_ledger;
    struct dsdn_engine_options options;
    union {
        struct dsdn_state state;
        struct dsdn_partial partial; /* after dsdn_engine_on_miss */
    };
    const struct dsdn_table_desc *descs[DSDN_STATE_TABLES_MAX];
    uint32_t table_cnt;
    uint8_t form_1[DSDN_STATE_TABLES_MAX]; /* numbers of the tables that form 1 has, in the order of checkpoints */
    uint32_t form_1_cnt;
    /* What becomes of each event, before its reducer is asked, in bundles of the authority and of others: OK
     * goes on. True at the feature level gate_level. */
    uint8_t gate[2][DSDN_EVENTS_MAX];
    int gate_level;      /* -1: not made yet */
    struct dsdn_deadline_insert deadline_inserts[DSDN_STATE_TABLES_MAX];
    uint32_t deadline_insert_cnt;
    bool deadlines_chain; /* a deadline can set another */
    uint8_t *transcript; /* non-OK outcomes of the batch being applied, encoded; grown before applying */
    size_t transcript_cap;
    struct dsdn_key_cache *keys; /* of signatures that reducers check: the same members sign again and again */
    struct dsdn_good_signatures good;
    uint64_t applied;
    uint64_t blocks_read; /* dsdn_pages_blocks_read before the last batch */
    uint8_t fingerprint[32]; /* of the newest batch */
    bool fingerprint_known;
    dsdn_observer *observer; /* NULL: nobody watches */
    void *observer_self;
    dsdn_printer *print; /* NULL: nobody listens */
    void *print_self;
    const struct dsdn_chooser *chooser; /* choose.h; NULL: all bundles run */
    struct run *paused;                 /* pause.h; NULL: no batch is open */
    struct dsdn_batch_load load;        /* of that batch */
    dsdn_miss_observer *missed;
    void *missed_self;
    const struct dsdn_bundle_place *places; /* NULL unless the batch is abridged */
    struct dsdn_movements movements;        /* empty unless the state points here */
    struct dsdn_buffer nonce_uses;          /* of struct dsdn_nonce_use; kept with options.changes */
    struct dsdn_changed_rows changed_rows;  /* likewise */
};

void dsdn_movements_attribute(struct dsdn_movements *m, enum dsdn_cause cause, uint32_t number);

/* Names the cause of the movements since the last call. */
static inline void dsdn_moved_by(const struct dsdn_state *s, enum dsdn_cause cause, uint32_t number)
{
    if (s->movements) dsdn_movements_attribute(s->movements, cause, number);
}

/* dsdn_engine_tell tells the observer, if there is one. */
static inline void dsdn_engine_tell(const struct dsdn_engine *e, enum dsdn_step_kind kind, uint32_t number,
                                    const uint8_t *key)
{
    if (e->observer) e->observer(e->observer_self, &e->state, &(struct dsdn_step){kind, number, key, 0});
}

/* The form of the present state; 1 before there is a genesis. */
static inline unsigned dsdn_engine_form(const struct dsdn_engine *e)
{
    return e->state.tables[dsdn_sys_TABLE_head].live_cnt ? dsdn_form(dsdn_head(&e->state)->version) : 1;
}

/* dsdn_engine_committed lists the tables that the present state commits to, in its form: their numbers in the order of
 * checkpoints.  Returns how many. */
uint32_t dsdn_engine_committed(const struct dsdn_engine *e, uint8_t numbers[DSDN_STATE_TABLES_MAX]);

/* ---- change_rules.c, for ledgers.  `records` is the engine's state, or a part of the one that it will get. ---- */

/* Finds the code for the batches of a version. */
int dsdn_rules_choose(const struct dsdn_engine *e, const struct dsdn_state *records, uint64_t version, const struct dsdn_catalogue **c,
                      struct dsdn_error *error);
/* Makes it the engine's, and widens the tables for it. */
int dsdn_rules_adopt(struct dsdn_engine *e, const struct dsdn_state *records, uint64_t version, struct dsdn_error *error);
/* Moves the record of a genesis into the state, and adopts its rules.  `profile` then holds the rest of its profile.
 * It also takes the mark of references out of the version, and sets *remembers if there was one. */
int dsdn_rules_begin(struct dsdn_engine *e, struct dsdn_ev_genesis_declared *genesis, struct dsdn_buffer *profile, bool *remembers,
                     struct dsdn_error *error);
/* Chooses the code, and prepares the batch for it.  UPGRADE_REQUIRED: this reader lacks it. */
int dsdn_rules_bind(const struct dsdn_engine *e, struct dsdn_prepared *p, uint64_t version, const struct dsdn_catalogue **c,
                    struct dsdn_error *error);
/* TYPE_DISABLED: the batch publishes rules that cannot follow those of its version. */
int dsdn_rules_judge(const struct dsdn_engine *e, const struct dsdn_prepared *p, uint64_t version, struct dsdn_error *error);

/* The clock a batch gives to deadlines and schedules. */
struct dsdn_tick {
    uint64_t time_ms;
    uint64_t height;      /* origin height; 0 without a primary */
    uint64_t origin_time; /* batch time without a primary */
    uint64_t outage_ms;   /* the head's, with what this batch adds; objection deadlines are due by origin_time less this */
    bool has_primary;
    bool scanned; /* objection deadlines may fire: the cursor is at the end of the origin's height */
    uint64_t sequence;
};
struct dsdn_tick dsdn_tick_of(const struct dsdn_state *s, const struct dsdn_header *h);

/* dsdn_deadline_budget is how many deadlines the batch drains at most: deadline_budget, and from 3.0.0 on at least 1,000. */
uint32_t dsdn_deadline_budget(const struct dsdn_state *s, const struct dsdn_tick *tick);
/* dsdn_deadlines_due counts the deadline rows that are due, at most `limit`. */
uint32_t dsdn_deadlines_due(const struct dsdn_state *s, const struct dsdn_tick *tick, uint32_t limit);
/* dsdn_deadlines_list_inserts fills deadline_inserts of a new engine from its catalogue. */
void dsdn_deadlines_list_inserts(struct dsdn_engine *e);
/* dsdn_deadlines_rows adds to rows, by table, what draining at most `budget` deadlines may insert.
 * rows[deadline] holds how many the batch's events may set: they may be due at once. */
void dsdn_deadlines_rows(const struct dsdn_engine *e, const struct dsdn_tick *tick, uint32_t budget,
                         uint32_t *rows);
/* dsdn_deadlines_drain fires due deadlines in order of (clock, due, kind, subject), at most `budget`, those
 * created while draining included. */
void dsdn_deadlines_drain(struct dsdn_engine *e, struct dsdn_context *c, const struct dsdn_tick *tick,
                          uint32_t budget);
/* dsdn_deadlines_revive puts the kept deadlines back on their clocks.  It needs no room. */
void dsdn_deadlines_revive(struct dsdn_state *s);

/* dsdn_version_at is the protocol version in force for a batch: the state's, or a scheduled one whose height
 * it reaches. */
uint64_t dsdn_version_at(const struct dsdn_state *s, const struct dsdn_tick *tick);
/* dsdn_schedules_run applies what the batch's height brings: protocol versions and parameter changes. */
void dsdn_schedules_run(struct dsdn_state *s, const struct dsdn_tick *tick);
/* Parameter changes that may become rows of `parameter` at most: for the reservation. */
uint32_t dsdn_schedules_rows(const struct dsdn_state *s);

/* dsdn_backlog: must the batch of this header be empty, because more deadlines are due than one batch drains?
 * Deadlines of class objection count when the head's da_cursor is at the end of the batch's da_origin.height: that is
 * what a batch that leaves the cursor alone would drain (docs/rules/README.md, Deadlines, has why). */
bool dsdn_backlog(const struct dsdn_state *s, const struct dsdn_header *h);

/* dsdn_direct_charge takes the fees of the direct bundles of a batch of protocol version `version`, or the free room that
 * they use, as the state before the batch has them. */
void dsdn_direct_charge(struct dsdn_engine *e, const struct dsdn_prepared *p, uint64_t version);

/* dsdn_nonce_judge decides one bundle's nonce: OK, DUPLICATE, STALE, LIMIT or EXPIRED; changes nothing. */
uint8_t dsdn_nonce_judge(const struct dsdn_state *s, const struct dsdn_bundle *b, uint64_t time_ms,
                         uint32_t *row);
/* dsdn_nonce_note_use comes before dsdn_nonce_accept.  e->nonce_uses has room. */
void dsdn_nonce_note_use(struct dsdn_engine *e, uint32_t bundle, uint32_t row);
/* dsdn_nonce_accept records an accepted nonce. */
void dsdn_nonce_accept(struct dsdn_state *s, const struct dsdn_bundle *b, uint32_t row);

/* dsdn_parameters_read brings s->parameters up to the rows of `parameter`. */
void dsdn_parameters_read(struct dsdn_state *s);

/* dsdn_fingerprint_batch folds the old values recorded during the batch into out.  False: no memory. */
bool dsdn_fingerprint_batch(struct dsdn_state *s, uint8_t out[32]);
/* dsdn_changes_forget drops what was recorded: the next batch starts anew. */
void dsdn_changes_forget(struct dsdn_state *s);

#endif
