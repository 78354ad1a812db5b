/* client_piece.c: fetches a piece of a stripe from its holders, or decodes it from k other pieces.
 *
 * A piece fetch sends nothing itself.  It runs ordinary fetches, its parts, and turns their outputs into its own.  Decoding goes
 * through the range one window at a time: each leaf that arrives is added to the window and then dropped. */
#include "sinks/transfer/client_private.h"

#include "sinks/erasure/code.h"
#include "sinks/transfer/stripe.h"

#include <stdlib.h>

enum {
    WINDOW = 8,       /* leaves */
    LARGE_WINDOW = 32, /* of a large piece, beside which few others are decoded */
    ATTEMPTS = 2,     /* for each piece; only the last one waits long for a silent node */
    PROBE_MS = 10000, /* between greetings to a node that is being avoided */
    SHORT = 65536,    /* bytes of a response that any line delivers about as fast as a greeting */
    UNUSABLE = 255    /* a rank */
};

struct piece_fetch {
    struct piece_fetch *next, **link;
    dsdn_transfer_id id;
    void *user;
    struct dsdn_stripe_sources stripe;
    uint8_t holders[DSDN_CLIENT_HOLDERS][32]; /* of the wanted piece, as the caller names them */
    uint32_t holder_cnt;
    uint32_t size, offset, end;
    bool (*ready)(void *user);
    bool wants_midstates;
    uint8_t have[DSDN_LARGE_LEAVES_MAX / 8]; /* leaves that the caller has, or that nobody can give it */
    uint8_t (
        *holes)[DSDN_LARGE_LEAVES_MAX / 8]; /* by row: leaves that its holders lack; NULL: none is known */
    uint32_t lost_cnt;                      /* leaves that too many pieces lack */
    uint64_t known; /* a bit for each section whose hashes a holder gave; the others collect those of decoded
                       leaves */
    uint32_t decoded;  /* leaves */
    uint8_t failures[DSDN_STRIPE_MAX];
    dsdn_transfer_id parts[DSDN_STRIPE_MAX]; /* by row; 0: none is running */
    struct dsdn_error error;                 /* of the part that failed last */

    struct dsdn_erasure decoder;
    uint8_t input[DSDN_STRIPE_MAX]; /* by row: its input of the decoder */
    uint32_t first;                 /* leaf at which the window begins */
    uint8_t added[LARGE_WINDOW];          /* inputs, for each leaf of the window */
    uint8_t *window;
    uint8_t hashes[][32]; /* of the sections of the range */
};

static uint8_t *leaf_hash(struct piece_fetch *f, uint32_t leaf)
{
    return f->hashes[leaf - f->offset / DSDN_CHUNK_MAX * DSDN_SECTION_LEAVES];
}

static bool hash_known(const struct piece_fetch *f, uint32_t leaf)
{
    return f->known >> leaf / DSDN_SECTION_LEAVES & 1;
}

static bool is_hole(const struct piece_fetch *f, uint32_t row, uint32_t leaf)
{
    return f->holes && dsdn_leaf_bit(f->holes[row], leaf);
}

/* ---- choosing pieces ---- */

static struct dsdn_fetch part_of(const struct piece_fetch *f, uint32_t row)
{
    const struct dsdn_piece_source *p = &f->stripe.piece[row];
    bool wanted = row == f->stripe.row;
    return (struct dsdn_fetch){.chunk = p->chunk,
                               .leaf_root = p->leaf_root,
                               .size = f->size,
                               .nodes = wanted ? f->holders[0] : p->nodes[0],
                               .node_cnt = wanted ? f->holder_cnt : p->node_cnt,
                               .have = f->have,
                               .user = f->user,
                               .wants_midstates = wanted && f->wants_midstates,
                               .ready = f->ready};
}

/* A node that ignored its last greeting is greeted again in the background, so that no fetch waits to learn that it is back. */
static bool is_silent(struct dsdn_client *c, const uint8_t node[32])
{
    int at = dsdn_client_peer(c, node);
    if (at == NO_PEER || !c->peers[at].greeted_cnt) return false;
    struct peer *p = &c->peers[at];
    if (c->now_ms >= p->probe_ms) {
        p->wanted = true;
        p->probe_ms = c->now_ms + PROBE_MS;
    }
    return true;
}

