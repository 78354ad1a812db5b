/* forward.c: the processor time that a peer takes to receive a signed gossip message over TLS, verify it and pass it on to one more peer.
 *
 *     bench-forward BYTES
 *
 * Prints microseconds for each message.  gossipsub.mjs does the same with js-libp2p, and `bench/peers forward` compares the two.
 * The measured peer is a process of its own between two others, on 127.0.0.1.  Exit 2 when it cannot be measured. */
#include "net/clock.h"
#include "services/host/p2p/p2p.h"
#include "tests/support/gossip_topic.h"

#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { WARM_UP = 20, MESSAGES = 150, PAUSE_MS = 25, WAIT_MS = 10000 };

struct peer {
    struct p2p *p2p;
    struct gossip *gossip;
    struct note_reader reader;
};

static struct peer source, sink;

static _Noreturn void give_up(const char *why)
{
    (void)fprintf(stderr, "bench-forward: %s\n", why);
    exit(2);
}

static void open_peer(struct peer *p, const char *listen)
{
    static struct dsdn_lines lines;
    const struct p2p_options options = {.dir = ".", .listen = listen, .genesis = {1}, .without_parts = true};
    dsdn_lines_init(&lines, false, DSDN_WARN);
    if (p2p_open(&options, &lines, &p->p2p, NULL) || gossip_open(p->p2p->swarm, &p->gossip, NULL)) give_up("cannot open a peer");
    p->reader.swarm = p->p2p->swarm;
    gossip_join(p->gossip, &note_topic, &p->reader);
}

static pid_t start_relay(struct ip_port *address)
{
    static struct peer relay;
    int ends[2];
    pid_t pid = pipe(ends) ? -1 : fork();
    if (pid < 0) give_up("cannot start a process");
    if (pid) {
        (void)close(ends[1]);
        if (read(ends[0], address, sizeof *address) != sizeof *address) give_up("the relay did not start");
        return pid;
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    open_peer(&relay, "127.0.0.1:0");
    *address = listener_address(relay.p2p->listener);
    if (write(ends[1], address, sizeof *address) != sizeof *address) _exit(2);
    for (;;) (void)p2p_turn(relay.p2p, 50);
}

static void turn(uint64_t since_ms)
{
    if (clock_ticks() - since_ms > WAIT_MS) give_up("the relay does not pass messages on");
    if (!p2p_turn(source.p2p, 0)) (void)p2p_turn(sink.p2p, 1);
}

static void send_one(uint32_t len)
{
    const struct note note = note_make(source.reader.next, len, WAIT_MS);
    uint64_t since_ms = clock_ticks();
    if (gossip_publish(source.gossip, &note_topic, note.head, note.body, NULL)) give_up("cannot publish");
    while (sink.reader.delivered < source.reader.delivered || clock_ticks() - since_ms < PAUSE_MS) turn(since_ms);
    note_free(note);
}

static double used_us(pid_t pid)
{
    clockid_t clock;
    struct timespec t;
    if (clock_getcpuclockid(pid, &clock) || clock_gettime(clock, &t)) give_up("cannot read the relay's processor time");
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

int main(int argc, char **argv)
{
    struct ip_port address;
    unsigned long len = argc == 2 ? strtoul(argv[1], NULL, 10) : 0;
    if (!len || len > GOSSIP_BODY_MAX) {
        (void)fprintf(stderr, "usage: bench-forward BYTES\n");
        return 1;
    }
    if (dsdn_sign_self_test(NULL)) give_up("the self-test of signatures failed");
    pid_t relay = start_relay(&address);
    open_peer(&source, NULL);
    open_peer(&sink, NULL);
    if (!swarm_dial(source.p2p->swarm, &address, NULL) || !swarm_dial(sink.p2p->swarm, &address, NULL)) give_up("no memory");
    for (int i = 0; i < WARM_UP; i++) send_one((uint32_t)len);
    double before_us = used_us(relay);
    for (int i = 0; i < MESSAGES; i++) send_one((uint32_t)len);
    printf("%.0f\n", (used_us(relay) - before_us) / MESSAGES);
    (void)kill(relay, SIGKILL);
    (void)waitpid(relay, NULL, 0);
    return 0;
}
