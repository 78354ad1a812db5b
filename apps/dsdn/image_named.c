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

int named_image_open(struct named_image *n, const struct options *o, const struct dsdn_options *callbacks,
                     struct dsdn *client, const char *program, struct dsdn_error *error)
{
    const struct image_settings settings = {
        .publisher = o->image.publisher, .base = o->image.base, .refresh = o->image.refresh};
    *n = (struct named_image){.run = {.source = &n->source, .image = program ? &n->image : NULL}};
    if (o->image.fast && o->image.exact)
        return dsdn_fail(error, DSDN_E_USAGE, "--fast and --exact contradict each other; give only one");
    n->run.mode = o->image.fast    ? DSDN_IMAGE_PREFERS_FAST
                  : o->image.exact ? DSDN_IMAGE_PREFERS_EXACT
                                   : DSDN_IMAGE_PREFERS_NONE;
    int rc = image_source_open(&n->source, &settings, callbacks, client, error);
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
