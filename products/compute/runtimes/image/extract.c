/* extract.c: extracts an untrusted layer with fsck.erofs, in the sandbox and within a bound. */
#include "products/compute/runtimes/image/extract.h"

#include "log/io.h"
#include "log/store/system/remove_tree.h"
#include "log/typed.h"
#include "products/compute/runtimes/vm/identity.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define PART ".part"
/* The files must belong to the sandbox's user, and root has another one under `unshare -r` than outside. */
#define OF_OTHER_USER ".other"

enum {
    GROWTH_BYTES = 1 << 30, /* small files take whole blocks, and some versions copy hard links */
    ENTRY_BYTES = 4096,     /* the least that an entry counts */
    RESERVE_BYTES = 256 << 20,
    TOOL_BYTES = 256 << 20,
    CHECK_MS = 250,
    CHECKS_MAX = 10 * 60 * 1000 / CHECK_MS,
    NAME_CAP = PATH_MAX + 32
};

struct extraction {
    const char *file, *cgroup;
    uint64_t file_bytes, bytes_max;
    char part[PATH_MAX]; /* a private folder, which holds the root */
    char root[NAME_CAP];
};

static int check_space(const struct extraction *x, uint64_t needed, struct dsdn_error *error)
{
    struct statvfs disk;
    if (statvfs(x->part, &disk) != 0) return dsdn_fail_errno(error, errno, "reading %.300s", x->part);
    if ((uint64_t)disk.f_bavail * disk.f_frsize >= needed + RESERVE_BYTES && (disk.f_favail || !disk.f_files))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "there is not enough disk space to extract a layer to %.300s",
                     x->part);
}

static const char *fault_of(const FTSENT *e)
{
    if (e->fts_info == FTS_NS || e->fts_info == FTS_ERR || e->fts_info == FTS_DNR)
        return "a path that cannot be read";
    mode_t mode = e->fts_statp->st_mode;
    if (S_ISDIR(mode)) return NULL;
    if (e->fts_level == 1) return "no root directory";
    return mode & (S_ISUID | S_ISGID) ? "a set-ID file" : NULL;
}

