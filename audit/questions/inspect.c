/* inspect.c: `inspect`: events with what became of them. */
#include "audit/audit.h"
#include "audit/cache/cache.h"
#include "audit/fixture/labels.h"
#include "views/events.h"
#include "audit/check/session.h"
#include "audit/plan/where.h"

#include <stdlib.h>

#define TEXT_MAX  ((size_t)8 << 20) /* JSON of one event: a payload of 512 KiB as hex, and room */

struct listing {
    const struct audit_options *options;
    struct input input;
    struct session session;
    struct progress progress;
    struct place from, to;
    enum format format;
    struct records records;
    struct field table_fields[EVENT_TABLE_FIELDS + 1]; /* the last has a story's names; it is otherwise empty, and has no title */
    struct event_filter filter;
    struct dsdn_text text; /* of the cells of an event */
    uint64_t first, seen;
    uint64_t listed, next; /* how many batches of the range were listed, and the one after them */
};

static int show(struct listing *l, const struct shown *e, struct dsdn_error *error)
{
    struct dsdn_cell cells[EVENT_FIELDS];
    if (l->filter.filter && !dsdn_filter_match(l->filter.filter, &e->seen)) return DSDN_OK;
    if (!records_json(&l->records)) {
        int rc = event_cells(&l->text, e, l->format == FORMAT_TABLE, cells, error);
        if (!rc && l->format == FORMAT_TABLE) cells[EVENT_TABLE_FIELDS] = labels_of_event(&l->input, e, &l->text);
        return rc ? rc : records_row(&l->records, &l->text, cells, error);
    }
    struct dsdn_text *t = records_begin(&l->records);
    dsdn_text_open(t, '{');
    int rc = event_json(t, e, error);
    dsdn_text_close(t, '}');
    int ended = records_end(&l->records, rc ? NULL : error);
    return rc ? rc : ended;
}

static int show_batch(struct listing *l, const struct dsdn_prepared *p, uint64_t ordinal, struct dsdn_error *error)
{
    uint64_t sequence = p->batch.header.sequence;
    struct shown e;
    int rc = DSDN_OK;
    l->seen += p->op_cnt;
    l->listed += sequence >= l->first;
    l->next = sequence + 1;
    progress_at(&l->progress, sequence + 1 - l->session.begin, l->seen);
    for (uint32_t op = 0; !rc && op < p->op_cnt && sequence >= l->first; op++) {
        event_show(&e, l->input.catalogue, p, op, ordinal);
        rc = show(l, &e, error);
    }
    return rc;
}

static int applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *p,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    struct listing *l = self;
    (void)record;
    if (l->input.catalogue != dsdn_engine_catalogue(engine)) { /* --follow has met an upgrade */
        l->input.catalogue = dsdn_engine_catalogue(engine);
        event_filter_close(&l->filter);
        int rc = l->options->where ? event_filter_open(&l->filter, l->input.catalogue, l->options->where, error) : DSDN_OK;
        if (rc) return rc;
    }
    return show_batch(l, p, dsdn_head(dsdn_engine_state(engine))->event_count - p->op_cnt, error);
}

static int compile(struct listing *l, struct dsdn_error *error)
{
    int rc = where_open(&l->filter, l->input.catalogue, l->options->where, l->options->err, error);
    if (rc == DSDN_E_USAGE) {
        char caret[2 * DSDN_FILTER_TEXT_MAX + 8];
        dsdn_filter_caret(l->options->where, error, caret, sizeof caret);
        fprintf(l->options->err, "%s\n", caret);
    }
    return rc;
}

/* --follow: what is there can be read while more is awaited. */
static int written(void *self, struct dsdn_error *error)
{
    struct listing *l = self;
    return records_flush(&l->records, error);
}

