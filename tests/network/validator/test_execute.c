/* link: --wrap=clock_time --wrap=dsdn_outbox_begin */
/* Which validator submits the event of a proposal that has passed, and when. */
#include "tests/support/chain_util.h"

#include "roles/economy/queries.h"
#include "roles/governance/queries.h"
#include "roles/receipts/queries.h"
#include "products/network/validator/private.h"
#include "tests/support/fail_call.h"

enum { VOTE_MS = 10000, LOCK_MS = 60000, TURN_MS = 5000, TURNS_FOR_MS = 600000, VALIDATORS = 3, STRANGER = 15 };

static struct chain chain;
static struct validator validator = {.host = &validator.own};
static uint64_t now_ms;
static bool offered;
static uint32_t proposed;

INSTEAD(uint64_t, clock_time, (void))
{
    return now_ms;
}

INSTEAD(bool, dsdn_outbox_begin, (struct dsdn_outbox * o, const struct dsdn_duty *duty))
{
    (void)o;
    assert_true(duty->event == proposed && duty->subject == 1 && !duty->urgent);
    offered = true;
    return false;
}

/* ALICE has the majority. */
static int begin(void **state)
{
    struct dsdn_sign_key keys[VALIDATORS];
    struct dsdn_rec_validator_entry entries[VALIDATORS];
    (void)state;
    for (int i = 0; i < VALIDATORS; i++) {
        keys[i] = key_of((uint8_t)(ALICE + i));
        entries[i] = (struct dsdn_rec_validator_entry){.id = keys[i].public_key, .stake = {0, i ? 1 : 100}};
    }
    chain_open(&chain, &(struct chain_options){.version = 4,
                                               .parameters = {{"clock_step_ms", 315360000000},
                                                              {"lock_ms", LOCK_MS},
                                                              {"proposal_threshold", 1},
                                                              {"stake_min_validator", 1},
                                                              {"unbonding_ms", LOCK_MS},
                                                              {"vote_ms", VOTE_MS}},
                                               .allocations = {{.account = keys[0].public_key, .amount = {0, 10000 * TOKEN}}},
                                               .validator_cnt = VALIDATORS,
                                               .validators = entries});
    chain_set(&chain, "row_fee", 0);
    chain_set(&chain, "transfer_fee", 1000 * TOKEN);
    gives(OK, chain_transfer(&chain, ALICE, key_bytes(&chain, STRANGER), 1));
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

/* The persons who would submit the event at that time after the lock, as bits. */
static unsigned submitters(uint64_t waited_ms)
{
    unsigned bits = 0;
    now_ms = chain.time_ms + waited_ms;
    for (int person = ALICE; person <= DAVE; person++) {
        validator.key = chain.keys[person];
        offered = false;
        validator_execute(&validator, chain_state(&chain));
        bits |= (unsigned)offered << person;
    }
    return bits;
}

static const struct dsdn_view title = {(const uint8_t *)"title", 5};

/* Returns at the end of the time lock. */
static void pass(uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[proposed = event];
    uint8_t payload[255];
    uint32_t len;
    assert_int_equal(dsdn_event_encode(desc, desc->version, fields, payload, sizeof payload, &len, NULL), 0);
    const struct dsdn_ev_proposal_submitted proposal = {desc->type, desc->version, {payload, len}, title, title};
    gives(OK, chain_event(&chain, ALICE, dsdn_EVENT_proposal_submitted, &proposal));
    gives(OK, chain_event(&chain, ALICE, dsdn_EVENT_vote_cast, &(struct dsdn_ev_vote_cast){1, DSDN_VOTE_YES}));
    chain_at(&chain, chain.time_ms + VOTE_MS);
    assert_int_equal(dsdn_proposal_of(chain_state(&chain), 1)->status, DSDN_PROPOSAL_PASSED);
    assert_int_equal(submitters(100 * TURNS_FOR_MS), 0);
    chain_at(&chain, dsdn_proposal_of(chain_state(&chain), 1)->lock_end);
    assert_true(dsdn_proposal_executable(chain_state(&chain), dsdn_proposal_of(chain_state(&chain), 1)));
}

/* A grant of the limit and `excess` more. */
static struct dsdn_ev_treasury_spent pass_grant(uint64_t excess)
{
    const struct dsdn_ev_treasury_spent grant = {
        .to = key_bytes(&chain, STRANGER), .amount = {0, dsdn_grant_limit(chain_state(&chain), chain.time_ms) + excess}, .purpose = title};
    pass(dsdn_EVENT_treasury_spent, &grant);
    return grant;
}

static void validators_take_turns_and_then_all_try(void **state)
{
    const unsigned all = 1u << ALICE | 1u << BOB | 1u << CAROL;
    const struct dsdn_ev_treasury_spent grant = pass_grant(0);
    unsigned seen = 0;
    (void)state;
    for (uint64_t turn = 0; turn < VALIDATORS; turn++) {
        unsigned bits = submitters(turn * TURN_MS);
        assert_int_equal(__builtin_popcount(bits), 1);
        assert_int_equal(submitters((turn + 1) * TURN_MS - 1), bits);
        seen |= bits;
    }
    assert_int_equal(seen, all);
    assert_int_equal(__builtin_popcount(submitters(TURNS_FOR_MS - 1)), 1);
    assert_int_equal(submitters(TURNS_FOR_MS), all);
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_treasury_spent, &grant));
    assert_int_equal(submitters(TURNS_FOR_MS), 0);
}

static void nobody_pays_for_an_event_that_would_be_rejected(void **state)
{
    const struct dsdn_ev_treasury_spent grant = pass_grant(1);
    (void)state;
    assert_int_equal(submitters(TURNS_FOR_MS), 0);
    gives(NO(TREASURY_LIMIT), chain_event(&chain, BOB, dsdn_EVENT_treasury_spent, &grant));
}

static void a_dispute_is_upheld_only_while_its_receipt_is_open(void **state)
{
    static const uint8_t key[32] = {7};
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    pass(dsdn_EVENT_dispute_resolved, &(struct dsdn_ev_dispute_resolved){.dispute = key, .upheld = 1});
    assert_int_equal(submitters(TURNS_FOR_MS), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_dispute], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_receipt], 1, NULL), 0);
    struct dsdn_row_dispute *dispute = dsdn_dispute_edit(s, dsdn_dispute_insert(s, key));
    dispute->kind = dispute->result = 3;
    memcpy(dispute->receipt, key, 32);
    assert_int_equal(submitters(TURNS_FOR_MS), 0);
    struct dsdn_row_receipt *receipt = dsdn_receipt_edit_indexed(s, dsdn_receipt_insert(s, key));
    assert_int_not_equal(submitters(TURNS_FOR_MS), 0);
    dispute->result = 2;
    assert_int_equal(submitters(TURNS_FOR_MS), 0);
    dispute->result = 3;
    receipt->state = DSDN_RECEIPT_READY;
    assert_int_equal(submitters(TURNS_FOR_MS), 0);
    dsdn_state_settle(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(validators_take_turns_and_then_all_try, begin, end),
                                       cmocka_unit_test_setup_teardown(a_dispute_is_upheld_only_while_its_receipt_is_open, begin, end),
                                       cmocka_unit_test_setup_teardown(nobody_pays_for_an_event_that_would_be_rejected, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
