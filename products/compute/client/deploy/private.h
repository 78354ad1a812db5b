/* private.h: what deploy.c needs of the other steps. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_PRIVATE_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_PRIVATE_H

#include "products/compute/client/deploy/origin.h"
#include "products/compute/client/deploy/run.h"

/* deploy.c */
void deploy_stage(const struct dsdn *client, const struct deploy_options *options, enum deploy_stage stage);

/* What a deployment replaces. */
struct replaced {
    bool exists;
    struct deployment deployment;
    bool may_be_other; /* the user has chosen the name, or forces it */

    /* Set by publish_changes. */
    enum origin_verdict verdict;
    struct overlap overlap;
};

/* publish.c: publish_changes makes the store's bucket, which it creates if need be, hold the project's artifact and nothing else.  It sets
 * the counts and the time in *deployment.  EXISTS: the bucket has another project. */
int publish_changes(struct store *s, struct project *p, struct replaced *old, struct deployment *deployment, struct dsdn_error *error);

bool publish_has_same_intent(const struct deployment *a, const struct deployment *b);
int publish_prepare_bucket(struct store *s, const struct deployment *deployment, struct dsdn_error *error);
/* publish_check has only the refusals of publish_changes, for a service.  It lowers the copies to what the network can store. */
int publish_check(struct store *s, struct project *p, struct replaced *old, struct deployment *deployment, struct dsdn_error *error);
/* deploy.c: the same with all checks of the bucket.  No store is open. */
int deploy_check_replaced(struct dsdn *client, const struct deploy_options *options, struct project *p, struct replaced *old, struct deployment *deployment,
                          struct dsdn_error *error);

/* service/launch.c.  No store is open. */
struct service_version;
int deploy_service(struct dsdn *client, const struct deploy_options *options, struct project *p, struct replaced *old, struct deployment *deployment,
                   struct dsdn_error *error);
int deploy_restore_service(struct dsdn *client, const struct deploy_options *options, struct service_version *version, struct deployment *deployment,
                           struct dsdn_error *error);

/* links.c: warns of references that visitors could not follow.  USAGE: the home page would lose a script or a style sheet. */
int links_check(struct store *s, struct project *p, const struct replaced *old, struct dsdn_error *error);

/* run.c: fails if the options name nodes for anything but a private program. */
int deploy_check_nodes(const struct deploy_options *options, struct intent_spec spec, struct dsdn_error *error);

/* The run of a new deployment.  It starts zeroed, and no store is open during these calls. */
struct first_run {
    struct program program;
    struct program_request request;
    bool was_measured; /* in this call */
    bool has_large_data;
};
/* deploy_prepare_run comes before the upload.  It fails if the run cannot take place, or has failed in its trial. */
int deploy_prepare_run(struct first_run *first, struct dsdn *client, const struct deploy_options *options, struct project *p,
                       struct deployment *deployment, struct deploy_run *run, struct dsdn_error *error);
/* deploy_first_run follows the upload, and stores the result. */
int deploy_first_run(struct first_run *first, const struct deploy_options *options, struct deployment *deployment, struct deploy_run *run,
                     struct dsdn_error *error);

#endif
