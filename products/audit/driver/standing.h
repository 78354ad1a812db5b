/* standing.h: the verdict that `--verify --follow` would give if it were stopped now, as numbers. */
#ifndef DSDN_AUDIT_STANDING_H
#define DSDN_AUDIT_STANDING_H

#include "products/audit/decide/assurance.h"
#include "products/audit/decide/conduct.h"
#include "views/rule_changes.h"

/* Times are milliseconds since 1970.  A time or a height is 0 if there is none. */
struct audit_standing {
    bool valid;
    int exit_status;
    enum assurance assurance;
    uint64_t cases[MISCONDUCT_KINDS][2];                /* [1]: acknowledged */
    uint64_t changes[RULE_CHANGE_KINDS][2], changed_ms; /* likewise; the time of the newest */
    bool has_invariants, invariants_hold;
    uint64_t next, sound_next; /* the batches below: were applied; led to a state that kept the invariants */
    uint64_t batch_ms, height, height_ms;
    uint64_t answered_ms; /* when the source was last read to its end */
    uint64_t rollbacks;
    uint32_t warnings;
};

#endif
