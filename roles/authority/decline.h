/* decline.h: why a storage node asks for no new chunks.  The numbers are part of its answer to HELLO (docs/formats/transfer.md). */
#ifndef DSDN_ROLES_AUTHORITY_DECLINE_H
#define DSDN_ROLES_AUTHORITY_DECLINE_H

#include <stdbool.h>

enum dsdn_decline {
    DSDN_DECLINE_NONE,
    DSDN_DECLINE_DISK, /* it cannot write; also any cause that this release does not know */
    DSDN_DECLINE_FULL, /* it can usually still store what it was assigned before */
    DSDN_DECLINE_BEHIND,
    DSDN_DECLINE_CLOCK,
    DSDN_DECLINE_SUBMIT,
    DSDN_DECLINE_TWICE,
    DSDN_DECLINE_BRIEFLY, /* it has been behind for only a few seconds, as after a restart */
    DSDN_DECLINES
};

enum { DSDN_DECLINE_BASE_MS = 1999 /* plus the cause: the time to wait in that answer */ };

/* The node cannot take part in the log, so it cannot run workloads either. */
static inline bool dsdn_decline_concerns_log(enum dsdn_decline cause)
{
    return cause >= DSDN_DECLINE_BEHIND;
}

/* An English clause about the node, such as "it has no free space". */
const char *dsdn_decline_text(enum dsdn_decline cause);

#endif
