/* loop.c: the part of libuv that the services use, under virtual time.  Beside its own loop,
 * a process may have that of its peer links.
 *
 * A repeating timer is a daemon's tick.  It is on time after input; for some seconds after an alert its pauses grow
 * fourfold; otherwise it is up to sim.idle_ms late. */
#include "tests/simulator/platform/private.h"

#include <signal.h>
#include <uv.h>

enum { ALERT_MS = 3000, GATHER_MS = 300 /* between ticks at least, if idle ticks are more than a second late */ };
enum { PEERS_FD = -2 /* stands for the loop of the peer links */ };

struct watcher {
    struct watcher *next;
    uv_handle_t *handle;
    const uv_loop_t *loop;
    bool active, closing;
    uint64_t due_ms, repeat_ms; /* timers */
    int number;                 /* descriptor or signal */
    union {
        uv_timer_cb timer;
        uv_async_cb async;
        uv_poll_cb poll;
        uv_signal_cb signal;
        uv_close_cb close;
    } callback;
};

/* A handle's own storage holds the pointer to its watcher. */
static struct watcher *watcher_of(const void *handle)
{
    return ((const uv_handle_t *)handle)->u.reserved[0];
}

static struct watcher *watcher_new(uv_loop_t *loop, void *object, uv_handle_type type)
{
    uv_handle_t *handle = object;
    struct watcher *w = calloc(1, sizeof *w), **link = &current->watchers;
    SIM_CHECK(w, "out of memory");
    w->handle = handle;
    w->loop = loop;
    handle->loop = loop;
    handle->type = type;
    handle->flags = 0;
    handle->u.reserved[0] = w;
    while (*link) link = &(*link)->next;
    return *link = w;
}

/* ---- running ---- */

static uint64_t due_of(const struct watcher *w)
{
    if (!w->repeat_ms || w->due_ms < w->repeat_ms) return w->due_ms;
    uint64_t idle_ms = current->machine->doze_ms ? current->machine->doze_ms : sim.idle_ms;
    uint64_t fired_ms = w->due_ms - w->repeat_ms, alert_for = fired_ms > current->alert_ms ? fired_ms - current->alert_ms : 0;
    bool coarse = idle_ms > SECOND;
    uint64_t soonest_ms = coarse ? fired_ms + GATHER_MS : w->due_ms, due_ms = fired_ms + idle_ms;
    if (current->has_input) return soonest_ms;
    if (coarse) due_ms -= due_ms % idle_ms; /* daemons that wake together disturb each other less often */
    if (alert_for < ALERT_MS && fired_ms + 3 * alert_for < due_ms) due_ms = fired_ms + 3 * alert_for;
    return due_ms > soonest_ms ? due_ms : soonest_ms;
}

static uint64_t ready_at(const struct watcher *w)
{
    if (w->closing) return 0;
    if (!w->active) return NEVER;
    switch (w->handle->type) {
    case UV_TIMER: return due_of(w);
    case UV_POLL: return (w->number == PEERS_FD ? peers_have_input() : carrier_readable(w->number)) ? 0 : NEVER;
    case UV_SIGNAL: return current->terminated && w->number == SIGTERM ? 0 : NEVER;
    default: return 0;
    }
}

static void dispatch(struct watcher *w)
{
    switch (w->handle->type) {
    case UV_TIMER:
        w->active = w->repeat_ms != 0;
        w->due_ms = sim.now_ms + w->repeat_ms;
        if (w->repeat_ms) current->has_input = false;
        w->callback.timer((uv_timer_t *)w->handle);
        return;
    case UV_POLL: w->callback.poll((uv_poll_t *)w->handle, 0, UV_READABLE); return;
    case UV_SIGNAL:
        current->terminated = false;
        w->callback.signal((uv_signal_t *)w->handle, SIGTERM);
        return;
    default:
        w->active = false;
        if (w->callback.async) w->callback.async((uv_async_t *)w->handle);
    }
}

static void finish_closing(const uv_loop_t *loop)
{
    for (struct watcher **link = &current->watchers, *w; (w = *link);) {
        if (!w->closing || w->loop != loop) {
            link = &w->next;
            continue;
        }
        *link = w->next;
        if (w->callback.close) w->callback.close(w->handle);
        free(w);
    }
}

static uint64_t next_due(const uv_loop_t *loop)
{
    uint64_t due = peers_own_loop(loop) && peers_have_input() ? 0 : streams_due(loop);
    for (const struct watcher *w = current->watchers; w; w = w->next) {
        uint64_t at = w->loop == loop ? ready_at(w) : NEVER;
        if (at < due) due = at;
    }
    return due;
}

