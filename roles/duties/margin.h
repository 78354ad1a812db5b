/* margin.h: how much more a network can take (docs/reference/network-status.md, "Margins").
 *
 * Both results are pure functions of a whole state and of what its hosts can do.  No rule depends on them:
 * they are for `dsdn network status`, the metrics, the dashboard and the check of parameter changes. */
#ifndef DSDN_ROLES_DUTIES_MARGIN_H
#define DSDN_ROLES_DUTIES_MARGIN_H

#include "roles/duties/hosts.h"

/* ---- stake_price.c ---- */

#define DSDN_NO_STAKE UINT64_MAX /* the whole supply would not do it */

enum { DSDN_CHEAP_BPS = 200 }; /* of the supply */
enum dsdn_attack { DSDN_STOP_COMMITTEE, DSDN_STOP_ROOTS, DSDN_SIGN_ROOT, DSDN_ATTACKS };

/* What an outsider must stake on new keys, in base units, if all present validators work. */
struct dsdn_stake_prices {
    uint64_t least[DSDN_ATTACKS];
    uint64_t supply;
    enum dsdn_attack cheapest;
    bool is_cheap; /* that one is below DSDN_CHEAP_BPS */
};

/* `parameters` are the state's own, or those after a change. */
struct dsdn_stake_prices dsdn_stake_prices(const struct dsdn_state *s, const int64_t *parameters);

/* What follows "could" in a message. */
const char *dsdn_attack_words(enum dsdn_attack attack);

/* ---- margin.c ---- */

enum dsdn_presence { DSDN_UNCHECKED, DSDN_PRESENT, DSDN_ABSENT };
enum dsdn_function {
    DSDN_ORDERING,
    DSDN_ROOTS,
    DSDN_FALLBACK,
    DSDN_HISTORY,
    DSDN_GOVERNANCE,
    DSDN_FUNCTIONS
};

struct dsdn_observer {
    enum dsdn_presence (*can)(const void *self, const uint8_t key[32], enum dsdn_ability ability);
    const void *self;
    bool is_devnet; /* no stake is too cheap there */
};

struct dsdn_margin {
    uint32_t members; /* 0: the network does not have this function */
    uint32_t absent, unchecked;
    int32_t spare; /* members that it can lose, whichever they are; -1: too many are absent already */
};

struct dsdn_margins {
    struct dsdn_margin of[DSDN_FUNCTIONS];
    bool is_redundant; /* the network is meant to survive a loss */
    struct dsdn_stake_prices prices;
};

struct dsdn_margins dsdn_margins(const struct dsdn_state *s, const struct dsdn_observer *o);

/* A redundant network lacks a margin without a spare member, and any other once the function has stopped.
 * Hosts that do not tell their history add nothing to that margin, but raise no alarm either. */
static inline bool dsdn_margin_lacks(const struct dsdn_margins *m, enum dsdn_function f)
{
    int32_t at_most = m->of[f].spare + (f == DSDN_HISTORY ? (int32_t)m->of[f].unchecked : 0);
    return m->of[f].members && at_most < (m->is_redundant ? 1 : 0);
}

/* A validator that the observer has not checked is judged by its reports in the log. */
enum dsdn_presence dsdn_validator_presence(const struct dsdn_state *s, const struct dsdn_observer *o,
                                           const uint8_t key[32], enum dsdn_ability ability);

/* The log shows that the key is, or was, that of a validator or of the sequencer. */
bool dsdn_key_is_online(const struct dsdn_state *s, const uint8_t key[32]);

#endif
