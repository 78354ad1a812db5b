#include "services/host/p2p/quic.h"

#include "adapters/p2p/punching.h"
#include "net/link/punch.h"
#include "net/link/quic.h"

#include <stdlib.h>

_Static_assert((int)PUNCH_TOKEN_LEN == PUNCHING_TOKEN_LEN, "one token passes through both");

struct p2p_quic {
    struct punching punching;
    struct punch_desk *desk;
    uint64_t punched_cnt;
};

static bool call(void *self, const uint8_t key[32], const uint8_t token[PUNCH_TOKEN_LEN], const struct ip_port *caller)
{
    struct p2p *p = self;
    return punching_call(&p->quic->punching, key, token, caller);
}

static void called(void *self, const struct ip_port *relay, const uint8_t token[PUNCH_TOKEN_LEN], const struct ip_port *caller)
{
    struct p2p *p = self;
    punch_desk_answer(p->quic->desk, relay, token, caller);
}

static void tick(void *self)
{
    struct p2p *p = self;
    uint64_t cnt = quic_counters(p->identity).punched;
    if (cnt != p->quic->punched_cnt) reach_punched(p->reach);
    p->quic->punched_cnt = cnt;
}

/* The other ways work without the UDP port, so its absence is only a warning. */
static bool listens(struct p2p *p)
{
    struct dsdn_error error;
    if (!p->listener || !quic_is_built() || (p->options.ways && !(p->options.ways >> WAY_QUIC & 1))) return false;
    if (listener_add_quic(p->listener, &error) == DSDN_OK) return true;
    dsdn_line(p->lines, DSDN_WARN, "peers", "%s; continuing without it", error.message);
    return false;
}

static int open_quic(struct p2p *p, struct dsdn_error *error)
{
    if (!listens(p) || !p->reach) return DSDN_OK;
    struct p2p_quic *q = p->quic = calloc(1, sizeof *q);
    if (q) q->desk = punch_desk_new(&(struct punch_desk_options){.loop = &p->loop, .identity = p->identity, .call = call, .self = p});
    if (!q || !q->desk) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for hole punching");
    q->punching = (struct punching){.swarm = p->swarm, .reach = p->reach, .called = called, .tick = tick, .self = p};
    listener_handle(p->listener, CONNECTION_PUNCH, punch_desk_take, q->desk);
    return swarm_add(p->swarm, &punching_protocol, &q->punching, error);
}

static void close_quic(struct p2p *p)
{
    if (!p->quic) return;
    if (p->listener) listener_handle(p->listener, CONNECTION_PUNCH, NULL, NULL);
    swarm_remove(p->swarm, &punching_protocol);
    punch_desk_free(p->quic->desk);
    free(p->quic);
    p->quic = NULL;
}

const struct p2p_part quic_part = {open_quic, close_quic};
