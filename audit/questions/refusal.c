/* refusal.c: `why --event`: why an event was refused: the fact in the way, and the event that made it.
 *
 * The fact comes from the rule that refused, if it names one (statemachine/blame.h).  The event is found by
 * trying: the rows that the refused event is about are watched from genesis on, and the log is replayed without
 * each of the events that made them what they are, the newest first.  The first without which the refused event
 * is applied is in its way. */
#include "audit/cache/answer.h"
#include "views/names.h"
#include "audit/questions/named_rows.h"
#include "audit/questions/refusal.h"
#include "views/story.h"

#include <assert.h>
#include <stdlib.h>

/* ---- what the event is about ----------------------------------------------------------------- */

static bool here(const struct refusal *r, const struct event_place *place, const struct dsdn_step *step)
{
    return step->kind == DSDN_STEP_EVENT && step->number == r->op &&
           r->side.prepared.batch.header.sequence == place->sequence;
}

static void add_id(struct refusal *r, const uint8_t id[32])
{
    for (uint32_t i = 0; i < r->id_cnt; i++)
        if (dsdn_equal32(r->ids[i], id)) return;
    if (r->id_cnt < IDS_MAX && !dsdn_zero32(id)) memcpy(r->ids[r->id_cnt++], id, 32);
}

/* Ids of 64 digits and short texts of a payload's JSON: what keys of rows are made of. */
static void read_ids(struct refusal *r, const char *json, size_t len)
{
    const char *end = json + len;
    for (const char *p = json; (p = memchr(p, '"', (size_t)(end - p))) != NULL;) {
        uint8_t id[32] = {0};
        const char *stop = memchr(p + 1, '"', (size_t)(end - p - 1));
        if (!stop) break;
        size_t text = (size_t)(stop - p - 1);
        if (text == 64 && dsdn_hex_decode(p + 1, 32, id))
            add_id(r, id);
        else if (text && text <= 32 && stop[1] != ':') {
            memcpy(id, p + 1, text);
            add_id(r, id);
        }
        p = stop + 1;
    }
}

static void add_fact(struct refusal *r, const struct dsdn_state *s, uint32_t table, uint32_t row)
{
    const struct dsdn_table_desc *desc = s->tables[table].desc;
    const uint8_t *key = dsdn_row_at(&s->tables[table], row, desc->row_size);
    for (uint32_t i = 0; i < r->fact_cnt; i++)
        if (r->facts[i].table == table && memcmp(r->facts[i].key, key, desc->key_len) == 0) return;
    if (r->fact_cnt == FACTS_MAX) return;
    struct fact *f = &r->facts[r->fact_cnt++];
    f->table = table;
    memcpy(f->key, key, desc->key_len);
}

/* The key with this hash, of those that the event names; false: it is made of something else. */
static bool named_key(const struct refusal *r, const struct dsdn_state *s, uint32_t table, uint64_t hash,
                      uint8_t *key)
{
    uint32_t len = s->tables[table].desc->key_len;
    for (uint32_t i = 0; i < r->id_cnt; i++)
        for (uint32_t k = 0; k < (len == 64 ? r->id_cnt : 1); k++) {
            memcpy(key, r->ids[i], 32);
            memcpy(key + 32, r->ids[k], 32);
            if ((len == 32 || len == 64) && dsdn_key_hash(&s->hash_key, key, len) == hash) return true;
        }
    return false;
}

/* The rows whose keys the event declares to touch. */
static void add_touched(struct refusal *r, const struct dsdn_state *s, const struct dsdn_op *op)
{
    for (uint32_t i = 0; i < op->touches; i++) {
        const struct dsdn_table *t = &s->tables[op->table[i]];
        uint32_t row = 0, size = t->desc->row_size;
        while (row < t->row_end &&
               !(dsdn_table_live(t, row) &&
                 dsdn_key_hash(&s->hash_key, dsdn_row_at(t, row, size), t->desc->key_len) == op->hash[i]))
            row++;
        if (row < t->row_end)
            add_fact(r, s, op->table[i], row);
        else if (named_key(r, s, op->table[i], op->hash[i], r->missing[r->missing_cnt].key))
            r->missing[r->missing_cnt++].table = op->table[i];
    }
}

static void add_named(void *self, const struct dsdn_state *s, uint32_t table, uint32_t row)
{
    add_fact(self, s, table, row);
}

