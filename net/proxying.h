/* proxying.h: what a reverse proxy needs from the server (server.h). */
#ifndef DSDN_NET_PROXYING_H
#define DSDN_NET_PROXYING_H

#include "net/server.h"

/* dsdn_request_decline passes a request that `begin` holds to the later routes of the table, and clears
 * `state` and `gone`.  The route's path must be "*", and the later routes must have no `begin`. */
void dsdn_request_decline(struct dsdn_request *r);

/* The client uses HTTPS: to this server, or with options.proxy according to X-Forwarded-Proto. */
bool dsdn_request_is_https(const struct dsdn_request *r);

/* dsdn_answer_malformed is for `begin`.  It answers 400 and closes the connection, because the request might
 * end anywhere. */
void dsdn_answer_malformed(struct dsdn_request *r, const char *message);
/* dsdn_answer_without_body answers HEAD, or with 304.  len: of the body that a GET would get, or
 * DSDN_STREAM_OPEN. */
void dsdn_answer_without_body(struct dsdn_request *r, unsigned status, uint64_t len);
/* dsdn_answer_passed is dsdn_answer_stream with a small buffer, for thousands of responses at once. */
void dsdn_answer_passed(struct dsdn_request *r, unsigned status, uint64_t len, dsdn_stream_read *read);

struct dsdn_tunnel_use {
    /* The descriptor is a socket, and stays the server's.  early: what the client has sent after its request.
     */
    void (*opened)(struct dsdn_request *r, int fd, const char *early, size_t early_len);
    /* The descriptor must no longer be watched.  `gone` follows later. */
    void (*closing)(struct dsdn_request *r);
};

/* dsdn_answer_tunnel answers 101, and then hands over the connection's bytes until dsdn_request_cut.  `use`
 * is not copied. */
void dsdn_answer_tunnel(struct dsdn_request *r, const struct dsdn_tunnel_use *use);

#endif
