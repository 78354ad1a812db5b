/* writer.h: keeps an audit log file up to date with a log directory (docs/formats/audit-log.md, "Writing").
 *
 * It has an engine of its own, which applies only the batches that the caller calls settled.  So it never sees a rollback, and
 * it can fall behind, for example on a full disk, without holding up the follower.  The file is all that it stores. */
#ifndef DSDN_SINKS_AUDIT_WRITER_H
#define DSDN_SINKS_AUDIT_WRITER_H

#include "log/store.h"
#include "sinks/audit/line.h"

struct dsdn_audit_writer;

struct dsdn_audit_writer_options {
    const struct dsdn_io *io; /* for the audit log */
    const char *path;         /* of the audit log */
    const char *log;          /* the log directory */
    uint64_t hash_seed;
    /* Reports a repair: a torn line was removed, or the file was missing or replaced.  May be NULL. */
    void (*warn)(void *self, const char *message);
    void *self;
};

/* The last line of a file.  Through its hash it stands for all lines before. */
struct dsdn_audit_entry {
    uint64_t first_batch; /* of the file */
    uint64_t batch;       /* of the last record */
    enum dsdn_audit_type type;
    struct dsdn_audit_tip tip;
};

struct dsdn_audit_progress {
    bool current;                 /* the file was checked, and has the records of all batches that were settled at the last step */
    uint64_t next;                /* it has those of the batches below; 0 until it was checked */
    uint64_t needed;              /* the batch from which a restart would derive records again; likewise */
    struct dsdn_audit_entry last; /* durable while `current` */
    uint64_t notable;             /* records up to the last one whose type is not da_sync */
};

/* dsdn_audit_writer_new does no I/O, and copies the strings.  NULL: no memory. */
struct dsdn_audit_writer *dsdn_audit_writer_new(const struct dsdn_audit_writer_options *options);
void dsdn_audit_writer_free(struct dsdn_audit_writer *w);

/* dsdn_audit_writer_step does a few megabytes of work toward the records of the batches below `settled`; only restoring a
 * checkpoint can take longer.  It may be called again after any failure.  The store may differ from call to call. */
int dsdn_audit_writer_step(struct dsdn_audit_writer *w, struct dsdn_store *store, uint64_t settled, struct dsdn_error *error);

const struct dsdn_audit_progress *dsdn_audit_writer_progress(const struct dsdn_audit_writer *w);

#endif
