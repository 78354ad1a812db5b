#include "net/waker.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

int waker_open(struct waker *waker, struct dsdn_error *error)
{
    waker->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return waker->fd < 0 ? dsdn_fail_errno(error, errno, "creating an event descriptor") : DSDN_OK;
}

void waker_close(struct waker *waker)
{
    if (waker->fd >= 0) close(waker->fd);
    waker->fd = -1;
}

void waker_wake(void *waker)
{
    (void)eventfd_write(((struct waker *)waker)->fd, 1);
}

bool waker_wait(const struct waker *waker, int fd, uint32_t wait_ms)
{
    struct pollfd fds[] = {{waker->fd, POLLIN, 0}, {fd, POLLIN, 0}};
    eventfd_t count;
    if (poll(fds, 2, (int)wait_ms) <= 0) return false;
    if (fds[0].revents) (void)eventfd_read(waker->fd, &count);
    return true;
}
