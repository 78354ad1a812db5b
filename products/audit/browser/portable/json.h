/* json.h: JSON text as a tree, as far as a genesis needs it.  Like libjansson with JSON_REJECT_DUPLICATES, it
 * refuses U+0000 and repeated keys.  It also refuses what no genesis has: fractions, exponents, booleans, and
 * objects of over 256 members. */
#ifndef DSDN_AUDIT_BROWSER_PORTABLE_JSON_H
#define DSDN_AUDIT_BROWSER_PORTABLE_JSON_H

#include "log/base.h"

enum portable_json_kind { PORTABLE_NULL, PORTABLE_INTEGER, PORTABLE_STRING, PORTABLE_ARRAY, PORTABLE_OBJECT };

struct portable_json {
    enum portable_json_kind kind;
    char *key; /* of a member */
    char *string;
    int64_t integer;
    struct portable_json *items;
    size_t cnt, cap;
};

struct portable_json_error {
    int line, column, position;
    char text[64];
};

/* The caller bounds the depth.  NULL after an error. */
struct portable_json *portable_json_load(const char *text, size_t len, struct portable_json_error *error);
void portable_json_free(struct portable_json *root);

/* NULL if there is no such member, or no object. */
struct portable_json *portable_json_member(const struct portable_json *object, const char *key);

#endif
