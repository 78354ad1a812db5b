/* dials.c: every dial starts here, and its result goes into the book. */
#include "adapters/p2p/discovery_private.h"
#include "net/backoff.h"

#include <stdlib.h>

enum { DIALS_MAX = 48, LASTING_MS = MINUTE_MS };

static const struct rate_limit dial_rate = {2, 1000, 32}, probe_rate = {2, 1000, 32}, group_probe_rate = {1, 2000, 16};

/* ---- addresses that have not answered yet ---- */

static uint32_t hash_of(const struct discovery *d, const struct ip_port *address)
{
    uint8_t bytes[PEER_ADDRESS_LEN];
    peer_address_encode(address, bytes);
    return (uint32_t)swarm_hash(d->swarm, bytes, sizeof bytes);
}

/* The ring holds more than the budget allows in a minute, and any number of records may name one address. */
static bool is_recent(const struct discovery *d, const struct ip_port *address)
{
    uint32_t hash = hash_of(d, address), second = (uint32_t)(swarm_now(d->swarm) / 1000);
    for (uint32_t i = 1; i <= d->recent_cnt && i <= RECENT_DIALS; i++) {
        const struct recent_dial *r = &d->recent[(d->recent_cnt - i) % RECENT_DIALS];
        if (second - r->second > 60) break;
        if (r->hash == hash) return true;
    }
    return false;
}

static bool remember(struct discovery *d, const struct ip_port *address)
{
    if (!d->recent && !(d->recent = malloc(RECENT_DIALS * sizeof *d->recent))) return false;
    d->recent[d->recent_cnt++ % RECENT_DIALS] = (struct recent_dial){hash_of(d, address), (uint32_t)(swarm_now(d->swarm) / 1000)};
    return true;
}

static bool has_answered(const struct book_entry *e, const struct ip_port *address)
{
    return e && e->connected_s && ip_equal(&e->address, address);
}

/* ---- starting ---- */

static bool is_dialled(const struct discovery *d, const struct ip_port *address, const uint8_t *key)
{
    for (const struct dial *dial = d->dials; dial; dial = dial->next)
        if (ip_equal(&dial->address, address) || (key && dsdn_equal32(dial->key, key))) return true;
    return false;
}

struct dial *dials_start(struct discovery *d, const struct ip_port *address, const uint8_t *key, enum purpose purpose)
{
    struct dial *dial = is_dialled(d, address, NULL) ? NULL : malloc(sizeof *dial);
    if (!dial || !(purpose == PURPOSE_PROBE ? swarm_probe : swarm_dial)(d->swarm, address, key)) {
        free(dial);
        return NULL;
    }
    *dial = (struct dial){.next = d->dials, .address = *address, .purpose = purpose, .since_ms = swarm_now(d->swarm)};
    if (key) memcpy(dial->key, key, 32);
    d->dial_cnt++;
    return d->dials = dial;
}

/* After each failure, the next address of the record has its turn. */
bool dials_address(const struct discovery *d, const struct book_entry *e, struct ip_port *out)
{
    struct ip_port choices[1 + PEER_RECORD_ADDRESSES] = {e->address};
    struct peer_record r;
    uint32_t cnt = 1;
    if (swarm_now(d->swarm) < e->retry_ms || swarm_find(d->swarm, e->key) || dsdn_equal32(e->key, d->own.key)) return false;
    if (e->failures_in_row && book_record(e, &r))
        for (const struct ip_port *a = r.addresses; a < r.addresses + r.address_cnt; a++)
            if (!ip_equal(a, &e->address) && peer_address_usable(a, e->scope)) choices[cnt++] = *a;
    *out = choices[e->failures % cnt];
    return !is_dialled(d, out, e->key) && (has_answered(e, out) || !is_recent(d, out)) && !swarm_is_banned(d->swarm, e->key, out);
}

bool dials_allowed(const struct discovery *d)
{
    return d->dial_cnt < DIALS_MAX && !rate_wait_ms(&d->dial_budget, dial_rate, 1, swarm_now(d->swarm));
}

