/* client.h: the other end of a daemon's sockets (control.h). */
#ifndef DSDN_SERVICES_HOST_CONTROL_CLIENT_H
#define DSDN_SERVICES_HOST_CONTROL_CLIENT_H

#include "log/json.h"
#include "log/json_value.h"

/* control_ask sends a request (request.h) to the daemon in `dir`.  NOT_FOUND, and nothing else: no daemon runs there. */
int control_ask(const char *dir, const char *request, struct dsdn_text *reply, struct dsdn_error *error);
/* control_await repeats the request while the reply has the member "done" and that is false. */
int control_await(const char *dir, const char *request, struct dsdn_text *reply, struct dsdn_error *error);
/* control_read_reply loads a reply, or fails with the error that it reports. */
int control_read_reply(const struct dsdn_text *reply, struct dsdn_json_document *document, struct dsdn_error *error);

struct control_watcher {
    uint64_t from; /* the number of the first message; 0: the next new one */
    /* Each message once, in order.  False ends the watch. */
    bool (*message)(void *self, const json_t *message);
    /* The daemon has stopped or restarted, or messages are lost. */
    void (*notice)(void *self, const char *text);
    void *self;
};

/* control_watch follows the feed, fills its gaps, and outlasts restarts of the daemon.  NOT_FOUND as above. */
int control_watch(const char *dir, const struct control_watcher *watcher, struct dsdn_error *error);

#endif
