/* whatif.c: `whatif`: a log as it is, beside the same log without some events or with other parameters. */
#include "products/audit/audit.h"
#include "products/audit/copies/sides.h"
#include "log/text/plural.h"
#include "statemachine/system.h"
#include "views/event.h"
#include "views/print.h"

#include <errno.h>
#include <stdlib.h>

#define REPORT_MAX  ((size_t)16 << 20)
#define CHANGES_MAX 1000u /* outcomes that are listed; all are counted */

/* An event that comes to another outcome. */
struct change {
    uint64_t sequence;
    uint32_t bundle, event;
    const char *type;
    dsdn_outcome is, was;
};

struct whatif {
    const struct audit_options *options;
    struct event_place places[AUDIT_LIST_MAX];
    struct progress progress;
    struct side as_is, without;
    struct change *changes;
    uint64_t change_cnt;
    struct dsdn_error stop; /* why the log is not valid any more from some batch on; code 0: it is */
    struct differences rows;
};

static void compare_outcomes(struct whatif *w)
{
    const struct dsdn_prepared *a = &w->as_is.prepared, *b = &w->without.prepared;
    for (uint32_t i = 0; i < a->op_cnt; i++) {
        if (a->outcomes[i] == b->outcomes[i]) continue;
        struct change c = {a->batch.header.sequence, 0, 0, NULL, b->outcomes[i], a->outcomes[i]};
        dsdn_prepared_position(a, i, &c.bundle, &c.event);
        if (event_places_have(w->places, w->options->without.cnt, c.sequence, c.bundle, c.event)) continue;
        c.type = w->as_is.input.catalogue->events->events[a->ops[i].event].name;
        if (w->change_cnt++ < CHANGES_MAX) w->changes[w->change_cnt - 1] = c;
    }
}

/* The altered side goes first: where its log is not valid any more, both stand before that batch. */
static int replay(struct whatif *w, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !w->stop.code) {
        struct dsdn_error found = DSDN_ERROR_INIT;
        rc = side_next(&w->without, error);
        if (rc || w->without.ended) break;
        rc = side_apply(&w->without, &found);
        if (rc && (w->without.left_out || w->options->set.cnt) && dsdn_error_exit(rc) == 3) {
            w->stop = found;
            return side_next(&w->as_is, error); /* a batch that is invalid there too is no result of the changes */
        }
        if (rc) *error = found;
        if (!rc) rc = side_step(&w->as_is, error);
        if (!rc) compare_outcomes(w);
        progress_at(&w->progress, session_next(&w->as_is.session), w->as_is.events);
        if (!rc && options_stopped(w->options)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    }
    return rc;
}

static void put_verdict(const struct whatif *w, char *out, size_t cap)
{
    uint32_t tables = 0, system_tables = 0;
    for (uint32_t i = 0; i < w->rows.table_cnt; i++) *(i < DSDN_SYSTEM_TABLES ? &system_tables : &tables) += w->rows.tables[i].has_key;
    unsigned long long left_out = w->without.left_out, changed = w->change_cnt;
    const char *without = !left_out ? "" : left_out == 1 ? "without this event" : "without these events";
    const char *with = !w->options->set.cnt ? "" : w->options->set.cnt == 1 ? "with this parameter" : "with these parameters";
    int len = snprintf(out, cap, "%s%s%s, %s a different outcome and %s different rows", without, *without && *with ? " and " : "", with,
                       left_out ? COUNTED(changed, "other event has", "other events have") : COUNTED(changed, "event has", "events have"),
                       COUNTED(tables, "table has", "tables have"));
    if (system_tables) len += snprintf(out + len, cap - (size_t)len, ", besides %s", COUNTED(system_tables, "system table", "system tables"));
    if (w->stop.code)
        snprintf(out + len, cap - (size_t)len, "; batch %llu becomes invalid: %s",
                 (unsigned long long)session_next(&w->as_is.session), w->stop.message);
}

static void report_text(const struct whatif *w, struct dsdn_text *t, const char *verdict)
{
    char is[EVENT_OUTCOME_CAP], was[EVENT_OUTCOME_CAP];
    for (uint64_t i = 0; i < w->change_cnt && i < CHANGES_MAX; i++) {
        const struct change *c = &w->changes[i];
        event_outcome(w->as_is.input.catalogue, c->is, is);
        event_outcome(w->as_is.input.catalogue, c->was, was);
        dsdn_text_format(t, "%llu.%u.%u %s: %s, not %s\n", (unsigned long long)c->sequence, c->bundle,
                         c->event, c->type, is, was);
    }
    if (w->change_cnt > CHANGES_MAX)
        dsdn_text_format(t, "and %llu more\n", (unsigned long long)(w->change_cnt - CHANGES_MAX));
    dsdn_text_format(t, "a is the original log, b is the log %s:\n", w->options->set.cnt ? "with the changes" : "without the events");
    differences_text(&w->rows, t);
    dsdn_text_format(t, "verdict: %s\n", verdict);
}

