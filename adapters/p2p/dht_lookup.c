/* dht_lookup.c: the walk towards a key.
 *
 * It follows two tracks with separate limits: the nearest of all servers, and the nearest registered nodes.  The second uses only what
 * registered nodes say, so keys that cost nothing can neither mislead it nor use up its requests. */
#include "adapters/p2p/dht_private.h"

#include <stdlib.h>

enum {
    REQUEST_MS = 5000,
    JOIN_MS = 5000,  /* for the first link that leads to a server */
    STALL_MS = 1000, /* at least; after it, a request no longer holds up the others */
    ASKED_MAX = 80,  /* on each track */
    LINKS = 8,       /* of each kind that it starts from */
    CONFIRMING = 5,  /* the width once a record has been found */
};

/* ---- candidates ---- */

static bool is_pending(const struct dht_candidate *c)
{
    return c->state == CANDIDATE_DIALLED || c->state == CANDIDATE_ASKED;
}

static bool make_room(struct dht_lookup *l, const struct dht_candidate *newcomer)
{
    uint32_t victim = l->cnt, vouched = 0;
    if (l->cnt < DHT_CANDIDATES) return true;
    for (uint32_t i = 0; i < l->cnt; i++) vouched += l->candidates[i].vouched;
    bool from_vouched = 2 * vouched > DHT_CANDIDATES;
    while (l->candidates[--victim].vouched != from_vouched) continue;
    if (newcomer->vouched == from_vouched && !dht_is_nearer(newcomer->key, l->candidates[victim].key, l->target)) return false;
    memmove(l->candidates + victim, l->candidates + victim + 1, (--l->cnt - victim) * sizeof *l->candidates);
    return true;
}

/* A key can be listed with several addresses until one of them answers. */
static void add(struct dht_lookup *l, const uint8_t key[32], const struct ip_port *address, bool vouched)
{
    const struct swarm *s = l->dht->swarm;
    struct dht_candidate added = {.address = *address, .vouched = vouched};
    memcpy(added.key, key, 32);
    for (struct dht_candidate *c = l->candidates; c < l->candidates + l->cnt; c++) {
        if (!dsdn_equal32(c->key, key) || (c->state != CANDIDATE_ANSWERED && !ip_equal(&c->address, address))) continue;
        c->vouched |= vouched;
        return;
    }
    if (dsdn_equal32(key, swarm_options(s)->key) || swarm_is_banned(s, key, address) || !make_room(l, &added)) return;
    uint32_t at = l->cnt++;
    for (; at && dht_is_nearer(key, l->candidates[at - 1].key, l->target); at--) l->candidates[at] = l->candidates[at - 1];
    l->candidates[at] = added;
}

/* A linked peer that does not serve can still name servers. */
static void add_known(struct dht_lookup *l)
{
    const struct swarm *s = l->dht->swarm;
    const struct dht_contact *nearest[DHT_NEAREST];
    uint32_t links[2][2] = {{0, 0}, {0, 0}};
    for (uint32_t i = dht_table_nearest(l->dht, l->target, IP_LOOPBACK, nearest); i--;)
        add(l, nearest[i]->key, &nearest[i]->address, nearest[i]->registered);
    for (const struct swarm_peer *p = swarm_next(s, NULL); p; p = swarm_next(s, p)) {
        bool registered = p->standing.role != ROLE_NONE;
        if (!(p->hello.capabilities & DHT_CAPABILITY) || (!p->outbound && !p->hello.port)) continue;
        if (links[p->outbound][registered]++ < LINKS || dsdn_equal32(p->key, l->target)) add(l, p->key, &p->address, registered);
    }
}

/* ---- asking ---- */

static void finish(struct dht_lookup *l, struct dht_candidate *c, enum candidate_state state)
{
    c->state = state;
    if (c->round > l->round) l->round = c->round;
}

static void send_request(struct dht_lookup *l, struct dht_candidate *c, struct swarm_peer *peer, struct dht_visit *visit)
{
    struct dht *d = l->dht;
    uint8_t body[DHT_HEAD_LEN + PEER_RECORD_MAX];
    size_t len = l->kind == KIND_DHT_PUT ? dht_publication_sign(d, l->publication, ip_scope(&peer->address), body + DHT_HEAD_LEN) : 0;
    dsdn_store16(body, dht_port_for(d, peer));
    memcpy(body + 2, l->target, 32);
    body[34] = (uint8_t)l->type;
    c->tag = ++d->tags;
    bool sent = (len || l->kind != KIND_DHT_PUT) && swarm_request(peer, l->kind, (struct dsdn_view){body, DHT_HEAD_LEN + len}, REQUEST_MS, c->tag);
    c->state = sent ? CANDIDATE_ASKED : CANDIDATE_FAILED;
    if (sent && visit) visit->open++;
}

