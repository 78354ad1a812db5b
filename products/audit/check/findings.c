/* findings.c: what is wrong with a log: kept for the report, written as it is found. */
#include "products/audit/check/conduct_text.h"
#include "products/audit/check/events_file.h"
#include "products/audit/check/run.h"
#include "products/audit/check/scan.h"
#include "products/audit/tell/members.h"
#include "log/array.h"

#define LINE_BYTES (1u << 20) /* evidence may have 65,535 outcomes */

static int put(struct run *run, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    return len ? events_file_append(run->options->events_out, &run->events_fd, (struct dsdn_view){bytes, len}, error) : DSDN_OK;
}

/* One line in one write, so that a reader of the growing file sees whole lines. */
static int put_line(struct run *run, struct dsdn_text *text, struct dsdn_error *error)
{
    dsdn_text_line(text);
    const uint8_t *line = (const uint8_t *)text->bytes;
    int rc = dsdn_text_status(text, error);
    if (!rc) rc = run->watch ? dsdn_buffer_add(&run->held, line, text->len, error) : put(run, line, text->len, error);
    dsdn_text_free(text);
    return rc;
}

int findings_release(struct run *run, struct dsdn_error *error)
{
    int rc = put(run, run->held.bytes, run->held.len, error);
    dsdn_buffer_free(&run->held);
    return rc;
}

int findings_put_hash(struct run *run, const char *kind, uint64_t sequence, const char *name, const uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_text text;
    if (run->events_fd < 0) return DSDN_OK;
    dsdn_text_init(&text, LINE_BYTES, 0);
    dsdn_text_open(&text, '{');
    dsdn_text_member_string(&text, "kind", kind);
    dsdn_text_member_u64(&text, "seq", sequence);
    dsdn_text_member_hex(&text, name, hash, 32);
    dsdn_text_close(&text, '}');
    return put_line(run, &text, error);
}

void finding_write(struct dsdn_text *t, const struct dsdn_error *found)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "code", dsdn_error_name(found->code));
    dsdn_text_member_string(t, "message", found->message);
    dsdn_text_key(t, "position");
    dsdn_text_open(t, '{');
    member_u64(t, "seq", found->sequence, found->sequence != DSDN_NO_SEQUENCE);
    member_u64(t, "bundle", found->bundle, found->bundle != UINT32_MAX);
    member_u64(t, "event", found->event, found->event != UINT32_MAX);
    member_text(t, "file", found->file);
    member_u64(t, "offset", found->offset, found->offset != DSDN_NO_OFFSET);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

/* `m` is NULL unless the finding is somebody's misconduct. */
static int put_finding(struct run *run, const struct dsdn_error *found, const struct misconduct *m, struct dsdn_error *error)
{
    struct dsdn_text text;
    if (run->events_fd < 0) return DSDN_OK;
    dsdn_text_init(&text, LINE_BYTES, 0);
    dsdn_text_open(&text, '{');
    dsdn_text_member_string(&text, "kind", "finding");
    dsdn_text_key(&text, "finding");
    finding_write(&text, found);
    if (m) dsdn_text_key(&text, "misconduct");
    if (m) misconduct_write(&text, m, &run->known);
    dsdn_text_close(&text, '}');
    return put_line(run, &text, error);
}

static void announce(struct run *run, const struct dsdn_error *found)
{
    progress_hide(&run->progress);
    if (run->options->problem) run->options->problem(run->options->self, found);
}

static int keep(struct run *run, const struct dsdn_error *found, struct dsdn_error *error)
{
    if (!ARRAY_ADD(run->findings, run->finding_cnt, run->finding_cap, *found))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu findings", run->finding_cnt + 1);
    announce(run, found);
    return DSDN_OK;
}

int finding_add(struct run *run, const struct dsdn_error *found, struct dsdn_error *error)
{
    int rc = keep(run, found, error);
    return rc ? rc : put_finding(run, found, NULL, error);
}

int finding_note(struct run *run, int rc, struct dsdn_error *error)
{
    if (!is_false_or_damaged(rc)) return rc;
    const struct dsdn_error found = *error;
    const int added = finding_add(run, &found, error);
    return added ? added : rc;
}

