/* inside.h: the way of a new process from a copy of the node into its own small world, up to the program.
 *
 * Between clone and exec nothing may allocate or take a lock: another thread of the node may have held it.  So a step that fails is told
 * by its number, and the node makes the words. */
#ifndef DSDN_COMPUTE_RUNTIMES_VM_INSIDE_H
#define DSDN_COMPUTE_RUNTIMES_VM_INSIDE_H

#include "products/compute/runtimes/vm/allowance.h"
#include "products/compute/runtimes/vm/tool.h"

/* step, code and words when it fails: an IO is a part of the isolation that this machine lacks */
#define DSDN_VM_STEP_LIST(X)                                              \
    X(HOST_FILES, IO, "bind mounts in a user namespace (Linux 5.12)")     \
    X(IDENTITY, IO, "a separate user ID")                                 \
    X(MOUNTS, IO, "a mount namespace")                                    \
    X(IPC, IO, "an IPC namespace (DSDN_VM_IPC)")                          \
    X(HOST, IO, "a UTS namespace (DSDN_VM_HOST)")                         \
    X(NETWORK, IO, "a network namespace (DSDN_VM_NETWORK)")               \
    X(ROOT, IO, "a root file system in memory")                           \
    X(PROC, IO, "a /proc that no container or systemd unit has masked")   \
    X(PIVOT, IO, "a root file system in memory")                          \
    X(FILES, MALFORMED, "the image cannot be unpacked")                   \
    X(READ_ONLY, IO, "a read-only root file system")                      \
    X(DESCRIPTORS, IO, "a way to close all descriptors (close_range)")    \
    X(PROCESSORS, IO, "a CPU limit")                                      \
    X(LIMITS, IO, "limits on memory, processes and files")                \
    X(PRIVILEGES, IO, "a way to drop privileges")                         \
    X(LIFE, IO, "a way to exit when its parent exits")                    \
    X(FILTER, IO, "a filter of system calls (seccomp)")                   \
    X(PROGRAM, FORMAT, "/main of the image cannot be executed here")

enum dsdn_vm_step {
#define X(name, code, text) DSDN_VM_STEP_##name,
    DSDN_VM_STEP_LIST(X)
#undef X
};

/* What the new process says: that a step failed, or with errno_value 0
 *   of LIFE      that it dies with the node from now on.  Then it waits for a byte, as it does at first, until it has its user: so the
 *                node lives still when its death begins to count
 *   of PROGRAM   that the program runs; and once more when that ended, with its status as waitpid gives it. */
struct dsdn_vm_word {
    enum dsdn_vm_step step;
    int errno_value;
};

/* What the new process has of the node: a socket to talk, and two pipes for the program to write to. */
struct dsdn_vm_ends {
    int talk, output, log;
};

_Noreturn void dsdn_vm_inside(const struct dsdn_vm_options *options, const struct dsdn_vm_ends *ends);

/* dsdn_vm_first runs the program, and stays as the first process of its world until it ended.  It returns only when nothing runs: false,
 * and errno.  The signal DSDN_VM_END ends the program; what it took is counted, unlike after SIGKILL. */
bool dsdn_vm_first(const struct dsdn_vm_ends *ends, bool one_process);
#define DSDN_VM_END SIGTERM

/* The files of a tool.  They are taken while the process is still the caller's user, who can reach them, and attached in the new root.
 * These functions and the next two return false and errno on failure. */
struct dsdn_vm_mounts {
    struct {
        int fd;
        const char *inside;
    } items[DSDN_VM_FILES_MAX + 8];
    size_t cnt;
    int device;
};
bool dsdn_vm_take_mounts(const struct dsdn_vm_tool *tool, struct dsdn_vm_mounts *mounts);
bool dsdn_vm_attach_mounts(const struct dsdn_vm_mounts *mounts);
/* It says PROGRAM before the exec, which closes `talk`. */
bool dsdn_vm_execute_tool(const struct dsdn_vm_tool *tool, const struct dsdn_vm_ends *ends);

bool dsdn_vm_drop_privileges(void);
/* dsdn_vm_keep_privileges makes all permitted capabilities effective, also beyond an exec. */
bool dsdn_vm_keep_privileges(void);

void dsdn_vm_make_parents(char *path);

/* The user that the program is, in its own eyes. */
#define DSDN_VM_USER 1000

/* dsdn_vm_filter forbids this process and all that come from it some system calls (sinks/sandbox/rules.c says which).  It returns 0, or -1
 * and errno. */
int dsdn_vm_filter(bool socket_pairs);
/* dsdn_vm_filter_image is the filter for the command of an image, which may use Unix and loopback sockets.  `memory_is_counted`: a cgroup
 * or a virtual machine bounds every kind of memory. */
int dsdn_vm_filter_image(bool memory_is_counted);
/* dsdn_vm_stay_one_process lets this process start threads, but no other process.  It returns like dsdn_vm_filter. */
int dsdn_vm_stay_one_process(void);

#endif
