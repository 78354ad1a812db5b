/* bucket_fetch.c: reads ranges of packs and volumes from nodes.
 *
 * A range of a stripe is a range of each data piece.  The transfer client can decode any of them, but would
 * read k pieces for each.  So pieces that are known to be missing or slow are decoded here, all from the same
 * k others, straight into the caller's buffer.
 *
 * If the listed holders of locked data fail, a fetch goes through the pages of a search (sinks/transfer/search.h).  Later fetches
 * of that pack or volume begin with the page that had it. */
#include "products/storage/remote/bucket_remote_private.h"

#include "net/clock.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/volume.h"
#include "sinks/erasure/code.h"
#include "sinks/transfer/find.h"
#include "sinks/transfer/search.h"
#include "sinks/transfer/stripe.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    LATE_MS = 1000,  /* a piece is late after this time ... */
    LATE_FACTOR = 8, /* ... if that is so many times what a piece took that was requested no earlier */
    RESTARTS = 4,    /* of one fetch because of late pieces; then our own line is the likely cause */
};

/* What a fetch does with one chunk. */
struct share {
    uint32_t from, to;   /* the bytes that the caller wants of it */
    dsdn_transfer_id id; /* 0: none is running */
    uint64_t node;       /* of a piece that seemed well: the start of its holder's ID; otherwise 0 */
    bool is_input, is_decoded;
    uint8_t input;
};

struct fetching {
    struct fetching *next;
    struct remote_fetch *fetch;
    uint64_t offset, begun_ms;
    uint32_t data_cnt, running, restarts;
    uint32_t page, first_page; /* 0: the listed holders; then those of the search */
    uint8_t chunk[32];         /* any that it reads; zeros: the request was not valid */
    struct share shares[VOLUME_PIECES_MAX];
    struct dsdn_erasure *decoders; /* by piece; NULL: none is decoded here */
};

/* ---- searching ---- */

enum { PAGE_NODES = DSDN_CLIENT_HOLDERS - 1 };

/* One listed holder stays, since the other pieces of a stripe may be where they belong. */
static uint32_t turn_to_page(const struct dsdn_state *s, uint32_t chunk, uint32_t page, uint8_t nodes[][32])
{
    uint32_t listed[DSDN_REPLICAS_MAX], cnt = search_page(s, chunk, page - 1, PAGE_NODES, nodes);
    if (dsdn_query_replicas(s, chunk, listed)) memcpy(nodes[cnt++], dsdn_node_at(s, listed[0])->id, 32);
    return cnt;
}

static void search_pieces(const struct dsdn_state *s, uint32_t page, struct dsdn_stripe_sources *stripe)
{
    for (struct dsdn_piece_source *piece = stripe->piece; piece < stripe->piece + stripe->n; piece++) {
        uint32_t chunk = dsdn_chunk_find(s, piece->chunk);
        if (chunk != DSDN_NO_ROW) piece->node_cnt = turn_to_page(s, chunk, page, piece->nodes);
        piece->doubtful = true;
    }
}

/* False: all have been tried. */
static bool next_page(const struct remote *r, struct fetching *f)
{
    const struct dsdn_state *s = remote_state(r);
    uint8_t nodes[PAGE_NODES][32];
    uint32_t chunk = dsdn_zero32(f->chunk) ? DSDN_NO_ROW : dsdn_chunk_find(s, f->chunk);
    if (chunk == DSDN_NO_ROW) return false;
    bool searches = search_has_names() || dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->locked_ms;
    bool has_more = f->page < f->first_page || (searches && search_page(s, chunk, f->page, PAGE_NODES, nodes));
    f->page = has_more ? f->page + 1 : 0;
    return f->page != f->first_page;
}

static uint64_t id_of(const struct remote_fetch *fetch)
{
    return fetch->volume ? fetch->volume : fetch->pack;
}

static uint32_t likeliest_page(const struct remote *r, const struct remote_fetch *fetch)
{
    const struct remote_find *find = &r->finds[id_of(fetch) % REMOTE_FINDS_MAX];
    return find->id == id_of(fetch) ? find->page : search_has_names();
}

/* ---- starting ---- */

