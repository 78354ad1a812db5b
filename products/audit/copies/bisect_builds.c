/* bisect_builds.c: halving would miss a difference that later events overwrite, so both builds apply every
 * batch, step by step. */
#include "products/audit/copies/bisect_builds.h"

#include "products/audit/derive/session.h"
#include "log/text/plural.h"
#include "statemachine/row_json.h"
#include "statemachine/step_fingerprint.h"
#include "views/print.h"

#include <errno.h>

enum { ROWS_SHOWN = 8, REPORT_MAX = 1 << 20, PHRASE_CAP = 160 };

struct step {
    enum dsdn_step_kind kind;
    uint32_t number;
    dsdn_outcome outcome;
    uint8_t changes[32];
    size_t rows_begin, rows_end; /* in build.rows */
};

/* A row as a step left it.  Its value follows. */
struct written {
    uint32_t table, len;
    bool erased;
    uint8_t key[DSDN_KEY_MAX];
};

struct build {
    const struct dsdn_catalogue *catalogue;
    struct session session;
    struct dsdn_prepared batch;
    struct dsdn_buffer steps, rows; /* of that batch */
    struct dsdn_error failure;
    const struct step *found; /* the first that differs */
};

enum difference { SAME, GENESIS, UNREADABLE, OUTCOME, ROWS };

struct comparison {
    const struct audit_options *options;
    struct input input;
    struct dsdn_buffer buffer;
    struct build a, b;
    enum difference what;
    uint64_t sequence, events;
    uint32_t op; /* the event that differs; UINT32_MAX: it is none */
};

/* ---- one build ---- */

static int keep_row(struct build *b, const struct dsdn_state *s, const struct dsdn_old_value *old)
{
    const struct dsdn_table *t = &s->tables[old->table];
    uint8_t value[DSDN_VALUE_MAX];
    uint32_t row = dsdn_table_find(t, old->key, t->desc->key_len, t->row_size,
                                   dsdn_key_hash(&s->hash_key, old->key, t->desc->key_len));
    struct written w = {.table = old->table, .erased = row == DSDN_NO_ROW};
    memcpy(w.key, old->key, sizeof w.key);
    if (!w.erased) w.len = dsdn_row_encode(t->desc, s, dsdn_row_at(t, row, t->row_size), value, NULL);
    int rc = dsdn_buffer_add(&b->rows, (const uint8_t *)&w, sizeof w, &b->failure);
    return rc || !w.len ? rc : dsdn_buffer_add(&b->rows, value, w.len, &b->failure);
}

static void on_step(void *self, const struct dsdn_state *s, const struct dsdn_step *done)
{
    struct build *b = self;
    struct step step = {done->kind, done->number, done->outcome, .rows_begin = b->rows.len};
    int rc = b->failure.code;
    for (uint32_t i = 0; !rc && i < s->old_cnt && i < ROWS_SHOWN; i++) rc = keep_row(b, s, &s->old_values[i]);
    step.rows_end = b->rows.len;
    if (!rc) rc = dsdn_engine_step_fingerprint(b->session.engine, step.changes, &b->failure);
    if (!rc) rc = dsdn_buffer_add(&b->steps, (const uint8_t *)&step, sizeof step, &b->failure);
    b->failure.code = rc;
}

static int begin(struct comparison *c, struct build *b, struct dsdn_roots *roots, struct dsdn_error *error)
{
    struct conditions conditions = conditions_make(c->options);
    conditions.fingerprint = true;
    c->input.catalogue = b->catalogue;
    int rc = session_begin(&b->session, &c->input, &conditions, NULL, 0, error);
    if (rc) return rc;
    dsdn_engine_observe(b->session.engine, on_step, b);
    return dsdn_engine_root(b->session.engine, 1, roots, error);
}

/* The error is in b->failure. */
static int apply(struct build *b, const struct dsdn_record *record)
{
    struct dsdn_engine *e = b->session.engine;
    b->steps.len = b->rows.len = 0;
    int rc =
        dsdn_prepare(&b->batch, b->catalogue, dsdn_engine_seed(e), record->batch, record->len, &b->failure);
    if (!rc) rc = dsdn_engine_judge(e, &b->batch, &dsdn_certificate_verified, &b->failure);
    if (!rc) rc = dsdn_engine_apply(e, &b->batch, &b->failure);
    return rc ? rc : b->failure.code;
}

static void build_close(struct build *b)
{
    session_end(&b->session);
    dsdn_prepared_free(&b->batch);
    dsdn_buffer_free(&b->steps);
    dsdn_buffer_free(&b->rows);
}

/* ---- both ---- */

