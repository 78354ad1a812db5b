/* Listings of chosen files, what a reader makes of them, and the pins that keep them valid. */
#include "products/storage/buckets/listing_erofs.h"
#include "products/storage/buckets/listing_fetch.h"
#include "products/storage/buckets/pins.h"
#include "products/storage/buckets/private.h"
#include "products/compute/images/layer.h"
#include "tests/support/merge_rig.h"
#include "tests/support/skip.h"

#include <sys/stat.h>
#include <unistd.h>

enum { FILES_MAX = 700, DAY_MS = 86400000 };

static struct listing_file files[FILES_MAX];
static struct model_object contents[FILES_MAX];
static size_t file_cnt;
static struct dsdn_buffer bytes;
static unsigned fetch_cnt;

static int teardown(void **state)
{
    while (file_cnt) listing_file_free(&files[--file_cnt]);
    dsdn_buffer_free(&bytes);
    return rig_teardown(state);
}

/* Paths must come in the order of a listing. */
static void choose(struct side *s, unsigned number, const char *path)
{
    struct bucket_entry *entry;
    RIG_OK(bucket_get(s->bucket, bucket_key_of(model_key(number)), &entry, &rig.error));
    RIG_OK(listing_file_make(s->bucket, entry, path, false, &files[file_cnt], &rig.error));
    contents[file_cnt++] = model[number];
    free(entry);
}

static void write_listing(struct side *s)
{
    const struct listing_file *chosen[FILES_MAX];
    for (size_t i = 0; i < file_cnt; i++) chosen[i] = &files[i];
    RIG_OK(listing_write(bucket_id(s->bucket), "srv/in", chosen, file_cnt, &bytes, &rig.error));
    assert_int_equal(dsdn_layer_check_size(bytes.len, NULL), DSDN_OK);
}

static int read_listing(struct listing *listing)
{
    return listing_read((struct dsdn_view){bytes.bytes, bytes.len}, listing, &rig.error);
}

static void no_wake(void *self)
{
    (void)self;
}

/* As a machine without any key. */
static int fetch(bool is_tree, struct path *out)
{
    char name[32];
    struct listing listing;
    struct listing_fetch *f = NULL;
    struct workers *jobs;
    (void)snprintf(name, sizeof name, "fetched-%u", fetch_cnt++);
    *out = sub(&rig.dir, name);
    assert_int_equal(workers_new(2, no_wake, NULL, &jobs, NULL), DSDN_OK);
    const struct listing_fetch_options options = {&fake_join(rig.net, NULL)->remote, jobs, out->text, is_tree,
                                                  geteuid()};
    int rc = read_listing(&listing);
    if (!rc) rc = listing_fetch_open(&listing, &options, &f, &rig.error);
    while (f && (rc = listing_fetch_step(f, &rig.error)) == DSDN_E_AGAIN) {
        if (!rig_serve()) usleep(200);
        workers_done(jobs);
    }
    listing_fetch_free(f);
    workers_free(jobs);
    listing_close(&listing);
    return rc;
}

static void expect_tree(const struct path *root)
{
    const struct path target = sub(root, "srv/in");
    for (size_t i = 0; i < file_cnt; i++) {
        const struct path path = sub(&target, files[i].path);
        struct stat st;
        if (files[i].is_folder) {
            assert_true(stat(path.text, &st) == 0 && S_ISDIR(st.st_mode));
            continue;
        }
        uint8_t *found, *wanted = model_content(contents[i]);
        size_t len;
        RIG_OK(dsdn_io_read_file(&dsdn_io_system, path.text, SIZE_MAX / 2, &found, &len, &rig.error));
        assert_int_equal(len, contents[i].size);
        assert_memory_equal(found, wanted, len);
        assert_true(stat(path.text, &st) == 0 && (st.st_mode & 0777) == 0444 &&
                    st.st_mtime == LISTING_TIME_S);
        free(found);
        free(wanted);
    }
}

static void expect_files(void)
{
    struct path root;
    if (fetch(true, &root)) fail_msg("%s", rig.error.message);
    expect_tree(&root);
}

static void choose_files_of_all_sizes(struct side *s)
{
    static const uint32_t sizes[] = {8,   DSDN_FILE_TEXT, DSDN_FILE_TEXT + 1, DSDN_LEAF_BYTES, 20 * MIB,
                                     100, 3 * MIB + 5};
    static const char *const paths[] = {"!", "a/b/c", "a/b/d", "a/e\n\xff", "a.txt", "b/ /...", "z"};
    for (unsigned i = 0; i < 7; i++) put(s, i, sizes[i]);
    side_flush(s);
    for (unsigned i = 0; i < 7; i++) choose(s, 6 - i, paths[i]);
    for (unsigned i = 0; i < 600; i++) { /* a folder of several blocks */
        char path[32];
        (void)snprintf(path, sizeof path, "zz/%c%03u", i < 300 ? '-' : 'n', i);
        RIG_OK(listing_file_make(s->bucket, NULL, path, false, &files[file_cnt++], &rig.error));
    }
    write_listing(s);
}

