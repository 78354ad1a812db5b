/* doctor.c: `doctor`: a node of the primary, looked at as a log needs it. */
#include "products/audit/audit.h"
#include "products/audit/tools/doctor.h"

#include "products/audit/decide/words.h"
#include "products/audit/tell/members.h"
#include "log/reading_key.h"

#include <stdlib.h>

#define REPORT_MAX ((size_t)1 << 20)

static const char *const status_names[] = {"ok", "note", "warning", "false", "unreachable"};

/* The worst row is what the command ends with. */
static int verdict(const struct doctor *d, struct dsdn_error *error)
{
    static const int codes[] = {DSDN_OK, DSDN_OK, DSDN_E_INCOMPLETE, DSDN_E_WRONG_GENESIS, DSDN_E_AGAIN};
    const struct doctor_row *worst = NULL;
    for (uint32_t i = 0; i < d->row_cnt; i++)
        if (d->rows[i].status > DOCTOR_NOTE && (!worst || d->rows[i].status > worst->status))
            worst = &d->rows[i];
    return worst ? dsdn_fail(error, codes[worst->status], "%s: %s", worst->name, worst->text) : DSDN_OK;
}

static int print_rows(const struct doctor *d, struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    bool json = d->node.options->json;
    struct dsdn_error found = DSDN_ERROR_INIT;
    const int ends = verdict(d, &found);
    dsdn_text_init(t, REPORT_MAX, 0);
    if (json) {
        dsdn_text_open(t, '{');
        member_bool(t, "ok", !ends);
        dsdn_text_key(t, "checks");
        dsdn_text_open(t, '[');
    }
    for (uint32_t i = 0; i < d->row_cnt; i++) {
        const struct doctor_row *row = &d->rows[i];
        if (!json) {
            dsdn_text_format(t, "%-11s %-11s %s\n", row->name, status_names[row->status], row->text);
            continue;
        }
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "name", row->name);
        dsdn_text_member_string(t, "status", status_names[row->status]);
        dsdn_text_member_string(t, "text", row->text);
        dsdn_text_close(t, '}');
    }
    static const char good[] = "ready: the node can serve this log";
    if (!json) verdict_line(t, ends, &found, good);
    if (json) {
        dsdn_text_close(t, ']');
        dsdn_text_key(t, "metrics");
        dsdn_endpoint_write_metrics(t, &d->endpoint);
        verdict_member(t, ends, &found, good);
        dsdn_text_close(t, '}');
        dsdn_text_line(t);
    }
    return print_text(d->node.options->out, t, error);
}

int audit_doctor(const struct audit_options *options, struct dsdn_error *error)
{
    struct dsdn_rpc_options rpc = {.connections = 1};
    if (!celestia_named(options->arguments.items[0]))
        return dsdn_fail(error, DSDN_E_USAGE, "doctor requires a celestia:URL source, not \"%.80s\"",
                         options->arguments.items[0]);
    struct doctor *d = calloc(1, sizeof *d);
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc = celestia_bind(&d->node, options->arguments.items[0], options, error);
    if (!rc) rc = dsdn_reading_key_check(&d->node.genesis, error);
    if (!rc) rc = dsdn_rpc_new(&rpc, &d->rpc, error);
    if (!rc) {
        rc = dsdn_endpoint_open(&d->endpoint, &d->node.endpoint, error);
        if (!rc) {
            doctor_examine(d);
            rc = print_rows(d, error);
            dsdn_endpoint_close(&d->endpoint);
        }
        dsdn_rpc_free(d->rpc);
    }
    if (!rc) rc = verdict(d, error);
    celestia_release(&d->node);
    free(d);
    return rc;
}
