/* genesis.h: creates the genesis of a new network (`dsdn-coordinator init`). */
#ifndef DSDN_NETWORK_COORDINATOR_GENESIS_H
#define DSDN_NETWORK_COORDINATOR_GENESIS_H

#include "log/batch.h"
#include "products/network/coordinator/accounts.h"
#include "products/network/coordinator/parameters.h"
#include "sinks/publish/approver_options.h"

/* The chain ID of dsdn-devnet and of `serve --mock-da`.  Only a network on this chain has the development parameters and admits
 * nodes automatically. */
#define GENESIS_DEVNET_CHAIN "devnet-1"

#define GENESIS_LEVEL_DEFAULT UINT64_MAX /* 2 with a profile, otherwise 0 */

enum { GENESIS_KEYS_MAX = 64, GENESIS_CHAIN_ID_CAP = 80 };

struct genesis_keys {
    uint8_t keys[GENESIS_KEYS_MAX][32]; /* public, in any order */
    uint32_t cnt;
};

/* genesis_keys_sorted sorts the keys, and returns them as the list of an event. */
struct dsdn_list genesis_keys_sorted(struct genesis_keys *k);

struct genesis_options {
    const char *output;  /* file, which must not exist; "-": standard output */
    const char *network; /* its name */
    uint64_t protocol;   /* DSDN_PROTOCOL */
    uint64_t level;      /* feature level, or GENESIS_LEVEL_DEFAULT */
    const char *profile; /* its name; NULL: none */
    bool draft;          /* write the draft of a genesis ceremony (entries.h) */
    bool faucet;         /* one of the accounts was given as a faucet */
    bool is_private, is_public; /* a ledger needs exactly one (genesis_private.h) */
    bool no_recovery;    /* neither add nor require a quorum set, several founders and rotation (resilience.h) */

    /* The network starts at the newest block of this Celestia node. */
    const char *da, *token_file;
    const char *chain_id;     /* NULL: that of the node's headers, */
    const char *chain_prefix; /* which must begin with this, unless it is NULL too */
    const uint8_t *ns;
    uint32_t timeout_ms, poll_ms; /* 0: the default */
    const struct dsdn_origin *start; /* instead of a node: a header of chain_id; may be NULL */

    const char *key;       /* file with the sequencer's key; created if it does not exist */
    const char *committee; /* instead of `key`: the file that a key ceremony wrote */
    uint64_t stake;        /* of each committee member, in base units */

    struct accounts accounts;
    struct parameters parameters;
    struct genesis_keys founders; /* none: the members, the validators or the sequencer, except on a devnet */
    struct approver_options approvers; /* of a ledger */
    struct genesis_keys validators, emergency;
    struct genesis_keys operators; /* are listed, and so recommended (first_operators.h) */
    uint64_t quorum_threshold; /* percent */
    bool unsafe;               /* only warn of unsafe parameter values */

    /* Receives progress and warnings; `important` ones should be shown even with --quiet.  May be NULL. */
    void (*notice)(void *self, bool important, const char *text);
    void *self;
};

struct genesis_created {
    uint8_t hash[32]; /* of the genesis, or of the draft */
    uint64_t da_start;
    char chain_id[GENESIS_CHAIN_ID_CAP];
};

struct genesis_primary {
    struct dsdn_da *da; /* the caller closes it, unless opening failed */
    struct dsdn_origin newest;
    uint64_t block_ms; /* 0: not known */
    char chain_id[GENESIS_CHAIN_ID_CAP];
};

/* Connects to the options' node and reads its newest header, on the node's word: whoever makes a network decides where it begins. */
int genesis_open_primary(const struct genesis_options *options, struct genesis_primary *primary, struct dsdn_error *error);

/* Refuses an outdated protocol version (roles/protocol.h) for a new storage network. */
int genesis_check_protocol(uint64_t protocol, struct dsdn_error *error);

/* Refuses unsafe parameter values (sinks/safety/safety.h). */
int genesis_check_safety(const struct genesis_options *options, const struct dsdn_ev_genesis_declared *g, struct dsdn_error *error);

int genesis_create(const struct genesis_options *options, struct genesis_created *created, struct dsdn_error *error);

#endif
