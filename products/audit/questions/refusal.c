/* refusal.c: `why --event`: why an event was refused: the fact in the way, and the event that made it.
 *
 * The fact comes from the rule that refused, if it names one (statemachine/blame.h).  The event is found by
 * trying: the rows that the refused event is about are watched from genesis on, and the log is replayed without
 * each of the events that made them what they are, the newest first.  The first without which the refused event
 * is applied is in its way. */
#include "products/audit/questions/refusal.h"
#include "statemachine/references.h"
#include "views/names.h"
#include "views/words/story.h"

#include <assert.h>
#include <stdlib.h>

/* ---- what the event is about ----------------------------------------------------------------- */

static bool here(const struct refusal *r, const struct event_place *place, const struct dsdn_step *step)
{
    return step->kind == DSDN_STEP_EVENT && step->number == r->op &&
           r->scan.prepared.batch.header.sequence == place->sequence;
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

void refusal_add_fact(struct refusal *r, const struct dsdn_state *s, uint32_t table, uint32_t row)
{
    const struct dsdn_table_desc *desc = s->tables[table].desc;
    const uint8_t *key = dsdn_row_at(&s->tables[table], row, desc->row_size);
    for (uint32_t i = 0; i < r->fact_cnt; i++)
        if (r->facts[i].row.table == table && memcmp(r->facts[i].row.key, key, desc->key_len) == 0) return;
    if (r->fact_cnt == FACTS_MAX) return;
    struct fact *f = &r->facts[r->fact_cnt++];
    f->row.table = table;
    memcpy(f->row.key, key, desc->key_len);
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
            refusal_add_fact(r, s, op->table[i], row);
        else if (named_key(r, s, op->table[i], op->hash[i], r->missing[r->missing_cnt].key))
            r->missing[r->missing_cnt++].table = op->table[i];
    }
}

/* Rows that go by one id which the event names, and those that rows found so far refer to. */
static void add_related(struct refusal *r, const struct dsdn_state *s)
{
    for (uint32_t t = 0; t < s->table_cnt; t++) {
        if (t == dsdn_sys_TABLE_dsdn_reference) continue; /* no event names its keys */
        for (uint32_t i = 0; s->tables[t].desc->key_len == 32 && i < r->id_cnt; i++) {
            uint32_t row = dsdn_state_row_of(s, t, r->ids[i]);
            if (row != DSDN_NO_ROW) refusal_add_fact(r, s, t, row);
        }
    }
    for (uint32_t i = 0, cnt = r->fact_cnt; i < cnt; i++) {
        const struct fact *f = &r->facts[i];
        const struct dsdn_table *t = &s->tables[f->row.table];
        uint32_t row = dsdn_state_row_of(s, f->row.table, f->row.key);
        for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name; c++) {
            uint32_t target;
            if (c->kind != DSDN_COLUMN_ref) continue;
            memcpy(&target, dsdn_row_at(t, row, t->desc->row_size) + c->offset, sizeof target);
            refusal_add_fact(r, s, c->target, target);
        }
    }
}

static void write_event(struct refusal *r, const struct dsdn_state *s, uint32_t op, struct dsdn_text *line,
                        struct dsdn_text *object)
{
    struct shown e;
    event_show(&e, r->q->input.catalogue, &r->scan.prepared, op, dsdn_head(s)->event_count);
    story_event(line, &e);
    dsdn_text_open(object, '{');
    event_transaction_json(object, &e);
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
    uint32_t row = dsdn_state_row_of(s, b->table, b->key);
    assert(row != DSDN_NO_ROW && !r->fact_cnt);
    refusal_add_fact(r, s, b->table, row);
    r->blamed = r->facts;
}

static void explain_reference(struct refusal *r, const struct dsdn_state *s, const struct dsdn_bundle *bundle, dsdn_outcome outcome)
{
    struct dsdn_reference_use use;
    const bool is_repeated = outcome == DSDN_PRECONDITION(DSDN_CODE_OF_REPETITION);
    if (!is_repeated && outcome != DSDN_PRECONDITION(DSDN_CODE_OF_OTHER_EVENTS)) return;
    if (dsdn_reference_judge(s, bundle, &use) != (is_repeated ? DSDN_REFERENCE_REPEATED : DSDN_REFERENCE_USED)) return;
    snprintf(r->cause, sizeof r->cause, "transaction %llu.%u of the same author already used this reference, for %s events",
             (unsigned long long)use.sequence, use.bundle, is_repeated ? "the same" : "other");
}

