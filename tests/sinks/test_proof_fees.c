/* Whoever causes a first proof pays for it, and a node keeps the allowance that its proofs need. */
#include "tests/support/rent_util.h"

#include "roles/gas/queries.h"
#include "sinks/node/private.h"

enum { PROOF_FEE = 112000, QUOTA = 288, REFILL_MS = 300000, DAY_MS = 86400000 };

static struct chain chain;
static struct file file;

static int begin(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.version = 3});
    chain_set(&chain, "gas_price_min", 8);
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static uint64_t sequencer_income(void)
{
    return dsdn_chain_balance(chain_state(&chain), dsdn_head(chain_state(&chain))->authority);
}

static dsdn_outcome report(void)
{
    struct dsdn_ev_replica_missing_reported e = {file.key, key_bytes(&chain, NODE_0), 0};
    return chain_event(&chain, NODE_0, dsdn_EVENT_replica_missing_reported, &e);
}

static dsdn_outcome release(void)
{
    return chain_event(&chain, NODE_0, dsdn_EVENT_replica_released, &(struct dsdn_ev_replica_released){file.key, key_bytes(&chain, NODE_0)});
}

static void use_up_quota(void)
{
    for (int i = 0; i < QUOTA + 1; i++) { /* it has one replica */
        gives(OK, report());
        gives(OK, file_prove(&chain, &file, NODE_0));
    }
}

static void an_owner_pays_for_each_copy(void **unused)
{
    (void)unused;
    uint64_t paid[2], earned[2];
    for (uint32_t i = 0; i < 2; i++) {
        uint64_t balance = chain_balance(&chain, BOB), income = sequencer_income();
        file_make(&file, BOB, i);
        gives(OK, file_declare(&chain, &file, i ? 16 : 1));
        paid[i] = balance - chain_balance(&chain, BOB);
        earned[i] = sequencer_income() - income;
    }
    assert_int_equal(earned[1] - earned[0], 15 * PROOF_FEE);
    assert_int_equal(paid[1] - paid[0], 15 * (PROOF_FEE + DSDN_SETTING(chain_state(&chain), row_fee)));

    gives(OK, rent_pay(&chain, BOB, BOB, chain_balance(&chain, BOB) - 16 * PROOF_FEE));
    file_make(&file, BOB, 2);
    gives(DSDN_UNMET(BALANCE_TOO_LOW), file_declare(&chain, &file, 16));
}

static void a_node_pays_beyond_its_quota(void **unused)
{
    (void)unused;
    file_store(&chain, &file, BOB, 0, NODES);
    use_up_quota();
    gives(DSDN_UNMET(BALANCE_TOO_LOW), report());
    gives(DSDN_UNMET(BALANCE_TOO_LOW), release());

    chain_at(&chain, chain.time_ms + REFILL_MS);
    gives(OK, report());
    gives(OK, file_prove(&chain, &file, NODE_0));
    gives(OK, chain_transfer(&chain, ALICE, key_bytes(&chain, NODE_0), PROOF_FEE));
    uint64_t income = sequencer_income();
    gives(OK, release());
    assert_int_equal(sequencer_income() - income, PROOF_FEE);
    assert_int_equal(chain_balance(&chain, NODE_0), 0);
}

/* Does a node that starts now do this kind of work?  If it has lost the file: does it report that? */
static bool node_does(enum work what, bool lost)
{
    static struct dsdn_node_out out;
    static const uint8_t root[32];
    struct dsdn_sign_key key = key_of(NODE_0);
    struct dsdn_node *n = dsdn_node_new(&(struct dsdn_node_options){.genesis = chain.log.genesis.hash, .key = &key});
    struct dsdn_node_view v = {.state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .root = root, .now_ms = 1};
    struct dsdn_error error = DSDN_ERROR_INIT;
    bool does = false;
    if (lost) dsdn_node_lost(n, dsdn_chunk_content(dsdn_chunk_at(v.state, file.row)));
    assert_int_equal(dsdn_node_look(n, &v, &error), 0);
    while (dsdn_node_next(n, &v, &out)) {
        if (out.what == DSDN_NODE_SAY) does |= lost && memmem(out.bundle.bytes, out.bundle.len, file.key, 32);
        if (out.what != DSDN_NODE_WORK) continue;
        does |= !lost && out.job->work == what;
        free(out.job);
    }
    dsdn_node_free(n);
    return does;
}

static void leave_allowance(uint64_t percent)
{
    struct dsdn_state *s = chain_state(&chain);
    dsdn_allowance_edit(s, dsdn_allowance_find(s, key_bytes(&chain, NODE_0)))->full_ms = chain.time_ms + DAY_MS / 100 * (100 - percent);
}

static void a_report_waits_for_the_quota(void **unused)
{
    (void)unused;
    file_store(&chain, &file, BOB, 0, NODES);
    use_up_quota();
    assert_false(node_does(WORK_PROVE, true));
    chain_at(&chain, chain.time_ms + 2 * REFILL_MS);
    assert_true(node_does(WORK_PROVE, true));
}

/* The owner could have the removal rejected, by submitting it first. */
static void a_quarter_of_the_allowance_is_kept_for_deadlines(void **unused)
{
    (void)unused;
    chain_set(&chain, "proof_rest_ms", 0);
    file_store(&chain, &file, BOB, 0, NODES);
    struct dsdn_ev_replica_missing_reported ask = {file.key, key_bytes(&chain, NODE_0), 0};
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_replica_missing_reported, &ask));
    leave_allowance(25);
    assert_true(node_does(WORK_PROVE, false));
    gives(OK, file_delete(&chain, &file));
    assert_false(node_does(WORK_PURGE, false));
    leave_allowance(26);
    assert_true(node_does(WORK_PURGE, false));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(an_owner_pays_for_each_copy), TEST(a_node_pays_beyond_its_quota),
                                       TEST(a_report_waits_for_the_quota), TEST(a_quarter_of_the_allowance_is_kept_for_deadlines)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