static int check_files(struct extraction *x, struct dsdn_error *error)
{
    FTS *tree = fts_open((char *[]){x->part, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (!tree) return dsdn_fail_errno(error, errno, "reading %.300s", x->part);
    const char *fault = NULL;
    uint64_t bytes = 0;
    for (const FTSENT *e; bytes <= x->bytes_max && (e = fts_read(tree)) && !(fault = fault_of(e));) {
        const struct stat *st = e->fts_statp;
        uint64_t share = (uint64_t)st->st_blocks * S_BLKSIZE / (st->st_nlink ? st->st_nlink : 1);
        if (e->fts_info != FTS_DP) bytes += share > ENTRY_BYTES ? share : ENTRY_BYTES;
    }
    (void)fts_close(tree);
    if (fault) return dsdn_fail(error, DSDN_E_MALFORMED, "the layer %.250s has %s", x->file, fault);
    if (bytes <= x->bytes_max) return check_space(x, 0, error);
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the layer %.250s expands to more than %u MiB", x->file,
                     (unsigned)(x->bytes_max >> 20));
}

static int explain(const struct extraction *x, const struct dsdn_vm_result *result, struct dsdn_error *error)
{
    char said[160];
    (void)snprintf(said, sizeof said, "%.*s", (int)result->log.len, (const char *)result->log.bytes);
    said[dsdn_shown(said, strcspn(said, "\n"))] = 0;
    bool damaged = result->status == DSDN_VM_RETURNED ? result->code == 1 : result->code != SIGKILL;
    return dsdn_fail(error, damaged ? DSDN_E_MALFORMED : DSDN_E_IO,
                     "fsck.erofs cannot extract the layer %.170s: %s", x->file,
                     *said ? said : "it was killed");
}

static int watch(struct extraction *x, struct dsdn_vm *vm, struct dsdn_error *error)
{
    struct pollfd ended = {dsdn_vm_descriptor(vm), POLLIN, 0};
    struct dsdn_vm_result result;
    int rc = DSDN_OK;
    for (unsigned checks = 0; !rc && poll(&ended, 1, CHECK_MS) <= 0; checks++)
        rc = checks < CHECKS_MAX
                 ? check_files(x, error)
                 : dsdn_fail(error, DSDN_E_IO, "extracting the layer %.250s takes too long", x->file);
    if (rc || (rc = dsdn_vm_wait(vm, &result, error)) || (rc = check_files(x, error))) return rc;
    return result.status == DSDN_VM_RETURNED && !result.code ? DSDN_OK : explain(x, &result, error);
}

static int run_tool(struct extraction *x, struct dsdn_error *error)
{
    char program[PATH_MAX], option[NAME_CAP + 16];
    (void)snprintf(option, sizeof option, "--extract=%s", x->root);
    /* The folder has the same path inside, so that no path gets too long for the host. */
    const struct dsdn_vm_tool tool = {
        .arguments = (const char *[]){program, "-d0", option, "--preserve-perms", "/layer.erofs", NULL},
        .files = {{x->file, "/layer.erofs", false}, {x->part, x->part, true}},
        .file_cnt = 2};
    const struct dsdn_vm_options options = {.tool = &tool,
                                            .memory_bytes =
                                                TOOL_BYTES + x->file_bytes, /* it reads whole files */
                                            .disk_bytes = x->bytes_max,
                                            .output_bytes_max = DSDN_VM_LOG_MAX,
                                            .processes = 1,
                                            .processors = UINT32_MAX,
                                            .deadline_ms = DSDN_VM_NO_DEADLINE,
                                            .cgroup = x->cgroup};
    struct dsdn_vm *vm = NULL;
    int rc = dsdn_vm_find_tool("fsck.erofs", "erofs-utils", program, sizeof program, error);
    if (!rc) rc = dsdn_vm_start(&options, &vm, error);
    if (!rc) rc = watch(x, vm, error);
    dsdn_vm_end(vm);
    return rc;
}

/* The files reach the disk before their folder gets its name. */
static int publish(const struct extraction *x, const char *folder, struct dsdn_error *error)
{
    int fd = open(x->root, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    bool done = fd >= 0 && fchmod(fd, 0700) == 0 && syncfs(fd) == 0 && rename(x->root, folder) == 0;
    int rc = done ? DSDN_OK : dsdn_fail_errno(error, errno, "creating %.300s", folder);
    if (fd >= 0) close(fd);
    return rc;
}

static int extract(struct extraction *x, const char *folder, struct dsdn_error *error)
{
    char part[NAME_CAP];
    (void)snprintf(part, sizeof part, "%s" PART, folder);
    int rc = dsdn_remove_tree(part, error);
    if (rc) return rc;
    if (mkdir(part, 0700) != 0 || !realpath(part, x->part))
        return dsdn_fail_errno(error, errno, "creating %.300s", part);
    (void)snprintf(x->root, sizeof x->root, "%s/root", x->part);
    x->bytes_max = 2 * x->file_bytes + GROWTH_BYTES;
    rc = check_space(x, x->file_bytes, error);
    if (!rc) rc = run_tool(x, error);
    if (!rc) rc = publish(x, folder, error);
    (void)dsdn_remove_tree(part, NULL);
    return rc;
}

static bool find_folder(const struct dsdn_run_layer *layer, char folder[PATH_MAX])
{
    struct stat st;
    bool of_other = layer->file && stat(layer->folder, &st) == 0 && st.st_uid != dsdn_vm_host_user() &&
                    !(st.st_mode & S_IROTH);
    (void)snprintf(folder, PATH_MAX, "%s%s", layer->folder, of_other ? OF_OTHER_USER : "");
    return access(folder, F_OK) == 0;
}

static bool lock(int fd)
{
    while (flock(fd, LOCK_EX) != 0)
        if (errno != EINTR) return false;
    return true;
}

/* Extractions into one parent folder take turns, which also bounds what they take together. */
static int open_lock(const char *folder)
{
    char path[NAME_CAP];
    const char *slash = strrchr(folder, '/');
    (void)snprintf(path, sizeof path, "%.*s.extracting", slash ? (int)(slash - folder) + 1 : 0, folder);
    return open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

int dsdn_extracted_layer(const struct dsdn_run_layer *layer, const char *cgroup, char folder[PATH_MAX],
                         struct dsdn_error *error)
{
    struct stat st;
    if (find_folder(layer, folder)) return DSDN_OK;
    if (!layer->file || stat(layer->file, &st) != 0)
        return dsdn_fail_errno(error, errno, "opening the layer %.300s", layer->file ? layer->file : folder);
    struct extraction x = {.file = layer->file, .cgroup = cgroup, .file_bytes = (uint64_t)st.st_size};
    int fd = open_lock(folder);
    int rc = fd >= 0 && lock(fd) ? DSDN_OK : dsdn_fail_errno(error, errno, "locking %.300s", folder);
    if (!rc && !find_folder(layer, folder)) rc = extract(&x, folder, error);
    if (fd >= 0) close(fd);
    return rc;
}

int dsdn_run_extract(const struct dsdn_run_layer *layer, const char *cgroup, struct dsdn_error *error)
{
    char folder[PATH_MAX];
    return dsdn_extracted_layer(layer, cgroup, folder, error);
}

static int evict(const char *folder, struct dsdn_error *error)
{
    char part[NAME_CAP];
    (void)snprintf(part, sizeof part, "%s" PART, folder);
    int rc = dsdn_remove_tree(part, error);
    if (rc) return rc;
    if (rename(folder, part) != 0)
        return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "removing %.300s", folder);
    rc = dsdn_io_sync_parent(&dsdn_io_system, part, error);
    return rc ? rc : dsdn_remove_tree(part, error);
}

int dsdn_run_evict(const char *folder, struct dsdn_error *error)
{
    char other[PATH_MAX];
    (void)snprintf(other, sizeof other, "%s" OF_OTHER_USER, folder);
    int rc = evict(other, error);
    return rc ? rc : evict(folder, error);
}
