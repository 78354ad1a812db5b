#include "adapters/p2p/certified.h"

#include <stdlib.h>

enum {
    RUN_LEN = 48,
    REQUEST_LEN = 12,
    PIECE_MS = 15000,
    HEDGE_MS = 300, /* and three round trips */
    RTT_MAX_MS = 1000,
    PAUSE_MS = 1000,
    FAILURES_MAX = 6, /* each doubles the pause, and the distance that is searched for a fork */
    QUEUE_BLOBS = 64,
    QUEUE_BYTES = 2 << 20,
    FORK_AHEAD = 16,
    IDENTIFYING_BYTES = 4 + DSDN_CERTIFICATE_MAX + DSDN_BATCH_FIXED_LEN,
};

#define NOTHING UINT64_MAX

struct arrived {
    struct arrived *next;
    uint64_t sequence;
    struct dsdn_buffer blob;
};

struct certified_peer {
    struct certified_run run;
    bool heard, owed, compared;
    uint32_t failures;
    uint64_t retry_ms;
    uint64_t tried; /* it has sent the batches below this one */

    bool downloading, asked;
    bool abandoned; /* the open request is of an earlier download */
    bool forked; /* its batches are fetched although the log has others in their place */
    uint64_t sequence;
    uint32_t total;
    struct dsdn_buffer blob;
    struct arrived *first, *last;
    size_t queued_cnt, queued_bytes;

    /* What it is fetching from us. */
    uint64_t served_mark;
    uint32_t served_bytes;
};

static struct certified_peer *state_of(const struct swarm_peer *peer)
{
    return swarm_state(peer, &certified_protocol);
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* ---- serving ---- */

static void announce(struct certified *c, struct swarm_peer *peer)
{
    uint8_t body[RUN_LEN];
    dsdn_store64(body, c->log.run.from);
    dsdn_store64(body + 8, c->log.run.next);
    memcpy(body + 16, c->log.run.hash, 32);
    state_of(peer)->owed = c->has_log && !swarm_send(peer, KIND_CERTIFIED, (struct dsdn_view){body, sizeof body});
    c->lacking |= state_of(peer)->owed;
}

/* Pieces are served in order, so that nobody has a large batch read again and again for its last byte.  The mark ensures that they
 * are pieces of one blob, even after a rollback. */
static void serve(const struct certified *c, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct certified_peer *p = state_of(peer);
    struct dsdn_buffer blob = {NULL, 0, 0};
    uint64_t sequence = dsdn_load64(m->body.bytes);
    uint32_t offset = dsdn_load32(m->body.bytes + 8), expected = p->served_bytes;
    bool found = c->has_log && sequence >= c->log.run.from && sequence < c->log.run.next && (!offset || offset == expected) &&
                 c->blob(c->self, sequence, &blob) && offset < blob.len && !dsdn_buffer_reserve(&blob, blob.len + 4, NULL);
    uint64_t mark = found ? swarm_hash(c->swarm, blob.bytes, blob.len < IDENTIFYING_BYTES ? blob.len : IDENTIFYING_BYTES) : 0;
    p->served_bytes = 0;
    if (found && (!offset || mark == p->served_mark)) {
        uint32_t len = blob.len - offset < CERTIFIED_PIECE ? (uint32_t)blob.len - offset : CERTIFIED_PIECE;
        p->served_mark = mark;
        p->served_bytes = offset + len < blob.len ? offset + len : 0;
        memmove(blob.bytes + 4, blob.bytes + offset, len);
        dsdn_store32(blob.bytes, (uint32_t)blob.len);
        swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){blob.bytes, 4 + (size_t)len});
    } else {
        swarm_respond(peer, m->kind, m->request, SWARM_NOT_FOUND, (struct dsdn_view){NULL, 0});
    }
    dsdn_buffer_free(&blob);
}

/* ---- fetching ---- */

static struct dsdn_buffer pop(struct certified_peer *p)
{
    struct arrived *a = p->first;
    const struct dsdn_buffer blob = a->blob;
    p->first = a->next;
    p->queued_cnt--;
    p->queued_bytes -= a->blob.len;
    free(a);
    return blob;
}

/* A request that is open stays so, and the peer is not asked again until it has ended. */
static void end_download(struct certified *c, struct certified_peer *p)
{
    c->downloads -= p->downloading;
    p->downloading = p->forked = false;
    p->abandoned = p->asked;
    dsdn_buffer_free(&p->blob);
    while (p->first) {
        struct dsdn_buffer blob = pop(p);
        dsdn_buffer_free(&blob);
    }
}

static void fail(struct certified *c, struct certified_peer *p)
{
    end_download(c, p);
    p->retry_ms = swarm_now(c->swarm) + ((uint64_t)PAUSE_MS << p->failures);
    p->failures += p->failures < FAILURES_MAX;
}

/* The batch to ask a peer for, or NOTHING. */
static uint64_t wanted_of(const struct certified *c, const struct certified_peer *p)
{
    const struct certified_log *log = &c->log;
    uint64_t sequence = larger(larger(log->want, p->run.from), p->tried < log->next ? p->tried : log->next);
    if (sequence >= log->run.from && sequence < log->run.next) sequence = log->run.next;
    return sequence < p->run.next && sequence <= log->next ? sequence : NOTHING;
}

