/* clock.c: clocks, sleeping and polling under virtual time. */
#include "tests/simulator/platform/private.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* Monotonic clocks differ between machines, and none starts at zero. */
WRAP(int, clock_gettime, (clockid_t clock, struct timespec *t))
{
    const struct machine *m = current ? current->machine : NULL;
    if (clock == CLOCK_PROCESS_CPUTIME_ID) return REAL(clock_gettime)(clock, t);
    uint64_t ms = clock == CLOCK_REALTIME ? sim.epoch_ms + sim.now_ms + (uint64_t)(m ? m->clock_offset_ms : 0)
                                          : sim.now_ms + MINUTE + (m ? m->index * 7919u : 0);
    *t = (struct timespec){(time_t)(ms / 1000), (long)(ms % 1000 * 1000000)};
    return 0;
}

WRAP(int, nanosleep, (const struct timespec *t, struct timespec *left))
{
    (void)left;
    sim_run((uint64_t)t->tv_sec * 1000 + ((uint64_t)t->tv_nsec + 999999) / 1000000);
    return 0;
}

WRAP(int, usleep, (useconds_t us))
{
    sim_run((us + 999) / 1000);
    return 0;
}

int REAL(poll)(struct pollfd *fds, nfds_t cnt, int timeout_ms);

static int count_ready(struct pollfd *fds, nfds_t cnt)
{
    int ready = 0;
    for (nfds_t i = 0; i < cnt; i++) {
        bool readable =
            carrier_is_fd(fds[i].fd) ? carrier_readable(fds[i].fd) : REAL(poll)(&fds[i], 1, 0) > 0;
        fds[i].revents = readable ? POLLIN : 0;
        ready += readable;
    }
    return ready;
}

WRAP(int, poll, (struct pollfd *fds, nfds_t cnt, int timeout_ms))
{
    if (!cnt && timeout_ms > 0)
        sim_run((uint64_t)timeout_ms);
    else if (!count_ready(fds, cnt))
        process_wait(timeout_ms < 0 ? NEVER : (uint64_t)timeout_ms);
    return count_ready(fds, cnt);
}

WRAP(pid_t, getpid, (void))
{
    return current ? (pid_t)current->id + 100 : REAL(getpid)();
}

WRAP(int, socket, (int domain, int type, int protocol))
{
    (void)domain, (void)type, (void)protocol;
    sim_fail(__FILE__, __LINE__, "a process opened a real socket; it must use the transports of net/");
}
