/* settled.c: releases what earlier runs have left in the spool, once a settled commit has it.
 *
 * A run sees only that their writes are in the log, and not since which batch.  If it counted from its own
 * start, a command that always exits before settlement would keep them for ever. */
#include "products/storage/buckets/map_private.h"
#include "products/storage/buckets/packs_volumes.h"
#include "products/storage/buckets/reader.h"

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

/* ---- for readers ---- */

/* This needs no row of the log, each of which may cost a request. */
static bool may_be_settled(const struct bucket *b, uint64_t settled_ms)
{
    return b->noted.serial >= b->last->header.serial && b->last->header.time_ms < settled_ms;
}

static bool is_settled(struct bucket *b, uint64_t settled_ms)
{
    return !bucket_follow(b, NULL) && !b->unpublished && b->commit.generation && b->moved_ms < settled_ms;
}

struct pack_check {
    struct space *space;
    bool are_in_log;
};

/* A settled head may name a pack that the log lacks, and a writer finds that out from the transactions
 * (owed.c). */
static void check_pack(void *self, const struct bucket_id *id, uint64_t pack, bool)
{
    struct pack_check *check = self;
    const struct bucket_remote *remote = check->space->options.remote;
    struct bucket *b = check->space->buckets;
    struct remote_pack row;
    struct pack_place place;
    while (b && (!b->first || memcmp(&b->id, id, sizeof *id) != 0)) b = b->next;
    if (!b || !check->are_in_log || (remote->pack(remote->self, id, pack, &row) && !row.deleted)) return;
    check->are_in_log = !map_find(b, &b->commit, pack, &place, NULL) &&
                        map_volume_presence(b, place.volume) == VOLUME_READABLE;
}

bool space_journal_is_settled(struct space *s)
{
    const struct bucket_remote *remote = s->options.remote;
    bool has_transactions = false;
    for (const struct bucket *b = s->buckets; b; b = b->next) has_transactions |= b->first != NULL;
    if (!has_transactions || s->options.nodes_only || !space_log(s).live) return false;
    const uint64_t settled_ms = remote->settled_ms(remote->self);
    for (const struct bucket *b = s->buckets; b; b = b->next)
        if (b->first && !may_be_settled(b, settled_ms)) return false;
    for (struct bucket *b = s->buckets; b; b = b->next)
        if (b->first && !is_settled(b, settled_ms)) return false;
    struct pack_check check = {s, true};
    packs_each_spooled(s->packs, check_pack, &check);
    return check.are_in_log;
}
