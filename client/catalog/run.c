/* run.c: makes a job of an image, and submits it. */
#include "client/catalog/run.h"

#include "client/catalog/wrap.h"
#include "sinks/exec/qemu/machine.h"
#include "sinks/files/format.h"

#include <stdlib.h>

/* The caller frees *manifest. */
static int describe(const struct image_run *run, const struct dsdn_run_options *given,
                    struct dsdn_run_options *o, uint8_t **manifest, struct dsdn_error *error)
{
    struct dsdn_image_manifest m;
    *manifest = NULL;
    int rc = client_copy_in(o, sizeof *o, given, error);
    o->struct_size = sizeof *o;
    if (rc || !run->image || (rc = image_source_manifest(run->source, run->image, &m, error))) return rc;
    m.defaults = run->defaults;
    rc = dsdn_image_manifest_write(&m, manifest, &o->program_len, error);
    o->program_bytes = *manifest;
    return rc;
}

/* `dsdn status` shows the name of the manifest's file. */
static void name_manifest(struct job *j)
{
    const char *path = j->options.program ? j->options.program : "", *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    if (!dsdn_file_name_check(name, strlen(name), NULL)) j->parts[JOB_PROGRAM].path = name;
}

static int check_layers(const struct job *j, const struct dsdn *a, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < j->image->manifest.layer_cnt; i++)
        rc = client_layer_check(a, &j->image->manifest.layers[i], "a layer of the model", error);
    return rc;
}

static int choose_machine(const struct image_run *run, struct job *j, struct dsdn_error *error)
{
    struct local_layer machine;
    int rc = image_source_machine(run->source, dsdn_machine_fit((uint64_t)j->asks.memory_mb << 20), &machine,
                                  error);
    if (rc) return rc;
    memcpy(j->ids.program, machine.hash, 32);
    memcpy(j->asks.program, machine.hash, 32);
    return DSDN_OK;
}

static int prepare(const void *self, struct job *j, struct dsdn_error *error)
{
    const struct image_run *run = self;
    struct dsdn *a = run->source->client;
    for (size_t i = 0; run->image && i < run->image->layer_cnt; i++)
        if (dsdn_zero32(j->image->manifest.layers[i].object)) j->image->files[i] = run->image->layers[i].path;
    name_manifest(j);
    int rc = client_job_limit_image(j, run->mode, error);
    if (rc || j->local || (rc = agent_begin(a, AGENT_PLANS, error))) return rc;
    rc = run->image ? client_job_find_layers(j, a, error) : check_layers(j, a, error);
    if (!rc && j->image->exact) rc = choose_machine(run, j, error);
    return agent_end(a, rc ? rc : image_source_enable(run->source, error));
}

int image_run_load(const struct image_run *run, const struct dsdn_run_options *options, bool local,
                   struct job *j, struct dsdn_error *error)
{
    struct dsdn_run_options o;
    uint8_t *manifest;
    *j = (struct job){.local = local};
    int rc = describe(run, options, &o, &manifest, error);
    if (rc) return rc;
    rc = client_job_load(j, run->source->builder.options, &o, local, error);
    if (manifest) j->parts[JOB_PROGRAM].owned = manifest;
    return rc || !j->image ? rc : prepare(run, j, error);
}

static int submit(const struct image_run *run, const struct dsdn_run_options *options,
                  const struct work_terms *terms, uint8_t workload[32], struct dsdn_error *error)
{
    struct work_terms with_images = *terms;
    struct dsdn_run_options o;
    uint8_t *manifest;
    with_images.prepare_image = prepare;
    with_images.self = run;
    memset(workload, 0, 32);
    int rc = describe(run, options, &o, &manifest, error);
    if (!rc && run->image) rc = local_image_may_leave(run->image, error);
    if (!rc) rc = client_run_on_terms(run->source->client, &o, &with_images, workload, error);
    free(manifest);
    return rc;
}

int image_run_submit(const struct image_run *run, const struct dsdn_run_options *options,
                     const struct work_terms *terms, uint8_t workload[32], struct dsdn_error *error)
{
    struct wrapped_program wrapped;
    if (!terms->privacy || run->image || terms->model) return submit(run, options, terms, workload, error);
    memset(workload, 0, 32);
    int rc = wrapped_program_open(&wrapped, run->source, options, error);
    if (!rc) rc = submit(&wrapped.run, &wrapped.options, terms, workload, error);
    wrapped_program_close(&wrapped);
    return rc;
}
