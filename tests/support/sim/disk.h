/* disk.h: the disk of a host in the simulator: real files in a scratch directory behind io_fault.h, which
 * knows what a power loss may leave of them.  Static functions only.
 *
 *     struct sim_disk disk;
 *     sim_disk_make(&disk);
 *     ... a host works in disk.dir.text through &disk.fault->io ...
 *     sim_kill(s, host);                 its `stop` closes all files
 *     sim_disk_crash(s, &disk, true);    power loss; false: only the process died
 *     sim_start(s, host);
 *     sim_disk_remove(&disk);
 *
 * To let one call fail, set fail_at, kind and error of disk.fault (io_fault.h). */
#ifndef DSDN_TESTS_SIM_DISK_H
#define DSDN_TESTS_SIM_DISK_H

#include "tests/support/io_fault.h"
#include "tests/support/sim/sim.h"

struct sim_disk {
    struct path dir;
    struct fault *fault;
};

static inline void sim_disk_make(struct sim_disk *d)
{
    d->dir = scratch_make();
    d->fault = fault_new();
}

/* What is on the disk afterwards is one of the states that the rules of io_fault.h allow, by the seed. */
static inline void sim_disk_crash(struct sim *s, struct sim_disk *d, bool power)
{
    if (!power) {
        fault_restart(d->fault);
        return;
    }
    uint64_t seed = sim_random(s) | 1;
    fault_power_loss(d->fault, (enum fault_loss)sim_below(s, FAULT_LOSSES), &seed);
    fault_free(d->fault);
    d->fault = fault_new(); /* what is there now is durable */
}

static inline void sim_disk_remove(struct sim_disk *d)
{
    fault_free(d->fault);
    scratch_remove(&d->dir);
}

#endif
