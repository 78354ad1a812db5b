/* prober.h: runs the probes that roles/authority/liveness.h asks for, and logs what they find. */
#ifndef DSDN_NETWORK_COORDINATOR_PROBER_H
#define DSDN_NETWORK_COORDINATOR_PROBER_H

#include "roles/authority/authority.h"
#include "roles/authority/liveness.h"
#include "products/network/coordinator/progress.h"
#include "products/network/coordinator/trials.h"
#include "sinks/transfer/check.h"

enum { PROBES_AT_ONCE = 32 }; /* three descriptors each, within what the HTTP server leaves free */

struct coordinator;

struct prober {
    bool enabled;
    struct dsdn_liveness liveness;
    struct dsdn_sign_key key; /* made at each start, for a coordinator without a trial_key */
    struct probe_slot {
        bool running;
        bool checking; /* false while it waits for the holds of its trial */
        enum dsdn_trial kind;
        bool reads_leaf;
        struct dsdn_sign_key stranger; /* a new key for that */
        struct trial *trial;
        uint8_t random[64];
        uint64_t begun_ms, polled_ms, waited_ms; /* of the check; waited_ms leaves out time in which the coordinator was busy */
        struct dsdn_probe probe;
        struct dsdn_check check;
    } slots[PROBES_AT_ONCE];
    struct trial trials[TRIALS_AT_ONCE];
    struct progress_check progress[PROGRESS_CHECKS];
    uint64_t downtime_written_ms;
    uint8_t failed_reads[PROBES_AT_ONCE][32]; /* nodes whose last read of a leaf has failed; zeros: unused */
    uint64_t isolated_passed, isolated_failed;
};

/* prober_open also sets the authority's options for repair. */
int prober_open(struct coordinator *c, struct dsdn_authority_options *authority, struct dsdn_error *error);
void prober_close(struct prober *p);

/* prober_turn never waits. */
void prober_turn(struct coordinator *c);

#endif
