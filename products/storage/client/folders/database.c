#include "products/storage/client/folders/database.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define MAGIC "SQLite format 3"

enum { LOCKS_AT = 1 << 30, LOCKS_LEN = 512, SUFFIX_CAP = sizeof "-journal" };

const char *const FOLDER_COMPANIONS[FOLDER_COMPANION_CNT] = {"-wal", "-journal", "-shm"};

bool folder_is_database(int fd)
{
    char start[sizeof MAGIC];
    return pread(fd, start, sizeof start, 0) == sizeof start && memcmp(start, MAGIC, sizeof start) == 0;
}

bool folder_path_of(int fd, char path[PATH_MAX])
{
    char link[32];
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t len = readlink(link, path, PATH_MAX - 1);
    path[len < 0 ? 0 : len] = 0;
    return len > 0;
}

static bool has_content(const char *path, const char *suffix)
{
    char name[PATH_MAX + SUFFIX_CAP];
    struct stat st;
    (void)snprintf(name, sizeof name, "%s%s", path, suffix);
    return lstat(name, &st) == 0 ? st.st_size > 0 : errno != ENOENT && errno != ENAMETOOLONG;
}

bool folder_database_is_in_use(int fd)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = LOCKS_AT, .l_len = LOCKS_LEN};
    char path[PATH_MAX];
    if (fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK) return true;
    return !folder_path_of(fd, path) || has_content(path, "-wal") || has_content(path, "-journal");
}

/* ---- in a plan ---- */

static bool look_at(struct folder_tree *tree, const struct folder_item *item, bool *is_in_use)
{
    struct stat st;
    int fd;
    if (!S_ISREG(item->file.mode) || folder_tree_open(tree, item->file.name, &fd, &st, NULL)) return false;
    bool is_database = folder_is_database(fd);
    *is_in_use = is_database && folder_database_is_in_use(fd);
    close(fd);
    return is_database;
}

struct folder_item *folder_database_of(const struct folder_items *list, const char *companion)
{
    const char *suffix = strrchr(companion, '-');
    char name[FOLDER_KEY_CAP];
    for (size_t i = 0; suffix && i < FOLDER_COMPANION_CNT; i++) {
        if (strcmp(suffix, FOLDER_COMPANIONS[i]) != 0) continue;
        (void)snprintf(name, sizeof name, "%.*s", (int)(suffix - companion), companion);
        return folder_items_find(list, name);
    }
    return NULL;
}

static void plan_companions(const struct folder_plan *plan, const struct folder_item *database, bool keeps)
{
    char name[FOLDER_KEY_CAP + SUFFIX_CAP];
    for (size_t i = 0; i < FOLDER_COMPANION_CNT; i++) {
        (void)snprintf(name, sizeof name, "%s%s", database->file.name, FOLDER_COMPANIONS[i]);
        struct folder_item *item = folder_items_find(plan->from, name);
        if (item) item->todo = keeps ? FOLDER_TODO_COPY : FOLDER_TODO_NOTHING;
        if (item && item->twin) item->twin->todo = keeps ? FOLDER_TODO_NOTHING : FOLDER_TODO_DELETE;
    }
}

void folder_keep_companions(const struct folder_plan *plan, const struct folder_item *database)
{
    plan_companions(plan, database, true);
}

/* A commit to NAME-wal changes neither the size nor the time of the database.  item may be NULL. */
static void plan_database(struct folder_plan *plan, struct folder_item *item)
{
    bool is_in_use;
    if (!item || item->failed || !look_at(item->tree, item, &is_in_use)) return;
    plan_companions(plan, item, false);
    if (!is_in_use) return;
    plan->f->totals.unchanged -= item->todo == FOLDER_TODO_NOTHING && plan->f->totals.unchanged;
    item->todo = FOLDER_TODO_COPY;
    item->is_in_use = true;
}

void folder_plan_databases(struct folder_plan *plan)
{
    for (size_t i = 0; i < plan->from->cnt; i++) {
        struct folder_item *item = &plan->from->items[i];
        plan_database(plan, plan->only_files ? item : folder_database_of(plan->from, item->file.name));
    }
    for (size_t i = 0; i < plan->from_unlisted.cnt; i++)
        plan_database(plan, folder_database_of(plan->from, plan->from_unlisted.items[i].file.name));
}

/* ---- after a restore ---- */

/* The entered folder keeps its time. */
static bool remove_entry(struct folder_tree *target, const char *leaf)
{
    struct stat st;
    folder_tree_unlock(target);
    if (fstat(target->fd, &st) != 0 || unlinkat(target->fd, leaf, 0) != 0) return false;
    (void)futimens(target->fd, (struct timespec[]){st.st_atim, st.st_mtim}); /* it may be another user's */
    return true;
}

/* It enters the database's folder.  A dry run has not made the database. */
static bool is_restored_database(struct folders *f, struct folder_tree *target,
                                 const struct folder_item *database, const char *companion)
{
    struct stat st;
    int fd;
    if (!S_ISREG(database->file.mode)) return false;
    if (folder_tree_open(target, database->file.name, &fd, &st, NULL)) {
        if (!f->options.dry_run)
            folder_report(
                f, FOLDER_FAILED, companion,
                "it may damage a restored database, which cannot be read; remove it if it is SQLite's", 0);
        return false;
    }
    bool is_database = folder_is_database(fd);
    close(fd);
    return is_database;
}

void folder_remove_companions(struct folders *f, struct folder_tree *target,
                              const struct folder_items *restored, const struct folder_items *local)
{
    for (size_t i = 0; i < local->cnt; i++) {
        const struct folder_item *item = &local->items[i];
        const char *name = item->file.name;
        const struct folder_item *database = item->deleted ? NULL : folder_database_of(restored, name);
        if (!database || database->failed || folder_items_find(restored, name) ||
            !is_restored_database(f, target, database, name))
            continue;
        if (f->options.dry_run || remove_entry(target, basename(name)))
            folder_report(f, FOLDER_DELETE, name, NULL, item->file.size);
        else if (errno != ENOENT)
            folder_report(f, FOLDER_FAILED, name,
                          "it cannot be removed, and would damage the restored database", 0);
    }
    if (local->unlisted) folder_remove_companions(f, target, restored, local->unlisted);
}
