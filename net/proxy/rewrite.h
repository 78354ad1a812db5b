/* rewrite.h: which headers a proxy passes on, changes and adds (docs/reference/http.md).  The heads have
 * passed message_check.  No I/O. */
#ifndef DSDN_NET_PROXY_REWRITE_H
#define DSDN_NET_PROXY_REWRITE_H

#include "log/json.h"
#include "net/proxy/message.h"

/* How a request reached the gateway. */
struct visitor {
    uint8_t address[16];
    const char *host; /* the Host header */
    bool https;
};

bool rewrite_is_websocket(const struct dsdn_http_head *request);

/* rewrite_request writes the head that a service gets. */
void rewrite_request(const struct dsdn_http_head *request, const struct message_body *body,
                     const struct visitor *from, struct dsdn_text *out);
/* rewrite_response calls `each` for the headers that the visitor gets, except those that frame the body. */
void rewrite_response(const struct dsdn_http_head *response, const struct visitor *to,
                      void (*each)(void *self, const char *name, const char *value), void *self);
/* rewrite_outbound writes the head of a service's own request, which is the last on its connection.  path:
 * what follows the URL's host. */
void rewrite_outbound(const struct message *request, const struct message_body *body, struct dsdn_view host,
                      const char *path, struct dsdn_text *out);

#endif
