/* records.h: derives the records of the audit log from the batches that an engine applies (docs/formats/audit-log.md).
 *
 * The text of a record depends only on the log and on the batch at which the audit log starts.  Changing it for batches that
 * exist already makes every existing file fail its check, so that takes a new format name. */
#ifndef DSDN_SINKS_AUDIT_RECORDS_H
#define DSDN_SINKS_AUDIT_RECORDS_H

#include "sinks/audit/line.h"
#include "sinks/audit/watch.h"

/* Takes one record, which is valid during the call.  An error ends the derivation. */
typedef int dsdn_audit_take(void *self, const struct dsdn_audit_line *line, struct dsdn_error *error);

struct dsdn_audit_records {
    struct dsdn_audit_tip tip; /* includes the record that is being taken */
    dsdn_audit_take *take;
    void *self;
    struct dsdn_watch watch;
    struct dsdn_text text;
};

/* dsdn_audit_records_begin continues after `tip` with the engine's next batch; see watch.h for what it does to the engine.
 * USAGE: the engine has another catalogue than DSDN's.  *r is zeroed or freed before, and freed afterwards in any case. */
int dsdn_audit_records_begin(struct dsdn_audit_records *r, struct dsdn_engine *engine, const struct dsdn_audit_tip *tip,
                             dsdn_audit_take *take, void *self, struct dsdn_error *error);
void dsdn_audit_records_free(struct dsdn_audit_records *r);

/* dsdn_audit_records_batch is called after every batch. */
int dsdn_audit_records_batch(struct dsdn_audit_records *r, const struct dsdn_prepared *batch, struct dsdn_error *error);

/* dsdn_audit_records_sync derives the da_sync record of the engine's latest batch.  That is the last record of its batch and
 * needs nothing but the state, so a writer resumes there. */
int dsdn_audit_records_sync(struct dsdn_audit_records *r, struct dsdn_error *error);

#endif
