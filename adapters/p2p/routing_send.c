/* routing_send.c: chooses the next hop, sends a transaction there, and verifies what comes back. */
#include "adapters/p2p/routing_private.h"

#include <stdlib.h>

enum {
    ROUTES = 3, /* best neighbours, which are tried in order */
    LINK_FORWARDS = 24,
    SHARED_FORWARDS = 16, /* the other places are for neighbours, and ourselves, with fewer than FEW_FORWARDS */
    FEW_FORWARDS = 2,
    AUTHOR_FORWARDS = 8, /* on one link */
    OVERDUE_MS = SUBMIT_RETRY_MS * 3 / 4,
    TIMEOUT_MS = 6000,
    MARKS = 1024,
    MARK_MS = 300000,
};

/* How a neighbour last served an author.  Marks are kept by author, so that a relay cannot hide that it drops one author's transactions
 * by passing on those of others, and one author's failures do not change the routes of another. */
struct mark {
    uint64_t author, link, time_ms;
    bool failed;
};

/* ---- routes ---- */

uint64_t routing_author(const struct routing *r, const uint8_t author[32])
{
    return swarm_hash(r->swarm, author, 32);
}

static bool is_about(const struct routing *r, const struct mark *m, uint64_t author)
{
    return m->author == author && swarm_now(r->swarm) - m->time_ms < MARK_MS;
}

static uint32_t marks_used(const struct routing *r)
{
    return r->mark_cnt < MARKS ? r->mark_cnt : MARKS;
}

/* A success is only recorded for an author who has had a failure. */
void routing_mark(struct routing *r, uint64_t author, uint64_t link, bool failed)
{
    struct mark *place = NULL;
    bool needed = failed;
    for (uint32_t i = 0; i < marks_used(r); i++) {
        needed |= is_about(r, &r->marks[i], author);
        if (r->marks[i].author == author && r->marks[i].link == link) place = &r->marks[i];
    }
    if (!needed || (!r->marks && !(r->marks = malloc(MARKS * sizeof *r->marks)))) return;
    if (!place) place = &r->marks[r->mark_cnt++ % MARKS];
    *place = (struct mark){author, link, swarm_now(r->swarm), failed};
}

/* 0: it has not failed this author lately. */
static uint64_t failed_at(const struct routing *r, uint64_t author, uint64_t link)
{
    uint64_t time_ms = 0;
    for (uint32_t i = 0; i < marks_used(r); i++)
        if (r->marks[i].link == link && r->marks[i].failed && is_about(r, &r->marks[i], author)) time_ms = r->marks[i].time_ms;
    for (const struct forward *f = r->forwards; f; f = f->next)
        if (f->author == author && f->link == link && f->overdue_ms <= swarm_now(r->swarm) && f->overdue_ms > time_ms) time_ms = f->overdue_ms;
    return time_ms;
}

static struct swarm_peer *proven_route(const struct routing *r, uint64_t author, uint64_t except)
{
    struct swarm_peer *peer = NULL;
    for (const struct mark *m = r->marks; !peer && m && m < r->marks + marks_used(r); m++)
        if (!m->failed && is_about(r, m, author) && m->link != except && !failed_at(r, author, m->link)) peer = swarm_find_id(r->swarm, m->link);
    return peer;
}

static struct swarm_peer *random_route(const struct routing *r, uint64_t except, bool unproven_too)
{
    struct swarm_peer *choice = NULL;
    uint64_t cnt = 0;
    for (struct swarm_peer *p = swarm_next(r->swarm, NULL); p; p = swarm_next(r->swarm, p))
        if (p->id != except && p->role != ROLE_BOOTSTRAP && (unproven_too || !swarm_is_unproven(p)) && !swarm_random(r->swarm, ++cnt))
            choice = p;
    return choice;
}

