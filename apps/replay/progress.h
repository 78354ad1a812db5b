/* progress.h: the progress bar on standard error. */
#ifndef DSDN_APPS_REPLAY_PROGRESS_H
#define DSDN_APPS_REPLAY_PROGRESS_H

#include "apps/replay/options.h"

/* Sets the progress callback of options->audit according to --progress.  USAGE for an invalid value. */
int progress_connect(struct options *options, struct dsdn_error *error);

/* Returns whether standard error should be coloured. */
bool use_color(const struct options *options);

#endif