static bool has_rival(const struct certified *c, struct certified_peer *p)
{
    if (p->compared || p->run.from == p->run.next || p->run.next > c->log.next || p->run.next <= c->log.settled) return false;
    p->compared = c->known(c->self, p->run.hash);
    return !p->compared;
}

static void ask(struct swarm_peer *peer, struct certified_peer *p)
{
    uint8_t body[REQUEST_LEN];
    if (!p->downloading || p->asked || p->sequence >= p->run.next || p->queued_cnt >= QUEUE_BLOBS || p->queued_bytes >= QUEUE_BYTES) return;
    dsdn_store64(body, p->sequence);
    dsdn_store32(body + 8, (uint32_t)p->blob.len);
    p->asked = swarm_request(peer, KIND_BATCH, (struct dsdn_view){body, sizeof body}, PIECE_MS, 0);
}

static void hold_hedge(struct certified *c, const struct swarm_peer *peer)
{
    c->hedge_ms = swarm_now(c->swarm) + HEDGE_MS + 3 * (uint64_t)(peer->rtt_ms < RTT_MAX_MS ? peer->rtt_ms : RTT_MAX_MS);
}

static void start(struct certified *c, struct swarm_peer *peer, uint64_t sequence, bool forked)
{
    struct certified_peer *p = state_of(peer);
    p->downloading = true;
    p->forked = forked;
    p->sequence = sequence;
    c->downloads++;
    hold_hedge(c, peer);
    ask(peer, p);
}

/* Its chain left ours at or before this batch: go back, the further the more often that was not enough. */
static void search_fork(struct certified *c, struct swarm_peer *peer, uint64_t sequence)
{
    struct certified_peer *p = state_of(peer);
    uint64_t back = UINT64_C(1) << 3 * p->failures;
    end_download(c, p);
    start(c, peer, larger(larger(p->run.from, c->log.settled), sequence > back ? sequence - back : 0), true);
}

static bool is_better(const struct swarm_peer *a, const struct swarm_peer *b)
{
    uint32_t a_failures = state_of(a)->failures, b_failures = state_of(b)->failures;
    if (a_failures != b_failures) return a_failures < b_failures;
    return a->useful_ms != b->useful_ms ? a->useful_ms > b->useful_ms : swarm_is_unproven(b) && !swarm_is_unproven(a);
}

static void choose(struct certified *c)
{
    struct swarm_peer *best[2] = {NULL, NULL}; /* of the proven, and of all */
    uint64_t now_ms = swarm_now(c->swarm);
    uint32_t unproven = 0;
    if (!c->lacking || !c->has_log) return;
    c->lacking = false;
    for (struct swarm_peer *peer = NULL; (peer = swarm_next(c->swarm, peer));) {
        struct certified_peer *p = state_of(peer);
        if (p->owed) announce(c, peer);
        ask(peer, p);
        unproven += p->downloading && swarm_is_unproven(peer);
        if (!p->downloading && wanted_of(c, p) == NOTHING && !has_rival(c, p)) continue;
        c->lacking = true;
        if (p->downloading || p->asked || now_ms < p->retry_ms) continue;
        for (int i = swarm_is_unproven(peer); i < 2; i++)
            if (!best[i] || is_better(peer, best[i])) best[i] = peer;
    }
    struct swarm_peer *peer = best[unproven < CERTIFIED_DOWNLOADS / 2];
    if (!peer || c->downloads >= CERTIFIED_DOWNLOADS || (c->downloads && now_ms < c->hedge_ms)) return;
    struct certified_peer *p = state_of(peer);
    uint64_t sequence = wanted_of(c, p);
    if (sequence == NOTHING)
        search_fork(c, peer, p->run.next - 1);
    else
        start(c, peer, sequence, false);
}

static bool continues(const struct certified_peer *p, struct dsdn_view body)
{
    if (body.len <= 4) return false;
    uint32_t total = dsdn_load32(body.bytes);
    size_t left = total - p->blob.len;
    return total <= CERTIFIED_MAX && (!p->blob.len || total == p->total) && body.len - 4 == (left < CERTIFIED_PIECE ? left : CERTIFIED_PIECE);
}

static bool add_piece(struct certified_peer *p, struct dsdn_view body)
{
    p->total = dsdn_load32(body.bytes);
    if (dsdn_buffer_add(&p->blob, body.bytes + 4, body.len - 4, NULL)) return false;
    if (p->blob.len < p->total) return true;
    struct arrived *a = malloc(sizeof *a);
    if (!a) return false;
    *a = (struct arrived){.sequence = p->sequence++, .blob = p->blob};
    p->blob = (struct dsdn_buffer){NULL, 0, 0};
    *(p->first ? &p->last->next : &p->first) = a;
    p->last = a;
    p->queued_cnt++;
    p->queued_bytes += a->blob.len;
    return true;
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct certified *c = self;
    struct certified_peer *p = state_of(peer);
    bool abandoned = p->abandoned;
    p->asked = p->abandoned = false;
    if (abandoned) return;
    if (r->status == SWARM_OK && !continues(p, r->body)) {
        swarm_ban(peer, "a piece of its certified batch has the wrong length");
        fail(c, p);
    } else if (r->status == SWARM_OK && add_piece(p, r->body)) {
        if (p->blob.len) hold_hedge(c, peer);
        ask(peer, p);
    } else if (p->first) { /* what has arrived is judged first */
        dsdn_buffer_free(&p->blob);
        p->sequence = NOTHING;
    } else {
        fail(c, p);
    }
}

