/* links.c: how many TLS links a listener accepts in a second of processor time, beside `openssl s_server -Verify 1` with the
 * same certificates, group and cipher.  It also prints the memory of an idle connection.
 *
 *     bench-links
 *
 * Medians of 5 alternating rounds.  Exit 3 below 0.7 of openssl; 2 when that cannot be run. */
#include "bench/workload.h"
#include "net/clock.h"
#include "net/link/listener.h"
#include "net/link/private.h"

#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ROUNDS = 5, LINKS = 200, WAIT_MS = 10000 };

struct server {
    pid_t pid;
    struct ip_port address;
    struct samples rates;
};

static struct dsdn_sign_key key;
static struct identity *identity;

static _Noreturn void give_up(const char *why)
{
    (void)fprintf(stderr, "bench-links: %s\n", why);
    exit(2);
}

static bool wait_for(const struct connection *c, short events)
{
    return poll(&(struct pollfd){connection_fd(c), events, 0}, 1, WAIT_MS) == 1;
}

/* Returns a connection on which the server has answered a line, or NULL. */
static struct connection *link_to(const struct server *s)
{
    struct connection *c;
    enum connection_state state;
    uint8_t line[8] = "x\n";
    ssize_t len = 0;
    if (connection_dial(&s->address, CONNECTION_PEER, identity, &c, NULL)) return NULL;
    while ((state = connection_open(c)) == CONNECTION_WANTS_READ || state == CONNECTION_WANTS_WRITE)
        if (!wait_for(c, state == CONNECTION_WANTS_READ ? POLLIN : POLLOUT)) break;
    if (state == CONNECTION_OPEN) (void)connection_write(c, line, 2);
    while (state == CONNECTION_OPEN && !len && wait_for(c, POLLIN)) len = connection_read(c, line, sizeof line);
    if (len > 0) return c;
    connection_close(c);
    return NULL;
}

/* The last LINKS connections stay open, for idle_bytes. */
static void answer(void *self, struct connection *c)
{
    static struct connection *kept[LINKS];
    static size_t cnt;
    (void)self;
    (void)connection_write(c, (const uint8_t *)"x\n", 2);
    connection_close(kept[cnt % LINKS]);
    kept[cnt++ % LINKS] = c;
}

static struct listener *open_listener(uv_loop_t *loop)
{
    struct listener *listener;
    if (uv_loop_init(loop) || listener_open(&(struct listener_options){.loop = loop, .address = "127.0.0.1:0", .identity = identity}, &listener, NULL))
        give_up("cannot listen on 127.0.0.1");
    return listener;
}

static bool is_child(struct server *s)
{
    s->pid = fork();
    if (s->pid < 0) give_up("cannot start a process");
    if (!s->pid) (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return !s->pid;
}

static void start_ours(struct server *s)
{
    static uv_loop_t loop;
    struct listener *listener = open_listener(&loop);
    s->address = listener_address(listener);
    listener_handle(listener, CONNECTION_PEER, answer, NULL);
    if (is_child(s)) _exit(uv_run(&loop, UV_RUN_DEFAULT));
}

static void as_file(const void *bytes, size_t len, char path[32])
{
    int fd = memfd_create("der", 0);
    if (fd < 0 || write(fd, bytes, len) != (ssize_t)len) give_up("cannot write a temporary file");
    (void)snprintf(path, 32, "/dev/fd/%d", fd);
}

static void start_openssl(struct server *s)
{
    static uv_loop_t loop;
    uint8_t certificate[CERTIFICATE_LEN], pkcs8[48] = "\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
    char certificate_path[32], key_path[32], address[IP_TEXT_CAP];
    struct listener *free_port = open_listener(&loop);
    s->address = listener_address(free_port);
    listener_close(free_port);
    certificate_make(&key, IDENTITY_NO_EXPIRY, certificate);
    memcpy(pkcs8 + 16, key.secret, 32);
    as_file(certificate, sizeof certificate, certificate_path);
    as_file(pkcs8, sizeof pkcs8, key_path);
    if (!is_child(s)) return;
    if (freopen("/dev/null", "w", stdout) && freopen("/dev/null", "w", stderr))
        execlp("openssl", "openssl", "s_server", "-accept", ip_format(&s->address, address), "-cert", certificate_path, "-certform", "DER",
               "-key", key_path, "-keyform", "DER", "-Verify", "1", "-tls1_3", "-groups", "X25519", "-ciphersuites", "TLS_AES_128_GCM_SHA256",
               "-alpn", "dsdn/1", "-num_tickets", "0", "-no-CAfile", "-no-CApath", "-no-CAstore", "-quiet", "-rev", (char *)NULL);
    _exit(2);
}

static void await(const struct server *s)
{
    struct connection *c;
    for (int waited_ms = 0; !(c = link_to(s)); waited_ms += 50, clock_sleep(50))
        if (waited_ms > WAIT_MS) give_up("a server did not start; is openssl installed?");
    connection_close(c);
}

static double used_seconds(pid_t pid)
{
    clockid_t clock;
    struct timespec t = {0, 0};
    if (clock_getcpuclockid(pid, &clock) == 0) (void)clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec * 1e-9;
}

static void measure(struct server *s)
{
    double before = used_seconds(s->pid);
    for (int i = 0; i < LINKS; i++) {
        struct connection *c = link_to(s);
        if (!c) give_up("a handshake failed");
        connection_close(c);
    }
    samples_add(&s->rates, LINKS / (used_seconds(s->pid) - before));
}

static size_t idle_bytes(const struct server *s)
{
    struct connection *links[LINKS];
    size_t before = mallinfo2().uordblks;
    for (int i = 0; i < LINKS; i++) links[i] = link_to(s);
    size_t after = mallinfo2().uordblks;
    for (int i = 0; i < LINKS; i++) connection_close(links[i]);
    return (after - before) / LINKS;
}

static void stop(const struct server *s)
{
    (void)kill(s->pid, SIGKILL);
    (void)waitpid(s->pid, NULL, 0);
}

int main(void)
{
    static struct server ours, theirs;
    if (dsdn_sign_self_test(NULL)) give_up("the self-test of signatures failed");
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){1});
    if (identity_new(&key, IDENTITY_NO_EXPIRY, &identity, NULL)) give_up("cannot set up TLS");
    start_ours(&ours);
    start_openssl(&theirs);
    await(&ours);
    await(&theirs);
    for (int i = 0; i < ROUNDS; i++) {
        measure(&ours);
        measure(&theirs);
    }
    double ratio = samples_median(&ours.rates) / samples_median(&theirs.rates);
    printf("%-24s %8.0f links a processor second\n", "listener", samples_median(&ours.rates));
    printf("%-24s %8.0f\n", "openssl s_server", samples_median(&theirs.rates));
    printf("%-24s %8.2f target 0.70\n", "ratio", ratio);
    printf("%-24s %8zu bytes\n", "an idle connection", idle_bytes(&ours));
    stop(&ours);
    stop(&theirs);
    return ratio < 0.7 ? 3 : 0;
}
