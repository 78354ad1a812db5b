/* days.h: the sequencer's folder of days, DATA/days (docs/formats/days.md).  A failure is a warning, and never stops publishing. */
#ifndef DSDN_SERVICES_SEQUENCER_DAYS_H
#define DSDN_SERVICES_SEQUENCER_DAYS_H

#include "log/error.h"
#include "net/workers.h"

struct sequencer;
struct p2p;

struct days {
    struct work_item job; /* first */
    struct sequencer *sequencer;
    struct day_keeper *keeper; /* NULL: no proofs are kept */
    struct dsdn_error why;     /* of the job */
    char dir[4200];
    uint64_t offered; /* the batch whose checkpoint was offered last; 0: none since the last day */
    bool working;
};

/* p has the store of proofs, and may be NULL. */
int days_start(struct sequencer *seq, struct p2p *p, struct dsdn_error *error);
void days_turn(struct days *d);
/* No job may be left. */
void days_close(struct days *d);

#endif
