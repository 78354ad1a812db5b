/* heights_past.c: heights below a stored one, beside the follower.  They come from the usual sources
 * (heights_sources.c) with the last one as the trusted header, so every hash follows from links and nothing
 * can expire. */
#include "adapters/p2p/heights_private.h"

#include <assert.h>

int heights_past_open(struct heights *h, const struct dsdn_primary_options *node_options, uint64_t first,
                      uint64_t above, struct dsdn_error *error)
{
    struct dsdn_primary_options options = *node_options;
    struct dsdn_header_link link;
    struct dsdn_da *node;
    assert(!h->past_sources.node && first < above);
    if (!proof_store_link(h->options.store, above, &link))
        return dsdn_fail(error, DSDN_E_IO, "the stored height %llu cannot be read",
                         (unsigned long long)above);
    options.from = first;
    options.trusted = (struct dsdn_origin){.height = above - 1};
    memcpy(options.trusted.hash, link.previous, 32);
    options.pin.height = 0;
    options.state_dir = NULL;
    options.subscribe = false;
    options.proofs = true;
    for (struct swarm_peer *peer = NULL; (peer = heights_next_peer(h, peer));)
        heights_peer_of(peer)->sent_past = false;
    h->copies_sent_past = 0;
    const int rc = dsdn_primary_open(&options, &node, error);
    return rc ? rc : heights_sources_open(&h->past_sources, h, &options, node, above, error);
}

int heights_past_next(struct heights *h, struct dsdn_da_height *height, bool *from_node,
                      struct dsdn_error *error)
{
    enum dsdn_da_answer answer;
    const int rc = heights_sources_next(&h->past_sources, 0, height, &answer, error);
    if (rc) return rc == DSDN_E_AGAIN && answer != DSDN_DA_FUTURE ? DSDN_E_INCOMPLETE : rc;
    *from_node = h->past_sources.node_leads;
    if (*from_node) return DSDN_OK;
    const uint64_t supplier = h->past->delivered->peer;
    const struct swarm_peer *peer = heights_find_peer(h, supplier);
    if (peer) heights_peer_of(peer)->sent_past = true;
    if (supplier >= FIRST_COPY_ID) h->copies_sent_past |= 1u << (supplier - FIRST_COPY_ID);
    return DSDN_OK;
}

bool heights_past_distrust(struct heights *h, const struct dsdn_error *why)
{
    for (struct swarm_peer *peer = NULL; (peer = heights_next_peer(h, peer));)
        if (heights_peer_of(peer)->sent_past) fetch_distrust(h->past, peer->id);
    for (unsigned i = 0; i < COPIES; i++)
        if (h->copies_sent_past >> i & 1) (void)copies_distrust(h->past, FIRST_COPY_ID + i, why);
    return h->copies_sent_past != 0;
}

void heights_past_close(struct heights *h, bool with_copies)
{
    heights_sources_close(&h->past_sources);
    if (with_copies) copies_close(h, READER_PAST, true);
}
