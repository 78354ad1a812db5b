/* The limits of transactions, squares and their proofs. */
#include "tests/support/scratch.h"

#include "tests/support/proof_chain.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define LITERAL(text)                                                                                        \
    {                                                                                                        \
        (const uint8_t *)(text), sizeof(text) - 1                                                            \
    }

static void a_blob_ignores_fields_of_another_type_and_checks_its_own(void **state)
{
    (void)state;
    static const struct {
        struct dsdn_view fields; /* appended */
        int ns_version, version; /* -1: malformed */
    } cases[] = {{LITERAL("\x08\1\x10\1\x1a\0\x22\0\x28\1\x35...."), 7, 1},
                 {LITERAL("\x20\xff\1"), 255, 1},
                 {LITERAL("\x20\x80\2"), -1, -1},
                 {LITERAL("\x18\2"), 7, 2},
                 {LITERAL("\x18\x80\1"), -1, -1},
                 {LITERAL("\x0a\1x"), -1, -1}};
    static const char valid[] = "\x0a\x1c............................\x12\2xy\x18\1\x20\7\x2a\1s";
    struct dsdn_layout_blob blob;
    struct dsdn_layout_tx tx;
    for (size_t i = 0; i < COUNT(cases); i++) {
        uint8_t bytes[100] = "\x1a\4BLOB\x18\1\x10\1\x12";
        bytes[11] = (uint8_t)(sizeof valid - 1 + cases[i].fields.len);
        memcpy(mempcpy(bytes + 12, valid, sizeof valid - 1), cases[i].fields.bytes, cases[i].fields.len);
        assert_int_equal(dsdn_blob_tx_decode(bytes, 10, &blob, 1, &tx, NULL), DSDN_E_MALFORMED);
        assert_int_equal(dsdn_blob_tx_decode(bytes, 12u + bytes[11], &blob, 1, &tx, NULL),
                         cases[i].version < 0 ? DSDN_E_MALFORMED : DSDN_OK);
        if (cases[i].version < 0) continue;
        assert_true(tx.blob_cnt == 1 && blob.ns[0] == cases[i].ns_version &&
                    blob.version == cases[i].version && blob.data.len == 2 && blob.signer.len == 1);
    }
}

static void a_square_can_be_filled_exactly(void **state)
{
    (void)state;
    static const struct {
        uint32_t k_max, blob_cnt, signer_len;
        int code;
    } cases[] = {{2, 3, 0, DSDN_OK},
                 {2, 4, 0, DSDN_E_TOO_LARGE},
                 {0, 1, 0, DSDN_E_USAGE},
                 {1024, 1, 0, DSDN_E_USAGE},
                 {2, 1, 20, DSDN_E_USAGE},
                 {512, 4096, 0, DSDN_OK},
                 {512, 4097, 0, DSDN_E_TOO_LARGE}};
    static struct dsdn_layout_blob blobs[4097];
    static const uint8_t bytes[20];
    struct dsdn_layout layout;
    for (size_t i = 0; i < COUNT(cases); i++) {
        for (uint32_t n = 0; n < cases[i].blob_cnt; n++)
            blobs[n] = (struct dsdn_layout_blob){
                .ns[19] = 1, .data = {bytes, 1}, .signer = {bytes, cases[i].signer_len}};
        assert_int_equal(
            dsdn_layout_build(&(struct dsdn_layout_tx){.blobs = blobs, .blob_cnt = cases[i].blob_cnt}, 1,
                              cases[i].k_max, &layout, NULL),
            cases[i].code);
        if (!i)
            assert_memory_equal(layout.shares + 38, "\x0b\x12\3\1\2\3\x1a\4INDX",
                                13); /* proto3 omits the empty transaction */
        dsdn_layout_free(&layout);
    }
}

static void the_widest_row_is_proved_and_its_nodes_must_be_in_order(void **state)
{
    (void)state;
    enum { LEAVES = 1024, OURS = 100 };
    static uint8_t shares[LEAVES][DSDN_SHARE_LEN];
    static struct dsdn_nmt_node tree[DSDN_NMT_TREE_LEN(LEAVES)], pair[2];
    static struct dsdn_nmt_rows rows;
    const struct dsdn_nmt_node *root = &tree[COUNT(tree) - 1];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_view nodes[DSDN_NMT_NODES_MAX];
    struct dsdn_nmt_proof proof;
    for (size_t i = 0; i < LEAVES; i++) shares[i][19] = i < OURS ? 1 : 2;
    dsdn_nmt_leaves((const uint8_t *)shares, DSDN_SHARE_LEN, LEAVES, NULL, tree);
    assert_int_equal(dsdn_nmt_build(tree, LEAVES, NULL), DSDN_OK);
    assert_true(dsdn_nmt_prove_namespace(tree, LEAVES, shares[OURS], nodes, &proof) == DSDN_NMT_PRESENT &&
                proof.end == LEAVES);
    assert_int_equal(dsdn_nmt_prove_namespace(tree, LEAVES, shares[0], nodes, &proof), DSDN_NMT_PRESENT);
    assert_int_equal(dsdn_nmt_verify(&proof, shares[0], (const uint8_t *)shares, OURS, LEAVES, root, NULL),
                     DSDN_OK);

    shares[0][99] = 1; /* the earlier of two false rows is reported */
    dsdn_nmt_rows_start(&rows, shares[0], LEAVES);
    for (uint32_t row = 0; row < 2; row++)
        assert_int_equal(dsdn_nmt_rows_add(&rows, row, &proof,
                                           (struct dsdn_view){(const uint8_t *)shares,
                                                              (size_t)(OURS - row) * DSDN_SHARE_LEN},
                                           root, NULL, &error) != 0,
                         row);
    assert_non_null(strstr(error.message, "row 0"));
    pair[1].bytes[0] = 1; /* its minimum is above its maximum */
    assert_false(dsdn_nmt_level(pair, 1, tree));
}

