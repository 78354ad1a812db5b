/* The file of verified header hashes stays small when old heights are released, and keeps what a restart needs. */
#include "tests/support/scratch.h"

#include "adapters/celestia/verify/chain.h"
#include "log/hash.h"

enum { RELEASE_EVERY = 256, UNSETTLED = 600, RECORD_LEN = 48, FIXED_LEN = 64, MANY = 6 * DSDN_CHAIN_MARGIN };

static struct path dir;

static void hash_of(uint64_t height, uint8_t hash[32])
{
    memset(hash, 1, 32);
    dsdn_store64(hash, height);
}

static struct dsdn_chain *open_at(uint64_t pin_height)
{
    struct dsdn_chain_options options = {.chain_id = "devnet-1", .state_dir = dir.text, .pin_height = pin_height};
    struct dsdn_chain *chain;
    hash_of(pin_height, options.pin_hash);
    assert_int_equal(dsdn_chain_open(&options, &chain, NULL), DSDN_OK);
    return chain;
}

static void learn(struct dsdn_chain *chain, uint64_t from, uint64_t to)
{
    uint8_t hash[32];
    for (uint64_t height = from; height <= to; height++) {
        hash_of(height, hash);
        assert_int_equal(dsdn_chain_learn(chain, height, hash, NULL), DSDN_OK);
    }
}

static bool knows(const struct dsdn_chain *chain, uint64_t height)
{
    uint8_t known[32], expected[32];
    hash_of(height, expected);
    return dsdn_chain_hash(chain, height, known) && dsdn_equal32(known, expected);
}

static uint64_t record_cnt(void)
{
    struct stat status;
    assert_int_equal(stat(sub(&dir, "headers").text, &status), 0);
    return ((uint64_t)status.st_size - FIXED_LEN) / RECORD_LEN;
}

static void stays_bounded(void **state)
{
    struct dsdn_chain *chain = open_at(1);
    (void)state;
    learn(chain, 1, UNSETTLED);
    uint64_t top = UNSETTLED;
    for (; top < MANY; top += RELEASE_EVERY) {
        assert_int_equal(dsdn_chain_release(chain, top - UNSETTLED, NULL), DSDN_OK);
        learn(chain, top + 1, top + RELEASE_EVERY);
        assert_true(record_cnt() <= 2 * (DSDN_CHAIN_MARGIN + UNSETTLED + RELEASE_EVERY));
    }
    assert_false(knows(chain, top - (uint64_t)2 * DSDN_CHAIN_MARGIN));
    dsdn_chain_close(chain);

    assert_int_equal(dsdn_chain_last_read(dir.text), top);
    chain = open_at(top - UNSETTLED);
    assert_int_equal(dsdn_chain_anchor(chain).height, top);
    for (uint64_t height = top - UNSETTLED - DSDN_CHAIN_MARGIN; height <= top; height++) assert_true(knows(chain, height));
    dsdn_chain_close(chain);
}

/* While no batch becomes final, the log's trusted header gets old.  It must still lead to the newest one. */
static void keeps_everything_after_the_final_batch(void **state)
{
    struct dsdn_chain *chain = open_at(1);
    (void)state;
    learn(chain, 1, MANY);
    assert_int_equal(dsdn_chain_release(chain, 100, NULL), DSDN_OK);
    dsdn_chain_close(chain);
    chain = open_at(100);
    assert_int_equal(dsdn_chain_anchor(chain).height, MANY);
    dsdn_chain_close(chain);
}

static void drops_what_came_before_a_switch(void **state)
{
    const uint64_t later = 10000000;
    struct dsdn_chain *chain = open_at(1);
    (void)state;
    learn(chain, 1, MANY);
    dsdn_chain_close(chain);
    chain = open_at(later);
    assert_int_equal(dsdn_chain_release(chain, later, NULL), DSDN_OK);
    learn(chain, later, later + 4);
    learn(chain, later + 9, later + 9);
    assert_int_equal(dsdn_chain_release(chain, UINT64_MAX, NULL), DSDN_OK);
    assert_int_equal(record_cnt(), 6);
    learn(chain, later + 10, later + 10);
    dsdn_chain_close(chain);
    chain = open_at(later);
    assert_true(knows(chain, later + 4) && !knows(chain, later + 5) && knows(chain, later + 10));
    dsdn_chain_close(chain);
}

