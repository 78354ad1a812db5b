#include "products/compute/runtimes/qemu/process.h"

#include "products/compute/guest/machine.h"
#include "products/compute/runtimes/image/disk.h"
#include "products/compute/runtimes/qemu/command.h"
#include "products/compute/runtimes/qemu/file.h"
#include "products/compute/runtimes/vm/tool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    START_MS = 120000,
    FILE_BYTES_MAX = 1 << 20, /* bounds the console */
    CONSOLE_READ = 16384,
    THREADS = 16, /* besides one for each processor */
    PAGE = 4096,
    PAGE_DESCRIPTOR = 64
};

int dsdn_machine_find_qemu(char *path, size_t cap, struct dsdn_error *error)
{
    return dsdn_vm_find_tool("qemu-system-x86_64", "qemu-system-x86", path, cap, error);
}

int dsdn_qemu_identity(uint64_t *out, struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct stat file;
    int rc = dsdn_machine_find_qemu(path, sizeof path, error);
    if (rc) return rc;
    if (stat(path, &file)) return dsdn_fail_errno(error, errno, "cannot examine %s", path);
    *out = (uint64_t)file.st_ctim.tv_sec << 32 | (uint32_t)file.st_ino << 1 | 1;
    return DSDN_OK;
}

static struct dsdn_qemu_hardware hardware_for(const struct dsdn_run_launch *launch)
{
    const struct dsdn_run_spec *spec = launch->options;
    struct dsdn_qemu_hardware hardware = {.mode = spec->mode,
                                          .memory_bytes = (uint64_t)spec->machine->info.memory_mib << 20,
                                          .processors = 1,
                                          .job = launch->window ? &launch->window->job : NULL};
    if (spec->mode != DSDN_RUN_EXACT && hardware.job) {
        hardware.memory_bytes =
            launch->memory_bytes + dsdn_guest_region_bytes(hardware.job) / PAGE * PAGE_DESCRIPTOR;
        hardware.processors = spec->processors;
    }
    return hardware;
}

static int find_board(const char *program, const struct dsdn_machine *machine,
                      struct dsdn_qemu_hardware *hardware, struct dsdn_error *error)
{
    if (hardware->mode != DSDN_RUN_EXACT) return DSDN_OK;
    return dsdn_qemu_restores(hardware)
               ? dsdn_board_of_snapshot(machine->parts[DSDN_MACHINE_SNAPSHOT], hardware->board, error)
               : dsdn_board_for_snapshot(program, hardware->board, error);
}

static bool connect_pair(int *ours, int *theirs)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends)) return false;
    *ours = ends[0];
    *theirs = ends[1];
    return true;
}

/* QEMU could reopen a descriptor for writing, so it gets its own copies of the machine's parts. */
static int open_descriptors(struct dsdn_qemu *qemu, const struct dsdn_machine *machine, bool restores,
                            int *fds, struct dsdn_error *error)
{
    qemu->console = memfd_create("dsdn-console", MFD_CLOEXEC);
    if (qemu->console < 0 || !connect_pair(&qemu->qmp.fd, &fds[DSDN_QEMU_MONITOR]) ||
        (restores && !connect_pair(&qemu->incoming, &fds[DSDN_QEMU_STREAM])))
        return dsdn_fail_errno(error, errno, "cannot create descriptors for QEMU");
    int rc = dsdn_machine_copy_part(machine, DSDN_MACHINE_FIRMWARE, &fds[DSDN_QEMU_FIRMWARE], error);
    if (rc || restores) return rc;
    rc = dsdn_machine_copy_part(machine, DSDN_MACHINE_KERNEL, &fds[DSDN_QEMU_KERNEL], error);
    return rc ? rc : dsdn_machine_copy_part(machine, DSDN_MACHINE_INITRD, &fds[DSDN_QEMU_INITRD], error);
}

