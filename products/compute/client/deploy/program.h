/* program.h: what a user runs, prepared once for any number of runs (docs/reference/workloads.md).
 *
 * A program is a module, a Linux binary, a script, a container image or a project.  `dsdn run`, `deploy` and
 * `exec` differ only in where they find it: each opens it here, and then runs it on this machine or submits
 * it.
 *
 * Opening builds the program, checks what would be sent for secrets, and turns large local folders into
 * layers (products/compute/client/images/bulk.h).  It pays and uploads nothing.  A project supplies defaults,
 * which options override: its input, its limits, and the mode and nodes that follow from its type and
 * priority. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_PROGRAM_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_PROGRAM_H

#include "products/compute/client/catalog/run.h"
#include "products/compute/client/deploy/intent.h"

/* Zeros select the defaults.  What it points to must outlive the program. */
struct program_request {
    /* Its `program` is a file, a project's folder or an image's reference; NULL for a published model. */
    struct dsdn_run_options run;
    struct image_settings images;
    enum dsdn_image_preference mode;
    const char *requirements;
    const char *image_option; /* the name of a given option that a project's module cannot use; NULL: none */

    bool is_local, is_private; /* neither: it is public */
    bool force;                /* what looks secret is sent */
    bool is_of_library;        /* `force` is then the option allow_secrets */
    uint32_t spare_layers;     /* that the caller adds to each run */
    uint32_t space;            /* of the buckets that it reads */
};

/* It must not move while it is open. */
struct program {
    /* Those of the request, completed.  Local folders may have become temporary copies of their rest. */
    struct dsdn_run_options options;
    struct image_source source;
    struct local_image image;
    struct image_run run; /* run.image is NULL for a module, a Linux binary and a model */

    struct intent intent;   /* of a project; otherwise zero */
    uint64_t max_cost;      /* likewise; base units */
    uint32_t least_seconds; /* as in struct work_terms; the caller may set it */

    /* What `options` points to. */
    uint8_t *module, *input;
    struct word_list folders;
    char name[NAME_MAX + sizeof ".wasm"];
    char scratch[AGENT_PATH_LEN];
};

bool program_is_project(const char *path);
/* Fails with USAGE, for an `image_option`. */
int program_refuse_image_option(const char *name, bool is_of_library, struct dsdn_error *error);

/* `client` is NULL without a network, which only a local run can do without.  Close the program after a
 * failure too, and before the client. */
int program_open(struct program *p, const struct program_request *request,
                 const struct dsdn_options *callbacks, struct dsdn *client, struct dsdn_error *error);

/* The same for a project that the caller has built, and may close afterwards. */
struct project;
int program_open_built(struct program *p, const struct program_request *request, struct dsdn *client,
                       struct project *project, const char *name, struct dsdn_error *error);

/* The files of a deployment, which were checked when it was made.  They must outlive the program. */
struct program_stored {
    const char *name;
    struct intent intent;
    uint64_t max_cost;
    const char *sources; /* a folder; NULL: the program is `module` */
    struct dsdn_view module, input;
    const char *input_folder; /* NULL: none */

    /* Unless these are NULL, `sources` lacks the large data (products/compute/client/images/project.h).  One
     * of them is called then: to copy that too if the build needs it, or else to get it as an input, which
     * outlives the program. */
    int (*copy_data)(void *self, struct dsdn_error *error);
    int (*open_data)(void *self, const struct input_choice **data, struct dsdn_error *error);
    void *self;
};
int program_open_stored(struct program *p, const struct program_request *request, struct dsdn *client,
                        const struct program_stored *stored, struct dsdn_error *error);

/* Returns rc. */
int program_close(struct program *p, int rc);

/* Below, `options` are p->options, or a changed copy of them. */

int program_run_here(const struct program *p, const struct dsdn_run_options *options,
                     struct dsdn_result **result, struct dsdn_error *error);

/* Submits one workload, on the terms of program_terms and when the project's priority allows it.  Only the
 * first one stores the layers.  dsdn_get_result follows. */
int program_submit(const struct program *p, const struct dsdn_run_options *options,
                   const struct work_terms *terms, uint8_t workload[32], struct dsdn_error *error);

/* The user's terms, with those of the project. */
struct work_terms program_terms(const struct program *p, const struct work_terms *given);

/* ---- program_folders.c, for program.c ---- */

/* Gives the project's folder `input` to the program. */
int program_add_input(struct program *p, const struct project *project, struct dsdn_error *error);
/* The same for the value of a --dir.  `key_file` is the `private_file` of dsdn_wasi_folder_mount. */
int program_add_folders(struct program *p, const char *const *options, size_t cnt, const char *key_file,
                        struct dsdn_error *error);
/* A script that names a file beside it does not get that.  It is refused if it would go to nodes, unless that
 * is forced; otherwise this only warns. */
int program_check_neighbours(const struct program *p, const struct program_request *request,
                             struct dsdn_error *error);

#endif
