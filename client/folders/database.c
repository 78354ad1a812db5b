#include "client/folders/database.h"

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
    return lstat(name, &st) == 0 && st.st_size;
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

/* The item whose companion has this name, or NULL. */
static struct folder_item *find_owner(const struct folder_items *list, const char *companion)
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
        plan_database(plan, plan->only_files ? item : find_owner(plan->from, item->file.name));
    }
    for (size_t i = 0; i < plan->from_unlisted.cnt; i++)
        plan_database(plan, find_owner(plan->from, plan->from_unlisted.items[i].file.name));
}

void folder_remove_companions(const struct folder_plan *plan)
{
    for (size_t i = 0; i < plan->to->cnt; i++) {
        const struct folder_item *local = &plan->to->items[i];
        const char *name = local->file.name;
        const struct folder_item *owner = local->twin || local->deleted ? NULL : find_owner(plan->from, name);
        bool is_in_use;
        if (!owner || owner->failed || !look_at(plan->root, owner, &is_in_use)) continue;
        if (plan->f->options.dry_run || unlinkat(plan->root->fd, basename(name), 0) == 0)
            folder_report(plan->f, FOLDER_DELETE, name, NULL, local->file.size);
        else if (errno != ENOENT)
            folder_report(plan->f, FOLDER_FAILED, name,
                          "it cannot be removed, and would damage the restored database", 0);
    }
}
