/* outgoing.h: puts what a deployment, a run or a base sends through the check for secrets.
 *
 * The check sees the final list of files: a site's pages, or the finished layers of an image.  It is not told
 * which files a build has written, or whether a layer came from the cache.  USAGE: a file is refused. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_OUTGOING_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_OUTGOING_H

#include "client/agent.h"
#include "client/outgoing/check.h"

struct project;

/* The artifact of a site or of a program that runs once. */
int outgoing_check_artifact(struct project *p, struct dsdn_error *error);
int outgoing_check_service(struct project *p, const struct local_image *image,
                           struct outgoing_earlier earlier, struct dsdn_error *error);

struct outgoing_run {
    const struct dsdn_run_options *options;
    const struct local_image *image; /* NULL: the program is a file, or a model */
    bool is_private, force;
    bool is_of_library; /* `force` is then the option allow_secrets */
};
int outgoing_check_run(const struct dsdn *client, const struct outgoing_run *run, struct dsdn_error *error);
/* An image of the user's that `dsdn image publish` makes a base of. */
int outgoing_check_base(const struct dsdn *client, const struct local_image *image, bool force,
                        struct dsdn_error *error);

#endif
