/* subject.h: what a verdict is about: a network, its Celestia chain, and a period.
 *
 * The period is the time that the evidence covers.  An end is worded as it was asked for if the source covers
 * that, and is otherwise the time of a batch.  So a verdict never names a whole day for a part of it. */
#ifndef DSDN_AUDIT_SUBJECT_H
#define DSDN_AUDIT_SUBJECT_H

#include "log/json.h"

enum { DAY_CAP = sizeof "2026-03-01", PERIOD_CAP = 96, NETWORK_CAP = 32, CHAIN_CAP = 64 };

enum chain_kind { CHAIN_NONE, CHAIN_MAIN, CHAIN_TEST, CHAIN_PRIVATE };

/* The audited party chooses the names, so they are cleaned, and are safe between double quotes. */
struct subject {
    char network[NETWORK_CAP]; /* "" if the run has not begun, and then nothing else is known */
    char chain[CHAIN_CAP];
    enum chain_kind chain_kind;
    char first_day[DAY_CAP], last_day[DAY_CAP]; /* "" if that end is not known */
    char period[PERIOD_CAP];                    /* "from 2026-03-01 to 2026-03-31 (UTC)" or the like, or "" */
    char asked[PERIOD_CAP]; /* the same of --from and --to, if the source lacks a part of it */
};

struct run;
/* Call it when the run has ended, because it moves the position of the source. */
struct subject subject_find(const struct run *run);
/* The same for a sample, whose source covers --to. */
struct input;
struct subject subject_of_batches(const struct input *in, uint64_t first, uint64_t last);

/* Writes ` "acme" from ... to ...`, and what the source covers of that; returns `out`. */
enum { SUBJECT_CAP = NETWORK_CAP + 2 * PERIOD_CAP + 64 };
const char *subject_words(const struct subject *subject, char out[SUBJECT_CAP]);
/* "Celestia's main chain" or the like; NULL if the network has no chain. */
const char *subject_chain_kind(const struct subject *subject);

/* Appends "; this concerns the network ..." to a verdict. */
void subject_add_clause(const struct subject *subject, char *sentence, size_t cap);

/* Writes the members "celestia_chain" and "period" into an open object. */
void subject_members(const struct subject *subject, struct dsdn_text *t);

#endif
