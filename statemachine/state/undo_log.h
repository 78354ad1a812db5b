/* undo_log.h: the writes to a state since dsdn_undo_begin, and how to take them back.
 *
 * Tables report each write before it happens.  Rolling back does the opposite writes in reverse order through
 * the table's ordinary functions, so indexes, trees, journals and recorders follow by themselves.  Free rows
 * are a stack, so an erased row gets its number back, and references to it stay valid.
 *
 * However often a row is edited, at most two copies of it are kept between two marks. */
#ifndef DSDN_STATEMACHINE_STATE_UNDO_LOG_H
#define DSDN_STATEMACHINE_STATE_UNDO_LOG_H

#include "log/source.h"
#include "statemachine/state.h"

/* A row's earlier write makes it needless to note an edit of the same or a lower kind. */
enum dsdn_write_kind { DSDN_WRITE_EDIT = 1, DSDN_WRITE_EDIT_INDEXED, DSDN_WRITE_INSERT, DSDN_WRITE_ERASE };

struct dsdn_write {
    struct dsdn_table *table;
    size_t before; /* where the row's bytes from before the write are in `rows` */
    uint32_t row;
    uint8_t kind;
    bool is_first; /* of this row number since the last mark */
};

/* Zeroed before the first use. */
struct dsdn_undo {
    bool is_open;
    bool lost; /* memory ran out, so the state can be neither completed nor restored */
    struct dsdn_buffer writes, rows;
    struct dsdn_buffer noted[DSDN_STATE_TABLES_MAX]; /* by row: the kind of its last noted write, or 0 */
    size_t marked;                                   /* writes before the last mark */
    uint32_t old_cnt;                                /* of the state, at the beginning */
};

/* Makes the state's tables, which must be tracked, report to `undo`. */
void dsdn_undo_attach(struct dsdn_state *s, struct dsdn_undo *undo);
void dsdn_undo_free(struct dsdn_undo *undo);

/* These do not nest. */
void dsdn_undo_begin(struct dsdn_state *s);
void dsdn_undo_commit(struct dsdn_state *s);
void dsdn_undo_roll_back(struct dsdn_state *s);
/* From here on, each row is noted as if it had not been written yet.  A rollback ignores marks. */
void dsdn_undo_mark(struct dsdn_undo *undo);

void dsdn_undo_note(struct dsdn_table *t, uint32_t row, enum dsdn_write_kind kind);

/* The writes since the last dsdn_undo_begin, also if they were rolled back. */
static inline const struct dsdn_write *dsdn_undo_writes(const struct dsdn_undo *undo, size_t *cnt)
{
    *cnt = undo->writes.len / sizeof(struct dsdn_write);
    return (const void *)undo->writes.bytes;
}

#endif
