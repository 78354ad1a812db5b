/* schema.h: a short notation for the types of JSON values, and its translation into the schemas of OpenAPI 3.0.
 *
 *     string  integer  number  boolean  object    as in JSON Schema
 *     hex                                         64 hex digits
 *     decimal                                     an integer in a string
 *     any                                         any value
 *     [T]                                         an array
 *     {name:T other:T?}                           an object; `?` marks a member that may be absent.  It may have more members
 *     Name                                        a named type
 *     Name&T                                      both
 *     T|null                                      for any T but the last two */
#ifndef DSDN_SERVICES_HOST_SCHEMA_H
#define DSDN_SERVICES_HOST_SCHEMA_H

#include "log/json.h"

struct schema {
    const char *name, *type; /* a NULL name ends a list */
};

/* schema_write writes one JSON object.  The text fails if `type` is malformed. */
void schema_write(struct dsdn_text *t, const char *type);

/* Responses that several servers share. */
#define SCHEMA_SUM "{units:decimal count:integer}"
#define SCHEMA_REWARDS                                                                                                          \
    "{summary:{id:hex earned:decimal receipts_paid:integer last_paid_ms:decimal uncollected:" SCHEMA_SUM " unsigned:" SCHEMA_SUM \
    " undrawn:" SCHEMA_SUM " unclaimed:" SCHEMA_SUM " claimed:" SCHEMA_SUM " refused:" SCHEMA_SUM " partial:boolean} "           \
    "details:{rewards:[object] more:boolean story:[any]}}"
#define SCHEMA_STORY             "{summary:object details:{story:[any]}}"
#define SCHEMA_CHAIN             "{summary:object details:{address:hex}}"
#define SCHEMA_HEAD              "head:{sequence:integer|null time_ms:integer}"
#define SCHEMA_EXPLORER          "{" SCHEMA_HEAD "}"
#define SCHEMA_DELEGATIONS       "{" SCHEMA_HEAD " delegations:[object]}"
#define SCHEMA_DELEGATOR_REWARDS "{" SCHEMA_HEAD " rewards:[object] rewards_total:decimal}"
#define SCHEMA_UNBONDING         "{" SCHEMA_HEAD " unbonding:[object]}"
#define SCHEMA_EVENT             "{type:string version:integer payload:object}"

#endif
