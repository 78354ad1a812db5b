/* certified.h: certified batches (DSDC blobs) between peers, while Celestia lacks them (docs/formats/peers.md).
 *
 * A peer announces the run of certified batches in its log, and others pull what they lack.  Nothing is believed here: the
 * owner judges each blob in certified_take, and only what its log then holds is announced. */
#ifndef DSDN_ADAPTERS_P2P_CERTIFIED_H
#define DSDN_ADAPTERS_P2P_CERTIFIED_H

#include "adapters/p2p/swarm.h"
#include "log/fallback_message.h"
#include "log/source.h"

enum {
    KIND_CERTIFIED = 0x38,
    KIND_BATCH = 0x39,
    CERTIFIED_PIECE = 512 << 10,
    CERTIFIED_MAX = 4 + DSDN_CERTIFICATE_MAX + DSDN_BATCH_LIMIT,
    CERTIFIED_DOWNLOADS = 4, /* at a time; strangers that dialled us get half of them */
};

/* The batches from `from` up to, but not including, `next`.  The last one has this hash. */
struct certified_run {
    uint64_t from, next;
    uint8_t hash[32];
};

struct certified_log {
    struct certified_run run;
    uint64_t settled, next;
    uint64_t want; /* the first batch that is neither on Celestia nor certified; at most `next` */
};

enum certified_verdict {
    CERTIFIED_NEW,   /* the log has it now, and lacked it or its certificate */
    CERTIFIED_SPARE, /* known, final already, or not chosen */
    CERTIFIED_UNFIT, /* the log lacks its parent */
    CERTIFIED_FALSE,
};

/* Zeroed, with the first four set.  Add it with swarm_add(swarm, &certified_protocol, ...). */
struct certified {
    struct swarm *swarm;
    bool (*blob)(void *self, uint64_t sequence, struct dsdn_buffer *out);
    bool (*known)(void *self, const uint8_t hash[32]); /* an unsettled batch with this hash was judged */
    void *self;

    bool has_log;
    struct certified_log log;
    uint32_t heard;     /* peers that have a log */
    bool lacking;       /* a peer may have something for us, or is owed an announcement */
    uint32_t downloads; /* peers that are being asked, or whose blobs wait for certified_take */
    uint64_t hedge_ms;  /* from then on another peer is asked as well */
    uint64_t taken_ms;  /* the last CERTIFIED_NEW; 0: none */
};

extern const struct swarm_protocol certified_protocol;

/* certified_update says where the log stands; NULL: there is none. */
void certified_update(struct certified *c, const struct certified_log *log);

/* certified_take passes the blobs that have arrived to `judge`, which sets *why for CERTIFIED_FALSE and may run the swarm.
 * Update the log afterwards. */
typedef enum certified_verdict certified_judge(void *self, uint64_t sequence, struct dsdn_view blob, const char **why);
void certified_take(struct certified *c, certified_judge *judge, void *self);

#endif
