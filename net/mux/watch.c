#include "net/mux/watch.h"

#include <poll.h>
#include <stdlib.h>

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct fd_watch *w = poll->data;
    if (status < 0) w->events = 0; /* libuv has stopped it */
    w->ready(w->self, status < 0 || events & UV_READABLE);
}

static void on_closed(uv_handle_t *poll)
{
    free(poll);
}

bool fd_watch_set(struct fd_watch *w, int fd, int events)
{
    if (!w->poll) {
        uv_poll_t *poll = malloc(sizeof *poll);
        if (!poll || uv_poll_init(w->loop, poll, fd) != 0) {
            free(poll);
            return false;
        }
        poll->data = w;
        w->poll = poll;
        w->events = 0;
    }
    if (events == w->events) return true;
    w->events = events;
    return uv_poll_start(w->poll, (events & POLLIN ? UV_READABLE : 0) | (events & POLLOUT ? UV_WRITABLE : 0),
                         on_poll) == 0;
}

void fd_watch_end(struct fd_watch *w)
{
    if (w->poll) uv_close((uv_handle_t *)w->poll, on_closed);
    w->poll = NULL;
}
