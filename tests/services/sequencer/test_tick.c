/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_pool_check --wrap=outage_turn --wrap=publish_turn
   --wrap=condition_turn */
/* What the tick does for every owner, even for one without hooks. */
#include "tests/services/stubs.h"

#include "services/sequencer/sequencer.h"

static bool has_sync_failed;

STUB(int, dsdn_pool_check, (const struct dsdn_pool *pool, ERROR),
     has_sync_failed ? dsdn_fail(why, DSDN_E_IO, "syncing pool.journal") : DSDN_OK)
STEP(outage_turn, struct sequencer *self)
STEP(publish_turn, struct sequencer *self)
STEP_VOID(condition_turn, struct sequencer *self)

static void a_failed_sync_ends_the_daemon_once_clients_have_been_told(void **unused)
{
    static struct sequencer seq;
    struct dsdn_error error = DSDN_ERROR_INIT;
    reset_stubs();
    ticks_ms += 60000;
    assert_int_equal(sequencer_tick(&seq, &error), DSDN_OK);
    assert_calls("outage_turn publish_turn condition_turn");

    has_sync_failed = true;
    ticks_ms += 1999;
    assert_int_equal(sequencer_tick(&seq, &error), DSDN_OK);
    assert_calls("outage_turn publish_turn condition_turn");
    ticks_ms++;
    assert_int_equal(sequencer_tick(&seq, &error), DSDN_E_IO);
    assert_has(error.message, "syncing pool.journal");
    assert_calls("");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_sync_ends_the_daemon_once_clients_have_been_told)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
