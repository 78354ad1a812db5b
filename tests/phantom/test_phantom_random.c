/* Random transactions in and between shards, compared event by event with a naive twin.
 *
 *     test_phantom_random [TRANSACTIONS [SEED [SIGNED]]]
 *
 * Two runs have no real signatures and skip the stateless check.  A third has SIGNED transactions with signatures, and checks every
 * event.  A tenth of the relayed events is lost. */
#include "tests/phantom/linked.h"
#include "tests/support/random.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { COINS_MAX = 4096, COINS_AIM = 100, MOVING_MAX = 65536, OWNERS = 16 };

static uint64_t transactions = 20000, seed = 33, signed_transactions = 2000;
static struct chain_account owners[OWNERS]; /* of all coins in the run with signatures */
static struct linked *net;

static uint64_t below(uint64_t n)
{
    return (test_random(&seed) >> 8) % n;
}

/* ---- the twin: lists, searched from the start ---- */

struct coin {
    uint8_t id[32], lock[32];
    uint32_t index, source, destination;
    uint64_t value, mature_at, number;
};

static struct twin {
    struct coin coins[PHANTOM_SHARDS_MAX][COINS_MAX], spent[PHANTOM_SHARDS_MAX], moving[MOVING_MAX];
    uint32_t cnt[PHANTOM_SHARDS_MAX], moving_cnt;
    uint64_t sent[PHANTOM_SHARDS_MAX][PHANTOM_SHARDS_MAX], fees, minted, applied, crossed, conflicts, refused, invalid;
} *twin;

static void add_coin(uint32_t shard, struct coin coin)
{
    assert_true(twin->cnt[shard] < COINS_MAX);
    twin->coins[shard][twin->cnt[shard]++] = coin;
}

static struct coin *find_coin(uint32_t shard, const struct phantom_rec_input *input)
{
    for (struct coin *coin = twin->coins[shard]; coin < twin->coins[shard] + twin->cnt[shard]; coin++)
        if (coin->index == input->index && !memcmp(coin->id, input->id, 32)) return coin;
    return NULL;
}

static dsdn_outcome twin_judge(uint32_t shard, uint64_t now, const struct phantom_tx *tx, uint32_t len, uint64_t *fee)
{
    __extension__ __int128 left = 0;
    bool immature = false;
    for (uint32_t i = 0; i < tx->input_cnt; i++)
        for (uint32_t k = 0; k < i; k++)
            if (tx->inputs[i].index == tx->inputs[k].index && !memcmp(tx->inputs[i].id, tx->inputs[k].id, 32)) return PHANTOM_REFUSE(BAD_FORM);
    for (uint32_t i = 0; i < tx->input_cnt; i++) {
        const struct coin *coin = find_coin(shard, &tx->inputs[i]);
        if (!coin) return DSDN_OUTCOME_CONFLICT;
        if (coin->value != tx->inputs[i].value || memcmp(coin->lock, tx->inputs[i].lock, 32) != 0) return PHANTOM_REFUSE(INPUT_DIFFERS);
        immature |= coin->mature_at > now;
        left += coin->value;
    }
    if (immature) return PHANTOM_REFUSE(IMMATURE);
    if (tx->not_before > now) return PHANTOM_REFUSE(TOO_EARLY);
    for (uint32_t i = 0; i < tx->output_cnt; i++) {
        if (tx->outputs[i].value < 10000) return PHANTOM_REFUSE(DUST);
        if (tx->outputs[i].shard >= net->shard_cnt) return PHANTOM_REFUSE(SHARD_CLOSED);
        left -= tx->outputs[i].value;
    }
    *fee = (uint64_t)left;
    return left < 0 ? PHANTOM_REFUSE(OVERSPENT) : left < 10 * len ? PHANTOM_REFUSE(FEE_TOO_LOW) : DSDN_OUTCOME_OK;
}

