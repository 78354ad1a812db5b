#include "apps/dsdn/image.h"

const struct cli_option image_options[] = {
    {"fast", 0, CLI_FLAG, NULL, AT(image.fast),
     .doc = "script or image: run at native speed, with the real clock and real randomness"},
    {"exact", 0, CLI_FLAG, NULL, AT(image.exact),
     .doc =
         "script or image: emulate it, so that every run is the same (the default, except for some models)"},
    {"requirements", 0, CLI_TEXT, "FILE", AT(image.requirements), .words = "FILE",
     .doc =
         "Python: the packages to install (default: those that the script declares, or requirements.txt beside it)"},
    {"base", 0, CLI_TEXT, "[KEY/]NAME", AT(image.base),
     .doc = "build on this published base, of the account KEY or the network's publisher"},
    {"refresh", 0, CLI_FLAG, NULL, AT(image.refresh),
     .doc = "resolve packages and tags again instead of using the cache"},
    {.name = NULL}};

const struct cli_option publisher_option[] = {
    {"image-publisher", 0, CLI_TEXT, "KEY", AT(image.publisher),
     .doc = "take bases and machines from this account (default: " DSDN_CATALOG_VARIABLE
            ", or the network's publisher)"},
    {.name = NULL}};

bool names_image(const char *program)
{
    return image_run_form(program) != PROGRAM_OTHER;
}

bool has_image_options(const struct options *o)
{
    return o->image.fast || o->image.exact || o->image.requirements || o->image.base || o->image.refresh;
}

int refuse_image_options(struct dsdn_error *error)
{
    return refuse_unused(IMAGE_OPTIONS, "scripts and images", error);
}

int request_for_run(const struct options *o, const struct dsdn_run_options *run, struct program_request *request,
                    struct dsdn_error *error)
{
    *request = (struct program_request){
        .run = *run,
        .images = {.publisher = o->image.publisher, .base = o->image.base, .refresh = o->image.refresh},
        .mode = o->image.fast    ? DSDN_IMAGE_PREFERS_FAST
                : o->image.exact ? DSDN_IMAGE_PREFERS_EXACT
                                 : DSDN_IMAGE_PREFERS_NONE,
        .requirements = o->image.requirements,
        .image_option = cli_first_typed(o->is_private ? "--base --fast --exact" : "--base --fast --exact --image-publisher"),
        .spare_layers = o->each.address != NULL, /* for a job's inputs */
        .space = o->space,
        .is_local = o->local,
        .is_private = o->is_private,
        .force = o->force};
    if (!o->image.fast || !o->image.exact) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--fast and --exact contradict each other; give only one");
}

int open_program(struct program *p, const struct options *o, const struct dsdn_run_options *run,
                 const struct dsdn_options *callbacks, struct dsdn *client, struct dsdn_error *error)
{
    struct program_request request;
    *p = (struct program){.module = NULL};
    const int rc = request_for_run(o, run, &request, error);
    return rc ? rc : program_open(p, &request, callbacks, client, error);
}

int named_image_open(struct named_image *n, const struct options *o, const struct dsdn_options *callbacks,
                     struct dsdn *client, const char *program, struct dsdn_error *error)
{
    struct program_request request;
    int rc = request_for_run(o, &(struct dsdn_run_options){.program = program}, &request, error);
    *n = (struct named_image){
        .run = {.source = &n->source, .image = program ? &n->image : NULL, .mode = request.mode}};
    if (!rc) rc = image_source_open(&n->source, &request.images, callbacks, client, error);
    if (rc || !program) return rc;
    enum program_form form = image_run_form(program);
    if (form != PROGRAM_PYTHON) rc = refuse_unused("--requirements", "Python", error);
    if (!rc) rc = image_run_build(&n->run, program, o->image.requirements, &n->image, error);
    if (!rc && form == PROGRAM_REFERENCE && !n->image.base_layer_cnt)
        rc = refuse_unused("--base", "scripts, and images that extend that base", error);
    return rc;
}

int named_image_close(struct named_image *n, int rc)
{
    local_image_free(&n->image);
    image_source_close(&n->source);
    return rc;
}
