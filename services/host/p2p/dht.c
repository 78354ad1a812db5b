#include "services/host/p2p/dht.h"

#include "adapters/p2p/discovery.h"
#include "adapters/p2p/reach.h"
#include "services/host/p2p/heights.h"

#include <stdio.h>
#include <stdlib.h>

enum { POLLED = 8, POLL_MS = 5000 };

struct polled {
    char name[65]; /* a key in hex, or a service */
    struct dht_lookup *lookup;
    uint64_t until_ms;
};

struct dht_part {
    struct polled polled[POLLED];
};

/* The slot of that lookup, or else a free one; NULL: there is none. */
static struct polled *slot_of(struct p2p *p, const uint8_t *key, const char *service)
{
    struct polled *slot = NULL;
    char name[sizeof slot->name];
    if (key)
        dsdn_hex_encode(key, 32, name);
    else
        (void)snprintf(name, sizeof name, "%s", service);
    for (struct polled *e = p->dht_part->polled; e < p->dht_part->polled + POLLED; e++) {
        if (swarm_now(p->swarm) >= e->until_ms) dht_release(e->lookup), e->lookup = NULL;
        if (e->lookup ? strcmp(e->name, name) == 0 : !slot) slot = e;
    }
    if (slot) memcpy(slot->name, name, strlen(name) + 1);
    return slot;
}

bool p2p_look_up(struct p2p *p, const uint8_t *key, const char *service, struct dht_result *out)
{
    struct polled *slot = slot_of(p, key, service);
    if (slot && !slot->lookup) slot->lookup = key ? dht_find_record(p->dht, key) : dht_find_service(p->dht, service);
    if (!slot || !slot->lookup) return false;
    slot->until_ms = swarm_now(p->swarm) + POLL_MS;
    *out = *dht_result(slot->lookup);
    return true;
}

void p2p_end_lookup(struct p2p *p, const uint8_t *key, const char *service)
{
    struct polled *slot = slot_of(p, key, service);
    if (slot) dht_release(slot->lookup), slot->lookup = NULL;
}

static const struct peer_record *record(void *self)
{
    const struct p2p *p = self;
    return discovery_record(p->discovery);
}

/* Peers on one machine do not dial back, and need not. */
static uint16_t reachable(void *self)
{
    const struct p2p *p = self;
    const struct reach_status *s = p->reach ? reach_status(p->reach) : NULL;
    const struct peer_record *own = discovery_record(p->discovery);
    if (s && (s->state == REACH_DIRECT || s->state == REACH_MAPPED)) return s->address.port;
    return s && own->address_cnt == 1 && ip_scope(own->addresses) == IP_LOOPBACK ? own->addresses[0].port : 0;
}

static int open_dht(struct p2p *p, struct dsdn_error *error)
{
    const struct dht_options options = {.key = p->options.key, .record = record, .reachable = reachable, .self = p};
    if (!(p->dht_part = calloc(1, sizeof *p->dht_part))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the DHT");
    int rc = dht_open(p->swarm, &options, &p->dht, error);
    if (rc || !p->listener) return rc;
    (void)dht_announce(p->dht, "network", NULL);
    if (p2p_keeps_all_history(p)) (void)dht_announce(p->dht, "history", NULL);
    return DSDN_OK;
}

static void close_dht(struct p2p *p)
{
    dht_close(p->dht);
    free(p->dht_part);
    p->dht = NULL;
    p->dht_part = NULL;
}

const struct p2p_part dht_part = {open_dht, close_dht};
