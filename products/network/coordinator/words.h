/* words.h: what a coordinator's commands and routes say to a log: events as JSON, made into a signed bundle.
 * Both sides use it: on a real network the caller signs, on a mock one the coordinator with development keys.
 */
#ifndef DSDN_NETWORK_COORDINATOR_WORDS_H
#define DSDN_NETWORK_COORDINATOR_WORDS_H

#include "log/batch.h"
#include "log/json.h"

#define WORDS_FOREVER 4102444800000u /* 2100-01-01: the end of papers that nobody renews, ms */
#define WORDS_COPIES  3u             /* of an object that is registered by its hash */

struct words_node {
    const uint8_t *id, *operator; /* public keys */
    const char *label, *zone, *address;
    uint64_t capacity_gb;
};

/* Each writes one event into an open array. */
void words_node_registered(struct dsdn_text *t, const struct words_node *n);
void words_node_updated(struct dsdn_text *t, const struct words_node *n);
void words_object_declared(struct dsdn_text *t, const uint8_t object[32], const uint8_t owner[32],
                           uint64_t size);
void words_replica_missing(struct dsdn_text *t, const uint8_t chunk[32], const uint8_t node[32],
                           uint64_t now_ms);
void words_replica_removed(struct dsdn_text *t, const uint8_t chunk[32], const uint8_t node[32],
                           unsigned reason);
void words_heartbeat(struct dsdn_text *t, const uint8_t node[32], uint64_t sequence, const uint8_t root[32]);

struct words_author {
    const uint8_t *genesis;
    uint64_t protocol, nonce;
    const struct dsdn_sign_key *key;
    const struct dsdn_sign_key *also; /* whose signature stands inside an event; NULL: nobody's */
};

/* words_sign makes a bundle of an array of events.  It is valid until the builder's next call. */
int words_sign(const struct words_author *author, const struct dsdn_text *events,
               struct dsdn_batch_builder *builder, struct dsdn_view *bundle, struct dsdn_error *error);

#endif