/* ---- misconduct ------------------------------------------------------------------------------ */

enum { ANNOUNCED_MAX = 10 }; /* by a run that ends with a report */

int findings_add_case(struct run *run, const struct misconduct *m, struct dsdn_error *error)
{
    bool is_news;
    int rc = conduct_add(&run->conduct, m, &is_news, error);
    if (rc || !is_news || misconduct_is_known(m, &run->known)) return rc;
    const struct dsdn_error found = misconduct_error(m);
    if (m->decisive && run->finding_cnt < run->options->max_errors)
        rc = keep(run, &found, error);
    else if (run->options->follow || (!m->decisive && run->announced++ < ANNOUNCED_MAX))
        announce(run, &found);
    return rc ? rc : put_finding(run, &found, m, error);
}

static int gather_evidence(struct run *run, struct dsdn_error *error)
{
    struct conduct *evidence = &run->input.conduct;
    int rc = DSDN_OK;
    conduct_review(evidence, &run->known);
    for (size_t i = 0; !rc && i < evidence->cnt; i++) rc = findings_add_case(run, &evidence->list[i], error);
    conduct_review(&run->conduct, &run->known);
    run->evidence_gathered = evidence->cnt;
    return rc;
}

int findings_gather(struct run *run, struct dsdn_error *error)
{
    const struct claim *wrong;
    const uint8_t *truth;
    int rc = run->input.conduct.cnt == run->evidence_gathered ? DSDN_OK : gather_evidence(run, error);
    while (!rc && (wrong = audited_next_wrong(&run->done, &run->wrong_gathered, &truth))) {
        struct misconduct m;
        misconduct_of_claim(&m, wrong, truth);
        rc = findings_add_case(run, &m, error);
    }
    return rc;
}

/* ---- further faults -------------------------------------------------------------------------- */

/* What keeps many batches from being read, such as one damaged section of an archive, is one fault. */
static bool told(const struct run *run, const struct dsdn_error *found)
{
    const struct dsdn_error *last = run->finding_cnt ? &run->findings[run->finding_cnt - 1] : NULL;
    return last && last->code == found->code && last->offset == found->offset &&
           found->offset != DSDN_NO_OFFSET && strcmp(last->file, found->file) == 0;
}

int findings_scan(struct run *run, uint64_t sequence, struct dsdn_error *error)
{
    struct dsdn_source *source = run->input.source;
    struct scan s;
    uint64_t end = source->count == UINT64_MAX ? UINT64_MAX : source->first + source->count;
    if (end > run->end) end = run->end;
    /* The committee is unknown after a fault, and events that no committee has certified can cost a second each. */
    uint32_t checks = run->input.catalogue->certified ? run->plan.checks & ~(uint32_t)DSDN_CHECK_SIGNATURES : run->plan.checks;
    int rc = scan_open(&s, &run->input, checks, run->options, error);
    bool there = false; /* the source stands at `sequence` */
    /* A source that cannot step over its damage (a stream) ends the search. */
    while (!rc && ++sequence < end && run->finding_cnt < run->options->max_errors && !options_stopped(run->options)) {
        struct dsdn_error found = DSDN_ERROR_INIT;
        struct dsdn_record record;
        int fault = there ? DSDN_OK : dsdn_source_seek(source, sequence, &found);
        if (fault == DSDN_E_NOT_FOUND || (fault && run->input.kind == INPUT_STREAM)) break;
        if (!fault) fault = dsdn_source_next(source, &s.buffer, &record, &found);
        if (fault == DSDN_E_AGAIN) break;
        there = !fault;
        s.has_prev = s.has_prev && there;
        if (!fault) fault = scan_check(&s, &record, &found);
        if (fault == DSDN_E_NO_MEMORY || fault == DSDN_E_IO) {
            rc = fail_as(fault, &found, error);
        } else if (fault && (there || !told(run, &found))) {
            dsdn_error_in(&found, sequence);
            rc = finding_add(run, &found, error);
        }
        progress_at(&run->progress, sequence, run->done.events);
    }
    scan_close(&s);
    return rc;
}