static void a_gap_of_65536_heights_is_bridged(void **state)
{
    static const struct {
        uint64_t height;
        bool keeps;
    } cases[] = {{9, true}, {8, false}, {13, true}, {13 + 65536, true}, {14 + 65536, false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_chain *chain = open_at(0);
        learn(chain, 10, 12);
        learn(chain, cases[i].height, cases[i].height);
        dsdn_chain_close(chain);
        chain = open_at(0);
        assert_true(knows(chain, cases[i].height));
        assert_int_equal(knows(chain, 10) + knows(chain, 12), 2 * cases[i].keeps);
        dsdn_chain_close(chain);
        assert_int_equal(unlink(sub(&dir, "headers").text), 0);
    }
}

static void a_height_has_one_hash_and_one_record(void **state)
{
    static const uint64_t above[][2] = {{1, 10}, {9, 10}, {10, 12}, {11, 12}, {12, 14}, {14, 0}};
    struct dsdn_chain *chain = open_at(0);
    (void)state;
    assert_int_equal(dsdn_chain_last_read(dir.text), 0);
    learn(chain, 10, 10);
    assert_int_equal(dsdn_chain_last_read(dir.text), 10);
    learn(chain, 14, 14);
    learn(chain, 12, 12);
    learn(chain, 10, 10);
    assert_int_equal(dsdn_chain_learn(chain, 12, (const uint8_t[32]){1}, NULL), DSDN_E_CHAIN);
    assert_true(knows(chain, 12));
    assert_int_equal(record_cnt(), 3);
    for (size_t i = 0; i < sizeof above / sizeof *above; i++)
        assert_int_equal(dsdn_chain_above(chain, above[i][0]), above[i][1]);
    dsdn_chain_close(chain);

    chain = open_at(13); /* nothing links the stored hashes to this pin */
    dsdn_chain_set_anchor(chain, 20, (const uint8_t[32]){1});
    assert_int_equal(dsdn_chain_anchor(chain).height, 13);
    assert_int_equal(dsdn_chain_above(chain, 1), 0);
    dsdn_chain_close(chain);
}

static void records_after_a_damaged_one_do_not_come_back(void **state)
{
    const struct path file = sub(&dir, "headers");
    struct dsdn_chain *chain = open_at(0);
    size_t len;
    (void)state;
    learn(chain, 1, 5);
    dsdn_chain_close(chain);
    uint8_t *bytes = slurp(file.text, &len);
    bytes[FIXED_LEN + 3 * RECORD_LEN - 1] ^= 1;
    spew(file.text, bytes, len);
    dsdn_chain_close(open_at(0));
    assert_int_equal(record_cnt(), 2);

    spew(file.text, bytes, FIXED_LEN - 1);
    chain = open_at(0);
    assert_int_equal(dsdn_chain_anchor(chain).height, 0);
    dsdn_chain_close(chain);

    memset(bytes + 8, 'x', DSDN_CELESTIA_CHAIN_ID_MAX + 1);
    spew(file.text, bytes, len);
    assert_int_equal(dsdn_chain_open(&(struct dsdn_chain_options){.state_dir = dir.text}, &chain, NULL),
                     DSDN_E_FORMAT);
    free(bytes);
}

static void the_file_remembers_its_chain(void **state)
{
    static const char *const ids[] = {"devnet-1", "devnet-2", "devnet-", "devnet-11"};
    struct dsdn_chain *chain = open_at(0);
    (void)state;
    learn(chain, 1, 1);
    dsdn_chain_close(chain);
    assert_int_equal(dsdn_chain_open(&(struct dsdn_chain_options){.state_dir = dir.text}, &chain, NULL), 0);
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        const struct dsdn_celestia_header header = {.chain_id = {(const uint8_t *)ids[i], strlen(ids[i])}};
        assert_int_equal(dsdn_chain_check_id(chain, &header, NULL), i ? DSDN_E_WRONG_GENESIS : 0);
    }
    dsdn_chain_close(chain);
}

static void hashes_from_a_new_pin_replace_those_of_another_fork(void **state)
{
    struct dsdn_chain *chain = open_at(0);
    (void)state;
    for (uint64_t height = 1; height <= 5; height++)
        assert_int_equal(dsdn_chain_learn(chain, height, (const uint8_t[32]){9}, NULL), 0);
    dsdn_chain_close(chain);
    chain = open_at(10);
    for (uint64_t height = 10; height >= 4; height--) learn(chain, height, height);
    learn(chain, 11, 12);
    dsdn_chain_close(chain);

    chain = open_at(10);
    assert_int_equal(dsdn_chain_anchor(chain).height, 12);
    assert_int_equal(dsdn_chain_above(chain, 0), 4);
    for (uint64_t height = 4; height <= 12; height++) assert_true(knows(chain, height));
    dsdn_chain_close(chain);
}

