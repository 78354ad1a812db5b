/* Stake weights in the placement of pieces: shares, the cap and the spread, on seeded networks. */
#include "tests/support/placement_world.h"

#include "roles/storage/effects.h"
#include "roles/storage/spread.h"
#include "roles/storage/weight.h"
#include "sinks/transfer/exposure.h"

enum { DATA = 8, PARITY = 4, PIECES = DATA + PARITY, UNIT = 1000, ZONES = 3, CLASSES = 4 };

static const uint64_t stakes[CLASSES] = {UNIT, 2 * UNIT, 4 * UNIT, UINT64_MAX};
static struct dsdn_state s;

static void set_cap(int64_t cap)
{
    s.parameters[DSDN_PARAMETER_stake_weight_cap] = cap;
}

/* A node has the same row in `node` and `stake`.  Neighbours share an operator. */
static void network(uint32_t nodes, uint32_t each_operator, int64_t cap)
{
    world_begin(&s, 1);
    room(&s, dsdn_sys_TABLE_head);
    dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"))->version = DSDN_PROTOCOL(6, 0, 0);
    s.parameters[DSDN_PARAMETER_stake_min_reguler] = UNIT;
    set_cap(cap);
    for (uint32_t i = 0; i < nodes; i++) {
        const struct spot spot = spot_of(i, i % ZONES);
        uint8_t key[64];
        memcpy(key, spot.id, 32);
        id_of(i / each_operator, key + 32);
        memcpy(dsdn_node_edit(&s, world_node(&s, &spot))->operator, key + 32, 32);
        room(&s, dsdn_TABLE_stake);
        struct dsdn_row_stake *stake = dsdn_stake_edit(&s, dsdn_stake_insert(&s, key));
        stake->role = DSDN_NODE_ROLE_STORAGE;
        stake->amount = stakes[i % CLASSES];
        dsdn_state_settle(&s);
    }
}

static int tear_down(void **unused)
{
    (void)unused;
    dsdn_state_free(&s);
    return 0;
}

/* Declares a stripe, and stores its pieces in order where the plan says. */
static void store_stripe(uint32_t number, uint32_t holders[PIECES])
{
    uint8_t object[32], key[32];
    id_of(number, object);
    for (uint32_t i = 0; i < PIECES; i++) {
        id_of(number * PIECES + i, key);
        struct dsdn_row_chunk *k = dsdn_chunk_edit(&s, world_chunk(&s, object, key, 1));
        k->ec_k = DATA, k->ec_n = PIECES, k->ec_row = (uint8_t)i, k->content[0] = 1;
    }
    for (uint32_t i = 0, chunk = number * PIECES; i < PIECES; i++, chunk++) {
        struct dsdn_placement plan;
        assert_int_equal(dsdn_placement_plan(&s, NOW, chunk, 1, &plan), 1);
        assert_int_equal(dsdn_spread_check(&s, NOW, chunk, plan.node[0]), DSDN_RESULT(OK));
        holders[i] = plan.node[0];
        world_replica(&s, chunk, holders[i], DSDN_REPLICA_LIVE);
    }
}

/* Each operator has one node of each class, so its rich node must not lift the others. */
static void shares_grow_with_stake_up_to_the_cap(void **unused)
{
    enum { STRIPES = 2000 };
    uint32_t pieces[CLASSES] = {0}, holders[PIECES], even = 0;
    (void)unused;
    network(10000, CLASSES, 4);
    for (uint32_t stripe = 0; stripe < STRIPES; stripe++) {
        uint32_t in_zone[ZONES] = {0};
        store_stripe(stripe, holders);
        for (uint32_t i = 0; i < PIECES; i++) {
            pieces[holders[i] % CLASSES]++;
            in_zone[holders[i] % ZONES]++;
        }
        even += in_zone[0] == PARITY && in_zone[1] == PARITY;
    }
    print_message("pieces by stake: %u, %u, %u, %u; even over zones: %u of %u\n", pieces[0], pieces[1],
                  pieces[2], pieces[3], even, STRIPES);
    assert_in_range(100 * pieces[1] / pieces[0], 175, 210);
    assert_in_range(100 * pieces[2] / pieces[0], 330, 410);
    assert_in_range(100 * pieces[3] / pieces[2], 95, 105);
    assert_in_range(100 * even / STRIPES, 90, 100);
}