/* A refused event leaves the state as it was: what is here now is what it met. */
static void look(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct refusal *r = self;
    take_blame(r, step);
    if (!here(r, &r->place, step)) return;
    const struct dsdn_op *op = &r->scan.prepared.ops[r->op];
    const struct dsdn_bundle *bundle = &r->scan.prepared.bundles[r->place.bundle].bundle;
    if (dsdn_rule_failure(s, step)) r->fault = *dsdn_rule_failure(s, step);
    write_event(r, s, r->op, &r->event_line, &r->event_object);
    if (r->event_object.failed) r->failed = r->event_object.failed;
    if (r->failed) return;
    if (bundle->kind != DSDN_BUNDLE_AUTHORITY) {
        add_id(r, bundle->author);
        memcpy(r->author, bundle->author, 32);
        explain_reference(r, s, bundle, step->outcome);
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
    if (r->q->input.catalogue->loaded) refusal_add_named(r, s, op);
    add_related(r, s);
}

/* ---- what made it so ------------------------------------------------------------------------- */

/* Returns whether the row has changed. */
static bool watch_fact(struct refusal *r, const struct dsdn_state *s, struct fact *f, const struct maker *maker)
{
    if (!row_look(&f->row, s)) return false;
    const struct dsdn_column *columns = dsdn_table_columns(r->q->tables[f->row.table]);
    struct described d = {.columns = columns};
    struct dsdn_text now;
    struct member m, was;
    dsdn_text_init(&now, TEXT_BYTES, 0);
    if (f->row.present) (void)dsdn_value_json(&now, r->q->tables, f->row.table, f->row.key, f->row.value, f->row.len, NULL);
    if (now.failed) r->failed = now.failed;
    const char *old = f->json.len ? member_first(f->json.bytes) : NULL;
    const char *at = now.len ? member_first(now.bytes) : NULL;
    while (at && member_next(&at, now.bytes + now.len, &d, &m)) {
        bool same = old && member_next(&old, f->json.bytes + f->json.len, &d, &was) &&
                    was.value_len == m.value_len && memcmp(was.value, m.value, m.value_len) == 0;
        if (same || !m.column) continue;
        f->makers[m.column - columns] = *maker;
        if (maker->event) f->events[m.column - columns] = *maker;
    }
    dsdn_text_free(&f->json);
    f->json = now;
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
    struct maker maker = {.place = {r->scan.prepared.batch.header.sequence, UINT32_MAX, UINT32_MAX},
                          .event = step->kind == DSDN_STEP_EVENT,
                          .op = step->number};
    uint32_t changed = 0;
    r->reached = r->reached || here(r, &r->place, step);
    if (r->reached) return;
    if (maker.event)
        dsdn_prepared_position(&r->scan.prepared, step->number, &maker.place.bundle, &maker.place.event);
    for (uint32_t i = 0; i < r->fact_cnt; i++) changed += watch_fact(r, s, &r->facts[i], &maker);
    if (maker.event && changed > 1) mark_shared(r, &maker.place);
    /* A transaction that is not admitted changes no row and keeps its nonce. */
    if (step->kind == DSDN_STEP_NONCE && changed && !r->repeated) {
        const struct dsdn_bundle *b = &r->scan.prepared.bundles[step->number].bundle;
        r->repeated =
            b->kind != DSDN_BUNDLE_AUTHORITY && b->nonce == r->nonce && dsdn_equal32(b->author, r->author);
        r->same_nonce = (struct event_place){maker.place.sequence, step->number, 0};
    }
}

/* ---- replaying up to an event ---------------------------------------------------------------- */

static struct dsdn_op *op_at(const struct dsdn_prepared *p, const struct event_place *place)
{
    const bool exists = place->bundle < p->bundle_cnt && place->event < p->bundles[place->bundle].op_cnt;
    return exists ? &p->ops[p->bundles[place->bundle].first_op + place->event] : NULL;
}

/* Replays to the end of the batch of `place`; `step` sees every step, or only those of that batch. */
static int replay(struct refusal *r, const struct event_place *place, const struct event_place *without,
                  dsdn_observer *step, bool all, struct dsdn_error *error)
{
    static const struct maker nobody; /* made what is there at the beginning */
    struct question *q = r->q;
    struct dsdn_prepared *p = &r->scan.prepared;
    struct dsdn_record record;
    int rc = question_begin(q, error);
    struct dsdn_engine *e = q->session.engine;
    if (!rc && place->sequence < q->first)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "batch %llu is not in the source, which starts at batch %llu",
                         (unsigned long long)place->sequence, (unsigned long long)q->first);
    for (uint32_t i = 0; !rc && all && i < r->fact_cnt; i++) watch_fact(r, dsdn_engine_state(e), &r->facts[i], &nobody);
    for (bool last = false; !rc && !last;) {
        rc = q->session.exhausted ? DSDN_E_AGAIN : dsdn_source_next(q->input.source, &r->scan.buffer, &record, error);
        if (rc == DSDN_E_AGAIN) return session_arrived(&q->session, place->sequence + 1, error);
        if (rc || (rc = scan_judge(&r->scan, e, &record, error))) return rc;
        last = record.sequence == place->sequence;
        if (last && !op_at(p, place))
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "batch %llu has no event %u.%u",
                             (unsigned long long)place->sequence, place->bundle, place->event);
        if (last) r->op = (uint32_t)(op_at(p, place) - p->ops);
        if (without && without->sequence == record.sequence && op_at(p, without))
            event_leave_out(q->input.catalogue->events, op_at(p, without));
        if (step && (all || last)) dsdn_engine_observe(e, step, r);
        if (last && step == look) dsdn_engine_record_blame(e, &r->latest);
        rc = dsdn_engine_apply(e, p, error);
        if (!rc && r->failed) rc = dsdn_fail(error, r->failed, "out of memory for the rows of an event");
        if (!rc && options_stopped(q->options)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    }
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
            if (r->facts[i].row.present && r->facts[i].events[c].event) out[cnt++] = r->facts[i].events[c].place;
    qsort(out, cnt, sizeof *out, newest_first);
    for (uint32_t i = 0; i < cnt; i++)
        if (!kept || newest_first(&out[kept - 1], &out[i]) != 0) out[kept++] = out[i];
    return kept;
}

