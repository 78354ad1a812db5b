/* serve.h: the coordinator's HTTP (docs/reference/http.md has the routes). */
#ifndef DSDN_SERVICES_COORDINATOR_SERVE_H
#define DSDN_SERVICES_COORDINATOR_SERVE_H

#include "services/coordinator/board.h"
#include "services/coordinator/intake.h"
#include "net/events.h"

#define SERVE_BODY_MAX ((size_t)16 << 20) /* bytes of a request */

struct serve {
    struct coordinator *coordinator;
    struct intake_queue queue;
    struct dsdn_server *server;
    struct dsdn_feed lines;
    struct board board;
    struct dsdn_route *routes; /* with those of api.h */
};

/* serve_open listens, and has clients hear the lines too.  As dsdn_server_new. */
int serve_open(struct serve *s, struct coordinator *c, uv_loop_t *loop, struct dsdn_lines *lines,
               struct dsdn_error *error);
void serve_close(struct serve *s);

#endif
