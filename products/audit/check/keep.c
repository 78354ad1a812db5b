/* keep.c: --keep-checkpoints.  A folder of days gets those that a coordinator would publish, and any other
 * directory all. */
#include "products/audit/check/run.h"
#include "products/audit/heights/days.h"
#include "services/host/published.h"

#include <unistd.h>

static int write_state(struct run *run, const char *name, char path[DSDN_CHECKPOINT_PATH],
                       struct dsdn_error *error)
{
    const struct dsdn_view genesis = {run->input.genesis.bytes, run->input.genesis.len};
    if ((size_t)snprintf(path, DSDN_CHECKPOINT_PATH, "%s/%s", run->options->keep_checkpoints, name) >=
        DSDN_CHECKPOINT_PATH)
        return dsdn_fail(error, DSDN_E_USAGE, "--keep-checkpoints is too long");
    return dsdn_checkpoint_write(run->session.engine, genesis, run->conditions.jobs, &dsdn_io_system, path,
                                 NULL, error);
}

int checkpoint_keep(struct run *run, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(run->session.engine));
    const struct days_folder folder = {
        .io = &dsdn_io_system, .dir = run->options->keep_checkpoints, .genesis = run->input.genesis.hash};
    const struct days_checkpoint least = {.next = head->sequence,
                                          .height = head->origin_height,
                                          .events = head->event_count,
                                          .bytes = dsdn_checkpoint_least_bytes(run->session.engine)};
    char name[DAYS_CHECKPOINT_NAME_CAP], path[DSDN_CHECKPOINT_PATH];
    if (!days_named(folder.dir)) return write_state(run, days_checkpoint_name(&least, name), path, error);
    if (run_proved(run) && least.next > run->input.da->settled) return DSDN_OK;
    int rc = days_checkpoint_due(&folder, &least, error);
    if (!rc) rc = write_state(run, ".checkpoint.offered", path, error);
    if (!rc) {
        rc = published_offer(&folder, path, error);
        (void)unlink(path);
    }
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}
