/* file_system.c: the file system that an audit needs.  The host's files can only be read.  Below
 * VERIFIER_SCRATCH, where the follower derives its log, the names are kept here and the host stores only the
 * contents.  So no host needs POSIX's rules for renaming or locking. Any other function that takes a path
 * would link wasi-libc's file system, whose symbols clash with these. */
#include "products/audit/browser/host.h"
#include "products/audit/browser/verifier.h"

#include "log/store/system/remove_tree.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FOLDER = -EISDIR, FIRST_FD = 3, FDS_MAX = 256 };

struct node {
    struct node *next;
    char *path;     /* while it is in `named` */
    int handle;     /* the host's, or FOLDER */
    unsigned users; /* its name and its descriptors */
};

static struct node *named, *opened[FDS_MAX];

static int fail(int code)
{
    errno = code;
    return -1;
}

static int checked(int result)
{
    return result < 0 ? fail(-result) : result;
}

/* ---- nodes ---- */

static struct node *node_new(int handle)
{
    const bool exists = handle >= 0 || handle == FOLDER;
    struct node *n = exists ? calloc(1, sizeof *n) : NULL;
    if (n) n->handle = handle;
    if (!n && handle >= 0) host_close(handle);
    if (!n) errno = exists ? ENOMEM : -handle;
    return n;
}

static void release(struct node *n)
{
    assert(n->users);
    if (--n->users) return;
    if (n->handle != FOLDER) host_close(n->handle);
    free(n);
}

static struct node *node_of(int fd)
{
    assert(fd >= FIRST_FD && fd < FDS_MAX && opened[fd]);
    return opened[fd];
}

/* ---- names ---- */

/* The rest of the path, or NULL if it is not in the folder. */
static const char *below(const char *folder, const char *path)
{
    const size_t len = strlen(folder);
    return strncmp(path, folder, len) == 0 && path[len] == '/' ? path + len + 1 : NULL;
}

static struct node **find(const char *path)
{
    struct node **at = &named;
    while (*at && strcmp((*at)->path, path) != 0) at = &(*at)->next;
    return at;
}

static struct node *create(const char *path, bool is_folder)
{
    if (!below(VERIFIER_SCRATCH, path)) return fail(EROFS), NULL;
    if (*find(path)) return fail(EEXIST), NULL;
    char *copy = strdup(path);
    struct node *n = copy ? node_new(is_folder ? FOLDER : host_create()) : NULL;
    if (!n) return free(copy), NULL;
    *n = (struct node){.next = named, .path = copy, .handle = n->handle, .users = 1};
    return named = n;
}

static void remove_name(struct node **at)
{
    struct node *n = *at;
    *at = n->next;
    free(n->path);
    release(n);
}

int mkdir(const char *path, mode_t mode)
{
    (void)mode;
    return create(path, true) ? 0 : -1;
}

char *mkdtemp(char *path)
{
    static unsigned made;
    (void)snprintf(path + strlen(path) - 6, 7, "%06u", made++);
    return create(path, true) ? path : NULL;
}

int unlink(const char *path)
{
    struct node **at = find(path);
    if (!*at) return fail(ENOENT);
    remove_name(at);
    return 0;
}

int rmdir(const char *path)
{
    for (const struct node *n = named; n; n = n->next)
        if (below(path, n->path)) return fail(ENOTEMPTY);
    return unlink(path);
}

int rename(const char *from, const char *to)
{
    struct node *n = *find(from);
    if (!n) return fail(ENOENT);
    assert(n->handle != FOLDER && strcmp(from, to) != 0);
    char *copy = strdup(to);
    if (!copy) return -1;
    (void)unlink(to); /* it need not exist */
    free(n->path);
    n->path = copy;
    return 0;
}

int dsdn_remove_tree(const char *path, struct dsdn_error *error)
{
    (void)error;
    for (struct node **at = &named; *at;) {
        if (below(path, (*at)->path) || strcmp(path, (*at)->path) == 0)
            remove_name(at);
        else
            at = &(*at)->next;
    }
    return DSDN_OK;
}

/* ---- descriptors ---- */

static struct node *look_up(const char *path, int flags)
{
    struct node *n = *find(path);
    if (flags & O_DIRECTORY) return node_new(FOLDER); /* only to be synced */
    if (flags & O_CREAT && (!n || flags & O_EXCL)) return create(path, false);
    if (below(VERIFIER_SCRATCH, path)) return n ? n : node_new(-ENOENT);
    return node_new(flags & O_WRONLY ? -EROFS : host_open(path));
}

