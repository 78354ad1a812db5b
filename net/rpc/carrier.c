/* carrier.c: the carrier's own libuv loop, which runs inside dsdn_carry_next, and the queue of what it brought. */
#include "net/clock.h"
#include "net/rpc/private.h"

#include <errno.h>
#include <poll.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum { TICK_MS = 50 };

/* ---- descriptors ---- */

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct carrier_watch *w = poll->data;
    if (status) w->events = 0; /* libuv has stopped watching */
    w->ready(w->self, status ? UV_READABLE | UV_WRITABLE | UV_DISCONNECT : events);
}

bool carrier_watch(struct carrier_watch *w, int fd, int events)
{
    if (!w->poll) {
        uv_poll_t *poll = malloc(sizeof *poll);
        if (!poll || uv_poll_init(&w->carrier->loop, poll, fd) != 0) {
            free(poll);
            return false;
        }
        poll->data = w;
        w->poll = poll;
    }
    if (w->events != events && uv_poll_start(w->poll, events, on_ready) != 0) return false;
    w->events = events;
    return true;
}

static void on_unwatched(uv_handle_t *poll)
{
    free(poll);
}

void carrier_unwatch(struct carrier_watch *w)
{
    if (w->poll) uv_close((uv_handle_t *)w->poll, on_unwatched);
    w->poll = NULL;
    w->events = 0;
}

/* ---- time ---- */

static void on_alarm(void *self, int events)
{
    struct dsdn_carry *c = self;
    uint64_t times;
    (void)events;
    if (read(c->alarm_fd, &times, sizeof times) > 0) c->alarm_ms = UINT64_MAX;
}

static void set_alarm(struct dsdn_carry *c, int wait_ms)
{
    const struct itimerspec when = {.it_value = {wait_ms / 1000, wait_ms % 1000 * 1000000L + 1}};
    uint64_t due_ms = wait_ms ? uv_now(&c->loop) + (uint64_t)wait_ms : 0;
    if (due_ms >= c->alarm_ms) return;
    c->alarm_ms = due_ms;
    (void)timerfd_settime(c->alarm_fd, 0, &when, NULL);
}

static void on_tick(uv_timer_t *tick)
{
    struct dsdn_carry *c = tick->data;
    uint64_t now_ms = clock_ticks();
    inbound_tick(c, now_ms);
    outbound_tick(c, now_ms);
    if (!c->outbounds && !c->inbounds) (void)uv_timer_stop(tick);
}

void carrier_schedule(struct dsdn_carry *c)
{
    if (c->running) return;
    uv_update_time(&c->loop);
    if ((c->outbounds || c->inbounds) && !uv_is_active((uv_handle_t *)&c->tick)) (void)uv_timer_start(&c->tick, on_tick, TICK_MS, TICK_MS);
    int wait_ms = uv_backend_timeout(&c->loop); /* 0 while the kernel does not know of a changed watch */
    if (wait_ms >= 0) set_alarm(c, wait_ms);
}

/* ---- the queue ---- */

void carrier_push(struct dsdn_carry *c, struct carrier_event *event)
{
    if (!c->first && !c->running) set_alarm(c, 0);
    event->next = NULL;
    *c->last = event;
    c->last = &event->next;
}

static struct carrier_event *pop(struct dsdn_carry *c)
{
    struct carrier_event *event = c->first;
    if (!event) return NULL;
    c->first = event->next;
    if (!c->first) c->last = &c->first;
    return event;
}

static void run(struct dsdn_carry *c)
{
    c->running = true;
    (void)uv_run(&c->loop, UV_RUN_NOWAIT);
    inbound_resume(c);
    c->running = false;
    carrier_schedule(c);
}

bool dsdn_carry_next(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    if (!c->has_run) run(c);
    c->has_run = true;
    for (struct carrier_event *event; (event = pop(c));) {
        const struct dsdn_message *m = event->in.message;
        *in = event->in;
        event->in.message = NULL;
        if (m) in->bytes = (struct dsdn_view){m->bytes, m->len};
        if (in->what == DSDN_CARRY_REQUEST || outbound_finish(event)) return true;
        free(in->message);
    }
    c->has_run = false;
    return false;
}

void dsdn_carry_release(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    (void)c;
    free(in->message);
    in->message = NULL;
}

int dsdn_carry_fd(const struct dsdn_carry *c)
{
    return uv_backend_fd(&c->loop);
}

void dsdn_carry_wait(struct dsdn_carry *c, uint32_t wait_ms)
{
    struct pollfd ready = {.fd = dsdn_carry_fd(c), .events = POLLIN};
    (void)poll(&ready, 1, (int)wait_ms);
}

/* ---- start and end ---- */

int carrier_need_identity(struct dsdn_carry *c, struct dsdn_error *error)
{
    if (c->options.identity) return DSDN_OK;
    int rc = identity_new(NULL, IDENTITY_NO_EXPIRY, &c->own_identity, error);
    c->options.identity = c->own_identity;
    return rc;
}

/* libuv aborts when it closes a descriptor below 3, which it would get in a program that was started without standard input.
 * Returns 0 or an error number. */
static int open_loop(struct dsdn_carry *c)
{
    int plugs[STDERR_FILENO + 1], plug_cnt = 0;
    while ((c->alarm_fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)) >= 0 && c->alarm_fd <= STDERR_FILENO &&
           plug_cnt <= STDERR_FILENO)
        plugs[plug_cnt++] = c->alarm_fd;
    int failed = c->alarm_fd < 0 ? errno : -uv_loop_init(&c->loop);
    while (plug_cnt) (void)close(plugs[--plug_cnt]);
    if (failed && c->alarm_fd >= 0) (void)close(c->alarm_fd);
    return failed;
}

int dsdn_carry_new(const struct dsdn_carry_options *options, struct dsdn_carry **carrier, struct dsdn_error *error)
{
    struct dsdn_carry *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a carrier");
    int failed = open_loop(c);
    if (failed) {
        free(c);
        return dsdn_fail_errno(error, failed, "a carrier");
    }
    c->options = *options;
    if (options->dialer) (void)dialer_hold(options->dialer);
    if (!c->options.idle_ms) c->options.idle_ms = DSDN_CARRY_IDLE_MS;
    if (!c->options.message_max) c->options.message_max = DSDN_CARRY_MESSAGE_MAX;
    if (!c->options.requests) c->options.requests = DSDN_CARRY_REQUESTS;
    if (!c->options.pipes) c->options.pipes = DSDN_CARRY_PIPES;
    c->last = &c->first;
    (void)uv_timer_init(&c->loop, &c->tick);
    c->tick.data = c;
    c->alarm = (struct carrier_watch){.carrier = c, .ready = on_alarm, .self = c};
    c->alarm_ms = UINT64_MAX;
    if (!carrier_watch(&c->alarm, c->alarm_fd, UV_READABLE)) {
        dsdn_carry_free(c);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a carrier");
    }
    run(c); /* registers the alarm */
    *carrier = c;
    return DSDN_OK;
}

void dsdn_carry_free(struct dsdn_carry *c)
{
    if (!c) return;
    for (struct carrier_event *event; (event = pop(c));) free(event->in.message);
    inbound_close_all(c);
    outbound_close_all(c);
    carrier_unwatch(&c->alarm);
    uv_close((uv_handle_t *)&c->tick, NULL);
    (void)uv_run(&c->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&c->loop);
    (void)close(c->alarm_fd);
    dialer_free(c->options.dialer);
    identity_free(c->own_identity);
    free(c);
}
