/* dht_result.c: lookups of records and services, and the values that they collect. */
#include "adapters/p2p/dht_private.h"

enum { LOOKUPS_MAX = 64 };

static enum ip_scope scope_of(const struct swarm_peer *peer)
{
    return peer ? ip_scope(&peer->address) : IP_LOOPBACK;
}

static bool malformed(struct swarm_peer *peer, const char *why)
{
    if (peer) swarm_disconnect(peer, BYE_MALFORMED, why);
    return false;
}

static void set_found(struct dht_lookup *l)
{
    l->dht->counters.lookups_found += !l->result.found;
    l->result.found = true;
}

/* A key signs one record for each scope, with the same counter. */
static bool take_record(struct dht_lookup *l, struct swarm_peer *peer, struct dsdn_view bytes)
{
    const struct peer_record *best = &l->result.record;
    struct peer_record r;
    const char *wrong = peer_record_decode(bytes, &r);
    if (wrong || !dsdn_equal32(r.key, l->target)) return malformed(peer, wrong ? wrong : "GET returned the record of another key");
    r = dht_record_within(&r, scope_of(peer));
    bool fuller = r.address_cnt + r.relay_cnt > best->address_cnt + best->relay_cnt;
    if (l->result.found && (r.counter < best->counter || (r.counter == best->counter && !fuller))) return true;
    if (peer && !peer_record_verify(bytes)) {
        dht_reject(l->dht, peer, "it sent a record with a false signature");
        return false;
    }
    l->result.record = r;
    set_found(l);
    return true;
}

static bool ranks_before(const struct dht_provider *a, const struct dht_provider *b)
{
    return a->registered != b->registered ? a->registered : a->time_ms > b->time_ms;
}

static bool take_provider(struct dht_lookup *l, struct swarm_peer *peer, struct dsdn_view bytes)
{
    struct dht_result *r = &l->result;
    struct dht_provider p;
    uint32_t at = 0;
    if (!dht_service_decode(bytes, &p)) return malformed(peer, "a service record is not 122 bytes long");
    p.registered = dht_is_registered(l->dht, p.key);
    while (at < r->provider_cnt && at < DHT_PROVIDERS - 1 && !dsdn_equal32(r->providers[at].key, p.key)) at++;
    if (at < r->provider_cnt && !ranks_before(&p, &r->providers[at])) return true;
    if (!dht_service_is_live(l->dht, &p) || !peer_address_usable(&p.address, scope_of(peer))) return true;
    if (peer && !dht_service_verify(bytes, l->target)) {
        dht_reject(l->dht, peer, "it sent a service record with a false signature");
        return false;
    }
    r->provider_cnt += at == r->provider_cnt;
    for (; at && ranks_before(&p, &r->providers[at - 1]); at--) r->providers[at] = r->providers[at - 1];
    r->providers[at] = p;
    set_found(l);
    return true;
}

bool dht_result_take(struct dht_lookup *l, struct swarm_peer *peer, struct dsdn_view bytes)
{
    return l->type == DHT_RECORD ? take_record(l, peer, bytes) : take_provider(l, peer, bytes);
}

static void take_own(struct dht_lookup *l)
{
    const struct dht *d = l->dht;
    const struct dht_value *held[DHT_PROVIDERS];
    uint8_t bytes[PEER_RECORD_MAX];
    for (uint32_t i = dht_store_get(d, l->type, l->target, IP_LOOPBACK, held); i--;)
        (void)dht_result_take(l, NULL, (struct dsdn_view){held[i]->bytes, held[i]->len});
    for (const struct dht_publication *p = d->publications; p < d->publications + d->publication_cnt; p++) {
        size_t len = p->type == l->type && dsdn_equal32(p->target, l->target) ? dht_publication_sign(d, p, IP_LOOPBACK, bytes) : 0;
        if (len) (void)dht_result_take(l, NULL, (struct dsdn_view){bytes, len});
    }
}

static struct dht_lookup *find(struct dht *d, enum dht_type type, const uint8_t target[32])
{
    uint32_t open = 0;
    for (const struct dht_lookup *l = d->lookups; l; l = l->next) open += l->kind == KIND_DHT_GET;
    struct dht_lookup *l = open < LOOKUPS_MAX ? dht_lookup_new(d, KIND_DHT_GET, type, target) : NULL;
    if (!l) return NULL;
    d->counters.lookups++;
    take_own(l);
    dht_lookup_advance(l);
    return l;
}

struct dht_lookup *dht_find_record(struct dht *d, const uint8_t key[32])
{
    return find(d, DHT_RECORD, key);
}

struct dht_lookup *dht_find_service(struct dht *d, const char *name)
{
    uint8_t target[32];
    dht_service_target(d, name, target);
    return find(d, DHT_SERVICE, target);
}

const struct dht_result *dht_result(const struct dht_lookup *l)
{
    return &l->result;
}
