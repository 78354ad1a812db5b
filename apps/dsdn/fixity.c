#include "apps/dsdn/fixity.h"

#include "products/storage/client/buckets/bucket_report.h"
#include "client/describe.h"
#include "sinks/output/output.h"
#include "views/events.h"

#include <stdlib.h>
#include <unistd.h>

enum { FORMAT = 1, FLUSH_BYTES = 1 << 20 };

/* A report has a line for each of millions of files, so it is written as it grows. */
struct sheet {
    struct dsdn_text text;
    struct dsdn_output out;
    uint64_t written;
    struct dsdn_error failure;
};

static void flush(struct sheet *s, size_t from_len)
{
    if (s->text.len < from_len) return;
    const struct dsdn_view bytes = {(const uint8_t *)s->text.bytes, s->text.len};
    if (!s->failure.code && !dsdn_text_status(&s->text, &s->failure) && bytes.len)
        (void)dsdn_output_append(&s->out, bytes, s->written, &s->failure);
    s->written += bytes.len;
    s->text.len = 0;
}

/* ---- the checksums ---- */

/* As coreutils does: a line that begins with a backslash has an escaped name.  "-" would be standard input.
 */
static void put_checksum(struct dsdn_text *t, const struct folder_fixity *file)
{
    char hex[65];
    dsdn_hex_encode(file->sha256, 32, hex);
    dsdn_text_format(t, "%s%s  %s", strpbrk(file->name, "\\\n\r") ? "\\" : "", hex,
                     strcmp(file->name, "-") == 0 ? "./" : "");
    for (const char *c = file->name; *c; c++) {
        const char *escape = *c == '\\' ? "\\\\" : *c == '\n' ? "\\n" : *c == '\r' ? "\\r" : NULL;
        dsdn_text_put(t, escape ? escape : c, escape ? 2 : 1);
    }
    dsdn_text_put(t, "\n", 1);
}

/* `sha256sum -c` would follow a link, and a name with ".." out of the folder. */
static void put_checksums(struct sheet *s, const struct fixity_report *r)
{
    for (size_t i = 0; i < r->files->cnt; i++) {
        const struct folder_fixity *file = &r->files->files[i];
        if (file->read_ms && file->kind == FIXITY_FILE && file->is_path) put_checksum(&s->text, file);
        flush(s, FLUSH_BYTES);
    }
}

/* ---- the JSON ---- */

static void put_time(struct dsdn_text *t, const char *key, uint64_t time_ms)
{
    char text[40];
    event_time(time_ms, text, sizeof text);
    client_describe_name(t, key, time_ms ? text : NULL);
}

void fixity_describe_tally(struct dsdn_text *t, const struct copy_tally *tally)
{
    for (enum copy_verdict v = COPY_INTACT; v < COPY_VERDICTS; v++)
        dsdn_text_member_u64(t, client_copy_verdict_name(v), tally->by_verdict[v]);
    dsdn_text_member_u64(t, "repaired", tally->repaired);
}

static void begin_list(struct dsdn_text *t, const char *key)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
}

