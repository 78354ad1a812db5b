/* link: --wrap=dsdn_sign */
/* Random reports, delegations, stakes and slashes, with the invariants checked after every event and deadline.
 * An argument sets the number of steps. */
#include "tests/support/random.h"
#include "tests/support/validators_util.h"

#include "roles/amount.h"

enum { VALIDATORS = 8 };
static uint64_t steps = 6000;

/* Nothing here verifies a signature, and making them would take most of the time. */
void __wrap_dsdn_sign(const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64]);
void __wrap_dsdn_sign(const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64])
{
    (void)key, (void)digest;
    memset(signature, 1, 64);
}

struct run {
    struct chain c;
    uint64_t random, genesis_supply;
    struct dsdn_row_delegation_pool before[VALIDATORS];
    uint64_t slashes[VALIDATORS], slashes_before[VALIDATORS];
    uint64_t accepted[DSDN_EVENTS_MAX];
};

static uint64_t below(struct run *r, uint64_t n)
{
    return test_random(&r->random) % n;
}

static bool share_fell(uint64_t units_before, uint64_t shares_before, uint64_t units, uint64_t shares)
{
    return shares && shares_before && (dsdn_u128)units * shares_before < (dsdn_u128)units_before * shares;
}

static void check_step(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct run *r = self;
    const struct dsdn_row_supply *supply = chain_supply(&r->c);
    if (step->kind == DSDN_STEP_NONCE) return;
    if (step->kind == DSDN_STEP_EVENT && r->c.log.prepared.outcomes[step->number] == OK) r->accepted[r->c.log.prepared.ops[step->number].event]++;
    assert_true(dsdn_supply_sound(s));
    assert_int_equal(supply->issued, r->genesis_supply + supply->minted - supply->burned);
    for (int i = 0; i < VALIDATORS; i++) {
        const struct dsdn_row_delegation_pool *now = pool(&r->c, V0 + i), *was = &r->before[i];
        const struct dsdn_row_standing *record = standing(&r->c, V0 + i);
        const struct dsdn_sys_row_validator *v = validator_row(&r->c, V0 + i);
        if (v) assert_int_equal(v->status == DSDN_VALIDATOR_JAILED, record && (record->jailed_until || record->closed));
        uint64_t slashes = r->slashes[i] + (record ? record->jailings : 0);
        if (now && slashes == r->slashes_before[i]) {
            assert_false(share_fell(was->bonded, was->bonded_shares, now->bonded, now->bonded_shares));
            assert_false(share_fell(was->leaving, was->leaving_shares, now->leaving, now->leaving_shares));
        }
        if (now) r->before[i] = *now;
        r->slashes_before[i] = slashes;
    }
}

/* All that the account could take out of a pool, and its balance. */
static uint64_t wealth(struct chain *c, int person, int validator)
{
    const struct dsdn_state *s = chain_state(c);
    const struct dsdn_row_delegation *d = dsdn_delegation_of(s, key_bytes(c, person), key_bytes(c, validator));
    uint64_t units = chain_balance(c, person) + (d ? d->pending + dsdn_delegation_value(s, d) : 0);
    for (uint32_t i = 0; i < s->tables[dsdn_TABLE_undelegation].row_end; i++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_undelegation], i) && dsdn_equal32(dsdn_undelegation_at(s, i)->delegator, key_bytes(c, person)))
            units += dsdn_undelegation_value(s, dsdn_undelegation_at(s, i));
    return units;
}

static void report_and_wait(struct run *r)
{
    struct dsdn_ev_validator_reported e = report_for(dsdn_window_end(chain_state(&r->c), reading(&r->c)));
    for (uint64_t i = 0; i < VALIDATORS; i++) {
        e.price = below(r, 1000);
        if (below(r, 100) >= (i < 6 ? 3 : 30)) chain_add(&r->c, V0 + (int)i, dsdn_EVENT_validator_reported, &e);
    }
    chain_apply(&r->c);
    wait_ms(&r->c, below(r, 3 * WINDOW));
}

