#include "products/storage/client/backup/scan.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- names ---- */

const char *backup_scan_absolute(const struct backup_scan *s, const char *name, char path[BACKUP_PATH_CAP])
{
    (void)snprintf(path, BACKUP_PATH_CAP, "%s%s", s->prefix, name);
    size_t len = strlen(path);
    if (len > 1 && path[len - 1] == '/') path[len - 1] = 0;
    return path;
}

bool backup_scan_folder_name(const struct backup_scan *s, const char *path, char name[FOLDER_KEY_CAP])
{
    size_t len = strlen(s->prefix);
    if (s->tree.is_file || strncmp(path, s->prefix, len) != 0 || !path[len]) return false;
    const char *slash = path[strlen(path) - 1] == '/' ? "" : "/";
    return snprintf(name, FOLDER_KEY_CAP, "%s%s", path + len, slash) < FOLDER_KEY_CAP;
}

bool backup_scan_has_files(const struct backup_scan *s, const char *folder)
{
    const struct folder_items content = folder_items_below(&s->items, folder);
    for (size_t i = 0; i < content.cnt; i++)
        if (!S_ISDIR(content.items[i].file.mode)) return true;
    return false;
}

bool backup_scan_excludes_all(const struct backup_scan *s, const char *folder)
{
    char any_name[BACKUP_PATH_CAP];
    (void)snprintf(any_name, sizeof any_name, "%s\x01", folder);
    return folder_excluded(s->f, any_name);
}

/* ---- the path as it is ---- */

struct listener {
    struct backup_scan *scan;
    struct folder_witness outer;
};

static void pass_failure(void *self, const char *name, const char *why)
{
    const struct listener *l = self;
    l->outer.failed(l->outer.self, name, why);
}

static void defer_warning(void *self, const char *name, const char *why)
{
    const struct listener *l = self;
    word_list_extend(&l->scan->warnings, (const char *[]){name, why, NULL});
}

static int list_items(struct backup_scan *s, const struct stat *st, struct dsdn_error *error)
{
    const struct folder_source source = {s->result->path, "", -1};
    int rc = folder_exclusions_open(
        s->f, (struct folder_scope){.local = &source, .local_cnt = 1, .place = &s->place}, error);
    if (rc) return rc;
    s->items.unlisted = &s->unlisted;
    rc = s->tree.is_file ? folder_items_add(&s->items, folder_item_of_stat(s->f, &s->tree, "", st), error)
                         : folder_scan(s->f, &s->tree, "", NULL, &s->items, error);
    folder_items_sort(&s->items);
    folder_items_sort(&s->unlisted);
    return rc ? rc : folder_exclusions_check(s->f, error);
}

static int open_path(struct backup_scan *s, struct stat *st, struct dsdn_error *error)
{
    const char *path = s->result->path;
    if (stat(path, st) != 0 || !realpath(path, s->real_path))
        return dsdn_fail_errno(error, errno, "opening it");
    if (!S_ISDIR(st->st_mode) && !S_ISREG(st->st_mode))
        return dsdn_fail(error, DSDN_E_USAGE, "it is neither a file nor a folder");
    s->tree.is_file = S_ISREG(st->st_mode);
    (void)snprintf(s->prefix, sizeof s->prefix, "%s%s", path, s->tree.is_file || !path[1] ? "" : "/");
    s->place = *s->top;
    s->place.is_folder = true;
    int len = snprintf(s->place.key, sizeof s->place.key, "%s", s->prefix + 1);
    s->place.exists = s->place.bucket && len <= BUCKET_KEY_MAX;
    return DSDN_OK;
}

int backup_scan_path(struct backup_scan *s, struct dsdn_error *error)
{
    static const struct backup_result none;
    const struct backup_result *covering = backup_record_find(s->record, s->result->path);
    struct listener listener = {s, s->f->witness};
    struct timespec now;
    clock_gettime(CLOCK_REALTIME_COARSE, &now); /* no file gets an earlier time from now on */
    s->result->begun_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    s->earlier = covering && strcmp(covering->path, s->result->path) == 0 ? covering : &none;
    folder_tree_init(&s->tree, s->f, s->result->path);
    int rc = open_path(s, &s->opened, error);
    if (rc) return rc;
    s->f->witness = (struct folder_witness){&listener, pass_failure, defer_warning};
    rc = list_items(s, &s->opened, error);
    s->f->witness = listener.outer;
    return rc || !s->warnings.failed ? rc : backup_no_memory(error);
}

void backup_scan_free(struct backup_scan *s)
{
    folder_exclusions_close(s->f);
    folder_tree_close(&s->tree);
    folder_items_free(&s->items);
    folder_items_free(&s->unlisted);
    folder_items_free(&s->stored);
    word_list_free(&s->warnings);
    word_list_free(&s->held);
    backup_free_databases(s);
}

/* ---- the path as it was ---- */

/* A snapshot that restic has lost must not stop the backup that replaces it. */
static int list_with_restic(struct backup_scan *s, struct dsdn_error *error)
{
    if (!s->record->result_cnt) return DSDN_OK;
    int rc = s->restic->is_open ? DSDN_OK : restic_open(s->restic, false, error);
    if (!rc) rc = restic_list(s->restic, s->record, s->result->path, &s->stored, error);
    if (rc != DSDN_E_IO || s->f->stopped) return rc;
    folder_warn(s->f, s->result->path, "it cannot be compared with its last backup: %s", error->message);
    s->lacks_stored = true;
    return DSDN_OK;
}

int backup_scan_stored(struct backup_scan *s, struct dsdn_error *error)
{
    if (s->has_stored) return DSDN_OK;
    s->has_stored = true;
    return s->restic ? list_with_restic(s, error) : folder_index(s->f, &s->place, false, &s->stored, error);
}
