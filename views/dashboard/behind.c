/* behind.c: the events behind a figure. */
#include "views/dashboard/answer.h"

#include "log/codec/filter_warning.h"
#include "roles/dsdn.h"
#include "views/words/summary.h"

#include <stdlib.h>

enum { REFUSED_MAX = 10, EVENTS_MAX = 50, POINTS_MAX = 64, TEXT_FULL = 256 << 10 };

/* One request examines about this many events, and each batch counts as BATCH_COST more.  The limit is an amount
 * of work, not of time, so that the response does not depend on the load of the machine. */
enum { SEARCH_COST = 300000, BATCH_COST = 20 };

/* The node that an event is about: one that its payload begins with, or its author. */
static uint32_t node_of(const struct dsdn_state *s, const struct shown *e)
{
    uint32_t node = DSDN_NO_ROW;
    for (uint32_t at = 0; node == DSDN_NO_ROW && at < 96 && at + 32 <= e->seen.len; at += 32)
        node = dsdn_node_find(s, e->seen.payload + at);
    return node != DSDN_NO_ROW ? node : dsdn_node_find(s, e->seen.author);
}

void behind_refused(struct reader *r, const struct point *p, struct dsdn_text *t)
{
    const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(r->engine);
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    struct shown e;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    dsdn_text_key(t, "refused");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", p->refused);
    dsdn_text_key(t, "list");
    dsdn_text_open(t, '[');
    for (uint64_t i = 0; i < REFUSED_MAX && i < p->refused; i++) {
        const struct refused *one = history_refused(r->history, p->refused - 1 - i);
        if (reader_look(r, one->sequence, &ignored))
            break; /* a stream does not go back: the count is what is left */
        event_show(&e, catalogue, &r->looked, one->op, r->looked_first);
        dsdn_text_open(t, '{');
        event_place_json(t, &e);
        dsdn_text_member_string(t, "meaning", event_meaning(catalogue, one->outcome));
        summary_write(t, &e, &(struct summary_context){.state = s});
        dsdn_text_key(t, "node");
        node_json(t, s, catalogue_has(catalogue, CATALOGUE_STORAGE) ? node_of(s, &e) : DSDN_NO_ROW);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- a search ---- */

struct search {
    struct reader *r;
    struct question *q;
    const struct dsdn_catalogue *catalogue;
    struct event_filter filter;
    struct bills bills; /* of PAYMENTS */
    struct works works; /* of WORKS */
    const uint8_t *keys[2]; /* one of them is in the payload; NULL: none */
    uint32_t points[POINTS_MAX],
        point_cnt; /* at which the row changed, the newest first; none: they are not known */
    uint32_t found;
    uint64_t sequence; /* looked at last */
    uint64_t cost;
    bool more; /* earlier batches remain to be searched */
};

static bool names(const struct search *f, const struct shown *e)
{
    if (f->q->kind == QUESTION_PAYMENTS) {
        if (strcmp(e->desc->family, "receipt") != 0 && e->seen.event != dsdn_EVENT_contract_collected)
            return false;
        if (f->q->has_key && bills_name(&f->bills, e)) return true;
    }
    if (f->q->kind == QUESTION_WORKS && f->q->has_key) return works_name(&f->works, e);
    if (!f->q->has_key || dsdn_equal32(e->seen.author, f->q->key)) return true;
    for (size_t i = 0; i < 2; i++)
        if (f->keys[i] && memmem(e->seen.payload, e->seen.len, f->keys[i], 32)) return true;
    return false;
}

static int look_at_batch(struct search *f, uint64_t sequence, struct dsdn_error *error)
{
    struct dsdn_text *t = &f->q->text;
    struct shown e;
    int rc = reader_look(f->r, sequence, error);
    f->sequence = sequence;
    f->cost += f->r->looked.op_cnt + BATCH_COST;
    for (uint32_t op = rc ? 0 : f->r->looked.op_cnt; !rc && op-- && f->found < EVENTS_MAX;) {
        event_show(&e, f->catalogue, &f->r->looked, op, f->r->looked_first);
        if (!names(f, &e) || (f->filter.filter && !dsdn_filter_match(f->filter.filter, &e.seen))) continue;
        f->found++;
        dsdn_text_open(t, '{');
        rc = event_json(t, &e, error);
        dsdn_text_member_string(t, "meaning", event_meaning(f->catalogue, f->r->looked.outcomes[op]));
        summary_write(t, &e, &(struct summary_context){.state = dsdn_engine_state(f->r->engine), .subject = f->keys[0]});
        dsdn_text_close(t, '}');
    }
    return rc;
}

/* ---- where to look ---- */

static void add_point(struct search *f, uint32_t point)
{
    uint32_t at = f->point_cnt;
    while (at && f->points[at - 1] < point) at--;
    if (at == POINTS_MAX || (at && f->points[at - 1] == point)) return;
    uint32_t moved = (f->point_cnt < POINTS_MAX ? f->point_cnt : POINTS_MAX - 1) - at;
    memmove(&f->points[at + 1], &f->points[at], moved * sizeof *f->points);
    f->points[at] = point;
    f->point_cnt += f->point_cnt < POINTS_MAX;
}

/* What is kept of a subject begins and ends where it changed. */
static void add_changes(struct search *f, const struct spans *spans, uint32_t subject, uint32_t last)
{
    for (uint32_t i = 0; i < spans->cnt; i++) {
        const struct span *span = spans_at(spans, i);
        if (span->subject != subject || span->from > last) continue;
        add_point(f, span->from);
        if (span->to <= last) add_point(f, span->to);
    }
}

/* Reads the batches of a point. */
static int look_at_point(struct search *f, uint32_t number, struct dsdn_error *error)
{
    const struct point *p = &history_points(f->r->history)[number];
    uint64_t first = number ? p[-1].sequence + 1 : f->r->history->first;
    int rc = DSDN_OK;
    for (uint64_t i = p->sequence + 1; !rc && i-- > first && f->found < EVENTS_MAX;)
        rc = look_at_batch(f, i, error);
    return rc;
}

/* Something changed at a known place, and no event names it: a time had come. */
static void put_deadline(struct search *f, uint32_t number)
{
    const struct point *p = &history_points(f->r->history)[number];
    struct dsdn_text *t = &f->q->text;
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "seq", p->sequence);
    dsdn_text_member_decimal(t, "time_ms", p->time_ms);
    dsdn_text_key(t, "type");
    dsdn_text_null(t);
    dsdn_text_close(t, '}');
}

/* Searches the known points, or all of them, from the latest one back. */
static int search(struct search *f, uint32_t last, struct dsdn_error *error)
{
    uint32_t cnt = f->point_cnt ? f->point_cnt : last + 1, i = 0;
    int rc = DSDN_OK;
    for (; !rc && i < cnt && f->found < EVENTS_MAX && f->q->text.len < TEXT_FULL && f->cost < SEARCH_COST; i++) {
        uint32_t point = f->point_cnt ? f->points[i] : last - i, found = f->found;
        rc = look_at_point(f, point, error);
        if (!rc && f->point_cnt && !f->filter.filter && found == f->found) put_deadline(f, point);
    }
    f->more = (i < cnt || f->found == EVENTS_MAX || f->point_cnt == POINTS_MAX) &&
              f->sequence > f->r->history->first;
    return rc;
}

static void add_receipt(struct search *f, uint32_t number, uint32_t batch)
{
    const struct history *h = f->r->history;
    for (int stage = 0; stage < MONEY_STAGES; stage++) {
        uint32_t at = money_receipt(&h->money, number)->at[stage];
        if (at && at <= batch) add_point(f, (uint32_t)((at - 1) / h->width));
    }
}

/* Where receipts of it got on, and where its lease changed. */
static void find_payments(struct search *f, uint32_t last)
{
    const struct history *h = f->r->history;
    uint32_t batch = history_batch_of(h, history_points(h)[last].sequence);
    bills_find(&f->bills, f->r, f->q->key, batch);
    f->keys[0] = f->q->key;
    for (uint32_t i = 0; i < f->bills.cnt; i++) add_receipt(f, f->bills.receipts[i], batch);
    if (f->bills.lease != DSDN_NO_ROW) add_changes(f, &h->money.leases, f->bills.lease, last);
}

static void find_works(struct search *f, uint32_t last)
{
    const struct history *h = f->r->history;
    uint32_t batch = history_batch_of(h, history_points(h)[last].sequence);
    struct works *works = &f->works;
    works_find(works, f->r, f->q->key, last);
    for (uint32_t i = 0; i < works->cnt; i++) add_changes(f, &h->computing.stages, works->numbers[i], last);
    for (uint32_t i = 0; i < works->game_cnt; i++) add_changes(f, &h->computing.turns, works->games[i], last);
    for (uint32_t i = 0; i < works->receipt_cnt; i++) add_receipt(f, works->receipts[i], batch);
}

static void find_places(struct search *f, uint32_t last)
{
    const struct history *h = f->r->history;
    const uint8_t *key = f->q->key;
    f->keys[0] = key;
    if (!catalogue_has(f->catalogue, CATALOGUE_STORAGE)) return;
    uint32_t node = dsdn_node_find(dsdn_engine_state(f->r->engine), key);
    if (node != DSDN_NO_ROW) add_changes(f, &h->full, node, last);
    for (uint32_t i = 0; node == DSDN_NO_ROW && i < h->part_cnt; i++)
        if (dsdn_equal32(history_part(h, i)->key, key)) {
            f->keys[1] = history_part(h, i)->content; /* its declaration has only this */
            add_changes(f, &h->lacks, i, last);
        }
}

int answer_events(struct reader *r, struct question *q, struct dsdn_error *error)
{
    struct search f = {.r = r, .q = q, .catalogue = dsdn_engine_catalogue(r->engine)};
    uint32_t last = 0;
    history_find(r->history, q->at, &last);
    if (q->has_key && q->kind == QUESTION_PAYMENTS)
        find_payments(&f, last);
    else if (q->has_key && q->kind == QUESTION_WORKS)
        find_works(&f, last);
    else if (q->has_key)
        find_places(&f, last);
    int rc = *q->where ? event_filter_open(&f.filter, f.catalogue, q->where, error) : DSDN_OK;
    if (rc) return rc;
    dsdn_text_open(&q->text, '{');
    dsdn_text_key(&q->text, "events");
    dsdn_text_open(&q->text, '[');
    rc = search(&f, last, error);
    dsdn_text_close(&q->text, ']');
    dsdn_text_member_u64(&q->text, "searched_to", f.sequence);
    dsdn_text_key(&q->text, "more");
    dsdn_text_bool(&q->text, f.more);
    const char *warning = f.filter.filter ? dsdn_filter_warning(f.filter.filter) : NULL;
    if (warning) dsdn_text_member_string(&q->text, "warning", warning);
    dsdn_text_close(&q->text, '}');
    event_filter_close(&f.filter);
    return rc;
}
