/* excludes.h: applies --exclude to the arguments of `upload`. */
#ifndef DSDN_APPS_DSDN_EXCLUDES_H
#define DSDN_APPS_DSDN_EXCLUDES_H

#include "apps/dsdn/session.h"

static inline bool excludes_given(const struct options *o)
{
    return o->excludes.cnt || o->exclude_from;
}

/* The shell turns `--exclude *.bak` into `--exclude a.bak b.bak`, so that b.bak would be uploaded.  This
 * stops a public upload that looks like that, and warns about a private one. */
int excludes_check_expansion(const struct options *o, const char *const *paths, uint32_t cnt,
                             struct dsdn_error *error);

/* excludes_match_argument tests a file or folder that is uploaded on its own, and reports it if it is left
 * out. */
int excludes_match_argument(const struct options *o, const char *path, bool *excluded,
                            struct dsdn_error *error);

#endif
