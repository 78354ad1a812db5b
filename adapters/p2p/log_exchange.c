#include "adapters/p2p/log_exchange.h"

#include "adapters/p2p/swarm_budget.h"
#include "log/batch.h"

#include <stdlib.h>
#include <zstd.h>

enum {
    REQUEST_LEN = 12,
    PUBLISHED_REQUEST_LEN = 16,
    PACKED_PIECE_MAX = ZSTD_COMPRESSBOUND(PUBLISHED_PIECE),
    RESPONSE_MAX = 512 << 10,
    BATCHES_MAX = 1024, /* in one response */
    ENTRY_FIXED = 8,    /* the lengths of the certificate and of the batch */
    TIMEOUT_MS = 15000,
};

struct log_peer {
    bool failed;
    uint64_t retry_ms;
};

/* ---- serving ---- */

/* Appends what fits of the bytes, less the first *skip. */
static bool put(struct dsdn_buffer *out, struct dsdn_view bytes, size_t *skip)
{
    size_t skipped = *skip < bytes.len ? *skip : bytes.len, len = bytes.len - skipped;
    *skip -= skipped;
    if (len > RESPONSE_MAX - out->len) len = RESPONSE_MAX - out->len;
    return !len || !dsdn_buffer_add(out, bytes.bytes + skipped, len, NULL);
}

static void put_entries(const struct log_exchange *x, uint64_t sequence, size_t skip, struct dsdn_buffer *out)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record r;
    uint8_t fixed[ENTRY_FIXED];
    for (uint32_t i = 0; i < BATCHES_MAX && out->len < RESPONSE_MAX && x->read(x->self, sequence + i, &buffer, &r); i++) {
        dsdn_store32(fixed, (uint32_t)r.certificate.len);
        dsdn_store32(fixed + 4, (uint32_t)r.len);
        if (!put(out, (struct dsdn_view){fixed, sizeof fixed}, &skip) || !put(out, r.certificate, &skip) ||
            !put(out, (struct dsdn_view){r.batch, r.len}, &skip) || !out->len)
            break;
    }
    dsdn_buffer_free(&buffer);
}

static void serve_batches(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct dsdn_buffer out = {NULL, 0, 0};
    bool valid = m->body.len == REQUEST_LEN;
    if (valid) put_entries(self, dsdn_load64(m->body.bytes), dsdn_load32(m->body.bytes + 8), &out);
    swarm_respond(peer, m->kind, m->request, !valid ? SWARM_REFUSED : out.len ? SWARM_OK : SWARM_NOT_FOUND, (struct dsdn_view){out.bytes, out.len});
    dsdn_buffer_free(&out);
}

/* ---- downloading ---- */

static bool ask(struct log_exchange *x, struct swarm_peer *peer)
{
    uint8_t body[REQUEST_LEN];
    dsdn_store64(body, x->next);
    dsdn_store32(body + 8, (uint32_t)x->pending.len);
    x->asked = swarm_request(peer, KIND_LOG, (struct dsdn_view){body, sizeof body}, TIMEOUT_MS, 0);
    return x->asked;
}

/* Hands on the entries that are whole.  False: one is malformed. */
static bool take_entries(struct log_exchange *x)
{
    struct dsdn_view rest = {x->pending.bytes, x->pending.len};
    while (x->state == LOG_RUNNING && rest.len >= ENTRY_FIXED) {
        uint64_t certificate_len = dsdn_load32(rest.bytes), len = dsdn_load32(rest.bytes + 4), total = ENTRY_FIXED + certificate_len + len;
        if (len < DSDN_BATCH_FIXED_LEN || certificate_len + len > DSDN_BATCH_LIMIT) return false;
        if (total > rest.len) break;
        const struct dsdn_record record = {.sequence = x->next++,
                                           .certificate = {rest.bytes + ENTRY_FIXED, (size_t)certificate_len},
                                           .batch = rest.bytes + ENTRY_FIXED + certificate_len,
                                           .len = (size_t)len};
        if (!x->take(x->taker, &record)) x->state = LOG_COMPLETE;
        rest = (struct dsdn_view){rest.bytes + total, rest.len - (size_t)total};
    }
    memmove(x->pending.bytes, rest.bytes, rest.len);
    x->pending.len = rest.len;
    return true;
}

