/* slots.c: the workloads that run in the slots of a contract (docs/rules/book.md, "Workloads"). */
#include "roles/attestation/queries.h"
#include "roles/blame.h"
#include "roles/book/book.h"
#include "roles/book/effects.h"
#include "roles/registry/queries.h"
#include "roles/work/queries.h"

const struct dsdn_row_contract *dsdn_contract_running(const struct dsdn_state *s, const uint8_t contract[32])
{
    uint32_t row = dsdn_contract_find(s, contract);
    return row == DSDN_NO_ROW || dsdn_contract_at(s, row)->state != DSDN_CONTRACT_RUNNING ? NULL : dsdn_contract_at(s, row);
}

bool dsdn_contract_lapsed(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return w->pricing == DSDN_PRICING_CONTRACT && !dsdn_contract_running(s, w->contract);
}

dsdn_outcome dsdn_contract_refusal(const struct dsdn_state *s, const uint8_t contract[32], const uint8_t submitter[32],
                                   const struct dsdn_ev_workload_submitted *e, uint64_t reading)
{
    uint32_t row = dsdn_contract_find(s, contract);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(CONTRACT_UNKNOWN);
    const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
    if (!dsdn_equal32(submitter, k->buyer)) return DSDN_RESULT_BY(s, NOT_AUTHORISED, k->buyer);
    if (k->state != DSDN_CONTRACT_RUNNING || reading >= dsdn_contract_ends(k)) return DSDN_UNMET(CONTRACT_ENDED);
    bool covered = e->kind != DSDN_WORK_GPU && k->programs >= dsdn_programs_needed(e->kind);
    return covered && !e->max_fee.units && e->replicas <= 1 ? DSDN_RESULT(OK) : DSDN_UNMET(CONTRACT_UNSUITED);
}

uint32_t dsdn_contract_plan(const struct dsdn_state *s, const uint8_t contract[32], const struct dsdn_row_workload *w, uint64_t time_ms)
{
    const struct dsdn_row_contract *k = dsdn_contract_running(s, contract);
    if (!k || k->busy >= k->slots) return DSDN_NO_ROW;
    uint32_t worker = dsdn_worker_find(s, k->node), node = dsdn_node_find(s, k->node);
    if (worker == DSDN_NO_ROW || node == DSDN_NO_ROW || !dsdn_worker_fits(dsdn_worker_at(s, worker), w)) return DSDN_NO_ROW;
    if (w->kind == DSDN_WORK_MATRIX && dsdn_attestation_refusal(s, k->node, time_ms)) return DSDN_NO_ROW;
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    return dsdn_gate_papers(n->tls_not_after, n->binding_expiry, time_ms) || w->disk_gb > n->capacity_gb ? DSDN_NO_ROW : worker;
}

void dsdn_contract_busy(struct dsdn_state *s, const uint8_t contract[32], int more)
{
    if (!dsdn_contract_running(s, contract)) return;
    struct dsdn_row_contract *k = dsdn_contract_edit(s, dsdn_contract_find(s, contract));
    k->busy = (uint8_t)(k->busy + more);
    uint32_t row = dsdn_seller_find(s, k->node);
    if (row != DSDN_NO_ROW) dsdn_seller_edit(s, row)->busy = (uint8_t)(dsdn_seller_at(s, row)->busy + more);
}
