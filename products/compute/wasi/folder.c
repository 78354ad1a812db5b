#include "products/compute/wasi/folder.h"

#include "log/io.h"
#include "log/store/system/remove_tree.h"
#include "products/compute/workload/workload.h"
#include "sinks/output/output.h"
#include "products/storage/patterns/private_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

static bool contains(const char *folder, const char *path)
{
    char outer[PATH_MAX], inner[PATH_MAX];
    if (!realpath(folder, outer) || !realpath(path, inner)) return false;
    size_t len = strlen(outer);
    return strncmp(outer, inner, len) == 0 && (len == 1 || !inner[len] || inner[len] == '/');
}

static FTS *open_tree(const char *folder)
{
    return fts_open((char *[]){(char *)folder, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
}

/* ---- reading ---- */

/* Its links and programs are of use only on this machine. */
static bool skip_virtual_environment(FTS *tree, FTSENT *e)
{
    char path[PATH_MAX];
    return e->fts_level && e->fts_info == FTS_D && snprintf(path, sizeof path, "%s/pyvenv.cfg", e->fts_path) < PATH_MAX &&
           access(path, F_OK) == 0 && fts_set(tree, e, FTS_SKIP) == 0;
}

static int add_entry(void *self, const char *source, const struct dsdn_wasi_file *entry, struct dsdn_error *error)
{
    struct dsdn_wasi_files *files = self;
    struct dsdn_wasi_file file = *entry;
    uint8_t *bytes = NULL;
    if (!*file.path) return DSDN_OK;
    int rc = file.is_directory ? DSDN_OK : dsdn_io_read_file(&dsdn_io_system, source, files->bytes_max, &bytes, &file.content.len, error);
    file.content.bytes = bytes;
    if (!rc) rc = dsdn_wasi_files_add(files, &file, error);
    free(bytes);
    return rc;
}

static int visit_entry(dsdn_wasi_entry_fn *each, void *self, const FTSENT *e, const char *path, struct dsdn_error *error)
{
    struct dsdn_wasi_file file = {.path = path, .is_directory = e->fts_info == FTS_D};
    if (e->fts_info == FTS_DNR || e->fts_info == FTS_ERR || e->fts_info == FTS_NS)
        return dsdn_fail_errno(error, e->fts_errno, "reading %.300s", e->fts_path);
    if (!e->fts_level && !file.is_directory) return dsdn_fail(error, DSDN_E_USAGE, "%.300s is not a folder", e->fts_path);
    if (e->fts_info != FTS_F && !file.is_directory)
        return dsdn_fail(error, DSDN_E_USAGE, "%.250s is a %s; a program can only be given regular files and folders", e->fts_path,
                         S_ISLNK(e->fts_statp->st_mode) ? "symbolic link" : "special file");
    if (!file.is_directory) file.content.len = (size_t)e->fts_statp->st_size;
    int rc = *path ? dsdn_wasi_path_check(path, error) : DSDN_OK;
    return rc ? rc : each(self, e->fts_path, &file, error);
}

/* Without `mount` nothing is left out, since the folder of /data is replaced after the run. */
static int walk_tree(dsdn_wasi_entry_fn *each, void *self, const char *folder, const char *prefix, const struct dsdn_wasi_call *mount,
                     struct dsdn_error *error)
{
    char path[DSDN_WASI_PATH_MAX + NAME_MAX + 2]; /* a longer one is refused before its children are read */
    FTS *tree = open_tree(folder);
    int rc = tree ? DSDN_OK : dsdn_fail_errno(error, errno, "reading %.300s", folder);
    for (FTSENT *e; !rc && (errno = 0, e = fts_read(tree));) {
        if (e->fts_info == FTS_DP) continue;
        if (mount && skip_virtual_environment(tree, e)) {
            if (mount->left_out) mount->left_out(mount->self, e->fts_path);
            continue;
        }
        size_t at = e->fts_level ? (size_t)e->fts_parent->fts_number : 0;
        snprintf(path + at, sizeof path - at, "%s%s", at ? "/" : "", e->fts_level ? e->fts_name : prefix);
        e->fts_number = (long)strlen(path);
        rc = visit_entry(each, self, e, path, error);
    }
    if (!rc && errno) rc = dsdn_fail_errno(error, errno, "reading %.300s", folder);
    if (tree) fts_close(tree);
    if (rc == DSDN_E_TOO_LARGE) dsdn_error_at(error, folder, DSDN_NO_OFFSET);
    return rc;
}

int dsdn_wasi_folder_add(struct dsdn_wasi_files *files, const char *folder, const char *prefix, struct dsdn_error *error)
{
    return walk_tree(add_entry, files, folder, prefix, NULL, error);
}

/* A key file of DSDN has 64 hex digits and a line end. */
static bool is_key_file(const FTSENT *e)
{
    const char *dot = strrchr(e->fts_name, '.');
    return e->fts_info == FTS_F && e->fts_statp->st_size == 65 &&
           strcmp(dot ? dot + 1 : e->fts_name, "key") == 0;
}

/* name: that of the entry before, to be replaced with this one's. */
static int refuse_private_entry(struct exclusions *exclusions, FTSENT *e, char name[PATH_MAX],
                                struct dsdn_error *error)
{
    size_t at = (size_t)e->fts_parent->fts_number;
    snprintf(name + at, PATH_MAX - at, "%s%s", e->fts_name, e->fts_info == FTS_D ? "/" : "");
    e->fts_number = (long)strlen(name);
    if (strcmp(e->fts_name, EXCLUSIONS_FILE) == 0) return DSDN_OK;
    if (!is_key_file(e) && !exclusions_match(exclusions, name)) return DSDN_OK;
    int rc = exclusions_failure(exclusions, error);
    if (rc) return rc;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the files of a workload are public, and %.200s %s; name a folder without it, or use --local",
        e->fts_path,
        exclusions_first_ignored(exclusions) ? "is listed in " EXCLUSIONS_FILE : "may hold secrets");
}

/* left: the most entries that it looks at.  The caller refuses a folder with more. */
static int check_public(const char *folder, const char *private_file, bool is_mount, size_t left, struct dsdn_error *error)
{
    if (!private_file) return DSDN_OK;
    if (contains(folder, private_file))
        return dsdn_fail(error, DSDN_E_USAGE, "the files of a workload are public, and %.120s contains the secret key %.150s", folder, private_file);
    FTS *tree = open_tree(folder);
    char name[PATH_MAX];
    struct exclusions *exclusions;
    int rc = private_files_open(folder, &exclusions, error);
    for (FTSENT *e; tree && !rc && left && (e = fts_read(tree));) {
        if (!e->fts_level || e->fts_info == FTS_DP || (is_mount && skip_virtual_environment(tree, e))) continue;
        rc = refuse_private_entry(exclusions, e, name, error);
        left--;
    }
    exclusions_close(exclusions);
    if (tree) fts_close(tree);
    return rc;
}

int dsdn_wasi_folder_may_publish(const char *folder, const char *private_file, struct dsdn_error *error)
{
    return check_public(folder, private_file, false, DSDN_WASI_ENTRIES_MAX + 1, error);
}

static int parse_mount(const char *option, char folder[PATH_MAX], char prefix[DSDN_WASI_PATH_MAX], struct dsdn_error *error)
{
    const char *separator = strstr(option, "::");
    size_t len = separator ? (size_t)(separator - option) : strlen(option);
    if (!len || len >= PATH_MAX || (separator && (separator[2] != '/' || strlen(separator + 3) >= DSDN_WASI_PATH_MAX)))
        return dsdn_fail(error, DSDN_E_USAGE, "--dir must be DIR or DIR::/PATH, not %.200s", option);
    snprintf(folder, PATH_MAX, "%.*s", (int)len, option);
    snprintf(prefix, DSDN_WASI_PATH_MAX, "%s", separator ? separator + 3 : "in");
    for (len = strlen(prefix); len && prefix[len - 1] == '/';) prefix[--len] = 0;
    return DSDN_OK;
}

int dsdn_wasi_folder_mount(struct dsdn_wasi_call *call, const char *option, const char *private_file, struct dsdn_error *error)
{
    char folder[PATH_MAX], prefix[DSDN_WASI_PATH_MAX] = "";
    int rc = parse_mount(option, folder, prefix, error);
    if (rc) return rc;
    call->writable_root |= !*prefix;
    rc = check_public(folder, private_file, true, DSDN_WASI_ENTRIES_MAX + 1, error);
    return rc ? rc : walk_tree(add_entry, call->files, folder, prefix, call, error);
}

int dsdn_wasi_folder_list(const struct dsdn_wasi_call *call, const char *option, const char *private_file, dsdn_wasi_entry_fn *each,
                          struct dsdn_error *error)
{
    char folder[PATH_MAX], prefix[DSDN_WASI_PATH_MAX] = "";
    int rc = parse_mount(option, folder, prefix, error);
    if (!rc) rc = walk_tree(each, call->self, folder, prefix, call, error);
    return rc ? rc : check_public(folder, private_file, true, SIZE_MAX, error);
}

int dsdn_wasi_folder_pack(const char *folder, uint8_t **image, size_t *len, struct dsdn_error *error)
{
    struct dsdn_wasi_files files = {.bytes_max = DSDN_WASM_STORE_MAX};
    struct stat st;
    *image = NULL;
    *len = 0;
    if (lstat(folder, &st) != 0 && errno == ENOENT) return DSDN_OK;
    int rc = dsdn_wasi_folder_add(&files, folder, "", error);
    if (!rc && (rc = dsdn_wasi_image_pack(&files, DSDN_WASI_BLOCK, image, len, error))) dsdn_error_at(error, folder, DSDN_NO_OFFSET);
    dsdn_wasi_files_free(&files);
    return rc;
}

/* ---- replacing ---- */

struct swap {
    char target[PATH_MAX], parent[PATH_MAX], name[NAME_MAX + 1];
    bool exists;
    char staging[PATH_MAX + NAME_MAX]; /* a private sibling of the target, which holds "new" */
    int lock, old_fd, new_fd;
};

static int find_target(struct swap *s, const char *folder, struct dsdn_error *error)
{
    char copy[PATH_MAX];
    struct stat own, above;
    s->exists = realpath(folder, s->target) != NULL;
    if (!s->exists && (errno != ENOENT || lstat(folder, &own) == 0)) return dsdn_fail_errno(error, errno, "opening %.300s", folder);
    if (!s->exists) snprintf(s->target, sizeof s->target, "%s", folder);
    snprintf(s->parent, sizeof s->parent, "%s", dirname(memcpy(copy, s->target, sizeof copy)));
    snprintf(s->name, sizeof s->name, "%s", basename(memcpy(copy, s->target, sizeof copy)));
    if (!s->exists) return DSDN_OK;
    if (stat(s->target, &own) != 0 || stat(s->parent, &above) != 0) return dsdn_fail_errno(error, errno, "opening %.300s", folder);
    if (!S_ISDIR(own.st_mode)) return dsdn_fail(error, DSDN_E_USAGE, "%.300s is not a folder", folder);
    if (own.st_dev == above.st_dev && !contains(s->target, ".")) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%.200s cannot be replaced, because it %s; name a folder inside it", folder,
                     own.st_dev != above.st_dev ? "is a mount point" : "contains the working directory");
}

