/* tier.h: tells a user what a service tier promises and costs, and whether stored data has it now. */
#ifndef DSDN_CLIENT_TIER_H
#define DSDN_CLIENT_TIER_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/buckets/space_writers.h"
#include "products/storage/buckets/tier.h"

/* Of prepared options. */
uint8_t client_tier_of(const struct dsdn_put_options *put);

/* These are due before anything is paid.  They state the terms and the price, and warn of what weakens the
 * tier. INCOMPLETE: the network cannot give it. */
int client_tier_offer_file(const struct dsdn *a, const struct dsdn_put_options *put,
                           struct dsdn_error *error);
/* bucket NULL: it is new.  It says nothing unless the tier or its redundancy changes.  USAGE: see
 * bucket_tier_complete. */
int client_tier_offer_bucket(struct client_space *s, const struct bucket *bucket, unsigned which,
                             const struct bucket_settings *change, struct dsdn_error *error);

/* The tier of the name's current version, if `put` names none.  Only names in the cache are known. */
uint8_t client_tier_left_out(struct dsdn *a, const struct dsdn_put_options *put);
/* After the upload of `object`, with that tier. */
void client_tier_warn_if_lost(const struct dsdn *a, const char *name, const uint8_t object[32], uint8_t tier);

/* These print a line if there is a tier, and add `tier_met` to r->json. */
void client_tier_report_file(const struct report *r, const uint8_t owner[32],
                             const struct dsdn_file_status *file);
void client_tier_report_bucket(const struct report *r, struct client_space *s, const struct bucket *bucket,
                               const struct writers_backlog *others);

#endif
