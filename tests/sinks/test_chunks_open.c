/* Creating and opening a chunk store on a path or a disk that does not work. */
#include "tests/support/chunks_util.h"

static struct world w;

static void each_store_has_its_own_identity_with_a_checksum(void **state)
{
    (void)state;
    struct world other;
    world_make(&w);
    world_make(&other);
    assert_memory_not_equal(w.report.store, other.report.store, 32);
    world_free(&other);
    dsdn_chunks_close(w.s);
    for (off_t at = 72; at < 108; at++) {
        flip(sub(&w.dir, "store.id"), at);
        assert_int_equal(dsdn_chunks_open(w.dir.text, &w.options, &w.s, NULL, NULL), DSDN_E_CHECKSUM);
        flip(sub(&w.dir, "store.id"), at);
    }
    world_free(&w);
}

static const char *refused_name;

static int refuse_mkdir(void *self, const char *path, mode_t mode)
{
    return strstr(path, refused_name) ? (errno = ENOSPC, -1) : dsdn_io_system.mkdir(self, path, mode);
}

static void a_store_needs_all_its_directories_and_a_path_that_fits(void **state)
{
    (void)state;
    struct dsdn_io io = dsdn_io_system;
    struct dsdn_chunks *none;
    char path[PATH_MAX - 127] = "";
    world_make(&w);
    io.mkdir = refuse_mkdir;
    w.options.io = &io;
    for (int i = 0; i < 2; i++) {
        refused_name = i ? "/objects/ff" : "/inner";
        assert_int_equal(dsdn_chunks_create(sub(&w.dir, "inner").text, &w.options, NULL), DSDN_E_NO_SPACE);
        assert_false(exists(sub(&w.dir, "inner/store.id")));
    }
    w.options.io = NULL;
    memset(path, 'x', sizeof path - 1);
    assert_int_equal(dsdn_chunks_create(path, &w.options, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_chunks_open(path, &w.options, &none, NULL, NULL), DSDN_E_USAGE);
    world_free(&w);
}

static int space_unknown(void *self, const char *dir, struct dsdn_chunks_space *space)
{
    return (void)self, (void)dir, (void)space, EIO;
}

static void unknown_free_space_neither_admits_a_chunk_nor_empties_the_trash(void **state)
{
    (void)state;
    static const struct dsdn_chunks_disk disk = {disk_allocate, space_unknown, &w};
    struct chunk old = chunk_make(1, SMALL), fresh = chunk_make(2, SMALL);
    world_make(&w);
    must(store(w.s, &old, NOW, test_error()));
    must(dsdn_chunks_drop(w.s, old.id, DSDN_DROP_TRASH, NOW, test_error()));
    w.options.disk = &disk;
    w.options.keeps_trash = true;
    world_reopen(&w);
    assert_int_equal(stage(w.s, &fresh, NOW, NULL), DSDN_E_IO);
    must(dsdn_chunks_expire(w.s, NOW + DSDN_CHUNKS_TRASH_MS, NULL, test_error()));
    assert_int_equal(count_files(&w, "trash").cnt, 1);
    world_free(&w);
    free(old.bytes);
    free(fresh.bytes);
}

static void only_the_files_of_a_stage_stay_in_staging(void **state)
{
    (void)state;
    struct chunk c = chunk_make(1, BIG);
    world_make(&w);
    must(stage(w.s, &c, NOW, test_error()));
    struct path stray = chunk_path(&w, &c, "staging");
    memcpy(strchr(stray.text, 0), ".bak", 5);
    spew(stray.text, c.bytes, 1);
    world_reopen(&w);
    assert_true(w.report.staged_cnt == 1 && w.report.removed_cnt == 1 && !exists(stray));
    world_free(&w);
    free(c.bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_store_has_its_own_identity_with_a_checksum),
        cmocka_unit_test(a_store_needs_all_its_directories_and_a_path_that_fits),
        cmocka_unit_test(unknown_free_space_neither_admits_a_chunk_nor_empties_the_trash),
        cmocka_unit_test(only_the_files_of_a_stage_stay_in_staging),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
