/* economy.c: the cost of a reporting window, of a slash, and of a year of both reports and delegations.
 *
 *     bench-economy [--quick]
 *
 * The logs are made with the helpers of the tests.  Nothing is signed or verified, and times are those of the processor. */
#include "bench/workload.h"
#include "tests/support/validators_util.h"

#include <stdio.h>

enum { DUTY_MS = 900000, HOUR_MS = 3600000, WINDOWS_PER_DAY = 96, PER_DELEGATOR = 10, DELEGATORS_PER_BATCH = 500, ROUNDS = 33 };

void __wrap_dsdn_sign(const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64]);
void __wrap_dsdn_sign(const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64])
{
    (void)key, (void)digest;
    memset(signature, 1, 64);
}

struct network {
    struct chain c;
    struct dsdn_sign_key validators[DSDN_ACTIVE_MAX];
    uint32_t validator_cnt;
    uint64_t genesis_supply, events, random;
    double replay_s; /* spent on decoding, judging and applying batches */
};

static void require(bool holds, const char *what)
{
    if (holds) return;
    (void)fprintf(stderr, "bench-economy: %s\n", what);
    exit(3);
}

/* After every step; dsdn_supply_sound, which reads all rows, runs less often. */
static void check_totals(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    (void)step;
    const struct dsdn_row_supply *supply = dsdn_supply_at(s, 0);
    uint64_t pots = supply->balances + supply->staked + supply->unbonding + supply->treasury + supply->held + supply->delegated;
    require(supply->issued == pots && pots == ((const struct network *)self)->genesis_supply + supply->minted - supply->burned,
            "the supply does not add up");
}

/* Applies the batch that was built, ms after the previous one, and returns the seconds that this took. */
static double apply(struct network *n, uint64_t ms)
{
    struct log *l = &n->c.log;
    struct dsdn_view batch;
    wait_unseen(&n->c, ms);
    l->next.time_ms = n->c.time_ms;
    l->next.origin = (struct dsdn_origin){.height = n->c.height, .time_ms = n->c.time_ms, .hash = {1}};
    l->next.cursor = (struct dsdn_cursor){n->c.height, DSDN_CURSOR_END};
    log_must(l, dsdn_batch_builder_finish(l->builder, &l->next, &l->authority, &batch, &l->error));
    double start = workload_used();
    log_must(l, dsdn_prepare(&l->prepared, l->catalogue, dsdn_engine_seed(l->engine), batch.bytes, batch.len, &l->error));
    log_must(l, log_judge(l));
    log_must(l, dsdn_engine_apply(l->engine, &l->prepared, &l->error));
    double seconds = workload_used() - start;
    for (uint32_t i = 0; i < l->prepared.op_cnt; i++) gives(OK, l->prepared.outcomes[i]);
    n->events += l->prepared.op_cnt;
    n->replay_s += seconds;
    log_begin(l);
    return seconds;
}

static void delegate_all(struct network *n, uint32_t delegations, uint32_t pools)
{
    struct log *l = &n->c.log;
    for (uint32_t i = 0; i < delegations / PER_DELEGATOR; i++) {
        struct dsdn_sign_key delegator = n->c.keys[0];
        made_key(DSDN_ACTIVE_MAX + i, delegator.public_key);
        chain_add(&n->c, ALICE, dsdn_EVENT_transfer,
                  &(struct dsdn_ev_transfer){.to = delegator.public_key, .amount = {0, 1001 * TOKEN}, .max_fee = {0, TOKEN}});
        log_bundle(l, DSDN_BUNDLE_POOL, &delegator, 1, 0);
        for (uint32_t k = 0; k < PER_DELEGATOR; k++)
            log_event(l, dsdn_EVENT_delegated, 1,
                      &(struct dsdn_ev_delegated){n->validators[(i * PER_DELEGATOR + k) % pools].public_key, {0, 100 * TOKEN}});
        log_end(l);
        if ((i + 1) % DELEGATORS_PER_BATCH == 0) apply(n, DUTY_MS);
    }
    for (int i = 0; i < 3 * HOUR_MS / DUTY_MS; i++) apply(n, DUTY_MS); /* they join, and count as power */
    require(chain_state(&n->c)->tables[dsdn_TABLE_delegation].live_cnt == delegations, "delegations are missing");
}

/* The delegations are spread over the first `pools` validators. */
static struct network *network_new(uint32_t validator_cnt, uint32_t delegations, uint32_t pools)
{
    static struct dsdn_rec_validator_entry entries[DSDN_ACTIVE_MAX];
    struct network *n = calloc(1, sizeof *n);
    struct dsdn_sign_key alice = key_of(ALICE);
    require(n, "out of memory");
    n->validator_cnt = validator_cnt;
    for (uint32_t i = 0; i < validator_cnt; i++) {
        made_key(i, n->validators[i].public_key);
        entries[i] = (struct dsdn_rec_validator_entry){n->validators[i].public_key, {0, (100000 + i) * TOKEN}, {(const uint8_t *)"v", 1}};
    }
    const struct chain_options o = {.version = 4,
                                    .primary = true,
                                    .allocations = {{.account = alice.public_key, .amount = {0, 200000000 * TOKEN}}},
                                    .parameters = {{"affinity_transfer_min", INT64_MAX},
                                                   {"clock_step_ms", DUTY_MS},
                                                   {"duty_ms", DUTY_MS},
                                                   {"issue_model", 2},
                                                   {"max_validators", DSDN_ACTIVE_MAX},
                                                   {"power_max_bps", 9999},
                                                   {"reward_pool", 500000000 * TOKEN},
                                                   {"uptime_min_bps", 7500}},
                                    .validator_cnt = validator_cnt,
                                    .validators = entries};
    chain_open(&n->c, &o);
    n->genesis_supply = chain_supply(&n->c)->issued;
    dsdn_engine_observe(n->c.log.engine, check_totals, n);
    apply(n, DUTY_MS - T0 % DUTY_MS);
    delegate_all(n, delegations, pools);
    return n;
}

