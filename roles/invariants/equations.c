/* The equations hold under every protocol version: a column is zero, and a table empty, until the version
 * that brings it.  Amounts are worked out here again, and not by the reducers' functions, which may have the
 * bug. */
#include "roles/invariants/equations.h"

#include "log/genesis.h"
#include "roles/book/queries.h"
#include "roles/chain/escrow.h"
#include "roles/chain/queries.h"
#include "roles/delegation/shares.h"
#include "roles/economy/economy.h"
#include "roles/governance/queries.h"

/* A term of an equation; of one that holds for each owner; and the term of a row that must meet a condition.
 */
#define TERM(name, amount) ((dsdn_u128)e->weights[DSDN_EQUATION_##name] * (amount))
#define TERM_OF(owner, name, amount)                                                                         \
    ((dsdn_u128)(uint64_t)(e->weights[DSDN_EQUATION_##name] * (owner)) * (amount))
#define UNLESS(name, condition) TERM(name, (condition) ? 0u : 1u)

/* Odd, as weights are, so that no product of them is zero. */
static inline uint64_t owner_of(const struct dsdn_equations *e, const void *key, uint32_t len)
{
    return dsdn_key_hash(&e->state->hash_key, key, len) | 1;
}

/* ---- accounts and stakes ---- */

static dsdn_u128 account_term(const struct dsdn_equations *e, uint32_t row)
{
    return TERM(balances, dsdn_account_at(e->state, row)->balance);
}

static dsdn_u128 stake_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_stake *k = dsdn_stake_at(e->state, row);
    const uint64_t stake = owner_of(e, k, dsdn_KEY_LEN_stake);
    return TERM(staked, k->amount) - TERM_OF(stake, withdrawn, k->unbonding) -
           TERM_OF(stake, withdrawals, k->unbonding_cnt);
}

static dsdn_u128 unbonding_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_unbonding *u = dsdn_unbonding_at(e->state, row);
    const uint64_t stake = owner_of(e, u, dsdn_KEY_LEN_stake);
    return TERM(unbonding, u->amount) + TERM_OF(stake, withdrawn, u->amount) +
           TERM_OF(stake, withdrawals, 1) +
           TERM(withdrawal_deadlines, owner_of(e, u, dsdn_KEY_LEN_unbonding));
}

/* ---- delegation ---- */

static bool backs(uint64_t units, uint64_t shares)
{
    return shares ? (dsdn_u128)units * DSDN_SHARES_PER_UNIT_MAX >= shares : !units;
}

static dsdn_u128 delegation_pool_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_delegation_pool *p = dsdn_delegation_pool_at(e->state, row);
    const uint64_t pool = owner_of(e, p->validator, 32);
    return TERM(delegated, (dsdn_u128)p->bonded + p->leaving + p->pending) +
           UNLESS(backed_shares, backs(p->bonded, p->bonded_shares) && backs(p->leaving, p->leaving_shares)) -
           TERM_OF(pool, bonded_shares, p->bonded_shares) - TERM_OF(pool, leaving_shares, p->leaving_shares) -
           TERM_OF(pool, pending, p->pending) - TERM_OF(pool, delegators, p->delegators);
}

static dsdn_u128 delegation_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_delegation *d = dsdn_delegation_at(e->state, row);
    const uint64_t pool = owner_of(e, d->validator, 32);
    return TERM_OF(pool, bonded_shares, d->shares) + TERM_OF(pool, pending, d->pending) +
           TERM_OF(pool, delegators, 1) + UNLESS(empty_delegations, d->shares || d->pending) +
           TERM(join_deadlines, d->pending ? owner_of(e, d, dsdn_KEY_LEN_delegation) : 0);
}

static dsdn_u128 undelegation_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_undelegation *u = dsdn_undelegation_at(e->state, row);
    return TERM_OF(owner_of(e, u->validator, 32), leaving_shares, u->shares) +
           UNLESS(empty_delegations, u->shares) +
           TERM(leave_deadlines, owner_of(e, u, dsdn_KEY_LEN_undelegation));
}

/* ---- storage ---- */

static dsdn_u128 node_term(const struct dsdn_equations *e, uint32_t row)
{
    return TERM(node_replicas, dsdn_node_at(e->state, row)->replica_cnt);
}

/* These rows are never erased. */
static dsdn_u128 service_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_service *service = dsdn_service_at(e->state, row);
    return TERM(subsidy_paid, service->paid) + TERM(subsidy_claims, service->claim ? 1u : 0u);
}

static dsdn_u128 deposit_term(const struct dsdn_equations *e, const uint8_t owner[32], uint64_t deposit)
{
    if (!e->weights[DSDN_EQUATION_row_deposits] || !deposit) return 0;
    return TERM_OF(owner_of(e, owner, 32), row_deposits, deposit);
}

static dsdn_u128 object_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_object *o = dsdn_object_at(e->state, row);
    return deposit_term(e, o->owner, o->deposit);
}

static dsdn_u128 chunk_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(e->state, row);
    return TERM(chunk_replicas, (uint64_t)k->holders_cnt + k->suspects_cnt) +
           deposit_term(e, dsdn_object_at(e->state, k->object)->owner, k->deposit);
}

