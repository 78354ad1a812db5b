#include "adapters/devnet/shelf.h"

#include "log/array.h"

#include <stdlib.h>

#define NODES_A_ROW (DSDN_NMT_NODES_MAX + 1u) /* of a proof, and its leaf hash */

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to answer from a square");
}

void dsdn_devnet_shelf_init(struct dsdn_devnet_shelf *shelf, const struct dsdn_devnet_chain *chain)
{
    *shelf = (struct dsdn_devnet_shelf){.chain = chain};
}

static void data_free(struct dsdn_devnet_data *data)
{
    if (data->height) dsdn_layout_free(&data->layout);
    *data = (struct dsdn_devnet_data){0};
}

void dsdn_devnet_shelf_free(struct dsdn_devnet_shelf *shelf)
{
    for (uint32_t i = 0; i < DSDN_DEVNET_SHELF_CNT; i++) data_free(shelf->data + i);
    dsdn_row_free(&shelf->row);
}

int dsdn_devnet_shelf_open(struct dsdn_devnet_shelf *shelf, uint64_t height,
                           const struct dsdn_devnet_data **data, struct dsdn_error *error)
{
    const struct dsdn_devnet_block *block = dsdn_devnet_chain_block(shelf->chain, height);
    struct dsdn_devnet_data *oldest = shelf->data;
    *data = NULL;
    for (uint32_t i = 0; i < DSDN_DEVNET_SHELF_CNT; i++) {
        struct dsdn_devnet_data *d = shelf->data + i;
        if (d->height == height) *data = d;
        if (d->used < oldest->used) oldest = d;
    }
    if (!*data) {
        data_free(oldest);
        int rc = dsdn_devnet_block_lay(block, &oldest->layout, error);
        if (rc) return rc;
        oldest->height = height;
        oldest->roots = block->roots ? block->roots : shelf->chain->empty_roots;
        *data = oldest;
    }
    shelf->data[*data - shelf->data].used = ++shelf->clock;
    return DSDN_OK;
}

/* ---- row trees --------------------------------------------------------------------------------- */

/* The left half of a row in the lower half of the extended square: a parity share of each column. */
static int column_parity(const struct dsdn_layout *l, uint32_t index, uint8_t *out, struct dsdn_error *error)
{
    struct dsdn_row column = {.k = 0};
    int rc = dsdn_row_prepare(&column, l->k, error);
    for (size_t c = 0; !rc && c < l->k; c++) {
        for (size_t i = 0; i < l->k; i++)
            memcpy(column.shares + i * DSDN_SHARE_LEN, l->shares + (i * l->k + c) * DSDN_SHARE_LEN, DSDN_SHARE_LEN);
        rc = dsdn_row_build(&column, DSDN_ROW_LEFT, true, error);
        memcpy(out + c * DSDN_SHARE_LEN, column.shares + (size_t)index * DSDN_SHARE_LEN, DSDN_SHARE_LEN);
    }
    dsdn_row_free(&column);
    return rc;
}

int dsdn_devnet_row_make(struct dsdn_devnet_shelf *shelf, const struct dsdn_devnet_data *data, uint32_t row,
                         struct dsdn_error *error)
{
    uint32_t k = data->layout.k;
    size_t half = (size_t)k * DSDN_SHARE_LEN;
    int rc = dsdn_row_prepare(&shelf->row, k, error);
    if (!rc && row < k) memcpy(shelf->row.shares, data->layout.shares + row * half, half);
    if (!rc && row >= k) rc = column_parity(&data->layout, row, shelf->row.shares, error);
    return rc ? rc : dsdn_row_build(&shelf->row, DSDN_ROW_LEFT, row >= k, error);
}

/* Copies a proof whose nodes are in the shelf's row into memory that stays. */
static void keep_proof(struct dsdn_nmt_proof *proof, struct dsdn_view *views, struct dsdn_nmt_node *nodes)
{
    for (uint32_t i = 0; i < proof->node_cnt; i++) {
        memcpy(nodes[i].bytes, proof->nodes[i].bytes, DSDN_NMT_NODE_LEN);
        views[i] = (struct dsdn_view){nodes[i].bytes, DSDN_NMT_NODE_LEN};
    }
    proof->nodes = views;
    if (!proof->leaf_hash.len) return;
    memcpy(nodes[DSDN_NMT_NODES_MAX].bytes, proof->leaf_hash.bytes, DSDN_NMT_NODE_LEN);
    proof->leaf_hash.bytes = nodes[DSDN_NMT_NODES_MAX].bytes;
}

