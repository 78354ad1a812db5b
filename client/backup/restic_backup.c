/* restic_backup.c: stores one path with restic.
 *
 * Our own scan comes first.  It tells restic the names to leave out, so patterns mean the same in both modes,
 * and it finds the databases.  One that was in use or has changed by the time restic is done is then copied
 * by SQLite. */
#include "client/backup/restic.h"

#include "client/backup/sqlite.h"
#include "client/folders/database.h"
#include "log/hash.h"
#include "log/store/remove_tree.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    SOME_FILES_FAILED = 3 /* restic's status */,
    PAGE_MIN = 512 /* of SQLite */,
    TAG_CAP = 48,
    HOUR_MS = 3600000
};

struct source {
    struct restic *restic;
    struct folders *f;
    const char *path;
    char prefix[PATH_MAX + 1]; /* of its items' names */
    struct folder_tree tree;
    struct folder_items items, unlisted; /* a database is marked with FOLDER_TODO_COPY */
    char excluded[PATH_MAX], copies[PATH_MAX];
};

/* ---- the scan ---- */

static int scan(struct source *s, struct dsdn_error *error)
{
    const struct folder_source source = {s->path, "", -1};
    struct stat st;
    if (lstat(s->path, &st) != 0) return dsdn_fail_errno(error, errno, "opening it");
    if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "it is neither a file nor a folder; if it has become a link, name its target");
    s->tree.is_file = S_ISREG(st.st_mode);
    (void)snprintf(s->prefix, sizeof s->prefix, "%s%s", s->path, s->tree.is_file || !s->path[1] ? "" : "/");
    if (s->tree.is_file)
        return folder_items_add(&s->items, folder_item_of_stat(s->f, &s->tree, "", &st), error);
    s->items.unlisted = &s->unlisted;
    int rc = folder_exclusions_open(s->f, (struct folder_scope){.local = &source, .local_cnt = 1}, error);
    if (!rc) rc = folder_scan(s->f, &s->tree, "", NULL, &s->items, error);
    if (!rc) rc = folder_exclusions_check(s->f, error);
    folder_exclusions_close(s->f);
    return rc;
}

static bool has_files(const struct source *s)
{
    for (size_t i = 0; i < s->items.cnt; i++)
        if (!S_ISDIR(s->items.items[i].file.mode)) return true;
    return false;
}

static int find_databases(struct source *s, struct dsdn_error *error)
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

static void put_excluded(const struct source *s, struct dsdn_text *t, const char *name, const char *wildcard)
{
    restic_put_literal(t, s->prefix, true);
    restic_put_literal(t, name, true);
    dsdn_text_format(t, "%s\n", wildcard);
}

/* The scan lists a folder just before its content, and a file system in memory as empty. */
static int write_excluded(const struct source *s, struct dsdn_error *error)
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
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, s->excluded, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}

/* ---- restic backup ---- */

/* The next line that is a JSON message of this type, for json_decref; NULL: the end. */
static json_t *next_message(const char **text, const char *type)
{
    while (*text && **text) {
        size_t len = strcspn(*text, "\n");
        json_t *message = json_loadb(*text, len, 0, NULL);
        const char *found = json_string_value(json_object_get(message, "message_type"));
        *text += len + ((*text)[len] != 0);
        if (found && strcmp(found, type) == 0) return message;
        json_decref(message);
    }
    return NULL;
}

/* A file that has vanished meanwhile is no gap. */
static void report_unread(const struct source *s)
{
    const char *text = s->restic->messages.len ? s->restic->messages.bytes : NULL;
    bool is_explained = false;
    for (json_t *message; (message = next_message(&text, "error")); json_decref(message)) {
        const char *name = json_string_value(json_object_get(message, "item"));
        struct stat st;
        if (!name) continue;
        is_explained = true;
        bool is_exact = *name == '/' && !strstr(name, "\xef\xbf\xbd"); /* JSON has replaced no byte */
        if (is_exact && strcmp(name, s->path) != 0 && lstat(name, &st) != 0 && errno == ENOENT)
            folder_warn(s->f, name, "left out, because it has vanished");
        else
            folder_report(s->f, FOLDER_FAILED, name, "restic cannot read it", 0);
    }
    if (!is_explained || s->restic->messages.failed)
        folder_report(s->f, FOLDER_FAILED, s->path, "restic cannot read some of its files", 0);
}

static uint64_t count_of(const json_t *summary, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(summary, name));
}

static int take_summary(const struct restic *r, char **id, struct dsdn_error *error)
{
    const char *text = r->output.len ? r->output.bytes : NULL;
    json_t *summary = next_message(&text, "summary");
    const char *found = json_string_value(json_object_get(summary, "snapshot_id"));
    *id = found ? strdup(found) : NULL;
    r->f->totals.copied += count_of(summary, "files_new") + count_of(summary, "files_changed");
    r->f->totals.unchanged += count_of(summary, "files_unmodified");
    json_decref(summary);
    return *id ? DSDN_OK : dsdn_fail(error, DSDN_E_IO, "restic has not named its snapshot");
}

/* Snapshots are told apart by tags, because a tag may not hold every path, and the host's name may change. */
static const char *tag_of(const char *path, const char *kind, char tag[TAG_CAP])
{
    uint8_t hash[32];
    dsdn_sha256(path, strlen(path), hash);
    (void)snprintf(tag, TAG_CAP, "--tag=%s-%016" PRIx64, kind, dsdn_load64(hash));
    return tag;
}

