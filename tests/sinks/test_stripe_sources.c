/* Which nodes a fetch asks for the pieces of a stripe. */
#include "tests/support/pot_util.h"

#include "sinks/transfer/stripe.h"

enum { MIB = 1 << 20 };

static struct chain chain;

/* A stripe of two pieces, of which NODE_0 stores the first. */
static void store_one_piece(void)
{
    const uint8_t *root = zero_hash(zero_level(MIB)), *owner = key_bytes(&chain, BOB);
    pot_open(&chain, 1);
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
    assert_int_equal(pot_place(&chain, 1), 1);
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
    store_one_piece();
    assert_first_piece_on_node(false);
    const struct dsdn_ev_node_status_set e = {.node_id = key_bytes(&chain, NODE_0), .status = DSDN_NODE_QUARANTINED};
    gives(OK, chain_event(&chain, -1, dsdn_EVENT_node_status_set, &e));
    assert_first_piece_on_node(true);
    pot_pass(&chain, POT_DAY_MS);
    assert_int_equal(dsdn_chunk_at(chain_state(&chain), 0)->suspects_cnt, 1);
    assert_first_piece_on_node(true);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_suspect_replica_is_a_doubtful_source)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
