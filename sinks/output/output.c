/* output.c: creates the temporary file of an output, and puts it in its place. */
#include "sinks/output/output_private.h"

#include "log/key_guard.h"

#include <libgen.h>
#include <linux/magic.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

int dsdn_output_fail(const struct dsdn_output *out, struct dsdn_error *error)
{
    return dsdn_fail_errno(error, errno, "writing %.300s", out->path);
}

/* ---- names.  dsdn_io has no calls that are relative to a directory, so a batch goes to the system directly.
 * ---- */

static bool is_in_batch(const struct dsdn_output *out)
{
    return out->dir != AT_FDCWD;
}

static int open_name(const struct dsdn_output *out, const char *name, int flags, mode_t mode)
{
    int fd;
    flags |= O_CLOEXEC | O_NOFOLLOW;
    do
        fd = is_in_batch(out) ? openat(out->dir, name, flags, mode)
                              : out->io->open(out->io->self, name, flags, mode);
    while (fd < 0 && errno == EINTR);
    return fd;
}

static void remove_name(const struct dsdn_output *out, const char *name)
{
    (void)(is_in_batch(out) ? unlinkat(out->dir, name, 0) : out->io->unlink(out->io->self, name));
}

/* Where the file system lacks RENAME_NOREPLACE, the caller's check has to do. */
static int rename_temporary(const struct dsdn_output *out)
{
    if (!(out->flags & DSDN_OUTPUT_REPLACE)) {
        int rc = renameat2(out->dir, out->temporary, out->dir, out->path, RENAME_NOREPLACE);
        if (rc == 0 || !dsdn_is_refusal(errno)) return rc;
        if (faccessat(out->dir, out->path, F_OK, 0) == 0) return errno = EEXIST, -1;
    }
    return is_in_batch(out) ? renameat(out->dir, out->temporary, out->dir, out->path)
                            : out->io->rename(out->io->self, out->temporary, out->path);
}

