/* genesis.h: --genesis, which is a genesis file or its hash.  64 hex digits are always a hash, so that a file
 * of that name, which came with the source, cannot stand in for it. */
#ifndef DSDN_AUDIT_PLAN_GENESIS_H
#define DSDN_AUDIT_PLAN_GENESIS_H

#include "products/audit/options.h"
#include "log/genesis.h"

bool genesis_is_hash(const char *given);

/* The hash, as it was given or of the file. */
int genesis_given_hash(const char *given, uint8_t hash[32], struct dsdn_error *error);

/* For a source that has no genesis of its own.  USAGE for a hash. */
int genesis_given_file(const char *given, struct dsdn_genesis *genesis, struct dsdn_error *error);

/* Compares --genesis, if it is given, with the genesis hash of `name`.  WRONG_GENESIS. */
int require_genesis(const struct audit_options *o, const uint8_t hash[32], const char *name,
                    struct dsdn_error *error);

#endif
