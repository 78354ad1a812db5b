#include "services/host/p2p/proof_gaps.h"

#include "adapters/days/keep/span_check.h"
#include "adapters/p2p/heights.h"
#include "net/backoff.h"
#include "net/clock.h"
#include "adapters/days/proof_files.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    RANGE_HEIGHTS = 1024,
    TURN_HEIGHTS = 512,
    TURN_BYTES = 1 << 20,
    TURN_MS = 20,
    LOOK_MS = 1000,
    RETRY_MS = 60000,
    QUIET_FAILURES = 3, /* peers may not be connected yet */
};

enum phase { IDLE, FETCHING, VERIFYING };

struct range {
    enum phase phase;
    uint64_t first, last;
    struct dsdn_origin above;
    struct proof_store *store;
    struct heights_gap *steps; /* chooses those that `store` keeps */

    uint64_t next;
    bool needs_step; /* it begins a span, and so must begin with a step */

    struct span_check check;
    uint64_t check_last;
    struct dsdn_buffer bytes;
};

struct proof_gaps {
    struct range range;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint32_t failures; /* of ranges, in a row */
    uint64_t resume_ms;
    bool begun;
};

static uint64_t now_ms(const struct p2p *p)
{
    return p->swarm ? swarm_now(p->swarm) : clock_ticks();
}

/* ---- a range ---- */

static void end_range(struct p2p *p, bool with_copies)
{
    struct range *r = &p->proof_gaps->range;
    heights_past_close(p->heights, with_copies);
    heights_gap_free(r->steps);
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
    heights_past_close(p->heights, true);
    g->begun = false;
    g->failures = 0;
}

static int begin_range(struct p2p *p, const struct dsdn_primary_options *node, uint64_t start,
                       struct dsdn_error *error)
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
    if (!g->begun)
        dsdn_line(p->lines, DSDN_INFO, "peers",
                  "reading Celestia heights up to %" PRIu64 " again, to serve them to peers", r->last);
    g->begun = true;
    r->store = proof_files_open_gap(p->proofs);
    r->steps = r->store ? heights_gap_new(p->heights, r->store, r->last) : NULL;
    if (!r->steps) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory");
    return heights_past_open(p->heights, node, r->first, r->above.height, error);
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

static int fetch_height(struct p2p *p, size_t *bytes, struct dsdn_error *error)
{
    struct range *r = &p->proof_gaps->range;
    struct dsdn_da_height h;
    bool from_node;
    const int rc = heights_past_next(p->heights, &h, &from_node, error);
    if (rc) return rc;
    assert(h.height == r->next);
    r->needs_step &= !h.step.len;
    if (r->needs_step)
        r->first++; /* left to the next range */
    else if (!heights_gap_add(r->steps, &h, from_node))
        return dsdn_fail(error, DSDN_E_IO, "height %" PRIu64 " could not be stored; the disk may be full",
                         h.height);
    *bytes += h.proof.len + h.step.len;
    return r->next++ < r->last ? DSDN_OK : begin_verifying(p, error);
}

static int merge_range(struct p2p *p, struct dsdn_error *error)
{
    struct proof_gaps *g = p->proof_gaps;
    assert(g->range.check.next > g->range.above.height);
    const int rc = proof_files_merge(p->proofs, g->range.store, error);
    if (rc) return rc;
    g->failures = 0;
    end_range(p, false);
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

static void give_up_range(struct p2p *p, const struct dsdn_error *why)
{
    struct proof_gaps *g = p->proof_gaps;
    const struct range *r = &g->range;
    const bool is_local =
        why->code == DSDN_E_IO || why->code == DSDN_E_NO_SPACE || why->code == DSDN_E_NO_MEMORY;
    const bool is_false = r->phase == VERIFYING && !is_local;
    if (is_false && !heights_past_distrust(p->heights, why) && !g->failures)
        dsdn_line(p->lines, DSDN_WARN, "peers", "the history up to height %" PRIu64 " is refused: %s",
                  r->last, why->message);
    if (g->failures++ == QUIET_FAILURES)
        dsdn_line(
            p->lines, DSDN_WARN, "peers",
            "cannot serve Celestia heights up to %" PRIu64 " (%s). Trying again every minute%s", r->last,
            why->message,
            is_local
                ? ""
                : ". To do: start a peer that has them, or restart with --history-from or an archival Celestia node");
    g->resume_ms = now_ms(p) + backoff_after(g->failures, LOOK_MS, RETRY_MS);
    end_range(p, true); /* the copies may have changed by then */
}

/* ---- the interface ---- */

void proof_gaps_turn(struct p2p *p, const struct dsdn_primary_options *node, uint64_t start)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!p->proof_gaps) p->proof_gaps = calloc(1, sizeof *p->proof_gaps);
    struct proof_gaps *g = p->proof_gaps;
    int rc = DSDN_OK;
    if (!g || now_ms(p) < g->resume_ms) return;
    const uint64_t end_ms = clock_ticks() + TURN_MS;
    memcpy(g->ns, node->ns, sizeof g->ns);
    for (size_t cnt = 0, bytes = 0; !rc && cnt < TURN_HEIGHTS && bytes < TURN_BYTES && clock_ticks() < end_ms;
         cnt++) {
        switch (g->range.phase) {
        case IDLE: rc = begin_range(p, node, start, &why); break;
        case FETCHING: rc = fetch_height(p, &bytes, &why); break;
        case VERIFYING: rc = verify_height(p, &bytes, &why); break;
        }
    }
    if (rc && rc != DSDN_E_AGAIN) give_up_range(p, &why);
}

void proof_gaps_close(struct p2p *p)
{
    if (!p->proof_gaps) return;
    end_range(p, true);
    free(p->proof_gaps);
    p->proof_gaps = NULL;
}
