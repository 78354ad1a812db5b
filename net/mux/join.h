/* join.h: joins a multiplexer or a stream to a descriptor, or a stream to another stream.  It needs only the C library, and belongs to
 * no event loop.  Descriptors must not block.  Only one that is not a socket can raise SIGPIPE. */
#ifndef DSDN_NET_MUX_JOIN_H
#define DSDN_NET_MUX_JOIN_H

#include "net/mux/mux.h"

/* mux_receive reads the channel once.  mux_send writes until it would block: wait for POLLOUT if mux_output is left.
 * Both return NULL, or why the channel has ended (static text). */
const char *mux_receive(struct mux *m, int fd);
const char *mux_send(struct mux *m, int fd);

/* A stream and a socket or terminal.  Set the first two members and zero the rest. */
struct mux_pump {
    struct mux_stream *stream;
    int fd;
    bool read_all, wrote_all, not_socket;
};

#define MUX_PUMP_DONE (-1)

/* mux_pump moves what it can in both directions, and passes half closes on.  Call it at the start and from the stream's watcher with
 * `readable` false, and for each event of the descriptor, with true after POLLIN, POLLHUP or POLLERR.
 * Returns the events to wait for (POLLIN, POLLOUT; level-triggered).  0: do not watch the descriptor, not even for a hang-up.
 * MUX_PUMP_DONE: it has released the stream, and the caller closes the descriptor. */
int mux_pump(struct mux_pump *p, bool readable);

struct mux_join;

/* mux_join takes both streams, which may belong to different multiplexers, and passes data, half closes and resets both ways.  When it
 * has released them it calls `done` (may be NULL), never before it returns.
 * NULL: the streams are released already, for lack of memory or because one was NULL or closed; `done` is not called. */
struct mux_join *mux_join(struct mux_stream *a, struct mux_stream *b, void (*done)(void *self), void *self);
/* mux_join_cancel resets both streams, and does not call `done`.  Without it a join can outlive one of the
 * multiplexers, while it delivers the rest of a closed stream. */
void mux_join_cancel(struct mux_join *j, enum mux_code code, const char *reason);

#endif