static void a_commitment_proof_has_one_of_each_part_for_its_row(void **state)
{
    (void)state;
    static const char *const reasons[] = {
        "",     "each row needs", "each row needs", "no square has", "for another row", "do not form a tree",
        "aunts"};
    const struct dsdn_devnet_config config = proof_chain_config();
    struct proof_chain *c = proof_chain_new(NULL, &config, 1);
    const struct dsdn_devnet_data *data;
    struct dsdn_devnet_blobs blobs;
    struct dsdn_commitment_proof valid;
    proof_chain_grow(c, 1, 1, 1);
    assert_int_equal(dsdn_devnet_shelf_open(&c->shelf, 1, &data, NULL), 0);
    assert_int_equal(dsdn_devnet_blobs_make(data, c->ns, &blobs, NULL), 0);
    assert_int_equal(dsdn_devnet_commitment_proof_make(&c->shelf, data, blobs.blobs, &valid, NULL), 0);
    for (size_t i = 0; i < COUNT(reasons); i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_commitment_proof p = valid;
        struct dsdn_merkle_proof row = *p.row_proofs;
        struct dsdn_view subtree = *p.subtree_roots;
        p.row_proofs = &row;
        p.subtree_roots = &subtree;
        if (i == 1) p.row_root_cnt = p.row_proof_cnt = p.subtree_root_proof_cnt = 2;
        if (i == 2) p.row_proof_cnt++;
        if (i == 3) row.total--;
        if (i == 4) row.index++;
        if (i == 5) subtree.len--;
        if (i == 6) row.total = 2048;
        assert_int_equal(dsdn_commitment_proof_verify(&p, proof_chain_at(c, 1)->blobs->commitment,
                                                      dsdn_devnet_chain_block(c->chain, 1)->data_hash, NULL,
                                                      &error),
                         i ? DSDN_E_PROOF : DSDN_OK);
        assert_non_null(strstr(error.message, reasons[i]));
    }
    dsdn_devnet_commitment_proof_free(&valid);
    dsdn_devnet_blobs_free(&blobs);
    proof_chain_free(c);
}

static void shares_that_are_no_blob_keep_their_index_without_bytes(void **state)
{
    (void)state;
    static const uint8_t shares[2][DSDN_SHARE_LEN] = {{[19] = 1, [29] = 0xff, [33] = 1},
                                                      {[19] = 1, [29] = 1, [33] = 1, 'x'}};
    struct dsdn_height_blobs out;
    assert_int_equal(
        dsdn_height_blobs_make(&(struct dsdn_share_run){(const uint8_t *)shares, 2, 0}, 1, &out, NULL), 0);
    const struct dsdn_da_blob *b = out.height.blobs;
    assert_true(out.height.blob_cnt == 2 && !b[0].bytes && b[1].index == 1 && b[1].bytes[0] == 'x');
    dsdn_height_blobs_free(&out);
}

static void the_widest_square_has_a_row_set(void **state)
{
    (void)state;
    static struct dsdn_nmt_node roots[1024];
    static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[19] = 1};
    const struct dsdn_dah dah = {roots, roots, 1024, 1024};
    struct dsdn_row_set set;
    uint8_t bytes[6 + 90 + 11 * 32], root[32];
    size_t len;
    memset(roots + 512, 0xff, sizeof roots / 2);
    for (uint8_t reversed = 0; reversed < 2; reversed++) {
        roots[511].bytes[28] = reversed;
        dsdn_dah_root(&dah, root);
        assert_int_equal(dsdn_row_set_make(&dah, ns, bytes, sizeof bytes, &len, NULL), DSDN_OK);
        assert_int_equal(dsdn_row_set_verify(bytes, len, ns, root, &set, NULL),
                         reversed ? DSDN_E_PROOF : DSDN_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_blob_ignores_fields_of_another_type_and_checks_its_own),
        cmocka_unit_test(a_square_can_be_filled_exactly),
        cmocka_unit_test(the_widest_row_is_proved_and_its_nodes_must_be_in_order),
        cmocka_unit_test(a_commitment_proof_has_one_of_each_part_for_its_row),
        cmocka_unit_test(shares_that_are_no_blob_keep_their_index_without_bytes),
        cmocka_unit_test(the_widest_square_has_a_row_set),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
