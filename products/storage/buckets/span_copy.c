#include "products/storage/buckets/span_copy.h"

#include "log/chunk_tree.h"

#include <stdlib.h>
#include <sys/param.h>

enum { PIECE = 1 << 20 /* of one read */ };

int span_copy_step(struct span_copy *c, struct bucket *from, struct bucket *to, uint32_t group,
                   struct bucket_span *span, struct dsdn_error *error)
{
    struct packs_lane lane = {.shared = true, .group = group};
    int rc;
    if (!c->buffer && !(c->buffer = malloc(span->len)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a copy");
    while (c->filled < span->len) {
        uint32_t rest = span->len - c->filled;
        const struct bucket_span piece = {span->pack, span->offset + c->filled, MIN(rest, PIECE)};
        if ((rc = bucket_read(from, piece, rest - piece.len + DSDN_LEAF_BYTES, c->buffer + c->filled, error)))
            return rc;
        c->filled += piece.len;
    }
    if ((rc = bucket_writable(to, span->len, error))) return rc;
    if ((rc = packs_append(bucket_packs(to), bucket_id(to), &lane, (struct dsdn_view){c->buffer, span->len},
                           PACKS_WHOLE, span, error)))
        return rc;
    free(c->buffer);
    *c = (struct span_copy){0};
    return DSDN_OK;
}
