/* settled.c: releases what earlier runs have left in the spool, once a settled commit has it.
 *
 * A run sees only that their writes are in the log, and not since which batch.  If it counted from its own
 * start, a command that always exits before settlement would keep them for ever. */
#include "sinks/buckets/packs_volumes.h"
#include "sinks/buckets/private.h"

static bool has_transaction(const struct bucket_commit *commit, const struct transaction *t)
{
    for (uint32_t i = 0; i < commit->progress_cnt; i++)
        if (commit->progress[i].origin == t->header.origin)
            return commit->progress[i].serial >= t->header.serial;
    return false;
}

void bucket_note_settled(struct bucket *b, const struct bucket_commit *commit, uint64_t moved_ms)
{
    struct transaction *later = b->first;
    for (struct transaction *t = b->first; t != b->unpublished; t = t->next)
        if (has_transaction(commit, t) || commit->generation == b->commit.generation) later = t->next;
    for (struct transaction *t = b->first; t != later; t = t->next) t->published_in = 0;
    /* The packs of a later write may have been declared long before they were stored. */
    packs_note_settled(b->space->packs, &b->id,
                       later && later->header.time_ms < moved_ms ? later->header.time_ms : moved_ms);
}

void bucket_check_settled(struct bucket *b)
{
    const struct bucket_remote *remote = b->space->options.remote;
    if (b->settlement_checked) return;
    b->settlement_checked = true;
    if (b->commit.generation && b->moved_ms < remote->settled_ms(remote->self))
        bucket_note_settled(b, &b->commit, b->moved_ms);
}
