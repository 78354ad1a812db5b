/* waker.h: lets another thread end the wait of a program that has no loop. */
#ifndef DSDN_NET_WAKER_H
#define DSDN_NET_WAKER_H

#include "log/error.h"

struct waker {
    int fd; /* -1: it is not open */
};

int waker_open(struct waker *waker, struct dsdn_error *error);
void waker_close(struct waker *waker);
/* On any thread.  waker: the struct waker. */
void waker_wake(void *waker);
/* waker_wait returns true when it was woken or `fd` can be read, and false after wait_ms. */
bool waker_wait(const struct waker *waker, int fd, uint32_t wait_ms);

#endif
