/* lineage.c: decides whether the files of a path continue those that the last run has stored.
 *
 * Any tree fails this if it differs from the stored one in a file that nothing has touched since that run,
 * because the run would have seen it.  Apart from that, the directory that was stored may change in any way.
 *
 * A copy, such as a restored tree or a new dump, must not have gone back in time.  It may lack a file only if
 * it has had it, which an unchanged file of the same age or newer shows.  A tree that is made anew for each
 * run, such as a container's checkout, can never show that, and so may lack fewer than half of the files. */
#include "products/storage/client/backup/writer.h"

#include "products/storage/client/backup/contents.h"
#include "products/storage/client/folders/backup.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

struct tracing {
    struct backup_scan *scan;
    const struct backup_result *earlier;
    int64_t reached_ms; /* the stored tree was at least so far when its run began */
    uint64_t *added;    /* sorted patterns of the names that are not stored */
    size_t added_cnt;

    bool has_old_file; /* a stored one that was here before that run */
    uint64_t stored_cnt, same_cnt, lost_cnt;
    int64_t newest_same_ms;
    const struct folder_file *untouched, *older, *newest_lost, *newest_shrunk; /* stored files, or NULL */
};

static int64_t ms_of(struct timespec time)
{
    return MAX(MIN((int64_t)time.tv_sec, INT64_MAX / 2000), INT64_MIN / 2000) * 1000 + time.tv_nsec / 1000000;
}

uint64_t backup_place_identity(const char *path)
{
    char folder[PATH_MAX];
    struct stat st;
    (void)snprintf(folder, sizeof folder, "%s", path);
    char *slash = strrchr(folder, '/');
    if (slash && stat(folder, &st) == 0 && !S_ISDIR(st.st_mode)) slash[1] = 0;
    return folder_tree_identity(&(struct folder_tree){.path = folder});
}

bool backup_was_born_before(const char *path, uint64_t time_ms)
{
    struct statx st;
    if (statx(AT_FDCWD, path, 0, STATX_BTIME | STATX_CTIME, &st) != 0) return false;
    const struct statx_timestamp born = st.stx_mask & STATX_BTIME ? st.stx_btime : st.stx_ctime;
    return ms_of((struct timespec){born.tv_sec, born.tv_nsec}) <= (int64_t)time_ms;
}

/* ---- names with dates ---- */

/* A hash of the name without its digits, so that today's dump takes the place of yesterday's. */
static uint64_t pattern_of(const char *name)
{
    uint64_t hash = 0;
    for (; *name; name++)
        if (*name < '0' || *name > '9') hash = (hash ^ (uint8_t)*name) * UINT64_C(0x100000001b3);
    return hash;
}

