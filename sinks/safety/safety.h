/* safety.h: refuses parameter values that the log accepts but that would break a public network
 * (docs/reference/safe-values.md).  This is no rule of the protocol: programs ask before they sign. */
#ifndef DSDN_SINKS_SAFETY_SAFETY_H
#define DSDN_SINKS_SAFETY_SAFETY_H

#include "log/genesis.h"
#include "sinks/publish/draft.h"

/* Whether the environment has DSDN_UNSAFE=1. */
bool safety_variable_is_set(void);

struct safety {
    const struct dsdn_ev_genesis_declared *genesis; /* NULL: the network is unknown, so it only warns */
    const struct dsdn_state *state;                 /* NULL: the values of the genesis are assumed */
    bool unsafe;                                    /* only warn */
    void (*warn)(void *self, const char *text);     /* may be NULL */
    void *self;
    uint64_t block_ms; /* as measured; 0: the one that the genesis was made for is assumed */
};

/* These fail with USAGE, and say what would break and which values are safe.  A transaction is refused only
 * if it makes things worse at some height, counting the changes that are already scheduled. */
int safety_check_genesis(const struct safety *check, struct dsdn_error *error);
int safety_check_draft(const struct safety *check, const struct dsdn_draft *draft, struct dsdn_error *error);
int safety_check_bundle(const struct safety *check, struct dsdn_view bundle, struct dsdn_error *error);

#endif