static void delay(const struct discovery *d, struct book_entry *e)
{
    e->retry_ms = swarm_now(d->swarm) +
                  (e->connected_s ? backoff_after(e->attempts, 1000, 30 * MINUTE_MS) : backoff_after(e->attempts, MINUTE_MS, 360 * MINUTE_MS));
}

bool dials_entry(struct discovery *d, struct book_entry *e, enum purpose purpose)
{
    struct ip_port address;
    if (!dials_allowed(d) || !dials_address(d, e, &address) || (!has_answered(e, &address) && !remember(d, &address))) return false;
    struct dial *dial = dials_start(d, &address, e->key, purpose);
    if (!dial) return false;
    dial->role = discovery_role_of(d, e, NULL);
    rate_charge(&d->dial_budget, dial_rate, 1, swarm_now(d->swarm));
    if (e->attempts < UINT8_MAX) e->attempts++;
    delay(d, e);
    return true;
}

/* Probes have their own budget, so that inbound peers cannot use up the dialer's.  They go only to the host that has just called, and
 * may repeat within a minute: it may have restarted. */
void dials_probe(struct discovery *d, const struct swarm_peer *peer, const struct ip_port *address)
{
    uint64_t now_ms = swarm_now(d->swarm), group = ip_group(address);
    struct probe_budget *budget = &d->probe_budgets[peer->standing.role != ROLE_NONE];
    struct rate *share = &budget->groups[swarm_hash(d->swarm, &group, sizeof group) % PROBE_GROUPS];
    if (is_dialled(d, address, NULL) || rate_wait_ms(&budget->all, probe_rate, 1, now_ms)) return;
    if (ip_scope(address) == IP_PUBLIC && !rate_take(share, group_probe_rate, 1, now_ms)) return;
    rate_charge(&budget->all, probe_rate, 1, now_ms);
    (void)dials_start(d, address, peer->key, PURPOSE_PROBE);
}

static uint32_t nearby_places(const struct discovery *d)
{
    uint32_t cnt = 0;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        cnt += contact_of(p)->purpose >= PURPOSE_SEED && ip_scope(&p->address) != IP_PUBLIC;
    for (const struct dial *dial = d->dials; dial; dial = dial->next) cnt += dial->purpose == PURPOSE_NEARBY;
    return cnt;
}

/* The dial expects no key, so that a false hint cannot count as a failure of that key's entry.  A neighbour that is linked by way of
 * the internet is only probed, so that the book has the shorter way for transfers and for the next link. */
void discovery_nearby(struct discovery *d, const uint8_t key[32], const struct ip_port *address)
{
    if (!peer_address_usable(address, IP_LOOPBACK) || ip_scope(address) == IP_PUBLIC) return;
    const struct swarm_peer *link = swarm_find(d->swarm, key);
    if (link ? ip_scope(&link->address) != IP_PUBLIC : 2 * nearby_places(d) >= d->options.outbound_max) return;
    if (dsdn_equal32(key, d->own.key) || swarm_is_banned(d->swarm, key, address)) return;
    if (has_answered(book_find(d->book, key), address) || is_recent(d, address)) return;
    if (!dials_allowed(d) || !remember(d, address)) return;
    if (dials_start(d, address, NULL, link ? PURPOSE_PROBE : PURPOSE_NEARBY)) rate_charge(&d->dial_budget, dial_rate, 1, swarm_now(d->swarm));
}

/* ---- results ---- */

/* Takes the dial of that address off the list.  Its purpose is NONE if somebody else dialled. */
static struct dial finish(struct discovery *d, const struct ip_port *address)
{
    struct dial **at = &d->dials, *dial, copy = {.purpose = PURPOSE_NONE};
    while (*at && !ip_equal(&(*at)->address, address)) at = &(*at)->next;
    if (!(dial = *at)) return copy;
    copy = *dial;
    *at = dial->next;
    free(dial);
    d->dial_cnt--;
    return copy;
}