/* Layers are mounted read-only, except the probe's, which is a private copy without a name. */
static int show_layer(const char *path, int number, char *inside, struct dsdn_vm_tool *tool, int *fds,
                      struct dsdn_error *error)
{
    struct stat file;
    if (stat(path, &file)) return dsdn_fail_errno(error, errno, "cannot examine the layer %s", path);
    if (file.st_nlink || number >= (int)DSDN_GUEST_FIRST_LAYERS) {
        snprintf(inside, DSDN_QEMU_PATH_CAP, "/layers/%d", number);
        tool->files[tool->file_cnt++] = (struct dsdn_vm_file){path, inside, false};
        return DSDN_OK;
    }
    int slot = DSDN_QEMU_LAYER + number;
    snprintf(inside, DSDN_QEMU_PATH_CAP, "/proc/self/fd/%d", DSDN_QEMU_FIRST_FD + slot);
    fds[slot] = open(path, O_RDONLY | O_CLOEXEC);
    return fds[slot] < 0 ? dsdn_fail_errno(error, errno, "cannot open the layer %s", path) : DSDN_OK;
}

/* The limit on the size of files then no longer bounds the console, so that becomes a pipe. */
static int show_disk(struct dsdn_qemu *qemu, const struct dsdn_run_launch *launch, char path[PATH_MAX],
                     struct dsdn_vm_tool *tool, int *fds, struct dsdn_error *error)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK)) return dsdn_fail_errno(error, errno, "cannot create a pipe");
    close(qemu->console);
    qemu->console = ends[0];
    fds[DSDN_QEMU_CONSOLE] = ends[1];
    if (fchmod(ends[1], 0622)) return dsdn_fail_errno(error, errno, "cannot let QEMU open its console");
    launch->window->job.flags |= DSDN_GUEST_DISK;
    tool->files[tool->file_cnt++] = (struct dsdn_vm_file){path, DSDN_QEMU_DISK, true};
    return dsdn_disk_image(launch->options, path, &fds[DSDN_QEMU_DISK_LOCK], &tool->file_bytes_max, error);
}

/* The caller closes what this puts into `fds`. */
static int spawn(struct dsdn_qemu *qemu, const struct dsdn_run_launch *launch, int *fds,
                 struct dsdn_error *error)
{
    const struct dsdn_run_spec *spec = launch->options;
    struct dsdn_qemu_hardware hardware = hardware_for(launch);
    struct dsdn_qemu_command command;
    struct dsdn_vm_tool tool = {.arguments = command.words, .descriptor_cnt = DSDN_QEMU_DESCRIPTORS};
    char program[PATH_MAX], disk[PATH_MAX];
    int rc = dsdn_machine_find_qemu(program, sizeof program, error);
    if (!rc) rc = find_board(program, spec->machine, &hardware, error);
    if (!rc) rc = open_descriptors(qemu, spec->machine, dsdn_qemu_restores(&hardware), fds, error);
    for (size_t i = 0; !rc && i < spec->layer_cnt; i++)
        rc = show_layer(spec->layers[i].file, (int)i, hardware.layers[i], &tool, fds, error);
    if (!rc && spec->disk) rc = show_disk(qemu, launch, disk, &tool, fds, error);
    if (rc) return rc;

    /* The console also fills the unused places. */
    for (int i = 0; i < DSDN_QEMU_DESCRIPTORS; i++) tool.descriptors[i] = fds[i] < 0 ? qemu->console : fds[i];
    if (launch->window) tool.descriptors[DSDN_QEMU_WINDOW] = launch->window_fd;
    if (spec->service) tool.descriptors[DSDN_QEMU_STREAM] = launch->channel;
    if (spec->mode == DSDN_RUN_KVM)
        tool.files[tool.file_cnt++] = (struct dsdn_vm_file){"/dev/kvm", "/dev/kvm", true};
    dsdn_qemu_command(program, &hardware, &command);
    const struct dsdn_vm_options options = {.tool = &tool,
                                            .memory_bytes = dsdn_machine_host_bytes(hardware.memory_bytes),
                                            .disk_bytes = FILE_BYTES_MAX,
                                            .output_bytes_max = PAGE,
                                            .processes = THREADS + hardware.processors,
                                            .processors = hardware.processors + 1, /* for its main loop */
                                            .deadline_ms = DSDN_VM_NO_DEADLINE, /* the monitor has its own */
                                            .cgroup = spec->cgroup};
    return dsdn_vm_start(&options, &qemu->sandbox, error);
}

