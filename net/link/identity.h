/* identity.h: a key as a TLS identity (docs/formats/peers.md).  The certificate is self-signed, and a function of the key and
 * the expiry time alone, so it is never stored: whoever has the key can make the one that the log names. */
#ifndef DSDN_NET_LINK_IDENTITY_H
#define DSDN_NET_LINK_IDENTITY_H

#include "log/error.h"
#include "log/sign.h"

#define IDENTITY_NO_EXPIRY UINT64_MAX

struct identity;

/* identity_new copies the key; NULL: a random one.  not_after_ms: Unix time.  NO_MEMORY. */
int identity_new(const struct dsdn_sign_key *key, uint64_t not_after_ms, struct identity **identity, struct dsdn_error *error);
/* Connections may outlive their identity.  NULL is fine. */
void identity_free(struct identity *identity);

const struct dsdn_sign_key *identity_key(const struct identity *identity);

/* identity_fingerprint writes the SHA-256 of the certificate (DER) that this key has with this expiry time. */
void identity_fingerprint(const struct dsdn_sign_key *key, uint64_t not_after_ms, uint8_t fingerprint[32]);

#endif
