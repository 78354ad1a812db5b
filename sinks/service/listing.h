/* listing.h: the member `service` of deploy.json, which tells gateways where a service runs
 * (docs/reference/deploy.md).  Pure functions. */
#ifndef DSDN_SINKS_SERVICE_LISTING_H
#define DSDN_SINKS_SERVICE_LISTING_H

#include "log/json.h"
#include "sinks/service/description.h"

#define DEPLOY_RECORD ".dsdn/deploy.json"
enum { DEPLOY_RECORD_MAX = 64 << 10 };

struct service_listing {
    uint8_t id[32];     /* service_id */
    uint32_t place_cnt; /* 0: it is stopped */
    struct service_place places[SERVICE_NODES_MAX];
};

/* service_listing_write adds the member to an open object. */
void service_listing_write(const struct service_listing *listing, struct dsdn_text *t);
/* service_listing_read takes the text of deploy.json.  NOT_FOUND: it is not that of a service.  MALFORMED. */
int service_listing_read(const uint8_t *text, size_t len, struct service_listing *listing,
                         struct dsdn_error *error);

#endif
