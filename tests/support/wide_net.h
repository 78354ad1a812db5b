/* wide_net.h: a model of the internet for peer_net.h: net->send = wide_net_send.
 *
 * Two hosts are 5 to 100 ms apart.  A host's uplink is one queue for all its streams.  A stream starts with a window of ten segments,
 * which grows as in TCP's slow start and shrinks again after a pause.  Nothing is lost, and downlinks and processors are not limited. */
#ifndef DSDN_TESTS_SUPPORT_WIDE_NET_H
#define DSDN_TESTS_SUPPORT_WIDE_NET_H

#include "tests/support/peer_net.h"

enum { WIDE_SEGMENT = 1448, WIDE_HEADERS = 52, WIDE_RECORD = 22, WIDE_WINDOW = 10 * WIDE_SEGMENT, WIDE_FLIGHTS = 16 };

struct wide_path {
    uint64_t latency_us, sent_us;
    size_t window, unacknowledged, peak;
    struct peer_packet *packet; /* the newest one, while `unsent` of its bytes wait for the window */
    size_t unsent;
    struct {
        uint64_t acknowledged_us;
        size_t len;
    } flights[WIDE_FLIGHTS];
    uint32_t first, cnt;
};

static inline uint64_t wide_latency_us(const struct peer_host *a, const struct peer_host *b)
{
    return 5000 + (dsdn_load64(a->key.public_key) ^ dsdn_load64(b->key.public_key)) * UINT64_C(0x9e3779b97f4a7c15) / 65536 % 95001;
}

static inline void wide_acknowledge(struct wide_path *p, uint64_t now_us)
{
    for (; p->cnt && p->flights[p->first].acknowledged_us <= now_us; p->first = (p->first + 1) % WIDE_FLIGHTS, p->cnt--) {
        p->unacknowledged -= p->flights[p->first].len;
        if (p->window < 2 * p->peak) p->window += p->flights[p->first].len;
    }
    if (!p->cnt && now_us - p->sent_us > 200000 + 2 * p->latency_us) p->window = WIDE_WINDOW, p->peak = 0;
}

/* Puts bytes into the uplink's queue, and returns when they arrive. */
static inline uint64_t wide_transmit(struct peer_host *h, struct wide_path *p, size_t len)
{
    uint64_t bytes = len + WIDE_RECORD + (len + WIDE_SEGMENT - 1) / WIDE_SEGMENT * WIDE_HEADERS;
    p->sent_us = h->net->now_ms * 1000;
    h->uplink.full_us = (h->uplink.full_us > p->sent_us ? h->uplink.full_us : p->sent_us) + (h->uplink_mbit ? bytes * 8 / h->uplink_mbit : 0);
    if (p->cnt < WIDE_FLIGHTS) p->flights[(p->first + p->cnt++) % WIDE_FLIGHTS].len = 0;
    uint32_t last = (p->first + p->cnt - 1) % WIDE_FLIGHTS;
    p->flights[last].acknowledged_us = h->uplink.full_us + 2 * p->latency_us;
    p->flights[last].len += len;
    p->unacknowledged += len;
    if (p->unacknowledged > p->peak) p->peak = p->unacknowledged;
    return h->uplink.full_us + p->latency_us;
}

static inline void wide_net_send(struct peer_net *net, struct peer_end *e)
{
    static uint8_t buffer[FRAME_MAX];
    struct peer_end *to = e->other;
    struct wide_path *p = e->path;
    if (!p) {
        p = e->path = calloc(1, sizeof *p);
        *p = (struct wide_path){.latency_us = to->host ? wide_latency_us(e->host, to->host) : 0, .window = WIDE_WINDOW};
    }
    wide_acknowledge(p, net->now_ms * 1000);
    while (p->unacknowledged < p->window && (p->unsent || to->in_flight < 4 * (size_t)PEER_NET_WINDOW)) {
        if (!p->unsent) {
            size_t len = swarm_output(e->peer, buffer, sizeof buffer);
            if (!len) {
                e->has_output = false;
                return;
            }
            if (to->closed) continue;
            *to->last = p->packet = malloc(sizeof *p->packet + len);
            *p->packet = (struct peer_packet){.due_ms = UINT64_MAX, .len = len};
            memcpy(p->packet->bytes, buffer, len);
            to->last = &p->packet->next;
            to->in_flight += p->unsent = len;
        }
        size_t len = p->unsent < p->window - p->unacknowledged ? p->unsent : p->window - p->unacknowledged;
        uint64_t arrival_us = wide_transmit(e->host, p, len);
        if (!(p->unsent -= len)) p->packet->due_ms = (arrival_us + 500) / 1000;
    }
}

#endif
