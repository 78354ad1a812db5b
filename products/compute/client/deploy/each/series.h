/* series.h: the state of each_run, which each.c drives, start.c submits and collect.c follows. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_EACH_SERIES_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_EACH_SERIES_H

#include "products/compute/client/deploy/each/each.h"
#include "products/compute/client/deploy/each/nodes.h"
#include "products/compute/client/deploy/each/plan.h"
#include "products/compute/client/catalog/input.h"

enum {
    EACH_JOBS_MAX = 128,        /* in memory */
    EACH_RUNNING_MAX = 32,      /* in the log without a result */
    EACH_HELD_BYTES = 16 << 20, /* of results in memory, beyond which none is downloaded */
    EACH_TRIES = 3,             /* of a job in slots, if its nodes fail */
};

/*     FREE -> WAITING -> PLANNED -> RUNNING -> HELD -> FREE
 *                ^----------'----------'  '-> FREE (it has failed)
 *
 * A job is PLANNED only within each_start. */
enum each_state { EACH_FREE, EACH_WAITING, EACH_PLANNED, EACH_RUNNING, EACH_HELD };

struct each_job {
    enum each_state state;
    struct each_range range;
    uint64_t number; /* jobs start in this order */
    uint32_t tries;  /* that this command has submitted */
    bool needs_new;  /* no workload that the log has is of use */

    /* From PLANNED on. */
    uint8_t workload[32];
    uint8_t slot[32];    /* the node whose slot it is in; zeros: it pays a fee */
    bool is_first_try;   /* no earlier command has tried it */
    bool had_ended;      /* before this command looked at it */
    uint64_t fetch_ms;   /* no download is tried before then */
    uint64_t missing_ms; /* since when its result cannot be downloaded; 0: it can */

    struct dsdn_result *result; /* HELD */
};

struct each_series {
    struct dsdn *client;
    const struct each_request *request;
    struct each_totals totals;

    struct dsdn_run_options options; /* with only the local folders */
    const char **local_folders;
    struct bucket_input *source; /* of --each; it has only one of the files */
    /* The program's own inputs, the other folders in buckets, and last the inputs of a job. */
    struct input_choice *choices;
    size_t choice_cnt;
    struct each_plan plan;
    char planned[EACH_NAME_CAP]; /* the last input that a job has */
    bool is_planned;             /* all of them */
    uint64_t missing_bytes, job_cnt;

    struct each_job jobs[EACH_JOBS_MAX];
    uint32_t cnts[EACH_HELD + 1]; /* by state */
    uint64_t held_bytes, held_ms; /* the latter is when the oldest came */
    uint32_t first_failures;      /* of jobs that no earlier command has tried */

    struct each_nodes nodes;
    bool uses_all_nodes, told_limit, has_stored_program;
    uint32_t overtaken;        /* rounds in a row that another transaction of our key has spoilt */
    uint64_t start_ms;         /* no job is started before then, unless one ends */
    uint64_t moved_ms;         /* when a job last changed its state, or was seen on a node */
    struct dsdn_error blocked; /* why the last job was not started */
    struct dsdn_error stopped; /* why no further one will be; code 0: they will */
};

void each_set_state(struct each_series *e, struct each_job *job, enum each_state state);
/* The one with the lowest number; NULL: none. */
struct each_job *each_first_in_state(struct each_series *e, enum each_state state);
/* How to read a folder of a bucket for this command. */
struct input_request each_input_request(const struct each_series *e, const char *address);

/* ---- start.c: outside a call ---- */

/* One round: makes as many waiting jobs RUNNING as there is room for, or else sets start_ms or `stopped`. */
int each_start(struct each_series *e, struct dsdn_error *error);

/* ---- collect.c: within a call ---- */

/* The node of the workload's slot, or zeros. */
void each_slot_of(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint8_t node[32]);
/* Its node is gone, and another attempt would not pay for the same work again.  `series` is the struct. */
bool each_is_lost(void *series, const struct dsdn_row_workload *w);
/* Moves on the running jobs that have ended. */
int each_collect(struct each_series *e, struct dsdn_error *error);

#endif
