/* swarm_receive.c: bytes become frames, frames become messages, and messages reach their protocol. */
#include "adapters/p2p/swarm_private.h"

#include <stdio.h>

enum { BUSY_MS = 1000, STATUS_BODY_MAX = 4, MESSAGE_COST = 1024 /* counts as so many ignored bytes */ };

/* Of one link.  Responses to our own requests are not counted. */
static const struct rate_limit message_rate = {200, 1000, 1000}, byte_rate = {2 << 20, 1000, 4 << 20};
/* The burst has room for late responses to all open requests. */
static const struct rate_limit ignored_rate = {2 << 20, 1000, 32 << 20};
static const struct dsdn_view nothing = {NULL, 0};

static void release(struct link *l, struct incoming_message *m)
{
    if (!m->first.response) l->swarm->unfinished -= m->bytes.len;
    dsdn_buffer_free(&m->bytes);
    *m = (struct incoming_message){.open = false};
}

void link_drop_input(struct link *l)
{
    for (enum lane lane = LANE_CONTROL; lane < LANE_CNT; lane++) release(l, &l->in[lane]);
    if (l->history.request) l->swarm->waiting_cnt--;
    l->history.request = 0;
}

/* ---- rates ---- */

/* A stranger can change its key at will.  0: the link is exempt. */
static uint64_t sender_of(const struct link *l)
{
    uint64_t host = ip_host(&l->peer.address);
    if (l->peer.outbound || ip_scope(&l->peer.address) == IP_LOOPBACK) return 0;
    return l->peer.standing.role == ROLE_NONE ? swarm_hash(l->swarm, &host, sizeof host) : swarm_hash(l->swarm, l->peer.key, 32);
}

void link_leave_rates(const struct link *l)
{
    uint64_t sender = sender_of(l);
    struct departed *d = &l->swarm->departed[sender % DEPARTED];
    if (!sender) return;
    if (d->sender != sender) *d = (struct departed){.sender = sender};
    rate_merge(&d->rates.messages, l->rates.messages);
    rate_merge(&d->rates.bytes, l->rates.bytes);
    rate_merge(&d->rates.ignored, l->rates.ignored);
}

void link_inherit_rates(struct link *l)
{
    uint64_t sender = sender_of(l);
    const struct departed *d = &l->swarm->departed[sender % DEPARTED];
    if (d->sender == sender) l->rates = d->rates;
}

/* Reading what is then thrown away costs time too. */
static void ignore(struct link *l, const struct incoming_message *in)
{
    if (!rate_take(&l->rates.ignored, ignored_rate, MESSAGE_COST + in->len, l->swarm->now_ms))
        link_end(l, BYE_MALFORMED, "it sends far more than the limits allow");
}

/* ---- delivering ---- */

static void dispatch(struct link *l, const struct swarm_message *m)
{
    const struct swarm *s = l->swarm;
    uint8_t owner = s->owners[m->kind];
    if (s->kinds[m->kind] && owner == PROTOCOLS_MAX)
        link_message(l, m);
    else if (s->kinds[m->kind] && link_is_heard(l, s->protocols[owner].protocol) && s->protocols[owner].protocol->message)
        s->protocols[owner].protocol->message(s->protocols[owner].self, &l->peer, m);
    else
        swarm_respond(&l->peer, m->kind, m->request, SWARM_UNSUPPORTED, nothing);
}

/* The link whose request has waited longest, among those that have taken their last response and whose budget is not spent. */
static struct link *next_to_serve(struct swarm *s)
{
    struct link *best = NULL;
    for (struct link *l = s->links; l; l = l->next) {
        if (!l->history.request || l->state != LINK_UP || l->queued >= CONGESTED_BYTES) continue;
        if (rate_wait_ms(&s->served[l->peer.standing.role != ROLE_NONE], swarm_serve_limit(s), 0, s->now_ms)) continue;
        if (!best || l->history.turn < best->history.turn) best = l;
    }
    return best;
}

void swarm_serve_history(struct swarm *s)
{
    for (struct link *l; s->waiting_cnt && (l = next_to_serve(s));) {
        const struct swarm_message m = {l->history.kind, l->history.request, {l->history.body, l->history.len}};
        l->history.request = 0;
        s->waiting_cnt--;
        dispatch(l, &m);
    }
}

static void queue_history(struct link *l, const struct swarm_message *m)
{
    if (l->history.request || !m->request) {
        swarm_respond_busy(&l->peer, m->kind, m->request, BUSY_MS);
        return;
    }
    l->history.request = m->request;
    l->history.kind = m->kind;
    l->history.len = (uint32_t)m->body.len;
    if (m->body.len) memcpy(l->history.body, m->body.bytes, m->body.len);
    l->history.turn = ++l->swarm->turns;
    l->swarm->waiting_cnt++;
    swarm_serve_history(l->swarm);
}

static void deliver_response(struct link *l, const struct frame *f, struct dsdn_view body)
{
    struct open_request *request = link_find_request(l, f->kind, f->request);
    if (!request) return; /* it timed out */
    if (!body.len) {
        link_end(l, BYE_MALFORMED, "a response has no status");
        return;
    }
    enum swarm_status status = body.bytes[0] <= SWARM_REFUSED ? (enum swarm_status)body.bytes[0] : SWARM_REFUSED;
    link_finish_request(l, request, status, (struct dsdn_view){body.bytes + 1, body.len - 1});
}

