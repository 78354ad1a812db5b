/* adapter.h: the WASI adapter, compiled from the folder adapter/ by scripts/wasi-adapter (docs/formats/wasi.md). */
#ifndef DSDN_COMPUTE_WASI_ADAPTER_H
#define DSDN_COMPUTE_WASI_ADAPTER_H

#include "log/base.h"

/* Any change to the module changes the hashes of all linked programs, and needs a new version. */
#define DSDN_WASI_ADAPTER_VERSION 1u

struct dsdn_view dsdn_wasi_adapter(void);

#endif
