#include "products/compute/runtimes/image/disk.h"

#include "products/compute/runtimes/vm/tool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MKFS_BYTES = 256 << 20, MKFS_MS = 300000, GROUP_MB = 128 };

const char *dsdn_run_disk_name(enum dsdn_run_mode mode)
{
    return mode == DSDN_RUN_SANDBOX ? "files" : "image";
}

static int locate(const struct dsdn_run_spec *spec, char path[PATH_MAX], struct dsdn_error *error)
{
    if (snprintf(path, PATH_MAX, "%s/%s", spec->disk, dsdn_run_disk_name(spec->mode)) < PATH_MAX)
        return DSDN_OK;
    return dsdn_fail_errno(error, ENAMETOOLONG, "cannot use the disk %.200s", spec->disk);
}

int dsdn_disk_folder(const struct dsdn_run_spec *spec, char path[PATH_MAX], struct dsdn_error *error)
{
    int rc = locate(spec, path, error);
    if (rc || mkdir(path, 0700) == 0 || errno == EEXIST) return rc;
    return dsdn_fail_errno(error, errno, "cannot create %.300s", path);
}

/* A save may hold all of /data in deleted files or its spool, beside the files that replace it. */
static uint64_t image_bytes(uint64_t data_mb)
{
    return ((2 * data_mb + data_mb / 4) / GROUP_MB + 2) * GROUP_MB << 20;
}

static int format(const char *path, uint64_t bytes, const char *cgroup, struct dsdn_error *error)
{
    char mkfs[PATH_MAX];
    const struct dsdn_vm_tool tool = {
        .arguments = (const char *[]){mkfs, "-qF", "-text4", "-b4096", "-i8192", "-I256", "-m0", "-Jsize=32",
                                      "-Elazy_itable_init=1,lazy_journal_init=1,nodiscard", "/image", NULL},
        .files = {{path, "/image", true}},
        .file_cnt = 1,
        .file_bytes_max = bytes};
    const struct dsdn_vm_options options = {.tool = &tool,
                                            .memory_bytes = MKFS_BYTES,
                                            .disk_bytes = MKFS_BYTES,
                                            .output_bytes_max = DSDN_VM_LOG_MAX,
                                            .processes = 1,
                                            .processors = 1,
                                            .deadline_ms = MKFS_MS,
                                            .cgroup = cgroup};
    struct dsdn_vm *vm = NULL;
    struct dsdn_vm_result result;
    int rc = dsdn_vm_find_tool("mke2fs", "e2fsprogs", mkfs, sizeof mkfs, error);
    if (!rc) rc = dsdn_vm_start(&options, &vm, error);
    if (!rc) rc = dsdn_vm_wait(vm, &result, error);
    if (!rc && (result.status != DSDN_VM_RETURNED || result.code))
        rc = dsdn_fail(error, DSDN_E_IO, "mke2fs could not format the disk of /data: %.*s",
                       (int)result.log.len, (const char *)result.log.bytes);
    dsdn_vm_end(vm);
    return rc;
}

int dsdn_disk_image(const struct dsdn_run_spec *spec, char path[PATH_MAX], int *lock, uint64_t *bytes,
                    struct dsdn_error *error)
{
    struct stat st;
    int rc = locate(spec, path, error);
    if (rc) return rc;
    *lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (*lock < 0 || flock(*lock, LOCK_EX) != 0 || fstat(*lock, &st) != 0)
        return dsdn_fail_errno(error, errno, "cannot open %.300s", path);
    *bytes = image_bytes(spec->data_mb);
    if (*bytes < (uint64_t)st.st_size) *bytes = (uint64_t)st.st_size;
    if (ftruncate(*lock, (off_t)*bytes) != 0)
        return dsdn_fail_errno(error, errno, "cannot enlarge %.300s", path);
    return st.st_size ? DSDN_OK : format(path, *bytes, spec->cgroup, error);
}
