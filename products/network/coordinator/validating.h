/* validating.h: the coordinator's side of services/host/companion.h.
 *
 * Frames of the quorum arrive on the committee's carrier.  They can change the state, so they wait for the
 * next tick, when no signature is being made.  Unless --fallback names a quorum, every member is expected at
 * the address of its coordinator.  Without a validator, these functions do nothing. */
#ifndef DSDN_NETWORK_COORDINATOR_VALIDATING_H
#define DSDN_NETWORK_COORDINATOR_VALIDATING_H

#include "products/network/coordinator/committee.h"
#include "services/host/companion.h"

struct validating {
    const struct companion *validator; /* NULL: none is attached */
    struct dsdn_carry_in frames[COMMITTEE_REQUESTS];
    uint32_t frame_cnt;
    uint64_t look_ms;
    uint8_t layers[32]; /* hash of their names, as last opened */
};

int validating_attach(struct coordinator *c, struct dsdn_error *error);
int validating_open(struct coordinator *c, struct dsdn_error *error);
void validating_close(struct coordinator *c);

/* True: it is a request for the validator, and the caller must not release it. */
bool validating_take(struct coordinator *c, struct dsdn_carry_in *in);
int validating_tick(struct coordinator *c, struct dsdn_error *error);
void validating_status(const struct coordinator *c, struct dsdn_text *t);

#endif
