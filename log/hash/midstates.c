#include "log/midstates.h"

#include "log/hash/context.h"
#include "log/hash/plan.h"

enum { SPAN_BLOCKS = DSDN_SPAN_BYTES / 64 };

bool dsdn_midstates_are_faster(void)
{
    const struct dsdn_hash_plan *plan = dsdn_hash_plan();
    return plan->narrow == &dsdn_sha256_openssl && plan->wide && plan->wide->streams;
}

static void hash_spans(uint32_t (*states)[8], const uint8_t *const *spans, size_t cnt)
{
    const struct dsdn_hash_plan *plan = dsdn_hash_plan();
    size_t done = 0;
    while (dsdn_midstates_are_faster() && done < cnt && cnt - done >= plan->least[DSDN_HASH_MANY]) {
        const size_t used = cnt - done < plan->wide->lanes ? cnt - done : plan->wide->lanes;
        plan->wide->streams(states + done, spans + done, used, SPAN_BLOCKS);
        done += used;
    }
    for (; done < cnt; done++) dsdn_sha256_blocks(states[done], spans[done], SPAN_BLOCKS);
}

static void state_store(const uint32_t state[8], uint8_t out[32])
{
    for (size_t i = 0; i < 8; i++) dsdn_store32_be(out + 4 * i, state[i]);
}

static void state_load(const uint8_t bytes[32], uint32_t state[8])
{
    for (size_t i = 0; i < 8; i++) state[i] = __builtin_bswap32(dsdn_load32(bytes + 4 * i));
}

struct dsdn_leaf_link dsdn_midstates_link(const struct dsdn_midstates *midstates, const uint8_t *leaf)
{
    struct dsdn_leaf_link link = {.is_valid = true};
    uint32_t states[DSDN_LEAF_SPANS][8];
    const uint8_t *spans[DSDN_LEAF_SPANS];
    for (size_t i = 0; i < DSDN_LEAF_SPANS; i++) {
        state_load(midstates->before[i], states[i]);
        spans[i] = leaf + i * DSDN_SPAN_BYTES;
    }
    hash_spans(states, spans, DSDN_LEAF_SPANS);
    memcpy(link.from, midstates->before[0], 32);
    memcpy(link.to, link.from, 32);
    for (size_t i = 0; i < DSDN_LEAF_SPANS; i++) {
        link.is_valid &= dsdn_equal32(link.to, midstates->before[i]);
        state_store(states[i], link.to);
    }
    return link;
}

static uint32_t *state_between_blocks(struct dsdn_sha256 *s)
{
    if (context(s)->num) __builtin_trap(); /* a caller's mistake; going on would give a wrong hash */
    return context(s)->h;
}

void dsdn_sha256_midstate(const struct dsdn_sha256 *s, uint8_t out[32])
{
    struct dsdn_sha256 copy = *s;
    state_store(state_between_blocks(&copy), out);
}

bool dsdn_sha256_follow(struct dsdn_sha256 *s, const struct dsdn_leaf_link *link)
{
    uint8_t now[32];
    dsdn_sha256_midstate(s, now);
    if (!link->is_valid || !dsdn_equal32(now, link->from)) return false;
    state_load(link->to, context(s)->h);
    count_blocks(context(s), DSDN_LEAF_BYTES / 64);
    return true;
}

void dsdn_sha256_update_spans(struct dsdn_sha256 *each, const uint8_t *const *spans, size_t cnt)
{
    uint32_t states[DSDN_SHA256_LANES_MAX][8];
    for (size_t i = 0; i < cnt; i++) memcpy(states[i], state_between_blocks(&each[i]), 32);
    hash_spans(states, spans, cnt);
    for (size_t i = 0; i < cnt; i++) {
        memcpy(context(&each[i])->h, states[i], 32);
        count_blocks(context(&each[i]), SPAN_BLOCKS);
    }
}
