/* job_image.c: a job whose program is the manifest of an image: its limits and its layers. */
#include "products/compute/client/work/job.h"

#include "products/compute/client/work/layer_reads.h"
#include "products/compute/client/work/series.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/qemu/machine.h"
#include "sinks/transfer/credit.h"

#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    EXACT_SECONDS = 300,
    MEMORY_MB = DSDN_MACHINE_SMALL_MIB,
    NODES = 2
};
#define SECOND_NS UINT64_C(1000000000)

int client_job_load_image(struct job *j, struct dsdn_error *error)
{
    j->asks.kind = DSDN_WORK_IMAGE;
    j->image = calloc(1, sizeof *j->image);
    if (!j->image) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an image");
    int rc = dsdn_image_manifest_read(j->parts[JOB_PROGRAM].bytes, &j->image->manifest, error);
    if (rc) return rc;
    if (!j->image->manifest.entrypoint[0] && !j->image->manifest.arguments[0] && !j->options.argument_cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "the image has no command; give one after --");
    dsdn_workload_hash(j->parts[JOB_INPUT].bytes, j->ids.input_hash);
    dsdn_workload_hash(j->parts[JOB_STORE].bytes, j->ids.state_root);
    return DSDN_OK;
}

void client_job_free_image(struct job_image *image)
{
    if (!image) return;
    for (uint32_t i = 0; i < DSDN_IMAGE_LAYERS_MAX; i++) {
        char *path = image->inputs.listings[i];
        if (path && unlink(path) == 0) (void)rmdir(dirname(path)); /* or else the builder removes them */
        free(path);
    }
    while (image->inputs.pin_cnt) close(image->inputs.pins[--image->inputs.pin_cnt]);
    free(image->inputs.reads);
    free(image);
}

/* ---- limits ---- */

static uint32_t first_of(uint32_t given, uint32_t preferred, uint32_t usual)
{
    return given ? given : preferred ? preferred : usual;
}

static int limit_exact(struct job *j, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    if (o->processes > 1) return client_job_refuse_unused("--processes", "--fast", error);
    j->asks.cpu = 1;
    if (o->steps && o->seconds)
        return dsdn_fail(error, DSDN_E_USAGE, "--steps and --seconds both limit an exact run; give only one");
    if (o->steps) j->asks.steps_max = o->steps * DSDN_WORK_INSTRUCTION_CYCLES;
    if (j->asks.memory_mb <= DSDN_MACHINE_LARGE_MIB) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "an exact run has at most --memory %u; --fast allows what the nodes offer",
                     DSDN_MACHINE_LARGE_MIB);
}

int client_job_limit_image(struct job *j, enum dsdn_image_preference mode, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    const struct dsdn_image_defaults *d = &j->image->manifest.defaults;
    bool exact = (mode ? mode : d->mode) != DSDN_IMAGE_PREFERS_FAST;
    uint32_t seconds = first_of(o->seconds, d->seconds, exact ? EXACT_SECONDS : JOB_FAST_SECONDS);
    uint32_t nodes = first_of(o->nodes, d->nodes, NODES),
             processors = first_of(o->processes, d->processes, 1);
    if (seconds > JOB_SECONDS_MAX || nodes > JOB_NODES_MAX || processors > UINT16_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a run has at most --seconds %d, --nodes %d and --processes %d",
                         JOB_SECONDS_MAX, JOB_NODES_MAX, UINT16_MAX);
    j->image->exact = exact;
    j->asks = (struct dsdn_row_workload){.kind = DSDN_WORK_IMAGE,
                                         .replicas = (uint8_t)nodes,
                                         .steps_max = seconds * SECOND_NS,
                                         .cpu = (uint16_t)processors,
                                         .memory_mb = first_of(o->memory_mb, d->memory_mb, MEMORY_MB)};
    if (o->reserve_mb) return client_job_refuse_unused("--reserve", "WebAssembly", error);
    if (exact) return limit_exact(j, error);
    const char *unused = o->steps ? "--steps" : o->seed ? "--seed" : o->start_s ? "--time" : NULL;
    return unused ? client_job_refuse_unused(unused, "exact runs, which --exact selects", error) : DSDN_OK;
}

/* ---- layers ---- */

