/* swarm_send.c: the queues of a link, and its open requests. */
#include "adapters/p2p/swarm_budget.h"
#include "adapters/p2p/swarm_private.h"

#include <stdlib.h>

enum { RETRY_MAX_MS = 60000 };

static const struct dsdn_view nothing = {NULL, 0};

/* status: NULL unless it is a response. */
static bool enqueue(struct link *l, struct frame frame, const uint8_t *status, struct dsdn_view body)
{
    size_t len = body.len + (status != NULL);
    struct outgoing_message *m = malloc(sizeof *m + len);
    if (!m) return false;
    *m = (struct outgoing_message){.frame = frame, .len = (uint32_t)len};
    if (status) m->bytes[0] = *status;
    if (body.len) memcpy(m->bytes + (status != NULL), body.bytes, body.len);
    if (l->first[frame.lane])
        l->last[frame.lane]->next = m;
    else
        l->first[frame.lane] = m;
    l->last[frame.lane] = m;
    if (!l->queued) l->drained_ms = l->swarm->now_ms;
    l->queued += sizeof *m + len;
    l->lane_queued[frame.lane] += sizeof *m + len;
    l->swarm->transport.flush(l->swarm->transport.self, l->transport);
    return true;
}

static bool start_message(struct link *l, uint8_t kind, uint32_t request, struct dsdn_view body)
{
    const struct swarm_kind *k = l->swarm->kinds[kind];
    if (!k || body.len > k->message_max || (kind == KIND_HELLO ? !link_is_open(l) : l->state != LINK_UP)) return false;
    /* A long response in the bulk lane must not hold up announcements, so the lanes above it have room beyond one. */
    if (l->queued >= CONGESTED_BYTES + (k->lane != LANE_BULK && l->first[LANE_BULK] ? l->first[LANE_BULK]->len : 0)) return false;
    return enqueue(l, (struct frame){.kind = kind, .lane = k->lane, .request = request}, NULL, body);
}

bool swarm_send(struct swarm_peer *peer, uint8_t kind, struct dsdn_view body)
{
    return start_message(link_of(peer), kind, 0, body);
}

size_t swarm_queued(const struct swarm_peer *peer, enum lane lane)
{
    return link_of(peer)->lane_queued[lane];
}

bool swarm_request(struct swarm_peer *peer, uint8_t kind, struct dsdn_view body, uint32_t timeout_ms, uint64_t tag)
{
    struct link *l = link_of(peer);
    if (l->request_cnt >= SWARM_REQUESTS_MAX) return false;
    if (!++l->last_number) l->last_number = 1;
    if (!start_message(l, kind, l->last_number, body)) return false;
    struct open_request *r = l->requests;
    while (r->number) r++;
    *r = (struct open_request){l->last_number, kind, tag, l->swarm->now_ms + timeout_ms};
    l->request_cnt++;
    return true;
}

struct rate_limit swarm_serve_limit(const struct swarm *s)
{
    uint64_t bytes = (uint64_t)s->options.serve_mbit * 125000;
    return (struct rate_limit){bytes, 1000, bytes};
}

void swarm_charge_history(struct swarm_peer *peer, size_t bytes)
{
    struct swarm *s = link_of(peer)->swarm;
    rate_charge(&s->served[peer->standing.role != ROLE_NONE], swarm_serve_limit(s), bytes, s->now_ms);
}

void swarm_respond(struct swarm_peer *peer, uint8_t kind, uint32_t request, enum swarm_status status, struct dsdn_view body)
{
    struct link *l = link_of(peer);
    struct swarm *s = l->swarm;
    const struct swarm_kind *k = s->kinds[kind];
    const uint8_t code = (uint8_t)status;
    if (l->state != LINK_UP || !request) return;
    if (k && k->history) swarm_charge_history(peer, body.len);
    if (l->queued + body.len > QUEUE_MAX)
        link_end(l, BYE_TIMEOUT, "it sends requests and does not read the responses");
    else
        (void)enqueue(l, (struct frame){.kind = kind, .lane = k ? k->lane : LANE_CONTROL, .response = true, .request = request},
                      &code, body);
}

