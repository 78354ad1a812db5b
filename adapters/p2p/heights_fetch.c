/* heights_fetch.c: requests to peers.  A peer has at most one open.  One that is late stays open, and the same is asked of
 * another peer. */
#include "adapters/celestia/verify/keep.h"
#include "adapters/p2p/heights_private.h"

#include <stdlib.h>
#include <zstd.h>

enum {
    PARALLEL = 4,            /* requests for proofs that are not late */
    HELD_MAX = 16 << 20,     /* bytes ahead of the wanted height */
    PIECES_MAX = 192 << 20,  /* bytes of unfinished proofs, from all peers */
    COUNT_MAX = 512,         /* heights in one request */
    BEYOND_CLAIM = 16,       /* heights that a peer may have added since its announcement */
    BUSY_BYTES = 4096,       /* if a typical height has more, ... */
    BUSY_BEHIND = 1024,      /* ... a reader that is so far behind asks by KIND_PACKED */
    PATIENCE_MS = 200,       /* at least, without progress */
    QUEUED_MS = 1000,        /* the same for old heights, which wait behind those of other readers */
    PROGRESS_BYTES = 16 << 10,
    TRANSFER_MS = 2000,      /* with progress */
    TIMEOUT_MS = 60000,
    RETRY_MAX_MS = 5000,
    FAILURES_MAX = 64,
    FAILURES_AHEAD = 1,      /* a peer with more is asked only for what is needed now, unless no other is better */
    REPORTED_FAILURES = 5,   /* so many failures, or so long without progress, and the operator is told */
    REPORTED_MS = 5000,
    LINK_REACH = 512,        /* a known hash that is further above is followed down by headers alone */
};

#define FOR_EACH_PEER(r, peer) \
    for (struct swarm_peer *peer = heights_next_peer((r)->heights, NULL); peer; peer = heights_next_peer((r)->heights, peer))

static uint64_t now_of(const struct peer_reader *r)
{
    return heights_now(r->heights);
}

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Anybody can be one, in any number. */
static bool is_stranger(const struct swarm_peer *peer)
{
    return !peer->outbound && peer->standing.role == ROLE_NONE;
}

/* ---- one request ---- */

/* The reader of new heights and that of a gap share each peer's one request. */
static bool is_own(const struct peer_reader *r, const struct pull *t)
{
    return t->purpose && t->for_past == (r->end != 0);
}

void fetch_end(struct heights_peer *p)
{
    dsdn_buffer_free(&p->transfer.pieces);
    p->transfer = (struct pull){.purpose = FOR_NOTHING};
}

static void distrust(struct peer_reader *r, struct heights_peer *p)
{
    r->heights->status.withheld++;
    p->retry_ms = now_of(r) + lower((uint64_t)PATIENCE_MS << lower(p->failures, 8), RETRY_MAX_MS);
    p->failures += p->failures < FAILURES_MAX;
}

void fetch_distrust(struct peer_reader *r, uint64_t peer)
{
    const struct swarm_peer *found = heights_find_peer(r->heights, peer);
    if (found) distrust(r, heights_peer_of(found));
}

static void send_request(struct peer_reader *r, struct swarm_peer *peer)
{
    struct heights_peer *p = heights_peer_of(peer);
    struct pull *t = &p->transfer;
    uint8_t body[REQUEST_LEN];
    dsdn_store64(body, t->from);
    dsdn_store64(body + 8, t->to);
    if (t->purpose == FOR_PROOFS) {
        dsdn_store32(body + 8, (uint32_t)t->pieces.len);
        dsdn_store32(body + 12, t->count);
    }
    t->moved_ms = 0;
    if (swarm_request(peer, t->kind, (struct dsdn_view){body, sizeof body}, TIMEOUT_MS, now_of(r))) return;
    fetch_end(p);
    p->retry_ms = now_of(r) + PATIENCE_MS;
}

