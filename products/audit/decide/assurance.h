/* assurance.h: how much a verification has shown (docs/explanation/trust-model.md), from least to most. */
#ifndef DSDN_AUDIT_ASSURANCE_H
#define DSDN_AUDIT_ASSURANCE_H

#include <stdbool.h>

enum assurance {
    ASSURANCE_NONE,
    ASSURANCE_CONSISTENT,
    ASSURANCE_AUTHORISED,
    ASSURANCE_INCLUDED,
    ASSURANCE_CANONICAL
};

/* Whether a user who requires this level has asked for less than Celestia's proofs. */
static inline bool assurance_takes_signed(enum assurance required)
{
    return required == ASSURANCE_CONSISTENT || required == ASSURANCE_AUTHORISED;
}

const char *assurance_name(enum assurance level);
int assurance_find(const char *name); /* -1: no such level */

#endif
