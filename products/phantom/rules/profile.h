/* profile.h: the constants of a network, and the genesis of the hub and of a shard.
 *
 * A profile is a `struct phantom_row_profile`: the constants of profile.def and the hashes of tables.def.  It is encoded in
 * the genesis field `profile`, and is the only row of table `profile`. */
#ifndef PHANTOM_RULES_PROFILE_H
#define PHANTOM_RULES_PROFILE_H

#include "products/phantom/rules/catalogue.h"

#define PHANTOM_PROFILE_MAGIC "phantom1" /* the first 8 bytes of the genesis field */

static inline const struct phantom_row_profile *phantom_profile(const struct dsdn_state *s)
{
    return phantom_profile_at(s, 0);
}

static inline bool phantom_is_hub(const struct dsdn_state *s)
{
    return phantom_profile(s)->shard == PHANTOM_HUB;
}

struct phantom_constant {
    const char *name, *doc;
    size_t offset; /* of its uint64_t in the profile */
    uint64_t value, least, most;
};
extern const struct phantom_constant phantom_constants[]; /* ends with a NULL name */

/* Fills in the defaults for a hub of the network "phantom".  All hashes are zero. */
void phantom_profile_default(struct phantom_row_profile *profile);
/* Sets a constant by its name.  USAGE for an unknown name or a value out of range. */
int phantom_profile_set(struct phantom_row_profile *profile, const char *name, uint64_t value, struct dsdn_error *error);
/* Reads and validates the profile of a genesis.  FORMAT if it is not a Phantom genesis, otherwise MALFORMED. */
int phantom_profile_decode(const struct dsdn_ev_genesis_declared *genesis, struct phantom_row_profile *profile,
                           struct dsdn_error *error);

/* Makes a genesis whose first committee is `seats`: 1 to 64 Ed25519 keys of 32 bytes, in any order.  The genesis has them
 * in ascending order.  Release it with dsdn_genesis_free. */
int phantom_genesis_make(struct dsdn_genesis *genesis, const struct phantom_row_profile *profile, const uint8_t *seats,
                         uint32_t seat_cnt, struct dsdn_error *error);
/* Computes only the hash of that genesis, for a valid profile.  It does not allocate. */
void phantom_genesis_hash(const struct phantom_row_profile *profile, const uint8_t *seats, uint32_t seat_cnt, uint8_t hash[32]);

#endif
