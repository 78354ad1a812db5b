/* series.h: the part that a command with many runs has in their submission.
 *
 * It names each workload, so that a repeated command finds what it has paid for, and it approves each price.
 *
 * A submission takes about eight batches, nearly all of which it spends waiting for the log.  So the runs of
 * a series can form a group.  Each is then only planned and approved, and gets its slot.  client_group_submit
 * takes them through those batches together: one payment, two rounds of uploads, and one transaction. */
#ifndef DSDN_COMPUTE_CLIENT_WORK_SERIES_H
#define DSDN_COMPUTE_CLIENT_WORK_SERIES_H

#include "products/compute/client/work/job.h"

enum { WORK_GROUP_MAX = 32, WORK_NAME_VARIANTS = 1024 };

/* It starts zeroed.  The layers that its runs share must be stored already. */
struct work_group {
    struct running *runs[WORK_GROUP_MAX];
    uint32_t cnt;
    uint64_t fees, held_bytes;
    struct job_bill bill; /* of all its files */
};

/* Base units. */
struct work_price {
    uint64_t fee;  /* of the run, or the price of a new slot */
    uint64_t most; /* that the run adds to what the command pays, with that fee */
};

struct work_series {
    uint8_t name[32]; /* which nobody else can predict.  The workload gets one of its variants */
    /* Is called before anything is paid, and may refuse. */
    int (*approve)(void *self, const struct job *j, const struct work_price *price, struct dsdn_error *error);
    void *self;
    /* NULL: the run is submitted at once.  Otherwise its terms, its options and the place for its key must
     * stay until client_group_submit. */
    struct work_group *group;
};

/* The name decides the draw of nodes, so a private run tries several.  Variant 0 is the name itself. */
void client_series_variant(const uint8_t name[32], uint32_t variant, uint8_t out[32]);
/* Within a call.  The row of our workload that has a variant of the name, or DSDN_NO_ROW. */
uint32_t client_series_find(const struct dsdn *a, const uint8_t name[32]);

bool client_group_has_room(const struct work_group *group);

/* run.c.  Submits the runs, and empties the group.  After a failure the log may have some of them. */
int client_group_submit(struct dsdn *a, struct work_group *group, struct dsdn_error *error);
/* Empties it without that. */
void client_group_drop(struct work_group *group);

#endif
