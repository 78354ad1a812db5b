/* peer_net.h: swarms on a simulated network, under virtual time.  Streams are ordered and take `latency_ms` one way; a host's
 * uplink is shared by its streams.  A run depends only on the seed.
 *
 *     struct peer_net *net = peer_net_new(1);
 *     struct peer_host *a = peer_net_add(net, "11.1.0.1", NULL), *b = peer_net_add(net, "11.2.0.1", NULL);
 *     swarm_dial(a->swarm, &b->address, NULL);
 *     peer_net_run(net, 1000); */
#ifndef DSDN_TESTS_SUPPORT_PEER_NET_H
#define DSDN_TESTS_SUPPORT_PEER_NET_H

#include "adapters/p2p/transport.h"
#include "log/sign.h"
#include "log/source.h"

#include <stdlib.h>

#define PEER_NET_EPOCH_MS UINT64_C(1798761600000)

enum { PEER_NET_WINDOW = 128 << 10 /* bytes under way on one stream, each way */ };

struct peer_host {
    struct peer_net *net;
    struct swarm *swarm; /* NULL while it is down */
    struct swarm_options options;
    struct dsdn_sign_key key;
    struct ip_port address;
    uint64_t ticked_ms, starts;
    struct rate uplink;
    uint32_t senders; /* its streams that have output in this step */
    bool stirred; /* it has had input or a tick since the test cleared this */
    void *user;

    /* Settings. */
    uint32_t side;        /* hosts on different sides do not reach each other; their streams stay open */
    uint32_t uplink_mbit; /* 0: unlimited */
    bool fair;            /* its streams get equal shares of the uplink, as with TCP; otherwise the newest goes first */
    bool deaf;            /* it reads nothing */
    bool drops_calls;     /* as a relay */
};

struct peer_packet {
    struct peer_packet *next;
    uint64_t due_ms;
    size_t len;
    uint8_t bytes[];
};

/* One end of a stream. */
struct peer_end {
    struct peer_end *other;
    struct peer_stream *stream;
    struct peer_host *host;
    struct swarm_peer *peer; /* NULL: closed, or raw */
    bool closed, has_output, connecting;
    uint64_t due_ms; /* of the connection, or of the news that the other end has closed */
    struct peer_packet *first, **last; /* on the way to this end */
    size_t in_flight;
    int64_t credit; /* bytes that it may send, if its host is fair */
    void *path;     /* state of peer_net.send; freed with the stream */
};

struct peer_stream {
    uint32_t index;
    struct peer_end ends[2];
};

struct peer_net {
    uint64_t seed, now_ms;
    struct peer_host **hosts;
    uint32_t host_cnt;
    struct peer_stream **streams; /* oldest first; NULL: it has ended */
    bool *busy;                   /* for each stream; a step skips the others */
    uint32_t stream_cnt, stream_cap, ended_cnt;

    /* Settings. */
    uint32_t latency_ms, step_ms, tick_ms; /* 10, 10 and 100 */
    uint64_t epoch_ms;                     /* the Unix time at now_ms 0 */
    void (*send)(struct peer_net *net, struct peer_end *e); /* another model of links (wide_net.h); may be NULL */
};

static inline void peer_net_run(struct peer_net *net, uint64_t ms);

static inline struct peer_net *peer_net_new(uint64_t seed)
{
    struct peer_net *net = malloc(sizeof *net);
    *net = (struct peer_net){.seed = seed, .now_ms = 1000, .latency_ms = 10, .step_ms = 10, .tick_ms = 100, .epoch_ms = PEER_NET_EPOCH_MS};
    return net;
}

