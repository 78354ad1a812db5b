/* output_attributes.c: the owner, permissions, extended attributes and time of an output. */
#include "sinks/output/output_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

static const char ACL[] = "system.posix_acl_access";

const char *dsdn_output_next_warning(unsigned *warnings)
{
    static const struct {
        unsigned warning;
        const char *text;
    } texts[] = {
        {DSDN_OUTPUT_NO_TIME, "its modification time cannot be set here"},
        {DSDN_OUTPUT_NO_MODE, "its permissions cannot be set here; check who can read it"},
        {DSDN_OUTPUT_NO_OWNER, "it could not keep its owner or group, who may have lost access"},
        {DSDN_OUTPUT_NO_XATTRS, "it could not keep its access control list or extended attributes"},
        {DSDN_OUTPUT_NO_SYMLINK, "symbolic links cannot be made here, so its target is saved as text"},
        {DSDN_OUTPUT_NO_SYNC, "this file system cannot sync, so a power cut could still lose it"},
        {DSDN_OUTPUT_MADE_PRIVATE,
         "the content is private, so only its owner has permission to read it now; chmod changes that"},
        {DSDN_OUTPUT_HARD_LINKED, "it had other hard links, and they keep the old content"},
        {DSDN_OUTPUT_OWNED_BY_ROOT,
         "it is new, so its owner is root and not the owner of its folder; chown changes that"},
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (!(*warnings & texts[i].warning)) continue;
        *warnings &= ~texts[i].warning;
        return texts[i].text;
    }
    return NULL;
}

/* ---- mode and time ---- */

/* A directory keeps its setgid and sticky bits.  Some file systems accept any mode and ignore it. */
static unsigned change_mode(int fd, mode_t mode)
{
    struct stat st;
    if (fstat(fd, &st) != 0) return DSDN_OUTPUT_NO_MODE;
    if (S_ISDIR(st.st_mode)) mode |= st.st_mode & (S_ISGID | S_ISVTX);
    if ((st.st_mode & ALLPERMS) == mode) return 0;
    return fchmod(fd, mode) == 0 && fstat(fd, &st) == 0 && (st.st_mode & ALLPERMS) == mode
               ? 0
               : DSDN_OUTPUT_NO_MODE;
}

/* File systems on libfuse 2 ignore the call unless it sets both times. */
static unsigned change_time(int fd, const struct dsdn_output_attributes *attributes)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_NOW}, attributes->time};
    enum { RESOLUTION_S = 2 }; /* of FAT */
    struct stat st;
    if (!attributes->has_time) return 0;
    bool is_set = futimens(fd, times) == 0 && fstat(fd, &st) == 0 &&
                  llabs(st.st_mtime - attributes->time.tv_sec) <= RESOLUTION_S;
    return is_set ? 0 : DSDN_OUTPUT_NO_TIME;
}

unsigned dsdn_output_set_attributes(int fd, const struct dsdn_output_attributes *attributes)
{
    return (attributes->has_mode ? change_mode(fd, attributes->mode) : 0) | change_time(fd, attributes);
}

void dsdn_output_set_time(struct dsdn_output *out)
{
    out->warnings |= change_time(out->fd, &out->attributes);
}

void dsdn_output_set_link_attributes(struct dsdn_output *out)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_NOW}, out->attributes.time};
    struct stat old;
    if (dsdn_output_stat(out, &old) &&
        fchownat(out->dir, out->temporary, old.st_uid, old.st_gid, AT_SYMLINK_NOFOLLOW) != 0 &&
        old.st_uid != geteuid())
        out->warnings |= DSDN_OUTPUT_NO_OWNER;
    if (out->attributes.has_time && utimensat(out->dir, out->temporary, times, AT_SYMLINK_NOFOLLOW) != 0)
        out->warnings |= DSDN_OUTPUT_NO_TIME;
}

static mode_t wanted_mode(const struct dsdn_output *out, const struct stat *old)
{
    if (out->attributes.has_mode) return out->attributes.mode;
    return (old ? old->st_mode : DEFFILEMODE) & (out->is_private ? S_IRWXU : ACCESSPERMS);
}

/* A replacement is closed to others until it has the old file's group.  Setting extended attributes needs
 * write permission. */
mode_t dsdn_output_creation_mode(const struct dsdn_output *out, const struct stat *old)
{
    return (wanted_mode(out, old) & (old ? S_IRWXU : ACCESSPERMS)) | S_IRUSR | S_IWUSR;
}

