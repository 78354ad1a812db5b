#include "products/compute/runtimes/vm/inside.h"

#include "products/compute/runtimes/vm/image.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PAGE = 4096, OPEN_FILES = 256, OPEN_FILES_OF_GUEST = 16384 };

static bool is_guest(const struct dsdn_vm_options *o)
{
    return o->tool && o->tool->is_guest;
}

/* Each step returns whether it was done, and leaves errno if not. */

/* The node answers, or it gave up, or is gone. */
static void await_node(const struct dsdn_vm_ends *ends)
{
    char byte;
    if (read(ends->talk, &byte, 1) != 1) _exit(0);
}

static bool take_identity(void)
{
    /* Only root may let go of his groups.  Those of others lead to nothing, because no file of the host stays in sight. */
    (void)syscall(SYS_setgroups, 0, NULL);
    /* glibc would want to tell the threads of the node, which are not here. */
    return syscall(SYS_setresgid, DSDN_VM_USER, DSDN_VM_USER, DSDN_VM_USER) == 0 &&
           syscall(SYS_setresuid, DSDN_VM_USER, DSDN_VM_USER, DSDN_VM_USER) == 0;
}

/* Mounts a file system in memory.  Small files take a page each, so there can be as many as pages. */
static bool mount_memory(const char *path, uint64_t bytes, const char *mode)
{
    char how[96];
    snprintf(how, sizeof how, "size=%" PRIu64 ",nr_inodes=%" PRIu64 ",mode=%s", bytes, bytes / PAGE + 16, mode);
    return mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV, how) == 0;
}

static bool make_file(const char *path, struct dsdn_view bytes, mode_t mode)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode);
    bool good = fd >= 0;
    while (good && bytes.len) {
        ssize_t n = write(fd, bytes.bytes, bytes.len);
        good = n > 0;
        if (!good) break;
        bytes.bytes += n;
        bytes.len -= (size_t)n;
    }
    return fd >= 0 && close(fd) == 0 && good;
}

/* A new root, with nothing of the host in it but /dev/null. */
static bool make_root(const struct dsdn_vm_options *o)
{
    /* /proc is a folder that every Linux has; what is put there is seen by this process alone. */
    uint64_t room = o->image.len + o->input.len + (uint64_t)PAGE * (DSDN_VM_ENTRIES_MAX + 64);
    umask(0);
    return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 && mount_memory("/proc", room, "755") && mkdir("/proc/dev", 0755) == 0 &&
           make_file("/proc/dev/null", (struct dsdn_view){NULL, 0}, 0666) &&
           mount("/dev/null", "/proc/dev/null", NULL, MS_BIND, NULL) == 0 && mkdir("/proc/tmp", 0755) == 0 &&
           mount_memory("/proc/tmp", o->disk_bytes, "700") && chdir("/proc") == 0;
}

/* The kernel allows this only while the host's /proc is still mounted. */
static bool mount_proc(const struct dsdn_vm_tool *tool)
{
    return mkdir("proc", 0755) == 0 && mount("proc", "proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, tool->is_guest ? NULL : "subset=pid") == 0;
}

/* The old root comes to lie on the new one, and goes. */
static bool enter_root(void)
{
    return syscall(SYS_pivot_root, ".", ".") == 0 && umount2(".", MNT_DETACH) == 0 && chdir("/") == 0;
}

/* Folders that the archive does not name, or names later. */
void dsdn_vm_make_parents(char *path)
{
    for (char *slash = path; (slash = strchr(slash, '/')); *slash++ = '/') {
        *slash = 0;
        mkdir(path, 0755); /* if it cannot be, what comes into it fails */
    }
}

static bool make_entry(struct dsdn_vm_entry *entry)
{
    dsdn_vm_make_parents(entry->path);
    switch (entry->kind) {
    case DSDN_VM_FILE: return make_file(entry->path, entry->bytes, entry->executable ? 0755 : 0644);
    case DSDN_VM_LINK: return symlink(entry->target, entry->path) == 0;
    default: return mkdir(entry->path, 0755) == 0 || errno == EEXIST;
    }
}

/* The node has checked the image.  What a link in it may do to later entries, it does to this root. */
static bool fill_root(const struct dsdn_vm_options *o, const struct dsdn_vm_mounts *mounts)
{
    struct dsdn_vm_entry entry;
    size_t at = 0;
    if (!make_file("input", o->input, 0444)) return false;
    if (o->tool) return dsdn_vm_attach_mounts(mounts);
    for (;;) {
        if (dsdn_vm_next(o->image, &at, &entry, NULL)) return false;
        if (entry.kind == DSDN_VM_LAST) return true;
        if (!make_entry(&entry)) return false;
    }
}

static bool close_root(void)
{
    return mount(NULL, "/", NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV, NULL) == 0;
}

/* 0 is the input, 1 the output and 2 the log.  Those of a tool follow, and then `talk` until the program runs; all others close. */
static bool set_descriptors(const struct dsdn_vm_tool *tool, int device, struct dsdn_vm_ends *ends)
{
    int from[DSDN_VM_DESCRIPTORS_MAX + 5] = {open("/input", O_RDONLY | O_CLOEXEC), ends->output, ends->log}, last = 3;
    for (size_t i = 0; tool && i < tool->descriptor_cnt; i++) from[last++] = tool->descriptors[i];
    if (tool && tool->device) from[last++] = device;
    from[last] = ends->talk;
    for (int i = 0; i <= last; i++) { /* out of the way first */
        from[i] = fcntl(from[i], F_DUPFD_CLOEXEC, last + 1);
        if (from[i] < 0) return false;
    }
    ends->talk = from[last];
    for (int i = 0; i <= last; i++)
        if (dup3(from[i], i, i < last ? 0 : O_CLOEXEC) < 0) return false;
    ends->talk = last;
    return syscall(SYS_close_range, (unsigned)last + 1, ~0u, 0u) == 0;
}

/* The program stays on the processors that follow the one where it is now. */
static bool limit_processors(uint32_t processors)
{
    cpu_set_t all, some;
    int at = sched_getcpu();
    CPU_ZERO(&some);
    if (at < 0 || sched_getaffinity(0, sizeof all, &all)) return false;
    for (size_t i = 0; i < CPU_SETSIZE && processors; i++) {
        size_t cpu = ((size_t)at + i) % CPU_SETSIZE;
        if (!CPU_ISSET(cpu, &all)) continue;
        CPU_SET(cpu, &some);
        processors--;
    }
    return sched_setaffinity(0, sizeof some, &some) == 0;
}

static bool set_limits(const struct dsdn_vm_options *o, const struct dsdn_vm_allowance *allowed)
{
    const struct {
        int what;
        rlim_t most;
    } limits[] = {
        {RLIMIT_AS, allowed->address_space},
        {RLIMIT_DATA, allowed->data},
        {RLIMIT_NPROC, allowed->tasks}, /* of this user in this namespace */
        {RLIMIT_FSIZE, is_guest(o) ? RLIM_INFINITY : o->tool && o->tool->file_bytes_max ? o->tool->file_bytes_max : o->disk_bytes},
        {RLIMIT_NOFILE, is_guest(o) ? OPEN_FILES_OF_GUEST : OPEN_FILES},
        {RLIMIT_SIGPENDING, 256},
        {RLIMIT_CORE, 0},
        {RLIMIT_MEMLOCK, 0},
        {RLIMIT_MSGQUEUE, 0},
        {RLIMIT_RTPRIO, 0},
        {RLIMIT_NICE, 0},
    };
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        struct rlimit old, now = {limits[i].most, limits[i].most};
        if (getrlimit(limits[i].what, &old)) return false;
        if (now.rlim_max > old.rlim_max) now.rlim_cur = now.rlim_max = old.rlim_max; /* the node has less itself */
        if (setrlimit(limits[i].what, &now)) return false;
    }
    return true;
}

