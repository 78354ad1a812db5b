#include "sinks/exec/program.h"

#include "sinks/exec/vm/image.h"

#include <elf.h>

/* No sandbox exists for any other processor (vm/filter.c). */
#ifdef __aarch64__
static const uint16_t this_machine = EM_AARCH64;
#else
static const uint16_t this_machine = EM_X86_64;
#endif

bool dsdn_is_program(struct dsdn_view b)
{
    enum { MAGIC = 257 }; /* of an archive (sinks/exec/vm/image.h) */
    return (b.len >= 4 && memcmp(b.bytes, "\177ELF", 4) == 0) ||
           (b.len >= MAGIC + 5 && memcmp(b.bytes + MAGIC, "ustar", 5) == 0);
}

int dsdn_program_load(struct dsdn_view image, struct dsdn_view input, struct dsdn_workload_ids *ids,
                      struct dsdn_error *error)
{
    if (image.len > DSDN_PROGRAM_IMAGE_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image is %zu bytes; nodes accept at most %u", image.len,
                         DSDN_PROGRAM_IMAGE_MAX);
    int rc = dsdn_vm_check(image, error);
    if (rc) return rc;
    memset(ids->program, 0, 32);
    dsdn_workload_hash(input, ids->input_hash);
    dsdn_workload_hash(image, ids->state_root);
    return DSDN_OK;
}

int dsdn_program_check_processor(struct dsdn_view image, bool here, struct dsdn_error *error)
{
    uint16_t machine = here ? this_machine : EM_X86_64;
    if (dsdn_vm_is_built_for(image, machine)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_FORMAT, "the program is built for another processor: %s only %s programs",
                     here ? "this machine runs" : "nodes run", machine == EM_X86_64 ? "x86-64" : "aarch64");
}

int dsdn_program_able(const char *cgroup, struct dsdn_error *error)
{
    if (this_machine == EM_X86_64) return dsdn_vm_able(cgroup, error);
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
