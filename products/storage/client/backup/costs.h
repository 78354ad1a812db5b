/* costs.h: what backups cost, and whether the account can pay for them.  Amounts are base units. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_COSTS_H
#define DSDN_STORAGE_CLIENT_BACKUP_COSTS_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/folders/folders.h"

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

/* The fees and deposits of a locked snapshot, beyond its rent.  `copies` are those of a pack. */
uint64_t backup_lock_fees(const struct client_space *s, uint8_t copies);

/* backup_prepay_briefly is for a backup that locks.  The lock pays for the data, so the lease needs only its deposit. */
void backup_prepay_briefly(struct client_space *s);

/* backup_tell_costs follows a backup.  It warns if the tokens, or the limit of a server, will stop such backups within 30 nights.
 * For a new plan it says what a night costs. */
void backup_tell_costs(struct client_space *s, const struct bucket *bucket, const char *name, bool locks, bool is_new_plan);

/* backup_choose_layout comes before a night's first write.  A new bucket gets the default code of backups, unless `bucket` names a
 * redundancy.  A night that `locks` is written as a volume at once. */
void backup_choose_layout(struct client_space *s, bool is_new, bool locks, struct folder_bucket *bucket);

#endif
