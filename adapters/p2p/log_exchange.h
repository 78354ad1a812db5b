/* log_exchange.h: the batches of the log without Celestia's proofs, from peer to peer (docs/formats/peers.md, "The log").
 *
 * They are a small part of the heights, so an auditor can check their signatures long before it has all proofs.  Nothing shows that
 * a peer's copy is the canonical one, so no follower takes batches from here. */
#ifndef DSDN_ADAPTERS_P2P_LOG_EXCHANGE_H
#define DSDN_ADAPTERS_P2P_LOG_EXCHANGE_H

#include "adapters/p2p/swarm.h"
#include "log/source.h"

enum { KIND_LOG = 0x35 };

enum log_download_state { LOG_IDLE, LOG_RUNNING, LOG_COMPLETE, LOG_FAILED };

/* The `self` of log_protocol. */
struct log_exchange {
    struct swarm *swarm;

    /* Reads a batch of the own log into the buffer.  False: it is not there. */
    bool (*read)(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record);
    void *self;

    /* A download from batch 0 on, one dialled peer at a time. */
    enum log_download_state state;
    bool (*take)(void *taker, const struct dsdn_record *record); /* false ends it */
    void *taker;
    uint64_t next; /* sequence */
    bool asked;
    struct dsdn_buffer pending; /* the beginning of that batch's entry */
};

extern const struct swarm_protocol log_protocol;

/* Starts the download.  It is complete at the end of a peer's log or when `take` ends it, and has failed when no peer is left. */
void log_download(struct log_exchange *x, bool (*take)(void *taker, const struct dsdn_record *record), void *taker);
/* Ends it in any state. */
void log_download_end(struct log_exchange *x);

#endif
