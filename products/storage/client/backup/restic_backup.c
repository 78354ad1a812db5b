/* restic_backup.c: stores one path with restic.
 *
 * restic is told the names that our scan has left out, so patterns mean the same in both modes.
 * A database that was in use or has changed by the time restic is done is then copied
 * by SQLite. */
#include "products/storage/client/backup/scan.h"

#include "products/storage/client/backup/sqlite.h"
#include "products/storage/client/folders/database.h"
#include "log/store/system/remove_tree.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { SOME_FILES_FAILED = 3 /* restic's status */, PAGE_MIN = 512 /* of SQLite */ };

static const char *own_file(const struct backup_scan *s, const char *name, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%s", s->restic->dir, name);
    return path;
}

/* Frees the text. */
static int save(const char *path, struct dsdn_text *t, struct dsdn_error *error)
{
    int rc = dsdn_text_status(t, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, t->bytes, t->len, error);
    dsdn_text_free(t);
    return rc;
}

/* ---- what restic reads ---- */

/* They are marked with FOLDER_TODO_COPY. */
static int find_databases(struct backup_scan *s, struct dsdn_error *error)
{
    int rc = DSDN_OK, fd;
    for (size_t i = 0; i < s->items.cnt && !rc; i++) {
        struct folder_item *item = &s->items.items[i];
        struct stat st;
        if (!S_ISREG(item->file.mode) || !item->file.size || item->file.size % PAGE_MIN) continue;
        if (folder_tree_open(&s->tree, item->file.name, &fd, &st, NULL)) continue; /* restic reports it */
        if (folder_is_database(fd)) item->todo = FOLDER_TODO_COPY;
        item->is_in_use = item->todo && folder_database_is_in_use(fd);
        close(fd);
        rc = folder_work(s->f, FOLDER_ITEM_WORK, error);
    }
    return rc;
}

static void put_excluded(const struct backup_scan *s, struct dsdn_text *t, const char *name,
                         const char *wildcard)
{
    restic_put_literal(t, s->prefix, true);
    restic_put_literal(t, name, true);
    dsdn_text_format(t, "%s\n", wildcard);
}

/* The scan lists a folder just before its content, and a file system in memory as empty. */
static int write_excluded(const struct backup_scan *s, const char *file, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, PTRDIFF_MAX, 0);
    dsdn_text_format(&t, "# Written by `dsdn backup`.\n");
    for (size_t i = 0; i < s->unlisted.cnt; i++) put_excluded(s, &t, s->unlisted.items[i].file.name, "");
    for (size_t i = 0; i < s->items.cnt; i++) {
        const struct folder_item *item = &s->items.items[i];
        const char *name = item->file.name, *next = i + 1 < s->items.cnt ? item[1].file.name : "";
        if (item->is_mount && strncmp(next, name, strlen(name)) != 0) put_excluded(s, &t, name, "*");
    }
    return save(file, &t, error);
}

/* Of a path that has become a link, restic would store only that.  It does follow a link above what it is
 * given. */
static int write_targets(const struct backup_scan *s, const char *file, struct dsdn_error *error)
{
    char path[BACKUP_PATH_CAP];
    struct dsdn_text t;
    struct stat st;
    bool is_link = lstat(s->result->path, &st) == 0 && S_ISLNK(st.st_mode);
    if (is_link && (s->tree.is_file || !s->items.cnt))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "it has become a link that restic cannot follow; name its target");
    dsdn_text_init(&t, PTRDIFF_MAX, 0);
    if (!is_link) dsdn_text_put(&t, s->result->path, strlen(s->result->path) + 1);
    for (size_t i = 0; is_link && i < s->items.cnt; i++) {
        backup_scan_absolute(s, s->items.items[i].file.name, path);
        if (!strchr(path + strlen(s->prefix), '/')) dsdn_text_put(&t, path, strlen(path) + 1);
    }
    return save(file, &t, error);
}

/* ---- restic backup ---- */

/* What `restic backup` has printed. */
struct outcome {
    const struct backup_scan *scan;
    char *id;
    bool names_unread; /* it has named a file that it could not read */
};

