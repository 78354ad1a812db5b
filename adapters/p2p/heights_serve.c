/* heights_serve.c: responses to requests for proofs, headers and steps.
 *
 * A response to KIND_PACKED is a series of Zstandard frames, which unpack to the entries as if they were one.  So a proof that
 * the store has as a frame is sent as it is, and only what lies between such proofs is compressed here. */
#include "adapters/p2p/heights_private.h"
#include "adapters/p2p/swarm_budget.h"

#include <assert.h>
#include <zstd.h>

_Static_assert((int)PROOF_STORE_PREFIX == (int)DSDN_PROOF_PREFIX, "a store checks the header alone");
_Static_assert(HEADERS_MAX * (2 + DSDN_PROOF_PREFIX) <= RESPONSE_MAX, "the headers of one request must fit");

struct position {
    uint64_t height;
    uint32_t offset;
};

/* The entries of a response: first those in `frames`, then those in `plain`. */
struct entries {
    ZSTD_CCtx *packer; /* NULL: the response is not packed, and has no frames */
    struct dsdn_buffer frames, plain;
    size_t framed_len; /* of `frames` when they are unpacked */
    bool failed;       /* for lack of memory, or because the frames are too long for a response */
};

static size_t entries_len(const struct entries *e)
{
    return e->framed_len + e->plain.len;
}

static uint32_t read_proof(const struct heights *h, struct position at, uint32_t max, struct dsdn_buffer *out)
{
    struct proof_store *store = h->options.store, *spare = h->options.spare;
    if (at.height > h->announced.height) return 0;
    uint32_t total = spare ? spare->ops->read(spare, at.height, at.offset, max, out) : 0;
    return total || !store ? total : store->ops->read(store, at.height, at.offset, max, out);
}

static bool read_step(const struct heights *h, uint64_t height, struct dsdn_buffer *out)
{
    struct proof_store *store = h->options.store, *spare = h->options.spare;
    if (height == h->announced.height) return !dsdn_buffer_add(out, h->announced.bytes.bytes, h->announced.bytes.len, NULL);
    return (spare && spare->ops->read_step(spare, height, out)) || (store && store->ops->read_step(store, height, out));
}

/* Appends what fits of one height, and moves the position.  False: nothing was appended. */
static bool put_entry(struct heights *h, struct position *at, struct entries *e)
{
    static const uint8_t fixed[ENTRY_FIXED];
    struct dsdn_buffer *out = &e->plain;
    size_t start = out->len;
    if (dsdn_buffer_add(out, fixed, sizeof fixed, NULL)) return false;
    uint32_t total = read_proof(h, *at, (uint32_t)(RESPONSE_MAX - DSDN_STEP_MAX - entries_len(e)), out);
    if (!total) {
        out->len = start;
        return false;
    }
    uint32_t piece = (uint32_t)(out->len - start - ENTRY_FIXED);
    at->offset += piece;
    if (at->offset == total) {
        (void)read_step(h, at->height, out);
        *at = (struct position){at->height + 1, 0};
        h->status.served++;
    }
    dsdn_store32(out->bytes + start, total);
    dsdn_store32(out->bytes + start + 4, piece);
    dsdn_store32(out->bytes + start + 8, (uint32_t)(out->len - start - ENTRY_FIXED - piece));
    return true;
}

/* Makes a frame of the plain bytes, if there are any.  e->frames has room for a whole response. */
static void pack_plain(struct entries *e)
{
    if (!e->plain.len) return;
    const size_t len = ZSTD_compressCCtx(e->packer, e->frames.bytes + e->frames.len, RESPONSE_MAX - e->frames.len, e->plain.bytes, e->plain.len, 1);
    if (ZSTD_isError(len))
        e->failed = true;
    else
        e->frames.len += len;
    e->framed_len += e->plain.len;
    e->plain.len = 0;
}

/* As put_entry, for a whole proof that the store has as a frame.  The newest height needs its step. */
static bool put_stored_entry(struct heights *h, struct position *at, struct entries *e)
{
    struct proof_store *store = h->options.store;
    struct dsdn_view frame;
    uint8_t fixed[ENTRY_FIXED] = {0};
    if (!e->packer || at->offset || at->height >= h->announced.height || !store || !store->ops->read_packed) return false;
    const uint32_t total = store->ops->read_packed(store, at->height, (uint32_t)(RESPONSE_MAX - ENTRY_FIXED - entries_len(e)), &frame);
    dsdn_store32(fixed, total);
    dsdn_store32(fixed + 4, total);
    if (!total || dsdn_buffer_add(&e->plain, fixed, sizeof fixed, NULL)) return false;
    pack_plain(e);
    e->failed |= frame.len > RESPONSE_MAX - e->frames.len || dsdn_buffer_add(&e->frames, frame.bytes, frame.len, NULL);
    e->framed_len += total;
    at->height++;
    h->status.served++;
    return true;
}

