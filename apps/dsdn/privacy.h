/* privacy.h: --private and --on, for the commands that run a program. */
#ifndef DSDN_APPS_DSDN_PRIVACY_H
#define DSDN_APPS_DSDN_PRIVACY_H

#include "apps/dsdn/session.h"
#include "products/compute/client/work/privacy.h"

/* It asks on the terminal, if there is one and --yes is not given.  `on` must stay valid. */
struct privacy privacy_of(const struct options *o, const struct cli_list *on);

/* Writes details.readers, once they are chosen. */
void privacy_describe(const struct privacy *p);

#endif