static void begin(struct peer_reader *r, struct swarm_peer *peer, struct pull t)
{
    t.for_past = r->end != 0;
    heights_peer_of(peer)->transfer = t;
    send_request(r, peer);
}

/* ---- whom to ask ---- */

static bool is_idle(const struct peer_reader *r, const struct heights_peer *p)
{
    return !p->transfer.purpose && now_of(r) >= p->retry_ms;
}

/* Lower is better.  Anybody can connect and announce, so peers that have delivered, and then those that we chose, come first. */
static uint64_t rank(const struct swarm_peer *peer)
{
    const struct heights_peer *p = heights_peer_of(peer);
    return (uint64_t)p->failures << 34 | (uint64_t)!p->has_delivered << 33 | (uint64_t)!peer->outbound << 32 | peer->rtt_ms;
}

/* The best idle peer that claims `high`, or whose newest height lies between `low` and `high`. */
static struct swarm_peer *choose(const struct peer_reader *r, uint64_t low, uint64_t high)
{
    struct swarm_peer *best = NULL;
    FOR_EACH_PEER (r, peer) {
        const struct heights_peer *p = heights_peer_of(peer);
        if (!claimed_span(p, high) && (claimed_last(p) < low || claimed_last(p) > high)) continue;
        if (is_idle(r, p) && (!best || rank(peer) < rank(best))) best = peer;
    }
    return best;
}

/* ---- headers and steps ---- */

static uint64_t reach_down(uint64_t height)
{
    return height >= STEP_REACH ? height - STEP_REACH + 1 : 1;
}

static struct pull descent(const struct peer_reader *r, uint64_t to)
{
    return (struct pull){.purpose = FOR_HEADERS, .kind = KIND_HEADERS, .from = verify_known_above(r, to), .to = to + 1};
}

/* The request that extends the known hashes, where the proofs that arrive do not. */
static struct pull trust_needed(const struct peer_reader *r)
{
    uint64_t start = lower(r->top, r->next), light = (uint64_t)r->light.height;
    if (r->anchor.height) return descent(r, r->anchor.height);
    if (needs_anchor(r)) return (struct pull){.purpose = FOR_ANCHOR, .kind = KIND_STEP, .from = start, .to = reach_down(start)};
    if (verify_knows(r, r->next)) return (struct pull){.purpose = FOR_NOTHING};
    bool waited = r->unknown_ms && now_of(r) - r->unknown_ms >= PATIENCE_MS;
    if (r->next < r->top && (waited || r->end || verify_known_above(r, r->next) - r->next > LINK_REACH)) return descent(r, r->next);
    /* After a seek far upward no slot can be linked either. */
    if (r->next > r->top && (waited || r->next - r->top > LINK_REACH) && !verify_is_expired(r))
        return (struct pull){.purpose = FOR_NEXT_STEP, .kind = KIND_STEP, .from = light + 1, .to = light + STEP_REACH};
    return (struct pull){.purpose = FOR_NOTHING};
}

uint64_t fetch_needed(const struct peer_reader *r)
{
    struct pull t = trust_needed(r);
    uint64_t start = lower(r->top, r->next);
    /* One peer chose the anchor, so it says nothing if the others lack the headers that lead down to it. */
    if (r->anchor.height && t.from < start) return start;
    return t.purpose ? t.from : r->next;
}

static void ask_for_trust(struct peer_reader *r, struct pull t)
{
    FOR_EACH_PEER (r, peer) {
        const struct pull *open = &heights_peer_of(peer)->transfer;
        if (is_own(r, open) && open->purpose == t.purpose && !open->late) return;
    }
    struct swarm_peer *peer = choose(r, t.purpose == FOR_ANCHOR ? t.to : t.from, t.from);
    if (!peer) return;
    if (t.purpose == FOR_HEADERS) {
        uint64_t first = claimed_span(heights_peer_of(peer), t.from)->first;
        if (t.to < first) t.to = first;
        if (t.from - t.to >= HEADERS_MAX) t.to = t.from - HEADERS_MAX + 1;
    }
    begin(r, peer, t);
}

