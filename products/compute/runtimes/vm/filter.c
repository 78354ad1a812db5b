/* filter.c: gives a program its filters of system calls. */
#include "products/compute/runtimes/vm/inside.h"

#include "sinks/sandbox/filters.h"

int dsdn_vm_filter(bool socket_pairs)
{
    return dsdn_filter_install(socket_pairs ? &dsdn_filter_program_with_pairs : &dsdn_filter_program);
}

/* In this order, an unknown call gets the errno of the second. */
int dsdn_vm_filter_image(bool memory_is_counted)
{
    if (dsdn_filter_install(&dsdn_filter_image_sockets) != 0) return -1;
    return dsdn_filter_install(memory_is_counted ? &dsdn_filter_image_counted : &dsdn_filter_image);
}

int dsdn_vm_stay_one_process(void)
{
    return dsdn_filter_install(&dsdn_filter_one_process);
}
