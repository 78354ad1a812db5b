/* follow_scratch.c: a log directory that is thrown away afterwards (enum dsdn_follow_scratch).
 *
 * Most logs are followed without a single rollback, and the first one can replay from genesis.  So checkpoints are written as usual
 * only after a state of the past was needed.  Before that, they serve only to delete the log below them. */
#include "log/trim.h"
#include "statemachine/checkpoint.h"
#include "statemachine/follow/follow_internal.h"

#include <pthread.h>

enum { GROWTH = 4 }; /* the log grows by so many times the size of a checkpoint, or of checkpoint_small, before the next one */

static struct dsdn_io without_sync;
static pthread_once_t made = PTHREAD_ONCE_INIT;

static int skip_fsync(void *self, int fd)
{
    (void)self, (void)fd;
    return 0;
}

static int skip_sync_dir(void *self, const char *path)
{
    (void)self, (void)path;
    return 0;
}

static void make_io(void)
{
    without_sync = dsdn_io_system;
    without_sync.fsync = skip_fsync;
    without_sync.sync_dir = skip_sync_dir;
}

const struct dsdn_io *dsdn_follow_scratch_io(void)
{
    pthread_once(&made, make_io);
    return &without_sync;
}

bool dsdn_follow_scratch_due(struct dsdn_follow *f)
{
    if (f->options.scratch != DSDN_FOLLOW_SCRATCH_STATE || f->grown_bytes / GROWTH < f->options.checkpoint_small) return false;
    if (dsdn_head(dsdn_engine_state(f->engine))->sequence % f->options.checkpoint_every) return false;
    if (!f->checkpoint_bytes) f->checkpoint_bytes = dsdn_checkpoint_least_bytes(f->engine);
    return f->grown_bytes / GROWTH >= f->checkpoint_bytes;
}

int dsdn_follow_scratch_trim(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct dsdn_error failure = DSDN_ERROR_INIT;
    if (f->options.scratch != DSDN_FOLLOW_SCRATCH_STATE || !f->primary) return DSDN_OK;
    uint64_t first = 0;
    int rc = dsdn_store_split(f->store, &failure);
    for (size_t i = 0; i < f->checkpoint_cnt && f->checkpoints[i].next <= f->root.next; i++) first = f->checkpoints[i].next;
    if (!rc && first) rc = dsdn_store_seal(f->store, first, &failure);
    if (!rc && first && dsdn_store_starts_segment(f->store, first)) rc = dsdn_store_trim(f->store, first, &failure);
    if (rc && error) *error = failure;
    return rc;
}