int dsdn_devnet_rows_make(struct dsdn_devnet_shelf *shelf, const struct dsdn_devnet_data *data,
                          const uint8_t ns[DSDN_NAMESPACE_LEN], struct dsdn_devnet_rows *rows,
                          struct dsdn_error *error)
{
    uint32_t k = data->layout.k, end;
    struct dsdn_dah dah = {data->roots, data->roots + 2 * (size_t)k, 2 * k, 2 * k};
    *rows = (struct dsdn_devnet_rows){0};
    dsdn_dah_rows(&dah, ns, &rows->first, &end);
    if (end > k) end = k; /* parity namespaces are refused before */
    if (end <= rows->first) return DSDN_OK;
    int rc = DSDN_OK;
    rows->row_cnt = end - rows->first;
    rows->rows = calloc(rows->row_cnt, sizeof *rows->rows);
    rows->views = calloc(rows->row_cnt, NODES_A_ROW * sizeof *rows->views);
    rows->nodes = calloc(rows->row_cnt, NODES_A_ROW * sizeof *rows->nodes);
    if (!rows->rows || !rows->views || !rows->nodes) rc = no_memory(error);
    for (uint32_t i = 0; !rc && i < rows->row_cnt; i++) {
        struct dsdn_view nodes[DSDN_NMT_NODES_MAX];
        struct dsdn_nmt_proof *proof = &rows->rows[i].proof;
        rc = dsdn_devnet_row_make(shelf, data, rows->first + i, error);
        if (rc) break;
        if (dsdn_nmt_prove_namespace(shelf->row.tree, 2 * k, ns, nodes, proof) == DSDN_NMT_PRESENT)
            rows->rows[i].shares = (struct dsdn_view){
                data->layout.shares + ((size_t)(rows->first + i) * k + (size_t)proof->start) * DSDN_SHARE_LEN,
                (size_t)(proof->end - proof->start) * DSDN_SHARE_LEN};
        keep_proof(proof, rows->views + (size_t)i * NODES_A_ROW, rows->nodes + (size_t)i * NODES_A_ROW);
    }
    if (rc) dsdn_devnet_rows_free(rows);
    return rc;
}

void dsdn_devnet_rows_free(struct dsdn_devnet_rows *rows)
{
    free(rows->rows);
    free(rows->views);
    free(rows->nodes);
    *rows = (struct dsdn_devnet_rows){0};
}

/* ---- blobs ------------------------------------------------------------------------------------- */

