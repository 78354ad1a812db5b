#include "products/audit/questions/question.h"

#include "products/audit/check/scan.h"
#include "log/suggest.h"
#include "views/address.h"

/* Says which is meant, or which there are. */
static int no_table(const struct question *q, uint32_t cnt, struct dsdn_error *error)
{
    char list[240] = ""; /* the message must fit an error */
    struct dsdn_guess guess = dsdn_guess_for(q->options->table);
    uint32_t listed = 0;
    for (uint32_t i = 0; i < cnt; i++) dsdn_guess_offer(&guess, q->tables[i]->name);
    if (guess.name)
        return dsdn_fail(error, DSDN_E_USAGE, "unknown table \"%.80s\"; did you mean %s?", guess.wanted,
                         guess.name);
    for (; listed < cnt && strlen(list) + strlen(q->tables[listed]->name) < 197; listed++)
        (void)snprintf(list + strlen(list), sizeof list - strlen(list), "%s%s", listed ? ", " : "",
                       q->tables[listed]->name);
    if (listed < cnt)
        (void)snprintf(list + strlen(list), sizeof list - strlen(list),
                       " and %u more, which the manual lists", cnt - listed);
    return dsdn_fail(error, DSDN_E_USAGE, "unknown table \"%.80s\"; the tables are %s", guess.wanted, list);
}

static int find_row(struct question *q, uint32_t table_cnt, struct dsdn_error *error)
{
    const char *key = q->options->key;
    const int table = dsdn_table_named(q->tables, table_cnt, q->options->table);
    char in_hex[4 * DSDN_KEY_MAX];
    if (table < 0) return no_table(q, table_cnt, error);
    q->row.table = (uint32_t)table;
    if (!key || !dsdn_key_parse(q->tables[table], key, q->row.key, NULL)) return DSDN_OK;
    const int rc = address_expand("--key", key, in_hex, sizeof in_hex, error);
    return rc ? rc : dsdn_key_parse(q->tables[table], in_hex, q->row.key, error);
}

int question_open(struct question *q, const struct audit_options *o, const char *source, unsigned from_kinds,
                  struct dsdn_error *error)
{
    struct input *in = q->session.input = &q->input;
    q->options = o;
    q->verb = "replaying";
    int rc = options_place("from", o->from, from_kinds, &q->from, error);
    if (!rc)
        rc = o->at ? options_place("at", o->at, PLACES_AT, &q->to, error)
                   : options_place("to", o->to, PLACES_TO, &q->to, error);
    const bool is_searched = q->to.kind == PLACE_TIME || q->to.kind == PLACE_HEIGHT;
    if (!rc) rc = input_open(in, source, o, error);
    if (!rc) rc = o->at ? input_place(in, &q->to, true, error) : input_range(in, &q->from, &q->to, error);
    if (rc) return rc;
    q->first = q->from.kind == PLACE_SEQUENCE ? q->from.number : 0;
    q->end = q->to.kind == PLACE_SEQUENCE ? q->to.number + 1 : UINT64_MAX;
    q->has_successor =
        is_searched && q->end < in->source->first + in->source->count && !proven_below(in->da, q->end + 1);
    const uint32_t table_cnt = dsdn_catalogue_tables(in->catalogue, q->tables);
    return o->table ? find_row(q, table_cnt, error) : DSDN_OK;
}

void question_close(struct question *q)
{
    cache_close(q->cache);
    session_end(&q->session);
    input_close(&q->input);
}

bool question_index(struct question *q, struct cache_need need)
{
    const struct dsdn_source *source = q->input.source;
    const bool is_cut = !q->options->at && q->end > source->first + source->count;
    need.first = q->first;
    need.end = is_cut ? UINT64_MAX : q->end;
    need.successor = q->has_successor;
    cache_close(q->cache);
    q->cache = q->options->follow ? NULL : cache_open(&q->input, &need);
    if (!q->cache) return false;
    q->first = need.first;
    q->next = need.end;
    return true;
}

