/* capsule.c: `capsule`: one HTML file with a report, its archive and the browser verifier (verifier/page/capsule.html). */
#include "audit/audit.h"
#include "audit/celestia.h"
#include "audit/source.h"
#include "views/output.h"
#include "views/picture.h"

#include "log/io.h"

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

static bool has_other_catalogue(const struct audit_options *o, const char *path)
{
    struct input input;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    int rc = input_open(&input, path, o, &ignored);
    bool other = rc ? rc == DSDN_E_CATALOGUE : input.catalogue->certified;
    input_close(&input);
    return other;
}

/* Like `report`, it writes a page for a log that fails, too. */
static int pack(const struct audit_options *o, const char *path, struct dsdn_error *error)
{
    struct audit_options reporting = *o;
    uint8_t *archive;
    char *report = NULL;
    size_t archive_len, report_len = 0;
    if (has_other_catalogue(o, path))
        return dsdn_fail(error, DSDN_E_USAGE, "the browser verifier in a capsule cannot check a Phantom log, or one that needs --catalogue");
    int rc = dsdn_io_read_file(&dsdn_io_system, path, ARCHIVE_MAX, &archive, &archive_len, error);
    if (rc == DSDN_E_TOO_LARGE)
        return dsdn_fail(error, DSDN_E_USAGE, "a capsule holds an archive of at most 256 MiB; use --to, or hand on the archive and verifier.html");
    if (rc) return rc;
    reporting.arguments.items[0] = path;
    reporting.output = reporting.to = NULL;
    reporting.json = true;
    reporting.require = "authorised"; /* a browser cannot confirm more, even if the archive has Celestia proofs */
    reporting.out = open_memstream(&report, &report_len);
    rc = reporting.out ? audit_report(&reporting, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (reporting.out) fclose(reporting.out);
    if (report_len && rc != DSDN_E_INTERRUPTED) {
        int written = write_page(o, (struct dsdn_view){(const uint8_t *)report, report_len}, (struct dsdn_view){archive, archive_len}, error);
        if (written) rc = written;
    }
    free(report);
    free(archive);
    return rc;
}

static int export_and_pack(const struct audit_options *o, struct dsdn_error *error)
{
    struct audit_options exporting = *o;
    char dir[INPUT_DIR_MAX], path[INPUT_DIR_MAX + 16];
    int rc = temporary_directory(dir, sizeof dir, error);
    if (rc) return rc;
    snprintf(path, sizeof path, "%s/log.dsdn", dir);
    exporting.output = path;
    exporting.quiet = true;
    exporting.command_line = NULL;
    rc = audit_export(&exporting, error);
    if (!rc) rc = pack(o, path, error);
    temporary_remove(dir);
    return rc;
}

int audit_capsule(const struct audit_options *o, struct dsdn_error *error)
{
    const char *source = o->arguments.items[0];
    if (!capsule_html[0])
        return dsdn_fail(error, DSDN_E_USAGE, "this dsdn-replay was built without the browser verifier, which a capsule contains; "
                                              "see docs/how-to/verify-in-a-browser.md");
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "capsule requires -o FILE.html");
    if (celestia_named(source))
        return dsdn_fail(error, DSDN_E_USAGE, "a capsule is made from a stored log; save this one with `record` first");
    int rc = output_taken(o->output, o->force, error);
    if (rc) return rc;
    return !o->to && strcmp(source, "-") != 0 && is_regular(source) ? pack(o, source, error) : export_and_pack(o, error);
}
