/* parts.c: the protocols that every peer runs. */
#include "adapters/p2p/gossip.h"
#include "services/host/p2p/certified.h"
#include "services/host/p2p/dht.h"
#include "services/host/p2p/discovery.h"
#include "services/host/p2p/genesis.h"
#include "services/host/p2p/guests.h"
#include "services/host/p2p/heights.h"
#include "services/host/p2p/p2p.h"
#include "services/host/p2p/quic.h"
#include "services/host/p2p/promises.h"
#include "services/host/p2p/reach.h"
#include "services/host/p2p/routes.h"
#include "services/host/p2p/rows.h"
#include "services/host/p2p/snapshots.h"

static int open_gossip(struct p2p *p, struct dsdn_error *error)
{
    return gossip_open(p->swarm, &p->gossip, error);
}

static void close_gossip(struct p2p *p)
{
    gossip_close(p->gossip);
}

static const struct p2p_part gossip_part = {open_gossip, close_gossip};

/* Opened in this order, and closed in reverse. */
static const struct p2p_part *const parts[] = {
    &discovery_part,
    &reach_part,
    &quic_part,
    &dht_part,
    &genesis_part,
    &lan_part,
    &heights_part,
    &snapshots_part,
    &log_part,
    &certified_part,
    &gossip_part,
    &transactions_part,
    &guests_part,
    &promises_part,
    &routes_part,
    &rows_part,
    NULL,
};

int p2p_open_parts(struct p2p *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; parts[i] && !rc; i++) rc = parts[i]->open(p, error);
    return rc;
}

void p2p_close_parts(struct p2p *p)
{
    for (size_t i = sizeof parts / sizeof *parts - 1; i > 0; i--) parts[i - 1]->close(p);
}