/* Rows that go by one id which the event names, and those that rows found so far refer to. */
static void add_related(struct refusal *r, const struct dsdn_state *s)
{
    for (uint32_t t = 0; t < s->table_cnt; t++) {
        const struct dsdn_table_desc *desc = s->tables[t].desc;
        for (uint32_t i = 0; desc->key_len == 32 && i < r->id_cnt; i++) {
            uint32_t row = dsdn_table_find(&s->tables[t], r->ids[i], 32, desc->row_size,
                                           dsdn_key_hash(&s->hash_key, r->ids[i], 32));
            if (row != DSDN_NO_ROW) add_fact(r, s, t, row);
        }
    }
    for (uint32_t i = 0, cnt = r->fact_cnt; i < cnt; i++) {
        const struct fact *f = &r->facts[i];
        const struct dsdn_table *t = &s->tables[f->table];
        uint32_t row = dsdn_table_find(t, f->key, t->desc->key_len, t->desc->row_size,
                                       dsdn_key_hash(&s->hash_key, f->key, t->desc->key_len));
        for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name; c++) {
            uint32_t target;
            if (c->kind != DSDN_COLUMN_ref) continue;
            memcpy(&target, dsdn_row_at(t, row, t->desc->row_size) + c->offset, sizeof target);
            add_fact(r, s, c->target, target);
        }
    }
}

static void write_event(struct refusal *r, const struct dsdn_state *s, uint32_t op, struct dsdn_text *line,
                        struct dsdn_text *object)
{
    struct shown e;
    event_show(&e, r->side.input.catalogue, &r->side.prepared, op, dsdn_head(s)->event_count);
    story_event(line, &e);
    dsdn_text_open(object, '{');
    (void)event_json(object, &e, NULL);
    dsdn_text_close(object, '}');
}

/* The rule for fees runs when the bundle's nonce is judged, and its refusal is that of all the bundle's events. */
static void take_blame(struct refusal *r, const struct dsdn_step *step)
{
    bool own_bundle = step->kind == DSDN_STEP_NONCE && step->number == r->place.bundle;
    if (r->latest.outcome && (own_bundle || here(r, &r->place, step))) r->blame = r->latest;
    r->latest.outcome = DSDN_OUTCOME_OK;
}

/* It is added first, so there is room for it. */
static void add_blamed(struct refusal *r, const struct dsdn_state *s, dsdn_outcome outcome)
{
    struct dsdn_blame_record *b = &r->blame;
    if (!outcome || b->outcome != outcome) *b = (struct dsdn_blame_record){.outcome = DSDN_OUTCOME_OK};
    if (b->what != DSDN_BLAMED_CELL && b->what != DSDN_BLAMED_ROW) return;
    const struct dsdn_table *t = &s->tables[b->table];
    uint32_t len = t->desc->key_len, row = dsdn_table_find(t, b->key, len, t->row_size, dsdn_key_hash(&s->hash_key, b->key, len));
    assert(row != DSDN_NO_ROW && !r->fact_cnt);
    add_fact(r, s, b->table, row);
    r->blamed = r->facts;
}

/* A refused event leaves the state as it was: what is here now is what it met. */
static void look(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct refusal *r = self;
    take_blame(r, step);
    if (!here(r, &r->place, step)) return;
    const struct dsdn_op *op = &r->side.prepared.ops[r->op];
    const struct dsdn_bundle *bundle = &r->side.prepared.bundles[r->place.bundle].bundle;
    if (dsdn_rule_failure(s, step)) r->fault = *dsdn_rule_failure(s, step);
    write_event(r, s, r->op, &r->event_line, &r->event_object);
    if (r->event_object.failed) r->failed = r->event_object.failed;
    if (r->failed) return;
    if (bundle->kind != DSDN_BUNDLE_AUTHORITY) {
        add_id(r, bundle->author);
        memcpy(r->author, bundle->author, 32);
        r->nonce = bundle->nonce;
        r->valid_until = bundle->valid_until;
        uint32_t row = dsdn_sys_nonce_find(s, bundle->author);
        r->highest = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest;
        r->too_far = DSDN_OUTCOME_NUMBER(step->outcome) == DSDN_OUTCOME_LIMIT && r->nonce > r->highest;
        if (r->too_far && row != DSDN_NO_ROW) {
            dsdn_blame(s, step->outcome, &dsdn_sys_nonce_at(s, row)->highest);
            take_blame(r, step);
        }
    }
    const char *payload = strstr(r->event_object.bytes, "\"payload\":");
    if (payload)
        read_ids(r, payload + 10, r->event_object.len - (size_t)(payload + 10 - r->event_object.bytes));
    add_blamed(r, s, step->outcome);
    add_touched(r, s, op);
    if (r->side.input.catalogue->loaded) named_rows(r->side.input.catalogue, s, op, add_named, r);
    add_related(r, s);
}

