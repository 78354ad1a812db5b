/* outgoing.h: the one check on what a deployment or a run sends (docs/reference/deploy.md, "Secrets").
 *
 * It sees the final list of files: a site's pages, or the finished layers of an image.  It does not ask which
 * files a build has written, or whether a layer came from the cache, and it remembers nothing.  So the same
 * files get the same answer at each attempt.
 *
 *     surroundings_learn(&o.around, ...);    first, each folder whose .env files count
 *     surroundings_enter(&o.around, ...);    the folder to which the next names belong
 *     outgoing_file(&o, &file, error);       each file
 *     return outgoing_end(&o, rc, error);    the warnings, and the first refusal
 *
 * outgoing.c has the rules, and outgoing_lists.c the lists of files.  USAGE: a file is refused. */
#ifndef DSDN_CLIENT_DEPLOY_OUTGOING_H
#define DSDN_CLIENT_DEPLOY_OUTGOING_H

#include "client/deploy/surroundings.h"
#include "client/images/layer_files.h"

/* ---- outgoing_lists.c ---- */

struct project;

/* The running version of a service.  `open` gives the layer that this one of the new image replaces, or
 * NULL.  It is called only if there is a secret to look for. */
struct outgoing_earlier {
    int (*open)(void *self, size_t layer, const struct layer_files **files, struct dsdn_error *error);
    void *self;
};

/* The artifact of a site or of a program that runs once. */
int outgoing_check_artifact(struct project *p, struct dsdn_error *error);
int outgoing_check_service(struct project *p, const struct local_image *image,
                           struct outgoing_earlier earlier, struct dsdn_error *error);

struct outgoing_run {
    const struct dsdn_run_options *options;
    const struct local_image *image; /* NULL: the program is a file, or a model */
    bool is_private, force;
};
int outgoing_check_run(const struct dsdn *client, const struct outgoing_run *run, struct dsdn_error *error);
/* An image of the user's that `dsdn image publish` makes a base of. */
int outgoing_check_base(const struct dsdn *client, const struct local_image *image, bool force,
                        struct dsdn_error *error);

/* ---- outgoing.c ---- */

/* Who can read the files. */
enum outgoing_audience {
    OUTGOING_CHOSEN,  /* the owner, and nodes that the owner names for a run */
    OUTGOING_SERVICE, /* the nodes that run it */
    OUTGOING_PUBLIC
};

/* Set `around.client` and the first group, and zero the rest. */
struct outgoing {
    enum outgoing_audience audience;
    bool is_site, is_built; /* the second: by a script, during this deployment */
    bool is_run, is_base;   /* these have no dsdn.yaml */
    bool force;
    struct outgoing_earlier earlier;
    size_t layer; /* that is being checked */

    struct surroundings around;
    struct word_list listed[IGNORE_FILES], doubtful;
    bool *earlier_values; /* for each secret value, whether the earlier layer has it; NULL: not searched */
    bool lacks_earlier;
    size_t finding_cnt;
    struct dsdn_error refusal;
};

struct outgoing_file {
    const char *name;       /* in the entered folder; if it is foreign, its path in the image */
    const char *other_name; /* that of a link's target, or of a copy in an image; may be NULL */
    struct file_content content;
    bool is_foreign; /* it is none of the user's files, and may be another author's */
    bool is_named;   /* by the user, or made for this command, so no list of ignored files counts */
};

int outgoing_file(struct outgoing *o, const struct outgoing_file *file, struct dsdn_error *error);
/* The following files are in this layer. */
void outgoing_set_layer(struct outgoing *o, size_t layer);
/* It frees `o`, and returns `rc` unless that is 0. */
int outgoing_end(struct outgoing *o, int rc, struct dsdn_error *error);

#endif
