/* costs.h: what backups cost, and whether the account can pay for them.  Amounts are base units. */
#ifndef DSDN_CLIENT_BACKUP_COSTS_H
#define DSDN_CLIENT_BACKUP_COSTS_H

#include "client/folders/folders.h"
#include "client/space.h"

struct backup_quote {
    uint64_t cost;
    uint64_t compressed; /* the same if restic shrinks the data to a quarter */
};
/* backup_quote_first estimates the upload of `paths`, which NULL ends, into a new bucket, and its lock. */
int backup_quote_first(struct client_space *s, const struct folders *f, const char *const *paths,
                       const struct bucket_settings *settings, uint64_t lock_s, struct backup_quote *quote,
                       struct dsdn_error *error);
/* backup_quote_next estimates the lock of what `bucket` has, and the upload and lock of what a dry run has `found`. */
int backup_quote_next(struct client_space *s, struct bucket *bucket, const struct folder_totals *found,
                      uint64_t lock_s, uint64_t *cost, struct dsdn_error *error);

/* The fees and deposits of a locked snapshot, beyond its rent. */
uint64_t backup_lock_fees(const struct client_space *s);

/* The fees of one backup in which little has changed; and those with a day's rent. */
uint64_t backup_night_fees(const struct client_space *s, bool locks);
uint64_t backup_night_cost(struct client_space *s, const struct bucket *bucket, bool locks);

/* backup_prepay_briefly is for a backup that locks.  The lock pays for the data, so the lease needs only its deposit. */
void backup_prepay_briefly(struct client_space *s);

/* backup_warn_of_funds warns if the tokens, or the limit of a server, will stop backups of that cost within 30 nights. */
bool backup_warn_of_funds(const struct client_space *s, const char *name, uint64_t night_cost);

/* backup_choose_layout comes before a night's first write.  A new bucket gets the default code of backups, unless `bucket` names a
 * redundancy.  A night that `locks` is written as a volume at once. */
void backup_choose_layout(struct client_space *s, bool is_new, bool locks, struct folder_bucket *bucket);

#endif