static void network_free(struct network *n)
{
    require(dsdn_supply_sound(chain_state(&n->c)), "the supply is not sound");
    chain_close(&n->c);
    free(n);
}

/* Every validator reports.  Returns the seconds of the batch in which the window ends. */
static double pass_window(struct network *n)
{
    struct dsdn_ev_validator_reported e = report_for(dsdn_window_end(chain_state(&n->c), reading(&n->c)));
    n->c.made_nonce++;
    for (uint32_t i = 0; i < n->validator_cnt; i++) {
        uint64_t noise = (n->random = n->random * 6364136223846793005u + 1442695040888963407u) >> 32;
        e.price = 45000000 + noise % 10000000;
        e.electricity = (uint16_t)(9000 + noise % 1999);
        e.storage = (uint16_t)(9000 + noise % 1997);
        e.bandwidth = (uint16_t)(9000 + noise % 1993);
        log_bundle(&n->c.log, DSDN_BUNDLE_POOL, &n->validators[i], n->c.made_nonce, 0);
        log_event(&n->c.log, dsdn_EVENT_validator_reported, 1, &e);
        log_end(&n->c.log);
    }
    apply(n, 0);
    return apply(n, DUTY_MS);
}

static double time_slash(struct network *n)
{
    enum { SLASHES = 100 };
    struct dsdn_context context = effect_context(&n->c);
    double start = workload_used();
    for (int i = 0; i < SLASHES; i++) {
        require(dsdn_stake_slash(&context, n->validators[i % PER_DELEGATOR].public_key, 1), "a slash took nothing");
        dsdn_state_settle(context.state);
    }
    return (workload_used() - start) / SLASHES;
}

/* The networks take turns, so that a change in the machine's speed affects them alike. */
static void measure_windows(uint32_t many)
{
    const struct {
        uint32_t delegations, pools;
    } cases[] = {{PER_DELEGATOR, PER_DELEGATOR}, {many, PER_DELEGATOR}, {many, DSDN_ACTIVE_MAX}};
    enum { CASES = sizeof cases / sizeof *cases };
    struct network *n[CASES];
    struct samples windows[CASES] = {0}, slashes[CASES] = {0};
    for (int i = 0; i < CASES; i++) n[i] = network_new(DSDN_ACTIVE_MAX, cases[i].delegations, cases[i].pools);
    for (int round = 0; round < ROUNDS * CASES; round++) {
        samples_add(&windows[round % CASES], pass_window(n[round % CASES]));
        samples_add(&slashes[round % CASES], time_slash(n[round % CASES]));
    }
    printf("1,024 validators, medians of %d rounds (targets: 2000 us, 20 us, ratios of the second line within 10 %%)\n", ROUNDS);
    printf("%12s %6s %14s %6s %9s %6s\n", "delegations", "pools", "window_end us", "ratio", "slash us", "ratio");
    for (int i = 0; i < CASES; i++) {
        double window = samples_median(&windows[i]), one_slash = samples_median(&slashes[i]);
        printf("%12u %6u %14.0f %6.2f %9.2f %6.2f\n", cases[i].delegations, cases[i].pools, window * 1e6,
               window / samples_median(&windows[0]), one_slash * 1e6, one_slash / samples_median(&slashes[0]));
        network_free(n[i]);
    }
}

static void measure_days(uint32_t days, uint32_t delegations)
{
    struct network *n = network_new(100, delegations, 100);
    for (uint32_t day = 0; day < days; day++) {
        for (int i = 0; i < WINDOWS_PER_DAY; i++) pass_window(n);
        require(dsdn_supply_sound(chain_state(&n->c)), "the supply is not sound");
    }
    require(dsdn_duty_window_at(chain_state(&n->c), 0)->counted == (uint64_t)days * WINDOWS_PER_DAY, "a window did not count");
    uint64_t minted = chain_supply(&n->c)->minted;
    printf("%u days, 100 validators, %u delegations: %llu events replayed in %.2f s (target for 365 days: 60 s)\n", days, delegations,
           (unsigned long long)n->events, n->replay_s);
    printf("%llu.%08llu NUSA minted; the totals added up after every step, and all rows after every day\n",
           (unsigned long long)(minted / TOKEN), (unsigned long long)(minted % TOKEN));
    network_free(n);
}

int main(int argc, char **argv)
{
    bool quick = argc == 2 && strcmp(argv[1], "--quick") == 0;
    if (argc > 1 && !quick) {
        (void)fputs("usage: bench-economy [--quick]\n", stderr);
        return 2;
    }
    measure_windows(quick ? 20000 : 1000000);
    measure_days(quick ? 5 : 365, quick ? 10000 : 100000);
    return 0;
}
