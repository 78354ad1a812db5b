/* link: --wrap=alarm --wrap=closefrom --wrap=_exit --wrap=clock_gettime --wrap=poll --wrap=recvfrom */
/* The options and the loop of dsdn-lan, with a script in place of the clock and the network.  main.c belongs
 * to no library, so its source is included. */
#include "tests/support/scratch.h"

#include "tests/support/fail_call.h"

int lan_main(int argc, char **argv);
#define main lan_main
#include "services/lan/main.c" /* NOLINT(bugprone-suspicious-include) */
#undef main

enum { ROUTER = 1, STRANGER = 2, ANNOUNCEMENTS = 99 };

/* One letter for each wait: it times out (.), or after 100 ms comes SIGHUP, SIGTERM, a packet of the router
 * or a stranger, or the parent exits. */
static const char *script;
static int64_t clock_ms;
static in_addr_t sender;
static bool confinable;
static char trace[256];
static jmp_buf exited;

#define TRACE(...) (void)snprintf(trace + strlen(trace), sizeof trace - strlen(trace), __VA_ARGS__)

bool confine(void)
{
    return confinable;
}

void mdns_refresh(const struct lan_options *o)
{
    (void)o;
    TRACE("mdns@%d ", (int)(clock_ms + 50) / 100 * 100);
}

void mapping_refresh(const struct lan_options *o)
{
    TRACE("%s@%d ", o->map_always ? "always" : "map", (int)(clock_ms + 50) / 100 * 100);
}

void mdns_stop(void)
{
    TRACE("stop ");
}

void mapping_remove(const struct lan_options *o)
{
    TRACE("unmap:%u", o->listen.port);
}

bool mapping_is_router(struct in_addr address)
{
    return address.s_addr == ROUTER;
}

int natpmp_listen(void)
{
    return ANNOUNCEMENTS;
}

INSTEAD(unsigned, alarm, (unsigned seconds))
{
    TRACE("%u ", seconds);
    return 0;
}

INSTEAD(void, closefrom, (int fd))
{
    assert_int_equal(fd, 3);
}

INSTEAD(void, _exit, (int status))
{
    assert_int_equal(status, 0);
    longjmp(exited, 1);
}

INSTEAD(int, clock_gettime, (clockid_t id, struct timespec *out))
{
    (void)id;
    *out = (struct timespec){.tv_sec = clock_ms / 1000, .tv_nsec = clock_ms % 1000 * 1000000};
    return 0;
}

ssize_t __wrap_recvfrom(int fd, void *bytes, size_t len, int flags, struct sockaddr_in *from,
                        const socklen_t *from_len);
ssize_t __wrap_recvfrom(int fd, void *bytes, size_t len, int flags, struct sockaddr_in *from,
                        const socklen_t *from_len)
{
    (void)bytes, (void)len, (void)from_len;
    assert_true(flags & MSG_DONTWAIT);
    from->sin_addr.s_addr = sender;
    return fd == ANNOUNCEMENTS && sender ? 1 : -1;
}

INSTEAD(int, poll, (struct pollfd * fds, nfds_t cnt, int ms))
{
    int event = ms ? *script++ : '.';
    assert_true(event && cnt == 3 && ms >= 0);
    clock_ms += event == '.' ? ms + 1 : 100;
    if (event == 'h' || event == 't') assert_int_equal(raise(event == 'h' ? SIGHUP : SIGTERM), 0);
    sender = event == 'r' ? ROUTER : event == 's' ? STRANGER : 0;
    fds[0].revents = event == 'p' ? POLLERR : 0;
    return event != '.';
}

static char *words[16];

static int split(const char *line)
{
    static char copy[128];
    int cnt = 0;
    (void)snprintf(copy, sizeof copy, "dsdn-lan %s", line);
    for (char *rest = copy; (words[cnt] = strsep(&rest, " "));) cnt++;
    optind = opterr = 0;
    return cnt;
}

static int run(const char *line)
{
    *trace = 0;
    clock_ms = stopping = 0;
    if (setjmp(exited)) return close(wake_fd);
    return lan_main(split(line), words);
}