static void take_batches(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct log_exchange *x = self;
    struct log_peer *p = swarm_state(peer, &log_protocol);
    x->asked = false;
    if (x->state != LOG_RUNNING) return;
    bool good = r->status == SWARM_OK && r->body.len && !dsdn_buffer_add(&x->pending, r->body.bytes, r->body.len, NULL) && take_entries(x);
    if (good && (x->state != LOG_RUNNING || ask(x, peer))) return;
    if (r->status == SWARM_NOT_FOUND && x->next && !x->pending.len) x->state = LOG_COMPLETE;
    p->failed = r->status != SWARM_BUSY;
    p->retry_ms = swarm_now(x->swarm) + r->retry_ms;
    x->pending.len = 0; /* the next peer starts this batch again */
}

static void on_tick(void *self)
{
    struct log_exchange *x = self;
    bool any_left = false;
    if (x->state != LOG_RUNNING || x->asked) return;
    for (struct swarm_peer *peer = NULL; (peer = swarm_next(x->swarm, peer));) {
        const struct log_peer *p = swarm_state(peer, &log_protocol);
        if (!peer->outbound || p->failed) continue;
        any_left = true;
        if (p->retry_ms <= swarm_now(x->swarm) && ask(x, peer)) return;
    }
    if (!any_left) x->state = LOG_FAILED;
}

void log_download(struct log_exchange *x, bool (*take)(void *taker, const struct dsdn_record *record), void *taker)
{
    x->state = LOG_RUNNING;
    x->take = take;
    x->taker = taker;
    x->next = 0;
    on_tick(x);
}

void log_download_end(struct log_exchange *x)
{
    x->state = LOG_IDLE;
    dsdn_buffer_free(&x->pending);
    dsdn_buffer_free(&x->piece);
}

/* ---- published checkpoints ---- */

static void respond_packed(struct swarm_peer *peer, const struct swarm_message *m, struct dsdn_view piece)
{
    uint8_t *packed = malloc(PACKED_PIECE_MAX);
    size_t len = packed ? ZSTD_compress(packed, PACKED_PIECE_MAX, piece.bytes, piece.len, 1) : 0;
    if (ZSTD_isError(len)) len = 0;
    swarm_charge_packed(peer, len, piece.len);
    swarm_respond(peer, m->kind, m->request, len ? SWARM_OK : SWARM_REFUSED, (struct dsdn_view){packed, len});
    free(packed);
}

static void serve_piece(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    const struct log_exchange *x = self;
    uint8_t *piece = m->body.len == PUBLISHED_REQUEST_LEN ? malloc(PUBLISHED_PIECE) : NULL;
    size_t len = 0;
    const bool found = piece && x->read_published && x->read_published(x->self, dsdn_load64(m->body.bytes), dsdn_load64(m->body.bytes + 8), piece, &len);
    if (found)
        respond_packed(peer, m, (struct dsdn_view){piece, len});
    else
        swarm_respond(peer, m->kind, m->request, piece ? SWARM_NOT_FOUND : SWARM_REFUSED, (struct dsdn_view){NULL, 0});
    free(piece);
}

void log_ask_published(struct log_exchange *x, struct swarm_peer *peer, uint64_t next, uint64_t offset, uint32_t timeout_ms)
{
    uint8_t body[PUBLISHED_REQUEST_LEN];
    x->piece.len = 0;
    dsdn_store64(body, next);
    dsdn_store64(body + 8, offset);
    x->piece_state = swarm_request(peer, KIND_PUBLISHED, (struct dsdn_view){body, sizeof body}, timeout_ms, 0) ? LOG_RUNNING : LOG_FAILED;
}

static bool read_piece(const struct swarm_response *r, struct dsdn_buffer *piece)
{
    if (dsdn_buffer_reserve(piece, PUBLISHED_PIECE, NULL)) return false;
    const size_t len = ZSTD_decompress(piece->bytes, PUBLISHED_PIECE, r->body.bytes, r->body.len);
    piece->len = ZSTD_isError(len) ? 0 : len;
    return !ZSTD_isError(len);
}

static void take_piece(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct log_exchange *x = self;
    (void)peer;
    x->piece_state = r->status == SWARM_OK && read_piece(r, &x->piece) ? LOG_COMPLETE : LOG_FAILED;
}

/* ---- the protocol ---- */

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (m->kind == KIND_LOG ? serve_batches : serve_piece)(self, peer, m);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (r->kind == KIND_LOG ? take_batches : take_piece)(self, peer, r);
}

static const struct swarm_kind kinds[] = {{KIND_LOG, LANE_BULK, REQUEST_LEN, RESPONSE_MAX, true},
                                          {KIND_PUBLISHED, LANE_BULK, PUBLISHED_REQUEST_LEN, PACKED_PIECE_MAX, true},
                                          {0, LANE_CONTROL, 0, 0, false}};

const struct swarm_protocol log_protocol = {
    .kinds = kinds, .peer_size = sizeof(struct log_peer), .message = on_message, .response = on_response, .tick = on_tick};
