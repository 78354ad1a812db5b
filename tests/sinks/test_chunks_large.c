/* The life of one chunk of two sections in the chunk store.  Each case goes on from the one before. */
#include "tests/support/chunks_util.h"

#include "tests/support/pattern_chunk.h"

enum {
    LEAVES = DSDN_SECTION_LEAVES + 4,
    LAST = LEAVES - 1,
    SIZE = LEAVES * DSDN_LEAF_BYTES,
    TREE_HEAD = 2096
};

static struct world w;
static struct pattern p;
static struct chunk c; /* only its id */
static uint32_t damaged_cnt;

static void on_damaged(void *self, const uint8_t chunk[32], const char *why)
{
    (void)self;
    assert_true(dsdn_equal32(chunk, c.id) && strstr(why, "is damaged"));
    damaged_cnt++;
}

static int begin(void **unused)
{
    struct dsdn_sha256 whole;
    (void)unused;
    pattern_fill(&p, 1);
    pattern_hash(&p, SIZE);
    dsdn_sha256_init(&whole);
    for (uint32_t i = 0; i < LEAVES; i++) dsdn_sha256_update(&whole, p.leaves[i % PERIOD], DSDN_LEAF_BYTES);
    dsdn_sha256_final(&whole, c.id);
    world_make(&w);
    w.options.damaged = on_damaged;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    world_free(&w);
    return 0;
}

static enum dsdn_chunk_place reserve(void)
{
    enum dsdn_chunk_place place;
    must(dsdn_chunks_reserve(w.s, c.id, SIZE, p.root, NOW, &place, test_error()));
    return place;
}

/* Puts the bytes of leaf `like`, with their hash. */
static int put(uint32_t leaf, uint32_t like)
{
    return dsdn_chunks_put(w.s, c.id, leaf, p.leaves[like % PERIOD], DSDN_LEAF_BYTES, p.hashes[like],
                           test_error());
}

static int commit(void)
{
    return dsdn_chunks_commit(w.s, c.id, 1, NOW, NULL, test_error());
}

static int get(uint32_t leaf)
{
    static uint8_t bytes[DSDN_LEAF_BYTES];
    size_t len;
    int rc = dsdn_chunks_read(w.s, c.id, leaf, bytes, &len, test_error());
    assert_true(rc || (len == sizeof bytes && memcmp(bytes, p.leaves[leaf % PERIOD], len) == 0));
    return rc;
}

static uint32_t missing(void)
{
    struct dsdn_chunk_have have;
    uint32_t cnt = 0;
    must(dsdn_chunks_have(w.s, c.id, &have, test_error()));
    for (uint32_t i = 0; i < LEAVES; i++) cnt += !dsdn_leaf_bit(have.there, i);
    assert_int_equal(have.there_cnt, LEAVES - cnt);
    return cnt;
}

static void damage(const char *folder, uint32_t leaf)
{
    flip(chunk_path(&w, &c, folder), (off_t)leaf * DSDN_LEAF_BYTES + 9);
}

static void lose_index(void)
{
    struct path index = sub(&w.dir, "index.lmdb");
    dsdn_chunks_close(w.s);
    scratch_remove(&index);
    world_open(&w);
}

static void decoded_leaves_must_give_the_leaf_root(void **unused)
{
    (void)unused;
    reserve();
    for (uint32_t i = 0; i < LEAVES; i++) must(put(i, i == 5 ? 6 : i));
    assert_int_equal(commit(), DSDN_E_MALFORMED);
    assert_int_equal(count_files(&w, "staging").cnt, 0);
}

