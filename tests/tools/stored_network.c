/* stored_network.c: preloaded into the programs of a stored network (tests/e2e/test_released_upgrade.sh), whose log names a date
 * and fixed ports.  test_previous_output.sh sets only the date with it.
 *
 *   STORED_SHIFT  seconds to add to the wall clock
 *   STORED_PORTS  " OLD=NEW OLD=NEW": ports to replace in bind and connect */
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long shift_s(void)
{
    const char *text = getenv("STORED_SHIFT");
    return text ? strtol(text, NULL, 10) : 0;
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    int rc = (int)syscall(SYS_clock_gettime, clock, now);
    if (!rc && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += shift_s();
    return rc;
}

time_t time(time_t *out)
{
    struct timespec now = {0, 0};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (out) *out = now.tv_sec;
    return now.tv_sec;
}

/* A condition variable does not tell its clock, but the monotonic one counts from the machine's start. */
int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex, const struct timespec *restrict until)
{
    enum { YEAR_2001 = 1000000000 };
    if (until->tv_sec < YEAR_2001) return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, until);
    return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &(struct timespec){until->tv_sec - shift_s(), until->tv_nsec});
}

static int with_moved_port(long call, int fd, const struct sockaddr *address, socklen_t len)
{
    const char *ports = getenv("STORED_PORTS");
    struct sockaddr_in moved;
    char entry[16];
    if (!ports || len < sizeof moved || address->sa_family != AF_INET) return (int)syscall(call, fd, address, len);
    memcpy(&moved, address, sizeof moved);
    (void)snprintf(entry, sizeof entry, " %u=", ntohs(moved.sin_port));
    const char *found = strstr(ports, entry);
    if (found) moved.sin_port = htons((uint16_t)strtoul(found + strlen(entry), NULL, 10));
    return (int)syscall(call, fd, &moved, sizeof moved);
}

int bind(int fd, __CONST_SOCKADDR_ARG address, socklen_t len)
{
    return with_moved_port(SYS_bind, fd, address.__sockaddr__, len);
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t len)
{
    return with_moved_port(SYS_connect, fd, address.__sockaddr__, len);
}
