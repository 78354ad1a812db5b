/* watch.h: a descriptor on a libuv loop, for owners that change descriptors or are freed in a callback. */
#ifndef DSDN_NET_MUX_WATCH_H
#define DSDN_NET_MUX_WATCH_H

#include <stdbool.h>
#include <uv.h>

/* Set the first three members and zero the rest. */
struct fd_watch {
    uv_loop_t *loop;
    void (*ready)(void *self, bool readable); /* an error or a hang-up counts as readable */
    void *self;
    uv_poll_t *poll;
    int events;
};

/* fd_watch_set costs nothing if the events (POLLIN, POLLOUT, or 0) stay the same.  False: no memory. */
bool fd_watch_set(struct fd_watch *w, int fd, int events);
/* Call fd_watch_end before the descriptor is closed, or another is set.  It may be repeated.  The loop must run once more. */
void fd_watch_end(struct fd_watch *w);

#endif
