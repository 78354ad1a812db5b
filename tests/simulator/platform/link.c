/* link.c: a request and its response between two machines, as TCP carries them: in order, late rather than lost while
 * the link is cut, and refused where nothing listens. */
#include "tests/simulator/platform/private.h"

enum { BYTES_PER_MS = 12500 /* 100 Mbit/s */ };

static struct {
    uint64_t arrival_ms; /* of the last message */
    bool cut;
} links[MACHINES_MAX][MACHINES_MAX];
static struct sim_listener *listeners[MACHINES_MAX];

void machine_cut_one_way(const struct machine *from, const struct machine *to, bool cut)
{
    links[from->index][to->index].cut = cut;
}

void machine_cut(const struct machine *a, const struct machine *b, bool cut)
{
    links[a->index][b->index].cut = links[b->index][a->index].cut = cut;
}

/* Calls that are still in flight have no client any more, and end when they arrive. */
void links_reset(void)
{
    timers_run(sim.now_ms + DAY);
    memset(links, 0, sizeof links);
}

uint64_t link_latency(const struct machine *m)
{
    return m->latency_ms + sim_random(m->latency_ms / 2 + 1);
}

bool link_is_open(const struct machine *from, const struct machine *to)
{
    return from == to || (!from->isolated && !to->isolated && !links[from->index][to->index].cut);
}

uint64_t link_backoff_ms(uint32_t *retries)
{
    return 250u << (*retries < 7 ? (*retries)++ : 7);
}

uint64_t link_arrival(const struct machine *from, const struct machine *to, size_t len)
{
    uint64_t *last = &links[from->index][to->index].arrival_ms, at = sim.now_ms + link_latency(from) + to->latency_ms;
    return *last = (at > *last ? at : *last) + len / BYTES_PER_MS;
}

static bool breaks(const struct call *c)
{
    return sim_chance((c->from->loss_percent + c->to->loss_percent + 1) / 2);
}

struct machine *link_machine_at(struct machine *from, const char *address)
{
    size_t len = strcspn(address, ":/");
    if (strncmp(address, "127.0.0.1:", len + 1) == 0 || strncmp(address, "0.0.0.0:", len + 1) == 0) return from;
    for (uint32_t i = 0; i < sim.machine_cnt; i++)
        if (!sim.machines[i]->ip[len < 15 ? len : 15] && strncmp(sim.machines[i]->ip, address, len) == 0) return sim.machines[i];
    return NULL;
}

static struct sim_listener *listener_at(const struct machine *m, unsigned long port)
{
    struct sim_listener *l = listeners[m->index];
    while (l && l->port != port) l = l->next;
    return l;
}

static void call_free(struct call *c)
{
    timer_cancel(&c->timer);
    free(c->address);
    free(c->request);
    free(c->header);
    free(c->response);
    free(c);
}

static void retry(struct call *c)
{
    if (c->client)
        timer_set(&c->timer, sim.now_ms + link_backoff_ms(&c->retries));
    else
        call_free(c);
}

static void response_arrives(struct timer *t)
{
    struct call *c = CONTAINER(t, struct call, timer);
    if (!c->client || !link_is_open(c->to, c->from) || (c->to->off && c->end != CALL_ANSWERED))
        retry(c);
    else
        c->ended(c);
}

static void send_back(struct call *c, enum call_end end)
{
    c->end = end;
    c->retries = 0;
    c->timer.fire = response_arrives;
    timer_set(&c->timer, link_arrival(c->to, c->from, c->response_len));
}

static void request_arrives(struct timer *t)
{
    struct call *c = CONTAINER(t, struct call, timer);
    const char *port = strchr(c->address, ':');
    if (c->retries) c->to = link_machine_at(c->from, c->address);
    bool reached = c->to && !c->to->off && link_is_open(c->from, c->to) && (c->client || !c->retries);
    struct sim_listener *l = reached && port ? listener_at(c->to, strtoul(port + 1, NULL, 10)) : NULL;
    if (!reached || (!l && c->persistent)) {
        retry(c);
        return;
    }
    c->delivered = l != NULL;
    if (!l || breaks(c)) {
        send_back(c, l ? CALL_BROKEN : CALL_REFUSED);
        return;
    }
    struct call **link = &l->calls;
    while (*link) link = &(*link)->next;
    *link = c;
    c->server = l;
    l->waiting++;
    l->changed(l);
}

/* ---- the client ---- */

struct call *call_start(const struct call *call)
{
    struct call *c = sim_duplicate(call, sizeof *call);
    c->from = current->machine;
    c->to = link_machine_at(c->from, c->address);
    c->timer = (struct timer){.fire = request_arrives};
    timer_set(&c->timer, c->to ? link_arrival(c->from, c->to, c->request_len) : sim.now_ms);
    return c;
}

void call_release(struct call *c)
{
    c->client = NULL;
    if (c->server)
        c->server->changed(c->server);
    else if (!c->timer.slot || c->retries)
        call_free(c);
}

/* ---- the server ---- */

bool sim_listener_open(struct sim_listener *l, uint16_t port, void (*changed)(struct sim_listener *l))
{
    struct machine *m = current->machine;
    if (port && listener_at(m, port)) return false;
    if (!port)
        for (port = FIRST_FREE_PORT; listener_at(m, port);) port++;
    *l = (struct sim_listener){.next = listeners[m->index], .process = current, .port = port, .changed = changed};
    listeners[m->index] = l;
    return true;
}

void sim_listener_close(struct sim_listener *l)
{
    if (!l->process) return;
    while (l->calls) call_break(l->calls);
    struct sim_listener **link = &listeners[l->process->machine->index];
    while (*link != l) link = &(*link)->next;
    *link = l->next;
    l->process = NULL;
}

struct call *call_accept(struct sim_listener *l)
{
    if (!l->waiting) return NULL;
    struct call *c = l->calls;
    while (c->taken) c = c->next;
    c->taken = true;
    l->waiting--;
    return c;
}

static void leave_server(struct call *c)
{
    struct call **link = &c->server->calls;
    while (*link != c) link = &(*link)->next;
    *link = c->next;
    c->server->waiting -= !c->taken;
    c->server = NULL;
}

void call_respond(struct call *c, const void *bytes, size_t len)
{
    struct outgoing out = {.body = {bytes, len}, .status = c->status};
    if (c->to->on_response) c->to->on_response(c->from, &out);
    if (out.withheld) {
        call_leave_unanswered(c);
        return;
    }
    leave_server(c);
    c->status = out.status;
    c->response = sim_duplicate(out.body.bytes, out.body.len);
    c->response_len = out.body.len;
    uint64_t *last_ms = &links[c->to->index][c->from->index].arrival_ms;
    if (*last_ms < sim.now_ms + out.delay_ms) *last_ms = sim.now_ms + out.delay_ms;
    send_back(c, out.broken || breaks(c) ? CALL_BROKEN : CALL_ANSWERED);
}

void call_break(struct call *c)
{
    leave_server(c);
    send_back(c, CALL_BROKEN);
}

void call_leave_unanswered(struct call *c)
{
    leave_server(c);
    if (!c->client) call_free(c);
}