/* After the last change of identity, which would undo it. */
static bool die_with_node(const struct dsdn_vm_ends *ends)
{
    const struct dsdn_vm_word ready = {.step = DSDN_VM_STEP_LIFE};
    if (prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) || write(ends->talk, &ready, sizeof ready) != sizeof ready) return false;
    await_node(ends);
    return true;
}

static bool own_world(const struct dsdn_vm_options *o, enum dsdn_vm_part part, int kind)
{
    return (o->without & part) || unshare(kind) == 0;
}

static bool name_host(const struct dsdn_vm_options *o)
{
    return own_world(o, DSDN_VM_HOST, CLONE_NEWUTS) &&
           ((o->without & DSDN_VM_HOST) || (sethostname("dsdn", 4) == 0 && setdomainname("", 0) == 0));
}

static bool step(enum dsdn_vm_step which, const struct dsdn_vm_options *o, const struct dsdn_vm_allowance *allowed,
                 struct dsdn_vm_ends *ends, struct dsdn_vm_mounts *mounts)
{
    switch (which) {
    case DSDN_VM_STEP_HOST_FILES: return !o->tool || dsdn_vm_take_mounts(o->tool, mounts);
    case DSDN_VM_STEP_IDENTITY: return take_identity();
    case DSDN_VM_STEP_MOUNTS: return o->tool || unshare(CLONE_NEWNS) == 0;
    case DSDN_VM_STEP_IPC: return own_world(o, DSDN_VM_IPC, CLONE_NEWIPC);
    case DSDN_VM_STEP_HOST: return name_host(o);
    case DSDN_VM_STEP_NETWORK: return own_world(o, DSDN_VM_NETWORK, CLONE_NEWNET);
    case DSDN_VM_STEP_ROOT: return make_root(o);
    case DSDN_VM_STEP_PROC: return !o->tool || mount_proc(o->tool);
    case DSDN_VM_STEP_PIVOT: return enter_root();
    case DSDN_VM_STEP_FILES: return fill_root(o, mounts);
    case DSDN_VM_STEP_READ_ONLY: return is_guest(o) || close_root();
    case DSDN_VM_STEP_DESCRIPTORS: return set_descriptors(o->tool, mounts->device, ends);
    case DSDN_VM_STEP_PROCESSORS: return limit_processors(o->processors);
    case DSDN_VM_STEP_LIMITS: return set_limits(o, allowed);
    case DSDN_VM_STEP_PRIVILEGES: return (is_guest(o) ? dsdn_vm_keep_privileges() : dsdn_vm_drop_privileges()) && setsid() >= 0;
    case DSDN_VM_STEP_LIFE: return die_with_node(ends);
    case DSDN_VM_STEP_FILTER: return is_guest(o) || dsdn_vm_filter(allowed->socket_pairs) == 0;
    case DSDN_VM_STEP_PROGRAM: return o->tool ? dsdn_vm_execute_tool(o->tool, ends) : dsdn_vm_first(ends, allowed->one_process);
    }
    return false;
}

void dsdn_vm_inside(const struct dsdn_vm_options *options, const struct dsdn_vm_ends *given)
{
    struct dsdn_vm_ends ends = *given;
    struct dsdn_vm_word word = {0};
    const struct dsdn_vm_allowance allowed = dsdn_vm_allowance_of(options);
    struct dsdn_vm_mounts mounts = {.cnt = 0};
    await_node(&ends);
    while (step(word.step, options, &allowed, &ends, &mounts)) word.step++;
    word.errno_value = errno;
    _exit(write(ends.talk, &word, sizeof word) < 0); /* if not, nobody listens */
}
