#include "net/channel/channel.h"

#include <errno.h>
#include <netinet/in.h>
#include <nng/nng.h>
#include <nng/protocol/pubsub0/pub.h>
#include <nng/protocol/pubsub0/sub.h>
#include <nng/protocol/reqrep0/rep.h>
#include <nng/protocol/reqrep0/req.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum {
    PROBE_CHECKS = 2,  /* that may find the probe still open */
    QUICK_STARTS = 10, /* failures to listen, after which ... */
    SLOW_CHECKS = 60,  /* ... only one in so many checks tries again */
    CLOSE_S = 1,
    SEND_MS = 1000,
    REDIAL_MS = 100,
    STALLED_MS = 1000, /* a wait this long without a connection replaces the dialer */
};

struct channel {
    enum channel_kind kind;
    nng_socket socket;
    nng_listener listener;
    nng_dialer dialer;
    bool listening, dialing;
    atomic_int pipes;
    int probe; /* -1: none */
    uint32_t probe_checks, silent_checks;
    char url[];
};

static bool is_ipc(const char *url)
{
    return strncmp(url, "ipc://", 6) == 0;
}

void channel_url(const char *dir, int dir_fd, const char *name, char out[CHANNEL_URL_CAP])
{
    struct sockaddr_un address;
    if ((size_t)snprintf(out, CHANNEL_URL_CAP, "ipc://%s/%s", dir, name) >= strlen("ipc://") + sizeof address.sun_path)
        (void)snprintf(out, CHANNEL_URL_CAP, "ipc:///proc/self/fd/%d/%s", dir_fd, name);
}

/* On one of nng's threads. */
static void on_pipe(nng_pipe pipe, nng_pipe_ev event, void *self)
{
    struct channel *c = self;
    if (event == NNG_PIPE_EV_REM_POST)
        atomic_fetch_sub(&c->pipes, 1);
    else if (atomic_fetch_add(&c->pipes, 1) >= CHANNEL_CLIENTS_MAX)
        (void)nng_pipe_close(pipe);
}

static int set_options(struct channel *c)
{
    bool serves = c->kind == CHANNEL_REPLY || c->kind == CHANNEL_PUBLISH;
    /* Without a limit nng allocates whatever length a message claims. */
    int rc = nng_socket_set_size(c->socket, NNG_OPT_RECVMAXSZ, serves ? CHANNEL_REQUEST_MAX : CHANNEL_REPLY_MAX);
    if (!rc) rc = nng_socket_set_ms(c->socket, NNG_OPT_SENDTIMEO, SEND_MS);
    if (!rc) rc = nng_socket_set_ms(c->socket, NNG_OPT_RECONNMINT, REDIAL_MS);
    if (!rc) rc = nng_pipe_notify(c->socket, NNG_PIPE_EV_ADD_PRE, on_pipe, c);
    if (!rc) rc = nng_pipe_notify(c->socket, NNG_PIPE_EV_REM_POST, on_pipe, c);
    if (!rc && c->kind == CHANNEL_PUBLISH) rc = nng_socket_set_int(c->socket, NNG_OPT_SENDBUF, CHANNEL_QUEUE);
    if (!rc && c->kind == CHANNEL_SUBSCRIBE) rc = nng_socket_set(c->socket, NNG_OPT_SUB_SUBSCRIBE, "", 0);
    return rc;
}

/* nng sets the mode between bind and listen, so nobody can connect before it holds. */
static int start_listener(struct channel *c)
{
    int rc = nng_listener_create(&c->listener, c->socket, c->url);
    if (rc) return rc;
    if (is_ipc(c->url)) rc = nng_listener_set_int(c->listener, NNG_OPT_IPC_PERMISSIONS, 0600);
    if (!rc) rc = nng_listener_start(c->listener, 0);
    if (rc) (void)nng_listener_close(c->listener);
    c->listening = !rc;
    return rc;
}

static int start_dialer(struct channel *c)
{
    c->dialing = true;
    return nng_dial(c->socket, c->url, &c->dialer, 0);
}

