/* backup_keys.h: the forms of `backup` for limited keys, and for monitoring without a key. */
#ifndef DSDN_APPS_DSDN_BACKUP_KEYS_H
#define DSDN_APPS_DSDN_BACKUP_KEYS_H

#include "apps/dsdn/places.h"

struct backup_key_flags {
    const char *limit, *revoke, *ticket, *monitor, *max_age;
    bool servers;
};

int backup_keys_count_forms(const struct backup_key_flags *flags);
int command_backup_keys(const struct options *o, const struct backup_key_flags *flags,
                        const struct cli_arguments *arguments, struct dsdn_error *error);

/* visit_open_backup opens the space of a backup, to read it from the nodes.  Without --space that is the
 * space of the server of this name, if there is one.  INCOMPLETE: that server is revoked, so its bucket
 * proves nothing. */
int visit_open_backup(struct visit *v, const struct options *o, const char *name, struct dsdn_error *error);
/* visit_resolve_to_read is folder_resolve into v->place.  Without --space, a name that none of the user's own
 * buckets has leads to the backup of the server of this name. */
int visit_resolve_to_read(struct visit *v, const char *address, unsigned flags, struct dsdn_error *error);

/* backup_monitor.c */
int backup_monitor(const struct options *o, const struct backup_key_flags *flags, struct dsdn_error *error);
/* Of the newest seal that was locked for so long; zeros: there is none. */
struct newest_lock {
    uint64_t sealed_ms, until_ms;
};
int backup_newest_lock(const struct dsdn *a, const struct bucket_id *bucket, uint64_t least_ms,
                       struct newest_lock *lock, struct dsdn_error *error);
void backup_tell_lock(const struct newest_lock *lock, struct dsdn_text *json);

#endif
