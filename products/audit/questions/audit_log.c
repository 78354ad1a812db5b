/* audit_log.c: `audit LOG` prints the audit records of a log. */
#include "products/audit/questions/audit_log.h"

#include "products/audit/audit.h"
#include "statemachine/settled.h"
#include "views/print.h"

#include <errno.h>
#include <unistd.h>

/* Only a follower records what is settled.  An exported log directory is taken whole, like an archive. */
int derivation_open(struct derivation *d, const struct audit_options *o, unsigned from_kinds, struct dsdn_error *error)
{
    const char *dir = d->q.input.dir;
    char path[INPUT_DIR_MAX + 16];
    int rc = question_open(&d->q, o, o->arguments.items[o->arguments.cnt - 1], from_kinds, error);
    snprintf(path, sizeof path, "%s/follow", dir);
    d->settled = UINT64_MAX;
    return !rc && *dir && access(path, F_OK) == 0 ? dsdn_settled_read(dir, &d->settled, error) : rc;
}

void derivation_close(struct derivation *d)
{
    dsdn_audit_records_free(&d->records);
    question_close(&d->q);
}

static int start_if_due(struct derivation *d, struct dsdn_error *error)
{
    return session_next(&d->q.session) == d->q.first ? dsdn_audit_records_begin(&d->records, d->q.session.engine, d->start, d->take, d, error) : DSDN_OK;
}

static int derive(void *self, const struct dsdn_prepared *batch, uint64_t ordinal, struct dsdn_error *error)
{
    struct derivation *d = self;
    (void)ordinal;
    if (batch->batch.header.sequence < d->q.first) return start_if_due(d, error);
    int rc = dsdn_audit_records_batch(&d->records, batch, error);
    if (!rc && d->after) d->after(d, batch);
    return rc;
}

int derivation_run(struct derivation *d, const struct dsdn_audit_tip *tip, uint64_t end, dsdn_audit_take *take, struct dsdn_error *error)
{
    struct question *q = &d->q;
    if (end < q->end) q->end = end, q->has_successor = false;
    d->start = tip;
    d->take = take;
    int rc = start_if_due(d, error);
    if (!rc) rc = question_replay(q, derive, error);
    if (!rc && q->next < q->first)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the records start at batch %llu, and the %s ends before that", (unsigned long long)q->first,
                       q->next < q->end ? "log" : "range");
    return rc;
}

/* ---- printing ---- */

static int read_types(const struct audit_options *o, uint32_t *types, struct dsdn_error *error)
{
    char known[256] = "";
    *types = o->types ? 0 : UINT32_MAX;
    for (const char *at = o->types; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL) {
        size_t len = strcspn(at, ",");
        enum dsdn_audit_type type = dsdn_audit_type_find(at, len);
        *types |= 1u << type;
        if (type) continue;
        for (type = DSDN_AUDIT_SLASH; type < DSDN_AUDIT_TYPE_END; type++)
            snprintf(known + strlen(known), sizeof known - strlen(known), "%s%s", known[0] ? ", " : "", dsdn_audit_type_name(type));
        return dsdn_fail(error, DSDN_E_USAGE, "--type: unknown type \"%.*s\"; the types are %s", (int)(len > 40 ? 40 : len), at, known);
    }
    return DSDN_OK;
}

static int print_line(void *self, const struct dsdn_audit_line *line, struct dsdn_error *error)
{
    const struct derivation *d = self;
    if (!(d->types >> line->type & 1) || fwrite(line->text.bytes, line->text.len + 1, 1, d->q.options->out)) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "cannot write to standard output");
}

static int print(struct derivation *d, const struct audit_options *o, struct dsdn_error *error)
{
    struct question *q = &d->q;
    struct dsdn_audit_tip tip;
    struct dsdn_text text;
    int rc = read_types(o, &d->types, error);
    if (!rc) rc = derivation_open(d, o, PLACES_FROM, error);
    if (!rc) rc = question_begin(q, error);
    if (rc) return rc;
    struct dsdn_audit_header header = {.first_batch = q->first};
    q->verb = NULL;
    memcpy(header.genesis, q->input.genesis.hash, 32);
    dsdn_text_init(&text, DSDN_AUDIT_LINE_MAX, 0);
    dsdn_audit_header_write(&text, &header, &tip);
    if (o->types) text.len = 0;
    rc = print_text(o->out, &text, error);
    if (!rc) rc = derivation_run(d, &tip, d->settled, print_line, error);
    if (!rc && q->next >= d->settled && q->to.kind == PLACE_SEQUENCE && q->next <= q->to.number)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the records end before --to, because batch %llu is not final yet", (unsigned long long)q->next);
    return rc ? rc : question_covered(q, error);
}

int audit_audit(const struct audit_options *o, struct dsdn_error *error)
{
    if (o->arguments.cnt == 2) return audit_log_check(o, error);
    if (o->validator) return dsdn_fail(error, DSDN_E_USAGE, "--validator applies only to checking a file: audit FILE LOG");
    struct derivation d = {0};
    const int rc = print(&d, o, error);
    derivation_close(&d);
    return rc;
}
