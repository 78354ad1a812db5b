/* heights_sources.c: the one choice between the sources of heights, for the follower and for gaps alike.
 *
 *     own Celestia node ---------------------------------+
 *     peers (heights_fetch.c) ----+                      +--> the next height
 *     copies (heights_copies.c) --+--> heights_verify.c -+
 *
 * Both paths verify against one chain of trusted hashes (adapters/celestia/verify/chain.h), and add to it. So
 * each goes on where the other has ended, upward by signatures or downward from a new trusted header, and the
 * choice affects only speed.  No source becomes trusted, and an expired header stops them all.
 *
 * New heights come from the node, which has each of them first.  The others are asked while it fails or lags,
 * and it is still asked beside them, so they cannot delay it.  But it sends ten to fifty times as much for a
 * height.  So it comes last for a gap, and while the owner is far behind.  Then the others must keep up a
 * least speed, or the node has its turn again.  A process without a node asks its peers, and a copy while it
 * is behind.
 *
 * An audit makes no such choice: its verdict is about the one source that its user has named.  It shares the
 * readers (this layer for a ticket, adapters/days/ for files and URLs), but verifies stored proofs in
 * parallel ranges and at their own time, where a daemon must verify each height before it uses it.
 *
 * The node's failure is the caller's, unless the others have shown that they make up for it.  What peers only
 * claim never changes the head, and hides no outage. */
#include "adapters/celestia/verify/chain.h"
#include "adapters/celestia/primary.h"
#include "adapters/outdated.h"
#include "adapters/p2p/heights_private.h"
#include "net/backoff.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

enum {
    PEERS_LAG_MS = 2000, /* for which the node may lack a height that a peer announces */
    COPY_LAG_MS = 30000, /* without a height, before a copy is asked whether there are any */
    /* When Celestia stops, a peer may have read a few heights more.  So the others count only after so many,
     */
    LEAD = 4,
    STILL_MS = 30000,  /* and for so long after the last; peers announce empty blocks about every 18 s */
    TRYING_MS = 15000, /* for a peer to deliver a pruned height that it announces */
    DESCENT_MS = 3000, /* for the node to begin its way down from a trusted header */
    DOUBT_MS = 5000,   /* before a node that lags is blamed for it: it may turn out to be down */
    SLICE_MS = 10,     /* of waiting for one source, while another may have something */
};

/* Of struct lead. */
enum {
    DEBT_MAX_MS = 3000,
    LINKING_MS = 1000,       /* of that, for peers that are still to come */
    HEIGHT_WORTH_MS = 10,    /* so the least speed is 100 heights a second, */
    BYTES_WORTH_1_MS = 1000, /* or 1 MB of blobs */
    HEADER_WORTH_MS = 2,     /* on the way down from a later trusted header, no height arrives */
    TURN_MAX_MS = 100, /* of a longer time between two calls, the owner has spent the rest on its own work */
    LACKING_PAUSE_MS = 1000,
    SLOW_PAUSE_MS = 30000,
    SLOW_PAUSE_MAX_MS = 600000,
    LONG_LEAD = 4096, /* heights */
};

/* What a source has answered. */
struct attempt {
    int rc;
    enum dsdn_da_answer answer;
    struct dsdn_error why;
};

static bool has_failed(const struct attempt *a)
{
    return a->rc && (a->rc != DSDN_E_AGAIN || a->answer != DSDN_DA_FUTURE);
}

static bool is_too_old(const struct attempt *a)
{
    return a->rc && (a->answer == DSDN_DA_PRUNED || a->rc == DSDN_E_UNVERIFIED);
}

static struct peer_reader **reader_of(const struct heights_sources *s)
{
    return s->end ? &s->heights->past : &s->heights->reader;
}

static bool is_announced(const struct heights *h, uint64_t height)
{
    for (const struct swarm_peer *peer = NULL; (peer = heights_next_peer(h, peer));)
        if (claimed_span(heights_peer_of(peer), height)) return true;
    return false;
}

/* ---- the reader of the other sources ---- */

static void close_reader(struct heights_sources *s)
{
    peer_reader_free(*reader_of(s));
    *reader_of(s) = NULL;
    s->supplied = s->lacks_ms = 0;
    if (s->end) return;
    s->heights->others_lead = false;
    if (!s->heights->prefers_others) copies_close(s->heights, READER_NEW, false); /* else downloads go on */
    if (s->heights->options.lines) dsdn_trouble_off(s->heights->options.lines, &s->trouble, "node");
}

