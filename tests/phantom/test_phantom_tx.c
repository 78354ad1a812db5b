/* Transactions and predicates: what is accepted, and the reason for each refusal. */
#include "tests/phantom/chain.h"

#include "phantom/rules/ledger/predicate.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct chain *c;
static struct chain_coin coins[2]; /* mature, of account 1, in the order of their outpoints */
static uint8_t payload[PHANTOM_TX_MAX];
static uint32_t len;

static int setup(void **state)
{
    (void)state;
    struct phantom_row_profile p = chain_profile();
    c = chain_new(&p, 1);
    struct chain_coin a = chain_mine(c, 1), b = chain_mine(c, 1);
    coins[memcmp(a.id, b.id, 32) > 0] = a;
    coins[memcmp(a.id, b.id, 32) < 0] = b;
    chain_wait(c, p.maturity);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    chain_supply(c);
    chain_free(c);
    return 0;
}

/* Spends both coins into a small and a large output. */
static struct phantom_tx payment(void)
{
    const uint8_t *lock = coins[0].owner.key;
    return (struct phantom_tx){
        .input_cnt = 2,
        .inputs = {chain_input(&coins[0]), chain_input(&coins[1])},
        .output_cnt = 2,
        .outputs = {{.value = 10000, .lock = lock}, {.value = coins[0].value + coins[1].value - 10000 - CHAIN_FEE, .lock = lock}}};
}

/* Signs and encodes without sorting. */
static void encode(struct phantom_tx tx)
{
    uint8_t id[32], signature[64];
    phantom_tx_id(&tx, c->genesis.hash, id);
    assert_true(phantom_schnorr_sign(coins[0].owner.secret, id, NULL, signature));
    for (uint32_t i = 0; i < tx.input_cnt; i++)
        if (!tx.witnesses[i].bytes) tx.witnesses[i] = (struct dsdn_view){signature, 64};
    CHAIN_MUST(phantom_tx_encode(&tx, payload, sizeof payload, &len, &chain_error));
}

static int check(void)
{
    return phantom_check(c->genesis.hash, PHANTOM_TYPE_utxo_tx_submitted, 1, payload, len, &chain_error);
}

static void assert_invalid(struct phantom_tx tx, int code, const char *words)
{
    encode(tx);
    assert_int_equal(check(), code);
    if (!strstr(chain_error.message, words)) fail_msg("\"%s\" lacks \"%s\"", chain_error.message, words);
    chain_add_payload(c, PHANTOM_TYPE_utxo_tx_submitted, payload, len);
    assert_int_equal(chain_try_anchor(c), code);
}

static dsdn_outcome outcome_of(struct phantom_tx tx)
{
    encode(tx);
    dsdn_outcome expected = phantom_preview(c->s, PHANTOM_TYPE_utxo_tx_submitted, payload, len);
    chain_add_payload(c, PHANTOM_TYPE_utxo_tx_submitted, payload, len);
    assert_int_equal(chain_anchor(c), expected);
    return expected;
}

static void test_invalid_transactions_say_why(void **state)
{
    (void)state;
    struct phantom_tx tx = payment();
    tx.input_cnt = 0;
    assert_invalid(tx, DSDN_E_MALFORMED, "no input");
    tx = payment(), tx.output_cnt = 0;
    assert_invalid(tx, DSDN_E_MALFORMED, "no output");
    tx = payment(), tx.inputs[0] = tx.inputs[1], tx.inputs[1] = chain_input(&coins[0]);
    assert_invalid(tx, DSDN_E_MALFORMED, "inputs are not sorted");
    tx = payment(), tx.outputs[0].value = tx.outputs[1].value + 1;
    assert_invalid(tx, DSDN_E_MALFORMED, "outputs are not sorted");
    tx = payment(), tx.witnesses[1] = (struct dsdn_view){coins[0].id, 32};
    assert_invalid(tx, DSDN_E_MALFORMED, "input 1: the signature has 32 bytes");
    tx = payment(), tx.inputs[1].lock = phantom_profile(c->s)->founder_lock;
    assert_invalid(tx, DSDN_E_SIGNATURE, "input 1: the signature does not verify");
    tx = payment(), tx.inputs[1] = tx.inputs[0];
    assert_invalid(tx, DSDN_E_MALFORMED, "one output twice");

    /* A replay that skips the check must not count that input twice either. */
    c->unchecked = true;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(BAD_FORM));

    tx = payment(), tx.outputs[0].datum = (struct dsdn_view){payload, 33};
    assert_int_equal(phantom_tx_encode(&tx, payload, sizeof payload, &len, NULL), DSDN_E_MALFORMED);
    tx = payment();
    assert_int_equal(phantom_tx_encode(&tx, payload, 100, &len, NULL), DSDN_E_TOO_LARGE);
}

