/* program.h: a workload of kind 2, a Linux program, within the limits that the log names.  The user's program
 * and nodes run it by this one function, so all come to the same, as far as the program itself does. */
#ifndef DSDN_COMPUTE_RUNTIMES_PROGRAM_H
#define DSDN_COMPUTE_RUNTIMES_PROGRAM_H

#include "products/compute/runtimes/vm.h"
#include "products/compute/workload/workload.h"

/* The most that a node takes, in bytes. */
#define DSDN_PROGRAM_IMAGE_MAX  (64u << 20)
#define DSDN_PROGRAM_INPUT_MAX  (16u << 20)
#define DSDN_PROGRAM_OUTPUT_MAX (16u << 20)

struct dsdn_program {
    struct dsdn_view image, input; /* the caller's */
    uint32_t processes;            /* at a time, threads count; column cpu */
    uint32_t memory_mb;            /* of all together; /tmp may take half as much */
    uint64_t run_ns;               /* from begin to end; column steps_max; 0: no limit */
    uint32_t processors;           /* that this machine gives; no more than there are processes */
    const char *cgroup;            /* as in struct dsdn_vm_options */

    struct dsdn_vm *vm; /* ours */
};

/* What a node is paid for: each nanosecond of a processor is a cycle. */
struct dsdn_program_use {
    uint64_t cycles, memory_byte_s;
};

/* dsdn_is_program: these bytes are a binary or an archive, which is not to say a good one.  Modules of
 * WebAssembly are neither. */
bool dsdn_is_program(struct dsdn_view bytes);

/* dsdn_program_load checks the image, and says what the log has to name: the image stands where WebAssembly
 * has its store, and there is no hash of a program in memory.  Fails with FORMAT, MALFORMED or TOO_LARGE. */
int dsdn_program_load(struct dsdn_view image, struct dsdn_view input, struct dsdn_workload_ids *ids,
                      struct dsdn_error *error);

/* The log names no processor architecture, so all nodes that take Linux programs must have the same one:
 * x86-64.  dsdn_program_check_processor fails with FORMAT if the image is built for another one, or, with
 * `here`, for another one than this machine's. */
int dsdn_program_check_processor(struct dsdn_view image, bool here, struct dsdn_error *error);

/* Whether this machine can take Linux programs from a network.  Fails as dsdn_vm_able does. */
int dsdn_program_able(const char *cgroup, struct dsdn_error *error);

/* dsdn_program_run runs it from begin to end.  The answer's views live until dsdn_program_end.  Fails with
 * errors of dsdn_vm_start, of which FORMAT, MALFORMED and TOO_LARGE are about the image; INCOMPLETE: it was
 * ended from outside. */
int dsdn_program_run(struct dsdn_program *p, struct dsdn_vm_commitment *commitment,
                     struct dsdn_answer *answer, struct dsdn_program_use *use, struct dsdn_error *error);

void dsdn_program_end(struct dsdn_program *p);

#endif
