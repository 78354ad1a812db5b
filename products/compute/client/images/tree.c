#include "products/compute/client/images/tree.h"

#include "client/agent.h"
#include "log/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

enum { READ_BYTES = 64 << 10, COPY_BYTES = 1 << 30 };

int tree_make_parents(const char *parent, const char *name, char path[PATH_MAX], struct dsdn_error *error)
{
    int rc = client_path(parent, name, path, error);
    for (char *slash = path; !rc && (slash = strchr(slash + 1, '/'));) {
        *slash = 0;
        if (mkdir(path, 0700) && errno != EEXIST) rc = dsdn_fail_errno(error, errno, "creating %.200s", path);
        *slash = '/';
    }
    return rc;
}

int tree_make_folder(const char *parent, const char *name, char path[PATH_MAX], struct dsdn_error *error)
{
    int rc = tree_make_parents(parent, name, path, error);
    if (!rc && mkdir(path, 0700) && errno != EEXIST)
        rc = dsdn_fail_errno(error, errno, "creating %.200s", path);
    return rc;
}

/* Returns an errno value. */
static int copy_from(int source, const char *to)
{
    struct stat status;
    if (fstat(source, &status)) return errno;
    if (!S_ISREG(status.st_mode)) return EINVAL;
    const int target = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600 | (status.st_mode & S_IXUSR));
    if (target < 0) return errno;
    ssize_t len = 1;
    while (len > 0) len = sendfile(target, source, NULL, COPY_BYTES);
    const int cause = len ? errno : 0;
    return close(target) ? errno : cause;
}