/* The best neighbour with a rank below *rank, which is then lowered to its own. */
static struct swarm_peer *next_best(const struct routing *r, uint64_t *rank, uint64_t except, bool unproven_too)
{
    struct swarm_peer *best = NULL;
    uint64_t below = *rank;
    *rank = 0;
    for (struct swarm_peer *p = swarm_next(r->swarm, NULL); p; p = swarm_next(r->swarm, p)) {
        uint64_t own = beacons_rank(r->beacons, p);
        if (p->id != except && own < below && own > *rank && (unproven_too || !swarm_is_unproven(p))) best = p, *rank = own;
    }
    return best;
}

/* When the best have all failed, they may have had a passing fault or may all be one attacker's, so either is tried.  However
 * many strangers have dialled us, they get one place among the best, and half of the random choices. */
static struct swarm_peer *choose_route(const struct routing *r, uint64_t author, uint64_t except)
{
    struct swarm_peer *peer, *oldest = NULL;
    uint64_t rank = UINT64_MAX, oldest_ms = UINT64_MAX;
    bool unproven_too = true;
    for (int i = 0; i < ROUTES && (peer = next_best(r, &rank, except, unproven_too)); i++) {
        uint64_t failed_ms = failed_at(r, author, peer->id);
        if (!failed_ms) return peer;
        if (failed_ms < oldest_ms) oldest = peer, oldest_ms = failed_ms;
        unproven_too &= !swarm_is_unproven(peer);
    }
    if ((peer = proven_route(r, author, except))) return peer;
    if (!(peer = random_route(r, except, swarm_random(r->swarm, 2)))) peer = random_route(r, except, true);
    return !oldest || (peer && (!failed_at(r, author, peer->id) || swarm_random(r->swarm, 2)) && swarm_random(r->swarm, 3)) ? peer : oldest;
}

/* ---- requests ---- */

static bool has_room(const struct routing *r, uint64_t link, const struct forward *plan, size_t len)
{
    uint32_t all = 0, of_author = 0, of_sender = 0;
    bool is_long = len > SUBMIT_PIECE_MAX;
    for (const struct forward *f = r->forwards; f; f = f->next) {
        if (f->link != link) continue;
        if (is_long && f->bytes) return false;
        all++;
        of_author += f->author == plan->author;
        of_sender += f->from_link == plan->from_link || f->from_link & plan->from_link & GUEST_LINK; /* all guests are one sender */
    }
    if (plan->from_link & GUEST_LINK && of_sender >= SUBMIT_GUEST_FORWARDS) return false;
    return all < (of_sender < FEW_FORWARDS ? LINK_FORWARDS : SHARED_FORWARDS) && of_author < AUTHOR_FORWARDS &&
           (!is_long || r->sending + len <= HELD_MAX);
}

static bool send_piece(struct swarm_peer *peer, struct forward *f, const uint8_t *bundle)
{
    size_t len = f->len - f->sent < SUBMIT_PIECE_MAX ? f->len - f->sent : SUBMIT_PIECE_MAX;
    uint8_t *body = malloc(SUBMIT_HEAD_LEN + len);
    if (!body) return false;
    body[0] = f->attempt.hops;
    dsdn_store64(body + 1, f->attempt.number);
    dsdn_store32(body + 9, (uint32_t)f->len);
    dsdn_store32(body + 13, (uint32_t)f->sent);
    memcpy(body + 17, f->attempt.work.head, 32);
    dsdn_store64(body + 49, f->attempt.work.nonce);
    memcpy(body + SUBMIT_HEAD_LEN, bundle + f->sent, len);
    f->sent += len;
    uint32_t timeout_ms = TIMEOUT_MS + (uint32_t)((f->sent == f->len ? 4 * f->len : len) / SLOW_BYTES_PER_MS);
    bool sent = swarm_request(peer, KIND_SUBMIT, (struct dsdn_view){body, SUBMIT_HEAD_LEN + len}, timeout_ms, f->tag);
    free(body);
    return sent;
}

static void drop_bytes(struct routing *r, struct forward *f)
{
    if (f->bytes) r->sending -= f->len;
    free(f->bytes);
    f->bytes = NULL;
}

