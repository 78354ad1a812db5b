/* program_run.c: the functions of program.h that start a sandbox. */
#include "products/compute/runtimes/program.h"

#include "products/compute/runtimes/vm/image.h"

int dsdn_program_able(const char *cgroup, struct dsdn_error *error)
{
    if (DSDN_VM_THIS_MACHINE == EM_X86_64) return dsdn_vm_able(cgroup, error);
    return dsdn_fail(error, DSDN_E_IO, "Linux programs on a network are for x86-64, and this machine is aarch64");
}

static uint32_t deadline_ms(uint64_t run_ns)
{
    uint64_t ms = run_ns / 1000000 + (run_ns % 1000000 != 0);
    return run_ns && ms < INT32_MAX ? (uint32_t)ms : INT32_MAX;
}

int dsdn_program_run(struct dsdn_program *p, struct dsdn_vm_commitment *commitment,
                     struct dsdn_answer *answer, struct dsdn_program_use *use, struct dsdn_error *error)
{
    const uint64_t memory = (uint64_t)p->memory_mb << 20;
    const struct dsdn_vm_options options = {.image = p->image,
                                            .input = p->input,
                                            .memory_bytes = memory,
                                            .disk_bytes = memory / 2,
                                            .output_bytes_max = DSDN_PROGRAM_OUTPUT_MAX,
                                            .processes = p->processes,
                                            .processors =
                                                p->processors < p->processes ? p->processors : p->processes,
                                            .deadline_ms = deadline_ms(p->run_ns),
                                            .cgroup = p->cgroup};
    struct dsdn_vm_result result;
    int rc = dsdn_vm_start(&options, &p->vm, error);
    if (!rc) rc = dsdn_vm_wait(p->vm, &result, error);
    if (!rc) rc = dsdn_vm_commit(p->image, p->input, &result, commitment, answer, error);
    if (rc) return rc;
    *use = (struct dsdn_program_use){.cycles = result.processor_ns,
                                     .memory_byte_s = result.memory_bytes * result.run_ms / 1000};
    return DSDN_OK;
}

void dsdn_program_end(struct dsdn_program *p)
{
    dsdn_vm_end(p->vm);
    p->vm = NULL;
}
