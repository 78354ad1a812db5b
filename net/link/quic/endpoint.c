/* endpoint.c: the QUIC thread of an identity, and the commands that other threads give it. */
#include "net/link/quic/sessions.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

enum { FAREWELL_MS = 300 /* for the last bytes of closed connections */, TURN_MS = 3600 * 1000 };

struct command {
    struct command *next;
    enum { COMMAND_LISTEN, COMMAND_DIAL, COMMAND_PUNCH } kind;
    int fd;
    struct udp port;
    struct ip_port address;
    enum connection_protocol protocol;
};

struct quic {
    struct quic *next_running;
    pid_t pid;
    pthread_t thread;
    int wake_fd;
    struct sessions *sessions; /* the thread's */
    _Atomic(struct command *) commands; /* the newest first */
    _Atomic unsigned reference_cnt;
    _Atomic bool listens, stops;
};

/* Held only to start or stop a thread. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct quic *running;

/* ---- the thread ---- */

static void obey(struct quic *q)
{
    struct command *newest = atomic_exchange(&q->commands, NULL), *oldest = NULL;
    for (struct command *c; (c = newest); oldest = c) {
        newest = c->next;
        c->next = oldest;
    }
    for (struct command *c; (c = oldest); free(c)) {
        oldest = c->next;
        if (c->kind == COMMAND_LISTEN) sessions_listen(q->sessions, &c->port, c->fd);
        if (c->kind == COMMAND_DIAL) sessions_dial(q->sessions, c->fd, &c->address, c->protocol);
        if (c->kind == COMMAND_PUNCH) sessions_punch(q->sessions, &c->address);
    }
}

static void *run(void *self)
{
    struct quic *q = self;
    (void)pthread_setname_np(pthread_self(), "quic");
    while (!q->stops) {
        obey(q);
        sessions_turn(q->sessions, TURN_MS);
    }
    obey(q);
    sessions_turn(q->sessions, 0);
    for (uint64_t until = uv_hrtime() + FAREWELL_MS * UINT64_C(1000000); sessions_are_lingering(q->sessions) && uv_hrtime() < until;)
        sessions_turn(q->sessions, FAREWELL_MS / 10);
    return NULL;
}

/* ---- start and end ---- */

static void stop(struct quic *q)
{
    struct quic **at = &running;
    while (*at && *at != q) at = &(*at)->next_running;
    if (!*at) return;
    *at = q->next_running;
    q->stops = true;
    (void)eventfd_write(q->wake_fd, 1);
    (void)pthread_join(q->thread, NULL);
}

/* GnuTLS frees its global state after this, so no thread may be left in it. */
static void stop_all(void)
{
    (void)pthread_mutex_lock(&lock);
    while (running) stop(running);
    (void)pthread_mutex_unlock(&lock);
}

static void before_fork(void)
{
    (void)pthread_mutex_lock(&lock);
}

static void after_fork(void)
{
    (void)pthread_mutex_unlock(&lock);
}

static void in_child(void)
{
    running = NULL;
    after_fork();
}

static void start_up(void)
{
    (void)atexit(stop_all);
    (void)pthread_atfork(before_fork, after_fork, in_child);
}

/* The thread takes no signals. */
static bool start_thread(struct quic *q)
{
    sigset_t every;
    pthread_attr_t attributes;
    (void)sigfillset(&every);
    if (pthread_attr_init(&attributes)) return false;
    bool failed = pthread_attr_setsigmask_np(&attributes, &every) || pthread_create(&q->thread, &attributes, run, q);
    (void)pthread_attr_destroy(&attributes);
    return !failed;
}

static void destroy(struct quic *q)
{
    if (q->sessions) {
        obey(q);
        sessions_free(q->sessions);
    }
    if (q->wake_fd >= 0) (void)close(q->wake_fd);
    free(q);
}

static struct quic *start(const struct identity *identity)
{
    struct quic *q = calloc(1, sizeof *q);
    if (!q) return NULL;
    q->pid = getpid();
    q->reference_cnt = 1;
    q->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    q->sessions = q->wake_fd < 0 ? NULL : sessions_new(identity, q->wake_fd);
    if (!q->sessions || !start_thread(q)) {
        destroy(q);
        return NULL;
    }
    q->next_running = running;
    return running = q;
}

/* NULL: there is no thread, and none can be started. */
static struct quic *endpoint_of(struct identity *identity)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    _Atomic(struct quic *) *slot = identity_quic(identity);
    if (!*slot) {
        (void)pthread_once(&once, start_up);
        (void)pthread_mutex_lock(&lock);
        if (!*slot) *slot = start(identity);
        (void)pthread_mutex_unlock(&lock);
    }
    struct quic *q = *slot;
    return q && q->pid == getpid() && !q->stops ? q : NULL;
}

struct quic *quic_hold(struct quic *q)
{
    if (q) q->reference_cnt++;
    return q;
}

/* In a forked child, the thread's memory may be in any state, and is left alone. */
void quic_release(struct quic *q)
{
    if (!q || --q->reference_cnt || q->pid != getpid()) return;
    (void)pthread_mutex_lock(&lock);
    stop(q);
    (void)pthread_mutex_unlock(&lock);
    destroy(q);
}

/* ---- commands ---- */

static bool give(struct quic *q, struct command command)
{
    struct command *c = malloc(sizeof *c);
    if (!c) return false;
    *c = command;
    c->next = q->commands;
    while (!atomic_compare_exchange_weak(&q->commands, &c->next, c)) continue;
    (void)eventfd_write(q->wake_fd, 1);
    return true;
}

bool quic_is_built(void)
{
    return true;
}

int quic_listen(struct identity *identity, const struct ip_port *address)
{
    struct udp port;
    int pair[2], failed = udp_open(&port, address);
    if (failed) return -failed;
    struct quic *q = endpoint_of(identity);
    if (!q || atomic_exchange(&q->listens, true)) {
        failed = q ? EISCONN : ENOMEM;
    } else if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) {
        failed = errno;
    } else if (give(q, (struct command){.kind = COMMAND_LISTEN, .fd = pair[0], .port = port})) {
        return pair[1];
    } else {
        failed = ENOMEM;
        (void)close(pair[0]);
        (void)close(pair[1]);
    }
    udp_close(&port);
    return -failed;
}

int quic_dial(const struct ip_port *address, enum connection_protocol protocol, struct identity *identity,
              struct connection **connection, struct dsdn_error *error)
{
    int pair[2];
    *connection = NULL;
    if (!identity) return dsdn_fail(error, DSDN_E_USAGE, "a QUIC connection needs an identity");
    struct quic *q = endpoint_of(identity);
    if (!q) return dsdn_fail(error, DSDN_E_IO, "cannot start the thread for QUIC");
    if (!sessions_pair(pair)) return dsdn_fail(error, DSDN_E_IO, "cannot open a QUIC connection: %s", strerrordesc_np(errno));
    struct connection *c = connection_over_quic(pair[1], address, q);
    if (!c || !give(q, (struct command){.kind = COMMAND_DIAL, .fd = pair[0], .address = *address, .protocol = protocol})) {
        connection_close(c);
        (void)close(pair[0]);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a QUIC connection");
    }
    *connection = c;
    return DSDN_OK;
}

void quic_punch(struct identity *identity, const struct ip_port *caller)
{
    struct quic *q = endpoint_of(identity);
    if (q) (void)give(q, (struct command){.kind = COMMAND_PUNCH, .address = *caller});
}

struct quic_counters quic_counters(struct identity *identity)
{
    const struct quic *q = *identity_quic(identity);
    return q ? sessions_counters(q->sessions) : (struct quic_counters){0};
}
