#include "services/host/p2p/proof_gaps.h"

#include "adapters/p2p/heights.h"
#include "net/clock.h"
#include "services/host/p2p/proof_files.h"

#include <stdlib.h>

enum { RANGE_HEIGHTS = 1024, TURN_HEIGHTS = 64, TURN_BYTES = 1 << 20, LOOK_MS = 1000, RETRY_MS = 60000 };

struct proof_gaps {
    /* The range that is being read; NULL: none. */
    struct dsdn_da *da;
    struct proof_store *store;
    struct heights_gap *gap;
    uint64_t last;

    uint64_t resume_ms;
    bool begun, warned;
};

static uint64_t now_ms(const struct p2p *p)
{
    return p->swarm ? swarm_now(p->swarm) : clock_ticks();
}

static void end_range(struct p2p *p)
{
    struct proof_gaps *b = p->proof_gaps;
    dsdn_da_close(b->da);
    heights_gap_free(b->gap);
    if (b->store) proof_files_merge(p->proofs, b->store);
    b->da = NULL;
    b->gap = NULL;
    b->store = NULL;
}

/* The range's headers follow by hash links from the stored one above it, however old that is. */
static int begin_range(struct p2p *p, const struct dsdn_primary_options *node, uint64_t start, struct dsdn_error *error)
{
    struct proof_gaps *b = p->proof_gaps;
    struct dsdn_primary_options options = *node;
    if (!heights_find_gap(p->heights, start, RANGE_HEIGHTS, &options.from, &options.trusted)) {
        if (b->begun) dsdn_line(p->lines, DSDN_INFO, "peers", "the history for peers is complete");
        *b = (struct proof_gaps){.resume_ms = now_ms(p) + LOOK_MS};
        return DSDN_OK;
    }
    options.pin.height = 0;
    options.state_dir = NULL;
    options.subscribe = false;
    options.proofs = true;
    b->last = options.trusted.height - 1;
    if (!b->begun)
        dsdn_line(p->lines, DSDN_INFO, "peers", "reading Celestia heights up to %llu again, to serve them to peers", (unsigned long long)b->last);
    b->begun = true;
    b->store = proof_files_open_gap(p->proofs);
    b->gap = b->store ? heights_gap_new(p->heights, b->store, b->last) : NULL;
    return b->gap ? dsdn_primary_open(&options, &b->da, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory");
}

static int read_range(struct p2p *p, enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    struct proof_gaps *b = p->proof_gaps;
    struct dsdn_da_height height;
    for (size_t cnt = 0, bytes = 0; b->da && cnt < TURN_HEIGHTS && bytes < TURN_BYTES; cnt++) {
        int rc = dsdn_da_next(b->da, cnt ? 0 : 1, &height, answer, error);
        if (rc) return rc == DSDN_E_AGAIN && *answer == DSDN_DA_FUTURE ? DSDN_OK : rc;
        if (!heights_gap_add(b->gap, &height))
            return dsdn_fail(error, DSDN_E_IO, "height %llu could not be stored", (unsigned long long)height.height);
        bytes += height.proof.len;
        if (height.height < b->last) continue;
        end_range(p);
        heights_announce(p->heights);
    }
    return DSDN_OK;
}

void proof_gaps_turn(struct p2p *p, const struct dsdn_primary_options *node, uint64_t start)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_da_answer answer = DSDN_DA_UNAVAILABLE;
    if (!p->proof_gaps) p->proof_gaps = calloc(1, sizeof *p->proof_gaps);
    struct proof_gaps *b = p->proof_gaps;
    if (!b || now_ms(p) < b->resume_ms) return;
    int rc = b->da ? DSDN_OK : begin_range(p, node, start, &why);
    if (!rc) rc = read_range(p, &answer, &why);
    if (!rc) return;
    end_range(p);
    bool pruned = answer == DSDN_DA_PRUNED;
    b->resume_ms = pruned ? UINT64_MAX : now_ms(p) + RETRY_MS;
    if (pruned || !b->warned)
        dsdn_line(p->lines, DSDN_WARN, "peers", "cannot serve Celestia heights up to %llu, so a newcomer needs a later checkpoint or another peer: %.200s. %s",
                  (unsigned long long)b->last, why.message, pruned ? "To do: restart once with an archival Celestia node" : "Trying again every minute");
    b->warned = true;
}

void proof_gaps_close(struct p2p *p)
{
    if (p->proof_gaps) end_range(p);
    free(p->proof_gaps);
    p->proof_gaps = NULL;
}
