/* private.h: what the producers of records share. */
#ifndef DSDN_SINKS_AUDIT_PRIVATE_H
#define DSDN_SINKS_AUDIT_PRIVATE_H

#include "roles/dsdn.h"
#include "roles/reducers.h"
#include "sinks/audit/records.h"

/* One event, deadline or other step of a batch, with its changes of the watched tables. */
struct audit_cause {
    struct dsdn_audit_records *records;
    const struct dsdn_prepared *batch;
    const struct dsdn_op *op; /* NULL: it is not an event */
    dsdn_outcome outcome;
    const struct dsdn_watch_step *step; /* may be NULL for an event */
    const struct dsdn_watch_change *changes;
    size_t change_cnt;
    struct dsdn_error *error;
};

static inline bool audit_cause_is_event(const struct audit_cause *c, uint32_t event)
{
    return c->op && c->op->event == event && c->outcome == DSDN_OUTCOME_OK;
}

static inline bool audit_cause_is_deadline(const struct audit_cause *c, uint32_t kind)
{
    return c->step && c->step->kind == DSDN_STEP_DEADLINE && c->step->number == kind;
}

/* records.c.  A producer calls _open, writes "subject", calls audit_record_cause, adds its own members, and calls _close. */
struct dsdn_text *audit_record_open(struct dsdn_audit_records *r, enum dsdn_audit_type type, const char *action);
void audit_record_cause(const struct audit_cause *c);
void audit_record_payload(const struct audit_cause *c);
int audit_record_close(struct dsdn_audit_records *r, struct dsdn_error *error);

/* stake.c: the types slash and stake. */
int audit_record_stakes(const struct audit_cause *c);
/* What the cause slashed from the stake on this node or validator, in base units. */
uint64_t audit_record_slashed(const struct audit_cause *c, const uint8_t subject[32]);

/* manifest.c */
int audit_record_manifests(const struct audit_cause *c);

/* governance.c */
int audit_record_governance(const struct audit_cause *c);

#endif