bool dsdn_output_stat(const struct dsdn_output *out, struct stat *st)
{
    return fstatat(out->dir, out->path, st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* The path of `name` in the destination's directory. */
static bool sibling(const struct dsdn_output *out, const char *name, char path[PATH_MAX])
{
    const char *slash = strrchr(out->path, '/');
    if (snprintf(path, PATH_MAX, "%.*s%s", slash ? (int)(slash + 1 - out->path) : 0, out->path, name) <
        PATH_MAX)
        return true;
    errno = ENAMETOOLONG;
    return false;
}

/* Its length does not depend on the destination's name, which may be as long as the file system allows. */
static bool temporary_path(const struct dsdn_output *out, char path[PATH_MAX])
{
    char name[40];
    snprintf(name, sizeof name, ".dsdn-%08x%08x.part", randombytes_random(), randombytes_random());
    return sibling(out, name, path);
}

/* ---- the destination ---- */

/* old->st_mode is 0 if nothing is there. */
static int check_destination(const struct dsdn_output *out, struct stat *old, struct dsdn_error *error)
{
    bool replaces = out->flags & DSDN_OUTPUT_REPLACE;
    *old = (struct stat){.st_mode = 0};
    if (!dsdn_output_stat(out, old)) return errno == ENOENT ? DSDN_OK : dsdn_output_fail(out, error);
    if (replaces && dsdn_key_guard_has_file(old))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%.200s is your secret key, and is not replaced; " DSDN_KEY_GUARD_OVERRIDE,
                         out->path);
    if (is_in_batch(out))
        return replaces ? DSDN_OK
                        : dsdn_fail(error, DSDN_E_EXISTS,
                                    "a folder or another file has this name here, perhaps in another case");
    if (S_ISREG(old->st_mode))
        return replaces ? DSDN_OK
                        : dsdn_fail(error, DSDN_E_EXISTS, "the file %.280s already exists", out->path);
    return dsdn_fail(error, DSDN_E_IO, "%.280s is %s, and is not replaced; choose another output", out->path,
                     S_ISDIR(old->st_mode)   ? "a directory"
                     : S_ISLNK(old->st_mode) ? "a symbolic link"
                                             : "a device, pipe or socket");
}

static int check_stream(const struct dsdn_output *out, struct dsdn_error *error)
{
    struct stat st;
    bool is_disk = dsdn_descriptor_named(out->path) < 0 && stat(out->path, &st) == 0 && S_ISBLK(st.st_mode);
    return is_disk && !(out->flags & DSDN_OUTPUT_REPLACE)
               ? dsdn_fail(error, DSDN_E_EXISTS, "%.280s is a disk", out->path)
               : DSDN_OK;
}

int dsdn_output_prepare(struct dsdn_output *out, const struct dsdn_io *io, const char *path, unsigned flags,
                        struct dsdn_error *error)
{
    struct stat st;
    *out = (struct dsdn_output){.io = io, .flags = flags, .dir = AT_FDCWD};
    out->is_stream =
        flags & DSDN_OUTPUT_STREAMS && (dsdn_descriptor_named(path) >= 0 || dsdn_io_special(path));
    bool follow = !out->is_stream && flags & DSDN_OUTPUT_FOLLOW && lstat(path, &st) == 0 &&
                  S_ISLNK(st.st_mode) && (st.st_uid == geteuid() || st.st_uid == 0);
    if (follow && realpath(path, out->path)) return check_destination(out, &st, error);
    if (snprintf(out->path, sizeof out->path, "%s", path) >= (int)sizeof out->path)
        return dsdn_fail(error, DSDN_E_USAGE, "the output's path is longer than %d bytes", PATH_MAX - 1);
    return out->is_stream ? check_stream(out, error) : check_destination(out, &st, error);
}

void dsdn_output_prepare_at(struct dsdn_output *out, int dir, const char *name, const char *temporary,
                            unsigned flags)
{
    *out = (struct dsdn_output){.io = &dsdn_io_system, .flags = flags, .dir = dir};
    (void)snprintf(out->path, sizeof out->path, "%s", name);
    (void)snprintf(out->temporary, sizeof out->temporary, "%s", temporary);
}

/* Anybody can plant a file in a directory such as /tmp, and read what is written into it. */
static bool may_overwrite(const struct dsdn_output *out, const struct stat *old)
{
    char path[PATH_MAX];
    struct stat directory;
    if (!S_ISREG(old->st_mode) || !sibling(out, ".", path) || fstatat(out->dir, path, &directory, 0) != 0)
        return false;
    bool is_planted =
        directory.st_mode & S_IWOTH && old->st_uid != geteuid() && old->st_uid != directory.st_uid;
    return !is_planted && faccessat(out->dir, out->path, W_OK, AT_EACCESS) == 0;
}

/* ---- the temporary file ---- */

/* Only the real system has unnamed files, and naming one later needs /proc. */
static int open_unnamed(const struct dsdn_output *out, mode_t mode)
{
    char directory[PATH_MAX];
    if (out->io->open != dsdn_io_system.open || access("/proc/self/fd", X_OK) != 0 ||
        !sibling(out, ".", directory))
        return -1;
    return open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, mode);
}

static int open_named(struct dsdn_output *out, mode_t mode)
{
    bool has_name = out->temporary[0] || temporary_path(out, out->temporary);
    int fd = has_name ? open_name(out, out->temporary, O_RDWR | O_CREAT | O_EXCL, mode) : -1;
    if (fd < 0) out->temporary[0] = 0;
    return fd;
}

static int open_elsewhere(struct dsdn_output *out, struct dsdn_error *error)
{
    const char *chosen = getenv("TMPDIR");
    out->fd = dsdn_descriptor_scratch(chosen && *chosen ? chosen : "/var/tmp");
    if (out->fd < 0) out->fd = dsdn_descriptor_scratch("/tmp");
    out->is_open = out->is_elsewhere = out->fd >= 0;
    return out->is_open ? DSDN_OK
                        : dsdn_fail_errno(error, errno,
                                          "creating a temporary file next to %.250s or in TMPDIR", out->path);
}

static int open_temporary(struct dsdn_output *out, bool needs_name, struct dsdn_error *error)
{
    struct stat st;
    const struct stat *old = dsdn_output_stat(out, &st) && S_ISREG(st.st_mode) ? &st : NULL;
    mode_t mode = dsdn_output_creation_mode(out, old);
    out->fd = needs_name ? -1 : open_unnamed(out, mode);
    if (out->fd < 0) out->fd = open_named(out, mode);
    out->is_open = out->fd >= 0;
    if (!out->is_open) {
        int number = errno;
        if ((dsdn_is_refusal(number) || number == EROFS) && old && may_overwrite(out, old))
            return open_elsewhere(out, error);
        errno = number;
        return dsdn_output_fail(out, error);
    }
    if (old)
        dsdn_output_inherit(out, old);
    else
        dsdn_output_set_mode(out, NULL);
    return DSDN_OK;
}

