#include "services/host/p2p/proof_gaps.h"

#include "adapters/days/copy.h"
#include "adapters/days/span_check.h"
#include "adapters/p2p/heights.h"
#include "net/backoff.h"
#include "net/clock.h"
#include "services/host/p2p/proof_files.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    RANGE_HEIGHTS = 1024,
    TURN_HEIGHTS = 512,
    TURN_BYTES = 1 << 20,
    TURN_MS = 20,
    LOOK_MS = 1000,
    RETRY_MS = 60000,
    QUIET_FAILURES = 3, /* peers may not be connected yet */
    REASON_CAP = 130,
};

/* The node comes last, since it sends fifty times as much for a height. */
enum source { OWN_DAYS, COPY, PEERS, NODE, SOURCES, COPIES = PEERS };

static const char *const source_names[SOURCES] = {"own days", "--history-from", "peers", "Celestia"};

enum phase { IDLE, FETCHING, VERIFYING };

struct range {
    enum phase phase;
    uint64_t first, last;
    struct dsdn_origin above;
    struct proof_store *store;

    uint64_t next;
    bool needs_step; /* it begins a span, and so must begin with a step */
    enum source source;
    uint32_t refusals; /* sources that have failed at `next` */
    struct dsdn_da *node;
    struct heights_gap *node_steps;
    bool asks_peers;

    struct span_check check;
    uint64_t check_last;
    struct dsdn_buffer bytes;
};

struct proof_gaps {
    struct range range;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    const uint8_t *genesis;
    const char *copy_names[COPIES];
    struct history_copy *copies[COPIES];
    enum source preferred;
    char reasons[SOURCES][REASON_CAP];
    uint32_t failures; /* of ranges, in a row */
    uint64_t resume_ms;
    bool begun;
};

static uint64_t now_ms(const struct p2p *p)
{
    return p->swarm ? swarm_now(p->swarm) : clock_ticks();
}

/* ---- sources: each gives the height range.next.  AGAIN: not yet ---- */

/* A DA layer also says AGAIN for failures that may pass. */
static int pending_or_failed(int rc, enum dsdn_da_answer answer)
{
    return rc == DSDN_E_AGAIN && answer != DSDN_DA_FUTURE ? DSDN_E_IO : rc;
}

/* The range's headers follow by hash links from the stored one above it, however old that is. */
static struct dsdn_primary_options options_for(const struct range *r, const struct dsdn_primary_options *node)
{
    struct dsdn_primary_options options = *node;
    options.from = r->next;
    options.trusted = r->above;
    options.pin.height = 0;
    options.state_dir = NULL;
    options.subscribe = false;
    options.proofs = true;
    return options;
}

static int read_node(struct p2p *p, const struct dsdn_primary_options *node, struct dsdn_da_height *out,
                     struct dsdn_error *error)
{
    struct range *r = &p->proof_gaps->range;
    enum dsdn_da_answer answer = DSDN_DA_UNAVAILABLE;
    int rc = DSDN_OK;
    if (!r->node) {
        const struct dsdn_primary_options options = options_for(r, node);
        r->node_steps = heights_gap_new(p->heights, r->store, r->last);
        rc = r->node_steps ? dsdn_primary_open(&options, &r->node, error)
                           : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory");
    }
    if (!rc) rc = dsdn_da_next(r->node, 1, out, &answer, error);
    return pending_or_failed(rc, answer);
}

static int read_peers(struct p2p *p, const struct dsdn_primary_options *node, struct dsdn_da_height *out,
                      struct dsdn_error *error)
{
    struct range *r = &p->proof_gaps->range;
    enum dsdn_da_answer answer = DSDN_DA_UNAVAILABLE;
    int rc = DSDN_OK;
    if (!r->asks_peers) {
        const struct dsdn_primary_options options = options_for(r, node);
        rc = heights_past_open(p->heights, &options, error);
        r->asks_peers = !rc;
    }
    if (!rc) rc = heights_past_next(p->heights, out, &answer, error);
    return pending_or_failed(rc, answer);
}

static int read_copy(struct p2p *p, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct proof_gaps *g = p->proof_gaps;
    const struct range *r = &g->range;
    struct history_copy **copy = &g->copies[r->source];
    const char *name = g->copy_names[r->source];
    if (!name) return dsdn_fail(error, DSDN_E_NOT_FOUND, "not given");
    int rc = *copy ? DSDN_OK : history_copy_open(name, g->genesis, p->options.dir, copy, error);
    return rc ? rc : history_copy_get(*copy, r->next, r->last, out, error);
}

static void close_source(struct p2p *p)
{
    struct range *r = &p->proof_gaps->range;
    dsdn_da_close(r->node);
    heights_gap_free(r->node_steps);
    if (r->asks_peers) heights_past_close(p->heights);
    r->node = NULL;
    r->node_steps = NULL;
    r->asks_peers = false;
}

