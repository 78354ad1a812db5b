#include "net/service.h"

#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { EXTEND_US = 90000000 }; /* systemd's default for a whole start */

static atomic_uint extend_every_ms; /* 0: the start is over */

void dsdn_service_tell(const char *format, ...)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char text[1024];
    va_list args;
    if (!path || (*path != '/' && *path != '@') || strlen(path) >= sizeof to.sun_path) return;
    memcpy(to.sun_path, path, strlen(path));
    if (*path == '@') to.sun_path[0] = 0; /* a name without a file */
    va_start(args, format);
    int len = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (strstr(text, "READY=1") == text) extend_every_ms = 0;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return;
    socklen_t to_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    sendto(fd, text, (size_t)len < sizeof text ? (size_t)len : sizeof text - 1, MSG_NOSIGNAL,
           (const struct sockaddr *)&to, to_len);
    close(fd);
}

/* Processor time of all threads but the calling one. */
static int64_t others_cpu_us(void)
{
    struct timespec all, own;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &own);
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &all);
    return (all.tv_sec - own.tv_sec) * 1000000 + (all.tv_nsec - own.tv_nsec) / 1000;
}

static void *extend_start(void *unused)
{
    int64_t used_us = others_cpu_us();
    for (uint32_t ms; (ms = extend_every_ms);) {
        usleep(ms * 1000);
        int64_t now_us = others_cpu_us();
        if (now_us - used_us < 1000 || !extend_every_ms) continue;
        used_us = now_us;
        dsdn_service_tell("EXTEND_TIMEOUT_USEC=%d", EXTEND_US);
    }
    return unused;
}

void dsdn_service_starting(uint32_t every_ms)
{
    pthread_t thread;
    sigset_t all, before;
    if (!getenv("NOTIFY_SOCKET")) return;
    extend_every_ms = every_ms;
    sigfillset(&all); /* signals are for the other threads */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, extend_start, NULL) == 0) pthread_detach(thread);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

uint64_t dsdn_service_watchdog_ms(void)
{
    const char *us = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
    if (!us || (pid && strtoll(pid, NULL, 10) != getpid())) return 0;
    return strtoull(us, NULL, 10) / 2000; /* half of the time, as the manual advises */
}

bool dsdn_service_credential(const char *path)
{
    const char *folder = getenv("CREDENTIALS_DIRECTORY");
    size_t len = folder ? strlen(folder) : 0;
    return len && strncmp(path, folder, len) == 0 && path[len] == '/';
}
