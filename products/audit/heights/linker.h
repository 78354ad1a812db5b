/* linker.h: a source's headers without its blobs, for comparing two headers of different heights. */
#ifndef DSDN_AUDIT_HEIGHTS_LINKER_H
#define DSDN_AUDIT_HEIGHTS_LINKER_H

#include "products/audit/decide/trust.h"

struct linker {
    /* Finds the source's header at `height`, and shows that it is on one chain with `known`: by hashes if it
     * is lower, and by signatures of any age if it is higher.  If `known` is NULL, nothing is verified.
     * A failure with exit status 3 or 4 means that the source contradicts `known`, or itself.  NOT_FOUND: the
     * source gives no header without `known`. */
    int (*link)(void *self, const struct dsdn_origin *known, uint64_t height, struct dsdn_origin *out,
                struct dsdn_error *error);
    void *self;
};

/* Calls it, and is defined in confirm.c.  A zeroed linker has no header.  `error` may be NULL. */
int linker_link(const struct linker *linker, const struct dsdn_origin *known, uint64_t height,
                struct dsdn_origin *out, struct dsdn_error *error);

#endif
