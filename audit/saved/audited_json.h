/* audited_json.h: struct audited as members of a JSON object, for saved progress and the results of tasks
 * (docs/formats/shard.md).  Where the audit began is not among them. */
#ifndef DSDN_AUDIT_AUDITED_JSON_H
#define DSDN_AUDIT_AUDITED_JSON_H

#include "audit/decide/audited.h"
#include "log/json.h"
#include "log/json_value.h"

void audited_write(struct dsdn_text *text, const struct audited *a);

/* The caller has set `begin`, `begin_root` and `defers` of an otherwise zeroed *a, and frees it in any case.
 * False: the members are missing or contradict each other, or memory ran out. */
bool audited_read(struct audited *a, const json_t *object);

#endif