/* Pieces of a lower rank are tried first. */
static uint8_t rank_of(struct dsdn_client *c, const struct piece_fetch *f, uint32_t row)
{
    struct dsdn_fetch part = part_of(f, row);
    bool silent = true;
    if (!part.node_cnt || f->failures[row] == ATTEMPTS) return UNUSABLE;
    for (uint32_t i = 0; i < part.node_cnt && silent; i++) silent = is_silent(c, part.nodes + 32 * (size_t)i);
    return (uint8_t)(4 * f->failures[row] + 2 * silent + f->stripe.piece[row].doubtful);
}

/* Lists the usable other pieces by rank.  Ties start after the wanted row, which spreads the load over the stripe. */
static uint32_t sort_others(const struct piece_fetch *f, const uint8_t *ranks, uint8_t *rows)
{
    uint32_t cnt = 0;
    for (uint32_t i = 1; i < f->stripe.n; i++) {
        uint8_t row = (uint8_t)((f->stripe.row + i) % f->stripe.n);
        if (ranks[row] == UNUSABLE) continue;
        uint32_t at = cnt++;
        for (; at && ranks[rows[at - 1]] > ranks[row]; at--) rows[at] = rows[at - 1];
        rows[at] = row;
    }
    return cnt;
}

/* ---- parts ---- */

static int part_begin(struct dsdn_client *c, struct piece_fetch *f, uint32_t row, uint32_t offset, uint32_t end)
{
    struct dsdn_fetch part = part_of(f, row);
    struct transfer *t;
    part.offset = offset;
    part.len = end - offset;
    int rc = dsdn_client_fetch_begin(c, &part, &t, &f->error);
    if (rc) return rc;
    t->piece = f;
    t->row = row;
    t->others = f->failures[row] + 1 < ATTEMPTS;
    f->parts[row] = t->id;
    return DSDN_OK;
}

/* Several dead nodes may be discovered one after the other, so each gets little time when our own line cannot be the cause: the
 * response is short, or another node has delivered a leaf since the request. */
uint64_t dsdn_client_piece_patience(const struct dsdn_client *c, const struct request *r)
{
    const struct peer *p = &c->peers[r->peer], *other = &c->peers[c->leaf_peer];
    bool is_short = !carries_leaf(r) || r->transfer->size <= SHORT;
    if (!is_short && (other == p || !other->round_ms || other->heard_ms <= r->sent_ms)) return UINT64_MAX;
    uint32_t rounds_ms = (p->round_ms > other->round_ms ? p->round_ms : other->round_ms) / 2; /* four round trips */
    return (p->heard_ms > r->sent_ms ? p->heard_ms : r->sent_ms) + (rounds_ms > GREET_MS ? rounds_ms : GREET_MS);
}

static void parts_stop(struct dsdn_client *c, struct piece_fetch *f)
{
    for (uint32_t row = 0; row < f->stripe.n; row++) {
        if (f->parts[row]) dsdn_client_stop(c, f->parts[row]);
        f->parts[row] = 0;
    }
}

static bool parts_running(const struct piece_fetch *f)
{
    for (uint32_t row = 0; row < f->stripe.n; row++)
        if (f->parts[row]) return true;
    return false;
}

/* The first leaf of the range that the caller lacks, or the leaf after the range. */
static uint32_t first_missing(const struct piece_fetch *f)
{
    uint32_t leaf = f->offset / DSDN_LEAF_BYTES;
    while (leaf < dsdn_leaves(f->end) && f->have[leaf / 8] >> leaf % 8 & 1) leaf++;
    return leaf;
}

/* A window ends before a leaf that one of its inputs is known to lack. */
static uint32_t window_leaves(const struct piece_fetch *f, const uint8_t *rows)
{
    uint32_t cnt = 1, most = dsdn_size_is_large(f->size) ? LARGE_WINDOW : WINDOW;
    for (; cnt < most && f->first + cnt < dsdn_leaves(f->end); cnt++)
        for (uint32_t i = 0; i < f->stripe.k; i++)
            if (is_hole(f, rows[i], f->first + cnt)) return cnt;
    return cnt;
}

