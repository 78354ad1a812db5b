/* invoice.c: `invoice`: the statements of usage (views/statement/meter.h) of some or all accounts of a
 * source. */
#include "products/audit/audit.h"
#include "products/audit/questions/question.h"
#include "statemachine/movements.h"
#include "views/statement/meter.h"

#include <errno.h>

struct invoices {
    struct question q;
    struct statement_meter *meter;
};

static int read_period(const struct audit_options *o, struct statement *period, struct dsdn_error *error)
{
    struct place from, to;
    char date[REPORT_DATE_LEN];
    int rc = options_place("from", o->from, PLACE_TIME, &from, error);
    if (rc || (rc = options_place("to", o->to, PLACE_TIME | PLACE_SEQUENCE, &to, error))) return rc;
    period->is_period = true;
    period->start_ms = from.kind == PLACE_TIME ? from.number : 0;
    period->end_ms = to.kind == PLACE_TIME ? to.number + 1 : UINT64_MAX;
    (void)snprintf(period->month, sizeof period->month, "%.7s", report_date(NULL, period->start_ms, date));
    return period->start_ms < period->end_ms
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_USAGE, "--from must not be after --to");
}

static int add_accounts(struct statement_meter *meter, const char *list, struct dsdn_error *error)
{
    if (!list) statement_meter_add_own(meter, NULL);
    for (const char *at = list; at;) {
        char text[128];
        uint8_t key[32];
        const size_t len = strcspn(at, ",");
        (void)snprintf(text, sizeof text, "%.*s", (int)len, at);
        const int rc = address_parse("--account", text, key, error);
        if (rc) return rc;
        statement_meter_add_own(meter, key);
        at = at[len] ? at + len + 1 : NULL;
    }
    return DSDN_OK;
}

static int meter_batch(void *self, const struct dsdn_prepared *batch, uint64_t ordinal,
                       struct dsdn_error *error)
{
    const struct invoices *v = self;
    const int rc = statement_meter_batch(v->meter, dsdn_engine_state(v->q.session.engine), batch, error);
    (void)ordinal;
    dsdn_engine_seen(v->q.session.engine);
    return rc;
}

static int replay(struct invoices *v, const struct statement *period, struct dsdn_error *error)
{
    if (!catalogue_has(v->q.input.catalogue, CATALOGUE_MONEY))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "catalogue %s has no accounts with DSDN tokens; for a ledger, use `statement`",
                         v->q.input.catalogue->name);
    int rc = question_begin(&v->q, error);
    if (rc || (rc = dsdn_engine_track(v->q.session.engine, error))) return rc;
    dsdn_engine_record_movements(v->q.session.engine);
    rc = meter_batch(v, NULL, 0, error);
    if (!rc) rc = question_replay(&v->q, meter_batch, error);
    if (!rc) rc = question_covered(&v->q, error);
    if (rc) return rc;
    if (period->end_ms != UINT64_MAX)
        (void)statement_meter_reach(v->meter, period->end_ms);
    else if (dsdn_head(dsdn_engine_state(v->q.session.engine))->time_ms < period->start_ms)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the range contains no batches: the source ends before --from");
    return statement_meter_finish(v->meter, error);
}

static int print_invoice(struct statement *m, bool as_json, struct dsdn_error *error)
{
    struct dsdn_text json;
    m->final = m->until_ms == m->end_ms;
    if (!m->final) m->end_ms = m->until_ms + 1;
    dsdn_text_init(&json, SIZE_MAX / 2, 0);
    dsdn_text_open(&json, '{');
    dsdn_text_member_hex(&json, "owner", m->owner, 32);
    report_statement(&(struct report){.out = as_json ? NULL : stdout, .json = &json}, m);
    dsdn_text_close(&json, '}');
    const int rc = dsdn_text_status(&json, error);
    if (!rc && as_json) (void)fwrite(json.bytes, 1, json.len, stdout);
    if (!rc) putchar('\n');
    dsdn_text_free(&json);
    return rc || !(fflush(stdout) || ferror(stdout)) ? rc
                                                     : dsdn_fail_errno(error, errno, "writing the invoice");
}

int audit_invoice(const struct audit_options *o, struct dsdn_error *error)
{
    struct audit_options whole = *o; /* the meter needs the batches before the period too */
    struct statement period = {.type = STATEMENT_INVOICE};
    whole.from = whole.key = NULL;
    int rc = read_period(o, &period, error);
    if (rc) return rc;
    struct invoices v = {.meter = statement_meter_new(&period)};
    rc = v.meter ? add_accounts(v.meter, o->key, error)
                 : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an invoice");
    if (!rc) rc = question_open(&v.q, &whole, o->arguments.items[0], 0, error);
    if (!rc) rc = replay(&v, &period, error);
    for (size_t i = 0; !rc && i < statement_meter_count(v.meter); i++)
        rc = print_invoice(statement_meter_at(v.meter, i), o->json, error);
    if (v.q.options) question_close(&v.q);
    statement_meter_free(v.meter);
    return rc;
}
