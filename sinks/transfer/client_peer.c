#include "sinks/transfer/client_private.h"

#include "log/array.h"
#include "log/hash.h"
#include "sinks/transfer/activity.h"

#include <stdio.h>
#include <stdlib.h>

enum { PAUSE_MS = 100, PAUSE_MOST_MS = 5000, BUSY_MOST_MS = 5000, HANDSHAKE_PAUSE_MS = 500 };
enum { SECTION_CHECK_MS = 10000 }; /* a node that was restarted reads a large chunk again before it commits */

int dsdn_client_peer(struct dsdn_client *c, const uint8_t node[32])
{
    for (uint32_t i = 0; i < c->peer_cnt; i++)
        if (dsdn_equal32(c->peers[i].node, node)) return (int)i;
    if (!ARRAY_ROOM(c->peers, c->peer_cnt, c->peer_cap)) return NO_PEER;
    struct peer *p = &c->peers[c->peer_cnt];
    *p = (struct peer){.window = DSDN_CLIENT_WINDOW_FIRST};
    memcpy(p->node, node, 32);
    return (int)c->peer_cnt++;
}

void dsdn_client_forget(struct dsdn_client *c, uint32_t peer)
{
    struct peer *p = &c->peers[peer];
    dsdn_session_end(&p->session);
    p->epoch++;
    p->prove_len = 0;
}

static void vain(struct dsdn_client *c, struct holder *h, const struct request *r, bool final, int code,
                 const char *why)
{
    if (h->out) return;
    /* What was under way together fails together, and counts once. */
    if (!final && h->fails && r->sent_ms <= h->failed_ms) return;
    h->fails++;
    h->failed_ms = c->now_ms;
    h->out = final || h->fails >= c->tries;
    h->code = code;
    snprintf(h->why, sizeof h->why, "%s", why);
    struct peer *p = &c->peers[h->peer];
    uint64_t pause = (uint64_t)PAUSE_MS << (h->fails < 7 ? h->fails : 7);
    if (!final) p->pause_ms = c->now_ms + (pause < PAUSE_MOST_MS ? pause : PAUSE_MOST_MS);
}

static void vain_greeting(struct dsdn_client *c, struct transfer *t, const struct request *r, bool final, int code,
                          const char *why)
{
    for (uint32_t i = 0; i < t->holder_cnt; i++)
        if (t->holders[i].peer == r->peer) vain(c, &t->holders[i], r, final || t->others, code, why);
}

void dsdn_client_vain(struct dsdn_client *c, const struct request *r, bool final, int code, const char *why)
{
    if (r->transfer) {
        vain(c, holder_of(r), r, final, code, why);
        return;
    }
    for (uint32_t i = 0; i < c->transfer_cnt; i++) vain_greeting(c, c->transfers[i], r, final, code, why);
    for (uint32_t i = 0; i < c->peer_cnt; i++)
        for (struct transfer *t = c->peers[i].first; t; t = t->next) vain_greeting(c, t, r, final, code, why);
}

/* Gives a holder up once it has answered nothing but BUSY for c->busy_ms. */
static void holder_busy(struct dsdn_client *c, struct holder *h, const struct request *r)
{
    if (!h->busy_ms) h->busy_ms = c->now_ms;
    uint32_t limit_ms = c->busy_ms;
    if (r->kind == DSDN_ASK_COMMIT) limit_ms += (r->transfer->section_cnt - 1) * SECTION_CHECK_MS;
    if (c->now_ms - h->busy_ms < limit_ms) return;
    char why[WHY];
    snprintf(why, sizeof why, "busy for %u ms", limit_ms);
    vain(c, h, r, true, DSDN_E_AGAIN, why);
}

void dsdn_client_busy(struct dsdn_client *c, const struct request *r, uint32_t wait_ms)
{
    struct peer *p = &c->peers[r->peer];
    if (r->sent_ms >= p->shrunk_ms) { /* once for all that were under way together */
        p->window = p->window > 1 ? p->window / 2 : 1;
        p->shrunk_ms = c->now_ms + 1;
        p->answered = 0;
    }
    p->pause_ms = c->now_ms + (!wait_ms ? 1 : wait_ms < BUSY_MOST_MS ? wait_ms : BUSY_MOST_MS);
    holder_busy(c, holder_of(r), r);
}