static int window_begin(struct dsdn_client *c, struct piece_fetch *f, const uint8_t *rows)
{
    f->first = first_missing(f);
    uint32_t offset = f->first * DSDN_LEAF_BYTES, end = offset + window_leaves(f, rows) * DSDN_LEAF_BYTES;
    if (end > f->size) end = f->size;
    free(f->window);
    f->window = calloc(1, end - offset);
    if (!f->window) return dsdn_fail(&f->error, DSDN_E_NO_MEMORY, "out of memory for decoding");
    memset(f->added, 0, sizeof f->added);
    dsdn_erasure_decoder(&f->decoder, f->stripe.k, rows, f->stripe.row);
    int rc = DSDN_OK;
    for (uint8_t i = 0; i < f->stripe.k && !rc; i++) {
        f->input[rows[i]] = i;
        rc = part_begin(c, f, rows[i], offset, end);
    }
    return rc;
}

static bool is_lost(const struct piece_fetch *f, const uint8_t *ranks, uint32_t leaf)
{
    uint32_t sources = 0, holes = 0;
    for (uint32_t row = 0; row < f->stripe.n; row++) {
        if (ranks[row] == UNUSABLE) continue;
        if (is_hole(f, row, leaf))
            holes++;
        else
            sources += row == f->stripe.row ? f->stripe.k : 1;
    }
    return holes && sources < f->stripe.k;
}

/* Gives up on the next leaves if too many pieces lack them, since later ones can still be saved.  Returns
 * first_missing. */
static uint32_t skip_lost(struct piece_fetch *f, const uint8_t *ranks)
{
    uint32_t leaf = first_missing(f);
    for (; leaf < dsdn_leaves(f->end); leaf++) {
        if (dsdn_leaf_bit(f->have, leaf)) continue;
        if (!is_lost(f, ranks, leaf)) break;
        dsdn_leaf_bit_set(f->have, leaf, true);
        f->lost_cnt++;
    }
    return leaf;
}

/* Starts the parts for what is still missing. */
static int proceed(struct dsdn_client *c, struct piece_fetch *f)
{
    uint8_t ranks[DSDN_STRIPE_MAX] = {0}, rows[DSDN_STRIPE_MAX] = {0};
    for (uint32_t row = 0; row < f->stripe.n; row++) ranks[row] = rank_of(c, f, row);
    uint32_t leaf = skip_lost(f, ranks);
    if (leaf == dsdn_leaves(f->end))
        return dsdn_fail(&f->error, DSDN_E_NOT_FOUND,
                         "too many pieces of the stripe lack %u of the wanted leaves", f->lost_cnt);
    for (uint32_t row = 0; row < f->stripe.n; row++)
        if (is_hole(f, row, leaf)) ranks[row] = UNUSABLE;
    uint32_t k = f->stripe.k, usable = sort_others(f, ranks, rows);
    if (usable >= k && ranks[rows[k - 1]] < ranks[f->stripe.row]) return window_begin(c, f, rows);
    if (ranks[f->stripe.row] != UNUSABLE) return part_begin(c, f, f->stripe.row, f->offset, f->end);
    const struct dsdn_error last = f->error;
    return dsdn_fail(&f->error, last.code ? last.code : DSDN_E_NOT_FOUND,
                     "a piece is missing, and decoding it takes %u other pieces of its stripe, but only %u can be read%s%.300s", k,
                     usable, last.code ? "; " : "", last.message);
}

/* ---- beginning and ending ---- */

/* The memory stays until the next output, because the last one may point into it. */
static void retire(struct dsdn_client *c, struct piece_fetch *f)
{
    parts_stop(c, f);
    *f->link = f->next;
    if (f->next) f->next->link = f->link;
    f->next = c->pieces_gone;
    c->pieces_gone = f;
}

