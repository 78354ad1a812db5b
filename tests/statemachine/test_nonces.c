/* Which nonces are spent, and which are too far ahead. */
#include "statemachine/nonces.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_new_author_has_spent_none(void **unused)
{
    const struct dsdn_nonces none = {0, 0};
    (void)unused;
    assert_false(dsdn_nonce_is_spent(none, 0));
    assert_false(dsdn_nonce_is_spent(none, 1));
    assert_false(dsdn_nonce_is_spent(none, UINT64_MAX));
}

static void a_nonce_is_spent_if_it_is_used_or_stale(void **unused)
{
    const struct dsdn_nonces nonces = {.highest = 100, .window = 0b1001};
    (void)unused;
    for (uint64_t nonce = 0; nonce < 200; nonce++)
        assert_int_equal(dsdn_nonce_is_spent(nonces, nonce), nonce <= 36 || nonce == 97 || nonce == 100);
    assert_true(dsdn_nonce_is_spent((struct dsdn_nonces){100, UINT64_C(1) << 63}, 37));
}

static void a_nonce_beyond_the_reach_is_far(void **unused)
{
    const struct dsdn_nonces nonces = {.highest = 100, .window = 1};
    (void)unused;
    assert_false(dsdn_nonce_is_far(nonces, 1));
    assert_false(dsdn_nonce_is_far(nonces, 100 + 65536));
    assert_true(dsdn_nonce_is_far(nonces, 100 + 65537));
    assert_false(dsdn_nonce_is_spent(nonces, 100 + 65537));
    assert_false(dsdn_nonce_is_far((struct dsdn_nonces){UINT64_MAX - 1, 1}, UINT64_MAX));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_author_has_spent_none),
        cmocka_unit_test(a_nonce_is_spent_if_it_is_used_or_stale),
        cmocka_unit_test(a_nonce_beyond_the_reach_is_far),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