static int request(struct remote *r, struct fetching *f, struct share *share, uint32_t chunk,
                   struct dsdn_fetch wanted, struct dsdn_error *error)
{
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    wanted.nodes = nodes[0];
    if (chunk != DSDN_NO_ROW)
        wanted.node_cnt = f->page ? turn_to_page(remote_state(r), chunk, f->page, nodes)
                                  : dsdn_find_holders(remote_state(r), chunk, r->options.zone, nodes);
    if (!wanted.node_cnt && !wanted.stripe)
        return dsdn_fail(error, DSDN_E_IO, "no node has %s",
                         remote_label(f->fetch->pack, f->fetch->volume).text);
    if (dsdn_client_fetch(r->options.transfers, &wanted, f->begun_ms, &share->id, error))
        return error->code = DSDN_E_IO;
    f->running++;
    return DSDN_OK;
}

static int start_copy(struct remote *r, struct fetching *f, uint32_t chunk, uint32_t len,
                      struct dsdn_error *error)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(remote_state(r), chunk);
    const struct dsdn_fetch wanted = {.chunk = k->chunk,
                                      .leaf_root = k->leaf_root,
                                      .size = k->size,
                                      .offset = (uint32_t)f->offset,
                                      .len = len};
    memcpy(f->chunk, k->chunk, 32);
    f->shares[0] = (struct share){.from = wanted.offset, .to = wanted.offset + len};
    return request(r, f, &f->shares[0], chunk, wanted, error);
}

