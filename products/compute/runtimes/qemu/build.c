/* Builds a machine from a kernel package, the installed QEMU's firmware and this release's dsdn-guest. */
#include "log/io.h"
#include "products/compute/runtimes/qemu/file.h"
#include "products/compute/runtimes/qemu/initrd.h"
#include "products/compute/runtimes/qemu/probe.h"
#include "products/compute/runtimes/qemu/snapshot.h"
#include "products/compute/runtimes/vm/tool.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { MKFS_BYTES = 256 << 20, MKFS_MS = 300000 };

static int read_firmware(uint8_t **bytes, size_t *len, struct dsdn_error *error)
{
    char qemu[PATH_MAX], path[PATH_MAX + 32];
    int rc = dsdn_machine_find_qemu(qemu, sizeof qemu, error);
    if (rc) return rc;
    snprintf(path, sizeof path, "%s/../share/qemu/qboot.rom", dirname(qemu));
    return dsdn_io_read_file(&dsdn_io_system, path, DSDN_MACHINE_FILE_MAX, bytes, len, error);
}

static int write_probe_layer(const char *guest, int fd, struct dsdn_error *error)
{
    char mkfs[PATH_MAX];
    const char *const arguments[] = {mkfs,
                                     "-Enoinline_data",
                                     "-x-1",
                                     "-T0",
                                     "--force-uid=1000",
                                     "--force-gid=1000",
                                     "/proc/self/fd/3",
                                     "/tree",
                                     NULL};
    const struct dsdn_vm_tool tool = {.arguments = arguments,
                                      .files = {{guest, "/tree" DSDN_MACHINE_PROBE_PATH, false}},
                                      .file_cnt = 1,
                                      .descriptors = {fd},
                                      .descriptor_cnt = 1};
    const struct dsdn_vm_options options = {.tool = &tool,
                                            .memory_bytes = MKFS_BYTES,
                                            .disk_bytes = MKFS_BYTES,
                                            .output_bytes_max = DSDN_VM_LOG_MAX,
                                            .processes = 1,
                                            .processors = 1,
                                            .deadline_ms = MKFS_MS};
    struct dsdn_vm *vm = NULL;
    struct dsdn_vm_result result;
    int rc = dsdn_vm_find_tool("mkfs.erofs", "erofs-utils", mkfs, sizeof mkfs, error);
    if (!rc) rc = dsdn_vm_start(&options, &vm, error);
    if (!rc) rc = dsdn_vm_wait(vm, &result, error);
    if (!rc && (result.status != DSDN_VM_RETURNED || result.code))
        rc = dsdn_fail(error, DSDN_E_IO, "mkfs.erofs could not make the probe's layer: %.*s",
                       (int)result.log.len, (const char *)result.log.bytes);
    dsdn_vm_end(vm);
    return rc;
}

static int make_probe_layer(const char *guest, uint8_t **bytes, size_t *len, struct dsdn_error *error)
{
    char path[32];
    int fd = memfd_create("dsdn-probe", MFD_CLOEXEC);
    if (fd < 0) return dsdn_fail_errno(error, errno, "cannot create a file in memory");
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int rc = write_probe_layer(guest, fd, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_MACHINE_FILE_MAX, bytes, len, error);
    close(fd);
    return rc;
}

/* The snapshot comes last, and is made from the other parts. */
static int make_part(struct dsdn_machine *machine, int part, const char *package, const char *guest,
                     uint8_t **bytes, struct dsdn_error *error)
{
    size_t *len = &machine->parts[part].len;
    switch (part) {
    case DSDN_MACHINE_FIRMWARE: return read_firmware(bytes, len, error);
    case DSDN_MACHINE_KERNEL: return dsdn_machine_read_kernel(package, bytes, len, error);
    case DSDN_MACHINE_INITRD: return dsdn_machine_make_initrd(package, guest, bytes, len, error);
    case DSDN_MACHINE_PROBE: return make_probe_layer(guest, bytes, len, error);
    default: return dsdn_qemu_take_snapshot(machine, bytes, len, error);
    }
}

static int find_guest(char path[PATH_MAX], struct dsdn_error *error)
{
#ifdef __x86_64__
    return dsdn_run_find_guest(path, PATH_MAX, error);
#else
    path[0] = 0;
    return dsdn_fail(error, DSDN_E_IO, "machines can be built only on x86-64");
#endif
}

int dsdn_machine_build(const char *package, uint32_t memory_mib, const char *path,
                       struct dsdn_machine_info *out, struct dsdn_error *error)
{
    if (memory_mib != DSDN_MACHINE_SMALL_MIB && memory_mib != DSDN_MACHINE_LARGE_MIB)
        return dsdn_fail(error, DSDN_E_USAGE, "a machine has %u or %u MiB, not %u", DSDN_MACHINE_SMALL_MIB,
                         DSDN_MACHINE_LARGE_MIB, memory_mib);
    struct dsdn_machine machine = {.info.memory_mib = memory_mib};
    uint8_t *parts[DSDN_MACHINE_PARTS] = {0};
    char guest[PATH_MAX];
    int rc = find_guest(guest, error);
    for (int i = 0; !rc && i < DSDN_MACHINE_PARTS; i++) {
        rc = make_part(&machine, i, package, guest, &parts[i], error);
        machine.parts[i].bytes = parts[i];
    }
    if (!rc) rc = dsdn_machine_probe(&machine, NULL, machine.info.known_result, error);
    if (!rc) rc = dsdn_machine_write(&machine, path, error);
    if (!rc) *out = machine.info;
    for (int i = 0; i < DSDN_MACHINE_PARTS; i++) free(parts[i]);
    return rc;
}
