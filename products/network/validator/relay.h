/* relay.h: posts the duties of censored nodes for forced inclusion, with this validator's Celestia account
 * (docs/reference/node.md, "Censorship").
 *
 * It takes only what the protocol includes for free, and one transaction of an author at a time.  It first submits the
 * transaction to the sequencer, and posts it if a minute later it is neither in the log nor on Celestia.  It remembers the
 * transaction until it can no longer be included, so none is paid for twice.  One thread. */
#ifndef DSDN_NETWORK_VALIDATOR_RELAY_H
#define DSDN_NETWORK_VALIDATOR_RELAY_H

#include "log/fallback_message.h"
#include "services/host/post.h"

enum {
    RELAY_WAIT_MS = 60000,
    RELAY_BLOBS_MAX = 8, /* in one Celestia transaction */
    RELAY_SHARES = 20    /* one author's share is this part of the budget */
};

struct relayed;

struct relay {
    const uint8_t *genesis; /* hash */
    struct coordinators *coordinators;
    struct budget budget;
    struct relayed *queue; /* oldest first */
    size_t bytes;          /* of the blobs in the queue */
    uint64_t taken, refused, posted;
};

/* `genesis` and `coordinators` outlive the relay; the list may be empty.  daily: the budget in units (budget.h). */
void relay_open(struct relay *r, const uint8_t genesis[32], struct coordinators *coordinators, uint64_t daily);
void relay_close(struct relay *r);

/* relay_take judges a request.  It returns KEPT, also for a repeat, or WAITS or REFUSED with the reason.  time_ms: Unix time;
 * now_ms: monotonic. */
enum dsdn_witness_answer relay_take(struct relay *r, const struct dsdn_state *s, struct dsdn_view bundle, uint64_t time_ms,
                                    uint64_t now_ms, struct dsdn_error *why);

/* relay_saw is given every height of Celestia. */
void relay_saw(struct relay *r, const struct dsdn_da_height *height);

/* relay_turn submits to the sequencer, and forgets what is in the log or has expired. */
void relay_turn(struct relay *r, const struct dsdn_state *s, uint64_t now_ms);

/* relay_due charges the budget for the blobs that should be posted now, and returns their number.  They are valid until the next
 * call of any function here.  Call it only while no submission is open: a blob is due until relay_saw has seen it. */
uint32_t relay_due(struct relay *r, uint64_t time_ms, uint64_t now_ms, struct dsdn_view blobs[RELAY_BLOBS_MAX]);

#endif