/* As long as all rows are equal, both builds take the same steps. */
static void compare_steps(struct comparison *c)
{
    const struct step *a = (const void *)c->a.steps.bytes, *b = (const void *)c->b.steps.bytes;
    for (; a->kind == b->kind && a->outcome == b->outcome && dsdn_equal32(a->changes, b->changes); a++, b++)
        if (a->kind == DSDN_STEP_HEAD) return;
    /* If only one build admits an author, its event says more than its nonce. */
    if (a->kind == DSDN_STEP_NONCE && b->kind == a->kind && a[1].outcome != b[1].outcome) a++, b++;
    c->a.found = a;
    c->b.found = b;
    c->what = a->outcome != b->outcome ? OUTCOME : ROWS;
    if (a->kind == DSDN_STEP_EVENT) c->op = a->number;
    if (a->kind == DSDN_STEP_NONCE) c->op = c->a.batch.bundles[a->number].first_op;
}

static int compare_batch(struct comparison *c, const struct dsdn_record *record, struct dsdn_error *error)
{
    const struct dsdn_error *why = &c->b.failure;
    if (apply(&c->a, record)) return *error = c->a.failure, error->code;
    if (apply(&c->b, record) && why->code != DSDN_E_UPGRADE_REQUIRED) return *error = *why, error->code;
    c->sequence = c->a.batch.batch.header.sequence;
    c->events += c->a.batch.op_cnt;
    if (!why->code) return compare_steps(c), DSDN_OK;
    c->what = UNREADABLE;
    if (why->bundle < c->a.batch.bundle_cnt) c->op = c->a.batch.bundles[why->bundle].first_op + why->event;
    return DSDN_OK;
}

static int compare_log(struct comparison *c, uint64_t last, struct dsdn_error *error)
{
    struct session *s = &c->a.session;
    struct progress progress = {0};
    struct dsdn_record record;
    int rc = DSDN_OK;
    progress_start(&progress, c->options, "replaying",
                   c->input.source->count == UINT64_MAX ? 0 : c->input.source->count);
    while (!rc && c->what == SAME && !s->exhausted && session_next(s) <= last) {
        rc = dsdn_source_next(c->input.source, &c->buffer, &record, error);
        if (!rc) rc = dsdn_record_check(&record, error);
        if (!rc) rc = compare_batch(c, &record, error);
        if (!rc && options_stopped(c->options))
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
        progress_at(&progress, session_next(s), c->events);
    }
    progress_hide(&progress);
    if (rc && rc != DSDN_E_AGAIN) return rc;
    return c->what != SAME || session_next(s) > s->begin
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_INCOMPLETE, "the source contains no batches to compare");
}

/* ---- the report ---- */

static const char *type_name(const struct comparison *c)
{
    return c->a.catalogue->events->events[c->a.batch.ops[c->op].event].name;
}

static void name_place(const struct comparison *c, char out[PHRASE_CAP])
{
    const struct step *step = c->a.found;
    unsigned long long sequence = c->sequence;
    uint32_t bundle, event;
    (void)snprintf(out, PHRASE_CAP, "%sbatch %llu",
                   step && step->kind == DSDN_STEP_SCHEDULE ? "the migration in " : "", sequence);
    for (const struct dsdn_deadline_kind *d = c->a.catalogue->deadlines;
         step && step->kind == DSDN_STEP_DEADLINE && d && d->name; d++)
        if (d->kind == step->number)
            (void)snprintf(out, PHRASE_CAP, "the deadline %.80s in batch %llu", d->name, sequence);
    if (c->op == UINT32_MAX) return;
    dsdn_prepared_position(&c->a.batch, c->op, &bundle, &event);
    (void)snprintf(out, PHRASE_CAP, "event %llu.%u.%u (%.80s)", sequence, bundle, event, type_name(c));
}

static void put_verdict(const struct comparison *c, char *out, size_t cap)
{
    char place[PHRASE_CAP];
    name_place(c, place);
    if (c->what == SAME)
        (void)snprintf(out, cap, "equal: the same outcomes and rows for %s, up to %s",
                       COUNTED(c->events, "event", "events"), place);
    else if (c->what == GENESIS)
        (void)snprintf(out, cap, "different: the states differ before the first batch");
    else
        (void)snprintf(out, cap, "different: %s is the first %s", place,
                       c->what == UNREADABLE ? "that b cannot read"
                       : c->what == OUTCOME  ? "with another outcome"
                                             : "that writes other rows");
}

static const char *outcome_name(const struct build *b)
{
    uint16_t code = DSDN_OUTCOME_CODE(b->found->outcome);
    return code ? dsdn_code_name(b->catalogue, code)
                : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(b->found->outcome));
}

static int put_row(struct dsdn_text *t, const struct build *b, const struct written *w, const uint8_t *value,
                   struct dsdn_error *error)
{
    uint32_t cnt;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(b->session.engine, &cnt);
    int rc = DSDN_OK;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "table", tables[w->table]->name);
    dsdn_text_key(t, w->erased ? "erased" : "row");
    if (w->erased)
        dsdn_text_hex(t, w->key, tables[w->table]->key_len);
    else
        rc = dsdn_value_json(t, tables, w->table, w->key, value, w->len, error);
    dsdn_text_close(t, '}');
    return rc;
}

