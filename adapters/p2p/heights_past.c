/* heights_past.c: old heights from peers, for a process that follows a Celestia node.  It is the usual reader
 * with its trusted header above the range, so that every hash follows from links and nothing can expire. */
#include "adapters/p2p/heights_private.h"

#include <assert.h>

int heights_past_open(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_error *error)
{
    bool is_announced = false;
    assert(!h->reader && !h->past && options->from < options->trusted.height);
    for (struct swarm_peer *peer = NULL; h->swarm && (peer = swarm_next(h->swarm, peer));) {
        heights_peer_of(peer)->sent_past = false;
        is_announced |= claimed_span(heights_peer_of(peer), options->from) != NULL;
    }
    if (!is_announced) {
        if (h->options.look_further) h->options.look_further(h->options.self);
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "no connected peer has height %llu",
                         (unsigned long long)options->from);
    }
    const int rc = peer_reader_new(h, options, &h->past, error);
    if (!rc) h->past->end = options->trusted.height;
    return rc;
}

int heights_past_next(struct heights *h, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                      struct dsdn_error *error)
{
    const int rc = peer_reader_next(h->past, 0, height, answer, error);
    const struct swarm_peer *sender = rc ? NULL : swarm_find_id(h->swarm, h->past->delivered->peer);
    if (sender) heights_peer_of(sender)->sent_past = true;
    return rc;
}

void heights_past_distrust(struct heights *h)
{
    for (struct swarm_peer *peer = NULL; (peer = swarm_next(h->swarm, peer));)
        if (heights_peer_of(peer)->sent_past) fetch_distrust(h->past, peer->id);
}

void heights_past_close(struct heights *h)
{
    peer_reader_free(h->past);
    h->past = NULL;
}