enum lock_kind { LOCK_OF_RUN, LOCK_OF_SWAP };

/* The target may be missing and gets replaced, and a lock file would stay behind after a kill.  So the lock is one byte of the parent
 * directory, chosen by the target's name.  A directory only takes shared locks: a process has this one if it finds no other holder. */
static int try_lock(const struct swap *s, enum lock_kind kind, int *fd, struct dsdn_error *error)
{
    uint8_t hash[32];
    dsdn_workload_hash((struct dsdn_view){(const uint8_t *)s->name, strlen(s->name)}, hash);
    struct flock own = {.l_type = F_RDLCK, .l_start = (off_t)(dsdn_load64(hash) >> 3) * 2 + kind, .l_len = 1}, other = own;
    other.l_type = F_WRLCK;
    int rc = DSDN_OK;
    *fd = open(s->parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*fd < 0) return dsdn_fail_errno(error, errno, "creating a folder next to %.300s", s->target);
    if (fcntl(*fd, F_OFD_SETLK, &own) != 0 || fcntl(*fd, F_OFD_GETLK, &other) != 0)
        rc = dsdn_fail_errno(error, errno, "locking %.300s", s->target);
    else if (other.l_type != F_UNLCK)
        rc = DSDN_E_LOCKED;
    if (rc) close(*fd);
    if (rc) *fd = -1;
    return rc;
}

