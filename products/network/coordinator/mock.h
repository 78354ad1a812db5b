/* mock.h: a network on one machine that `serve --mock-da` makes: the primary, and everybody whom commands
 * speak of.
 *
 * A label stands for a key: its seed is H("dsdn/mock/node/1", label).  So the coordinator says what each node
 * that was registered by command would say: it proves its replicas, reports the one that it lost, proves it
 * again.  The log cannot tell it from a real one.  An object has bytes made from its hash, so that there is
 * something to prove.  Nothing is kept: the labels stand in the log. */
#ifndef DSDN_NETWORK_COORDINATOR_MOCK_H
#define DSDN_NETWORK_COORDINATOR_MOCK_H

#include "products/network/coordinator/coordinator.h"

#define MOCK_CHUNKS_MAX 1024u /* of one object: 64 GiB */

/* ---- the primary ---- */

struct mock_primary;
/* mock_primary_start runs a devnet in the background; its blocks are kept in dir. */
int mock_primary_start(const char *dir, struct mock_primary **out, struct dsdn_error *error);
void mock_primary_stop(struct mock_primary *p);
/* mock_primary_url lives as long as the primary; *height and hash: a header to trust. */
const char *mock_primary_url(const struct mock_primary *p, uint64_t *height, uint8_t hash[32]);

/* ---- everybody ---- */

struct mock;
struct mock *mock_new(struct coordinator *c); /* NULL: no memory */
void mock_free(struct mock *m);

/* mock_turn has the nodes say what is due. */
int mock_turn(struct mock *m, struct dsdn_error *error);

void mock_node_key(const char *label, struct dsdn_sign_key *key);
/* mock_object: what a label that is no hash stands for. */
void mock_object(const char *label, uint8_t object[32]);
/* The key that operates all nodes and owns all objects that were registered by command. */
const struct dsdn_sign_key *mock_user(const struct mock *m);

/* mock_say signs an array of events with a key, and has the pool take the bundle.  `also`: words.h.  id
 * (32 bytes): that of the first event's write. */
int mock_say(struct mock *m, const struct dsdn_sign_key *key, const struct dsdn_sign_key *also,
             const struct dsdn_text *events, uint64_t *nonce, uint8_t message[32], struct dsdn_error *error);

/* mock_heard: the log has what this node (a row) said last, so a proof of today's state is one of tomorrow's. */
bool mock_heard(const struct mock *m, uint32_t node);

/* mock_chunks writes ChunkDeclared for all chunks of an object of this size. */
void mock_chunks(struct mock *m, const uint8_t object[32], uint64_t size, struct dsdn_text *t);
/* mock_proof writes the ReplicaAdded that is due of a replica (a row). */
void mock_proof(struct mock *m, uint32_t replica, struct dsdn_text *t);

/* mock_misses records, until the coordinator stops, that a node (a row) reports an object as missing; false: out of memory.
 * mock_missed says whether it has. */
bool mock_misses(struct mock *m, uint32_t node, const uint8_t object[32]);
bool mock_missed(const struct mock *m, uint32_t node, const uint8_t object[32]);

#endif