int dsdn_qemu_start(struct dsdn_qemu *qemu, const struct dsdn_run_launch *launch, struct dsdn_error *error)
{
    int fds[DSDN_QEMU_DESCRIPTORS];
    *qemu = (struct dsdn_qemu){
        .qmp = {.fd = -1, .due_ms = dsdn_qmp_now_ms() + START_MS}, .console = -1, .incoming = -1};
    for (int i = 0; i < DSDN_QEMU_DESCRIPTORS; i++) fds[i] = -1;
    int rc = spawn(qemu, launch, fds, error);
    for (int i = 0; i < DSDN_QEMU_DESCRIPTORS; i++)
        if (fds[i] >= 0) close(fds[i]);
    if (rc) return rc;
    rc = dsdn_qmp_listen(&qemu->qmp, START_MS, error); /* the greeting */
    if (!rc) rc = dsdn_qmp_execute(&qemu->qmp, "qmp_capabilities", "{}", -1, error);
    return rc ? dsdn_qemu_finish(qemu, rc, NULL, error) : DSDN_OK;
}

bool dsdn_qemu_console_line(const struct dsdn_qemu *qemu, const char *text, char *out, size_t cap)
{
    char console[CONSOLE_READ] = "";
    const char *line =
        pread(qemu->console, console, sizeof console - 1, 0) > 0 ? strstr(console, text) : NULL;
    if (!line || !strchr(line, '\n')) return false;
    snprintf(out, cap, "%.*s", (int)strcspn(line, "\r\n"), line);
    return true;
}

/* A pipe can be read only once, so its start is moved to a file. */
static void keep_console(struct dsdn_qemu *qemu)
{
    if (lseek(qemu->console, 0, SEEK_CUR) >= 0) return;
    int file = memfd_create("dsdn-console", MFD_CLOEXEC);
    if (file < 0) return;
    (void)splice(qemu->console, NULL, file, NULL, CONSOLE_READ, SPLICE_F_NONBLOCK); /* it may be empty */
    close(qemu->console);
    qemu->console = file;
}

static void explain(const struct dsdn_qemu *qemu, struct dsdn_view log, struct dsdn_error *error)
{
    char said[sizeof error->message];
    if (!dsdn_qemu_console_line(qemu, "dsdn-guest: cannot", said, sizeof said) &&
        !dsdn_qemu_console_line(qemu, "Kernel panic", said, sizeof said))
        snprintf(said, sizeof said, "%.*s", log.len ? (int)log.len - 1 : 0, (const char *)log.bytes);
    const struct dsdn_error cause = *error;
    if (said[0]) error->code = dsdn_fail(error, cause.code, "%s: %s", cause.message, said);
    for (char *c = error->message; *c; c++)
        if (*c < ' ' || *c > '~') *c = ' ';
}

int dsdn_qemu_finish(struct dsdn_qemu *qemu, int rc, struct dsdn_run_outcome *used, struct dsdn_error *error)
{
    struct dsdn_vm_result result;
    dsdn_vm_stop(qemu->sandbox);
    int waited = dsdn_vm_wait(qemu->sandbox, &result, error);
    if (waited) return waited;
    keep_console(qemu);
    if (rc && error) explain(qemu, result.log, error);
    if (used) {
        used->processor_ns = result.processor_ns;
        used->run_ms = result.run_ms;
    }
    return rc;
}

void dsdn_qemu_end(struct dsdn_qemu *qemu)
{
    dsdn_vm_end(qemu->sandbox);
    if (qemu->qmp.fd >= 0) close(qemu->qmp.fd);
    if (qemu->console >= 0) close(qemu->console);
    if (qemu->incoming >= 0) close(qemu->incoming);
}
