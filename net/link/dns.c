#include "net/link/dns.h"

#include <ares.h>
#include <stdlib.h>

enum {
    POLL_MS = 100,
    TRIES = 3,
    OTHER_FAMILY_MS = 500, /* some servers never answer for one family */
};

struct dns_socket {
    uv_poll_t poll;
    struct dns_socket *next;
    struct dns_lookup *lookup;
    ares_socket_t fd;
};

struct dns_lookup {
    uv_timer_t timer;
    struct dns_options options;
    ares_channel channel;
    struct dns_socket *sockets;
    uint64_t deadline_ms;
    uint32_t open; /* queries */
    int status;    /* of the most telling failure */
    uint32_t cnt;
    struct ip_port addresses[DNS_ADDRESSES_MAX];
};

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

void dns_cancel(struct dns_lookup *l)
{
    ares_destroy(l->channel);
    uv_close((uv_handle_t *)&l->timer, on_closed);
}

static const char *failure_of(const struct dns_lookup *l)
{
    if (l->open || l->status == ARES_ETIMEOUT) return "the DNS server did not answer in time";
    if (l->status == ARES_ENOTFOUND) return "the name does not exist";
    if (l->status == ARES_ECONNREFUSED) return "no DNS server can be reached";
    return l->status == ARES_SUCCESS || l->status == ARES_ENODATA ? "the name has no address" : ares_strerror(l->status);
}

static void finish_if_due(struct dns_lookup *l)
{
    if (l->open && uv_now(l->timer.loop) < l->deadline_ms) return;
    const char *failure = l->cnt ? NULL : failure_of(l);
    dns_cancel(l); /* it is freed by the loop, later */
    l->options.done(l->options.self, l->addresses, l->cnt, failure);
}

static void on_answer(void *self, int status, int timeouts, struct ares_addrinfo *answer)
{
    struct dns_lookup *l = self;
    uint32_t taken = 0;
    (void)timeouts;
    l->open--;
    if (status != ARES_SUCCESS && (l->status == ARES_SUCCESS || l->status == ARES_ENODATA)) l->status = status;
    for (const struct ares_addrinfo_node *n = answer ? answer->nodes : NULL; n && taken < DNS_ADDRESSES_MAX / 2; n = n->ai_next) {
        const struct ip_port a = ip_from_socket(n->ai_addr);
        uint32_t at = 0;
        while (at < l->cnt && !ip_equal(&l->addresses[at], &a)) at++;
        if (at == l->cnt) l->addresses[l->cnt++] = a, taken++;
    }
    if (answer) ares_freeaddrinfo(answer);
    if (l->cnt && uv_now(l->timer.loop) + OTHER_FAMILY_MS < l->deadline_ms) l->deadline_ms = uv_now(l->timer.loop) + OTHER_FAMILY_MS;
}

static void on_timer(uv_timer_t *timer)
{
    struct dns_lookup *l = (struct dns_lookup *)timer;
    ares_process_fd(l->channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
    finish_if_due(l);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    const struct dns_socket *s = (struct dns_socket *)poll;
    struct dns_lookup *l = s->lookup;
    ares_process_fd(l->channel, status || events & UV_READABLE ? s->fd : ARES_SOCKET_BAD, events & UV_WRITABLE ? s->fd : ARES_SOCKET_BAD);
    finish_if_due(l);
}

/* A socket that cannot be watched leaves its query to the deadline. */
static void on_socket(void *self, ares_socket_t fd, int readable, int writable)
{
    struct dns_lookup *l = self;
    struct dns_socket **at = &l->sockets, *s;
    while (*at && (*at)->fd != fd) at = &(*at)->next;
    s = *at;
    if (!readable && !writable) {
        if (s) *at = s->next;
        if (s) uv_close((uv_handle_t *)&s->poll, on_closed);
        return;
    }
    if (!s) {
        s = calloc(1, sizeof *s);
        if (!s || uv_poll_init_socket(l->timer.loop, &s->poll, fd) != 0) {
            free(s);
            return;
        }
        s->lookup = l;
        s->fd = fd;
        *at = s;
    }
    (void)uv_poll_start(&s->poll, (readable ? UV_READABLE : 0) | (writable ? UV_WRITABLE : 0), on_ready);
}

/* c-ares doubles the wait with each try. */
static int open_channel(struct dns_lookup *l, uint32_t timeout_ms)
{
    struct ares_options options = {.timeout = (int)(timeout_ms / 7 + 1), .tries = TRIES, .sock_state_cb = on_socket, .sock_state_cb_data = l};
    int status = ares_init_options(&l->channel, &options, ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_SOCK_STATE_CB);
    if (status != ARES_SUCCESS || !l->options.servers) return status;
    status = ares_set_servers_ports_csv(l->channel, l->options.servers);
    if (status != ARES_SUCCESS) ares_destroy(l->channel);
    return status;
}

int dns_start(const struct dns_options *options, struct dns_lookup **lookup, struct dsdn_error *error)
{
    uint32_t timeout_ms = options->timeout_ms ? options->timeout_ms : DNS_TIMEOUT_MS;
    struct dns_lookup *l = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a DNS lookup");
    l->options = *options;
    int status = open_channel(l, timeout_ms);
    if (status != ARES_SUCCESS) {
        free(l);
        return dsdn_fail(error, DSDN_E_IO, "the resolver cannot start: %s", ares_strerror(status));
    }
    (void)uv_timer_init(options->loop, &l->timer);
    uv_update_time(options->loop);
    l->deadline_ms = uv_now(options->loop) + timeout_ms;
    l->open = 2;
    for (int v6 = 0; v6 < 2; v6++) {
        const struct ares_addrinfo_hints hints = {.ai_flags = ARES_AI_NOSORT, .ai_family = v6 ? AF_INET6 : AF_INET};
        ares_getaddrinfo(l->channel, options->name, NULL, &hints, on_answer, l);
    }
    (void)uv_timer_start(&l->timer, on_timer, 0, POLL_MS);
    *lookup = l;
    return DSDN_OK;
}
