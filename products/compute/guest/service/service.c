/* service.c: the channel, and the main loop. */
#include "products/compute/guest/service/service.h"

#include "products/compute/guest/kept/kept.h"
#include "net/mux/join.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>

enum { STREAMS_MAX = 4096 };

static bool enter_root(struct service *s, char why[START_WHY_CAP])
{
    if (s->ended || s->data_incomplete) {
        (void)snprintf(why, START_WHY_CAP, "/data was not restored completely");
        return false;
    }
    if (!kept_prepare(s->kept, why)) return false;
    s->ended = !root_enter(s->g);
    if (!s->ended) kept_delete(s->kept);
    return !s->ended;
}

bool service_prepare(struct service *s, char why[START_WHY_CAP])
{
    return (s->g->in_root || enter_root(s, why)) && volumes_attach(s->g, why);
}

/* A new stream is announced before the watchers of older ones run, and may take the place of one of them. */
static void settle(struct service *s)
{
    if (s->transfer.stream) s->transfer.advance(s->transfer.self, s->transfer.stream);
    program_settle(s);
}

static void on_stream(void *self, struct mux_stream *stream, uint8_t kind, const uint8_t *head,
                      size_t head_len)
{
    (void)head, (void)head_len;
    if (kind != DSDN_GUEST_STREAM_CONNECT) settle(self);
    if (kind == DSDN_GUEST_STREAM_SAVE || kind == DSDN_GUEST_STREAM_GATE) mux_exempt(stream);
    switch (kind) {
    case DSDN_GUEST_STREAM_RUN: program_accept(self, stream); break;
    case DSDN_GUEST_STREAM_CONNECT: connect_accept(self, stream); break;
    case DSDN_GUEST_STREAM_EXEC: exec_accept(self, stream); break;
    case DSDN_GUEST_STREAM_RESTORE: restore_accept(self, stream); break;
    case DSDN_GUEST_STREAM_SAVE: save_accept(self, stream); break;
    case DSDN_GUEST_STREAM_GATE: gate_accept(self, stream); break;
    default: mux_reset(stream, MUX_REFUSED, "dsdn-guest does not know this kind of stream");
    }
}

static void on_channel(void *self, bool readable)
{
    struct service *s = self;
    if (readable && mux_receive(s->mux, s->channel)) s->ended = true;
}

static void on_children(void *self, bool readable)
{
    struct service *s = self;
    pid_t pid;
    (void)readable;
    for (int i = 0, status; i < REAPS_MAX && (pid = command_reap(s->g, &status)); i++) {
        program_reaped(s, pid, status);
        exec_reaped(s, pid, status);
    }
}

static void serve(struct service *s)
{
    loop_watch(s->g->children, POLLIN, on_children, s);
    for (int64_t tick = 0; !s->ended;) {
        int64_t left = tick - now_ms();
        if (left <= 0) {
            on_children(s, true);
            program_tick(s);
            save_tick(s);
            proxy_resume(s);
            processors_balance();
            left = WATCH_MS;
            tick = now_ms() + left;
        }
        gate_ask(s);
        if (s->ended || mux_send(s->mux, s->channel)) return;
        loop_watch(s->channel, mux_output(s->mux, NULL) ? POLLIN | POLLOUT : POLLIN, on_channel, s);
        loop_wait((int)left);
    }
}

void service_run(struct guest *g, int channel)
{
    static struct service s;
    s = (struct service){.g = g, .channel = channel, .tree = tree_new()};
    s.kept = kept_new(&s);
    s.mux = must(mux_new(&(struct mux_options){.streams_max = STREAMS_MAX, .accept = on_stream, .self = &s, .holds = gate_is_shut}));
    if (fcntl(channel, F_SETFL, O_NONBLOCK) != 0 || !loop_open() || !proxy_listen(&s) ||
        !resolver_start() || !redirect_start(g)) {
        guest_fail(g, "preparing the service");
        return;
    }
    volumes_remove_guard(g);
    words_set_all(&s.environment, &g->environment);
    serve(&s);
    command_kill_all();
    if (!g->window->report.ending) g->window->report.ending = DSDN_GUEST_EXITED;
}
