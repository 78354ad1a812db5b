/* Spare copies: which chunks are exposed, which offers a node accepts, and how long its store keeps them. */
#include "tests/support/rent_util.h"

#include "sinks/transfer/exposure.h"
#include "tests/support/door_util.h"

#define log_open store_log_open /* both helpers have a function of this name */
#include "tests/support/chunks_util.h"
#undef log_open

static struct chain chain;
static struct world disk;
static struct porter door;
static struct dsdn_natural natural;

static int begin(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = 3, .parameters = {{"row_fee", 0}, {"storage_price", 0}}});
    world_make(&disk);
    dsdn_chunks_set_share(disk.s, 2 * DSDN_PIN_MIN_BYTES, UINT64_MAX);
    porter_open(&door, &(struct dsdn_door_options){.node = key_bytes(&chain, NODE_0), .store = disk.s}, chain_state(&chain));
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_natural_free(&natural);
    dsdn_door_free(door.door);
    world_free(&disk);
    chain_close(&chain);
    return 0;
}

/* ---- the door ---- */

static uint32_t own_row(void)
{
    return dsdn_node_find(chain_state(&chain), key_bytes(&chain, NODE_0));
}

static void set_status_of(uint32_t row, uint8_t status)
{
    dsdn_node_edit_indexed(chain_state(&chain), row)->status = status;
    dsdn_node_ring(chain_state(&chain), row);
    dsdn_state_settle(chain_state(&chain));
}

static void set_status(uint8_t status)
{
    set_status_of(own_row(), status);
}

static bool exposed(const struct file *f, const struct dsdn_spares *spares)
{
    assert_true(dsdn_natural_update(&natural, chain_state(&chain)));
    return dsdn_chunk_exposed(&natural, chain_state(&chain), f->row, spares);
}

/* Declares files of one copy until one is planned for the door's node, or for another one. */
static void declare_for(struct file *f, bool own)
{
    static uint32_t number;
    struct dsdn_placement plan;
    do {
        file_make(f, BOB, number++);
        gives(OK, file_declare(&chain, f, 1));
        assert_int_equal(dsdn_placement_plan(chain_state(&chain), chain.time_ms, f->row, 1, &plan), 1);
    } while ((plan.node[0] == own_row()) != own);
}

static void steer(struct file *f)
{
    declare_for(f, true);
    set_status(DSDN_NODE_QUARANTINED);
    assert_int_equal(file_place(&chain, f), 1);
    set_status(DSDN_NODE_ACTIVE);
}

static int bring(int person, const struct file *f)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(chain_state(&chain), f->row);
    const struct dsdn_offer offer = {.object = f->id, .content = k->content, .index = DSDN_OFFER_SPARE, .size = k->size, .hashes = k->leaf_root};
    const uint8_t *peer = key_bytes(&chain, person);
    struct dsdn_have have = {.place = DSDN_HAVE_ABSENT};
    int rc = porter_offer(&door, peer, f->key, &offer, k->leaf_root, &have);
    if (!rc && have.place != DSDN_HAVE_STORED) rc = porter_put(&door, peer, f->key, 0, f->block, k->size);
    return rc ? rc : porter_commit(&door, peer, f->key);
}

static struct dsdn_chunks_usage usage(void)
{
    struct dsdn_chunks_usage u;
    must(dsdn_chunks_usage(disk.s, &u, test_error()));
    return u;
}

static void only_the_owner_brings_a_spare_copy_and_only_of_a_stored_chunk(void **unused)
{
    (void)unused;
    struct file planned, unstored, steered;
    declare_for(&planned, false);
    file_place(&chain, &planned);
    declare_for(&unstored, true); /* it would be accepted as a replica, but not pinned */
    steer(&steered);
    assert_false(exposed(&planned, NULL));
    assert_int_equal(bring(BOB, &unstored), DSDN_E_AUTHORITY);
    assert_int_equal(bring(CAROL, &steered), DSDN_E_AUTHORITY);
    assert_int_equal(usage().pinned_bytes, 0);
    must(bring(BOB, &steered));
    assert_int_equal(usage().pinned_bytes, DSDN_PIN_MIN_BYTES);
    gives(OK, file_delete(&chain, &steered));
    assert_int_equal(bring(BOB, &steered), DSDN_E_AUTHORITY);
}

