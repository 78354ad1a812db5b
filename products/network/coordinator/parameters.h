/* parameters.h: the parameters that a network begins with.  The command line overrides the profile, which overrides the values
 * recommended for a devnet or a public network. */
#ifndef DSDN_NETWORK_COORDINATOR_PARAMETERS_H
#define DSDN_NETWORK_COORDINATOR_PARAMETERS_H

#include "log/event.h"
#include "products/network/coordinator/profiles.h"

struct parameters {
    bool chosen[DSDN_PARAMETER_CNT];
    int64_t value[DSDN_PARAMETER_CNT];
    int64_t token_nano_usd;                 /* for the prices of a public profile; 0: $0.05 */
    uint64_t block_ms;                      /* as measured, for the periods in heights; 0: the usual */
    bool asks_for_daily_cost;               /* a ledger's mark for a default --daily-cost: gate_pilot, with its default value */
    uint8_t bytes[DSDN_PARAMETER_CNT * 64]; /* of the list */
};

/* parameters_add reads NAME=VALUE; false: there is none of this name, or it may not have this value. */
bool parameters_add(struct parameters *p, const char *text);

/* parameters_initial is the value of a parameter that the command line does not set; profile may be NULL. */
int64_t parameters_initial(uint32_t index, const struct profile *profile, bool devnet);

/* parameters_list is the field `params` of a genesis with this protocol version; it points into *p.  It leaves out default values, except a
 * chosen max_validators: a draft must show that resilience_guard is not to set it. */
struct dsdn_list parameters_list(struct parameters *p, const struct profile *profile, uint64_t protocol, bool devnet);

#endif