static int lock(const struct swap *s, enum lock_kind kind, void (*waiting)(const char *folder), int *fd, struct dsdn_error *error)
{
    int rc;
    for (; (rc = try_lock(s, kind, fd, error)) == DSDN_E_LOCKED; waiting = NULL) {
        if (waiting) waiting(s->target);
        uint16_t jitter = 0; /* two that tried at the same moment have both given up */
        (void)!getrandom(&jitter, sizeof jitter, GRND_NONBLOCK);
        usleep(10000u + jitter);
    }
    return rc;
}

/* Undoes the work of a process that was killed.  Between the two renames of `exchange`, "old" is the only copy of the folder. */
static int recover(struct swap *s, const char *staging, struct dsdn_error *error)
{
    char old[sizeof s->staging + 8];
    struct stat st;
    if (lstat(staging, &st) != 0 || !S_ISDIR(st.st_mode) || st.st_uid != geteuid()) return DSDN_OK;
    snprintf(old, sizeof old, "%s/old", staging);
    if (!s->exists && !(s->exists = rename(old, s->target) == 0) && errno != ENOENT)
        return dsdn_fail_errno(error, errno, "restoring %.150s from %.150s", s->target, old);
    (void)dsdn_remove_tree(staging, NULL);
    return DSDN_OK;
}

