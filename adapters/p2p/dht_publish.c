/* dht_publish.c: what a peer does by itself: it publishes its record and its services, and fills its buckets. */
#include "adapters/p2p/dht_private.h"

enum {
    RETRY_MS = 2000,     /* the first pause after fewer than k servers have taken a value */
    SETTLE_MS = 600000,  /* the first pause otherwise */
    RENEW_SERVICE_MS = 8 * DHT_HOUR_MS, /* all providers of a service go to the same servers */
    FEW = 3,
};

/* ---- signing ---- */

/* A listener on all interfaces is offered at the address of our record, or else at the one that a peer of our choice sees. */
static bool locate(const struct dht *d, const struct dht_publication *p, const struct peer_record *own, enum ip_scope scope, struct ip_port *out)
{
    *out = p->at;
    if (!p->at.port && !d->port) return false;
    if (ip_scope(out) != IP_INVALID) return peer_address_usable(out, scope);
    if (own->address_cnt) *out = own->addresses[0];
    for (const struct swarm_peer *peer = NULL; ip_scope(out) == IP_INVALID && (peer = swarm_next(d->swarm, peer));)
        if (peer->outbound && ip_scope(&peer->hello.seen) >= scope) *out = peer->hello.seen;
    out->port = p->at.port ? p->at.port : own->address_cnt ? own->addresses[0].port : 0;
    return peer_address_usable(out, scope);
}

size_t dht_publication_sign(const struct dht *d, const struct dht_publication *p, enum ip_scope scope, uint8_t out[PEER_RECORD_MAX])
{
    const struct peer_record own = dht_record_within(d->options.record(d->options.self), scope);
    struct dht_provider provider = {.time_ms = swarm_time(d->swarm)};
    if (p->type == DHT_RECORD) return own.address_cnt || own.relay_cnt ? peer_record_sign(&own, d->options.key, out) : 0;
    if (!locate(d, p, &own, scope, &provider.address)) return 0;
    dht_service_sign(&provider, p->target, d->options.key, out);
    return DHT_SERVICE_LEN;
}

/* ---- publishing ---- */

bool dht_is_service_name(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");
    return len && len < DHT_NAME_CAP && !name[len];
}

bool dht_announce(struct dht *d, const char *name, const struct ip_port *at)
{
    struct dht_publication added = {.type = DHT_SERVICE}, *p = d->publications + 1;
    if (!dht_is_service_name(name)) return false;
    dht_service_target(d, name, added.target);
    if (at) added.at = *at;
    while (p < d->publications + d->publication_cnt && !dsdn_equal32(p->target, added.target)) p++;
    if (p == d->publications + 1 + DHT_SERVICES) return false;
    if (p == d->publications + d->publication_cnt)
        d->publication_cnt++;
    else if (ip_equal(&p->at, &added.at))
        return true;
    dht_release(p->lookup);
    *p = added;
    return true;
}

static void conclude(struct dht *d, struct dht_publication *p)
{
    uint64_t least_ms = p->lookup->stored < DHT_K ? RETRY_MS : SETTLE_MS, most_ms = p->type == DHT_RECORD ? DHT_HOUR_MS : RENEW_SERVICE_MS;
    p->pause_ms = 4 * p->pause_ms < least_ms ? least_ms : 4 * p->pause_ms > most_ms ? most_ms : 4 * p->pause_ms;
    p->due_ms = swarm_now(d->swarm) + p->pause_ms - swarm_random(d->swarm, p->pause_ms / 8);
    p->stored = p->lookup->stored;
    p->known = d->confirmed_cnt;
    d->counters.published += p->stored != 0;
    dht_release(p->lookup);
    p->lookup = NULL;
}

/* Returns whether its lookup runs. */
static bool publish(struct dht *d, struct dht_publication *p, const struct peer_record *own)
{
    bool serving = d->port != 0, changed = p->counter != own->counter || p->serving != serving;
    bool is_possible = p->type == DHT_RECORD ? own->address_cnt || own->relay_cnt : p->at.port || serving;
    bool is_due = changed || swarm_now(d->swarm) >= p->due_ms || (p->stored < FEW && d->confirmed_cnt > p->known);
    if (p->lookup || !is_possible || !is_due || !swarm_count(d->swarm)) return p->lookup != NULL;
    if (!(p->lookup = dht_lookup_new(d, KIND_FIND_NODE, p->type, p->target))) return false;
    if (changed) p->pause_ms = 0;
    p->counter = own->counter;
    p->serving = serving;
    p->lookup->publication = p;
    dht_lookup_advance(p->lookup);
    return true;
}

/* ---- buckets ---- */

static uint32_t contacts_in(const struct dht *d, uint32_t first, uint32_t last)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < d->contact_cnt; i++) cnt += d->contacts[i].bucket >= first && d->contacts[i].bucket <= last;
    return cnt;
}

/* Publishing our record fills the nearest buckets.  Each hour, the others get a lookup of a random key if they are half empty. */
static void refresh(struct dht *d)
{
    uint8_t target[32];
    uint32_t bucket = d->refresh_bucket;
    if (!d->port || d->confirmed_cnt < DHT_K || swarm_now(d->swarm) < d->refresh_ms) return;
    if (bucket == DHT_BUCKETS - 1 || contacts_in(d, bucket + 1, DHT_BUCKETS) < DHT_K / 2) {
        d->refresh_bucket = 0;
        d->refresh_ms = swarm_now(d->swarm) + DHT_HOUR_MS;
        return;
    }
    d->refresh_bucket++;
    if (contacts_in(d, bucket, bucket) >= DHT_K / 2) return;
    memcpy(target, swarm_options(d->swarm)->key, 32);
    target[bucket / 8] ^= (uint8_t)(0x80 >> bucket % 8);
    for (uint32_t bit = bucket + 1; bit < 64; bit++) target[bit / 8] ^= (uint8_t)(swarm_random(d->swarm, 2) << (7 - bit % 8));
    if ((d->refresh = dht_lookup_new(d, KIND_FIND_NODE, DHT_RECORD, target))) d->refresh->width = DHT_K / 2;
}

/* The record never waits.  Services and buckets take turns after it. */
void dht_publish(struct dht *d)
{
    const struct peer_record *own = d->options.record(d->options.self);
    if (d->refresh && d->refresh->result.done) {
        dht_release(d->refresh);
        d->refresh = NULL;
    }
    bool busy = d->refresh != NULL;
    for (struct dht_publication *p = d->publications; p < d->publications + d->publication_cnt; p++) {
        if (p->lookup && p->lookup->result.done) conclude(d, p);
        busy |= p->lookup != NULL;
    }
    busy |= publish(d, d->publications, own);
    for (uint32_t i = 1; i < d->publication_cnt && !busy; i++) busy = publish(d, &d->publications[i], own);
    if (!busy) refresh(d);
}
