/* dht.c: the protocol's callbacks, and the short links that it dials. */
#include "adapters/p2p/dht_private.h"

#include <stdlib.h>

enum { IDLE_MS = 2000, REUSE_MS = SWARM_SHORT_MS / 2, REVIEW_MS = 5000 };

bool dht_is_registered(const struct dht *d, const uint8_t key[32])
{
    struct standing standing;
    (void)swarm_standing(d->swarm, key, &standing);
    return standing.role != ROLE_NONE;
}

/* A mapped port exists only outside the router. */
uint16_t dht_port_for(const struct dht *d, const struct swarm_peer *peer)
{
    enum ip_scope scope = ip_scope(&peer->address);
    return d->port && (scope == IP_LOOPBACK || scope == IP_PRIVATE) ? swarm_options(d->swarm)->port : d->port;
}

void dht_reject(struct dht *d, struct swarm_peer *peer, const char *why)
{
    d->counters.false_records++;
    dht_table_note(d, peer, 0);
    swarm_ban(peer, why);
}

/* ---- visits ---- */

static struct dht_visit *visit_of(struct dht *d, uint64_t id)
{
    for (struct dht_visit *v = d->visits; v < d->visits + d->visit_cnt; v++)
        if (v->id == id) return v;
    return NULL;
}

struct dht_visit *dht_visit(struct dht *d, const uint8_t key[32], const struct ip_port *address)
{
    uint64_t now_ms = swarm_now(d->swarm);
    struct dht_visit *v = d->visits;
    for (; v < d->visits + d->visit_cnt; v++)
        if (dsdn_equal32(v->key, key) && ip_equal(&v->address, address) && (!v->peer || now_ms - v->peer->since_ms < REUSE_MS)) return v;
    uint64_t id = d->visit_cnt < DHT_VISITS ? swarm_dial_short(d->swarm, address, key) : 0;
    if (!id) return NULL;
    *v = (struct dht_visit){.id = id, .address = *address};
    memcpy(v->key, key, 32);
    d->visit_cnt++;
    d->counters.dials++;
    return v;
}

static void end_idle_visits(struct dht *d)
{
    uint64_t idle_ms = d->lookups && d->visit_cnt < DHT_VISITS ? IDLE_MS : 0;
    for (uint32_t i = d->visit_cnt; i--;) {
        struct dht_visit *v = &d->visits[i];
        if (!v->peer || v->open || swarm_now(d->swarm) - v->used_ms < idle_ms) continue;
        swarm_disconnect(v->peer, BYE_PEX_COMPLETED, "the lookup is done");
        *v = d->visits[--d->visit_cnt];
    }
}

/* ---- callbacks ---- */

static void on_up(void *self, struct swarm_peer *peer)
{
    struct dht *d = self;
    struct dht_visit *v = visit_of(d, peer->id);
    if (!v) return;
    v->peer = peer;
    v->used_ms = swarm_now(d->swarm);
    dht_table_reached(d, v->key, &v->address, true);
    for (struct dht_lookup *l = d->lookups; l; l = l->next) dht_lookup_visited(l, peer->id, peer);
}

/* A request that fails with its link must not be sent on that link again. */
static void forget_visit(struct dht *d, uint64_t id)
{
    struct dht_visit *v = visit_of(d, id);
    if (v) *v = d->visits[--d->visit_cnt];
}

static void on_ended(void *self, const struct swarm_end *end)
{
    struct dht *d = self;
    const struct dht_visit *v = visit_of(d, end->id);
    if (!v) return;
    if (!end->was_up && end->reason != BYE_TOO_MANY_PEERS) dht_table_reached(d, v->key, &v->address, false);
    forget_visit(d, end->id);
    for (struct dht_lookup *l = d->lookups; l; l = l->next) dht_lookup_visited(l, end->id, NULL);
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    if (m->request) dht_serve(self, peer, m);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct dht *d = self;
    struct dht_visit *v = visit_of(d, peer->id);
    if (v) v->open--, v->used_ms = swarm_now(d->swarm);
    if (r->status == SWARM_CLOSED) forget_visit(d, peer->id);
    if (r->status == SWARM_TIMEOUT || r->status == SWARM_UNSUPPORTED) dht_table_note(d, peer, 0);
    for (struct dht_lookup *l = d->lookups; l; l = l->next) dht_lookup_response(l, peer, r);
}

static void on_tick(void *self)
{
    struct dht *d = self;
    d->port = d->options.reachable(d->options.self);
    if (swarm_now(d->swarm) >= d->review_ms) {
        d->review_ms = swarm_now(d->swarm) + REVIEW_MS;
        for (uint32_t i = 0; i < d->contact_cnt; i++) d->contacts[i].registered = dht_is_registered(d, d->contacts[i].key);
        dht_store_review(d);
    }
    for (struct dht_lookup *l = d->lookups; l; l = l->next) dht_lookup_advance(l);
    dht_publish(d);
    dht_table_check(d);
    end_idle_visits(d);
}

static const struct swarm_kind kinds[] = {{KIND_FIND_NODE, LANE_CONTROL, DHT_HEAD_LEN + 64, DHT_RESPONSE_MAX, false},
                                          {KIND_DHT_GET, LANE_CONTROL, DHT_HEAD_LEN + 64, DHT_RESPONSE_MAX, false},
                                          {KIND_DHT_PUT, LANE_CONTROL, DHT_HEAD_LEN + PEER_RECORD_MAX, 64, false},
                                          {0, LANE_CONTROL, 0, 0, false}};

static const struct swarm_protocol protocol = {.kinds = kinds,
                                               .capabilities = DHT_CAPABILITY,
                                               .short_links = true,
                                               .up = on_up,
                                               .message = on_message,
                                               .response = on_response,
                                               .ended = on_ended,
                                               .tick = on_tick};

/* ---- start and end ---- */

int dht_open(struct swarm *s, const struct dht_options *options, struct dht **dht, struct dsdn_error *error)
{
    struct dht *d = calloc(1, sizeof *d);
    *dht = NULL;
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the DHT");
    d->swarm = s;
    d->options = *options;
    d->publication_cnt = 1;
    memcpy(d->publications[0].target, swarm_options(s)->key, 32);
    int rc = swarm_add(s, &protocol, d, error);
    if (rc)
        free(d);
    else
        *dht = d;
    return rc;
}

void dht_close(struct dht *d)
{
    if (!d) return;
    swarm_remove(d->swarm, &protocol);
    while (d->lookups) dht_release(d->lookups);
    for (uint32_t i = 0; i < d->value_cnt; i++) free(d->values[i]);
    free(d->values);
    free(d->contacts);
    free(d);
}

struct dht_counters dht_counters(const struct dht *d)
{
    struct dht_counters c = d->counters;
    c.serving = d->port != 0;
    c.contacts = d->confirmed_cnt;
    for (uint32_t i = 0; i < d->value_cnt; i++) c.records += d->values[i]->type == DHT_RECORD;
    c.services = d->value_cnt - c.records;
    return c;
}
