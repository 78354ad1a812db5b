/* Which bytes of a transaction count against its author's rate limit. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/events.h"
#include "sinks/publish/volume.h"

enum { EVENT_BYTES = 1600, FRAME_BYTES = 4, WHOLE = DSDN_BUNDLE_LEN + 2 * EVENT_BYTES };

static size_t volume(uint16_t first, uint16_t second, dsdn_outcome outcome)
{
    struct dsdn_op ops[] = {{.event = first, .len = EVENT_BYTES - FRAME_BYTES},
                            {.event = second, .len = EVENT_BYTES - FRAME_BYTES}};
    dsdn_outcome outcomes[] = {outcome, outcome};
    const struct dsdn_prepared batch = {.ops = ops, .outcomes = outcomes};
    return dsdn_volume_of(&batch, &(struct dsdn_prepared_bundle){.op_cnt = 2});
}

static void weights(void **state)
{
    const dsdn_outcome ok = DSDN_OUTCOME_OK;
    (void)state;
    assert_int_equal(volume(dsdn_EVENT_transfer, dsdn_EVENT_transfer, ok), WHOLE);
    assert_int_equal(volume(dsdn_EVENT_rent_paid, dsdn_EVENT_rent_withdrawn, ok), WHOLE);
    assert_int_equal(volume(dsdn_EVENT_object_declared, dsdn_EVENT_chunk_declared, ok), WHOLE / 16);
    assert_int_equal(volume(dsdn_EVENT_replica_added, dsdn_EVENT_replica_healed, ok), 0);
    assert_int_equal(volume(dsdn_EVENT_replica_added, dsdn_EVENT_transfer, ok), WHOLE - EVENT_BYTES);
    assert_int_equal(volume(dsdn_EVENT_replica_added, dsdn_EVENT_chunk_declared, DSDN_OUTCOME_NO_EFFECT), WHOLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(weights)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
