/* follow_reopen.c: checkpoints for a follower that is opened for every command.  A failure here costs only time. */
#include "statemachine/checkpoint.h"
#include "statemachine/follow/follow_internal.h"
#include "statemachine/settled.h"

/* A shorter replay takes milliseconds, or less than the restore before it. */
enum { SMALL_SHARE = 256, STATE_SHARE = 8 };

void dsdn_follow_save_settled(struct dsdn_follow *f, uint64_t spared)
{
    struct dsdn_engine *past = NULL;
    if (spared <= f->options.checkpoint_small / SMALL_SHARE) return;
    if (spared < dsdn_checkpoint_least_bytes(f->engine) / STATE_SHARE) return;
    if (dsdn_head(dsdn_engine_state(f->engine))->sequence == f->root.next)
        dsdn_follow_checkpoints_cut(f, f->root.next - 1); /* one that is there did not restore */
    else if (dsdn_follow_state_at(f, f->root.next, &past, NULL, NULL))
        return;
    (void)dsdn_follow_checkpoint_of(f, past ? past : f->engine, NULL);
    dsdn_engine_free(past);
}

/* The replay is estimated from the mean size of a batch.  If that is too low, the next opening finds out. */
int dsdn_settled_save(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct dsdn_store_info log;
    uint64_t since = f->first;
    for (size_t i = 0; i < f->checkpoint_cnt && f->checkpoints[i].next <= f->root.next; i++)
        since = f->checkpoints[i].next;
    int rc = dsdn_follow_sync(f, error);
    if (rc || since >= f->root.next) return rc;
    dsdn_store_info(f->store, &log);
    dsdn_follow_save_settled(f, log.bytes / (log.next_sequence - log.first_sequence) * (f->root.next - since));
    return dsdn_follow_sync(f, error); /* for the checkpoint's row in the index */
}
