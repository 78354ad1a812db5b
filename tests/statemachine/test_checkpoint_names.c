/* The longest names and paths of a checkpoint, and which directory is synced. */
#include "tests/support/state_fixture.h"

#include "roles/neutral/neutral.h"

/* Whatever the path is, the bytes go to `file`. */
static struct path file, synced;

static int open_file(void *self, const char *path, int flags, mode_t mode)
{
    (void)self, (void)path;
    return open(file.text, flags, mode);
}

static int keep_name(void *self, const char *from, const char *to)
{
    (void)self;
    assert_string_equal(from + strlen(to), ".tmp");
    return 0;
}

static int note_path(void *self, const char *path)
{
    (void)self;
    snprintf(synced.text, sizeof synced.text, "%s", path);
    return 0;
}

static int write_as(const char *name, const char *path)
{
    struct dsdn_catalogue catalogue = neutral_catalogue;
    struct dsdn_genesis genesis = fixture_genesis();
    struct dsdn_checkpoint_info info;
    struct dsdn_io io = dsdn_io_system;
    struct path dir = scratch_make();
    struct dsdn_engine *e = fixture_engine(&catalogue, 0, 0);
    catalogue.name = name;
    file = sub(&dir, "checkpoint");
    io.open = open_file;
    io.rename = keep_name;
    io.sync_dir = io.unlink = note_path;
    int rc =
        dsdn_checkpoint_write(e, (struct dsdn_view){genesis.bytes, genesis.len}, 1, &io, path, NULL, NULL);
    if (!rc) {
        must(dsdn_checkpoint_info(&dsdn_io_system, file.text, &info, test_error()));
        assert_string_equal(info.catalogue, name);
    }
    dsdn_engine_free(e);
    dsdn_genesis_free(&genesis);
    scratch_remove(&dir);
    return rc;
}

static void test_a_catalogue_name_has_1_to_32_bytes(void **unused)
{
    static const char name[] = "a12345678901234567890123456789012";
    (void)unused;
    assert_int_equal(write_as("", "c"), DSDN_E_USAGE);
    assert_int_equal(write_as(name + 1, "c"), DSDN_OK);
    assert_int_equal(write_as(name, "c"), DSDN_E_USAGE);
}

static void test_paths(void **unused)
{
    static const char *const cases[][2] = {{"c", "."}, {"/c", "/"}, {"a/b/c", "a/b"}};
    static char path[PATH_MAX];
    (void)unused;
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(write_as("n", cases[i][0]), DSDN_OK);
        assert_string_equal(synced.text, cases[i][1]);
    }
    memset(path, 'x', PATH_MAX - strlen(".tmp"));
    assert_int_equal(write_as("n", path), DSDN_E_USAGE);
    assert_int_equal(write_as("n", path + 1), DSDN_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_catalogue_name_has_1_to_32_bytes),
        cmocka_unit_test(test_paths),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
