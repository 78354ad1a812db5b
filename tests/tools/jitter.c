/* jitter.c: what LD_PRELOAD puts before every program of a test (tests/e2e/jitter).  A thread is held up now
 * and then where it waits, sends, syncs or reads the clock, as on a machine that has other work: so what runs side by side
 * happens in other orders.
 *
 * A program cannot observe a delay if it has no second thread, has no child process, uses no socket and reads no clock.  If process
 * $JITTER_PARENT started such a program, it appends its path to the file $JITTER_UNAFFECTED when it exits. */
#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/single_threaded.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { SHORT_US = 4000, LONG_US = 400000, LONG_EVERY = 64 /* of the delays */, CLOCK_EVERY_MS = 40 };

static _Atomic bool used_clock_or_socket;

static bool had_children(void)
{
    struct rusage reaped;
    siginfo_t child;
    return getrusage(RUSAGE_CHILDREN, &reaped) != 0 || reaped.ru_maxrss != 0 ||
           waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0;
}

__attribute__((destructor)) static void report_if_unaffected(void)
{
    const char *path = getenv("JITTER_UNAFFECTED"), *parent = getenv("JITTER_PARENT");
    if (!path || !parent || strtol(parent, NULL, 10) != getppid()) return;
    if (used_clock_or_socket || !__libc_single_threaded || had_children()) return;
    FILE *list = fopen(path, "a");
    if (!list) return;
    fprintf(list, "%s\n", program_invocation_name);
    fclose(list);
}

/* The test framework reads the clock only to report how long each case took. */
static bool in_framework(const void *address)
{
    Dl_info object;
    return dladdr(address, &object) && strstr(object.dli_fname, "libcmocka");
}

static int real_clock(clockid_t clock, struct timespec *now)
{
    static void *_Atomic found;
    if (!found) found = dlsym(RTLD_NEXT, "clock_gettime");
    union {
        void *address;
        int (*call)(clockid_t, struct timespec *);
    } real = {found};
    return real.call(clock, now);
}

/* No two runs are to be alike, so the clock is all the seed that it needs. */
static uint64_t draw(void)
{
    struct timespec now;
    real_clock(CLOCK_MONOTONIC, &now);
    uint64_t x = (uint64_t)now.tv_nsec * 0x9e3779b97f4a7c15u;
    return (x ^ x >> 32) * 0xd6e8feb86659fd93u >> 16;
}

static void stumble(void)
{
    static _Thread_local uint64_t every; /* calls: some threads are always the slow ones */
    if (!every) every = (uint64_t)4 << draw() % 6;
    if (draw() % every) return;
    int kept = errno;
    uint64_t x = draw();
    usleep((useconds_t)(x / LONG_EVERY % (x % LONG_EVERY ? SHORT_US : LONG_US)));
    errno = kept;
}

/* NOLINTBEGIN(bugprone-macro-parentheses,readability-inconsistent-declaration-parameter-name) */

/* Time passes between two readings.  Busy loops read the clock very often, so a thread is delayed at most once in CLOCK_EVERY_MS. */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    static _Thread_local uint64_t next_ms;
    bool cpu_time = clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID; /* a delay uses none */
    if (!used_clock_or_socket && !cpu_time && !in_framework(__builtin_return_address(0))) used_clock_or_socket = true;
    int rc = real_clock(clock, now);
    if (rc || clock != CLOCK_MONOTONIC) return rc;
    uint64_t ms = (uint64_t)now->tv_sec * 1000 + (uint64_t)now->tv_nsec / 1000000;
    if (ms < next_ms || draw() % 4) return 0;
    next_ms = ms + CLOCK_EVERY_MS;
    usleep((useconds_t)(draw() % SHORT_US));
    return 0;
}

#define HELD_UP(on_socket, type, name, parameters, arguments)                                                \
    type name parameters                                                                                     \
    {                                                                                                        \
        static void *_Atomic found;                                                                          \
        if (!found) found = dlsym(RTLD_NEXT, #name);                                                         \
        union {                                                                                              \
            void *address;                                                                                   \
            type(*call) parameters;                                                                          \
        } real = {found};                                                                                    \
        if (on_socket) used_clock_or_socket = true;                                                          \
        stumble();                                                                                           \
        return real.call arguments;                                                                          \
    }

HELD_UP(true, int, poll, (struct pollfd * fds, nfds_t cnt, int ms), (fds, cnt, ms))
HELD_UP(true, int, epoll_wait, (int fd, struct epoll_event *events, int cnt, int ms), (fd, events, cnt, ms))
HELD_UP(true, ssize_t, send, (int fd, const void *bytes, size_t len, int flags), (fd, bytes, len, flags))
HELD_UP(true, ssize_t, sendmsg, (int fd, const struct msghdr *message, int flags), (fd, message, flags))
HELD_UP(true, ssize_t, writev, (int fd, const struct iovec *parts, int cnt), (fd, parts, cnt))
HELD_UP(true, int, listen, (int fd, int backlog), (fd, backlog))
HELD_UP(true, int, shutdown, (int fd, int how), (fd, how))
HELD_UP(false, int, fdatasync, (int fd), (fd))
/* NOLINTEND(bugprone-macro-parentheses,readability-inconsistent-declaration-parameter-name) */
