/* capsule.c: `capsule`: one HTML file with a report, the browser verifier, and what that needs to repeat the
 * audit (products/audit/browser/page/capsule.js).
 *
 * The report and the status are those of `report`.  The capsule adds the audit's options, and either an
 * archive with its proofs (capsule_log.h), or the URL of the published days.  It never carries less than
 * the report rests on: if the proofs do not fit, there is no capsule. */
#include "products/audit/audit.h"
#include "products/audit/capsule/capsule_log.h"
#include "products/audit/heights/days.h"
#include "products/audit/tell/members.h"
#include "products/audit/tell/recheck.h"
#include "products/audit/tell/written.h"
#include "views/output.h"
#include "views/picture.h"

#include <sodium.h>
#include <stdlib.h>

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

struct capsule {
    const struct audit_options *options;
    const struct run *run; /* once it is decided */
    struct capsule_log log;
    struct dsdn_error refusal; /* why there can be no capsule */
};

/* Only a capsule that names a URL may make requests. */
static int write_page(const struct capsule *c, const char *report, size_t len, struct dsdn_error *error)
{
    const struct audit_options *o = c->options;
    const char *rest = capsule_html;
    struct output out;
    int rc = output_open(&out, o->out, o->output, o->force, error);
    if (rc) return rc;
    rest = page_write_up_to(&out, rest, "{connect}", &rc, error);
    if (!rc) rc = write_text(&out, o->published ? "http: https:" : "'none'", error);
    rest = page_write_up_to(&out, rest, "{report}", &rc, error);
    if (!rc) rc = page_write_data(&out, report, len, error);
    rest = page_write_up_to(&out, rest, "@archive\n", &rc, error);
    if (!rc) rc = write_archive(&out, (struct dsdn_view){c->log.bytes, c->log.len}, error);
    if (!rc) rc = write_text(&out, rest, error);
    return output_close(&out, rc, error);
}

/* The sender can still mend a wrong URL, and the recipient cannot. */
static int check_published(const struct run *run, struct dsdn_error *error)
{
    struct audit_options reading = *run->options;
    struct dsdn_genesis genesis;
    struct proof_stream *days;
    if (!run_proved(run)) return dsdn_fail(error, DSDN_E_USAGE, "--published requires a source with Celestia proofs");
    reading.genesis = NULL;
    int rc = days_stream_open(reading.published, &reading, &genesis, &days, error);
    if (rc) return rc;
    if (!dsdn_equal32(genesis.hash, run->input.genesis.hash))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--published names the days of another network");
    else if (days->last < capsule_last_height(run->input.da))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the days of --published end at height %llu, before the audit does; use an earlier --to",
                       (unsigned long long)days->last);
    dsdn_genesis_free(&genesis);
    proof_stream_close(days);
    return rc;
}

/* A log that is too broken to be copied leaves a capsule with only the report. */
static int decided(void *self, struct run *run, int outcome, const struct dsdn_error *failure, struct dsdn_error *error)
{
    struct capsule *c = self;
    const int status = dsdn_error_exit(outcome), of_log = dsdn_error_exit(run->verdict.log.code);
    (void)error;
    c->run = run;
    if (outcome == DSDN_E_CATALOGUE || (run->input.catalogue && run->input.catalogue->certified))
        return dsdn_fail(&c->refusal, DSDN_E_USAGE, "the browser verifier in a capsule cannot check a Phantom log, or one that needs --catalogue");
    if (outcome == DSDN_E_INCOMPLETE && run->input.untouched) /* no reading key fits, and the source may have plain batches */
        return fail_as(outcome, failure, &c->refusal);
    if (status == 1 || status == 2 || outcome == DSDN_E_INTERRUPTED || (c->options->published && !run->whole)) return DSDN_OK;
    const int rc = c->options->published ? check_published(run, &c->refusal) : capsule_log_copy(&c->log, run, &c->refusal);
    if (rc == DSDN_E_TOO_LARGE && !c->options->published)
        return dsdn_fail(&c->refusal, DSDN_E_USAGE, "a capsule holds at most %zu MiB of batches and proofs; name the published days with --published URL",
                         c->log.max >> 20);
    return c->refusal.code = dsdn_error_exit(rc) == of_log ? DSDN_OK : rc;
}