struct layer_terms client_job_layer_terms(const struct job *j, const struct dsdn *a)
{
    return (struct layer_terms){.is_private = j->image->is_private,
                                .copies = client_work_copies(a, j->options.copies),
                                .days = j->options.days,
                                .confirmed = true};
}

int client_job_write_manifest(struct job *j, struct dsdn_error *error)
{
    struct job_part *part = &j->parts[JOB_PROGRAM];
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_image_manifest_write(&j->image->manifest, &bytes, &len, error);
    if (rc) return rc;
    free(part->owned);
    part->owned = bytes;
    j->workload.module = part->bytes = (struct dsdn_view){bytes, len};
    return dsdn_image_manifest_read(part->bytes, &j->image->manifest, error);
}

bool client_job_has_layers(const struct job *j)
{
    for (uint32_t i = 0; j->image && i < DSDN_IMAGE_LAYERS_MAX; i++)
        if (j->image->files[i]) return true;
    return false;
}

struct layer_reads client_job_layer_reads(const struct job *j)
{
    uint32_t first = j->image && !j->image->files[0] ? 1 : 0; /* nodes fetch bases in advance */
    if (!j->image || j->image->manifest.layer_cnt <= first) return (struct layer_reads){.layer_cnt = 0};
    return (struct layer_reads){j->image->manifest.layers + first, j->image->manifest.layer_cnt - first, j->asks.replicas,
                                j->image->inputs.reads, j->image->inputs.read_cnt, 0};
}

uint64_t client_job_transfer_ms(const struct job *j, const struct dsdn *a)
{
    enum { FREE_BYTES_PER_MS = 1250 }; /* the default --free-mbit of one holder */
    const struct layer_reads reads = client_job_layer_reads(j);
    if (!dsdn_read_price(follower_state(&a->follower)) || client_layer_reads_price(a, &reads)) return 0;
    return client_layer_reads_bytes(&reads) / FREE_BYTES_PER_MS;
}

int client_job_find_layers(struct job *j, struct dsdn *a, struct dsdn_error *error)
{
    struct work_visit visit;
    if (!client_job_has_layers(j)) return DSDN_OK;
    const struct layer_terms terms = client_job_layer_terms(j, a);
    int rc = client_work_enter(a, j->options.days, &visit, error);
    for (uint32_t i = 0; !rc && i < DSDN_IMAGE_LAYERS_MAX; i++)
        if (j->image->files[i])
            (void)client_layer_find(a, &j->image->manifest.layers[i], j->image->files[i], &terms);
    return client_work_leave(a, &visit, rc ? rc : client_job_write_manifest(j, error));
}

static int note_layers(struct job *j, const struct dsdn *a, struct dsdn_error *error)
{
    const uint64_t stay_ms = client_work_input_stay_ms(j->image->is_private, 0);
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < DSDN_IMAGE_LAYERS_MAX; i++) {
        const uint8_t *object = j->image->manifest.layers[i].object;
        if (j->image->inputs.listings[i])
            rc = client_work_note_listing(a, object, stay_ms, error);
        else if (j->image->files[i])
            rc = client_work_note_use(a, object, agent_now(a), error);
    }
    return rc ? rc : client_job_write_manifest(j, error);
}

int client_job_store_layers(struct job *const *jobs, uint32_t cnt, struct dsdn *a, struct dsdn_error *error)
{
    struct layer_source listings[WORK_GROUP_MAX * DSDN_IMAGE_LAYERS_MAX];
    uint32_t listing_cnt = 0;
    int rc = DSDN_OK;
    if (!client_job_has_layers(*jobs)) return DSDN_OK;
    const struct layer_terms terms = client_job_layer_terms(*jobs, a);
    for (uint32_t k = 0; k < cnt; k++) {
        struct job_image *image = jobs[k]->image;
        for (uint32_t i = 0; !rc && i < DSDN_IMAGE_LAYERS_MAX; i++) {
            const struct layer_source source = {&image->manifest.layers[i], image->files[i]};
            if (image->inputs.listings[i])
                listings[listing_cnt++] = source;
            else if (source.path)
                rc = client_layer_store(a, source.layer, source.path, &terms, error);
        }
    }
    if (!rc) rc = client_layers_store_together(a, listings, listing_cnt, &terms, error);
    for (uint32_t k = 0; !rc && k < cnt; k++) rc = note_layers(jobs[k], a, error);
    return rc;
}
