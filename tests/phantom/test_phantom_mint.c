/* The profile, the schedule of the mint, difficulty and maturity. */
#include "tests/phantom/chain.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_default_schedule_reaches_the_cap_exactly(void **state)
{
    (void)state;
    struct phantom_row_profile p;
    phantom_profile_default(&p);
    assert_int_equal(phantom_mint_value(&p, 0), 125 * PHANTOM_COIN + 3000000);
    uint64_t sum = phantom_mint_value(&p, 0) - phantom_mint_value(&p, 1), era = 0;
    for (; phantom_mint_value(&p, era * 200000 + 1); era++) {
        uint64_t value = phantom_mint_value(&p, era * 200000 + 199999);
        assert_int_equal(value, 125 * PHANTOM_COIN >> era);
        assert_true(era == 0 || phantom_mint_value(&p, era * 200000) == value);
        sum += 200000 * value;
    }
    assert_int_equal(era, 34);
    assert_int_equal(sum, 50000000 * PHANTOM_COIN);
    assert_int_equal(phantom_mint_value(&p, UINT64_MAX), 0);
    assert_int_equal(phantom_mint_mature_at(&p, 999999), 1049999);
    assert_int_equal(phantom_mint_mature_at(&p, 1000000), 1100000);
    assert_int_equal(phantom_mint_mature_at(&p, 5000000), 5200000);
}

static void test_minting_stops_at_the_cap(void **state)
{
    (void)state;
    struct phantom_row_profile p = chain_profile();
    p.mint_reward = 1000;
    p.halving_mints = 3;
    p.cap = 6000;
    struct chain *c = chain_new(&p, 1);
    for (int i = 0; i < 30; i++) chain_mine(c, 1);
    assert_int_equal(chain_supply(c).outputs, 6000);
    uint8_t hash[32];
    struct phantom_ev_mint_submitted mint = chain_solve(c, p.founder_lock, hash);
    assert_int_equal(chain_apply(c, PHANTOM_TYPE_mint_submitted, &mint), PHANTOM_REFUSE(CAP_REACHED));
    assert_int_equal(chain_supply(c).minted, 6000);
    chain_free(c);
}

static void test_bad_mints(void **state)
{
    (void)state;
    struct phantom_row_profile p = chain_profile();
    p.difficulty = 16;
    struct chain *c = chain_new(&p, 1);
    struct chain_account miner = chain_account(1), thief = chain_account(2);
    uint8_t hash[32], other[32];
    const struct phantom_ev_mint_submitted good = chain_solve(c, miner.key, hash);

    struct phantom_ev_mint_submitted bad = good;
    bad.lock = thief.key;
    chain_add(c, PHANTOM_TYPE_mint_submitted, &bad);
    assert_int_equal(chain_try_anchor(c), DSDN_E_SIGNATURE);

    bad.hash = other;
    do CHAIN_MUST((bad.nonce++, phantom_mint_hash(&bad, c->genesis.hash, other, NULL)));
    while (phantom_pow_meets(other, 16));
    assert_int_equal(chain_apply(c, PHANTOM_TYPE_mint_submitted, &bad), PHANTOM_REFUSE(WEAK_POW));

    bad.key = thief.key;
    CHAIN_MUST(phantom_mint_hash(&bad, c->genesis.hash, other, NULL));
    assert_int_equal(chain_apply(c, PHANTOM_TYPE_mint_submitted, &bad), PHANTOM_REFUSE(WRONG_POW));

    /* Of two solutions the first in the order wins. */
    struct phantom_ev_mint_submitted rival = chain_solve(c, thief.key, other);
    chain_add(c, PHANTOM_TYPE_mint_submitted, &good);
    assert_int_equal(chain_apply(c, PHANTOM_TYPE_mint_submitted, &rival), DSDN_OUTCOME_CONFLICT);
    assert_int_equal(chain_balance(c, 1, NULL), phantom_mint_value(&p, 0));
    assert_int_equal(chain_balance(c, 2, NULL), 0);
    chain_free(c);
}

/* Mines a period of two mints that takes `anchors`, and returns the new difficulty. */
static uint64_t after_period(struct chain *c, uint64_t anchors)
{
    chain_mine(c, 1);
    chain_skip(c, phantom_mint(c->s)->period_start + anchors - phantom_ledger(c->s)->index);
    chain_mine(c, 1);
    return phantom_mint(c->s)->difficulty;
}

