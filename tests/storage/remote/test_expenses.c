/* link: --wrap=dsdn_query_replica --wrap=clock_ticks --wrap=clock_time */
/* Which forced transactions count as protecting a stake (services/host/budget.h). */
#include "tests/support/chain_util.h"

#include "services/host/budget.h"
#include "tests/services/stubs.h"
#include "roles/storage/queries.h"

static struct chain chain;
static const uint8_t id[32] = {7};
static uint32_t replica_row;

STUB(uint32_t, dsdn_query_replica, (const struct dsdn_state *s, uint32_t chunk, uint32_t node), replica_row)
/* Judges a transaction of Alice in which the event is between two fee offers. */
static bool protects(uint32_t event, const void *fields)
{
    struct log *l = &chain.log;
    struct dsdn_view batch;
    struct dsdn_bundle bundle;
    log_begin(l);
    log_bundle(l, DSDN_BUNDLE_POOL, &chain.keys[ALICE], 1, 0);
    log_event(l, dsdn_EVENT_fee_offered, 1, &(struct dsdn_ev_fee_offered){0});
    if (fields)
        log_event(l, event, 1, fields);
    else
        log_event_raw(l, dsdn_event_table.events[event].type, 1, id, 1);
    log_event(l, dsdn_EVENT_fee_offered, 1, &(struct dsdn_ev_fee_offered){0});
    log_end(l);
    assert_int_equal(dsdn_batch_builder_finish(l->builder, &l->next, NULL, &batch, NULL), 0);
    const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN;
    assert_int_equal(dsdn_bundle_next(batch.bytes, &at, batch.bytes + batch.len, &bundle, NULL), 0);
    struct expense e = expense_of(chain_state(&chain), &bundle);
    assert_memory_equal(e.author, key_bytes(&chain, ALICE), 32);
    return e.protects;
}

static void duties_and_the_proof_of_a_last_replica_protect(void **unused)
{
    static const uint32_t duties[] = {dsdn_EVENT_node_heartbeat, dsdn_EVENT_validator_reported,
                                      dsdn_EVENT_bisection_move, dsdn_EVENT_bisection_step_proof};
    const struct dsdn_ev_replica_added proof = {.chunk = id, .node = id, .leaf_root = id};
    chain_open(&chain, NULL);
    struct dsdn_state *s = chain_state(&chain);
    for (size_t i = 0; i < COUNT(duties); i++) assert_true(protects(duties[i], NULL));
    assert_false(protects(dsdn_EVENT_replica_added, &proof));
    struct dsdn_row_chunk *chunk = ADD_ROW(s, dsdn, chunk, id);
    struct dsdn_row_replica *replica = ADD_ROW(s, dsdn, replica, (uint8_t[64]){0});
    replica->state = DSDN_REPLICA_SUSPECT;
    assert_false(protects(dsdn_EVENT_replica_added, &proof)); /* Alice is not a node */
    (void)ADD_ROW(s, dsdn, node, key_bytes(&chain, ALICE));
    assert_false(protects(dsdn_EVENT_replica_added, NULL) || protects(dsdn_EVENT_transfer, NULL));
    for (int fault = 0; fault < 4; fault++) {
        chunk->live_cnt = fault == 1;
        replica_row = fault == 2 ? DSDN_NO_ROW : 0;
        replica->state = fault == 3 ? DSDN_REPLICA_LIVE : DSDN_REPLICA_SUSPECT;
        assert_int_equal(protects(dsdn_EVENT_replica_added, &proof), !fault);
    }
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(duties_and_the_proof_of_a_last_replica_protect),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
