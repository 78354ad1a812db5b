/* trust_json.h: the pins, and what was taken on trust, in the JSON result of an audit. */
#ifndef DSDN_AUDIT_TRUST_JSON_H
#define DSDN_AUDIT_TRUST_JSON_H

#include "audit/check/run.h"

/* Writes the members "pins", "taken_on_trust" and "exact_from_height" into an open object. */
void trust_members(struct dsdn_text *t, const struct run *run);

#endif
