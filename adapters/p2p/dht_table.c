/* dht_table.c: the servers that we know, in buckets by the number of leading bits that their key shares with ours. */
#include "adapters/p2p/dht_private.h"

#include "log/array.h"

#include <stdlib.h>

enum { OLDEST_MS = 60000, AGAIN_MS = 60000 };

static const struct rate_limit check_rate = {2, 1000, 8};

static uint8_t bucket_of(const struct dht *d, const uint8_t key[32])
{
    const uint8_t *ours = swarm_options(d->swarm)->key;
    uint8_t shared = 0;
    while (shared < DHT_BUCKETS - 1 && !((key[shared / 8] ^ ours[shared / 8]) & 0x80 >> shared % 8)) shared++;
    return shared;
}

static struct dht_contact *find(const struct dht *d, const uint8_t key[32])
{
    for (uint32_t i = 0; i < d->contact_cnt; i++)
        if (dsdn_equal32(d->contacts[i].key, key)) return &d->contacts[i];
    return NULL;
}

static void drop(struct dht *d, struct dht_contact *c)
{
    d->confirmed_cnt -= c->confirmed;
    *c = d->contacts[--d->contact_cnt];
}

/* Those who are there stay, except that a stranger gives way to a registered node. */
static bool make_room(struct dht *d, const struct dht_contact *newcomer)
{
    struct dht_contact *stranger = NULL, *stranger_of_group = NULL;
    uint32_t of_bucket = 0, of_group = 0;
    for (uint32_t i = 0; i < d->contact_cnt; i++) {
        struct dht_contact *c = &d->contacts[i];
        if (c->bucket != newcomer->bucket) continue;
        bool same_group = dht_same_group(&c->address, &newcomer->address);
        of_bucket++;
        of_group += same_group;
        if (!c->registered) stranger = c;
        if (!c->registered && same_group) stranger_of_group = c;
    }
    if (of_bucket < DHT_K && of_group < DHT_PER_GROUP) return true;
    struct dht_contact *victim = of_group >= DHT_PER_GROUP ? stranger_of_group : stranger;
    if (!victim || !newcomer->registered) return false;
    drop(d, victim);
    return true;
}

static void add(struct dht *d, const struct dht_contact *c)
{
    if (!make_room(d, c)) return;
    if (!ARRAY_ADD(d->contacts, d->contact_cnt, d->contact_cap, *c)) return;
    d->confirmed_cnt += c->confirmed;
    d->has_doubts |= c->doubted;
}

void dht_table_note(struct dht *d, const struct swarm_peer *peer, uint16_t port)
{
    struct dht_contact *known = find(d, peer->key);
    struct dht_contact c = {.address = peer->address,
                            .bucket = bucket_of(d, peer->key),
                            .registered = peer->standing.role != ROLE_NONE,
                            .confirmed = peer->outbound && peer->address.port == port,
                            .seen_ms = swarm_now(d->swarm)};
    memcpy(c.key, peer->key, 32);
    c.address.port = port;
    c.doubted = !c.confirmed;
    if (known && ip_equal(&known->address, &c.address)) {
        known->seen_ms = c.seen_ms;
        if (c.confirmed) dht_table_reached(d, c.key, &c.address, true);
    } else if (known && port && known->confirmed && !c.confirmed) {
        known->doubted = d->has_doubts = true; /* it has moved, or has two addresses */
    } else {
        if (known) drop(d, known);
        if (port && ip_scope(&c.address) != IP_INVALID) add(d, &c);
    }
}

void dht_table_reached(struct dht *d, const uint8_t key[32], const struct ip_port *address, bool reached)
{
    struct dht_contact *c = find(d, key);
    if (!c || !ip_equal(&c->address, address)) return;
    if (!reached) {
        drop(d, c);
        return;
    }
    d->confirmed_cnt += !c->confirmed;
    c->confirmed = true;
    c->doubted = false;
    c->seen_ms = swarm_now(d->swarm);
}

/* Keeps the `most` nearest, in order. */
static void keep_nearest(const struct dht_contact **list, uint32_t *cnt, uint32_t most, const struct dht_contact *c, const uint8_t target[32])
{
    uint32_t at = *cnt;
    for (; at && dht_is_nearer(c->key, list[at - 1]->key, target); at--)
        if (at < most) list[at] = list[at - 1];
    if (at < most) list[at] = c;
    *cnt += *cnt < most;
}

uint32_t dht_table_nearest(const struct dht *d, const uint8_t target[32], enum ip_scope scope, const struct dht_contact *out[DHT_NEAREST])
{
    const struct dht_contact *registered[DHT_REGISTERED];
    uint32_t cnt = 0, registered_cnt = 0;
    for (uint32_t i = 0; i < d->contact_cnt; i++) {
        const struct dht_contact *c = &d->contacts[i];
        if (!c->confirmed || !peer_address_usable(&c->address, scope)) continue;
        keep_nearest(out, &cnt, DHT_K, c, target);
        if (c->registered) keep_nearest(registered, &registered_cnt, DHT_REGISTERED, c, target);
    }
    for (uint32_t i = 0; i < registered_cnt && cnt >= DHT_K; i++)
        if (dht_is_nearer(out[DHT_K - 1]->key, registered[i]->key, target)) out[cnt++] = registered[i];
    return cnt;
}

/* ---- checking ---- */

static void doubt_oldest(struct dht *d)
{
    struct dht_contact *oldest = NULL;
    for (uint32_t i = 0; i < d->contact_cnt; i++)
        if (!oldest || d->contacts[i].seen_ms < oldest->seen_ms) oldest = &d->contacts[i];
    if (oldest && swarm_now(d->swarm) - oldest->seen_ms >= DHT_HOUR_MS) oldest->doubted = d->has_doubts = true;
    d->oldest_ms = swarm_now(d->swarm) + OLDEST_MS;
}

/* A check is a short link without a request.  Only servers pass contacts on, so only they check. */
void dht_table_check(struct dht *d)
{
    uint64_t now_ms = swarm_now(d->swarm);
    if (!d->port) return;
    if (now_ms >= d->oldest_ms) doubt_oldest(d);
    if (!d->has_doubts || rate_wait_ms(&d->checks, check_rate, 1, now_ms)) return;
    d->has_doubts = false;
    for (uint32_t i = 0; i < d->contact_cnt; i++) {
        struct dht_contact *c = &d->contacts[i];
        uint8_t address[PEER_ADDRESS_LEN];
        if (!c->doubted) continue;
        peer_address_encode(&c->address, address);
        uint64_t hash = swarm_hash(d->swarm, address, sizeof address);
        struct dht_checked *checked = &d->checked[hash % DHT_SENDERS];
        bool may = (checked->hash != hash || now_ms >= checked->until_ms) && rate_take(&d->checks, check_rate, 1, now_ms);
        const struct dht_visit *v = may ? dht_visit(d, c->key, &c->address) : NULL;
        d->has_doubts |= c->doubted = !v;
        if (v) *checked = (struct dht_checked){hash, now_ms + AGAIN_MS};
        if (v && v->peer) dht_table_reached(d, c->key, &c->address, true);
    }
}
