/* walk.c: visits a tree of files without following links. */
#include "products/compute/guest/disk/disk.h"

#include <errno.h>
#include <fcntl.h>

static bool append(char *path, size_t len, const char *name)
{
    if (len + (len > 0) + strlen(name) > DSDN_GUEST_PATH_MAX) return errno = ENAMETOOLONG, false;
    if (len) path[len++] = '/';
    memcpy(path + len, name, strlen(name) + 1);
    return true;
}

/* The length of a path bounds the depth. */
// NOLINTNEXTLINE(misc-no-recursion)
bool walk(int root, char path[DSDN_GUEST_PATH_MAX + 1], walk_fn *visit, void *self)
{
    size_t len = strlen(path);
    int fd = openat(root, len ? path : ".", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return errno == ENOENT;
    DIR *folder = must(fdopendir(fd));
    bool good = true;
    for (const struct dirent *e; good && (errno = 0, e = readdir(folder));) {
        struct stat st;
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) continue;
        if (fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0)
            good = errno == ENOENT; /* a running program has removed it */
        else
            good = append(path, len, e->d_name) && visit(self, path, &st) &&
                   (!S_ISDIR(st.st_mode) || walk(root, path, visit, self));
        if (good) path[len] = 0;
    }
    int cause = errno;
    closedir(folder);
    errno = cause;
    return good && !cause;
}
