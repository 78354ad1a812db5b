/* Rent: leases, what nodes earn by them, and what happens when they are used up (docs/rules/rent.md). */
#include "tests/support/rent_util.h"

static struct chain chain;

static struct dsdn_row_lease lease_of(int owner)
{
    struct dsdn_state *s = chain_state(&chain);
    return *dsdn_lease_at(s, dsdn_lease_find(s, key_bytes(&chain, owner)));
}

static void open_rent(void)
{
    rent_open(&chain, (struct chain_options){.parameters = {{"claim_ms", 60000},
                                                            {"leave_ms", 1000},
                                                            {"proof_rest_ms", 0},
                                                            {"receipt_min", 10},
                                                            {"rent_grace_ms", 0},
                                                            {"rent_look_ms", 20000},
                                                            {"row_fee", 0}}});
    chain_set(&chain, "storage_price", PRICE);
}

static uint64_t due(int node, int owner, dsdn_outcome expected)
{
    uint64_t reward;
    gives(expected,
          dsdn_rent_due(chain_state(&chain), key_bytes(&chain, owner), key_bytes(&chain, node), chain.time_ms, &reward));
    return reward;
}

static void rent_runs_by_the_second(void **unused)
{
    (void)unused;
    struct file f;
    struct dsdn_lease_now now;
    open_rent();
    file_make(&f, BOB, 1);
    gives(NO(RENT_MISSING), file_declare(&chain, &f, 3));
    gives(NO(ASSET_UNKNOWN), chain_event(&chain, BOB, dsdn_EVENT_rent_paid,
                                         &(struct dsdn_ev_rent_paid){key_bytes(&chain, BOB), {1, 5}}));
    gives(NO(AMOUNT_ZERO), rent_pay(&chain, BOB, BOB, 0));
    gives(NO(BALANCE_TOO_LOW), rent_pay(&chain, BOB, BOB, 1000 * TOKEN + 1));
    gives(OK, rent_pay(&chain, CAROL, BOB, 1000)); /* anybody pays for anybody */
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN - 1000);
    gives(OK, file_declare(&chain, &f, 3));
    assert_int_equal(file_place(&chain, &f), 3);
    assert_int_equal(lease_of(BOB).bytes, 3 * DSDN_RENT_LEAST);
    uint64_t start = chain.time_ms;
    chain_at(&chain, start + 15000);
    /* Three copies, a unit a second each; whoever asks often gets the same. */
    assert_int_equal(due(NODE_0, BOB, OK), 15);
    assert_true(dsdn_rent_lease(chain_state(&chain), key_bytes(&chain, BOB), chain.time_ms, &now));
    assert_int_equal(now.left, 1000 - 45);
    assert_int_equal(now.until_ms, start + 333000);
    gives(NO(RENT_TOO_LOW), rent_withdraw(&chain, BOB, 956));
    gives(OK, rent_withdraw(&chain, BOB, 955));
    assert_int_equal(chain_balance(&chain, BOB), 1000 * TOKEN + 955);
    gives(NO(LEASE_UNKNOWN), rent_withdraw(&chain, DAVE, 1));
    assert_int_equal(due(NODE_0, BOB, OK), 15);
    chain_close(&chain);
}

