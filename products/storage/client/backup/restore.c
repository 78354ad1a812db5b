#include "products/storage/client/backup/restore.h"

#include "products/storage/client/backup/dispute.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/backup/stock.h"
#include "products/storage/client/backup/writer.h"
#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/private.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct restoring {
    const struct backup_source *source;
    struct folders *f;
    struct backup_record record;
    char wanted[FOLDER_KEY_CAP]; /* the absolute path, without a final slash */
};

static int begin(struct restoring *r, const struct backup_source *source, struct dsdn_error *error)
{
    size_t len = strlen(source->folder);
    *r = (struct restoring){.source = source, .f = source->f};
    if (len && source->folder[len - 1] == '/') len--;
    (void)snprintf(r->wanted, sizeof r->wanted, "/%.*s", (int)len, source->folder);
    int rc = backup_record_read(r->f, source->state->bucket, &r->record, error);
    return rc == DSDN_E_MALFORMED ? folder_excuse(r->f, source->snapshot, rc, error) : rc;
}

/* ---- the gaps of the backup ---- */

static void report_gap(const struct restoring *r, const char *path, const char *why)
{
    char bare[PATH_MAX], text[512];
    size_t len = strlen(path);
    (void)snprintf(bare, sizeof bare, "%.*s", (int)len - (len > 1 && path[len - 1] == '/'), path);
    (void)snprintf(text, sizeof text, "in the backup: %s", why);
    if (folder_path_within(bare, r->wanted) || folder_path_within(r->wanted, bare))
        folder_report(r->f, FOLDER_FAILED, path, text, 0);
}

static void report_result(const struct restoring *r, const struct backup_result *result)
{
    char text[64];
    size_t named = result->gaps.cnt / 2;
    for (size_t i = 0; i < named; i++) {
        const char *path = result->gaps.items[2 * i];
        const struct backup_result *newest = backup_record_find(&r->record, path);
        if (!newest || newest <= result) report_gap(r, path, result->gaps.items[2 * i + 1]);
    }
    (void)snprintf(text, sizeof text, "%" PRIu64 " more of its files have failed", result->gap_cnt - named);
    if (result->gap_cnt > named) report_gap(r, result->path, text);
    if (result->altered)
        report_gap(r, result->path, "some of its files may have been changed, excluded or lost");
}

static void report_gaps(const struct restoring *r)
{
    const struct backup_record *record = &r->record;
    uint64_t failed = r->f->totals.failed;
    struct backup_label label;
    if (backup_record_is_of(record, r->source->snapshot)) {
        for (size_t i = 0; i < record->result_cnt; i++) report_result(r, &record->results[i]);
        for (size_t i = 0; i < record->plan.paths.cnt; i++)
            if (!backup_record_find(record, record->plan.paths.items[i]))
                report_gap(r, record->plan.paths.items[i], "it is planned, but has not been stored");
        if (r->wanted[1] || r->f->totals.failed > failed) return;
    }
    if (backup_name_read(r->source->snapshot, &label) && !label.complete)
        folder_report(r->f, FOLDER_FAILED, r->source->snapshot,
                      "this backup was incomplete, and does not say where", 0);
}

int backup_report_gaps(const struct backup_source *source, struct dsdn_error *error)
{
    struct restoring r;
    int rc = begin(&r, source, error);
    if (!rc) report_gaps(&r);
    backup_record_free(&r.record);
    return rc;
}

/* ---- the tree ---- */

static int check_empty(const char *target, struct dsdn_error *error)
{
    DIR *dir = opendir(target);
    bool is_empty = true;
    if (!dir && (errno == ENOENT || errno == ENOTDIR)) return DSDN_OK; /* it is created, or that fails */
    if (!dir) return dsdn_fail_errno(error, errno, "reading %.200s", target);
    for (const struct dirent *d; is_empty && (errno = 0, d = readdir(dir));)
        is_empty = strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0 ||
                   strcmp(d->d_name, "lost+found") == 0;
    const int cause = is_empty ? errno : 0;
    closedir(dir);
    if (cause) return dsdn_fail_errno(error, cause, "reading %.200s", target);
    return is_empty ? DSDN_OK
                    : dsdn_fail(error, DSDN_E_EXISTS, "%.200s is not empty; --force replaces the files in it",
                                target);
}

static int check_deletions(const struct restoring *r, struct dsdn_error *error)
{
    if (backup_record_is_of(&r->record, r->source->snapshot) && !backup_record_fault(&r->record, r->wanted))
        return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "--delete could remove what was never backed up: this snapshot is not known to have all of %.150s; "
        "name a folder that it has, as in dsdn://BUCKET/srv",
        r->wanted);
}

static int find_folder(const struct restoring *r, struct folder_place *place, struct dsdn_error *error)
{
    struct bucket_entry *file;
    uint64_t digest;
    *place = *r->source->state;
    int rc = backup_digest(r->f, place, r->wanted, &digest, error);
    if (!rc && !digest)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "snapshot %s has nothing in %.200s", r->source->snapshot,
                       r->wanted);
    if (rc || !r->wanted[1]) return rc;
    rc = folder_entry(r->f, place, r->wanted + 1, &file, error);
    free(file);
    if (!rc)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "that is one file; restore its folder, or download it with `dsdn get ADDRESS --at %s --space %u`",
            r->source->snapshot, r->source->space);
    (void)snprintf(place->key, sizeof place->key, "%s/", r->wanted + 1);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int restore_files(const struct restoring *r, const char *target, struct dsdn_error *error)
{
    struct folder_options *o = &r->f->options;
    struct folder_place place;
    struct word_list roots = {0};
    for (size_t i = 0; i < r->record.result_cnt; i++) word_list_add(&roots, "%s", r->record.results[i].path);
    int rc = roots.failed ? backup_no_memory(error) : find_folder(r, &place, error);
    if (!rc && o->deletes) rc = check_deletions(r, error);
    o->exact = o->force = o->replaces = o->checksum = o->no_ignore = true;
    o->roots = (const char *const *)roots.items;
    if (!rc) rc = folder_receive(r->f, &place, target, error);
    o->roots = NULL;
    word_list_free(&roots);
    return rc;
}

static int restore_with_restic(const struct restoring *r, const char *target, struct dsdn_error *error)
{
    struct folder_options *o = &r->f->options;
    struct restic restic = {.host = r->source->restic, .f = r->f, .top = r->source->state};
    if (o->deletes || o->dry_run || o->exclude_cnt || o->exclude_from)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a backup by restic is restored without --delete, --dry-run or patterns; for more, use restic itself with --serve");
    o->replaces = true;
    int rc = restic_check_installed(restic.host, error);
    if (!rc) rc = restic_restore(&restic, &r->record, r->wanted, target, error);
    restic_close(&restic);
    return rc;
}

int backup_restore(const struct backup_source *source, const char *target, struct dsdn_error *error)
{
    struct restoring r;
    int rc = begin(&r, source, error);
    if (!rc && !r.f->options.force) rc = check_empty(target, error);
    if (!rc) rc = r.record.restic ? restore_with_restic(&r, target, error) : restore_files(&r, target, error);
    if (!rc || rc == DSDN_E_NOT_FOUND) report_gaps(&r);
    if (!rc) (void)backup_dispute_warn(r.f, &r.record, r.wanted);
    if (!rc && !r.f->totals.failed && !r.f->options.dry_run && !r.f->options.exclude_cnt &&
        !r.f->options.exclude_from)
        backup_writer_note_restore(r.f, source->state->name, source->space, &r.record, r.wanted, target);
    backup_record_free(&r.record);
    return rc;
}