static void a_transfer_resumes_and_is_checked_in_steps(void **unused)
{
    struct dsdn_section section = *pattern_section(&p, 1);
    (void)unused;
    reserve();
    assert_int_equal(dsdn_chunks_put(w.s, c.id, 0, p.leaves[0], DSDN_LEAF_BYTES, NULL, NULL), DSDN_E_USAGE);
    must(put(LAST, 1));
    section.path[0][0] ^= 1;
    assert_int_equal(dsdn_chunks_give_section(w.s, c.id, &section, NULL), DSDN_E_PROOF);
    must(dsdn_chunks_give_section(w.s, c.id, pattern_section(&p, 1), test_error()));
    assert_int_equal(missing(), LEAVES);
    for (uint32_t i = LEAVES; i--;) must(put(i, i));
    damage("staging", LAST);
    world_reopen(&w);
    assert_int_equal(dsdn_chunks_section(w.s, c.id, 0, &section, &(uint32_t){0}, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(commit(), DSDN_E_AGAIN);
    assert_int_equal(commit(), DSDN_E_INCOMPLETE);
    assert_int_equal(missing(), 1);
    assert_int_equal(put(LAST, 1), DSDN_E_CHECKSUM);
    must(put(LAST, LAST));
    must(commit());
    assert_true(reserve() == DSDN_CHUNK_STORED && !get(0) && !get(LAST) && get(LEAVES));
    check_usage(&w);
}

static void holes_are_repaired_in_place_while_the_rest_is_served(void **unused)
{
    (void)unused;
    damage("objects", 3);
    assert_int_equal(truncate(chunk_path(&w, &c, "objects").text, SIZE - DSDN_LEAF_BYTES - 1), 0);
    lose_index();
    assert_true(get(3) == DSDN_E_CHECKSUM && get(LAST) == DSDN_E_CHECKSUM && !get(4) && !get(LAST - 2));
    world_reopen(&w);
    assert_true(missing() == 3 && damaged_cnt == 1 && !w.lost_cnt);
    assert_int_equal(put(3, 4), DSDN_E_CHECKSUM);
    assert_int_equal(commit(), DSDN_E_INCOMPLETE);
    assert_true(!put(3, 3) && !put(LAST, LAST) && !put(LAST - 1, LAST - 1));
    assert_int_equal(commit(), DSDN_E_AGAIN);
    assert_true(!commit() && !missing() && !get(3) && !get(LAST));
}

static void the_scrub_goes_on_after_a_restart(void **unused)
{
    struct dsdn_chunks_scrubbed done;
    (void)unused;
    damage("objects", LAST);
    must(dsdn_chunks_scrub(w.s, NOW + DAY, DSDN_CHUNK_MAX, &done, test_error()));
    assert_true(!done.cnt && done.bytes == DSDN_CHUNK_MAX && !missing());
    world_reopen(&w);
    must(dsdn_chunks_scrub(w.s, NOW + DAY, UINT64_MAX, &done, test_error()));
    assert_true(done.cnt == 1 && done.bytes == SIZE - DSDN_CHUNK_MAX && missing() == 1 && damaged_cnt == 2);
}

static void lost_hashes_come_from_the_leaves_or_from_a_holder(void **unused)
{
    (void)unused;
    flip(chunk_path(&w, &c, "trees"), TREE_HEAD + 32 * LAST);
    assert_true(get(LAST - 1) == DSDN_E_NOT_FOUND && missing() == 4 && !get(0));
    must(dsdn_chunks_give_section(w.s, c.id, pattern_section(&p, 1), test_error()));
    assert_true(!put(LAST, LAST) && !commit());
    flip(chunk_path(&w, &c, "trees"), TREE_HEAD + 32 * LAST);
    assert_true(!get(LAST) && !missing());

    assert_int_equal(unlink(chunk_path(&w, &c, "trees").text), 0);
    lose_index();
    for (int section = 0; section < 2; section++) assert_int_equal(get(LAST), DSDN_E_AGAIN);
    must(get(LAST));
}

static void the_hashes_stay_for_the_trash_and_go_with_the_file(void **unused)
{
    static uint8_t bytes[DSDN_LEAF_BYTES];
    (void)unused;
    must(dsdn_chunks_drop(w.s, c.id, DSDN_DROP_TRASH, NOW, test_error()));
    must(dsdn_chunks_expire(w.s, NOW, NULL, test_error()));
    assert_int_equal(count_files(&w, "trees").cnt, 1);
    must(dsdn_chunks_trash_read(w.s, c.id, LAST, bytes, &(size_t){0}, test_error()));
    assert_true(reserve() == DSDN_CHUNK_STORED && !get(LAST));
    assert_int_equal(unlink(chunk_path(&w, &c, "objects").text), 0);
    assert_true(get(0) == DSDN_E_CHECKSUM && w.lost_cnt == 1 && place_of(w.s, &c) == DSDN_CHUNK_ABSENT);
    must(dsdn_chunks_expire(w.s, NOW, NULL, test_error()));
    assert_int_equal(count_files(&w, "trees").cnt, 0);
}

static void a_file_without_hashes_must_match_its_name(void **unused)
{
    (void)unused;
    int fd = creat(chunk_path(&w, &c, "objects").text, 0600);
    assert_true(fd >= 0 && !ftruncate(fd, SIZE) && !close(fd));
    lose_index();
    must(dsdn_chunks_scrub(w.s, NOW, UINT64_MAX, NULL, test_error()));
    assert_true(w.lost_cnt == 2 && exists(chunk_path(&w, &c, "bad")));
    check_usage(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(decoded_leaves_must_give_the_leaf_root),
        cmocka_unit_test(a_transfer_resumes_and_is_checked_in_steps),
        cmocka_unit_test(holes_are_repaired_in_place_while_the_rest_is_served),
        cmocka_unit_test(the_scrub_goes_on_after_a_restart),
        cmocka_unit_test(lost_hashes_come_from_the_leaves_or_from_a_holder),
        cmocka_unit_test(the_hashes_stay_for_the_trash_and_go_with_the_file),
        cmocka_unit_test(a_file_without_hashes_must_match_its_name),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
