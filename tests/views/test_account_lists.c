/* The order and the limits of what the wallet lists: validators, payouts and the events of a transaction. */
#include "tests/support/view_rig.h"

#include "views/client/preview.h"
#include "views/reports/proposals.h"
#include "views/words/reasons.h"
#include "views/tokens.h"
#include "views/client/transaction.h"
#include "views/client/wallet.h"

static void validators_and_payouts_have_one_order(void **state)
{
    (void)state;
    struct account_validator *list;
    size_t cnt;
    for (uint8_t id = 'A'; id <= 'C'; id++) {
        PUT_SYS(validator, .id = ID(id), .stake = id, .status = DSDN_VALIDATOR_ACTIVE);
        PUT(unbonding, .beneficiary = ID(id), .staker = ID('U'), .due = BE64(T(id > 'A')), .amount = 1);
    }
    dsdn_sys_validator_erase(rig.s, dsdn_sys_validator_find(rig.s, KEY_OF('C')));
    dsdn_delegation_pool_erase(rig.s, PUT(delegation_pool, .validator = ID('D'), .delegators = 1));
    dsdn_proposal_erase(rig.s, PUT(proposal, .proposer = ID('U'), .deposit = 5));
    succeeds(account_validators(rig.s, &list, &cnt, NULL));
    assert_true(cnt == 2 && *list[0].key == 'B');
    free(list);
    account_write_unbonding(object(), rig.s, KEY_OF('U'));
    writes("{'unbonding':[{'from':'#A'},{'from':'#B'},{'from':'#C'}]}");
    assert_int_equal(account_totals(rig.s, KEY_OF('U'), T(0)).bonds, 0);
    report_validator(report(), KEY_OF('A'));
    omits("pending");
    PUT(delegation_pool, .validator = ID('V'));
    PUT(undelegation, .delegator = ID('U'), .validator = ID('V'), .due = BE64(T(1)), .shares = 2);
    account_write_unbonding(object(), rig.s, KEY_OF('U'));
    writes("{'unbonding':[{'from':'#A'},{'from':'#V'},{'from':'#B'},{'from':'#C'}]}");
}

static void other_assets_and_malformed_events_are_not_shown_as_tokens(void **state)
{
    (void)state;
    static const uint32_t known[] = {dsdn_EVENT_fee_offered, dsdn_EVENT_transfer, dsdn_EVENT_delegated};
    static const uint8_t block[600];
    struct log *log = &rig.chain.log;
    struct dsdn_view batch;
    struct transaction tx = {.status = TRANSACTION_FAILED, .outcome = NO(RECEIPT_UNKNOWN)};
    log_bundle(log, DSDN_BUNDLE_POOL, &rig.chain.keys[ALICE], 1, 0);
    log_event(log, dsdn_EVENT_transfer, 1,
              &(struct dsdn_ev_transfer){.to = KEY_OF('X'), .amount = {1, TOKEN}});
    log_event(log, dsdn_EVENT_delegated, 1,
              &(struct dsdn_ev_delegated){.validator = KEY_OF('X'), .amount = {1, TOKEN}});
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        log_event_raw(log, dsdn_event_table.events[known[i]].type, 1, block, 1);
    log_event_raw(log, 0x1fff, 1, block, 1);
    log_event(log, dsdn_EVENT_claim_submitted, 1,
              &(struct dsdn_ev_claim_submitted){.receipt = block, .block = {block, sizeof block}});
    log_end(log);
    succeeds(dsdn_batch_builder_finish(log->builder, &log->next, NULL, &batch, NULL));
    const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN;
    succeeds(dsdn_bundle_next(batch.bytes, &at, batch.bytes + batch.len, &tx.bundle, NULL));
    report()->indonesian = true;
    report_transaction(&rig.report, &tx);
    omits("1 NUSA");
    omits("gas price");
    mentions("Transfer (--json)");
    mentions("ClaimSubmitted (--json)");
    mentions(reason_of(tx.outcome).meaning_id);
    rig_forget();
    action_write(&rig.json,
                 (struct dsdn_proposed){dsdn_event_table.events[dsdn_EVENT_transfer].type, 1, {block, 1}});
    text_is(rig.json.bytes, "null");
}

static void nothing_is_said_about_what_does_not_apply(void **state)
{
    (void)state;
    setting("duty_ms", 0);
    setting("uptime_min_bps", 1);
    report_preview(report(), &(struct preview){.kind = PREVIEW_STAKE, .amount = 1});
    omits("jail");
    report_preview(report(), &(struct preview){.kind = PREVIEW_NODE_UNSTAKE, .target = ID('N'), .amount = 1});
    omits("Below a stake");
    text_is(governance_mode_name(4), "unknown");
    assert_false(cli_tokens("1..5", &(uint64_t){0}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {VIEW_TEST(validators_and_payouts_have_one_order),
                                       VIEW_TEST(other_assets_and_malformed_events_are_not_shown_as_tokens),
                                       VIEW_TEST(nothing_is_said_about_what_does_not_apply)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