/* ---- escrows ---- */

_Static_assert(DSDN_ESCROW_CNT == 11, "each column of escrow.def needs a term of the equation `held`");

static dsdn_u128 lease_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_lease *l = dsdn_lease_at(e->state, row);
    return TERM(held, (dsdn_u128)l->funds + l->deposits) - deposit_term(e, l->owner, l->deposits);
}

static dsdn_u128 quote_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_quote *q = dsdn_quote_at(e->state, row);
    const dsdn_u128 price = q->side == DSDN_QUOTE_ORDER ? (dsdn_u128)q->price * q->slots * q->hours : 0;
    return TERM(held, q->escrow) + UNLESS(orders, q->escrow == price) +
           TERM(quote_deadlines, owner_of(e, q->quote, 32));
}

/* At its end the buyer gets back what the node has not earned. */
static dsdn_u128 contract_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_contract *k = dsdn_contract_at(e->state, row);
    const dsdn_u128 price = (dsdn_u128)k->price * k->slots * k->hours,
                    paid = (dsdn_u128)k->escrow + k->collected;
    return TERM(held, k->escrow) +
           UNLESS(contracts, k->state == DSDN_CONTRACT_RUNNING ? paid == price : paid <= price);
}

static dsdn_u128 proposal_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_row_proposal *p = dsdn_proposal_at(e->state, row);
    const bool takes_votes =
        p->status == DSDN_PROPOSAL_VOTING || (p->status == DSDN_PROPOSAL_PASSED && !p->unlocked);
    return TERM(held, p->deposit) + UNLESS(proposal_deposits, takes_votes || !p->deposit);
}

