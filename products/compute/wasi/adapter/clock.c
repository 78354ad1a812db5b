/* clock.c: simulated time.  It advances by a microsecond with each reading, and jumps when the program sleeps. */
#include "products/compute/wasi/adapter/system.h"

#define TICK_NS            1000u
#define MONOTONIC_START_NS 1000000000u /* Go takes a monotonic time of zero for a failure */

static uint64_t date_start_ns, elapsed_ns;

static uint64_t add_saturating(uint64_t a, uint64_t b)
{
    return a + b < a ? UINT64_MAX : a + b;
}

static uint64_t time_of(uint32_t clock)
{
    return add_saturating(clock == CLOCK_REALTIME ? date_start_ns : MONOTONIC_START_NS, elapsed_ns);
}

void clock_init(uint64_t start_ns)
{
    date_start_ns = start_ns;
}

uint64_t clock_peek(void)
{
    return time_of(CLOCK_REALTIME);
}

SYSCALL(clock_res_get)(uint32_t clock, uint32_t result)
{
    if (clock > CLOCK_MAX) return EINVAL;
    GUEST(uint64_t, result) = TICK_NS;
    return OK;
}

SYSCALL(clock_time_get)(uint32_t clock, uint64_t precision_ns, uint32_t result)
{
    if (clock > CLOCK_MAX) return EINVAL;
    elapsed_ns = add_saturating(elapsed_ns, TICK_NS);
    GUEST(uint64_t, result) = time_of(clock);
    return OK;
}

/* Descriptors are always ready, and so is a subscription that is in error. */
static uint64_t wait_ns(const struct wasi_subscription *s)
{
    if (s->type != EVENT_CLOCK || s->id > CLOCK_MAX) return 0;
    if (!(s->flags & TIMEOUT_ABSOLUTE)) return s->timeout_ns;
    uint64_t now = time_of(s->id);
    return s->timeout_ns > now ? s->timeout_ns - now : 0;
}

static struct wasi_event event_of(const struct wasi_subscription *s)
{
    struct wasi_event event = {.user = s->user, .type = s->type};
    const struct descriptor *d = descriptor_get(s->id);
    if (s->type == EVENT_CLOCK)
        event.error = s->id > CLOCK_MAX ? EINVAL : OK;
    else if (!d)
        event.error = EBADF;
    else if (s->type == EVENT_READ)
        event.bytes = bytes_to_read(d);
    return event;
}

SYSCALL(poll_oneoff)(uint32_t in, uint32_t out, uint32_t cnt, uint32_t result)
{
    if (!cnt) return EINVAL;
    const struct wasi_subscription *subscriptions = guest_memory(in, (uint64_t)cnt * sizeof *subscriptions);
    struct wasi_event *events = guest_memory(out, (uint64_t)cnt * sizeof *events);
    uint64_t shortest = UINT64_MAX;
    for (uint32_t i = 0; i < cnt; i++) {
        if (subscriptions[i].type > EVENT_WRITE) return EINVAL;
        uint64_t wait = wait_ns(&subscriptions[i]);
        if (wait < shortest) shortest = wait;
    }
    uint32_t event_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++)
        if (wait_ns(&subscriptions[i]) == shortest) events[event_cnt++] = event_of(&subscriptions[i]);
    elapsed_ns = add_saturating(elapsed_ns, shortest);
    GUEST(uint32_t, result) = event_cnt;
    return OK;
}