static int list_replayed(struct listing *l, uint64_t end, struct dsdn_error *error)
{
    struct conditions conditions = conditions_make(l->options);
    int rc = session_begin(&l->session, &l->input, &conditions, &l->from, l->first, error);
    if (rc) return rc;
    struct dsdn_replay_options options = {.jobs = conditions.jobs,
                                          .skip = DSDN_CHECK_ALL, .end = end,
                                          .end_time_ms = l->to.kind == PLACE_TIME ? l->to.number : 0,
                                          .interrupted = l->options->stop,
                                          .applied = applied,
                                          .self = l};
    return session_replay(&l->session, &options, l->options, written, error);
}

static int list_cached(struct listing *l, struct cache *cache, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t next = l->first > cache_begin(cache) ? l->first : cache_begin(cache); !rc && next < cache_end(cache); next++) {
        const struct dsdn_prepared *p;
        uint64_t ordinal;
        rc = cache_batch(cache, next, &p, &ordinal, error);
        if (!rc) rc = show_batch(l, p, ordinal, error);
    }
    return rc;
}

static int list_events(struct listing *l, struct dsdn_error *error)
{
    const struct dsdn_source *source = l->input.source;
    uint64_t end = l->to.kind == PLACE_SEQUENCE ? l->to.number + 1 : UINT64_MAX;
    l->first = l->from.kind == PLACE_SEQUENCE ? l->from.number : 0;
    struct cache_need need = {.end = end < source->first + source->count ? end : UINT64_MAX,
                              .batches = true,
                              .first = l->first,
                              .streams = !l->first && !l->options->where};
    struct cache *cache = l->options->follow ? NULL : cache_open(&l->input, &need);
    int rc = cache ? list_cached(l, cache, error) : list_replayed(l, end, error);
    cache_close(cache);
    if (!rc && !l->listed && (l->options->from || l->options->to))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the range contains no batches");
    return rc;
}

static int list(struct listing *l, struct dsdn_error *error)
{
    const struct audit_options *o = l->options;
    bool people = l->format == FORMAT_TABLE;
    int rc = options_place("from", o->from, PLACES_FROM, &l->from, error);
    if (!rc) rc = options_place("to", o->to, PLACES_TO, &l->to, error);
    if (!rc) rc = input_open(&l->input, o->arguments.items[0], o, error);
    if (!rc && o->follow) rc = input_grows(&l->input, o, error);
    if (!rc) rc = input_range(&l->input, &l->from, &l->to, error);
    if (!rc && o->where) rc = compile(l, error);
    if (rc) return rc;
    uint64_t count = l->input.source->count;
    progress_start(&l->progress, o, "reading", count == UINT64_MAX ? 0 : count);
    if (output_is_standard(o->output))
        l->progress.options = o->force_progress ? l->progress.options : NULL; /* lines would mix */
    memcpy(l->table_fields, event_table_fields, sizeof event_table_fields);
    l->table_fields[EVENT_TABLE_FIELDS] = (struct field){"", FIELD_TEXT, true, 0};
    if (!rc)
        rc = records_open(&l->records, o->out, o->output, o->force, l->format, "events", people ? l->table_fields : event_fields,
                          people ? EVENT_TABLE_FIELDS + 1 : EVENT_FIELDS, error);
    if (rc) return rc;
    rc = list_events(l, error);
    progress_hide(&l->progress);
    rc = records_close(&l->records, rc, error);
    if (!rc) input_warn_unless_covered(&l->input, l->next - l->listed, l->next);
    return rc;
}

int audit_inspect(const struct audit_options *options, struct dsdn_error *error)
{
    struct listing *l = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    l->options = options;
    dsdn_text_init(&l->text, TEXT_MAX, 0);
    int rc = records_format(options->format, options->output, options->force, &l->format, error);
    if (!rc) rc = list(l, error);
    dsdn_text_free(&l->text);
    event_filter_close(&l->filter);
    session_end(&l->session);
    input_close(&l->input);
    free(l);
    return rc;
}
