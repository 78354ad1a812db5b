/* heights_serve.c: responses to requests for proofs, headers and steps. */
#include "adapters/p2p/heights_private.h"
#include "adapters/p2p/swarm_budget.h"

#include <zstd.h>

/* A compressed response costs at least this part of its original length, so that the budget limits processor time too. */
enum { PACKED_COST_DIVISOR = 4 };

_Static_assert((int)PROOF_STORE_PREFIX == (int)DSDN_PROOF_PREFIX, "a store checks the header alone");
_Static_assert(HEADERS_MAX * (2 + DSDN_PROOF_PREFIX) <= RESPONSE_MAX, "the headers of one request must fit");

struct position {
    uint64_t height;
    uint32_t offset;
};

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
static bool put_entry(struct heights *h, struct position *at, struct dsdn_buffer *out)
{
    static const uint8_t fixed[ENTRY_FIXED];
    size_t start = out->len;
    if (dsdn_buffer_add(out, fixed, sizeof fixed, NULL)) return false;
    uint32_t total = read_proof(h, *at, (uint32_t)(RESPONSE_MAX - DSDN_STEP_MAX - out->len), out);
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

/* What was announced while the link was up can be drawn once without waiting behind history. */
static bool is_free(const struct heights *h, const struct heights_peer *p, struct position at)
{
    if (at.height <= h->announced.height && h->announced.height - at.height >= RECENT_HEIGHTS) return false;
    return at.height > p->free_height || (at.height == p->free_height && at.offset >= p->free_offset);
}

static enum swarm_status put_proofs(struct heights *h, struct heights_peer *p, const struct swarm_message *m, struct dsdn_buffer *out)
{
    struct position at = {dsdn_load64(m->body.bytes), dsdn_load32(m->body.bytes + 8)};
    uint32_t count = dsdn_load32(m->body.bytes + 12);
    if (m->kind == KIND_RECENT && !is_free(h, p, at)) return SWARM_REFUSED;
    for (uint32_t i = 0; i < count && i < PROOFS_MAX && out->len < RESPONSE_FULL; i++)
        if (!put_entry(h, &at, out) || at.offset) break;
    if (m->kind == KIND_RECENT && out->len) {
        p->free_height = at.height;
        p->free_offset = at.offset;
        heights_charge_relay(h, out->len);
    }
    return SWARM_OK;
}

static enum swarm_status pack(struct swarm_peer *peer, struct dsdn_buffer *body)
{
    struct dsdn_buffer packed = {NULL, 0, 0};
    size_t least = body->len / PACKED_COST_DIVISOR;
    bool has_room = !dsdn_buffer_reserve(&packed, RESPONSE_MAX, NULL);
    size_t len = has_room ? ZSTD_compress(packed.bytes, RESPONSE_MAX, body->bytes, body->len, 1) : 0;
    if (!ZSTD_isError(len)) packed.len = len;
    if (packed.len < least) swarm_charge_history(peer, least - packed.len);
    dsdn_buffer_free(body);
    *body = packed;
    return packed.len ? SWARM_OK : SWARM_REFUSED;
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
    else
        status = put_proofs(h, heights_peer_of(peer), m, &out);
    if (m->kind == KIND_RECENT && out.len) keep_note_follower(h, peer);
    if (m->kind == KIND_PACKED && out.len) status = pack(peer, &out);
    h->status.served_bytes += out.len;
    swarm_respond(peer, m->kind, m->request, status == SWARM_OK && !out.len ? SWARM_NOT_FOUND : status, (struct dsdn_view){out.bytes, out.len});
    dsdn_buffer_free(&out);
}
