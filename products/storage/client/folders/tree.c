/* tree.c: reaches the files of a local folder one directory at a time, so that no link can lead out of it. */
#include "products/storage/client/folders/private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { DIRECTORY = O_RDONLY | O_DIRECTORY | O_CLOEXEC };

void folder_tree_init(struct folder_tree *tree, const struct folders *f, const char *path)
{
    *tree = (struct folder_tree){.path = path, .allows_raw_names = true, .fd = -1};
    tree->has_home = f->home && stat(f->home, &tree->home) == 0;
}

void folder_tree_close(struct folder_tree *tree)
{
    if (tree->locked_mode) (void)fchmod(tree->fd, tree->locked_mode & ALLPERMS); /* at worst its owner can still write */
    if (tree->fd >= 0) close(tree->fd);
    tree->fd = -1;
    tree->locked_mode = 0;
}

void folder_tree_unlock(struct folder_tree *tree)
{
    struct stat st;
    if (fstat(tree->fd, &st) != 0 || st.st_mode & S_IWUSR || st.st_uid != geteuid()) return;
    if (fchmod(tree->fd, (st.st_mode & ALLPERMS) | S_IWUSR) == 0) tree->locked_mode = st.st_mode;
}

bool folder_tree_is_home(const struct folder_tree *tree, const struct stat *st)
{
    return tree->has_home && st->st_dev == tree->home.st_dev && st->st_ino == tree->home.st_ino;
}

/* Inode numbers are reused, and device numbers change from one mount to the next. */
uint64_t folder_tree_identity(const struct folder_tree *tree)
{
    struct statx st;
    if (statx(AT_FDCWD, tree->path, 0, STATX_INO | STATX_BTIME, &st) != 0) return 0;
    return st.stx_ino ^ (st.stx_mask & STATX_BTIME ? (uint64_t)st.stx_btime.tv_sec << 32 | st.stx_btime.tv_nsec : 0);
}

bool folder_tree_is_mount(const struct folder_tree *tree)
{
    char path[PATH_MAX + sizeof "/.."];
    struct stat own, parent;
    (void)snprintf(path, sizeof path, "%s/..", tree->path);
    return stat(tree->path, &own) == 0 && stat(path, &parent) == 0 && own.st_dev != parent.st_dev;
}

bool folder_is_mount_root(int dir, const char *path)
{
    struct statx st;
    return statx(dir, path, 0, 0, &st) == 0 && st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

static int check_not_home(const struct folder_tree *tree, const char *shown, struct dsdn_error *error)
{
    struct stat st;
    if (fstat(tree->fd, &st) != 0) return dsdn_fail_errno(error, errno, "reading %s", shown);
    return folder_tree_is_home(tree, &st) ? dsdn_fail(error, DSDN_E_USAGE, "%.200s is the home of this program, which has your key", shown) : DSDN_OK;
}

/* `part` is the last component of tree->dir. */
static int descend(struct folder_tree *tree, const char *part, bool create, struct dsdn_error *error)
{
    int fd = openat(tree->fd, part, DIRECTORY | O_NOFOLLOW);
    if (fd < 0 && errno == ENOENT && create) {
        folder_tree_unlock(tree);
        if (mkdirat(tree->fd, part, 0777) == 0 || errno == EEXIST) fd = openat(tree->fd, part, DIRECTORY | O_NOFOLLOW);
    }
    if (fd < 0 && (errno == ENOTDIR || errno == ELOOP))
        return dsdn_fail(error, DSDN_E_EXISTS, "%.200s is a file or a link here, not a folder", tree->dir);
    if (fd < 0) return dsdn_fail_errno(error, errno, "opening the folder %.200s", tree->dir);
    folder_tree_close(tree);
    tree->fd = fd;
    return check_not_home(tree, tree->dir, error);
}

int folder_tree_enter(struct folder_tree *tree, const char *name, bool create, const char **leaf, struct dsdn_error *error)
{
    name += tree->skip;
    const char *slash = strrchr(name, '/');
    size_t len = slash ? (size_t)(slash - name) + 1 : 0, at = strlen(tree->dir);
    int rc = DSDN_OK;
    *leaf = name + len;
    if (tree->fd < 0 || at > len || memcmp(tree->dir, name, at) != 0) {
        folder_tree_close(tree);
        tree->dir[at = 0] = 0;
        tree->fd = open(tree->path, DIRECTORY);
        rc = tree->fd < 0 ? dsdn_fail_errno(error, errno, "opening the folder %s", tree->path) : check_not_home(tree, tree->path, error);
    }
    while (!rc && at < len) {
        size_t part = strcspn(name + at, "/");
        memcpy(tree->dir + at, name + at, part);
        tree->dir[at + part] = 0;
        rc = descend(tree, tree->dir + at, create, error);
        memcpy(tree->dir + at + part, "/", 2);
        at += part + 1;
    }
    if (rc) folder_tree_close(tree);
    return rc;
}

int folder_tree_open(struct folder_tree *tree, const char *name, int *fd, struct stat *st, struct dsdn_error *error)
{
    const int flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY; /* it may have become a pipe */
    const char *leaf = NULL;
    int rc = tree->is_file ? DSDN_OK : folder_tree_enter(tree, name, false, &leaf, error);
    *fd = rc ? -1 : leaf ? openat(tree->fd, leaf, flags | O_NOFOLLOW) : open(tree->path, flags);
    if (rc) return rc;
    if (*fd < 0 || fstat(*fd, st) != 0)
        rc = dsdn_fail_errno(error, errno, "opening it");
    else if (!S_ISREG(st->st_mode))
        rc = dsdn_fail(error, DSDN_E_IO, "it is no longer a regular file");
    if (rc && *fd >= 0) close(*fd);
    if (rc) *fd = -1;
    return rc;
}
