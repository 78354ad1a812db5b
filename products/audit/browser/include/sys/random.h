/* In the WebAssembly build, random bytes come from the host. */
#ifndef DSDN_VERIFIER_SYS_RANDOM_H
#define DSDN_VERIFIER_SYS_RANDOM_H

#include "products/audit/browser/host.h"

#define getrandom(bytes, len, flags) (host_random(bytes, len), (len))

#endif
