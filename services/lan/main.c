#include "services/lan/lan.h"

#include <errno.h>
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum {
    REFRESH_MS = 30000,
    PAUSE_MS = 500, /* at least, between two refreshes */
    /* A library may wait for a router without limit, so SIGALRM ends the process after these times. */
    REFRESH_LIMIT_S = 90,
    STOP_LIMIT_S = 3,
};

static volatile sig_atomic_t stopping;
static int wake_fd;

void lan_report(const char *format, ...)
{
    char line[512];
    va_list args;
    va_start(args, format);
    int len = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    if (len < 0 || len >= (int)sizeof line) return;
    line[len] = '\n';
    while (write(STDOUT_FILENO, line, (size_t)len + 1) < 0 && errno == EINTR) continue;
}

static bool read_options(int argc, char **argv, struct lan_options *o)
{
    static const struct option options[] = {{"mdns", no_argument, NULL, 'd'},          {"map", no_argument, NULL, 'm'},
                                            {"map-always", no_argument, NULL, 'M'},    {"listen", required_argument, NULL, 'l'},
                                            {"genesis", required_argument, NULL, 'g'}, {"key", required_argument, NULL, 'k'},
                                            {"network", required_argument, NULL, 'n'}, {NULL, 0, NULL, 0}};
    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        if (option == '?' || (option == 'l' && !ip_parse(optarg, 0, &o->listen))) return false;
        o->mdns |= option == 'd';
        o->map |= option == 'm' || option == 'M';
        o->map_always |= option == 'M';
        if (option == 'g') o->genesis = optarg;
        if (option == 'k') o->key = optarg;
        if (option == 'n') o->network = optarg;
    }
    bool can_announce = o->genesis && o->key && o->network;
    return optind == argc && (o->listen.port ? (o->mdns ? can_announce : o->map) : o->mdns && !o->map);
}

static void on_signal(int number)
{
    int saved = errno;
    if (number != SIGHUP && !stopping) {
        stopping = true;
        (void)alarm(STOP_LIMIT_S);
    }
    (void)eventfd_write(wake_fd, 1);
    errno = saved;
}

static bool handle_signals(void)
{
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    wake_fd = eventfd(0, EFD_NONBLOCK);
    return wake_fd >= 0 && signal(SIGPIPE, SIG_IGN) != SIG_ERR && !sigaction(SIGHUP, &action, NULL) && !sigaction(SIGINT, &action, NULL) &&
           !sigaction(SIGTERM, &action, NULL) && !prctl(PR_SET_PDEATHSIG, SIGTERM);
}

static void limit_time(unsigned seconds)
{
    (void)alarm(seconds);
    if (stopping) (void)alarm(STOP_LIMIT_S);
}

static int64_t now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* The content does not matter, because the refresh asks the router anyway. */
static bool router_has_announced(int fd)
{
    struct sockaddr_in from = {.sin_family = AF_UNSPEC};
    socklen_t len = sizeof from;
    char byte;
    return recvfrom(fd, &byte, 1, MSG_DONTWAIT, (struct sockaddr *)&from, &len) >= 0 && mapping_is_router(from.sin_addr);
}

/* Returns after wait_ms, or soon after SIGHUP or an announcement, or at once when the process must stop. */
static void wait_for_refresh(int announcements, int wait_ms)
{
    struct pollfd fds[] = {{.fd = STDOUT_FILENO}, {.fd = wake_fd, .events = POLLIN}, {.fd = announcements, .events = POLLIN}};
    int64_t begun_ms = now_ms(), left_ms = wait_ms;
    for (eventfd_t count; !stopping && left_ms >= 0; left_ms = begun_ms + wait_ms - now_ms() - 1) {
        if (poll(fds, 3, (int)left_ms) <= 0) continue;
        if (fds[0].revents) on_signal(SIGTERM); /* the parent has gone, perhaps before PR_SET_PDEATHSIG was set */
        if (eventfd_read(wake_fd, &count) == 0 || router_has_announced(announcements)) wait_ms = PAUSE_MS;
    }
}

int main(int argc, char **argv)
{
    struct lan_options o = {.mdns = false};
    closefrom(STDERR_FILENO + 1);
    if (!read_options(argc, argv, &o)) {
        (void)fputs("dsdn-lan does mDNS and port mapping for other DSDN programs, which start it when they need it.\n", stderr);
        return 1;
    }
    if (!handle_signals() || !confine()) {
        lan_report("problem unconfined");
        return 2;
    }
    int announcements = o.map ? natpmp_listen() : -1;
    for (wait_for_refresh(-1, 0); !stopping; wait_for_refresh(announcements, REFRESH_MS)) {
        limit_time(REFRESH_LIMIT_S);
        if (o.mdns) mdns_refresh(&o);
        if (o.map) mapping_refresh(&o);
        limit_time(0);
    }
    mdns_stop();
    mapping_remove(&o);
    _exit(0); /* exit handlers, such as a sanitizer's, need system calls that are no longer allowed */
}
