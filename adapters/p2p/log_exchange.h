/* log_exchange.h: the batches of the log without Celestia's proofs, from peer to peer (docs/formats/peers.md, "The log").
 *
 * They are a small part of the heights, so an auditor can check their signatures long before it has all proofs.  Nothing shows that
 * a peer's copy is the canonical one, so no follower takes batches from here.
 *
 * An auditor also gets the checkpoints that a peer has published with its days, at which ranges can start. */
#ifndef DSDN_ADAPTERS_P2P_LOG_EXCHANGE_H
#define DSDN_ADAPTERS_P2P_LOG_EXCHANGE_H

#include "adapters/p2p/swarm.h"
#include "log/source.h"

enum { KIND_LOG = 0x35, KIND_PUBLISHED = 0x37, PUBLISHED_PIECE = 512 << 10 };

enum log_download_state { LOG_IDLE, LOG_RUNNING, LOG_COMPLETE, LOG_FAILED };

/* The `self` of log_protocol. */
struct log_exchange {
    struct swarm *swarm;

    /* Reads a batch of the own log into the buffer.  False: it is not there. */
    bool (*read)(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record);
    /* Reads PUBLISHED_PIECE bytes, or fewer at the end, of the published checkpoint before batch `next`, or with 0 of their list.
     * False: there is no such file.  May be NULL. */
    bool (*read_published)(void *self, uint64_t next, uint64_t offset, uint8_t *out, size_t *len);
    void *self;

    /* A download from batch 0 on, one dialled peer at a time. */
    enum log_download_state state;
    bool (*take)(void *taker, const struct dsdn_record *record); /* false ends it */
    void *taker;
    uint64_t next; /* sequence */
    bool asked;
    struct dsdn_buffer pending; /* the beginning of that batch's entry */

    /* The response to log_ask_published. */
    enum log_download_state piece_state;
    struct dsdn_buffer piece;
};

extern const struct swarm_protocol log_protocol;

/* Starts the download.  It is complete at the end of a peer's log or when `take` ends it, and has failed when no peer is left. */
void log_download(struct log_exchange *x, bool (*take)(void *taker, const struct dsdn_record *record), void *taker);
/* Ends it in any state, and frees the last piece. */
void log_download_end(struct log_exchange *x);

/* Asks for one piece.  No earlier request may be LOG_RUNNING. */
void log_ask_published(struct log_exchange *x, struct swarm_peer *peer, uint64_t next, uint64_t offset, uint32_t timeout_ms);

#endif
