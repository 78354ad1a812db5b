/* watch.h: the old and new values of the rows that each event or deadline of a batch changed, for a few chosen tables.
 *
 * It keeps a copy of those tables and uses the engine's observer and its marks of changed rows, so nobody may ask that engine
 * for a root afterwards. */
#ifndef DSDN_SINKS_AUDIT_WATCH_H
#define DSDN_SINKS_AUDIT_WATCH_H

#include "statemachine/engine.h"

#define DSDN_WATCH_TABLES 12u

struct dsdn_watch_change {
    uint32_t step; /* index in dsdn_watch.steps */
    uint32_t table, key_len;
    const void *before, *after; /* NULL: the row did not exist */
    const uint8_t *key;
    size_t before_at, after_at; /* private: offsets of the rows while the batch is applied */
};

struct dsdn_watch_step {
    enum dsdn_step_kind kind;
    uint32_t number;     /* as in struct dsdn_step */
    uint32_t events;     /* events of the batch before this step */
    uint8_t subject[72]; /* of a deadline */
};

struct dsdn_watch {
    struct dsdn_state *state;
    struct {
        uint32_t number;
        struct dsdn_buffer rows, live; /* by row number; `live` has a byte for each */
    } tables[DSDN_WATCH_TABLES];
    uint32_t table_cnt, events;
    struct dsdn_buffer steps, changes, rows;
    int failed;
};

/* What a batch changed, in the order of its steps, and within a step by table and key.  Steps without changes are left out. */
struct dsdn_watched {
    const struct dsdn_watch_step *steps;
    const struct dsdn_watch_change *changes;
    size_t change_cnt;
};

/* dsdn_watch_begin starts between two batches.  *w must not move until it is freed, which is also needed after a failure. */
int dsdn_watch_begin(struct dsdn_watch *w, struct dsdn_engine *engine, const uint32_t *tables, uint32_t cnt, struct dsdn_error *error);
void dsdn_watch_free(struct dsdn_watch *w);

/* dsdn_watch_take is called after every batch.  *out is valid until the next batch is applied. */
int dsdn_watch_take(struct dsdn_watch *w, struct dsdn_watched *out, struct dsdn_error *error);

#endif
