/* Disputes about a receipt that a committee has not signed (docs/rules/disputes.md). */
#include "tests/roles/dispute_rig.h"

static struct file file;

static void founders_decide_about_missing_receipts(void **unused)
{
    (void)unused;
    uint8_t receipt[2][32], dispute[2][32];
    open_seated(0);
    make_founder(CAROL);
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    chain_set(&chain, "answer_ms", 60000);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    for (int i = 0; i < 2; i++) {
        gives(OK, rent_collect(&chain, NODE_0 + i, BOB));
        memcpy(receipt[i], dsdn_receipt_at(chain_state(&chain), receipt_of(&chain, NODE_0 + i, 0))->receipt,
               32);
    }
    gives(NO(EVIDENCE_SHAPE), open_by(BOB, MISSING_RECEIPT, receipt[0], 31));
    gives(NO(RECEIPT_UNKNOWN), open_by(BOB, MISSING_RECEIPT, group.key, 32));
    gives(DSDN_RESULT(NOT_AUTHORISED), open_by(DAVE, MISSING_RECEIPT, receipt[0], 32));
    chain_at(&chain, chain.time_ms + 59999);
    gives(NO(RECEIPT_NOT_DUE), open_by(BOB, MISSING_RECEIPT, receipt[0], 32));
    chain.time_ms++;
    gives(OK, open_by(BOB, MISSING_RECEIPT, receipt[0], 32)); /* who pays */
    assert_int_equal(newest()->result, 3);
    gives(DSDN_RESULT(NO_EFFECT), open_by(ALICE, MISSING_RECEIPT, receipt[0], 32));
    memcpy(dispute[0], newest()->dispute, 32);
    gives(OK, open_by(ALICE, MISSING_RECEIPT, receipt[1], 32)); /* who operates the node */
    memcpy(dispute[1], newest()->dispute, 32);

    gives(DSDN_RESULT(NOT_AUTHORISED), resolve(BOB, dispute[0], 1));
    gives(NO(DISPUTE_UNKNOWN), resolve(CAROL, receipt[0], 1));
    gives(OK, resolve(CAROL, dispute[0], 1));
    gives(DSDN_RESULT(NO_EFFECT), resolve(CAROL, dispute[0], 1));
    gives(DSDN_RESULT(CONFLICT), resolve(CAROL, dispute[0], 0));
    gives(OK, resolve(CAROL, dispute[1], 0));
    for (uint32_t i = 0; i < SEATS; i++) assert_int_equal(staked(i), STAKE); /* nobody's fault is proven */
    chain_at(&chain, chain.time_ms + 1);
    gives(OK, receipt_claim(&chain, NODE_0, receipt_of(&chain, NODE_0, 2), &file));
    assert_int_not_equal(receipt_of(&chain, NODE_0 + 1, 0), DSDN_NO_ROW);
    gives(NO(RECEIPT_STATE), open_by(BOB, MISSING_RECEIPT, receipt[0], 32));
    chain_close(&chain);
}

/* Puts what a coordinator has to say into a batch; returns how many events, all of which count. */
static uint32_t says(struct dsdn_applicant *a)
{
    static struct dsdn_error error;
    static uint64_t height;
    struct dsdn_view blob;
    height += 100;
    assert_int_equal(dsdn_applicant_word(a, chain_state(&chain), height, chain.time_ms, &blob, &error), 0);
    if (!blob.len) return 0;
    dsdn_applicant_said(a, height);
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, blob.bytes + 36, blob.len - 36, &error), 0);
    chain_apply(&chain);
    for (uint32_t i = 0; i < chain.log.prepared.op_cnt; i++) gives(OK, chain.log.prepared.outcomes[i]);
    return chain.log.prepared.op_cnt;
}

