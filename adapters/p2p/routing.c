/* routing.c: what a relay and a coordinator do with a transaction that a neighbour brings. */
#include "adapters/p2p/routing_private.h"

#include "log/hash.h"
#include "log/source.h"

#include <stdlib.h>

enum { PIECE_MS = 10000 /* for the next piece of a long transaction */ };

/* The long transaction that a neighbour is sending. */
struct assembly {
    struct dsdn_buffer bytes;
    uint64_t number, since_ms, piece_ms;
};

/* An answer that waits until the pool is durable. */
struct unsynced {
    struct unsynced *next;
    uint64_t link;
    uint32_t request;
    struct attempt attempt;
    struct pool_answer answer;
};

static const struct swarm_protocol protocol;

struct swarm_peer *routing_sender(const struct routing *r, uint64_t link)
{
    const struct swarm *s = link & GUEST_LINK ? r->guests : r->swarm;
    return s ? swarm_find_id(s, link & ~GUEST_LINK) : NULL;
}

void routing_refuse(struct swarm_peer *peer, uint32_t request, enum gate_refusal refusal)
{
    uint8_t body[ANSWER_TEXT_CAP] = {(uint8_t)refusal};
    size_t len = strlen(gate_refusal_text(refusal));
    memcpy(body + 1, gate_refusal_text(refusal), len);
    swarm_respond(peer, KIND_SUBMIT, request, SWARM_REFUSED, (struct dsdn_view){body, 1 + len});
}

/* ---- the pool ---- */

void answer_digest(const struct attempt *a, struct dsdn_view code_and_text, uint8_t out[32])
{
    struct dsdn_sha256 h;
    uint8_t number[8];
    dsdn_store64(number, a->number);
    dsdn_tag_init(&h, "dsdn/answer/1");
    dsdn_sha256_update(&h, a->genesis, 32);
    dsdn_sha256_update(&h, a->id, 32);
    dsdn_sha256_update(&h, number, sizeof number);
    dsdn_sha256_update(&h, code_and_text.bytes, code_and_text.len);
    dsdn_sha256_final(&h, out);
}

static enum gate_refusal offer(struct routing *r, uint64_t link, uint32_t request, const struct attempt *a, struct dsdn_view bundle)
{
    struct unsynced *u = malloc(sizeof *u);
    if (!u) return REFUSAL_BUSY;
    *u = (struct unsynced){.next = r->unsynced, .link = link, .request = request, .attempt = *a};
    r->unsynced = u;
    r->pool.offer(r->pool.self, bundle, &u->answer);
    return REFUSAL_NONE;
}

static void send_answer(struct swarm_peer *peer, const struct unsynced *u, const struct dsdn_sign_key *key)
{
    uint8_t body[ANSWER_MAX], digest[32];
    size_t len = strnlen(u->answer.text, ANSWER_TEXT_CAP - 1);
    memcpy(body, key->public_key, 32);
    body[ANSWER_AT_CODE] = u->answer.code;
    memcpy(body + ANSWER_AT_CODE + 1, u->answer.text, len);
    answer_digest(&u->attempt, (struct dsdn_view){body + ANSWER_AT_CODE, 1 + len}, digest);
    dsdn_sign(key, digest, body + ANSWER_AT_SIGNATURE);
    swarm_respond(peer, KIND_SUBMIT, u->request, SWARM_OK, (struct dsdn_view){body, ANSWER_AT_CODE + 1 + len});
}

static void answer_all(struct routing *r)
{
    if (!r->unsynced) return;
    const struct dsdn_sign_key *key = routing_pool_key(r);
    bool durable = key && r->pool.sync(r->pool.self);
    for (struct unsynced *u; (u = r->unsynced); free(u)) {
        struct swarm_peer *peer = routing_sender(r, u->link);
        r->unsynced = u->next;
        if (peer && durable) send_answer(peer, u, key);
        if (peer && !durable) routing_refuse(peer, u->request, REFUSAL_BUSY);
    }
}

/* ---- whole transactions ---- */

static bool has_passed_here(const struct routing *r, const struct attempt *a)
{
    for (const struct forward *f = r->forwards; f; f = f->next)
        if (f->attempt.number == a->number && dsdn_equal32(f->attempt.id, a->id)) return true;
    return false;
}

static enum gate_refusal take_transaction(struct routing *r, uint64_t link, uint32_t request, struct attempt *a, struct dsdn_view bundle)
{
    struct gate_transaction t;
    bool has_pool = routing_pool_key(r) != NULL;
    if (!has_pool && a->hops == 1) return REFUSAL_HOPS;
    enum gate_refusal refusal = gate_read(&r->gate, bundle, &t);
    if (refusal) return refusal;
    memcpy(a->id, t.id, 32);
    memcpy(a->genesis, t.facts.genesis, 32);
    if (has_passed_here(r, a)) return REFUSAL_LOOP;
    if ((refusal = gate_admit(&r->gate, &t, &a->work))) return refusal;
    if (has_pool) return offer(r, link, request, a, bundle);
    a->hops--;
    const struct forward plan = {.attempt = *a, .author = routing_author(r, t.bundle.author), .from_link = link, .from_request = request};
    return forward_start(r, &plan, bundle);
}

/* ---- pieces ---- */

static void drop(struct routing *r, struct assembly *m)
{
    r->receiving -= m->bytes.len;
    dsdn_buffer_free(&m->bytes);
}

