/* registration.h: the event by which a storage node, or a coordinator, enters the registry.  The node signs inside it, and its
 * operator the bundle: he answers for the node. */
#ifndef DSDN_SINKS_PUBLISH_REGISTRATION_H
#define DSDN_SINKS_PUBLISH_REGISTRATION_H

#include "sinks/publish/draft.h"

struct dsdn_registration {
    const struct dsdn_sign_key *node;
    const char *zone, *address, *label; /* label NULL: the zone */
    uint64_t capacity_gb;
    bool coordinator; /* it stores nothing, and has no capacity */
    bool datacenter;  /* the class of a storage node; else Reguler */
};

/* dsdn_registration_address: the text is HOST:PORT, as others can connect to it. */
bool dsdn_registration_address(const char *text);

/* dsdn_registration_write adds the event to a draft without events, whose catalogue, genesis, author (the
 * operator) and nonce are set.  now_ms: from when certificate and binding are good, for ten years.  USAGE: a
 * text that is missing or too long, or an address that is none. */
int dsdn_registration_write(const struct dsdn_registration *registration, uint64_t protocol, uint64_t now_ms,
                            struct dsdn_draft *draft, struct dsdn_error *error);

#endif
