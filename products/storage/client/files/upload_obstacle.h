/* upload_obstacle.h: what holds up an upload that makes no progress. */
#ifndef DSDN_CLIENT_UPLOAD_OBSTACLE_H
#define DSDN_CLIENT_UPLOAD_OBSTACLE_H

#include "client/agent.h"
#include "products/storage/files/upload.h"

struct upload_obstacle {
    bool silent, declines; /* a node that the upload waits for does not respond, or says that it takes no chunks ... */
    uint8_t node[8];       /* ... and its id begins like this */
    char remark[160];      /* to be appended to the line of progress; may be empty */
};

/* client_upload_obstacle probes the nodes that the upload waits for, for a second at most. */
struct upload_obstacle client_upload_obstacle(const struct dsdn *a, const struct dsdn_upload_status *status);

#endif
