#include "products/compute/runtimes/program.h"

#include "products/compute/runtimes/vm/image.h"

/* A module can have the magic of an archive in its data, but starts with a zero instead of a file name. */
bool dsdn_is_program(struct dsdn_view b)
{
    enum { MAGIC = 257 }; /* of an archive (products/compute/runtimes/vm/image.h) */
    return (b.len >= 4 && memcmp(b.bytes, "\177ELF", 4) == 0) ||
           (b.len >= MAGIC + 5 && b.bytes[0] && memcmp(b.bytes + MAGIC, "ustar", 5) == 0);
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
    uint16_t machine = EM_X86_64;
    if (here) machine = DSDN_VM_THIS_MACHINE;
    if (dsdn_vm_is_built_for(image, machine)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_FORMAT, "the program is built for another processor: %s only %s programs",
                     here ? "this machine runs" : "nodes run", machine == EM_X86_64 ? "x86-64" : "aarch64");
}
