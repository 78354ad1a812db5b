/* subject.h: what a verdict is about: a network, its Celestia chain, and a period.
 *
 * The period runs from the day of the first counted batch to the day of the last.  A date or time that was
 * asked for takes the place of such a day, but only if the source covers it, so that a verdict never names a
 * day that it does not hold for.  A run that has stopped early has only the bounds that were asked for. */
#ifndef DSDN_AUDIT_SUBJECT_H
#define DSDN_AUDIT_SUBJECT_H

#include "log/json.h"

enum { BOUND_CAP = 40, PERIOD_CAP = 2 * BOUND_CAP + 16, NETWORK_CAP = 32, CHAIN_CAP = 64 };

/* One end of the period. */
struct period_bound {
    char day[BOUND_CAP];  /* 2026-03-01; "" if this end is not known */
    char time[BOUND_CAP]; /* 14:30, if the user has given a time of day */
    char zone[BOUND_CAP]; /* UTC, or UTC+07:00 if the user has given an offset */
};

enum chain_kind { CHAIN_NONE, CHAIN_MAIN, CHAIN_TEST, CHAIN_PRIVATE };

/* The audited party chooses the names, so they are cleaned, and are safe between double quotes. */
struct subject {
    char network[NETWORK_CAP]; /* "" if the run has not begun, and then nothing else is known */
    char chain[CHAIN_CAP];
    enum chain_kind chain_kind;
    struct period_bound first, last;
};

struct run;
/* Call it when the run has ended, because it moves the position of the source. */
struct subject subject_find(const struct run *run);
/* The same for a sample, whose source covers --to. */
struct input;
struct subject subject_of_batches(const struct input *in, uint64_t first, uint64_t last);

/* Writes "from 2026-03-01 to 2026-03-31 (UTC)" or the like, and returns `out`; NULL if there is no period. */
const char *subject_period(const struct subject *subject, char out[PERIOD_CAP]);
/* "Celestia's main chain" or the like; NULL if the network has no chain. */
const char *subject_chain_kind(const struct subject *subject);

/* Appends "; this concerns the network ..." to a verdict. */
void subject_add_clause(const struct subject *subject, char *sentence, size_t cap);

/* Writes the members "celestia_chain" and "period" into an open object. */
void subject_members(const struct subject *subject, struct dsdn_text *t);

#endif
