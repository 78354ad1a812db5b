/* queries.h: attestation scores, benchmarks that are due, and miners' weights (docs/rules/attestation.md).  Times are batch
 * times. */
#ifndef DSDN_ROLES_ATTESTATION_QUERIES_H
#define DSDN_ROLES_ATTESTATION_QUERIES_H

#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

enum dsdn_bench_stage { DSDN_BENCH_NONE, DSDN_BENCH_ISSUED, DSDN_BENCH_DRAWING, DSDN_BENCH_DRAWN };

/* dsdn_attestation_of returns NULL for a node that has never sent AttestationSubmitted. */
static inline const struct dsdn_row_device *dsdn_attestation_of(const struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_device_find(s, node);
    return row == DSDN_NO_ROW ? NULL : dsdn_device_at(s, row);
}

/* dsdn_attestation_required: does the network set a minimum for the workers of GPU and matrix workloads? */
static inline bool dsdn_attestation_required(const struct dsdn_state *s)
{
    return DSDN_SETTING(s, worker_score_min) || DSDN_SETTING(s, worker_vram_mb_min) || DSDN_SETTING(s, worker_mflops_min);
}

/* dsdn_attestation_wanted: does a worker gain anything by attesting on this network? */
bool dsdn_attestation_wanted(const struct dsdn_state *s);

/* dsdn_attestation_said: does the log already have this description of the node? */
bool dsdn_attestation_said(const struct dsdn_state *s, const uint8_t node[32], const struct dsdn_ev_attestation_submitted *e);

/* dsdn_attestation_listed returns the listed model with these PCI IDs, or NULL. */
const struct dsdn_row_listed_device *dsdn_attestation_listed(const struct dsdn_state *s, uint32_t pci);

/* dsdn_attestation_listed_ms returns the longest benchmark that fits the claimed model, or UINT64_MAX if its time is not listed. */
uint64_t dsdn_attestation_listed_ms(const struct dsdn_state *s, const struct dsdn_row_device *a);

/* dsdn_attestation_gpu_supported: does a valid GPU benchmark show a speed that fits the claimed model, and is that model listed? */
bool dsdn_attestation_gpu_supported(const struct dsdn_state *s, const struct dsdn_row_device *a, uint64_t time_ms);

/* dsdn_attestation_round_ms returns the duration of one product in the latest benchmark that was passed. */
static inline uint64_t dsdn_attestation_round_ms(const struct dsdn_row_device *a)
{
    return a->passed_rounds ? (a->duration_ms + a->passed_rounds - 1) / a->passed_rounds : a->duration_ms;
}

/* dsdn_attestation_score returns 0 to 100 points. */
uint32_t dsdn_attestation_score(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* dsdn_attestation_mflops returns the speed of the latest benchmark that was passed, or 0. */
uint64_t dsdn_attestation_mflops(const struct dsdn_row_device *a);

/* dsdn_attestation_refusal returns OK if the node may take GPU and matrix workloads, and otherwise NOT_ATTESTED. */
dsdn_outcome dsdn_attestation_refusal(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* dsdn_bench_due: would BenchChallengeIssued be accepted for this node? */
bool dsdn_bench_due(const struct dsdn_state *s, const struct dsdn_row_device *a, uint64_t time_ms);

/* dsdn_miner_weight returns the weight that MinerWeightSubmitted must have. */
uint64_t dsdn_miner_weight(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* dsdn_miner_weight_due sets *weight to it, and returns whether the node should submit it now. */
bool dsdn_miner_weight_due(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms, uint64_t *weight);

/* dsdn_miner_owed returns the base units that a miner has earned since it was last paid. */
uint64_t dsdn_miner_owed(const struct dsdn_state *s, const struct dsdn_row_miner *miner);

#endif
