#include "services/host/p2p/p2p.h"

#include "net/clock.h"
#include "net/port_taken.h"
#include "services/host/p2p/guests.h"
#include "services/host/p2p/pipes.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { TICK_MS = 50, KNOWN_MS = 3600 * 1000 };

/* ---- what the swarm and the listener ask ---- */

static bool standing(void *self, const uint8_t key[32], struct standing *out)
{
    const struct p2p *p = self;
    if (p->options.standing) return p->options.standing(p->options.self, key, out);
    if (p->follower) p2p_standing(p2p_state(p), key, out);
    return p2p_is_current(p);
}

/* The slot follows from the key, so a registered participant cannot vouch for more than one address at a time. */
static void note_known(struct p2p *p)
{
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(p->swarm, peer));)
        if (peer->standing.role != ROLE_NONE)
            p->known[dsdn_load32(peer->key) % P2P_KNOWN] = (struct p2p_known){ip_host(&peer->address), p->ticked_ms + KNOWN_MS};
}

bool p2p_is_known(void *self, const struct ip_port *from)
{
    const struct p2p *p = self;
    uint64_t host = ip_host(from);
    for (size_t i = 0; i < P2P_KNOWN; i++)
        if (p->known[i].host == host && p->ticked_ms < p->known[i].until_ms) return true;
    return false;
}

static void banned(void *self, const struct swarm_peer *peer, const char *why)
{
    static const struct rate_limit line_rate = {1, 60000, 20};
    struct p2p *p = self;
    char key[65], address[IP_TEXT_CAP];
    /* A stranger can have any number of keys banned. */
    if (peer->standing.role == ROLE_NONE && !rate_take(&p->ban_lines, line_rate, 1, swarm_now(p->swarm))) return;
    dsdn_hex_encode(peer->key, 32, key);
    dsdn_line(p->lines, DSDN_WARN, "peers", "banned %s at %s for 24 hours: %s", key, ip_format(&peer->address, address), why);
}

static void wait_for_input(void *self, uint32_t wait_ms)
{
    (void)p2p_turn(self, wait_ms);
}

/* ---- the loop ---- */

