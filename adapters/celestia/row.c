#include "adapters/celestia/row.h"

#include <stdlib.h>

static int no_memory(uint32_t k, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a row of %u shares", 2 * k);
}

void dsdn_row_free(struct dsdn_row *row)
{
    free(row->shares);
    free(row->tree);
    dsdn_leopard_free(row->leopard);
    *row = (struct dsdn_row){.k = 0};
}

int dsdn_row_prepare(struct dsdn_row *row, uint32_t k, struct dsdn_error *error)
{
    if (row->k == k) return DSDN_OK;
    dsdn_row_free(row);
    row->shares = malloc((size_t)2 * k * DSDN_SHARE_LEN);
    row->tree = malloc(DSDN_NMT_TREE_LEN(2 * (size_t)k) * sizeof *row->tree);
    if (!row->shares || !row->tree) {
        dsdn_row_free(row);
        return no_memory(k, error);
    }
    row->k = k;
    return DSDN_OK;
}

static int fill_other_half(struct dsdn_row *row, enum dsdn_row_side side, struct dsdn_error *error)
{
    const uint8_t *known[DSDN_LEOPARD_K_MAX];
    uint8_t *missing[DSDN_LEOPARD_K_MAX];
    bool left = side == DSDN_ROW_LEFT;
    if (!row->leopard) row->leopard = dsdn_leopard_new(row->k);
    if (!row->leopard) return no_memory(row->k, error);
    for (size_t i = 0; i < row->k; i++) {
        known[i] = row->shares + (left ? i : row->k + i) * DSDN_SHARE_LEN;
        missing[i] = row->shares + (left ? row->k + i : i) * DSDN_SHARE_LEN;
    }
    (left ? dsdn_leopard_encode : dsdn_leopard_decode)(row->leopard, known, missing, DSDN_SHARE_LEN);
    return DSDN_OK;
}

int dsdn_row_build(struct dsdn_row *row, enum dsdn_row_side side, bool parity, struct dsdn_error *error)
{
    uint32_t k = row->k;
    int rc = side == DSDN_ROW_BOTH ? DSDN_OK : fill_other_half(row, side, error);
    if (rc) return rc;
    dsdn_nmt_leaves(row->shares, DSDN_SHARE_LEN, k, parity ? dsdn_namespace_parity : NULL, row->tree);
    dsdn_nmt_leaves(row->shares + (size_t)k * DSDN_SHARE_LEN, DSDN_SHARE_LEN, k, dsdn_namespace_parity,
                    row->tree + k);
    return dsdn_nmt_build(row->tree, 2 * k, error);
}

/* Copies a view to *at and moves *at past it. */
static struct dsdn_view keep(uint8_t **at, struct dsdn_view view)
{
    struct dsdn_view kept = {*at, view.len};
    if (view.len) *at = mempcpy(*at, view.bytes, view.len);
    return kept;
}

int dsdn_row_extract(struct dsdn_row *row, enum dsdn_row_side side, const struct dsdn_nmt_node *root,
                     const uint8_t ns[DSDN_NAMESPACE_LEN], struct dsdn_namespace_row *out, void **memory,
                     struct dsdn_error *error)
{
    struct dsdn_view nodes[DSDN_NMT_NODES_MAX], shares = {NULL, 0};
    struct dsdn_nmt_proof proof;
    *memory = NULL;
    int rc = dsdn_row_build(row, side, false, error);
    if (rc == DSDN_E_NO_MEMORY) return rc;
    if (rc || memcmp(&row->tree[DSDN_NMT_TREE_LEN(2 * row->k) - 1], root, sizeof *root) != 0)
        return dsdn_fail(error, DSDN_E_PROOF, "the shares do not match the row root in the header");
    if (dsdn_nmt_prove_namespace(row->tree, 2 * row->k, ns, nodes, &proof) == DSDN_NMT_PRESENT)
        shares = (struct dsdn_view){row->shares + (size_t)proof.start * DSDN_SHARE_LEN,
                                    (size_t)(proof.end - proof.start) * DSDN_SHARE_LEN};
    struct dsdn_view *views = malloc(sizeof nodes + (proof.node_cnt + 1) * sizeof *root + shares.len);
    if (!views) return no_memory(row->k, error);
    uint8_t *at = (uint8_t *)views + sizeof nodes;
    for (uint32_t i = 0; i < proof.node_cnt; i++) views[i] = keep(&at, nodes[i]);
    proof.nodes = views;
    proof.leaf_hash = keep(&at, proof.leaf_hash);
    *out = (struct dsdn_namespace_row){.shares = keep(&at, shares), .proof = proof};
    *memory = views;
    return DSDN_OK;
}
