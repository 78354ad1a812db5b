/* link: dsdn_views --wrap=dsdn_client_fetch --wrap=dsdn_download_open */
/* What uploads, downloads and the check for exposed chunks read from rows that the test writes. */
#include "tests/support/view_files.h"

#include "sinks/transfer/exposure.h"
#include "products/storage/files/object_fetch.h"
#include "products/storage/files/seen.h"
#include "products/storage/files/versions.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

static unsigned fetches;
static uint32_t expected_offset, expected_len = 2000;

INSTEAD(int, dsdn_client_fetch,
        (struct dsdn_client * c, const struct dsdn_fetch *f, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    (void)c, (void)now_ms, (void)why;
    assert_true(f->offset == expected_offset && f->len == expected_len && (f->node_cnt || f->stripe));
    *id = ++fetches;
    return DSDN_OK;
}

/* The file F wants two replicas of its chunk C, and has them on K and L, the only nodes. */
static int begin(void **state)
{
    rig_begin(state);
    rig_file('F', 2, 1);
    rig_chunk('C', 'F', 0);
    for (uint8_t id = 'K'; id <= 'L'; id++) {
        rig_node(id, id + 32);
        rig_replica('C', id, DSDN_REPLICA_LIVE);
    }
    return 0;
}

static void a_census_has_the_storage_nodes_and_notices_who_leaves(void **state)
{
    (void)state;
    struct dsdn_census census;
    struct dsdn_natural n = {.census = &census};
    chain_node(&rig.chain, KEY_OF('M'), DSDN_NODE_ROLE_VALIDATOR, DSDN_NO_CLASS, DSDN_NODE_ACTIVE);
    chain_node(&rig.chain, KEY_OF('N'), DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_CLOSED);
    assert_true(dsdn_census_take(&census, rig.s) && census.cnt == 2);
    for (int change = 0; change < 3; change++) {
        EDIT(node, 'K')->retiring = change == 1;
        EDIT(node, 'K')->salt[0] ^= change == 2;
        assert_true(dsdn_natural_update(&n, rig.s));
        assert_true(n.altered == (change != 0) && n.member_cnt == (change ? 1 : 2));
    }
    uint64_t place = n.nodes[0].places[0];
    n.census = NULL;
    n.nodes[0].excused = true;
    assert_true(dsdn_natural_update(&n, rig.s) && !n.nodes[0].excused && n.nodes[0].places[0] != place);
    dsdn_natural_free(&n);
    free(census.nodes);
}

static void only_a_stored_chunk_without_enough_live_replicas_is_exposed(void **state)
{
    (void)state;
    struct dsdn_natural n = {.census = NULL};
    uint32_t nodes[DSDN_SPARE_NODES];
    EDIT(node, 'K')->registered_ms = T(0); /* later than the file, so it counts only as a holder */
    EDIT(node, 'L')->registered_ms = 0;
    assert_true(dsdn_natural_update(&n, rig.s));
    assert_false(dsdn_chunk_exposed(&n, rig.s, 0, NULL));
    assert_true(n.nodes[0].listed);
    rig_replica('C', 'L', DSDN_REPLICA_ASSIGNED);
    assert_true(dsdn_chunk_exposed(&n, rig.s, 0, NULL));
    EDIT(chunk, 'C')->open_ms = T(0);
    assert_false(dsdn_chunk_exposed(&n, rig.s, 0, NULL));
    for (uint32_t i = 0; i < DSDN_SPARE_NODES; i++) {
        uint32_t row = rig_node((uint8_t)(100 + i), 'O');
        dsdn_node_edit(rig.s, row)->registered_ms = 0;
    }
    assert_true(dsdn_natural_update(&n, rig.s));
    assert_int_equal(dsdn_spare_candidates(&n, rig.s, 0, nodes), DSDN_SPARE_NODES);
    dsdn_natural_free(&n);
}

static struct dsdn_upload_seen look(uint32_t size)
{
    struct dsdn_upload_seen seen;
    dsdn_seen_upload(rig.s, T(0), KEY_OF('P'), KEY_OF('F'), 2,
                     &(struct dsdn_file_chunk){.size = size, .content = ID('C')}, &seen);
    return seen;
}

static void an_upload_counts_on_neither_suspect_nor_leaving_replicas(void **state)
{
    (void)state;
    struct dsdn_file_chunk chunk;
    uint8_t key[32];
    uint32_t cnt;
    assert_true(look(2000).planned == 2 && look(1999).conflict && look(2001).conflict);
    rig_replica('C', 'L', DSDN_REPLICA_SUSPECT);
    assert_int_equal(look(2000).planned, 1);
    rig_replica('C', 'L', DSDN_REPLICA_ASSIGNED)->leaving = 1;
    assert_int_equal(look(2000).planned, 1);
    rig_replica('C', 'L', DSDN_REPLICA_LIVE)->leaving = 1;
    assert_int_equal(look(2000).planned, 2);
    EDIT(chunk, 'C')->deleted = 1;
    assert_false(look(2000).declared || dsdn_seen_chunk(rig.s, 0, 0, &chunk, key));
    EDIT(object, 'F')->deleted = 1;
    assert_int_equal(dsdn_seen_object(rig.s, KEY_OF('P'), KEY_OF('F'), &cnt), DSDN_NO_ROW);
}

static void a_file_of_the_first_protocol_is_complete_once_a_node_had_it(void **state)
{
    (void)state;
    PUT(object, .object = ID('H'), .root = "DSDNHEAD", .owner = ID('P'));
    rig_drop('C', 'L');
    for (enum dsdn_replica_state s = DSDN_REPLICA_ASSIGNED; s <= DSDN_REPLICA_SUSPECT; s++) {
        struct dsdn_versions v = {.cnt = 0};
        rig_replica('C', 'K', s);
        succeeds(dsdn_versions_load(rig.s, KEY_OF('P'), &v, NULL));
        assert_true(v.cnt == 1 && dsdn_equal32(v.items->object, KEY_OF('F')));
        assert_int_equal(v.items->state,
                         s == DSDN_REPLICA_ASSIGNED ? DSDN_VERSION_UNFINISHED : DSDN_VERSION_COMPLETE);
        dsdn_versions_free(&v);
    }
}

/* Takes two steps, unless the first fails. */
static int fetch(uint8_t object)
{
    const struct path dir = scratch_make(), file = sub(&dir, "input");
    const struct dsdn_object_fetch_options o = {.object = KEY_OF(object), .name = "input", .path = file.text};
    struct dsdn_object_fetch f;
    bool done;
    fetches = 0;
    int rc = dsdn_object_fetch_open(&f, &o, NULL);
    for (int i = 0; !rc && i < 2; i++) rc = dsdn_object_fetch_step(&f, rig.s, 0, &done, &rig.error);
    dsdn_object_fetch_take(&f, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .code = DSDN_E_IO});
    dsdn_object_fetch_close(&f);
    scratch_remove(&dir);
    assert_int_equal(fetches, !rc);
    return rc;
}