void dsdn_output_set_mode(struct dsdn_output *out, const struct stat *old)
{
    bool is_by_umask = !old && !out->attributes.has_mode && !out->is_private;
    bool narrows = old && !out->attributes.has_mode && out->is_private && old->st_mode & (S_IRWXG | S_IRWXO);
    unsigned refused = is_by_umask ? 0 : change_mode(out->fd, wanted_mode(out, old));
    out->warnings |= narrows && !refused ? DSDN_OUTPUT_MADE_PRIVATE : refused;
}

/* ---- what a replacement inherits ---- */

/* Returns whether the group is kept. */
static bool inherit_owner(struct dsdn_output *out, const struct stat *old)
{
    struct stat now;
    if (fchown(out->fd, old->st_uid, old->st_gid) == 0) return true;
    bool is_known = fstat(out->fd, &now) == 0;
    bool same_group = (is_known && now.st_gid == old->st_gid) || fchown(out->fd, (uid_t)-1, old->st_gid) == 0;
    if (!same_group || !is_known || now.st_uid != old->st_uid) out->warnings |= DSDN_OUTPUT_NO_OWNER;
    return same_group;
}

/* True also if the file has no such attribute. */
static bool copy_xattr(int from, int to, const char *name)
{
    uint8_t value[XATTR_SIZE_MAX];
    ssize_t len = fgetxattr(from, name, value, sizeof value);
    return len < 0 ? errno == ENODATA || errno == ENOTSUP || errno == ENOSYS
                   : fsetxattr(to, name, value, (size_t)len, 0) == 0;
}

/* Like setuid, privileges and signatures were given to the old content. */
static bool belongs_to_content(const char *name)
{
    return strcmp(name, "security.capability") == 0 || strcmp(name, "security.ima") == 0 ||
           strcmp(name, "security.evm") == 0;
}

static bool copy_xattrs_except_acl(int from, int to)
{
    char *names = malloc(XATTR_LIST_MAX);
    if (!names) return false;
    ssize_t len = flistxattr(from, names, XATTR_LIST_MAX);
    bool copied = len >= 0 || dsdn_is_refusal(errno);
    for (ssize_t at = 0; at < len; at += (ssize_t)strlen(names + at) + 1)
        if (strcmp(names + at, ACL) != 0 && !belongs_to_content(names + at))
            copied &= copy_xattr(from, to, names + at);
    free(names);
    return copied;
}

/* Without the old group and access control list, the old mode would let other people in, so only the owner
 * keeps access.  A given mode keeps what it allows to everybody. */
static mode_t mode_without_group(const struct dsdn_output *out, mode_t mode)
{
    return mode & (out->attributes.has_mode ? S_IRWXU | (mode & S_IRWXO) << 3 | S_IRWXO : S_IRWXU);
}

/* Returns whether the group and the access control list are kept. */
static bool inherit_access(struct dsdn_output *out, const struct stat *old, mode_t mode)
{
    bool same_group = inherit_owner(out, old), is_shared = same_group && mode & (S_IRWXG | S_IRWXO);
    int from = openat(out->dir, out->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool same_xattrs = from >= 0 && copy_xattrs_except_acl(from, out->fd);
    (void)fremovexattr(out->fd, ACL); /* the directory's default */
    bool same_acl = !is_shared || (from >= 0 && copy_xattr(from, out->fd, ACL));
    if (from >= 0) close(from);
    if (!same_xattrs || !same_acl) out->warnings |= DSDN_OUTPUT_NO_XATTRS;
    return same_group && same_acl;
}

mode_t dsdn_output_copy_access(int fd, int dir, const char *name, const struct stat *old, mode_t mode)
{
    struct dsdn_output out = {.dir = dir, .fd = fd, .attributes.has_mode = true};
    (void)snprintf(out.path, sizeof out.path, "%s", name);
    return inherit_access(&out, old, mode) ? mode : mode_without_group(&out, mode);
}

void dsdn_output_inherit(struct dsdn_output *out, const struct stat *old)
{
    mode_t mode = wanted_mode(out, old);
    if (inherit_access(out, old, mode))
        dsdn_output_set_mode(out, old);
    else
        out->warnings |= change_mode(out->fd, mode_without_group(out, mode));
}
