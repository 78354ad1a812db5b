/* client.h: blocking requests to a node's routes. */
#ifndef PHANTOM_NODE_CLIENT_H
#define PHANTOM_NODE_CLIENT_H

#include "log/json_value.h"
#include "net/http.h"

#include <signal.h>

struct phantom_client {
    char url[512];
    const volatile sig_atomic_t *stopped; /* a request ends with INTERRUPTED once this is not zero; may be NULL */
    struct dsdn_http *http;
    struct dsdn_json_document response; /* of the latest request */
};

int phantom_client_open(struct phantom_client *c, const char *url, struct dsdn_error *error);
/* A zeroed client is fine. */
void phantom_client_close(struct phantom_client *c);

/* Sends GET, or POST if the body is not empty, and loads the response.  AGAIN: the node cannot be reached or is busy.
 * USAGE, with its message: it refused the request. */
int phantom_client_call(struct phantom_client *c, const char *path, struct dsdn_view body, struct dsdn_error *error);
static inline int phantom_client_get(struct phantom_client *c, const char *path, struct dsdn_error *error)
{
    return phantom_client_call(c, path, (struct dsdn_view){NULL, 0}, error);
}

/* Submits an event, again if necessary, until it has an outcome.  USAGE unless it is applied. */
int phantom_client_apply(struct phantom_client *c, uint32_t shard, const char *type, struct dsdn_view payload, struct dsdn_error *error);

/* A string member of the response; "" if there is none. */
const char *phantom_client_text(const struct phantom_client *c, const char *key);

#endif