void swarm_respond_busy(struct swarm_peer *peer, uint8_t kind, uint32_t request, uint32_t retry_ms)
{
    uint8_t body[4];
    dsdn_store32(body, retry_ms);
    swarm_respond(peer, kind, request, SWARM_BUSY, (struct dsdn_view){body, sizeof body});
}

struct open_request *link_find_request(struct link *l, uint8_t kind, uint32_t number)
{
    for (uint32_t i = 0; i < SWARM_REQUESTS_MAX; i++)
        if (l->requests[i].number == number && l->requests[i].kind == kind) return &l->requests[i];
    return NULL;
}

void link_finish_request(struct link *l, struct open_request *request, enum swarm_status status, struct dsdn_view body)
{
    const struct swarm *s = l->swarm;
    const struct open_request was = *request;
    struct swarm_response r = {.kind = was.kind, .tag = was.tag, .status = status, .body = body};
    uint8_t owner = s->owners[was.kind];
    request->number = 0;
    l->request_cnt--;
    if (status == SWARM_BUSY) {
        uint32_t asked_ms = body.len >= 4 ? dsdn_load32(body.bytes) : 1000;
        r.retry_ms = asked_ms < RETRY_MAX_MS ? asked_ms : RETRY_MAX_MS;
        r.body = nothing;
    }
    if (owner == PROTOCOLS_MAX) {
        if (status == SWARM_OK) link_response(l, &was);
    } else if (s->protocols[owner].protocol->response) {
        s->protocols[owner].protocol->response(s->protocols[owner].self, &l->peer, &r);
    }
}

static size_t output_frame(struct link *l, enum lane lane, uint8_t *out, size_t cap)
{
    struct outgoing_message *m = l->first[lane];
    m->frame.more = m->len - m->done > FRAME_BODY_MAX;
    m->frame.len = (uint16_t)(m->frame.more ? FRAME_BODY_MAX : m->len - m->done);
    size_t body_len = m->frame.len;
    if (cap < FRAME_HEAD_LEN + body_len) return 0;
    frame_encode(&m->frame, out);
    memcpy(out + FRAME_HEAD_LEN, m->bytes + m->done, body_len);
    m->done += m->frame.len;
    if (!m->frame.more) {
        l->first[lane] = m->next;
        l->queued -= sizeof *m + m->len;
        l->lane_queued[lane] -= sizeof *m + m->len;
        free(m);
    }
    return FRAME_HEAD_LEN + body_len;
}

static size_t output_bye(struct link *l, uint8_t *out, size_t cap)
{
    size_t len = 1 + strlen(l->end.text);
    if (cap < FRAME_HEAD_LEN + len) return 0;
    frame_encode(&(struct frame){.len = (uint16_t)len, .kind = KIND_BYE}, out);
    out[FRAME_HEAD_LEN] = (uint8_t)l->end.reason;
    memcpy(out + FRAME_HEAD_LEN + 1, l->end.text, len - 1);
    l->owes_bye = false;
    return FRAME_HEAD_LEN + len;
}

size_t swarm_output(struct swarm_peer *peer, uint8_t *out, size_t cap)
{
    struct link *l = link_of(peer);
    size_t len = 0, added = 1;
    for (enum lane lane = LANE_CONTROL; lane < LANE_CNT && added; lane++)
        while (l->first[lane] && (added = output_frame(l, lane, out + len, cap - len))) len += added;
    if (l->owes_bye && !l->queued) len += output_bye(l, out + len, cap - len);
    if (len) l->drained_ms = l->swarm->now_ms;
    peer->sent += len;
    l->swarm->counters.sent += len;
    return len;
}

void link_drop_output(struct link *l)
{
    for (enum lane lane = LANE_CONTROL; lane < LANE_CNT; lane++)
        for (struct outgoing_message *m; (m = l->first[lane]); free(m)) l->first[lane] = m->next;
    l->queued = 0;
    memset(l->lane_queued, 0, sizeof l->lane_queued);
}
