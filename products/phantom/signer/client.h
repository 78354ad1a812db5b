/* client.h: requests to an external signer.  Nothing that it returns is used before it is verified.
 *
 * AGAIN means that the signer is away or too slow.  The connection is then closed, so a late response is
 * never taken for that of the next request. */
#ifndef PHANTOM_SIGNER_CLIENT_H
#define PHANTOM_SIGNER_CLIENT_H

#include "products/phantom/seat/statement.h"
#include "products/phantom/signer/wire.h"
#include "products/phantom/wallet/fields.h"

/* Set the first two fields, and zero the rest.  It connects when needed. */
struct phantom_signer_client {
    char path[PHANTOM_SOCKET_CAP];
    uint32_t timeout_ms;
    uint64_t deadline_ms; /* of the latest request */
    struct phantom_wire wire;
};

int phantom_signer_wallet_keys(struct phantom_signer_client *c, struct phantom_keys *keys,
                               uint8_t network[32], struct dsdn_error *error);
int phantom_signer_seat_keys(struct phantom_signer_client *c, struct phantom_seat_signer *keys,
                             uint8_t network[32], struct dsdn_error *error);

/* Adds the signer's signatures to a draft, which a failure leaves unchanged.  `shard_genesis` is the encoded
 * genesis; it is empty for the hub. */
int phantom_signer_sign_draft(struct phantom_signer_client *c, struct phantom_draft *draft,
                              struct dsdn_view shard_genesis, struct dsdn_error *error);

/* The two halves of signing a statement.  Without `wait`, the second returns INCOMPLETE until the response or
 * the timeout. */
int phantom_signer_ask(struct phantom_signer_client *c, const struct phantom_statement *s,
                       struct dsdn_view shard_genesis, struct dsdn_error *error);
int phantom_signer_collect(struct phantom_signer_client *c, const struct phantom_statement *s,
                           const struct phantom_seat_signer *keys, bool wait, uint8_t *signature,
                           struct dsdn_error *error);

#endif