/* In nng 1.5 a dialer gives up for good if the server hangs up before the greeting, as one does that is killed at that moment. */
static void replace_dialer(struct channel *c)
{
    (void)nng_dialer_close(c->dialer);
    (void)nng_dial(c->socket, c->url, &c->dialer, NNG_FLAG_NONBLOCK); /* after a failure, the next wait tries again */
}

/* Returns nng's error code. */
static int open_channel(enum channel_kind kind, const char *url, int (*start)(struct channel *), struct channel **channel)
{
    static int (*const opens[])(nng_socket *) = {[CHANNEL_REPLY] = nng_rep0_open,
                                                 [CHANNEL_PUBLISH] = nng_pub0_open,
                                                 [CHANNEL_REQUEST] = nng_req0_open,
                                                 [CHANNEL_SUBSCRIBE] = nng_sub0_open};
    struct channel *c = calloc(1, sizeof *c + strlen(url) + 1);
    *channel = NULL;
    int rc = c ? opens[kind](&c->socket) : NNG_ENOMEM;
    if (rc) {
        free(c);
        return rc;
    }
    c->kind = kind;
    c->probe = -1;
    memcpy(c->url, url, strlen(url));
    rc = set_options(c);
    if (!rc) rc = start(c);
    if (rc)
        channel_close(c);
    else
        *channel = c;
    return rc;
}

int channel_listen(enum channel_kind kind, const char *url, struct channel **channel, struct dsdn_error *error)
{
    int rc = open_channel(kind, url, start_listener, channel);
    bool usage = rc == NNG_EINVAL || rc == NNG_EADDRINVAL || rc == NNG_ENOTSUP;
    return rc ? dsdn_fail(error, usage ? DSDN_E_USAGE : DSDN_E_IO, "cannot listen on %.200s: %s", url, nng_strerror(rc)) : DSDN_OK;
}

int channel_dial(enum channel_kind kind, const char *url, struct channel **channel, struct dsdn_error *error)
{
    int rc = open_channel(kind, url, start_dialer, channel);
    bool absent = rc == NNG_ECONNREFUSED || rc == NNG_ENOENT;
    return rc ? dsdn_fail(error, absent ? DSDN_E_AGAIN : DSDN_E_IO, "cannot connect to %.200s: %s", url, nng_strerror(rc)) : DSDN_OK;
}

static void close_probe(struct channel *c)
{
    if (c->probe >= 0) close(c->probe);
    c->probe = -1;
}

static void *close_socket(void *self)
{
    struct channel *c = self;
    (void)nng_close(c->socket);
    free(c);
    return NULL;
}

/* nng_close never returns if it interrupts a connection in the middle of a message (nanomsg/nng#1813), so it gets a thread that
 * can be left behind. */
void channel_close(struct channel *c)
{
    char path[CHANNEL_URL_CAP] = "";
    struct timespec deadline;
    pthread_t thread;
    if (!c) return;
    close_probe(c);
    if (c->listening && is_ipc(c->url)) (void)snprintf(path, sizeof path, "%s", c->url + 6);
    if (pthread_create(&thread, NULL, close_socket, c) != 0) {
        (void)close_socket(c);
        return;
    }
    (void)clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += CLOSE_S;
    if (pthread_timedjoin_np(thread, NULL, &deadline) == 0) return;
    (void)pthread_detach(thread);
    if (*path) (void)unlink(path);
}

/* ---- a listener that stops accepting ----
 *
 * In nng 1.5 a client that hangs up before the greeting ends the listener's accept loop (nanomsg/nng#1518).  Later clients are
 * still greeted, and then ignored.  The probe greets in a protocol that does not exist: a working listener disconnects it. */

