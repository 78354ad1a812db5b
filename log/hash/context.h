/* context.h: the inside of a running hash, which is OpenSSL's. */
#ifndef DSDN_LOG_HASH_CONTEXT_H
#define DSDN_LOG_HASH_CONTEXT_H

#include "log/hash.h"

/* OpenSSL 3 deprecates its low-level SHA-256 in favour of EVP, which allocates and costs several times as
 * much on the short messages hashed here.  The functions stay exported for the life of the 3.x ABI. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

_Static_assert(sizeof(SHA256_CTX) <= sizeof((struct dsdn_sha256 *)0)->opaque, "opaque holds OpenSSL's state");
_Static_assert(_Alignof(SHA256_CTX) <= 16, "opaque is aligned for OpenSSL's state");

static inline SHA256_CTX *context(struct dsdn_sha256 *s)
{
    return (SHA256_CTX *)(void *)s->opaque;
}

/* Blocks that were hashed beside OpenSSL count in its length, in bits. */
static inline void count_blocks(SHA256_CTX *c, size_t blocks)
{
    uint64_t bits = ((uint64_t)c->Nh << 32 | c->Nl) + (uint64_t)blocks * 512;
    c->Nl = (SHA_LONG)bits;
    c->Nh = (SHA_LONG)(bits >> 32);
}

#endif
