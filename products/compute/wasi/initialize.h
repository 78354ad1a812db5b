/* initialize.h: makes a module call the initializers that it exports for its host
 * (docs/formats/wasi-link.md).
 *
 * The machine calls only the start function and dsdn_run, and logs depend on that.  So the client adds a
 * start function. */
#ifndef DSDN_COMPUTE_WASI_INITIALIZE_H
#define DSDN_COMPUTE_WASI_INITIALIZE_H

#include "log/base.h"
#include "log/error.h"

/* dsdn_wasm_initialize gives a module, for free(), that first calls __wasm_call_ctors and _initialize.  *out
 * is NULL if `module` needs no change, which is so for every result, and for bytes that the loader refuses.
 * Fails with FORMAT or NO_MEMORY. */
int dsdn_wasm_initialize(struct dsdn_view module, uint8_t **out, size_t *len, struct dsdn_error *error);

/* dsdn_wasm_uncalled_initializer is the name of an initializer that the module exports and would not run, or
 * NULL. */
const char *dsdn_wasm_uncalled_initializer(struct dsdn_view module);

#endif
