/* database.c: rows are written as their batches are verified, so memory does not grow with the log.  A run
 * with hooks replays the log only after its follower has finished, and therefore never sees a batch that was
 * rolled back.  The file gets its name last. */
#include "products/audit/books/database.h"

#include "products/audit/books/decimals.h"
#include "products/audit/tell/recheck.h"
#include "products/audit/tell/written.h"
#include "products/audit/check/run.h"
#include "log/kind.h"
#include "views/lists/cells.h"
#include "views/lists/log_history.h"

#include <stdlib.h>
#include <strings.h>

#define TEXT_MAX ((size_t)8 << 20) /* the cells of one row, or a statement */

struct audit_file {
    const struct audit_options *options;
    struct output out;
    struct database *events, *movements; /* the first owns the file; NULL once that is closed */
    struct dsdn_text text;
    struct log_history history;
    struct dsdn_error failure; /* of a hook that cannot return it */
};

static const char *const indexes[] = {
    "CREATE INDEX events_by_author ON events (author)",
    "CREATE INDEX events_by_type ON events (type, outcome)",
    "CREATE INDEX events_by_time ON events (time_ms)",
    "CREATE INDEX movements_by_sender ON movements (from_owner, from_kind)",
    "CREATE INDEX movements_by_receiver ON movements (to_owner, to_kind)",
    "CREATE INDEX movements_by_reason ON movements (reason)",
    "CREATE INDEX movements_by_event ON movements (seq, bundle, event)",
    "CREATE INDEX movements_by_time ON movements (time_ms)",
    "CREATE INDEX movements_by_transaction ON movements (transaction_id)",
};

bool export_is_database(const struct audit_options *o)
{
    return o->format && strcmp(o->format, "sqlite") == 0;
}

static int check_stop(const struct audit_file *f, struct dsdn_error *error)
{
    return options_stopped(f->options)
               ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again")
               : DSDN_OK;
}

/* ---- the state ---- */

/* A user's catalogue can have any names. */
static bool name_is_taken(const struct dsdn_state *s, uint32_t table)
{
    static const char *const prefixes[] = {"events", "movements", "verdict", "sqlite_"};
    const char *name = s->tables[table].desc->name;
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (strncasecmp(name, prefixes[i], strlen(prefixes[i])) == 0) return true;
    for (uint32_t i = 0; i < table; i++)
        if (strcasecmp(name, s->tables[i].desc->name) == 0) return true;
    return false;
}

/* References and movements name a row by its key text.  That equals no column if the key is a number or has
 * several parts. */
static bool needs_key_text(const struct field *fields, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (strcasecmp(fields[i].name, "_key") == 0) return false;
    return fields[0].type != FIELD_TEXT || (cnt > 1 && fields[1].key);
}

static int put_table(struct audit_file *f, const struct dsdn_state *s, uint32_t number,
                     struct dsdn_error *error)
{
    const struct dsdn_table *t = &s->tables[number];
    struct field fields[DSDN_CELLS_MAX + 1];
    struct dsdn_cell cells[DSDN_CELLS_MAX + 1];
    struct database *table;
    uint32_t *rows = NULL;
    char qualified[256];
    const uint32_t cnt = records_fields(t->desc, fields);
    const bool has_key_text = needs_key_text(fields, cnt);
    fields[cnt] = (struct field){.name = "_key", .type = FIELD_TEXT};
    (void)snprintf(qualified, sizeof qualified, "%s.%s", t->desc->role_name, t->desc->name);
    int rc = database_add(f->events, &table, name_is_taken(s, number) ? qualified : t->desc->name, fields,
                          cnt + has_key_text, error);
    if (rc) return rc;
    rc = dsdn_table_sorted(t, &rows, error);
    for (uint32_t i = 0; !rc && i < t->live_cnt; i++) {
        dsdn_row_cells(&f->text, s, number, rows[i], cells);
        if (has_key_text) {
            cells[cnt] = cell_of_text(&f->text, "");
            dsdn_key_text(&f->text, t->desc, dsdn_row_at(t, rows[i], t->row_size));
            cells[cnt].len = f->text.len - cells[cnt].at;
        }
        rc = database_row(table, &f->text, cells, error);
        if (!rc) rc = check_stop(f, error);
    }
    free(rows);
    return database_close(table, rc, error);
}