/* ---- what made it so ------------------------------------------------------------------------- */

static void made(struct refusal *r, struct fact *f, const struct maker *maker)
{
    const struct dsdn_column *columns = dsdn_table_columns(r->descs[f->table]);
    struct described d = {.columns = columns};
    struct dsdn_text now;
    struct member m, was;
    dsdn_text_init(&now, TEXT_BYTES, 0);
    if (f->present) (void)dsdn_value_json(&now, r->descs, f->table, f->key, f->value, f->len, NULL);
    if (now.failed) r->failed = now.failed;
    const char *old = f->row.len ? member_first(f->row.bytes) : NULL;
    const char *at = now.len ? member_first(now.bytes) : NULL;
    while (at && member_next(&at, now.bytes + now.len, &d, &m)) {
        bool same = old && member_next(&old, f->row.bytes + f->row.len, &d, &was) &&
                    was.value_len == m.value_len && memcmp(was.value, m.value, m.value_len) == 0;
        if (same || !m.column) continue;
        f->makers[m.column - columns] = *maker;
        if (maker->event) f->events[m.column - columns] = *maker;
    }
    dsdn_text_free(&f->row);
    f->row = now;
}

/* Returns whether the row has changed. */
static bool watch_fact(struct refusal *r, const struct dsdn_state *s, struct fact *f,
                       const struct maker *maker)
{
    uint8_t value[DSDN_VALUE_MAX];
    const struct dsdn_table *t = &s->tables[f->table];
    uint32_t row = dsdn_table_find(t, f->key, t->desc->key_len, t->desc->row_size, f->hash);
    bool present = row != DSDN_NO_ROW;
    uint32_t len = present ? dsdn_row_encode(t->desc, s, dsdn_row_at(t, row, t->desc->row_size), value, NULL) : 0;
    if (present == f->present && len == f->len && memcmp(value, f->value, len) == 0) return false;
    memcpy(f->value, value, len);
    f->len = len;
    f->present = present;
    made(r, f, maker);
    return true;
}

static void mark_shared(struct refusal *r, const struct event_place *place)
{
    for (struct fact *f = r->facts; f < r->facts + r->fact_cnt; f++)
        for (struct maker *m = f->makers; m < f->makers + DSDN_CELLS_MAX; m++)
            m->changed_others |= m->event && newest_first(&m->place, place) == 0;
}

static void watch(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct refusal *r = self;
    struct maker maker = {.place = {r->side.prepared.batch.header.sequence, UINT32_MAX, UINT32_MAX},
                          .event = step->kind == DSDN_STEP_EVENT,
                          .op = step->number};
    uint32_t changed = 0;
    r->reached = r->reached || here(r, &r->place, step);
    if (r->reached) return;
    if (maker.event)
        dsdn_prepared_position(&r->side.prepared, step->number, &maker.place.bundle, &maker.place.event);
    for (uint32_t i = 0; i < r->fact_cnt; i++) changed += watch_fact(r, s, &r->facts[i], &maker);
    if (maker.event && changed > 1) mark_shared(r, &maker.place);
    /* A transaction that is not admitted changes no row and keeps its nonce. */
    if (step->kind == DSDN_STEP_NONCE && changed && !r->repeated) {
        const struct dsdn_bundle *b = &r->side.prepared.bundles[step->number].bundle;
        r->repeated =
            b->kind != DSDN_BUNDLE_AUTHORITY && b->nonce == r->nonce && dsdn_equal32(b->author, r->author);
        r->same_nonce = (struct event_place){maker.place.sequence, step->number, 0};
    }
}

/* What is there at the beginning no event made. */
static void watch_genesis(struct refusal *r, const struct dsdn_state *s)
{
    static const struct maker nobody;
    for (uint32_t i = 0; i < r->fact_cnt; i++) {
        struct fact *f = &r->facts[i];
        f->hash = dsdn_key_hash(&s->hash_key, f->key, r->descs[f->table]->key_len);
        watch_fact(r, s, f, &nobody);
    }
}

/* ---- replaying up to an event ---------------------------------------------------------------- */

