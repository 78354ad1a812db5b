#include "roles/invariants.h"

#include "roles/chain/queries.h"
#include "roles/economy/economy.h"
#include "roles/invariants/equations.h"
#include "roles/invariants/minted.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

struct amount_text {
    char text[24];
};

/* Without trailing zeros, so that four amounts fit in a line. */
static struct amount_text in_tokens(uint64_t units)
{
    enum { TOKEN = 100000000 };
    struct amount_text out;
    int len = snprintf(out.text, sizeof out.text, "%" PRIu64 ".%08" PRIu64, units / TOKEN, units % TOKEN);
    while (out.text[len - 1] == '0') len--;
    out.text[len - (out.text[len - 1] == '.')] = 0;
    return out;
}

/* ---- one state ---- */

/* `e` is an empty set. */
static dsdn_u128 difference(struct dsdn_equations e, enum dsdn_equation equation)
{
    dsdn_equations_add(&e, equation);
    return dsdn_equations_sum(&e);
}

/* The first of the invariant's equations that does not come to zero, or DSDN_EQUATION_CNT. */
static enum dsdn_equation first_unmet(const struct dsdn_equations *none, enum dsdn_invariant_number invariant)
{
    struct dsdn_equations all = *none;
    enum dsdn_equation i;
    for (i = 0; i < DSDN_EQUATION_CNT; i++)
        if (dsdn_equation_invariant(i) == invariant) dsdn_equations_add(&all, i);
    if (!dsdn_equations_sum(&all)) return DSDN_EQUATION_CNT;
    for (i = 0; i < DSDN_EQUATION_CNT; i++)
        if (dsdn_equation_invariant(i) == invariant && difference(*none, i)) break;
    return i;
}

static void describe_supply(const struct dsdn_equations *e, const char *relation, char *detail, size_t cap)
{
    const struct dsdn_row_supply supply = dsdn_supply_now(e->state);
    if (!dsdn_stake_judged(e->state))
        (void)snprintf(detail, cap, "this network has no tokens");
    else
        (void)snprintf(detail, cap, "%s %s %s at genesis + %s minted - %s burnt",
                       in_tokens(supply.issued).text, relation, in_tokens(e->genesis_supply).text,
                       in_tokens(supply.minted).text, in_tokens(supply.burned).text);
}

static void describe_replicas(const struct dsdn_equations *none, char *detail, size_t cap)
{
    const uint64_t replicas = none->state->tables[dsdn_TABLE_replica].live_cnt;
    (void)snprintf(detail, cap,
                   "there are %" PRIu64 " replicas, but nodes count %" PRIu64 " and chunks %" PRIu64,
                   replicas, replicas + (uint64_t)difference(*none, DSDN_EQUATION_node_replicas),
                   replicas + (uint64_t)difference(*none, DSDN_EQUATION_chunk_replicas));
}

static bool holds(enum dsdn_invariant_number invariant, const struct dsdn_state *s,
                  const struct dsdn_ev_genesis_declared *genesis, char *detail, size_t cap)
{
    static const char *const faults[] = {
#define EQUATION(invariant, name, fault) fault,
#include "roles/invariants/equations.def"
    };
    const struct dsdn_equations none = dsdn_equations_of(s, genesis);
    const enum dsdn_equation unmet = first_unmet(&none, invariant);
    if (unmet == DSDN_EQUATION_CNT) {
        if (invariant == DSDN_INVARIANT_supply) describe_supply(&none, "=", detail, cap);
        return true;
    }
    if (unmet == DSDN_EQUATION_conserved)
        describe_supply(&none, "is not", detail, cap);
    else if (invariant == DSDN_INVARIANT_replicas)
        describe_replicas(&none, detail, cap);
    else
        (void)snprintf(detail, cap, "%s", faults[unmet]);
    return false;
}

#define INVARIANTS(X)                                                                                        \
    X(supply, "all holdings add up to the genesis supply, plus what was minted, less what was burnt")        \
    X(replicas, "nodes and chunks count as many replicas as there are")                                      \
    X(minting, "every new token comes from its pool, and the pools fit the cap")                             \
    X(pools, "each validator's pool is the sum of its delegations")                                          \
    X(stakes, "each stake counts its withdrawals, and each of those will fall due")                          \
    X(escrows, "orders and contracts hold their price, and leases their deposits")

#define X(name, doc)                                                                                         \
    static bool name##_holds(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,     \
                             char *detail, size_t cap)                                                       \
    {                                                                                                        \
        return holds(DSDN_INVARIANT_##name, s, genesis, detail, cap);                                        \
    }
INVARIANTS(X)
#undef X

#define X(name, doc) [DSDN_INVARIANT_##name] = {#name, doc, name##_holds},
const struct dsdn_invariant dsdn_invariants[DSDN_INVARIANT_CNT + 1] = {INVARIANTS(X)};
#undef X

/* ---- one batch ---- */

struct dsdn_minted dsdn_minted_of(const struct dsdn_state *s)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    return (struct dsdn_minted){dsdn_head(s)->sequence, economy->rewards_minted, economy->subsidy_minted};
}

static bool pool_allows(const char *name, int64_t size, uint64_t before, uint64_t after, char *detail,
                        size_t cap)
{
    if (after == before || (after > before && after <= dsdn_whole(size))) return true;
    (void)snprintf(detail, cap, "the tokens minted from %s went from %s to %s, and it allows %s", name,
                   in_tokens(before).text, in_tokens(after).text, in_tokens(dsdn_whole(size)).text);
    return false;
}

/* Parameters change before a batch's first rule, so the state has the sizes that applied to all of it. */
bool dsdn_minted_advance(struct dsdn_minted *minted, const struct dsdn_state *s, char *detail, size_t cap)
{
    const struct dsdn_minted before = *minted;
    *minted = dsdn_minted_of(s);
    assert(minted->next == before.next + 1);
    return pool_allows("reward_pool", DSDN_SETTING(s, reward_pool), before.rewards, minted->rewards, detail,
                       cap) &&
           pool_allows("subsidy_pool", DSDN_SETTING(s, subsidy_pool), before.subsidy, minted->subsidy, detail,
                       cap);
}