int dsdn_output_open(struct dsdn_output *out, bool is_private, struct dsdn_error *error)
{
    out->is_private = is_private;
    if (!out->is_stream) return open_temporary(out, is_in_batch(out), error);
    int rc = dsdn_descriptor_open(out->path, O_WRONLY, out->waiter, &out->fd, error);
    out->is_open = !rc;
    return rc;
}

static int complete(struct dsdn_output *out, bool syncs, struct dsdn_error *error)
{
    int rc = dsdn_output_end_content(out, error);
    if (!rc) dsdn_output_set_time(out);
    if (rc || !syncs || TEMP_FAILURE_RETRY(out->io->fsync(out->io->self, out->fd)) == 0) return rc;
    if (!dsdn_is_refusal(errno) || errno == EACCES) /* NFS reports lost writes so */
        return dsdn_fail_errno(error, errno, "syncing %.300s", out->path);
    out->warnings |= DSDN_OUTPUT_NO_SYNC;
    return DSDN_OK;
}

/* Without hard links, an unnamed file has to be copied. */
static int name_temporary(struct dsdn_output *out, struct dsdn_error *error)
{
    char proc_path[32];
    int unnamed = out->fd;
    snprintf(proc_path, sizeof proc_path, "/proc/self/fd/%d", unnamed);
    if (temporary_path(out, out->temporary) &&
        linkat(AT_FDCWD, proc_path, AT_FDCWD, out->temporary, AT_SYMLINK_FOLLOW) == 0)
        return DSDN_OK;
    out->temporary[0] = 0;
    if (!dsdn_is_refusal(errno) && errno != EXDEV && errno != EMLINK) return dsdn_output_fail(out, error);
    int rc = open_temporary(out, true, error);
    if (!rc) rc = dsdn_output_copy(out, unnamed, error);
    if (!rc) rc = complete(out, true, error);
    if (rc) dsdn_output_close(out);
    close(unnamed);
    return rc;
}

/* ---- putting it in place ---- */

/* old: NULL if the destination has to be created. */
static int copy_into_place(struct dsdn_output *out, const struct stat *old, struct dsdn_error *error)
{
    if (!out->is_open && (out->fd = open_name(out, out->temporary, O_RDONLY, 0)) < 0)
        return dsdn_output_fail(out, error);
    out->is_open = true;
    struct dsdn_output target = *out;
    target.is_elsewhere = false;
    target.warnings = 0; /* those about the temporary file no longer apply */
    target.fd = open_name(out, out->path, O_WRONLY | (old ? O_NONBLOCK : O_CREAT | O_EXCL),
                          dsdn_output_creation_mode(out, old));
    if (target.fd < 0) return dsdn_output_fail(out, error);
    dsdn_output_set_mode(&target, old);
    int rc = dsdn_output_copy(&target, out->fd, error);
    if (!rc) rc = dsdn_output_note_damage(complete(&target, true, error), error);
    if (out->io->close(out->io->self, target.fd) != 0 && !rc) rc = dsdn_output_fail(out, error);
    if (rc && !old) remove_name(out, out->path);
    out->warnings = target.warnings;
    return rc;
}

int dsdn_output_publish(struct dsdn_output *out, struct dsdn_error *error)
{
    struct stat old;
    int rc = check_destination(out, &old, error);
    if (rc) return rc;
    if (!out->is_elsewhere && rename_temporary(out) == 0) {
        out->temporary[0] = 0;
        if (old.st_nlink > 1) out->warnings |= DSDN_OUTPUT_HARD_LINKED;
        return DSDN_OK;
    }
    int number = out->is_elsewhere ? EACCES : errno;
    bool is_mount_point = number == EBUSY || number == EXDEV;
    if ((is_mount_point || dsdn_is_refusal(number)) && (!old.st_mode || may_overwrite(out, &old)))
        return copy_into_place(out, old.st_mode ? &old : NULL, error);
    errno = number;
    return dsdn_output_fail(out, error);
}

static int sync_and_publish(struct dsdn_output *out, struct dsdn_error *error)
{
    if (!out->is_open) return dsdn_fail(error, DSDN_E_IO, "the data for %.280s was discarded", out->path);
    int rc = complete(out, !out->is_elsewhere, error);
    if (rc) dsdn_output_close(out); /* a second fsync could succeed although the data is lost */
    if (!rc && !out->temporary[0] && !out->is_elsewhere) rc = name_temporary(out, error);
    if (!rc) rc = dsdn_output_publish(out, error);
    out->is_published = !rc;
    return rc;
}

