/* omissions.c: names each folder whose content is not stored, and gives the scan's other warnings.
 *
 * A warning that comes every night is soon ignored.  So the result keeps a hash of each *fact*, a name with
 * what was found there, and a night reports only the facts that the record lacks. */
#include "products/storage/client/backup/scan.h"

#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/plan.h"
#include "log/array.h"
#include "log/hash.h"

#include <inttypes.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* In a record.  Further facts are reported each night, and further folders are not listed. */
enum { FACTS_MAX = 32 << 10, LEFT_OUT_BYTES_MAX = 256 << 10 };

/* Records hold hashes of these numbers. */
enum fact_kind {
    FACT_WARNING = 1,
    FACT_EXCLUDED = 2,
    FACT_LINK = 3,
    FACT_OTHER_LINKS = 4,
    FACT_MOUNT = 5,
    FACT_EMPTY_MOUNT = 6,
    FACT_NOT_MOUNTED = 7,
    FACT_MOVED = 8,
};

struct naming {
    struct backup_scan *scan;
    uint64_t *known; /* sorted */
    size_t known_cnt, known_cap;
    size_t fact_cnt, left_out_bytes; /* that the new record has so far */
    struct folder_items other_links; /* to a file outside the backup, or to nothing */
};

/* ---- facts ---- */

static uint64_t fact_of(enum fact_kind kind, const char *name)
{
    uint8_t hash[32];
    dsdn_sha256(name, strlen(name), hash);
    return dsdn_load64(hash) + kind;
}

