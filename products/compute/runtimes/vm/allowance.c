#include "products/compute/runtimes/vm/allowance.h"

#include "products/compute/runtimes/vm/image.h"
#include "products/compute/runtimes/vm/tool.h"

enum {
    EXTRA_THREADS = 32,         /* language runtimes start threads that the program never asked for */
    GO_RESERVATION = 1280 << 20 /* address space that the Go runtime reserves at start and does not use */
};

static struct dsdn_vm_allowance of_tool(const struct dsdn_vm_options *o)
{
    return (struct dsdn_vm_allowance){.one_process = !o->tool->is_guest,
                                      .socket_pairs = true,
                                      .tasks = 1ull + o->processes + EXTRA_THREADS,
                                      .data = o->cgroup || o->tool->is_guest ? UINT64_MAX : o->memory_bytes,
                                      .address_space = UINT64_MAX};
}

struct dsdn_vm_allowance dsdn_vm_allowance_of(const struct dsdn_vm_options *o)
{
    if (o->tool) return of_tool(o);
    bool go = dsdn_vm_is_go(o->image), one = go || o->processes == 1;
    uint64_t memory = o->cgroup || one ? o->memory_bytes : o->memory_bytes / o->processes;
    /* Without a cgroup only the address space is a firm bound: RLIMIT_DATA misses shared and read-only
     * mappings. */
    uint64_t address_space = o->cgroup ? UINT64_MAX : go ? memory + GO_RESERVATION : memory;
    return (struct dsdn_vm_allowance){.one_process = one,
                                      .socket_pairs = one || o->cgroup,
                                      .tasks = 1ull + o->processes + (one ? EXTRA_THREADS : 0),
                                      .data = memory,
                                      .address_space = address_space};
}
