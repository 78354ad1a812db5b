/* span_check.h: whether consecutive heights may be served as history, wherever they came from.
 *
 * They go through the checks of an audit (adapters/celestia/verify/proof.h), and must link to a trusted
 * header at or after their end.  Their steps must also be close enough for a peer to find them. */
#ifndef DSDN_ADAPTERS_DAYS_KEEP_SPAN_CHECK_H
#define DSDN_ADAPTERS_DAYS_KEEP_SPAN_CHECK_H

#include "adapters/p2p/proof_store.h"

/* Zeroed: none is running. */
struct span_check {
    struct dsdn_celestia_audit *audit;
    const uint8_t *ns;
    uint64_t next; /* the height to add */
    uint32_t without_step;
};

/* ns must outlive the check. */
int span_check_begin(struct span_check *c, const uint8_t *ns, uint64_t first, uint64_t trusted_height,
                     const uint8_t trusted_hash[32], struct dsdn_error *error);
/* Nothing is verified before the trusted height has been added too.  step may be empty. */
int span_check_add(struct span_check *c, struct dsdn_view proof, struct dsdn_view step,
                   struct dsdn_error *error);
void span_check_end(struct span_check *c);

/* The hash of a header that the store has, or whose successor it has. */
bool span_find_hash(struct proof_store *store, uint64_t height, uint8_t hash[32]);

#endif
