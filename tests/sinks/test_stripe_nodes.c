/* Which nodes get the pieces of a stripe, and which ones a fetch asks for them. */
#include "tests/support/pot_util.h"

#include "roles/authority/pieces.h"
#include "sinks/transfer/stripe.h"

enum { MIB = 1 << 20 };

static struct chain chain;

/* Its two pieces are the chunks in rows 0 and 1. */
static void declare_stripe(uint32_t nodes)
{
    const uint8_t *root = zero_hash(zero_level(MIB)), *owner = key_bytes(&chain, BOB);
    pot_open(&chain, nodes);
    pot_bundle(&chain, BOB);
    pot_event(&chain, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){owner, {0, TOKEN}});
    pot_event(&chain, dsdn_EVENT_object_declared,
              &(struct dsdn_ev_object_declared){.object = root, .owner = owner, .size = 2 * (uint64_t)MIB, .chunk_count = 2, .rf = 1});
    for (uint8_t row = 0; row < 2; row++)
        pot_event(&chain, dsdn_EVENT_chunk_declared,
                  &(struct dsdn_ev_chunk_declared){.chunk = root,
                                                   .object = root,
                                                   .index = row,
                                                   .size = MIB,
                                                   .leaf_size = DSDN_LEAF_BYTES,
                                                   .leaf_root = root,
                                                   .ec = {(const uint8_t[]){1, 2, row}, 1, 3}});
    pot_end(&chain);
}

/* Otherwise the reducer rejects the second assignment, and an upload needs more batches. */
static void a_plan_avoids_a_sibling_assigned_in_the_same_batch(void **unused)
{
    (void)unused;
    struct dsdn_piece_assignment list[1];
    struct dsdn_pieces pieces = {list, 0, DSDN_NO_ROW};
    struct dsdn_placement plan;
    declare_stripe(2);
    const struct dsdn_state *s = chain_state(&chain);
    assert_true(dsdn_placement_plan(s, chain.time_ms, 1, 1, &plan));
    uint32_t taken = plan.node[0];
    dsdn_pieces_note(&pieces, s, 0, taken);
    dsdn_pieces_replan(&pieces, s, chain.time_ms, 1, &plan);
    assert_int_equal(plan.cnt, 1);
    assert_int_not_equal(plan.node[0], taken);
    chain_close(&chain);
}

static void assert_first_piece_on_node(bool doubtful)
{
    struct dsdn_stripe_sources sources;
    assert_non_null(dsdn_stripe_sources(chain_state(&chain), 1, &sources));
    assert_int_equal(sources.piece[0].doubtful, doubtful);
    assert_int_equal(sources.piece[0].node_cnt, 1);
    assert_memory_equal(sources.piece[0].nodes[0], key_bytes(&chain, NODE_0), 32);
    assert_int_equal(sources.piece[1].node_cnt, 0);
}

/* After an outage of many nodes, suspect replicas may be all that is left to decode from. */
static void a_suspect_replica_is_a_doubtful_source(void **unused)
{
    (void)unused;
    declare_stripe(1);
    assert_int_equal(pot_place(&chain, 1), 1);
    assert_first_piece_on_node(false);
    const struct dsdn_ev_node_status_set e = {.node_id = key_bytes(&chain, NODE_0), .status = DSDN_NODE_QUARANTINED};
    gives(OK, chain_event(&chain, -1, dsdn_EVENT_node_status_set, &e));
    assert_first_piece_on_node(true);
    pot_pass(&chain, POT_DAY_MS);
    assert_int_equal(dsdn_chunk_at(chain_state(&chain), 0)->suspects_cnt, 1);
    assert_first_piece_on_node(true);
    chain_close(&chain);
}

static void a_piece_lists_a_limited_number_of_nodes(void **state)
{
    (void)state;
    struct dsdn_stripe_sources sources;
    declare_stripe(1);
    assert_int_equal(pot_place(&chain, 1), 1);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(chain_state(&chain), 0);
    k->holders_cnt = DSDN_HOLDER_MAX; /* all are the node in row 0 */
    k->suspects_cnt = DSDN_SUSPECT_MAX;
    assert_non_null(dsdn_stripe_sources(chain_state(&chain), 1, &sources));
    assert_int_equal(sources.piece[0].node_cnt, DSDN_PIECE_HOLDERS);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_plan_avoids_a_sibling_assigned_in_the_same_batch),
                                       cmocka_unit_test(a_suspect_replica_is_a_doubtful_source),
                                       cmocka_unit_test(a_piece_lists_a_limited_number_of_nodes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
