/* Transactions and predicates: what is accepted, and the reason for each refusal. */
#include "tests/phantom/chain.h"

#include "products/phantom/rules/ledger/predicate.h"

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

static void test_inputs_and_outputs_are_ordered_field_by_field(void **state)
{
    (void)state;
    static const uint8_t low[32] = {1, 1}, high[32] = {1, 1, [31] = 1}, nine[1] = {9};
    const struct phantom_rec_output outputs[] = {{1, 1, 1, high, {high, 32}},   {256, 0, 1, high, {high, 32}},
                                                 {256, 1, 0, high, {high, 32}}, {256, 1, 1, low, {high, 32}},
                                                 {256, 1, 1, high, {nine, 1}},  {256, 1, 1, high, {low, 32}},
                                                 {256, 1, 1, high, {high, 32}}};
    for (int i = 0; i < 7; i++)
        for (int j = 0; j < 7; j++) {
            int order = phantom_output_compare(&outputs[i], &outputs[j]);
            assert_true((order < 0) == (i < j) && (order > 0) == (i > j));
        }
    struct phantom_tx tx = {.input_cnt = 3,
                            .inputs = {{.id = high}, {.id = low, .index = 256}, {.id = low, .index = 1}},
                            .witnesses = {{low, 2}, {low, 1}, {low, 0}}};
    phantom_tx_sort(&tx);
    assert_true(tx.inputs[0].index == 1 && tx.inputs[2].id == high);
    for (size_t i = 0; i < 3; i++) assert_int_equal(tx.witnesses[i].len, i);
}

static void test_an_input_repeats_the_kind_and_datum_and_has_a_witness(void **state)
{
    (void)state;
    uint8_t id[32], datum[32] = {1};
    struct phantom_tx tx = payment();
    encode(tx);
    len -= 65;
    payload[len - 66] = 1;
    assert_int_equal(check(), DSDN_E_MALFORMED);
    assert_non_null(strstr(chain_error.message, "one witness for each input"));
    tx.witnesses[0] = (struct dsdn_view){payload + 4096, 65};
    assert_invalid(tx, DSDN_E_MALFORMED, "has 65 bytes");
    tx = payment(), tx.outputs[1].value += CHAIN_FEE;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(FEE_TOO_LOW));

    tx.outputs[0].value = PHANTOM_COIN;
    tx.outputs[0].datum = (struct dsdn_view){datum, 32};
    tx.outputs[1] = tx.outputs[0]; /* equal outputs are in order */
    assert_int_equal(outcome_of(tx), DSDN_OUTCOME_OK);
    phantom_tx_id(&tx, c->genesis.hash, id);
    tx = payment(), tx.input_cnt = tx.output_cnt = 1;
    tx.inputs[0] = (struct phantom_rec_input){
        id, 1, PHANTOM_COIN, PHANTOM_LOCK_PREDICATE, coins[0].owner.key, {datum, 32}};
    c->unchecked = true;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(INPUT_DIFFERS));
    tx.inputs[0].kind = PHANTOM_LOCK_KEY;
    datum[31] = 1;
    assert_int_equal(outcome_of(tx), PHANTOM_REFUSE(INPUT_DIFFERS));
    datum[31] = 0;
    assert_int_equal(outcome_of(tx), DSDN_OUTCOME_OK);
}

static void test_a_transaction_has_at_most_65000_bytes(void **state)
{
    (void)state;
    static uint8_t bytes[65001];
    struct phantom_tx tx = payment();
    for (tx.input_cnt = 0; tx.input_cnt < 31; tx.input_cnt++) {
        tx.inputs[tx.input_cnt] = chain_input(&coins[0]);
        tx.inputs[tx.input_cnt].index = tx.input_cnt;
        tx.witnesses[tx.input_cnt] = (struct dsdn_view){payload, 2048};
    }
    const uint32_t last = 2048 - (phantom_tx_len(&tx) - 65000);
    tx.witnesses[30].len = last + 1;
    assert_int_equal(phantom_tx_encode(&tx, bytes, sizeof bytes, &len, NULL), DSDN_E_TOO_LARGE);
    tx.witnesses[30].len = last;
    assert_int_equal(phantom_tx_encode(&tx, bytes, sizeof bytes, &len, NULL), DSDN_OK);
    assert_int_equal(phantom_tx_decode(bytes, 65000, &tx, NULL), DSDN_OK);
    assert_int_equal(phantom_preview(c->s, PHANTOM_TYPE_utxo_tx_submitted, bytes, 65000),
                     DSDN_OUTCOME_CONFLICT);
    dsdn_varint_put(bytes + 65000 - last - 2, last + 1);
    assert_int_equal(phantom_tx_decode(bytes, 65001, &tx, NULL), DSDN_E_TOO_LARGE);
    assert_int_equal(phantom_preview(c->s, PHANTOM_TYPE_utxo_tx_submitted, bytes, 65001),
                     PHANTOM_REFUSE(BAD_FORM));
}

