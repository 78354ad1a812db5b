/* swarm_admit.c: who gets a link: bans, duplicates, the limits on inbound links, and who makes room when they are reached. */
#include "adapters/p2p/swarm_private.h"

#include <stdlib.h>

enum { PER_HOST = 4, PER_GROUP = 16, RACE_MS = 10000, SPARED_GROUPS = 4, SPARED_FASTEST = 8, SPARED_USEFUL = 4 };

/* ---- bans ---- */

static uint64_t key_hash(const struct swarm *s, const uint8_t *key)
{
    return key ? swarm_hash(s, key, 32) | 1 : 0;
}

/* Many honest peers can share a private address. */
static uint64_t host_hash(const struct swarm *s, const struct ip_port *address)
{
    if (!address || ip_scope(address) != IP_PUBLIC) return 0;
    uint64_t host = ip_host(address);
    return swarm_hash(s, &host, sizeof host) | 1;
}

void swarm_relayed(struct swarm_peer *peer)
{
    link_of(peer)->is_relayed = true;
}

void swarm_ban(struct swarm_peer *peer, const char *why)
{
    struct link *l = link_of(peer);
    struct swarm *s = l->swarm;
    if (!swarm_is_banned(s, peer->key, NULL)) {
        bans_add(&s->bans, key_hash(s, peer->key), l->is_relayed ? 0 : host_hash(s, &peer->address), s->now_ms);
        s->counters.bans++;
        if (s->options.banned) s->options.banned(s->options.self, peer, why);
    }
    link_drop_output(l);
    link_end(l, BYE_BANNED, why);
    for (struct link *other = s->links; other; other = other->next)
        if (link_is_open(other) && dsdn_equal32(other->peer.key, peer->key)) link_end(other, BYE_BANNED, why);
}

bool swarm_is_banned(const struct swarm *s, const uint8_t *key, const struct ip_port *address)
{
    struct standing standing = {.role = ROLE_NONE};
    if (!s->bans.cnt) return false;
    if (key && address) (void)swarm_standing(s, key, &standing);
    return bans_has(&s->bans, key_hash(s, key), standing.role == ROLE_NONE ? host_hash(s, address) : 0, s->now_ms);
}

void swarm_clear_bans(struct swarm *s)
{
    bans_clear(&s->bans);
}

/* ---- limits ---- */

static bool is_inbound(const struct link *l)
{
    return !l->peer.outbound && !l->peer.is_short && link_is_open(l);
}

/* The network depends on these two roles, and their number is limited by the log. */
static bool is_essential(const struct link *l)
{
    return l->peer.standing.role == ROLE_VALIDATOR || l->peer.standing.role == ROLE_COORDINATOR;
}

static bool is_stranger(const struct link *l)
{
    return l->peer.standing.role == ROLE_NONE;
}

/* Anybody can rent addresses next to a registered node, so strangers do not count against it. */
bool link_may_greet(const struct link *l)
{
    const struct ip_port *from = &l->peer.address;
    uint32_t of_host = 0, of_group = 0, of_key = 0;
    for (const struct link *other = l->swarm->links; other; other = other->next) {
        if (other == l || !is_inbound(other) || (is_stranger(other) && !is_stranger(l))) continue;
        bool same_key = dsdn_equal32(other->peer.key, l->peer.key);
        of_key += same_key;
        if (same_key && other->state == LINK_UP) continue; /* it is about to be replaced */
        of_host += ip_host(&other->peer.address) == ip_host(from);
        of_group += ip_group(&other->peer.address) == ip_group(from);
    }
    if (is_essential(l)) return of_key < PER_HOST;
    return ip_scope(from) == IP_LOOPBACK || (of_host < PER_HOST && (ip_scope(from) != IP_PUBLIC || of_group < PER_GROUP));
}

/* ---- eviction ---- */

struct candidate {
    struct link *link;
    uint64_t rank;
};

static int by_rank(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    if (x->rank != y->rank) return x->rank < y->rank ? -1 : 1;
    return x->link->peer.id < y->link->peer.id ? -1 : 1;
}

static uint64_t rank_group(const struct link *l)
{
    uint64_t group = ip_group(&l->peer.address);
    return swarm_hash(l->swarm, &group, sizeof group);
}

static uint64_t rank_fast(const struct link *l)
{
    return l->peer.rtt_ms ? l->peer.rtt_ms : UINT64_MAX;
}

static uint64_t rank_useful(const struct link *l)
{
    return UINT64_MAX - l->peer.useful_ms;
}

/* Registered nodes first, and then by age. */
static uint64_t rank_established(const struct link *l)
{
    return (uint64_t)is_stranger(l) << 63 | l->peer.id;
}

