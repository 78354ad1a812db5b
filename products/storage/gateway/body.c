/* body.c: the bytes of one file, piece by piece, from the nearest holders. */
#include "products/storage/gateway/private.h"

#include "log/chunk_sections.h"
#include "roles/storage/queries.h"
#include "products/storage/files/seen.h"
#include "sinks/transfer/stripe.h"

#include <stdlib.h>

enum { AGAIN_MS = 500 };

/* ---- pieces ---- */

static void piece_free(struct piece *p)
{
    struct dsdn_gateway *g = p->get->g;
    if (p->id) dsdn_client_stop(g->o.client, p->id);
    g->memory -= p->len;
    free(p->bytes);
    free(p);
}

static void drop_first(struct dsdn_get *get)
{
    struct piece *p = get->pieces;
    get->pieces = p->next;
    piece_free(p);
}

void body_free(struct dsdn_get *get)
{
    while (get->pieces) drop_first(get);
}

/* The row of the object, as long as it is the one that was asked for. */
static uint32_t object_of(const struct dsdn_get *get, const struct dsdn_state *s)
{
    uint32_t row = dsdn_object_find(s, get->object);
    bool same = row != DSDN_NO_ROW && !dsdn_object_at(s, row)->deleted &&
                dsdn_object_at(s, row)->life == get->life &&
                dsdn_object_at(s, row)->declared_ms == get->declared_ms;
    return same ? row : DSDN_NO_ROW;
}

void body_roots(const struct dsdn_get *get, uint8_t roots[32])
{
    const struct dsdn_state *s = get->g->o.state(get->g->o.self);
    uint32_t object = object_of(get, s);
    struct dsdn_sha256 hash;
    dsdn_sha256_init(&hash);
    for (uint32_t i = 1; object != DSDN_NO_ROW && i < get->chunks; i++) {
        uint32_t row = dsdn_query_chunk(s, object, i);
        if (row != DSDN_NO_ROW) dsdn_sha256_update(&hash, dsdn_chunk_at(s, row)->leaf_root, 32);
    }
    dsdn_sha256_final(&hash, roots);
}

static bool complete(const struct piece *p)
{
    uint32_t leaves = (p->first + p->len - 1) / DSDN_LEAF_BYTES - p->first / DSDN_LEAF_BYTES + 1;
    return p->there == (1u << leaves) - 1;
}

/* Asks for what is missing of a piece.  False: the log does not have it any more, or nobody to ask. */
static bool ask(struct piece *p, uint64_t now_ms)
{
    const struct dsdn_gateway *g = p->get->g;
    const struct dsdn_state *s = g->o.state(g->o.self);
    struct dsdn_file_chunk chunk;
    struct dsdn_stripe_sources stripe;
    uint8_t key[32], nodes[DSDN_CLIENT_HOLDERS][32];
    uint32_t object = object_of(p->get, s), leaf = p->first / DSDN_LEAF_BYTES;
    uint8_t have[DSDN_LARGE_LEAVES_MAX / 8] = {0};
    if (object == DSDN_NO_ROW || !dsdn_seen_chunk(s, object, p->index, &chunk, key) ||
        chunk.size < p->first + p->len)
        return false;
    for (uint32_t i = 0; i < 32; i++)
        if (p->there >> i & 1) dsdn_leaf_bit_set(have, leaf + i, true);
    struct dsdn_fetch fetch = {
        .chunk = key,
        .leaf_root = chunk.leaf_root,
        .size = chunk.size,
        .offset = p->first,
        .len = p->len,
        .nodes = nodes[0],
        .node_cnt = dsdn_find_holders(s, dsdn_query_chunk(s, object, p->index), g->o.zone, nodes),
        .have = p->there ? have : NULL,
        .user = p,
        .stripe = dsdn_stripe_sources(s, dsdn_query_chunk(s, object, p->index), &stripe)};
    return (fetch.node_cnt || fetch.stripe) && !dsdn_client_fetch(g->o.client, &fetch, now_ms, &p->id, NULL);
}

static void piece_add(struct dsdn_get *get, const struct piece *like, uint64_t now_ms)
{
    struct piece *p = malloc(sizeof *p), **last = &get->pieces;
    uint8_t *bytes = malloc(like->len);
    if (!p || !bytes) {
        free(p);
        free(bytes);
        get_failed(get, REFUSED_MEMORY, like->index);
        return;
    }
    *p = *like;
    p->get = get;
    p->bytes = bytes;
    p->moved_ms = now_ms;
    get->g->memory += p->len;
    while (*last) last = &(*last)->next;
    *last = p;
    if (ask(p, now_ms)) return;
    p->again_ms = now_ms + AGAIN_MS;
    if (!get->told) get_failed(get, REFUSED_HOLDERS, p->index);
}

/* ---- what is fetched ---- */

