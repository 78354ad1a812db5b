/* damage.h: the damaged copies that a command comes across while it reads a bucket.
 *
 * A read that meets a damaged copy takes another, and the node repairs its own within seconds.  So a check
 * that only looked at the results of its reads would pass, and the owner would never learn of a failing disk.
 * A space that is open with `nodes_only` therefore keeps a list, and a check fails unless that is empty. */
#ifndef DSDN_CLIENT_DAMAGE_H
#define DSDN_CLIENT_DAMAGE_H

#include "products/storage/client/buckets/space.h"

struct damaged_copy {
    uint8_t chunk[32], node[32];
};

/* A copy may be listed more than once. */
struct damage {
    const struct follower *follower;
    struct damaged_copy *copies; /* for free() */
    size_t cnt, cap;
    bool lacks_memory; /* there was more */
};

/* *damage starts zeroed, and outlives the client's open transfers. */
void client_damage_watch(struct damage *damage, struct dsdn *client);

/* space.c: what the space has met since it was opened. */
const struct damage *client_space_damage(const struct client_space *s);

/* client_damage_check names each node in a warning, and fails with INCOMPLETE if there is any. */
int client_damage_check(const struct client_space *s, struct dsdn_error *error);

#endif
