/* Networks that share a set of the rate limit's table. */
#include "tests/support/scratch.h"

#include "products/storage/gateway/private.h"

#define SEED UINT64_C(0x7700000000)

static const uint64_t colliding[] = {3917, 457, 6381, 1561, 5841}; /* under SEED */

static bool admits(struct dsdn_gateway *g, uint8_t network, uint64_t now_ms)
{
    uint8_t address[16] = {0};
    uint32_t wait_s;
    dsdn_store64(address, colliding[network]);
    return dsdn_gateway_admit(g, address, now_ms, &wait_s);
}

static void a_fifth_network_replaces_the_oldest_and_the_seed_decides_who_collides(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed <= SEED; seed += SEED) {
        struct dsdn_gateway *g = dsdn_gateway_new(&(struct dsdn_gateway_options){.rate = 1, .seed = seed});
        for (uint8_t i = 0; i < 5; i++) assert_true(admits(g, i, i));
        for (uint8_t i = 5; i--;) assert_int_equal(admits(g, i, 9), seed && !i);
        dsdn_gateway_free(g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fifth_network_replaces_the_oldest_and_the_seed_decides_who_collides),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