/* The one that began first gives way, so that slow senders cannot keep the others out. */
static void make_room(struct routing *r)
{
    while (r->receiving > HELD_MAX) {
        struct assembly *oldest = NULL;
        for (const struct swarm_peer *p = swarm_next(r->swarm, NULL); p; p = swarm_next(r->swarm, p)) {
            struct assembly *m = swarm_state(p, &protocol);
            if (m->bytes.len && (!oldest || m->since_ms < oldest->since_ms)) oldest = m;
        }
        if (!oldest) return;
        drop(r, oldest);
    }
}

static enum gate_refusal take_piece(struct routing *r, struct swarm_peer *peer, uint32_t request, struct attempt *a, uint32_t offset,
                               uint32_t total, struct dsdn_view piece)
{
    struct assembly *m = swarm_state(peer, &protocol);
    if (!offset) {
        drop(r, m);
        m->number = a->number;
        m->since_ms = swarm_now(r->swarm);
    }
    if (m->number != a->number || m->bytes.len != offset || dsdn_buffer_add(&m->bytes, piece.bytes, piece.len, NULL)) return REFUSAL_BUSY;
    m->piece_ms = swarm_now(r->swarm);
    r->receiving += piece.len;
    if (m->bytes.len < total) {
        make_room(r);
        swarm_respond(peer, KIND_SUBMIT, request, SWARM_OK, (struct dsdn_view){NULL, 0});
        return REFUSAL_NONE;
    }
    enum gate_refusal refusal = take_transaction(r, peer->id, request, a, (struct dsdn_view){m->bytes.bytes, m->bytes.len});
    drop(r, m);
    return refusal;
}

static enum gate_refusal take_request(struct routing *r, struct swarm_peer *peer, uint64_t link, const struct swarm_message *m)
{
    const uint8_t *head = m->body.bytes;
    if (m->body.len <= SUBMIT_HEAD_LEN) return REFUSAL_MALFORMED;
    struct attempt a = {.hops = head[0], .number = dsdn_load64(head + 1), .work.nonce = dsdn_load64(head + 49)};
    const struct dsdn_view piece = {head + SUBMIT_HEAD_LEN, m->body.len - SUBMIT_HEAD_LEN};
    uint32_t total = dsdn_load32(head + 9), offset = dsdn_load32(head + 13);
    memcpy(a.work.head, head + 17, 32);
    if (!a.hops || a.hops > SUBMIT_HOPS) return REFUSAL_HOPS;
    if (total > (link & GUEST_LINK ? SUBMIT_PIECE_MAX : DSDN_BATCH_LIMIT)) return REFUSAL_TOO_LARGE;
    if (offset >= total || piece.len != (total - offset < SUBMIT_PIECE_MAX ? total - offset : SUBMIT_PIECE_MAX)) return REFUSAL_MALFORMED;
    return piece.len == total ? take_transaction(r, link, m->request, &a, piece) : take_piece(r, peer, m->request, &a, offset, total, piece);
}

/* ---- the protocol ---- */

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    enum gate_refusal refusal = m->request ? take_request(self, peer, peer->id, m) : REFUSAL_NONE;
    if (refusal == REFUSAL_BAD_SIGNATURE)
        swarm_ban(peer, "it sent a transaction with a false signature");
    else if (refusal)
        routing_refuse(peer, m->request, refusal);
}

/* A guest is not banned for a false signature, because any page could then lock its visitor out. */
void routing_take_from_guest(struct routing *r, struct swarm_peer *guest, const struct swarm_message *m)
{
    enum gate_refusal refusal = take_request(r, guest, GUEST_LINK | guest->id, m);
    if (refusal) routing_refuse(guest, m->request, refusal);
}

static void on_down(void *self, struct swarm_peer *peer)
{
    drop(self, swarm_state(peer, &protocol));
}

static void on_tick(void *self)
{
    struct routing *r = self;
    answer_all(r);
    deliveries_advance(r, true);
    if (!r->receiving) return;
    for (const struct swarm_peer *p = swarm_next(r->swarm, NULL); p; p = swarm_next(r->swarm, p)) {
        struct assembly *m = swarm_state(p, &protocol);
        if (swarm_now(r->swarm) - m->piece_ms > PIECE_MS) drop(r, m);
    }
}

static const struct swarm_kind kinds[] = {{KIND_SUBMIT, LANE_BULK, SUBMIT_HEAD_LEN + SUBMIT_PIECE_MAX, ANSWER_MAX, false},
                                          {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol protocol = {.kinds = kinds,
                                               .peer_size = sizeof(struct assembly),
                                               .down = on_down,
                                               .message = on_message,
                                               .response = forward_response,
                                               .tick = on_tick};

int routing_new(struct swarm *swarm, const struct beacons *beacons, const struct gate_options *options, struct routing **routing,
                struct dsdn_error *error)
{
    struct routing *r = *routing = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for routing transactions");
    r->swarm = swarm;
    r->beacons = beacons;
    gate_open(&r->gate, swarm, beacons, options);
    return swarm_add(swarm, &protocol, r, error);
}

void routing_free(struct routing *r)
{
    if (!r) return;
    routing_set_pool(r, NULL);
    swarm_remove(r->swarm, &protocol);
    deliveries_detach(r);
    for (struct forward *f; (f = r->forwards); free(f)) {
        r->forwards = f->next;
        free(f->bytes);
    }
    gate_close(&r->gate);
    free(r->marks);
    free(r);
}

void routing_set_pool(struct routing *r, const struct routing_pool *pool)
{
    r->pool = (struct routing_pool){.key = NULL};
    answer_all(r);
    if (pool) r->pool = *pool;
}

void routing_set_guests(struct routing *r, struct swarm *guests)
{
    r->guests = guests;
}

const struct dsdn_sign_key *routing_pool_key(const struct routing *r)
{
    return r->pool.key ? r->pool.key(r->pool.self) : NULL;
}