/* Finds and locks the target, and creates the staging folder. */
static int swap_begin(struct swap *s, const char *folder, struct dsdn_error *error)
{
    char staging[sizeof s->staging];
    *s = (struct swap){.lock = -1, .old_fd = -1, .new_fd = -1};
    int rc = find_target(s, folder, error);
    if (!rc) rc = lock(s, LOCK_OF_SWAP, NULL, &s->lock, error);
    if (!rc) rc = find_target(s, folder, error); /* the previous holder may have created it */
    snprintf(staging, sizeof staging, "%s/.dsdn-data-%.240s", s->parent, s->name);
    if (rc || (rc = recover(s, staging, error))) return rc;
    if (mkdir(staging, 0700) != 0) return dsdn_fail_errno(error, errno, "creating the folder %.150s next to %.150s", staging, folder);
    memcpy(s->staging, staging, sizeof staging);
    return DSDN_OK;
}

static void swap_end(struct swap *s)
{
    if (s->old_fd >= 0) close(s->old_fd);
    if (s->new_fd >= 0) close(s->new_fd);
    if (s->staging[0]) (void)dsdn_remove_tree(s->staging, NULL);
    if (s->lock >= 0) close(s->lock);
}

/* Describes what the old folder has at a path, if that is of the same kind. */
static bool find_old(const struct swap *s, const char *path, bool is_directory, struct stat *old)
{
    return s->old_fd >= 0 && fstatat(s->old_fd, path, old, AT_SYMLINK_NOFOLLOW) == 0 &&
           (is_directory ? S_ISDIR(old->st_mode) : S_ISREG(old->st_mode));
}

/* A replacement stays private where modes cannot be changed. */
static mode_t creation_mode(const struct swap *s, const char *path, bool is_directory)
{
    struct stat old;
    return (is_directory ? 0777u : 0666u) & (find_old(s, path, is_directory, &old) ? S_IRWXU : ACCESSPERMS);
}

