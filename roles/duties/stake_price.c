/* stake_price.c: the least stake with which an outsider can harm a network.
 *
 * It tries every number of keys.  Each key needs the minimum stake, and the power of the strongest validator
 * that loses its place; equal power is enough, because the attacker can choose a lower key.  power_max_bps
 * is left out, since more keys or more epochs get around it. */
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/committee/committee.h"
#include "roles/committee/rotation.h"
#include "roles/delegation/queries.h"
#include "roles/duties/margin.h"
#include "roles/duty/queries.h"

#define VALUE(name) dsdn_whole(parameters[DSDN_PARAMETER_##name])

/* The active validators of the next epoch, the strongest first. */
struct ranking {
    struct ranked {
        const uint8_t *key;
        uint64_t power;
        bool has_coordinator;
    } list[DSDN_ACTIVE_MAX + 1]; /* the last place is scratch */
    uint32_t cnt;
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool outranks(const struct ranked *a, const struct ranked *b)
{
    return a->power != b->power ? a->power > b->power : memcmp(a->key, b->key, 32) < 0;
}

static void rank(struct ranking *r, const struct dsdn_state *s, uint64_t minimum, uint32_t places)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(s, row);
        const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, v->id);
        uint64_t own = dsdn_stake_of(s, v->id, v->id, DSDN_NODE_ROLE_VALIDATOR);
        if (own < minimum || v->status == DSDN_VALIDATOR_JAILED || dsdn_validator_closed(s, v->id)) continue;
        const struct ranked added = {v->id, dsdn_capped_add(own, pool ? pool->bonded : 0), false};
        uint32_t at = r->cnt;
        for (; at && outranks(&added, &r->list[at - 1]); at--) r->list[at] = r->list[at - 1];
        r->list[at] = added;
        r->cnt += r->cnt < places;
    }
}

static void find_coordinators(struct ranking *r, const struct dsdn_state *s)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_node];
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (n->role != DSDN_NODE_ROLE_COORDINATOR || n->status == DSDN_NODE_CLOSED) continue;
        for (uint32_t i = 0; i < r->cnt; i++)
            r->list[i].has_coordinator |= dsdn_equal32(r->list[i].key, n->operator);
    }
}

/* Those of the validators that keep their places who can be drawn, as far as there are seats. */
struct rivals {
    uint64_t power[DSDN_SEATS_MOST];
    uint32_t cnt;
};

/* With more candidates than seats, chance decides.  The price is then that of ranking among the strongest. */
static uint64_t veto_price(const struct rivals *rivals, uint64_t most_seats, uint32_t keys, uint64_t each)
{
    uint32_t seats = (uint32_t)smaller(most_seats, rivals->cnt + keys),
             others = dsdn_committee_threshold(seats) - 1;
    if (seats < DSDN_SEATS_LEAST || keys < seats - others) return DSDN_NO_STAKE;
    uint64_t more = rivals->cnt > others ? dsdn_capped_sub(rivals->power[others], each) : 0;
    return dsdn_capped_add(dsdn_capped_mul(keys, each), dsdn_capped_mul(seats - others, more));
}

struct dsdn_stake_prices dsdn_stake_prices(const struct dsdn_state *s, const int64_t *parameters)
{
    struct dsdn_stake_prices p = {.least = {DSDN_NO_STAKE, DSDN_NO_STAKE, DSDN_NO_STAKE}};
    struct ranking r = {.cnt = 0};
    struct rivals rivals = {.cnt = 0};
    uint32_t places = (uint32_t)smaller(VALUE(max_validators), DSDN_ACTIVE_MAX),
             supply = dsdn_supply_find(s, "\0");
    uint64_t kept_power = 0;
    if (supply == DSDN_NO_ROW) return p;
    p.supply = dsdn_supply_at(s, supply)->issued;
    rank(&r, s, VALUE(stake_min_validator), places);
    find_coordinators(&r, s);
    for (uint32_t keys = places; keys; keys--) {
        const struct ranked *displaced = places - keys < r.cnt ? &r.list[places - keys] : NULL;
        uint64_t each = displaced ? displaced->power : VALUE(stake_min_validator),
                 entry = dsdn_capped_mul(keys, each);
        const uint64_t price[DSDN_ATTACKS] = {
            [DSDN_STOP_COMMITTEE] =
                VALUE(rotation) ? veto_price(&rivals, VALUE(committee_seats), keys, each) : DSDN_NO_STAKE,
            [DSDN_STOP_ROOTS] = larger(entry, kept_power - kept_power / 2),
            [DSDN_SIGN_ROOT] = larger(entry, dsdn_capped_add(dsdn_capped_mul(kept_power, 2), 1))};
        for (enum dsdn_attack a = 0; a < DSDN_ATTACKS; a++)
            if (price[a] <= p.supply) p.least[a] = smaller(p.least[a], price[a]);
        if (!displaced) continue;
        kept_power = dsdn_capped_add(kept_power, displaced->power); /* with one key fewer, it stays */
        if (displaced->has_coordinator && rivals.cnt < DSDN_SEATS_MOST)
            rivals.power[rivals.cnt++] = displaced->power;
    }
    for (enum dsdn_attack a = 0; a < DSDN_ATTACKS; a++)
        if (p.least[a] < p.least[p.cheapest]) p.cheapest = a;
    p.is_cheap = p.least[p.cheapest] < dsdn_bps_of(p.supply, DSDN_CHEAP_BPS);
    return p;
}

const char *dsdn_attack_words(enum dsdn_attack attack)
{
    static const char *const words[DSDN_ATTACKS] = {"stop the committee", "stop roots", "sign a root"};
    return words[attack];
}