/* parent NULL: all files are read. */
static int store_tree(const struct source *s, const char *parent, char **id, struct dsdn_error *error)
{
    char tag[TAG_CAP];
    const char *arguments[] = {"backup",    "--json", tag_of(s->path, "files", tag),   "--exclude-file",
                               s->excluded, s->path,  parent ? "--parent" : "--force", parent,
                               NULL};
    int rc = restic_run(s->restic, "/", arguments, error);
    if (rc && (s->f->stopped || s->restic->status != SOME_FILES_FAILED)) return rc;
    if (rc) report_unread(s);
    return take_summary(s->restic, id, error);
}

/* ---- databases ---- */

static int copy_database(const struct source *s, int fd, const char *path, struct dsdn_error *error)
{
    struct folder_tree copies = {.path = s->copies, .fd = -1};
    char target[3 * PATH_MAX];
    const char *leaf;
    if (strlen(path) > BUCKET_KEY_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the database's path is too long for a copy");
    (void)snprintf(target, sizeof target, "%s%s", s->copies, path);
    int rc = folder_tree_enter(&copies, path + 1, true, &leaf, error);
    folder_tree_close(&copies);
    return rc ? rc : backup_sqlite_copy_to(fd, target, error);
}

static bool copy_if_busy(struct source *s, const struct folder_item *item)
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

static int store_databases(struct source *s, char **id, struct dsdn_error *error)
{
    char tag[TAG_CAP];
    const char *arguments[] = {"backup", "--json", "--force", tag_of(s->path, "databases", tag), ".", NULL};
    bool has_copies = false;
    int rc = dsdn_remove_tree(s->copies, error);
    if (!rc && mkdir(s->copies, 0700) != 0) rc = dsdn_fail_errno(error, errno, "creating %.200s", s->copies);
    for (size_t i = 0; i < s->items.cnt && !rc; i++) {
        if (!s->items.items[i].todo) continue;
        has_copies |= copy_if_busy(s, &s->items.items[i]);
        rc = folder_turn(s->f, error);
    }
    if (!rc && has_copies) rc = restic_run(s->restic, s->copies, arguments, error);
    if (!rc && has_copies) rc = take_summary(s->restic, id, error);
    (void)dsdn_remove_tree(s->copies, NULL); /* otherwise the next backup does */
    return rc;
}

/* ---- one path ---- */

static void rehearse(const struct source *s)
{
    char path[2 * PATH_MAX];
    for (size_t i = 0; i < s->items.cnt; i++) {
        (void)snprintf(path, sizeof path, "%s%s", s->prefix, s->items.items[i].file.name);
        folder_report(s->f, FOLDER_UPLOAD, path, NULL, s->items.items[i].file.size);
    }
}

static int store(struct source *s, const struct backup_result *earlier, struct backup_result *result,
                 struct dsdn_error *error)
{
    int rc = scan(s, error);
    if (rc) return rc;
    result->has_files = has_files(s);
    if (earlier->has_files && !result->has_files && !s->f->options.force)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "all its files are gone, so the backup keeps them; if that is meant, use --force once");
    if (s->f->options.dry_run) {
        rehearse(s);
        return DSDN_OK;
    }
    rc = find_databases(s, error);
    if (!rc) rc = write_excluded(s, error);
    if (!rc)
        rc = store_tree(s, earlier->altered || earlier->gap_cnt ? NULL : earlier->tree, &result->tree, error);
    return rc ? rc : store_databases(s, &result->databases, error);
}

static void keep_last_copy(const struct backup_result *earlier, struct backup_result *result)
{
    result->tree = earlier->tree ? strdup(earlier->tree) : NULL;
    result->databases = earlier->databases ? strdup(earlier->databases) : NULL;
    result->has_files = earlier->has_files;
}

int restic_back_up(struct restic *r, const struct backup_result *earlier, struct backup_result *result,
                   struct dsdn_error *error)
{
    static const struct backup_result none;
    struct source s = {.restic = r, .f = r->f, .path = result->path};
    if (!earlier || strcmp(earlier->path, result->path) != 0) earlier = &none;
    (void)snprintf(s.excluded, sizeof s.excluded, "%s/excluded", r->dir);
    (void)snprintf(s.copies, sizeof s.copies, "%s/databases", r->dir);
    folder_tree_init(&s.tree, r->f, s.path);
    int rc = store(&s, earlier, result, error);
    folder_tree_close(&s.tree);
    folder_items_free(&s.items);
    folder_items_free(&s.unlisted);
    if (!result->tree) keep_last_copy(earlier, result);
    return folder_excuse(r->f, s.path, rc, error);
}

/* Packs are written again only if much of the repository is unused, since the old ones stay locked. */
int restic_forget(struct restic *r, const struct backup_plan *plan, struct dsdn_error *error)
{
    struct word_list words = {0};
    char tag[TAG_CAP];
    word_list_extend(&words,
                     (const char *[]){"forget", "--group-by=tags", "--prune", "--max-unused=25%", NULL});
    word_list_add(&words, "--keep-within=%" PRIu64 "h", MAX(plan->keep_ms, BACKUP_OVERDUE_MS) / HOUR_MS);
    for (size_t i = 0; i < plan->paths.cnt; i++) {
        word_list_add(&words, "%s", tag_of(plan->paths.items[i], "files", tag));
        word_list_add(&words, "%s", tag_of(plan->paths.items[i], "databases", tag));
    }
    int rc =
        words.failed ? backup_no_memory(error) : restic_run(r, "/", (const char *const *)words.items, error);
    word_list_free(&words);
    if (!rc || r->f->stopped) return rc;
    folder_warn(r->f, r->top->name, "old data stays in the repository: %s", error->message);
    return DSDN_OK;
}