/* The file has the heights 10 and 20. */
static void hashes_above_a_new_pin_do_not_come_back(void **state)
{
    static const struct {
        uint64_t pin;
        bool verified;
        uint64_t lowest, anchor;
    } cases[] = {{8, true, 8, 9},    {9, true, 9, 10},   {15, true, 10, 16},
                 {30, true, 10, 31}, {9, false, 10, 20}, {15, false, 10, 20}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_chain *chain = open_at(0);
        learn(chain, 10, 10);
        learn(chain, 20, 20);
        dsdn_chain_close(chain);
        chain = open_at(cases[i].pin);
        if (cases[i].verified) learn(chain, cases[i].pin, cases[i].pin + 1);
        assert_int_equal(dsdn_chain_above(chain, 0), cases[i].verified ? cases[i].pin : 0);
        dsdn_chain_close(chain);

        chain = open_at(cases[i].lowest);
        assert_int_equal(dsdn_chain_above(chain, 0), cases[i].lowest);
        assert_int_equal(dsdn_chain_anchor(chain).height, cases[i].anchor);
        dsdn_chain_close(chain);
        assert_int_equal(unlink(sub(&dir, "headers").text), 0);
    }
}

static int make_dir(void **state)
{
    (void)state;
    dir = scratch_make();
    return 0;
}

static int remove_dir(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

static void a_file_without_records_still_names_its_chain(void **state)
{
    (void)state;
    assert_int_equal(dsdn_chain_last_read(dir.text), 0);
    struct dsdn_chain *chain = open_at(5);
    learn(chain, 5, 5);
    dsdn_chain_close(chain);
    assert_int_equal(truncate(sub(&dir, "headers").text, FIXED_LEN), 0);
    assert_int_equal(dsdn_chain_last_read(dir.text), 0);
    assert_int_equal(dsdn_chain_open(&(struct dsdn_chain_options){.chain_id = "other", .state_dir = dir.text},
                                     &chain, NULL),
                     DSDN_E_WRONG_GENESIS);
    char path[4089] = "";
    assert_int_equal(
        dsdn_chain_open(&(struct dsdn_chain_options){.state_dir = memset(path, 'x', sizeof path - 1)}, &chain,
                        NULL),
        DSDN_E_USAGE);
}

static void the_margin_counts_from_the_newest_hash_also_without_a_file(void **state)
{
    (void)state;
    struct dsdn_chain *chain;
    assert_int_equal(dsdn_chain_open(&(struct dsdn_chain_options){.chain_id = NULL}, &chain, NULL), DSDN_OK);
    learn(chain, 1, DSDN_CHAIN_MARGIN + 2);
    assert_int_equal(dsdn_chain_release(chain, DSDN_CHAIN_MARGIN + 3, NULL), DSDN_OK);
    assert_true(!knows(chain, 1) && knows(chain, 2));
    dsdn_chain_close(chain);
}

static void the_file_has_the_documented_bytes(void **state)
{
    uint8_t expected[FIXED_LEN + 3 * RECORD_LEN] = "DSDNHDR1devnet-1", digest[32];
    size_t len;
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        uint8_t *record = expected + FIXED_LEN + i * RECORD_LEN;
        dsdn_store64(record, (i + 1) % 3);
        hash_of(i + 1, record + 8);
        dsdn_sha256(record - 8, RECORD_LEN, digest);
        memcpy(record + 40, digest, 8);
    }
    struct dsdn_chain *chain = open_at(0);
    learn(chain, 1, 2);
    dsdn_chain_close(chain);
    uint8_t *bytes = slurp(sub(&dir, "headers").text, &len);
    assert_int_equal(len, sizeof expected - RECORD_LEN);
    assert_memory_equal(bytes, expected, len);
    free(bytes);
    spew(sub(&dir, "headers").text, expected, sizeof expected); /* the last record has height 0 */
    for (uint64_t pin = 0; pin < 2; pin++) {
        chain = open_at(pin);
        assert_int_equal(dsdn_chain_anchor(chain).source, pin ? DSDN_ANCHOR_PINNED : DSDN_ANCHOR_PRIOR);
        dsdn_chain_close(chain);
    }
    assert_int_equal(record_cnt(), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_gap_of_65536_heights_is_bridged, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(a_height_has_one_hash_and_one_record, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(records_after_a_damaged_one_do_not_come_back, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(the_file_remembers_its_chain, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(hashes_from_a_new_pin_replace_those_of_another_fork, make_dir,
                                        remove_dir),
        cmocka_unit_test_setup_teardown(hashes_above_a_new_pin_do_not_come_back, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(stays_bounded, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(keeps_everything_after_the_final_batch, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(drops_what_came_before_a_switch, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(a_file_without_records_still_names_its_chain, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(the_margin_counts_from_the_newest_hash_also_without_a_file, make_dir,
                                        remove_dir),
        cmocka_unit_test_setup_teardown(the_file_has_the_documented_bytes, make_dir, remove_dir)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