/* After an expired header, peers are asked for their newest step, to see whether they are on the same chain. */
static void ask_for_agreement(struct peer_reader *r)
{
    FOR_EACH_PEER (r, peer) {
        const struct heights_peer *p = heights_peer_of(peer);
        uint64_t last = lower(claimed_last(p), r->top);
        if (!peer_agrees(r, p) && is_idle(r, p) && last >= r->heights->status.expired_to)
            begin(r, peer, (struct pull){.purpose = FOR_AGREEMENT, .kind = KIND_STEP, .from = last, .to = reach_down(last)});
    }
}

/* ---- proofs ---- */

struct coverage {
    uint32_t cnt;
    struct height_span ranges[PARALLEL + 1]; /* the wanted height is always asked for */
};

static bool is_missing(const struct peer_reader *r, const struct coverage *c, uint64_t height)
{
    if (slot_at(r, height)) return false;
    for (uint32_t i = 0; i < c->cnt; i++)
        if (height >= c->ranges[i].first && height <= c->ranges[i].last) return false;
    return true;
}

static uint64_t window_end(const struct peer_reader *r)
{
    return r->end ? lower(r->end, r->next + WINDOW) : r->next + WINDOW;
}

/* Packing costs the peer time, so it is asked for only when many bytes are still to come. */
static bool is_far_behind(const struct peer_reader *r, uint64_t heights)
{
    return heights >= PACKED_BEHIND || (heights >= BUSY_BEHIND && r->average > BUSY_BYTES);
}

static struct height_span ask_for_range(struct peer_reader *r, struct swarm_peer *peer, const struct coverage *c, uint64_t from)
{
    const struct heights_peer *p = heights_peer_of(peer);
    uint64_t most = lower(RESPONSE_FULL / (r->average + 1), COUNT_MAX), to = from, last = claimed_last(p);
    uint64_t limit = lower(claimed_span(p, from)->last, window_end(r) - 1);
    bool recent = from >= p->recent_from && last - from < RECENT_HEIGHTS;
    while (to < limit && (recent || to - from + 1 < most) && is_missing(r, c, to + 1)) to++;
    /* Only its newest step is sure to be there. */
    uint32_t count = (uint32_t)(to - from + 1) + (to == last ? BEYOND_CLAIM : 0);
    uint8_t kind = recent ? KIND_RECENT : is_far_behind(r, last - from) ? KIND_PACKED : KIND_PROOFS;
    begin(r, peer, (struct pull){.purpose = FOR_PROOFS, .kind = kind, .from = from, .to = to, .count = count});
    return (struct height_span){from, to};
}

/* No peer that claims the height is better, not even a busy one. */
static bool is_alone(const struct peer_reader *r, const struct swarm_peer *best, uint64_t height)
{
    FOR_EACH_PEER (r, peer)
        if (claimed_span(heights_peer_of(peer), height) && heights_peer_of(peer)->failures < heights_peer_of(best)->failures) return false;
    return true;
}

static void ask_for_proofs(struct peer_reader *r)
{
    struct coverage c = {.cnt = 0};
    size_t expected = r->held;
    uint64_t end = 0;
    FOR_EACH_PEER (r, peer) {
        const struct heights_peer *p = heights_peer_of(peer);
        const struct pull *t = &p->transfer;
        if (is_idle(r, p) && claimed_last(p) >= end) end = claimed_last(p) + 1;
        if (!is_own(r, t) || t->purpose != FOR_PROOFS || t->late || t->to < r->next) continue;
        if (c.cnt == PARALLEL && t->from > r->next) continue;
        if (c.cnt == PARALLEL) return;
        c.ranges[c.cnt++] = (struct height_span){t->from, t->to};
        expected += t->total > RESPONSE_MAX ? t->total : RESPONSE_MAX;
    }
    end = lower(end, window_end(r));
    for (uint64_t from = r->next; from < end && (c.cnt < PARALLEL || from == r->next); from++) {
        if (!is_missing(r, &c, from)) continue;
        /* A window that is nearly full would be refilled in many small requests. */
        if (from > r->next && (expected >= HELD_MAX || from - r->next > WINDOW - COUNT_MAX)) return;
        struct swarm_peer *peer = choose(r, from, from);
        if (!peer || (from > r->next && heights_peer_of(peer)->failures > FAILURES_AHEAD && !is_alone(r, peer, from))) return;
        struct height_span range = ask_for_range(r, peer, &c, from);
        c.ranges[c.cnt++] = range;
        expected += RESPONSE_MAX;
    }
}

