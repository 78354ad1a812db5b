/* reposts.c: anybody can post an old batch again.  A range that lacks the batch assumes that this is what it
 * sees, and the range that has derived the batch confirms it. */
#include "audit/parallel/derived.h"
#include "audit/parallel/schedule.h"

/* The ranges of earlier runs have left no list. */
static bool chain_has(const struct schedule *s, uint64_t sequence, const uint8_t hash[32])
{
    struct batch_list list;
    struct listed_batch batch;
    size_t point = s->first;
    while (point != s->front && s->slots[point].range.done.next <= sequence) point = s->slots[point].end;
    const bool found = !batch_list_open(&list, &s->slots[point].worker, s->division, "rbe", NULL) &&
                       batch_list_get(&list, sequence, &batch);
    batch_list_close(&list);
    return found && dsdn_equal32(batch.hash, hash);
}

int schedule_confirm_reposts(const struct schedule *s, const struct range *range, struct dsdn_error *error)
{
    for (size_t at = 0; at < range->reposts.len; at += REPOST_LEN)
        if (!chain_has(s, dsdn_load64(range->reposts.bytes + at), range->reposts.bytes + at + 8))
            return dsdn_fail(error, DSDN_E_USAGE, WORKER_REACHES_BACK);
    return DSDN_OK;
}
