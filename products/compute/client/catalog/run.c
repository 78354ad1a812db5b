/* run.c: makes a job of an image, and submits it. */
#include "products/compute/client/catalog/run.h"

#include "products/storage/client/buckets/bucket_pins.h"
#include "products/compute/client/catalog/wrap.h"
#include "products/compute/client/work/audience.h"
#include "products/compute/guest/format.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "products/storage/files/format/format.h"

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

/* ---- buckets ---- */

static int check_room(const struct image_run *run, const struct job *j, size_t input_cnt, struct dsdn_error *error)
{
    const size_t cnt = j->image->manifest.layer_cnt + input_cnt;
    if (input_cnt && !run->image)
        return dsdn_fail(error, DSDN_E_USAGE, "a published model cannot read a bucket; give it --input");
    if (input_cnt && !run->source->client)
        return dsdn_fail(error, DSDN_E_USAGE, "a run needs the network to read a bucket");
    if (cnt <= (j->image->exact ? DSDN_GUEST_FIRST_LAYERS : DSDN_IMAGE_LAYERS_MAX)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE,
                     "the image and its buckets take %zu layers; an exact run has %u, and one with --fast %u", cnt,
                     DSDN_GUEST_FIRST_LAYERS, DSDN_IMAGE_LAYERS_MAX);
}

static int add_bucket(const struct image_run *run, const char *option, enum input_audience audience, struct job *j,
                      struct dsdn_error *error)
{
    char address[INPUT_ADDRESS_CAP], target[INPUT_TARGET_CAP];
    const struct input_request request = {
        .address = address, .space = run->space, .audience = audience, .days = j->options.days, .job = j};
    struct input_choice choice = {.first = 0};
    struct bucket_input *input;
    int rc = client_input_split(option, address, &choice.target, error);
    if (!rc) rc = client_input_target(choice.target, target, error);
    if (rc || (rc = client_input_open(run->source->client, &request, &input, error))) return rc;
    choice.input = input;
    choice.cnt = input->file_cnt;
    rc = client_input_add(&run->source->builder, &choice, j, error);
    client_input_close(input);
    return rc;
}

static int add_inputs(const struct image_run *run, enum input_audience audience, struct job *j,
                      struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options, seen_by = {.is_public = audience == INPUT_PUBLIC};
    int rc = check_room(run, j, run->input_cnt + client_input_count(o), error);
    for (size_t i = 0; !rc && i < o->folder_cnt; i++)
        if (folder_is_address(o->folders[i])) rc = add_bucket(run, o->folders[i], audience, j, error);
    for (size_t i = 0; !rc && i < run->input_cnt; i++) {
        const struct input_choice *choice = &run->inputs[i];
        rc = client_audience_may_read(&seen_by, choice->input->name, choice->input->is_private, error);
        if (!rc) rc = client_input_add(&run->source->builder, choice, j, error);
    }
    return rc;
}

/* ---- the job ---- */

static int prepare(const struct image_run *run, enum input_audience audience, struct job *j, struct dsdn_error *error)
{
    struct dsdn *a = run->source->client;
    for (size_t i = 0; run->image && i < run->image->layer_cnt; i++)
        if (dsdn_zero32(j->image->manifest.layers[i].object)) j->image->files[i] = run->image->layers[i].path;
    name_manifest(j);
    int rc = client_job_limit_image(j, run->mode, error);
    if (!rc) rc = add_inputs(run, audience, j, error);
    if (rc || j->local || (rc = agent_begin(a, AGENT_PLANS, error))) return rc;
    rc = run->image ? client_job_find_layers(j, a, error) : check_layers(j, a, error);
    if (!rc && j->image->exact) rc = choose_machine(run, j, error);
    return agent_end(a, rc ? rc : image_source_enable(run->source, error));
}

static int prepare_submission(const void *run, struct job *j, struct dsdn_error *error)
{
    return prepare(run, j->image->is_private ? INPUT_PRIVATE : INPUT_PUBLIC, j, error);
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
    return rc || !j->image ? rc : prepare(run, local ? INPUT_LOCAL : INPUT_ESTIMATE, j, error);
}

static int submit(const struct image_run *run, const struct dsdn_run_options *options,
                  const struct work_terms *terms, uint8_t workload[32], struct dsdn_error *error)
{
    struct work_terms with_images = *terms;
    struct dsdn_run_options o;
    uint8_t *manifest;
    with_images.prepare_image = prepare_submission;
    with_images.self = run;
    memset(workload, 0, 32);
    int rc = describe(run, options, &o, &manifest, error);
    if (!rc && run->image) rc = local_image_may_leave(run->image, error);
    if (!rc) rc = client_run_on_terms(run->source->client, &o, &with_images, workload, error);
    if (!terms->series) client_pins_release(run->source->client); /* a submission deletes the files that are due */
    free(manifest);
    return rc;
}

int image_run_submit(const struct image_run *run, const struct dsdn_run_options *options,
                     const struct work_terms *terms, uint8_t workload[32], struct dsdn_error *error)
{
    struct wrapped_program wrapped;
    memset(workload, 0, 32);
    if (!run->image && !terms->model && (run->input_cnt || client_input_count(options)))
        return client_job_refuse_bucket(error);
    if (!terms->privacy || run->image || terms->model) return submit(run, options, terms, workload, error);
    int rc = wrapped_program_open(&wrapped, run->source, options, error);
    if (!rc) rc = submit(&wrapped.run, &wrapped.options, terms, workload, error);
    wrapped_program_close(&wrapped);
    return rc;
}