static dsdn_outcome twin_tx(const struct chain *c, uint32_t shard, const struct dsdn_op *op)
{
    static struct phantom_tx tx;
    uint64_t fee = 0;
    struct coin made = {.source = shard};
    assert_int_equal(phantom_tx_decode(op->payload, op->len, &tx, NULL), 0);
    dsdn_outcome outcome = twin_judge(shard, dsdn_head(c->s)->time_ms, &tx, op->len, &fee);
    ++*(!outcome ? &twin->applied : outcome == DSDN_OUTCOME_CONFLICT ? &twin->conflicts : &twin->refused);
    if (outcome) return outcome;
    twin->fees += fee;
    for (uint32_t i = 0; i < tx.input_cnt; i++) {
        struct coin *coin = find_coin(shard, &tx.inputs[i]);
        twin->spent[shard] = *coin;
        *coin = twin->coins[shard][--twin->cnt[shard]];
    }
    phantom_tx_id(&tx, c->genesis.hash, made.id);
    for (; made.index < tx.output_cnt; made.index++) {
        made.value = tx.outputs[made.index].value;
        made.destination = tx.outputs[made.index].shard;
        memcpy(made.lock, tx.outputs[made.index].lock, 32);
        if (made.destination == shard) {
            add_coin(shard, made);
            continue;
        }
        made.number = twin->sent[shard][made.destination]++;
        assert_true(twin->moving_cnt < MOVING_MAX);
        twin->moving[twin->moving_cnt++] = made;
    }
    return outcome;
}

/* Only the numbers are read from the event: each must be on its way, and then no longer is. */
static void twin_import(const struct chain *c, uint32_t shard, const struct dsdn_op *op)
{
    struct phantom_ev_outputs_imported e = {0};
    uint32_t found = 0;
    assert_true(phantom_decode_outputs_imported(op->payload, op->payload + op->len, 1, &e));
    for (uint32_t i = twin->moving_cnt; i-- > 0;) {
        struct coin *coin = &twin->moving[i];
        if (coin->source != e.source || coin->destination != shard || coin->number - e.first >= e.outputs.count) continue;
        uint8_t name[41] = {[32] = e.source};
        memcpy(name, c->genesis.hash, 32);
        dsdn_store64(name + 33, coin->number);
        phantom_blake3_tagged("phantom/import/1", name, sizeof name, coin->id);
        coin->index = 0;
        add_coin(shard, *coin);
        *coin = twin->moving[--twin->moving_cnt];
        found++;
    }
    assert_int_equal(found, e.outputs.count);
    twin->crossed += found;
}

static void twin_mint(const struct chain *c)
{
    struct coin coin = {.value = 125 * PHANTOM_COIN, .mature_at = dsdn_head(c->s)->time_ms + 3};
    memcpy(coin.id, phantom_mint(c->s)->tip, 32);
    memcpy(coin.lock, owners[0].key, 32);
    add_coin(PHANTOM_HUB, coin);
    twin->minted += coin.value;
}

static void twin_follow(const struct chain *c)
{
    uint32_t shard = (uint32_t)phantom_profile(c->s)->shard;
    for (uint32_t i = 0; i < c->prepared.op_cnt; i++) {
        const struct dsdn_op *op = &c->prepared.ops[i];
        if (op->event == phantom_EVENT_utxo_tx_submitted) assert_int_equal(c->prepared.outcomes[i], twin_tx(c, shard, op));
        if (op->event == phantom_EVENT_outputs_imported && !c->prepared.outcomes[i]) twin_import(c, shard, op);
        if (op->event == phantom_EVENT_mint_submitted) twin_mint(c);
    }
    assert_int_equal(chain_supply(c).output_cnt, twin->cnt[shard]);
}

/* ---- the load ---- */

static void spoil(struct phantom_tx *tx, uint32_t shard)
{
    const struct coin *spent = &twin->spent[shard];
    switch (below(40)) {
    case 0: tx->inputs[0].value++; break;
    case 1: tx->inputs[0].lock = tx->inputs[0].id; break;
    case 2: tx->inputs[0] = (struct phantom_rec_input){spent->id, spent->index, spent->value, 0, spent->lock, {0}}; break;
    case 3: tx->inputs[tx->input_cnt++] = tx->inputs[0]; break;
    case 4: tx->outputs[0].value += below(2 * CHAIN_FEE); break;
    case 5: tx->outputs[0].value = below(2) ? UINT64_MAX - below(CHAIN_FEE) : 9999; break;
    case 6: tx->outputs[0].shard = 63; break;
    case 7: tx->not_before = phantom_ledger(net->shards[shard]->s)->index + below(2); break;
    default: break;
    }
}

