/* range_json.h: struct range as members of a JSON object (docs/formats/shard.md). */
#ifndef DSDN_AUDIT_RANGE_JSON_H
#define DSDN_AUDIT_RANGE_JSON_H

#include "audit/saved/audited_json.h"
#include "audit/check/range.h"

#define RANGE_JSON_MAX ((size_t)256 << 20)

void range_write(struct dsdn_text *text, const struct range *range);

/* Fills a zeroed range, which the caller frees in any case.  False: the members are not valid, or memory ran
 * out. */
bool range_read(struct range *range, const json_t *object);

#endif
