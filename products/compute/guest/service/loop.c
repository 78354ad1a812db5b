/* loop.c: callbacks for descriptors.  They are looked up by number, so one may free the owner of another. */
#include "products/compute/guest/service/service.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

static struct watch {
    int events;
    loop_fn *ready;
    void *self;
} watches[OPEN_FILES];
static int epoll;

bool loop_open(void)
{
    epoll = epoll_create1(EPOLL_CLOEXEC);
    return epoll >= 0;
}

void loop_watch(int fd, int events, loop_fn *ready, void *self)
{
    if (fd < 0) return;
    if (fd >= OPEN_FILES) _exit(1);
    struct epoll_event event = {.events = (uint32_t)events, .data.fd = fd};
    int old = watches[fd].events, change = old ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
    watches[fd] = (struct watch){events, ready, self};
    if (events != old && epoll_ctl(epoll, events ? change : EPOLL_CTL_DEL, fd, &event) != 0) _exit(1);
}

void loop_close_fd(int *fd)
{
    loop_watch(*fd, 0, NULL, NULL);
    close_fd(fd);
}

void loop_wait(int timeout_ms)
{
    struct epoll_event events[256];
    for (int i = 0, cnt = epoll_wait(epoll, events, COUNT(events), timeout_ms); i < cnt; i++) {
        const struct watch *w = &watches[events[i].data.fd];
        if (w->events) w->ready(w->self, events[i].events & (EPOLLIN | EPOLLHUP | EPOLLERR));
    }
}