static void a_weight_is_between_one_and_the_cap(void **unused)
{
    enum { ONE = DSDN_WEIGHT_ONE };
    static const struct {
        uint64_t stake, weight;
    } cases[] = {{0, ONE},
                 {UNIT - 1, ONE},
                 {3 * UNIT / 2, 3 * ONE / 2},
                 {4 * UNIT, 4 * ONE},
                 {5 * UNIT, 4 * ONE},
                 {(uint64_t)UNIT << 32, 4 * ONE},
                 {UINT64_MAX, 4 * ONE}};
    (void)unused;
    network(1, 1, 4);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        dsdn_stake_edit(&s, 0)->amount = cases[i].stake;
        assert_int_equal(dsdn_weight_of(&s, 0, dsdn_weight_cap(&s, PARITY)), cases[i].weight);
    }
}

static void operators_and_nodes_come_before_stake(void **unused)
{
    enum { OPERATORS = 6, EACH = 3 };
    uint32_t holders[PIECES];
    (void)unused;
    network(OPERATORS * EACH, EACH, 16);
    for (uint32_t stripe = 0; stripe < 100; stripe++) {
        uint32_t of_node[OPERATORS * EACH] = {0}, of_operator[OPERATORS] = {0};
        store_stripe(stripe, holders);
        for (uint32_t i = 0; i < PIECES; i++) {
            assert_int_equal(++of_node[holders[i]], 1);
            assert_in_range(++of_operator[holders[i] / EACH], 1, PIECES / OPERATORS);
        }
    }
}

/* A digest of many plans. */
static uint64_t plans(int64_t cap, uint32_t parity)
{
    uint64_t seed = 1, digest = 0;
    set_cap(cap);
    for (uint32_t i = 0; i < 200; i++) {
        struct dsdn_placement plan;
        assert_int_equal(dsdn_spread_of(&s, NOW, test_random(&seed), PIECES, parity, &plan), PIECES);
        for (uint32_t j = 0; j < PIECES; j++) digest = digest * 1000003 + plan.node[j];
    }
    return digest;
}

static void copies_and_equal_stakes_are_placed_as_without_weights(void **unused)
{
    (void)unused;
    network(40, 2, 0);
    assert_int_not_equal(plans(4, PARITY), plans(0, PARITY));
    assert_int_equal(plans(1, PARITY), plans(0, PARITY));
    assert_int_equal(plans(4, 0), plans(0, 0));
    for (uint32_t row = 0; row < 40; row++) dsdn_stake_edit(&s, row)->amount = row % 2 * UNIT;
    assert_int_equal(plans(4, PARITY), plans(0, PARITY));
    s.parameters[DSDN_PARAMETER_stake_min_reguler] = 0;
    assert_int_equal(plans(4, PARITY), plans(0, PARITY));
}

static void a_change_of_stake_counts_from_the_next_batch(void **unused)
{
    (void)unused;
    network(40, 1, 4);
    uint64_t before = plans(4, PARITY);
    for (int deposit = 0; deposit < 2; deposit++) {
        dsdn_weight_hold(&s, 0);
        dsdn_stake_edit(&s, 0)->amount += UNIT;
    }
    assert_int_equal(plans(4, PARITY), before);
    dsdn_sys_head_edit(&s, 0)->sequence++;
    assert_int_not_equal(plans(4, PARITY), before);
}

static void an_uploader_does_not_take_weights_for_steering(void **unused)
{
    enum { STRIPES = 20 };
    struct dsdn_natural natural = {0};
    uint32_t holders[PIECES], exposed = 0;
    (void)unused;
    network(40, 2, 4);
    for (uint32_t stripe = 0; stripe < STRIPES; stripe++) store_stripe(stripe, holders);
    assert_true(dsdn_natural_update(&natural, &s));
    for (uint32_t chunk = 0; chunk < STRIPES * PIECES; chunk++)
        assert_false(dsdn_chunk_exposed(&natural, &s, chunk, NULL));
    set_cap(0);
    for (uint32_t chunk = 0; chunk < STRIPES * PIECES; chunk++)
        exposed += dsdn_chunk_exposed(&natural, &s, chunk, NULL);
    assert_true(exposed);
    dsdn_natural_free(&natural);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(shares_grow_with_stake_up_to_the_cap),
        TEST(a_weight_is_between_one_and_the_cap),
        TEST(operators_and_nodes_come_before_stake),
        TEST(copies_and_equal_stakes_are_placed_as_without_weights),
        TEST(a_change_of_stake_counts_from_the_next_batch),
        TEST(an_uploader_does_not_take_weights_for_steering),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