enum gate_refusal forward_start(struct routing *r, const struct forward *plan, struct dsdn_view bundle)
{
    struct beacon_status beacon;
    beacons_status(r->beacons, &beacon);
    struct swarm_peer *peer = beacon.coordinator_age_ms <= BEACON_FRESH_MS ? choose_route(r, plan->author, plan->from_link) : NULL;
    if (!peer) return REFUSAL_NO_ROUTE;
    struct forward *f = has_room(r, peer->id, plan, bundle.len) ? malloc(sizeof *f) : NULL;
    if (!f) return REFUSAL_BUSY;
    *f = *plan;
    f->next = r->forwards;
    f->tag = ++r->last_tag;
    f->link = peer->id;
    f->overdue_ms = swarm_now(r->swarm) + OVERDUE_MS + bundle.len / SLOW_BYTES_PER_MS;
    f->len = bundle.len;
    bool is_long = bundle.len > SUBMIT_PIECE_MAX;
    if (is_long && (f->bytes = malloc(bundle.len))) {
        memcpy(f->bytes, bundle.bytes, bundle.len);
        r->sending += bundle.len;
    }
    if ((!is_long || f->bytes) && send_piece(peer, f, bundle.bytes)) {
        r->forwards = f;
        return REFUSAL_NONE;
    }
    routing_mark(r, f->author, f->link, true); /* it does not read */
    drop_bytes(r, f);
    free(f);
    return REFUSAL_BUSY;
}

/* ---- responses ---- */

static enum gate_refusal verify(const struct routing *r, struct swarm_peer *peer, const struct forward *f, const struct swarm_response *response)
{
    const struct dsdn_view body = response->body;
    uint8_t digest[32];
    if (response->status == SWARM_BUSY) return REFUSAL_BUSY;
    if (response->status == SWARM_REFUSED && body.len && body.bytes[0] && body.bytes[0] < REFUSAL_CNT) return (enum gate_refusal)body.bytes[0];
    if (response->status != SWARM_OK || body.len <= ANSWER_AT_CODE || !beacons_is_coordinator(r->beacons, body.bytes)) return REFUSAL_NO_ANSWER;
    answer_digest(&f->attempt, (struct dsdn_view){body.bytes + ANSWER_AT_CODE, body.len - ANSWER_AT_CODE}, digest);
    if (dsdn_verify(NULL, body.bytes, digest, body.bytes + ANSWER_AT_SIGNATURE)) return REFUSAL_NONE;
    swarm_ban(peer, "it sent a coordinator's answer with a false signature");
    return REFUSAL_NO_ANSWER;
}

static void finish(struct routing *r, struct forward *f, enum gate_refusal refusal, struct dsdn_view answer)
{
    struct swarm_peer *from = routing_sender(r, f->from_link);
    routing_mark(r, f->author, f->link, refusal != REFUSAL_NONE);
    if (!refusal) gate_spend(&r->gate, f->attempt.id, &f->attempt.work);
    if (from && refusal) routing_refuse(from, f->from_request, refusal);
    if (from && !refusal) swarm_respond(from, KIND_SUBMIT, f->from_request, SWARM_OK, answer);
    if (f->delivery) delivery_take(f->delivery, f, refusal, answer);
    drop_bytes(r, f);
    free(f);
    deliveries_advance(r, false);
}

void forward_response(void *self, struct swarm_peer *peer, const struct swarm_response *response)
{
    struct routing *r = self;
    struct forward **link = &r->forwards;
    while ((*link)->tag != response->tag) link = &(*link)->next;
    struct forward *f = *link;
    bool wants_more = f->bytes && response->status == SWARM_OK && !response->body.len;
    if (wants_more && send_piece(peer, f, f->bytes)) {
        if (f->sent == f->len) drop_bytes(r, f);
        return;
    }
    *link = f->next;
    finish(r, f, wants_more ? REFUSAL_BUSY : verify(r, peer, f, response), response->body);
}
