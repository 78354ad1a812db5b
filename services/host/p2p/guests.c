#include "services/host/p2p/guests.h"

#include "adapters/p2p/guests.h"
#include "adapters/p2p/heights.h"
#include "services/host/p2p/pipes.h"
#include "statemachine/system.h"

void p2p_tick_guests(struct p2p *p)
{
    const struct dsdn_state *s = p2p_state(p);
    struct guest_height height = {.height = 0};
    struct heights_status status;
    if (!p->guests) return;
    if (s) {
        heights_status(p->heights, &status);
        height = (struct guest_height){.height = status.newest.height, .batches = dsdn_head(s)->sequence};
        memcpy(height.hash, dsdn_head(s)->batch_hash, 32);
    }
    guests_tick(p->guests, &height);
}

static int open_part(struct p2p *p, struct dsdn_error *error)
{
    const struct swarm_transport transport = pipes_transport(p);
    if (!p->listener) return DSDN_OK;
    int rc = guests_new(p->swarm, &transport, p->beacons, p->routing, &p->guests, error);
    if (!rc) listener_handle_guests(p->listener, pipes_accept_guest, p);
    return rc;
}

static void close_part(struct p2p *p)
{
    guests_free(p->guests);
    p->guests = NULL;
}

const struct p2p_part guests_part = {open_part, close_part};
