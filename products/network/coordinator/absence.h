/* absence.h: members of the fallback layers that did not answer their last request. */
#ifndef DSDN_NETWORK_COORDINATOR_ABSENCE_H
#define DSDN_NETWORK_COORDINATOR_ABSENCE_H

#include <stdint.h>

struct coordinator;

uint32_t absence_count(const struct coordinator *c);

/* absence_turn logs who is absent, and whether the others can still certify batches. */
void absence_turn(struct coordinator *c);

#endif
