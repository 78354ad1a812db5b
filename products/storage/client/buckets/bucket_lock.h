/* bucket_lock.h: the locks of buckets, for a command (docs/reference/backups.md#locking-a-bucket).  Amounts are base units.
 */
#ifndef DSDN_CLIENT_BUCKET_LOCK_H
#define DSDN_CLIENT_BUCKET_LOCK_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/buckets/seal.h"

struct locked_snapshot {
    uint64_t until_ms;
    uint64_t cost;  /* the most that the lock costs; the rent of the grace period returns when it ends */
    uint64_t bytes; /* that are locked, of one copy */
};

/* client_snapshot_lock flushes the space, which is open for writing, says the price and asks, takes it from
 * the master key, creates the snapshot, and returns once the log holds its lock.  client_lock_parse gives
 * `seconds`. USAGE, before anything is paid: the bucket or the network has no locks.  EXISTS.  INCOMPLETE:
 * too few tokens.  `variable` reads the environment, as in struct writers_query. */
int client_snapshot_lock(struct client_space *s, struct bucket *bucket, const char *name, uint64_t seconds,
                         char *(*variable)(const char *name), struct locked_snapshot *locked,
                         struct dsdn_error *error);

/* client_locks_announce says the price of the locks that are expected (seal.h), and asks.  INCOMPLETE: it
 * exceeds the balance. */
int client_locks_announce(struct client_space *s, uint64_t balance, struct dsdn_error *error);

/* These two follow a flush, and return once the log holds all locks: of the buckets that were written to or
 * of `all`, and of a gateway as for client_space_flush_at.  They pay what the space lacks. */
int client_space_seal(struct client_space *s, bool all, struct dsdn_error *error);
int client_space_seal_at(struct client_space *s, const char *where, struct dsdn_error *error);
/* Runs the space for so long.  After a timeout, the error says `what` the gateway was waiting for. */
int client_locks_pause(struct client_space *s, uint32_t ms, const char *what, struct dsdn_error *error);

/* ---- bucket_lock_report.c ---- */

/* client_locks_report adds to the status of a bucket. */
int client_locks_report(struct client_space *s, struct bucket *bucket, FILE *out, struct dsdn_text *json,
                        struct dsdn_error *error);

/* The part of a head's name that the names of its volumes and seals repeat. */
enum { LOCKED_HEAD_BUCKET_AT = 8, LOCKED_NAME_BUCKET_AT = 16, LOCKED_BUCKET_LEN = 16 };

struct dsdn_row_object;
/* client_locks_in_log lists the locked volumes and seals of any space, oldest first.  *rows is for free(). */
int client_locks_in_log(const struct dsdn *a, const uint8_t owner[32], struct dsdn_row_object **rows,
                        size_t *cnt, struct dsdn_error *error);
bool client_locks_is_of(const struct dsdn_row_object *row, const struct bucket_id *id);

#endif
