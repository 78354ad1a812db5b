/* versions.h: the forms of commands that work on versions and deleted files (versions.c, restore.c). */
#ifndef DSDN_APPS_DSDN_VERSIONS_H
#define DSDN_APPS_DSDN_VERSIONS_H

#include "apps/dsdn/places.h"

extern const struct cli_option version_option[], version_listing_options[], version_removal_options[];

/* `ls --versions` and `--deleted`; `delete --version-id` and `--versions`. */
int list_versions(const struct options *o, const char *address, struct dsdn_error *error);
int remove_versions(const struct options *o, const char *address, struct dsdn_error *error);

/* `bucket restore` and `bucket undelete`. */
bool is_restore_action(const char *name);
int command_bucket_restore(const struct options *o, const struct cli_arguments *arguments,
                           struct dsdn_error *error);

#endif
