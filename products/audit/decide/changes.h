/* changes.h: what an audit has to say about a ledger's changes of rules and approvers.
 *
 * Which changes there are, and which are acknowledged, follows from the last state alone
 * (views/rule_changes.h).  The notes of the batches only add when new rules began, and what their migration
 * did. So a run that has not replayed that batch says less, but has the same status. */
#ifndef DSDN_AUDIT_DECIDE_CHANGES_H
#define DSDN_AUDIT_DECIDE_CHANGES_H

#include "log/json.h"
#include "views/ledger_checks.h"
#include "views/rule_changes.h"

/* Native rules without a record have a zero hash.  Their code is the auditor's own, so they count as
 * accepted. */
struct change {
    struct rule_change is;
    const struct ledger_note *migration; /* borrowed; NULL: the run has not replayed it */
    size_t table_cnt;                    /* so many NOTE_MIGRATED_ROWS follow it */
};

/* Zero it first. */
struct changes {
    struct change *list; /* the oldest first */
    size_t cnt, cap;
    bool is_of_ledger;
    bool is_judged;           /* the run is an audit, so that each change needs to be acknowledged */
    struct dsdn_error status; /* code 0: nothing keeps the audit from status 0 */
};

/* Replaces the list by that of the engine's state.  `engine` may be NULL, and `accepted` is NULL unless the
 * run is an audit.  The notes must stay where they are while the list is in use.  A lack of memory becomes
 * the status. */
void changes_read(struct changes *c, const struct dsdn_engine *engine, const struct dsdn_genesis *genesis,
                  const struct ledger_checks *checks, const struct acknowledged *accepted);
/* Adds what the notes of other batches know. */
void changes_add_notes(struct changes *c, const struct ledger_checks *checks);
void changes_free(struct changes *c); /* leaves it zeroed */

size_t changes_open_cnt(const struct changes *c);
/* When it took effect, or else when it was published; 0: the run cannot tell. */
uint64_t change_time(const struct change *change);

/* ---- changes_text.c; all of these say nothing if there are no changes ---- */

/* One change in a sentence, and `out` is returned: what changed, when, who approved, and what it moved. */
enum { CHANGE_WORDS_CAP = 640 };
const char *change_words(const struct change *change, char out[CHANGE_WORDS_CAP]);

/* Appends the newest ones to a verdict's sentence. */
void changes_clause(const struct changes *c, char *verdict, size_t cap);
/* Appends sentences for a lay reader. */
void changes_paragraph(const struct changes *c, struct dsdn_text *t);
/* The report's lines. */
void changes_lines(const struct changes *c, struct dsdn_text *t);
/* Writes "rule_changes" into an open object, for every ledger. */
void changes_member(const struct changes *c, struct dsdn_text *t);

#endif