void fetch_run(struct peer_reader *r)
{
    struct pull t = trust_needed(r);
    if (t.purpose) ask_for_trust(r, t);
    if (!needs_anchor(r) && (r->next <= r->top || !verify_is_expired(r))) ask_for_proofs(r);
    if (had_expired(r) && !r->agreed && r->next > r->top) ask_for_agreement(r);
}

/* ---- responses ---- */

struct entry {
    uint32_t total;
    struct dsdn_view piece, step;
};

static bool cut_entry(struct dsdn_view *rest, const struct pull *t, struct entry *e)
{
    if (rest->len < ENTRY_FIXED) return false;
    e->total = dsdn_load32(rest->bytes);
    e->piece = (struct dsdn_view){rest->bytes + ENTRY_FIXED, dsdn_load32(rest->bytes + 4)};
    size_t step_len = dsdn_load32(rest->bytes + 8), len = ENTRY_FIXED + e->piece.len + step_len;
    if (len > rest->len || !e->piece.len || e->total > DSDN_HEIGHT_PROOF_MAX || t->pieces.len + e->piece.len > e->total) return false;
    e->step = (struct dsdn_view){e->piece.bytes + e->piece.len, step_len};
    *rest = (struct dsdn_view){rest->bytes + len, rest->len - len};
    bool complete = t->pieces.len + e->piece.len == e->total;
    return (!t->pieces.len || e->total == t->total) && (complete || (!step_len && !rest->len));
}

/* Most heights have no blobs.  Their proofs are small, and are checked side by side as they arrive. */
enum { SMALL_PROOF = 2048, SMALL_CNT = 32 };
struct small_proofs {
    struct dsdn_proof_check checks[SMALL_CNT];
    uint32_t cnt, taken;
};

/* The check of the first entry of `rest`, or NULL if it is not a small proof. */
static const struct dsdn_proof_check *check_small(const struct peer_reader *r, const struct pull *t, struct dsdn_view rest,
                                                  struct small_proofs *small)
{
    struct dsdn_view header;
    struct entry e;
    if (small->taken < small->cnt) return &small->checks[small->taken++];
    small->cnt = small->taken = 0;
    while (small->cnt < SMALL_CNT && !t->pieces.len && cut_entry(&rest, t, &e) && e.total <= SMALL_PROOF && e.piece.len == e.total &&
           dsdn_proof_header_of(e.piece, &header))
        small->checks[small->cnt++] = (struct dsdn_proof_check){.proof = e.piece, .wants_blobs = true};
    dsdn_celestia_proofs_check(small->checks, small->cnt, r->ns, NULL);
    for (uint32_t i = 0; i < small->cnt; i++) {
        small->checks[i].proved = small->checks[i].proved && !small->checks[i].blobs.height.blob_cnt;
        dsdn_proof_check_free(&small->checks[i]);
    }
    return small->cnt ? &small->checks[small->taken++] : NULL;
}

