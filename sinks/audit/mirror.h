/* mirror.h: the entries by which a validator commits to its audit log in the network's log (docs/formats/audit-log.md,
 * "The mirror").  No I/O and no clock. */
#ifndef DSDN_SINKS_AUDIT_MIRROR_H
#define DSDN_SINKS_AUDIT_MIRROR_H

#include "sinks/audit/writer.h"
#include "sinks/validator/outbox.h"

#define DSDN_AUDIT_SEGMENT_ENTRIES 24u

/* Zeroed: nothing has been posted since the program started. */
struct dsdn_audit_mirror {
    struct dsdn_audit_entry entry; /* the latest that was chosen */
    uint64_t entry_cnt;            /* the validator has this many entries once the log has that one */
    uint64_t period;               /* the period in which it was chosen, counted from 1 */
    uint64_t mirrored;             /* records that the latest entry in the log covers */
    bool is_devnet;                /* set by the caller: a period is a validator epoch even if that is under an hour */
};

/* dsdn_audit_mirror_offer offers the next entry or seal to the outbox, if one is due. */
void dsdn_audit_mirror_offer(struct dsdn_audit_mirror *m, struct dsdn_outbox *outbox, const struct dsdn_state *s, const uint8_t key[32],
                             const struct dsdn_audit_progress *file);

/* dsdn_audit_entry_read reads an AuditRecordPosted.  False: it is about another kind of log. */
bool dsdn_audit_entry_read(const struct dsdn_op *op, struct dsdn_audit_entry *entry);

#endif