void dsdn_client_pieces_free(struct piece_fetch **list)
{
    for (struct piece_fetch *f; (f = *list) != NULL; free(f)) {
        *list = f->next;
        free(f->window);
        free(f->holes);
    }
}

int dsdn_client_piece_begin(struct dsdn_client *c, const struct dsdn_fetch *fetch, dsdn_transfer_id *id, struct dsdn_error *error)
{
    uint32_t end = fetch->len ? fetch->offset + fetch->len : fetch->size;
    size_t section_cnt = dsdn_sections(end) - fetch->offset / DSDN_CHUNK_MAX;
    struct piece_fetch *f = calloc(1, sizeof *f + section_cnt * DSDN_SECTION_LEAVES * sizeof *f->hashes);
    if (!f) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transfer");
    f->id = ++c->ids;
    f->user = fetch->user;
    f->stripe = *fetch->stripe;
    f->holder_cnt = fetch->node_cnt;
    if (fetch->node_cnt) memcpy(f->holders, fetch->nodes, 32 * (size_t)fetch->node_cnt);
    f->size = fetch->size;
    f->offset = fetch->offset;
    f->end = end;
    f->ready = fetch->ready;
    f->wants_midstates = fetch->wants_midstates;
    if (fetch->have) memcpy(f->have, fetch->have, (dsdn_leaves(f->size) + 7) / 8);
    f->link = &c->pieces;
    f->next = c->pieces;
    if (f->next) f->next->link = &f->next;
    c->pieces = f;
    int rc = first_missing(f) < dsdn_leaves(f->end) ? proceed(c, f)
                                                    : dsdn_fail(&f->error, DSDN_E_USAGE, "a fetch of a piece that is already there");
    if (!rc) {
        *id = f->id;
        return DSDN_OK;
    }
    retire(c, f);
    return dsdn_fail(error, rc, "%s", f->error.message);
}

void dsdn_client_piece_stop(struct dsdn_client *c, dsdn_transfer_id id)
{
    struct piece_fetch *f = c->pieces;
    while (f && f->id != id) f = f->next;
    if (f) retire(c, f);
}

static bool finish(struct dsdn_client *c, struct piece_fetch *f, int code, struct dsdn_client_out *out)
{
    *out = (struct dsdn_client_out){.what = DSDN_CLIENT_DONE,
                                    .transfer = f->id,
                                    .user = f->user,
                                    .node = out->node,
                                    .code = code,
                                    .error = &f->error,
                                    .decoded = !code && f->decoded};
    retire(c, f);
    return true;
}

static bool finish_inconsistent(struct dsdn_client *c, struct piece_fetch *f, struct dsdn_client_out *out)
{
    finish(c, f, dsdn_fail(&f->error, DSDN_E_CHECKSUM, "the other pieces of the stripe do not decode to the declared piece"), out);
    out->decoded = true;
    return true;
}

/* ---- outputs of parts ---- */

static bool take_other_leaf(struct dsdn_client *c, struct piece_fetch *f, uint32_t row, struct dsdn_client_out *out)
{
    uint32_t leaf = out->leaf, len = (uint32_t)out->bytes.len, from = leaf * DSDN_LEAF_BYTES;
    uint8_t *bytes = f->window + (size_t)(leaf - f->first) * DSDN_LEAF_BYTES, hash[32];
    dsdn_erasure_add(&f->decoder, f->input[row], out->bytes.bytes, len, &bytes);
    if (++f->added[leaf - f->first] < f->stripe.k) return false;
    dsdn_leaf_hash(bytes, len, hash);
    if (hash_known(f, leaf) && !dsdn_equal32(hash, leaf_hash(f, leaf))) return finish_inconsistent(c, f, out);
    out->hash = memcpy(leaf_hash(f, leaf), hash, 32);
    if (++f->decoded == dsdn_leaves(f->size)) {
        dsdn_sections_root(f->hashes[0], f->decoded, hash);
        if (!dsdn_equal32(hash, f->stripe.piece[f->stripe.row].leaf_root)) return finish_inconsistent(c, f, out);
    }
    f->have[leaf / 8] |= (uint8_t)(1 << leaf % 8);
    out->offset = from < f->offset ? f->offset : from;
    out->bytes = (struct dsdn_view){bytes + (out->offset - from), (from + len < f->end ? from + len : f->end) - out->offset};
    out->midstates = NULL; /* they are those of another piece */
    out->decoded = true;
    return true;
}

