/* schema.h: a short notation for the types of JSON values, and its translation into the schemas of OpenAPI 3.0.
 *
 *     string  integer  number  boolean  object    as in JSON Schema
 *     hex                                         64 hex digits
 *     decimal                                     an integer in a string
 *     any                                         any value
 *     [T]                                         an array
 *     {name:T other:T?}                           an object; `?` marks a member that may be absent.  It may have more members
 *     {name:T *:U}                                an object whose other members are all of type U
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

/* More are in shapes.h. */
#define SCHEMA_EXPLORER "{head:{sequence:integer|null time_ms:integer}}"
#define SCHEMA_EVENT    "{type:string version:integer payload:object}"

#endif