static void test_every_byte_is_bound(void **state)
{
    (void)state;
    static struct phantom_tx decoded;
    uint8_t again[1024];
    uint32_t whole;
    encode(payment());
    assert_int_equal(check(), 0);
    assert_int_equal(phantom_check(coins[0].id, PHANTOM_TYPE_utxo_tx_submitted, 1, payload, len, NULL), DSDN_E_SIGNATURE);
    assert_int_equal(phantom_tx_decode(payload, len, &decoded, NULL), 0);
    assert_int_equal(phantom_tx_encode(&decoded, again, sizeof again, &whole, NULL), 0);
    assert_int_equal(whole, len);
    assert_memory_equal(again, payload, len);
    for (uint32_t i = 0; i < whole; i++) {
        payload[i] ^= 1;
        assert_int_not_equal(check(), 0);
        payload[i] ^= 1;
    }
    for (len = 0; len <= whole + 1; len++) assert_int_equal(check(), len == whole ? 0 : DSDN_E_MALFORMED);
}

static void test_refusals_leave_the_coins(void **state)
{
    (void)state;
    struct chain_account thief = chain_account(2);
    struct phantom_tx tx = payment();
    tx.inputs[0].value++;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(INPUT_DIFFERS));
    tx = payment(), tx.inputs[0].datum = (struct dsdn_view){thief.key, 1};
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(INPUT_DIFFERS));
    tx = payment(), tx.inputs[1].index = 1;
    assert_int_equal(outcome_of(tx), DSDN_OUTCOME_CONFLICT);
    tx = payment(), tx.outputs[0].value--;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(DUST));
    tx = payment(), tx.outputs[0].shard = 1;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(SHARD_CLOSED));
    tx = payment(), tx.outputs[1].value += CHAIN_FEE + 1;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(OVERSPENT));
    tx = payment(), tx.outputs[0].value = tx.outputs[1].value = UINT64_C(1) << 63; /* the sum is 0 in 64 bits */
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(OVERSPENT));

    uint8_t id[32];
    tx = payment(), tx.inputs[0].lock = tx.inputs[1].lock = thief.key;
    chain_add_tx(c, &tx, &thief, id);
    assert_int_equal(chain_anchor(c), PHANTOM_REFUSE(INPUT_DIFFERS));

    tx = payment(), tx.outputs[1].value += CHAIN_FEE - 10 * len + 1;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(FEE_TOO_LOW));
    tx.outputs[1].value--;
    tx.not_before = phantom_ledger(c->s)->index + 1;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(TOO_EARLY));
    assert_int_equal(chain_balance(c, 1, NULL), coins[0].value + coins[1].value);

    assert_int_equal(outcome_of(tx), DSDN_OUTCOME_OK);
    assert_int_equal(chain_supply(c).held, 10 * len);
    assert_int_equal(outcome_of(tx), DSDN_OUTCOME_CONFLICT);
}

static void test_the_supply_check_notices_one_unit(void **state)
{
    (void)state;
    struct phantom_supply supply;
    struct phantom_row_output *row = phantom_output_edit(dsdn_engine_state_for_restore(c->engine), 0);
    row->value++;
    assert_int_equal(phantom_supply_check(c->s, &supply, NULL), DSDN_E_ROOT);
    row->value--;
}

/* ---- predicates ---- */

#define THRESHOLD(need, of) {.kind = PHANTOM_NODE_THRESHOLD, .m = (need), .n = (of)}

static struct phantom_tx spend;
static uint8_t spend_id[32];

/* Locks the coins with the predicate, and prepares `spend`. */
static void lock_with(const struct phantom_predicate *p)
{
    static uint8_t lock[32], id[32];
    struct phantom_tx tx = payment();
    phantom_predicate_lock(p, lock);
    tx.outputs[1].kind = PHANTOM_LOCK_PREDICATE;
    tx.outputs[1].lock = lock;
    assert_int_equal(outcome_of(tx), DSDN_OUTCOME_OK);
    phantom_tx_id(&tx, c->genesis.hash, id);
    spend = (struct phantom_tx){.input_cnt = 1,
                                .inputs = {{id, 1, tx.outputs[1].value, PHANTOM_LOCK_PREDICATE, lock, {0}}},
                                .output_cnt = 1,
                                .outputs = {{.value = tx.outputs[1].value - CHAIN_FEE, .lock = coins[0].owner.key}}};
    phantom_tx_id(&spend, c->genesis.hash, spend_id);
}

static struct phantom_tx with_witness(const struct phantom_predicate *p)
{
    static uint8_t witness[PHANTOM_WITNESS_MAX];
    uint32_t witness_len;
    CHAIN_MUST(phantom_predicate_encode(p, witness, &witness_len, &chain_error));
    spend.witnesses[0] = (struct dsdn_view){witness, witness_len};
    return spend;
}