static inline struct peer_end *peer_net_stream(struct peer_net *net, struct peer_host *from)
{
    struct peer_stream *s = calloc(1, sizeof *s);
    for (int i = 0; i < 2; i++) s->ends[i] = (struct peer_end){.other = &s->ends[!i], .stream = s, .last = &s->ends[i].first};
    s->ends[0].host = from;
    if (net->stream_cnt == net->stream_cap) {
        net->stream_cap = 2 * net->stream_cap + 16;
        net->streams = realloc(net->streams, net->stream_cap * sizeof(struct peer_stream *));
        net->busy = realloc(net->busy, net->stream_cap * sizeof *net->busy);
    }
    s->index = net->stream_cnt++;
    net->streams[s->index] = s;
    net->busy[s->index] = true;
    return s->ends;
}

static inline void *peer_net_dial(void *self, struct swarm_peer *peer, const char **why)
{
    struct peer_host *h = self;
    struct peer_end *e = peer_net_stream(h->net, h);
    (void)why;
    e->peer = peer;
    e->connecting = e->other->closed = true;
    e->due_ms = h->net->now_ms + 4 * (uint64_t)h->net->latency_ms;
    return e;
}

static inline void peer_net_flush(void *self, void *link)
{
    const struct peer_host *h = self;
    struct peer_end *e = link;
    e->has_output = h->net->busy[e->stream->index] = true;
}

static inline void peer_net_close(void *self, void *link)
{
    const struct peer_host *h = self;
    struct peer_end *e = link;
    e->peer = NULL;
    e->closed = h->net->busy[e->stream->index] = true;
    e->other->due_ms = h->net->now_ms + h->net->latency_ms;
}

static inline void peer_net_wait(void *self, uint32_t wait_ms)
{
    const struct peer_host *h = self;
    if (wait_ms) peer_net_run(h->net, h->net->step_ms);
}

/* Starts a host that is down, with a new secret. */
static inline void peer_host_start(struct peer_host *h)
{
    const struct swarm_transport transport = {
        .dial = peer_net_dial, .flush = peer_net_flush, .close = peer_net_close, .wait = peer_net_wait, .self = h};
    memcpy(h->options.secret, h->key.public_key, 16);
    dsdn_store64(h->options.secret, ++h->starts);
    if (swarm_new(&h->options, &transport, h->net->now_ms, h->net->epoch_ms + h->net->now_ms, &h->swarm, NULL)) abort();
}

/* As when the process is killed. */
static inline void peer_host_stop(struct peer_host *h)
{
    swarm_free(h->swarm);
    h->swarm = NULL;
}

/* options may be NULL.  The key and the port are filled in, and so is a genesis that is zero. */
static inline struct peer_host *peer_net_add(struct peer_net *net, const char *address, const struct swarm_options *options)
{
    struct peer_host *h = calloc(1, sizeof *h);
    uint8_t seed[32] = {0};
    h->net = net;
    if (options) h->options = *options;
    if (!ip_parse(address, P2P_PORT, &h->address)) abort();
    dsdn_store64(seed, net->seed);
    dsdn_store32(seed + 8, net->host_cnt);
    dsdn_sign_key_from_seed(&h->key, seed);
    memcpy(h->options.key, h->key.public_key, 32);
    if (dsdn_zero32(h->options.genesis)) h->options.genesis[0] = 1;
    h->options.port = h->address.port;
    h->ticked_ms = net->now_ms - net->host_cnt * 10 % 100;
    net->hosts = realloc(net->hosts, (net->host_cnt + 1) * sizeof *net->hosts);
    net->hosts[net->host_cnt++] = h;
    peer_host_start(h);
    return h;
}

static inline void peer_end_accept(struct peer_end *e, struct peer_host *h, const uint8_t key[32], const struct ip_port *from)
{
    e->host = h;
    e->peer = swarm_accept(h->swarm, e, key, from);
    e->closed = !e->peer;
}

/* An inbound stream whose other end is the test: it writes with swarm_input(end->other->peer, ...), and what the swarm sends
 * collects at end->first.  Set end->closed to hang up. */
static inline struct peer_end *peer_net_raw(struct peer_host *to, const uint8_t key[32], const char *from)
{
    struct ip_port address;
    struct peer_end *e = peer_net_stream(to->net, NULL);
    if (!ip_parse(from, 40000, &address)) abort();
    peer_end_accept(e->other, to, key, &address);
    return e;
}

