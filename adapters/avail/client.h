/* client.h: requests to one Avail light client and its full node, and their counters. */
#ifndef DSDN_ADAPTERS_AVAIL_CLIENT_H
#define DSDN_ADAPTERS_AVAIL_CLIENT_H

#include "adapters/primary.h"
#include "net/download/http_policy.h"

enum avail_route { AVAIL_STATUS, AVAIL_BLOCK, AVAIL_HEADER, AVAIL_DATA, AVAIL_SUBMIT, AVAIL_RPC, AVAIL_ROUTE_CNT };

struct avail_client {
    char url[DSDN_PRIMARY_URL_MAX + 1];
    char name[DSDN_PRIMARY_URL_MAX + 5]; /* the URL as it may be shown */
    uint32_t timeout_ms;
    struct http_policy policy; /* shared with the full node, because the reader has one request open at a time */
    struct dsdn_da_counter counters[AVAIL_ROUTE_CNT];
};

/* Checks the URL, and does not connect.  USAGE. */
int avail_client_init(struct avail_client *c, const char *url, uint32_t timeout_ms, struct dsdn_error *error);

/* At most one open request.  Zero it before use. */
struct avail_call {
    struct dsdn_http_call *open; /* NULL: none */
    enum avail_route route;
    uint64_t round; /* of the rate, when it was sent */
};

/* These replace the open request.  The body must live until the call ends.  NO_MEMORY. */
int avail_get(const struct avail_client *c, struct dsdn_http *http, enum avail_route route, uint64_t block,
              struct avail_call *call, struct dsdn_error *error);
int avail_submit(const struct avail_client *c, struct dsdn_http *http, struct dsdn_view body, uint32_t timeout_ms,
                 struct avail_call *call, struct dsdn_error *error);
int avail_rpc(const struct avail_client *c, struct dsdn_http *http, const char *url, const char *body, struct avail_call *call,
              struct dsdn_error *error);

/* True when the open request has ended; it is then counted, and the caller must end it after using the answer. */
bool avail_done(struct avail_client *c, const struct avail_call *call, struct dsdn_http_answer *answer);
void avail_end(struct dsdn_http *http, struct avail_call *call);

/* Describe an answer that is not 200, without and with the light client and the route.  They return AGAIN. */
int avail_failure(const struct dsdn_http_answer *answer, struct dsdn_error *error);
int avail_describe(const struct avail_client *c, const struct avail_call *call, const struct dsdn_http_answer *answer,
                   struct dsdn_error *error);

/* post.c */
int avail_post_open(struct avail_client *c, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                    struct dsdn_error *error);

#endif
