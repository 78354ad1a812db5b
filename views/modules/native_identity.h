/* native_identity.h: the identity of a native module's rules (docs/formats/ledger-rules.md). */
#ifndef DSDN_VIEWS_MODULES_NATIVE_IDENTITY_H
#define DSDN_VIEWS_MODULES_NATIVE_IDENTITY_H

#include "log/base.h"

/* Hashes what a shared object loads, without its build id and without `stamp`, the bytes that name a release
 * of DSDN.  The file has a whole ELF header, and its section headers lie within it. */
void native_identity(struct dsdn_view file, struct dsdn_view stamp, uint8_t identity[32]);

#endif