static void only_a_copy_or_the_owner_excuses_a_node(void **unused)
{
    (void)unused;
    struct file f;
    steer(&f);
    set_status(DSDN_NODE_QUARANTINED);
    assert_true(exposed(&f, &(struct dsdn_spares){.cnt = 0}));
    assert_false(exposed(&f, &(struct dsdn_spares){1, {own_row()}}));
    natural.nodes[own_row()].excused = true;
    assert_false(exposed(&f, &(struct dsdn_spares){.cnt = 0}));
    assert_true(exposed(&f, NULL));
    chain_set(&chain, "stake_min_reguler", 100 * TOKEN); /* it has none */
    assert_false(exposed(&f, NULL));
}

static void a_later_node_was_not_passed_over(void **unused)
{
    (void)unused;
    struct file f;
    steer(&f);
    dsdn_node_edit(chain_state(&chain), own_row())->registered_ms = chain.time_ms + DAY;
    assert_int_equal(bring(BOB, &f), DSDN_E_AUTHORITY);
}

enum { LATE = NODES - 1 }; /* the sequencer's nodes, from NODE_0 + 1 */

static uint32_t late_row(int i)
{
    return dsdn_node_find(chain_state(&chain), key_bytes(&chain, NODE_0 + 1 + i));
}

/* Tries salts until the node is nearer to the chunk than every node of the census. */
static void admit_next_to(const struct file *f, uint32_t row, const struct dsdn_census *census)
{
    struct dsdn_state *s = chain_state(&chain);
    uint64_t place = dsdn_placement_place(f->key), nearest = UINT64_MAX;
    for (uint32_t i = 0; i < census->cnt; i++) {
        uint64_t distance = dsdn_ring_distance(place, dsdn_node_at(s, dsdn_node_find(s, census->nodes[i].id)));
        if (distance < nearest) nearest = distance;
    }
    struct dsdn_row_node *node = dsdn_node_edit_indexed(s, row);
    for (uint32_t attempt = 0; dsdn_ring_distance(place, node) >= nearest; attempt++) dsdn_tagged("salt", &attempt, sizeof attempt, node->salt);
    memcpy(node->operator, node->id, 32);
    node->unplaced = 0;
    set_status_of(row, DSDN_NODE_ACTIVE);
}

/* The sequencer learns the key, and admits nodes next to it that the log dates before the declaration. */
static void nodes_admitted_after_the_census_do_not_hide_steering(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_census census;
    struct file f;
    uint32_t nodes[DSDN_SPARE_NODES];
    for (uint8_t i = 0; i < 2; i++) set_status_of(chain_node(&chain, (uint8_t[32]){1, i}, 1, 0, DSDN_NODE_ACTIVE), DSDN_NODE_ACTIVE);
    for (int i = 0; i < LATE; i++) {
        dsdn_node_edit_indexed(s, late_row(i))->unplaced = 1;
        set_status_of(late_row(i), DSDN_NODE_ACTIVE);
    }
    assert_true(dsdn_census_take(&census, s));
    file_make(&f, BOB, 7);
    gives(OK, file_declare(&chain, &f, LATE));
    for (int i = 0; i < LATE; i++) admit_next_to(&f, late_row(i), &census);
    assert_int_equal(file_place(&chain, &f), LATE);
    assert_false(exposed(&f, NULL));

    natural.census = &census;
    assert_true(exposed(&f, NULL));
    assert_int_equal(dsdn_spare_candidates(&natural, s, f.row, nodes), 3);
    assert_true(exposed(&f, &(struct dsdn_spares){1, {nodes[0]}}));
    assert_false(exposed(&f, &(struct dsdn_spares){2, {nodes[0], nodes[1]}}));
    must(bring(BOB, &f));
    free(census.nodes);
}

static void later_changes_do_not_reorder_the_census(void **unused)
{
    (void)unused;
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_census census;
    struct file f;
    assert_true(dsdn_census_take(&census, s));
    natural.census = &census;
    steer(&f);
    dsdn_node_edit(s, own_row())->registered_ms = chain.time_ms + DAY;
    set_status(DSDN_NODE_QUARANTINED);
    chain_set(&chain, "stake_min_reguler", 100 * TOKEN);
    assert_true(exposed(&f, NULL));
    assert_false(natural.altered);
    dsdn_node_edit(s, own_row())->operator[0] ^= 1;
    assert_true(exposed(&f, NULL));
    assert_true(natural.altered);
    free(census.nodes);
}

