#include "sinks/files/output.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

static const char ACL[] = "system.posix_acl_access";

static int cannot_write(const char *path, struct dsdn_error *error)
{
    return dsdn_fail_errno(error, errno, "writing %.300s", path);
}

static int exists(const char *path, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_EXISTS, "the file %.280s already exists", path);
}

/* ---- the destination ---- */

static int check_destination(const struct dsdn_output *out, struct dsdn_error *error)
{
    struct stat st;
    if (lstat(out->path, &st) != 0) return errno == ENOENT ? DSDN_OK : cannot_write(out->path, error);
    if (S_ISREG(st.st_mode)) return out->flags & DSDN_OUTPUT_REPLACE ? DSDN_OK : exists(out->path, error);
    return dsdn_fail(error, DSDN_E_IO, "%.280s is %s, and is not replaced; choose another output", out->path,
                     S_ISDIR(st.st_mode)   ? "a directory"
                     : S_ISLNK(st.st_mode) ? "a symbolic link"
                                           : "a device, pipe or socket");
}

int dsdn_output_prepare(struct dsdn_output *out, const struct dsdn_io *io, const char *path, unsigned flags,
                        struct dsdn_error *error)
{
    struct stat st;
    *out = (struct dsdn_output){.io = io, .flags = flags};
    bool follow = flags & DSDN_OUTPUT_FOLLOW && lstat(path, &st) == 0 && S_ISLNK(st.st_mode) &&
                  (st.st_uid == geteuid() || st.st_uid == 0);
    if (follow && realpath(path, out->path)) return check_destination(out, error);
    if (snprintf(out->path, sizeof out->path, "%s", path) >= (int)sizeof out->path)
        return dsdn_fail(error, DSDN_E_USAGE, "the output's path is longer than %d bytes", PATH_MAX - 1);
    return check_destination(out, error);
}

/* The path of `name` in the destination's directory. */
static bool sibling(const struct dsdn_output *out, const char *name, char path[PATH_MAX])
{
    const char *slash = strrchr(out->path, '/');
    if (snprintf(path, PATH_MAX, "%.*s%s", slash ? (int)(slash + 1 - out->path) : 0, out->path, name) < PATH_MAX) return true;
    errno = ENAMETOOLONG;
    return false;
}

/* ---- the temporary file ---- */

/* Its length does not depend on the destination's name, which may be as long as the file system allows. */
static bool temporary_path(const struct dsdn_output *out, char path[PATH_MAX])
{
    char name[40];
    snprintf(name, sizeof name, ".dsdn-%08x%08x.part", randombytes_random(), randombytes_random());
    return sibling(out, name, path);
}

/* Only the real system has unnamed files, and naming one later needs /proc. */
static int open_unnamed(const struct dsdn_output *out, mode_t mode)
{
    char directory[PATH_MAX];
    if (out->io->open != dsdn_io_system.open || access("/proc/self/fd", X_OK) != 0 || !sibling(out, ".", directory)) return -1;
    return open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, mode);
}

static int name_temporary(struct dsdn_output *out, struct dsdn_error *error)
{
    char unnamed[32], path[PATH_MAX];
    snprintf(unnamed, sizeof unnamed, "/proc/self/fd/%d", out->fd);
    if (!temporary_path(out, path) || linkat(AT_FDCWD, unnamed, AT_FDCWD, path, AT_SYMLINK_FOLLOW) != 0)
        return cannot_write(out->path, error);
    strcpy(out->temporary, path);
    return DSDN_OK;
}

/* Where the old file's group or access control list cannot be kept, only the owner keeps access. */
static void inherit_permissions(const struct dsdn_output *out, const struct stat *old, bool is_private)
{
    bool same_group = fchown(out->fd, old->st_uid, old->st_gid) == 0 || fchown(out->fd, (uid_t)-1, old->st_gid) == 0;
    bool shared = !is_private && same_group && getxattr(out->path, ACL, NULL, 0) <= 0;
    (void)fremovexattr(out->fd, ACL);                            /* the directory's default */
    (void)fchmod(out->fd, old->st_mode & (shared ? 0777 : 0700)); /* it stays 0600 where this is not supported */
}

int dsdn_output_open(struct dsdn_output *out, bool is_private, struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct stat old;
    bool replaces = lstat(out->path, &old) == 0 && S_ISREG(old.st_mode);
    mode_t mode = is_private || replaces ? 0600 : 0666;
    out->fd = open_unnamed(out, mode);
    if (out->fd < 0) {
        if (!temporary_path(out, path)) return cannot_write(out->path, error);
        do out->fd = out->io->open(out->io->self, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
        while (out->fd < 0 && errno == EINTR);
        if (out->fd < 0) return cannot_write(out->path, error);
        strcpy(out->temporary, path);
    }
    out->is_open = true;
    if (replaces) inherit_permissions(out, &old, is_private);
    return DSDN_OK;
}

/* link() never replaces a file.  File systems without it get a check and a rename. */
static int publish(struct dsdn_output *out, struct dsdn_error *error)
{
    if (!(out->flags & DSDN_OUTPUT_REPLACE) && link(out->temporary, out->path) == 0) return DSDN_OK;
    int rc = check_destination(out, error);
    if (rc) return rc;
    if (out->io->rename(out->io->self, out->temporary, out->path) != 0) return cannot_write(out->path, error);
    out->temporary[0] = 0;
    return DSDN_OK;
}

static int sync_and_publish(struct dsdn_output *out, struct dsdn_error *error)
{
    if (!out->is_open) return dsdn_fail(error, DSDN_E_IO, "the data for %.280s was discarded", out->path);
    int rc = dsdn_io_sync(out->io, out->fd, out->path, error);
    if (rc) dsdn_output_close(out); /* a second fsync could succeed although the data is lost */
    if (!rc && !out->temporary[0]) rc = name_temporary(out, error);
    if (!rc) rc = publish(out, error);
    out->is_published = !rc;
    return rc;
}

int dsdn_output_commit(struct dsdn_output *out, struct dsdn_error *error)
{
    char directory[PATH_MAX];
    int rc = out->is_published ? DSDN_OK : sync_and_publish(out, error);
    if (rc) return rc;
    dsdn_output_close(out);
    /* A drop box can be written, but not opened for a sync. */
    return sibling(out, ".", directory) && access(directory, R_OK) != 0 ? DSDN_OK : dsdn_io_sync_parent(out->io, out->path, error);
}

void dsdn_output_close(struct dsdn_output *out)
{
    if (out->is_open) out->io->close(out->io->self, out->fd);
    if (out->temporary[0]) out->io->unlink(out->io->self, out->temporary);
    out->is_open = false;
    out->temporary[0] = 0;
}

int dsdn_output_replace(const char *path, const void *bytes, size_t len, struct dsdn_error *error)
{
    struct dsdn_output out;
    int rc = dsdn_output_prepare(&out, &dsdn_io_system, path, DSDN_OUTPUT_REPLACE | DSDN_OUTPUT_FOLLOW, error);
    if (!rc) rc = dsdn_output_open(&out, false, error);
    if (!rc) rc = dsdn_io_write_at(out.io, out.fd, bytes, len, 0, path, error);
    if (!rc) rc = dsdn_output_commit(&out, error);
    dsdn_output_close(&out);
    return rc;
}
