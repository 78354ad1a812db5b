/* money_util.h: a network of protocol 4.0.0 with 400 million tokens, of which one validator has staked 100 million.  Its reports
 * drive the windows.  The rest is as in rent_util.h. */
#ifndef DSDN_TESTS_MONEY_UTIL_H
#define DSDN_TESTS_MONEY_UTIL_H

#include "tests/support/rent_util.h"

#include "roles/duty/queries.h"
#include "roles/economy/effects.h"
#include "roles/economy/queries.h"

#define MILLION  (1000000 * TOKEN)
#define MONEY_DAY_MS ((int64_t)86400000)

enum { VALIDATOR = 8, WHALE = 9, QUARTER_MS = 900000, FIVE_CENTS = 50000000 };

/* A test that lets a whole window pass between two batches needs a clock_step_ms of at least window_ms. */
static inline void money_open(struct chain *c, int64_t window_ms, int64_t clock_step_ms, bool primary)
{
    struct dsdn_sign_key validator = key_of(VALIDATOR), whale = key_of(WHALE);
    const struct dsdn_rec_validator_entry entry = {.id = validator.public_key, .stake = {0, 100 * MILLION}};
    rent_open(c, (struct chain_options){.version = 4,
                                        .primary = primary,
                                        .parameters = {{"clock_step_ms", clock_step_ms}, {"duty_ms", window_ms}, {"row_fee", 0}},
                                        .allocations = {[4] = {.account = whale.public_key, .amount = {0, 300 * MILLION - 4000 * TOKEN}}},
                                        .validator_cnt = 1,
                                        .validators = &entry});
    c->unchecked = true;
}

static inline struct dsdn_ev_validator_reported money_report(struct chain *c, uint64_t price)
{
    static const uint8_t root[32];
    const struct dsdn_state *s = chain_state(c);
    return (struct dsdn_ev_validator_reported){.window_end = dsdn_window_end(s, dsdn_clock_at(s, c->time_ms)), .root = root, .price = price};
}

/* The validator submits a report, and its window ends. */
static inline void money_close(struct chain *c, const struct dsdn_ev_validator_reported *report)
{
    gives(OK, chain_event(c, VALIDATOR, dsdn_EVENT_validator_reported, report));
    chain_at(c, dsdn_clock_wall(chain_state(c), report->window_end));
}

static inline void money_windows(struct chain *c, uint32_t cnt, uint64_t price)
{
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_ev_validator_reported report = money_report(c, price);
        money_close(c, &report);
    }
}

static inline const struct dsdn_row_economy *money_economy(struct chain *c)
{
    return dsdn_economy_of(chain_state(c));
}

#endif