static int compare_facts(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

static int recall_result(struct naming *n, const struct backup_result *result, struct dsdn_error *error)
{
    const char *path = n->scan->result->path;
    bool is_replaced = folder_path_within(result->path, path);
    if (!is_replaced) {
        n->fact_cnt += result->told.cnt;
        for (size_t i = 0; i < result->left_out.cnt; i++)
            n->left_out_bytes += strlen(result->left_out.items[i]);
    }
    if (!result->told.cnt || (!is_replaced && !folder_path_within(path, result->path))) return DSDN_OK;
    if (!ARRAY_RESERVE(n->known, n->known_cap, n->known_cnt + result->told.cnt))
        return backup_no_memory(error);
    for (size_t i = 0; i < result->told.cnt; i++)
        n->known[n->known_cnt++] = strtoull(result->told.items[i], NULL, 16);
    return DSDN_OK;
}

static bool is_known(const struct naming *n, uint64_t fact)
{
    return n->known_cnt && bsearch(&fact, n->known, n->known_cnt, sizeof fact, compare_facts);
}

/* Returns whether it is new. */
static bool note(struct naming *n, uint64_t fact)
{
    if (n->fact_cnt++ < FACTS_MAX) word_list_add(&n->scan->result->told, "%" PRIx64, fact);
    return !is_known(n, fact);
}

static void tell(struct naming *n, enum fact_kind kind, const char *name, const char *text)
{
    if (note(n, fact_of(kind, name)) || n->scan->repeats_warnings) folder_warn(n->scan->f, name, "%s", text);
}

static void tell_left_out(struct naming *n, enum fact_kind kind, const char *path, const char *text)
{
    n->left_out_bytes += strlen(path);
    if (n->left_out_bytes <= LEFT_OUT_BYTES_MAX) word_list_add(&n->scan->result->left_out, "%s", path);
    tell(n, kind, path, text);
}

/* ---- patterns ---- */

static bool has_excluded_file(struct folder_items unlisted, const char *folder)
{
    for (size_t i = 0; i < unlisted.cnt; i++)
        if (unlisted.items[i].is_excluded && !strchr(unlisted.items[i].file.name + strlen(folder), '/'))
            return true;
    return false;
}

/* A folder of logs that is empty tonight is no news when it fills again. */
static void name_if_emptied(struct naming *n, const char *folder)
{
    const struct backup_scan *s = n->scan;
    char path[BACKUP_PATH_CAP];
    if (backup_scan_has_files(s, folder)) return;
    const struct folder_items unlisted = folder_items_below(&s->unlisted, folder);
    const uint64_t fact = fact_of(FACT_EXCLUDED, backup_scan_absolute(s, folder, path));
    bool excludes_all = backup_scan_excludes_all(s, folder);
    if (excludes_all || has_excluded_file(unlisted, folder))
        tell(n, FACT_EXCLUDED, path, "stored without files, because the patterns exclude them all");
    else if (is_known(n, fact))
        note(n, fact);
    for (size_t i = 0; excludes_all && i < unlisted.cnt; i++) unlisted.items[i].implied = true;
}

static bool names_folder(const char *name)
{
    return *name && name[strlen(name) - 1] == '/';
}

static void name_excluded(struct naming *n)
{
    const struct backup_scan *s = n->scan;
    char path[BACKUP_PATH_CAP];
    for (size_t i = 0; i < s->unlisted.cnt; i++) {
        const struct folder_item *item = &s->unlisted.items[i];
        if (item->is_excluded && !item->implied && names_folder(item->file.name))
            tell(n, FACT_EXCLUDED, backup_scan_absolute(s, item->file.name, path),
                 "left out, because a pattern excludes this folder");
    }
}

/* ---- links ---- */

static const char *describe_link(const char *path, char text[BACKUP_PATH_CAP])
{
    char target[PATH_MAX];
    ssize_t len = readlink(path, target, sizeof target);
    (void)snprintf(text, BACKUP_PATH_CAP,
                   "only the link is stored, because no path of the backup has its target %.*s",
                   len < 0 ? 0 : (int)len, target);
    return text;
}

/* The scan shows what its own path stores.  In another path, the same patterns apply from that path. */
static bool stores_target(const struct backup_scan *s, const char *target, bool is_folder)
{
    char name[BACKUP_PATH_CAP];
    for (size_t i = 0; i < s->real_paths->cnt; i++) {
        const char *top = s->real_paths->items[i];
        if (!folder_path_within(target, top)) continue;
        const char *rest = target + strlen(top);
        rest += *rest == '/';
        if (!*rest) return true;
        if (snprintf(name, sizeof name, "%s%s", rest, is_folder ? "/" : "") >= FOLDER_KEY_CAP) continue;
        const bool is_own = strcmp(top, s->real_path) == 0;
        if (is_own ? folder_items_find(&s->items, name) != NULL : !folder_excluded(s->f, name)) return true;
    }
    return false;
}

static int name_link(struct naming *n, const struct folder_item *link, struct dsdn_error *error)
{
    char path[BACKUP_PATH_CAP], target[PATH_MAX], text[BACKUP_PATH_CAP];
    struct stat st;
    bool exists =
        realpath(backup_scan_absolute(n->scan, link->file.name, path), target) && stat(target, &st) == 0;
    if (exists && stores_target(n->scan, target, S_ISDIR(st.st_mode))) return DSDN_OK;
    bool is_folder = exists ? S_ISDIR(st.st_mode) : is_known(n, fact_of(FACT_LINK, path));
    if (!is_folder) return folder_items_add(&n->other_links, *link, error);
    tell_left_out(n, FACT_LINK, path, describe_link(path, text));
    return DSDN_OK;
}

/* /etc alone has hundreds of these, so they are one fact, and only those that replace content are named. */
static int name_other_links(struct naming *n, struct dsdn_error *error)
{
    struct backup_scan *s = n->scan;
    char path[BACKUP_PATH_CAP], text[BACKUP_PATH_CAP], folder[FOLDER_KEY_CAP];
    uint64_t all = 0;
    for (size_t i = 0; i < n->other_links.cnt; i++)
        all += fact_of(FACT_OTHER_LINKS, n->other_links.items[i].file.name);
    if (!all || !note(n, all)) return DSDN_OK;
    int rc = backup_scan_stored(s, error);
    for (size_t i = 0; i < n->other_links.cnt && !rc; i++) {
        const char *name = n->other_links.items[i].file.name;
        const struct folder_item *before = folder_items_find(&s->stored, name);
        backup_scan_absolute(s, name, path);
        if (backup_scan_folder_name(s, path, folder) && folder_items_have_prefix(&s->stored, folder))
            tell_left_out(n, FACT_LINK, path, describe_link(path, text));
        else if (before && S_ISREG(before->file.mode))
            folder_warn(s->f, path, "%s", describe_link(path, text));
    }
    return rc;
}

/* ---- file systems ---- */

/* It may hide the folder's own files, or be the wrong disk. */
static int name_mount(struct naming *n, const char *folder, struct dsdn_error *error)
{
    struct backup_scan *s = n->scan;
    char path[BACKUP_PATH_CAP];
    enum fact_kind kind = backup_scan_has_files(s, folder) ? FACT_MOUNT : FACT_EMPTY_MOUNT;
    if (!note(n, fact_of(kind, backup_scan_absolute(s, folder, path)))) return DSDN_OK;
    int rc = backup_scan_stored(s, error);
    const struct folder_overlap overlap = folder_overlap_of(&s->items, &s->stored, folder);
    if (!rc && folder_seems_unmounted(overlap) && !backup_scan_excludes_all(s, folder))
        folder_warn(s->f, path,
                    "the file system that is mounted here lacks %" PRIu64 " of the files of the last backup",
                    overlap.missing);
    return rc;
}

/* The guard knows only the disks that a backup has seen. */
static void name_unmounted(struct naming *n)
{
    char line[BACKUP_PATH_CAP], path[BACKUP_PATH_CAP], name[FOLDER_KEY_CAP];
    FILE *table = setmntent("/etc/fstab", "r");
    if (!table) return;
    for (struct mntent entry; getmntent_r(table, &entry, line, sizeof line);) {
        if (!backup_scan_folder_name(n->scan, entry.mnt_dir, name)) continue;
        const struct folder_item *folder = folder_items_find(&n->scan->items, name);
        if (folder && !folder->is_mount)
            tell_left_out(
                n, FACT_NOT_MOUNTED, backup_scan_absolute(n->scan, name, path),
                "the file system that /etc/fstab has for it is left out, because it is not mounted");
    }
    endmntent(table);
}

/* ---- the path ---- */

static void pass_warnings(struct naming *n)
{
    const struct backup_scan *s = n->scan;
    char path[BACKUP_PATH_CAP];
    for (size_t i = 0; i + 1 < s->warnings.cnt; i += 2) {
        const char *name = s->warnings.items[i], *text = s->warnings.items[i + 1];
        if (names_folder(name))
            tell_left_out(n, FACT_WARNING, backup_scan_absolute(s, name, path), text);
        else
            tell(n, FACT_WARNING, name, text);
    }
}

static void name_path(struct naming *n)
{
    const struct backup_scan *s = n->scan;
    const char *path = s->result->path;
    if (!backup_scan_has_files(s, "")) tell(n, FACT_WARNING, path, "it has no files");
    if (strcmp(path, s->real_path) != 0 &&
        (note(n, fact_of(FACT_MOVED, s->real_path)) || s->repeats_warnings))
        folder_warn(s->f, path, "a link now leads from it to %s, which the backup takes in its place",
                    s->real_path);
}

static int name_item(struct naming *n, const struct folder_item *item, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (S_ISREG(item->file.mode)) return rc;
    if (S_ISLNK(item->file.mode)) rc = name_link(n, item, error);
    if (S_ISDIR(item->file.mode)) name_if_emptied(n, item->file.name);
    if (item->is_mount) rc = name_mount(n, item->file.name, error);
    return rc ? rc : folder_work(n->scan->f, FOLDER_ITEM_WORK, error);
}

static int name_all(struct naming *n, struct dsdn_error *error)
{
    const struct backup_scan *s = n->scan;
    int rc = DSDN_OK;
    name_path(n);
    pass_warnings(n);
    name_unmounted(n);
    for (size_t i = 0; i < s->items.cnt && !rc; i++) rc = name_item(n, &s->items.items[i], error);
    if (!rc) rc = name_other_links(n, error);
    if (rc) return rc;
    name_excluded(n);
    return s->result->told.failed || s->result->left_out.failed ? backup_no_memory(error) : DSDN_OK;
}

int backup_name_omissions(struct backup_scan *s, struct dsdn_error *error)
{
    struct naming n = {.scan = s};
    int rc = DSDN_OK;
    for (size_t i = 0; i < s->record->result_cnt && !rc; i++)
        rc = recall_result(&n, &s->record->results[i], error);
    if (n.known_cnt) qsort(n.known, n.known_cnt, sizeof *n.known, compare_facts);
    if (!rc) rc = name_all(&n, error);
    folder_items_free(&n.other_links);
    free(n.known);
    return rc;
}
