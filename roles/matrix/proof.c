/* proof.c: builds and checks openings and refutations.
 *
 * An opening is a walk through the chunk tree, depth first and from left to right.  A subtree without a wanted block contributes its
 * hash, and a wanted block its bytes.  The reader knows the shape of the tree, so the bytes contain no lengths or positions that a
 * prover could choose. */
#include "roles/matrix/proof.h"

#include "log/chunk_tree.h"

enum { BLOCK = DSDN_TREE_BLOCK, SPAN_BLOCKS = DSDN_MATRIX_SIDE_MAX / BLOCK + 1 };

void dsdn_matrix_root(const uint8_t *bytes, size_t len, uint8_t root[32])
{
    uint8_t leaves[DSDN_LEAVES_MAX][32];
    uint32_t cnt = 0;
    for (size_t at = 0; at < len; at += DSDN_LEAF_BYTES)
        dsdn_leaf_hash(bytes + at, len - at < DSDN_LEAF_BYTES ? len - at : DSDN_LEAF_BYTES, leaves[cnt++]);
    dsdn_leaves_root(leaves[0], cnt, root);
}

int32_t dsdn_matrix_entry(const uint8_t *row, const uint8_t *column, uint32_t k)
{
    int32_t sum = 0; /* at most 4,096 * 128 * 128 = 2^26 */
    for (uint32_t t = 0; t < k; t++) sum += (int8_t)row[t] * (int8_t)column[t];
    return sum;
}

/* ---- openings ---- */

/* The bytes under one node of the tree. */
struct subtree {
    uint32_t at, len;
};

/* The left child has the largest power of two of blocks that leaves something for the right child. */
static struct subtree left_of(struct subtree t)
{
    return (struct subtree){t.at, 1u << (31 - __builtin_clz(t.len - 1))};
}

static struct subtree right_of(struct subtree t)
{
    uint32_t left = left_of(t).len;
    return (struct subtree){t.at + left, t.len - left};
}

/* Does the subtree contain the next block to open?  `done` blocks lie to its left. */
static bool is_wanted(const struct dsdn_opening *opening, uint32_t done, struct subtree t)
{
    return done < opening->cnt && opening->blocks[done] * BLOCK < t.at + t.len;
}

struct builder {
    const struct dsdn_opening *opening;
    const uint8_t *matrix;
    uint8_t *out;
    uint32_t done;
};

static void build(struct builder *b, struct subtree t)
{
    if (!is_wanted(b->opening, b->done, t)) {
        dsdn_matrix_root(b->matrix + t.at, t.len, b->out);
        b->out += 32;
    } else if (t.len <= BLOCK) {
        memcpy(b->out, b->matrix + t.at, t.len);
        b->out += t.len;
        b->done++;
    } else {
        build(b, left_of(t));
        build(b, right_of(t));
    }
}

uint32_t dsdn_opening_build(const struct dsdn_opening *opening, const uint8_t *matrix, uint8_t *proof)
{
    struct builder b = {opening, matrix, proof, 0};
    build(&b, (struct subtree){0, opening->len});
    return (uint32_t)(b.out - proof);
}

struct reader {
    const struct dsdn_opening *opening;
    struct dsdn_view *proof;
    const uint8_t **shown;
    uint32_t done;
};

static const uint8_t *take(struct dsdn_view *proof, uint32_t len)
{
    if (proof->len < len) return NULL;
    proof->bytes += len;
    proof->len -= len;
    return proof->bytes - len;
}

static bool read_hash(struct reader *r, struct subtree t, uint8_t hash[32])
{
    if (!is_wanted(r->opening, r->done, t)) {
        const uint8_t *given = take(r->proof, 32);
        if (given) memcpy(hash, given, 32);
        return given;
    }
    if (t.len <= BLOCK) {
        const uint8_t *block = r->shown[r->done++] = take(r->proof, t.len);
        if (block) dsdn_leaf_hash(block, t.len, hash);
        return block;
    }
    uint8_t node[65] = {1};
    if (!read_hash(r, left_of(t), node + 1) || !read_hash(r, right_of(t), node + 33)) return false;
    dsdn_sha256(node, sizeof node, hash);
    return true;
}

bool dsdn_opening_read(const struct dsdn_opening *opening, const uint8_t root[32], struct dsdn_view *proof, const uint8_t **shown)
{
    struct reader r = {opening, proof, shown, 0};
    uint8_t hash[32];
    return read_hash(&r, (struct subtree){0, opening->len}, hash) && dsdn_equal32(hash, root);
}

/* ---- refutations ---- */

/* A row, a column or an entry: `len` bytes at offset `at` of a matrix of `total` bytes. */
struct span {
    uint32_t total, at, len;
};

struct spans {
    struct span row, column, entry;
};

static struct spans spans_of(struct dsdn_matrix_sides s, uint32_t i, uint32_t j)
{
    return (struct spans){{s.m * s.k, i * s.k, s.k}, {s.n * s.k, j * s.k, s.k}, {4 * s.m * s.n, 4 * (i * s.n + j), 4}};
}

static struct dsdn_opening span_opening(struct span span, uint32_t blocks[SPAN_BLOCKS])
{
    uint32_t cnt = 0;
    for (uint32_t block = span.at / BLOCK; block * BLOCK < span.at + span.len; block++) blocks[cnt++] = block;
    return (struct dsdn_opening){span.total, blocks, cnt};
}

static uint32_t span_build(struct span span, const uint8_t *matrix, uint8_t *proof)
{
    uint32_t blocks[SPAN_BLOCKS];
    const struct dsdn_opening opening = span_opening(span, blocks);
    return dsdn_opening_build(&opening, matrix, proof);
}

/* Returns the bytes of the span, or NULL.  No hash stands between adjacent blocks, so they are adjacent in the proof too. */
static const uint8_t *span_read(struct span span, const uint8_t root[32], struct dsdn_view *proof)
{
    uint32_t blocks[SPAN_BLOCKS];
    const uint8_t *shown[SPAN_BLOCKS] = {NULL};
    const struct dsdn_opening opening = span_opening(span, blocks);
    return dsdn_opening_read(&opening, root, proof, shown) && shown[0] ? shown[0] + span.at % BLOCK : NULL;
}

uint32_t dsdn_refutation_build(const struct dsdn_matrices *x, uint32_t i, uint32_t j, uint8_t proof[DSDN_REFUTATION_MAX])
{
    const struct spans spans = spans_of(x->sides, i, j);
    uint32_t len = span_build(spans.row, x->a, proof);
    len += span_build(spans.column, x->bt, proof + len);
    return len + span_build(spans.entry, x->c, proof + len);
}

enum dsdn_entry_verdict dsdn_refutation_judge(struct dsdn_matrix_sides sides, const struct dsdn_matrix_roots *roots, uint32_t i,
                                              uint32_t j, struct dsdn_view proof)
{
    if (!dsdn_matrix_sides_valid(sides) || i >= sides.m || j >= sides.n) return DSDN_ENTRY_UNPROVEN;
    const struct spans spans = spans_of(sides, i, j);
    const uint8_t *row = span_read(spans.row, roots->a, &proof);
    const uint8_t *column = row ? span_read(spans.column, roots->bt, &proof) : NULL;
    const uint8_t *entry = column ? span_read(spans.entry, roots->c, &proof) : NULL;
    if (!entry || proof.len) return DSDN_ENTRY_UNPROVEN;
    return dsdn_load32(entry) == (uint32_t)dsdn_matrix_entry(row, column, sides.k) ? DSDN_ENTRY_CORRECT : DSDN_ENTRY_WRONG;
}
