/* first_accounts.h: the founders and balances of the genesis that `create` writes. */
#ifndef DSDN_APPS_HOST_FIRST_ACCOUNTS_H
#define DSDN_APPS_HOST_FIRST_ACCOUNTS_H

#include "apps/host/commands.h"

/* Finds wrong options before any host is invited. */
int first_accounts_check(const struct options *o, const struct profile *profile, struct dsdn_error *error);

/* Only listed keys could register nodes, or trade. */
bool first_accounts_need_listing(const struct options *o, const struct profile *profile);

/* The wallet gets what is left of the first pool.  Each further pool vests, and an account has only one
 * schedule, so it goes to a key of its own in --founders.  Keys that are missing there are made. */
int first_accounts_add(struct genesis_options *n, const struct options *o, const struct profile *profile,
                       const uint8_t wallet[32], struct dsdn_error *error);

/* Says which keys must be given away or backed up. */
void first_accounts_tell(const struct options *o, const struct profile *profile, const char *home);

#endif
