/* ledger_json.h: a ledger's checks in saved progress and in the results of tasks (docs/formats/shard.md). */
#ifndef DSDN_AUDIT_LEDGER_JSON_H
#define DSDN_AUDIT_LEDGER_JSON_H

#include "log/json.h"
#include "log/json_value.h"
#include "views/ledger_checks.h"

/* The member "ledger" of an object.  Other logs have none. */
void ledger_checks_write(struct dsdn_text *t, const struct ledger_checks *checks);
/* False: it is damaged, or not about the batches below `next`.  The caller frees the checks in any case. */
bool ledger_checks_read(struct ledger_checks *checks, const json_t *object, uint64_t next);

#endif
