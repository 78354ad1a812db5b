/* recover.h: `bucket recover` and `bucket locks`, which need neither a bucket's head nor its lease. */
#ifndef DSDN_APPS_DSDN_RECOVER_H
#define DSDN_APPS_DSDN_RECOVER_H

#include "apps/dsdn/options.h"

struct recover_flags {
    const char *before, *from_key;
    bool list, versions, serves;
    bool restores; /* it is `restore --before` */
};

int command_bucket_recover(const struct options *o, const struct recover_flags *flags,
                           const struct cli_arguments *arguments, struct dsdn_error *error);
int command_bucket_locks(const struct options *o, const struct cli_arguments *arguments,
                         struct dsdn_error *error);

/* rent.c.  Those warnings ask for tokens, which a stolen account must not get. */
void withhold_rent_warnings(void);

/* restore_backup.c.  `state` is the whole bucket in that snapshot, and `folder` the key of the part that is wanted. */
struct visit;
struct folder_place;
int restore_state(struct visit *v, struct folder_place *state, const char *snapshot, const char *folder, const char *target,
                  struct dsdn_error *error);

#endif
