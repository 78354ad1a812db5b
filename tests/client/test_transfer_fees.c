/* link: --wrap=follower_state --wrap=agent_do --wrap=clock_time */
/* What the client says that a transfer costs, against what the reducers take. */
#include "tests/support/chain_util.h"

#include "client/money/fee.h"
#include "roles/gas/queries.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"

enum { GAS_PRICE = 3, HOUR_MS = 3600000 };

static struct chain chain;
static struct dsdn agent;
static struct dsdn_error failure;
static unsigned submitted;
static int interruption;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(uint64_t, clock_time, (void))
{
    return 0; /* the log's time is later, and so counts */
}

static struct dsdn_bundle decode(struct dsdn_view bytes)
{
    struct dsdn_bundle bundle;
    const uint8_t *at = bytes.bytes;
    assert_int_equal(dsdn_bundle_next(bytes.bytes, &at, at + bytes.len, &bundle, NULL), 0);
    return bundle;
}

/* Signs the event, has the payer add its offer, and applies the result. */
INSTEAD(int, agent_do, (struct dsdn * a, uint32_t event, const void *fields, ERROR))
{
    const struct payer payer = client_payer(a);
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    (void)why;
    submitted++;
    chain_add(&chain, ALICE, event, fields);
    assert_int_equal(dsdn_batch_builder_finish(chain.log.builder, &(struct dsdn_header){.sequence = 0}, NULL, &bundle, NULL), 0);
    bundle = (struct dsdn_view){bundle.bytes + DSDN_BATCH_FIXED_LEN, bundle.len - DSDN_BATCH_FIXED_LEN};
    assert_int_equal(payer_offer(&payer, builder, &bundle, NULL), 0);
    const struct dsdn_view once = bundle;
    assert_true(payer_offer(&payer, builder, &bundle, NULL) == 0 && bundle.bytes == once.bytes && bundle.len == once.len);
    assert_true(decode(bundle).event_count == 2 && decode(bundle).valid_until == chain.time_ms + HOUR_MS);
    dsdn_batch_builder_reset(chain.log.builder);
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, bundle.bytes, bundle.len, NULL), 0);
    chain_apply(&chain);
    gives(OK, chain.log.prepared.outcomes[1]);
    dsdn_batch_builder_free(builder);
    return interruption;
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, &(struct chain_options){.version = NEWEST_MAJOR, .parameters = {{"gas_price_min", GAS_PRICE}}});
    memset(&agent, 0, sizeof agent);
    agent.key = chain.keys[ALICE];
    memcpy(agent.follower.genesis.hash, chain.log.genesis.hash, 32);
    submitted = 0;
    interruption = DSDN_OK;
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static int transfer(int to, uint64_t units, uint64_t *fee)
{
    failure = (struct dsdn_error)DSDN_ERROR_INIT;
    return client_transfer(&agent, key_bytes(&chain, to), units, fee, &failure);
}

/* The fee of a transfer that must succeed. */
static uint64_t fee_of(int to, uint64_t units)
{
    uint64_t fee, own = chain_balance(&chain, ALICE), theirs = chain_balance(&chain, to);
    assert_int_equal(transfer(to, units, &fee), DSDN_OK);
    assert_int_equal(chain_balance(&chain, ALICE), own - units - fee);
    assert_int_equal(chain_balance(&chain, to), theirs + units);
    return fee;
}

static void the_stated_fee_is_exact(void **state)
{
    const struct dsdn_state *s = chain_state(&chain);
    const uint64_t row = (uint64_t)DSDN_SETTING(s, row_fee), linking = (uint64_t)DSDN_SETTING(s, affinity_transfer_min), plain = fee_of(BOB, 1);
    (void)state;
    assert_true(row && plain > (uint64_t)DSDN_SETTING(s, transfer_fee));
    assert_int_equal(fee_of(BOB, linking - 1), plain);
    assert_int_equal(fee_of(BOB, linking), plain + row);
    assert_int_equal(fee_of(BOB, linking), plain);
    assert_int_equal(fee_of(CAROL, 1), plain + row);
    assert_int_equal(fee_of(DAVE, linking), plain + 2 * row);
}

static void the_last_unit_can_be_sent_and_no_more(void **state)
{
    (void)state;
    fee_of(BOB, 500 * TOKEN);
    const uint64_t fee = fee_of(BOB, 1), most = chain_balance(&chain, ALICE) - fee;
    submitted = 0;
    assert_int_equal(transfer(BOB, most + 1, NULL), DSDN_E_INCOMPLETE);
    assert_int_equal(transfer(BOB, UINT64_MAX, NULL), DSDN_E_INCOMPLETE);
    assert_int_equal(transfer(ALICE, 1, NULL), DSDN_E_USAGE);
    assert_int_equal(submitted, 0);
    fee_of(BOB, most);
    assert_int_equal(transfer(BOB, 1, NULL), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(failure.message, "at most 0"));
}

static void an_unconfirmed_transfer_may_still_happen(void **state)
{
    (void)state;
    interruption = DSDN_E_INTERRUPTED;
    assert_int_equal(transfer(BOB, 1, NULL), DSDN_E_INTERRUPTED);
    assert_non_null(strstr(failure.message, "may still happen"));
    interruption = DSDN_E_IO;
    agent.sent.end = TRACKER_TIMED_OUT;
    assert_int_equal(transfer(BOB, 1, NULL), DSDN_E_IO);
    assert_non_null(strstr(failure.message, "may still happen"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_stated_fee_is_exact, begin, end),
        cmocka_unit_test_setup_teardown(the_last_unit_can_be_sent_and_no_more, begin, end),
        cmocka_unit_test_setup_teardown(an_unconfirmed_transfer_may_still_happen, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