static void what_is_used_up_is_over(void **unused)
{
    (void)unused;
    struct file f, again;
    open_rent();
    gives(OK, rent_pay(&chain, BOB, BOB, 30));
    file_store(&chain, &f, BOB, 1, 3);
    uint64_t start = chain.time_ms;
    /* It runs dry after ten seconds.  Paid again before it is looked at, with what he owes, it goes on. */
    chain_at(&chain, start + 15000);
    assert_int_equal(due(NODE_0, BOB, NO(RENT_BEHIND)), 15);
    gives(NO(RENT_BEHIND), rent_collect(&chain, NODE_0, BOB));
    gives(OK, rent_pay(&chain, BOB, BOB, 60));
    assert_int_equal(due(NODE_0, BOB, OK), 15);
    chain_at(&chain, start + 20000);
    assert_false(lease_of(BOB).over);
    /* A unit a day does not keep it alive. */
    chain_at(&chain, start + 39000);
    gives(OK, rent_pay(&chain, BOB, BOB, 1));
    chain_at(&chain, start + 40000);
    assert_true(lease_of(BOB).over);
    assert_true(dsdn_chunk_to_go(chain_state(&chain), f.row));
    gives(NO(RENT_MISSING), file_declare(&chain, &f, 3));
    /* All nodes get the same part of the 91 units for the 120 that they earned, whoever comes first. */
    for (int i = 0; i < NODES; i++) {
        gives(OK, rent_collect(&chain, NODE_0 + i, BOB));
        uint64_t reward = dsdn_receipt_at(chain_state(&chain), receipt_of(&chain, NODE_0 + i, 0))->reward;
        assert_in_range(reward, 29, 31);
    }
    /* Who pays again begins anew; what he had before stays to go, and the same file is a new one. */
    gives(OK, rent_pay(&chain, BOB, BOB, 1000));
    assert_true(dsdn_chunk_to_go(chain_state(&chain), f.row));
    file_make(&again, BOB, 1);
    gives(OK, file_declare(&chain, &again, 3));
    assert_false(dsdn_chunk_to_go(chain_state(&chain), again.row));
    assert_memory_not_equal(again.key, f.key, 32);
    chain_close(&chain);
}

static void nobody_pays_for_what_he_deleted(void **unused)
{
    (void)unused;
    struct file f;
    open_rent();
    gives(OK, rent_pay(&chain, BOB, BOB, 1000));
    file_store(&chain, &f, BOB, 1, 3);
    uint64_t start = chain.time_ms;
    gives(OK, file_delete(&chain, &f));
    gives(DSDN_RESULT(NOT_AUTHORISED), file_remove(&chain, &f, CAROL, NODE_0, 0));
    gives(DSDN_RESULT(NOT_AUTHORISED), file_remove(&chain, &f, BOB, NODE_0, 2));
    chain_at(&chain, start + 12000);
    for (int i = 0; i < NODES; i++) gives(OK, file_remove(&chain, &f, i == 1 ? NODE_0 + 1 : BOB, NODE_0 + i, 0));
    assert_int_equal(lease_of(BOB).bytes, 0);
    gives(OK, rent_collect(&chain, NODE_0, BOB));
    /* What the others leave for claim_ms is his again, with the next look. */
    chain_at(&chain, start + 100000);
    assert_int_equal(lease_of(BOB).holdings, 0);
    assert_int_equal(lease_of(BOB).funds, 1000); /* the receipt was never signed */
    gives(OK, rent_withdraw(&chain, BOB, 1000));
    assert_int_equal(chain_balance(&chain, BOB), 1000 * TOKEN);
    chain_close(&chain);
}

/* While there are no batches nobody can pay: that ends no lease before the next look. */
static void a_silent_log_ends_nothing(void **unused)
{
    (void)unused;
    struct file f;
    open_rent();
    chain_set(&chain, "liveness_timeout_ms", 80000); /* a quarter of it is a silence */
    gives(OK, rent_pay(&chain, BOB, BOB, 30));
    file_store(&chain, &f, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 20000);
    assert_false(lease_of(BOB).over);
    chain_at(&chain, chain.time_ms + 19999);
    assert_false(lease_of(BOB).over);
    chain_at(&chain, chain.time_ms + 1);
    assert_true(lease_of(BOB).over);
    chain_close(&chain);
}

