/* progress.h: asks nodes how far their long transfers have come (roles/authority/transfers.h). */
#ifndef DSDN_NETWORK_COORDINATOR_PROGRESS_H
#define DSDN_NETWORK_COORDINATOR_PROGRESS_H

#include "sinks/transfer/check.h"

enum { PROGRESS_CHECKS = 8 }; /* at once */

struct coordinator;

struct progress_check {
    bool running;
    uint8_t replica[64];
    char address[65];
    uint64_t begun_ms;
    struct dsdn_check check;
};

void progress_turn(struct coordinator *c);
void progress_close(struct progress_check checks[PROGRESS_CHECKS]);

#endif