int question_begin(struct question *q, struct dsdn_error *error)
{
    session_end(&q->session);
    const int rc = session_begin_checked(&q->session, &q->input, &q->from, q->first, error);
    if (!rc && q->first < q->session.begin) q->first = q->session.begin;
    return rc || !q->options->at ? rc : session_reaches(&q->session, q->end, error);
}

static int applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *p,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    struct question *q = self;
    const uint64_t events = dsdn_head(dsdn_engine_state(engine))->event_count;
    progress_at(&q->progress, record->sequence + 1 - q->session.begin, events);
    q->record = record;
    const int rc = verified_check(&q->input.verified, record->sequence, record, error);
    return rc || !q->visit ? rc : q->visit(q, p, events - p->op_cnt, error);
}

/* With --follow, what is there can be read while more is awaited. */
static int flush(void *self, struct dsdn_error *error)
{
    return records_flush(&((struct question *)self)->records, error);
}

int question_replay(struct question *q, batch_visitor *visit, struct dsdn_error *error)
{
    const struct audit_options *o = q->options;
    const struct dsdn_source *source = q->input.source;
    const uint64_t known = source->count == UINT64_MAX ? 0 : source->first + source->count;
    const uint64_t last = q->end == UINT64_MAX ? known : q->end;
    /* The chain leads to the index's last batch, but a directory may grow beyond it. */
    const bool is_indexed = q->cache && !visit;
    struct dsdn_replay_options replay = session_checked(&q->input, is_indexed ? q->next : q->end);
    if (is_indexed) replay.skip = ~DSDN_CHECK_BODY;
    replay.end_time_ms = q->to.kind == PLACE_TIME ? q->to.number : 0;
    replay.applied = applied;
    replay.self = q;
    q->visit = visit;
    const bool would_mix = q->records.out.file && output_is_standard(o->output) && !o->force_progress;
    if (q->verb && !would_mix)
        progress_start(&q->progress, o, q->verb, last > q->session.begin ? last - q->session.begin : 0);
    int rc = session_replay(&q->session, &replay, o, flush, error);
    progress_hide(&q->progress);
    q->next = session_next(&q->session);
    if (!rc && o->at) rc = session_arrived(&q->session, q->end, error);
    /* It has followed the source up to a time that was yet to come. */
    const bool has_followed = q->to.kind == PLACE_TIME && !proven_below(q->input.da, q->next + 1);
    return !rc && (has_followed || (q->has_successor && q->next == q->end))
               ? scan_successor(&q->input, q->session.engine, error)
               : rc;
}

int question_batches(struct question *q, batch_visitor *visit, struct dsdn_error *error)
{
    const bool streams = !q->first && !q->options->where && !q->options->event;
    const bool is_indexed = question_index(q, (struct cache_need){.batches = true, .streams = streams});
    int rc = is_indexed ? DSDN_OK : question_begin(q, error);
    if (!is_indexed) return rc ? rc : question_replay(q, visit, error);
    for (uint64_t sequence = q->first; !rc && sequence < q->next; sequence++) {
        const struct dsdn_prepared *p;
        uint64_t ordinal;
        rc = cache_batch(q->cache, sequence, &p, &ordinal, error);
        if (!rc) rc = visit(q, p, ordinal, error);
    }
    return rc;
}

int question_state(struct question *q, struct dsdn_error *error)
{
    (void)question_index(q, (struct cache_need){.session = &q->session});
    q->first = q->end;
    const int rc = q->session.engine ? DSDN_OK : question_begin(q, error);
    return rc ? rc : question_replay(q, NULL, error);
}

int question_covered(struct question *q, struct dsdn_error *error)
{
    if (q->next <= q->first && (q->options->from || q->options->to))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the range contains no batches");
    return input_covers(&q->input, q->first, q->next, error);
}

int question_no_row(const struct question *q, const char *lacks, const char *when, struct dsdn_error *error)
{
    const struct audit_options *o = q->options;
    const char *hint =
        "; `dsdn` prints the column root, not the key: `query --table object --format ndjson` shows both";
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "table %s %s with the key %.200s%s%s", o->table, lacks, o->key,
                     when, strcmp(o->table, "object") == 0 ? hint : "");
}
