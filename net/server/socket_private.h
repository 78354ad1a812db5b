/* socket_private.h: what the server does with its WebSockets.  For this folder only. */
#ifndef DSDN_NET_SERVER_SOCKET_PRIVATE_H
#define DSDN_NET_SERVER_SOCKET_PRIVATE_H

#include "net/server/socket.h"

/* socket_over: the request that became this socket is over. */
void socket_over(struct dsdn_socket *socket);
/* socket_sweep pings it, or gives it up; called every second. */
void socket_sweep(struct dsdn_socket *socket, uint64_t now_ms);
void socket_end(struct dsdn_socket *socket);

#endif
