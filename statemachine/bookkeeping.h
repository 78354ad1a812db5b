/* bookkeeping.h: which columns of a ledger hold value, and how its rules say that they moved some.
 *
 *     enum { PURSE, PLAN };
 *     static const struct dsdn_balance balances[] = {DSDN_BALANCE(purse, points), DSDN_BALANCE(plan, rest),
 * {0}}; static const struct dsdn_bookkeeping books = {.unit = "points", .balances = balances};
 *
 *     dsdn_moved(c, PURSE, c->author, PURSE, e->to, e->amount);
 *
 * Rules write the columns themselves.  The engine compares the two after each
 * rule, and records any difference as an unexplained movement.  So the movements always add up to the
 * balances.  Under strict rules (undo.h) it undoes such a rule instead. */
#ifndef DSDN_STATEMACHINE_BOOKKEEPING_H
#define DSDN_STATEMACHINE_BOOKKEEPING_H

#include "statemachine/movements.h"

enum { DSDN_BALANCES_MAX = 32, DSDN_BALANCE_KEY_MAX = 64, DSDN_DECIMALS_MAX = 18 };

/* A u64 column of one of the catalogue's tables.  A holder has the row's key in `owner` and `subject`. */
struct dsdn_balance {
    const char *table, *column;
    struct dsdn_holder_kind kind; /* its name and pot are "TABLE.COLUMN" */
};
#define DSDN_BALANCE(table, column)                                                                          \
    {                                                                                                        \
        #table, #column,                                                                                     \
        {                                                                                                    \
            #table "." #column, #table "." #column, false                                                    \
        }                                                                                                    \
    }

struct dsdn_bookkeeping {
    const char *unit;                    /* "points" */
    uint8_t decimals;                    /* with 2, a balance of 150 is shown as 1.50 */
    const struct dsdn_balance *balances; /* ended by a NULL table; newer rules only append */
    uint64_t since; /* DSDN_RULES(n): earlier rules need not explain their movements.  0: all must */
};

/* In place of a balance: where value is created or destroyed.  Its key is not read. */
#define DSDN_OUTSIDE UINT32_MAX

/* `from` and `to` are places in `balances`, and each key is that of a row in the balance's table.  A movement
 * with any other number is ignored. */
void dsdn_moved(struct dsdn_context *c, uint32_t from, const void *from_key, uint32_t to, const void *to_key,
                uint64_t amount);

/* CATALOGUE if the catalogue's bookkeeping breaks a rule above. */
int dsdn_bookkeeping_validate(const struct dsdn_catalogue *catalogue, struct dsdn_error *error);

#endif