static void on_timeout(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static void run_loop(struct p2p *p, uint32_t wait_ms)
{
    uv_update_time(&p->loop);
    if (wait_ms) (void)uv_timer_start(&p->timer, on_timeout, wait_ms < TICK_MS ? wait_ms : TICK_MS, 0);
    (void)uv_run(&p->loop, wait_ms ? UV_RUN_ONCE : UV_RUN_NOWAIT);
    (void)uv_timer_stop(&p->timer);
}

/* libuv tells the kernel of a changed watch only when it runs again.  Until then, that socket would not wake the owner's loop. */
static bool has_new_watch(const struct p2p *p)
{
    return uv_loop_alive(&p->loop) && uv_backend_timeout(&p->loop) == 0;
}

static bool turn(struct p2p *p, uint32_t wait_ms)
{
    uint64_t received = swarm_counters(p->swarm)->received;
    swarm_set_time(p->swarm, clock_ticks(), clock_time());
    bool more = pipes_move(p->pipes);
    run_loop(p, more || swarm_counters(p->swarm)->received != received ? 0 : wait_ms);
    swarm_set_time(p->swarm, clock_ticks(), clock_time());
    more = pipes_move(p->pipes);
    if (swarm_now(p->swarm) - p->ticked_ms < TICK_MS) return more || has_new_watch(p);
    p->ticked_ms = swarm_now(p->swarm);
    swarm_tick(p->swarm);
    p2p_tick_guests(p);
    if (p->listener) note_known(p);
    return pipes_move(p->pipes) || has_new_watch(p);
}

bool p2p_turn(struct p2p *p, uint32_t wait_ms)
{
    p->turning = true;
    bool more = turn(p, wait_ms);
    p->turning = false;
    return more;
}

static void on_input(uv_poll_t *watcher, int status, int events)
{
    (void)watcher, (void)status, (void)events;
}

static void on_unwatched(uv_handle_t *watcher)
{
    free(watcher);
}

int p2p_watch(struct p2p *p, uv_loop_t *loop, struct dsdn_error *error)
{
    uv_poll_t *watcher = malloc(sizeof *watcher);
    if (!watcher || uv_poll_init(loop, watcher, uv_backend_fd(&p->loop)) != 0) {
        free(watcher);
        return dsdn_fail(error, DSDN_E_IO, "the event loop cannot watch the peer links");
    }
    p->watcher = watcher;
    (void)uv_poll_start(watcher, UV_READABLE, on_input);
    return DSDN_OK;
}

/* ---- start and end ---- */

static int open_listener(struct p2p *p, struct dsdn_error *error)
{
    const struct listener_options options = {
        .loop = &p->loop, .address = p->options.listen, .identity = p->identity, .is_known = p2p_is_known, .self = p};
    int rc = listener_open(&options, &p->listener, error);
    if (rc == DSDN_E_IO) advise_if_port_taken(error, "each service on a machine needs its own port, which --peers sets");
    if (!rc) listener_handle(p->listener, CONNECTION_PEER, pipes_accept, p);
    return rc;
}

static int open_swarm(struct p2p *p, struct dsdn_error *error)
{
    const struct p2p_options *o = &p->options;
    struct swarm_transport transport = pipes_transport(p);
    struct swarm_options options = {.name = o->name,
                                    .role = o->role,
                                    .class_ = o->class_,
                                    .port = p->listener ? listener_address(p->listener).port : 0,
                                    .inbound_max = o->inbound_max,
                                    .serve_mbit = o->serve_mbit,
                                    .connect_ms = o->connect_ms,
                                    .standing = standing,
                                    .banned = banned,
                                    .self = p};
    memcpy(options.key, identity_key(p->identity)->public_key, 32);
    memcpy(options.genesis, o->genesis, 32);
    randombytes_buf(options.secret, sizeof options.secret);
    transport.wait = wait_for_input;
    return swarm_new(&options, &transport, clock_ticks(), clock_time(), &p->swarm, error);
}

int p2p_open(const struct p2p_options *options, const struct dsdn_lines *lines, struct p2p **p2p, struct dsdn_error *error)
{
    struct p2p *p = calloc(1, sizeof *p);
    *p2p = NULL;
    int failed = p ? uv_loop_init(&p->loop) : UV_ENOMEM;
    if (failed) {
        free(p);
        return dsdn_fail_errno(error, -failed, "opening the peer network");
    }
    *p2p = p;
    p->options = *options;
    p->lines = lines;
    (void)uv_timer_init(&p->loop, &p->timer);
    p->pipes = pipes_new();
    p->dialer = dialer_new(options->ways);
    if (!p->pipes || !p->dialer) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for peer links");
    int rc = identity_new(options->key, IDENTITY_NO_EXPIRY, &p->identity, error);
    if (!rc) p->options.key = identity_key(p->identity);
    if (!rc && options->listen) rc = open_listener(p, error);
    if (!rc) rc = open_swarm(p, error);
    return rc || options->without_parts ? rc : p2p_open_parts(p, error);
}

static void say_goodbye(struct p2p *p)
{
    for (struct swarm_peer *peer; (peer = swarm_next(p->swarm, NULL));) swarm_disconnect(peer, BYE_SHUTDOWN, "it is stopping");
    (void)pipes_move(p->pipes);
}

void p2p_close(struct p2p *p)
{
    if (!p) return;
    if (p->watcher) uv_close((uv_handle_t *)p->watcher, on_unwatched);
    listener_close(p->listener);
    p->listener = NULL;
    if (p->swarm) {
        if (!p->options.without_parts) p2p_close_parts(p);
        say_goodbye(p);
    }
    swarm_free(p->swarm);
    uv_close((uv_handle_t *)&p->timer, NULL);
    (void)uv_run(&p->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&p->loop);
    pipes_free(p->pipes);
    dialer_free(p->dialer);
    identity_free(p->identity);
    free(p);
}
