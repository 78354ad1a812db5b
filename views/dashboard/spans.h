/* spans.h: what held for a while: records of one size, each with the span of time for which it was so.  What
 * held at any moment is one pass over them.
 *
 * Time is counted in points (history.h).  A record says something about one subject, a small number; a
 * subject has at most one at a time. */
#ifndef DSDN_VIEWS_DASHBOARD_SPANS_H
#define DSDN_VIEWS_DASHBOARD_SPANS_H

#include "statemachine/memory.h"

#define SPAN_OPEN UINT32_MAX

/* Every record begins with this, and has no padding. */
struct span {
    uint32_t from, to; /* it holds at the points [from, to); SPAN_OPEN: still */
    uint32_t subject;
};

struct spans {
    struct dsdn_pages records, open; /* open: by subject, number of the record that still holds, + 1 */
    uint32_t size, cnt;              /* bytes of a record; how many */
};

/* spans_set says what holds of record->subject from `point` on; nothing is added when it held before.  Points
 * never go back.  NO_MEMORY. */
int spans_set(struct spans *s, uint32_t point, const struct span *record, struct dsdn_error *error);
/* spans_end: nothing holds of the subject any more. */
void spans_end(struct spans *s, uint32_t point, uint32_t subject);
/* spans_now is the record that still holds of a subject; NULL: none does. */
const struct span *spans_now(const struct spans *s, uint32_t subject);

/* spans_next steps *at, 0 at first, to the next record that held at a point; NULL: there is none.  Records
 * come in the order in which they began. */
const struct span *spans_next(const struct spans *s, uint32_t point, uint32_t *at);

/* spans_halve makes one point of two: what held at neither end is forgotten. */
void spans_halve(struct spans *s);

static inline const struct span *spans_at(const struct spans *s, uint32_t number)
{
    return (const struct span *)(const void *)((const uint8_t *)s->records.start + (size_t)number * s->size);
}

void spans_free(struct spans *s);

#endif