#define ONLY_HOLDS(table, column)                                                                            \
    static dsdn_u128 table##_term(const struct dsdn_equations *e, uint32_t row)                              \
    {                                                                                                        \
        return TERM(held, dsdn_##table##_at(e->state, row)->column);                                         \
    }
ONLY_HOLDS(pot, funds)
ONLY_HOLDS(receipt, reward)
ONLY_HOLDS(workload, escrow)
ONLY_HOLDS(game, bond)
ONLY_HOLDS(auction, bond)
ONLY_HOLDS(task_dispute, bond)

/* ---- the deadlines that release tokens ---- */

/* Only the subject counts, because a withdrawal can be postponed. */
static dsdn_u128 deadline_term(const struct dsdn_equations *e, uint32_t row)
{
    const struct dsdn_sys_row_deadline *d = dsdn_sys_deadline_at(e->state, row);
    switch (d->kind[0] << 8 | d->kind[1]) {
    case DSDN_DEADLINE_unbonding_end:
        return -TERM(withdrawal_deadlines, owner_of(e, d->subject, dsdn_KEY_LEN_unbonding));
    case DSDN_DEADLINE_delegation_join:
        return -TERM(join_deadlines, owner_of(e, d->subject, dsdn_KEY_LEN_delegation));
    case DSDN_DEADLINE_undelegation_end:
        return -TERM(leave_deadlines, owner_of(e, d->subject, dsdn_KEY_LEN_undelegation));
    case DSDN_DEADLINE_quote_end: return -TERM(quote_deadlines, owner_of(e, d->subject, 32));
    default: return 0;
    }
}

#define IN(invariant) (1u << DSDN_INVARIANT_##invariant)
const struct dsdn_summed_table dsdn_summed_tables[] = {
    {dsdn_TABLE_account, IN(supply), account_term},
    {dsdn_TABLE_stake, IN(supply) | IN(stakes), stake_term},
    {dsdn_TABLE_unbonding, IN(supply) | IN(stakes), unbonding_term},
    {dsdn_TABLE_delegation_pool, IN(supply) | IN(pools), delegation_pool_term},
    {dsdn_TABLE_delegation, IN(pools), delegation_term},
    {dsdn_TABLE_undelegation, IN(pools), undelegation_term},
    {dsdn_TABLE_node, IN(replicas), node_term},
    {dsdn_TABLE_service, IN(minting), service_term},
    {dsdn_TABLE_object, IN(escrows), object_term},
    {dsdn_TABLE_chunk, IN(replicas) | IN(escrows), chunk_term},
    {dsdn_TABLE_lease, IN(supply) | IN(escrows), lease_term},
    {dsdn_TABLE_quote, IN(supply) | IN(escrows), quote_term},
    {dsdn_TABLE_contract, IN(supply) | IN(escrows), contract_term},
    {dsdn_TABLE_proposal, IN(supply) | IN(escrows), proposal_term},
    {dsdn_TABLE_pot, IN(supply), pot_term},
    {dsdn_TABLE_receipt, IN(supply), receipt_term},
    {dsdn_TABLE_workload, IN(supply), workload_term},
    {dsdn_TABLE_game, IN(supply), game_term},
    {dsdn_TABLE_auction, IN(supply), auction_term},
    {dsdn_TABLE_task_dispute, IN(supply), task_dispute_term},
    {dsdn_sys_TABLE_deadline, IN(pools) | IN(stakes) | IN(escrows), deadline_term},
};
_Static_assert(sizeof dsdn_summed_tables / sizeof *dsdn_summed_tables == DSDN_SUMMED_TABLE_CNT,
               "it counts them");

/* ---- totals ---- */

/* Governance may lower a pool below what it has minted.  A network that cannot mint may have any supply. */
static bool fits_cap(const struct dsdn_equations *e, const struct dsdn_row_economy *economy)
{
    const struct dsdn_state *s = e->state;
    const uint64_t cap = dsdn_whole(DSDN_SETTING(s, supply_cap));
    const dsdn_u128 pools =
        (dsdn_u128)dsdn_larger(dsdn_whole(DSDN_SETTING(s, reward_pool)), economy->rewards_minted) +
        dsdn_larger(dsdn_whole(DSDN_SETTING(s, subsidy_pool)), economy->subsidy_minted);
    return (!cap && !pools) || e->genesis_supply + pools <= (cap ? cap : DSDN_SUPPLY_MAX);
}

dsdn_u128 dsdn_equations_totals(const struct dsdn_equations *e)
{
    const struct dsdn_state *s = e->state;
    const struct dsdn_row_supply t = dsdn_supply_now(s);
    const struct dsdn_row_economy *economy = dsdn_economy_of(s);
    const uint32_t replicas = s->tables[dsdn_TABLE_replica].live_cnt;

    dsdn_u128 sum = TERM(held, t.shared);
    sum -= TERM(balances, t.balances) + TERM(staked, t.staked) + TERM(unbonding, t.unbonding);
    sum -= TERM(delegated, t.delegated) + TERM(held, t.held);
    sum += TERM(issued, (dsdn_u128)t.balances + t.staked + t.unbonding + t.delegated + t.held + t.treasury -
                            t.issued);
    sum += TERM(conserved, (dsdn_u128)t.issued + t.burned - t.minted - e->genesis_supply);

    sum -= TERM(node_replicas, replicas) + TERM(chunk_replicas, replicas);

    sum += UNLESS(fixed_supply, dsdn_state_v4(s) || (!t.minted && !t.burned));
    sum += TERM(minted, (dsdn_u128)t.minted - economy->rewards_minted - economy->subsidy_minted);
    sum += UNLESS(supply_cap, fits_cap(e, economy));
    sum -= TERM(subsidy_paid, economy->subsidy_minted) + TERM(subsidy_claims, economy->claims_unpaid);
    return sum;
}

/* ---- sets of equations ---- */

/* The sum fits, because the genesis was checked. */
static uint64_t genesis_supply(const struct dsdn_ev_genesis_declared *genesis)
{
    struct dsdn_rec_allocation allocation;
    struct dsdn_rec_validator_entry validator;
    uint64_t units = 0;
    const struct dsdn_list *list = &genesis->allocations;
    const uint8_t *at = list->items;
    for (uint32_t i = 0;
         i < list->count && (at = dsdn_get_allocation(at, list->items + list->len, &allocation)); i++)
        if (!allocation.amount.asset) units += allocation.amount.units;
    list = &genesis->validators;
    at = list->items;
    for (uint32_t i = 0;
         i < list->count && (at = dsdn_get_validator_entry(at, list->items + list->len, &validator)); i++)
        if (!validator.stake.asset) units += validator.stake.units;
    return units;
}

struct dsdn_equations dsdn_equations_of(const struct dsdn_state *s,
                                        const struct dsdn_ev_genesis_declared *genesis)
{
    return (struct dsdn_equations){.state = s,
                                   .genesis_supply = dsdn_stake_judged(s) ? genesis_supply(genesis) : 0};
}

enum dsdn_invariant_number dsdn_equation_invariant(enum dsdn_equation equation)
{
    static const enum dsdn_invariant_number invariants[] = {
#define EQUATION(invariant, name, fault) DSDN_INVARIANT_##invariant,
#include "roles/invariants/equations.def"
    };
    return invariants[equation];
}

void dsdn_equations_add(struct dsdn_equations *e, enum dsdn_equation equation)
{
    uint64_t mixed = ((uint64_t)equation + 1) * UINT64_C(0x9E3779B97F4A7C15);
    mixed = (mixed ^ mixed >> 31) * UINT64_C(0xBF58476D1CE4E5B9);
    e->weights[equation] = e->invariants ? (mixed ^ mixed >> 29) | 1 : 1;
    e->invariants |= 1u << dsdn_equation_invariant(equation);
}

dsdn_u128 dsdn_equations_sum(const struct dsdn_equations *e)
{
    dsdn_u128 sum = dsdn_equations_totals(e);
    for (unsigned i = 0; i < DSDN_SUMMED_TABLE_CNT; i++) {
        const struct dsdn_summed_table *summed = &dsdn_summed_tables[i];
        const struct dsdn_table *t = &e->state->tables[summed->table];
        if (!(summed->invariants & e->invariants)) continue;
        for (uint32_t row = 0; row < t->row_end; row++)
            if (dsdn_table_live(t, row)) sum += summed->term(e, row);
    }
    return sum;
}
