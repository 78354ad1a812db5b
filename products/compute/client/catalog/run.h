/* run.h: runs an image as a batch job, on nodes or on this machine.
 *
 * `options` are those of any workload, but their `program` only names the image in messages. */
#ifndef DSDN_COMPUTE_CLIENT_CATALOG_RUN_H
#define DSDN_COMPUTE_CLIENT_CATALOG_RUN_H

#include "products/compute/client/catalog/input.h"
#include "products/compute/client/catalog/source.h"
#include "products/compute/client/work/job.h"

struct image_run {
    struct image_source *source;
    const struct local_image *image;     /* NULL: the model of the terms */
    enum dsdn_image_preference mode;     /* none: that of the defaults, or else exact */
    struct dsdn_image_defaults defaults; /* for what the options leave open; a model has its own */
    const struct input_choice *inputs;   /* besides the buckets among the folders of the options */
    size_t input_cnt;
    uint32_t space; /* of those buckets */
};

/* image_run_submit is client_run_on_terms for an image, or for a model of any kind.  dsdn_get_result follows.
 */
int image_run_submit(const struct image_run *run, const struct dsdn_run_options *options,
                     const struct work_terms *terms, uint8_t workload[32], struct dsdn_error *error);

/* image_run_load is client_job_load for an image.  Close the job after a failure too. */
int image_run_load(const struct image_run *run, const struct dsdn_run_options *options, bool local,
                   struct job *j, struct dsdn_error *error);

/* ---- named.c ---- */

enum program_form { PROGRAM_OTHER, PROGRAM_PYTHON, PROGRAM_JAVASCRIPT, PROGRAM_REFERENCE };

/* Every form but the first becomes an image.  `program` may be NULL. */
enum program_form image_run_form(const char *program);
/* Builds *image with the run's source, and makes it the run's.  `requirements` is for Python, and may be
 * NULL.  Free the image after a failure too. */
int image_run_build(struct image_run *run, const char *program, const char *requirements,
                    struct local_image *image, struct dsdn_error *error);

/* ---- here.c ---- */

/* image_run_here is dsdn_run_local for an image.  The source needs no client. */
int image_run_here(const struct image_run *run, const struct dsdn_run_options *options,
                   struct dsdn_result **result, struct dsdn_error *error);
/* image_run_job runs what image_run_load has loaded. */
int image_run_job(struct image_source *source, const struct job *j, struct dsdn_result **result,
                  struct dsdn_error *error);

/* image_run_repeat, within a call, downloads all that anybody's exact workload used, and runs it.  The
 * result's failure is PROOF if its ending, output, /data or instruction count differs from what the log has.
 */
int image_run_repeat(struct image_source *source, const uint8_t workload[32], struct dsdn_result **result,
                     struct dsdn_error *error);

#endif
