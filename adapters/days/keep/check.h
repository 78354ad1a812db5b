/* check.h: verifies the file of a day in small slices, and writes its table (store.h).  It does not use the
 * store after day_check_new, so the slices may run on any thread. */
#ifndef DSDN_ADAPTERS_DAYS_KEEP_CHECK_H
#define DSDN_ADAPTERS_DAYS_KEEP_CHECK_H

#include "adapters/days/store.h"
#include "log/genesis.h"

enum day_verdict {
    DAY_UNFINISHED,
    DAY_VERIFIED, /* the file and its table are durable */
    DAY_DAMAGED,  /* or missing, or false */
    DAY_UNDECIDED /* memory or disk space is lacking */
};

struct day_check;

/* hash: of the day's last header, from a trusted source.  genesis must outlive the check.  NULL: no memory.
 */
struct day_check *day_check_new(const struct day_store *store, const struct dsdn_genesis *genesis,
                                const struct day *day, const uint8_t hash[32]);
void day_check_free(struct day_check *c);

/* *why is set for the last two verdicts. */
enum day_verdict day_check_slice(struct day_check *c, struct dsdn_error *why);

#endif
