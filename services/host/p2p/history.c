#include "services/host/p2p/history.h"

#include "adapters/days/store.h"
#include "adapters/p2p/heights.h"
#include "services/host/follower.h"
#include "services/host/p2p/p2p.h"
#include "adapters/days/proof_files.h"

enum { SPANS_MAX = 64 };

struct history_status history_status(const struct p2p *p)
{
    struct history_status status = {.whole = false};
    struct height_span spans[SPANS_MAX];
    struct heights_status heights;
    if (!p || !p->follower || !p->proofs) return status;
    heights_status(p->heights, &heights);
    const uint64_t start = p->follower->genesis.event.da_start;
    /* A reader of peers verifies headers ahead of the heights that it has. */
    const uint64_t newest = heights.from_peers ? heights.spans[0].last : heights.newest.height;
    if (newest < start) return status;
    status.total = newest - start + 1;
    for (uint32_t i = p->proofs->ops->spans(p->proofs, spans, SPANS_MAX); i--;) {
        const uint64_t first = spans[i].first > start ? spans[i].first : start;
        const uint64_t last = spans[i].last < newest ? spans[i].last : newest;
        if (first <= last) status.held += last - first + 1;
    }
    status.whole = status.held == status.total && !day_store_suspect(proof_files_days(p->proofs));
    return status;
}
