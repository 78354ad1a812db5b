#include "views/modules/saved_state.h"

#include "statemachine/follow_module.h"
#include "statemachine/rules.h"
#include "views/catalogues.h"

#include <stdatomic.h>

static FILE *warnings;

void saved_state_warn_on(FILE *stream)
{
    warnings = stream;
}

/* Recorded WebAssembly rules run whichever module was given, unless that is on trial. */
static bool names_its_rules(const struct dsdn_catalogue *catalogue, const struct dsdn_engine *restored)
{
    const struct dsdn_state *s = dsdn_engine_state(restored);
    struct dsdn_rules_record record;
    if (!catalogue->rules || !dsdn_rules_find(s, DSDN_RULES_NUMBER(dsdn_head(s)->version), &record))
        return false;
    return dsdn_equal32(record.identity, catalogue->rules->identity) ||
           (record.size && catalogue->rules->role != DSDN_RULES_TRIAL);
}

void saved_state_accept(const struct dsdn_catalogue *catalogue, const struct dsdn_engine *restored,
                        const char *path)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    const struct catalogue_module *module = catalogue_module(catalogue);
    if (!module || !warnings || names_its_rules(catalogue, restored) || atomic_flag_test_and_set(&has_warned))
        return;
    (void)fprintf(warnings,
                  "warning: the checkpoint %s may have been computed by another module than %s; if the rules "
                  "have changed since, replay the log from its genesis\n",
                  path, module->path);
}

int saved_state_nearest(const struct dsdn_catalogue *catalogue, const struct dsdn_checkpoint_options *options,
                        struct dsdn_store *store, const char *dir, uint64_t latest,
                        struct dsdn_engine **engine, struct dsdn_checkpoint_info *info,
                        char path[DSDN_CHECKPOINT_PATH])
{
    const struct catalogue_module *module = catalogue_module(catalogue);
    struct dsdn_store_info log;
    int rc = dsdn_checkpoint_nearest(catalogue, options, store, dir, latest, engine, info, path);
    if (rc || !module || names_its_rules(catalogue, *engine)) return rc;
    dsdn_store_info(store, &log);
    if (info->sequence >
        log.first_sequence) { /* the one that the log starts from outlasts a change of the module */
        if (dsdn_follow_module_is(&dsdn_io_system, dir, module->hash)) return DSDN_OK;
        dsdn_engine_free(*engine);
        *engine = NULL;
        rc = dsdn_checkpoint_nearest(catalogue, options, store, dir, log.first_sequence, engine, info, path);
        if (rc == DSDN_E_NOT_FOUND && log.first_sequence)
            rc = dsdn_checkpoint_nearest(catalogue, options, store, dir, latest, engine, info, path);
    }
    if (!rc) saved_state_accept(catalogue, *engine, path);
    return rc;
}

int saved_state_claim(const struct dsdn_catalogue *catalogue, const char *dir, struct dsdn_error *error)
{
    const struct catalogue_module *module = catalogue_module(catalogue);
    return module ? dsdn_follow_module_set(&dsdn_io_system, dir, module->hash, error) : DSDN_OK;
}

int saved_state_import(const struct dsdn_catalogue *catalogue, const char *dir, struct dsdn_index *index,
                       struct dsdn_error *error)
{
    static const uint8_t mixed[32];
    const struct catalogue_module *module = catalogue_module(catalogue);
    struct dsdn_checkpoint_row row;
    if (!module || dsdn_follow_module_is(&dsdn_io_system, dir, module->hash)) return DSDN_OK;
    const bool is_first =
        dsdn_index_checkpoint_at_or_below(index, UINT64_MAX, &row, NULL) == DSDN_E_NOT_FOUND;
    return dsdn_follow_module_set(&dsdn_io_system, dir, is_first ? module->hash : mixed, error);
}
