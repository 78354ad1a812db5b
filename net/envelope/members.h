/* members.h: the members of a JSON object or array, as parts of its text.  A tree would take many times the
 * memory of a large response, and cannot hold integers from 2^63 on.  It follows strings and nesting, and
 * does not validate. */
#ifndef DSDN_NET_ENVELOPE_MEMBERS_H
#define DSDN_NET_ENVELOPE_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>

struct json_span {
    const char *at;
    size_t len; /* 0: there is no such value */
};

struct json_member {
    struct json_span key, value; /* the key has its quotes, and is empty in an array */
};

/* json_span_of is empty unless the text is exactly one value. */
struct json_span json_span_of(const char *text, size_t len);
/* json_span_next steps to the next member of an object or array; *m is zero at first. */
bool json_span_next(struct json_span container, struct json_member *m);
/* json_span_find returns the value of the member with this key. */
struct json_span json_span_find(struct json_span object, struct json_span key);

/* kind: '{', '[' or '"'. */
static inline bool json_span_is(struct json_span value, char kind)
{
    return value.len && *value.at == kind;
}

#define JSON_KEY(name) ((struct json_span){"\"" name "\"", sizeof(name) + 1})

#endif
