/* proxying.h: what a reverse proxy needs from the server (server.h). */
#ifndef DSDN_NET_SERVER_PROXYING_H
#define DSDN_NET_SERVER_PROXYING_H

#include "net/server/server.h"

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

/* A client's connection, for a protocol that the server does not read. */
struct dsdn_tunnel {
    int fd; /* to watch, until dsdn_request_cut or `gone` */
    void *tls;
};

/* dsdn_request_tunnel takes the place of an answer, once the whole request is there.  The caller writes the
 * response's head itself, and ends with dsdn_request_cut.  What the client has sent too early may be lost. */
struct dsdn_tunnel dsdn_request_tunnel(const struct dsdn_request *r);
/* These return the number of bytes; 0 if the call would block; or -1 at the end.  Read until 0 before
 * waiting, because TLS may hold more.  Bytes that a write did not take must be offered again. */
ssize_t dsdn_tunnel_read(const struct dsdn_tunnel *t, void *out, size_t cap);
ssize_t dsdn_tunnel_write(const struct dsdn_tunnel *t, const void *bytes, size_t len);

#endif