/* Returns whether the response had all that the peer announced, or as much as fits. */
static bool take_proofs(struct peer_reader *r, const struct swarm_peer *peer, struct pull *t, struct dsdn_view body)
{
    uint64_t first = t->from;
    size_t bytes = t->pieces.len + body.len;
    struct small_proofs small;
    small.cnt = small.taken = 0;
    for (struct dsdn_view rest = body; rest.len; t->from++) {
        const struct dsdn_proof_check *check = check_small(r, t, rest, &small);
        struct entry e;
        if (t->from - first >= t->count || !cut_entry(&rest, t, &e)) {
            verify_refuse(r, peer->id, t->from, "its response is malformed");
            return false;
        }
        if (e.total > HELD_LIMIT && is_stranger(peer)) return false;
        t->total = e.total;
        if (e.piece.len < e.total) {
            if (dsdn_buffer_add(&t->pieces, e.piece.bytes, e.piece.len, NULL)) return false;
            if (t->pieces.len < e.total) break;
            e.piece = (struct dsdn_view){t->pieces.bytes, t->pieces.len};
        }
        if (!verify_take_checked(r, peer->id, t->from, e.piece, e.step, check)) return false;
        dsdn_buffer_free(&t->pieces);
    }
    if (t->from > first) r->average = (r->average + bytes / (t->from - first)) / 2;
    if (t->pieces.len) return body.len >= RESPONSE_FULL;
    return t->from > t->to || body.len >= RESPONSE_FULL || (t->from > first && bytes > body.len);
}

static bool take_packed(struct peer_reader *r, const struct swarm_peer *peer, struct pull *t, struct dsdn_view body)
{
    uint8_t *entries = malloc(RESPONSE_MAX);
    if (!entries) return false;
    size_t len = ZSTD_decompress(entries, RESPONSE_MAX, body.bytes, body.len);
    if (ZSTD_isError(len)) verify_refuse(r, peer->id, t->from, "its response is malformed");
    bool good = !ZSTD_isError(len) && take_proofs(r, peer, t, (struct dsdn_view){entries, len});
    free(entries);
    return good;
}

/* The largest unfinished proof gives way, so that false lengths cannot use up memory.  True: it is this peer's. */
static bool limit_pieces(struct peer_reader *r, const struct heights_peer *own, bool of_strangers)
{
    struct swarm_peer *largest = NULL;
    size_t all = 0, most = 0;
    FOR_EACH_PEER (r, peer) {
        size_t len = of_strangers && !is_stranger(peer) ? 0 : heights_peer_of(peer)->transfer.pieces.len;
        all += len;
        if (len > most) largest = peer, most = len;
    }
    if (all <= (of_strangers ? (size_t)HELD_LIMIT : (size_t)PIECES_MAX)) return false;
    if (heights_peer_of(largest) == own) return true;
    dsdn_buffer_free(&heights_peer_of(largest)->transfer.pieces);
    swarm_disconnect(largest, BYE_TIMEOUT, "unfinished proofs take too much memory");
    return false;
}

/* Asks for the next piece of a proof, if it is still wanted and there is room. */
static bool go_on(struct peer_reader *r, struct swarm_peer *peer)
{
    struct heights_peer *p = heights_peer_of(peer);
    struct pull *t = &p->transfer;
    if (!t->pieces.len || t->from < r->next || t->from - r->next >= WINDOW || slot_at(r, t->from)) return false;
    if ((t->from > r->next && r->held + t->total > HELD_LIMIT) || limit_pieces(r, p, true) || limit_pieces(r, p, false)) return false;
    t->to = t->from;
    t->count = 1;
    send_request(r, peer);
    return true;
}

static bool take(struct peer_reader *r, struct swarm_peer *peer, struct pull *t, struct dsdn_view body)
{
    r->heights->status.received_bytes += body.len;
    if (t->kind == KIND_PACKED) return take_packed(r, peer, t, body);
    if (t->purpose == FOR_PROOFS) return take_proofs(r, peer, t, body);
    return t->purpose == FOR_HEADERS ? verify_take_headers(r, peer->id, t, body) : verify_take_step(r, peer, t, body);
}

