/* escrow.h: reads the columns of escrow.def by number. */
#ifndef DSDN_ROLES_CHAIN_ESCROW_H
#define DSDN_ROLES_CHAIN_ESCROW_H

#include "roles/tables.h"

enum dsdn_escrow_purpose { DSDN_FOR_RENT, DSDN_FOR_REWARDS, DSDN_FOR_WORK, DSDN_FOR_GOVERNANCE };

enum {
#define ESCROW(table, column, purpose) DSDN_ESCROW_##table##_##column,
#include "roles/chain/escrow.def"
    DSDN_ESCROW_CNT
};

struct dsdn_escrow {
    uint32_t table;
    enum dsdn_escrow_purpose purpose;
    uint64_t (*held)(const struct dsdn_state *s, uint32_t row); /* base units; 0 if the row was deleted */
};
extern const struct dsdn_escrow dsdn_escrows[DSDN_ESCROW_CNT];

#endif