/* It stays NEW while too many short links are open. */
static void ask(struct dht_lookup *l, struct dht_candidate *c)
{
    struct swarm_peer *linked = swarm_find(l->dht->swarm, c->key);
    struct dht_visit *visit = linked ? NULL : dht_visit(l->dht, c->key, &c->address);
    if (!linked && !visit) return;
    c->since_ms = swarm_now(l->dht->swarm);
    c->round = l->round + 1;
    l->asked[c->vouched]++;
    l->result.asked++;
    if (c->round > l->result.rounds) l->result.rounds = c->round;
    if (linked || visit->peer) {
        send_request(l, c, linked ? linked : visit->peer, visit);
        return;
    }
    c->state = CANDIDATE_DIALLED;
    c->tag = visit->id;
}

static bool is_stalled(const struct dht_lookup *l, const struct dht_candidate *c)
{
    uint64_t stall_ms = 5 * l->fastest_ms > STALL_MS ? 5 * l->fastest_ms : STALL_MS;
    return is_pending(c) && swarm_now(l->dht->swarm) - c->since_ms >= stall_ms;
}

/* Of the strangers in one group, only the two nearest count. */
static bool is_crowded_out(const struct dht_lookup *l, const struct dht_candidate *c)
{
    uint32_t nearer = 0;
    for (const struct dht_candidate *other = l->candidates; other < c && !c->vouched && nearer < DHT_PER_GROUP; other++)
        nearer += dht_same_group(&other->address, &c->address);
    return nearer >= DHT_PER_GROUP;
}

/* Asks the `width` nearest on a track: alpha at a time, and all that are left once the nearest has answered.  Returns whether
 * there is nothing to wait for. */
static bool pursue(struct dht_lookup *l, bool only_vouched, uint32_t width)
{
    uint32_t active = 0, counted = 0, stalled = 0;
    bool complete = true, converged = false;
    for (const struct dht_candidate *c = l->candidates; c < l->candidates + l->cnt; c++) {
        if (is_stalled(l, c) && c->round > l->round) l->round = c->round;
        active += (c->vouched || !only_vouched) && is_pending(c) && !is_stalled(l, c);
    }
    for (struct dht_candidate *c = l->candidates; c < l->candidates + l->cnt && counted < width; c++) {
        bool spent = c->state == CANDIDATE_NEW && l->asked[c->vouched] >= ASKED_MAX;
        if ((only_vouched && !c->vouched) || c->state == CANDIDATE_FAILED || spent || is_crowded_out(l, c)) continue;
        stalled += is_stalled(l, c);
        if (is_stalled(l, c) || (c->state == CANDIDATE_ANSWERED && !c->serves)) continue;
        if (!counted++) converged = c->state == CANDIDATE_ANSWERED;
        if (c->state == CANDIDATE_NEW && (converged || active++ < DHT_ALPHA)) ask(l, c);
        complete &= c->state == CANDIDATE_ANSWERED;
    }
    bool has_enough = l->kind == KIND_DHT_GET ? l->result.found : counted > stalled;
    return complete && (!stalled || has_enough);
}

/* ---- publishing ---- */

static void choose_holders(struct dht_lookup *l)
{
    uint32_t all = 0, vouched = 0;
    l->kind = KIND_DHT_PUT;
    for (struct dht_candidate *c = l->candidates; c < l->candidates + l->cnt; c++) {
        bool serves = c->state == CANDIDATE_ANSWERED && c->serves && !is_crowded_out(l, c);
        all += serves;
        vouched += serves && c->vouched;
        c->state = serves && (all <= DHT_K || (c->vouched && vouched <= DHT_REGISTERED)) ? CANDIDATE_NEW : CANDIDATE_FAILED;
    }
}

static bool put_everywhere(struct dht_lookup *l)
{
    bool complete = true;
    for (struct dht_candidate *c = l->candidates; c < l->candidates + l->cnt; c++) {
        if (c->state == CANDIDATE_NEW) ask(l, c);
        complete &= c->state == CANDIDATE_ANSWERED || c->state == CANDIDATE_FAILED;
    }
    return complete;
}

/* ---- progress ---- */

void dht_lookup_advance(struct dht_lookup *l)
{
    uint64_t age_ms = swarm_now(l->dht->swarm) - l->started_ms;
    if (l->result.done) return;
    if (l->kind != KIND_DHT_PUT) {
        if (!l->result.answered) add_known(l);
        uint32_t width = l->result.found && l->type == DHT_RECORD ? CONFIRMING : l->width;
        bool complete = pursue(l, false, width);
        complete &= pursue(l, true, width < DHT_REGISTERED ? width : DHT_REGISTERED);
        bool late = age_ms >= DHT_LOOKUP_MS - 2 * REQUEST_MS;
        if (!late && (!complete || (!l->result.answered && !l->result.found && age_ms < JOIN_MS))) return;
        if (l->publication) choose_holders(l);
    }
    l->result.done = !l->publication || put_everywhere(l) || age_ms >= DHT_LOOKUP_MS;
}