void fetch_response(struct peer_reader *r, struct swarm_peer *peer, const struct swarm_response *response)
{
    struct heights_peer *p = heights_peer_of(peer);
    struct pull *t = &p->transfer;
    struct dsdn_da_counter *counter = &r->counters[(response->kind == KIND_PACKED ? KIND_PROOFS : response->kind) - KIND_RECENT];
    if (!t->purpose || t->kind != response->kind) return;
    if (t->kind == KIND_PACKED && response->status == SWARM_REFUSED) {
        t->kind = KIND_PROOFS;
        send_request(r, peer);
        return;
    }
    bool good = response->status == SWARM_OK && take(r, peer, t, response->body);
    counter->calls++;
    counter->failures += !good;
    counter->microseconds += 1000 * (now_of(r) - response->tag);
    r->responses += good;
    if (response->status == SWARM_REFUSED && t->kind == KIND_RECENT) {
        p->recent_from = claimed_last(p) + 1;
        t->kind = KIND_PROOFS;
        send_request(r, peer);
        return;
    }
    if (good && go_on(r, peer)) return;
    /* A proof that was abandoned shows nothing, and would be asked for again at once. */
    if (good && !t->late && !t->pieces.len) p->failures /= 2;
    if (good) p->retry_ms = t->pieces.len ? now_of(r) + PATIENCE_MS : 0;
    if (!good) distrust(r, p);
    if (response->status == SWARM_BUSY) p->retry_ms = now_of(r) + lower(response->retry_ms, RETRY_MAX_MS) + 1;
    fetch_end(p);
}

/* ---- time ---- */

/* slow: transfers that are late though bytes arrive.  Our own link may be the reason, so each of them doubles the patience.
 * Strangers neither count nor get more, or a few of them could reserve each new height for half a minute. */
static bool is_late(struct peer_reader *r, const struct swarm_peer *peer, struct pull *t, uint32_t slow)
{
    uint64_t now = now_of(r), patience = peer->rtt_ms > PATIENCE_MS / 3 ? 3 * (uint64_t)peer->rtt_ms : PATIENCE_MS;
    bool moved = t->moved_ms && peer->received - t->received >= PROGRESS_BYTES;
    if (t->kind == KIND_PACKED && !is_stranger(peer) && patience < QUEUED_MS) patience = QUEUED_MS;
    if (!t->begun_ms) t->begun_ms = now;
    if (moved || !t->moved_ms) {
        t->moved_ms = now;
        t->received = peer->received;
    }
    t->moving |= moved;
    r->responses += moved;
    slow = is_stranger(peer) ? 0 : (uint32_t)lower(slow, 4);
    /* A peer can make its round trip look as long as it likes. */
    return now - t->moved_ms >= lower(patience << slow, TRANSFER_MS) || now - t->begun_ms >= (uint64_t)TRANSFER_MS << slow;
}

static void report_withholding(const struct peer_reader *r, const struct swarm_peer *peer)
{
    const struct heights_options *o = &r->heights->options;
    struct heights_peer *p = heights_peer_of(peer);
    bool silent = p->transfer.moved_ms && now_of(r) - p->transfer.moved_ms >= REPORTED_MS;
    if (p->was_reported || (!silent && p->failures < REPORTED_FAILURES)) return;
    p->was_reported = true;
    if (o->withholds) o->withholds(o->self, peer);
}

void fetch_tick(struct peer_reader *r)
{
    uint32_t slow = 0;
    FOR_EACH_PEER (r, peer) slow += !is_stranger(peer) && heights_peer_of(peer)->transfer.late && heights_peer_of(peer)->transfer.moving;
    FOR_EACH_PEER (r, peer) {
        struct heights_peer *p = heights_peer_of(peer);
        struct pull *t = &p->transfer;
        bool is_overdue = is_own(r, t) && is_late(r, peer, t, slow);
        report_withholding(r, peer);
        if (!is_overdue || t->late) continue;
        /* Nothing waits for a range that lies behind another open one. */
        if (t->purpose == FOR_PROOFS && t->from > r->next && (!r->unknown_ms || !slot_at(r, t->from - 1))) continue;
        t->late = true;
        distrust(r, p);
    }
}
