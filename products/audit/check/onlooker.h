/* onlooker.h: lets a run count the batches that a follower applies.
 *
 * A follower may take batches back, so the onlooker marks what the run had counted before each of the newest
 * ones.  Between two heights it takes snapshots. */
#ifndef DSDN_AUDIT_CHECK_ONLOOKER_H
#define DSDN_AUDIT_CHECK_ONLOOKER_H

#include "products/audit/check/run.h"
#include "products/audit/saved/files/series.h"

#define MARKS_MAX 16384u /* batches that a rollback may take back */

struct mark {
    struct audited_mark done;
    struct dsdn_minted minted;
    size_t held_len;
    uint8_t fingerprint[32];
};

struct onlooker {
    struct run *run;
    struct series snapshots;
    bool has_failover;            /* one of the batches was a failover */
    bool near_end;                /* no later state will be final by the last height */
    size_t mark_cnt;              /* the batches before run->done.next that have a mark */
    struct mark marks[MARKS_MAX]; /* by sequence modulo MARKS_MAX */
};

/* *o need not be zeroed.  `dir` is the follower's. */
void onlooker_begin(struct onlooker *o, struct run *run, const struct dsdn_genesis *genesis,
                    const struct dsdn_catalogue *catalogue, const char *dir);

/* Makes the run wait for the batch after the engine's state.  AGAIN: it cannot go back so far.  After a
 * failure of any of these three, the onlooker is of no more use. */
int onlooker_go_back(struct onlooker *o, const struct dsdn_engine *engine, struct dsdn_error *error);
int onlooker_count(struct onlooker *o, struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                   struct dsdn_error *error);
int onlooker_between(struct onlooker *o, struct dsdn_follow *follow, uint64_t heights_left,
                     struct dsdn_error *error);

#endif
