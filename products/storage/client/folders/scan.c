/* scan.c: lists a local folder.  Links are listed, not followed. */
#include "products/storage/client/folders/private.h"

#include "products/storage/client/folders/holes.h"
#include "products/storage/client/folders/nodes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#define HOLDS_COPIES "it holds the conflict copies of downloads; take what you need, and remove it"

struct scan {
    struct folders *f;
    struct folder_tree *tree;
    const struct folder_items *source;
    struct folder_items *list;
    dev_t device; /* of the directory that is being read */
    char name[FOLDER_KEY_CAP + NAME_MAX + 2];
};

/* Renaming a folder changes no ctime in it, so only the inode number shows that a name leads to another file. */
struct folder_file folder_file_of_stat(const char *name, const struct stat *st)
{
    enum { PRIME_24_BITS = 16777213 };
    uint64_t ctime_ns = (uint64_t)st->st_ctim.tv_sec * 1000000000 + (uint64_t)st->st_ctim.tv_nsec;
    return (struct folder_file){.name = name,
                                .ctime_hash = ((ctime_ns + st->st_ino * UINT64_C(0x9e3779b97f4a7c15)) % PRIME_24_BITS + 1) & 0xffffff,
                                .size = S_ISDIR(st->st_mode) ? 0 : (uint64_t)st->st_size,
                                .time = st->st_mtim,
                                .mode = st->st_mode & (S_IFMT | 0777),
                                .has_mode = true};
}

struct folder_item folder_item_of_stat(const struct folders *f, struct folder_tree *tree, const char *name, const struct stat *st)
{
    return (struct folder_item){.file = folder_file_of_stat(name, st),
                                .tree = tree,
                                .node = folder_node_of_stat(st),
                                .is_sparse = f->options.backup && st->st_size - st->st_blocks * S_BLKSIZE >= FOLDER_SPARSE_MIN};
}

/* In a destination, what is left out of the list is simply never deleted. */
static int pass_over(const struct scan *s, struct dsdn_error *error)
{
    return folder_items_leave_out(s->list, (struct folder_file){.name = s->name}, false, error);
}

static int exclude(const struct scan *s, struct dsdn_error *error)
{
    const struct folder_item item = {.file.name = s->name, .is_excluded = true};
    return s->list->unlisted ? folder_items_add(s->list->unlisted, item, error) : DSDN_OK;
}

static int leave_out(const struct scan *s, const char *why, struct dsdn_error *error)
{
    bool is_folder = s->name[strlen(s->name) - 1] == '/';
    if (!s->source && (is_folder || !s->f->options.quiet)) folder_warn(s->f, s->name, "left out, because %s", why);
    return pass_over(s, error);
}

static int refuse(const struct scan *s, const struct stat *st, const char *why, struct dsdn_error *error)
{
    if (!s->source) folder_report(s->f, FOLDER_FAILED, s->name, why, 0);
    return folder_items_leave_out(s->list, folder_file_of_stat(s->name, st), true, error);
}

static int unreadable(const struct scan *s, int number, struct dsdn_error *error)
{
    int rc = folder_excuse(s->f, *s->name ? s->name : s->tree->path, dsdn_fail_errno(error, number, "reading it"), error);
    return rc ? rc : folder_items_leave_out(s->list, (struct folder_file){.name = s->name, .mode = S_IFDIR}, true, error);
}

static int scan_dir(struct scan *s, int fd, struct dsdn_error *error);

static bool is_in_memory(int fd)
{
    struct statfs fs;
    return fstatfs(fd, &fs) == 0 && (fs.f_type == PROC_SUPER_MAGIC || fs.f_type == SYSFS_MAGIC || fs.f_type == TMPFS_MAGIC);
}

/* Adds a folder and its content.  Closes fd. */
static int add_open_folder(struct scan *s, int fd, const struct stat *st, struct dsdn_error *error)
{
    size_t at = s->list->cnt;
    uint64_t failed = s->f->totals.failed;
    mode_t mode = st->st_mode & 0777;
    dev_t parent = s->device;
    bool is_mount = st->st_dev != parent || (s->f->options.backup && folder_is_mount_root(fd, "."));
    const struct folder_item folder = {.file = folder_file_of_stat(s->name, st), .tree = s->tree, .is_mount = is_mount};
    int rc = folder_items_add(s->list, folder, error);
    if (rc || (st->st_dev != parent && s->f->options.backup && is_in_memory(fd))) {
        close(fd);
        if (!rc) folder_warn(s->f, s->name, "stored as empty, because its file system exists only in memory");
        return rc;
    }
    s->device = st->st_dev;
    rc = scan_dir(s, fd, error);
    s->device = parent;
    if (rc) return rc;
    bool has_items = s->list->cnt > at + 1;
    s->list->items[at].implied = has_items && !s->f->options.backup && (mode == 0755 || mode == 0775);
    /* If all that it holds has failed, it must not be stored as an empty folder. */
    if (!s->source && !has_items && s->f->totals.failed > failed) free((void *)s->list->items[--s->list->cnt].file.name);
    return DSDN_OK;
}

