/* validators_util.h: a network of protocol 4.0.0 with staked validators, for the tests of reports and delegation. */
#ifndef DSDN_TESTS_VALIDATORS_UTIL_H
#define DSDN_TESTS_VALIDATORS_UTIL_H

#include "tests/support/chain_util.h"

#include "roles/chain/effects.h"
#include "roles/delegation/effects.h"
#include "roles/delegation/queries.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

#define ALL UINT64_MAX /* as an amount to undelegate */

enum { V0 = 5, V1, V2, V3, V4, V5, V6 }; /* the persons who are validators, up to PEOPLE */
enum { EPOCH = 10000, UNBONDING = 50000, WINDOW = 1000, OUTAGE = 30 * EPOCH };

/* ALICE, BOB, CAROL and DAVE have a million tokens each.  The stakes are in tokens and end with 0.
 * The network starts after an outage, so that a rule that uses the wrong clock fails: the fair clock shows T0 at time T0 + OUTAGE. */
static inline void validators_open(struct chain *c, const uint64_t *stakes, bool primary, uint64_t hash_seed)
{
    struct dsdn_rec_validator_entry validators[PEOPLE];
    struct dsdn_sign_key keys[PEOPLE];
    struct chain_options o = {.version = 4,
                              .primary = primary,
                              .seed = hash_seed,
                              .parameters = {{"affinity_transfer_min", INT64_MAX},
                                             {"row_fee", 0},
                                             {"unbonding_ms", UNBONDING},
                                             {"validator_epoch_ms", EPOCH}},
                              .validators = validators};
    for (int i = 0; i < PEOPLE; i++) keys[i] = key_of((uint8_t)i);
    for (int i = ALICE; i <= DAVE; i++)
        o.allocations[i - ALICE] = (struct dsdn_rec_allocation){.account = keys[i].public_key, .amount = {0, 1000000 * TOKEN}};
    for (uint32_t i = 0; stakes[i]; i++)
        validators[o.validator_cnt++] =
            (struct dsdn_rec_validator_entry){keys[V0 + i].public_key, {0, stakes[i] * TOKEN}, {(const uint8_t *)"genesis", 7}};
    chain_open(c, &o);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(c), 0);
    head->outage_ms = OUTAGE;
    head->time_ms = c->time_ms = c->origin_ms = T0 + OUTAGE;
    dsdn_state_settle(chain_state(c));
}
#define STAKES(...) ((const uint64_t[]){__VA_ARGS__, 0})

/* Moves the time and the origin of the next batch. */
static inline void wait_unseen(struct chain *c, uint64_t ms)
{
    c->time_ms += ms;
    c->origin_ms = c->time_ms;
    if (c->height) c->height++;
}

static inline void wait_ms(struct chain *c, uint64_t ms)
{
    wait_unseen(c, ms);
    chain_apply(c);
}

static inline uint64_t reading(struct chain *c)
{
    return dsdn_clock_at(chain_state(c), c->time_ms);
}

static inline const struct dsdn_sys_row_validator *validator_row(struct chain *c, int validator)
{
    uint32_t row = dsdn_sys_validator_find(chain_state(c), key_bytes(c, validator));
    return row == DSDN_NO_ROW ? NULL : dsdn_sys_validator_at(chain_state(c), row);
}

static inline uint64_t own_stake(struct chain *c, int validator)
{
    return dsdn_stake_of(chain_state(c), key_bytes(c, validator), key_bytes(c, validator), DSDN_NODE_ROLE_VALIDATOR);
}

static inline const struct dsdn_row_delegation_pool *pool(struct chain *c, int validator)
{
    return dsdn_delegation_pool_of(chain_state(c), key_bytes(c, validator));
}

static inline const struct dsdn_row_standing *standing(struct chain *c, int validator)
{
    return dsdn_standing_of(chain_state(c), key_bytes(c, validator));
}

static inline dsdn_outcome delegate(struct chain *c, int person, int validator, uint64_t units)
{
    return chain_event(c, person, dsdn_EVENT_delegated, &(struct dsdn_ev_delegated){key_bytes(c, validator), {0, units}});
}

