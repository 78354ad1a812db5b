/* The file of verified header hashes stays small when old heights are released, and keeps what a restart needs. */
#include "tests/support/scratch.h"

#include "adapters/celestia/chain.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(stays_bounded, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(keeps_everything_after_the_final_batch, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(drops_what_came_before_a_switch, make_dir, remove_dir)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