static bool member_is(const json_t *message, const char *member, const char *text)
{
    const char *found = json_string_value(json_object_get(message, member));
    return found && strcmp(found, text) == 0;
}

/* A file that has vanished meanwhile is no gap. */
static void report_unread(const struct backup_scan *s, const char *name)
{
    struct stat st;
    bool is_exact = *name == '/' && !strstr(name, RESTIC_REPLACEMENT);
    bool has_vanished =
        is_exact && strcmp(name, s->result->path) != 0 && lstat(name, &st) != 0 && errno == ENOENT;
    if (!has_vanished)
        folder_report(s->f, FOLDER_FAILED, name, "restic cannot read it", 0);
    else if (!s->f->options.quiet)
        folder_warn(s->f, name, "left out, because it has vanished");
}

/* One such line only repeats the status SOME_FILES_FAILED. */
static void take_warning(void *self, const char *line)
{
    const struct outcome *o = self;
    if (!strstr(line, "at least one source file could not be read"))
        folder_warn(o->scan->f, "restic", "%s", line);
}

/* restic's scan only counts the files.  It reports one again if it then cannot read it. */
static int take_message(void *self, const json_t *message, struct dsdn_error *error)
{
    struct outcome *o = self;
    const char *name = json_string_value(json_object_get(message, "item"));
    const char *text = json_string_value(json_object_get(message, "message"));
    const bool is_error = member_is(message, "message_type", "error");
    if (is_error && member_is(message, "during", "scan")) return DSDN_OK;
    if (is_error && name) {
        report_unread(o->scan, name);
        o->names_unread = true;
    } else if (!is_error && text) {
        take_warning(o, text);
    } else {
        return dsdn_fail(error, DSDN_E_MALFORMED, "`restic backup` has reported trouble in an unknown form");
    }
    return DSDN_OK;
}

static uint64_t count_of(const json_t *summary, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(summary, name));
}

static int take_summary(void *self, const json_t *summary, struct dsdn_error *error)
{
    struct outcome *o = self;
    struct folder_totals *totals = &o->scan->f->totals;
    const char *id = json_string_value(json_object_get(summary, "snapshot_id"));
    if (!member_is(summary, "message_type", "summary") || !id || !*id || o->id) return DSDN_OK;
    totals->copied += count_of(summary, "files_new") + count_of(summary, "files_changed");
    totals->unchanged += count_of(summary, "files_unmodified");
    o->id = strdup(id);
    return o->id ? DSDN_OK : backup_no_memory(error);
}

/* A line that does not parse may have named a file that is missing, so it is a gap of the whole path. */
static int run_backup(const struct backup_scan *s, const char *folder, const char *const *arguments,
                      char **id, struct dsdn_error *error)
{
    struct restic *r = s->restic;
    struct outcome o = {.scan = s};
    struct program_lines output = {"the output of `restic backup`", &o, .take_object = take_summary};
    struct program_lines messages = {"the standard error of `restic backup`", &o, .take_object = take_message,
                                     .take_text = take_warning};
    int rc = restic_run_silently(r, folder, arguments, error);
    if (rc && (s->f->stopped || r->status != SOME_FILES_FAILED)) return rc;
    if (program_lines_finish(&messages, &r->messages, error))
        folder_report(s->f, FOLDER_FAILED, s->result->path, error->message, 0);
    else if (r->status && !o.names_unread)
        folder_report(s->f, FOLDER_FAILED, s->result->path, "restic cannot read some of its files", 0);
    rc = program_lines_finish(&output, &r->output, error);
    if (rc) free(o.id);
    *id = rc ? NULL : o.id;
    return rc || *id ? rc : dsdn_fail(error, DSDN_E_IO, "restic has not named its snapshot");
}

