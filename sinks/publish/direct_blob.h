/* direct_blob.h: a signed transaction as a blob for forced inclusion (log/batch.h). */
#ifndef DSDN_SINKS_PUBLISH_DIRECT_BLOB_H
#define DSDN_SINKS_PUBLISH_DIRECT_BLOB_H

#include "log/source.h"
#include "statemachine/direct.h"

/* Replaces the content of `blob`. */
static inline int dsdn_direct_blob(struct dsdn_buffer *blob, const uint8_t genesis[32], struct dsdn_view bundle,
                                   struct dsdn_error *error)
{
    blob->len = 0;
    int rc = dsdn_buffer_add(blob, (const uint8_t *)"DSDD", 4, error);
    if (!rc) rc = dsdn_buffer_add(blob, genesis, 32, error);
    if (!rc) rc = dsdn_buffer_add(blob, bundle.bytes, bundle.len, error);
    if (!rc) blob->bytes[DSDN_DIRECT_PREFIX] = DSDN_BUNDLE_DIRECT; /* the signature does not cover the kind */
    return rc;
}

#endif
