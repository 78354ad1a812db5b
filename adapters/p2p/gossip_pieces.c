/* gossip_pieces.c: bodies of several pieces.  Each piece is announced when it has been verified, and pulled from one neighbour. */
#include "adapters/p2p/gossip_private.h"
#include "log/hash.h"

enum {
    WANTS_MIN = 2, /* open on one link */
    WANTS_MAX = 8,
    WANTS_IN_ALL = 16, /* a peer with few reliable neighbours opens more on each */
    DOUBTFUL_MAX = 4,
    NO_PIECE = GOSSIP_PIECES_MAX,
};

static struct dsdn_view piece_of(struct dsdn_view body, uint32_t index)
{
    size_t at = (size_t)index * GOSSIP_PIECE_LEN;
    return (struct dsdn_view){body.bytes + at, body.len - at < GOSSIP_PIECE_LEN ? body.len - at : GOSSIP_PIECE_LEN};
}

static bool has_hash(struct dsdn_view piece, const uint8_t *hashes, uint32_t index)
{
    uint8_t hash[32];
    dsdn_sha256(piece.bytes, piece.len, hash);
    return dsdn_equal32(hash, hashes + (size_t)index * 32);
}

void gossip_hash_pieces(struct dsdn_view body, uint8_t *hashes)
{
    for (uint32_t i = 0; i < gossip_piece_count(body.len); i++) dsdn_sha256(piece_of(body, i).bytes, piece_of(body, i).len, hashes + (size_t)i * 32);
}

bool pieces_match(const uint8_t *hashes, struct dsdn_view body)
{
    for (uint32_t i = 0; i < gossip_piece_count(body.len); i++)
        if (!has_hash(piece_of(body, i), hashes, i)) return false;
    return true;
}

/* ---- announcing ---- */

size_t pieces_write_have(const struct message *m, uint8_t out[HAVE_MAX])
{
    uint8_t len = (uint8_t)((m->piece_cnt + 7) / 8);
    memcpy(out, m->name.bytes, NAME_LEN);
    out[NAME_LEN] = len;
    memcpy(out + NAME_LEN + 1, m->held.bytes, len);
    return (size_t)NAME_LEN + 1 + len;
}

/* Tells the neighbours that may lack that piece, or all of them for NO_PIECE. */
static void announce(struct gossip *g, struct message *m, uint32_t piece)
{
    uint8_t have[HAVE_MAX];
    size_t len = pieces_write_have(m, have);
    for (struct neighbour *n = g->neighbours; n; n = n->next) {
        const struct offer *o = offer_find(n, &m->name);
        if (!o || piece == NO_PIECE || !bitmap_has(&o->pieces, piece)) neighbour_tell(g, n, KIND_HAVE, (struct dsdn_view){have, len});
    }
    if (!m->missing_cnt) message_deliver(g, m);
}

void pieces_supply(struct gossip *g, struct message *m, struct dsdn_view body)
{
    memcpy(m->body, body.bytes, body.len);
    for (uint32_t i = 0; i < m->piece_cnt; i++) bitmap_set(&m->held, i, true);
    m->missing_cnt = 0;
    announce(g, m, NO_PIECE);
}

/* ---- pulling ---- */

/* A doubtful neighbour is asked only for what no reliable one offers, and holds up no request to a reliable one. */
static struct bitmap askable(const struct gossip *g, const struct neighbour *n, const struct offer *o)
{
    const struct message *m = o->message;
    struct bitmap b;
    for (size_t i = 0; i < BITMAP_LEN; i++) b.bytes[i] = (uint8_t)(o->pieces.bytes[i] & ~m->held.bytes[i] & ~m->asked[true].bytes[i]);
    for (const struct pending *p = n->pending; p < n->pending + PENDING_MAX; p++)
        if (p->kind == KIND_WANT && same_name(&p->name, &o->name)) bitmap_set(&b, p->piece, false);
    if (neighbour_is_reliable(g, n)) return b;
    for (size_t i = 0; i < BITMAP_LEN; i++) b.bytes[i] &= (uint8_t)~m->asked[false].bytes[i];
    for (const struct neighbour *other = g->neighbours; other; other = other->next) {
        const struct offer *better = neighbour_is_reliable(g, other) ? offer_find(other, &o->name) : NULL;
        for (size_t i = 0; better && i < BITMAP_LEN; i++) b.bytes[i] &= (uint8_t)~better->pieces.bytes[i];
    }
    return b;
}