/* What was announced while the link was up can be drawn once without waiting behind history. */
static bool is_free(const struct heights *h, const struct heights_peer *p, struct position at)
{
    if (at.height <= h->announced.height && h->announced.height - at.height >= RECENT_HEIGHTS) return false;
    return at.height > p->free_height || (at.height == p->free_height && at.offset >= p->free_offset);
}

static struct position position_asked(const struct swarm_message *m)
{
    return (struct position){dsdn_load64(m->body.bytes), dsdn_load32(m->body.bytes + 8)};
}

/* Returns the position behind the last entry. */
static struct position put_entries(struct heights *h, const struct swarm_message *m, struct entries *e)
{
    struct position at = position_asked(m);
    uint32_t count = dsdn_load32(m->body.bytes + 12);
    for (uint32_t i = 0; i < count && i < PROOFS_MAX && entries_len(e) < RESPONSE_FULL; i++)
        if (!(put_stored_entry(h, &at, e) || put_entry(h, &at, e)) || at.offset) break;
    assert(entries_len(e) <= RESPONSE_MAX);
    return at;
}

static enum swarm_status put_proofs(struct heights *h, struct heights_peer *p, const struct swarm_message *m, struct dsdn_buffer *out)
{
    struct entries e = {.packer = NULL};
    if (m->kind == KIND_RECENT && !is_free(h, p, position_asked(m))) return SWARM_REFUSED;
    const struct position end = put_entries(h, m, &e);
    *out = e.plain;
    if (m->kind == KIND_RECENT && out->len) {
        p->free_height = end.height;
        p->free_offset = end.offset;
        heights_charge_relay(h, out->len);
    }
    return SWARM_OK;
}

/* After REFUSED the peer asks by KIND_PROOFS. */
static enum swarm_status put_packed(struct heights *h, struct swarm_peer *peer, const struct swarm_message *m, struct dsdn_buffer *out)
{
    struct entries e = {.packer = ZSTD_createCCtx()};
    e.failed = !e.packer || dsdn_buffer_reserve(&e.frames, RESPONSE_MAX, NULL);
    if (!e.failed) (void)put_entries(h, m, &e);
    pack_plain(&e);
    if (e.failed) e.frames.len = 0;
    swarm_charge_packed(peer, e.frames.len, e.framed_len);
    ZSTD_freeCCtx(e.packer);
    dsdn_buffer_free(&e.plain);
    *out = e.frames;
    return e.failed ? SWARM_REFUSED : SWARM_OK;
}

static void put_headers(const struct heights *h, uint64_t from, uint64_t to, struct dsdn_buffer *out)
{
    struct dsdn_buffer prefix = {NULL, 0, 0};
    struct dsdn_view header;
    for (uint64_t height = from; height && height >= to && from - height < HEADERS_MAX; height--) {
        prefix.len = 0;
        if (!read_proof(h, (struct position){height, 0}, DSDN_PROOF_PREFIX, &prefix) ||
            !dsdn_proof_header_of((struct dsdn_view){prefix.bytes, prefix.len}, &header) ||
            dsdn_buffer_add(out, header.bytes - 2, header.len + 2, NULL)) /* its length precedes it */
            break;
    }
    dsdn_buffer_free(&prefix);
}

static uint64_t distance(uint64_t a, uint64_t b)
{
    return a < b ? b - a : a - b;
}

static void put_step(const struct heights *h, uint64_t from, uint64_t to, struct dsdn_buffer *out)
{
    struct proof_store *const stores[] = {h->options.store, h->options.spare};
    if (distance(from, to) >= STEP_REACH) to = to < from ? from - (STEP_REACH - 1) : from + (STEP_REACH - 1);
    uint64_t newest = h->announced.height, best = newest >= (from < to ? from : to) && newest <= (from < to ? to : from) ? newest : 0;
    for (size_t i = 0; i < 2; i++) {
        uint64_t found = stores[i] ? stores[i]->ops->find_step(stores[i], from, to) : 0;
        if (found && (!best || distance(found, from) < distance(best, from))) best = found;
    }
    if (best) (void)read_step(h, best, out);
}

void heights_serve(struct heights *h, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct dsdn_buffer out = {NULL, 0, 0};
    enum swarm_status status = SWARM_OK;
    if (m->body.len != REQUEST_LEN)
        status = SWARM_REFUSED;
    else if (m->kind == KIND_HEADERS)
        put_headers(h, dsdn_load64(m->body.bytes), dsdn_load64(m->body.bytes + 8), &out);
    else if (m->kind == KIND_STEP)
        put_step(h, dsdn_load64(m->body.bytes), dsdn_load64(m->body.bytes + 8), &out);
    else if (m->kind == KIND_PACKED)
        status = put_packed(h, peer, m, &out);
    else
        status = put_proofs(h, heights_peer_of(peer), m, &out);
    if (m->kind == KIND_RECENT && out.len) keep_note_follower(h, peer);
    h->status.served_bytes += out.len;
    swarm_respond(peer, m->kind, m->request, status == SWARM_OK && !out.len ? SWARM_NOT_FOUND : status, (struct dsdn_view){out.bytes, out.len});
    dsdn_buffer_free(&out);
}
