/* mirror.h: the tables of a state in PostgreSQL, and the batches and events that led there.
 *
 * Everything that a reader of the database sees at one time is of one place in the log: the rows that batches
 * changed, the rows about these batches, and the row `position` are written in one transaction.  Whatever is
 * killed, wherever: the database stands at the position that it names, and whoever comes next goes on from
 * there.
 *
 *     dsdn_mirror_open(m, &position, &error);          connects; position.next: the batch that comes next
 *     dsdn_mirror_begin(m, next, time, whole);         the log agrees up to there
 *     dsdn_mirror_batch(m, engine, prepared, &error);  behind each batch that was applied
 *     dsdn_mirror_commit(m, engine, &error);           now and then, and when there is no more batch
 *
 * `whole` is for rows of which nobody knows how they differ from the state: at first, behind a rollback of
 * the log, and when the tables are another program's.  All rows of the state are then compared with the
 * tables, in the database; only what differs is written, and who reads does not wait.
 *
 * Whatever the database refuses is AGAIN, with advice; then close, and open again later.  Two mirrors of one
 * schema are no danger: one of them finds that the other moved the position (LOCKED, with advice), and begins again.
 * One thread. */
#ifndef DSDN_SINKS_MIRROR_H
#define DSDN_SINKS_MIRROR_H

#include "statemachine/engine.h"

#include <signal.h>

/* Why a call has been waiting for the database for some seconds. */
struct dsdn_mirror_wait {
    char message[300];
    const char *advice; /* static; NULL: nothing is wrong, the server is working */
};

struct dsdn_mirror_history;

struct dsdn_mirror_options {
    const struct dsdn_catalogue *catalogue; /* outlives the mirror, like the texts */
    const char *to;                         /* connection string (sinks/mirror/postgres.h) */
    const char *schema;
    const uint8_t *genesis; /* 32 bytes: of the log */
    bool events;            /* a row for each event too */
    const volatile sig_atomic_t *stopped; /* when set, a call that waits ends with INTERRUPTED; may be NULL */
    /* Called every few seconds during a long wait; must not call the mirror.  May be NULL. */
    void (*waiting)(void *self, const struct dsdn_mirror_wait *wait);
    void *self;
    const uint8_t *module; /* 32 bytes: the hash of the catalogue's module; NULL: it is linked in */
    const struct dsdn_mirror_history *history; /* history.h; outlives the mirror.  NULL: it knows no such tables */
};

/* What the tables of history.h hold. */
enum dsdn_history_found {
    DSDN_HISTORY_ABSENT,      /* they do not exist */
    DSDN_HISTORY_PARTIAL,     /* one is damaged, or nothing shows that they reach the position */
    DSDN_HISTORY_OTHER_RULES, /* every batch, but written for another digest */
    DSDN_HISTORY_COMPLETE
};

enum { MARK_CAP = 18 };

/* Where the tables stand. */
struct dsdn_mirror_position {
    bool there;       /* false: there are no rows yet */
    bool older;       /* they were made by another program: columns may lack what they should hold */
    bool events;      /* they have every event */
    uint64_t next;    /* batches below are in them */
    uint8_t hash[32]; /* of the newest of these; the genesis hash before batch 0 */
    char mark[MARK_CAP]; /* a space and the start of the history's digest; "": none was written with the position */
    enum dsdn_history_found history;
};

struct dsdn_mirror_counts {
    uint64_t commits, rows, batches, events; /* written since the start */
    uint64_t next;                           /* batches below are in the tables */
    uint64_t time_ms;                        /* of the newest of these */
};

struct dsdn_mirror;

/* USAGE for a name or a connection string that cannot be (dsdn_postgres_check). */
int dsdn_mirror_new(const struct dsdn_mirror_options *options, struct dsdn_mirror **mirror,
                    struct dsdn_error *error);
void dsdn_mirror_free(struct dsdn_mirror *m);
/* Gives a mirror that is not open the tables of a ledger's other rules. */
int dsdn_mirror_describe(struct dsdn_mirror *m, const struct dsdn_catalogue *catalogue, struct dsdn_error *error);

/* dsdn_mirror_open connects, makes what is missing, and reads the position.  WRONG_GENESIS when the schema
 * holds another network; USAGE when it has a table that the mirror needs and did not create. */
int dsdn_mirror_open(struct dsdn_mirror *m, struct dsdn_mirror_position *position, struct dsdn_error *error);
/* dsdn_mirror_close drops the connection and whatever was not committed. */
void dsdn_mirror_close(struct dsdn_mirror *m);
/* What to do about the newest failure. */
const char *dsdn_mirror_advice(const struct dsdn_mirror *m);

/* dsdn_mirror_check is for times without commits: it fails if the server is gone or read-only, or if the tables
 * were replaced or fell behind the position. */
int dsdn_mirror_check(struct dsdn_mirror *m, struct dsdn_error *error);

/* dsdn_mirror_hash reads the hash of a batch that the tables hold.  NOT_FOUND: they do not. */
int dsdn_mirror_hash(struct dsdn_mirror *m, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error);

/* dsdn_mirror_begin: the batch `next` comes next, behind one of this time.  What the tables say about `next` and later ones
 * goes with the next commit; whole: all rows are compared. */
void dsdn_mirror_begin(struct dsdn_mirror *m, uint64_t next, uint64_t time_ms, bool whole);

/* dsdn_mirror_batch takes a batch that the engine has just applied; the engine keeps changes (engine.h). What
 * becomes too much for memory goes to the database already, where nobody sees it before the commit. */
int dsdn_mirror_batch(struct dsdn_mirror *m, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                      struct dsdn_error *error);

/* dsdn_mirror_due: so much waits that a commit is better than another batch. */
bool dsdn_mirror_due(const struct dsdn_mirror *m);
/* dsdn_mirror_waits: something would be written by a commit. */
bool dsdn_mirror_waits(const struct dsdn_mirror *m);

/* dsdn_mirror_commit brings the tables to the state of the engine, which stands behind the newest batch. */
int dsdn_mirror_commit(struct dsdn_mirror *m, struct dsdn_engine *e, struct dsdn_error *error);

struct dsdn_mirror_counts dsdn_mirror_counts(const struct dsdn_mirror *m);

#endif
