/* guard.c: tells files that were deleted from files that cannot be seen tonight.
 *
 * The record says which directory a path was, and where file systems were mounted.  If that has changed and
 * most of the stored files are missing, they keep their last copy until they are back or --force is given.
 * Only a container's file system may vanish without that (containers.h). */
#include "products/storage/client/backup/scan.h"

#include "products/storage/client/backup/containers.h"
#include "products/storage/client/backup/contents.h"
#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/database.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define UNMOUNTED                                                                                            \
    "a file system was mounted here at an earlier backup; mount it, or use --force once to do without its files"
#define KEPT "so the backup keeps them; if that is meant, use --force once"

/* What is known of the last backup. */
struct memory {
    uint64_t identity;
    bool was_mount; /* the path itself, if the record does not name its disk */
    struct word_list mounts;
    size_t certain_cnt; /* the first so many mounts had files, even if the bucket has lost them */
};

static bool is_mount(const char *path)
{
    return folder_tree_is_mount(&(struct folder_tree){.path = path}) || folder_is_mount_root(AT_FDCWD, path);
}

/* The mount point that a path is on, for free(). */
static char *disk_of(const char *real_path)
{
    char *path = strdup(real_path);
    while (path && path[1] && !is_mount(path)) {
        char *slash = strrchr(path, '/');
        slash[slash == path] = 0;
    }
    return path;
}

/* ---- the last backup ---- */

/* For each folder, the newest result that covers it counts. */
static void recall_mounts(const struct backup_scan *s, struct word_list *mounts)
{
    const struct backup_record *record = s->record;
    for (size_t i = 0; i < record->result_cnt; i++) {
        const struct backup_result *result = &record->results[i];
        for (size_t k = 0; k <= result->mounts.cnt; k++) {
            const char *mount = k < result->mounts.cnt ? result->mounts.items[k]
                                : result->bytes        ? result->disk
                                                       : NULL;
            if (mount && folder_path_within(mount, s->result->path) &&
                backup_record_find(record, mount) == result)
                word_list_add(mounts, "%s", mount);
        }
    }
}

/* Until release 0.3.0, only the plain engine's state in the home had these. */
static void recall_from_home(struct backup_scan *s, struct memory *m)
{
    struct folder_state state = {.cnt = 0};
    char path[BACKUP_PATH_CAP];
    folder_state_load(s->f, &s->place, &(struct folder_source){s->result->path, "", -1}, 1, &state);
    m->identity = state.root;
    for (size_t i = 0; i < state.cnt; i++)
        if (state.records[i]->flags & FOLDER_RECORD_MOUNT)
            word_list_add(&m->mounts, "%s", backup_scan_absolute(s, state.records[i]->name, path));
    folder_state_free(&state);
}

/* Whoever unmounts an overlay but keeps its folder may want it again. */
static void recall_overlays(const struct backup_scan *s, struct word_list *mounts)
{
    struct stat st;
    for (size_t i = 0; i < s->earlier->overlays.cnt; i++) {
        const char *overlay = s->earlier->overlays.items[i];
        if (lstat(overlay, &st) == 0 || backup_is_in_fstab(overlay)) word_list_add(mounts, "%s", overlay);
    }
}

static int recall(struct backup_scan *s, struct memory *m, struct dsdn_error *error)
{
    m->identity = s->earlier->identity;
    recall_mounts(s, &m->mounts);
    recall_overlays(s, &m->mounts);
    m->certain_cnt = m->mounts.cnt;
    if (!s->earlier->has_survey) recall_from_home(s, m);
    m->was_mount = backup_paths_cover(&m->mounts, s->result->path);
    return m->mounts.failed ? backup_no_memory(error) : DSDN_OK;
}

/* ---- the whole path ---- */

static bool is_forced(const struct backup_scan *s)
{
    s->result->forced |= s->f->options.force;
    return s->f->options.force;
}

