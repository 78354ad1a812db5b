/* Which checkpoint of a log directory a reader starts from. */
#include "tests/support/state_fixture.h"
#include "statemachine/state_dir.h"

static struct path dir;
static struct dsdn_store *store;

static void begin(bool same_network)
{
    struct dsdn_genesis genesis = fixture_genesis();
    dir = scratch_make();
    must(dsdn_store_create(dir.text, NULL, (struct dsdn_view){genesis.bytes, genesis.len},
                           same_network ? genesis.hash : test_genesis_hash, NULL, test_error()));
    must(dsdn_store_open(dir.text, &(struct dsdn_store_options){.write = true}, &store, NULL, test_error()));
    dsdn_genesis_free(&genesis);
}

static void end(void)
{
    dsdn_store_close(store);
    scratch_remove(&dir);
}

static void put_row(const struct dsdn_checkpoint_row *row)
{
    must(dsdn_index_put_checkpoint(dsdn_store_index(store), row, test_error()));
}

/* Writes and indexes a verified checkpoint of a state with so many batches. */
static struct dsdn_checkpoint_row add_checkpoint(unsigned batches)
{
    struct dsdn_checkpoint_row row = {.sequence = batches - 1, .verified = true};
    struct dsdn_checkpoint_info info;
    struct dsdn_engine *e = fixture_engine(&neutral_catalogue, 0, 0);
    snprintf(row.name, sizeof row.name, "%u", batches);
    struct path folder = sub(&dir, "checkpoints"), file = sub(&folder, row.name);
    dsdn_sys_head_edit(dsdn_engine_state_for_restore(e), 0)->sequence = batches;
    must(dsdn_checkpoint_write(e, dsdn_store_genesis(store), 1, &dsdn_io_system, file.text, &info,
                               test_error()));
    dsdn_engine_free(e);
    memcpy(row.root, info.roots.state, 32);
    put_row(&row);
    return row;
}

/* The number of batches in the chosen state; 0 if there is none. */
static uint64_t nearest(uint64_t latest)
{
    struct dsdn_checkpoint_options options = {0};
    struct dsdn_checkpoint_info info;
    struct dsdn_engine *e = NULL;
    char path[DSDN_CHECKPOINT_PATH];
    int rc = dsdn_checkpoint_nearest(&neutral_catalogue, &options, store, dir.text, latest, &e, &info, path);
    assert_int_equal(rc, e ? DSDN_OK : DSDN_E_NOT_FOUND);
    dsdn_engine_free(e);
    return rc ? 0 : dsdn_checkpoint_claimed_sequence(&dsdn_io_system, path);
}

static void test_the_newest_one_within_the_limit(void **state)
{
    static const uint64_t chosen[] = {0, 1, 1, 3, 4, 4};
    (void)state;
    begin(true);
    add_checkpoint(1);
    add_checkpoint(3);
    add_checkpoint(4);
    for (uint64_t latest = 0; latest < sizeof chosen / sizeof *chosen; latest++)
        assert_int_equal(nearest(latest), chosen[latest]);
    end();
}

static void test_unfit_ones_are_skipped(void **state)
{
    enum { UNVERIFIED, OTHER_ROOT, MISSING, NO_FILE_NAME, LATER_STATE, FAULTS };
    (void)state;
    begin(true);
    add_checkpoint(3);
    for (int fault = 0; fault < FAULTS; fault++) {
        struct dsdn_checkpoint_row row = add_checkpoint(fault == LATER_STATE ? 5 : 4);
        row.sequence = 3;
        row.verified = fault != UNVERIFIED;
        row.root[31] ^= fault == OTHER_ROOT;
        if (fault == MISSING) snprintf(row.name, sizeof row.name, "none");
        if (fault == NO_FILE_NAME) snprintf(row.name, sizeof row.name, "./4");
        put_row(&row);
        assert_int_equal(nearest(4), 3);
    }
    end();

    begin(false);
    add_checkpoint(3);
    assert_int_equal(nearest(4), 0);
    end();
}

static void test_the_sequence_of_an_incomplete_file(void **state)
{
    (void)state;
    begin(true);
    struct path file = sub(&dir, "checkpoints/3");
    assert_int_equal(dsdn_checkpoint_claimed_sequence(&dsdn_io_system, file.text), 0);
    add_checkpoint(3);
    for (off_t len = 256; len >= 255; len--) {
        assert_int_equal(truncate(file.text, len), 0);
        assert_int_equal(dsdn_checkpoint_claimed_sequence(&dsdn_io_system, file.text), len == 256 ? 3 : 0);
    }
    end();
}

static void test_a_lack_of_space_is_no_fault_of_the_checkpoint(void **unused)
{
    struct path parent = scratch_make();
    struct dsdn_checkpoint_info info;
    struct dsdn_engine *e;
    char path[DSDN_CHECKPOINT_PATH];
    (void)unused;
    begin(true);
    add_checkpoint(3);
    must(dsdn_pages_use_files(sub(&parent, "state").text, 1, test_error()));
    scratch_remove(&parent);
    int rc = dsdn_checkpoint_nearest(&neutral_catalogue, &(struct dsdn_checkpoint_options){0},
                                     store, dir.text, 3, &e, &info, path);
    must(dsdn_pages_use_files(NULL, 0, test_error()));
    assert_int_equal(rc, DSDN_E_NO_SPACE);
    end();
}

static void test_a_restored_state_needs_exactly_one_head_row(void **state)
{
    struct dsdn_engine *e;
    (void)state;
    must(dsdn_engine_new(&neutral_catalogue, NULL, &e, test_error()));
    assert_int_equal(dsdn_engine_restored(e, NULL), DSDN_E_MALFORMED);
    dsdn_engine_free(e);
    e = fixture_engine(&neutral_catalogue, 0, 0);
    struct dsdn_state *s = dsdn_engine_state_for_restore(e);
    must(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_head], 1, test_error()));
    dsdn_sys_head_insert(s, "\1");
    assert_int_equal(dsdn_engine_restored(e, NULL), DSDN_E_MALFORMED);
    dsdn_engine_free(e);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_newest_one_within_the_limit),
        cmocka_unit_test(test_unfit_ones_are_skipped),
        cmocka_unit_test(test_the_sequence_of_an_incomplete_file),
        cmocka_unit_test(test_a_lack_of_space_is_no_fault_of_the_checkpoint),
        cmocka_unit_test(test_a_restored_state_needs_exactly_one_head_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