static void add_node(uint8_t number, uint8_t operator, uint8_t zone)
{
    struct dsdn_state *s = chain_state(&chain);
    uint32_t row = chain_node(&chain, (uint8_t[32]){1, number}, 1, 0, DSDN_NODE_ACTIVE);
    struct dsdn_row_node *node = dsdn_node_edit_indexed(s, row);
    node->operator[0] ^= operator;
    if (zone) {
        struct dsdn_row_zone *from = dsdn_zone_edit(s, node->zone);
        from->node_cnt--;
        from->capacity_gb -= node->capacity_gb;
        node->zone = dsdn_zone_insert(s, (uint8_t[32]){'z', (uint8_t)('0' + zone)});
        dsdn_zone_edit(s, node->zone)->node_cnt = 1;
        dsdn_zone_edit(s, node->zone)->capacity_gb = node->capacity_gb;
    }
    set_status_of(row, DSDN_NODE_ACTIVE);
}

static void place_on_any_nodes(const struct file *f, uint32_t rf)
{
    struct dsdn_placement plan;
    assert_int_equal(dsdn_placement_plan(chain_state(&chain), chain.time_ms, f->row, rf, &plan), rf);
    for (uint32_t i = 0; i < rf; i++) {
        const struct dsdn_row_node node = *dsdn_node_at(chain_state(&chain), plan.node[i]);
        const struct dsdn_row_zone zone = *dsdn_zone_at(chain_state(&chain), node.zone);
        struct dsdn_ev_replica_assigned assigned = {f->key, node.id, {zone.name, strlen((const char *)zone.name)}, chain.time_ms + 1000};
        struct dsdn_ev_replica_added added = {
            .chunk = f->key, .node = node.id, .leaf_root = f->hash, .proof_path = {f->hash, 1, 32}, .block = {f->block, FILE_SIZE}};
        gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_replica_assigned, &assigned));
        gives(OK, chain_made_event(&chain, node.id, dsdn_EVENT_replica_added, &added));
    }
}

/* Of 23 nodes only three are in other zones, so the plan often goes to the last rival, or would go beyond it. */
static void an_honest_plan_needs_no_spare_copies_on_a_larger_network(void **unused)
{
    (void)unused;
    uint32_t far = 0;
    for (uint8_t i = 0; i < 20; i++) add_node(i, i % 16, i < 3 ? i + 1 : 0);
    for (uint32_t number = 0; number < 60; number++) {
        struct file f;
        file_make(&f, BOB, number);
        gives(OK, file_declare(&chain, &f, 3));
        place_on_any_nodes(&f, 3);
        assert_false(exposed(&f, NULL));
        natural.altered = true; /* the plan no longer counts */
        far += dsdn_chunk_exposed(&natural, chain_state(&chain), f.row, NULL);
    }
    assert_in_range(far, 15, 60);
}

/* The owner skips a node that says NO_SPACE, so a used-up share alone must not cause that response. */
static void the_share_is_bounded_and_only_a_full_node_says_so(void **unused)
{
    (void)unused;
    struct file f[3];
    for (int i = 0; i < 3; i++) steer(&f[i]);
    must(bring(BOB, &f[0]));
    must(bring(BOB, &f[1]));
    assert_int_equal(bring(BOB, &f[2]), DSDN_E_AUTHORITY);
    must(bring(BOB, &f[0]));
    dsdn_chunks_set_quota(disk.s, 1 << 20);
    assert_int_equal(bring(BOB, &f[2]), DSDN_E_NO_SPACE);
}

/* ---- the store ---- */

static enum dsdn_pin_use given_use(void *use, const uint8_t chunk[32])
{
    (void)chunk;
    return *(enum dsdn_pin_use *)use;
}

static void tidy(enum dsdn_pin_use use)
{
    must(dsdn_chunks_tidy_pins(disk.s, NOW, given_use, &use, test_error()));
}

