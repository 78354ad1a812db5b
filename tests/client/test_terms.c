/* link: --wrap=follower_state */
/* The escrow that a client offers for a workload, by pricing and with or without a royalty (client/terms.h). */
#include "tests/support/rent_util.h"

#include "client/terms.h"

enum { WORK_MIN = 10, LEAST = 100, MOST = 1000, ROYALTY = 50000, REFUSED = -1 };

static struct chain chain;
static struct dsdn agent;

const struct dsdn_state *__wrap_follower_state(const struct follower *f);
const struct dsdn_state *__wrap_follower_state(const struct follower *f)
{
    (void)f;
    return chain_state(&chain);
}

/* A fee of 0 asks for the default. */
static int64_t escrow(struct work_terms terms, uint64_t fee)
{
    return client_terms_escrow(&agent, &terms, LEAST, MOST, &fee, NULL) ? REFUSED : (int64_t)fee;
}

static void the_default_and_the_minimum_include_the_royalty(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = 5});
    chain_set(&chain, "receipt_min", 1);
    chain_set(&chain, "work_min", WORK_MIN);
    for (int i = 0; i < 4; i++) {
        const struct work_terms terms = {.auction = i % 2, .royalty = i < 2 ? 0 : ROYALTY};
        uint64_t least = (terms.auction ? WORK_MIN : LEAST) + terms.royalty;
        assert_int_equal(escrow(terms, 0), MOST + terms.royalty);
        assert_int_equal(escrow(terms, least), least);
        assert_int_equal(escrow(terms, least - 1), REFUSED);
    }
    assert_int_equal(escrow((struct work_terms){.contract = "ab"}, 0), 0);
    assert_int_equal(escrow((struct work_terms){.contract = "ab"}, MOST), REFUSED);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_and_the_minimum_include_the_royalty)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
