#include "views/dashboard/spans.h"

#include <string.h>

enum { SUBJECTS_FIRST = 1024, RECORDS_FIRST = 1024 };

static struct span *record_at(struct spans *s, uint32_t number)
{
    return (struct span *)(void *)((uint8_t *)s->records.start + (size_t)number * s->size);
}

static uint32_t *open_of(const struct spans *s, uint32_t subject)
{
    if ((size_t)subject * 4 >= s->open.len) return NULL;
    return (uint32_t *)s->open.start + subject;
}

static int grow(struct dsdn_pages *p, size_t need, size_t first, struct dsdn_error *error)
{
    if (need <= p->len) return DSDN_OK;
    size_t want = p->len + p->len / 2;
    if (want < first) want = first;
    return dsdn_pages_grow(p, want < need ? need : want, "the history of a log", error);
}

const struct span *spans_now(const struct spans *s, uint32_t subject)
{
    const uint32_t *open = open_of(s, subject);
    return open && *open ? spans_at(s, *open - 1) : NULL;
}

void spans_end(struct spans *s, uint32_t point, uint32_t subject)
{
    uint32_t *open = open_of(s, subject);
    if (!open || !*open) return;
    record_at(s, *open - 1)->to = point;
    *open = 0;
}

int spans_set(struct spans *s, uint32_t point, const struct span *record, struct dsdn_error *error)
{
    const struct span *now = spans_now(s, record->subject);
    if (now && memcmp(now + 1, record + 1, s->size - sizeof *now) == 0) return DSDN_OK;
    int rc = grow(&s->open, 4 * ((size_t)record->subject + 1), (size_t)4 * SUBJECTS_FIRST, error);
    if (!rc) rc = grow(&s->records, ((size_t)s->cnt + 1) * s->size, (size_t)RECORDS_FIRST * s->size, error);
    if (rc) return rc;
    uint32_t *open = open_of(s, record->subject), from = point;
    struct span *to = *open ? record_at(s, *open - 1) : NULL;
    if (!to || to->from != point) { /* within a point the last word counts */
        spans_end(s, point, record->subject);
        to = record_at(s, s->cnt++);
        *open = s->cnt;
    }
    memcpy(to, record, s->size);
    to->from = from;
    to->to = SPAN_OPEN;
    return DSDN_OK;
}

const struct span *spans_next(const struct spans *s, uint32_t point, uint32_t *at)
{
    while (*at < s->cnt) {
        const struct span *r = spans_at(s, (*at)++);
        if (r->from > point) break;
        if (r->to > point) return r;
    }
    return NULL;
}

void spans_halve(struct spans *s)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->cnt; i++) {
        struct span *r = record_at(s, i);
        r->from /= 2;
        if (r->to != SPAN_OPEN) r->to /= 2;
        if (r->from == r->to) continue;
        if (r->to == SPAN_OPEN) *open_of(s, r->subject) = kept + 1;
        if (kept != i) memcpy(record_at(s, kept), r, s->size);
        kept++;
    }
    s->cnt = kept;
}

void spans_free(struct spans *s)
{
    dsdn_pages_free(&s->records);
    dsdn_pages_free(&s->open);
    s->cnt = 0;
}
