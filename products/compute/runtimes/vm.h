/* vm.h: runs a Linux program that nobody trusts, locked into namespaces of its own (workloads of kind 2, docs/reference/workloads.md).
 *
 * Image and input alone decide what runs: there are no arguments and no environment of the caller's.  An image is
 *   - one static binary (ELF), or
 *   - a root file system as a tar archive of the plain form (`tar --format=ustar`) with files, folders and symbolic links.
 * Its /main is run, in folder /, with the input as standard input and as the file /input.  What it writes to standard output is
 * the output, standard error is its log.  Only /tmp can be written.
 *
 * Nothing is installed, nothing needs root, and nothing stays behind: all files are in memory and go with the last process.  All of
 * them end when the first one does, at the deadline, at dsdn_vm_stop, and when the program or the thread that started it dies.
 *
 * A machine that lacks a part of this refuses, and says which.  Another processor may come to another result, and the clock can be
 * seen: so there is no judge for these results, and only other nodes can confirm one (docs/rules/work.md, Several nodes). */
#ifndef DSDN_COMPUTE_RUNTIMES_VM_H
#define DSDN_COMPUTE_RUNTIMES_VM_H

#include "products/compute/workload/answer.h"

#define DSDN_VM_IMAGE_MAX   (256u << 20) /* bytes, also of what an archive unpacks to */
#define DSDN_VM_ENTRIES_MAX 65536u       /* of an archive */
#define DSDN_VM_LOG_MAX     65512u       /* bytes of standard error that are kept; the rest is dropped */

/* What a caller can do without, by name.  Without one of them a program still has neither files nor processes of the host. */
enum dsdn_vm_part {
    DSDN_VM_NETWORK = 1, /* a network of its own, with nothing in it; network sockets are refused in any case */
    DSDN_VM_IPC = 2,     /* message queues of its own */
    DSDN_VM_HOST = 4     /* a host name of its own */
};

struct dsdn_vm_options {
    struct dsdn_view image, input; /* the caller's; not read any more once dsdn_vm_start returned */
    /* Limits; none may be 0. */
    uint64_t memory_bytes;     /* see cgroup */
    uint64_t disk_bytes;       /* of /tmp, which is memory too */
    uint64_t output_bytes_max; /* whoever writes more is ended */
    uint32_t processes;        /* at a time; threads count, but see vm/allowance.h */
    uint32_t processors;
    uint32_t deadline_ms; /* from dsdn_vm_start on */
    unsigned without;     /* enum dsdn_vm_part, or-ed; 0: it runs with all of them or not at all */
    /* The folder of a cgroup (version 2) without processes, in which the caller may make others.  Then memory_bytes is for all that the
     * program takes, with /tmp, image and input.  NULL: each process gets an equal part of memory_bytes as address space, so that the
     * sum holds; /tmp, image and input come on top. */
    const char *cgroup;
    const struct dsdn_vm_tool *tool; /* instead of an image; see vm/tool.h */
};

enum dsdn_vm_status {
    DSDN_VM_RETURNED = 1, /* code: its exit status */
    DSDN_VM_KILLED,       /* code: the signal; it did something forbidden, or gave up */
    DSDN_VM_LATE,         /* the deadline passed */
    DSDN_VM_FULL,         /* it wrote more than output_bytes_max */
    DSDN_VM_STOPPED       /* by dsdn_vm_stop */
};

struct dsdn_vm_result {
    enum dsdn_vm_status status;
    uint32_t code;
    struct dsdn_view output, log; /* live until dsdn_vm_end */
    /* What it took, with all its processes.  Without a cgroup memory is that of the largest one alone. */
    uint64_t processor_ns, memory_bytes;
    uint64_t run_ms; /* from dsdn_vm_start to its end */
    bool out_of_memory; /* a process was killed at the limit of its cgroup */
};

struct dsdn_vm;

/* dsdn_vm_start starts the program of an image.  The thread that calls it must live until dsdn_vm_wait returned: the program dies with
 * it.  SIGCHLD must not be ignored, and nobody else may wait for just any child.  Fails with USAGE (a limit is 0), FORMAT (no image, or
 * something in it that is not supported), MALFORMED, TOO_LARGE (past a stated limit), NO_MEMORY, or IO: this machine lacks a part of the
 * isolation, and the message names it.  Then nothing of the image ran. */
int dsdn_vm_start(const struct dsdn_vm_options *options, struct dsdn_vm **out, struct dsdn_error *error);

/* dsdn_vm_able: can this machine isolate programs?  It goes all the way with one that does nothing.  cgroup as above.  Fails as
 * dsdn_vm_start does. */
int dsdn_vm_able(const char *cgroup, struct dsdn_error *error);

/* dsdn_vm_wait waits until it ended, and says how.  Whatever the program does is a result; an error is this machine's. */
int dsdn_vm_wait(struct dsdn_vm *vm, struct dsdn_vm_result *out, struct dsdn_error *error);

/* dsdn_vm_stop ends the program with all its processes.  Any thread may call it until dsdn_vm_end. */
void dsdn_vm_stop(struct dsdn_vm *vm);

/* dsdn_vm_end stops it if need be, and frees everything.  NULL is fine. */
void dsdn_vm_end(struct dsdn_vm *vm);

/* What a node commits to (fields of ExecutionCommitted), with the hashes of docs/formats/wasm.md.  The image stands where WebAssembly has
 * its store, before and after: a program cannot change it. */
struct dsdn_vm_commitment {
    uint8_t input_hash[32], output_hash[32], state_root_before[32], state_root_after[32];
    uint8_t trace_root[32]; /* zero */
    uint64_t output_bytes;
    bool disputable; /* false: there are no states on the way that anybody could judge */
};

/* dsdn_vm_commit fills it in, and the answer (its views are those of the result).  Only a program that returned has output.  One that did
 * not end in time used up what it was given, as WebAssembly does, and whoever writes too much is killed as one whose file grows too large
 * is: other nodes see the same.  INCOMPLETE: it was ended from outside, which says nothing about the program, so there is nothing to commit
 * to. */
int dsdn_vm_commit(struct dsdn_view image, struct dsdn_view input, const struct dsdn_vm_result *result, struct dsdn_vm_commitment *out,
                   struct dsdn_answer *answer, struct dsdn_error *error);

#endif