/* What was not proven is not paid: a node that lost a replica earned nothing by it since. */
static void who_loses_it_earned_nothing(void **unused)
{
    (void)unused;
    struct file f, g;
    open_rent();
    gives(OK, rent_pay(&chain, BOB, BOB, 1000));
    file_store(&chain, &f, BOB, 1, 3);
    file_store(&chain, &g, BOB, 2, 3);
    uint64_t start = chain.time_ms;
    chain_at(&chain, start + 12000);
    assert_int_equal(due(NODE_0, BOB, OK), 24);
    struct dsdn_ev_replica_missing_reported lost = {f.key, key_bytes(&chain, NODE_0), 0};
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_replica_missing_reported, &lost));
    assert_int_equal(due(NODE_0, BOB, OK), 12);
    assert_int_equal(due(NODE_0 + 1, BOB, OK), 24);
    /* It found it again, and proves it: from now on it earns. */
    gives(OK, file_prove(&chain, &f, NODE_0));
    chain_at(&chain, start + 15000);
    assert_int_equal(due(NODE_0, BOB, OK), 18);
    chain_close(&chain);
}

static void who_has_no_price_has_no_rent(void **unused)
{
    (void)unused;
    struct file f;
    open_rent();
    chain_set(&chain, "storage_price", 0);
    file_store(&chain, &f, BOB, 1, 3);
    assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_lease].live_cnt, 0);
    /* Then storage has one.  Once the owner pays, what is proven comes in. */
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, BOB, BOB, 1000));
    chain_at(&chain, chain.time_ms + 5000);
    assert_int_equal(lease_of(BOB).bytes, 0);
    struct dsdn_ev_replica_missing_reported ask = {f.key, key_bytes(&chain, NODE_0), 0};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_replica_missing_reported, &ask));
    gives(OK, file_prove(&chain, &f, NODE_0));
    assert_int_equal(lease_of(BOB).bytes, DSDN_RENT_LEAST);
    /* The operator pays himself nothing. */
    gives(OK, rent_pay(&chain, ALICE, ALICE, 1000));
    file_store(&chain, &f, ALICE, 2, 3);
    assert_int_equal(lease_of(ALICE).bytes, 0);
    chain_close(&chain);
}

static void a_lease_lasts_before_it_takes_more(void **unused)
{
    (void)unused;
    struct file f;
    open_rent();
    chain_set(&chain, "rent_grace_ms", 10000);
    file_make(&f, BOB, 1);
    gives(OK, rent_pay(&chain, BOB, BOB, 30));
    gives(NO(RENT_MISSING), file_declare(&chain, &f, 3)); /* 3 units for each of ten seconds, and more */
    gives(OK, rent_pay(&chain, BOB, BOB, 1));
    gives(OK, file_declare(&chain, &f, 3));
    /* Once it is kept he cannot take that back; he deletes it first. */
    assert_int_equal(file_place(&chain, &f), 3);
    gives(NO(RENT_TOO_LOW), rent_withdraw(&chain, BOB, 2));
    gives(OK, rent_withdraw(&chain, BOB, 1));
    gives(OK, file_delete(&chain, &f));
    for (int i = 0; i < NODES; i++) gives(OK, file_remove(&chain, &f, BOB, NODE_0 + i, 0));
    gives(OK, rent_withdraw(&chain, BOB, 30));
    chain_close(&chain);
}

static void amounts_are_exact(void **unused)
{
    (void)unused;
    uint64_t random = 7;
    for (int i = 0; i < 10000; i++) {
        uint64_t units = test_random(&random) >> test_random(&random) % 64;
        dsdn_u128 used = units * DSDN_RENT_Q, rest = (test_random(&random) >> test_random(&random) % 64) % (1ull << 51);
        assert_true(dsdn_rent_units(used, false) == units && dsdn_rent_units(used, true) == units);
        if (!rest || units == UINT64_MAX) continue;
        assert_true(dsdn_rent_units(used + rest, false) == units && dsdn_rent_units(used + rest, true) == units + 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rent_runs_by_the_second),
        cmocka_unit_test(what_is_used_up_is_over),
        cmocka_unit_test(nobody_pays_for_what_he_deleted),
        cmocka_unit_test(a_silent_log_ends_nothing),
        cmocka_unit_test(who_loses_it_earned_nothing),
        cmocka_unit_test(who_has_no_price_has_no_rent),
        cmocka_unit_test(a_lease_lasts_before_it_takes_more),
        cmocka_unit_test(amounts_are_exact),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