static void test_difficulty_follows_the_time_within_a_factor_of_four(void **state)
{
    (void)state;
    struct phantom_row_profile p = chain_profile();
    p.difficulty = 10;
    p.retarget_mints = 2;
    p.mint_anchors = 50;
    struct chain *c = chain_new(&p, 1);
    assert_int_equal(after_period(c, 100), 10);
    assert_int_equal(after_period(c, 30), 33);
    assert_int_equal(after_period(c, 2), 132);
    assert_int_equal(after_period(c, 150), 88);
    assert_int_equal(after_period(c, 100000), 22);
    assert_int_equal(after_period(c, 100000), 5);
    assert_int_equal(after_period(c, 100000), 1);
    assert_int_equal(after_period(c, 100000), 1);
    chain_free(c);
}

static void test_key_changes_with_the_seed(void **state)
{
    (void)state;
    struct phantom_row_profile p = chain_profile();
    p.epoch_anchors = 4;
    p.key_epochs = 2;
    struct chain *c = chain_new(&p, 1);
    chain_wait(c, 7);
    assert_memory_equal(phantom_mint(c->s)->key, p.seed, 32);
    chain_wait(c, 1);
    assert_memory_not_equal(phantom_mint(c->s)->key, p.seed, 32);
    assert_memory_equal(phantom_mint(c->s)->previous_key, p.seed, 32);
    chain_mine(c, 1);
    chain_free(c);
}

static void test_randomx_mint_is_spent_at_maturity_and_not_before(void **state)
{
    (void)state;
    struct phantom_row_profile p;
    phantom_profile_default(&p);
    struct chain *c = chain_new(&p, 1);
    phantom_mint_restrict(c->s);
    struct chain_coin coin = chain_mine(c, 1), early = coin;
    assert_int_equal(chain_supply(c).immature, coin.value);
    chain_skip(c, 50000 - 2);
    chain_pay(c, &early, 2, PHANTOM_HUB, PHANTOM_COIN);
    assert_int_equal(chain_anchor(c), PHANTOM_REFUSE(IMMATURE));
    chain_pay(c, &coin, 2, PHANTOM_HUB, PHANTOM_COIN);
    assert_int_equal(chain_anchor(c), DSDN_OUTCOME_OK);
    assert_int_equal(dsdn_head(c->s)->time_ms, 50000);

    /* Another key is not even prepared, and the cheap proof of work does not count here. */
    uint8_t hash[32] = {0};
    struct phantom_ev_mint_submitted mint = {phantom_mint(c->s)->tip, PHANTOM_POW_RANDOMX, coin.id, 0, coin.id, 0, hash};
    assert_int_equal(phantom_mint_check(&mint, c->genesis.hash, NULL), DSDN_E_AGAIN);
    mint.pow = PHANTOM_POW_BLAKE3;
    mint.key = phantom_mint(c->s)->key;
    CHAIN_MUST(phantom_mint_hash(&mint, c->genesis.hash, hash, NULL));
    assert_int_equal(chain_apply(c, PHANTOM_TYPE_mint_submitted, &mint), PHANTOM_REFUSE(WRONG_POW));
    phantom_pow_reset();
    chain_free(c);
}

static void assert_profile_refused(struct phantom_row_profile p, const char *words)
{
    struct dsdn_genesis genesis;
    assert_int_equal(phantom_genesis_make(&genesis, &p, chain_seat(0).public_key, 1, &chain_error), DSDN_E_MALFORMED);
    assert_non_null(strstr(chain_error.message, words));
}

static void test_profile(void **state)
{
    (void)state;
    const struct phantom_row_profile good = chain_profile();
    struct chain *c = chain_new(&good, 1);
    uint8_t hash[32];
    for (const struct phantom_constant *k = phantom_constants; k->name; k++)
        assert_memory_equal((const uint8_t *)phantom_profile(c->s) + k->offset, (const uint8_t *)&good + k->offset, 8);
    phantom_genesis_hash(&good, chain_seat(0).public_key, 1, hash);
    assert_memory_equal(hash, c->genesis.hash, 32);
    chain_free(c);

    struct phantom_row_profile p = good;
    assert_int_equal(phantom_profile_set(&p, "parents", 5, NULL), DSDN_E_USAGE);
    assert_int_equal(phantom_profile_set(&p, "parent", 3, NULL), DSDN_E_USAGE);
    assert_int_equal(phantom_profile_set(&p, "halving_mints", 200001, NULL), 0);
    assert_profile_refused(p, "more than cap");
    p = good, p.seats = 65;
    assert_profile_refused(p, "seats is 65");
    p = good, p.shard = 1;
    assert_profile_refused(p, "the hub's genesis");
    p = good, p.judge_pct = 71;
    assert_profile_refused(p, "100 percent");
}

