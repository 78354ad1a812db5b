/* parameters.h: the parameters that a network begins with: those of development networks on a devnet, and what the command line
 * says. */
#ifndef DSDN_SERVICES_COORDINATOR_PARAMETERS_H
#define DSDN_SERVICES_COORDINATOR_PARAMETERS_H

#include "log/event.h"
#include "log/genesis.h"

struct parameters {
    bool chosen[DSDN_PARAMETER_CNT];
    int64_t value[DSDN_PARAMETER_CNT];
    uint8_t bytes[DSDN_PARAMETER_CNT * 64]; /* of the list */
};

/* parameters_add reads NAME=VALUE; false: there is none of this name, or it may not have this value. */
bool parameters_add(struct parameters *p, const char *text);

/* parameters_list is the field `params` of a genesis with this protocol version; it points into *p. */
struct dsdn_list parameters_list(struct parameters *p, uint64_t protocol, bool devnet);

#endif
