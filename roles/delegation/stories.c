/* stories.c: owners delegate and undelegate, and validators change their terms. */
#include "roles/chain/queries.h"
#include "roles/delegation/shares.h"
#include "roles/duty/queries.h"
#include "roles/generator/model.h"

enum { DELEGATORS = 16 };

static struct author *any_validator(struct generator *g)
{
    uint32_t i = below(g, VALIDATOR_CNT + CANDIDATE_CNT);
    return i < VALIDATOR_CNT ? &g->validators[i] : &g->candidates[i - VALIDATOR_CNT];
}

static bool put_delegation(struct generator *g, struct author *owner, const uint8_t validator[32])
{
    uint64_t units = dsdn_whole(DSDN_SETTING(world(g), delegation_min)) * (1 + below(g, 20));
    units += below(g, 1000);
    uint32_t rows;
    if (dsdn_delegation_refusal(world(g), owner->key.public_key, validator, units, &rows) || !can_pay(g, owner, units, rows)) return true;
    return put(g, owner, dsdn_EVENT_delegated, &(struct dsdn_ev_delegated){validator, {0, units}});
}

static bool put_undelegation(struct generator *g, struct author *owner, const struct dsdn_row_delegation *d, const uint8_t validator[32])
{
    uint64_t half = (d->pending + dsdn_delegation_value(world(g), d)) / 2;
    bool all = half < dsdn_whole(DSDN_SETTING(world(g), delegation_min)) || below(g, 2);
    return put(g, owner, dsdn_EVENT_undelegated, &(struct dsdn_ev_undelegated){validator, {0, all ? UINT64_MAX : half}});
}

static void tell_terms(struct generator *g)
{
    struct author *validator = any_validator(g);
    const uint8_t *id = validator->key.public_key;
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(world(g), id);
    if (!pool || dsdn_sys_validator_find(world(g), id) == DSDN_NO_ROW || dsdn_validator_closed(world(g), id)) return;
    if (below(g, 2)) {
        static const uint8_t name[] = "a generated validator";
        const struct dsdn_ev_validator_metadata_updated e = {.name = {name, pool->name_len == 11 ? sizeof name - 1 : 11}};
        put(g, validator, dsdn_EVENT_validator_metadata_updated, &e);
    } else {
        bool lower = pool->next_commission_due || pool->commission > 1000;
        uint32_t bps = lower ? pool->commission / 2 : pool->commission + 1 + below(g, 100);
        put(g, validator, dsdn_EVENT_commission_changed, &(struct dsdn_ev_commission_changed){(uint16_t)bps});
    }
}

void story_delegation(struct generator *g)
{
    struct author *owner = &g->owners[below(g, DELEGATORS)];
    for (uint32_t i = 0; i < g->run_len; i++) {
        const uint8_t *validator = any_validator(g)->key.public_key;
        const struct dsdn_row_delegation *d = dsdn_delegation_of(world(g), owner->key.public_key, validator);
        if (!(d && below(g, 2) ? put_undelegation(g, owner, d, validator) : put_delegation(g, owner, validator))) return;
    }
    tell_terms(g);
}
