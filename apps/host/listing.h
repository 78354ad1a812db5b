/* listing.h: asks the founders to list new hosts, on a network that admits only listed operators.
 *
 * The wallet has no founder's key.  It writes a request, and watches the log, so it does not matter how the
 * founders decide.  A request that is still valid stays as it is, because it may have signatures. */
#ifndef DSDN_APPS_HOST_LISTING_H
#define DSDN_APPS_HOST_LISTING_H

#include "apps/host/organizer.h"
#include "client/wallet/decision.h"

/* Begins with zeros. */
struct listing {
    uint8_t keys[HOSTS_CAP][32]; /* of the latest request */
    uint32_t cnt;
    uint8_t author[32];
    uint64_t nonce, expires_at; /* a height */
    uint64_t told_height;
};

/* Finds a wrong --approver, or an option that has no effect here, before anybody is invited. */
int listing_check_options(const struct organizer *g, struct dsdn_error *error);

/* One round: makes sure that a valid request exists for those of these keys whose admission is not decided.
 */
int listing_advance(struct listing *l, const struct organizer *g, uint8_t keys[][32], uint32_t cnt,
                    struct dsdn_error *error);

#endif
