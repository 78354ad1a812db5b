/* bucket_history.h: earlier states of a bucket and its upkeep, for a command.  Calls block, and `error` is never NULL. */
#ifndef DSDN_CLIENT_BUCKET_HISTORY_H
#define DSDN_CLIENT_BUCKET_HISTORY_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/buckets/history.h"
#include "products/storage/buckets/upkeep.h"

/* ---- bucket_history.c ---- */

struct client_moment {
    enum { MOMENT_TIME, MOMENT_BATCH, MOMENT_SNAPSHOT, MOMENT_COMMIT } kind;
    uint64_t number;  /* milliseconds since 1970, a sequence number or a generation */
    const char *name; /* points into the text */
    uint64_t day_last_ms; /* if a whole day was written, `number` is its start and this its end; otherwise 0 */
};

/* client_moment_parse reads seq:N, commit:N, a snapshot's name, or 2026-01-31[T12:00[:00[.000]][Z|+07:00]].  Without a zone the time is local. */
int client_moment_parse(const char *text, struct client_moment *moment, struct dsdn_error *error);
/* client_moment_at parses an --at.  A day means its start, so that a restore never brings back that day's damage.  That is its end in
 * dsdn-replay, so it gives a warning. */
int client_moment_at(struct dsdn *client, const char *text, struct client_moment *moment, struct dsdn_error *error);
/* client_bucket_find reads the history, and finds a moment in it.  *time_ms is that of a time or a batch, and otherwise 0. */
int client_bucket_find(struct client_space *s, struct bucket *bucket, const struct client_moment *moment, struct bucket_history *history,
                       const struct bucket_past **commit, uint64_t *time_ms, struct dsdn_error *error);
/* client_bucket_rewind replaces *bucket, which follows its head, with that state of it.  After a failure it is unchanged. */
int client_bucket_rewind(struct client_space *s, const struct client_moment *moment, struct bucket **bucket, struct dsdn_error *error);

/* client_commit_batch finds the batch in which a kept commit became the head.  INCOMPLETE: this machine's log does not show it. */
int client_commit_batch(struct client_space *s, const struct bucket_past *commit, uint64_t *sequence, struct dsdn_error *error);

/* The caller frees *history, which starts zeroed, whatever the result. */
int client_bucket_history(struct client_space *s, struct bucket *bucket, struct bucket_history *history, struct dsdn_error *error);
int client_bucket_survey(struct client_space *s, struct bucket *bucket, struct bucket_usage *usage, struct dsdn_error *error);
/* client_bucket_check_copies fails with INCOMPLETE if the log shows no live copy of a pack that the head
 * needs. */
int client_bucket_check_copies(struct client_space *s, struct bucket *bucket, struct dsdn_error *error);

/* ---- bucket_source.c ---- */

int client_bucket_has_files(struct client_space *s, struct bucket *bucket, bool *has_files,
                            struct dsdn_error *error);

/* ---- space_upkeep.c; the space is open for writing ---- */

/* client_bucket_upkeep runs a round, and funds it if need be.  The home's gateway runs it for a bucket that it writes to, because only
 * the gateway knows which packs its uploads use. */
int client_bucket_upkeep(struct client_space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, struct dsdn_error *error);
/* client_space_tidy compacts the buckets that have no gateway, if this home has not done so for a day.  Otherwise it may merge
 * the packs of those that this run has written to.  A failure is a warning. */
void client_space_tidy(struct client_space *s);

#endif