static int put_rows(struct dsdn_text *t, const struct build *b, bool as_lines, struct dsdn_error *error)
{
    struct written w;
    int rc = DSDN_OK;
    if (!b->found) return rc;
    for (size_t at = b->found->rows_begin; !rc && at < b->found->rows_end; at += sizeof w + w.len) {
        memcpy(&w, b->rows.bytes + at, sizeof w);
        if (as_lines) dsdn_text_format(t, "  writes ");
        rc = put_row(t, b, &w, b->rows.bytes + at + sizeof w, error);
        if (as_lines) dsdn_text_line(t);
    }
    return rc;
}

static int put_build(struct dsdn_text *t, const char *name, const struct build *b, bool json,
                     struct dsdn_error *error)
{
    const struct catalogue_module *module = catalogue_module(b->catalogue);
    bool has_outcome = b->found && b->found->kind == DSDN_STEP_EVENT;
    if (!json) {
        dsdn_text_format(t, "%s: %s\n", name, module->path);
        if (has_outcome) dsdn_text_format(t, "  gives %s\n", outcome_name(b));
        if (b->failure.code) dsdn_text_format(t, "  %s\n", b->failure.message);
        return put_rows(t, b, true, error);
    }
    dsdn_text_key(t, name);
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "module", module->hash, 32);
    if (has_outcome) dsdn_text_member_string(t, "outcome", outcome_name(b));
    dsdn_text_key(t, "writes");
    dsdn_text_open(t, '[');
    int rc = put_rows(t, b, false, error);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
    return rc;
}

static void put_finding(struct dsdn_text *t, const struct comparison *c, const char *verdict)
{
    static const char *const names[] = {"nothing", "genesis", "unreadable", "outcome", "rows"};
    uint32_t bundle, event;
    dsdn_text_key(t, "equal");
    dsdn_text_bool(t, c->what == SAME);
    dsdn_text_member_string(t, "what", names[c->what]);
    if (c->what > GENESIS) dsdn_text_member_u64(t, "seq", c->sequence);
    if (c->op != UINT32_MAX) {
        dsdn_prepared_position(&c->a.batch, c->op, &bundle, &event);
        dsdn_text_member_u64(t, "bundle", bundle);
        dsdn_text_member_u64(t, "event", event);
        dsdn_text_member_string(t, "type", type_name(c));
    }
    dsdn_text_member_string(t, "verdict", verdict);
}

static int report(const struct comparison *c, struct dsdn_error *error)
{
    bool json = c->options->json;
    char verdict[2 * PHRASE_CAP];
    struct dsdn_text t;
    put_verdict(c, verdict, sizeof verdict);
    dsdn_text_init(&t, REPORT_MAX, 0);
    if (json) {
        dsdn_text_open(&t, '{');
        put_finding(&t, c, verdict);
    }
    int rc = put_build(&t, "a", &c->a, json, error);
    if (!rc) rc = put_build(&t, "b", &c->b, json, error);
    if (json)
        dsdn_text_close(&t, '}');
    else
        dsdn_text_format(&t, "verdict: %s", verdict);
    dsdn_text_line(&t);
    if (rc) dsdn_text_free(&t);
    return rc ? rc : print_text(c->options->out, &t, error);
}

static int work(struct comparison *c, struct dsdn_error *error)
{
    const struct audit_options *o = c->options;
    struct dsdn_roots roots[2];
    struct place to;
    if (strcmp(o->arguments.items[0], o->arguments.items[o->arguments.cnt - 1]) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "two modules are compared on one source");
    if (strcmp(c->a.catalogue->name, c->b.catalogue->name) != 0)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "the modules have different catalogues, %s and %s",
                         c->a.catalogue->name, c->b.catalogue->name);
    int rc = options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME, &to, error);
    if (!rc) rc = input_open_copy(&c->input, o->arguments.items[0], o, error);
    if (!rc) rc = input_place(&c->input, &to, true, error);
    if (!rc) rc = begin(c, &c->a, &roots[0], error);
    if (!rc) rc = begin(c, &c->b, &roots[1], error);
    if (!rc && !dsdn_equal32(roots[0].state, roots[1].state)) c->what = GENESIS;
    if (!rc) rc = compare_log(c, to.kind == PLACE_SEQUENCE ? to.number : UINT64_MAX, error);
    if (!rc) rc = report(c, error);
    if (rc) return rc;
    if (c->what == SAME) return input_covers(&c->input, c->a.session.begin, session_next(&c->a.session), error);
    rc = dsdn_fail(error, DSDN_E_ROOT, "the second module would change this history");
    return dsdn_error_in(error, c->sequence), rc;
}

int bisect_builds(const struct audit_options *options, const struct dsdn_catalogue *a,
                  const struct dsdn_catalogue *b, struct dsdn_error *error)
{
    struct comparison c = {.options = options, .a.catalogue = a, .b.catalogue = b, .op = UINT32_MAX};
    int rc = work(&c, error);
    build_close(&c.a);
    build_close(&c.b);
    input_close(&c.input);
    dsdn_buffer_free(&c.buffer);
    return rc;
}