/* Replays to the end of the batch of `place`; `step` sees every step, or only those of that batch. */
static int replay(struct refusal *r, const struct event_place *place, const struct event_place *without,
                  dsdn_observer *step, bool all, struct dsdn_error *error)
{
    struct side *s = &r->side;
    struct conditions conditions = conditions_make(r->options);
    s->without = without;
    s->without_cnt = without != NULL;
    s->ended = false;
    session_end(&s->session);
    int rc = session_begin(&s->session, &s->input, &conditions, NULL, 0, error);
    if (!rc && place->sequence < s->session.begin)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "batch %llu is not in the source, which starts at batch %llu",
                         (unsigned long long)place->sequence, (unsigned long long)s->session.begin);
    if (!rc && place->sequence >= s->end)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "batch %llu is after @seq:%llu",
                         (unsigned long long)place->sequence, (unsigned long long)s->end - 1);
    if (!rc && all) watch_genesis(r, dsdn_engine_state(s->session.engine));
    while (!rc) {
        rc = side_next(s, error);
        if (rc || s->ended) break;
        bool last = s->prepared.batch.header.sequence == place->sequence;
        if (last && (place->bundle >= s->prepared.bundle_cnt ||
                     place->event >= s->prepared.bundles[place->bundle].op_cnt))
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "batch %llu has no event %u.%u",
                             (unsigned long long)place->sequence, place->bundle, place->event);
        if (last) r->op = s->prepared.bundles[place->bundle].first_op + place->event;
        if (step && (all || last)) dsdn_engine_observe(s->session.engine, step, r);
        if (last && step == look) dsdn_engine_record_blame(s->session.engine, &r->latest);
        rc = side_apply(s, error);
        if (!rc && r->failed) rc = dsdn_fail(error, r->failed, "out of memory for the rows of an event");
        if (!rc && options_stopped(r->options)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
        if (last) break;
    }
    if (!rc) r->outcome = s->prepared.outcomes[r->op];
    return rc;
}

/* ---- which of them is in the way ------------------------------------------------------------- */

int newest_first(const void *a, const void *b)
{
    const struct event_place *x = a, *y = b;
    if (x->sequence != y->sequence) return x->sequence < y->sequence ? 1 : -1;
    if (x->bundle != y->bundle) return x->bundle < y->bundle ? 1 : -1;
    return x->event < y->event ? 1 : x->event > y->event ? -1 : 0;
}

static uint32_t candidates(const struct refusal *r, struct event_place *out)
{
    uint32_t cnt = 0, kept = 0;
    for (uint32_t i = 0; i < r->fact_cnt; i++)
        for (uint32_t c = 0; c < DSDN_CELLS_MAX; c++)
            if (r->facts[i].present && r->facts[i].events[c].event) out[cnt++] = r->facts[i].events[c].place;
    qsort(out, cnt, sizeof *out, newest_first);
    for (uint32_t i = 0; i < cnt; i++)
        if (!kept || newest_first(&out[kept - 1], &out[i]) != 0) out[kept++] = out[i];
    return kept;
}

/* Finds the event without which the refused one is applied.  Some cannot be missed: then the log ends there.
 */
static int try_without(struct refusal *r, struct event_place *found, bool *any, struct dsdn_error *error)
{
    struct event_place *places = calloc(FACTS_MAX * DSDN_CELLS_MAX, sizeof *places);
    dsdn_outcome refused = r->outcome;
    int rc = places ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for places");
    uint32_t cnt = rc ? 0 : candidates(r, places);
    for (uint32_t i = 0; !rc && !*any && i < cnt && i < TRIES_MAX; i++) {
        struct dsdn_error ignored = DSDN_ERROR_INIT;
        int tried = replay(r, &r->place, &places[i], NULL, false, &ignored);
        *any = !tried && r->outcome == DSDN_OUTCOME_OK;
        if (*any) *found = places[i];
        if (tried && dsdn_error_exit(tried) != 3) {
            *error = ignored;
            rc = tried;
        }
    }
    r->outcome = refused;
    free(places);
    return rc;
}

static void describe_maker(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct refusal *r = self;
    if (step->kind == DSDN_STEP_EVENT && step->number == r->op)
        write_event(r, s, r->op, &r->maker_line, &r->maker_object);
}

/* ---- the command ----------------------------------------------------------------------------- */

