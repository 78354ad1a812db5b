/* patience.h: waiting for a height from the network.  It ends only when nothing has moved for the time of --timeout. */
#ifndef DSDN_AUDIT_HEIGHTS_PATIENCE_H
#define DSDN_AUDIT_HEIGHTS_PATIENCE_H

#include "products/audit/options.h"
#include "log/da.h"

enum { PATIENCE_WAIT_MS = 250 /* for one attempt, so that a signal is seen soon */ };

struct patience {
    const struct audit_options *options;
    uint64_t limit_ms, moved_ms, responses;
    bool told;
};

/* responses: a counter of the source that rises whenever it receives something of use. */
struct patience patience_begin(const struct audit_options *options, uint64_t limit_ms, uint64_t responses);

/* Takes an attempt that gave no height, and tells the user once if it goes on for long.  0: try again.  INTERRUPTED; after the
 * limit, the code of `why`. */
int patience_check(struct patience *p, uint64_t height, uint64_t responses, enum dsdn_da_answer answer, const struct dsdn_error *why,
                   struct dsdn_error *error);

#endif