/* Their hashes also stand for the approvers whom the sender trusts. */
static void put_acknowledged(struct dsdn_text *t, const struct changes *changes)
{
    if (changes_open_cnt(changes) == changes->cnt) return;
    dsdn_text_key(t, "rules");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < changes->cnt; i++)
        if (changes->list[i].is.is_acknowledged) dsdn_text_hex(t, changes->list[i].is.hash, 32);
    dsdn_text_close(t, ']');
}

/* The options of the verifier's reportLog.  Published days grow, and an archive does not. */
static void put_request(void *self, struct dsdn_text *t)
{
    const struct capsule *c = self;
    const struct audit_options *o = c->options;
    char word[RECHECK_WORD_CAP];
    dsdn_text_key(t, "capsule");
    dsdn_text_open(t, '{');
    member_text(t, "url", o->published);
    if (member_key(t, "genesis", o->genesis && c->run->input.genesis.bytes)) dsdn_text_hex(t, c->run->input.genesis.hash, 32);
    member_text(t, "trustedHeader", recheck_header(c->run, word));
    member_text(t, "expectRoot", o->expect_root);
    member_text(t, "require", o->require);
    put_acknowledged(t, &c->run->changes);
    member_text(t, "from", o->from);
    member_text(t, "to", o->published ? recheck_end(c->run, word) : o->to);
    dsdn_text_close(t, '}');
}

/* Like `report`, it writes a page for a log that fails, too. */
static int pack(struct capsule *c, struct dsdn_error *error)
{
    const struct run_hooks hooks = {.self = c, .decided = decided, .json = put_request};
    struct audit_options reporting = *c->options;
    char *report = NULL;
    size_t report_len = 0;
    reporting.output = NULL;
    reporting.json = reporting.rereads = true;
    reporting.out = open_memstream(&report, &report_len);
    int rc = reporting.out ? report_hooked(&reporting, &hooks, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (reporting.out) fclose(reporting.out);
    if (c->refusal.code) {
        *error = c->refusal;
        rc = error->code;
    } else if (report_len && rc != DSDN_E_INTERRUPTED) {
        int written = write_page(c, report, report_len, error);
        if (written) rc = written;
        if (!written) written_note(c->options, rc);
        if (!written && c->options->reading_key)
            (void)fputs("dsdn-replay: warning: a capsule is not encrypted; give it only to those who may read the ledger\n", c->options->err);
    }
    free(report);
    free(c->log.bytes);
    return rc;
}

int capsule_within(const struct audit_options *o, size_t archive_max, struct dsdn_error *error)
{
    struct capsule c = {.options = o, .log.max = archive_max, .refusal = DSDN_ERROR_INIT};
    const enum source_kind kind = source_kind_of(o->arguments.items[0]);
    if (!capsule_html[0])
        return dsdn_fail(error, DSDN_E_USAGE, "this dsdn-replay was built without the browser verifier, which a capsule contains; "
                                              "run `scripts/packages release`, and build it again");
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "capsule requires -o FILE.html");
    if (o->published && !mirror_is_url(o->published)) return dsdn_fail(error, DSDN_E_USAGE, "--published expects an http or https URL");
    if (!o->published && (kind == SOURCE_NODE || kind == SOURCE_TICKET))
        return dsdn_fail(error, DSDN_E_USAGE, "a capsule of a ticket or a node needs --published URL; or save the source with `record` first");
    int rc = options_place("from", o->from, PLACES_TO | PLACE_GENESIS, &(struct place){0}, error); /* a browser has no checkpoint */
    if (!rc) rc = output_taken(o->output, o->force, error);
    return rc ? rc : pack(&c, error);
}

int audit_capsule(const struct audit_options *o, struct dsdn_error *error)
{
    return capsule_within(o, ARCHIVE_MAX, error);
}
