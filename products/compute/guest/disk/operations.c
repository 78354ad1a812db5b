/* operations.c: carries out the kernel's requests on the store.  The kernel has checked permissions and
 * followed symbolic links, and it keeps file locks itself. */
#include "products/compute/guest/disk/private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    VALID_S = 86400, /* all changes pass through the kernel, so what it remembers stays true */
    PAGE = 4096,
    MODES = S_ISVTX | ACCESSPERMS
};

static int data;

void operations_open(int folder)
{
    data = folder;
}

static bool fail(int errno_value)
{
    errno = errno_value;
    return false;
}

static void *answer(struct request *r, size_t len)
{
    r->out_len += len;
    return (uint8_t *)r->out + r->out_len - len;
}

/* ---- attributes ---- */

static struct fuse_attr attributes_of(const struct stat *st)
{
    return (struct fuse_attr){.ino = st->st_ino,
                              .size = (uint64_t)st->st_size,
                              .blocks = (uint64_t)(st->st_size + PAGE - 1) / PAGE * (PAGE / 512),
                              .atime = (uint64_t)st->st_atim.tv_sec,
                              .mtime = (uint64_t)st->st_mtim.tv_sec,
                              .ctime = (uint64_t)st->st_ctim.tv_sec,
                              .atimensec = (uint32_t)st->st_atim.tv_nsec,
                              .mtimensec = (uint32_t)st->st_mtim.tv_nsec,
                              .ctimensec = (uint32_t)st->st_ctim.tv_nsec,
                              .mode = st->st_mode == WHITEOUT_MODE ? S_IFCHR : st->st_mode,
                              .nlink = (uint32_t)st->st_nlink,
                              .uid = DSDN_GUEST_USER,
                              .gid = DSDN_GUEST_USER,
                              .blksize = PAGE};
}

