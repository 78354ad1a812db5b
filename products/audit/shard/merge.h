/* merge.h: the state of `shard merge`.
 *
 * The merge is a plain --verify that skips what the tasks established.  It never reports a fault on a worker's word: at
 * the first task whose result does not fit, the plain verifier takes over and finds the fault itself.  If it finds none
 * in that task's range, the task has to be repeated. */
#ifndef DSDN_AUDIT_SHARD_MERGE_H
#define DSDN_AUDIT_SHARD_MERGE_H

#include "products/audit/shard/shard.h"

struct merge {
    struct plan *plan;
    struct audit_options options; /* of the plain verifier */
    struct result *results;       /* by task */
    bool repeat[SHARD_TASKS_MAX];
    uint8_t (*workers)[32]; /* --workers */
    uint32_t worker_cnt;
    uint32_t doubted; /* the task at which the plain verifier takes over; task_cnt: none */
    bool only_gaps;   /* nothing is wrong with that task's result, so the verifier may pass its range */

    struct heights heights;
    struct given_heights given;
    char state[INPUT_DIR_MAX + 8]; /* its own folder in --state */
    bool unlinked; /* the tasks below the doubted one have no trusted header, so their heights are read again */

    struct run *run;
    uint32_t current;   /* SHARD_SIGNATURES: the task whose batches are being applied, */
    uint8_t digest[32]; /* and their digest so far */
};

/* Names a task to repeat with --force, and returns INCOMPLETE. */
int merge_repeat(struct merge *m, uint32_t task, const char *why, struct dsdn_error *error);

/* merge_batches.c: the hooks of a run for SHARD_CHECKPOINTS and SHARD_SIGNATURES. */
void merge_batches_hook(struct merge *m, struct run_hooks *hooks);

#endif
