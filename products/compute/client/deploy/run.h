/* run.h: the runs of a deployed program.  They are those of any program (program.h), with the deployment's
 * files, audience and measured limits. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_RUN_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_RUN_H

#include "products/compute/client/catalog/input.h"
#include "products/compute/client/deploy/deploy.h"
#include "products/compute/client/deploy/program.h"

/* What the user says about a run.  Zeros select the defaults. */
struct deploy_running {
    struct program_request request; /* without a program.  Of the audience it has only `is_local` */
    struct work_terms terms;        /* without the privacy, which struct deploy_options has */
    bool no_wait;                   /* deploy_exec only submits it */
    const char *option;             /* one that was given, in words for a message; NULL: none */
    const char *node_option;        /* the name of one that has an effect only on nodes; NULL: none */
};

/* The program of a stored deployment.  It must not move while it is open. */
struct deployed_program {
    struct program program;
    struct program_request request; /* with the audience */
    struct deployment deployment;

    /* Copies of its files; NULL or "": none. */
    uint8_t *module, *input;
    char sources[AGENT_PATH_LEN], input_folder[AGENT_PATH_LEN];

    /* The large data among its sources, if that stays in the bucket. */
    struct deploy_options options;
    size_t data_cnt;
    struct input_choice data;
};

/* Close it after a failure too.  Closing returns rc. */
int deployed_program_open(struct deployed_program *x, struct dsdn *client,
                          const struct deploy_options *options, struct dsdn_error *error);
int deployed_program_close(struct deployed_program *x, int rc);

/* Runs the deployed program again.  It returns 0 however the program ended, and does not change the
 * deployment. */
int deploy_exec(struct dsdn *client, const struct deploy_options *options, struct deploy_run *run,
                struct dsdn_error *error);

#endif
