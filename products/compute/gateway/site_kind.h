/* site_kind.h: whether a site is a service, and where that runs.  Its deploy.json is read again only when its
 * head has moved. */
#ifndef DSDN_COMPUTE_GATEWAY_SITE_KIND_H
#define DSDN_COMPUTE_GATEWAY_SITE_KIND_H

#include "products/storage/gateway/site.h"
#include "products/compute/service/listing.h"

enum site_verdict {
    SITE_UNDECIDED, /* its record is being read */
    SITE_UNREADABLE,
    SITE_HAS_FILES,
    SITE_HAS_SERVICE, /* a running one stays so while a newer record is being read, or cannot be */
};

/* Zeroed at first. */
struct site_kind {
    enum site_verdict verdict;
    struct service_listing listing;     /* SITE_HAS_SERVICE */
    struct dsdn_gateway_answer failure; /* SITE_UNREADABLE: status, code and message */

    uint8_t root[32]; /* of the last read */
    bool is_current;  /* that read has succeeded */
    struct site_get *get;
    uint8_t *record;
    size_t record_len;
};

/* site_kind_refresh starts to read the record, unless that of this root is known.  address: the visitor who
 * is charged for it. */
void site_kind_refresh(struct site_kind *k, struct sites *sites, const uint8_t key[32],
                       const uint8_t root[32], const uint8_t address[16], uint64_t now_ms);
/* True: a read has just ended. */
bool site_kind_step(struct site_kind *k, uint64_t now_ms);
void site_kind_free(struct site_kind *k);

#endif