/* Finds the event without which the refused one is applied.  Some cannot be missed: then the log ends there.
 */
static int try_without(struct refusal *r, struct event_place *found, bool *any, struct dsdn_error *error)
{
    struct event_place places[FACTS_MAX * DSDN_CELLS_MAX];
    const uint32_t cnt = candidates(r, places);
    for (uint32_t i = 0; !*any && i < cnt && i < TRIES_MAX; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        const int tried = replay(r, &r->place, &places[i], NULL, false, &why);
        if (tried && dsdn_error_exit(tried) != 3) return *error = why, tried;
        *any = !tried && r->scan.prepared.outcomes[r->op] == DSDN_OUTCOME_OK;
        *found = places[i];
    }
    return DSDN_OK;
}

static void describe_maker(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct refusal *r = self;
    if (step->kind == DSDN_STEP_EVENT && step->number == r->op)
        write_event(r, s, r->op, &r->maker_line, &r->maker_object);
}

/* ---- the command ----------------------------------------------------------------------------- */

/* False: the reducer itself rejected the event, so the cause is in the state. */
static bool explain_undo(struct refusal *r)
{
    const struct dsdn_prepared *p = &r->scan.prepared;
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
    const struct input *in = &r->q->input;
    int rc = replay(r, &r->place, NULL, look, false, error);
    if (rc) return rc;
    r->outcome = r->scan.prepared.outcomes[r->op];
    r->meaning = event_meaning(in->catalogue, r->outcome);
    r->may = in->catalogue->events->events[r->scan.prepared.ops[r->op].event].author_doc;
    if (r->outcome == DSDN_OUTCOME_OK || explain_undo(r)) return DSDN_OK;
    if (in->kind == INPUT_STREAM) return dsdn_fail(error, DSDN_E_USAGE, WHY_NEEDS_FILE);
    r->scan.checks &= ~DSDN_CHECK_SIGNATURES; /* once is enough */
    rc = replay(r, &r->place, NULL, watch, true, error);
    if (!rc) rc = try_without(r, found, any, error);
    return rc || !*any ? rc : replay(r, found, NULL, describe_maker, false, error);
}

int why_refused(struct question *q, struct event_place place, bool people, struct dsdn_text *text, struct dsdn_error *error)
{
    struct event_place found;
    bool any = false;
    struct refusal *r = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    r->q = q;
    r->place = place;
    struct dsdn_text *const texts[] = {&r->event_line, &r->event_object, &r->maker_line, &r->maker_object};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) dsdn_text_init(texts[i], 4 * TEXT_BYTES, 0);
    q->end = place.sequence + 1;
    const bool is_signed = q->end <= q->input.source->first + q->input.source->count && question_index(q, (struct cache_need){0});
    int rc = scan_open(&r->scan, &q->input, is_signed ? DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS : DSDN_CHECK_ALL, q->options, error);
    if (!rc) rc = find_reason(r, &found, &any, error);
    if (!rc) refusal_tell(r, text, any ? &found : NULL, people);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) dsdn_text_free(texts[i]);
    for (uint32_t i = 0; i < r->fact_cnt; i++) dsdn_text_free(&r->facts[i].json);
    scan_close(&r->scan);
    free(r);
    return rc;
}