/* ---- events and movements ---- */

/* A payload's JSON has 64-bit numbers as strings.  In the view they are integers, and REAL from 2^63 on.  A
 * catalogue's names are identifiers, so they need no escapes. */
static int put_event_view(struct audit_file *f, const struct dsdn_event_desc *event, struct dsdn_error *error)
{
    struct dsdn_text *t = &f->text;
    dsdn_text_clear(t);
    dsdn_text_format(
        t,
        "CREATE VIEW IF NOT EXISTS \"events_of_%s\" AS SELECT seq, bundle, event, time_ms, author, outcome",
        event->name);
    for (const struct dsdn_field *field = dsdn_event_fields(event); field->name; field++) {
        const bool is_amount = dsdn_kinds[field->kind].form == DSDN_FORM_AMOUNT;
        const bool is_quoted = is_amount || dsdn_kinds[field->kind].form == DSDN_FORM_DECIMAL;
        dsdn_text_format(t, ", json_extract(payload, '$.%s%s')%s AS \"%s\"", field->name,
                         is_amount ? ".units" : "", is_quoted ? " + 0" : "", field->name);
    }
    dsdn_text_format(t, " FROM events WHERE events.type = '%s'", event->name);
    int rc = dsdn_text_status(t, error);
    return rc ? rc : database_run(f->events, t->bytes, NULL, error);
}

static int put_history(void *self, enum history_table table, const struct dsdn_text *text,
                       const struct dsdn_cell *cells, struct dsdn_error *error)
{
    const struct audit_file *f = self;
    return database_row(table == HISTORY_EVENTS ? f->events : f->movements, text, cells, error);
}

/* Without the newest books, the movements would not add up to a balance that an upgrade has added to them. */
static int opened(void *self, struct run *run, struct dsdn_error *error)
{
    const struct dsdn_catalogue *first = run->input.catalogue;
    (void)self;
    const int rc = input_learn_upgrades(&run->input, error);
    if (!rc && log_history_balances(run->input.catalogue) == log_history_balances(first))
        run->input.catalogue = first;
    return rc;
}

static void entered(void *self, struct dsdn_engine *e)
{
    struct audit_file *f = self;
    dsdn_engine_record_movements(e);
    f->failure.code = log_history_start(&f->history, e, &f->failure);
}

static int check_entered(const struct audit_file *f, struct dsdn_error *error)
{
    if (f->failure.code && error) *error = f->failure;
    return f->failure.code;
}

static int put_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                     struct dsdn_error *error)
{
    struct audit_file *f = self;
    const int rc = check_entered(f, error);
    return rc ? rc : log_history_batch(&f->history, e, batch, error);
}

/* ---- the end ---- */

