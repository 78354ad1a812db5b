/* signed_again.h: one header signed twice is one batch (docs/formats/wire.md).
 *
 * A committee's signatures are random, so a batch that it signs again, as it may when an outage begins, has
 * other bytes on Celestia than in a follower's log. */
#ifndef DSDN_AUDIT_DERIVE_SIGNED_AGAIN_H
#define DSDN_AUDIT_DERIVE_SIGNED_AGAIN_H

#include "log/batch.h"

#include <string.h>

/* Whether the copy's signature is the genuine one, or another valid one.  The copy has the batch's header. */
static inline bool is_signed_alike(const struct dsdn_batch *copy, const uint8_t genuine[DSDN_SIGNATURE_LEN])
{
    uint8_t digest[32];
    if (memcmp(copy->signature, genuine, DSDN_SIGNATURE_LEN) == 0) return true;
    dsdn_batch_message(copy->bytes, digest);
    return dsdn_verify(NULL, copy->header.publisher, digest, copy->signature);
}

#endif
