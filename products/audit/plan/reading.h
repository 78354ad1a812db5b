/* reading.h: --reading-key, which opens a private ledger up to a date (log/reading_key.h).
 *
 * The process uses one key.  It is loaded before any genesis is decoded, and whoever opens a source compares
 * the two before it reads a height or writes a file.  Blobs are opened on their way into a follower
 * (derive/celestia_follow.c).  The first height that the key cannot open ends the source, and from then on no
 * result may stand for the newest batches (derive/place.c). */
#ifndef DSDN_AUDIT_PLAN_READING_H
#define DSDN_AUDIT_PLAN_READING_H

#include "products/audit/decide/proven.h"
#include "products/audit/options.h"
#include "log/reading_key.h"

/* Makes the process use the key of the options, if they name one.  After a failure, it keeps its earlier
 * key. */
int reading_key_load(const struct audit_options *options, struct dsdn_error *error);

/* INCOMPLETE, for a command that needs the heights from `end` on.  It says which key would do. */
int reading_key_falls_short(const struct audit_options *options, const struct key_end *end,
                            struct dsdn_error *error);

#endif