static struct side *start_private(void)
{
    return start_bucket((struct bucket_settings){.enc = DSDN_FILE_XCHACHA});
}

static void private_files_arrive_from_loose_packs(void **unused)
{
    (void)unused;
    choose_files_of_all_sizes(start_private());
    expect_files();
}

static void public_files_arrive_from_volumes(void **unused)
{
    (void)unused;
    choose_files_of_all_sizes(start_small(0));
    assert_true(row_cnt(FAKE_VOLUME) > 0);
    expect_files();
}

static void a_machine_gets_a_file_system_with_the_same_files(void **unused)
{
    char command[3 * sizeof(struct path)];
    struct path image;
    (void)unused;
    choose_files_of_all_sizes(start_private());
    assert_int_equal(fetch(false, &image), DSDN_OK);
    assert_int_equal(dsdn_layer_check(image.text, NULL), DSDN_OK);
    if (system("command -v fsck.erofs >/dev/null") != 0) skip_without("fsck.erofs");
    const struct path root = sub(&rig.dir, "extracted");
    (void)snprintf(command, sizeof command, "fsck.erofs --preserve-perms --extract=%s %s", root.text,
                   image.text);
    assert_int_equal(system(command), 0);
    expect_tree(&root);
}

static void a_reader_gets_no_key_of_a_neighbour_and_reads_a_shared_leaf_once(void **unused)
{
    struct side *s = start_private();
    struct listing listing;
    struct listing_range range;
    char path[16];
    (void)unused;
    for (unsigned i = 0; i < 40; i++) put(s, i, 100);
    side_flush(s);
    for (unsigned i = 0; i < 40; i += 2) {
        (void)snprintf(path, sizeof path, "%02u", i);
        choose(s, 38 - i, path);
    }
    write_listing(s);
    for (unsigned i = 0; i < 40; i++) {
        struct bucket_entry *e;
        RIG_OK(bucket_get(s->bucket, bucket_key_of(model_key(i)), &e, &rig.error));
        assert_int_equal(memmem(bytes.bytes, bytes.len, e->extents[0].key, 32) != NULL, i % 2 == 0);
        free(e);
    }
    assert_null(memmem(bytes.bytes, bytes.len, rig.key.secret, 32));
    const struct bucket_commit *commit = &s->bucket->commit;
    assert_true(commit->run_cnt > 0);
    for (uint32_t i = 0; i < commit->run_cnt; i++) /* the index has the keys of all files */
        assert_null(memmem(bytes.bytes, bytes.len, commit->runs[i].key, 32));
    assert_int_equal(read_listing(&listing), DSDN_OK);
    struct listing_walk walk = listing_walk_begin(&listing);
    assert_true(listing_walk_range(&walk, &range) && range.len <= DSDN_LEAF_BYTES);
    assert_int_equal(range.wanted, 20 * (100 + DSDN_FILE_TAG));
    assert_false(listing_walk_range(&walk, &range));
    listing_close(&listing);
    expect_files();
}

/* A listing that is still valid after a change may name other files, but must stay in its folder. */
static void no_changed_byte_gives_a_path_outside_or_a_wrong_file(void **unused)
{
    static const uint8_t values[] = {0, '.', '/', 0xff};
    struct side *s = start_private();
    struct listing listing;
    struct path root;
    char path[LISTING_PATH_MAX + 1];
    (void)unused;
    put(s, 0, 100);
    side_flush(s);
    choose(s, 0, ".a/b");
    write_listing(s);
    for (size_t at = 0; at < 320; at++)
        for (size_t i = 0; i < sizeof values; i++) {
            const uint8_t was = bytes.bytes[at];
            bytes.bytes[at] = values[i];
            const bool is_valid = read_listing(&listing) == DSDN_OK;
            for (uint32_t node = 1; is_valid && node < listing.node_cnt; node++) {
                listing_path(&listing, node, path);
                assert_null(listing_path_fault(path));
            }
            listing_close(&listing);
            bytes.bytes[at] = was;
        }
    assert_int_equal(read_listing(&listing), DSDN_OK);
    uint8_t *key = (uint8_t *)listing_walk_begin(&listing).extent.key;
    const struct listing_source source = listing_source_at(&listing, 0);
    listing_close(&listing);
    key[0] ^= 1;
    assert_int_equal(fetch(true, &root), DSDN_E_CHECKSUM);
    key[0] ^= 1;
    fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), source.id)->pack.leaf_root[0] ^= 1;
    assert_int_equal(fetch(true, &root), DSDN_E_NOT_FOUND);
    fake_find(rig.net, FAKE_PACK, bucket_id(s->bucket), source.id)->pack.leaf_root[0] ^= 1;
    expect_files();
}