static inline dsdn_outcome undelegate(struct chain *c, int person, int validator, uint64_t units)
{
    return chain_event(c, person, dsdn_EVENT_undelegated, &(struct dsdn_ev_undelegated){key_bytes(c, validator), {0, units}});
}

static inline dsdn_outcome commission(struct chain *c, int validator, uint16_t bps)
{
    return chain_event(c, validator, dsdn_EVENT_commission_changed, &(struct dsdn_ev_commission_changed){bps});
}

static inline dsdn_outcome unjail(struct chain *c, int validator, uint64_t max_fee)
{
    return chain_event(c, validator, dsdn_EVENT_unjail_requested, &(struct dsdn_ev_unjail_requested){{0, max_fee}});
}

/* A validator receives units from ALICE and stakes them. */
static inline dsdn_outcome top_up(struct chain *c, int validator, uint64_t units)
{
    gives(OK, chain_transfer(c, ALICE, key_bytes(c, validator), units));
    return chain_deposit(c, validator, key_bytes(c, validator), DSDN_NODE_ROLE_VALIDATOR, units);
}

static inline struct dsdn_ev_validator_reported report_for(uint64_t window_end)
{
    static const uint8_t root[32] = {7};
    return (struct dsdn_ev_validator_reported){.window_end = window_end, .root = root, .version = DSDN_PROTOCOL(4, 0, 0)};
}

static inline dsdn_outcome report(struct chain *c, int validator, uint64_t window_end)
{
    struct dsdn_ev_validator_reported e = report_for(window_end);
    return chain_event(c, validator, dsdn_EVENT_validator_reported, &e);
}

/* Evidence that the validator certified two batches with this sequence number. */
static inline dsdn_outcome sign_twice(struct chain *c, int validator, uint64_t sequence)
{
    enum { SHOWN = DSDN_HEADER_LEN + 64 };
    uint8_t evidence[4 + 2 * SHOWN] = {0}, bytes[2][DSDN_HEADER_LEN], hash[2][32], message[32];
    struct dsdn_header header = {.sequence = sequence};
    memcpy(header.genesis, c->log.genesis.hash, 32);
    memcpy(header.publisher, c->log.authority.public_key, 32);
    for (int i = 0; i < 2; i++, header.time_ms++) {
        dsdn_header_encode(&header, bytes[i]);
        dsdn_batch_hash(bytes[i], hash[i]);
    }
    for (int i = 0; i < 2; i++) {
        uint8_t *at = evidence + 4 + (memcmp(hash[i], hash[1 - i], 32) < 0 ? 0 : SHOWN);
        memcpy(at, bytes[i], DSDN_HEADER_LEN);
        dsdn_certificate_message(c->log.genesis.hash, 0, sequence, hash[i], message);
        dsdn_sign(&c->keys[validator], message, at + DSDN_HEADER_LEN);
    }
    return chain_slash(c, DAVE, key_bytes(c, validator), 5, evidence, sizeof evidence);
}

/* For effects that are called between batches; follow them with dsdn_state_settle. */
static inline struct dsdn_context effect_context(struct chain *c)
{
    struct dsdn_state *s = chain_state(c);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 2, &c->log.error), 0);
    return (struct dsdn_context){.state = s, .time_ms = c->time_ms, .version = dsdn_head(s)->version};
}

/* DAVE pays fees that are set aside for the validators. */
static inline void share_fees(struct chain *c, uint64_t units)
{
    struct dsdn_context context = effect_context(c);
    uint64_t held = 0;
    dsdn_units_hold(context.state, key_bytes(c, DAVE), &held, units, DSDN_MOVE_fee_share);
    dsdn_units_share(&context, &held, units, DSDN_MOVE_fee_share);
    dsdn_state_settle(context.state);
}

static inline uint64_t slash(struct chain *c, int validator, uint64_t bps)
{
    struct dsdn_context context = effect_context(c);
    uint64_t units = dsdn_stake_slash(&context, key_bytes(c, validator), bps);
    dsdn_state_settle(context.state);
    assert_true(dsdn_supply_sound(context.state));
    return units;
}

#endif
