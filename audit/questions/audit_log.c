/* audit_log.c: `audit LOG` prints the audit records of a log. */
#include "audit/questions/audit_log.h"

#include "audit/audit.h"
#include "statemachine/settled.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* Only a follower records what is settled.  An exported log directory is taken whole, like an archive. */
static int read_settled(struct derivation *d, struct dsdn_error *error)
{
    char path[INPUT_DIR_MAX + 16];
    snprintf(path, sizeof path, "%s/follow", d->input.dir);
    d->settled = UINT64_MAX;
    return d->input.dir[0] && access(path, F_OK) == 0 ? dsdn_settled_read(d->input.dir, &d->settled, error) : DSDN_OK;
}

int derivation_open(struct derivation *d, const struct audit_options *o, unsigned from_kinds, struct dsdn_error *error)
{
    d->options = o;
    int rc = options_place("from", o->from, from_kinds, &d->from, error);
    if (!rc) rc = options_place("to", o->to, PLACES_TO, &d->to, error);
    if (!rc) rc = input_open(&d->input, o->arguments.items[o->arguments.cnt - 1], o, error);
    if (!rc) rc = input_range(&d->input, &d->from, &d->to, error);
    return rc ? rc : read_settled(d, error);
}

void derivation_close(struct derivation *d)
{
    dsdn_audit_records_free(&d->records);
    session_end(&d->session);
    input_close(&d->input);
}

int derivation_begin(struct derivation *d, uint64_t first, struct dsdn_error *error)
{
    struct conditions conditions = conditions_make(d->options);
    int rc = session_begin(&d->session, &d->input, &conditions, &d->from, first, error);
    if (!rc) d->first = session_next(&d->session) > first ? session_next(&d->session) : first;
    return rc;
}

static int start_if_due(struct derivation *d, struct dsdn_error *error)
{
    return session_next(&d->session) == d->first ? dsdn_audit_records_begin(&d->records, d->session.engine, d->start, d->take, d, error) : DSDN_OK;
}

static int applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch, const struct dsdn_record *record,
                   struct dsdn_error *error)
{
    struct derivation *d = self;
    (void)engine;
    d->events += batch->op_cnt;
    progress_at(&d->progress, record->sequence + 1 - d->session.begin, d->events);
    if (record->sequence < d->first) return start_if_due(d, error);
    int rc = dsdn_audit_records_batch(&d->records, batch, error);
    if (!rc && d->after) d->after(d, batch);
    return rc;
}

int derivation_run(struct derivation *d, const struct dsdn_audit_tip *tip, uint64_t end, dsdn_audit_take *take, struct dsdn_error *error)
{
    if (d->to.kind == PLACE_SEQUENCE && d->to.number < end) end = d->to.number + 1;
    struct dsdn_replay_options replay = {
        .jobs = options_jobs(d->options), .skip = DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES, .end = end, .interrupted = d->options->stop, .applied = applied, .self = d};
    d->start = tip;
    d->take = take;
    int rc = start_if_due(d, error);
    if (!rc && session_next(&d->session) < end) rc = session_replay(&d->session, &replay, d->options, NULL, error);
    progress_hide(&d->progress);
    if (!rc && session_next(&d->session) < d->first)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the records start at batch %llu, and the %s ends before that", (unsigned long long)d->first,
                       session_next(&d->session) < end ? "log" : "range");
    return rc;
}

/* ---- printing ---- */

struct printing {
    struct derivation derivation; /* first member */
    uint32_t types;               /* a bit for each that is printed */
};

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

static int put(const struct audit_options *o, const void *bytes, size_t len, struct dsdn_error *error)
{
    return fwrite(bytes, 1, len, o->out) == len ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot write to standard output");
}

static int print_line(void *self, const struct dsdn_audit_line *line, struct dsdn_error *error)
{
    const struct printing *p = self;
    return p->types >> line->type & 1 ? put(p->derivation.options, line->text.bytes, line->text.len + 1, error) : DSDN_OK;
}

static int print(struct printing *p, const struct audit_options *o, struct dsdn_error *error)
{
    struct derivation *d = &p->derivation;
    struct dsdn_audit_header header;
    struct dsdn_audit_tip tip;
    struct dsdn_text text;
    int rc = read_types(o, &p->types, error);
    if (!rc) rc = derivation_open(d, o, PLACES_FROM, error);
    uint64_t first = d->from.kind == PLACE_SEQUENCE ? d->from.number : 0;
    if (!rc) rc = derivation_begin(d, first, error);
    if (rc) return rc;
    header.first_batch = d->first;
    if (o->from && d->from.kind != PLACE_CHECKPOINT && header.first_batch > first)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log starts at batch %llu, after --from", (unsigned long long)header.first_batch);
    memcpy(header.genesis, d->input.genesis.hash, 32);
    dsdn_text_init(&text, DSDN_AUDIT_LINE_MAX, 0);
    dsdn_audit_header_write(&text, &header, &tip);
    rc = dsdn_text_status(&text, error);
    if (!rc && !o->types) rc = put(o, text.bytes, text.len, error);
    dsdn_text_free(&text);
    if (!rc) rc = derivation_run(d, &tip, d->settled, print_line, error);
    if (rc) return rc;
    const uint64_t next = session_next(&d->session);
    if (next >= d->settled && d->to.kind == PLACE_SEQUENCE && next <= d->to.number)
        fprintf(o->err, "dsdn-replay: warning: the records end before --to, because batch %llu is not final yet\n", (unsigned long long)next);
    else if (next == d->first && (o->from || o->to))
        fprintf(o->err, "dsdn-replay: warning: the range contains no batches\n");
    else
        input_warn_unless_covered(&d->input, d->first, next);
    return DSDN_OK;
}

int audit_audit(const struct audit_options *o, struct dsdn_error *error)
{
    if (o->arguments.cnt == 2) return audit_log_check(o, error);
    if (o->validator) return dsdn_fail(error, DSDN_E_USAGE, "--validator applies only to checking a file: audit FILE LOG");
    struct printing *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc = print(p, o, error);
    derivation_close(&p->derivation);
    free(p);
    return rc;
}