static void deliver(struct link *l, const struct incoming_message *in, struct dsdn_view body)
{
    const struct swarm *s = l->swarm;
    const struct swarm_kind *k = s->kinds[in->first.kind];
    const struct swarm_message m = {in->first.kind, in->first.request, body};
    if (in->first.response) {
        if (in->discarded)
            ignore(l, in);
        else
            deliver_response(l, &in->first, body);
    } else if (m.kind == KIND_BYE || (m.kind == KIND_HELLO && l->state == LINK_GREETING)) {
        link_message(l, &m);
    } else if (!rate_take(&l->rates.messages, message_rate, 1, s->now_ms) || !rate_take(&l->rates.bytes, byte_rate, in->len, s->now_ms)) {
        ignore(l, in);
        swarm_respond_busy(&l->peer, m.kind, m.request, BUSY_MS);
    } else if (in->discarded) {
        swarm_respond(&l->peer, m.kind, m.request, SWARM_UNSUPPORTED, nothing);
    } else if (k && k->history) {
        queue_history(l, &m);
    } else if (m.request && k && k->lane == LANE_BULK && l->queued >= CONGESTED_BYTES) {
        swarm_respond_busy(&l->peer, m.kind, m.request, BUSY_MS);
    } else {
        dispatch(l, &m);
    }
}

/* ---- assembling ---- */

static void begin_message(struct link *l, struct incoming_message *m)
{
    static const uint32_t lane_max[LANE_CNT] = {CONTROL_MAX, GOSSIP_MAX, BULK_MAX};
    const struct frame *f = &l->frame;
    const struct swarm_kind *k = l->swarm->kinds[f->kind];
    *m = (struct incoming_message){.first = *f, .max = lane_max[f->lane], .since_ms = l->swarm->now_ms};
    m->discarded = !k || (f->response && !link_find_request(l, f->kind, f->request));
    if (m->discarded) return;
    uint32_t max = !f->response ? k->message_max : 1 + (k->response_max > STATUS_BODY_MAX ? k->response_max : STATUS_BODY_MAX);
    if (max < m->max) m->max = max;
}

static void begin_frame(struct link *l)
{
    char text[SWARM_TEXT_CAP];
    const struct frame *f = &l->frame;
    const char *wrong = frame_decode(l->head, &l->frame);
    if (!wrong && l->state == LINK_GREETING && (f->response || (f->kind != KIND_HELLO && f->kind != KIND_BYE)))
        wrong = "the first message is not HELLO";
    if (!wrong) {
        struct incoming_message *m = &l->in[f->lane];
        if (!m->open) begin_message(l, m);
        m->open = true;
        m->len += f->len;
        l->left = f->len;
        if (f->kind != m->first.kind || f->request != m->first.request || f->response != m->first.response) {
            wrong = "a frame does not continue the message in its lane";
        } else if (m->len > m->max) {
            (void)snprintf(text, sizeof text, "a message of kind %u is longer than %u bytes", f->kind, m->max);
            wrong = text;
        }
    }
    if (wrong) link_end(l, l->state == LINK_UP ? BYE_MALFORMED : BYE_INVALID_HANDSHAKE, wrong);
}

/* Whoever has been sending one message for longest gives way, so that slow senders cannot keep the others out. */
static void make_room(struct swarm *s)
{
    while (s->unfinished > UNFINISHED_MAX) {
        struct link *slowest = NULL;
        uint64_t since_ms = UINT64_MAX;
        for (struct link *l = s->links; l; l = l->next)
            for (const struct incoming_message *m = l->in; m < l->in + LANE_CNT; m++)
                if (m->bytes.len && !m->first.response && m->since_ms < since_ms) slowest = l, since_ms = m->since_ms;
        if (!slowest) return;
        link_end(slowest, BYE_TIMEOUT, "unfinished messages take too much memory");
        link_drop_input(slowest);
    }
}

static void take_body(struct link *l, struct dsdn_view piece)
{
    struct incoming_message *m = &l->in[l->frame.lane];
    l->left -= (uint32_t)piece.len;
    bool complete = !l->left && !l->frame.more;
    if (!l->left) l->head_len = 0;
    if (!m->discarded && (!complete || m->bytes.len)) { /* a message that arrives in one piece is not copied */
        if (piece.len && dsdn_buffer_add(&m->bytes, piece.bytes, piece.len, NULL)) {
            link_end(l, BYE_SHUTDOWN, "out of memory");
            return;
        }
        if (!m->first.response) l->swarm->unfinished += piece.len;
        piece = (struct dsdn_view){m->bytes.bytes, m->bytes.len};
    }
    if (!complete) {
        make_room(l->swarm);
        return;
    }
    deliver(l, m, piece);
    release(l, m);
}

void swarm_input(struct swarm_peer *peer, struct dsdn_view bytes)
{
    struct link *l = link_of(peer);
    const uint8_t *at = bytes.bytes, *end = at + bytes.len;
    peer->received += bytes.len;
    l->swarm->counters.received += bytes.len;
    l->heard_ms = l->swarm->now_ms;
    while (at < end && link_is_open(l)) {
        if (l->head_len < FRAME_HEAD_LEN) {
            l->head[l->head_len++] = *at++;
            if (l->head_len < FRAME_HEAD_LEN) continue;
            begin_frame(l);
            if (!link_is_open(l)) return;
        }
        size_t len = (size_t)(end - at) < l->left ? (size_t)(end - at) : l->left;
        take_body(l, (struct dsdn_view){at, len});
        at += len;
    }
}