/* ---- pins ---- */

static void pin_for(struct side *s, uint64_t ms)
{
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    RIG_OK(bucket_pin(s->bucket, rig.net->time_ms + ms, name, NULL, &rig.error));
    side_flush(s);
}

static void keep_up(struct side *s, enum upkeep_mode mode)
{
    for (int i = 0; i < 2; i++) {
        (void)upkeep(s, "test", mode);
        pass_time(3600000);
    }
}

static void pin_and_choose(struct side *s, unsigned cnt)
{
    char path[16];
    pin_for(s, 7 * (uint64_t)DAY_MS);
    for (unsigned i = 0; i < cnt; i++) {
        (void)snprintf(path, sizeof path, "%02u", i);
        choose(s, i, path);
    }
    write_listing(s);
}

static uint32_t pins_in_force(struct side *s)
{
    struct bucket_pins pins;
    RIG_OK(bucket_pins_read(s->bucket, NULL, &pins, &rig.error));
    return pins.cnt;
}

static void a_pin_outlasts_a_purge_until_its_end(void **unused)
{
    struct side *s = start_small(0);
    struct path root;
    (void)unused;
    put(s, 0, 2 * MIB);
    put(s, 1, 100);
    put(s, 2, MIB);
    (void)drop(s, 2);
    side_flush(s);
    pin_and_choose(s, 2);
    (void)drop(s, 0);
    put(s, 1, 200);
    side_flush(s);
    pass_time(2 * DAY_MS);
    keep_up(s, UPKEEP_PURGE);
    keep_up(s, UPKEEP_COMPACT);
    expect_files();
    assert_int_equal(pins_in_force(s), 1);

    pass_time(5 * DAY_MS);
    assert_int_equal(pins_in_force(s), 0); /* although it is not deleted yet */
    keep_up(s, UPKEEP_PURGE);
    assert_int_equal(expect_model().snapshots, 0);
    assert_int_equal(fetch(true, &root), DSDN_E_NOT_FOUND);
}

static void survives_merges(uint32_t size)
{
    struct side *s = start_small(0);
    struct path root;
    commit_each(s, 0, 40, size);
    pin_and_choose(s, 40);
    pass_time(3600000);
    keep_up(s, UPKEEP_MERGE);
    pass_time(2 * DAY_MS);
    keep_up(s, UPKEEP_COMPACT);
    expect_files();

    pass_time(5 * DAY_MS);
    keep_up(s, UPKEEP_COMPACT);
    assert_int_equal(expect_model().snapshots, 0);
    assert_int_equal(fetch(true, &root), DSDN_E_NOT_FOUND); /* so the pin was all that kept the places */
}

static void a_pin_keeps_the_loose_packs_that_a_merge_replaces(void **unused)
{
    (void)unused;
    survives_merges(20000);
}

static void a_pin_keeps_small_volumes(void **unused)
{
    (void)unused;
    survives_merges(MIB + 1000);
}

static void a_snapshot_with_a_similar_name_is_no_pin(void **unused)
{
    struct side *s = start_small(0);
    (void)unused;
    RIG_OK(bucket_snapshot_create(s->bucket, PIN_PREFIX "1", NULL, &rig.error));
    pin_for(s, 1000);
    pass_time(DAY_MS);
    keep_up(s, UPKEEP_COMPACT);
    struct bucket_snapshot found;
    RIG_OK(bucket_snapshot_find(s->bucket, PIN_PREFIX "1", &found, &rig.error));
    assert_int_equal(expect_model().snapshots, 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, teardown)
    const struct CMUnitTest tests[] = {TEST(private_files_arrive_from_loose_packs),
                                       TEST(public_files_arrive_from_volumes),
                                       TEST(a_machine_gets_a_file_system_with_the_same_files),
                                       TEST(a_reader_gets_no_key_of_a_neighbour_and_reads_a_shared_leaf_once),
                                       TEST(no_changed_byte_gives_a_path_outside_or_a_wrong_file),
                                       TEST(a_pin_outlasts_a_purge_until_its_end),
                                       TEST(a_pin_keeps_the_loose_packs_that_a_merge_replaces),
                                       TEST(a_pin_keeps_small_volumes),
                                       TEST(a_snapshot_with_a_similar_name_is_no_pin)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
