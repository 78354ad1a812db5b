#include "products/compute/service/chain.h"

#include <assert.h>

int chain_find(const struct chain_of_patches *c, uint64_t state)
{
    int n = (int)c->cnt;
    while (n >= 0 && chain_state_at(c, (uint32_t)n) != state) n--;
    return n;
}

static void check(const struct chain_of_patches *c)
{
    assert(c->cnt <= CHAIN_MAX);
    for (uint32_t n = 0; n < c->cnt; n++) assert(c->patches[n].from == chain_state_at(c, n));
}

static void remove_patches(struct chain_of_patches *c, uint32_t first, uint32_t end)
{
    memmove(c->patches + first, c->patches + end, (c->cnt - end) * sizeof *c->patches);
    c->cnt -= end - first;
    check(c);
}

bool chain_append(struct chain_of_patches *c, const struct patch *patch)
{
    int from = chain_find(c, patch->from), to = chain_find(c, patch->to);
    if (from < 0 || from == CHAIN_MAX || (to >= 0 && to <= from)) return false;
    c->patches[from] = *patch;
    c->cnt = (uint32_t)from + 1;
    check(c);
    return true;
}

bool chain_prepend(struct chain_of_patches *c, const struct patch *patch)
{
    if (c->cnt == CHAIN_MAX || (c->cnt && patch->to != c->base)) return false;
    memmove(c->patches + 1, c->patches, c->cnt++ * sizeof *c->patches);
    c->patches[0] = *patch;
    c->base = patch->from;
    check(c);
    return true;
}

bool chain_replace(struct chain_of_patches *c, const struct patch *merged)
{
    int from = chain_find(c, merged->from), to = chain_find(c, merged->to);
    if (from < 0 || to <= from || c->patches[to - 1].serial != merged->serial) return false;
    c->patches[to - 1] = *merged;
    remove_patches(c, (uint32_t)from, (uint32_t)to - 1);
    return true;
}

void chain_cut(struct chain_of_patches *c, uint64_t state)
{
    int n = chain_find(c, state);
    if (n >= 0) c->cnt = (uint32_t)n;
}

void chain_follow(struct chain_of_patches *c, uint64_t published, uint64_t saved, bool is_current)
{
    int kept = chain_find(c, saved), first = chain_find(c, published);
    if (kept < 0 && is_current) {
        c->base = saved;
        c->cnt = 0;
    }
    if (kept < 0) return;
    /* In a long outage of the log, the standby does without patches rather than the spool without saves. */
    if (c->cnt == CHAIN_MAX || first > kept) first = kept;
    if (first <= 0) return;
    c->base = chain_state_at(c, (uint32_t)first);
    remove_patches(c, 0, (uint32_t)first);
}

int chain_common(const struct chain_of_patches *c, const uint64_t *states, size_t cnt)
{
    for (int n = (int)c->cnt; n >= 0; n--)
        for (size_t i = cnt; i--;)
            if (states[i] == chain_state_at(c, (uint32_t)n)) return n;
    return -1;
}

struct patch chain_sum(const struct chain_of_patches *c, uint32_t n)
{
    assert(n <= c->cnt);
    struct patch sum = {.from = chain_state_at(c, n), .to = chain_head(c)};
    for (; n < c->cnt; n++) {
        sum.time_ms = c->patches[n].time_ms;
        sum.serial = c->patches[n].serial;
        sum.bytes += c->patches[n].bytes;
        sum.paths += c->patches[n].paths;
        sum.full |= c->patches[n].full;
    }
    return sum;
}

/* The first patch after the pin is the result of the last merge.  So the files stay within twice the size of
 * what has changed, plus CHAIN_MERGE_BYTES and one patch. */
bool chain_wants_merge(const struct chain_of_patches *c, uint64_t pin)
{
    int n = chain_find(c, pin);
    if (n < 0 || c->cnt - (uint32_t)n < 2) return false;
    return c->cnt - (uint32_t)n >= CHAIN_MERGE_CNT ||
           chain_sum(c, (uint32_t)n + 1).bytes >= c->patches[n].bytes + CHAIN_MERGE_BYTES;
}

/* A program that syncs makes hundreds of patches a second.  So a patch is written again only together with as
 * many newer bytes, and those that stay shrink by half from one to the next. */
uint64_t chain_merge_start(const struct chain_of_patches *c, uint64_t pin)
{
    assert(chain_wants_merge(c, pin));
    uint32_t n = (uint32_t)chain_find(c, pin);
    while (n + 2 < c->cnt && c->patches[n].bytes > chain_sum(c, n + 1).bytes) n++;
    return chain_state_at(c, n);
}

/* ---- the active node's schedule ---- */

static bool is_recent(const struct save_facts *x, uint64_t then_ms)
{
    return then_ms && x->now_ms - then_ms < CHAIN_LAG_MS;
}

uint64_t save_next_take_ms(const struct save_times *t, const struct save_facts *x)
{
    if (!t->taken_ms) return x->now_ms;
    return is_recent(x, x->answered_ms) ? t->taken_ms + CHAIN_TAKE_MS
                                        : t->tried_ms + UINT64_C(1000) * x->save_s;
}

bool save_is_due(const struct save_times *t, const struct save_facts *x)
{
    bool is_copied = is_recent(x, x->level_ms) && x->paths < CHAIN_SAVE_PATHS;
    return x->now_ms >= t->tried_ms + UINT64_C(1000) * x->save_s &&
           x->now_ms >= t->saved_ms + UINT64_C(1000) * (is_copied ? x->copied_save_s : x->save_s);
}