static int keep_mode(const struct swap *s, const char *path, bool is_directory)
{
    struct stat old;
    if (!find_old(s, path, is_directory, &old)) return 0;
    /* The content of a file is untrusted, so it never gets a set-ID bit. */
    mode_t mode = is_directory ? (old.st_mode & (S_ISVTX | 0777)) | S_IRWXU : old.st_mode & 0777;
    if (is_directory && old.st_mode & S_ISGID && fchownat(s->new_fd, path, (uid_t)-1, old.st_gid, 0) == 0)
        mode |= S_ISGID;
    int fd = openat(s->new_fd, path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return -1;
    mode = dsdn_output_copy_access(fd, s->old_fd, path, &old, mode);
    close(fd);
    return fchmodat(s->new_fd, path, mode, 0) == 0 || dsdn_is_refusal(errno) ? 0 : -1;
}

/* The new folder is private and holds no links, and the paths of an image are checked, so this stays inside it. */
static int write_file(void *self, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    const struct swap *s = self;
    mode_t mode = creation_mode(s, file->path, file->is_directory);
    int fd = file->is_directory ? mkdirat(s->new_fd, file->path, mode)
                                : openat(s->new_fd, file->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0) return dsdn_fail_errno(error, errno, "creating %.150s/%.150s", s->target, file->path);
    int rc = DSDN_OK;
    if (!file->is_directory) {
        char path[sizeof error->file];
        snprintf(path, sizeof path, "%.120s/%.120s", s->target, file->path);
        rc = dsdn_io_write_at(&dsdn_io_system, fd, file->content.bytes, file->content.len, 0, path, error);
        if (close(fd) != 0 && !rc) rc = dsdn_fail_errno(error, errno, "writing %.150s/%.150s", s->target, file->path);
    }
    if (!rc && keep_mode(s, file->path, file->is_directory) != 0)
        rc = dsdn_fail_errno(error, errno, "setting the permissions of %.150s/%.150s", s->target, file->path);
    return rc;
}

static int exchange(struct swap *s, const char *fresh, struct dsdn_error *error)
{
    char old[sizeof s->staging + 8];
    if ((s->exists ? renameat2(AT_FDCWD, fresh, AT_FDCWD, s->target, RENAME_EXCHANGE) : rename(fresh, s->target)) == 0) return DSDN_OK;
    /* Some file systems cannot exchange two names. */
    snprintf(old, sizeof old, "%s/old", s->staging);
    if (!s->exists || (errno != EINVAL && errno != ENOSYS && errno != EXDEV) || rename(s->target, old) != 0)
        return dsdn_fail_errno(error, errno, "replacing %.300s", s->target);
    if (rename(fresh, s->target) == 0) return DSDN_OK;
    s->staging[0] = 0; /* it is kept */
    return dsdn_fail_errno(error, errno, "replacing %.150s, whose files are now in %.150s", s->target, old);
}

/* Sets *same if the folder already has these files. */
static int check_content(const char *folder, struct dsdn_view image, const uint8_t *before, bool *same, struct dsdn_error *error)
{
    uint8_t *present, hash[32];
    size_t len;
    int rc = dsdn_wasi_folder_pack(folder, &present, &len, error);
    if (rc || !len) return rc;
    *same = len <= image.len && memcmp(present, image.bytes, len) == 0; /* the header has the length */
    dsdn_workload_hash((struct dsdn_view){present, len}, hash);
    free(present);
    if (*same || (before && dsdn_equal32(hash, before))) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS,
                     "%.200s was left unchanged, because it has other files than the workload started with.  Use --data with a new folder",
                     folder);
}

static int swap_in(struct swap *s, const char *folder, struct dsdn_view image, const uint8_t *before, struct dsdn_error *error)
{
    char fresh[sizeof s->staging + 8];
    bool same;
    snprintf(fresh, sizeof fresh, "%s/new", s->staging);
    s->old_fd = open(s->target, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (mkdir(fresh, creation_mode(s, ".", true)) != 0 ||
        (s->new_fd = open(fresh, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 || keep_mode(s, ".", true) != 0)
        return dsdn_fail_errno(error, errno, "creating %.300s", fresh);
    int rc = dsdn_wasi_image_read(image, write_file, s, error);
    if (!rc && syncfs(s->new_fd) != 0) rc = dsdn_fail_errno(error, errno, "writing %.300s", s->target);
    if (!rc) rc = check_content(folder, image, before, &same, error); /* again, because syncing can take seconds */
    if (!rc) rc = exchange(s, fresh, error);
    return rc ? rc : dsdn_io_sync_parent(&dsdn_io_system, s->target, error);
}

int dsdn_wasi_folder_claim(const char *folder, void (*waiting)(const char *folder), int *claim, struct dsdn_error *error)
{
    struct swap s;
    *claim = -1;
    int rc = find_target(&s, folder, error);
    if (rc || (rc = lock(&s, LOCK_OF_RUN, waiting, claim, error))) return rc;
    rc = swap_begin(&s, folder, error);
    swap_end(&s);
    return rc;
}

int dsdn_wasi_folder_replace(const char *folder, struct dsdn_view image, const uint8_t *before, struct dsdn_error *error)
{
    struct swap s;
    bool same = false;
    int rc = dsdn_wasi_image_read(image, NULL, NULL, error);
    if (rc) return rc;
    rc = swap_begin(&s, folder, error);
    if (!rc) rc = check_content(folder, image, before, &same, error);
    if (!rc && !same) rc = swap_in(&s, folder, image, before, error);
    swap_end(&s);
    return rc;
}
