/* profiles.h: the genesis profiles.  Each names a network's economic parameters and the pools that its first tokens are
 * allocated from (docs/reference/profiles.md). */
#ifndef DSDN_NETWORK_COORDINATOR_PROFILES_H
#define DSDN_NETWORK_COORDINATOR_PROFILES_H

#include "log/genesis.h"

#define PROFILE_NAMES "mainnet pilot computechain testnet devnet"

enum { PROFILE_POOLS_MAX = 3 };

struct profile_pool {
    const char *name; /* NULL: no further pool */
    uint64_t units;
    uint64_t vest_s; /* every allocation from the pool vests over this period; 0: none has to */
};

struct profile_setting {
    uint32_t parameter; /* DSDN_PARAMETER_CNT: no further setting */
    int64_t value;
};

struct profile {
    const char *name, *summary;
    const struct profile *base; /* its settings apply unless this profile has its own; may be NULL */
    const struct profile_setting *settings;
    enum dsdn_profile chain_profile;
    /* Stakes, and allocations that name no pool, come from the first pool. */
    struct profile_pool pools[PROFILE_POOLS_MAX];
    uint64_t stake; /* of a validator that names none */
    bool faucet;    /* whether the network is meant to give tokens away */
};

/* profile_find fails with USAGE, and lists the profiles, if there is none of this name. */
int profile_find(const char *name, const struct profile **profile, struct dsdn_error *error);

/* profile_setting returns false if the profile, which may be NULL, does not set this parameter. */
bool profile_setting(const struct profile *profile, uint32_t parameter, int64_t *value);

/* profile_needs_recovery is false for NULL and for the profiles of trials, whose networks may depend on one key. */
bool profile_needs_recovery(const struct profile *profile);

/* Both take NULL for a network without a profile.  profile_stake is the stake of a validator that names none: at least a tenth
 * above the minimum, so that one slash does not remove it. */
bool profile_is_public(const struct profile *profile);
uint64_t profile_stake(const struct profile *profile, const struct dsdn_ev_genesis_declared *g);

/* profile_write writes one profile as a JSON object, with every parameter that its genesis declares.  If name is NULL, it
 * writes the names and summaries of all. */
int profile_write(const char *name, struct dsdn_text *out, struct dsdn_error *error);

#endif