static void test_the_encoding_of_a_predicate(void **state)
{
    (void)state;
    /* One of after(5) and after(7). */
    uint8_t bytes[22] = {0, 0, 1, 2, 3, 5, [13] = 3, 7}, lock[32], expected[32];
    struct phantom_predicate p;
    for (size_t n = 0; n <= sizeof bytes; n++)
        assert_int_equal(phantom_predicate_decode(bytes, n, &p, NULL),
                         n < sizeof bytes ? DSDN_E_MALFORMED : 0);
    phantom_predicate_lock(&p, lock);
    phantom_blake3_tagged("phantom/predicate/1", bytes, sizeof bytes, expected);
    assert_memory_equal(lock, expected, 32);
    for (uint64_t at = 4; at <= 8; at++)
        assert_int_equal(phantom_predicate_verify(&p, lock, at, NULL, NULL), at < 5 ? DSDN_E_SIGNATURE : 0);
    bytes[0] = 1;
    assert_int_equal(phantom_predicate_decode(bytes, sizeof bytes, &p, NULL), DSDN_E_MALFORMED);
    bytes[0] = 0, bytes[4] = 5;
    assert_int_equal(phantom_predicate_decode(bytes, sizeof bytes, &p, NULL), DSDN_E_MALFORMED);
    p = (struct phantom_predicate){1, {{.kind = PHANTOM_NODE_NEXT, .output = {.value = 5, .lock = lock}}}};
    assert_int_equal(phantom_predicate_verify(&p, lock, 0, &p.nodes[0].output, NULL), 0);
    assert_int_equal(phantom_predicate_verify(&p, lock, 0, NULL, NULL), DSDN_E_SIGNATURE);
}

static void test_derived_events_must_fit_the_committee(void **state)
{
    (void)state;
    static const struct {
        uint8_t mask, cnt, distances[2];
        bool valid;
    } anchors[] = {{1, 1, {1}, true},  {1, 1, {8}, true},  {1, 1, {0}, false},   {1, 1, {9}, false},
                   {2, 1, {1}, false}, {1, 0, {1}, false}, {1, 2, {1, 1}, false}};
    for (size_t i = 0; i < sizeof anchors / sizeof *anchors; i++) {
        const struct phantom_ev_anchor_finalized e = {
            0, anchors[i].mask, {anchors[i].distances, anchors[i].cnt}};
        chain_start_bundle(c, PHANTOM_TYPE_anchor_finalized, &e);
        chain_anchor(c);
        assert_int_equal(c->prepared.outcomes[0],
                         anchors[i].valid ? DSDN_OUTCOME_OK : PHANTOM_REFUSE(BAD_FORM));
    }
    chain_vertex(c, 1);
    chain_anchor(c);
    assert_int_equal(c->prepared.outcomes[0], PHANTOM_REFUSE(BAD_FORM));
    assert_int_equal(phantom_preview(c->s, PHANTOM_TYPE_vertex_ordered, payload, 33),
                     DSDN_OUTCOME_NOT_AUTHORISED);
}

static void test_the_supply_check_covers_the_balances_and_the_cap(void **state)
{
    (void)state;
    struct dsdn_state *s = dsdn_engine_state_for_restore(c->engine);
    struct phantom_supply supply;
    phantom_profile_edit(s, 0)->cap = phantom_ledger(s)->minted;
    uint64_t *figures[] = {&phantom_shard_row(s, PHANTOM_HUB)->balance, &phantom_profile_edit(s, 0)->cap};
    for (size_t i = 0; i < 2; i++) {
        --*figures[i];
        assert_int_equal(phantom_supply_check(s, &supply, NULL), DSDN_E_ROOT);
        ++*figures[i];
    }
    phantom_profile_edit(s, 0)->cap *= 2;
    const struct chain_coin coin = chain_mine(c, 1);
    for (int age = 1; age <= 3; age++, chain_anchor(c))
        assert_int_equal(chain_supply(c).immature, age < 3 ? coin.value : 0);
}

