/* offers.c: the records that are passed on.  Every asker is served from one sample of the book, which is drawn every 15 minutes,
 * so that asking often reveals no more than asking once. */
#include "adapters/p2p/discovery_private.h"

#include "log/array.h"

#include <stdlib.h>

enum { SCARCE_KEPT = 50, SCARCE_SENT = 4, REPLACE_TRIES = 16, YOUNG_BOOK = 32 };

/* Less than a peer accepts.  The rest of the burst is for news of a coordinator. */
static const struct rate_limit news_rate = {1, 10000, 4}, coordinator_rate = {1, 10000, 7};

static bool is_scarce(uint32_t role)
{
    return role == ROLE_COORDINATOR || role == ROLE_VALIDATOR;
}

/* We reached it at an address that it has signed, and had a link within a day. */
static bool is_confirmed(const struct discovery *d, const struct book_entry *e)
{
    struct peer_record r;
    return e->connected_s && !e->failures_in_row && book_age(e->seen_s, discovery_seconds(d)) <= DAY_S && book_record(e, &r) &&
           peer_record_names(&r, &e->address);
}

/* A record is signed as a whole, so it cannot be passed on without some of its addresses. */
static bool is_in_scope(const struct book_entry *e, enum ip_scope scope)
{
    struct peer_record r;
    bool usable = book_record(e, &r);
    for (uint32_t i = 0; usable && i < r.address_cnt; i++)
        usable = peer_address_usable(&r.addresses[i], scope);
    for (uint32_t i = 0; usable && i < r.relay_cnt; i++)
        usable = peer_address_usable(&r.relays[i].address, scope);
    return usable;
}

static bool may_pass(const struct discovery *d, const struct book_entry *e, const struct swarm_peer *to)
{
    return !dsdn_equal32(e->key, to->key) && is_in_scope(e, ip_scope(&to->address)) && is_confirmed(d, e) &&
           !swarm_is_banned(d->swarm, e->key, &e->address);
}

static size_t encode(const struct book_entry *e, uint32_t seen_s, uint8_t out[OFFER_HEAD_LEN + PEER_RECORD_MAX])
{
    peer_address_encode(&e->address, out);
    dsdn_store32(out + PEER_ADDRESS_LEN, seen_s - seen_s % HOUR_S);
    dsdn_store16(out + OFFER_HEAD_LEN - 2, e->record_len);
    memcpy(out + OFFER_HEAD_LEN, e->record, e->record_len);
    return OFFER_HEAD_LEN + (size_t)e->record_len;
}

/* ---- the sample ---- */

/* In a full sample, a group that is not in it yet replaces a group's second entry, and a scarce role any common one. */
static struct offer *place_for(struct discovery *d, const struct offer *o, bool scarce)
{
    if (d->offer_cnt < EXCHANGE_MAX)
        return ARRAY_RESERVE_UP_TO(d->offers, d->offer_cap, d->offer_cnt + 1, EXCHANGE_MAX) ? &d->offers[d->offer_cnt++] : NULL;
    for (uint32_t i = 0; i < REPLACE_TRIES && (scarce || o->first); i++) {
        struct offer *old = &d->offers[swarm_random(d->swarm, d->offer_cnt)];
        if (!old->first && !is_scarce(old->role)) return old;
        if (scarce && old->role != ROLE_COORDINATOR) return old;
    }
    return NULL;
}

void offers_add(struct discovery *d, const struct book_entry *e)
{
    if (!d->offers_ms || !is_confirmed(d, e)) return;
    struct offer o = {.group = ip_group(&e->address), .seen_s = e->seen_s, .role = (uint8_t)discovery_role_of(d, e, NULL), .first = true};
    uint32_t of_role = 0;
    memcpy(o.key, e->key, 32);
    for (uint32_t i = 0; i < d->offer_cnt; i++) {
        struct offer *other = &d->offers[i];
        if (other->group == o.group && dsdn_equal32(other->key, o.key)) {
            other->role = o.role;
            return;
        }
        o.first &= other->group != o.group;
        of_role += other->role == o.role;
    }
    struct offer *place = place_for(d, &o, is_scarce(o.role) && of_role < SCARCE_KEPT);
    if (place) *place = o;
}

