/* conclusion.h: a decided run in words: the verdict's sentence, its limits and its warnings.
 *
 * Every output takes them from here, so none can say more than was checked.  The sentence names each limit
 * and warning briefly, because it is often passed on alone.  Nothing here affects an exit status. */
#ifndef DSDN_AUDIT_CONCLUSION_H
#define DSDN_AUDIT_CONCLUSION_H

#include "products/audit/decide/words.h"

struct run;

/* Returns `out`. */
const char *conclusion_sentence(const struct run *run, char out[VERDICT_MAX]);
/* What the next levels of assurance would add; NULL at the highest. */
const char *conclusion_not_proven(const struct run *run);
/* The warnings, numbered from 0; NULL after the last. */
const char *conclusion_warning(const struct run *run, uint32_t number);

/* The time up to which it holds: that of the last proven block if the run came so far, or else of its last
 * batch.  0: none. */
uint64_t conclusion_time(const struct run *run);
/* Whether the proofs show that the last batch can still be replaced. */
bool conclusion_awaits_finality(const struct run *run);
/* Whether the level of assurance alone would overstate a valid result. */
bool conclusion_is_qualified(const struct run *run);

/* Writes "celestia_chain", "period", "assurance", "not_proven" and "warnings" into an open object. */
void conclusion_members(const struct run *run, struct dsdn_text *t);
/* Writes "status", "colour", "title" and "summary" likewise (summary.c). */
void conclusion_summary(const struct run *run, struct dsdn_text *t);
/* For an output without a report.  Writes the sentence, the limits, the warnings and the command that checks
 * it again, as labelled notes with `separator` between them.  No note has a control character. */
void conclusion_notes(const struct run *run, const char *separator, struct dsdn_text *t);
/* Appends the paragraph for a reader who knows neither DSDN nor Celestia (summary.c). */
void conclusion_paragraph(const struct run *run, struct dsdn_text *text);

#endif
