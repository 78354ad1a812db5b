/* image.h: the script or container image that a command line names. */
#ifndef DSDN_APPS_DSDN_IMAGE_H
#define DSDN_APPS_DSDN_IMAGE_H

#include "apps/dsdn/session.h"
#include "products/compute/client/deploy/program.h"

extern const struct cli_option image_options[], publisher_option[];

struct named_image {
    struct image_source source;
    struct local_image image;
    struct image_run run;
};

/* `program` may be NULL. */
bool names_image(const char *program);
#define IMAGE_OPTIONS "--fast --exact --requirements --base --refresh --image-publisher"
/* has_image_options: one of image_options is given.  refuse_image_options fails with USAGE if one was typed. */
bool has_image_options(const struct options *o);
int refuse_image_options(struct dsdn_error *error);

/* What the command line asks for, with the audience that audience_settle has left in `o`. */
int request_for_run(const struct options *o, const struct dsdn_run_options *run, struct program_request *request,
                    struct dsdn_error *error);
/* program_open with that request. */
int open_program(struct program *p, const struct options *o, const struct dsdn_run_options *run,
                 const struct dsdn_options *callbacks, struct dsdn *client, struct dsdn_error *error);

/* For an image that is not run.  named_image_open builds the image, unless `program` is NULL.  `client` is NULL without a network.  Close it
 * after a failure too, and before the client. */
int named_image_open(struct named_image *n, const struct options *o, const struct dsdn_options *callbacks,
                     struct dsdn *client, const char *program, struct dsdn_error *error);
int named_image_close(struct named_image *n, int rc);

#endif
