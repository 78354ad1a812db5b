/* hosting.h: simulated nodes run no guests, so a scenario answers the requests of a service's owner. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_HOSTING_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_HOSTING_H

#include "products/compute/service/request.h"

/* NULL: no node answers. */
extern struct service_status (*hosting_answer)(enum service_request kind);

#endif