int open(const char *path, int flags, ...)
{
    int fd = FIRST_FD;
    while (fd < FDS_MAX && opened[fd]) fd++;
    if (fd == FDS_MAX) return fail(EMFILE);
    if (!(opened[fd] = look_up(path, flags))) return -1;
    opened[fd]->users++;
    if (flags & O_TRUNC && ftruncate(fd, 0) != 0) return close(fd), -1;
    return fd;
}

int close(int fd)
{
    if (fd < 0) return fail(EBADF);
    release(node_of(fd));
    opened[fd] = NULL;
    return 0;
}

ssize_t pread(int fd, void *bytes, size_t len, off_t offset)
{
    const int handle = node_of(fd)->handle;
    if (offset < 0) return fail(EINVAL);
    return handle == FOLDER ? fail(EISDIR) : checked(host_read(handle, bytes, len, (double)offset));
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    return checked(host_write(node_of(fd)->handle, bytes, len, (double)offset));
}

int ftruncate(int fd, off_t len)
{
    return checked(host_resize(node_of(fd)->handle, (double)len));
}

int fstat(int fd, struct stat *status)
{
    const int handle = node_of(fd)->handle;
    const double size = handle == FOLDER ? 0 : host_size(handle);
    *status = (struct stat){.st_mode = handle == FOLDER ? S_IFDIR : S_IFREG, .st_size = (off_t)size};
    return size < 0 ? fail((int)-size) : 0;
}

int stat(const char *path, struct stat *status)
{
    const int fd = open(path, O_RDONLY);
    if (fd < 0) return -1;
    const int rc = fstat(fd, status);
    close(fd);
    return rc;
}

int lstat(const char *path, struct stat *status)
{
    return stat(path, status);
}

int access(const char *path, int mode)
{
    (void)mode;
    return stat(path, &(struct stat){0});
}

/* Nothing outlasts the audit, and nothing else sees its files. */

int fsync(int fd)
{
    (void)fd;
    return 0;
}

int flock(int fd, int operation)
{
    (void)fd, (void)operation;
    return 0;
}

/* ---- listing a scratch folder: only the entry that was read last may be removed meanwhile ---- */

struct listing {
    const struct node *folder, *next;
    _Alignas(struct dirent) char entry[sizeof(struct dirent) + NAME_MAX + 1];
};

DIR *opendir(const char *path)
{
    const struct node *folder = *find(path);
    if (!folder) return fail(ENOENT), NULL;
    struct listing *dir = malloc(sizeof *dir);
    if (dir) *dir = (struct listing){.folder = folder, .next = named};
    return (DIR *)dir;
}

struct dirent *readdir(DIR *listing)
{
    struct listing *dir = (struct listing *)listing;
    struct dirent *entry = (struct dirent *)dir->entry;
    while (dir->next) {
        const char *name = below(dir->folder->path, dir->next->path);
        dir->next = dir->next->next;
        if (!name || strchr(name, '/')) continue;
        (void)snprintf(entry->d_name, NAME_MAX + 1, "%s", name);
        return entry;
    }
    return NULL;
}

int closedir(DIR *dir)
{
    free(dir);
    return 0;
}

/* ---- streams, for reading ---- */

struct stream {
    int fd;
    off_t at;
};

static ssize_t stream_read(void *self, char *bytes, size_t len)
{
    struct stream *s = self;
    const ssize_t got = pread(s->fd, bytes, len, s->at);
    if (got > 0) s->at += got;
    return got;
}

static int stream_seek(void *self, off_t *offset, int whence)
{
    struct stream *s = self;
    assert(whence != SEEK_END);
    *offset = s->at = *offset + (whence == SEEK_CUR ? s->at : 0);
    return 0;
}

static int stream_close(void *self)
{
    struct stream *s = self;
    if (s->fd >= 0) close(s->fd);
    free(s);
    return 0;
}

FILE *fopen(const char *path, const char *mode)
{
    static const cookie_io_functions_t functions = {
        .read = stream_read, .seek = stream_seek, .close = stream_close};
    assert(*mode == 'r');
    struct stream *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    s->fd = open(path, O_RDONLY);
    FILE *file = s->fd < 0 ? NULL : fopencookie(s, "r", functions);
    if (!file) (void)stream_close(s); /* it cannot fail */
    return file;
}
