/* inspect.c: `inspect`: events with what became of them. */
#include "products/audit/audit.h"
#include "products/audit/fixture/labels.h"
#include "views/events.h"
#include "products/audit/questions/question.h"
#include "products/audit/plan/where.h"

#include <stdlib.h>

#define TEXT_MAX  ((size_t)8 << 20) /* JSON of one event: a payload of 512 KiB as hex, and room */

struct listing {
    struct question q;
    enum format format;
    struct field table_fields[EVENT_TABLE_FIELDS + 1]; /* the last has a story's names; it is otherwise empty, and has no title */
    struct event_filter filter;
    struct dsdn_text text; /* of the cells of an event */
};

static int show(struct listing *l, const struct shown *e, struct dsdn_error *error)
{
    struct dsdn_cell cells[EVENT_FIELDS];
    if (l->filter.filter && !dsdn_filter_match(l->filter.filter, &e->seen)) return DSDN_OK;
    if (!records_json(&l->q.records)) {
        int rc = event_cells(&l->text, e, l->format == FORMAT_TABLE, cells, error);
        if (!rc && l->format == FORMAT_TABLE) cells[EVENT_TABLE_FIELDS] = labels_of_event(&l->q.input, e, &l->text);
        return rc ? rc : records_row(&l->q.records, &l->text, cells, error);
    }
    struct dsdn_text *t = records_begin(&l->q.records);
    dsdn_text_open(t, '{');
    int rc = event_json(t, e, error);
    event_transaction_json(t, e);
    dsdn_text_close(t, '}');
    int ended = records_end(&l->q.records, rc ? NULL : error);
    return rc ? rc : ended;
}

static int compile(struct listing *l, struct dsdn_error *error)
{
    const struct audit_options *o = l->q.options;
    char caret[2 * DSDN_FILTER_TEXT_MAX + 8];
    event_filter_close(&l->filter);
    int rc = o->where ? where_open(&l->filter, l->q.input.catalogue, o->where, o->err, error) : DSDN_OK;
    if (rc != DSDN_E_USAGE) return rc;
    dsdn_filter_caret(o->where, error, caret, sizeof caret);
    fprintf(o->err, "%s\n", caret);
    return rc;
}

static int show_batch(void *self, const struct dsdn_prepared *p, uint64_t ordinal, struct dsdn_error *error)
{
    struct listing *l = self;
    struct question *q = &l->q;
    struct shown e;
    int rc = DSDN_OK;
    if (q->session.engine && q->input.catalogue != dsdn_engine_catalogue(q->session.engine)) { /* --follow has met an upgrade */
        q->input.catalogue = dsdn_engine_catalogue(q->session.engine);
        rc = compile(l, error);
    }
    for (uint32_t op = 0; !rc && op < p->op_cnt && p->batch.header.sequence >= q->first; op++) {
        event_show(&e, q->input.catalogue, p, op, ordinal);
        rc = show(l, &e, error);
    }
    return rc;
}

static int list(struct listing *l, const struct audit_options *o, struct dsdn_error *error)
{
    bool people = l->format == FORMAT_TABLE;
    int rc = question_open(&l->q, o, o->arguments.items[0], PLACES_FROM, error);
    if (!rc) rc = compile(l, error);
    memcpy(l->table_fields, event_table_fields, sizeof event_table_fields);
    l->table_fields[EVENT_TABLE_FIELDS] = (struct field){"", FIELD_TEXT, true, 0};
    if (!rc)
        rc = records_open(&l->q.records, o->out, o->output, o->force, l->format, "events", people ? l->table_fields : event_fields,
                          people ? EVENT_TABLE_FIELDS + 1 : EVENT_FIELDS, error);
    if (rc) return rc;
    l->q.verb = "reading";
    rc = question_batches(&l->q, show_batch, error);
    return records_close(&l->q.records, rc ? rc : question_covered(&l->q, error), error);
}

int audit_inspect(const struct audit_options *options, struct dsdn_error *error)
{
    struct listing *l = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    dsdn_text_init(&l->text, TEXT_MAX, 0);
    int rc = records_format(options->format, options->output, options->force, &l->format, error);
    if (!rc) rc = list(l, options, error);
    dsdn_text_free(&l->text);
    event_filter_close(&l->filter);
    question_close(&l->q);
    free(l);
    return rc;
}
