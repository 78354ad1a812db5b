/* folders.c: works on paths and trees that a program or another node controls, without following links. */
#include "products/compute/guest/private.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/sendfile.h>
#include <unistd.h>

enum { FOLDER = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC, DEPTH_MAX = 128, COPY_BYTES = 1 << 30 };

/* ---- paths ---- */

static int descend(int parent, const char *text, size_t len, bool create)
{
    char name[NAME_MAX + 1];
    if (len > NAME_MAX) return errno = ENAMETOOLONG, -1;
    *(char *)mempcpy(name, text, len) = 0;
    int child = openat(parent, name, FOLDER | O_PATH);
    if (child < 0 && errno == ENOENT && create && mkdirat(parent, name, 0755) == 0)
        child = openat(parent, name, FOLDER | O_PATH);
    return child;
}

int open_parent(int root, const char *path, bool create, const char **name)
{
    int parent = fcntl(root, F_DUPFD_CLOEXEC, 0);
    for (size_t len; parent >= 0; path += len + 1) {
        len = strcspn(path, "/");
        if (len == 2 && memcmp(path, "..", 2) == 0) {
            errno = EINVAL;
            close_fd(&parent);
        } else if (!path[len]) {
            *name = len ? path : ".";
            break;
        } else if (len) {
            int child = descend(parent, path, len, create);
            close_fd(&parent);
            parent = child;
        }
    }
    return parent;
}

int open_below(int root, const char *path, int flags)
{
    const char *name = "";
    int parent = open_parent(root, path, flags & O_CREAT, &name);
    int fd = parent < 0 ? -1 : openat(parent, name, flags | O_NOFOLLOW | O_NOCTTY | O_CLOEXEC, 0644);
    close_fd(&parent);
    return fd;
}

bool stat_below(int root, const char *path, struct stat *st)
{
    const char *name = "";
    int parent = open_parent(root, path, false, &name);
    bool found = parent >= 0 && fstatat(parent, name, st, AT_SYMLINK_NOFOLLOW) == 0;
    close_fd(&parent);
    return found;
}

bool read_link_below(int root, const char *path, char *target, size_t cap)
{
    const char *name = "";
    int parent = open_parent(root, path, false, &name);
    ssize_t len = parent < 0 ? -1 : readlinkat(parent, name, target, cap - 1);
    close_fd(&parent);
    if (len >= 0) target[len] = 0;
    return len >= 0;
}

/* ---- trees ---- */

const char *next_name(DIR *folder)
{
    for (const struct dirent *entry; (entry = readdir(folder));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) return entry->d_name;
    return NULL;
}

static DIR *open_level(int parent, const char *name, int depth)
{
    if (depth > DEPTH_MAX) return errno = ELOOP, NULL;
    int fd = openat(parent, name, FOLDER);
    return fd < 0 ? NULL : must(fdopendir(fd));
}

static void remove_level(int parent, const char *name, int depth)
{
    DIR *folder = open_level(parent, name, depth);
    for (const char *child; folder && (child = next_name(folder));)
        remove_level(dirfd(folder), child, depth + 1);
    (void)unlinkat(parent, name, folder ? AT_REMOVEDIR : 0); /* what stays makes the next copy fail */
    if (folder) closedir(folder);
}

static bool copy_attributes(int fd, const struct stat *original)
{
    return fchmod(fd, original->st_mode & (ACCESSPERMS | S_ISVTX)) == 0 &&
           futimens(fd, (struct timespec[]){original->st_atim, original->st_mtim}) == 0;
}

static bool copy_file(int from, const char *name, const struct stat *original, int to, const char *copy)
{
    int in = openat(from, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int out = in < 0 ? -1 : openat(to, copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t copied = out < 0 ? -1 : 1;
    while (copied > 0) copied = sendfile(out, in, NULL, COPY_BYTES);
    bool done = copied == 0 && copy_attributes(out, original);
    close_fd(&in);
    close_fd(&out);
    return done;
}

static bool copy_link(int from, const char *name, int to, const char *copy)
{
    static char target[PATH_MAX];
    ssize_t len = readlinkat(from, name, target, sizeof target - 1);
    if (len < 0) return false;
    target[len] = 0;
    return symlinkat(target, to, copy) == 0;
}

/* A layer has only files, folders and links. */
static bool copy_level(int from, const char *name, int to, const char *copy, int depth)
{
    struct stat original;
    if (fstatat(from, name, &original, AT_SYMLINK_NOFOLLOW) != 0) return false;
    if (S_ISLNK(original.st_mode)) return copy_link(from, name, to, copy);
    if (S_ISREG(original.st_mode)) return copy_file(from, name, &original, to, copy);
    if (!S_ISDIR(original.st_mode)) return true;
    DIR *folder = open_level(from, name, depth);
    int made = folder && mkdirat(to, copy, 0700) == 0 ? openat(to, copy, FOLDER) : -1;
    bool done = made >= 0;
    for (const char *child; done && (child = next_name(folder));)
        done = copy_level(dirfd(folder), child, made, child, depth + 1);
    done = done && copy_attributes(made, &original);
    close_fd(&made);
    if (folder) closedir(folder);
    return done;
}

DIR *open_listing(int parent, const char *name)
{
    return open_level(parent, name, 0);
}

void remove_tree(int parent, const char *name)
{
    remove_level(parent, name, 0);
}

bool copy_tree(int from, const char *name, int to, const char *copy)
{
    return copy_level(from, name, to, copy, 0);
}