static int compare_patterns(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

static int list_added(struct tracing *t, struct dsdn_error *error)
{
    const struct backup_scan *s = t->scan;
    t->added = calloc(s->items.cnt + 1, sizeof *t->added);
    if (!t->added) return backup_no_memory(error);
    for (size_t i = 0; i < s->items.cnt; i++) {
        const struct folder_file *file = &s->items.items[i].file;
        if (S_ISREG(file->mode) && file->size && ms_of(file->time) >= t->reached_ms &&
            !folder_items_find(&s->stored, file->name))
            t->added[t->added_cnt++] = pattern_of(file->name);
    }
    qsort(t->added, t->added_cnt, sizeof *t->added, compare_patterns);
    return DSDN_OK;
}

static bool has_successor(const struct tracing *t, const char *name)
{
    const uint64_t pattern = pattern_of(name);
    return bsearch(&pattern, t->added, t->added_cnt, sizeof pattern, compare_patterns) != NULL;
}

/* ---- one file ---- */

static void keep_newest(const struct folder_file **newest, const struct folder_file *file)
{
    if (!*newest || ms_of(file->time) > ms_of((*newest)->time)) *newest = file;
}

/* A change shows in the ctime of the file, or if it is missing in that of the nearest folder.  A folder that
 * was moved into place has a new ctime, and so has the one above it.  This cuts `path`. */
static bool is_untouched(const struct tracing *t, char *path)
{
    bool is_first = true, child_is_new = false;
    for (char *slash;; *slash = 0) {
        struct stat st;
        if (lstat(path, &st) == 0) {
            bool is_new = ms_of(st.st_ctim) >= t->reached_ms;
            if (is_new && (is_first || child_is_new)) return false;
            is_first = false;
            child_is_new = is_new;
        }
        slash = strrchr(path, '/');
        if (slash == path || strlen(path) <= strlen(t->scan->result->path)) return !is_first;
    }
}

/* The stored copy of a database also has what is only in its write-ahead log, and may be far larger. */
static bool has_write_ahead_log(const struct tracing *t, const char *path)
{
    char log[BACKUP_PATH_CAP + sizeof "-wal"], real[PATH_MAX];
    struct stat st;
    (void)snprintf(log, sizeof log, "%s-wal", t->scan->tree.is_file && realpath(path, real) ? real : path);
    return lstat(log, &st) == 0 && st.st_size > 0;
}

static void trace_file(struct tracing *t, const struct folder_file *stored, char *path)
{
    const struct folder_item *item = folder_items_find(&t->scan->items, stored->name);
    const struct folder_file *now = item && S_ISREG(item->file.mode) ? &item->file : NULL;
    const int64_t stored_ms = ms_of(stored->time);
    t->stored_cnt++;
    if (now && !t->has_old_file) t->has_old_file = backup_was_born_before(path, t->earlier->begun_ms);
    if (now && folder_time_same(now->time, stored->time) &&
        (now->size > stored->size / 2 || has_write_ahead_log(t, path))) {
        t->same_cnt++;
        t->newest_same_ms = MAX(t->newest_same_ms, stored_ms);
        return;
    }
    if (now && ms_of(now->time) < stored_ms) t->older = stored;
    if (now ? now->size <= stored->size / 2 : !has_successor(t, stored->name)) {
        t->lost_cnt++;
        keep_newest(&t->newest_lost, stored);
    }
    if (now && now->size < stored->size) keep_newest(&t->newest_shrunk, stored);
    /* After a gap, the bucket may have an older version than that run has seen. */
    if (!t->untouched && !t->earlier->gap_cnt && !t->earlier->altered && is_untouched(t, path))
        t->untouched = stored;
}

/* ---- the path ---- */

static bool is_evidence(const struct tracing *t, const struct folder_file *stored, const char *path)
{
    const struct backup_scan *s = t->scan;
    if (!S_ISREG(stored->mode) || !stored->size || (s->tree.is_file && *stored->name)) return false;
    if (!backup_size_counts(path) || strstr(path, RESTIC_REPLACEMENT)) return false;
    return !folder_items_covering(&s->unlisted, stored->name) &&
           (s->tree.is_file || !folder_excluded(s->f, stored->name)) &&
           backup_record_find(s->record, path) == t->earlier;
}

/* The clock alone would not do: a file system's snapshot is older than the run that reads it. */
static int64_t find_reached_ms(const struct tracing *t)
{
    const struct folder_items *stored = &t->scan->stored;
    int64_t reached_ms = 0;
    for (size_t i = 0; i < stored->cnt; i++) {
        const int64_t ms = ms_of(stored->items[i].file.time);
        if (ms <= (int64_t)t->earlier->begun_ms) reached_ms = MAX(reached_ms, ms);
    }
    return reached_ms;
}

static void name_doubt(const struct tracing *t, const struct folder_file *file, const char *what,
                       struct backup_lineage *lineage)
{
    char path[BACKUP_PATH_CAP];
    (void)snprintf(lineage->doubt, sizeof lineage->doubt, "%.150s %.100s",
                   backup_scan_absolute(t->scan, file->name, path), what);
}

static bool lacks_files(const struct tracing *t)
{
    if (!t->newest_lost) return false;
    if (!t->same_cnt && t->earlier->arrival == BACKUP_ARRIVAL_REMADE) return 2 * t->lost_cnt >= t->stored_cnt;
    return t->lost_cnt > t->same_cnt || ms_of(t->newest_lost->time) > t->newest_same_ms;
}

static void describe_changes(const struct tracing *t, struct backup_lineage *lineage)
{
    char path[BACKUP_PATH_CAP];
    lineage->has_unchanged = t->same_cnt > 0;
    lineage->has_changed = t->same_cnt < t->stored_cnt || t->added_cnt;
    if (t->newest_shrunk && ms_of(t->newest_shrunk->time) > t->newest_same_ms)
        (void)snprintf(lineage->shrunk, sizeof lineage->shrunk, "%.150s",
                       backup_scan_absolute(t->scan, t->newest_shrunk->name, path));
}

static void conclude(const struct tracing *t, struct backup_lineage *lineage)
{
    const bool is_copy = !lineage->is_same_place || !t->has_old_file;
    if (is_copy && t->older)
        name_doubt(t, t->older, "is older than its stored copy", lineage);
    else if (t->untouched)
        name_doubt(t, t->untouched, "differs from the last backup, although nothing has changed it since",
                   lineage);
    else if (is_copy && lacks_files(t))
        name_doubt(t, t->newest_lost, "is missing or has lost most of its bytes", lineage);
    else if (!lineage->is_same_place && t->scan->lacks_stored)
        (void)snprintf(lineage->doubt, sizeof lineage->doubt,
                       "its files cannot be compared with the stored ones");
}

int backup_trace_lineage(struct backup_scan *s, const struct backup_result *earlier,
                         struct backup_lineage *lineage, struct dsdn_error *error)
{
    struct tracing t = {.scan = s, .earlier = earlier};
    char path[BACKUP_PATH_CAP];
    lineage->is_same_place = backup_place_identity(earlier->path) == earlier->identity;
    if (lineage->is_same_place && !earlier->run) return DSDN_OK; /* release 0.4.0 has recorded no more */
    int rc = backup_scan_stored(s, error);
    t.reached_ms = find_reached_ms(&t);
    if (!rc) rc = list_added(&t, error);
    for (size_t i = 0; i < s->stored.cnt && !rc; i++) {
        const struct folder_file *stored = &s->stored.items[i].file;
        if (is_evidence(&t, stored, backup_scan_absolute(s, stored->name, path)))
            trace_file(&t, stored, path);
        rc = folder_work(s->f, FOLDER_ITEM_WORK, error);
    }
    if (!rc) describe_changes(&t, lineage);
    if (!rc) conclude(&t, lineage);
    free(t.added);
    return rc;
}
