/* resolve.h: which addresses HOST:PORT stands for.  Names are asked for on a thread, because the system's
 * function waits. */
#ifndef DSDN_NET_RPC_RESOLVE_H
#define DSDN_NET_RPC_RESOLVE_H

#include "log/error.h"

#include <netdb.h>

struct dsdn_resolve;

/* dsdn_resolve_new: HOST is a name or an address, [ADDRESS] of IPv6.  USAGE: it is none; NO_MEMORY. */
int dsdn_resolve_new(const char *address, struct dsdn_resolve **resolve, struct dsdn_error *error);
/* NULL is fine; a question that is under way ends by itself. */
void dsdn_resolve_free(struct dsdn_resolve *r);

/* dsdn_resolve_over: false: ask again when dsdn_resolve_fd can be read.  *found is NULL when there is none,
 * and *why says so; both live as long as r. */
bool dsdn_resolve_over(const struct dsdn_resolve *r, const struct addrinfo **found, const char **why);
int dsdn_resolve_fd(const struct dsdn_resolve *r);

/* dsdn_resolve_split copies host and port out of HOST:PORT, without brackets.  False: it is something else, or the port
 * is above 65535. */
bool dsdn_resolve_split(const char *address, char host[256], char port[8]);

#endif