int tree_copy_file(const char *from, const char *to, struct dsdn_error *error)
{
    const int source = open(from, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    const int cause = source < 0 ? errno : copy_from(source, to);
    if (source >= 0) close(source);
    return cause ? dsdn_fail_errno(error, cause, "copying %.200s to the image cache", from) : DSDN_OK;
}

/* Returns an errno value. */
static int hash_file(const char *path, uint8_t hash[32])
{
    uint8_t piece[READ_BYTES];
    struct dsdn_sha256 state;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = -1;
    dsdn_sha256_init(&state);
    while (fd >= 0 && (len = read(fd, piece, sizeof piece)) > 0)
        dsdn_sha256_update(&state, piece, (size_t)len);
    const int cause = len ? errno : 0;
    dsdn_sha256_final(&state, hash);
    if (fd >= 0) close(fd);
    return cause;
}

int tree_hash_file(const char *path, uint8_t hash[32], struct dsdn_error *error)
{
    const int cause = hash_file(path, hash);
    return cause ? dsdn_fail_errno(error, cause, "reading %.200s", path) : DSDN_OK;
}

/* ---- walks ---- */

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

int tree_walk(const char *root, tree_visitor *visit, void *self, struct dsdn_error *error)
{
    FTS *tree = fts_open((char *[]){(char *)root, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, by_name);
    if (!tree) return dsdn_fail_errno(error, errno, "reading %.200s", root);
    int rc = DSDN_OK;
    for (const FTSENT *entry; !rc && (entry = fts_read(tree));) {
        const bool unreadable =
            entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS;
        const int cause = unreadable ? entry->fts_errno : visit(self, entry, entry->fts_path + strlen(root));
        if (cause) rc = dsdn_fail_errno(error, cause, "preparing %.250s", entry->fts_path);
    }
    if (!rc && errno) rc = dsdn_fail_errno(error, errno, "reading %.200s", root);
    (void)fts_close(tree);
    return rc;
}

static int hash_entry(void *self, const FTSENT *entry, const char *name)
{
    uint8_t hash[32];
    if (entry->fts_info != FTS_F) return 0;
    const int cause = hash_file(entry->fts_path, hash);
    dsdn_sha256_update(self, name, strlen(name) + 1);
    dsdn_sha256_update(self, hash, sizeof hash);
    return cause;
}

int tree_hash(const char *root, uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_sha256 state;
    dsdn_sha256_init(&state);
    const int rc = tree_walk(root, hash_entry, &state, error);
    dsdn_sha256_final(&state, hash);
    return rc;
}

/* ---- normalizing ---- */

struct normalizing {
    struct tree_style style;
    struct tree_summary *summary;
};

static int set_mode(const struct normalizing *n, const FTSENT *entry)
{
    const mode_t old = entry->fts_statp->st_mode;
    mode_t mode = S_ISDIR(old) || old & S_IXUSR ? 0755 : 0644;
    if (n->style.keep_modes) {
        /* Root may execute a file if anybody may, and the command stands in for root. */
        const mode_t owner = S_ISDIR(old) ? S_IRWXU : old & (S_IXGRP | S_IXOTH) ? S_IRUSR | S_IXUSR : S_IRUSR;
        mode = (old & (ACCESSPERMS | S_ISVTX)) | owner;
    }
    return mode != (old & ALLPERMS) && chmod(entry->fts_path, mode) ? errno : 0;
}

static int set_time(const struct normalizing *n, const FTSENT *entry)
{
    const time_t old = entry->fts_statp->st_mtime;
    const bool keep = n->style.keep_file_times && entry->fts_info == FTS_F && old >= 0;
    const struct timespec time = {.tv_sec = keep ? old : n->style.time};
    if (time.tv_sec > n->summary->newest) n->summary->newest = time.tv_sec;
    return utimensat(AT_FDCWD, entry->fts_path, (struct timespec[]){time, time}, AT_SYMLINK_NOFOLLOW) ? errno
                                                                                                      : 0;
}

static int normalize_file(const struct normalizing *n, const FTSENT *entry)
{
    const uint64_t size = (uint64_t)entry->fts_statp->st_size, links = entry->fts_statp->st_nlink;
    n->summary->bytes += size / links;
    n->summary->padding_bytes += (TREE_BLOCK_BYTES - size % TREE_BLOCK_BYTES) % TREE_BLOCK_BYTES / links;
    const int cause = set_mode(n, entry);
    return cause ? cause : set_time(n, entry);
}

static int normalize_entry(void *self, const FTSENT *entry, const char *name)
{
    (void)name;
    switch (entry->fts_info) {
    case FTS_D: return set_mode(self, entry);
    case FTS_F: return normalize_file(self, entry);
    case FTS_DP:
    case FTS_SL: return set_time(self, entry);
    default: return unlink(entry->fts_path) ? errno : 0;
    }
}

int tree_normalize(const char *root, struct tree_style style, struct tree_summary *summary,
                   struct dsdn_error *error)
{
    *summary = (struct tree_summary){0};
    return tree_walk(root, normalize_entry, &(struct normalizing){style, summary}, error);
}

/* ---- subtracting: both walks go over the base ---- */

struct subtracting {
    const char *root;
    char *missing;
};

/* A folder that has become a link counts as missing, so no later path leads through a link. */
static int find_missing(void *self, const FTSENT *entry, const char *name)
{
    const struct subtracting *s = self;
    char path[PATH_MAX];
    struct stat own;
    if (*s->missing) return 0;
    if (client_path(s->root, name, path, NULL)) return ENAMETOOLONG;
    if (lstat(path, &own) || (entry->fts_info == FTS_D && !S_ISDIR(own.st_mode)))
        (void)snprintf(s->missing, PATH_MAX, "%s", *name ? name : "/");
    return 0;
}

static bool same_target(const char *left, const char *right)
{
    char a[PATH_MAX], b[PATH_MAX];
    const ssize_t len = readlink(left, a, sizeof a);
    return len > 0 && readlink(right, b, sizeof b) == len && memcmp(a, b, (size_t)len) == 0;
}

static bool same_content(const char *left, const char *right)
{
    uint8_t a[32], b[32];
    return !hash_file(left, a) && !hash_file(right, b) && memcmp(a, b, sizeof a) == 0;
}

static int remove_shared(void *self, const FTSENT *entry, const char *name)
{
    const struct subtracting *s = self;
    const struct stat *base = entry->fts_statp;
    char path[PATH_MAX];
    struct stat own;
    if (entry->fts_info == FTS_D || !*name) return 0;
    if (client_path(s->root, name, path, NULL)) return ENAMETOOLONG;
    if (lstat(path, &own)) return errno;
    if (own.st_mode != base->st_mode) return 0;
    if (entry->fts_info == FTS_DP) return rmdir(path) && errno != ENOTEMPTY ? errno : 0;
    /* A file stays with the hard links that the image has added. */
    if (own.st_size != base->st_size || own.st_nlink > base->st_nlink) return 0;
    const bool same =
        entry->fts_info == FTS_F ? same_content(path, entry->fts_path) : same_target(path, entry->fts_path);
    return same && unlink(path) ? errno : 0;
}

int tree_subtract(const char *root, const char *base, char missing[PATH_MAX], struct dsdn_error *error)
{
    struct subtracting s = {root, missing};
    *missing = 0;
    const int rc = tree_walk(base, find_missing, &s, error);
    return rc || *missing ? rc : tree_walk(base, remove_shared, &s, error);
}
