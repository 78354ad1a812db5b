/* loop.h: the loop of a program that runs until it is told to stop: libuv's, woken by threads, by a descriptor, by a clock and by
 * signals.  The program goes round itself, and looks at `ticked` and `stopped`. */
#ifndef DSDN_NET_LOOP_H
#define DSDN_NET_LOOP_H

#include "log/error.h"

#include <uv.h>

#define LOOP_TICK_MS 20

struct loop {
    uv_loop_t uv;
    uv_async_t wake; /* for other threads: uv_async_send ends a wait */
    uv_poll_t watched;
    uv_timer_t tick;
    uv_signal_t signals[3];
    bool ticked;  /* LOOP_TICK_MS went by; the program clears it */
    bool stopped; /* SIGINT, SIGTERM or SIGHUP came, after loop_catch */
};

int loop_open(struct loop *loop, struct dsdn_error *error);
/* loop_catch: from here on the first signal ends the loop in good order, a second one the process.  Signals that
 * were ignored at the start, as under nohup, stay so. */
void loop_catch(struct loop *loop);
/* loop_watch: that a descriptor can be read ends a wait.  One at a time; loop_watch_end before it is closed, which is fine without
 * a loop_watch, too. */
int loop_watch(struct loop *loop, int fd, struct dsdn_error *error);
void loop_watch_end(struct loop *loop);
/* loop_turn runs the callbacks that are due; with `wait` it first sleeps until there is one. */
void loop_turn(struct loop *loop, bool wait);
/* loop_wake ends a wait; it may be called on any thread.  loop: the struct loop. */
void loop_wake(void *loop);
/* Everything else that the program opened on it is closed. */
void loop_close(struct loop *loop);

#endif
