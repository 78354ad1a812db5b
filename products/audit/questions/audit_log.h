/* audit_log.h: what printing and checking an audit log share: a replay that derives its records. */
#ifndef DSDN_AUDIT_AUDIT_LOG_H
#define DSDN_AUDIT_AUDIT_LOG_H

#include "products/audit/questions/question.h"
#include "sinks/audit/records.h"

struct derivation {
    struct question q; /* records are derived from q.first on */
    struct dsdn_audit_records records;
    uint64_t settled; /* batches from here on may still be rolled back; UINT64_MAX unless the source records that */
    const struct dsdn_audit_tip *start;
    dsdn_audit_take *take;
    uint32_t types; /* a bit for each that is printed */
    /* Called after the records of each batch; may be NULL. */
    void (*after)(struct derivation *d, const struct dsdn_prepared *batch);
};

/* derivation_open opens the last argument.  from_kinds: what --from may be.  Call derivation_close in any case. */
int derivation_open(struct derivation *d, const struct audit_options *options, unsigned from_kinds, struct dsdn_error *error);
void derivation_close(struct derivation *d);

/* derivation_run passes the records of the batches below `end` and within --to to take(d, ...).
 * Call question_begin first. */
int derivation_run(struct derivation *d, const struct dsdn_audit_tip *tip, uint64_t end, dsdn_audit_take *take, struct dsdn_error *error);

/* audit_log_check.c: `audit FILE LOG`. */
int audit_log_check(const struct audit_options *options, struct dsdn_error *error);

#endif
