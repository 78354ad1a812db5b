#include "products/compute/client/deploy/model.h"

#include "products/compute/client/images/build.h"
#include "products/compute/client/images/model.h"

enum { LOAD_S = 300 };

/* Without --no-slots, any visitor could watch the requests of others. */
static const char server_script[] =
    "export LLAMA_ARG_THREADS=${LLAMA_ARG_THREADS:-$(nproc)}\n"
    "exec llama-server --model " MODEL_FILE " --alias \"$0\" --host 127.0.0.1 --port \"$PORT\" --no-slots\n";

int model_server(struct image_builder *builder, const char *folder, const char *model,
                 struct local_image *image, struct server_needs *needs, struct dsdn_error *error)
{
    int rc = local_image_of_model(builder, folder, model, image, error);
    if (rc) return rc;
    const char *slash = strrchr(model, '/'), *name = slash && slash[1] ? slash + 1 : "model";
    word_list_free(&image->command);
    word_list_extend(&image->command, WORDS("bash", "-c", server_script, name));
    *needs = (struct server_needs){.memory_mb = image->defaults.memory_mb,
                                   .processors = image->defaults.processes,
                                   .start_s = LOAD_S,
                                   .ready_path = "/health"};
    return build_check_image(image, error);
}
