/* publisher.h: publishes a log to a NATS stream, each message once (docs/formats/nats-messages.md).
 *
 * The messages of a batch follow from the log alone.  So after any failure the publisher finds the last complete batch in the
 * stream, generates what follows it again, and skips as many messages as the stream has already.  It has a state of its own,
 * because the follower's is ahead of the settled batches.  Its calls block, and run as jobs. */
#ifndef DSDN_SERVICES_MIRROR_PUBLISHER_H
#define DSDN_SERVICES_MIRROR_PUBLISHER_H

#include "log/json.h"
#include "services/mirror/feed.h"
#include "sinks/nats/stream.h"

struct publisher_counts {
    uint64_t next, time_ms; /* of the batches that the server has acknowledged */
    uint64_t messages, omitted, rollbacks, connections;
};

struct publisher {
    /* Set by the owner. */
    struct nats_stream stream; /* its options */
    bool unsettled;
    const char *path;
    struct dsdn_store *store; /* of this process's follower, or NULL */
    uint64_t settled;         /* with `store`: batches below are settled */
    const struct feed *other; /* see feed_reopen; may be NULL */
    const volatile sig_atomic_t *stopped;

    struct feed feed;
    bool begun;              /* the stream, the feed and `at` agree */
    bool caught_up;          /* the last step published all that it could */
    bool none_settled;       /* the directory has no record of a settled batch */
    bool sending;            /* the bookmark says that messages may follow it */
    struct nats_position at; /* of the message that is generated next */
    uint64_t link_next;      /* batches applied at message at.link, and the hash of the last one */
    uint8_t link_hash[NATS_HASH_LEN];
    uint64_t acknowledged;   /* the last message known to be stored */
    uint64_t lost;           /* such messages that the stream lacked when it was opened; the owner resets it */
    struct publisher_counts counts;
    uint64_t slice_end_ms, verified_ms;
    struct dsdn_text body;
};

/* publisher_step publishes for about a second at most, or for as long as one batch or the initial state takes.  Failures that
 * leave stream.advice set concern only the stream, and may be retried after publisher_disconnect. */
int publisher_step(struct publisher *p, struct dsdn_error *error);
/* publisher_disconnect closes the connection and the log, and keeps the state for the next step. */
void publisher_disconnect(struct publisher *p);
void publisher_free(struct publisher *p);

/* ---- resume.c ---- */

/* publisher_resume connects, and sets the feed and `at`.  A kind of NATS_STATE_ROW or NATS_ROLLBACK is to be sent first. */
int publisher_resume(struct publisher *p, struct dsdn_error *error);
/* publisher_mark writes the bookmark: all messages up to at.link are stored, and with `sending` more may follow. */
int publisher_mark(struct publisher *p, bool sending, struct dsdn_error *error);

/* ---- messages.c: each sends its messages from `at` on, and leaves at.link at the last one ---- */

int publish_state(struct publisher *p, struct dsdn_error *error);
int publish_batch(struct publisher *p, const struct dsdn_prepared *batch, struct dsdn_error *error);
int publish_rollback(struct publisher *p, struct dsdn_error *error);

#endif
