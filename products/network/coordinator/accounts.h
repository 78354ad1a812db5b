/* accounts.h: who has tokens when a network begins: the balances and the stakes of a genesis. */
#ifndef DSDN_NETWORK_COORDINATOR_ACCOUNTS_H
#define DSDN_NETWORK_COORDINATOR_ACCOUNTS_H

#include "products/network/coordinator/profiles.h"

enum { ACCOUNTS_POOL_MAX = 16, ACCOUNTS_NAME_MAX = 64 }; /* bytes of a pool's and of a validator's name */

#define ACCOUNTS_REST   UINT64_MAX                    /* as units: all that the others leave of the pool */
#define ACCOUNTS_VEST_S (UINT64_C(100) * 365 * 86400) /* the longest vesting period */

struct genesis_account {
    uint8_t key[32];
    uint64_t units;
    uint64_t vest_s, cliff_s;         /* counted from the genesis time; vest_s 0: as the pool requires */
    char pool[ACCOUNTS_POOL_MAX + 1]; /* "": the profile's first pool */
    const char *source;               /* the option or file that it comes from, for error messages */
};

struct genesis_validator {
    uint8_t key[32];
    uint64_t units; /* 0: the profile's usual stake */
    char name[ACCOUNTS_NAME_MAX + 1];
    const char *source;
};

/* Initialize it with zeros. */
struct accounts {
    struct genesis_account *balances;
    struct genesis_validator *validators;
    uint32_t balance_cnt, validator_cnt, balance_cap, validator_cap;
    bool equips_members; /* on a public profile, committee members get the usual stake and a balance if they have none */
};

void accounts_free(struct accounts *a);

/* These fail with TOO_LARGE if a genesis has no room for more. */
int accounts_put_balance(struct accounts *a, const struct genesis_account *balance, struct dsdn_error *error);
int accounts_put_validator(struct accounts *a, const struct genesis_validator *validator, struct dsdn_error *error);

/* accounts_read_balance reads TOKENS|rest[,pool=NAME][,vest=SECONDS][,cliff=SECONDS]; the key and the source stay. */
bool accounts_read_balance(const char *text, struct genesis_account *balance);
/* accounts_read_name fails if the name is too long, is not UTF-8, or has a control character. */
bool accounts_read_name(const char *text, struct genesis_validator *validator);

/* The values of options; false if the text is invalid.  accounts_add reads KEY=BALANCE, accounts_add_faucet KEY[=BALANCE],
 * and accounts_add_validator KEY[=TOKENS][,NAME]. */
bool accounts_add(struct accounts *a, const char *text);
bool accounts_add_faucet(struct accounts *a, const char *text);
bool accounts_add_validator(struct accounts *a, const char *text);

/* accounts_declare makes the genesis that is `base` with these balances and stakes added.  A validator that `base` has without
 * stake can be given one.
 *
 * With a profile, which may be NULL, the result does not depend on the order of the accounts, and no pool may be exceeded.
 * If `complete`, every pool must also be used up. */
int accounts_declare(const struct accounts *a, const struct profile *profile, bool complete,
                     const struct dsdn_ev_genesis_declared *base, struct dsdn_genesis *genesis, struct dsdn_error *error);

#endif
