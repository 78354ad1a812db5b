/* Which bytes of a transaction count against its author's rate limit. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>

#include "roles/events.h"
#include "roles/tables.h"
#include "sinks/publish/pool.h"
#include "sinks/publish/volume.h"

enum { EVENT_BYTES = 640, FRAME_BYTES = 4, WHOLE = DSDN_BUNDLE_LEN + 2 * EVENT_BYTES };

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
    assert_int_equal(volume(dsdn_EVENT_transfer, dsdn_EVENT_chunk_declared, DSDN_OUTCOME_NO_EFFECT), WHOLE);
}

/* An owner can have a node's proofs rejected, by deleting the chunks while the proofs are on their way. */
static void rejected_proofs_count_little(void **state)
{
    (void)state;
    assert_int_equal(volume(dsdn_EVENT_replica_added, dsdn_EVENT_replica_added, DSDN_OUTCOME_NO_EFFECT), WHOLE / 16);
}

/* A node can report its own replica missing and prove it again, any number of times. */
static void repeated_proofs_are_not_free(void **state)
{
    enum { REPORT_BYTES = 72, PROOF_BYTES = 1600 };
    struct dsdn_op ops[] = {{.event = dsdn_EVENT_replica_missing_reported, .len = REPORT_BYTES},
                            {.event = dsdn_EVENT_replica_added, .len = PROOF_BYTES}};
    dsdn_outcome outcomes[] = {DSDN_OUTCOME_OK, DSDN_OUTCOME_OK};
    const struct dsdn_prepared batch = {.ops = ops, .outcomes = outcomes};
    (void)state;
    assert_true(dsdn_volume_of(&batch, &(struct dsdn_prepared_bundle){.op_cnt = 2}) >= (REPORT_BYTES + PROOF_BYTES) / 16);
}

/* What `cnt` successful events are charged when they are sent in bundles of 16. */
static size_t volume_of_many(uint16_t event, const void *fields, size_t cnt)
{
    enum { PER_BUNDLE = 16 };
    struct dsdn_op ops[PER_BUNDLE] = {{0}};
    dsdn_outcome outcomes[PER_BUNDLE];
    uint8_t payload[512];
    uint32_t len;
    assert_int_equal(dsdn_event_encode(&dsdn_event_table.events[event], 1, fields, payload, sizeof payload, &len, NULL), 0);
    for (int i = 0; i < PER_BUNDLE; i++) {
        ops[i] = (struct dsdn_op){.event = event, .len = len};
        outcomes[i] = DSDN_OUTCOME(DSDN_OUTCOME_OK, 0);
    }
    const struct dsdn_prepared batch = {.ops = ops, .outcomes = outcomes};
    return cnt / PER_BUNDLE * dsdn_volume_of(&batch, &(struct dsdn_prepared_bundle){.op_cnt = PER_BUNDLE});
}

/* One author can do each of these at once, without any delay. */
static void real_use_is_within_the_limit(void **state)
{
    static const uint8_t id[32] = {1};
    const struct dsdn_ev_chunk_declared upload = {.chunk = id, .object = id, .size = 1 << 20, .leaf_size = 4096, .leaf_root = id};
    const struct dsdn_ev_delete_requested delete = {id, 1, 0};
    const struct dsdn_ev_replica_missing_reported release = {id, id, 1};
    const struct dsdn_ev_rent_collected collect = {id};
    const struct dsdn_ev_transfer pay = {.to = id, .amount = {0, 1}};
    (void)state;
    assert_in_range(volume_of_many(dsdn_EVENT_chunk_declared, &upload, 3000000), 1, DSDN_POOL_VOLUME_BURST);
    assert_in_range(volume_of_many(dsdn_EVENT_delete_requested, &delete, 3000000), 1, DSDN_POOL_VOLUME_BURST);
    assert_in_range(volume_of_many(dsdn_EVENT_replica_missing_reported, &release, 3000000), 1, DSDN_POOL_VOLUME_BURST);
    assert_in_range(volume_of_many(dsdn_EVENT_rent_collected, &collect, 3000000), 1, DSDN_POOL_VOLUME_BURST);
    assert_in_range(volume_of_many(dsdn_EVENT_transfer, &pay, 300000), 1, DSDN_POOL_VOLUME_BURST);
}

static void only_the_listed_events_are_discounted(void **state)
{
    (void)state;
    static const char free_events[] =
        " ReplicaAdded ReplicaHealed ReplicaRemoved ExecutionCommitted ResultHeld EntryRefuted "
        "BenchResultSubmitted BenchOpened RedundantResultPosted UsageProofSubmitted BisectionMove "
        "BisectionStepProof ClaimSubmitted DkgRound1Published DkgRound2Published ";
    static const char reduced[] =
        " ObjectDeclared ChunkDeclared DeleteRequested ReplicaMissingReported RewardCollected RentCollected ";
    for (uint16_t event = 0; event < dsdn_EVENT_CNT; event++) {
        char name[80];
        (void)snprintf(name, sizeof name, " %s ", dsdn_event_table.events[event].name);
        size_t expected = strstr(free_events, name) ? 0 : strstr(reduced, name) ? WHOLE / 16 : WHOLE;
        if (volume(event, event, DSDN_OUTCOME_OK) != expected) fail_msg("%s", name);
    }
    assert_int_equal(volume(dsdn_EVENT_transfer, dsdn_EVENT_replica_added, DSDN_OUTCOME_OK),
                     WHOLE - EVENT_BYTES);
}

static void each_bundle_is_charged_for_its_own_events(void **state)
{
    (void)state;
    struct dsdn_op ops[] = {{.event = dsdn_EVENT_replica_added, .len = DSDN_BLOCK},
                            {.event = dsdn_EVENT_replica_added, .len = DSDN_BLOCK + 1},
                            {.event = dsdn_EVENT_bisection_step_proof, .len = DSDN_BLOCK + 1}};
    dsdn_outcome outcomes[3] = {DSDN_OUTCOME_OK};
    const struct dsdn_prepared batch = {.ops = ops, .outcomes = outcomes};
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(dsdn_volume_of(&batch, &(struct dsdn_prepared_bundle){.first_op = i, .op_cnt = 1}),
                         i == 1 ? (DSDN_BUNDLE_LEN + FRAME_BYTES + DSDN_BLOCK + 1) / 16 : 0);
    assert_int_equal(dsdn_volume_of(&batch, &(struct dsdn_prepared_bundle){.op_cnt = 0}), DSDN_BUNDLE_LEN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(weights),
        cmocka_unit_test(rejected_proofs_count_little),
        cmocka_unit_test(repeated_proofs_are_not_free),
        cmocka_unit_test(real_use_is_within_the_limit),
        cmocka_unit_test(only_the_listed_events_are_discounted),
        cmocka_unit_test(each_bundle_is_charged_for_its_own_events),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
