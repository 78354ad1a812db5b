/* disks.h: nodes that do not keep what they are paid for.  The node is the real one, and its reads of the chunk store are intercepted.
 *
 * A player receives every chunk and proves it, as an honest node does.  Once the replica is live, it has only the leaf hashes of the
 * chunks that it does not keep, and it does not report their loss. */
#ifndef DSDN_TESTS_SIMULATOR_PLAYERS_DISKS_H
#define DSDN_TESTS_SIMULATOR_PLAYERS_DISKS_H

#include "tests/simulator/platform/network.h"

struct disk {
    /* Settings, which may change at any time. */
    const struct daemon *node;
    uint32_t dropped_percent; /* of its chunks, selected by content */
    bool fetches;             /* it gets a dropped leaf from other holders whenever one is requested */
    uint32_t sulks_percent;   /* of all reads fail on purpose, to look like a node with a bad link */
    struct disk *shared;      /* it keeps no chunk that this other disk has, and reads it there */

    /* Results. */
    uint64_t fetched, held_back, borrowed; /* leaves: from other holders; that they delayed; from the shared disk */

    struct disk *next;
    struct dsdn_chunks *store;
};

/* disks_end must be called before the disks go out of scope. */
void disk_add(struct disk *d);
void disks_end(void);

#endif
