/* score.c: the weighted score of a worker.  The log cannot check declared capacity, so it counts only as far as stake backs it, and
 * not at all during a downgrade. */
#include "roles/work/score.h"

#include "roles/amount.h"
#include "roles/attestation/queries.h"
#include "roles/chain/queries.h"

enum {
    LOG2_BITS = 26,
    REGULER = 0, /* column node_class */
    UNITS_MAX = 16,
    /* What one unit of stake, which is stake_min_reguler, backs. */
    UNIT_CPUS = 8,
    UNIT_MEMORY_MB = 32768,
    UNIT_GPUS = 1,
    LATENCY_LEAST_MS = 1000,
};

/* Squaring a number in [1, 2) doubles its logarithm, which moves the next bit of that before the point. */
int64_t dsdn_log2_ratio(uint64_t a, uint64_t b)
{
    if (!b || a <= b) return 0;
    int whole = 63 - __builtin_clzll(a / b);
    uint64_t x = dsdn_mul_div(a, UINT64_C(1) << 31, b << whole); /* 31 fractional bits */
    int64_t result = whole * DSDN_SCORE_ONE;
    for (int bit = 1; bit <= LOG2_BITS; bit++) {
        x = x * x >> 31;
        if (!(x >> 32)) continue;
        x >>= 1;
        result += DSDN_SCORE_ONE >> bit;
    }
    return result;
}

static uint64_t min64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The part of a declared capacity that is backed and idle, in units of `per`. */
static uint64_t free_term(uint64_t declared, uint64_t backed, uint32_t idle, uint64_t per)
{
    return (min64(declared, backed) * idle << 32) / per;
}

static uint64_t latency_term(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    const struct dsdn_row_device *a = s->tables[dsdn_TABLE_device].live_cnt ? dsdn_attestation_of(s, node) : NULL;
    return a && a->passed_until_ms > time_ms ? dsdn_part_of(DSDN_SCORE_ONE, LATENCY_LEAST_MS, dsdn_attestation_round_ms(a)) : 0;
}

/* A weight is below 2^17 and a term at most 2^41, so the sum fits. */
#define WEIGHTED(weight, term) (dsdn_whole(DSDN_SETTING(s, weight)) * (uint64_t)(term))

int64_t dsdn_work_score(const struct dsdn_state *s, const struct dsdn_row_worker *worker, const struct dsdn_row_node *n, uint32_t idle,
                        uint64_t time_ms)
{
    uint64_t stake = dsdn_stake_of(s, n->id, n->operator, n->role), unit = dsdn_stake_minimum(s, n->role, REGULER);
    uint64_t units = dsdn_work_downgraded(s, n->id, time_ms) ? 0 : unit ? min64(stake / unit, UNITS_MAX) : UNITS_MAX;
    uint64_t slots = worker->slots ? worker->slots : 1;
    uint64_t sum = WEIGHTED(schedule_cpu, free_term(worker->cpu, units * UNIT_CPUS, idle, slots)) +
                   WEIGHTED(schedule_memory, free_term(worker->memory_mb, units * UNIT_MEMORY_MB, idle, slots * 1024)) +
                   WEIGHTED(schedule_gpu, free_term(worker->gpu, units * UNIT_GPUS, idle, slots)) +
                   WEIGHTED(schedule_latency, latency_term(s, n->id, time_ms)) +
                   WEIGHTED(schedule_class, dsdn_work_datacenter(s, n, time_ms) ? DSDN_SCORE_ONE : 0) +
                   WEIGHTED(schedule_stake, dsdn_log2_ratio(stake, dsdn_stake_minimum(s, n->role, n->node_class)));
    return (int64_t)(sum - WEIGHTED(schedule_io, dsdn_part_of(DSDN_SCORE_ONE, n->used_bytes, (uint64_t)n->capacity_gb << 30)));
}
