#include "adapters/p2p/heights_private.h"

#include <stdlib.h>

enum { ANNOUNCE_GAP_MS = 50, SPAN_LEN = 16, LARGE_BYTES = 64 << 10, UNTOLD_MAX = 2 << 20, TURN_MS = 500, DEBT_MS = 2000 };
enum { INVITED_PER_TAKER = 8 }; /* most neighbours that are told of a height are already fetching it elsewhere */

/* ---- announcing ---- */

static void tell(struct heights *h, struct swarm_peer *peer)
{
    struct heights_peer *p = heights_peer_of(peer);
    uint8_t body[HEIGHTS_SPANS_MAX * SPAN_LEN];
    size_t len = 0;
    if (!p->owes_spans && !p->owes_last) return;
    for (uint32_t i = 0; p->owes_spans && i < h->status.span_cnt; i++, len += SPAN_LEN) {
        dsdn_store64(body + len, h->status.spans[i].first);
        dsdn_store64(body + len + 8, h->status.spans[i].last);
    }
    if (!p->owes_spans) {
        dsdn_store64(body, h->status.spans[0].last);
        len = 8;
    }
    p->untold_bytes = 0;
    p->told_ms = swarm_now(h->swarm);
    if (swarm_send(peer, KIND_SPANS, (struct dsdn_view){body, len}))
        p->owes_spans = p->owes_last = false;
    else
        h->owes = true;
}

static struct rate_limit relay_limit(const struct heights *h)
{
    uint32_t mbit = swarm_options(h->swarm)->serve_mbit;
    uint64_t bytes = (uint64_t)(mbit > SWARM_SERVE_MBIT ? mbit : SWARM_SERVE_MBIT) * 125000;
    return (struct rate_limit){bytes, 1000, bytes / 10};
}

void heights_charge_relay(struct heights *h, size_t bytes)
{
    uint64_t now_ms = swarm_now(h->swarm);
    if (rate_wait_ms(&h->relayed, relay_limit(h), 0, now_ms) < DEBT_MS) rate_charge(&h->relayed, relay_limit(h), bytes, now_ms);
}

static struct swarm_peer *longest_untold(const struct heights *h)
{
    struct swarm_peer *next = NULL;
    for (struct swarm_peer *peer = swarm_next(h->swarm, NULL); peer; peer = swarm_next(h->swarm, peer))
        if (heights_peer_of(peer)->untold_bytes && (!next || heights_peer_of(peer)->told_ms < heights_peer_of(next)->told_ms)) next = peer;
    return next;
}

/* If all neighbours fetched a large height at once, none would have it before the last.  So inbound peers are told in turn, and
 * meanwhile the first ones pass it on.  Peers that use up the rate cannot stop the turns. */
static void invite(struct heights *h)
{
    uint64_t now_ms = swarm_now(h->swarm);
    struct swarm_peer *peer;
    while ((peer = longest_untold(h)) && (now_ms - h->invited_ms >= TURN_MS || !rate_wait_ms(&h->relayed, relay_limit(h), 0, now_ms))) {
        heights_charge_relay(h, heights_peer_of(peer)->untold_bytes / INVITED_PER_TAKER);
        h->invited_ms = now_ms;
        tell(h, peer);
    }
    h->owes |= peer != NULL;
}

static void tell_all(struct heights *h)
{
    if (!h->owes || swarm_now(h->swarm) - h->announced_ms < ANNOUNCE_GAP_MS) return;
    h->owes = false;
    h->announced_ms = swarm_now(h->swarm);
    for (struct swarm_peer *peer = swarm_next(h->swarm, NULL); peer; peer = swarm_next(h->swarm, peer)) {
        const struct heights_peer *p = heights_peer_of(peer);
        if (claimed_last(p) >= h->status.spans[0].last || p->untold_bytes < LARGE_BYTES) {
            tell(h, peer);
        } else if (peer->outbound) {
            heights_charge_relay(h, p->untold_bytes / INVITED_PER_TAKER);
            tell(h, peer);
        }
    }
    invite(h);
}

