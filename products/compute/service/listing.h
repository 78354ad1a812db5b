/* listing.h: the member `service` of deploy.json, which tells gateways where a service runs
 * (docs/reference/deploy.md).  Pure functions. */
#ifndef DSDN_COMPUTE_SERVICE_LISTING_H
#define DSDN_COMPUTE_SERVICE_LISTING_H

#include "log/json.h"
#include "products/compute/service/description.h"

#define DEPLOY_RECORD ".dsdn/deploy.json"
enum { DEPLOY_RECORD_MAX = 64 << 10 };

enum { SERVICE_HOLDERS_MAX = SERVICE_NODES_MAX + 1 }; /* enough to show that one of them has left */

struct service_listing {
    uint8_t id[32];     /* service_id */
    uint32_t place_cnt; /* 0: it is stopped */
    struct service_place places[SERVICE_NODES_MAX];
    uint8_t order[32]; /* of its renewals (places.h); zeros: it has none */
    /* The first nodes that have had the key of /data with this number.  Only with `order`. */
    uint32_t key_number, holder_cnt;
    uint8_t holders[SERVICE_HOLDERS_MAX][32];
};

/* service_listing_write adds the member to an open object. */
void service_listing_write(const struct service_listing *listing, struct dsdn_text *t);
/* service_listing_read takes the text of deploy.json.  NOT_FOUND: it is not that of a service.  MALFORMED. */
int service_listing_read(const uint8_t *text, size_t len, struct service_listing *listing,
                         struct dsdn_error *error);

#endif
