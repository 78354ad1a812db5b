#include "statemachine/follow_module.h"

#include "statemachine/follow/follow_internal.h"

#include <stdio.h>
#include <stdlib.h>

bool dsdn_follow_module_is(const struct dsdn_io *io, const char *dir, const uint8_t module[32])
{
    char path[FOLLOW_PATH + 64];
    (void)snprintf(path, sizeof path, "%s/module", dir);
    uint8_t *bytes = NULL;
    size_t len = 0;
    bool same =
        !dsdn_io_read_file(io, path, 32, &bytes, &len, NULL) && len == 32 && dsdn_equal32(bytes, module);
    free(bytes);
    return same;
}

int dsdn_follow_module_set(const struct dsdn_io *io, const char *dir, const uint8_t module[32],
                           struct dsdn_error *error)
{
    char path[FOLLOW_PATH + 64];
    (void)snprintf(path, sizeof path, "%s/module", dir);
    return dsdn_io_write_file(io, path, module, 32, error);
}

static int delete_checkpoints(struct dsdn_follow *f, struct dsdn_error *error)
{
    char path[FOLLOW_PATH + 64];
    (void)snprintf(path, sizeof path, "%s/checkpoints", f->dir);
    dsdn_follow_checkpoints_cut(f, f->first);
    int rc = dsdn_io_sync_dir(f->io, path, error);
    return rc ? rc : dsdn_follow_sync(f, error);
}

/* The first opening locks the directory, and finds the checkpoints. */
static int open_module(const struct dsdn_follow_options *options, const struct dsdn_follow_guide *guide, const uint8_t *module,
                       struct dsdn_follow **out, struct dsdn_follow_report *report, struct dsdn_error *error)
{
    int rc = dsdn_follow_new(options, guide, out, report, error);
    if (rc || !module || options->scratch != DSDN_FOLLOW_DURABLE) return rc;
    struct dsdn_follow *f = *out;
    if (dsdn_follow_module_is(f->io, f->dir, module)) return DSDN_OK;
    bool stale = f->checkpoint_cnt && f->checkpoints[f->checkpoint_cnt - 1].next > f->first;
    if (stale) rc = delete_checkpoints(f, error);
    if (!rc) rc = dsdn_follow_module_set(f->io, f->dir, module, error);
    if (!rc && !stale) return DSDN_OK;
    dsdn_follow_close(f);
    *out = NULL;
    return rc ? rc : dsdn_follow_new(options, guide, out, report, error);
}

int dsdn_follow_open_module(const struct dsdn_follow_options *options, const uint8_t module[32],
                            struct dsdn_follow **out, struct dsdn_follow_report *report,
                            struct dsdn_error *error)
{
    return open_module(options, NULL, module, out, report, error);
}

int dsdn_follow_open_guided(const struct dsdn_follow_options *options, const struct dsdn_follow_guide *guide,
                            struct dsdn_follow **out, struct dsdn_follow_report *report,
                            struct dsdn_error *error)
{
    return open_module(options, guide, guide->module, out, report, error);
}
