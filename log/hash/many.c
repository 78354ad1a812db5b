/* Divides the messages of a call between the wide and the narrow back end. */
#include "log/hash/plan.h"

/* Returns how many of cnt equal messages go to the wide back end: whole groups, and the last group if it is full enough. */
static size_t wide_share(const struct dsdn_hash_plan *plan, enum dsdn_hash_shape shape, size_t cnt)
{
    if (!plan->least[shape]) return 0;
    size_t last = cnt & (plan->wide->lanes - 1);
    return last < plan->least[shape] ? cnt - last : cnt;
}

static void hash_in_order(const struct dsdn_sha256_job *jobs, size_t cnt)
{
    const struct dsdn_hash_plan *plan = dsdn_hash_plan();
    struct dsdn_sha256_rest rest = {plan->least[DSDN_HASH_MANY], dsdn_sha256_blocks};
    (rest.least && cnt >= rest.least ? plan->wide : plan->narrow)->many(jobs, cnt, rest);
}

/* A long message that starts late ends alone, with the other lanes idle.  So the messages of a call are sorted by length. */
enum {
    SORTED_MAX = 512,
    RANKS = 64,
    SPREAD_MIN = 1024 /* bytes between the shortest and the longest message from which that pays */
};

static size_t length_of(const struct dsdn_sha256_job *job)
{
    return job->head_len + job->body_len;
}

/* A counting sort; the lengths within a rank differ by at most a 32nd of the longest. */
__attribute__((noinline)) static void hash_longest_first(const struct dsdn_sha256_job *jobs, size_t cnt, size_t longest)
{
    struct dsdn_sha256_job sorted[SORTED_MAX];
    uint16_t starts[RANKS + 1] = {0};
    unsigned shift = 0;
    while (longest >> shift >= RANKS) shift++;
    for (size_t i = 0; i < cnt; i++) starts[1 + ((longest - length_of(&jobs[i])) >> shift)]++;
    for (size_t rank = 1; rank < RANKS; rank++) starts[rank] += starts[rank - 1];
    for (size_t i = 0; i < cnt; i++) sorted[starts[(longest - length_of(&jobs[i])) >> shift]++] = jobs[i];
    hash_in_order(sorted, cnt);
}

void dsdn_sha256_many(const struct dsdn_sha256_job *jobs, size_t cnt)
{
    for (size_t part; cnt; jobs += part, cnt -= part) {
        size_t shortest = SIZE_MAX, longest = 0;
        part = cnt < SORTED_MAX ? cnt : SORTED_MAX;
        for (size_t i = 0; i < part; i++) {
            const size_t len = length_of(&jobs[i]);
            if (len < shortest) shortest = len;
            if (len > longest) longest = len;
        }
        if (longest - shortest < SPREAD_MIN)
            hash_in_order(jobs, part);
        else
            hash_longest_first(jobs, part, longest);
    }
}

void dsdn_sha256_nodes(uint8_t prefix, const uint8_t *const *in, uint8_t *const *out, size_t cnt)
{
    const struct dsdn_hash_plan *plan = dsdn_hash_plan();
    size_t wide = wide_share(plan, DSDN_HASH_NODES, cnt);
    if (wide) plan->wide->nodes(prefix, in, out, wide);
    if (wide < cnt) plan->narrow->nodes(prefix, in + wide, out + wide, cnt - wide);
}

void dsdn_sha256_counted(const uint8_t *message, uint32_t len, uint32_t first, uint32_t cnt, uint8_t sum[32], uint8_t *out)
{
    if (len < 4 || len > 55) __builtin_trap(); /* a caller's mistake; going on would overrun a block */
    const struct dsdn_hash_plan *plan = dsdn_hash_plan();
    uint32_t wide = (uint32_t)wide_share(plan, DSDN_HASH_COUNTED, cnt);
    if (wide) plan->wide->counted(message, len, first, wide, sum, out);
    if (wide < cnt) plan->narrow->counted(message, len, first + wide, cnt - wide, sum, out ? out + 32 * (size_t)wide : NULL);
}

size_t dsdn_sha256_lanes(void)
{
    const struct dsdn_hash_plan *plan = dsdn_hash_plan();
    return (plan->least[DSDN_HASH_MANY] ? plan->wide : plan->narrow)->lanes;
}