static void transfer_busy(struct dsdn_client *c, struct transfer *t, const struct request *r)
{
    if (t->others) vain_greeting(c, t, r, true, DSDN_E_AGAIN, dsdn_status_text(DSDN_STATUS_BUSY));
    for (uint32_t i = 0; i < t->holder_cnt; i++)
        if (t->holders[i].peer == r->peer) holder_busy(c, &t->holders[i], r);
}

/* A node grants one key only a few sessions in DSDN_SESSION_PROVE_MS, so a loop of short commands has to wait
 * for the next. */
static void handshake_busy(struct dsdn_client *c, const struct request *r)
{
    c->peers[r->peer].pause_ms = c->now_ms + HANDSHAKE_PAUSE_MS;
    for (uint32_t i = 0; i < c->transfer_cnt; i++) transfer_busy(c, c->transfers[i], r);
    for (uint32_t i = 0; i < c->peer_cnt; i++)
        for (struct transfer *t = c->peers[i].first; t; t = t->next) transfer_busy(c, t, r);
}

void dsdn_client_greeted(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a,
                         const uint8_t *frame)
{
    struct peer *p = &c->peers[r->peer];
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (r->epoch != p->epoch) return;
    if (r->kind == DSDN_ASK_HELLO)
        p->prove_len = dsdn_session_prove(&p->session, a, c->key, c->now_ms + c->answer_ms, p->prove, &error);
    else
        (void)dsdn_session_proved(&p->session, a, frame, &error); /* its error is examined below */
    if (p->session.state == DSDN_SESSION_READY) p->greeted_cnt = 0;
    p->has_midstates = p->session.state == DSDN_SESSION_READY && a->wait_ms & DSDN_FEATURE_MIDSTATES;
    p->has_tails = p->session.state == DSDN_SESSION_READY && a->wait_ms & DSDN_FEATURE_TAILS;
    p->trip_ms = (uint32_t)(c->now_ms - r->sent_ms);
    if (!error.code) return;
    dsdn_client_forget(c, r->peer);
    if (a->status == DSDN_STATUS_BUSY) {
        handshake_busy(c, r);
        return;
    }
    bool final = a->status == DSDN_STATUS_OK || a->status == DSDN_STATUS_OTHER_NETWORK ||
                 a->status == DSDN_STATUS_OTHER_NODE || a->status == DSDN_STATUS_BAD_VERSION;
    dsdn_client_vain(c, r, final, error.code, error.message);
}

/* The time that 95 of the last 100 leaves stayed below. */
static void sample(struct dsdn_client *c, uint32_t ms)
{
    uint32_t top[SAMPLES / 20 + 1] = {0}; /* the largest, descending */
    c->samples[c->sample_cnt++ % SAMPLES] = ms;
    if (c->sample_cnt < SAMPLES / 5 || c->sample_cnt % 8) return;
    uint32_t cnt = c->sample_cnt < SAMPLES ? c->sample_cnt : SAMPLES, rank = cnt / 20;
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t v = c->samples[i];
        for (uint32_t j = 0; j <= rank; j++)
            if (v > top[j]) {
                uint32_t next = top[j];
                top[j] = v;
                v = next;
            }
    }
    c->hedge_ms = top[rank] + 1 > HEDGE_LEAST_MS ? top[rank] + 1 : HEDGE_LEAST_MS;
}

/* Times for one leaf. */
enum {
    RETRANSMIT_MS = 400, /* the longest delay that is attributed to lost packets */
    OVERTAKE_MS = 600,
    OVERTAKEN_FOR_MS = 20000,
    SLOW_MS = 1000,
};

static bool has_holder(const struct transfer *t, uint32_t peer)
{
    for (uint32_t i = 0; i < t->holder_cnt; i++)
        if (t->holders[i].peer == peer && !t->holders[i].out) return true;
    return false;
}

/* A leaf has come before some that were asked of another holder long before.  Our own line would have delayed both. */
static void note_overtaken(struct dsdn_client *c, const struct request *fast, uint32_t took_ms)
{
    const uint32_t lead_ms = took_ms > OVERTAKE_MS ? took_ms : OVERTAKE_MS;
    for (const struct request *r = c->requests; r < c->requests + c->request_cnt; r++) {
        if (r->state != UNDER_WAY || r->kind != DSDN_ASK_GET || r->peer == fast->peer) continue;
        if (r->sent_ms + lead_ms > fast->sent_ms || !has_holder(r->transfer, fast->peer)) continue;
        c->peers[r->peer].overtaken_ms = c->now_ms + OVERTAKEN_FOR_MS;
        c->peers[fast->peer].overtaken_ms = 0;
    }
}

