#include "products/compute/client/catalog/wrap.h"

#include "products/compute/client/images/program.h"
#include "products/compute/wasi/image.h"
#include "products/compute/wasi/in_image.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

enum { MODULE_SECONDS = 300, MODULE_MEMORY_MB = 512 };

static int wrap_store(struct wrapped_program *w, struct dsdn_error *error)
{
    const struct dsdn_view store = w->job.workload.store;
    struct dsdn_wasi_files files = {.bytes_max = DSDN_WASM_STORE_MAX};
    w->options.store_wanted = true;
    w->options.store_bytes = store.bytes;
    w->options.store_len = store.len;
    word_list_add(&w->image.command, "/data");
    if (dsdn_wasi_is_linked(w->job.workload.module)) return DSDN_OK;
    int rc = dsdn_wasi_files_add(
        &files, &(struct dsdn_wasi_file){.path = DSDN_WASI_BARE_STORE, .content = store}, error);
    if (!rc) rc = dsdn_wasi_image_pack(&files, DSDN_WASI_BLOCK, &w->store, &w->options.store_len, error);
    w->options.store_bytes = w->store;
    dsdn_wasi_files_free(&files);
    return rc;
}

/* The interpreter is deterministic, so nodes agree without emulation. */
static int wrap_module(struct wrapped_program *w, struct dsdn_error *error)
{
    int rc = local_image_of_base(&w->run.source->builder, "wasi", &w->image, error);
    if (rc) return rc;
    word_list_extend(&w->image.command, (const char *const[]){DSDN_WASI_INTERPRETER, LOCAL_PROGRAM, NULL});
    word_list_add(&w->image.command, "%" PRIu64, w->job.asks.steps_max);
    w->run.defaults.seconds = MODULE_SECONDS;
    w->options.memory_mb = MAX(w->job.asks.memory_mb, MODULE_MEMORY_MB);
    return wrap_store(w, error);
}

static void wrap_linux_program(struct wrapped_program *w)
{
    static const char *const environment[] = {"PATH=/bin:/usr/bin", "HOME=/tmp", "TMPDIR=/tmp", "LANG=C",
                                              NULL};
    word_list_add(&w->image.command, LOCAL_PROGRAM);
    word_list_extend(&w->image.environment, environment);
    w->options.memory_mb = w->job.asks.memory_mb;
    w->options.processes = w->job.asks.cpu;
}

int wrapped_program_open(struct wrapped_program *w, struct image_source *source,
                         const struct dsdn_run_options *options, struct dsdn_error *error)
{
    struct dsdn_run_options inner = *options;
    inner.seconds = 0; /* it limits the image */
    *w = (struct wrapped_program){
        .run = {.source = source, .image = &w->image, .mode = DSDN_IMAGE_PREFERS_FAST}, .image.folder = "/"};
    int rc = client_job_load(&w->job, source->builder.options, &inner, false, error);
    if (rc) return rc;
    if (w->job.image)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "a manifest's file cannot run privately; name the script or the container image");
    w->options = (struct dsdn_run_options){.struct_size = sizeof w->options,
                                           .program = options->program,
                                           .input_bytes = w->job.workload.input.bytes,
                                           .input_len = w->job.workload.input.len,
                                           .seconds = options->seconds,
                                           .nodes = options->nodes,
                                           .max_fee = options->max_fee,
                                           .copies = options->copies,
                                           .days = options->days};
    if (dsdn_is_program(w->job.workload.module))
        wrap_linux_program(w);
    else
        rc = wrap_module(w, error);
    return rc ? rc : local_image_add_program(&source->builder, w->job.workload.module, &w->image, error);
}

void wrapped_program_close(struct wrapped_program *w)
{
    client_job_close(&w->job);
    local_image_free(&w->image);
    free(w->store);
}