static int open_reader(struct heights_sources *s, struct dsdn_error *error)
{
    struct dsdn_primary_options options = s->options;
    options.from = s->next;
    const int rc = peer_reader_share(s->heights, &options, dsdn_celestia_chain(s->node), reader_of(s), error);
    if (!rc) (*reader_of(s))->end = s->end;
    return rc;
}

/* The own days cannot have a height that is still to come. */
static unsigned copies_to_ask(const struct heights_sources *s, const struct attempt *node)
{
    return copy_bit(s->heights, COPY_GIVEN) |
           (s->end || is_too_old(node) ? copy_bit(s->heights, COPY_OWN) : 0);
}

/* Without a node the peers have each new height first. */
void heights_sources_choose_copies(struct peer_reader *r)
{
    const bool is_behind = !r->current || r->top >= r->next + RECENT_HEIGHTS;
    r->copies = is_behind || !heights_next_peer(r->heights, NULL) ? copy_bit(r->heights, COPY_GIVEN) : 0;
}

static bool needs_others(struct heights_sources *s, const struct attempt *node)
{
    const uint64_t now = heights_now(s->heights);
    const bool of_peers = is_announced(s->heights, s->next);
    if (s->heights->awaits_node || (!of_peers && !copies_to_ask(s, node))) return false;
    const bool is_down = has_failed(node) && !is_too_old(node);
    if (s->heights->prefers_checkpoint && !is_down && !copy_bit(s->heights, COPY_GIVEN)) return false;
    if (!s->lacks_ms || of_peers != s->was_announced) s->lacks_ms = now;
    s->was_announced = of_peers;
    return has_failed(node) || now - s->lacks_ms >= (of_peers ? PEERS_LAG_MS : COPY_LAG_MS);
}

static bool make_up_for_node(const struct heights_sources *s)
{
    const struct peer_reader *r = *reader_of(s);
    return r && s->supplied >= LEAD && heights_now(s->heights) - r->advanced_ms < STILL_MS;
}

static bool are_trying(const struct heights_sources *s)
{
    const struct peer_reader *r = *reader_of(s);
    if (!r || copies_are_busy(r)) return r != NULL;
    return is_announced(s->heights, fetch_needed(r)) && heights_now(s->heights) - r->advanced_ms < TRYING_MS;
}

/* ---- asking ---- */

static void note_height(struct heights_sources *s, const struct dsdn_da_height *height)
{
    assert(height->height == s->next);
    s->next++;
    if (height->height <= s->options.trusted.height) return;
    s->options.trusted = (struct dsdn_origin){.height = height->height, .time_ms = height->time_ms};
    memcpy(s->options.trusted.hash, height->hash, 32);
}

static bool ask_others(struct heights_sources *s, uint32_t wait_ms, struct dsdn_da_height *height,
                       struct attempt *a)
{
    struct peer_reader *r = *reader_of(s);
    if (r->next != s->next) peer_reader_seek(r, s->next);
    a->rc = peer_reader_next(r, wait_ms, height, &a->answer, &a->why);
    if (a->rc) return false;
    note_height(s, height);
    s->supplied++;
    s->node_leads = false;
    if (s->end) return true;
    s->heights->others_lead = true;
    if (height->height > s->newest.height) s->newest = (struct dsdn_da_head){height->height, height->time_ms};
    return true;
}

/* The node goes on from what the others have verified, or its trusted header would expire meanwhile. */
static int move_node(struct heights_sources *s, struct dsdn_error *error)
{
    const struct peer_reader *r = *reader_of(s);
    struct dsdn_chain *chain = dsdn_celestia_chain(s->node);
    if (dsdn_da_wanted(s->node) == s->next) return DSDN_OK;
    if (r && chain) dsdn_chain_advance(chain, &r->light);
    return dsdn_da_seek(s->node, s->next, r && !chain ? &s->options.trusted : NULL, error);
}

static bool ask_node(struct heights_sources *s, uint32_t wait_ms, struct dsdn_da_height *height,
                     struct attempt *a)
{
    a->answer = DSDN_DA_UNAVAILABLE;
    a->rc = move_node(s, &a->why);
    if (!a->rc) a->rc = dsdn_da_next(s->node, wait_ms, height, &a->answer, &a->why);
    s->node_leads = !a->rc || (s->node_leads && !has_failed(a));
    if (!a->rc) note_height(s, height);
    return !a->rc;
}

