/* places.h: where a service runs now.  No I/O.
 *
 * A description and a listing name the contracts that the owner has bought.  From protocol 7.0.0 on, the
 * log's renewals replace those, with other nodes if necessary (docs/rules/book.md).  Nodes, gateways and the
 * owner all derive the present places by this one rule: a renewal's contract counts if it is named, or began
 * after all named ones.  So an owner's new choice holds even before its renewals have been changed. */
#ifndef DSDN_COMPUTE_SERVICE_PLACES_H
#define DSDN_COMPUTE_SERVICE_PLACES_H

#include "roles/book/queries.h"
#include "products/compute/service/listing.h"

/* `order` is dsdn_quote_key of the owner and the service's ID.  NULL: that place has no renewal. */
const struct dsdn_row_renewal *service_renewal(const struct dsdn_state *s, const uint8_t order[32],
                                               uint32_t place);
bool service_renews(const struct dsdn_state *s, const uint8_t order[32]);

/* service_places_follow replaces named places by the present ones.  They never become fewer: if there is no
 * successor, a place stays with its ended contract. */
void service_places_follow(const struct dsdn_state *s, const uint8_t order[32],
                           struct service_place places[SERVICE_NODES_MAX], uint32_t *cnt);

static inline void service_listing_follow(const struct dsdn_state *s, struct service_listing *listing)
{
    if (!dsdn_zero32(listing->order))
        service_places_follow(s, listing->order, listing->places, &listing->place_cnt);
}

#endif
