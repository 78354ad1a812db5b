/* The remembered header hashes of a chain that is longer than they can be. */
#include "adapters/celestia/verify/chain.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct dsdn_chain *chain;

static int open_chain(void **state)
{
    (void)state;
    return dsdn_chain_open(&(struct dsdn_chain_options){.chain_id = "long"}, &chain, NULL);
}

static int close_chain(void **state)
{
    (void)state;
    dsdn_chain_close(chain);
    return 0;
}

static void learn(uint64_t height)
{
    uint8_t hash[32] = {0};
    dsdn_store64(hash, height);
    if (dsdn_chain_learn(chain, height, hash, NULL)) fail_msg("height %llu", (unsigned long long)height);
}

static bool knows(uint64_t height)
{
    uint8_t hash[32];
    if (!dsdn_chain_hash(chain, height, hash)) return false;
    if (dsdn_load64(hash) != height) fail_msg("height %llu has another's hash", (unsigned long long)height);
    return true;
}

static void the_way_up_keeps_only_recent_hashes(void **state)
{
    const uint64_t last = 5 * (uint64_t)DSDN_CHAIN_RECENT_MAX;
    (void)state;
    for (uint64_t height = 1; height <= last; height++) learn(height);
    assert_true(knows(last - DSDN_CHAIN_MARGIN));
    assert_false(knows(last - DSDN_CHAIN_RECENT_MAX));
}

/* As the reader does: an unknown height is reached from the lowest known one above it. */
static void every_height_below_a_far_header_is_linked_at_most_twice(void **state)
{
    const uint64_t pin = 3 * (uint64_t)DSDN_CHAIN_HASHES_MAX / 2 + 1000;
    uint64_t links = 0;
    (void)state;
    learn(pin);
    for (uint64_t next = 1; next <= pin; next++) {
        for (uint64_t height = knows(next) ? next : dsdn_chain_above(chain, next); height != next; links++) {
            if (!knows(height)) fail_msg("nothing is known above height %llu", (unsigned long long)next);
            learn(--height);
        }
        learn(next);
    }
    assert_in_range(links, pin, 2 * pin);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_way_up_keeps_only_recent_hashes, open_chain, close_chain),
        cmocka_unit_test_setup_teardown(every_height_below_a_far_header_is_linked_at_most_twice, open_chain, close_chain)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
