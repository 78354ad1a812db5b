/* server.h: a full follower's recent roots, and its answers about them while its state moves on.
 *
 * It keeps no copy of the state, only the old values of the rows that have changed since its oldest root.  No
 * I/O, one thread. */
#ifndef DSDN_SINKS_ROWS_SERVER_H
#define DSDN_SINKS_ROWS_SERVER_H

#include "sinks/rows/proof.h"
#include "sinks/rows/votes.h"
#include "statemachine/history.h"

enum { ROWS_ROOTS_KEPT = 32, ROWS_BATCHES_NOTED = 256, ROWS_UNDO_BYTES = 16 << 20 };

struct rows_root {
    struct rows_tally tally;
    uint64_t time_ms;
    struct rows_out summary; /* the table roots and the head */
    size_t undo_from;        /* the changes since it begin here */
    uint32_t announced_cnt;  /* the owner's */
};

struct rows_batch {
    uint64_t end;           /* its sequence + 1; 0: not noted */
    uint8_t transcript[32]; /* before it */
    struct rows_out failures, authors;
};

/* Zeroed, with the first two set. */
struct rows_server {
    bool (*read_batch)(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record);
    void *self;

    struct dsdn_recorder recorder;
    struct rows_out undo;                    /* a table's number and an entry for each change, oldest first */
    struct rows_root roots[ROWS_ROOTS_KEPT]; /* oldest first */
    uint32_t root_cnt;
    struct rows_batch batches[ROWS_BATCHES_NOTED];
    uint8_t transcript[32]; /* of the newest root */
    uint64_t undone_cnt;    /* changes that answers have had to undo: a measure of work */
};

/* rows_server_advance adds the root of the engine's state.  It is due after every batch; `batch` is NULL at
 * the start.  With another engine, as after a rollback, and after a failure, it starts anew. */
int rows_server_advance(struct rows_server *server, struct dsdn_engine *e, const struct dsdn_prepared *batch,
                        struct dsdn_error *error);
/* rows_server_follows: its newest root is that of this state. */
bool rows_server_follows(const struct rows_server *server, const struct dsdn_state *s);
void rows_server_clear(struct rows_server *server);

/* These return NULL if there is none. */
struct rows_root *rows_server_find(struct rows_server *server, const uint8_t root[32]);
struct rows_root *rows_server_newest_signed(struct rows_server *server);

/* rows_server_answer: NOT_FOUND if it does not have the root; MALFORMED; TOO_LARGE. */
int rows_server_answer(struct rows_server *server, const struct dsdn_state *s, struct dsdn_view question,
                       struct rows_out *out, struct dsdn_error *error);

#endif