static void step(struct run *r)
{
    struct chain *c = &r->c;
    int person = ALICE + (int)below(r, 4), validator = V0 + (int)below(r, VALIDATORS);
    uint64_t dice = below(r, 100), units = 1 + below(r, (uint64_t)1 << (30 + below(r, 12)));
    if (dice < 25) {
        report_and_wait(r);
    } else if (dice < 50) {
        delegate(c, person, validator, units);
    } else if (dice < 80) {
        uint64_t before = wealth(c, person, validator);
        undelegate(c, person, validator, dice < 56 ? ALL : units);
        assert_in_range(wealth(c, person, validator), before - 2, before + DSDN_UNDELEGATIONS_MAX + 1);
    } else if (dice < 84) {
        commission(c, validator, (uint16_t)below(r, 400));
    } else if (dice < 88) {
        share_fees(c, units % (chain_balance(c, DAVE) / 100 + 1));
    } else if (dice < 92) {
        unjail(c, validator, UINT64_MAX);
    } else if (dice < 94) {
        chain_withdraw(c, validator, key_bytes(c, validator), units);
    } else if (dice < 99) {
        uint64_t lacking = dsdn_capped_sub(60000 * TOKEN, own_stake(c, validator));
        if (chain_transfer(c, person, key_bytes(c, validator), lacking) == OK)
            chain_deposit(c, validator, key_bytes(c, validator), DSDN_NODE_ROLE_VALIDATOR, lacking);
    } else {
        r->slashes[validator - V0]++;
        slash(c, validator, below(r, 20) ? below(r, 1000) : 10000);
        dsdn_units_award(chain_state(c), key_bytes(c, person), chain_supply(c)->treasury, DSDN_MOVE_grant); /* keeps the users in funds */
    }
}

/* With `reversed`, validators have their rows in the opposite order. */
static void play(struct run *r, uint64_t cnt, bool reversed)
{
    *r = (struct run){.random = 30};
    validators_open(&r->c, STAKES(60000), true, reversed ? 2 : 1);
    for (int i = 1; i < VALIDATORS; i++) gives(OK, top_up(&r->c, V0 + (reversed ? VALIDATORS - i : i), 60000 * TOKEN));
    static const struct {
        const char *name;
        int64_t value;
    } parameters[] = {{"commission_notice_ms", 5000}, {"duty_ms", WINDOW},          {"fault_window_ms", 20000}, {"issue_model", 1},
                      {"jail_ms", 20000},             {"reward_pool", 1ll << 56},   {"reward_years", 0},        {"row_fee", 10000},
                      {"slash_burn_bps", 333},        {"unjail_fee", 123456789},    {"uptime_min_bps", 7500}};
    for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++) chain_set(&r->c, parameters[i].name, parameters[i].value);
    r->genesis_supply = chain_supply(&r->c)->issued;
    dsdn_engine_observe(r->c.log.engine, check_step, r);
    while (cnt--) step(r);
}

static void invariants_hold(void **unused)
{
    (void)unused;
    static struct run r;
    play(&r, steps, false);
    assert_true(r.accepted[dsdn_EVENT_delegated] > steps / 20 && r.accepted[dsdn_EVENT_undelegated] > steps / 20);
    assert_true(r.accepted[dsdn_EVENT_unjail_requested] > 3 && r.accepted[dsdn_EVENT_commission_changed] > 3);
    assert_true(chain_supply(&r.c)->minted && chain_supply(&r.c)->burned);

    /* Everybody can leave, and the last one takes what rounding has left. */
    for (int round = 0; round < 2; round++) {
        for (int person = ALICE; person <= DAVE; person++)
            for (int i = 0; i < VALIDATORS; i++) undelegate(&r.c, person, V0 + i, ALL);
        wait_ms(&r.c, UNBONDING);
    }
    assert_int_equal(chain_supply(&r.c)->delegated, 0);
    chain_close(&r.c);
}

static void row_numbers_do_not_matter(void **unused)
{
    (void)unused;
    static struct run r;
    struct snapshot rows[2];
    for (int i = 0; i < 2; i++) {
        play(&r, 1000, i);
        rows[i] = snapshot_take(chain_state(&r.c));
        chain_close(&r.c);
    }
    assert_true(snapshot_same(&rows[0], &rows[1], SNAPSHOT_FACTS));
    snapshot_free(&rows[0]);
    snapshot_free(&rows[1]);
}

static uint64_t awkward(uint64_t *random)
{
    uint64_t bits = test_random(random), dice = test_random(random);
    if (dice % 4 == 0) bits = UINT64_MAX - bits % 4;
    if (dice % 4 == 1) bits = (UINT64_C(1) << 63) + (uint32_t)bits;
    return dice & 4 ? bits : bits >> (dice >> 8) % 64;
}

static void division_agrees_with_the_compiler(void **unused)
{
    (void)unused;
    uint64_t random = 1;
    for (int i = 0; i < 100000; i++) {
        uint64_t a = awkward(&random), b = awkward(&random), divisor = awkward(&random);
        dsdn_u128 product = (dsdn_u128)a * b, down = divisor ? product / divisor : UINT64_MAX;
        dsdn_u128 up = down + (divisor && product % divisor);
        assert_int_equal(dsdn_mul_div(a, b, divisor), down > UINT64_MAX ? UINT64_MAX : (uint64_t)down);
        assert_int_equal(dsdn_mul_div_up(a, b, divisor), up > UINT64_MAX ? UINT64_MAX : (uint64_t)up);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(invariants_hold),
        cmocka_unit_test(row_numbers_do_not_matter),
        cmocka_unit_test(division_agrees_with_the_compiler),
    };
    if (argc > 1) steps = strtoull(argv[1], NULL, 10);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
