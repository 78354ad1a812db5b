/* jwt.h: ID tokens of an OpenID Connect issuer (RFC 7519), signed with RS256, ES256 or EdDSA, and the issuer's keys (RFC 7517). */
#ifndef DSDN_STORAGE_FORMATS_S3_JWT_H
#define DSDN_STORAGE_FORMATS_S3_JWT_H

#include "log/base.h"
#include "log/json_value.h"

enum { JWT_MAX = 16384, JWT_KEYS_MAX = 32, JWT_DOCUMENT_MAX = 256 << 10, JWT_SKEW_SECONDS = 60 };

struct jwt_keys;

/* jwt_keys_parse skips keys that it cannot use, such as symmetric ones and RSA below 2048 bits, so the set may be empty.  MALFORMED. */
int jwt_keys_parse(struct dsdn_view text, struct jwt_keys **keys, struct dsdn_error *error);
/* Accepts NULL. */
void jwt_keys_free(struct jwt_keys *keys);

/* jwt_verify checks the signature, `iss`, `sub`, `exp` and `nbf`; the caller checks `aud`, and unloads *claims.  keys may be NULL.
 * NOT_FOUND: the set lacks the token's key.  TIME: it has expired.  SIGNATURE, MALFORMED: it is not valid. */
int jwt_verify(const struct jwt_keys *keys, const char *token, const char *issuer, uint64_t now_seconds, struct dsdn_json_document *claims,
               struct dsdn_error *error);

#endif
