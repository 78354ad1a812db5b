#include "net/memory.h"

#include "net/rpc/carrier.h"

#include <malloc.h>

/* By default malloc maps a block as large as a message and unmaps it at once.  The page faults cost as much as hashing it.
 * The buffer for the largest message of a peer, 960 KiB, grows to half as much again. */
void dsdn_memory_tune(void)
{
    mallopt(M_MMAP_THRESHOLD, 8 * DSDN_CARRY_MESSAGE_MAX);
    mallopt(M_TRIM_THRESHOLD, 128 * DSDN_CARRY_MESSAGE_MAX);
}
