/* nearest.c: which checkpoint of a log directory to begin with. */
#include "statemachine/checkpoint.h"

#include <stdio.h>

static bool path_of(const struct dsdn_checkpoint_row *row, const char *dir, char path[DSDN_CHECKPOINT_PATH])
{
    return row->name[0] && !strchr(row->name, '/') &&
           (size_t)snprintf(path, DSDN_CHECKPOINT_PATH, "%s/checkpoints/%s", dir, row->name) <
               DSDN_CHECKPOINT_PATH;
}

int dsdn_checkpoint_nearest(const struct dsdn_catalogue *catalogue,
                            const struct dsdn_checkpoint_options *options, struct dsdn_store *store,
                            const char *dir, uint64_t latest, struct dsdn_engine **engine,
                            struct dsdn_checkpoint_info *info, char path[DSDN_CHECKPOINT_PATH])
{
    struct dsdn_checkpoint_row row;
    struct dsdn_store_info log;
    struct dsdn_index *index = store ? dsdn_store_index(store) : NULL;
    if (index) dsdn_store_info(store, &log);
    while (index && latest && !dsdn_index_checkpoint_at_or_below(index, latest - 1, &row, NULL)) {
        struct dsdn_error ignored = DSDN_ERROR_INIT;
        *engine = NULL;
        int rc = row.verified && path_of(&row, dir, path)
                     ? dsdn_checkpoint_restore(catalogue, options, &dsdn_io_system, path, engine, info, &ignored)
                     : DSDN_E_NOT_FOUND;
        if (rc == DSDN_E_NO_SPACE) return rc;
        if (!rc && dsdn_equal32(info->genesis, log.genesis) && dsdn_equal32(info->roots.state, row.root) &&
            info->sequence <= row.sequence + 1)
            return DSDN_OK;
        dsdn_engine_free(*engine);
        *engine = NULL;
        latest = row.sequence;
    }
    return DSDN_E_NOT_FOUND;
}
