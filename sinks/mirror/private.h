/* private.h: what the parts of a mirror share. */
#ifndef DSDN_SINKS_MIRROR_PRIVATE_H
#define DSDN_SINKS_MIRROR_PRIVATE_H

#include "sinks/mirror/history.h"
#include "sinks/mirror/postgres.h"
#include "sinks/mirror/schema.h"

enum { SHAPE_MAX = 33 };
enum { ROWS_MUCH = 4 << 20 }; /* bytes of rows about batches that wait in memory */

struct history_table_state {
    bool exists, is_whole; /* the latter: with its key and all its columns */
    struct dsdn_text rows;
};

/* A row that batches touched since the last commit. */
struct mirror_change {
    uint32_t table;
    uint8_t key[DSDN_KEY_MAX];
};

struct dsdn_mirror {
    struct dsdn_mirror_options options;
    struct dsdn_mirror_tables tables;
    struct dsdn_postgres server;
    char made[65]; /* SHA-256 of the statements that make the tables: the same in every program that makes the
                      same */

    struct dsdn_mirror_position position; /* as the last commit left it, or as it was found */
    uint64_t begun;                       /* rows about batches from here on are not of this log */
    bool cut;                             /* there may be some */
    bool whole, waits;
    char shape[SHAPE_MAX];                             /* mirror_shape when the tables were adopted */
    uint64_t report_ms;                                /* the next report is due when a wait is this long */
    struct dsdn_text statement, batches, events, rows; /* rows for COPY, without beginning and end */
    struct mirror_change *changes;
    size_t change_cnt, change_cap;
    struct dsdn_mirror_counts counts;
    struct {
        enum dsdn_history_plan plan;
        struct history_table_state tables[DSDN_HISTORY_TABLES];
    } history;
};

/* ---- mirror.c ---- */

/* mirror_read_position: WRONG_GENESIS when it is of another network. */
int mirror_read_position(struct dsdn_mirror *m, struct dsdn_mirror_position *p, struct dsdn_error *error);

/* mirror_lock opens a transaction in which no other mirror writes, and the position is where this one left it. */
int mirror_lock(struct dsdn_mirror *m, struct dsdn_error *error);
/* mirror_check_shape: AGAIN unless the tables are still those that were adopted. */
int mirror_check_shape(struct dsdn_mirror *m, struct dsdn_error *error);
/* mirror_write_facts sends the rows about batches that wait, in the transaction of the next commit. */
int mirror_write_facts(struct dsdn_mirror *m, struct dsdn_error *error);

/* ---- history.c ---- */

/* The mark for the position of the next commit. */
void mirror_history_mark(const struct dsdn_mirror *m, char mark[MARK_CAP]);
enum dsdn_history_found mirror_history_found(const struct dsdn_mirror *m, const struct dsdn_mirror_position *p);
/* At the start of a commit's transaction, for rows that wait, and at its end. */
int mirror_history_prepare(struct dsdn_mirror *m, struct dsdn_error *error);
int mirror_history_copy(struct dsdn_mirror *m, struct dsdn_error *error);
int mirror_history_finish(struct dsdn_mirror *m, struct dsdn_error *error);

/* ---- adopt.c ---- */

/* mirror_adopt checks that the tables are the mirror's, reads the position and creates what is missing, in a
 * transaction of its own. */
int mirror_adopt(struct dsdn_mirror *m, struct dsdn_mirror_position *position, struct dsdn_error *error);
/* mirror_shape is a digest of the tables' identities and columns: it changes when one is replaced or altered. */
int mirror_shape(struct dsdn_mirror *m, char shape[SHAPE_MAX], struct dsdn_error *error);

/* ---- waits.c ---- */

/* mirror_waiting is for dsdn_postgres.waiting; self: the mirror. */
int mirror_waiting(void *self, uint64_t ms, struct dsdn_error *error);

/* ---- write.c ---- */

/* mirror_write brings the rows of all tables, or of those that changed, to the state; in the open
 * transaction. */
int mirror_write(struct dsdn_mirror *m, const struct dsdn_state *s, struct dsdn_error *error);
/* mirror_copy copies the rows in `rows` into one of the mirror's own tables, and empties them. */
int mirror_copy(struct dsdn_mirror *m, const struct dsdn_schema_layout *table, struct dsdn_text *rows, struct dsdn_error *error);
/* mirror_execute runs what stands in m->statement, which may be nothing. */
int mirror_execute(struct dsdn_mirror *m, struct dsdn_error *error);

#endif
