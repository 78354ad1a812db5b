/* board.h: the coordinator's dashboard (apps/dashboard/): its own log directory, read beside it. */
#ifndef DSDN_SERVICES_COORDINATOR_BOARD_H
#define DSDN_SERVICES_COORDINATOR_BOARD_H

#include "services/coordinator/coordinator.h"
#include "views/dashboard/dashboard.h"
#include "views/dashboard/directory.h"

struct board {
    const struct coordinator *coordinator;
    struct dashboard *dashboard;
    struct directory log;
};

int board_open(struct board *b, const struct coordinator *c, uv_loop_t *loop, struct dsdn_error *error);
void board_close(struct board *b);

#endif