/* A holder may turn up after some leaves were decoded, and its hashes are then the first check of those. */
static bool take_hashes(struct dsdn_client *c, struct piece_fetch *f, struct dsdn_client_out *out)
{
    uint8_t *hashes = leaf_hash(f, out->leaf);
    if (hash_known(f, out->leaf)) return false;
    for (size_t at = 0; at < out->bytes.len; at += 32)
        if (!dsdn_zero32(hashes + at) && !dsdn_equal32(hashes + at, out->bytes.bytes + at))
            return finish_inconsistent(c, f, out);
    memcpy(hashes, out->bytes.bytes, out->bytes.len);
    f->known |= (uint64_t)1 << out->leaf / DSDN_SECTION_LEAVES;
    return true;
}

/* Returns true if the part failed only because its holders lack some leaves. */
static bool note_holes(struct piece_fetch *f, const struct transfer *part)
{
    if (!part->hole_cnt || part->status.there + part->hole_cnt < part->status.leaves) return false;
    if (!f->holes && !(f->holes = calloc(f->stripe.n, sizeof *f->holes))) return false;
    for (uint32_t leaf = part->offset / DSDN_LEAF_BYTES; leaf < dsdn_leaves(part->end); leaf++)
        if (part->sections[section_at(part, leaf)].leaf[leaf % DSDN_SECTION_LEAVES] == ITEM_HOLE)
            dsdn_leaf_bit_set(f->holes[part->row], leaf, true);
    return true;
}

/* A reader fetches many short ranges, and each would otherwise wait for a node that has died since its
 * greeting. */
static void note_silent(struct dsdn_client *c, const struct transfer *part)
{
    for (const struct holder *h = part->holders; h < part->holders + part->holder_cnt; h++) {
        struct peer *p = &c->peers[h->peer];
        bool unanswered = h->code == DSDN_E_IO || h->code == DSDN_E_AGAIN;
        if (!unanswered || !h->fails || h->busy_ms || p->greeted_cnt) continue;
        p->greeted_cnt = 1;
        dsdn_client_forget(c, h->peer);
    }
}

static bool take_end(struct dsdn_client *c, struct piece_fetch *f, const struct transfer *part,
                     struct dsdn_client_out *out)
{
    f->parts[part->row] = 0;
    /* Decoding a large piece takes hours, so only failures in a row count. */
    if (!out->code && dsdn_size_is_large(f->size)) f->failures[part->row] = 0;
    if (out->code && !note_holes(f, part)) {
        f->failures[part->row]++;
        note_silent(c, part);
        f->error = *out->error;
        parts_stop(c, f);
    }
    if (parts_running(f)) return false;
    if (first_missing(f) == dsdn_leaves(f->end) && !f->lost_cnt) return finish(c, f, DSDN_OK, out);
    int rc = proceed(c, f);
    return rc && finish(c, f, rc, out);
}

bool dsdn_client_piece_take(struct dsdn_client *c, const struct transfer *part, struct dsdn_client_out *out)
{
    if (out->what == DSDN_CLIENT_SEND || out->what == DSDN_CLIENT_CANCEL) return true; /* these outlive the piece fetch */
    struct piece_fetch *f = part->piece;
    bool wanted = part->row == f->stripe.row;
    out->transfer = f->id;
    switch (out->what) {
    case DSDN_CLIENT_LEAVES: return wanted && take_hashes(c, f, out);
    case DSDN_CLIENT_LEAF:
        if (!wanted) return take_other_leaf(c, f, part->row, out);
        f->have[out->leaf / 8] |= (uint8_t)(1 << out->leaf % 8);
        return true;
    case DSDN_CLIENT_DONE: return take_end(c, f, part, out);
    default: return true;
    }
}
