/* preconfirmed_text.h: the file of --preconfirmation, and the fates of its contents in a report. */
#ifndef DSDN_AUDIT_PRECONFIRMED_TEXT_H
#define DSDN_AUDIT_PRECONFIRMED_TEXT_H

#include "products/audit/decide/preconfirmed.h"

/* Reads JSON objects, one after another or in one array.  USAGE unless the file has at least one, and nothing
 * else. */
int preconfirmed_load(struct preconfirmed *set, const char *path, struct dsdn_error *error);

/* Writes "preconfirmations" into an open object. */
void preconfirmed_member(struct dsdn_text *t, const struct preconfirmed *set);
/* Without `verbose`, it lists only the few that most need attention. */
void preconfirmed_lines(struct dsdn_text *t, const struct preconfirmed *set, bool verbose);

#endif
