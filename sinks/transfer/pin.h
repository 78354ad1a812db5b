/* pin.h: what the log says about a node's TLS certificate (docs/formats/transfer.md, "Certificates").
 *
 * The log accepts any 32 bytes as tls_fingerprint, and nodes without TLS have registered all sorts.  A fingerprint is therefore
 * binding only if the low 24 bits of tls_not_after are a checksum of it: the node has then pinned its certificate. */
#ifndef DSDN_SINKS_TRANSFER_PIN_H
#define DSDN_SINKS_TRANSFER_PIN_H

#include "log/sign.h"
#include "net/rpc/carrier.h"

#define PIN_LIFETIME_MS ((uint64_t)10 * 365 * 24 * 3600 * 1000)

struct dsdn_state;

/* Zeroed: any certificate of the node's key will do. */
struct pin {
    bool set, expired;
    uint8_t fingerprint[32];
};

/* pin_of judges the expiry by the log's time.  An unknown node has no pin. */
struct pin pin_of(const struct dsdn_state *s, const uint8_t node[32]);

/* pin_make writes the fingerprint of the certificate that a daemon with this key presents, and returns the first tls_not_after
 * from at_least_ms on that pins it.  That is less than five hours later. */
uint64_t pin_make(const struct dsdn_sign_key *key, uint64_t at_least_ms, uint8_t fingerprint[32]);
/* pin_none writes the fingerprint of a node that pins nothing: the SHA-256 of its key. */
void pin_none(const uint8_t node[32], uint8_t fingerprint[32]);

/* pin_ask is dsdn_carry_ask for the holder of `key`.  pin may be NULL.  AUTHORITY: the pinned certificate has expired. */
int pin_ask(struct dsdn_carry *carrier, const char *address, const uint8_t key[32], const struct pin *pin, uint64_t tag,
            struct dsdn_view head, struct dsdn_view bytes, struct dsdn_error *error);

#endif
