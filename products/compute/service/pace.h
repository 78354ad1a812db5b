/* pace.h: spaces out the saves of a service that is short of tokens.  A pure function. */
#ifndef DSDN_COMPUTE_SERVICE_PACE_H
#define DSDN_COMPUTE_SERVICE_PACE_H

#include <stdint.h>

enum { PACE_RESERVE = 8 /* saves whose fees are kept for moves and for the last save */ };

struct service_funds {
    uint64_t saves, most_saves; /* that the balance pays for: now, and at its highest */
    uint64_t left_ms;           /* of the contract */
    uint32_t save_s;
};

/* The least time between two periodic saves.  0: there are enough tokens.  UINT64_MAX: only the reserve. */
uint64_t service_pace_ms(struct service_funds funds);

#endif