static inline void peer_end_connect(struct peer_net *net, struct peer_end *e)
{
    struct peer_host *to = NULL;
    for (uint32_t i = 0; i < net->host_cnt && !to; i++)
        if (ip_equal(&net->hosts[i]->address, &e->peer->address)) to = net->hosts[i];
    e->due_ms = UINT64_MAX; /* without a response, the swarm's deadline ends it */
    if (!to || to->side != e->host->side) return;
    e->connecting = false;
    if (!to->swarm) {
        swarm_closed(e->peer, "Connection refused");
        return;
    }
    if (e->peer->is_probe && dsdn_equal32(e->peer->key, e->host->key.public_key)) { /* a call to itself through that relay */
        if (!to->drops_calls) swarm_connected(e->peer, e->peer->key);
        return;
    }
    struct ip_port from = e->host->address;
    from.port = 40000;
    peer_end_accept(e->other, to, e->host->key.public_key, &from);
    swarm_connected(e->peer, to->key.public_key);
}

static inline void peer_end_send(struct peer_net *net, struct peer_end *e)
{
    static uint8_t buffer[2 * FRAME_MAX];
    struct peer_end *to = e->other;
    uint64_t bytes_a_second = (uint64_t)e->host->uplink_mbit * 125000;
    const struct rate_limit limit = {bytes_a_second, 1000, bytes_a_second * net->step_ms / 1000};
    bool fair = bytes_a_second && e->host->fair;
    if (fair) e->credit = (e->credit < 0 ? e->credit : 0) + (int64_t)(bytes_a_second * net->step_ms / 1000 / e->host->senders);
    while (e->has_output && to->in_flight < PEER_NET_WINDOW) {
        if (fair ? e->credit <= 0 : bytes_a_second && rate_wait_ms(&e->host->uplink, limit, 0, net->now_ms)) return;
        size_t len = swarm_output(e->peer, buffer, sizeof buffer);
        e->has_output = len;
        if (!len || to->closed) continue;
        e->credit -= (int64_t)len;
        if (bytes_a_second) rate_charge(&e->host->uplink, limit, len, net->now_ms);
        struct peer_packet *p = malloc(sizeof *p + len);
        *p = (struct peer_packet){.due_ms = net->now_ms + net->latency_ms, .len = len};
        memcpy(p->bytes, buffer, len);
        *to->last = p;
        to->last = &p->next;
        to->in_flight += len;
    }
}

static inline void peer_end_pop(struct peer_end *e)
{
    struct peer_packet *p = e->first;
    e->first = p->next;
    if (!e->first) e->last = &e->first;
    e->in_flight -= p->len;
    free(p);
}

static inline void peer_end_receive(struct peer_net *net, struct peer_end *e)
{
    if (e->connecting && net->now_ms >= e->due_ms) peer_end_connect(net, e);
    if (e->connecting || (!e->first && !e->other->closed)) return;
    if (e->host->deaf || (e->other->host && e->other->host->side != e->host->side)) return;
    for (; e->first && net->now_ms >= e->first->due_ms; peer_end_pop(e)) {
        e->host->stirred = true;
        swarm_input(e->peer, (struct dsdn_view){e->first->bytes, e->first->len});
    }
    if (!e->first && e->other->closed && net->now_ms >= e->due_ms) swarm_closed(e->peer, "the peer closed the connection");
}

static inline void peer_stream_free(struct peer_stream *s)
{
    for (int i = 0; i < 2; i++)
        while (s->ends[i].first) peer_end_pop(&s->ends[i]);
    for (int i = 0; i < 2; i++) free(s->ends[i].path);
    free(s);
}

/* An end without a host is a test's, which changes it without notice. */
static inline bool peer_end_is_busy(const struct peer_end *e)
{
    return !e->host || e->closed || e->connecting || e->has_output || e->first;
}

