/* work.h: results of workloads, which the nodes that ran one keep. */
#ifndef DSDN_CLIENT_WORK_H
#define DSDN_CLIENT_WORK_H

#include "client/agent.h"

#include "sinks/exec/program.h"

#include <stdio.h>

struct work_result {
    struct dsdn_answer answer; /* points into `bytes` */
    uint8_t *bytes, *store;    /* from malloc; store NULL: it was not asked for, or is empty */
    uint64_t steps_max;        /* that the workload had */
};

/* work_get gets the result from one of its nodes, and checks it against the log. */
int work_get(struct agent *a, const uint8_t workload[32], bool store, struct work_result *r,
             struct dsdn_error *error);
void work_free(struct work_result *r);

/* work_print writes what a program said.  On a terminal nothing of it acts; whoever takes it elsewhere gets its
 * bytes. */
int work_print(struct dsdn_view bytes, FILE *to, struct dsdn_error *error);

/* work_can_put: the files that the options name can be written.  Asked before anything is paid or waited for. */
int work_can_put(const struct options *o, struct dsdn_error *error);

/* work_put writes what the options ask for.  A guest that did not return 0 is INCOMPLETE, as a program that
 * fails is to a shell. */
int work_put(const struct options *o, const struct dsdn_answer *answer, struct dsdn_view store, uint64_t steps_max,
             struct dsdn_error *error);

#endif
