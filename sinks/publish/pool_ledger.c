/* pool_ledger.c: opens a ledger's pool, keeps it in step with the log, and limits what it accepts of keys
 * without priority. */
#include "sinks/publish/pool_ledger_private.h"

#include <assert.h>
#include <stdlib.h>

int dsdn_pool_serve_ledger(struct dsdn_pool *pool, const struct dsdn_pool_policy *policy,
                           struct dsdn_error *error)
{
    assert(!pool->ledger && pool->options.catalogue->loaded);
    struct pool_ledger *l = pool->ledger = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the pool");
    l->policy = *policy;
    if (!policy->batch_fuel) l->policy.batch_fuel = DSDN_POOL_BATCH_FUEL;
    if (!policy->spill_bundles) l->policy.spill_bundles = DSDN_POOL_SPILL_BUNDLES;
    l->other_bytes = UINT64_MAX;
    pool->entries.publishes_unpaid = true;
    dsdn_journal_gather(pool->journal);
    return pool_spills_open(pool, error);
}

void pool_ledger_free(struct pool_ledger *l)
{
    if (!l) return;
    for (int lane = 0; lane < POOL_LANE_CNT; lane++) dsdn_buffer_free(&l->shares.heaps[lane]);
    dsdn_buffer_free(&l->shares.candidates);
    pool_spills_free(&l->spills);
    free(l);
}

int dsdn_pool_follow(struct dsdn_pool *pool, const struct dsdn_state *s, uint64_t settled, uint64_t now_ms,
                     struct dsdn_error *error)
{
    const uint64_t next = dsdn_head(s)->sequence;
    if (next < pool->applied) pool_forget_outcomes(pool, next);
    pool->applied = next;
    pool_retake(pool, s);
    pool_shares_refill(pool->ledger, now_ms);
    return pool_spills_turn(pool, next, settled > pool->ledger->final ? settled : pool->ledger->final, error);
}

void dsdn_pool_set_final(struct dsdn_pool *pool, uint64_t next)
{
    pool->ledger->final = next;
}

void dsdn_pool_pause(struct dsdn_pool *pool, size_t bytes)
{
    struct pool_ledger *l = pool->ledger;
    if (!l || !l->policy.pause) return;
    assert(!l->is_paused);
    l->is_paused = true;
    l->policy.pause(pool->options.self, bytes);
    l->is_paused = false;
}

bool dsdn_pool_has_priority(const struct dsdn_pool *pool, const uint8_t author[32])
{
    if (!pool->ledger) return false;
    const struct dsdn_view keys = pool->ledger->policy.priority_keys;
    for (size_t at = 0; at < keys.len; at += 32)
        if (dsdn_equal32(keys.bytes + at, author)) return true;
    return false;
}

uint64_t dsdn_pool_highest_nonce(const struct dsdn_pool *pool, const uint8_t author[32])
{
    const struct pool_author *a = pool_entries_author(&pool->entries, author);
    return a && a->cnt ? a->nonce_max : 0;
}

enum pool_lane pool_lane_of(const struct dsdn_pool *pool, const struct dsdn_state *s,
                            const uint8_t author[32])
{
    if (dsdn_pool_has_priority(pool, author)) return POOL_LANE_PRIORITY;
    return dsdn_sys_nonce_find(s, author) == DSDN_NO_ROW ? POOL_LANE_NEW : POOL_LANE_KNOWN;
}

void dsdn_pool_allow_bytes(struct dsdn_pool *pool, uint64_t bytes)
{
    pool->ledger->other_bytes = bytes;
}

struct backlog {
    struct pool_amount pending;
    size_t waiting_bytes;
};

static struct backlog backlog_without_priority(const struct dsdn_pool *pool)
{
    const struct dsdn_view keys = pool->ledger->policy.priority_keys;
    struct backlog others = {pool_pending(pool, false), pool->entries.waiting.bytes};
    for (size_t at = 0; at < keys.len; at += 32) {
        const struct pool_author *a = pool_entries_author(&pool->entries, keys.bytes + at);
        if (!a) continue;
        others.pending.cnt -= a->cnt - a->published.cnt;
        others.pending.bytes -= a->bytes - a->published.bytes;
        others.waiting_bytes -= a->waiting.bytes;
    }
    return others;
}

enum dsdn_pool_answer pool_judge_share(const struct dsdn_pool *pool, const struct dsdn_state *s,
                                       const uint8_t author[32], size_t len, struct dsdn_error *error)
{
    const enum pool_lane lane = pool_lane_of(pool, s, author);
    if (lane == POOL_LANE_PRIORITY) return DSDN_POOL_ACCEPTED;
    const struct backlog others = backlog_without_priority(pool);
    if (others.waiting_bytes + len > pool->ledger->other_bytes) {
        dsdn_fail(
            error, DSDN_E_USAGE,
            "keys without priority have used up the sequencer's --daily-cost; try later, or use forced inclusion");
        return DSDN_POOL_POOL_FULL;
    }
    /* Each lane leaves half of the room to those before it. */
    uint32_t parts = pool->ledger->policy.priority_keys.len ? 2 : 1;
    if (lane == POOL_LANE_NEW) parts *= 2;
    const bool has_room = others.pending.cnt < pool->options.bundles_max / parts &&
                          others.pending.bytes + len <= pool->options.bytes_max / parts;
    return has_room ? DSDN_POOL_ACCEPTED : DSDN_POOL_POOL_FULL;
}

enum dsdn_pool_answer pool_judge_fuel(const struct dsdn_pool *pool, const uint8_t author[32],
                                      struct dsdn_error *error)
{
    const struct dsdn_pool_policy *policy = &pool->ledger->policy;
    if (!policy->fuel_bound || dsdn_pool_has_priority(pool, author)) return DSDN_POOL_ACCEPTED;
    const uint64_t most = policy->fuel_bound(&pool->prepared);
    if (most <= policy->batch_fuel) return DSDN_POOL_ACCEPTED;
    dsdn_fail(error, DSDN_E_TOO_LARGE,
              "its %u events could use %llu fuel, and a batch has %llu; send fewer in one transaction",
              pool->prepared.op_cnt, (unsigned long long)most, (unsigned long long)policy->batch_fuel);
    return DSDN_POOL_TOO_LARGE;
}
