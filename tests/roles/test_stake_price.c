/* The least stakes against the reducers: on random networks an attacker stakes for real, with every number of
 * keys.  One way to divide the stated price must succeed, and none with a base unit less. */
#include "tests/support/validators_util.h"

#include "roles/committee/committee.h"
#include "roles/committee/rotation.h"
#include "roles/duties/margin.h"
#include "sinks/join/signers.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

enum { NETWORKS = 20, HONEST_MAX = 6, PLACES_MAX = 8, MINIMUM = 100 };

static struct chain c;
static uint64_t seed;
static uint32_t honest, places, keys_made;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)(test_random(&seed) % bound);
}

static bool is_attacker(const uint8_t key[32])
{
    return !dsdn_load32(key);
}

static void add_coordinator(const uint8_t key[32])
{
    uint32_t row = chain_node(&c, key, DSDN_NODE_ROLE_COORDINATOR, 0, DSDN_NODE_ACTIVE);
    memcpy(dsdn_node_edit_indexed(chain_state(&c), row)->operator, key, 32);
    dsdn_state_settle(chain_state(&c));
}

static void open_network(void)
{
    uint64_t stakes[HONEST_MAX + 1] = {0};
    honest = below(HONEST_MAX + 1);
    places = 1 + below(PLACES_MAX);
    for (uint32_t i = 0; i < honest; i++) stakes[i] = MINIMUM + (below(2) ? below(900) : 0);
    validators_open(&c, stakes, false, 1);
    c.unchecked = true;
    chain_set(&c, "stake_min_validator", MINIMUM * TOKEN);
    chain_set(&c, "max_validators", places);
    chain_set(&c, "committee_seats", PLACES_MAX);
    chain_set(&c, "power_max_bps", 10000);
    chain_set(&c, "rotation", 1);
    for (int v = V0; v < V0 + (int)honest; v++) {
        if (below(4)) add_coordinator(key_bytes(&c, v));
        if (!below(3)) gives(OK, delegate(&c, BOB, v, (100 + below(900)) * TOKEN + below(2)));
    }
    for (int i = 0; i < 3; i++) wait_ms(&c, EPOCH);
}

static bool has_veto(void)
{
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST];
    uint32_t seats = dsdn_committee_draw(chain_state(&c), c.log.genesis.hash, UINT64_MAX, drawn), others = 0;
    for (uint32_t i = 0; i < seats; i++) others += !is_attacker(drawn[i].validator);
    return seats >= DSDN_SEATS_LEAST && others < dsdn_committee_threshold(seats);
}

static bool has_won(enum dsdn_attack attack)
{
    struct dsdn_signers signers;
    uint64_t own = 0, others = 0;
    if (attack == DSDN_STOP_COMMITTEE) return has_veto();
    assert_int_equal(dsdn_signers_of(chain_state(&c), &signers, NULL), 0);
    for (uint32_t i = 0; i < signers.cnt; i++)
        *(is_attacker(signers.validators[i].key) ? &own : &others) += signers.validators[i].weight;
    dsdn_signers_free(&signers);
    return attack == DSDN_SIGN_ROOT ? own > 2 * others : own && others <= 2 * own;
}

/* The stakes are withdrawn afterwards. */
static bool stake_and_win(enum dsdn_attack attack, uint64_t budget, uint32_t cnt, bool evenly)
{
    uint8_t keys[PLACES_MAX][32] = {{0}};
    uint64_t stakes[PLACES_MAX];
    for (uint32_t i = 0; i < cnt; i++) {
        stakes[i] = budget / (cnt - i);
        if (!evenly && i + 1 < cnt) stakes[i] -= test_random(&seed) % (stakes[i] - MINIMUM * TOKEN + 1);
        budget -= stakes[i];
        dsdn_store32(keys[i] + 4, ++keys_made);
        gives(OK, chain_stand(&c, keys[i], stakes[i]));
        add_coordinator(keys[i]);
    }
    wait_ms(&c, EPOCH);
    bool won = has_won(attack);
    for (uint32_t i = 0; i < cnt; i++) gives(OK, chain_stand_down(&c, keys[i], stakes[i]));
    wait_ms(&c, EPOCH);
    return won;
}

static bool can_win(enum dsdn_attack attack, uint64_t budget)
{
    for (uint32_t cnt = 1; cnt <= places && budget / cnt >= MINIMUM * TOKEN; cnt++)
        if (stake_and_win(attack, budget, cnt, true) || stake_and_win(attack, budget, cnt, false))
            return true;
    return false;
}

static void each_price_is_enough_and_less_is_not(void **unused)
{
    (void)unused;
    const unsigned long first = test_environment("DSDN_SEED");
    for (unsigned long number = first; number < first + NETWORKS * test_scale(); number += test_stride()) {
        seed = number;
        open_network();
        const struct dsdn_stake_prices p = dsdn_stake_prices(chain_state(&c), chain_state(&c)->parameters);
        for (enum dsdn_attack a = 0; a < DSDN_ATTACKS; a++) {
            bool possible = p.least[a] != DSDN_NO_STAKE;
            if (can_win(a, possible ? p.least[a] - 1 : 20000 * TOKEN))
                fail_msg("seed %lu: less can %s", number, dsdn_attack_words(a));
            if (possible && !can_win(a, p.least[a]))
                fail_msg("seed %lu: it takes more to %s", number, dsdn_attack_words(a));
        }
        chain_close(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_price_is_enough_and_less_is_not)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
