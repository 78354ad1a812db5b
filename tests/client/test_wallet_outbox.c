/* link: --wrap=dsdn_io_sync_parent dsdn_wallet */
/* The wallet's directory is durable before a transaction is recorded in it. */
#include "tests/support/scratch.h"

#include "client/wallet/outbox.h"
#include "tests/support/fail_call.h"

FAILS(dsdn_io_sync_parent, (const struct dsdn_io *io, const char *path, ERROR), (io, path, why))

static void a_failed_sync_of_the_home_is_repeated(void **state)
{
    const struct path home = scratch_make(), wallet = sub(&home, "wallet");
    const struct outbox_entry entry = {.len = 1};
    struct outbox box = {.home = home.text};
    (void)state;
    for (int i = 0; i < 2; i++) {
        fail_call(1, DSDN_E_IO);
        assert_int_equal(outbox_put(&box, &entry, NULL), DSDN_E_IO);
        assert_int_equal(scratch_count(wallet.text), 0);
    }
    assert_int_equal(outbox_put(&box, &entry, NULL), DSDN_OK);
    assert_int_equal(scratch_count(wallet.text), 1);
    outbox_free(&box);
    scratch_remove(&home);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_failed_sync_of_the_home_is_repeated)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
