/* epoch.h: where the committee's epoch stands at a given time. */
#ifndef DSDN_ROLES_COMMITTEE_EPOCH_H
#define DSDN_ROLES_COMMITTEE_EPOCH_H

#include "statemachine/state.h"

enum dsdn_epoch_phase {
    DSDN_EPOCH_RUNNING,
    DSDN_EPOCH_ENDED,   /* the committee goes on until another one is selected */
    DSDN_EPOCH_FORMING, /* the next committee makes its key, or waits for its hand-off */
    DSDN_EPOCH_HANDOFF, /* two committees may sign receipts */
};

struct dsdn_epoch_status {
    enum dsdn_epoch_phase phase;
    uint64_t epoch;        /* of the sequencer */
    uint64_t other_epoch;  /* during a hand-off, that of the other committee; otherwise `epoch` */
    uint64_t end_ms;       /* 0: the network has no rotation, or no committee yet */
    uint64_t remaining_ms; /* until end_ms */
};

/* dsdn_epoch_status assumes that the log has no further batch until time_ms. */
struct dsdn_epoch_status dsdn_epoch_status(const struct dsdn_state *s, uint64_t time_ms);

#endif