void body_begin(struct dsdn_get *get, uint64_t now_ms)
{
    const struct dsdn_state *s = get->g->o.state(get->g->o.self);
    uint32_t chunk = dsdn_query_chunk(s, object_of(get, s), 0), size = dsdn_chunk_at(s, chunk)->size;
    if (!size || size > DSDN_FILE_MANIFEST_MAX)
        get_failed(get, REFUSED_NO_FILE, 0);
    else
        piece_add(get, &(struct piece){.len = size}, now_ms);
}

/* Half of the memory is for reading ahead, so that a line is full.  The other half has a leaf for each body.
 */
static bool spare(const struct dsdn_gateway *g)
{
    return g->memory + PIECE <= g->o.memory_max / 2;
}

static bool room(const struct dsdn_get *get)
{
    uint32_t cnt = 0, most = dsdn_file_interleave(&get->head->file) > 1 ? AHEAD * PIECE_LEAVES : AHEAD;
    for (const struct piece *p = get->pieces; p; p = p->next) cnt++;
    return !cnt || (cnt < most && spare(get->g));
}

void body_more(struct dsdn_get *get, uint64_t now_ms)
{
    while (!get->broken && get->asked < get->end && room(get)) {
        struct dsdn_file_place place = dsdn_file_place(&get->head->file, get->asked);
        uint32_t step = spare(get->g) ? PIECE : DSDN_LEAF_BYTES, len = step - place.at % step;
        if (len > place.run) len = place.run;
        if (len > get->end - get->asked) len = (uint32_t)(get->end - get->asked);
        struct piece piece = {.index = place.index, .first = place.at, .len = len, .offset = get->asked};
        get->asked += piece.len;
        piece_add(get, &piece, now_ms);
    }
}

/* ---- what came ---- */

void body_take(struct piece *p, const struct dsdn_client_out *out, uint64_t now_ms)
{
    struct dsdn_get *get = p->get;
    if (out->what == DSDN_CLIENT_LEAF) {
        memcpy(p->bytes + (out->offset - p->first), out->bytes.bytes, out->bytes.len);
        p->there |= 1u << (out->leaf - p->first / DSDN_LEAF_BYTES);
        p->moved_ms = now_ms;
        if (get->head && p == get->pieces) get_moved(get);
    } else if (out->what == DSDN_CLIENT_DONE) {
        p->id = 0;
        p->again_ms = now_ms + AGAIN_MS;
        if (!out->code && !get->head) {
            uint8_t *bytes = p->bytes;
            uint32_t len = p->len;
            p->bytes = NULL;
            drop_first(get);
            get_head(get, bytes, len, now_ms);
        } else if (out->code && out->decoded) { /* the stripe is inconsistent, so what was decoded is wrong */
            p->there = 0;
            get_failed(get, REFUSED_NO_FILE, p->index);
        } else if (out->code && (!get->told || (out->code == DSDN_E_PROOF && p == get->pieces))) {
            /* else somebody may have it in a moment */
            get_failed(get, out->code == DSDN_E_AGAIN ? REFUSED_SLOW : REFUSED_HOLDERS, p->index);
        }
    }
}

/* Somebody who reads waits for the first piece.  Its holders may be back, or others have it meanwhile. */
void body_step(struct dsdn_get *get, uint64_t now_ms)
{
    struct piece *first = get->pieces;
    if (get->broken || !first) return;
    if (!complete(first) && now_ms - first->moved_ms >= get->g->o.patience_ms) {
        get_failed(get, REFUSED_SLOW, first->index);
        return;
    }
    for (struct piece *p = first; p; p = p->next)
        if (!p->id && !complete(p) && now_ms >= p->again_ms && !ask(p, now_ms))
            p->again_ms = now_ms + AGAIN_MS;
}

uint32_t body_ready(const struct dsdn_get *get, const uint8_t **bytes)
{
    const struct piece *p = get->pieces;
    if (!get->head) return 0;
    if (!get->head->file.chunk_bytes) {
        *bytes = get->head->inside.bytes + get->at;
        return (uint32_t)(get->end - get->at);
    }
    if (!p) return 0;
    uint32_t leaf = p->first / DSDN_LEAF_BYTES, there = 0, took = (uint32_t)(get->at - p->offset);
    while (p->there >> there & 1) there++;
    uint32_t end = there ? (leaf + there) * DSDN_LEAF_BYTES - p->first : 0;
    if (end > p->len) end = p->len;
    *bytes = p->bytes + took;
    return end > took ? end - took : 0;
}

void body_took(struct dsdn_get *get, uint32_t len, uint64_t now_ms)
{
    get->at += len;
    if (!get->pieces || get->at < get->pieces->offset + get->pieces->len) return;
    drop_first(get);
    if (get->pieces) get->pieces->moved_ms = now_ms;
    body_more(get, now_ms);
}
