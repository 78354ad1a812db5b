/* Replaces OpenSSL in the WebAssembly build. */
#ifndef DSDN_VERIFIER_OPENSSL_SHA_H
#define DSDN_VERIFIER_OPENSSL_SHA_H

#include "products/audit/browser/portable/crypto.h"

typedef struct portable_sha256 SHA256_CTX;
typedef uint32_t SHA_LONG;
#define SHA256_Init          portable_sha256_init
#define SHA256_Update        portable_sha256_update
#define SHA256_Final(out, s) portable_sha256_final(s, out)

#endif