static void put_nodes(struct dsdn_text *t, const struct copy_check *c)
{
    struct copy_tally tally;
    begin_list(t, "nodes");
    for (size_t next = 0; client_copy_check_next_node(c, &next, &tally);) {
        dsdn_text_open(t, '{');
        client_describe_id(t, "node", tally.node);
        fixity_describe_tally(t, &tally);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_copies(struct sheet *s, const struct copy_check *c)
{
    struct dsdn_text *t = &s->text;
    begin_list(t, "copies");
    for (size_t i = 0; i < c->cnt; i++) {
        const struct checked_copy *copy = &c->copies[i];
        dsdn_text_open(t, '{');
        client_describe_id(t, "node", copy->node);
        client_describe_id(t, "chunk", copy->chunk);
        if (copy->size) dsdn_text_member_u64(t, "size", copy->size);
        dsdn_text_member_string(t, "result", client_copy_verdict_name(copy->verdict));
        if (copy->verdict == COPY_DAMAGED) client_describe_bool(t, "repaired", copy->is_repaired);
        put_time(t, "checked", copy->time_ms);
        dsdn_text_close(t, '}');
        flush(s, FLUSH_BYTES);
    }
    dsdn_text_close(t, ']');
}

static void put_files(struct sheet *s, const struct folder_verify *v)
{
    static const char *const kinds[] = {
        [FIXITY_FILE] = "file", [FIXITY_LINK] = "link", [FIXITY_CIPHERTEXT] = "ciphertext"};
    struct dsdn_text *t = &s->text;
    begin_list(t, "files");
    for (size_t i = 0; i < v->cnt; i++) {
        const struct folder_fixity *file = &v->files[i];
        dsdn_text_open(t, '{');
        client_describe_name(t, "name", file->name);
        dsdn_text_member_string(t, "type", kinds[file->kind]);
        dsdn_text_member_u64(t, "size", file->size);
        client_describe_id(t, "sha256", file->read_ms ? file->sha256 : NULL);
        put_time(t, "checked", file->read_ms);
        if (file->failure) client_describe_name(t, "failure", file->failure);
        dsdn_text_close(t, '}');
        flush(s, FLUSH_BYTES);
    }
    dsdn_text_close(t, ']');
}

static void put_report(struct sheet *s, const struct fixity_report *r)
{
    char address[BUCKET_ADDRESS_CAP];
    struct dsdn_text *t = &s->text;
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "fixity_report", FORMAT);
    client_describe_bool(t, "passed", !r->failure);
    if (r->failure) client_describe_name(t, "failure", r->failure);
    put_time(t, "begun", r->begun_ms);
    put_time(t, "ended", r->ended_ms);
    client_describe_id(t, "network", r->genesis);
    client_describe_name(t, "bucket", *r->place->name ? r->place->name : NULL);
    dsdn_text_member_string(t, "address", client_bucket_address(&r->place->id, address));
    client_describe_id(t, "root", r->root);
    client_describe_bool(t, "whole_bucket", r->is_whole_bucket);
    client_describe_bool(t, "files_read", r->files != NULL);
    if (r->files) client_describe_name(t, "prefix", r->place->key);
    if (r->files) dsdn_text_member_u64(t, "commit", r->commit);
    put_nodes(t, r->copies);
    put_copies(s, r->copies);
    if (r->files) put_files(s, r->files);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

/* ---- the two files ---- */

static int write_sheet(const char *path, void (*put)(struct sheet *s, const struct fixity_report *r),
                       const struct fixity_report *r, struct dsdn_error *error)
{
    struct sheet s = {.failure = DSDN_ERROR_INIT};
    dsdn_text_init(&s.text, SIZE_MAX / 2, 1);
    int rc = dsdn_output_prepare(&s.out, &dsdn_io_system, path, 0, error);
    if (!rc) rc = dsdn_output_open(&s.out, r->files && !folder_is_public(r->place), error);
    if (!rc) {
        put(&s, r);
        flush(&s, 0);
        rc = s.failure.code ? client_fail(error, &s.failure) : dsdn_output_commit(&s.out, error);
    }
    dsdn_output_close(&s.out);
    dsdn_text_free(&s.text);
    return rc;
}

/* A second report within one second gets a number. */
static int choose_paths(const struct fixity_report *r, const char *folder, struct fixity_paths *paths,
                        struct dsdn_error *error)
{
    char stamp[24] = "", head[17], number[16] = "";
    struct tm tm;
    const time_t seconds = (time_t)(r->ended_ms / 1000);
    if (gmtime_r(&seconds, &tm)) (void)strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", &tm);
    dsdn_hex_encode(r->place->id.head + 8, 8, head);
    const char *name = *r->place->name ? r->place->name : head;
    const char *slash = folder[strlen(folder) - 1] == '/' ? "" : "/";
    for (unsigned next = 2;; next++) {
        if (snprintf(paths->report, PATH_MAX, "%s%s%s-%s%s.json", folder, slash, name, stamp, number) >=
                PATH_MAX ||
            snprintf(paths->checksums, PATH_MAX, "%s%s%s-%s%s.sha256", folder, slash, name, stamp, number) >=
                PATH_MAX)
            return dsdn_fail(error, DSDN_E_USAGE, "the path of the folder for the report is too long");
        if (access(paths->report, F_OK) != 0 && access(paths->checksums, F_OK) != 0) return DSDN_OK;
        (void)snprintf(number, sizeof number, "-%u", next);
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct folder_fixity *)a)->name, ((const struct folder_fixity *)b)->name);
}

int fixity_write(const struct fixity_report *r, const char *folder, struct fixity_paths *paths,
                 struct dsdn_error *error)
{
    int rc = choose_paths(r, folder, paths, error);
    if (r->files && r->files->cnt) qsort(r->files->files, r->files->cnt, sizeof *r->files->files, by_name);
    if (!r->files) *paths->checksums = 0;
    if (!rc && r->files) rc = write_sheet(paths->checksums, put_checksums, r, error);
    return rc ? rc : write_sheet(paths->report, put_report, r, error);
}