/* A turn that does not wait still takes a millisecond, so a busy process cannot stop the clock. */
WRAP(int, uv_run, (uv_loop_t *loop, uv_run_mode mode))
{
    if (mode == UV_RUN_NOWAIT && !peers_own_loop(loop))
        thread_wait(NULL, sim.now_ms + 1);
    else if (mode != UV_RUN_DEFAULT)
        process_wait(0);
    for (uint64_t due; mode == UV_RUN_ONCE && (due = next_due(loop)) > sim.now_ms;) thread_wait(current, due);
    for (struct watcher *w = current->watchers; w; w = w->next)
        if (w->loop == loop && !w->closing && ready_at(w) <= sim.now_ms) dispatch(w);
    streams_run(loop);
    finish_closing(loop);
    return 0;
}

WRAP(int, uv_loop_init, (uv_loop_t *loop))
{
    (void)loop;
    return 0;
}

WRAP(int, uv_loop_close, (uv_loop_t *loop))
{
    const struct watcher *w = current->watchers;
    while (w && w->loop != loop) w = w->next;
    return w ? UV_EBUSY : 0;
}

/* Only the loop of the peer links is watched by another, or stopped.  It runs once at a time, and watches no descriptor. */
WRAP(int, uv_backend_fd, (const uv_loop_t *loop))
{
    (void)loop;
    return PEERS_FD;
}

WRAP(int, uv_loop_alive, (const uv_loop_t *loop))
{
    (void)loop;
    return 0;
}

WRAP(void, uv_stop, (uv_loop_t *loop))
{
    (void)loop;
}

WRAP(void, uv_update_time, (uv_loop_t *loop))
{
    (void)loop;
}

WRAP(void, uv_close, (uv_handle_t *handle, uv_close_cb callback))
{
    struct watcher *w = watcher_of(handle);
    handle->flags = 1;
    w->closing = true;
    w->callback.close = callback;
}

WRAP(int, uv_is_closing, (const uv_handle_t *handle))
{
    return handle->flags != 0;
}

/* ---- handles ---- */

WRAP(int, uv_timer_init, (uv_loop_t *loop, uv_timer_t *timer))
{
    watcher_new(loop, timer, UV_TIMER);
    return 0;
}

/* The HTTP server also calls this from outside its process. */
WRAP(int, uv_timer_start, (uv_timer_t *timer, uv_timer_cb callback, uint64_t timeout, uint64_t repeat))
{
    struct watcher *w = watcher_of(timer);
    w->active = true;
    w->due_ms = sim.now_ms + timeout;
    w->repeat_ms = repeat;
    w->callback.timer = callback;
    return 0;
}

WRAP(int, uv_timer_stop, (uv_timer_t *timer))
{
    watcher_of(timer)->active = false;
    return 0;
}

WRAP(int, uv_async_init, (uv_loop_t *loop, uv_async_t *async, uv_async_cb callback))
{
    watcher_new(loop, async, UV_ASYNC)->callback.async = callback;
    return 0;
}

WRAP(int, uv_async_send, (uv_async_t *async))
{
    watcher_of(async)->active = true;
    process_notify(current);
    return 0;
}

WRAP(int, uv_poll_init, (uv_loop_t *loop, uv_poll_t *poll, int fd))
{
    SIM_CHECK(carrier_is_fd(fd) || fd == PEERS_FD, "only a carrier or the peer links can be watched");
    watcher_new(loop, poll, UV_POLL)->number = fd;
    return 0;
}

WRAP(int, uv_poll_start, (uv_poll_t *poll, int events, uv_poll_cb callback))
{
    (void)events;
    watcher_of(poll)->active = true;
    watcher_of(poll)->callback.poll = callback;
    return 0;
}

WRAP(int, uv_signal_init, (uv_loop_t *loop, uv_signal_t *signal))
{
    watcher_new(loop, signal, UV_SIGNAL);
    return 0;
}

WRAP(int, uv_signal_start, (uv_signal_t *signal, uv_signal_cb callback, int number))
{
    struct watcher *w = watcher_of(signal);
    w->active = true;
    w->number = number;
    w->callback.signal = callback;
    return 0;
}

WRAP(int, uv_signal_stop, (uv_signal_t *signal))
{
    watcher_of(signal)->active = false;
    return 0;
}

/* Workloads run in child processes, which are not simulated. */
WRAP(int, uv_spawn, (uv_loop_t *loop, uv_process_t *child, const uv_process_options_t *options))
{
    (void)options;
    watcher_new(loop, child, UV_PROCESS);
    return UV_ENOSYS;
}