/* The spans of both stores, joined where they touch or overlap, up to the announced step. */
static uint32_t collect_spans(const struct heights *h, struct height_span out[HEIGHTS_SPANS_MAX])
{
    struct height_span all[2 * HEIGHTS_SPANS_MAX];
    const struct proof_store *store = h->options.store, *spare = h->options.spare;
    uint32_t cnt = store ? store->ops->spans(store, all, HEIGHTS_SPANS_MAX) : 0, kept = 0;
    if (spare) cnt += spare->ops->spans(spare, all + cnt, HEIGHTS_SPANS_MAX);
    while (cnt) {
        uint32_t newest = 0;
        for (uint32_t i = 1; i < cnt; i++)
            if (all[i].last > all[newest].last) newest = i;
        struct height_span span = all[newest];
        all[newest] = all[--cnt];
        if (span.last > h->announced.height) span.last = h->announced.height;
        if (span.first > span.last) continue;
        if (kept && span.last + 1 >= out[kept - 1].first)
            out[kept - 1].first = span.first < out[kept - 1].first ? span.first : out[kept - 1].first;
        else if (kept < HEIGHTS_SPANS_MAX)
            out[kept++] = span;
    }
    return kept;
}

void heights_announce(struct heights *h)
{
    struct height_span spans[HEIGHTS_SPANS_MAX] = {{0, 0}};
    struct heights_status *s = &h->status;
    uint32_t cnt = collect_spans(h, spans);
    bool grown = spans[0].last != s->spans[0].last;
    s->spans[0].last = spans[0].last;
    bool changed = cnt != s->span_cnt || memcmp(spans, s->spans, sizeof spans) != 0;
    if (!grown && !changed) return;
    memcpy(s->spans, spans, sizeof spans);
    s->span_cnt = cnt;
    if (!h->swarm) return;
    for (struct swarm_peer *peer = swarm_next(h->swarm, NULL); peer; peer = swarm_next(h->swarm, peer)) {
        struct heights_peer *p = heights_peer_of(peer);
        p->owes_spans |= changed;
        p->owes_last = true;
        p->untold_bytes = (uint32_t)(p->untold_bytes + h->new_bytes < UNTOLD_MAX ? p->untold_bytes + h->new_bytes : UNTOLD_MAX);
    }
    h->new_bytes = 0;
    h->owes = true;
    tell_all(h);
}

/* ---- what peers announce ---- */

static bool read_spans(struct heights_peer *p, struct dsdn_view body)
{
    if (body.len == 8) {
        if (!p->span_cnt) return false;
        p->spans[0].last = dsdn_load64(body.bytes);
    } else {
        if (body.len % SPAN_LEN) return false;
        p->span_cnt = (uint32_t)(body.len / SPAN_LEN);
        for (size_t i = 0; i < p->span_cnt; i++)
            p->spans[i] = (struct height_span){dsdn_load64(body.bytes + i * SPAN_LEN), dsdn_load64(body.bytes + i * SPAN_LEN + 8)};
    }
    uint64_t limit = INT64_MAX;
    for (const struct height_span *s = p->spans; s < p->spans + p->span_cnt; limit = s++->first)
        if (!s->first || s->first > s->last || s->last >= limit) return false;
    return true;
}

static void take_spans(struct heights *h, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct heights_peer *p = heights_peer_of(peer);
    swarm_respond(peer, m->kind, m->request, SWARM_REFUSED, (struct dsdn_view){NULL, 0});
    if (!read_spans(p, m->body)) {
        p->span_cnt = 0;
        swarm_disconnect(peer, BYE_MALFORMED, "its spans of heights are invalid");
        return;
    }
    if (!p->has_told) p->recent_from = claimed_last(p) + 1;
    p->has_told = true;
    /* Most announcements repeat what the reader has. */
    const struct peer_reader *r = h->reader;
    if (r && (!r->current || claimed_last(p) >= r->next)) peer_reader_run(h->reader);
}

const struct height_span *claimed_span(const struct heights_peer *p, uint64_t height)
{
    for (const struct height_span *s = p->spans; s < p->spans + p->span_cnt; s++)
        if (height >= s->first && height <= s->last) return s;
    return NULL;
}

uint64_t heights_claimed_by(const struct swarm_peer *peer)
{
    const struct heights_peer *p = heights_peer_of(peer);
    return p ? claimed_last(p) : 0;
}

/* ---- the protocol ---- */

static void on_up(void *self, struct swarm_peer *peer)
{
    struct heights *h = self;
    struct heights_peer *p = heights_peer_of(peer);
    p->free_height = h->status.spans[0].last + 1;
    p->owes_spans = true;
    tell(h, peer);
}

