/* recent.h: reads the heights that a ledger's sequencer has after its last day (adapters/days/recent.h). They
 * come in the form of a day's, and are trusted as little. */
#ifndef DSDN_AUDIT_HEIGHTS_RECENT_H
#define DSDN_AUDIT_HEIGHTS_RECENT_H

#include "audit/heights/mirror.h"
#include "audit/heights/stream.h"

struct recent {
    struct mirror *mirror;
    const struct audit_options *options;
    uint64_t last;           /* 0: the copy offers none */
    struct dsdn_buffer step; /* of `last` */
    struct dsdn_buffer page, joined;
    uint64_t first;  /* the height at which the page begins */
    size_t at;       /* of the next entry in the page */
    uint64_t height; /* of that entry */
};

/* Fills a zeroed struct.  False: the copy has nothing above that height, and another may be tried. */
bool recent_open(struct recent *r, struct mirror *m, const struct audit_options *options, uint64_t above);
void recent_close(struct recent *r);

/* *out lives until the next call. */
int recent_read(struct recent *r, uint64_t height, struct stored_proof *out, struct dsdn_error *error);

#endif