static bool examine(const char *path, struct stat *st)
{
    return fstatat(data, path, st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* A removed directory or pipe may still be in use. */
static bool get_attributes(struct request *r, const struct node *node)
{
    char path[DISK_PATH_CAP];
    struct stat st = {.st_ino = node->inode, .st_mode = node->mode};
    if (node->opens ? fstat(node->fd, &st) != 0
                    : node->links && !(node_path(node, NULL, path) && examine(path, &st)))
        return false;
    struct fuse_attr_out *out = answer(r, sizeof *out);
    *out = (struct fuse_attr_out){.attr_valid = VALID_S, .attr = attributes_of(&st)};
    return true;
}

/* Counts what the file really has, after an operation that may have failed halfway. */
static bool recount(struct node *node)
{
    struct stat st;
    int cause = errno;
    if (fstat(node->fd, &st) == 0) (void)room_resize(node, (uint64_t)st.st_size);
    return fail(cause);
}

static bool set_size(struct node *node, uint64_t size)
{
    if (!node_open(node, false)) return false;
    bool done = changes_note_cut(node, MIN(size, node->size)) && room_resize(node, size) &&
                (ftruncate(node->fd, (off_t)size) == 0 || recount(node));
    node_close(node, false);
    return done;
}

static struct timespec time_of(bool given, bool now, uint64_t seconds, uint32_t ns)
{
    return (struct timespec){(time_t)seconds, !given ? UTIME_OMIT : now ? UTIME_NOW : (long)ns};
}

static bool set_attributes(struct request *r, struct node *node)
{
    const struct fuse_setattr_in *in = r->in;
    const struct timespec times[] = {
        time_of(in->valid & FATTR_ATIME, in->valid & FATTR_ATIME_NOW, in->atime, in->atimensec),
        time_of(in->valid & FATTR_MTIME, in->valid & FATTR_MTIME_NOW, in->mtime, in->mtimensec)};
    char path[DISK_PATH_CAP];
    if ((!node->opens && !node_path(node, NULL, path)) || !changes_note_attributes(node)) return false;
    if (in->valid & FATTR_SIZE && !set_size(node, in->size)) return false;
    if (in->valid & FATTR_MODE && S_ISLNK(node->mode)) return fail(EOPNOTSUPP);
    if (in->valid & FATTR_MODE &&
        (node->opens ? fchmod(node->fd, in->mode & MODES) : fchmodat(data, path, in->mode & MODES, 0)) != 0)
        return false;
    if ((node->opens ? futimens(node->fd, times) : utimensat(data, path, times, AT_SYMLINK_NOFOLLOW)) != 0)
        return false;
    return get_attributes(r, node);
}

static bool describe_disk(struct request *r)
{
    const struct disk_room room = disk_room();
    uint64_t pages = (room.bytes_max - MIN(room.bytes, room.bytes_max)) / PAGE;
    struct fuse_statfs_out *out = answer(r, sizeof *out);
    out->st = (struct fuse_kstatfs){.blocks = room.bytes_max / PAGE,
                                    .bfree = pages,
                                    .bavail = pages,
                                    .files = room.files_max,
                                    .ffree = room.files_max - MIN(room.files, room.files_max),
                                    .bsize = PAGE,
                                    .frsize = PAGE,
                                    .namelen = NAME_MAX};
    return true;
}

/* ---- names ---- */

static struct node *look_up(struct request *r, struct node *parent, const char *name)
{
    char path[DISK_PATH_CAP];
    struct stat st;
    if (!node_path(parent, name, path) || !examine(path, &st)) return NULL;
    struct node *node = node_find(parent, name, &st);
    struct fuse_entry_out *out = answer(r, sizeof *out);
    *out = (struct fuse_entry_out){
        .nodeid = node_id(node), .entry_valid = VALID_S, .attr_valid = VALID_S, .attr = attributes_of(&st)};
    return node;
}

/* The kernel also remembers that a name is missing. */
static bool find_name(struct request *r, struct node *parent, const char *name)
{
    if (look_up(r, parent, name)) return true;
    if (errno != ENOENT) return false;
    struct fuse_entry_out *out = answer(r, sizeof *out);
    out->entry_valid = VALID_S;
    return true;
}

static struct node *make(struct request *r, struct node *parent, const char *name, mode_t mode,
                         const char *target)
{
    char path[DISK_PATH_CAP];
    if (!node_path(parent, name, path) || !changes_begin() || !room_claim(0)) return NULL;
    if ((S_ISLNK(mode)   ? symlinkat(target, data, path)
         : S_ISDIR(mode) ? mkdirat(data, path, mode & MODES)
                         : mknodat(data, path, mode & (S_IFMT | MODES), 0)) != 0) {
        room_return(0);
        return NULL;
    }
    disk_touch(path, true);
    struct node *node = look_up(r, parent, name);
    return node && changes_note_cut(node, 0) ? node : NULL;
}

static bool make_special(struct request *r, struct node *parent)
{
    const struct fuse_mknod_in *in = r->in;
    bool is_whiteout = S_ISCHR(in->mode) && !in->rdev && overlay_is_served();
    if (!is_whiteout && (S_ISCHR(in->mode) || S_ISBLK(in->mode))) return fail(EPERM);
    return make(r, parent, (const char *)(in + 1), is_whiteout ? WHITEOUT_MODE : in->mode, "");
}

static bool add_link(struct request *r, struct node *parent)
{
    const struct fuse_link_in *in = r->in;
    const struct node *node = node_of(in->oldnodeid);
    const char *name = (const char *)(in + 1);
    char old[DISK_PATH_CAP], path[DISK_PATH_CAP];
    if (!node_path(node, NULL, old) || !node_path(parent, name, path) || !changes_begin() ||
        !room_claim(node->size))
        return false;
    if (linkat(data, old, data, path, 0) != 0) return room_return(node->size), false;
    disk_touch(path, true);
    return look_up(r, parent, name);
}

static bool remove_name(struct node *parent, const char *name, int flags)
{
    char path[DISK_PATH_CAP];
    struct stat st;
    if (!node_path(parent, name, path) || !examine(path, &st) || !changes_begin() ||
        unlinkat(data, path, flags) != 0)
        return false;
    disk_touch(path, true);
    syncs_note_name(&st, true);
    node_unlinked(parent, name, &st);
    return true;
}

static bool still_fits(void *growth, const char *path, const struct stat *st)
{
    (void)st;
    return strlen(path) + *(size_t *)growth <= DSDN_GUEST_PATH_MAX || fail(ENAMETOOLONG);
}

static bool fits_at(char *old, const struct stat *st, const char *path)
{
    return !S_ISDIR(st->st_mode) || strlen(path) <= strlen(old) ||
           walk(data, old, still_fits, &(size_t){strlen(path) - strlen(old)});
}

static bool move(struct node *from, struct node *to, const char *old_name, unsigned flags)
{
    const char *name = old_name + strlen(old_name) + 1;
    char old[DISK_PATH_CAP], path[DISK_PATH_CAP];
    struct stat st, other;
    if (flags & ~(unsigned)(RENAME_NOREPLACE | RENAME_EXCHANGE)) return fail(EINVAL);
    if (!node_path(from, old_name, old) || !node_path(to, name, path) || !examine(old, &st)) return false;
    bool has_other = examine(path, &other), exchanges = has_other && flags & RENAME_EXCHANGE;
    if (!fits_at(old, &st, path) || (exchanges && !fits_at(path, &other, old))) return false;
    if (!changes_begin() || renameat2(data, old, data, path, flags) != 0) return false;
    if (has_other && other.st_ino == st.st_ino) return true;
    disk_touch(old, true);
    disk_touch(path, true);
    syncs_note_name(&st, false);
    if (has_other) syncs_note_name(&other, !exchanges);
    if (exchanges)
        node_renamed(to, name, from, old_name, &other);
    else if (has_other)
        node_unlinked(to, name, &other);
    node_renamed(from, old_name, to, name, &st);
    return true;
}

/* A whiteout that cannot be made does not undo the rename; it only lets the shipped file show again. */
static bool move_with_flags(struct node *from, const struct fuse_rename2_in *in)
{
    const char *name = (const char *)(in + 1);
    char old[DISK_PATH_CAP];
    if (!(in->flags & RENAME_WHITEOUT) || !overlay_is_served())
        return move(from, node_of(in->newdir), name, in->flags);
    if (!node_path(from, name, old) || !room_claim(0)) return false;
    bool moved = move(from, node_of(in->newdir), name, in->flags & ~(unsigned)RENAME_WHITEOUT);
    if (!moved || mknodat(data, old, WHITEOUT_MODE, 0) != 0) room_return(0);
    return moved;
}

static bool read_link(struct request *r, const struct node *node)
{
    char path[DISK_PATH_CAP];
    ssize_t len = node_path(node, NULL, path) ? readlinkat(data, path, r->out, PAGE - 1) : -1;
    return len >= 0 && answer(r, (size_t)len);
}

/* ---- open files; the handle says whether it may write ---- */

static bool open_file(struct request *r, struct node *node, uint32_t flags)
{
    bool writes = (flags & O_ACCMODE) != O_RDONLY;
    if (!node_open(node, writes)) return false;
    struct fuse_open_out *out = answer(r, sizeof *out);
    *out = (struct fuse_open_out){.fh = writes, .open_flags = S_ISDIR(node->mode) ? 0 : FOPEN_KEEP_CACHE};
    return true;
}

static bool create_file(struct request *r, struct node *parent)
{
    const struct fuse_create_in *in = r->in;
    struct node *node = make(r, parent, (const char *)(in + 1), S_IFREG | (in->mode & MODES), NULL);
    if (!node || open_file(r, node, in->flags)) return node;
    node_release(node, 1);
    return false;
}

static bool read_file(struct request *r, const struct node *node)
{
    const struct fuse_read_in *in = r->in;
    int fd = node->fd;
    disk_unlock();
    ssize_t len = pread(fd, r->out, MIN(in->size, DISK_TRANSFER_MAX), (off_t)in->offset);
    disk_lock();
    return len >= 0 && answer(r, (size_t)len);
}

/* A mapping's pages keep the time, because they are also written back when their content is the same. */
static bool write_file(struct request *r, struct node *node)
{
    const struct fuse_write_in *in = r->in;
    uint64_t end = in->offset + in->size;
    struct stat st;
    bool is_mapped = in->write_flags & FUSE_WRITE_CACHE && fstat(node->fd, &st) == 0;
    if (!room_resize(node, MAX(node->size, end))) return false;
    if (!changes_note_write(node, in->offset, end)) return recount(node);
    errno = ENOSPC; /* of a short write */
    if (pwrite(node->fd, in + 1, in->size, (off_t)in->offset) != (ssize_t)in->size) return recount(node);
    if (is_mapped) (void)futimens(node->fd, (struct timespec[]){st.st_atim, st.st_mtim});
    struct fuse_write_out *out = answer(r, sizeof *out);
    out->size = in->size;
    return true;
}

static bool allocate(const struct fuse_fallocate_in *in, struct node *node)
{
    if (in->mode) return fail(EOPNOTSUPP);
    return changes_note_attributes(node) && room_resize(node, MAX(node->size, in->offset + in->length)) &&
           (fallocate(node->fd, 0, (off_t)in->offset, (off_t)in->length) == 0 || recount(node));
}

/* The kernel also asks for this after a write with O_SYNC, and for msync. */
static bool sync_file(const struct request *r, const struct node *node)
{
    const struct fuse_fsync_in *in = r->in;
    int fd = node->fd;
    if (r->head->pid != 1) syncs_note(node);
    disk_unlock();
    bool done = (in->fsync_flags & FUSE_FSYNC_FDATASYNC ? fdatasync(fd) : fsync(fd)) == 0;
    disk_lock();
    return done;
}

static uint32_t type_of(const struct node *folder, const struct dirent64 *e)
{
    struct stat st;
    bool is_clear = e->d_type != DT_FIFO && e->d_type != DT_UNKNOWN;
    if (is_clear || fstatat(folder->fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) return e->d_type;
    return IFTODT(attributes_of(&st).mode);
}

/* Some programs insist on an empty /data. */
static bool is_hidden(const struct node *folder, const char *name)
{
    return folder == node_of(FUSE_ROOT_ID) && overlay_is_served() && strcmp(name, DSDN_KEPT_FOLDER) == 0;
}

static bool read_folder(struct request *r, const struct node *node)
{
    const struct fuse_read_in *in = r->in;
    _Alignas(struct dirent64) char entries[2 * PAGE];
    if (lseek(node->fd, (off_t)in->offset, SEEK_SET) < 0) return false;
    ssize_t len = getdents64(node->fd, entries, sizeof entries);
    for (ssize_t at = 0; at < len;) {
        const struct dirent64 *e = (const void *)(entries + at);
        at += e->d_reclen;
        if (is_hidden(node, e->d_name)) continue;
        const struct fuse_dirent head = {.ino = e->d_ino,
                                         .off = (uint64_t)e->d_off,
                                         .namelen = (uint32_t)strlen(e->d_name),
                                         .type = type_of(node, e)};
        size_t size = FUSE_DIRENT_SIZE(&head);
        if (r->out_len + size > MIN(in->size, DISK_TRANSFER_MAX)) break;
        memcpy(mempcpy(memset(answer(r, size), 0, size), &head, FUSE_NAME_OFFSET), e->d_name, head.namelen);
    }
    return len >= 0;
}

static void forget_several(const struct fuse_batch_forget_in *in)
{
    const struct fuse_forget_one *list = (const void *)(in + 1);
    for (uint32_t i = 0; i < in->count; i++) node_release(node_of(list[i].nodeid), list[i].nlookup);
}

bool operations_do(struct request *r)
{
#define IN(kind)    ((const struct fuse_##kind##_in *)r->in)
#define AFTER(kind) ((const char *)(IN(kind) + 1))
    struct node *node = node_of(r->head->nodeid);
    const char *name = r->in;
    switch (r->head->opcode) {
    case FUSE_LOOKUP: return find_name(r, node, name);
    case FUSE_FORGET: return node_release(node, IN(forget)->nlookup), true;
    case FUSE_BATCH_FORGET: return forget_several(r->in), true;
    case FUSE_GETATTR: return get_attributes(r, node);
    case FUSE_SETATTR: return set_attributes(r, node);
    case FUSE_STATFS: return describe_disk(r);
    case FUSE_READLINK: return read_link(r, node);
    case FUSE_SYMLINK: return make(r, node, name, S_IFLNK, name + strlen(name) + 1);
    case FUSE_MKNOD: return make_special(r, node);
    case FUSE_MKDIR: return make(r, node, AFTER(mkdir), S_IFDIR | (IN(mkdir)->mode & MODES), "");
    case FUSE_LINK: return add_link(r, node);
    case FUSE_UNLINK: return remove_name(node, name, 0);
    case FUSE_RMDIR: return remove_name(node, name, AT_REMOVEDIR);
    case FUSE_RENAME: return move(node, node_of(IN(rename)->newdir), AFTER(rename), 0);
    case FUSE_RENAME2: return move_with_flags(node, r->in);
    case FUSE_GETXATTR:
    case FUSE_SETXATTR:
    case FUSE_REMOVEXATTR: return overlay_attribute(r, node);
    case FUSE_CREATE: return create_file(r, node);
    case FUSE_OPEN:
    case FUSE_OPENDIR: return open_file(r, node, IN(open)->flags);
    case FUSE_RELEASE:
    case FUSE_RELEASEDIR: return node_close(node, IN(release)->fh), true;
    case FUSE_READ: return read_file(r, node);
    case FUSE_READDIR: return read_folder(r, node);
    case FUSE_WRITE: return write_file(r, node);
    case FUSE_FALLOCATE: return allocate(r->in, node);
    case FUSE_FSYNC:
    case FUSE_FSYNCDIR: return sync_file(r, node);
    default: return fail(ENOSYS); /* the kernel then does without, and does not ask again */
    }
}
