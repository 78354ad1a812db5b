/* socket.h: WebSockets (RFC 6455): a request that becomes a connection for messages both ways.
 *
 * Over libwslay.  Pings are answered, and sent to a client that says nothing for 20 seconds; one that says
 * nothing for a minute is gone.  Nothing is read from a client while 1024 messages are queued for it. */
#ifndef DSDN_NET_SERVER_SOCKET_H
#define DSDN_NET_SERVER_SOCKET_H

#include "net/server/server.h"

struct dsdn_socket;

struct dsdn_socket_use {
    /* A whole message; its bytes live until the call returns. */
    void (*message)(struct dsdn_socket *socket, void *self, const uint8_t *bytes, size_t len);
    /* Called once, whatever ended it, also when it never opened.  The socket is no more after it. */
    void (*closed)(struct dsdn_socket *socket, void *self);
    size_t message_max; /* a longer one ends the connection with code 1009 */
};

/* dsdn_request_is_socket tells whether the client asks for a WebSocket. */
bool dsdn_request_is_socket(const struct dsdn_request *r);

/* dsdn_answer_socket answers such a request.  Messages can be sent at once.  NULL: no memory, and the
 * connection ends; `closed` is not called. */
struct dsdn_socket *dsdn_answer_socket(struct dsdn_request *r, const struct dsdn_socket_use *use, void *self);

/* dsdn_socket_send queues a text message; it is copied.  Look at dsdn_socket_queued: a client may be slow. */
void dsdn_socket_send(struct dsdn_socket *socket, const char *text, size_t len);
size_t dsdn_socket_queued(const struct dsdn_socket *socket); /* messages */

/* dsdn_socket_close ends the connection soon; what is queued may be lost. */
void dsdn_socket_close(struct dsdn_socket *socket);

#endif
