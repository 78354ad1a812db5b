/* aside.c: moves local versions out of the way of a download. */
#include "products/storage/client/folders/plan.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <unistd.h>

static void name_run(struct folder_aside *aside)
{
    struct timespec now;
    struct tm tm;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    size_t len =
        gmtime_r(&now.tv_sec, &tm) ? strftime(aside->run, sizeof aside->run, "%Y-%m-%dT%H%M%S", &tm) : 0;
    (void)snprintf(aside->run + len, sizeof aside->run - len, ".%06ldZ", now.tv_nsec / 1000);
}

/* Uses the FOLDER_ASIDE of the folder that the first `base` bytes of the name lead to.  That is private,
 * because the file may come from a private folder. */
static int move(const struct folder_aside *aside, const struct folder_item *local, size_t base,
                char target[FOLDER_KEY_CAP], struct dsdn_error *error)
{
    struct folder_tree tree = {.path = local->tree->path, .fd = -1};
    const char *name = local->file.name, *leaf;
    struct stat st;
    int len = snprintf(target, FOLDER_KEY_CAP, "%.*s" FOLDER_ASIDE, (int)base, name);
    int rc = folder_tree_enter(&tree, target, false, &leaf, error);
    if (!rc) folder_tree_unlock(&tree);
    if (!rc && mkdirat(tree.fd, leaf, 0700) != 0 && errno != EEXIST)
        rc = dsdn_fail_errno(error, errno, "creating " FOLDER_ASIDE);
    (void)snprintf(target + len, FOLDER_KEY_CAP - (size_t)len, "/%s/%s", aside->run, name + base);
    if (!rc) rc = folder_tree_enter(&tree, target, true, &leaf, error);
    if (!rc && fstatat(tree.fd, leaf, &st, AT_SYMLINK_NOFOLLOW) == 0)
        rc = dsdn_fail(error, DSDN_E_EXISTS, "%.100s exists", target);
    if (!rc && renameat(local->tree->fd, leaf, tree.fd, leaf) != 0)
        rc = dsdn_fail_errno(error, errno, "moving it");
    folder_tree_close(&tree);
    return rc;
}

static int copy_durably(int from, int dir, const char *name, struct dsdn_error *error)
{
    int to = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (to < 0) return dsdn_fail_errno(error, errno, "creating a copy");
    ssize_t sent = 1;
    while (sent > 0) sent = TEMP_FAILURE_RETRY(sendfile(to, from, NULL, INT_MAX));
    int rc =
        sent ? dsdn_fail_errno(error, errno, "copying it") : dsdn_output_sync_volume(to, "its copy", error);
    close(to);
    if (rc) (void)unlinkat(dir, name, 0);
    return rc;
}

/* For a file that can be overwritten but not renamed, as in another user's folder. */
static int copy_to_home(const struct folders *f, const struct folder_aside *aside,
                        const struct folder_item *local, char target[PATH_MAX], struct dsdn_error *error)
{
    struct folder_tree home = {.path = f->home, .fd = -1};
    char name[FOLDER_KEY_CAP];
    const char *leaf;
    struct stat st;
    int fd, rc = folder_tree_open(local->tree, local->file.name, &fd, &st, error);
    if (rc) return rc;
    (void)snprintf(name, sizeof name, "conflicts/%s/%s", aside->run, local->file.name);
    (void)snprintf(target, PATH_MAX, "%s/%s", f->home, name);
    rc = folder_tree_enter(&home, name, true, &leaf, error);
    if (!rc) rc = copy_durably(fd, home.fd, leaf, error);
    folder_tree_close(&home);
    close(fd);
    return rc;
}

static bool needs_moving(const struct folder_item *local, const char *leaf)
{
    struct stat st;
    if (fstatat(local->tree->fd, leaf, &st, AT_SYMLINK_NOFOLLOW) != 0) return errno != ENOENT;
    const struct folder_file now = folder_file_of_stat(leaf, &st);
    return !S_ISDIR(now.mode) && (local->set_aside || folder_stamp(&now) != folder_stamp(&local->file));
}

#define CONFLICT "conflict: the local version "

int folder_set_aside(struct folders *f, struct folder_aside *aside, struct folder_item *local,
                     struct dsdn_error *error)
{
    const char *name = local->file.name, *slash = strrchr(name, '/'), *leaf = slash ? slash + 1 : name;
    struct dsdn_error why = DSDN_ERROR_INIT;
    char target[PATH_MAX];
    if (f->options.dry_run && local->set_aside)
        folder_warn(f, name, CONFLICT "would be moved to " FOLDER_ASIDE "/");
    if (f->options.dry_run || f->options.force || S_ISDIR(local->file.mode)) return DSDN_OK;
    local->set_aside = needs_moving(local, leaf);
    if (!local->set_aside) return DSDN_OK;
    if (!*aside->run) name_run(aside);
    int rc = move(aside, local, 0, target, &why);
    if (rc && slash)
        rc = move(aside, local, (size_t)(leaf - name), target, &why); /* as on another file system */
    if (rc && local->twin && f->home) rc = copy_to_home(f, aside, local, target, &why);
    if (rc)
        return dsdn_fail(error, rc, CONFLICT "cannot be set aside (%.150s); --force discards it",
                         why.message);
    folder_warn(f, name, CONFLICT "is kept as %s; --force keeps no copies", target);
    return DSDN_OK;
}
