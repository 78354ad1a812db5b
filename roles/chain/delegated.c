/* delegated.c: units enter and leave the pot `delegated`.  The rules are in roles/delegation. */
#include "roles/chain/effects.h"
#include "roles/chain/ledger.h"

static struct dsdn_purse purse_delegated(uint64_t *delegated)
{
    return (struct dsdn_purse){DSDN_POT_DELEGATED, delegated, NULL};
}

void dsdn_units_delegate(struct dsdn_state *s, const uint8_t account[32], uint64_t *delegated, uint64_t units)
{
    uint32_t row = dsdn_account_find(s, account);
    if (row != DSDN_NO_ROW) dsdn_units_move(s, dsdn_purse_account(s, row), purse_delegated(delegated), units, DSDN_MOVE_delegation);
}

void dsdn_units_undelegate(struct dsdn_state *s, uint64_t *delegated, const uint8_t account[32], uint64_t units)
{
    if (!units) return;
    uint32_t row = dsdn_account_find(s, account); /* every delegator has one, unless the state is unsound */
    dsdn_units_move(s, purse_delegated(delegated), row == DSDN_NO_ROW ? dsdn_purse_treasury() : dsdn_purse_account(s, row), units, DSDN_MOVE_withdrawal);
}

void dsdn_units_compound(struct dsdn_state *s, uint64_t *promise, uint64_t *delegated, uint64_t units)
{
    dsdn_units_move(s, dsdn_purse_held(promise), purse_delegated(delegated), units, DSDN_MOVE_validator_reward);
}

void dsdn_units_confiscate(struct dsdn_state *s, uint64_t *delegated, uint64_t units)
{
    dsdn_units_move(s, purse_delegated(delegated), dsdn_purse_treasury(), units, DSDN_MOVE_slash);
}