static int add_folder(struct scan *s, int parent, const char *leaf, const struct stat *st, struct dsdn_error *error)
{
    if (folder_tree_is_home(s->tree, st)) return leave_out(s, "it is the home of this program and has your key", error);
    if (strcmp(leaf, FOLDER_ASIDE) == 0) return leave_out(s, HOLDS_COPIES, error);
    if (s->source && !s->f->options.deletes && !folder_items_have_prefix(s->source, s->name)) return pass_over(s, error);
    int fd = openat(parent, leaf, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return DSDN_OK;
    return fd < 0 ? unreadable(s, errno, error) : add_open_folder(s, fd, st, error);
}

/* Only backups have pipes and devices. */
static bool lists_type(const struct scan *s, mode_t mode)
{
    if (!folder_is_special(mode)) return S_ISREG(mode) || S_ISLNK(mode);
    const struct folder_item *stored = s->source ? folder_items_find(s->source, s->name) : NULL;
    return s->f->options.backup || s->f->options.exact || (stored && folder_is_special(stored->file.mode));
}

static int add(struct scan *s, int parent, const char *leaf, struct dsdn_error *error)
{
    struct stat st;
    size_t len = strlen(s->name);
    if (fstatat(parent, leaf, &st, AT_SYMLINK_NOFOLLOW) != 0) return errno == ENOENT ? DSDN_OK : unreadable(s, errno, error);
    if (!S_ISDIR(st.st_mode) && strncmp(leaf, FOLDER_PART, strlen(FOLDER_PART)) == 0) {
        if (s->source && !s->f->options.dry_run) (void)unlinkat(parent, leaf, 0);
        return s->source ? DSDN_OK : leave_out(s, "it is an unfinished download", error);
    }
    if (S_ISDIR(st.st_mode)) memcpy(s->name + len++, "/", 2);
    if (folder_excluded(s->f, s->name)) return exclude(s, error);
    bool is_raw = !folder_is_utf8(leaf);
    if (is_raw && !s->tree->allows_raw_names) return refuse(s, &st, "its name is not UTF-8", error);
    s->list->has_raw_names |= is_raw;
    if (len > BUCKET_KEY_MAX) return refuse(s, &st, "its path is longer than 1,024 bytes", error);
    if (S_ISDIR(st.st_mode)) return add_folder(s, parent, leaf, &st, error);
    if (!lists_type(s, st.st_mode)) return leave_out(s, "it is a device, a pipe or a socket", error);
    return folder_items_add(s->list, folder_item_of_stat(s->f, s->tree, s->name, &st), error);
}

/* Closes fd.  The length of names bounds the depth. */
static int scan_dir(struct scan *s, int fd, struct dsdn_error *error)
{
    size_t len = strlen(s->name);
    int rc = DSDN_OK;
    DIR *dir = fdopendir(fd);
    if (!dir) {
        rc = unreadable(s, errno, error);
        close(fd);
        return rc;
    }
    while (!rc) {
        errno = 0;
        const struct dirent *d = readdir(dir);
        if (!d) {
            rc = errno ? unreadable(s, errno, error) : DSDN_OK;
            break;
        }
        if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0) continue;
        memcpy(s->name + len, d->d_name, strlen(d->d_name) + 1);
        rc = add(s, fd, d->d_name, error);
        s->name[len] = 0;
        if (!rc) rc = folder_work(s->f, FOLDER_ITEM_WORK, error);
    }
    closedir(dir);
    return rc;
}

int folder_scan(struct folders *f, struct folder_tree *tree, const char *prefix, const struct folder_items *source, struct folder_items *list,
                struct dsdn_error *error)
{
    struct scan s = {.f = f, .tree = tree, .source = source, .list = list};
    const char *leaf;
    struct stat st;
    (void)snprintf(s.name, FOLDER_KEY_CAP, "%s", prefix);
    tree->skip = strlen(s.name);
    int rc = folder_tree_enter(tree, s.name, false, &leaf, error);
    if (rc || folder_excluded(f, s.name)) return rc;
    if (strcmp(s.name, FOLDER_ASIDE "/") == 0) return leave_out(&s, HOLDS_COPIES, error); /* a shell's .* names it */
    if (fstat(tree->fd, &st) != 0) return unreadable(&s, errno, error);
    int fd = tree->fd;
    tree->fd = -1;
    s.device = st.st_dev;
    return *s.name ? add_open_folder(&s, fd, &st, error) : scan_dir(&s, fd, error);
}
