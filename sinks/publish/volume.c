#include "sinks/publish/volume.h"

#include "roles/events.h"
#include "roles/tables.h"

enum { FREE = 0, REDUCED = 1, FULL = 16 }; /* sixteenths */
enum { FRAME_LEN = 4 };                    /* type, version and a short length */

static size_t weight_of(uint16_t event)
{
    switch (event) {
    /* Each can succeed only once for an assignment, receipt or round that the log already has. */
    case dsdn_EVENT_replica_added:
    case dsdn_EVENT_replica_healed:
    case dsdn_EVENT_replica_removed:
    case dsdn_EVENT_execution_committed:
    case dsdn_EVENT_result_held:
    case dsdn_EVENT_entry_refuted:
    case dsdn_EVENT_bench_result_submitted:
    case dsdn_EVENT_bench_opened:
    case dsdn_EVENT_redundant_result_posted:
    case dsdn_EVENT_usage_proof_submitted:
    case dsdn_EVENT_bisection_move:
    case dsdn_EVENT_bisection_step_proof:
    case dsdn_EVENT_claim_submitted:
    case dsdn_EVENT_dkg_round1_published:
    case dsdn_EVENT_dkg_round2_published: return FREE;
    /* Honest authors send these in proportion to their data. */
    case dsdn_EVENT_object_declared:
    case dsdn_EVENT_chunk_declared:
    case dsdn_EVENT_delete_requested:
    case dsdn_EVENT_replica_missing_reported:
    case dsdn_EVENT_reward_collected:
    case dsdn_EVENT_rent_collected: return REDUCED;
    default: return FULL;
    }
}

/* Others can have a node's responses rejected, and must not be able to use up its allowance that way. */
static size_t rejected_weight_of(uint16_t event)
{
    return weight_of(event) == FREE ? REDUCED : FULL;
}

size_t dsdn_volume_of(const struct dsdn_prepared *batch, const struct dsdn_prepared_bundle *bundle)
{
    size_t sum = 0, heaviest = bundle->op_cnt ? FREE : FULL;
    for (uint32_t op = bundle->first_op; op < bundle->first_op + bundle->op_cnt; op++) {
        bool succeeded = DSDN_OUTCOME_NUMBER(batch->outcomes[op]) == DSDN_OUTCOME_OK;
        uint16_t event = batch->ops[op].event;
        size_t weight = succeeded ? weight_of(event) : rejected_weight_of(event);
        /* Only a repeated proof is this long.  A node can repeat one at will, by reporting its own replica missing. */
        if (event == dsdn_EVENT_replica_added && batch->ops[op].len > DSDN_BLOCK) weight = REDUCED;
        sum += weight * (FRAME_LEN + batch->ops[op].len);
        if (weight > heaviest) heaviest = weight;
    }
    return (sum + heaviest * DSDN_BUNDLE_LEN) / FULL;
}
