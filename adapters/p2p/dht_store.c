/* dht_store.c: service records, and the values that a server holds. */
#include "adapters/p2p/dht_private.h"

#include "log/array.h"
#include "log/hash.h"

#include <stdlib.h>

enum { SIGNED_LEN = DHT_SERVICE_LEN - DSDN_SIGNATURE_LEN, OF_HOST = 4 * (1 + DHT_SERVICES), OF_SERVICE = 64, OF_KIND = 2048 };

/* ---- records ---- */

void dht_service_target(const struct dht *d, const char *name, uint8_t target[32])
{
    uint8_t bytes[32 + DHT_NAME_CAP];
    size_t len = strnlen(name, DHT_NAME_CAP);
    memcpy(bytes, swarm_options(d->swarm)->genesis, 32);
    memcpy(bytes + 32, name, len);
    dsdn_tagged("dsdn/service/1", bytes, 32 + len, target);
}

static void digest_of(const uint8_t *record, const uint8_t target[32], uint8_t digest[32])
{
    uint8_t bytes[32 + SIGNED_LEN];
    memcpy(bytes, target, 32);
    memcpy(bytes + 32, record, SIGNED_LEN);
    dsdn_tagged("dsdn/service-record/1", bytes, sizeof bytes, digest);
}

void dht_service_sign(const struct dht_provider *p, const uint8_t target[32], const struct dsdn_sign_key *key, uint8_t out[DHT_SERVICE_LEN])
{
    uint8_t digest[32];
    memcpy(out, key->public_key, 32);
    dsdn_store64(out + 32, p->time_ms);
    peer_address_encode(&p->address, out + 40);
    digest_of(out, target, digest);
    dsdn_sign(key, digest, out + SIGNED_LEN);
}

bool dht_service_decode(struct dsdn_view bytes, struct dht_provider *p)
{
    if (bytes.len != DHT_SERVICE_LEN) return false;
    *p = (struct dht_provider){.time_ms = dsdn_load64(bytes.bytes + 32), .address = peer_address_decode(bytes.bytes + 40)};
    memcpy(p->key, bytes.bytes, 32);
    return true;
}

bool dht_service_verify(struct dsdn_view bytes, const uint8_t target[32])
{
    uint8_t digest[32];
    digest_of(bytes.bytes, target, digest);
    return dsdn_verify(NULL, bytes.bytes, digest, bytes.bytes + SIGNED_LEN);
}

bool dht_service_is_live(const struct dht *d, const struct dht_provider *p)
{
    uint64_t time_ms = swarm_time(d->swarm);
    return p->time_ms <= time_ms + DHT_SKEW_MS && p->time_ms + DHT_SERVICE_MS > time_ms;
}

struct peer_record dht_record_within(const struct peer_record *r, enum ip_scope scope)
{
    struct peer_record within = *r;
    within.address_cnt = within.relay_cnt = 0;
    for (uint32_t i = 0; i < r->address_cnt; i++)
        if (peer_address_usable(&r->addresses[i], scope)) within.addresses[within.address_cnt++] = r->addresses[i];
    for (uint32_t i = 0; i < r->relay_cnt; i++)
        if (peer_address_usable(&r->relays[i].address, scope)) within.relays[within.relay_cnt++] = r->relays[i];
    return within;
}

/* ---- the store ---- */

static bool is_at(const struct dht_value *v, enum dht_type type, const uint8_t target[32])
{
    return v->type == type && dsdn_equal32(v->target, target);
}

static void drop(struct dht *d, uint32_t index)
{
    free(d->values[index]);
    memmove(d->values + index, d->values + index + 1, (--d->value_cnt - index) * sizeof(struct dht_value *));
}

/* The values that count against one limit, and the oldest of them. */
struct share {
    uint32_t cnt, oldest;
};

static void count(struct share *s, bool counts, uint32_t index)
{
    if (counts && !s->cnt++) s->oldest = index;
}

/* Strangers and registered nodes have separate limits, so that neither displaces the other. */
static bool make_room(struct dht *d, const struct dht_value *value, const uint8_t signer[32])
{
    struct share of_kind = {0, 0}, of_service = {0, 0};
    uint32_t of_key = 0, of_host = 0, of_group = 0;
    for (uint32_t i = 0; i < d->value_cnt; i++) {
        const struct dht_value *v = d->values[i];
        bool same_key = dsdn_equal32(v->bytes, signer), same_target = is_at(v, value->type, value->target);
        if (same_key && same_target) {
            if (v->version > value->version) return false;
            drop(d, i);
            return true;
        }
        of_key += same_key && v->type == DHT_SERVICE;
        if (v->registered != value->registered) continue;
        count(&of_kind, true, i);
        count(&of_service, same_target, i);
        of_host += ip_host(&v->from) == ip_host(&value->from);
        of_group += same_target && dht_same_group(&v->from, &value->from);
    }
    if (value->type == DHT_SERVICE && of_key >= DHT_SERVICES) return false;
    if (!value->registered && ip_scope(&value->from) != IP_LOOPBACK && (of_host >= OF_HOST || of_group >= DHT_PER_GROUP)) return false;
    if (of_service.cnt >= OF_SERVICE || of_kind.cnt >= OF_KIND) drop(d, of_service.cnt >= OF_SERVICE ? of_service.oldest : of_kind.oldest);
    return true;
}

bool dht_store_put(struct dht *d, const struct dht_value *value, struct dsdn_view bytes)
{
    if (!ARRAY_ROOM(d->values, d->value_cnt, d->value_cap)) return false;
    struct dht_value *v = malloc(sizeof *v + bytes.len);
    if (!v || !make_room(d, value, bytes.bytes)) {
        free(v);
        return false;
    }
    *v = *value;
    v->len = bytes.len;
    v->expires_ms = swarm_now(d->swarm) + (v->type == DHT_RECORD ? DHT_RECORD_MS : DHT_SERVICE_MS);
    memcpy(v->bytes, bytes.bytes, bytes.len);
    d->values[d->value_cnt++] = v;
    return true;
}

uint32_t dht_store_get(const struct dht *d, enum dht_type type, const uint8_t target[32], enum ip_scope scope,
                       const struct dht_value *out[DHT_PROVIDERS])
{
    uint32_t cnt = 0;
    for (int registered = 1; registered >= 0; registered--)
        for (uint32_t i = d->value_cnt; i-- && cnt < DHT_PROVIDERS;) {
            const struct dht_value *v = d->values[i];
            if (v->registered == registered && is_at(v, type, target) && v->scope >= scope) out[cnt++] = v;
        }
    return cnt;
}

void dht_store_review(struct dht *d)
{
    for (uint32_t i = d->value_cnt; i--;) {
        d->values[i]->registered = dht_is_registered(d, d->values[i]->bytes);
        if (swarm_now(d->swarm) >= d->values[i]->expires_ms) drop(d, i);
    }
}