/* On its way down from a trusted header, the node may have come to where a copy ends. */
static void ask_copies_again(struct heights_sources *s, const struct attempt *node)
{
    struct peer_reader *r = *reader_of(s);
    r->copies |= copies_to_ask(s, node);
    if (!is_too_old(node) || fetch_needed(r) == s->woken_for) return;
    s->woken_for = fetch_needed(r);
    s->woken_ms = heights_now(s->heights);
    copies_wake(r, false);
}

/* ---- far behind ---- */

/* Just after a start, the node would send many heights before the first peer has told which it has. */
static bool awaits_peer(const struct heights_sources *s)
{
    const struct heights *h = s->heights;
    if (s->lead.debt_ms >= LINKING_MS) return false;
    for (const struct swarm_peer *peer = NULL; (peer = heights_next_peer(h, peer));)
        if (!heights_peer_of(peer)->has_told) return true;
    return h->options.expects_peer && h->options.expects_peer(h->options.self);
}

static bool others_may_lead(struct heights_sources *s)
{
    const struct heights *h = s->heights;
    s->node_has_start |= dsdn_celestia_has_wanted(s->node);
    if (!h->prefers_others || h->awaits_node || heights_now(h) < s->lead.resume_ms) return false;
    if (s->next == s->span_from) return false;
    if (copy_bit(h, COPY_GIVEN)) return true;
    return (!h->prefers_checkpoint || s->node_has_start) && (is_announced(h, s->next) || awaits_peer(s));
}

/* A new span of the store begins with a step, and the others have few.  But newcomers who start at the same
 * checkpoint need this very height.  So it is read again from the node, which now finds its hash known. */
static bool leave_to_node(struct heights_sources *s, const struct dsdn_da_height *height)
{
    if (!s->heights->options.store || s->heights->end >= height->height || s->span_from) return false;
    (void)move_node(s, NULL); /* it is moved again when it is asked */
    s->next = s->span_from = height->height;
    close_reader(s);
    return true;
}

static void note_lead(struct heights_sources *s, const struct dsdn_da_height *height)
{
    struct lead *lead = &s->lead;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < height->blob_cnt; i++) bytes += height->blobs[i].len;
    lead->debt_ms -= MIN(lead->debt_ms, HEIGHT_WORTH_MS + (bytes / BYTES_WORTH_1_MS));
    lead->missed_ms = 0;
    if (lead->heights == LONG_LEAD) lead->pause_ms = 0;
    /* The node drops its requests, and can forget old hashes.  After a failure it is moved when it is asked.
     */
    if (lead->heights++ % LONG_LEAD == 0) (void)move_node(s, NULL);
}

/* They had no height, after wait_ms.  False: their turn is over. */
static bool is_worth_waiting(struct heights_sources *s, uint32_t wait_ms, const struct attempt *others)
{
    struct lead *lead = &s->lead;
    const uint64_t now = heights_now(s->heights);
    if (lead->missed_ms) lead->debt_ms += MIN(now - lead->missed_ms, (uint64_t)wait_ms + TURN_MAX_MS);
    lead->missed_ms = now;
    lead->debt_ms -= MIN(lead->debt_ms, s->heights->reader->learned * HEADER_WORTH_MS);
    s->heights->reader->learned = 0;
    if (lead->debt_ms >= DEBT_MAX_MS) {
        const uint64_t pause_ms = backoff_next(lead->pause_ms, SLOW_PAUSE_MS, SLOW_PAUSE_MAX_MS);
        *lead = (struct lead){.pause_ms = pause_ms, .resume_ms = now + pause_ms};
        return false;
    }
    if ((are_trying(s) || awaits_peer(s)) && others->rc != DSDN_E_UNVERIFIED) return true;
    *lead = (struct lead){
        .debt_ms = lead->debt_ms, .pause_ms = lead->pause_ms, .resume_ms = now + LACKING_PAUSE_MS};
    return false;
}

/* ---- why there is no height ---- */

static int pass_on(const struct attempt *a, enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    *answer = a->answer;
    if (error && a->rc) *error = a->why;
    return a->rc;
}

static int not_yet(const struct heights_sources *s, enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    *answer = DSDN_DA_FUTURE;
    return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: no source has delivered it yet",
                     (unsigned long long)s->next);
}

