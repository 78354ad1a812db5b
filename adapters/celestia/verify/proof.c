#include "adapters/celestia/verify/proof_format.h"

#include "adapters/celestia/verify/commitment.h"

#include <stdlib.h>

/* ---- blobs of a height -------------------------------------------------------------------------- */

/* leaves: of all shares in the runs, if they have been hashed already; they are overwritten. */
static int make_blobs(const struct dsdn_share_run *runs, uint32_t run_cnt, bool commitments, struct dsdn_nmt_node *leaves,
                      struct dsdn_height_blobs *out, struct dsdn_error *error)
{
    struct dsdn_blob_walk walk;
    struct dsdn_blob blob;
    size_t cnt = 0, len = 0;
    *out = (struct dsdn_height_blobs){.memory = NULL};
    dsdn_blob_walk_start(&walk, runs, run_cnt);
    for (; dsdn_blob_walk_next(&walk, &blob); cnt++) len += blob.len; /* all within the shares */
    if (!cnt) return DSDN_OK;
    struct dsdn_da_blob *blobs = out->memory = malloc(cnt * sizeof *blobs + len);
    if (!blobs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu bytes of blobs", len);
    uint8_t *bytes = (uint8_t *)(blobs + cnt);
    dsdn_blob_walk_start(&walk, runs, run_cnt);
    for (struct dsdn_da_blob *b = blobs; dsdn_blob_walk_next(&walk, &blob); b++) {
        *b = (struct dsdn_da_blob){.index = blob.ordinal};
        if (blob.kind != DSDN_BLOB_DATA) continue;
        for (; leaves && runs < blob.run; runs++) leaves += runs->cnt;
        if (leaves) dsdn_commitment_leaves(leaves + blob.at, blob.share_cnt, b->commitment);
        int rc = leaves || !commitments ? DSDN_OK : dsdn_commitment_blob(&blob, b->commitment, error);
        if (rc) {
            dsdn_height_blobs_free(out);
            return rc;
        }
        dsdn_blob_copy(&blob, bytes);
        b->bytes = bytes;
        b->len = blob.len;
        bytes += blob.len;
    }
    out->height.blobs = blobs;
    out->height.blob_cnt = (uint32_t)cnt;
    return DSDN_OK;
}

int dsdn_height_blobs_make(const struct dsdn_share_run *runs, uint32_t run_cnt, struct dsdn_height_blobs *out,
                           struct dsdn_error *error)
{
    return make_blobs(runs, run_cnt, true, NULL, out, error);
}

void dsdn_height_blobs_free(struct dsdn_height_blobs *blobs)
{
    free(blobs->memory);
    *blobs = (struct dsdn_height_blobs){.memory = NULL};
}

/* ---- verifying ---------------------------------------------------------------------------------- */

/* Takes one row from the front of *rest; views into it. */
static bool read_row(struct dsdn_view *rest, struct dsdn_view nodes[DSDN_NMT_NODES_MAX],
                     struct dsdn_namespace_row *row)
{
    const uint8_t *p = rest->bytes;
    if (rest->len < ROW_FIXED) return false;
    uint32_t start = dsdn_load16(p), end = dsdn_load16(p + 2), cnt = p[4];
    if (start >= end || end > DSDN_NMT_LEAVES_MAX || cnt > DSDN_NMT_NODES_MAX || p[5] > 1) return false;
    size_t nodes_len = (size_t)cnt * DSDN_NMT_NODE_LEN;
    size_t rest_len = p[5] ? DSDN_NMT_NODE_LEN : (size_t)(end - start) * DSDN_SHARE_LEN;
    if (rest->len - ROW_FIXED < nodes_len + rest_len) return false;
    p += ROW_FIXED;
    for (uint32_t i = 0; i < cnt; i++, p += DSDN_NMT_NODE_LEN)
        nodes[i] = (struct dsdn_view){p, DSDN_NMT_NODE_LEN};
    struct dsdn_view last = {p, rest_len};
    bool absent = rest->bytes[5];
    *row = (struct dsdn_namespace_row){
        .proof = {
            .start = start, .end = end, .nodes = nodes, .node_cnt = cnt, .max_namespace_ignored = true}};
    *(absent ? &row->proof.leaf_hash : &row->shares) = last;
    rest->len -= (size_t)(last.bytes + last.len - rest->bytes);
    rest->bytes = last.bytes + last.len;
    return true;
}

/* Adds the rows to those that wait in `all`; runs has room for all of them, and leaves (may be NULL) for all shares. */
static int add_rows(const struct proof_parts *parts, const struct dsdn_row_set *set, struct dsdn_nmt_rows *all,
                    struct dsdn_share_run *runs, uint32_t *run_cnt, struct dsdn_nmt_node *leaves, struct dsdn_error *error)
{
    struct dsdn_view rest = parts->rows, nodes[DSDN_NMT_NODES_MAX];
    struct dsdn_namespace_row row;
    all->leaf_cnt = set->row_cnt;
    *run_cnt = 0;
    if (parts->row_cnt != set->end - set->first)
        return dsdn_fail(error, DSDN_E_PROOF, "the proof has %u rows, but the namespace spans %u",
                         parts->row_cnt, set->end - set->first);
    for (uint32_t i = 0; i < parts->row_cnt; i++) {
        uint32_t number = set->first + i;
        bool readable = read_row(&rest, nodes, &row);
        int rc = readable && (row.shares.len || !i) ? DSDN_OK : dsdn_nmt_rows_finish(all, error); /* an earlier row is reported first */
        if (rc) return rc;
        if (!readable) return dsdn_fail(error, DSDN_E_MALFORMED, "a block proof has an invalid row");
        if (!row.shares.len && parts->row_cnt > 1)
            return dsdn_fail(error, DSDN_E_PROOF,
                             "row %u: absence is claimed, but other rows contain the "
                             "namespace too",
                             number);
        size_t cnt = row.shares.len / DSDN_SHARE_LEN;
        rc = dsdn_nmt_rows_add(all, number, &row.proof, row.shares, &set->roots[i], leaves, error);
        if (rc) return rc;
        if (leaves) leaves += cnt;
        if (cnt)
            runs[(*run_cnt)++] = (struct dsdn_share_run){row.shares.bytes, (uint32_t)cnt,
                                                         number * set->row_cnt + (uint32_t)row.proof.start};
    }
    if (!rest.len) return DSDN_OK;
    int rc = dsdn_nmt_rows_finish(all, error);
    return rc ? rc : dsdn_fail(error, DSDN_E_MALFORMED, "a block proof has extra bytes at its end");
}

void proof_name_blobs(struct dsdn_height_blobs *out, struct dsdn_view proof, const struct dsdn_celestia_header *header, const uint8_t hash[32])
{
    out->height.height = (uint64_t)header->height;
    out->height.time_ms = dsdn_celestia_time_ms(header->time);
    memcpy(out->height.hash, hash, 32);
    out->height.proof = proof;
}

int proof_add_rows(const struct proof_parts *parts, const struct dsdn_row_set *set, struct dsdn_nmt_rows *all, struct dsdn_height_blobs *out)
{
    struct dsdn_share_run runs[DSDN_NMT_LEAVES_MAX / 2];
    uint32_t run_cnt;
    int rc = add_rows(parts, set, all, runs, &run_cnt, NULL, NULL);
    return rc || !run_cnt ? rc : make_blobs(runs, run_cnt, false, NULL, out, NULL);
}

static int verify(struct dsdn_view proof, const uint8_t ns[DSDN_NAMESPACE_LEN], const uint8_t hash[32], bool commitments,
                  struct dsdn_height_blobs *out, struct dsdn_error *error)
{
    struct dsdn_share_run runs[DSDN_NMT_LEAVES_MAX / 2];
    struct proof_parts parts;
    struct dsdn_celestia_header header;
    struct dsdn_row_set set;
    struct dsdn_nmt_rows all;
    struct dsdn_error inner = DSDN_ERROR_INIT;
    uint8_t own[32];
    uint32_t run_cnt = 0;
    *out = (struct dsdn_height_blobs){.memory = NULL};
    int rc = proof_split(proof, &parts, error);
    if (!rc) rc = proof_header(parts.header, &header, error);
    if (rc) return rc;
    dsdn_celestia_header_hash(&header, own);
    if (!dsdn_equal32(own, hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %lld: the header is not on the trusted chain",
                         (long long)header.height);
    rc =
        dsdn_row_set_verify(parts.row_set.bytes, parts.row_set.len, ns, header.data_hash.bytes, &set, &inner);
    /* Without this memory the shares are hashed twice. */
    struct dsdn_nmt_node *leaves = rc || !commitments ? NULL : malloc((parts.rows.len / DSDN_SHARE_LEN + 1) * sizeof *leaves);
    dsdn_nmt_rows_start(&all, ns, 0);
    if (!rc) rc = add_rows(&parts, &set, &all, runs, &run_cnt, leaves, &inner);
    if (!rc) rc = dsdn_nmt_rows_finish(&all, &inner);
    if (!rc) rc = make_blobs(runs, run_cnt, commitments, leaves, out, &inner);
    free(leaves);
    if (rc) return dsdn_fail(error, rc, "height %lld: %s", (long long)header.height, inner.message);
    proof_name_blobs(out, proof, &header, own);
    return DSDN_OK;
}

int dsdn_celestia_proof_verify(struct dsdn_view proof, const uint8_t ns[DSDN_NAMESPACE_LEN],
                               const uint8_t hash[32], struct dsdn_height_blobs *out,
                               struct dsdn_error *error)
{
    return verify(proof, ns, hash, true, out, error);
}

int dsdn_celestia_proof_verify_bytes(struct dsdn_view proof, const uint8_t ns[DSDN_NAMESPACE_LEN],
                                     const uint8_t hash[32], struct dsdn_height_blobs *out, struct dsdn_error *error)
{
    return verify(proof, ns, hash, false, out, error);
}

uint64_t dsdn_celestia_time_ms(struct dsdn_celestia_time time)
{
    return time.seconds < 0 ? 0 : (uint64_t)time.seconds * 1000 + (uint64_t)time.nanos / 1000000;
}