static void explain_outcome(struct refusal *r)
{
    const struct dsdn_catalogue *catalogue = r->catalogue = r->side.input.catalogue;
    snprintf(r->meaning, sizeof r->meaning, "%s", event_meaning(catalogue, r->outcome));
    snprintf(r->may, sizeof r->may, "%s",
             catalogue->events->events[r->side.prepared.ops[r->op].event].author_doc);
}

/* False: the reducer itself rejected the event, so the cause is in the state. */
static bool explain_undo(struct refusal *r)
{
    const struct dsdn_prepared *p = &r->side.prepared;
    const struct dsdn_prepared_bundle *b = &p->bundles[r->place.bundle];
    const uint32_t rejected = dsdn_first_rejected(p->outcomes + b->first_op, b->op_cnt);
    if (r->fault.code)
        dsdn_rule_fault_text(&r->fault, r->cause);
    else if (r->outcome == DSDN_PRECONDITION(DSDN_RULE_UNDONE) && rejected != r->place.event)
        snprintf(r->cause, sizeof r->cause, "its transaction is atomic, and event %llu.%u.%u (%s) was rejected",
                 (unsigned long long)r->place.sequence, r->place.bundle, rejected,
                 p->catalogue->events->events[p->ops[b->first_op + rejected].event].name);
    if (r->cause[0]) r->fact_cnt = r->missing_cnt = 0;
    return r->cause[0];
}

static int find_reason(struct refusal *r, struct event_place *found, bool *any, struct dsdn_error *error)
{
    int rc = replay(r, &r->place, NULL, look, false, error);
    if (!rc) {
        explain_outcome(r);
        dsdn_catalogue_tables(r->side.input.catalogue, r->descs);
    }
    bool stream = r->side.input.kind == INPUT_STREAM;
    if (rc || r->outcome == DSDN_OUTCOME_OK || explain_undo(r)) return rc;
    if (stream)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "why --event reads the log several times, so it cannot use a pipe; save the log to a file");
    rc = replay(r, &r->place, NULL, watch, true, error);
    if (!rc) rc = try_without(r, found, any, error);
    if (rc || !*any) return rc;
    dsdn_outcome refused = r->outcome;
    rc = replay(r, found, NULL, describe_maker, false, error);
    r->outcome = refused;
    return rc;
}

static int write_reason(struct refusal *r, bool people, struct dsdn_text *text, struct dsdn_error *error)
{
    struct answer answer;
    struct event_place found;
    bool any = false;
    r->side.argument = r->options->arguments.items[0];
    int rc = side_open_input(&r->side, r->options, r->place.sequence + 1, error);
    if (rc) return rc;
    if (answer_find(&answer, &r->side.input, r->place.sequence + 1, people))
        dsdn_text_put(text, answer.text.bytes, answer.text.len);
    else if (!(rc = find_reason(r, &found, &any, error)))
        refusal_tell(r, text, any ? &found : NULL, people);
    if (!rc) rc = dsdn_text_status(text, error);
    if (!rc) {
        answer_add(&answer, text->bytes, text->len);
        answer_save(&answer);
    }
    answer_free(&answer);
    side_close(&r->side);
    return rc;
}

int why_refused(const struct audit_options *options, struct dsdn_error *error)
{
    enum format format;
    bool people;
    struct output out;
    struct dsdn_text text;
    struct refusal *r = calloc(1, sizeof *r);
    if (r) r->facts = calloc(FACTS_MAX, sizeof *r->facts);
    if (!r || !r->facts) return free(r), dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    r->options = options;
    struct dsdn_text *const texts[] = {&r->event_line, &r->event_object, &r->maker_line, &r->maker_object,
                                       &text};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) dsdn_text_init(texts[i], 4 * TEXT_BYTES, 0);
    int rc = why_format(options, &format, &people, error);
    if (!rc && (options->table || options->key))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "why takes either --table and --key, or --event");
    if (!rc) rc = event_place_read("event", options->event, &r->place, error);
    if (!rc && r->place.event == UINT32_MAX)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--event requires the position of one event: BATCH.BUNDLE.EVENT");
    if (!rc) rc = write_reason(r, people, &text, error);
    if (!rc) rc = output_open(&out, options->out, options->output, options->force, error);
    if (!rc) rc = output_close(&out, output_write(&out, text.bytes, text.len, error), error);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) dsdn_text_free(texts[i]);
    for (uint32_t i = 0; i < r->fact_cnt; i++) dsdn_text_free(&r->facts[i].row);
    free(r->facts);
    free(r);
    return rc;
}