static const struct chain_account *owner_of(const uint8_t lock[32])
{
    for (uint32_t i = 0; i < OWNERS; i++)
        if (dsdn_equal32(owners[i].key, lock)) return &owners[i];
    return NULL;
}

/* Says whether the stateless check must accept the transaction.  In one of 20, a signature is by another key or has a wrong bit. */
static bool sign(struct phantom_tx *tx, const uint8_t genesis[32])
{
    static uint8_t signatures[5][64];
    uint8_t id[32];
    bool valid = true;
    phantom_tx_id(tx, genesis, id);
    uint64_t fault = below(40), at = below(tx->input_cnt);
    for (uint32_t i = 0; i < tx->input_cnt; i++) {
        const struct chain_account *owner = owner_of(tx->inputs[i].lock), *signer = owner ? owner : owners;
        if (i == at && fault == 0) signer = signer == owners ? owners + 1 : owners;
        CHAIN_MUST(!phantom_schnorr_sign(signer->secret, id, NULL, signatures[i]));
        if (i == at && fault == 1) signatures[i][below(64)] ^= (uint8_t)(1u << below(8));
        tx->witnesses[i] = (struct dsdn_view){signatures[i], 64};
        valid &= owner && (i == 0 || phantom_input_compare(&tx->inputs[i - 1], &tx->inputs[i]));
    }
    return valid && fault > 1;
}

static void add_random_tx(uint32_t shard)
{
    static struct phantom_tx tx;
    static uint8_t payload[4096], locks[4][32], signature[64];
    const struct chain *chain = net->shards[shard];
    bool crowded = twin->cnt[shard] > COINS_AIM;
    uint64_t left = 0;
    uint32_t len;
    tx.input_cnt = 1 + (uint32_t)below(crowded ? 4 : twin->cnt[shard] > 4 ? 2 : 1);
    tx.output_cnt = 1 + (uint32_t)below(crowded ? 2 : 4);
    tx.not_before = 0;
    for (uint32_t i = 0; i < tx.input_cnt; i++) {
        const struct coin *coin = &twin->coins[shard][below(twin->cnt[shard])];
        tx.inputs[i] = (struct phantom_rec_input){coin->id, coin->index, coin->value, 0, coin->lock, {0}};
        left += coin->value;
    }
    left -= left > CHAIN_FEE ? CHAIN_FEE : 0;
    for (uint32_t i = 0; i < tx.output_cnt; i++) {
        uint64_t value = left / (tx.output_cnt - i);
        bool abroad = below(shard == PHANTOM_HUB ? 3 : 6) == 0;
        if (chain->unchecked) dsdn_store64(locks[i], test_random(&seed));
        else memcpy(locks[i], owners[below(OWNERS)].key, 32);
        tx.outputs[i] = (struct phantom_rec_output){.value = value, .shard = (uint8_t)(abroad ? below(net->shard_cnt) : shard), .lock = locks[i]};
        left -= value;
    }
    spoil(&tx, shard);
    for (uint32_t i = 0; i < tx.input_cnt; i++) tx.witnesses[i] = (struct dsdn_view){signature, 64};
    phantom_tx_sort(&tx);
    bool valid = chain->unchecked || sign(&tx, chain->genesis.hash);
    CHAIN_MUST(phantom_tx_encode(&tx, payload, sizeof payload, &len, &chain_error));
    if (valid) chain_add_payload(net->shards[shard], PHANTOM_TYPE_utxo_tx_submitted, payload, len);
    else assert_int_not_equal(phantom_check(chain->genesis.hash, PHANTOM_TYPE_utxo_tx_submitted, 1, payload, len, NULL), DSDN_OK);
    twin->invalid += !valid;
}