/* A drop box can be written, but not opened for a sync. */
static int sync_name(const struct dsdn_output *out, struct dsdn_error *error)
{
    char directory[PATH_MAX];
    if (!sibling(out, ".", directory)) return dsdn_output_fail(out, error);
    if (TEMP_FAILURE_RETRY(out->io->sync_dir(out->io->self, dirname(directory))) == 0) return DSDN_OK;
    if (dsdn_is_refusal(errno)) return dsdn_output_sync_volume(out->fd, out->path, error);
    return dsdn_fail_errno(error, errno, "syncing the directory of %.280s", out->path);
}

int dsdn_output_commit(struct dsdn_output *out, struct dsdn_error *error)
{
    if (out->is_stream) return dsdn_descriptor_sync(out->fd, out->path, error);
    int rc = out->is_published ? DSDN_OK : sync_and_publish(out, error);
    if (!rc && !out->is_elsewhere) rc = sync_name(out, error);
    if (!rc) dsdn_output_close(out);
    return rc;
}

void dsdn_output_close(struct dsdn_output *out)
{
    if (out->is_open) out->io->close(out->io->self, out->fd);
    if (out->temporary[0]) remove_name(out, out->temporary);
    out->is_open = false;
    out->temporary[0] = 0;
}

/* ---- batches ---- */

/* syncfs does not reach the server of these. */
static bool needs_own_sync(int fd)
{
    struct statfs volume;
    if (fstatfs(fd, &volume) != 0) return true;
    uint32_t type = (uint32_t)volume.f_type;
    return type == FUSE_SUPER_MAGIC || type == CIFS_SUPER_MAGIC || type == SMB2_SUPER_MAGIC ||
           type == V9FS_MAGIC;
}

int dsdn_output_set_aside(struct dsdn_output *out, struct dsdn_error *error)
{
    int rc = complete(out, needs_own_sync(out->fd), error);
    if (rc || out->is_elsewhere) return rc;
    out->is_open = false;
    if (close(out->fd) != 0) return dsdn_output_fail(out, error);
    out->temporary[0] = 0;
    return DSDN_OK;
}

void dsdn_output_take_over(struct dsdn_output *out, struct dsdn_output *earlier)
{
    out->is_open = out->is_elsewhere = earlier->is_open;
    out->fd = earlier->fd;
    earlier->is_open = false;
}

int dsdn_output_link(struct dsdn_output *out, const char *target, bool is_private, struct dsdn_error *error)
{
    if (symlinkat(target, out->dir, out->temporary) == 0) {
        dsdn_output_set_link_attributes(out);
        out->temporary[0] = 0;
        return DSDN_OK;
    }
    if (!dsdn_is_refusal(errno) || errno == EACCES) return dsdn_fail_errno(error, errno, "creating the link");
    out->warnings |= DSDN_OUTPUT_NO_SYMLINK;
    int rc = dsdn_output_open(out, is_private, error);
    if (!rc)
        rc = dsdn_output_append(out, (struct dsdn_view){(const uint8_t *)target, strlen(target)}, 0, error);
    return rc ? rc : dsdn_output_set_aside(out, error);
}

int dsdn_output_sync_volume(int fd, const char *name, struct dsdn_error *error)
{
    if (syncfs(fd) == 0) return DSDN_OK;
    if (!dsdn_is_refusal(errno)) return dsdn_fail_errno(error, errno, "syncing %.300s", name);
    sync();
    return DSDN_OK;
}

/* ---- whole files ---- */

int dsdn_output_whole(const char *path, unsigned flags, struct dsdn_view bytes, unsigned *warnings,
                      struct dsdn_error *error)
{
    struct dsdn_output out;
    int rc = dsdn_output_prepare(&out, &dsdn_io_system, path, DSDN_OUTPUT_REPLACE | flags, error);
    if (!rc) rc = dsdn_output_open(&out, false, error);
    if (!rc) rc = dsdn_output_append(&out, bytes, 0, error);
    if (!rc) rc = dsdn_output_commit(&out, error);
    if (!rc && warnings) *warnings |= out.warnings;
    dsdn_output_close(&out);
    return rc;
}

int dsdn_output_replace(const char *path, const void *bytes, size_t len, struct dsdn_error *error)
{
    return dsdn_output_whole(path, DSDN_OUTPUT_FOLLOW, (struct dsdn_view){bytes, len}, NULL, error);
}