static int start_pack(struct remote *r, struct fetching *f, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(r);
    const struct remote_fetch *fetch = f->fetch;
    uint32_t row = remote_chunk_row(s, &fetch->bucket, fetch->pack);
    if (row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no pack %016" PRIx64, fetch->pack);
    uint64_t size = dsdn_chunk_at(s, row)->size, len = (uint64_t)fetch->leaf_cnt * DSDN_LEAF_BYTES;
    f->offset = (uint64_t)fetch->first * DSDN_LEAF_BYTES;
    if (!len || f->offset >= size)
        return dsdn_fail(error, DSDN_E_IO, "pack %016" PRIx64 " has no leaf %u", fetch->pack, fetch->first);
    return start_copy(r, f, row, (uint32_t)MIN(len, size - f->offset), error);
}

static bool is_wanted(const struct share *share)
{
    return share->from < share->to;
}

static void judge_pieces(const struct remote *r, struct fetching *f, struct dsdn_stripe_sources *stripe)
{
    for (uint32_t i = 0; i < stripe->n; i++) {
        struct dsdn_piece_source *piece = &stripe->piece[i];
        piece->doubtful |=
            !piece->node_cnt || away_avoided(&r->slow, dsdn_load64(piece->nodes[0]), f->begun_ms);
        f->shares[i] = (struct share){.node = piece->doubtful ? 0 : dsdn_load64(piece->nodes[0])};
        if (i >= stripe->k) continue;
        f->shares[i].from = volume_chunk_share(stripe->k, i, f->offset);
        f->shares[i].to = volume_chunk_share(stripe->k, i, f->offset + f->fetch->len);
    }
}

/* Chooses the inputs if a wanted piece is doubtful and k others are not, and widens [*from, *to) to what is
 * needed of them. */
static void plan_decoding(struct fetching *f, const struct dsdn_stripe_sources *stripe, uint32_t *from,
                          uint32_t *to)
{
    uint8_t inputs[VOLUME_PIECES_MAX] = {0}, cnt = 0;
    bool needed = false;
    for (uint8_t i = 0; i < stripe->n; i++) {
        if (!stripe->piece[i].doubtful) inputs[cnt++] = i;
        needed |= stripe->piece[i].doubtful && is_wanted(&f->shares[i]);
    }
    if (!needed || cnt < stripe->k || !(f->decoders = malloc(f->data_cnt * sizeof *f->decoders))) return;
    memset(f->fetch->bytes, 0, f->fetch->len);
    for (uint8_t i = 0; i < stripe->k; i++) {
        struct share *share = &f->shares[i];
        f->shares[inputs[i]].is_input = true;
        f->shares[inputs[i]].input = i;
        share->is_decoded = stripe->piece[i].doubtful && is_wanted(share);
        if (!share->is_decoded) continue;
        dsdn_erasure_decoder(&f->decoders[i], stripe->k, inputs, i);
        *from = MIN(*from, share->from);
        *to = MAX(*to, share->to);
    }
}

static int start_stripe(struct remote *r, struct fetching *f, const struct dsdn_row_chunk *any,
                        struct dsdn_stripe_sources *stripe, struct dsdn_error *error)
{
    uint32_t input_from = UINT32_MAX, input_to = 0;
    int rc = DSDN_OK;
    const uint32_t object = any->object, size = any->size;
    memcpy(f->chunk, any->chunk, 32);
    if (f->page) search_pieces(remote_state(r), f->page, stripe);
    judge_pieces(r, f, stripe);
    plan_decoding(f, stripe, &input_from, &input_to);
    for (uint8_t i = 0; !rc && i < stripe->n; i++) {
        struct share *share = &f->shares[i];
        if (f->decoders ? !share->is_input : !is_wanted(share)) continue;
        uint32_t from = is_wanted(share) ? MIN(share->from, input_from) : input_from;
        uint32_t to = is_wanted(share) ? MAX(share->to, input_to) : input_to;
        stripe->row = i;
        rc = request(
            r, f, share, remote_standing_chunk(remote_state(r), object, i),
            (struct dsdn_fetch){.size = size, .offset = from, .len = to - from, .stripe = stripe},
            error);
    }
    return rc;
}

static int start_volume(struct remote *r, struct fetching *f, struct dsdn_error *error)
{
    const struct dsdn_state *s = remote_state(r);
    const struct remote_fetch *fetch = f->fetch;
    struct dsdn_stripe_sources stripe;
    uint32_t object = remote_volume_row(s, &fetch->bucket, fetch->volume), chunk = DSDN_NO_ROW;
    uint32_t cnt = object == DSDN_NO_ROW ? 0 : dsdn_object_at(s, object)->chunk_count;
    for (uint32_t i = 0; i < cnt && chunk == DSDN_NO_ROW; i++) chunk = remote_standing_chunk(s, object, i);
    if (chunk == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no volume %016" PRIx64, fetch->volume);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    bool coded = dsdn_stripe_sources(s, chunk, &stripe) != NULL;
    if (coded ? stripe.n != cnt || k->size % DSDN_LEAF_BYTES : cnt != 1)
        return dsdn_fail(error, DSDN_E_IO,
                         "volume %016" PRIx64 " is neither one chunk nor one stripe of whole leaves",
                         fetch->volume);
    if (coded) f->data_cnt = stripe.k;
    uint64_t size = (uint64_t)k->size * f->data_cnt;
    if (!fetch->len || fetch->offset > size || fetch->len > size - fetch->offset)
        return dsdn_fail(error, DSDN_E_IO, "volume %016" PRIx64 " does not have %u bytes at offset %" PRIu64,
                         fetch->volume, fetch->len, fetch->offset);
    f->offset = fetch->offset;
    return coded ? start_stripe(r, f, k, &stripe, error) : start_copy(r, f, chunk, fetch->len, error);
}

/* ---- the life of a fetch ---- */

static void stop(struct remote *r, struct fetching *f)
{
    for (uint32_t i = 0; i < VOLUME_PIECES_MAX; i++)
        if (f->shares[i].id) dsdn_client_stop(r->options.transfers, f->shares[i].id);
    free(f->decoders);
}

static void release(struct remote *r, struct fetching *f)
{
    struct fetching **link = &r->fetches;
    while (*link != f) link = &(*link)->next;
    *link = f->next;
    stop(r, f);
    f->fetch->transfer = NULL;
    free(f);
}

static void end(struct remote *r, struct fetching *f, int code)
{
    if (!code) r->finds[id_of(f->fetch) % REMOTE_FINDS_MAX] = (struct remote_find){id_of(f->fetch), f->page};
    f->fetch->code = code;
    r->ended = true;
    release(r, f);
}

static int try_start(struct remote *r, struct fetching *f)
{
    *f = (struct fetching){.next = f->next,
                           .fetch = f->fetch,
                           .begun_ms = clock_ticks(),
                           .data_cnt = 1,
                           .restarts = f->restarts,
                           .page = f->page,
                           .first_page = f->first_page};
    return f->fetch->volume ? start_volume(r, f, &f->fetch->error) : start_pack(r, f, &f->fetch->error);
}

/* After a failure. */
static void look_elsewhere(struct remote *r, struct fetching *f, int rc)
{
    while (rc && next_page(r, f)) {
        stop(r, f);
        rc = try_start(r, f);
    }
    if (rc) end(r, f, rc);
}

static void start(struct remote *r, struct fetching *f)
{
    int rc = try_start(r, f);
    if (rc) look_elsewhere(r, f, rc);
}

static void begin_fetch(void *self, struct remote_fetch *fetch)
{
    struct remote *r = self;
    struct fetching *f = fetch->transfer = calloc(1, sizeof *f);
    fetch->code = f ? DSDN_E_AGAIN : dsdn_fail(&fetch->error, DSDN_E_IO, "out of memory for a download");
    r->ended |= !f;
    if (!f) return;
    f->fetch = fetch;
    f->page = f->first_page = likeliest_page(r, fetch);
    f->next = r->fetches;
    r->fetches = f;
    start(r, f);
}

static void cancel_fetch(void *self, struct remote_fetch *fetch)
{
    if (fetch->transfer) release(self, fetch->transfer);
}

/* ---- what arrives ---- */

static void take_leaf(struct fetching *f, const struct share *source, const struct dsdn_client_out *out)
{
    for (uint32_t i = 0; i < f->data_cnt; i++) {
        const struct share *share = &f->shares[i];
        uint32_t from = MAX(share->from, out->offset),
                 to = MIN(share->to, out->offset + (uint32_t)out->bytes.len);
        if (from >= to) continue;
        const uint8_t *bytes = out->bytes.bytes + (from - out->offset);
        uint8_t *target = f->fetch->bytes + (volume_offset_of(f->data_cnt, i, from) - f->offset);
        if (share == source) memcpy(target, bytes, to - from);
        if (share->is_decoded) dsdn_erasure_add(&f->decoders[i], source->input, bytes, to - from, &target);
    }
}

static void note_piece(struct remote *r, const struct fetching *f, const struct share *share,
                       bool holder_failed)
{
    if (holder_failed) {
        away_note(&r->slow, share->node, DSDN_E_IO, clock_ticks());
    } else {
        r->piece_begun_ms = f->begun_ms;
        r->piece_took_ms = clock_ticks() - f->begun_ms;
    }
}

static void take(struct remote *r, struct fetching *f, struct share *share, const struct dsdn_client_out *out)
{
    struct remote_fetch *fetch = f->fetch;
    if (out->what == DSDN_CLIENT_LEAF) {
        take_leaf(f, share, out);
        r->fetched_bytes += out->bytes.len;
    }
    if (out->what != DSDN_CLIENT_DONE) return;
    share->id = 0;
    if (share->node && !out->code) note_piece(r, f, share, out->decoded);
    if (out->code)
        look_elsewhere(r, f,
                       dsdn_fail(&fetch->error, DSDN_E_IO, "cannot read %s: %s",
                                 remote_label(fetch->pack, fetch->volume).text, out->error->message));
    else if (!--f->running)
        end(r, f, DSDN_OK);
}

bool remote_fetches_take(struct remote *r, const struct dsdn_client_out *out)
{
    for (struct fetching *f = r->fetches; f; f = f->next)
        for (uint32_t i = 0; i < VOLUME_PIECES_MAX; i++)
            if (f->shares[i].id == out->transfer) return take(r, f, &f->shares[i], out), true;
    return false;
}

/* A node that still delivers never times out, but it would set the pace of the whole stripe. */
static bool has_late_piece(struct remote *r, const struct fetching *f, uint64_t now_ms)
{
    bool found = false;
    if (r->piece_begun_ms < f->begun_ms ||
        now_ms < f->begun_ms + MAX(LATE_MS, LATE_FACTOR * r->piece_took_ms))
        return false;
    for (const struct share *share = f->shares; share < f->shares + VOLUME_PIECES_MAX; share++) {
        if (!share->id || !share->node) continue;
        away_note(&r->slow, share->node, DSDN_E_AGAIN, now_ms);
        found = true;
    }
    return found;
}

void remote_fetches_turn(struct remote *r, uint64_t now_ms)
{
    for (struct fetching *f = r->fetches, *next; f; f = next) {
        next = f->next;
        if (f->restarts == RESTARTS || !has_late_piece(r, f, now_ms)) continue;
        f->restarts++;
        stop(r, f);
        start(r, f);
    }
}

void remote_fetches_open(struct remote *r)
{
    r->calls.fetch = begin_fetch;
    r->calls.cancel_fetch = cancel_fetch;
}

void remote_fetches_close(struct remote *r)
{
    while (r->fetches) release(r, r->fetches);
}
