/* reasons.h: why an event does not count, and what to do: in English and Indonesian. */
#ifndef DSDN_VIEWS_WORDS_REASONS_H
#define DSDN_VIEWS_WORDS_REASONS_H

#include "statemachine/catalogue.h"

struct reason {
    const char *code;                 /* "STAKE_MISSING" */
    const char *meaning, *meaning_id; /* English, Indonesian */
    const char *advice, *advice_id;   /* what can be done about it; NULL: nothing but wait */
};

/* reason_of describes an outcome that is not OK. */
struct reason reason_of(dsdn_outcome outcome);

#endif