/* False: the link has ended meanwhile, and `peer` may be freed. */
static bool take_from(struct certified *c, struct swarm_peer *peer, certified_judge *judge, void *self)
{
    struct certified_peer *p = state_of(peer);
    enum certified_verdict verdict = CERTIFIED_NEW;
    while (p->first) {
        const char *why = "";
        uint64_t sequence = p->first->sequence, link = peer->id;
        struct dsdn_buffer blob = pop(p);
        verdict = judge(self, sequence, (struct dsdn_view){blob.bytes, blob.len}, &why);
        dsdn_buffer_free(&blob);
        if (verdict == CERTIFIED_NEW) c->taken_ms = swarm_now(c->swarm);
        if (!swarm_find_id(c->swarm, link)) return false;
        p->tried = sequence + 1;
        if (verdict == CERTIFIED_NEW) {
            p->failures = 0;
            p->forked = false;
            swarm_useful(peer);
            hold_hedge(c, peer);
        } else if (verdict == CERTIFIED_UNFIT && !p->forked) {
            search_fork(c, peer, sequence);
        } else if (verdict == CERTIFIED_FALSE || !p->forked || sequence >= c->log.next + FORK_AHEAD) {
            if (verdict == CERTIFIED_FALSE) swarm_ban(peer, why);
            fail(c, p);
        }
    }
    if (!p->downloading || p->sequence < p->run.next) return true;
    if (verdict == CERTIFIED_NEW)
        end_download(c, p);
    else
        fail(c, p);
    return true;
}

void certified_take(struct certified *c, certified_judge *judge, void *self)
{
    for (struct swarm_peer *peer = NULL; c->downloads && (peer = swarm_next(c->swarm, peer));)
        if (state_of(peer)->downloading && !take_from(c, peer, judge, self)) return;
}

void certified_update(struct certified *c, const struct certified_log *log)
{
    const struct certified_log none = {.next = 0}, *now = log ? log : &none;
    if (c->has_log == (log != NULL) && memcmp(&c->log, now, sizeof *now) == 0) {
        choose(c);
        return;
    }
    bool news = !c->has_log || memcmp(&c->log.run, &now->run, sizeof now->run) != 0;
    c->has_log = log;
    c->log = *now;
    c->lacking = true;
    for (struct swarm_peer *peer = NULL; (peer = swarm_next(c->swarm, peer));) {
        struct certified_peer *p = state_of(peer);
        if (news) announce(c, peer);
        bool overtaken = p->downloading && !p->forked && !p->first && p->sequence < wanted_of(c, p);
        p->failures += overtaken && p->failures < FAILURES_MAX;
        if (overtaken || !log) end_download(c, p);
    }
    choose(c);
}

/* ---- the protocol ---- */

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct certified *c = self;
    struct certified_peer *p = state_of(peer);
    if (m->body.len != (m->kind == KIND_BATCH ? REQUEST_LEN : RUN_LEN) ||
        (m->kind == KIND_CERTIFIED && (m->request || dsdn_load64(m->body.bytes) > dsdn_load64(m->body.bytes + 8)))) {
        swarm_disconnect(peer, BYE_MALFORMED, "a message about certified batches is malformed");
    } else if (m->kind == KIND_BATCH) {
        serve(c, peer, m);
    } else {
        p->run = (struct certified_run){.from = dsdn_load64(m->body.bytes), .next = dsdn_load64(m->body.bytes + 8)};
        memcpy(p->run.hash, m->body.bytes + 16, 32);
        c->heard += !p->heard;
        p->heard = c->lacking = true;
        p->compared = false;
    }
}

static void on_up(void *self, struct swarm_peer *peer)
{
    announce(self, peer);
}

static void on_down(void *self, struct swarm_peer *peer)
{
    struct certified *c = self;
    c->heard -= state_of(peer)->heard;
    end_download(c, state_of(peer));
}

static void on_tick(void *self)
{
    choose(self);
}

static const struct swarm_kind kinds[] = {{KIND_CERTIFIED, LANE_CONTROL, RUN_LEN, 0, false},
                                          {KIND_BATCH, LANE_BULK, REQUEST_LEN, 4 + CERTIFIED_PIECE, true},
                                          {0, LANE_CONTROL, 0, 0, false}};

const struct swarm_protocol certified_protocol = {
    .kinds = kinds, .peer_size = sizeof(struct certified_peer), .up = on_up, .down = on_down, .message = on_message, .response = on_response, .tick = on_tick};