static void on_down(void *self, struct swarm_peer *peer)
{
    (void)self;
    fetch_end(heights_peer_of(peer));
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    if (m->kind == KIND_SPANS)
        take_spans(self, peer, m);
    else if (m->request)
        heights_serve(self, peer, m);
}

/* New heights come first, whichever reader has left the peer idle. */
static void run_readers(const struct heights *h)
{
    if (h->reader) peer_reader_run(h->reader);
    if (h->past && !h->past_sources.node_leads) peer_reader_run(h->past);
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *response)
{
    const struct heights *h = self;
    struct peer_reader *r = heights_peer_of(peer)->transfer.for_past ? h->past : h->reader;
    if (r)
        fetch_response(r, peer, response);
    else
        fetch_end(heights_peer_of(peer));
    run_readers(h);
}

static void on_tick(void *self)
{
    struct heights *h = self;
    keep_tick(h);
    tell_all(h);
    if (h->reader) fetch_tick(h->reader);
    if (h->past) fetch_tick(h->past);
    run_readers(h);
}

static const struct swarm_kind kinds[] = {
    {KIND_SPANS, LANE_CONTROL, HEIGHTS_SPANS_MAX * SPAN_LEN, 0, false},
    {KIND_RECENT, LANE_BULK, REQUEST_LEN, RESPONSE_MAX, false},
    {KIND_PROOFS, LANE_BULK, REQUEST_LEN, RESPONSE_MAX, true},
    {KIND_HEADERS, LANE_BULK, REQUEST_LEN, RESPONSE_MAX, true},
    {KIND_STEP, LANE_BULK, REQUEST_LEN, DSDN_STEP_MAX, true},
    {KIND_PACKED, LANE_BULK, REQUEST_LEN, RESPONSE_MAX, true},
    {0, LANE_CONTROL, 0, 0, false},
};

const struct swarm_protocol heights_protocol = {.kinds = kinds,
                                                .peer_size = sizeof(struct heights_peer),
                                                .up = on_up,
                                                .down = on_down,
                                                .message = on_message,
                                                .response = on_response,
                                                .tick = on_tick};

int heights_new(struct swarm *s, const struct heights_options *options, struct heights **heights, struct dsdn_error *error)
{
    struct heights *h = *heights = calloc(1, sizeof *h);
    if (!h) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to exchange heights with peers");
    h->swarm = s;
    h->options = *options;
    keep_open(h);
    h->status.span_cnt = collect_spans(h, h->status.spans);
    int rc = s ? swarm_add(s, &heights_protocol, h, error) : DSDN_OK;
    if (!rc) return DSDN_OK;
    heights_free(h);
    *heights = NULL;
    return rc;
}

void heights_free(struct heights *h)
{
    if (!h) return;
    swarm_remove(h->swarm, &heights_protocol);
    copies_close(h, READER_NEW, true);
    copies_close(h, READER_PAST, true);
    keep_close(h);
    dsdn_buffer_free(&h->stored.bytes);
    dsdn_buffer_free(&h->announced.bytes);
    dsdn_buffer_free(&h->candidate.bytes);
    free(h);
}

void heights_accept_expired(struct heights *h)
{
    h->accepts_expired = true;
}

void heights_await_node(struct heights *h)
{
    h->awaits_node = true;
}

void heights_prefer_checkpoint(struct heights *h, bool on)
{
    h->prefers_checkpoint = on;
}

void heights_prefer_others(struct heights *h, bool on)
{
    h->prefers_others = on;
}

bool heights_recall_expired(struct heights *h, uint64_t expired_to, uint64_t pin_height)
{
    if (expired_to > h->reader->top) expired_to = h->reader->top;
    h->status.expired_to = pin_height < expired_to ? expired_to : 0;
    return h->status.expired_to != 0;
}

void heights_status(const struct heights *h, struct heights_status *out)
{
    const struct peer_reader *r = h->reader;
    *out = h->status;
    out->newest = (struct dsdn_origin){.height = h->announced.height, .time_ms = h->announced.time_ms};
    memcpy(out->newest.hash, h->announced.hash, 32);
    if (!r || (r->beside_node && !h->others_lead)) return;
    out->from_peers = true;
    out->current = r->current && r->next > r->top;
    out->expired = had_expired(r);
    if ((uint64_t)r->light.height <= out->newest.height) return;
    out->newest = (struct dsdn_origin){.height = (uint64_t)r->light.height, .time_ms = dsdn_celestia_time_ms(r->light.time)};
    memcpy(out->newest.hash, r->light.hash, 32);
}