static void test_limits_of_a_profile(void **state)
{
    (void)state;
    struct phantom_row_profile good = chain_profile(), p = good;
    for (const struct phantom_constant *k = phantom_constants; k->name; k++) {
        assert_int_equal(phantom_profile_set(&p, k->name, k->least - 1, NULL), DSDN_E_USAGE);
        assert_int_equal(phantom_profile_set(&p, k->name, k->least, NULL), 0);
        assert_int_equal(phantom_profile_set(&p, k->name, k->most, NULL), 0);
    }
    good.coin_round = 6, good.first_votes = 3, good.judge_pct = 70;
    good.mint_reward = 4, good.halving_mints = 2, good.cap = 14;
    p = good, p.cap--;
    assert_profile_refused(p, "more than cap");
    p = good, p.mint_reward = PHANTOM_CAP_MAX, p.halving_mints = 256;
    assert_int_equal(phantom_mint_schedule_sum(&p), UINT64_MAX);
    p = good, p.coin_round--;
    assert_profile_refused(p, "first_votes + 3");
    p = good, p.hub[31] = 1;
    assert_profile_refused(p, "the hub's genesis");
    p.shard = p.shards = 2;
    assert_profile_refused(p, "below shards");

    struct chain *c = chain_new(&good, 1);
    struct dsdn_ev_genesis_declared bad[5];
    for (size_t i = 0; i < 5; i++) bad[i] = c->genesis.event;
    bad[0].profile.bytes++;
    bad[1].profile.len--;
    bad[2].profile.len++;
    bad[3].quorum_members.count = 0;
    bad[4].quorum_members.count = 65;
    for (size_t i = 0; i < 5; i++)
        assert_int_equal(phantom_profile_decode(&bad[i], &p, NULL), i ? DSDN_E_MALFORMED : DSDN_E_FORMAT);
    chain_free(c);
}

static void test_a_period_of_no_time_raises_the_difficulty_to_its_limit(void **state)
{
    (void)state;
    static const uint64_t cases[][2] = {{3, 12}, {UINT64_C(1) << 55, UINT64_C(1) << 56}};
    static const uint8_t zero[32];
    for (size_t i = 0; i < 2; i++) {
        struct phantom_row_profile p = chain_profile();
        p.difficulty = cases[i][0];
        p.retarget_mints = 1;
        struct chain *c = chain_new(&p, 1);
        const struct phantom_ev_mint_submitted mint = {
            c->genesis.hash, PHANTOM_POW_BLAKE3, p.seed, PHANTOM_LOCK_PREDICATE, zero, 0, zero};
        c->unchecked = true;
        assert_int_equal(chain_apply(c, PHANTOM_TYPE_mint_submitted, &mint), DSDN_OUTCOME_OK);
        assert_int_equal(phantom_mint(c->s)->difficulty, cases[i][1]);
        assert_int_equal(phantom_output_at(c->s, 0)->kind, PHANTOM_LOCK_PREDICATE);
        chain_free(c);
    }
}

static void test_the_previous_key_follows_each_change(void **state)
{
    (void)state;
    struct phantom_row_profile p = chain_profile();
    p.epoch_anchors = 2, p.key_epochs = 1, p.seed[0] = 1;
    struct chain *c = chain_new(&p, 1);
    uint8_t key[32] = {1};
    assert_memory_equal(phantom_mint(c->s)->previous_key, key, 32);
    for (int epoch = 1; epoch <= 2; epoch++) {
        chain_wait(c, 2);
        assert_memory_equal(phantom_mint(c->s)->previous_key, key, 32);
        phantom_blake3_tagged("phantom/seed/1", key, 32, key);
        assert_memory_equal(phantom_mint(c->s)->key, key, 32);
    }
    chain_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_default_schedule_reaches_the_cap_exactly),
        cmocka_unit_test(test_minting_stops_at_the_cap),
        cmocka_unit_test(test_bad_mints),
        cmocka_unit_test(test_difficulty_follows_the_time_within_a_factor_of_four),
        cmocka_unit_test(test_key_changes_with_the_seed),
        cmocka_unit_test(test_randomx_mint_is_spent_at_maturity_and_not_before),
        cmocka_unit_test(test_profile),
        cmocka_unit_test(test_limits_of_a_profile),
        cmocka_unit_test(test_a_period_of_no_time_raises_the_difficulty_to_its_limit),
        cmocka_unit_test(test_the_previous_key_follows_each_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