/* The first of all k * k shares that is not below (above: not at or below) ns. */
static uint32_t bound(const struct dsdn_layout *l, const uint8_t *ns, bool above)
{
    uint32_t low = 0, high = l->k * l->k;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = dsdn_namespace_compare(l->shares + (size_t)middle * DSDN_SHARE_LEN, ns);
        if (order < 0 || (above && order == 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int blobs_walk(struct dsdn_devnet_blobs *b, struct dsdn_error *error)
{
    struct dsdn_blob_walk walk;
    struct dsdn_blob blob;
    dsdn_blob_walk_start(&walk, b->runs, b->run_cnt);
    while (dsdn_blob_walk_next(&walk, &blob)) {
        if (!ARRAY_ADD(b->blobs, b->blob_cnt, b->blob_cap, blob)) return no_memory(error);
    }
    return DSDN_OK;
}

int dsdn_devnet_blobs_make(const struct dsdn_devnet_data *data, const uint8_t ns[DSDN_NAMESPACE_LEN],
                           struct dsdn_devnet_blobs *b, struct dsdn_error *error)
{
    const struct dsdn_layout *l = &data->layout;
    uint32_t at = bound(l, ns, false), end = bound(l, ns, true);
    *b = (struct dsdn_devnet_blobs){0};
    if (at == end) return DSDN_OK;
    b->runs = calloc((end - 1) / l->k - at / l->k + 1, sizeof *b->runs);
    if (!b->runs) return no_memory(error);
    while (at < end) {
        uint32_t row_end = (at / l->k + 1) * l->k, cnt = (row_end < end ? row_end : end) - at;
        b->runs[b->run_cnt++] = (struct dsdn_share_run){l->shares + (size_t)at * DSDN_SHARE_LEN, cnt,
                                                        at / l->k * 2 * l->k + at % l->k};
        at += cnt;
    }
    int rc = blobs_walk(b, error);
    if (rc) dsdn_devnet_blobs_free(b);
    return rc;
}

void dsdn_devnet_blobs_free(struct dsdn_devnet_blobs *b)
{
    free(b->runs);
    free(b->blobs);
    *b = (struct dsdn_devnet_blobs){0};
}

/* ---- commitment proofs ------------------------------------------------------------------------- */

/* Everything of a proof but the views of subtree roots is in one block, that of row_roots. */
struct proof_memory {
    struct dsdn_view row_roots[DSDN_SQUARE_K_MAX];
    struct dsdn_merkle_proof row_proofs[DSDN_SQUARE_K_MAX];
    struct dsdn_nmt_proof ranges[DSDN_SQUARE_K_MAX];
    struct dsdn_view views[DSDN_SQUARE_K_MAX][NODES_A_ROW];
    struct dsdn_nmt_node nodes[DSDN_SQUARE_K_MAX][NODES_A_ROW];
    uint8_t leaves[4 * DSDN_SQUARE_K_MAX][32];
};

static int subtree_roots(const struct dsdn_layout *l, const struct dsdn_blob *blob, uint32_t at,
                         struct dsdn_commitment_proof *proof, struct dsdn_error *error)
{
    uint32_t cnt = dsdn_subtree_cnt(blob->share_cnt);
    struct dsdn_view *views = malloc(cnt * (sizeof *views + sizeof(struct dsdn_nmt_node)));
    if (!views) return no_memory(error);
    struct dsdn_nmt_node *roots = (struct dsdn_nmt_node *)(void *)(views + cnt);
    proof->subtree_roots = views;
    proof->subtree_root_cnt = cnt;
    for (uint32_t i = 0; i < cnt; i++) views[i] = (struct dsdn_view){roots[i].bytes, DSDN_NMT_NODE_LEN};
    return dsdn_subtree_roots(l->shares + (size_t)at * DSDN_SHARE_LEN, blob->share_cnt, roots, error);
}

int dsdn_devnet_commitment_proof_make(struct dsdn_devnet_shelf *shelf, const struct dsdn_devnet_data *data,
                                      const struct dsdn_blob *blob, struct dsdn_commitment_proof *proof,
                                      struct dsdn_error *error)
{
    uint32_t k = data->layout.k, at = blob->index / (2 * k) * k + blob->index % (2 * k);
    uint32_t end = at + blob->share_cnt, first = at / k, rows = (end - 1) / k - first + 1;
    *proof = (struct dsdn_commitment_proof){0};
    struct proof_memory *m = calloc(1, sizeof *m);
    if (!m) return no_memory(error);
    proof->row_roots = m->row_roots;
    memcpy(proof->ns, data->layout.shares + (size_t)at * DSDN_SHARE_LEN, DSDN_NAMESPACE_LEN);
    proof->start_row = first;
    proof->end_row = first + rows - 1;
    proof->subtree_root_proofs = m->ranges;
    proof->row_proofs = m->row_proofs;
    proof->subtree_root_proof_cnt = proof->row_root_cnt = proof->row_proof_cnt = rows;
    int rc = subtree_roots(&data->layout, blob, at, proof, error);
    dsdn_merkle_leaves_fixed(data->roots[0].bytes, DSDN_NMT_NODE_LEN, 4 * (size_t)k, m->leaves);
    for (uint32_t i = 0; !rc && i < rows; i++) {
        uint32_t row = first + i, from = i ? 0 : at % k, to = row == (end - 1) / k ? (end - 1) % k + 1 : k;
        struct dsdn_view nodes[DSDN_NMT_NODES_MAX];
        rc = dsdn_devnet_row_make(shelf, data, row, error);
        if (rc) break;
        dsdn_nmt_prove(shelf->row.tree, 2 * k, from, to, nodes, m->ranges + i);
        keep_proof(m->ranges + i, m->views[i], m->nodes[i]);
        dsdn_merkle_prove((const uint8_t(*)[32])m->leaves, 4 * (size_t)k, row, m->row_proofs + i);
        m->row_roots[i] = (struct dsdn_view){data->roots[row].bytes, DSDN_NMT_NODE_LEN};
    }
    if (rc) dsdn_devnet_commitment_proof_free(proof);
    return rc;
}

void dsdn_devnet_commitment_proof_free(struct dsdn_commitment_proof *proof)
{
    free((void *)(uintptr_t)proof->row_roots);
    free((void *)(uintptr_t)proof->subtree_roots);
    *proof = (struct dsdn_commitment_proof){0};
}
