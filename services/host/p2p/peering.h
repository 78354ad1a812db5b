/* peering.h: from --join, --peers and DATA/dsdn.toml to an open p2p and to what the follower trusts, for daemons and the client
 * alike (docs/reference/peers.md).
 *
 *     peering_resolve     settings; unless `joined` is set then, nothing else is needed
 *     peering_genesis     finds or fetches the genesis, and checks that all sources name one network
 *     p2p_open            with peering_p2p_options
 *     follower_open       after peering_trust
 *     peering_save        only now, so that a start with the wrong network leaves nothing behind */
#ifndef DSDN_SERVICES_HOST_P2P_PEERING_H
#define DSDN_SERVICES_HOST_P2P_PEERING_H

#include "services/host/follower.h"
#include "services/host/options.h"
#include "services/host/p2p/config.h"
#include "services/host/p2p/p2p.h"

enum peering_program { PEERING_CLIENT, PEERING_FOLLOWER, PEERING_NODE, PEERING_VALIDATOR, PEERING_COORDINATOR, PEERING_BOOTSTRAP };

/* Zeroed before peering_resolve. */
struct peering {
    bool joined;
    bool is_first;      /* there is no dsdn.toml yet */
    bool is_unverified; /* the genesis was fetched in this run, and its hash is only a peer's word */
    enum peering_program program;
    const char *dir;
    struct config config; /* dsdn.toml with the options applied, which peering_save writes */
    struct config dialed; /* its peers and seeds, and those of peers.toml */
    char listen[TICKET_ADDRESS_CAP + 8];
    const char *seat; /* HOST:PORT at which its committee reaches the peer port; may be NULL */

    const char *genesis_file;          /* NULL: a bootstrap node that has none */
    char own_genesis[CONFIG_PATH_CAP]; /* DATA/genesis.json */
    bool wrote_genesis;                /* it is removed again unless dsdn.toml gets written */
    uint8_t (*validators)[32];
};

/* dir must outlive g.  USAGE; WRONG_GENESIS: --join names another network than dsdn.toml. */
int peering_resolve(struct peering *g, const struct peering_options *o, enum peering_program program, const char *dir,
                    struct dsdn_error *error);
void peering_free(struct peering *g);

/* peering_has_settings: the directory has a dsdn.toml. */
bool peering_has_settings(const char *dir);
/* peering_is_bootstrap: it has one, with that role. */
bool peering_is_bootstrap(const char *dir);

struct peering_fetch {
    const struct dsdn_lines *lines;
    uint32_t timeout_ms;           /* 0: it logs a warning and keeps trying */
    bool (*cancelled)(void *self); /* may be NULL */
    void *self;
};

/* file: the genesis that the user gave, which must outlive g; NULL: DATA/genesis.json, which is fetched if it is missing. */
int peering_genesis(struct peering *g, const char *file, const struct peering_fetch *fetch, struct dsdn_error *error);

/* key NULL: a random one. */
struct p2p_options peering_p2p_options(const struct peering *g, const struct dsdn_sign_key *key);
/* peering_trust sets the genesis and the start, and the trusted header unless there is one.  Set `url` first. */
void peering_trust(const struct peering *g, struct follower_options *follower);

/* peering_save writes dsdn.toml at the first start.  port: the one that the listener got. */
int peering_save(struct peering *g, uint16_t port, struct dsdn_error *error);

#endif
