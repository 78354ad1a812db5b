#include "roles/chain/books.h"

#include "roles/chain/escrow.h"

#include <stddef.h>

const struct dsdn_holder_kind dsdn_books_account = {"account", "balances", false};
const struct dsdn_holder_kind dsdn_books_treasury = {"treasury", "treasury", false};
static const struct dsdn_holder_kind delegations = {"delegations", "delegated", false};
static const struct dsdn_holder_kind fees = {"fees", "held", false};
static const struct dsdn_holder_kind issuance = {"issuance", NULL, false};
static const struct dsdn_holder_kind burned = {"burned", NULL, false};

enum { NONE = UINT16_MAX };

/* A column with tokens.  The numbers after the table are offsets in its row. */
struct balance_column {
    uint16_t table, units, owner, subject;
    const struct dsdn_holder_kind *kind;
};

#define AT(table, column)     offsetof(struct dsdn_row_##table, column)
#define COLUMN(table, column) dsdn_TABLE_##table, AT(table, column)
#define KIND(name, pot)       (&(const struct dsdn_holder_kind){name, pot, false})
static const struct balance_column columns[] = {
    {COLUMN(account, balance), AT(account, account), NONE, &dsdn_books_account},
    {COLUMN(supply, treasury), NONE, NONE, &dsdn_books_treasury},
    {COLUMN(supply, shared), NONE, NONE, KIND("validator_rewards", "held")},
    {COLUMN(stake, amount), AT(stake, staker), AT(stake, beneficiary), KIND("stake", "staked")},
    {COLUMN(unbonding, amount), AT(unbonding, staker), AT(unbonding, beneficiary),
     KIND("unbonding", "unbonding")},
    {COLUMN(delegation_pool, pending), AT(delegation_pool, validator), NONE, &delegations},
    {COLUMN(delegation_pool, bonded), AT(delegation_pool, validator), NONE, &delegations},
    {COLUMN(delegation_pool, leaving), AT(delegation_pool, validator), NONE, &delegations},

    {COLUMN(lease, funds), AT(lease, owner), NONE, KIND("lease", "held")},
    {COLUMN(lease, deposits), AT(lease, owner), NONE, KIND("row_deposits", "held")},
    {COLUMN(pot, funds), AT(pot, node), NONE, KIND("node_rent", "held")},
    {COLUMN(receipt, reward), AT(receipt, node), AT(receipt, receipt), KIND("receipt", "held")},
    {COLUMN(workload, escrow), AT(workload, submitter), AT(workload, workload), KIND("workload", "held")},
    {COLUMN(game, bond), AT(game, challenger), AT(game, game), KIND("challenge_bond", "held")},
    {COLUMN(quote, escrow), AT(quote, owner), AT(quote, quote), KIND("order", "held")},
    {COLUMN(contract, escrow), AT(contract, buyer), AT(contract, contract), KIND("contract", "held")},
    {COLUMN(auction, bond), AT(auction, bidder), AT(auction, workload), KIND("bid_bond", "held")},
    {COLUMN(task_dispute, bond), NONE, AT(task_dispute, workload), KIND("vote_bond", "held")},
    {COLUMN(proposal, deposit), AT(proposal, proposer), AT(proposal, number),
     &(const struct dsdn_holder_kind){"proposal", "held", true}},
};
enum { COLUMN_CNT = sizeof columns / sizeof *columns };
_Static_assert(COLUMN_CNT == 8 + DSDN_ESCROW_CNT, "each column of escrow.def needs a holder");

static struct dsdn_holder holder_of(const struct dsdn_state *s, const struct balance_column *column,
                                    uint32_t row)
{
    const struct dsdn_table *t = &s->tables[column->table];
    const uint8_t *bytes = dsdn_row_at(t, row, t->row_size);
    struct dsdn_holder holder = {.kind = column->kind};
    if (column->owner != NONE) memcpy(holder.owner, bytes + column->owner, 32);
    if (column->subject != NONE)
        memcpy(holder.subject, bytes + column->subject, column->kind->numbered ? 8 : 32);
    if (column->table == dsdn_TABLE_lease && !dsdn_zero32(dsdn_lease_at(s, row)->fixed_for)) {
        memcpy(holder.subject, holder.owner, 32); /* the lease of a locked object has a derived key */
        memcpy(holder.owner, dsdn_lease_at(s, row)->fixed_for, 32);
    }
    uint32_t workload =
        column->table == dsdn_TABLE_task_dispute ? dsdn_workload_find(s, holder.subject) : DSDN_NO_ROW;
    if (workload != DSDN_NO_ROW) memcpy(holder.owner, dsdn_workload_at(s, workload)->submitter, 32);
    return holder;
}

/* False, with *holder unchanged, for a local variable. */
static bool trace(const struct dsdn_state *s, const uint64_t *units, struct dsdn_holder *holder)
{
    for (const struct balance_column *column = columns; column < columns + COLUMN_CNT; column++) {
        const struct dsdn_table *t = &s->tables[column->table];
        size_t offset = (uintptr_t)units - (uintptr_t)t->rows;
        if (offset >= (size_t)t->row_end * t->row_size || offset % t->row_size != column->units) continue;
        *holder = holder_of(s, column, (uint32_t)(offset / t->row_size));
        return true;
    }
    return false;
}

void dsdn_books_record(const struct dsdn_state *s, const uint64_t *from, const uint64_t *to, uint64_t units,
                       enum dsdn_move_reason reason)
{
#define X(name) #name,
    static const char *const names[] = {DSDN_MOVE_LIST(X)};
#undef X
    struct dsdn_movements *m = s->movements;
    struct dsdn_holder source = {.kind = reason == DSDN_MOVE_mint ? &issuance : &dsdn_books_treasury};
    struct dsdn_holder target = {.kind = reason == DSDN_MOVE_burn ? &burned : &dsdn_books_treasury};
    if (!units) return;
    if (from && !trace(s, from, &source)) source = m->transit;
    if (!source.kind) source.kind = &issuance; /* only in an unverified checkpoint */
    if (to && !trace(s, to, &target)) {
        bool fee = reason == DSDN_MOVE_gas || reason == DSDN_MOVE_proof_fee;
        target = m->transit = fee ? (struct dsdn_holder){.kind = &fees} : source;
    }
    dsdn_movement_add(m, &source, &target, units, names[reason]);
}

int dsdn_books_open(const struct dsdn_state *s,
                    int (*visit)(void *self, const struct dsdn_movement *m, struct dsdn_error *error),
                    void *self, struct dsdn_error *error)
{
    struct dsdn_movement m = {.from.kind = &issuance,
                              .reason = dsdn_head(s)->sequence ? "opening" : "genesis",
                              .cause = DSDN_CAUSE_START};
    for (const struct balance_column *column = columns; column < columns + COLUMN_CNT; column++) {
        const struct dsdn_table *t = &s->tables[column->table];
        for (uint32_t row = 0; row < t->row_end; row++) {
            if (!dsdn_table_live(t, row)) continue;
            memcpy(&m.amount, dsdn_row_at(t, row, t->row_size) + column->units, sizeof m.amount);
            m.to = holder_of(s, column, row);
            int rc = m.amount ? visit(self, &m, error) : DSDN_OK;
            if (rc) return rc;
        }
    }
    return DSDN_OK;
}
