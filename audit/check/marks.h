/* marks.h: what a run had counted before each of the newest batches, so that it can follow a rollback. */
#ifndef DSDN_AUDIT_MARKS_H
#define DSDN_AUDIT_MARKS_H

#include "audit/check/run.h"

#define MARKS_MAX 16384u /* batches that a rollback may take back */

struct mark {
    struct audited_mark done;
    struct dsdn_minted minted;
    size_t held_len;
    uint8_t fingerprint[32];
};

struct marks {
    size_t cnt;                  /* the batches before run->done.next that have a mark; set it to 0 first */
    struct mark ring[MARKS_MAX]; /* by sequence modulo MARKS_MAX */
};

/* Marks the place, and calls run_count_batch.  After a failure the marks are void. */
int marks_count_batch(struct marks *marks, struct run *run, const struct dsdn_prepared *batch,
                      struct dsdn_error *error);

/* Makes `next` the batch that the run waits for.  False: it has no mark. */
bool marks_go_back(struct marks *marks, struct run *run, uint64_t next);

#endif
