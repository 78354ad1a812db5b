/* remote.h: a seat whose keys are in an external signer.  DIR/signer.json has the socket and the public keys.
 *
 * A request blocks the node for at most two seconds.  Once the signer has failed, requests fail at once until
 * it has signed a probe, for which the node does not wait. */
#ifndef PHANTOM_NODE_REMOTE_H
#define PHANTOM_NODE_REMOTE_H

#include "net/lines.h"
#include "products/phantom/node/home.h"
#include "products/phantom/seat/statement.h"

struct phantom_remote;

/* Loads the keys of a node.  *remote is NULL if they are files; otherwise `keys` has no secrets, and signs
 * only TLS handshakes. `socket` may be NULL.  It names a new signer, which must answer and have the keys that
 * the directory knows. */
int phantom_remote_open(const char *dir, const char *socket, const uint8_t network[32],
                        struct phantom_home_keys *keys, struct phantom_remote **remote,
                        struct dsdn_error *error);
bool phantom_remote_is_used(const char *dir);
int phantom_remote_sign(struct phantom_remote *r, const struct phantom_statement *statement,
                        uint8_t *signature, struct dsdn_error *error);

/* The rest accepts NULL, for a node without a signer. */

void phantom_remote_close(struct phantom_remote *r);
const struct phantom_seat_signer *phantom_remote_signer(const struct phantom_remote *r);

/* Keeps the genesis of a shard, which shows the signer that the shard belongs to its network. */
int phantom_remote_add_shard(struct phantom_remote *r, uint32_t shard, const struct dsdn_genesis *genesis,
                             struct dsdn_error *error);

/* Probes a signer that is idle or has failed, and logs when its state changes.  Before the first call, a
 * request may take 30 seconds. */
void phantom_remote_tick(struct phantom_remote *r, const struct dsdn_lines *lines);

/* Why the seat cannot sign, or NULL. */
const char *phantom_remote_problem(const struct phantom_remote *r);

#endif