static bool lose_some(uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    (void)shard, (void)type, (void)payload, (void)len;
    return below(10) == 0;
}

static uint64_t compare_outputs(uint32_t shard)
{
    uint64_t sum = 0;
    for (const struct coin *coin = twin->coins[shard]; coin < twin->coins[shard] + twin->cnt[shard]; coin++) {
        struct chain_coin wanted = {.index = coin->index};
        memcpy(wanted.id, coin->id, 32);
        const struct phantom_row_output *row = chain_output(net->shards[shard], &wanted);
        assert_non_null(row);
        assert_int_equal(row->value, coin->value);
        assert_memory_equal(row->lock, coin->lock, 32);
        sum += coin->value;
    }
    return sum;
}

static void run(uint32_t shards, uint32_t seats, uint64_t count, bool with_signatures)
{
    for (uint32_t i = 0; i < OWNERS; i++) owners[i] = chain_account(LINKED_RICH + i);
    net = linked_new(shards, seats, 1);
    assert_non_null(twin = calloc(1, sizeof *twin));
    struct chain *hub = net->shards[PHANTOM_HUB];
    struct coin first = {.value = net->rich.value};
    memcpy(first.id, net->rich.id, 32);
    memcpy(first.lock, net->rich.owner.key, 32);
    add_coin(PHANTOM_HUB, first);
    net->applied = twin_follow;
    net->lose = lose_some;
    for (uint32_t n = 0; n < shards; n++) net->shards[n]->unchecked = !with_signatures;

    for (uint64_t made = 0; made < count; linked_step(net)) {
        uint8_t hash[32];
        struct phantom_ev_mint_submitted mint = chain_solve(hub, owners[0].key, hash);
        if (below(4) == 0) chain_add(hub, PHANTOM_TYPE_mint_submitted, &mint);
        for (uint32_t n = 0; n < shards; n++)
            for (uint32_t i = 0; i < (twin->cnt[n] + 2) / 3; i++, made++) add_random_tx(n);
    }
    linked_settle(net);

    uint64_t outputs = 0, held = 0;
    for (uint32_t n = 0; n < shards; n++) {
        outputs += compare_outputs(n);
        held += chain_supply(net->shards[n]).held;
        assert_true(chain_supply(net->shards[n]).imported > 0);
    }
    assert_int_equal(twin->moving_cnt, 0);
    assert_int_equal(outputs + twin->fees, first.value + twin->minted);
    assert_int_equal(outputs + held, chain_supply(hub).minted);
    assert_true(twin->applied > count / 3 && twin->conflicts > count / 20 && twin->refused + twin->invalid > count / 20);
    print_message("%u shards: %" PRIu64 " applied, %" PRIu64 " double spends, %" PRIu64 " others refused, %" PRIu64 " outputs imported\n",
                  shards, twin->applied, twin->conflicts, twin->refused, twin->crossed);
    assert_true(!with_signatures || twin->invalid > count / 20);
    if (with_signatures) print_message("with signatures: %" PRIu64 " more failed the stateless check\n", twin->invalid);
    free(twin);
    linked_free(net);
}

static void test_3_shards_of_4_seats(void **state)
{
    (void)state;
    run(3, 4, transactions, false);
}

static void test_3_shards_with_signatures(void **state)
{
    (void)state;
    run(3, 4, signed_transactions, true);
}

static void test_64_shards_of_1_seat(void **state)
{
    (void)state;
    run(64, 1, transactions / 2, false);
}

int main(int argc, char **argv)
{
    if (argc > 1) transactions = strtoull(argv[1], NULL, 10);
    if (argc > 2) seed = strtoull(argv[2], NULL, 10) * 2 + 1;
    if (argc > 3) signed_transactions = strtoull(argv[3], NULL, 10);
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_3_shards_of_4_seats), cmocka_unit_test(test_64_shards_of_1_seat),
                                       cmocka_unit_test(test_3_shards_with_signatures)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