static void draw_sample(struct discovery *d)
{
    uint16_t *order = calloc(d->book->cnt + 1, sizeof *order);
    d->offer_cnt = 0;
    if (!order) return;
    d->offers_ms = swarm_now(d->swarm) + EXCHANGE_MS;
    for (uint32_t i = 0; i < d->book->cnt; i++) {
        uint64_t other = swarm_random(d->swarm, i + 1);
        order[i] = order[other];
        order[other] = (uint16_t)i;
    }
    for (uint32_t i = 0; i < d->book->cnt; i++) offers_add(d, d->book->entries[order[i]]);
    free(order);
}

/* ---- GET_PEERS ---- */

/* A few of each scarce role come first, then one entry of each group, then the rest.  Each group of askers starts elsewhere. */
static void collect(struct discovery *d, const struct swarm_peer *peer, uint32_t roles, uint32_t limit, struct dsdn_buffer *out)
{
    uint8_t bytes[OFFER_HEAD_LEN + PEER_RECORD_MAX];
    uint32_t sent[ROLE_CNT] = {0};
    bool done[EXCHANGE_MAX] = {false};
    uint64_t asker[2] = {ip_group(&peer->address), d->offers_ms}, start = swarm_hash(d->swarm, asker, sizeof asker) >> 32;
    for (uint32_t i = 0; i < 3 * d->offer_cnt && limit; i++) {
        uint32_t pass = i / d->offer_cnt, at = (uint32_t)((start + i) % d->offer_cnt);
        const struct offer *o = &d->offers[at];
        if (done[at] || (roles && !(roles >> o->role & 1))) continue;
        if (pass == 0 ? !is_scarce(o->role) || sent[o->role] == SCARCE_SENT : pass == 1 && !o->first) continue;
        done[at] = true;
        const struct book_entry *e = book_find(d->book, o->key);
        if (!e || !may_pass(d, e, peer)) continue;
        if (dsdn_buffer_add(out, bytes, encode(e, o->seen_s, bytes), NULL)) return;
        sent[o->role]++;
        limit--;
    }
}

void offers_serve(struct discovery *d, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct contact *c = contact_of(peer);
    struct dsdn_buffer out = {NULL, 0, 0};
    uint64_t now_ms = swarm_now(d->swarm);
    if (m->body.len < 3) {
        swarm_disconnect(peer, BYE_MALFORMED, "GET_PEERS is too short");
        return;
    }
    if (c->served_ms && now_ms - c->served_ms < EXCHANGE_MS) {
        swarm_respond_busy(peer, m->kind, m->request, (uint32_t)(c->served_ms + EXCHANGE_MS - now_ms));
        return;
    }
    c->served_ms = now_ms;
    d->counters.pex_requests++;
    d->counters.pex_role_filter_used += m->body.bytes[0] != 0;
    if (now_ms >= d->offers_ms) draw_sample(d);
    collect(d, peer, m->body.bytes[0], dsdn_load16(m->body.bytes + 1), &out);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){out.bytes, out.len});
    dsdn_buffer_free(&out);
}

/* ---- PEER ---- */

static void tell_links(struct discovery *d, const struct book_entry *e, struct rate_limit limit)
{
    uint8_t bytes[OFFER_HEAD_LEN + PEER_RECORD_MAX];
    const struct dsdn_view body = {bytes, encode(e, e->seen_s, bytes)};
    for (struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (may_pass(d, e, p) && rate_take(&contact_of(p)->peers_out, limit, 1, swarm_now(d->swarm))) (void)swarm_send(p, KIND_PEER, body);
}

/* Peers ask only every 15 minutes.  That is too slow in a young network, and for one that waits for a scarce role. */
void offers_announce(struct discovery *d, struct swarm_peer *subject)
{
    struct contact *c = contact_of(subject);
    bool scarce = is_scarce(subject->standing.role);
    if (c->announced || subject->role == ROLE_BOOTSTRAP || (!scarce && d->book->cnt > YOUNG_BOOK)) return;
    const struct book_entry *e = book_find(d->book, subject->key);
    if (!e || !is_confirmed(d, e)) return;
    c->announced = true;
    offers_add(d, e);
    tell_links(d, e, subject->standing.role == ROLE_COORDINATOR ? coordinator_rate : news_rate);
}

/* A peer leaves a bootstrap node before the probe ends, while newcomers that came a moment earlier still wait there for the genesis. */
void offers_probed(struct discovery *d, const struct book_entry *e)
{
    offers_add(d, e);
    if (d->role != ROLE_BOOTSTRAP || d->book->cnt > YOUNG_BOOK || !is_confirmed(d, e)) return;
    struct swarm_peer *subject = swarm_find(d->swarm, e->key);
    if (subject) contact_of(subject)->announced = true;
    tell_links(d, e, news_rate);
}