static void close_copies(struct proof_gaps *g)
{
    for (size_t i = 0; i < COPIES; i++) {
        history_copy_close(g->copies[i]);
        g->copies[i] = NULL;
    }
}

static int change_source(struct p2p *p, struct dsdn_error *why)
{
    struct proof_gaps *g = p->proof_gaps;
    struct range *r = &g->range;
    (void)snprintf(g->reasons[r->source], REASON_CAP, "%.*s", REASON_CAP - 1, why->message);
    close_source(p);
    r->source = (r->source + 1) % SOURCES;
    if (++r->refusals < SOURCES) return DSDN_OK;
    return dsdn_fail(why, DSDN_E_INCOMPLETE, "peers: %s; Celestia: %s; --history-from: %s", g->reasons[PEERS],
                     g->reasons[NODE], g->reasons[COPY]);
}

/* ---- a range ---- */

static void end_range(struct p2p *p)
{
    struct range *r = &p->proof_gaps->range;
    close_source(p);
    proof_files_discard(r->store);
    span_check_end(&r->check);
    dsdn_buffer_free(&r->bytes);
    *r = (struct range){.phase = IDLE};
}

static void rest(struct p2p *p, uint64_t start)
{
    struct proof_gaps *g = p->proof_gaps;
    struct height_span newest;
    g->resume_ms = now_ms(p) + LOOK_MS;
    if (!g->begun || !p->proofs->ops->spans(p->proofs, &newest, 1) || newest.first > start) return;
    dsdn_line(p->lines, DSDN_INFO, "peers", "the history for peers is complete");
    close_copies(g);
    g->begun = false;
    g->failures = 0;
    g->preferred = OWN_DAYS;
}

static int begin_range(struct p2p *p, uint64_t start, struct dsdn_error *error)
{
    struct proof_gaps *g = p->proof_gaps;
    struct range *r = &g->range;
    proof_files_look(p->proofs);
    heights_announce(p->heights); /* damage may have been found */
    if (!heights_find_gap(p->heights, start, RANGE_HEIGHTS, &r->first, &r->above)) {
        rest(p, start);
        return DSDN_E_AGAIN;
    }
    r->phase = FETCHING;
    r->next = r->first;
    r->last = r->above.height - 1;
    r->needs_step = !proof_store_holds(p->proofs, r->first - 1, r->first - 1);
    r->source = g->preferred;
    if (!g->begun)
        dsdn_line(p->lines, DSDN_INFO, "peers",
                  "reading Celestia heights up to %" PRIu64 " again, to serve them to peers", r->last);
    g->begun = true;
    r->store = proof_files_open_gap(p->proofs);
    return r->store ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory");
}

/* The last step in the span directly below a height, or else that height. */
static uint64_t step_below(struct proof_store *store, uint64_t height)
{
    const uint64_t lowest = height > PROOF_STORE_STEP_REACH ? height - PROOF_STORE_STEP_REACH : 0;
    const uint64_t step = store->ops->find_step(store, height - 1, lowest);
    return step && proof_store_holds(store, step, height - 1) ? step : height;
}

/* An audit must also get from the last step below the range to the first one above it. */
static int begin_verifying(struct p2p *p, struct dsdn_error *error)
{
    struct proof_gaps *g = p->proof_gaps;
    struct range *r = &g->range;
    const uint64_t above = r->above.height;
    const uint64_t step_above = p->proofs->ops->find_step(p->proofs, above, above + PROOF_STORE_STEP_REACH);
    r->phase = VERIFYING;
    r->check_last = step_above ? step_above : above;
    if (r->needs_step) return dsdn_fail(error, DSDN_E_PROOF, "none of the heights has a signed header");
    return span_check_begin(&r->check, g->ns, step_below(p->proofs, r->first), above, r->above.hash, error);
}

/* A node has the step of every height, of which few are kept.  The other sources have only those few. */
static bool stage(struct range *r, const struct dsdn_da_height *h)
{
    if (r->needs_step && !h->step.len) {
        r->first++; /* left to the next range */
        return true;
    }
    r->needs_step = false;
    return r->node_steps ? heights_gap_add(r->node_steps, h)
                         : r->store->ops->add(r->store, h->height, h->time_ms, h->proof, h->step);
}

static int fetch_height(struct p2p *p, const struct dsdn_primary_options *node, size_t *bytes,
                        struct dsdn_error *error)
{
    struct range *r = &p->proof_gaps->range;
    struct dsdn_da_height h = {.height = 0};
    const int rc = r->source == NODE    ? read_node(p, node, &h, error)
                   : r->source == PEERS ? read_peers(p, node, &h, error)
                                        : read_copy(p, &h, error);
    if (rc) return rc == DSDN_E_AGAIN ? rc : change_source(p, error);
    assert(h.height == r->next);
    if (!stage(r, &h))
        return dsdn_fail(error, DSDN_E_IO, "height %" PRIu64 " could not be stored; the disk may be full",
                         h.height);
    *bytes += h.proof.len + h.step.len;
    r->refusals = 0;
    return r->next++ < r->last ? DSDN_OK : begin_verifying(p, error);
}