static void test_fields_beyond_their_range_are_not_encoded(void **state)
{
    static const uint8_t zeros[PHANTOM_WITNESS_MAX + 1];
    static struct phantom_tx bad[7];
    static struct phantom_predicate trees[5];
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) bad[i] = payment();
    bad[0].input_cnt = bad[1].output_cnt = PHANTOM_TX_ITEMS_MAX + 1;
    bad[2].inputs[1].kind = bad[3].outputs[1].kind = 2;
    bad[4].inputs[1].datum = (struct dsdn_view){zeros, 33};
    bad[5].witnesses[1] = (struct dsdn_view){zeros, sizeof zeros};
    bad[6].outputs[1].shard = 64;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(phantom_tx_encode(&bad[i], payload, sizeof payload, &len, NULL), DSDN_E_MALFORMED);

    for (size_t i = 0; i < sizeof trees / sizeof *trees; i++)
        trees[i] = (struct phantom_predicate){
            1, {{.kind = PHANTOM_NODE_NEXT, .hash = zeros, .output = {1, 63, 1, zeros, {zeros, 32}}}}};
    trees[1].nodes[0].kind++;
    trees[2].nodes[0].output.shard++;
    trees[3].nodes[0].output.kind++;
    trees[4].nodes[0].output.datum.len++;
    for (size_t i = 0; i < sizeof trees / sizeof *trees; i++)
        assert_int_equal(phantom_predicate_encode(&trees[i], payload, &len, NULL),
                         i ? DSDN_E_MALFORMED : DSDN_OK);
    assert_true(phantom_predicate_decode(zeros, 1 + 3 * (PHANTOM_PREDICATE_NODES + 1), trees, &chain_error) &&
                strstr(chain_error.message, "too many nodes"));
    for (uint8_t kind = PHANTOM_NODE_KEY; kind <= PHANTOM_NODE_PREIMAGE; kind++)
        assert_int_equal(phantom_predicate_decode((uint8_t[33]){0, kind}, 33, trees, NULL), DSDN_E_MALFORMED);
}

static void test_a_surplus_witness_is_refused(void **state)
{
    struct phantom_tx tx;
    (void)state;
    encode(payment());
    payload[len - 2 * 65 - 1]++;
    payload[len++] = 0;
    assert_int_equal(check(), DSDN_E_MALFORMED);
    assert_int_equal(phantom_tx_decode(payload, len, &tx, NULL), DSDN_E_MALFORMED);
}

static void test_an_input_cannot_understate_its_output(void **state)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(c->engine);
    struct phantom_row_output *row = phantom_output_edit(s, 0), saved = *row;
    struct phantom_supply supply;
    (void)state;
    encode(payment());
    for (int n = 0; n < 3; n++, *row = saved) {
        row->value += n == 0;
        row->kind = n == 1;
        row->datum_len = n == 2;
        assert_int_equal(phantom_preview(s, PHANTOM_TYPE_utxo_tx_submitted, payload, len),
                         PHANTOM_REFUSE(INPUT_DIFFERS));
    }
    row->value--;
    assert_int_equal(phantom_supply_check(s, &supply, NULL), DSDN_E_ROOT);
    row->value++;
    phantom_shard_row(s, PHANTOM_HUB)->balance++;
    assert_int_equal(phantom_supply_check(s, &supply, NULL), DSDN_E_ROOT);
    phantom_shard_row(s, PHANTOM_HUB)->balance--;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_invalid_transactions_say_why),
        TEST(test_every_byte_is_bound),
        TEST(test_refusals_leave_the_coins),
        TEST(test_the_supply_check_notices_one_unit),
        TEST(test_hash_time_lock),
        TEST(test_next_fixes_the_first_output),
        TEST(test_limits_of_a_predicate),
        TEST(test_inputs_and_outputs_are_ordered_field_by_field),
        TEST(test_an_input_repeats_the_kind_and_datum_and_has_a_witness),
        TEST(test_a_transaction_has_at_most_65000_bytes),
        TEST(test_the_encoding_of_a_predicate),
        TEST(test_derived_events_must_fit_the_committee),
        TEST(test_the_supply_check_covers_the_balances_and_the_cap),
        cmocka_unit_test_setup_teardown(test_fields_beyond_their_range_are_not_encoded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_surplus_witness_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_input_cannot_understate_its_output, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
