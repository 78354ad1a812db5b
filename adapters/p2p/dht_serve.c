/* dht_serve.c: responses to FIND_NODE, GET and PUT. */
#include "adapters/p2p/dht_private.h"

static const struct rate_limit request_rate = {20, 1000, 20};
static const struct dsdn_view nothing = {NULL, 0};

/* A stranger can change its key at will. */
static struct rate *rate_of(struct dht *d, const struct swarm_peer *peer)
{
    bool registered = peer->standing.role != ROLE_NONE;
    uint64_t host = ip_host(&peer->address);
    bool by_key = registered || ip_scope(&peer->address) == IP_LOOPBACK;
    return &d->requests[registered][(by_key ? swarm_hash(d->swarm, peer->key, 32) : swarm_hash(d->swarm, &host, sizeof host)) % DHT_SENDERS];
}

/* As in peer_address_usable, a peer whose address a proxy has hidden counts as public. */
static enum ip_scope scope_of(const struct swarm_peer *peer)
{
    return ip_scope(&peer->address) == IP_INVALID ? IP_PUBLIC : ip_scope(&peer->address);
}

/* ---- PUT ---- */

static void narrow(enum ip_scope *scope, const struct ip_port *a)
{
    if (ip_scope(a) < *scope) *scope = ip_scope(a);
}

/* Fills in the version and the scope.  Returns NULL, or what is wrong with it. */
static const char *describe(struct dht_value *v, struct dsdn_view bytes, struct dht_provider *provider)
{
    struct peer_record r;
    v->scope = IP_PUBLIC;
    if (v->type == DHT_SERVICE) {
        if (!dht_service_decode(bytes, provider)) return "a service record is not 122 bytes long";
        v->version = provider->time_ms;
        narrow(&v->scope, &provider->address);
        return NULL;
    }
    const char *wrong = peer_record_decode(bytes, &r);
    if (wrong) return wrong;
    v->version = r.counter;
    for (uint32_t i = 0; i < r.address_cnt; i++) narrow(&v->scope, &r.addresses[i]);
    for (uint32_t i = 0; i < r.relay_cnt; i++) narrow(&v->scope, &r.relays[i].address);
    return dsdn_equal32(r.key, v->target) ? NULL : "PUT holds a record under another key";
}

static bool put(struct dht *d, struct swarm_peer *peer, enum dht_type type, const uint8_t target[32], struct dsdn_view bytes)
{
    struct dht_value v = {.type = type, .registered = peer->standing.role != ROLE_NONE, .from = peer->address};
    struct dht_provider provider;
    memcpy(v.target, target, 32);
    const char *wrong = describe(&v, bytes, &provider);
    if (wrong) swarm_disconnect(peer, BYE_MALFORMED, wrong);
    if (wrong || !d->port || !dsdn_equal32(bytes.bytes, peer->key) || v.scope < scope_of(peer)) return false;
    if (type == DHT_SERVICE && !dht_service_is_live(d, &provider)) return false;
    if (type == DHT_SERVICE ? dht_service_verify(bytes, target) : peer_record_verify(bytes)) return dht_store_put(d, &v, bytes);
    dht_reject(d, peer, "it published a record with a false signature");
    return false;
}

/* ---- FIND_NODE and GET ---- */

static size_t write_contacts(const struct dht *d, const struct swarm_peer *peer, const uint8_t target[32], uint8_t *out)
{
    const struct dht_contact *nearest[DHT_NEAREST];
    out[0] = (uint8_t)dht_table_nearest(d, target, ip_scope(&peer->address), nearest);
    for (size_t i = 0; i < out[0]; i++) {
        memcpy(out + 1 + i * DHT_CONTACT_LEN, nearest[i]->key, 32);
        peer_address_encode(&nearest[i]->address, out + 1 + i * DHT_CONTACT_LEN + 32);
    }
    return 1 + (size_t)out[0] * DHT_CONTACT_LEN;
}

/* What we publish ourselves is signed when it is asked for, so that it is found in a network without another server. */
static size_t write_values(const struct dht *d, const struct swarm_peer *peer, enum dht_type type, const uint8_t target[32], uint8_t *out)
{
    const struct dht_value *values[DHT_PROVIDERS];
    enum ip_scope scope = scope_of(peer);
    uint32_t cnt = dht_store_get(d, type, target, scope, values);
    size_t len = 0;
    for (const struct dht_publication *p = d->publications; p < d->publications + d->publication_cnt && cnt < DHT_PROVIDERS; p++) {
        size_t own_len = p->type == type && dsdn_equal32(p->target, target) ? dht_publication_sign(d, p, scope, out + 2) : 0;
        if (!own_len) continue;
        dsdn_store16(out, (uint16_t)own_len);
        len = 2 + own_len;
    }
    for (uint32_t i = 0; i < cnt; len += 2 + values[i++]->len) {
        dsdn_store16(out + len, (uint16_t)values[i]->len);
        memcpy(out + len + 2, values[i]->bytes, values[i]->len);
    }
    return len;
}

void dht_serve(struct dht *d, struct swarm_peer *peer, const struct swarm_message *m)
{
    uint8_t out[DHT_RESPONSE_MAX];
    uint64_t now_ms = swarm_now(d->swarm);
    if (m->body.len < DHT_HEAD_LEN) {
        swarm_disconnect(peer, BYE_MALFORMED, "a DHT request is too short");
        return;
    }
    if (!rate_take(rate_of(d, peer), request_rate, 1, now_ms)) {
        d->counters.busy++;
        swarm_respond_busy(peer, m->kind, m->request, (uint32_t)rate_wait_ms(rate_of(d, peer), request_rate, 1, now_ms));
        return;
    }
    const uint8_t *target = m->body.bytes + 2;
    enum dht_type type = m->body.bytes[34] == DHT_RECORD ? DHT_RECORD : DHT_SERVICE;
    bool known_type = m->body.bytes[34] <= DHT_SERVICE;
    d->counters.served++;
    dht_table_note(d, peer, dsdn_load16(m->body.bytes));
    if (m->kind == KIND_DHT_PUT) {
        bool stored = known_type && put(d, peer, type, target, (struct dsdn_view){m->body.bytes + DHT_HEAD_LEN, m->body.len - DHT_HEAD_LEN});
        swarm_respond(peer, m->kind, m->request, stored ? SWARM_OK : SWARM_REFUSED, nothing);
        return;
    }
    dsdn_store16(out, dht_port_for(d, peer));
    size_t len = 2 + write_contacts(d, peer, target, out + 2);
    if (m->kind == KIND_DHT_GET && known_type) len += write_values(d, peer, type, target, out + len);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){out, len});
}
