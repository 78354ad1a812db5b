/* score.c: docs/rules/work.md: the score of a worker, and downgrades. */
#include "tests/twin/rules_v6.h"

static const uint64_t one = 1ull << 32;

bool is_downgraded(struct twin *t, const uint8_t *node)
{
    return get(row_of(t, "downgrade", node), "until_ms") > t->now;
}

static uint64_t logarithm(uint64_t a, uint64_t b)
{
    unsigned n = 0;
    if (b == 0 || a <= b) return 0;
    while (a / b >> (n + 1)) n++;
    uint64_t x = (uint64_t)(((wide)a << 31) / ((wide)b << n)), result = n * one;
    for (unsigned i = 1; i <= 26; i++) {
        x = x * x >> 31;
        if (x >= one) x /= 2, result += one >> i;
    }
    return result;
}

wide score_of(struct twin *t, const struct fact *node)
{
    const struct fact *worker = row_of(t, "worker", node->key.bytes), *attestation = row_of(t, "device", node->key.bytes);
    uint64_t stake = stake_of(t, node->key.bytes, get_bytes(node, "operator"), 1), least = setting(t, "stake_min_reguler");
    bool downgraded = is_downgraded(t, node->key.bytes);
    uint64_t units = downgraded ? 0 : least ? smaller(16, stake / least) : 16;
    uint64_t idle = one * minus(open_slots(t, worker), open_busy(t, worker)), slots = get(worker, "slots");
    const struct {
        const char *weight;
        uint64_t term;
    } terms[] = {
        {"schedule_cpu", scaled(smaller(get(worker, "cpu"), 8 * units), idle, slots)},
        {"schedule_memory", scaled(smaller(get(worker, "memory_mb"), 32768 * units), idle, 1024 * slots)},
        {"schedule_gpu", scaled(smaller(get(worker, "gpu"), units), idle, slots)},
        {"schedule_latency", get(attestation, "passed_until_ms") > t->now ? one * 1000 / larger(1000, round_time(attestation)) : 0},
        {"schedule_io", one - smaller(one, scaled(get(node, "used_bytes"), one, get(node, "capacity_gb") << 30))},
        {"schedule_class", get(node, "node_class") == 1 && !downgraded ? one : 0},
        {"schedule_stake", logarithm(stake, minimum(t, node))},
    };
    wide sum = 0;
    for (size_t i = 0; i < sizeof terms / sizeof *terms; i++) sum += (wide)setting(t, terms[i].weight) * terms[i].term;
    return sum;
}

void heavy_work_done(struct twin *t, const struct fact *workload)
{
    const uint8_t *winner = get_bytes(workload, "node");
    for (uint32_t at = 0; at < smaller(64, get_len(workload, "demoted")); at += 32) {
        if (same(get_bytes(workload, "demoted") + at, winner)) continue;
        struct fact *row = row_made(t, "downgrade", get_bytes(workload, "demoted") + at);
        set(row, "failures", (get(row, "failures") + 1) % 3);
        if (get(row, "failures")) continue;
        set(row, "until_ms", later(t->now, setting(t, "downgrade_ms")));
        saw(t, DOWNGRADED);
    }
    struct fact *row = facts_by_id(&t->facts, "downgrade", winner);
    if (row) set(row, "failures", 0);
    if (row && !is_downgraded(t, winner)) facts_drop(&t->facts, "downgrade", row);
}
