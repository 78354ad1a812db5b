/* accounts.h: who has tokens when a network begins: the genesis' allocations, from the command line. */
#ifndef DSDN_SERVICES_COORDINATOR_ACCOUNTS_H
#define DSDN_SERVICES_COORDINATOR_ACCOUNTS_H

#include "log/event.h"

enum { ACCOUNTS_MAX = 64, ACCOUNT_LEN = 66 }; /* bytes of an `allocation` of log/events.def */

struct accounts {
    uint32_t cnt;
    uint8_t bytes[ACCOUNTS_MAX * ACCOUNT_LEN];
};

/* accounts_add reads KEY=TOKENS; false: that is none, or one too many. */
bool accounts_add(struct accounts *a, const char *text);

/* accounts_list is the field `allocations`; it points into *a. */
struct dsdn_list accounts_list(const struct accounts *a);

#endif
