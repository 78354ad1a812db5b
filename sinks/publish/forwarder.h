/* forwarder.h: decides which of the pool's bundles to send to which other coordinator.
 *
 * The log takes only an author's last 64 nonces.  A coordinator that has an author's later bundles but
 * not the earlier ones can therefore publish the earlier ones out of existence.  So no bundle is sent to
 * a recipient that lacks an earlier, unpublished one of the same author:
 *
 *   - Bundles are sent in order of arrival, and each recipient has at most one message in flight.
 *   - After a failure the recipient is assumed to have nothing.
 *   - An author whom the recipient defers is left out and tried again later.  Other authors go on.
 *
 * The queue names bundles by author and nonce; their bytes stay in the pool.  Nothing is stored: after a
 * start or a rollback the queue is everything unpublished in the pool.  No I/O, and no clock. */
#ifndef DSDN_SINKS_PUBLISH_FORWARDER_H
#define DSDN_SINKS_PUBLISH_FORWARDER_H

#include "sinks/publish/pool.h"

enum {
    FORWARD_MESSAGE_BYTES = 65536, /* a larger bundle is sent alone */
    FORWARD_RETRY_MS = 2000,
    FORWARD_RECIPIENTS = 512 /* two committees */
};

/* All zero at first. */
struct forwarder {
    struct dsdn_buffer queue, recipients;
    uint64_t next_serial;
    size_t pruned_cnt; /* the queue's length after published bundles were last removed */
    bool is_loaded;
};

/* What is unpublished is judged by this state, which must be current. */
struct forward_source {
    struct dsdn_pool *pool;
    const struct dsdn_state *state;
};

void forwarder_free(struct forwarder *f);

/* Queues a bundle of the pool, behind its author's lower nonces, wherever they came from. */
void forwarder_add(struct forwarder *f, struct forward_source from, const uint8_t author[32], uint64_t nonce);
/* The log was rolled back. */
void forwarder_reload(struct forwarder *f);
/* Queues all waiting bundles, and sends the oldest again, in case the recipients have dropped them. */
void forwarder_repeat(struct forwarder *f, struct forward_source from);

/* Appends the next bundles for a recipient to `message`; false: there are none now.  Otherwise one of the
 * next two functions must follow.  `tag` names the message, and is not 0. */
bool forwarder_next(struct forwarder *f, struct forward_source from, const uint8_t key[32], uint64_t tag,
                    uint64_t now_ms, struct dsdn_buffer *message);
/* The recipient has stored the message, except for the authors in `deferred` (32 bytes each).  A tag that
 * is not in flight is ignored. */
void forwarder_delivered(struct forwarder *f, const uint8_t key[32], uint64_t tag, struct dsdn_view deferred,
                         uint64_t now_ms);
/* This or any other message did not reach the recipient. */
void forwarder_failed(struct forwarder *f, const uint8_t key[32], uint64_t now_ms);

/* For the recipient: may a bundle that its pool refused in this way be accepted later? */
bool forward_defers(enum dsdn_pool_answer answer);

#endif
