/* host_fake.h: runs a service without a loop, a log or sockets.  host_run calls `scenario`, which opens the
 * service and calls its callbacks.  The test's `link:` comment wraps every function defined with INSTEAD. */
#ifndef DSDN_TESTS_SUPPORT_HOST_FAKE_H
#define DSDN_TESTS_SUPPORT_HOST_FAKE_H

#include "services/host/host.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "tests/support/scratch.h"

static struct fake_host {
    void (*scenario)(void);
    struct host *host;
    const struct service *service;
    const struct dsdn_route *routes;
    uint64_t now_ms;
    bool has_log, proxy, announced;
} fake;

/* Defines a test whose body runs inside host_run.  The test program supplies run_service. */
#define SCENARIO(name)                                                                                       \
    static void name##_body(void);                                                                           \
    static void name(void **unused)                                                                          \
    {                                                                                                        \
        (void)unused;                                                                                        \
        fake = (struct fake_host){.scenario = name##_body, .now_ms = 1000000};                               \
        run_service();                                                                                       \
    }                                                                                                        \
    static void name##_body(void)

INSTEAD(int, host_run,
        (const struct service *service, struct host *h, const struct host_options *options, ERROR))
{
    (void)why;
    fake.host = h;
    fake.service = h->service = service;
    h->options = options;
    h->lines = logged_lines();
    fake.scenario();
    service->close(h);
    return DSDN_OK;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return fake.now_ms;
}

INSTEAD(int, host_find_network, (struct host * h, enum peering_program program, ERROR))
{
    (void)h, (void)program;
    return call_fails("host_find_network", why);
}

INSTEAD(int, host_join, (struct host * h, const struct dsdn_sign_key *key, ERROR))
{
    (void)h, (void)key;
    return call_fails("host_join", why);
}

INSTEAD(int, host_open_log, (struct host * h, struct dsdn_shelf *shelf, ERROR))
{
    (void)shelf;
    h->follower.follow = (void *)&fake;
    fake.has_log = true;
    return call_fails("host_open_log", why);
}

INSTEAD(int, host_open_jobs, (struct host * h, uint32_t threads, ERROR))
{
    (void)h, (void)threads;
    return call_fails("host_open_jobs", why);
}

INSTEAD(int, host_listen,
        (struct host * h, const char *option, const char *address, const struct dsdn_route *routes,
         bool proxy, ERROR))
{
    (void)h, (void)option, (void)address;
    fake.routes = routes;
    fake.proxy = proxy;
    return call_fails("host_listen", why);
}

INSTEAD(void, host_announce_url, (struct host * h, const char *address))
{
    (void)h, (void)address;
    fake.announced = true;
}

/* The metrics of a group as "name=value ...", with a plus after the name of a counter. */
static inline const char *fake_figures(const char *group)
{
    static char text[1024];
    struct figure all[HOST_SERVICE_FIGURES];
    char *at = text;
    *at = 0;
    for (const struct figure *f = all, *end = all + fake.service->figures(fake.host, all); f < end; f++)
        if (!strcmp(f->group, group))
            at += sprintf(at, "%s%s%s=%llu", *text ? " " : "", f->name, f->counter ? "+" : "",
                          (unsigned long long)f->value);
    return text;
}

#endif