/* No other source helps against these. */
static bool is_local(const struct attempt *a)
{
    return a->rc == DSDN_E_NO_SPACE || a->rc == DSDN_E_NO_MEMORY || a->answer == DSDN_DA_DISAGREE;
}

static void warn_of_node(struct heights_sources *s, const struct attempt *node)
{
    const uint64_t head = dsdn_da_head(s->node).height;
    char text[sizeof s->trouble.message];
    if (!s->heights->options.lines || (!has_failed(node) && (!head || head + LEAD >= s->next))) return;
    (void)snprintf(text, sizeof text,
                   "heights come from peers or a copy, and not from the Celestia node: %.300s",
                   node->why.message);
    s->trouble.passing_ms = has_failed(node) ? 0 : DOUBT_MS;
    dsdn_trouble_on(s->heights->options.lines, &s->trouble, "node", text,
                    is_too_old(node)   ? NULL
                    : has_failed(node) ? "restore the Celestia node, which is needed to post"
                                       : "check that the node is in sync, and " CELESTIA_OUTDATED_ADVICE);
}

static int explain(struct heights_sources *s, struct attempt *node, const struct attempt *others,
                   enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    const struct peer_reader *r = *reader_of(s);
    /* A new header helps only if somebody has the heights. */
    s->has_expired = r && is_too_old(node) && others->rc == DSDN_E_UNVERIFIED &&
                     (copy_bit(s->heights, COPY_GIVEN) || is_announced(s->heights, s->next));
    if (is_local(node) || !r) return pass_on(node, answer, error);
    if (is_local(others) || s->has_expired) return pass_on(others, answer, error);
    if (s->end || is_too_old(node) ? are_trying(s) : make_up_for_node(s)) {
        if (!s->end && make_up_for_node(s)) warn_of_node(s, node);
        s->responses++;
        return not_yet(s, answer, error);
    }
    if (has_failed(node) && copies_failure(r)) {
        const struct dsdn_error why = node->why;
        dsdn_fail(&node->why, why.code, "%.130s; --history-from: %.110s", why.message, copies_failure(r));
    }
    return pass_on(node, answer, error);
}

/* ---- the interface ---- */

/* Peers can be faster than a node that works. */
static bool has_caught_up(const struct heights_sources *s, const struct attempt *node)
{
    return s->supplied && !has_failed(node) && dsdn_da_head(s->node).height + 1 == s->next;
}

static int next_new(struct heights_sources *s, uint32_t wait_ms, struct dsdn_da_height *height,
                    enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    struct attempt node = {.why = DSDN_ERROR_INIT}, others = node;
    struct heights *h = s->heights;
    const uint32_t slice_ms = wait_ms < SLICE_MS ? wait_ms : SLICE_MS;
    if (h->reader && dsdn_da_wanted(s->node) != s->next && ask_others(s, 0, height, &others))
        return pass_on(&others, answer, error);
    const bool delivered = ask_node(s, h->reader ? slice_ms : wait_ms, height, &node);
    if (delivered) keep_height(h, height, false);
    if (!delivered || height->height >= dsdn_da_head(s->node).height) keep_flush(h);
    if (delivered || has_caught_up(s, &node)) {
        h->awaits_node = s->has_expired = false;
        close_reader(s);
        return pass_on(&node, answer, error);
    }
    if (is_too_old(&node) && h->options.look_further) h->options.look_further(h->options.self);
    /* Without a trusted header only the node can be asked. */
    if (!h->reader && needs_others(s, &node)) (void)open_reader(s, NULL);
    if (h->reader) ask_copies_again(s, &node);
    if (h->reader && ask_others(s, slice_ms && h->swarm ? 1 : 0, height, &others))
        return pass_on(&others, answer, error);
    return explain(s, &node, &others, answer, error);
}

static int next_far(struct heights_sources *s, uint32_t wait_ms, struct dsdn_da_height *height,
                    enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    struct attempt others = {.why = DSDN_ERROR_INIT};
    struct heights *h = s->heights;
    const uint32_t slice_ms =
        MIN(wait_ms, copy_bit(h, COPY_GIVEN) ? 1 : SLICE_MS); /* a copy's job wakes nobody */
    if (!h->reader && open_reader(s, NULL)) return next_new(s, wait_ms, height, answer, error);
    h->reader->copies |= copy_bit(h, COPY_GIVEN);
    const bool delivered = ask_others(s, slice_ms, height, &others);
    if (!delivered && !is_worth_waiting(s, slice_ms, &others))
        return next_new(s, wait_ms, height, answer, error);
    s->responses++;
    if (!delivered || leave_to_node(s, height)) return not_yet(s, answer, error);
    note_lead(s, height);
    return pass_on(&others, answer, error);
}

