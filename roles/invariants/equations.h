/* equations.h: DSDN's invariants as sums over rows.
 *
 * Each row adds terms to some equations, the state's totals add others, and every equation must come to zero.
 * One about each owner, such as "a stake's unbonding is the sum of its withdrawals", multiplies its terms by
 * a hash of the owner.  One about a single row counts the rows that break it.  With a weight for each
 * equation, any set of them becomes one number.  A single wrong amount always changes that number, and
 * several cancel out only by chance.
 *
 * A row's term depends only on that row, and on keys that never change.  So the sum can be kept up to date
 * from the rows that a batch has written (tally.h). */
#ifndef DSDN_ROLES_INVARIANTS_EQUATIONS_H
#define DSDN_ROLES_INVARIANTS_EQUATIONS_H

#include "statemachine/catalogue.h"

/* Places in dsdn_invariants. */
enum dsdn_invariant_number {
    DSDN_INVARIANT_supply,
    DSDN_INVARIANT_replicas,
    DSDN_INVARIANT_minting,
    DSDN_INVARIANT_pools,
    DSDN_INVARIANT_stakes,
    DSDN_INVARIANT_escrows,
    DSDN_INVARIANT_CNT
};

enum dsdn_equation {
#define EQUATION(invariant, name, fault) DSDN_EQUATION_##name,
#include "roles/invariants/equations.def"
    DSDN_EQUATION_CNT
};

/* A set of equations about one state. */
struct dsdn_equations {
    const struct dsdn_state *state;
    uint64_t genesis_supply;
    unsigned invariants;                 /* a bit for each that has one of them */
    uint64_t weights[DSDN_EQUATION_CNT]; /* 0: it is not in the set */
};

/* A table whose rows have terms. */
struct dsdn_summed_table {
    uint32_t table;
    unsigned invariants; /* as above */
    dsdn_u128 (*term)(const struct dsdn_equations *e, uint32_t row);
};
enum { DSDN_SUMMED_TABLE_CNT = 21 };
extern const struct dsdn_summed_table dsdn_summed_tables[];

/* An empty set. */
struct dsdn_equations dsdn_equations_of(const struct dsdn_state *s,
                                        const struct dsdn_ev_genesis_declared *genesis);
/* The first that is added has the weight 1, so alone its sum is the plain difference of its two sides. */
void dsdn_equations_add(struct dsdn_equations *e, enum dsdn_equation equation);
enum dsdn_invariant_number dsdn_equation_invariant(enum dsdn_equation equation);

/* The terms that belong to no summed table. */
dsdn_u128 dsdn_equations_totals(const struct dsdn_equations *e);
/* All terms, modulo 2^128.  It reads every row that may have one. */
dsdn_u128 dsdn_equations_sum(const struct dsdn_equations *e);

#endif
