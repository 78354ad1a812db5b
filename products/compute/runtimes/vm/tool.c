/* tool.c: the steps of inside.c that differ for a program of the host. */
#include "products/compute/runtimes/vm/inside.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#ifndef OPEN_TREE_CLONE
#include <linux/mount.h>
#endif

static bool find_in(const char *folders, const char *name, char found[PATH_MAX])
{
    char path[PATH_MAX];
    while (folders && *folders) {
        size_t len = strcspn(folders, ":");
        int path_len = snprintf(path, sizeof path, "%.*s/%s", (int)len, folders, name);
        if (*folders == '/' && path_len < PATH_MAX && access(path, X_OK) == 0 && realpath(path, found))
            return true;
        folders += len + (folders[len] == ':');
    }
    return false;
}

int dsdn_vm_find_tool(const char *name, const char *package, char *path, size_t cap, struct dsdn_error *error)
{
    char found[PATH_MAX];
    const char *folders = getenv("PATH");
    if ((find_in(folders ? folders : "/usr/local/bin:/usr/bin", name, found) ||
         find_in("/usr/sbin", name, found)) &&
        (size_t)snprintf(path, cap, "%s", found) < cap)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "%s is not installed; install the package %s", name, package);
}

/* A tool keeps its path, by which it may find its other files.  A command must not see that of the guest. */
static const char *program_inside(const struct dsdn_vm_tool *tool)
{
    return tool->is_guest ? "/dsdn-guest" : tool->arguments[0];
}

static bool take(struct dsdn_vm_mounts *mounts, const char *path, const char *inside, bool writable)
{
    struct mount_attr how = {.attr_set = MOUNT_ATTR_NOSUID | (writable ? 0u : MOUNT_ATTR_RDONLY),
                             .propagation = MS_PRIVATE};
    int fd = (int)syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE | O_CLOEXEC | AT_RECURSIVE);
    if (fd < 0 || syscall(SYS_mount_setattr, fd, "", AT_EMPTY_PATH | AT_RECURSIVE, &how, sizeof how) != 0)
        return false;
    mounts->items[mounts->cnt].fd = fd;
    mounts->items[mounts->cnt++].inside = inside;
    return true;
}

bool dsdn_vm_take_mounts(const struct dsdn_vm_tool *tool, struct dsdn_vm_mounts *mounts)
{
    static const char *const libraries[] = {"/usr", "/lib", "/lib64", "/etc/ld.so.cache"};
    if (unshare(CLONE_NEWNS) != 0) return false;
    if (tool->device && (mounts->device = open(tool->device, O_RDWR | O_CLOEXEC)) < 0) return false;
    for (size_t i = 0; !tool->is_guest && i < sizeof libraries / sizeof *libraries; i++)
        if (!take(mounts, libraries[i], libraries[i], false) && errno != ENOENT) return false;
    for (size_t i = 0; i < tool->file_cnt; i++)
        if (!take(mounts, tool->files[i].path, tool->files[i].inside, tool->files[i].writable)) return false;
    return take(mounts, "/dev/null", "/dev/null", false) &&
           take(mounts, "/dev/urandom", "/dev/urandom", false) &&
           take(mounts, tool->arguments[0], program_inside(tool), false);
}

bool dsdn_vm_attach_mounts(const struct dsdn_vm_mounts *mounts)
{
    for (size_t i = 0; i < mounts->cnt; i++) {
        char path[PATH_MAX];
        struct stat st;
        if (snprintf(path, sizeof path, "%s", mounts->items[i].inside) >= PATH_MAX)
            return errno = ENAMETOOLONG, false;
        dsdn_vm_make_parents(path);
        if (fstat(mounts->items[i].fd, &st) != 0) return false;
        if ((S_ISDIR(st.st_mode) ? mkdir(path, 0755) : mknod(path, S_IFREG | 0644, 0)) != 0 &&
            errno != EEXIST)
            return false;
        if (syscall(SYS_move_mount, mounts->items[i].fd, "", AT_FDCWD, path, MOVE_MOUNT_F_EMPTY_PATH) != 0)
            return false;
    }
    return true;
}

bool dsdn_vm_execute_tool(const struct dsdn_vm_tool *tool, const struct dsdn_vm_ends *ends)
{
    const struct dsdn_vm_word word = {.step = DSDN_VM_STEP_PROGRAM};
    const struct sigaction plain = {.sa_handler = SIG_DFL};
    const char *const of_guest[] = {program_inside(tool), tool->arguments[1], NULL};
    char *const environment[] = {"PATH=/usr/bin", "HOME=/tmp", "TMPDIR=/tmp", "LANG=C", "TZ=UTC", NULL};
    sigset_t none;
    if (!tool->is_guest && dsdn_vm_stay_one_process() != 0) return false;
    if (write(ends->talk, &word, sizeof word) != sizeof word) return false;
    for (int i = 1; i < NSIG; i++) sigaction(i, &plain, NULL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    umask(022);
    execve(program_inside(tool), (char *const *)(tool->is_guest ? of_guest : tool->arguments), environment);
    return false;
}