static bool seems_unmounted(struct folder_overlap overlap, bool had_files)
{
    return folder_seems_unmounted(overlap) || (had_files && !overlap.shared);
}

static int guard_path(struct backup_scan *s, const struct memory *m, struct dsdn_error *error)
{
    const struct backup_result *earlier = s->earlier, *now = s->result;
    bool is_empty = !backup_scan_has_files(s, ""), is_another = now->identity != m->identity;
    bool has_other_disk =
        earlier->disk ? strcmp(earlier->disk, now->disk) != 0 : m->was_mount && !is_mount(now->path);
    if (!is_empty && !is_another && !has_other_disk) return DSDN_OK;
    int rc = backup_scan_stored(s, error);
    if (rc) return rc;
    const struct folder_overlap overlap = folder_overlap_of(&s->items, &s->stored, "");
    bool had_files = overlap.missing || earlier->bytes || earlier->has_files;
    if (is_empty && had_files && !is_forced(s))
        return dsdn_fail(error, DSDN_E_USAGE, "all its files are gone, " KEPT);
    if (has_other_disk && seems_unmounted(overlap, earlier->bytes) && !is_forced(s))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "it is no longer on the file system that was mounted at %.120s and lacks most of its files, " KEPT,
            earlier->disk ? earlier->disk : now->path);
    if (is_another && folder_seems_replaced(overlap) && !is_forced(s))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "it is another folder now and has none of the %" PRIu64 " stored files, " KEPT,
                         overlap.missing);
    return DSDN_OK;
}

/* ---- file systems below it ---- */

/* Removes the final slash.  A link that has replaced a folder further up is held with it, since a restore
 * could not have both. */