/* Without a parent, all files are read. */
static int store_tree(const struct backup_scan *s, char **id, struct dsdn_error *error)
{
    char tag[RESTIC_TAG_CAP], excluded[PATH_MAX], targets[PATH_MAX];
    const char *parent = s->earlier->altered || s->earlier->gap_cnt ? NULL : s->earlier->tree;
    const char *arguments[] = {"backup",
                               "--json",
                               restic_tag_option(s->result->path, RESTIC_FILES, tag),
                               "--exclude-file",
                               excluded,
                               "--files-from-raw",
                               targets,
                               parent ? "--parent" : "--force",
                               parent,
                               NULL};
    int rc = write_excluded(s, own_file(s, "excluded", excluded), error);
    if (!rc) rc = write_targets(s, own_file(s, "targets", targets), error);
    return rc ? rc : run_backup(s, "/", arguments, id, error);
}

/* ---- databases ---- */

static int copy_database(const struct backup_scan *s, int fd, const char *path, struct dsdn_error *error)
{
    char dir[PATH_MAX], target[3 * PATH_MAX];
    struct folder_tree copies = {.path = own_file(s, RESTIC_DATABASES, dir), .fd = -1};
    const char *leaf;
    if (strlen(path) > BUCKET_KEY_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the database's path is too long for a copy");
    (void)snprintf(target, sizeof target, "%s%s", dir, path);
    int rc = folder_tree_enter(&copies, path + 1, true, &leaf, error);
    folder_tree_close(&copies);
    return rc ? rc : backup_sqlite_copy_to(fd, target, error);
}

static bool copy_if_busy(struct backup_scan *s, const struct folder_item *item)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char path[2 * PATH_MAX];
    struct stat st;
    int fd, rc = folder_tree_open(&s->tree, item->file.name, &fd, &st, &why);
    (void)snprintf(path, sizeof path, "%s%s", s->prefix, item->file.name);
    const struct folder_file now = rc ? item->file : folder_file_of_stat(path, &st);
    bool is_busy =
        !rc && (item->is_in_use || folder_database_is_in_use(fd) || now.ctime_hash != item->file.ctime_hash);
    if (is_busy) rc = copy_database(s, fd, path, &why);
    if (rc && (is_busy || rc != DSDN_E_NOT_FOUND)) folder_report(s->f, FOLDER_FAILED, path, why.message, 0);
    if (fd >= 0) close(fd);
    return is_busy && !rc;
}

static int store_databases(struct backup_scan *s, char **id, struct dsdn_error *error)
{
    char tag[RESTIC_TAG_CAP], dir[PATH_MAX];
    const char *arguments[] = {
        "backup", "--json", "--force", restic_tag_option(s->result->path, RESTIC_DATABASES, tag), ".", NULL};
    bool has_copies = false;
    int rc = dsdn_remove_tree(own_file(s, RESTIC_DATABASES, dir), error);
    if (!rc && mkdir(dir, 0700) != 0) rc = dsdn_fail_errno(error, errno, "creating %.200s", dir);
    for (size_t i = 0; i < s->items.cnt && !rc; i++) {
        if (!s->items.items[i].todo) continue;
        has_copies |= copy_if_busy(s, &s->items.items[i]);
        rc = folder_turn(s->f, error);
    }
    if (!rc && has_copies) rc = run_backup(s, dir, arguments, id, error);
    (void)dsdn_remove_tree(dir, NULL); /* otherwise the next backup does */
    return rc;
}

/* ---- one path ---- */

static void rehearse(const struct backup_scan *s)
{
    char path[2 * PATH_MAX];
    for (size_t i = 0; i < s->items.cnt; i++) {
        (void)snprintf(path, sizeof path, "%s%s", s->prefix, s->items.items[i].file.name);
        folder_report(s->f, FOLDER_UPLOAD, path, NULL, s->items.items[i].file.size);
    }
}

int restic_back_up(struct backup_scan *s, struct dsdn_error *error)
{
    if (s->f->options.dry_run) {
        rehearse(s);
        return DSDN_OK;
    }
    int rc = find_databases(s, error);
    if (!rc) rc = store_tree(s, &s->result->tree, error);
    for (size_t i = 0; i < s->held.cnt && !rc; i++)
        rc = restic_keep_last_copy(s->record, s->held.items[i], s->result, error);
    return rc ? rc : store_databases(s, &s->result->databases, error);
}
