/* sickness.h: storage nodes that run but cannot work. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_SICKNESS_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_SICKNESS_H

#include "tests/simulator/platform/network.h"

enum sickness {
    SICK_DISK_FULL,
    SICK_CAPACITY_FULL, /* its chunk store is at its quota, although the log sees room */
    SICK_READ_ONLY,
    SICK_BEHIND,     /* it receives no batches, from Celestia or from validators */
    SICK_CLOCK_FAST, /* by three hours */
    SICK_CLOCK_SLOW, /* by ten minutes */
    SICKNESSES
};

const char *sickness_name(enum sickness sickness);
void node_set_sick(struct daemon *d, enum sickness sickness, bool sick);

#endif