static int merge_range(struct p2p *p, struct dsdn_error *error)
{
    struct proof_gaps *g = p->proof_gaps;
    assert(g->range.check.next > g->range.above.height);
    const int rc = proof_files_merge(p->proofs, g->range.store, error);
    if (rc) return rc;
    g->preferred = g->range.source == NODE ? PEERS : g->range.source;
    g->failures = 0;
    end_range(p);
    heights_announce(p->heights);
    return DSDN_OK;
}

/* It reads what was stored, which is what peers will get. */
static int verify_height(struct p2p *p, size_t *bytes, struct dsdn_error *error)
{
    struct range *r = &p->proof_gaps->range;
    const uint64_t height = r->check.next;
    struct proof_store *store = height >= r->first && height <= r->last ? r->store : p->proofs;
    r->bytes.len = 0;
    const uint32_t len = store->ops->read(store, height, 0, UINT32_MAX, &r->bytes);
    if (!len) return dsdn_fail(error, DSDN_E_IO, "the stored height %" PRIu64 " cannot be read", height);
    (void)store->ops->read_step(store, height, &r->bytes);
    *bytes += r->bytes.len;
    const int rc = span_check_add(&r->check, (struct dsdn_view){r->bytes.bytes, len},
                                  (struct dsdn_view){r->bytes.bytes + len, r->bytes.len - len}, error);
    return rc || height < r->check_last ? rc : merge_range(p, error);
}

/* The next attempt begins with another source. */
static void give_up_range(struct p2p *p, const struct dsdn_error *why)
{
    struct proof_gaps *g = p->proof_gaps;
    const struct range *r = &g->range;
    const bool is_local =
        why->code == DSDN_E_IO || why->code == DSDN_E_NO_SPACE || why->code == DSDN_E_NO_MEMORY;
    const bool is_false = r->phase == VERIFYING && !is_local;
    if (is_false && r->asks_peers) heights_past_distrust(p->heights);
    if (is_false && !g->failures)
        dsdn_line(p->lines, DSDN_WARN, "peers", "the history up to height %" PRIu64 " from %s is refused: %s",
                  r->last, source_names[r->source], why->message);
    if (g->failures++ == QUIET_FAILURES)
        dsdn_line(
            p->lines, DSDN_WARN, "peers",
            "cannot serve Celestia heights up to %" PRIu64 " (%s). Trying again every minute%s", r->last,
            why->message,
            is_local
                ? ""
                : ". To do: start a peer that has them, or restart with --history-from or an archival Celestia node");
    g->preferred = (g->preferred + 1) % SOURCES;
    g->resume_ms = now_ms(p) + backoff_after(g->failures, LOOK_MS, RETRY_MS);
    end_range(p);
    close_copies(g); /* they may have changed by then */
}

/* ---- the interface ---- */

static struct proof_gaps *gaps_of(struct p2p *p)
{
    if (!p->proof_gaps) p->proof_gaps = calloc(1, sizeof *p->proof_gaps);
    return p->proof_gaps;
}

int proof_gaps_add_copies(struct p2p *p, const uint8_t *genesis, const char *own_days, const char *copy,
                          struct dsdn_error *error)
{
    struct proof_gaps *g = gaps_of(p);
    if (!g) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to fetch the history");
    g->genesis = genesis;
    g->copy_names[OWN_DAYS] = own_days;
    g->copy_names[COPY] = copy;
    return DSDN_OK;
}

void proof_gaps_turn(struct p2p *p, const struct dsdn_primary_options *node, uint64_t start)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct proof_gaps *g = gaps_of(p);
    int rc = DSDN_OK;
    if (!g || now_ms(p) < g->resume_ms) return;
    const uint64_t end_ms = clock_ticks() + TURN_MS;
    memcpy(g->ns, node->ns, sizeof g->ns);
    for (size_t cnt = 0, bytes = 0; !rc && cnt < TURN_HEIGHTS && bytes < TURN_BYTES && clock_ticks() < end_ms;
         cnt++) {
        switch (g->range.phase) {
        case IDLE: rc = begin_range(p, start, &why); break;
        case FETCHING: rc = fetch_height(p, node, &bytes, &why); break;
        case VERIFYING: rc = verify_height(p, &bytes, &why); break;
        }
    }
    if (rc && rc != DSDN_E_AGAIN) give_up_range(p, &why);
}

void proof_gaps_close(struct p2p *p)
{
    if (!p->proof_gaps) return;
    end_range(p);
    close_copies(p->proof_gaps);
    free(p->proof_gaps);
    p->proof_gaps = NULL;
}
