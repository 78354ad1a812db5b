/* named.c: builds the image of the script or container image that a user names as a program. */
#include "products/compute/client/catalog/run.h"

#include "products/compute/client/images/javascript.h"

enum program_form image_run_form(const char *program)
{
    if (!program) return PROGRAM_OTHER;
    if (local_image_is_reference(program)) return PROGRAM_REFERENCE;
    if (javascript_is_script(program)) return PROGRAM_JAVASCRIPT;
    return local_image_is_script(program) ? PROGRAM_PYTHON : PROGRAM_OTHER;
}

int image_run_build(struct image_run *run, const char *program, const char *requirements,
                    struct local_image *image, struct dsdn_error *error)
{
    struct image_builder *builder = &run->source->builder;
    enum program_form form = image_run_form(program);
    run->image = image;
    if (form == PROGRAM_JAVASCRIPT) return local_image_of_javascript(builder, program, image, error);
    if (form != PROGRAM_REFERENCE) return local_image_of_script(builder, program, requirements, image, error);
    int rc = local_image_of_reference(builder, program, image, error);
    run->defaults = image->defaults;
    return rc;
}
