/* follow_behind.c: the checkpoints of a follower that is far behind (statemachine/behind.h). */
#include "statemachine/behind.h"

#include "log/array.h"
#include "statemachine/checkpoint.h"
#include "statemachine/follow/follow_internal.h"

#include <assert.h>

enum {
    GROWTH = 8,         /* times the size of a checkpoint, by which the log grows before the next */
    CHEAP_SHARE = 64,   /* of checkpoint_small: a checkpoint up to that size is never skipped */
    INTERVALS_KEPT = 5, /* of attest_every, for which a settled root is remembered: validators may be late */
};

static uint64_t applied_cnt(const struct dsdn_follow *f)
{
    return dsdn_head(dsdn_engine_state(f->engine))->sequence;
}

static uint64_t attest_every(const struct dsdn_follow *f)
{
    return (uint64_t)DSDN_SETTING(dsdn_engine_state(f->engine), attest_every);
}

static bool is_declared(const struct dsdn_follow *f)
{
    return f->options.attested && (applied_cnt(f) - 1) % attest_every(f) == 0;
}

/* How many heights lie between the one that is being read and the newest whose batches can be settled. */
static uint64_t heights_to_settled(const struct dsdn_follow *f)
{
    const uint64_t settled_at = f->want + f->root.limits.fork_window;
    return f->behind.head > settled_at ? f->behind.head - settled_at : 0;
}

void dsdn_follow_fall_behind(struct dsdn_follow *f, uint64_t head, void (*on_replay)(void))
{
    struct follow_behind *b = &f->behind;
    assert(head);
    if (!b->head) {
        b->measured_next = applied_cnt(f);
        b->measured_height = f->want;
    }
    b->head = head;
    b->on_replay = on_replay;
}

bool dsdn_follow_is_far_behind(const struct dsdn_follow *f)
{
    return f->behind.head != 0;
}

uint64_t dsdn_follow_needed_from(const struct dsdn_follow *f)
{
    const uint64_t next = applied_cnt(f);
    if (!next || !heights_to_settled(f)) return 0;
    return dsdn_sequencer_finality(f->s, next - 1) >= DSDN_FINALITY_PRIMARY ? follow_cursor(f->engine).height
                                                                            : 0;
}

/* ---- skipping ---- */

/* The heights from one declared root to the next, going by the latest batches. */
static uint64_t interval_heights(struct dsdn_follow *f)
{
    struct follow_behind *b = &f->behind;
    const uint64_t next = applied_cnt(f), every = attest_every(f);
    if (next <= b->measured_next || f->want < b->measured_height) return b->interval_heights;
    const bool is_whole = next - b->measured_next >= every;
    if (is_whole || !b->interval_heights)
        b->interval_heights = (f->want - b->measured_height + 1) * every / (next - b->measured_next);
    if (is_whole) {
        b->measured_next = next;
        b->measured_height = f->want;
    }
    return b->interval_heights;
}

bool dsdn_follow_may_skip(struct dsdn_follow *f)
{
    if (!f->behind.head) return false;
    const bool will_be_replaced = heights_to_settled(f) > interval_heights(f) * 5 / 4;
    if ((is_declared(f) && !will_be_replaced) || f->behind.has_rolled_back) return false;
    const uint64_t least = dsdn_checkpoint_least_bytes(f->engine);
    const uint64_t bytes = least > f->checkpoint_bytes ? least : f->checkpoint_bytes;
    return bytes > f->options.checkpoint_small / CHEAP_SHARE && f->grown_bytes / GROWTH < bytes;
}

int dsdn_follow_skip(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct follow_behind *b = &f->behind;
    struct follow_root skipped = {.next = applied_cnt(f)};
    struct dsdn_roots roots;
    /* An earlier run may have written it before it was settled, even on another branch. */
    dsdn_follow_checkpoint_delete(f, skipped.next);
    if (!is_declared(f)) return DSDN_OK;
    const int rc = dsdn_engine_root(f->engine, f->options.jobs, &roots, error);
    if (rc) return rc;
    memcpy(skipped.root, roots.state, 32);
    while (b->skipped_cnt && b->skipped[0].next + (INTERVALS_KEPT * attest_every(f)) < f->root.next)
        memmove(b->skipped, b->skipped + 1, --b->skipped_cnt * sizeof *b->skipped);
    assert(!b->skipped_cnt || b->skipped[b->skipped_cnt - 1].next < skipped.next);
    if (ARRAY_ADD(b->skipped, b->skipped_cnt, b->skipped_cap, skipped)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a declared root");
}

bool dsdn_follow_skipped_root(const struct dsdn_follow *f, uint64_t sequence, uint8_t root[32])
{
    for (size_t i = 0; i < f->behind.skipped_cnt; i++) {
        if (f->behind.skipped[i].next - 1 != sequence) continue;
        memcpy(root, f->behind.skipped[i].root, 32);
        return true;
    }
    return false;
}

const struct follow_root *dsdn_follow_settled_skipped(const struct dsdn_follow *f)
{
    for (size_t i = f->behind.skipped_cnt; i-- > 0;)
        if (f->behind.skipped[i].next <= f->root.next) return &f->behind.skipped[i];
    return NULL;
}

bool dsdn_follow_precedes_skipped(const struct dsdn_follow *f, size_t at)
{
    assert(at + 1 < f->checkpoint_cnt);
    for (size_t i = 0; f->behind.head && i < f->behind.skipped_cnt; i++) {
        const uint64_t next = f->behind.skipped[i].next;
        if (f->checkpoints[at].next < next && next < f->checkpoints[at + 1].next) return true;
    }
    return false;
}

/* ---- writing them after all ---- */

int dsdn_follow_write_skipped(struct dsdn_follow *f, uint64_t sequence, struct dsdn_error *error)
{
    const uint64_t grown_bytes = f->grown_bytes, checkpoint_bytes = f->checkpoint_bytes;
    struct dsdn_engine *past = NULL;
    if (sequence < f->first || sequence >= applied_cnt(f))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "batch %llu is not in the log",
                         (unsigned long long)sequence);
    if (dsdn_follow_has_checkpoint(f, sequence + 1)) return DSDN_OK;
    int rc = dsdn_store_sync(f->store, error);
    if (!rc) rc = dsdn_follow_state_at(f, sequence + 1, &past, NULL, error);
    if (!rc) rc = dsdn_follow_checkpoint_of(f, past, error);
    dsdn_engine_free(past);
    f->grown_bytes = grown_bytes; /* the next one stays due when it was */
    f->checkpoint_bytes = checkpoint_bytes;
    return rc;
}

int dsdn_follow_draw_near(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct follow_behind *b = &f->behind;
    struct dsdn_error failure = DSDN_ERROR_INIT;
    uint64_t settled = 0;
    uint8_t root[32];
    if (!b->head) return DSDN_OK;
    b->head = 0;
    (void)dsdn_follow_attestable(f, &settled, root);
    for (size_t i = 0; f->options.attests && i < b->skipped_cnt; i++)
        if (b->skipped[i].next > settled && dsdn_follow_write_skipped(f, b->skipped[i].next - 1, &failure))
            return dsdn_follow_alarm(f, &failure, error);
    return DSDN_OK;
}
