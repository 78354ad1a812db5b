/* server.h: requests to an Arweave node or gateway, one at a time.
 *
 * A request is repeated a few times after a broken connection or a status of 5xx, and until the timeout after
 * 429. Redirects may lead to the server's host and its subdomains.  Any other status is left to
 * the caller. */
#ifndef DSDN_STORAGE_CLIENT_ARWEAVE_SERVER_H
#define DSDN_STORAGE_CLIENT_ARWEAVE_SERVER_H

#include "client/agent.h"
#include "products/storage/client/arweave/stage.h"
#include "products/storage/formats/arweave/text.h"

enum arweave_status {
    ARWEAVE_OK = 200,
    ARWEAVE_PENDING = 202,
    ARWEAVE_ALREADY_PROCESSED = 208,
    ARWEAVE_KEPT_BRIEFLY = 303, /* a chunk that the node has no permanent place for */
    ARWEAVE_REFUSED = 400,
    ARWEAVE_UNKNOWN = 404,
    ARWEAVE_DROPPED = 410,
    ARWEAVE_SLOW_DOWN = 429,
    ARWEAVE_SERVER_ERROR = 500,
};

struct arweave_server {
    struct dsdn *client;
    const char *url;
    char shown[300];
    struct arweave_stage stage; /* receives downloads.  Its waiter is also called during requests */
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    bool gave_up; /* it is unreachable, so further requests are pointless */

    /* The last response, until the next request. */
    long status;
    struct dsdn_view body;
    struct dsdn_json_document document;
};

/* Close it after a failure too.  A zeroed one may be closed. */
int arweave_server_open(struct arweave_server *s, struct dsdn *client, const char *url,
                        struct dsdn_waiter waiter, struct dsdn_error *error);
void arweave_server_close(struct arweave_server *s);

int arweave_get(struct arweave_server *s, struct dsdn_error *error, const char *path_format, ...)
    __attribute__((format(printf, 3, 4)));
/* arweave_post releases `body`.  NULL stands for a failed allocation. */
int arweave_post(struct arweave_server *s, const char *path, json_t *body, struct dsdn_error *error);

struct arweave_download {
    uint64_t from;          /* offset in the resource */
    struct arweave_span to; /* in the stage */
    uint64_t received;
    bool has_more; /* the resource is longer */
};

/* arweave_download fetches the path `route` + `id`, and resumes a broken transfer.  A range also has status
 * OK. */
int arweave_download(struct arweave_server *s, const char *route, const char *id,
                     struct arweave_download *download, struct dsdn_error *error);

/* The body of a response with status OK; NULL if it is anything but JSON. */
const json_t *arweave_json(struct arweave_server *s);
bool arweave_body_has(const struct arweave_server *s, const char *text);
/* arweave_unexpected fails with IO, and quotes the response. */
int arweave_unexpected(const struct arweave_server *s, const char *request, struct dsdn_error *error);

/* Pauses that double.  Starts zeroed. */
struct arweave_patience {
    uint64_t waited_ms;
    uint32_t pause_cnt;
};

bool arweave_has_patience(const struct arweave_server *s, const struct arweave_patience *patience);
int arweave_pause(const struct arweave_server *s, struct arweave_patience *patience, uint64_t least_ms,
                  struct dsdn_error *error);

void arweave_show_progress(const struct arweave_server *s, uint64_t done, uint64_t total);

#endif