static void an_input_needs_all_its_chunks_and_a_source(void **state)
{
    (void)state;
    succeeds(fetch('F'));
    fails(DSDN_E_NOT_FOUND, fetch('G'), "no longer exists");
    rig_file('F', 1, 2);
    fails(DSDN_E_INCOMPLETE, fetch('F'), "chunk 1 is not declared");
    EDIT(chunk, 'C')->size = (2 << 20) + 1;
    fails(DSDN_E_TOO_LARGE, fetch('F'), "too large");
    rig_file('G', 1, 2);
    for (uint8_t i = 0; i < 2; i++) {
        struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, rig_chunk('A' + i, 'G', i));
        k->content[0] = k->ec_k = 1;
        k->ec_n = 2;
        k->ec_row = i;
    }
    rig_replica('B', 'K', DSDN_REPLICA_LIVE);
    succeeds(fetch('G'));
}

static struct dsdn_download_world download_world;

INSTEAD(int, dsdn_download_open,
        (const struct dsdn_download_options *o, const struct dsdn_download_world *world,
         struct dsdn_download **d, ERROR))
{
    assert_true(o->replace && o->parallel == 1);
    download_world = *world;
    return __real_dsdn_download_open(o, world, d, why);
}

static void only_the_wanted_leaves_of_a_declared_chunk_are_fetched(void **state)
{
    (void)state;
    uint8_t byte = 0;
    struct dsdn_download_want want = {.first = 2, .leaf_cnt = 1, .bytes = &byte};
    struct dsdn_object_fetch f;
    succeeds(dsdn_object_fetch_open(
        &f, &(struct dsdn_object_fetch_options){.object = KEY_OF('F'), .name = "input"}, NULL));
    f.state = rig.s;
    EDIT(chunk, 'C')->size = 4 * DSDN_LEAF_BYTES;
    fails(DSDN_E_NOT_FOUND, download_world.fetch(&f, &want, &rig.error), "no node has chunk 0");
    fails(DSDN_E_INCOMPLETE, download_world.chunk(&f, 1, &want.chunk, want.key, &rig.error), "chunk 1");
    succeeds(download_world.chunk(&f, 0, &want.chunk, want.key, NULL));
    expected_offset = 2 * DSDN_LEAF_BYTES;
    expected_len = DSDN_LEAF_BYTES;
    succeeds(download_world.fetch(&f, &want, NULL));
    dsdn_object_fetch_take(&f, &(struct dsdn_client_out){.what = DSDN_CLIENT_LEAF,
                                                         .offset = expected_offset,
                                                         .bytes = {KEY_OF('x'), 1}});
    dsdn_object_fetch_take(&f, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE});
    assert_int_equal(byte, 'x');
    EDIT(object, 'F')->deleted = 1;
    fails(DSDN_E_INCOMPLETE, download_world.chunk(&f, 0, &want.chunk, want.key, &rig.error), "chunk 0");
    dsdn_object_fetch_close(&f);
}

