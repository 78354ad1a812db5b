/* rejections.h: whether a ledger's transaction counts as rejected, for servers, clients and audits alike. */
#ifndef DSDN_STATEMACHINE_REJECTIONS_H
#define DSDN_STATEMACHINE_REJECTIONS_H

#include "statemachine/undo.h"

/* Counts the rejected events of a transaction, and finds the first that was not merely undone.  NO_EFFECT is
 * a rejection only if it has undone others. */
static inline uint32_t dsdn_ledger_rejections(const dsdn_outcome *outcomes, uint32_t cnt, uint32_t *first)
{
    uint32_t rejected_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t number = DSDN_OUTCOME_NUMBER(outcomes[i]);
        if (outcomes[i] == DSDN_PRECONDITION(DSDN_RULE_UNDONE)) {
            const uint32_t cause = dsdn_first_rejected(outcomes, cnt);
            *first = cause < cnt ? cause : i; /* an old ledger may have this code as its own */
            return cnt;
        }
        if (number != DSDN_OUTCOME_OK && number != DSDN_OUTCOME_NO_EFFECT && !rejected_cnt++) *first = i;
    }
    return rejected_cnt;
}

#endif
