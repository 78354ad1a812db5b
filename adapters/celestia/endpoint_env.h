/* endpoint_env.h: timeout and retry settings from the environment, the same for every program. */
#ifndef DSDN_ADAPTERS_CELESTIA_ENDPOINT_ENV_H
#define DSDN_ADAPTERS_CELESTIA_ENDPOINT_ENV_H

#include "adapters/celestia/endpoint.h"

/* Applies DA_TIMEOUT_MS, DA_RETRY_COUNT and DA_RETRY_DELAY_MS to the settings that `options` leaves at 0.
 * Returns USAGE, naming the variable, for a value that is not a number in its range. */
int dsdn_endpoint_apply_env(struct dsdn_endpoint *endpoint, const struct dsdn_endpoint_options *options,
                            struct dsdn_error *error);

/* Returns 0, which stands for the variable's value, if that variable is set, and `otherwise` if it is not. */
uint32_t dsdn_endpoint_env_or(const char *variable, uint32_t otherwise);

#endif
