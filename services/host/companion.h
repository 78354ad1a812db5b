/* companion.h: a validator that runs inside a coordinator (dsdn-host).
 *
 * Both use one struct host, and so one reader of Celestia, one log, one state and one port.  The coordinator
 * calls the validator's callbacks beside its own, and passes on the frames of the quorum.  Only the validator
 * hands out nonces of their common key.  Each keeps its own record of what it has signed. */
#ifndef DSDN_SERVICES_HOST_COMPANION_H
#define DSDN_SERVICES_HOST_COMPANION_H

#include "services/host/host.h"

struct companion {
    /* `open` follows that of the coordinator, and `close` precedes it.  All callbacks get `self`. */
    struct service service;
    void *self;

    /* Comes first, before the log exists.  `close` is due even if it fails. */
    int (*attach)(void *self, struct host *host, const uint8_t genesis[32], struct dsdn_error *error);
    /* Answers a frame of log/fallback_message.h, which may apply batches.  *out lasts until the next call. */
    int (*answer)(void *self, uint64_t from, struct dsdn_view frame, struct dsdn_view *out,
                  struct dsdn_error *error);
    /* A nonce that the validator has not used, and will not use. */
    uint64_t (*nonce)(void *self);
    /* Writes the members of its part of /status. */
    void (*status)(const void *self, struct dsdn_text *t);
};

/* follower.c: reports what happened to the log outside follower_turn. */
int follower_tell_events(struct follower *f, struct dsdn_error *error);
/* fallback.c: opens other layers.  Offers and petitions that were under way must be repeated. */
int fallback_replace_layers(struct fallback *f, const char *layers, struct dsdn_error *error);

#endif