static void report_json(const struct whatif *w, struct dsdn_text *t, const char *verdict)
{
    char is[EVENT_OUTCOME_CAP], was[EVENT_OUTCOME_CAP];
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "left_out", w->without.left_out);
    dsdn_text_member_u64(t, "changed", w->change_cnt);
    dsdn_text_key(t, "events");
    dsdn_text_open(t, '[');
    for (uint64_t i = 0; i < w->change_cnt && i < CHANGES_MAX; i++) {
        const struct change *c = &w->changes[i];
        event_outcome(w->as_is.input.catalogue, c->is, is);
        event_outcome(w->as_is.input.catalogue, c->was, was);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "seq", c->sequence);
        dsdn_text_member_u64(t, "bundle", c->bundle);
        dsdn_text_member_u64(t, "event", c->event);
        dsdn_text_member_string(t, "type", c->type);
        dsdn_text_member_string(t, "was", was);
        dsdn_text_member_string(t, "is", is);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "invalid_from");
    if (w->stop.code)
        dsdn_text_u64(t, session_next(&w->as_is.session));
    else
        dsdn_text_null(t);
    dsdn_text_key(t, "tables");
    differences_json(&w->rows, t);
    dsdn_text_member_string(t, "verdict", verdict);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

static int report(const struct whatif *w, struct dsdn_error *error)
{
    struct dsdn_text text;
    char verdict[512];
    put_verdict(w, verdict, sizeof verdict);
    dsdn_text_init(&text, REPORT_MAX, 0);
    (w->options->json ? report_json : report_text)(w, &text, verdict);
    return print_text(w->options->out, &text, error);
}

/* Writes one --set into the state of the altered side, which stands at the genesis. */
static int set_parameter(struct side *side, const char *text, struct dsdn_error *error)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(side->session.engine);
    size_t len = strcspn(text, "=");
    const struct dsdn_parameter_desc *p = dsdn_parameter_find(text, len);
    if (!p || !text[len])
        return dsdn_fail(error, DSDN_E_USAGE, "--set needs NAME=VALUE with a name that `query --view parameters` lists, not \"%.60s\"", text);
    char *end;
    errno = 0;
    long long value = strtoll(text + len + 1, &end, 10);
    if (errno || *end || end == text + len + 1 || value < p->least || value > p->most)
        return dsdn_fail(error, DSDN_E_USAGE, "--set: %s must be a whole number from %lld to %lld (%s)", p->name, (long long)p->least,
                         (long long)p->most, p->unit);
    int rc = dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_parameter], 1, error);
    if (rc) return rc;
    uint8_t key[dsdn_sys_KEY_LEN_parameter] = {0};
    memcpy(key, text, len);
    uint32_t row = dsdn_sys_parameter_find(s, key);
    dsdn_sys_parameter_edit(s, row == DSDN_NO_ROW ? dsdn_sys_parameter_insert(s, key) : row)->value = value;
    s->parameters[p - dsdn_parameters] = value;
    dsdn_state_settle(s);
    return DSDN_OK;
}

static int work(struct whatif *w, struct dsdn_error *error)
{
    const struct audit_options *o = w->options;
    if (!o->without.cnt && !o->set.cnt) return dsdn_fail(error, DSDN_E_USAGE, "whatif requires --without PLACE or --set NAME=VALUE");
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < o->without.cnt; i++)
        rc = event_place_read("without", o->without.items[i], &w->places[i], error);
    w->as_is.argument = w->without.argument = o->arguments.items[0];
    w->without.without = w->places;
    w->without.without_cnt = o->without.cnt;
    if (!rc) rc = side_open(&w->as_is, o, error);
    if (!rc && w->as_is.input.plan.source == SOURCE_PIPE)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "whatif reads the log twice, so it cannot use a pipe; save the log to a file");
    if (!rc) rc = scan_open(&w->as_is.checks, &w->as_is.input, DSDN_CHECK_ALL, o, error);
    if (!rc) rc = side_open(&w->without, o, error);
    for (uint32_t i = 0; !rc && i < o->set.cnt; i++) rc = set_parameter(&w->without, o->set.items[i], error);
    if (rc) return rc;
    uint64_t count = w->as_is.input.source->count;
    progress_start(&w->progress, o, "replaying", count == UINT64_MAX ? 0 : count);
    if (!rc) rc = replay(w, error);
    progress_hide(&w->progress);
    if (!rc && w->as_is.ends_by_time && !w->stop.code) rc = scan_successor(&w->as_is.input, w->as_is.session.engine, error);
    for (uint32_t i = 0; !rc && i < o->without.cnt; i++) {
        bool reached = !w->stop.code || w->places[i].sequence <= session_next(&w->as_is.session);
        if (reached && !(w->without.places_found >> i & 1))
            rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the log has no event at %s", o->without.items[i]);
    }
    if (!rc) rc = differences_find(&w->rows, &w->as_is, &w->without, error);
    return rc ? rc : report(w, error);
}

int audit_whatif(const struct audit_options *options, struct dsdn_error *error)
{
    struct whatif *w = calloc(1, sizeof *w);
    if (w) w->changes = calloc(CHANGES_MAX, sizeof *w->changes);
    if (!w || !w->changes) return free(w), dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    w->options = options;
    int rc = work(w, error);
    side_close(&w->as_is);
    side_close(&w->without);
    free(w->changes);
    free(w);
    return rc;
}
