/* span.h: JSON that is read in place.  A value is a span: the view of its characters in the text.
 *
 * A tree would take many times the memory of a large text, and cannot hold integers from 2^63 on.  These
 * functions allocate nothing.  They follow strings and nesting, and stay within any text, but do not validate
 * it: dsdn_span_check (adapters/celestia/json.h) does. */
#ifndef DSDN_NET_SPAN_H
#define DSDN_NET_SPAN_H

#include "log/base.h"

static inline bool dsdn_span_is_blank(uint8_t c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

static inline const uint8_t *dsdn_span_skip_blanks(const uint8_t *p, const uint8_t *end)
{
    while (p < end && dsdn_span_is_blank(*p)) p++;
    return p;
}

/* dsdn_span_of is empty unless the text is exactly one value, with any blanks around it. */
struct dsdn_view dsdn_span_of(const void *text, size_t len);

/* What a value is: '{' '[' '"' 't' (true) 'f' (false) 'n' (null) '0' (a number); 0 for an empty view, which
 * stands for a missing member. */
char dsdn_span_kind(struct dsdn_view value);

/* Elements of an array, or values of an object with their names (a view without the quotes; empty in an
 * array), in order.  A value of another kind has none. */
struct dsdn_span_walk {
    const uint8_t *at, *end;
    bool object;
};
void dsdn_span_walk_start(struct dsdn_span_walk *walk, struct dsdn_view value);
bool dsdn_span_walk_next(struct dsdn_span_walk *walk, struct dsdn_view *name, struct dsdn_view *value);

/* dsdn_span_find returns the value of an object's first member with this name, or an empty view. */
struct dsdn_view dsdn_span_find(struct dsdn_view object, struct dsdn_view name);

#endif
