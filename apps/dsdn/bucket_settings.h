/* bucket_settings.h: the settings of a bucket, from the command line. */
#ifndef DSDN_APPS_DSDN_BUCKET_SETTINGS_H
#define DSDN_APPS_DSDN_BUCKET_SETTINGS_H

#include "apps/dsdn/options.h"
#include "products/storage/buckets/space.h"

/* Of `bucket create` and `bucket set`. */
extern const struct cli_option bucket_setting_options[];

/* options_for_bucket reads all but object lock.  `name` is NAME or dsdn://NAME. */
int options_for_bucket(const struct options *o, const char *name, struct bucket_settings *settings,
                       struct dsdn_error *error);
/* Those of them that are given, as enum bucket_setting. */
unsigned options_bucket_changes(const struct options *o);

/* options_for_lock_rule changes `rule` by --object-lock, --lock and --lock-mode, if any is given. */
bool options_have_lock_rule(const struct options *o);
int options_for_lock_rule(const struct options *o, struct bucket_lock_rule *rule, struct dsdn_error *error);

#endif