static void widen_to_obstacle(const struct backup_scan *s, char *folder)
{
    for (char *slash = strchr(folder, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        if (!slash[1] || folder_items_find(&s->items, folder)) return;
        *slash = '/';
    }
}

int backup_guard_hold(struct backup_scan *s, char *folder, struct dsdn_error *error)
{
    char path[BACKUP_PATH_CAP];
    size_t cnt = 0;
    widen_to_obstacle(s, folder);
    const size_t len = strlen(folder);
    for (size_t i = 0; i < s->items.cnt; i++) {
        const char *name = s->items.items[i].file.name;
        if (strncmp(name, folder, len) == 0 && (!name[len] || name[len] == '/'))
            free((void *)name);
        else
            s->items.items[cnt++] = s->items.items[i];
    }
    s->items.cnt = cnt;
    word_list_add(&s->held, "%s", backup_scan_absolute(s, folder, path));
    return folder_items_leave_out(&s->items, (struct folder_file){.name = folder, .mode = S_IFDIR}, true,
                                  error);
}

/* What a program has written into the bare mount point must not replace the disk's files. */
static int guard_mount(struct backup_scan *s, const char *mount, bool had_files, struct dsdn_error *error)
{
    char name[FOLDER_KEY_CAP];
    if (!backup_scan_folder_name(s, mount, name) || backup_scan_excludes_all(s, name)) return DSDN_OK;
    if (backup_is_container_path(mount)) return DSDN_OK;
    const struct folder_item *folder = folder_items_find(&s->items, name);
    if (folder && folder->is_mount) return DSDN_OK;
    int rc = backup_scan_stored(s, error);
    if (rc || !seems_unmounted(folder_overlap_of(&s->items, &s->stored, name), had_files) || is_forced(s))
        return rc;
    word_list_add(&s->result->mounts, "%s", mount);
    if (backup_paths_cover(&s->held, mount)) return DSDN_OK;
    folder_report(s->f, FOLDER_FAILED, mount, UNMOUNTED, 0);
    return backup_guard_hold(s, name, error);
}

static int guard_folder(struct backup_scan *s, struct dsdn_error *error)
{
    struct memory m = {0};
    s->result->identity = folder_tree_identity(&s->tree);
    s->result->disk = disk_of(s->real_path);
    int rc = s->result->disk ? recall(s, &m, error) : backup_no_memory(error);
    if (!rc) rc = guard_path(s, &m, error);
    for (size_t i = 0; i < m.mounts.cnt && !rc; i++)
        rc = guard_mount(s, m.mounts.items[i], i < m.certain_cnt, error);
    if (!rc) rc = backup_guard_databases(s, error);
    if (s->held.cnt) folder_items_sort(&s->unlisted);
    word_list_free(&m.mounts);
    return rc;
}

/* ---- the result ---- */

static void describe_items(const struct backup_scan *s)
{
    static const struct folder_items nothing;
    struct backup_result *result = s->result;
    char path[BACKUP_PATH_CAP];
    result->has_survey = true;
    result->has_files = s->restic && backup_scan_has_files(s, "");
    for (size_t i = 0; i < s->items.cnt; i++) {
        const struct folder_item *item = &s->items.items[i];
        bool counts =
            S_ISREG(item->file.mode) && backup_size_counts(s->tree.is_file ? result->path : item->file.name);
        result->files += counts;
        result->bytes += counts ? item->file.size : 0;
        if (!item->is_mount || !folder_overlap_of(&s->items, &nothing, item->file.name).added) continue;
        if (backup_is_container_path(backup_scan_absolute(s, item->file.name, path))) continue;
        word_list_add(backup_is_overlay(path) ? &result->overlays : &result->mounts, "%s", path);
    }
}

int backup_guard(struct backup_scan *s, struct dsdn_error *error)
{
    if (s->tree.is_file && s->earlier->disk && s->earlier->bytes && !is_forced(s))
        return dsdn_fail(error, DSDN_E_USAGE, "a file has replaced this folder and its files, " KEPT);
    int rc = s->tree.is_file ? DSDN_OK : guard_folder(s, error);
    if (rc) return rc;
    describe_items(s);
    bool has_failed = s->held.failed || s->result->mounts.failed || s->result->overlays.failed;
    return has_failed ? backup_no_memory(error) : DSDN_OK;
}

static void check_still_mounted(const struct backup_scan *s, const char *mount, const char *affected)
{
    if (mount[1] && !backup_paths_cover(&s->held, mount) && !is_mount(mount))
        folder_report(s->f, FOLDER_FAILED, affected, "its file system was unmounted during the backup", 0);
}

void backup_guard_after(const struct backup_scan *s)
{
    const struct backup_result *result = s->result;
    if (result->disk) check_still_mounted(s, result->disk, result->path);
    for (size_t i = 0; i < result->mounts.cnt; i++)
        check_still_mounted(s, result->mounts.items[i], result->mounts.items[i]);
}

static bool replace_words(struct word_list *list, const struct word_list *with)
{
    word_list_free(list);
    word_list_extend(list, (const char *const *)with->items);
    return !list->failed;
}

int backup_guard_keep_earlier(const struct backup_scan *s, struct dsdn_error *error)
{
    const struct backup_result *earlier = s->earlier;
    struct backup_result *result = s->result;
    result->has_survey = earlier->has_survey;
    result->has_files = earlier->has_files;
    result->files = earlier->files;
    result->bytes = earlier->bytes;
    result->identity = earlier->identity;
    free(result->disk);
    result->disk = earlier->disk ? strdup(earlier->disk) : NULL;
    word_list_free(&result->mounts);
    recall_mounts(s, &result->mounts);
    backup_inherit_db_gaps(s, true);
    bool is_copied = !result->db_gaps.failed && replace_words(&result->left_out, &earlier->left_out) &&
                     replace_words(&result->told, &earlier->told) &&
                     replace_words(&result->overlays, &earlier->overlays);
    return is_copied && !result->mounts.failed && !result->disk == !earlier->disk ? DSDN_OK
                                                                                  : backup_no_memory(error);
}
