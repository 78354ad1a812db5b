#include "adapters/p2p/genesis_exchange.h"

#include "log/hash.h"

enum { PIECE_MS = 15000, RETRY_MS = 5000 };

struct genesis_peer {
    struct dsdn_buffer bytes;
    uint32_t total;
    bool downloading, asked;
    uint64_t retry_ms; /* 0: it has not failed */
};

static const struct dsdn_view nothing = {NULL, 0};

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    const struct genesis_exchange *g = self;
    struct dsdn_view own = g->own(g->self);
    struct dsdn_buffer response = {NULL, 0, 0};
    uint32_t offset = m->body.len == 4 ? dsdn_load32(m->body.bytes) : UINT32_MAX;
    if (offset >= own.len) {
        swarm_respond(peer, m->kind, m->request, own.len ? SWARM_REFUSED : SWARM_NOT_FOUND, nothing);
        return;
    }
    size_t len = own.len - offset < GENESIS_PIECE ? own.len - offset : GENESIS_PIECE;
    if (dsdn_buffer_reserve(&response, 4 + len, NULL)) {
        swarm_respond_busy(peer, m->kind, m->request, RETRY_MS);
        return;
    }
    dsdn_store32(response.bytes, (uint32_t)own.len);
    memcpy(response.bytes + 4, own.bytes + offset, len);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){response.bytes, 4 + len});
    dsdn_buffer_free(&response);
}

static void on_down(void *self, struct swarm_peer *peer)
{
    struct genesis_exchange *g = self;
    struct genesis_peer *p = swarm_state(peer, &genesis_protocol);
    g->downloads -= p->downloading;
    dsdn_buffer_free(&p->bytes);
    *p = (struct genesis_peer){.retry_ms = swarm_now(g->swarm) + RETRY_MS};
}

static void give_up(struct genesis_exchange *g, struct swarm_peer *peer, int code, const char *why)
{
    char address[IP_TEXT_CAP];
    dsdn_fail(&g->failure, code, "%s: %s", ip_format(&peer->address, address), why);
    if (code == DSDN_E_WRONG_GENESIS) swarm_ban(peer, why);
    on_down(g, peer);
}

static void finish(struct genesis_exchange *g, struct swarm_peer *peer, const struct dsdn_buffer *bytes)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t hash[32];
    dsdn_tagged("dsdn/genesis/1", bytes->bytes, bytes->len, hash);
    if (!dsdn_equal32(hash, g->hash)) {
        give_up(g, peer, DSDN_E_WRONG_GENESIS, "its genesis does not have the hash that it claims");
    } else if (dsdn_genesis_decode(&g->found, bytes->bytes, bytes->len, &why)) { /* it may need a newer program */
        g->found.bytes = NULL;
        give_up(g, peer, DSDN_E_MALFORMED, why.message);
    } else {
        g->wanted = false;
        swarm_useful(peer);
        on_down(g, peer);
    }
}

static void ask(struct swarm_peer *peer, struct genesis_peer *p)
{
    uint8_t offset[4];
    dsdn_store32(offset, (uint32_t)p->bytes.len);
    p->asked = swarm_request(peer, KIND_GENESIS, (struct dsdn_view){offset, sizeof offset}, PIECE_MS, 0);
}

static bool continues(const struct genesis_peer *p, struct dsdn_view body)
{
    if (body.len <= 4) return false;
    uint32_t total = dsdn_load32(body.bytes);
    size_t left = total - p->bytes.len;
    return total <= DSDN_GENESIS_MAX && (!p->total || total == p->total) && body.len - 4 == (left < GENESIS_PIECE ? left : GENESIS_PIECE);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct genesis_exchange *g = self;
    struct genesis_peer *p = swarm_state(peer, &genesis_protocol);
    p->asked = false;
    if (!g->wanted) {
        on_down(g, peer);
    } else if (r->status != SWARM_OK) {
        give_up(g, peer, DSDN_E_IO,
                r->status == SWARM_TIMEOUT || r->status == SWARM_CLOSED ? "no response"
                : r->status == SWARM_BUSY                               ? "it is busy"
                                                                        : "it does not have the genesis");
    } else if (!continues(p, r->body)) {
        give_up(g, peer, DSDN_E_WRONG_GENESIS, "a piece of its genesis has the wrong length");
    } else if (dsdn_buffer_add(&p->bytes, r->body.bytes + 4, r->body.len - 4, NULL)) {
        give_up(g, peer, DSDN_E_NO_MEMORY, "no memory for its genesis");
    } else if ((p->total = dsdn_load32(r->body.bytes)) > p->bytes.len) {
        ask(peer, p);
    } else {
        finish(g, peer, &p->bytes);
    }
}

/* Only dialled peers are asked: anybody can connect to us, any number of times.  The one that failed longest ago goes first. */
static void on_tick(void *self)
{
    struct genesis_exchange *g = self;
    struct swarm_peer *best = NULL;
    uint64_t best_ms = swarm_now(g->swarm);
    for (struct swarm_peer *peer = NULL; g->wanted && (peer = swarm_next(g->swarm, peer));) {
        struct genesis_peer *p = swarm_state(peer, &genesis_protocol);
        if (!peer->outbound || dsdn_zero32(peer->hello.genesis)) continue;
        if (dsdn_zero32(g->hash)) memcpy(g->hash, peer->hello.genesis, 32);
        if (p->downloading && !p->asked) ask(peer, p);
        if (!p->downloading && p->retry_ms < best_ms && dsdn_equal32(g->hash, peer->hello.genesis)) best = peer, best_ms = p->retry_ms;
    }
    if (!best || g->downloads == GENESIS_DOWNLOADS) return;
    struct genesis_peer *p = swarm_state(best, &genesis_protocol);
    p->downloading = true;
    g->downloads++;
    ask(best, p);
}

void genesis_want(struct genesis_exchange *g, const uint8_t hash[32])
{
    g->wanted = true;
    g->failure.code = DSDN_OK;
    if (!dsdn_zero32(hash)) memcpy(g->hash, hash, 32);
}

static const struct swarm_kind kinds[] = {{KIND_GENESIS, LANE_BULK, 4, 4 + GENESIS_PIECE, true}, {0, LANE_CONTROL, 0, 0, false}};

const struct swarm_protocol genesis_protocol = {
    .kinds = kinds, .peer_size = sizeof(struct genesis_peer), .down = on_down, .message = on_message, .response = on_response, .tick = on_tick};