/* A window of more than this many leaves can overflow the queue of a long line.  TCP then waits for the lost packets with a full
 * buffer, and leaves the line idle.  So such a window gets no allowance for losses, and is cut as soon as leaves queue for a round trip. */
enum { WIDE_WINDOW = 12 };

/* The window grows while the round trip stays near its shortest: then what is sent more does not wait in a
 * queue of the line or the node.  On a lossy link most leaves also wait a few round trips for a retransmission, which is not a
 * sign of a queue. */
void dsdn_client_good(struct dsdn_client *c, const struct request *r)
{
    struct holder *h = holder_of(r);
    struct peer *p = &c->peers[r->peer];
    uint32_t ms = (uint32_t)(c->now_ms - r->sent_ms);
    h->fails = 0;
    h->busy_ms = 0;
    p->heard_ms = c->now_ms;
    if (!carries_leaf(r)) return;
    r->transfer->has_moved_leaf = true;
    sample(c, ms);
    if (r->kind == DSDN_ASK_GET) note_overtaken(c, r, ms);
    c->leaf_peer = r->peer;
    p->best_ms = !p->round_ms || ms < p->best_ms ? ms : p->best_ms;
    p->round_ms = p->round_ms ? p->round_ms - p->round_ms / 8 + ms : ms * 8 + 1;
    uint32_t round = p->round_ms / 8;
    uint32_t slack = p->best_ms < RETRANSMIT_MS / 4 ? 4 * p->best_ms : RETRANSMIT_MS;
    const bool has_queued = p->best_ms >= FAR_MS && ms > 2 * p->best_ms;
    p->answered++;
    if (has_queued && p->window > WIDE_WINDOW) {
        p->window--;
        p->answered = 0;
    } else if (round <= 2 * p->best_ms + 5 + slack) {
        bool full = p->under_way + 1 >= p->window; /* with the one that ended */
        if (full && p->window < (has_queued ? WIDE_WINDOW : DSDN_CLIENT_WINDOW_MAX)) p->window++;
        p->answered = 0;
    } else if (round > 4 * p->best_ms + 20 + slack && p->answered >= p->window) {
        if (p->window > 1) p->window--;
        p->answered = 0;
    }
}

bool dsdn_client_is_far(const struct dsdn_client *c)
{
    if (c->leaf_peer >= c->peer_cnt) return false;
    uint32_t best_ms = c->peers[c->leaf_peer].best_ms;
    return best_ms >= FAR_MS && best_ms < SLOW_MS;
}

/* A lost packet, or the pause in which TCP measures the round trip, holds a leaf back for a few round trips.  A new or idle connection
 * needs five for its first leaf. */
uint64_t dsdn_client_silence_ms(const struct dsdn_client *c, dsdn_transfer_id id)
{
    enum { LEAST_MS = 500, TRIPS = 4, FIRST_TRIPS = 8 };
    uint64_t longest_ms = 0;
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        const struct request *r = &c->requests[i];
        if (r->state != UNDER_WAY || !carries_leaf(r) || r->transfer->id != id) continue;
        const struct peer *p = &c->peers[r->peer];
        const uint64_t usual_ms = MAX((uint64_t)(r->transfer->has_moved_leaf ? TRIPS : FIRST_TRIPS) * p->trip_ms, LEAST_MS);
        const uint64_t since_ms = MAX(r->sent_ms, p->heard_ms);
        if (c->now_ms > since_ms + usual_ms) longest_ms = MAX(longest_ms, c->now_ms - since_ms);
    }
    return longest_ms;
}

bool dsdn_client_is_streaming(const struct dsdn_client *c)
{
    enum { RECENT_MS = 2000 };
    for (uint32_t i = 0; i < c->peer_cnt; i++) {
        const struct peer *p = &c->peers[i];
        if (p->under_way && p->trip_ms >= FAR_MS && c->now_ms < p->heard_ms + RECENT_MS) return true;
    }
    return false;
}
