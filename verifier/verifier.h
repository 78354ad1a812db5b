/* verifier.h: what the files of the WebAssembly module share.  host.h has its imports and exports. */
#ifndef DSDN_VERIFIER_VERIFIER_H
#define DSDN_VERIFIER_VERIFIER_H

#include "log/error.h"
#include "sinks/files/format.h"

/* Makes the hash functions use vector instructions, if those pass their self-test. */
void verifier_use_simd(void);

/* Checks that the host's input is the public file with the hash `object`, and describes it in *file.  The object also covers the
 * name, the media type and the erasure code; every code is tried, and both `type` and none.  PROOF if it is another file. */
int verifier_check_file(const char *name, const char *type, const uint8_t object[32], struct dsdn_file *file,
                        struct dsdn_error *error);

#endif