static int next_past(struct heights_sources *s, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                     struct dsdn_error *error)
{
    struct attempt node = {.why = DSDN_ERROR_INIT}, others = node;
    if (!s->node_leads) {
        if (ask_others(s, 0, height, &others) || is_local(&others)) return pass_on(&others, answer, error);
        if (are_trying(s)) return not_yet(s, answer, error);
    }
    if (ask_node(s, 1, height, &node) || !has_failed(&node)) return pass_on(&node, answer, error);
    if (s->heights->options.look_further) s->heights->options.look_further(s->heights->options.self);
    ask_copies_again(s, &node);
    if (ask_others(s, 0, height, &others)) return pass_on(&others, answer, error);
    /* The node says that it has pruned the first height before it follows the links down to its oldest. */
    if (is_too_old(&node) && heights_now(s->heights) - s->woken_ms < DESCENT_MS)
        return not_yet(s, answer, error);
    return explain(s, &node, &others, answer, error);
}

int heights_sources_next(struct heights_sources *s, uint32_t wait_ms, struct dsdn_da_height *height,
                         enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    assert(!s->end || s->next < s->end);
    if (s->end) return next_past(s, height, answer, error);
    if (others_may_lead(s)) return next_far(s, wait_ms, height, answer, error);
    s->lead.heights = s->lead.missed_ms = 0;
    return next_new(s, wait_ms, height, answer, error);
}

int heights_sources_open(struct heights_sources *s, struct heights *h,
                         const struct dsdn_primary_options *options, struct dsdn_da *node, uint64_t end,
                         struct dsdn_error *error)
{
    *s = (struct heights_sources){.heights = h, .node = node, .next = options->from, .end = end};
    (void)snprintf(s->chain_id, sizeof s->chain_id, "%s", options->chain_id ? options->chain_id : "");
    s->options = (struct dsdn_primary_options){
        .chain_id = options->chain_id ? s->chain_id : NULL, .pin = options->pin, .trusted = options->trusted};
    memcpy(s->options.ns, options->ns, DSDN_NAMESPACE_LEN);
    const int rc = end ? open_reader(s, error) : DSDN_OK;
    if (rc || !end) return rc;
    h->past->copies = copies_to_ask(s, NULL);
    copies_wake(h->past, true);
    return DSDN_OK;
}

void heights_sources_close(struct heights_sources *s)
{
    if (!s->node) return;
    s->trouble.on = false; /* it is not over */
    close_reader(s);
    dsdn_da_close(s->node);
    s->node = NULL;
}

int heights_sources_seek(struct heights_sources *s, uint64_t height, const struct dsdn_origin *trusted,
                         struct dsdn_error *error)
{
    if (trusted) close_reader(s); /* the node replaces the chain that they share */
    const int rc = dsdn_da_seek(s->node, height, trusted, error);
    if (rc) return rc;
    s->next = height;
    s->span_from = 0;
    s->has_expired = s->node_has_start = false;
    if (trusted) s->newest = (struct dsdn_da_head){0, 0};
    if (trusted) s->options.trusted = *trusted;
    return DSDN_OK;
}

struct dsdn_da_head heights_sources_head(const struct heights_sources *s)
{
    const struct peer_reader *r = *reader_of(s);
    const struct dsdn_da_head node = dsdn_da_head(s->node);
    struct dsdn_da_head others = s->newest;
    if (!node.height && !(r && r->was_current)) return node;
    /* Until they deliver a recent block there are more, though nobody has proved how many. */
    if (make_up_for_node(s) && (!r->current || r->top >= s->next))
        others = (struct dsdn_da_head){r->top > s->next ? r->top : s->next, 0};
    return node.height >= others.height ? node : others;
}

struct dsdn_da_health heights_sources_health(const struct heights_sources *s)
{
    struct dsdn_da_health health = dsdn_da_health(s->node);
    health.responses += s->responses;
    if (make_up_for_node(s)) health.cannot_read = health.too_old = false;
    health.too_old |= s->has_expired;
    return health;
}
