/* generate.c: `generate`: a log from a seed.  An engine runs beside the generator, because the logs declare
 * their roots. */
#include "products/audit/audit.h"
#include "products/audit/copies/log_output.h"
#include "products/audit/progress.h"

#include "log/typed.h"
#include "views/catalogues.h"
#include "roles/generator/shape.h"
#include "statemachine/engine.h"

struct generating {
    struct log_output out;
    struct dsdn_engine *engine; /* NULL: no roots are declared */
    struct dsdn_prepared prepared;
};

static int emit(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    struct generating *g = self;
    int rc = log_output_make(&g->out, (struct dsdn_view){batch->bytes, batch->len}, batch->sequence, batch->events, error);
    if (!rc && g->engine)
        rc = dsdn_prepare(&g->prepared, catalogue_default(), dsdn_engine_seed(g->engine), batch->bytes,
                          batch->len, error);
    if (!rc && g->engine) rc = dsdn_engine_judge(g->engine, &g->prepared, NULL, error);
    if (!rc && g->engine) rc = dsdn_engine_apply(g->engine, &g->prepared, error);
    return rc;
}

static int root_after(void *self, uint64_t sequence, uint8_t root[32], struct dsdn_error *error)
{
    struct generating *g = self;
    struct dsdn_roots roots;
    (void)sequence; /* the engine stands behind the batch that was emitted last */
    int rc = dsdn_engine_root(g->engine, 1, &roots, error);
    if (!rc) memcpy(root, roots.state, 32);
    return rc;
}

static int start_engine(struct generating *g, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    int rc = dsdn_engine_new(catalogue_default(), NULL, &g->engine, error);
    if (!rc) rc = dsdn_engine_genesis(g->engine, genesis->bytes, genesis->len, error);
    return rc ? rc : dsdn_engine_track(g->engine, error);
}

int audit_generate(const struct audit_options *o, struct dsdn_error *error)
{
    struct generating g = {0};
    struct dsdn_genesis genesis = {0};
    struct dsdn_generator_options make = {.seed = o->seed,
                                          .events = o->events,
                                          .signed_percent = o->signatures == SIGNED_NONE ? DSDN_GENERATE_SIGNED_DEFAULT : (uint32_t)o->signatures,
                                          .families = DSDN_GENERATE_ALL,
                                          .protocol = catalogue_default()->version,
                                          .events_per_batch = (uint32_t)o->per_batch,
                                          .emit = emit,
                                          .self = &g};
    if (!o->output || !o->events || o->seed == SEED_NONE)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "generate requires --seed N, --events N and -o ARCHIVE or -o DIR/");
    if (o->shape && (o->families || o->per_batch || o->signatures != SIGNED_NONE))
        return dsdn_fail(error, DSDN_E_USAGE, "--shape cannot be combined with --families, --signed or --events-per-batch");
    if (o->protocol && !dsdn_typed_protocol(o->protocol, &make.protocol))
        return dsdn_fail(error, DSDN_E_USAGE, "--protocol expects a version such as 2.0.0, not \"%.40s\"",
                         o->protocol);
    const struct dsdn_shape_options shape = {
        .shape = o->shape, .seed = o->seed, .events = o->events, .protocol = make.protocol, .emit = emit, .self = &g};
    int rc = dsdn_catalogue_version(catalogue_default(), make.protocol, error);
    if (!rc && o->families) rc = dsdn_generator_families(o->families, &make.families, error);
    if (!rc) rc = o->shape ? dsdn_shape_genesis(&shape, &genesis, error) : dsdn_generator_genesis_of(&make, &genesis, error);
    if (!rc && !o->shape && (!make.families || make.families & DSDN_GENERATE_SYSTEM)) {
        make.root = root_after;
        rc = start_engine(&g, &genesis, error);
    }
    if (!rc) rc = log_output_open(&g.out, o, &genesis, NULL, o->force, false, error);
    progress_start(&g.out.progress, o, "generating", o->events);
    if (!rc) rc = log_output_made(&g.out, o->shape ? dsdn_shape_generate(&shape, error) : dsdn_generate(&make, error), error);
    dsdn_prepared_free(&g.prepared);
    dsdn_engine_free(g.engine);
    dsdn_genesis_free(&genesis);
    return rc;
}