static int put_verdict(struct audit_file *f, struct run *run, int outcome, const struct dsdn_error *failure,
                       struct dsdn_error *error)
{
    static const char *const members[] = {"ok",       "complete", "verdict", "assurance",
                                          "network",  "genesis",  "root",    "first_seq",
                                          "last_seq", "batches",  "events",  "verdict_time"};
    struct dsdn_text report;
    dsdn_text_init(&report, SIZE_MAX / 2, 0);
    report_write(&report, run, outcome, failure);
    dsdn_text_line(&report);
    dsdn_text_clear(&f->text);
    dsdn_text_format(&f->text, "CREATE TABLE verdict AS SELECT %d AS status", dsdn_error_exit(outcome));
    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        dsdn_text_format(&f->text, ", json_extract(?1, '$.%s') AS %s", members[i], members[i]);
    dsdn_text_format(&f->text, ", json_extract(?1, '$.error.code') AS error, ?1 AS report");
    dsdn_text_format(
        &f->text,
        ", json_extract(?1, '$.not_proven') AS not_proven, json_extract(?1, '$.warnings') AS warnings, '' AS check_again");
    int rc = dsdn_text_status(&f->text, error);
    if (!rc) rc = dsdn_text_status(&report, error);
    if (!rc) rc = database_run(f->events, f->text.bytes, report.bytes, error);
    if (!rc)
        rc = database_run(f->events, "UPDATE verdict SET check_again = ?1",
                          recheck_command(run, (char[RECHECK_MAX]){0}), error);
    dsdn_text_free(&report);
    return rc;
}

/* Keeps the file if rc is 0. */
static int close_file(struct audit_file *f, int rc, struct dsdn_error *error)
{
    if (f->movements) rc = database_close(f->movements, rc, error);
    if (f->events) rc = database_close(f->events, rc, error);
    f->events = f->movements = NULL;
    return output_close(&f->out, rc, error);
}

static int decided(void *self, struct run *run, int outcome, const struct dsdn_error *failure,
                   struct dsdn_error *error)
{
    struct audit_file *f = self;
    const int status = dsdn_error_exit(outcome);
    if (status == 1 || status == 2 || outcome == DSDN_E_INTERRUPTED || run->input.untouched)
        return DSDN_OK; /* no verdict on the log */
    decimals_warn(&(struct decimals){f->history.decimals_seen}, &run->input);
    int rc = check_entered(f, error);
    if (!rc) rc = put_verdict(f, run, outcome, failure, error);
    if (run->started) {
        const struct dsdn_state *s = dsdn_engine_state(run->session.engine);
        const struct dsdn_event_table *types = dsdn_engine_catalogue(run->session.engine)->events;
        for (uint32_t i = 0; !rc && i < s->table_cnt; i++) rc = put_table(f, s, i, error);
        for (uint32_t i = 0; !rc && i < types->event_cnt; i++)
            rc = put_event_view(f, &types->events[i], error);
    }
    for (size_t i = 0; !rc && i < sizeof indexes / sizeof *indexes; i++) {
        rc = database_run(f->events, indexes[i], NULL, error);
        if (!rc) rc = check_stop(f, error);
    }
    rc = close_file(f, rc, error);
    if (!rc) written_note(f->options, outcome);
    if (rc && outcome)
        (void)fprintf(f->options->err, "dsdn-replay: the database was not written: %s\n", error->message);
    return rc;
}

int export_database(const struct audit_options *o, struct dsdn_error *error)
{
    struct audit_options verifying = *o;
    struct audit_file f = {.options = o};
    const struct run_hooks hooks = {
        .self = &f, .opened = opened, .entered = entered, .batch = put_batch, .decided = decided};
    enum format format;
    if (o->resume) return dsdn_fail(error, DSDN_E_USAGE, "--resume does not apply to a database");
    int rc = records_format("sqlite", o->output, o->force, &format, error);
    if (!rc) rc = output_open(&f.out, o->out, o->output, o->force, error);
    if (rc) return rc;
    rc = database_open(&f.events, f.out.part, "events", event_fields, EVENT_FIELDS, error);
    if (!rc) rc = database_add(f.events, &f.movements, "movements", movement_fields, MOVEMENT_FIELDS, error);
    if (rc) return close_file(&f, rc, error);
    verifying.verify = true;
    dsdn_text_init(&f.text, TEXT_MAX, 0);
    log_history_init(&f.history, put_history, &f);
    rc = replay_hooked(&verifying, &hooks, error);
    log_history_free(&f.history);
    dsdn_text_free(&f.text);
    return f.events ? close_file(&f, rc, error) : rc;
}
