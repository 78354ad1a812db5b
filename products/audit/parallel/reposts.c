/* reposts.c: anybody can post an old batch again, or sign a header for an old sequence with a key of their
 * own.  A range that lacks the batch assumes that this is what it sees, and the earlier ranges confirm it. */
#include "products/audit/parallel/derived.h"
#include "products/audit/parallel/schedule.h"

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

static bool is_of_sequencer(const struct schedule *s, const struct range *range, const uint8_t key[32])
{
    bool found = range_headers_has_signer(&range->headers, key);
    for (size_t point = s->first; !found; point = s->slots[point].end) {
        found = range_headers_has_signer(&s->slots[point].range.headers, key);
        if (point == s->front) break;
    }
    return found;
}

int schedule_confirm_reposts(const struct schedule *s, const struct range *range, struct dsdn_error *error)
{
    for (size_t at = 0; at < range->headers.late.len; at += LATE_HEADER_LEN) {
        const uint8_t *late = range->headers.late.bytes + at;
        if (is_of_sequencer(s, range, late + LATE_KEY_AT) &&
            !chain_has(s, dsdn_load64(late), late + LATE_HASH_AT))
            return dsdn_fail(error, DSDN_E_USAGE, WORKER_REACHES_BACK);
    }
    return DSDN_OK;
}
