/* question.h: the one way from a source to an answer, for the commands that give no verdict.
 *
 * A question needs no pin, but it uses only batches whose hashes and signatures this program has checked:
 * either in the replay that answers it, or earlier, when it built the index (cache/cache.h).  A forged batch
 * therefore ends it with the error that an audit would report.  If the question ends at a time or a height,
 * the next batch is checked too, because only that shows that none is missing. */
#ifndef DSDN_AUDIT_QUESTION_H
#define DSDN_AUDIT_QUESTION_H

#include "products/audit/cache/cache.h"
#include "products/audit/questions/rows/row.h"
#include "views/lists/records.h"

/* `self` is the question, so a command makes that the first member of its own struct.  `ordinal` is that of
 * the batch's first event. */
typedef int batch_visitor(void *self, const struct dsdn_prepared *p, uint64_t ordinal,
                          struct dsdn_error *error);

struct question {
    const struct audit_options *options;
    struct input input;
    struct session session;
    const char *verb; /* for the progress of a replay; NULL: none is shown */
    struct progress progress;
    struct cache *cache;
    struct records records; /* of a command that lists */
    struct place from, to;
    uint64_t first, end; /* the batches in question; `end` may be UINT64_MAX */
    uint64_t next;       /* the batch after those that were read */
    bool has_successor;  /* batch `end` is the evidence for that end */
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    struct row row; /* of --table and --key */
    batch_visitor *visit;
    const struct dsdn_record *record; /* of the batch that a replay is visiting */
};

/* Opens a source, and finds what --from, --to, --at, --table and --key name.  *q must be zeroed.
 * `from_kinds` is what --from may be.  Call question_close in any case. */
int question_open(struct question *q, const struct audit_options *options, const char *source,
                  unsigned from_kinds, struct dsdn_error *error);
void question_close(struct question *q);

/* Opens q->cache, with the question's own range in `need`.  False: the caller must replay. */
bool question_index(struct question *q, struct cache_need need);

/* Begins the session at or before q->first, and raises q->first to its start if the log has nothing earlier.
 */
int question_begin(struct question *q, struct dsdn_error *error);
/* Replays from the session's place up to q->end.  `visit` may be NULL, and also gets the batches before
 * q->first. */
int question_replay(struct question *q, batch_visitor *visit, struct dsdn_error *error);
/* Visits the batches in question, and perhaps earlier ones, from the index if there is one. */
int question_batches(struct question *q, batch_visitor *visit, struct dsdn_error *error);
/* Brings the session to q->end. */
int question_state(struct question *q, struct dsdn_error *error);

/* INCOMPLETE unless the batches that were read are all that --from and --to ask for. */
int question_covered(struct question *q, struct dsdn_error *error);
/* NOT_FOUND: "table T LACKS with the key K", followed by `when`. */
int question_no_row(const struct question *q, const char *lacks, const char *when, struct dsdn_error *error);

#endif