/* The rarest piece.  The search starts at random, so that the neighbours of one peer ask it for different ones. */
static uint32_t choose(struct gossip *g, const struct message *m, const struct bitmap *among)
{
    static const struct bitmap none;
    uint32_t best = NO_PIECE;
    if (!memcmp(among, &none, sizeof none)) return best;
    for (uint32_t i = 0, start = (uint32_t)swarm_random(g->swarm, m->piece_cnt); i < m->piece_cnt; i++) {
        uint32_t piece = (start + i) % m->piece_cnt;
        if (bitmap_has(among, piece) && (best == NO_PIECE || m->holders[piece] < m->holders[best])) best = piece;
    }
    return best;
}

static bool may_ask(const struct gossip *g, const struct neighbour *n)
{
    if (swarm_now(g->swarm) < n->busy_until_ms || (g->doubtful_cnt >= DOUBTFUL_MAX && !neighbour_is_reliable(g, n))) return false;
    uint32_t wants = 0;
    for (const struct neighbour *other = g->neighbours; other && wants < WANTS_IN_ALL; other = other->next)
        if (neighbour_is_reliable(g, other)) wants += n->want_cnt;
    return n->want_cnt < WANTS_MIN || (n->want_cnt < WANTS_MAX && wants < WANTS_IN_ALL);
}

void pieces_ask(struct gossip *g, struct neighbour *n)
{
    for (uint32_t i = 0; i < n->offer_cnt && may_ask(g, n); i++) {
        const struct offer *o = &n->offers[i];
        if (!o->message) continue;
        struct bitmap among = askable(g, n, o);
        for (uint32_t piece; may_ask(g, n) && (piece = choose(g, o->message, &among)) != NO_PIECE; bitmap_set(&among, piece, false))
            if (!pending_start(g, n, KIND_WANT, &o->name, piece)) return;
    }
}

void pieces_response(struct gossip *g, struct neighbour *n, const struct pending *asked, struct dsdn_view piece)
{
    struct message *m = message_find(g, &asked->name);
    if (m && (piece.len != piece_of(m->shown.body, asked->piece).len || !has_hash(piece, m->hashes, asked->piece))) {
        neighbour_ban(g, n, "it sent a piece that does not match its hash");
        return;
    }
    if (m && bitmap_has(&m->held, asked->piece)) {
        g->counters.duplicate_bytes += piece.len;
    } else if (m) {
        g->counters.body_bytes += piece.len;
        swarm_useful(n->peer);
        memcpy(m->body + (size_t)asked->piece * GOSSIP_PIECE_LEN, piece.bytes, piece.len);
        bitmap_set(&m->held, asked->piece, true);
        m->missing_cnt--;
        announce(g, m, asked->piece);
    }
    if (m) n->has_delivered = true;
    pieces_ask(g, n);
}

/* ---- messages ---- */

static void add_pieces(struct offer *o, const uint8_t *bitmap, uint32_t len)
{
    for (uint32_t i = 0; i < len; i++) {
        for (unsigned added = bitmap[i] & ~(unsigned)o->pieces.bytes[i]; added && o->message; added &= added - 1) {
            uint8_t *holders = &o->message->holders[8 * i + (uint32_t)__builtin_ctz(added)];
            if (*holders < UINT8_MAX) ++*holders;
        }
        o->pieces.bytes[i] |= bitmap[i];
    }
}

static bool take_have(struct gossip *g, struct neighbour *n, struct dsdn_view entries)
{
    for (size_t at = 0; at < entries.len;) {
        const uint8_t *entry = entries.bytes + at;
        if (entries.len - at <= NAME_LEN || entry[NAME_LEN] > BITMAP_LEN) return false;
        at += (size_t)NAME_LEN + 1 + entry[NAME_LEN];
        if (at > entries.len) return false;
        const struct name name = name_at(entry);
        struct offer *o = offer_note(g, n, &name);
        if (o) add_pieces(o, entry + NAME_LEN + 1, entry[NAME_LEN]);
    }
    pieces_ask(g, n);
    return true;
}

static bool serve_want(struct gossip *g, struct neighbour *n, const struct swarm_message *request)
{
    if (!request->request || request->body.len != NAME_LEN + 2) return false;
    const struct name name = name_at(request->body.bytes);
    const struct message *m = message_find(g, &name);
    uint32_t index = dsdn_load16(request->body.bytes + NAME_LEN);
    bool held = m && index < m->piece_cnt && bitmap_has(&m->held, index);
    (void)neighbour_serve(g, n, request, held ? piece_of(m->shown.body, index) : (struct dsdn_view){NULL, 0});
    return true;
}

void pieces_message(struct gossip *g, struct neighbour *n, const struct swarm_message *m)
{
    if (!(m->kind == KIND_HAVE ? take_have(g, n, m->body) : serve_want(g, n, m)))
        swarm_disconnect(n->peer, BYE_MALFORMED, "a gossip message has the wrong length");
}