static struct book_entry entry_at(const uint8_t key[32], const struct ip_port *address, enum book_source source)
{
    struct book_entry e = {.address = *address,
                           .class_ = CLASS_NONE,
                           .source = (uint8_t)source,
                           .scope = (uint8_t)ip_scope(address),
                           .source_group = ip_group(address)};
    memcpy(e.key, key, 32);
    return e;
}

static struct book_entry *store_inbound(struct discovery *d, const struct swarm_peer *peer)
{
    struct book_entry *e = book_find(d->book, peer->key), added = entry_at(peer->key, &peer->address, SOURCE_INBOUND);
    added.address.port = peer->hello.port;
    return e || !peer_address_usable(&added.address, IP_LOOPBACK) ? e : book_add(d->book, &added, discovery_seconds(d));
}

static struct book_entry *store_outbound(struct discovery *d, const struct swarm_peer *peer)
{
    const struct dial dial = finish(d, &peer->address);
    enum book_source source = dial.purpose == PURPOSE_SEED ? SOURCE_DNS_SEED : dial.purpose == PURPOSE_NEARBY ? SOURCE_MDNS : SOURCE_STATIC;
    const struct book_entry added = entry_at(peer->key, &peer->address, source);
    contact_of(peer)->purpose = dial.purpose;
    if (dial.source) source_up(d, dial.source, peer);
    return peer_address_usable(&peer->address, IP_LOOPBACK) ? book_connected(d->book, &added, true, discovery_seconds(d)) : NULL;
}

void dials_up(struct discovery *d, struct swarm_peer *peer)
{
    struct book_entry *e = peer->outbound ? store_outbound(d, peer) : store_inbound(d, peer);
    if (!e) return;
    e->seen_s = discovery_seconds(d);
    if (peer->role == ROLE_NONE && e->record) return;
    e->role = (uint8_t)peer->role;
    e->class_ = (uint8_t)peer->class_;
}

/* A peer that accepts links and then drops them is dialled less and less often.  Useful work counts as a success. */
void dials_down(struct discovery *d, const struct swarm_peer *peer)
{
    struct book_entry *e = book_find(d->book, peer->key);
    if (!e) return;
    e->seen_s = discovery_seconds(d);
    if (swarm_now(d->swarm) - peer->since_ms >= LASTING_MS) e->attempts = 0;
    if (!peer->outbound) return;
    e->successes += peer->useful_ms != 0;
    d->book->changes++;
    delay(d, e);
}

/* An inbound peer does not enter the tried buckets, or anybody could fill them at will.  A bootstrap node has no links to lose. */
static void probed(struct discovery *d, const struct swarm_end *end)
{
    if (dsdn_equal32(end->key, d->own.key)) return; /* an mDNS hint can name our own address */
    const struct book_entry added = entry_at(end->key, &end->address, SOURCE_INBOUND);
    const struct book_entry *e = book_connected(d->book, &added, d->role == ROLE_BOOTSTRAP, discovery_seconds(d));
    if (e) offers_probed(d, e);
}

void dials_ended(struct discovery *d, const struct swarm_end *end)
{
    const struct dial dial = finish(d, &end->address);
    struct book_entry *e = book_find(d->book, dial.key);
    if (dial.purpose == PURPOSE_NONE) return;
    discovery_wake(d);
    if (dial.source) source_failed(d, dial.source, end);
    if (dial.purpose == PURPOSE_PROBE && end->reason == BYE_PEX_COMPLETED && !end->by_peer) {
        probed(d, end);
    } else if (e && (end->reason == BYE_NETWORK_MISMATCH || (end->reason == BYE_INVALID_HANDSHAKE && !e->connected_s))) {
        book_remove(d->book, e);
    } else if (e && end->reason != BYE_DUPLICATE) {
        book_failed(d->book, e, discovery_seconds(d));
    }
}
