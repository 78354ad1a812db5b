/* genesis.h: the genesis in the peer network.  A p2p serves its follower's; without one, DATA/genesis.json or what it is given. */
#ifndef DSDN_SERVICES_HOST_P2P_GENESIS_H
#define DSDN_SERVICES_HOST_P2P_GENESIS_H

#include "log/genesis.h"
#include "services/host/p2p/p2p.h"

#include <signal.h>

extern const struct p2p_part genesis_part;

/* p2p_serve_genesis serves a copy from now on.  WRONG_GENESIS: options.genesis names another. */
int p2p_serve_genesis(struct p2p *p, const struct dsdn_genesis *genesis, struct dsdn_error *error);

/* p2p_fetch_genesis turns the p2p until a dialled peer has sent the genesis of options.genesis.  If that is zero, it takes the first
 * dialled peer's word: show genesis->hash to the user.  The caller frees *genesis after a success.
 * IO after timeout_ms, with what was tried; INTERRUPTED once *stopped is set (it may be NULL). */
int p2p_fetch_genesis(struct p2p *p, uint32_t timeout_ms, const volatile sig_atomic_t *stopped, struct dsdn_genesis *genesis,
                      struct dsdn_error *error);

#endif
