/* report.h: what the text reports for users share: the language, dates, durations and untrusted names. */
#ifndef DSDN_VIEWS_REPORTS_REPORT_H
#define DSDN_VIEWS_REPORTS_REPORT_H

#include "log/json.h"
#include "log/text/plural.h"
#include "statemachine/state.h"

#include <stdio.h>

/* Like gettext: the result has the same printf conversions. */
typedef const char *report_words(const char *english);

struct report {
    FILE *out;
    const struct dsdn_state *state;
    uint64_t now_ms;
    const uint8_t *user; /* the public key whose nodes and workloads are meant */
    const char *dir;     /* of the follower, for the commands that a report suggests */
    report_words *words;
    bool indonesian; /* for texts that exist in both languages (reasons.h, money_story.h) */
    struct dsdn_text *json; /* an open object, to which the reports of placement and money add the same facts (docs/reference/json.md) */
};

/* report_translate: `words` may be NULL.  TR is for a struct that has a member `words`; every literal that is passed to it has an
 * entry in the table of translations. */
const char *report_translate(report_words *words, const char *english) __attribute__((format_arg(2)));
#define TR(owner, english)          report_translate((owner)->words, english)
#define TR_COUNTED(o, n, one, many) COUNTED(n, TR(o, one), TR(o, many))

/* report_line prints a line and its newline. */
void report_line(const struct report *r, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* report_open_list opens an array in r->json. */
void report_open_list(const struct report *r, const char *key);

#define REPORT_DATE_LEN 32u
const char *report_date(report_words *words, uint64_t time_ms, char out[REPORT_DATE_LEN]); /* in UTC */

/* report_duration writes "40 seconds", "3 hours" and so on, rounded down. */
#define REPORT_DURATION_LEN 64u
const char *report_duration(report_words *words, uint64_t ms, char out[REPORT_DURATION_LEN]);

/* report_name copies a name that someone else chose and replaces its control characters.  It ends at a zero, or after len bytes. */
#define REPORT_NAME_LEN 65u /* labels are the longest */
const char *report_name(const uint8_t *name, size_t len, char out[REPORT_NAME_LEN]);

/* ---- report_placement.c ---- */

/* report_placement explains why each replica of an object (a row) is where it is, and who gets the missing ones.  With `prefix` it
 * covers only nodes whose ID begins with that, and fails with NOT_FOUND if they have no replica. */
int report_placement(const struct report *r, uint32_t object, const char *prefix, struct dsdn_error *error);

/* ---- report_money.c ---- */

struct dsdn_row_node;
const char *report_node_status(const struct dsdn_row_node *n); /* "active", "pending", ... */

/* report_money prints the history of the receipt, node or owner that has this key.  False: there is none. */
bool report_money(const struct report *r, const uint8_t key[32]);
/* report_rewards covers the nodes whose ID begins with `prefix`; without one, the user's nodes, or all if the user has none. */
int report_rewards(const struct report *r, const char *prefix, struct dsdn_error *error);
bool report_user_has_nodes(const struct report *r);
/* report_claims lists the receipts of the user's nodes that can be claimed. */
void report_claims(const struct report *r);
int report_stakes(const struct report *r, struct dsdn_error *error);

/* ---- report_workload.c ---- */

struct dsdn_row_workload;
/* report_workload: `program` and `input` are file names, or "" if unknown. */
void report_workload(const struct report *r, const struct dsdn_row_workload *w, const char *program, const char *input);
const char *report_workload_kind(const struct dsdn_row_workload *w); /* "wasm", "linux", "gpu" or "matrix" */
/* report_workload_time is when a workload ended, or else when it was submitted. */
uint64_t report_workload_time(const struct dsdn_state *s, const struct dsdn_row_workload *w);
/* report_workload_failure says why an ended workload has no result, and what it cost. */
const char *report_workload_failure(report_words *words, const struct dsdn_row_workload *w);

#endif
