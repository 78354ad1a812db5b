/* capsule.c: `capsule`: one HTML file with a report, its archive and the browser verifier (verifier/page/capsule.html).
 *
 * The report is that of the source itself, with all that its proofs show.  The archive is copied from the log that this audit has read. */
#include "audit/audit.h"
#include "audit/capsule/capsule_log.h"
#include "views/output.h"
#include "views/picture.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>

#define ARCHIVE_MAX ((size_t)256 << 20) /* a browser keeps the page and the decoded archive in memory */
#define PART_BYTES  ((size_t)3 << 20)   /* of the archive, in one element */

extern const char capsule_html[]; /* empty if the build has no verifier */

static int write_text(struct output *out, const char *text, struct dsdn_error *error)
{
    return output_write(out, text, strlen(text), error);
}

static int write_archive(struct output *out, struct dsdn_view archive, struct dsdn_error *error)
{
    size_t cap = sodium_base64_ENCODED_LEN(PART_BYTES, sodium_base64_VARIANT_ORIGINAL);
    char *text = malloc(cap);
    int rc = text ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    for (size_t at = 0; !rc && at < archive.len; at += PART_BYTES) {
        size_t len = archive.len - at < PART_BYTES ? archive.len - at : PART_BYTES;
        sodium_bin2base64(text, cap, archive.bytes + at, len, sodium_base64_VARIANT_ORIGINAL);
        rc = write_text(out, "<script type=\"application/octet-stream\" class=\"archive\">", error);
        if (!rc) rc = write_text(out, text, error);
        if (!rc) rc = write_text(out, "</script>\n", error);
    }
    free(text);
    return rc;
}

static int write_page(const struct audit_options *o, struct dsdn_view report, struct dsdn_view archive, struct dsdn_error *error)
{
    const char *data = strstr(capsule_html, "@data</script>"), *parts = strstr(data, "@archive\n"), *between = data + strlen("@data");
    struct output out;
    int rc = output_open(&out, o->out, o->output, o->force, error);
    if (rc) return rc;
    rc = output_write(&out, capsule_html, (size_t)(data - capsule_html), error);
    if (!rc) rc = page_write_data(&out, (const char *)report.bytes, report.len, error);
    if (!rc) rc = output_write(&out, between, (size_t)(parts - between), error);
    if (!rc) rc = write_archive(&out, archive, error);
    if (!rc) rc = write_text(&out, parts + strlen("@archive\n"), error);
    return output_close(&out, rc, error);
}

struct capsule {
    const struct audit_options *options;
    const char *source;
    char dir[INPUT_DIR_MAX], piped[INPUT_DIR_MAX + 16]; /* temporary */
    struct capsule_log log;
    bool is_oversized;         /* the source is a file that does not fit as it is */
    struct dsdn_error refusal; /* why there can be no capsule */
};

static bool is_pipe(const char *name)
{
    struct stat status;
    return strcmp(name, "-") == 0 || (stat(name, &status) == 0 && S_ISFIFO(status.st_mode));
}

