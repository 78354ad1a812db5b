#include "views/dashboard/directory.h"

#include "statemachine/checkpoint.h"

#include <limits.h>
#include <stdio.h>

static void close_log(void *self)
{
    struct directory *d = self;
    dsdn_engine_free(d->engine);
    dsdn_source_close(d->source);
    if (d->store) dsdn_store_close(d->store);
    *d = (struct directory){.path = d->path};
}

/* Where the primary's node has pruned what was before, a log begins behind a checkpoint, which its follower
 * keeps. */
static int begin(struct directory *d, struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct dsdn_view genesis = dsdn_store_genesis(d->store);
    struct dsdn_genesis decoded;
    int rc = dsdn_genesis_decode(&decoded, genesis.bytes, genesis.len, error);
    if (rc) return rc;
    const struct dsdn_catalogue *catalogue = catalogue_of_genesis(&decoded);
    dsdn_genesis_free(&decoded);
    if (d->source->first) {
        snprintf(path, sizeof path, "%s/checkpoints/%012llu.checkpoint", d->path,
                 (unsigned long long)d->source->first - 1);
        return dsdn_checkpoint_restore(catalogue, &(struct dsdn_checkpoint_options){.skip_verify = true}, &dsdn_io_system,
                                       path, &d->engine, NULL, error);
    }
    rc = dsdn_engine_new(catalogue, NULL, &d->engine, error);
    return rc ? rc : dsdn_engine_genesis(d->engine, genesis.bytes, genesis.len, error);
}

static int open_log(void *self, struct dsdn_engine **engine, struct dsdn_source **source,
                    struct dsdn_error *error)
{
    struct directory *d = self;
    struct dsdn_store_options options = {.no_index = true};
    int rc = dsdn_store_open(d->path, &options, &d->store, NULL, error);
    if (!rc) rc = dsdn_store_source(d->store, &d->source, error);
    if (!rc) rc = begin(d, error);
    if (rc) close_log(d);
    *engine = d->engine;
    *source = d->source;
    return rc;
}

struct dashboard_log directory_log(struct directory *d)
{
    return (struct dashboard_log){.open = open_log, .close = close_log, .self = d, .scratch = d->path};
}
