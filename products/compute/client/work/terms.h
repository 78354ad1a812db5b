/* terms.h: how a workload is priced, and the model that it runs.  Call these between agent_begin and agent_end. */
#ifndef DSDN_CLIENT_TERMS_H
#define DSDN_CLIENT_TERMS_H

#include "client/agent.h"
#include "roles/events.h"

struct job;
struct privacy;
struct work_series;

/* Zeros mean the tariff and no model. */
struct work_terms {
    bool auction;
    const char *contract, *model; /* a key or its first digits; NULL: none */
    const char *image_option;     /* the name of a given option that only an image can use; NULL: none */

    struct privacy *privacy; /* privacy.h; NULL: the run is public */
    const struct work_series *series; /* series.h; NULL: the run is on its own */

    uint64_t ceiling; /* the most that the run and its files may cost, in base units; 0: no limit */
    bool keeps_steps; /* no trial lowers the limit of a module */
    /* Gets the result of a module that traps in its trial, which then fails as it did.  NULL: it is submitted. */
    struct dsdn_result **crash;
    /* An image gets this time, or its default if that is more.  Under the ceiling it may get less than its default. */
    uint32_t least_seconds;

    /* Completes a loaded job that is an image (catalog/run.h).  NULL: images are refused. */
    int (*prepare_image)(const void *self, struct job *j, struct dsdn_error *error);
    const void *self;

    /* From client_terms_resolve. */
    uint8_t contract_key[32], model_key[32], module[32];
    uint64_t royalty;
};

/* client_market_needed fails with USAGE unless the network has the market, and client_market_admitted also unless our key may trade. */
int client_market_needed(const struct dsdn_state *s, struct dsdn_error *error);
int client_market_admitted(const struct dsdn *a, struct dsdn_error *error);

/* client_terms_resolve finds the contract and the model, and checks that we can use them. */
int client_terms_resolve(const struct dsdn *a, struct work_terms *t, struct dsdn_error *error);

/* client_terms_check_node: the node of a contract can run this workload. */
struct dsdn_row_workload;
int client_terms_check_node(const struct dsdn *a, const struct work_terms *t, const struct dsdn_row_workload *asks, struct dsdn_error *error);

/* client_terms_escrow checks *fee, or sets it if it is 0.  least and most are the bounds of the tariff, and an auction may offer less. */
int client_terms_escrow(const struct dsdn *a, const struct work_terms *t, uint64_t least, uint64_t most, uint64_t *fee, struct dsdn_error *error);

/* client_terms_apply sets the pricing, the contract, the model and the deadline of a submission. */
void client_terms_apply(const struct dsdn *a, const struct work_terms *t, struct dsdn_ev_workload_submitted *e);

/* client_terms_load_model downloads the object with the key `module` into the empty buffer, and makes it the program of the options. */
int client_terms_load_model(struct dsdn *a, const uint8_t module[32], struct dsdn_buffer *program, struct dsdn_run_options *o, struct dsdn_error *error);

#endif