/* Removes the candidates that rank first, but never more than half of them. */
static uint32_t spare(struct candidate *c, uint32_t cnt, uint32_t most, uint64_t (*rank)(const struct link *l))
{
    uint32_t spared = most < cnt / 2 ? most : cnt / 2;
    for (uint32_t i = 0; i < cnt; i++) c[i].rank = rank(c[i].link);
    qsort(c, cnt, sizeof *c, by_rank);
    memmove(c, c + spared, (cnt - spared) * sizeof *c);
    return cnt - spared;
}

static struct link *youngest_of_largest_group(struct candidate *c, uint32_t cnt)
{
    struct link *victim = NULL;
    uint32_t largest = 0;
    (void)spare(c, cnt, 0, rank_group);
    for (uint32_t first = 0, end; first < cnt; first = end) {
        for (end = first + 1; end < cnt && c[end].rank == c[first].rank;) end++;
        struct link *youngest = c[end - 1].link;
        if (end - first > largest || (end - first == largest && youngest->peer.id > victim->peer.id))
            victim = youngest, largest = end - first;
    }
    return victim;
}

/* To take all places, an attacker must beat the honest peers in each of these respects at once. */
static bool evict_one(struct swarm *s, uint32_t inbound)
{
    struct candidate *c = malloc(inbound * sizeof *c);
    uint32_t cnt = 0, strangers = 0;
    if (!c) return false;
    for (const struct link *l = s->links; l; l = l->next) strangers += is_inbound(l) && l->state == LINK_UP && is_stranger(l);
    bool only_strangers = 4 * strangers > inbound;
    for (struct link *l = s->links; l; l = l->next)
        if (is_inbound(l) && l->state == LINK_UP && (only_strangers ? is_stranger(l) : !is_essential(l))) c[cnt++].link = l;
    cnt = spare(c, cnt, SPARED_GROUPS, rank_group);
    cnt = spare(c, cnt, SPARED_FASTEST, rank_fast);
    cnt = spare(c, cnt, SPARED_USEFUL, rank_useful);
    cnt = spare(c, cnt, cnt, rank_established);
    struct link *victim = youngest_of_largest_group(c, cnt);
    free(c);
    if (victim) link_end(victim, BYE_TOO_MANY_PEERS, "its place went to a newer peer");
    return victim != NULL;
}

/* ---- admission ---- */

/* When two peers dial each other at once, both keep the link that the lower key dialled.  Otherwise the newer link wins,
 * because the old one may be dead. */
static bool replaces(const struct link *l, const struct link *old)
{
    const struct swarm *s = l->swarm;
    if (l->peer.outbound == old->peer.outbound || s->now_ms - old->peer.since_ms >= RACE_MS) return true;
    return l->peer.outbound == (memcmp(s->options.key, l->peer.key, 32) < 0);
}

/* Short links have places of their own, and a newcomer takes that of the oldest.  Strangers cannot displace registered nodes. */
static bool admit_short(struct link *l)
{
    const struct ip_port *from = &l->peer.address;
    struct link *victim = NULL;
    uint32_t all = 0, of_host = 0, of_group = 0;
    for (struct link *other = l->swarm->links; other; other = other->next) {
        if (other->state != LINK_UP || other->peer.outbound || !other->peer.is_short) continue;
        all++;
        if (is_stranger(other) ? !victim || !is_stranger(victim) : !victim && !is_stranger(l)) victim = other;
        if (is_stranger(other) && !is_stranger(l)) continue;
        of_host += ip_host(&other->peer.address) == ip_host(from);
        of_group += ip_group(&other->peer.address) == ip_group(from);
    }
    bool crowded = ip_scope(from) != IP_LOOPBACK && (of_host >= PER_HOST || (ip_scope(from) == IP_PUBLIC && of_group >= PER_GROUP));
    if (crowded || (all >= SWARM_SHORT_INBOUND && !victim))
        link_end(l, BYE_TOO_MANY_PEERS, "too many short links");
    else if (all >= SWARM_SHORT_INBOUND)
        link_end(victim, BYE_TOO_MANY_PEERS, "its place went to a newer peer");
    return link_is_open(l);
}

bool link_admit(struct link *l)
{
    struct swarm *s = l->swarm;
    if (l->peer.is_short) return l->peer.outbound || admit_short(l);
    struct link *old = link_of(swarm_find(s, l->peer.key));
    uint32_t inbound = 0;
    if (old) link_end(replaces(l, old) ? old : l, BYE_DUPLICATE, "there is another link to this key");
    if (!link_is_open(l)) return false;
    for (const struct link *other = s->links; other; other = other->next) inbound += is_inbound(other) && other->state == LINK_UP;
    if (l->peer.outbound || inbound < s->options.inbound_max || evict_one(s, inbound)) return true;
    link_end(l, BYE_TOO_MANY_PEERS, "all inbound places are taken");
    return false;
}