static void test_hash_time_lock(void **state)
{
    (void)state;
    struct chain_account buyer = chain_account(2), seller = chain_account(3);
    uint8_t secret[32] = "the preimage", hash[32], signature[64];
    phantom_blake3(secret, 32, hash);
    struct phantom_predicate p = {7, {THRESHOLD(1, 2),
                                      THRESHOLD(2, 2), {PHANTOM_NODE_KEY, .hash = seller.key}, {PHANTOM_NODE_PREIMAGE, .hash = hash},
                                      THRESHOLD(2, 2), {PHANTOM_NODE_KEY, .hash = buyer.key}, {PHANTOM_NODE_AFTER, .index = 100}}};
    lock_with(&p);
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "not satisfied");

    assert_true(phantom_schnorr_sign(seller.secret, spend_id, NULL, signature));
    p.nodes[2].proof = signature;
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "not satisfied");
    p.nodes[3].proof = hash;
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "the preimage for node 3");
    p.nodes[3].proof = secret;
    encode(with_witness(&p));
    assert_int_equal(check(), 0);
    p.nodes[5].proof = signature;
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "the signature for node 5");

    p.nodes[2].proof = p.nodes[3].proof = NULL;
    for (spend.not_before = 99; spend.not_before <= 100; spend.not_before++) {
        phantom_tx_id(&spend, c->genesis.hash, spend_id);
        assert_true(phantom_schnorr_sign(buyer.secret, spend_id, NULL, signature));
        encode(with_witness(&p));
        assert_int_equal(check(), spend.not_before == 100 ? 0 : DSDN_E_SIGNATURE);
    }
    spend.not_before = 100;
    p.nodes[6].index = 50;
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "does not match the lock");
    p.nodes[6].index = 100;
    assert_int_equal(outcome_of(with_witness(&p)), PHANTOM_REFUSE(TOO_EARLY));
    chain_skip(c, 100);
    chain_anchor(c);
    assert_int_equal(outcome_of(with_witness(&p)), DSDN_OUTCOME_OK);
}

static void test_next_fixes_the_first_output(void **state)
{
    (void)state;
    struct chain_account heir = chain_account(2);
    const struct phantom_rec_output wanted = {.value = 200 * PHANTOM_COIN, .lock = heir.key, .datum = {(const uint8_t *)"state", 5}};
    struct phantom_predicate p = {1, {{PHANTOM_NODE_NEXT, .output = wanted}}};
    lock_with(&p);
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "not satisfied");
    spend.outputs[0] = wanted, spend.outputs[0].value--;
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "not satisfied");
    spend.outputs[0] = wanted, spend.outputs[0].datum.len--;
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "not satisfied");
    spend.outputs[0] = wanted, spend.outputs[0].shard++;
    assert_invalid(with_witness(&p), DSDN_E_SIGNATURE, "not satisfied");
    spend.outputs[0] = wanted, spend.outputs[0].value++;
    assert_int_equal(outcome_of(with_witness(&p)), DSDN_OUTCOME_OK);
}

static void assert_shape(struct phantom_predicate p, const char *fault)
{
    assert_int_equal(phantom_predicate_encode(&p, payload, &len, &chain_error), fault ? DSDN_E_MALFORMED : 0);
    if (fault) assert_non_null(strstr(chain_error.message, fault));
    else assert_int_equal(phantom_predicate_decode(payload, len, &p, NULL), 0);
}

static void test_limits_of_a_predicate(void **state)
{
    (void)state;
    const struct phantom_predicate_node one = THRESHOLD(1, 1), leaf = {PHANTOM_NODE_KEY, .hash = coins[0].id, .proof = payload + 4096};
    assert_shape((struct phantom_predicate){0}, "incomplete");
    assert_shape((struct phantom_predicate){2, {THRESHOLD(1, 2), leaf}}, "incomplete");
    assert_shape((struct phantom_predicate){2, {leaf, leaf}}, "follow the end");
    assert_shape((struct phantom_predicate){2, {THRESHOLD(0, 1), leaf}}, "threshold");
    assert_shape((struct phantom_predicate){2, {THRESHOLD(2, 1), leaf}}, "threshold");
    assert_shape((struct phantom_predicate){5, {one, one, one, one, leaf}}, "3 levels");
    struct phantom_predicate p = {1, {THRESHOLD(16, 16)}};
    for (int i = 0; i < 16; i++) p.nodes[p.cnt++] = one, p.nodes[p.cnt++] = one, p.nodes[p.cnt++] = leaf;
    assert_shape(p, NULL);
    p = (struct phantom_predicate){1, {THRESHOLD(1, 17)}};
    while (p.cnt < 18) p.nodes[p.cnt++] = leaf;
    assert_shape(p, "16 leaves");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_invalid_transactions_say_why), TEST(test_every_byte_is_bound), TEST(test_refusals_leave_the_coins),
        TEST(test_the_supply_check_notices_one_unit), TEST(test_hash_time_lock), TEST(test_next_fixes_the_first_output),
        TEST(test_limits_of_a_predicate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