static bool in_trash(const struct chunk *c)
{
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    uint32_t cnt, size;
    return !leaves_in(disk.s, c->id, hashes, &cnt, &size, NULL);
}

static void a_pinned_file_outlasts_a_full_disk_until_it_is_unused(void **unused)
{
    (void)unused;
    struct chunk spare = chunk_make(1, SMALL), other = chunk_make(2, SMALL);
    must(dsdn_chunks_pin(disk.s, spare.id, spare.size, test_error()));
    must(dsdn_chunks_pin(disk.s, other.id, 1, test_error())); /* of another size, and so of no effect */
    must(store(disk.s, &spare, NOW, test_error()));
    must(store(disk.s, &other, NOW, test_error()));
    tidy(DSDN_PIN_REPLICA);
    assert_int_equal(place_of(disk.s, &spare), DSDN_CHUNK_STORED);
    tidy(DSDN_PIN_SPARE);
    assert_int_equal(usage().pinned_bytes, DSDN_PIN_MIN_BYTES);

    world_reopen(&disk);
    must(store(disk.s, &spare, NOW, test_error())); /* an assignment takes it out of the trash, and ends */
    must(dsdn_chunks_drop(disk.s, spare.id, DSDN_DROP_TRASH, NOW, test_error()));
    must(dsdn_chunks_drop(disk.s, other.id, DSDN_DROP_TRASH, NOW + 1, test_error()));
    dsdn_chunks_set_quota(disk.s, 1);
    must(dsdn_chunks_expire(disk.s, NOW + 400 * DAY, NULL, test_error()));
    assert_false(in_trash(&other));
    tidy(DSDN_PIN_UNUSED);
    must(dsdn_chunks_pin(disk.s, spare.id, spare.size, test_error())); /* the count starts again */
    tidy(DSDN_PIN_UNUSED);
    assert_true(in_trash(&spare));
    tidy(DSDN_PIN_UNUSED);
    assert_false(in_trash(&spare));
    world_reopen(&disk);
    assert_int_equal(usage().pinned_bytes, 0);
    free(spare.bytes);
    free(other.bytes);
}

/* A directory lists its files in any order. */
static void every_pin_is_found_after_a_restart(void **unused)
{
    (void)unused;
    enum { PINS = 16 };
    dsdn_chunks_set_share(disk.s, PINS * DSDN_PIN_MIN_BYTES, UINT64_MAX);
    for (int round = 0; round < 2; round++) {
        for (uint8_t i = 0; i < PINS; i++) must(dsdn_chunks_pin(disk.s, (uint8_t[32]){i * 7 % PINS}, SMALL, test_error()));
        assert_int_equal(usage().pinned_bytes, PINS * DSDN_PIN_MIN_BYTES);
        world_reopen(&disk);
    }
}

static void spare_copies_leave_the_capacity_to_replicas(void **unused)
{
    (void)unused;
    struct chunk spare = chunk_make(1, DSDN_PIN_MIN_BYTES);
    dsdn_chunks_set_quota(disk.s, 1 << 20);
    uint64_t room = usage().room_bytes;
    must(dsdn_chunks_pin(disk.s, spare.id, spare.size, test_error()));
    must(store(disk.s, &spare, NOW, test_error()));
    assert_int_equal(usage().room_bytes, room);
    dsdn_chunks_set_share(disk.s, spare.size, 0); /* the operator's quota allows no more */
    assert_int_equal(usage().room_bytes, room - spare.size);
    free(spare.bytes);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(only_the_owner_brings_a_spare_copy_and_only_of_a_stored_chunk),
                                       TEST(only_a_copy_or_the_owner_excuses_a_node),
                                       TEST(a_later_node_was_not_passed_over),
                                       TEST(nodes_admitted_after_the_census_do_not_hide_steering),
                                       TEST(later_changes_do_not_reorder_the_census),
                                       TEST(an_honest_plan_needs_no_spare_copies_on_a_larger_network),
                                       TEST(the_share_is_bounded_and_only_a_full_node_says_so),
                                       TEST(a_pinned_file_outlasts_a_full_disk_until_it_is_unused),
                                       TEST(every_pin_is_found_after_a_restart),
                                       TEST(spare_copies_leave_the_capacity_to_replicas)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