/* Returns the length of the listener's address; 0: it cannot be probed. */
static socklen_t probe_address(const struct channel *c, struct sockaddr_storage *out)
{
    nng_sockaddr own;
    memset(out, 0, sizeof *out);
    if (is_ipc(c->url)) {
        struct sockaddr_un *local = (struct sockaddr_un *)out;
        local->sun_family = AF_UNIX;
        memcpy(local->sun_path, c->url + 6, strnlen(c->url + 6, sizeof local->sun_path - 1));
        return sizeof *local;
    }
    if (strncmp(c->url, "tcp", 3) != 0 || nng_listener_get_addr(c->listener, NNG_OPT_LOCADDR, &own) != 0) return 0;
    if (own.s_family == NNG_AF_INET) {
        *(struct sockaddr_in *)out = (struct sockaddr_in){AF_INET, own.s_in.sa_port, {own.s_in.sa_addr}, {0}};
        return sizeof(struct sockaddr_in);
    }
    struct sockaddr_in6 *six = (struct sockaddr_in6 *)out;
    *six = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = own.s_in6.sa_port};
    memcpy(&six->sin6_addr, own.s_in6.sa_addr, 16);
    return sizeof *six;
}

/* False: the listener is gone.  A probe that cannot be made for another reason proves nothing. */
static bool start_probe(struct channel *c)
{
    static const uint8_t greeting[8] = {0, 'S', 'P', 0, 0xff, 0xff, 0, 0};
    struct sockaddr_storage address;
    socklen_t len = probe_address(c, &address);
    c->probe = len ? socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;
    c->probe_checks = 0;
    if (c->probe < 0) return true;
    bool failed = connect(c->probe, (struct sockaddr *)&address, len) != 0 && errno != EINPROGRESS;
    bool gone = failed && (errno == ENOENT || errno == ECONNREFUSED);
    if (failed || send(c->probe, greeting, sizeof greeting, MSG_NOSIGNAL) != (ssize_t)sizeof greeting) close_probe(c);
    return !gone;
}

static bool probe_is_open(const struct channel *c)
{
    uint8_t greeting[16];
    ssize_t len;
    do len = recv(c->probe, greeting, sizeof greeting, 0);
    while (len > 0);
    return len < 0 && errno == EAGAIN;
}

static bool accepts(struct channel *c)
{
    if (c->probe >= 0 && probe_is_open(c)) return ++c->probe_checks < PROBE_CHECKS;
    close_probe(c);
    return start_probe(c);
}

/* After the deadlock that channel_close describes, nng frees no connection any more, and each would keep a descriptor. */
void channel_check(struct channel *c)
{
    bool clogged = atomic_load(&c->pipes) > 2 * CHANNEL_CLIENTS_MAX;
    if (c->listening && !clogged && accepts(c)) return;
    if (c->listening) (void)nng_listener_close(c->listener);
    c->listening = false;
    close_probe(c);
    if (clogged) return;
    c->silent_checks++;
    if ((c->silent_checks <= QUICK_STARTS || c->silent_checks % SLOW_CHECKS == 0) && !start_listener(c)) c->silent_checks = 0;
}

/* ---- messages ---- */

bool channel_is_connected(const struct channel *c)
{
    return atomic_load(&c->pipes) > 0;
}

bool channel_receive(struct channel *c, uint32_t wait_ms, struct dsdn_text *out)
{
    nng_msg *message;
    if (wait_ms) (void)nng_socket_set_ms(c->socket, NNG_OPT_RECVTIMEO, (nng_duration)wait_ms);
    if (nng_recvmsg(c->socket, &message, wait_ms ? 0 : NNG_FLAG_NONBLOCK) != 0) {
        if (c->dialing && wait_ms >= STALLED_MS && !channel_is_connected(c)) replace_dialer(c);
        return false;
    }
    dsdn_text_clear(out);
    dsdn_text_put(out, nng_msg_body(message), nng_msg_len(message));
    nng_msg_free(message);
    return true;
}

void channel_send(struct channel *c, const void *bytes, size_t len)
{
    nng_msg *message;
    if (nng_msg_alloc(&message, len) != 0) return;
    if (len) memcpy(nng_msg_body(message), bytes, len);
    if (nng_sendmsg(c->socket, message, c->kind == CHANNEL_REQUEST ? 0 : NNG_FLAG_NONBLOCK) != 0) nng_msg_free(message);
}
