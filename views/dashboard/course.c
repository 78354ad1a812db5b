/* course.c: a whole log in at most some hundred spans, for the slider. */
#include "views/dashboard/reader.h"

enum { SPANS_MAX = 240 };

int answer_course(struct reader *r, struct question *q, struct dsdn_error *error)
{
    const struct history *h = r->history;
    const struct point *points = history_points(h);
    uint32_t width = (h->point_cnt + SPANS_MAX - 1) / SPANS_MAX;
    uint64_t refused = 0, events = h->first_event;
    (void)error;
    dsdn_text_open(&q->text, '{');
    dsdn_text_member_u64(&q->text, "first", h->first);
    dsdn_text_key(&q->text, "spans");
    dsdn_text_open(&q->text, '[');
    for (uint32_t from = 0; from < h->point_cnt; from += width) {
        uint32_t end = from + width < h->point_cnt ? from + width : h->point_cnt, lacking = 0;
        for (uint32_t i = from; i < end; i++)
            if (points[i].lacking > lacking) lacking = points[i].lacking;
        dsdn_text_open(&q->text, '{');
        dsdn_text_member_u64(&q->text, "last", points[end - 1].sequence);
        dsdn_text_member_u64(&q->text, "time_ms", points[end - 1].time_ms);
        dsdn_text_member_u64(&q->text, "lacking", lacking);
        dsdn_text_member_u64(&q->text, "refused", points[end - 1].refused - refused);
        dsdn_text_member_u64(&q->text, "events", points[end - 1].events - events);
        dsdn_text_close(&q->text, '}');
        events = points[end - 1].events;
        refused = points[end - 1].refused;
    }
    dsdn_text_close(&q->text, ']');
    dsdn_text_close(&q->text, '}');
    return DSDN_OK;
}
