/* work.h: workloads as their submitter sees them: how far they are, and their results, which the node that
 * ran one keeps. */
#ifndef DSDN_APPS_DSDN_WORK_H
#define DSDN_APPS_DSDN_WORK_H

#include "apps/dsdn/agent.h"

#include "sinks/exec/program.h"

#include <stdio.h>

/* What a workload asks for, as WorkloadSubmitted says it. */
struct work_order {
    uint8_t kind; /* enum dsdn_work_kind */
    uint8_t nodes;
    uint64_t steps_max;
    uint16_t processors;
    uint32_t memory_mb;
};

/* work_order makes it from the options, for a Linux program or a module of WebAssembly. */
struct work_order work_order(const struct options *o, bool program);

/* work_try says what the program in this file asks for.  A module of WebAssembly is run for it, here and
 * quietly: steps_max is what it takes.  FORMAT, MALFORMED, TOO_LARGE: no node could run this. */
int work_try(const struct options *o, const char *path, struct work_order *order, struct dsdn_error *error);

/* work_price: the most that it can cost, all nodes together, in base units; `least` is the smallest fee for which nodes
 * take it. */
uint64_t work_price(const struct dsdn_state *s, const struct work_order *order, uint64_t *least);

/* work_row: the workload with this number (64 hex digits), or DSDN_NO_ROW. */
uint32_t work_row(const struct agent *a, const char *text);

/* work_tell prints a line about one, work_list about each of ours. */
void work_tell(const struct agent *a, uint32_t row);
void work_list(const struct agent *a);

/* work_wait turns until a workload has a result.  INCOMPLETE: nobody computes it any more, or --patience is
 * over. */
int work_wait(struct agent *a, const uint8_t workload[32], struct dsdn_error *error);

struct work_result {
    struct dsdn_answer answer; /* points into `bytes` */
    uint8_t *bytes, *store;    /* from malloc; store NULL: it was not asked for, or is empty */
};

/* work_get gets the result from its node, and checks it against the log. */
int work_get(struct agent *a, const uint8_t workload[32], bool store, struct work_result *r,
             struct dsdn_error *error);
void work_free(struct work_result *r);

/* work_print writes what a program said.  On a terminal nothing of it acts; whoever takes it elsewhere gets its
 * bytes. */
int work_print(struct dsdn_view bytes, FILE *to, struct dsdn_error *error);

/* work_put writes what the options ask for.  A guest that did not return 0 is INCOMPLETE, as a program that
 * fails is to a shell. */
int work_put(const struct options *o, const struct dsdn_answer *answer, struct dsdn_view store,
             struct dsdn_error *error);

#endif