#define LISTEN "--listen 127.0.0.1:7"

static void announcing_and_mapping_need_their_options(void **state)
{
    static const char *const wrong[] = {"--map",
                                        "--key k",
                                        "--mdns --map",
                                        "--mdns more",
                                        "--mdns --other",
                                        "--mdns --listen host",
                                        LISTEN,
                                        (LISTEN " --mdns --key k --network n"),
                                        (LISTEN " --mdns --genesis g --network n"),
                                        (LISTEN " --mdns --map --genesis g --key k")};
    struct lan_options o = {.mdns = false};
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        if (read_options(split(wrong[i]), words, &(struct lan_options){.mdns = false}))
            fail_msg("%s", wrong[i]);
    assert_true(read_options(split(LISTEN " --mdns --genesis g --key k --network n"), words, &o));
    assert_true(o.mdns && !o.map && o.genesis == words[5] && o.key == words[7] && o.network == words[9]);
}

/* A bare number in the trace is a time limit in seconds. */
static void it_refreshes_every_30_seconds_or_when_told_to(void **state)
{
    static const char *const cases[][3] = {
        {"--mdns", ".t", "90 mdns@0 0 90 mdns@30000 0 3 stop unmap:0"},
        {"--mdns", "hh.p", "90 mdns@0 0 90 mdns@500 0 3 stop unmap:0"},
        {"--mdns", "r.t", "90 mdns@0 0 90 mdns@30000 0 3 stop unmap:0"},
        {(LISTEN " --map"), "r..t", "90 map@0 0 90 map@500 0 90 map@30500 0 3 stop unmap:7"},
        {(LISTEN " --map-always"), "s.t", "90 always@0 0 90 always@30000 0 3 stop unmap:7"}};
    (void)state;
    confinable = true;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        script = cases[i][1];
        assert_int_equal(run(cases[i][0]), 0);
        assert_string_equal(trace, cases[i][2]);
    }
}

static void nothing_extends_the_time_limit_of_a_stop(void **state)
{
    (void)state;
    *trace = 0;
    stopping = 0;
    wake_fd = -1;
    on_signal(SIGINT);
    on_signal(SIGTERM);
    limit_time(0);
    assert_string_equal(trace, "3 0 3 ");
}

static void it_does_nothing_unconfined(void **state)
{
    (void)state;
    confinable = false;
    assert_int_equal(run("--mdns"), 2);
    assert_string_equal(trace, "");
}

static void it_stops_with_its_parent_and_survives_a_closed_pipe(void **unused)
{
    (void)unused;
    int number = 0;
    assert_true(handle_signals() && !prctl(PR_GET_PDEATHSIG, &number));
    assert_int_equal(number, SIGTERM);
    stopping = 0;
    assert_false(raise(SIGPIPE) || stopping);
    assert_true(!raise(SIGINT) && stopping);
    close(wake_fd);
}

static void a_report_is_one_whole_line_or_nothing(void **unused)
{
    (void)unused;
    char text[1100];
    int ends[2], saved = dup(STDOUT_FILENO);
    assert_true(!pipe(ends) && dup2(ends[1], STDOUT_FILENO) >= 0);
    lan_report("%512s", "a");
    lan_report("%511s", "b");
    assert_true(dup2(saved, STDOUT_FILENO) >= 0 && !close(saved) && !close(ends[1]));
    assert_int_equal(read(ends[0], text, sizeof text), 512);
    assert_memory_equal(text + 510, "b\n", 2);
    close(ends[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(announcing_and_mapping_need_their_options),
        cmocka_unit_test(it_refreshes_every_30_seconds_or_when_told_to),
        cmocka_unit_test(nothing_extends_the_time_limit_of_a_stop),
        cmocka_unit_test(it_does_nothing_unconfined),
        cmocka_unit_test(it_stops_with_its_parent_and_survives_a_closed_pipe),
        cmocka_unit_test(a_report_is_one_whole_line_or_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