static void erased_rows_are_neither_nodes_nor_versions(void **state)
{
    (void)state;
    struct dsdn_census census = {.cnt = 0};
    struct dsdn_natural natural = {.census = &census};
    struct dsdn_versions versions;
    const uint32_t node = rig_node('M', 'm'), file = rig_file('G', 1, 1);
    rig_node('N', 'n');
    rig_file('H', 1, 1);
    dsdn_node_erase(rig.s, node);
    dsdn_object_erase(rig.s, file);
    dsdn_state_settle(rig.s);
    assert_true(dsdn_natural_update(&natural, rig.s) && !natural.member_cnt);
    assert_true(dsdn_census_take(&census, rig.s) && census.cnt == 3);
    assert_true(dsdn_natural_update(&natural, rig.s) && natural.member_cnt == 3 && !natural.altered);
    succeeds(dsdn_versions_load(rig.s, KEY_OF('P'), &versions, NULL));
    assert_int_equal(versions.cnt, 2);
    dsdn_versions_free(&versions);
    dsdn_natural_free(&natural);
    free(census.nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_census_has_the_storage_nodes_and_notices_who_leaves, begin,
                                        rig_end),
        cmocka_unit_test_setup_teardown(only_a_stored_chunk_without_enough_live_replicas_is_exposed, begin,
                                        rig_end),
        cmocka_unit_test_setup_teardown(an_upload_counts_on_neither_suspect_nor_leaving_replicas, begin,
                                        rig_end),
        cmocka_unit_test_setup_teardown(a_file_of_the_first_protocol_is_complete_once_a_node_had_it, begin,
                                        rig_end),
        cmocka_unit_test_setup_teardown(an_input_needs_all_its_chunks_and_a_source, begin, rig_end),
        cmocka_unit_test_setup_teardown(only_the_wanted_leaves_of_a_declared_chunk_are_fetched, begin,
                                        rig_end),
        cmocka_unit_test_setup_teardown(erased_rows_are_neither_nodes_nor_versions, begin, rig_end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
