/* websocket.h: a byte stream in binary WebSocket frames (RFC 6455), as a filter below a connection.  Message boundaries mean nothing. */
#ifndef DSDN_NET_LINK_WEBSOCKET_H
#define DSDN_NET_LINK_WEBSOCKET_H

#include "net/link/upgrade.h"
#include "net/link/way.h"

enum { WEBSOCKET_IDLE_RATE = 10, WEBSOCKET_IDLE_BURST = 100 }; /* frames without data, a second */

extern const struct way websocket_way;

/* These give the filter to a stream of which nothing has been read.  protocols: as for upgrade_answer.  False: no memory. */
bool websocket_client(struct connection_stream *stream);
bool websocket_server(struct connection_stream *stream, unsigned protocols);

/* websocket_open advances the HTTP exchange.  With CONNECTION_FAILED it sets *why (static text). */
enum connection_state websocket_open(const struct connection_stream *stream, const char **why);
/* What the client of an open server asked for. */
const struct upgrade_request *websocket_request(const struct connection_stream *stream);

#endif