void dht_lookup_visited(struct dht_lookup *l, uint64_t id, struct swarm_peer *peer)
{
    struct dht_visit *visit = NULL;
    for (uint32_t i = 0; i < l->dht->visit_cnt; i++)
        if (l->dht->visits[i].id == id) visit = &l->dht->visits[i];
    for (struct dht_candidate *c = l->candidates; c < l->candidates + l->cnt && !l->result.done; c++) {
        if (c->state != CANDIDATE_DIALLED || c->tag != id) continue;
        if (peer)
            send_request(l, c, peer, visit);
        else
            finish(l, c, CANDIDATE_FAILED);
    }
}

static bool is_well_formed(struct dsdn_view body)
{
    if (body.len < 3 || body.bytes[2] > DHT_NEAREST) return false;
    size_t at = 3 + (size_t)body.bytes[2] * DHT_CONTACT_LEN;
    for (uint32_t i = 0; i < DHT_PROVIDERS && at + 2 <= body.len; i++) at += 2u + dsdn_load16(body.bytes + at);
    return at == body.len;
}

static bool take_values(struct dht_lookup *l, struct swarm_peer *peer, struct dsdn_view body)
{
    if (!is_well_formed(body)) {
        swarm_disconnect(peer, BYE_MALFORMED, "a DHT response is malformed");
        return false;
    }
    for (size_t at = 3 + (size_t)body.bytes[2] * DHT_CONTACT_LEN, len; at < body.len && l->kind == KIND_DHT_GET; at += 2 + len) {
        len = dsdn_load16(body.bytes + at);
        if (!dht_result_take(l, peer, (struct dsdn_view){body.bytes + at + 2, len})) return false;
    }
    return true;
}

static void take_answer(struct dht_lookup *l, struct dht_candidate *c, struct swarm_peer *peer, struct dsdn_view body)
{
    uint64_t took_ms = swarm_now(l->dht->swarm) - c->since_ms;
    bool registered = peer->standing.role != ROLE_NONE;
    if (!l->fastest_ms || took_ms < l->fastest_ms) l->fastest_ms = took_ms + 1;
    c->serves = dsdn_load16(body.bytes) != 0;
    c->vouched = registered;
    l->result.answered += c->serves;
    dht_table_note(l->dht, peer, dsdn_load16(body.bytes));
    for (struct dht_candidate *other = l->candidates; other < l->candidates + l->cnt; other++)
        if (other != c && dsdn_equal32(other->key, c->key)) other->state = CANDIDATE_FAILED;
    for (size_t i = 0; i < body.bytes[2]; i++) {
        const uint8_t *key = body.bytes + 3 + i * DHT_CONTACT_LEN;
        const struct ip_port address = peer_address_decode(key + 32);
        if (peer_address_usable(&address, ip_scope(&peer->address))) add(l, key, &address, registered && dht_is_registered(l->dht, key));
    }
}

void dht_lookup_response(struct dht_lookup *l, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct dht_candidate *c = l->candidates, *end = c + l->cnt;
    while (c < end && (c->state != CANDIDATE_ASKED || c->tag != r->tag)) c++;
    if (c == end || l->result.done) return;
    bool answered = r->status == SWARM_OK && (l->kind == KIND_DHT_PUT || take_values(l, peer, r->body));
    finish(l, c, answered ? CANDIDATE_ANSWERED : CANDIDATE_FAILED);
    if (answered && l->kind == KIND_DHT_PUT)
        l->stored++;
    else if (answered)
        take_answer(l, c, peer, r->body);
    dht_lookup_advance(l);
}

/* ---- start and end ---- */

struct dht_lookup *dht_lookup_new(struct dht *d, uint8_t kind, enum dht_type type, const uint8_t target[32])
{
    struct dht_lookup *l = malloc(sizeof *l);
    if (!l) return NULL;
    *l = (struct dht_lookup){.dht = d, .next = d->lookups, .kind = kind, .type = type, .width = DHT_K, .started_ms = swarm_now(d->swarm)};
    memcpy(l->target, target, 32);
    return d->lookups = l;
}

void dht_release(struct dht_lookup *l)
{
    if (!l) return;
    struct dht_lookup **at = &l->dht->lookups;
    while (*at != l) at = &(*at)->next;
    *at = l->next;
    free(l);
}