/* The audit and the copy both read the source.  The name tells recheck_command that it does not last. */
static int keep_pipe(struct capsule *c, struct dsdn_error *error)
{
    char piece[1 << 16];
    struct output copy;
    (void)snprintf(c->piped, sizeof c->piped, "%s/stdin", c->dir);
    int rc = output_open(&copy, NULL, c->piped, false, error);
    if (rc) return rc;
    FILE *pipe = strcmp(c->source, "-") == 0 ? stdin : fopen(c->source, "rbe");
    while (!rc && pipe && !feof(pipe) && !ferror(pipe) && !options_stopped(c->options))
        rc = output_write(&copy, piece, fread(piece, 1, sizeof piece, pipe), error);
    if (!rc && options_stopped(c->options)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    if (!rc && (!pipe || ferror(pipe))) rc = dsdn_fail_errno(error, errno, "cannot read %.200s", c->source);
    if (pipe && pipe != stdin) (void)fclose(pipe);
    c->source = c->piped;
    return output_close(&copy, rc, error);
}

/* A log that is too broken to be copied leaves a capsule with only the report. */
static int decided(void *self, struct run *run, int outcome, const struct dsdn_error *failure, struct dsdn_error *error)
{
    struct capsule *c = self;
    const int status = dsdn_error_exit(outcome);
    (void)failure;
    (void)error;
    if (outcome == DSDN_E_CATALOGUE || (run->input.catalogue && run->input.catalogue->certified))
        return dsdn_fail(&c->refusal, DSDN_E_USAGE, "the browser verifier in a capsule cannot check a Phantom log, or one that needs --catalogue");
    if (c->log.bytes || status == 1 || status == 2 || outcome == DSDN_E_INTERRUPTED) return DSDN_OK;
    int rc = c->is_oversized ? DSDN_E_TOO_LARGE : DSDN_OK;
    if (run->input.source) rc = capsule_log_copy(&c->log, run, c->dir, &c->refusal);
    if (rc == DSDN_E_TOO_LARGE)
        return dsdn_fail(&c->refusal, DSDN_E_USAGE,
                         "a capsule holds an archive of at most %zu MiB; use --to, or hand on the archive and verifier.html", c->log.max >> 20);
    if (!rc && *c->log.omitted)
        (void)fprintf(c->options->err, "dsdn-replay: warning: the capsule has no Celestia proofs, because %s; a browser will check only the batches\n",
                      c->log.omitted);
    const bool is_broken = run->verdict.log.code && dsdn_error_exit(rc) == dsdn_error_exit(run->verdict.log.code);
    c->refusal.code = is_broken ? DSDN_OK : rc;
    return c->refusal.code;
}

/* For verifier/page/capsule.js. */
static void describe_archive(void *self, struct dsdn_text *t)
{
    const struct capsule *c = self;
    dsdn_text_key(t, "capsule");
    dsdn_text_open(t, '{');
    if (c->options->from) dsdn_text_member_string(t, "from", c->options->from);
    dsdn_text_member_string(t, "to", c->log.to);
    dsdn_text_member_string(t, "proofs_omitted", c->log.omitted);
    dsdn_text_close(t, '}');
}

/* Like `report`, it writes a page for a log that fails, too. */
static int pack(struct capsule *c, struct dsdn_error *error)
{
    const struct run_hooks hooks = {.self = c, .decided = decided, .json = describe_archive};
    struct audit_options reporting = *c->options;
    char *report = NULL;
    size_t report_len = 0;
    reporting.arguments.items[0] = c->source;
    reporting.output = NULL;
    reporting.json = true;
    reporting.require = "authorised"; /* a recording gives no more without --genesis */
    reporting.out = open_memstream(&report, &report_len);
    int rc = reporting.out ? report_hooked(&reporting, &hooks, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (reporting.out) fclose(reporting.out);
    if (c->refusal.code) {
        *error = c->refusal;
        rc = error->code;
    } else if (report_len && rc != DSDN_E_INTERRUPTED) {
        int written = write_page(c->options, (struct dsdn_view){(const uint8_t *)report, report_len}, (struct dsdn_view){c->log.bytes, c->log.len}, error);
        if (written) rc = written;
    }
    free(report);
    return rc;
}

int capsule_within(const struct audit_options *o, size_t archive_max, struct dsdn_error *error)
{
    struct capsule c = {.options = o, .source = o->arguments.items[0], .log.max = archive_max, .refusal = DSDN_ERROR_INIT};
    if (!capsule_html[0])
        return dsdn_fail(error, DSDN_E_USAGE, "this dsdn-replay was built without the browser verifier, which a capsule contains; "
                                              "run `scripts/packages release`, and build it again");
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "capsule requires -o FILE.html");
    if (celestia_named(c.source))
        return dsdn_fail(error, DSDN_E_USAGE, "a capsule is made from a stored log; save this one with `record` first");
    int rc = options_place("from", o->from, PLACES_TO | PLACE_GENESIS, &(struct place){0}, error); /* a browser has no checkpoint */
    if (!rc) rc = output_taken(o->output, o->force, error);
    if (!rc) rc = temporary_directory(c.dir, sizeof c.dir, error);
    if (rc) return rc;
    if (is_pipe(c.source)) rc = keep_pipe(&c, error);
    if (!rc && !o->to && is_regular(c.source)) rc = capsule_log_load(&c.log, c.source, error);
    c.is_oversized = rc == DSDN_E_TOO_LARGE;
    if (c.is_oversized) *error = (struct dsdn_error)DSDN_ERROR_INIT;
    if (!rc || c.is_oversized) rc = pack(&c, error);
    free(c.log.bytes);
    temporary_remove(c.dir);
    return rc;
}

int audit_capsule(const struct audit_options *o, struct dsdn_error *error)
{
    return capsule_within(o, ARCHIVE_MAX, error);
}