static inline void peer_net_compact(struct peer_net *net)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < net->stream_cnt; i++) {
        if (!net->streams[i]) continue;
        net->busy[kept] = net->busy[i];
        net->streams[kept] = net->streams[i];
        net->streams[kept]->index = kept;
        kept++;
    }
    net->stream_cnt = kept;
    net->ended_cnt = 0;
}

/* The newest busy stream before *at, which is moved there; NULL: none. */
static inline struct peer_stream *peer_net_next_busy(const struct peer_net *net, uint32_t *at)
{
    const bool *found = *at ? memrchr(net->busy, true, *at) : NULL;
    return found ? net->streams[*at = (uint32_t)(found - net->busy)] : NULL;
}

static inline void peer_net_step(struct peer_net *net)
{
    struct peer_stream *s;
    for (uint32_t i = 0; i < net->host_cnt; i++)
        if (net->hosts[i]->swarm) swarm_set_time(net->hosts[i]->swarm, net->now_ms, net->epoch_ms + net->now_ms);
    for (uint32_t at = net->stream_cnt; (s = peer_net_next_busy(net, &at));)
        for (struct peer_end *e = s->ends; e < s->ends + 2; e++)
            if (e->peer) peer_end_receive(net, e);
    for (uint32_t i = 0; i < net->host_cnt; i++) {
        struct peer_host *h = net->hosts[i];
        if (!h->swarm || net->now_ms - h->ticked_ms < net->tick_ms) continue;
        h->ticked_ms = net->now_ms;
        h->stirred = true;
        swarm_tick(h->swarm);
    }
    for (uint32_t i = 0; i < net->host_cnt; i++) net->hosts[i]->senders = 0;
    for (uint32_t at = net->stream_cnt; (s = peer_net_next_busy(net, &at));)
        for (struct peer_end *e = s->ends; e < s->ends + 2; e++)
            if (e->peer && e->has_output) e->host->senders++;
    for (uint32_t at = net->stream_cnt; (s = peer_net_next_busy(net, &at));) {
        for (struct peer_end *e = s->ends; e < s->ends + 2; e++)
            if (e->peer && e->has_output && !e->connecting) (net->send ? net->send : peer_end_send)(net, e);
        bool ended = s->ends[0].closed && s->ends[1].closed;
        net->busy[at] = !ended && (peer_end_is_busy(&s->ends[0]) || peer_end_is_busy(&s->ends[1]));
        if (!ended) continue;
        peer_stream_free(s);
        net->streams[at] = NULL;
        net->ended_cnt++;
    }
    if (net->ended_cnt > net->stream_cnt / 2) peer_net_compact(net);
}

static inline void peer_net_run(struct peer_net *net, uint64_t ms)
{
    for (uint64_t end_ms = net->now_ms + ms; net->now_ms < end_ms;) {
        net->now_ms += net->step_ms;
        peer_net_step(net);
    }
}

/* Links two hosts, and returns b as a sees it; NULL if the link did not come up. */
static inline struct swarm_peer *peer_net_link(struct peer_host *a, struct peer_host *b)
{
    (void)swarm_dial(a->swarm, &b->address, NULL);
    peer_net_run(a->net, 8 * (uint64_t)(a->net->latency_ms + a->net->step_ms));
    return swarm_find(a->swarm, b->key.public_key);
}

/* Protocols that were added to the swarms are removed, so their objects must still exist. */
static inline void peer_net_free(struct peer_net *net)
{
    for (uint32_t i = 0; i < net->host_cnt; i++) peer_host_stop(net->hosts[i]);
    for (uint32_t i = 0; i < net->host_cnt; i++) free(net->hosts[i]);
    for (uint32_t i = 0; i < net->stream_cnt; i++)
        if (net->streams[i]) peer_stream_free(net->streams[i]);
    free(net->streams);
    free(net->busy);
    free(net->hosts);
    free(net);
}

#endif
