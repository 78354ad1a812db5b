/* old_ids.h: the setting that gives files and programs the IDs that release 0.1.0 gave them
 * (docs/reference/earlier-releases.md#scripts-of-010).
 *
 * It is a variable of the environment, so that it reaches unchanged scripts and every SDK; `--ids` sets it.
 * Each function decides one difference between the releases, and tells the user if the setting matters. */
#ifndef DSDN_CLIENT_OLD_IDS_H
#define DSDN_CLIENT_OLD_IDS_H

#include "client/money/quote.h"
#include "services/host/ids_setting.h"

/* Whether this upload must have layout 0.  client_ids_tell_of_file follows a successful one. */
bool client_ids_fix_layout(const struct dsdn *a, const struct dsdn_put_options *put);
void client_ids_tell_of_file(const struct dsdn *a, const struct dsdn_put_options *put, uint32_t layout);

bool client_ids_are_old(const struct dsdn_options *client);
/* Whether the module's initializers stay uncalled. */
bool client_ids_skip_initializers(const struct dsdn_options *client, struct dsdn_view module);
/* Whether a WASI program that asks for more than 64 MiB gets it. */
bool client_ids_allow_large(const struct dsdn_options *client);

#endif
