/* volumes.c: keeps the folders that DSDN_GUEST_VOLUMES names in /data.
 *
 * The folder PATH is kept as /data/volumes/PATH, which is mounted on it, unless PATH is in /data already.
 * A kept folder that does not exist yet is copied from the image under another name, and then renamed, so it
 * is never half filled.  The program controls all these paths, and process 1 has privileges.  Therefore no
 * link in /data is followed, and mounts go only from /data to the image's own file system. */
#include "products/compute/guest/service/service.h"

#include "products/compute/service/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DATA    "/data"
#define KEPT    "/volumes"      /* in DATA */
#define FILLING ".dsdn-filling" /* in DATA */

enum {
    FOLDER = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC,
    CLONE_TREE = 1, /* OPEN_TREE_CLONE, which older C libraries lack */
};

/* ---- filling ---- */

static int store; /* syncfs does not reach it through /data */

static bool fill(int data, int from, const char *name, int to, const char *copy)
{
    remove_tree(data, FILLING);
    if (copy_tree(from, name, data, FILLING) && (store < 0 || syncfs(store) == 0) &&
        renameat(data, FILLING, to, copy) == 0)
        return true;
    int cause = errno;
    remove_tree(data, FILLING);
    return errno = cause, false;
}

/* Opens the folder `path` below /data.  If it is missing, it becomes a copy of `original`, or empty if that
 * is -1. */
static int open_kept(int data, const char *path, int original)
{
    char *names = must(strdup(path)), *rest = NULL;
    int folder = openat(data, ".", FOLDER);
    for (char *name = strtok_r(names, "/", &rest), *next; folder >= 0 && name; name = next) {
        next = strtok_r(NULL, "/", &rest);
        int child = strcmp(name, "..") != 0 ? openat(folder, name, FOLDER) : (errno = EINVAL, -1);
        if (child < 0 && errno == ENOENT &&
            (next || original < 0 ? mkdirat(folder, name, 0755) == 0
                                  : fill(data, original, ".", folder, name)))
            child = openat(folder, name, FOLDER);
        close_fd(&folder);
        folder = child;
    }
    free(names);
    return folder;
}

static bool is_own(const char *name)
{
    return !strcmp(name, "lost+found") || !strcmp(name, FILLING) || !strcmp(name, DSDN_KEPT_FOLDER);
}

static bool is_unused(int data)
{
    DIR *folder = open_listing(data, ".");
    const char *name = "";
    while (folder && (name = next_name(folder)) && is_own(name)) continue;
    if (folder) closedir(folder);
    return !name;
}

/* /data always exists, so it is filled while it is empty. */
static bool fill_data(int data, int original)
{
    DIR *folder = original >= 0 && is_unused(data) ? open_listing(original, ".") : NULL;
    bool done = true;
    for (const char *name; folder && done && (name = next_name(folder));)
        done = fill(data, original, name, data, name);
    if (folder) closedir(folder);
    return done;
}

/* Opens what the image has at a path that /data hides.  A clone of the root has no other mounts. */
static int open_hidden(const char *path)
{
    char *names = must(strdup(path)), *rest = NULL;
    int folder = (int)syscall(SYS_open_tree, AT_FDCWD, "/", CLONE_TREE | O_CLOEXEC);
    for (char *name = strtok_r(names, "/", &rest); folder >= 0 && name; name = strtok_r(NULL, "/", &rest)) {
        int child = openat(folder, name, FOLDER);
        close_fd(&folder);
        folder = child;
    }
    free(names);
    return folder;
}

static bool keep_in_place(int data, const char *path)
{
    const char *below = path + strlen(DATA);
    int original = open_hidden(path);
    if (original < 0 && errno != ENOENT && errno != ENOTDIR) return false;
    int kept = open_kept(data, below, original);
    bool done = kept >= 0 && (*below || fill_data(data, original));
    close_fd(&kept);
    close_fd(&original);
    return done;
}

/* ---- mounting ---- */

static int open_mount_point(const char *path, struct stat *status)
{
    int fd = make_directories(path) ? open(path, FOLDER & ~O_NOFOLLOW) : -1;
    if (fd >= 0 && fstat(fd, status) != 0) close_fd(&fd);
    return fd;
}

static bool mount_kept(int data, const char *path, int point)
{
    char below[sizeof KEPT + DSDN_GUEST_PATH_MAX], from[32], to[32];
    if (snprintf(below, sizeof below, KEPT "%s", path) >= (int)sizeof below)
        return errno = ENAMETOOLONG, false;
    int kept = open_kept(data, below, point);
    (void)snprintf(from, sizeof from, "/proc/self/fd/%d", kept);
    (void)snprintf(to, sizeof to, "/proc/self/fd/%d", point);
    bool done = kept >= 0 && mount(from, to, NULL, MS_BIND, NULL) == 0;
    close_fd(&kept);
    return done;
}

static bool keep_by_mount(int data, const char *path)
{
    struct stat root, disk, found;
    if (stat("/", &root) != 0 || fstat(data, &disk) != 0) return false;
    /* A restore may have deleted the folder that is mounted there.  Usually none is. */
    if (stat(path, &found) != 0 || (found.st_dev == disk.st_dev && !found.st_nlink))
        (void)umount2(path, MNT_DETACH);
    int point = open_mount_point(path, &found);
    if (point < 0) return false;
    bool in_image = found.st_dev == root.st_dev && found.st_ino != root.st_ino;
    errno = EXDEV;
    bool done = found.st_dev == disk.st_dev || (in_image && mount_kept(data, path, point));
    close_fd(&point);
    return done;
}

static bool is_in_data(const char *path)
{
    return strcmp(path, DATA) == 0 || strncmp(path, DATA "/", strlen(DATA "/")) == 0;
}

bool volumes_attach(const struct guest *g, char why[START_WHY_CAP])
{
    const char *list = words_get(&g->environment, DSDN_GUEST_VOLUMES);
    if (!list) return true;
    store = g->store;
    char *paths = must(strdup(list)), *rest = NULL, *path = strtok_r(paths, ":", &rest);
    int data = open(DATA, FOLDER);
    while (path && data >= 0 && (is_in_data(path) ? keep_in_place(data, path) : keep_by_mount(data, path)))
        path = strtok_r(NULL, ":", &rest);
    bool done = !path;
    if (!done)
        (void)snprintf(why, START_WHY_CAP, "cannot keep the volume %.200s in " DATA ": %.100s", path,
                       errno == EXDEV ? "it leads to no folder of the image" : strerror(errno));
    close_fd(&data);
    free(paths);
    return done;
}

void volumes_remove_guard(struct guest *g)
{
    struct words *w = &g->arguments;
    if (w->cnt < 2 || strcmp(w->items[0], DSDN_GUEST_VOLUMES_GUARD) != 0) return;
    free(w->items[0]);
    memmove(w->items, w->items + 1, w->cnt-- * sizeof *w->items);
}
