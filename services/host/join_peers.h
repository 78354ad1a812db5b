/* join_peers.h: one round of asking peers for a checkpoint.  Each in turn is the source of join_fetch, which alone decides what is
 * trusted; the parts come from all who list the same checkpoint.  It blocks, and is meant for a job.
 *
 * A false manifest shows only when the file is complete, and a liar can claim any size and send slowly.  So each source gets a limited
 * time and size, and a limit doubles only after a round in which it stopped somebody and nobody succeeded.  A liar thus costs a small
 * multiple of what the true checkpoint needs. */
#ifndef DSDN_SERVICES_HOST_JOIN_PEERS_H
#define DSDN_SERVICES_HOST_JOIN_PEERS_H

#include "adapters/p2p/checkpoint_exchange.h"
#include "services/host/join_fetch.h"

#define JOIN_FIRST_BYTES ((uint64_t)64 << 20)
#define JOIN_PARTIAL     "checkpoint.partial" /* in the data directory: the checkpoint to start from, as far as it has arrived */

enum { JOIN_FIRST_MS = 20000, JOIN_SHOWN_CAP = 80 };

/* Kept from round to round; zeroed at first. */
struct join_patience {
    uint32_t time_doublings, size_doublings;
    uint32_t rounds; /* that were unfinished */
};

struct join_round {
    /* Has checkpoint_start called on the swarm's thread, and returns when the task is done.  False: cancelled. */
    bool (*run)(void *self, struct checkpoint_task *task);
    void *self;
    const char *partial; /* the path of JOIN_PARTIAL */
    struct join_patience patience;

    bool answered;   /* a peer that is believed has sent its list, and has nothing to start from */
    bool unfinished; /* the download of a trusted root did not end, and the next round may do better */
    bool at_once;    /* unfinished only because of a size limit that is still small: the next round need not wait */
    char shown[JOIN_SHOWN_CAP]; /* the source that succeeded */
};

/* Errors are those of join_fetch, and name the peer. */
int join_ask_peers(struct join_round *round, const struct join_need *need, const char *path, struct join_found *found,
                   struct dsdn_error *error);

#endif