/* A member who would sign says so in the log; that moves no money. */
static void a_member_vouches_for_what_is_left_open(void **unused)
{
    (void)unused;
    on_primary = true;
    open_seated(0);
    on_primary = false;
    chain.height = 101;
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    chain_set(&chain, "answer_ms", 60000);
    chain_set(&chain, "direct_free_ms", 20000);
    struct dsdn_applicant_options o = {.genesis = chain.log.genesis.hash, .key = &group.members[1]};
    struct dsdn_applicant *member = dsdn_applicant_new(&o);
    o.key = &chain.keys[DAVE];
    struct dsdn_applicant *other = dsdn_applicant_new(&o);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    for (int i = 0; i < 2; i++) gives(OK, rent_collect(&chain, NODE_0 + i, BOB));
    chain_at(&chain, chain.time_ms + 1);
    gives(OK, rent_collect(&chain, NODE_0 + 2, BOB));
    chain_at(&chain, chain.time_ms + 14998);
    assert_int_equal(says(member), 0);
    chain_at(&chain, chain.time_ms + 1);
    assert_int_equal(says(other), 0);
    uint64_t held = chain_supply(&chain)->held;
    assert_int_equal(says(member), 2);
    uint32_t row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
    assert_memory_equal(dsdn_receipt_at(chain_state(&chain), row)->voucher, group.members[1].public_key, 32);
    gives(NO(RECEIPT_UNSIGNED), receipt_claim(&chain, NODE_0, row, NULL));
    assert_int_equal(chain_supply(&chain)->held, held);
    chain_at(&chain, chain.time_ms + 20000);
    assert_int_equal(says(member), 0); /* its free room is not used up by them */
    chain_at(&chain, chain.time_ms + 1);
    assert_int_equal(says(member), 1);
    chain_at(&chain, chain.time_ms + 30000);
    assert_int_equal(says(member), 0);
    dsdn_applicant_free(member);
    dsdn_applicant_free(other);
    chain_close(&chain);
}

/* A receipt that is signed after all is not decided about. */
static void a_late_signature_counts(void **unused)
{
    (void)unused;
    uint8_t receipt[32], dispute[32];
    open_seated(0);
    make_founder(CAROL);
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    gives(OK, rent_collect(&chain, NODE_0, BOB));
    uint32_t row = receipt_of(&chain, NODE_0, 0);
    memcpy(receipt, dsdn_receipt_at(chain_state(&chain), row)->receipt, 32);
    chain_at(&chain, chain.time_ms + 3600000);
    gives(NO(BALANCE_TOO_LOW), open_by(NODE_0, MISSING_RECEIPT, receipt, 32));
    gives(OK, open_by(ALICE, MISSING_RECEIPT, receipt, 32));
    memcpy(dispute, newest()->dispute, 32);
    dsdn_receipt_edit_indexed(chain_state(&chain), row)->state = 1;
    dsdn_state_settle(chain_state(&chain));
    gives(NO(RECEIPT_STATE), resolve(CAROL, dispute, 1));
    gives(OK, resolve(CAROL, dispute, 0));
    chain_close(&chain);
}

/* After a silence of the log the committee has all its time again.  What founders decide is nobody's loss. */
static void a_receipt_is_missed_only_while_the_log_runs(void **unused)
{
    (void)unused;
    static const uint8_t nobody[32];
    uint8_t receipt[32], dispute[32];
    open_seated(0);
    struct dsdn_state *s = chain_state(&chain);
    make_founder(CAROL);
    chain_set(&chain, "storage_price", PRICE);
    chain_set(&chain, "rent_grace_ms", 0);
    chain_set(&chain, "answer_ms", 60000);
    gives(OK, rent_pay(&chain, BOB, BOB, 100000));
    file_store(&chain, &file, BOB, 1, 3);
    chain_at(&chain, chain.time_ms + 100000);
    dsdn_sys_head_edit(s, 0)->outage_ms =
        7000; /* an outage before the receipt gives the committee no more time */
    gives(OK, rent_collect(&chain, NODE_0, BOB));
    uint32_t row = receipt_of(&chain, NODE_0, DSDN_RECEIPT_OPEN);
    memcpy(receipt, dsdn_receipt_at(s, row)->receipt, 32);
    dsdn_sys_head_edit(s, 0)->resumed_ms = chain.time_ms + 500;
    dsdn_sys_head_edit(s, 0)->outage_ms += 300; /* one after it does */
    chain_at(&chain, chain.time_ms + 60799);
    gives(NO(RECEIPT_NOT_DUE), open_by(BOB, MISSING_RECEIPT, receipt, 32));
    chain.time_ms++;
    gives(OK, open_by(BOB, MISSING_RECEIPT, receipt, 32));
    assert_int_equal(newest()->kind, MISSING_RECEIPT);
    memcpy(dispute, newest()->dispute, 32);
    gives(OK, resolve(CAROL, dispute, 1));
    assert_int_equal(dsdn_receipt_at(s, row)->epoch, 0);
    assert_int_equal(dsdn_dispute_losses(s, nobody).cnt, 0);
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(founders_decide_about_missing_receipts),
        cmocka_unit_test(a_member_vouches_for_what_is_left_open),
        cmocka_unit_test(a_late_signature_counts),
        cmocka_unit_test(a_receipt_is_missed_only_while_the_log_runs),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
