#include "roles/protocol.h"

#include "roles/events.h"

/* It has every event that a daemon submits by itself, also one of release 0.5.0.  Refusing one would refuse
 * its whole transaction, with the proofs and heartbeats in it. */
static bool is_needed_until_upgrade(uint32_t event)
{
    switch (event) {
    /* Paying rent. */
    case dsdn_EVENT_rent_paid:
    case dsdn_EVENT_payer_set:
    case dsdn_EVENT_funds_drawn:
    case dsdn_EVENT_transfer:
    case dsdn_EVENT_fee_offered:

    /* Keeping a node in service. */
    case dsdn_EVENT_node_registered:
    case dsdn_EVENT_node_updated:
    case dsdn_EVENT_operator_bound:
    case dsdn_EVENT_node_tls_rotated:
    case dsdn_EVENT_node_heartbeat:
    case dsdn_EVENT_node_status_set:
    case dsdn_EVENT_stake_deposited:

    /* A node's replicas, and its pay. */
    case dsdn_EVENT_replica_added:
    case dsdn_EVENT_replica_removed:
    case dsdn_EVENT_replica_missing_reported:
    case dsdn_EVENT_replica_healed:
    case dsdn_EVENT_replica_released:
    case dsdn_EVENT_piece_rebuild_failed:
    case dsdn_EVENT_rent_collected:
    case dsdn_EVENT_reward_collected:
    case dsdn_EVENT_claim_submitted:
    case dsdn_EVENT_subsidy_metrics_submitted:

    /* A worker's duties. */
    case dsdn_EVENT_worker_declared:
    case dsdn_EVENT_attestation_submitted:
    case dsdn_EVENT_bench_result_submitted:
    case dsdn_EVENT_bench_opened:
    case dsdn_EVENT_miner_weight_submitted:
    case dsdn_EVENT_bid_placed:
    case dsdn_EVENT_offer_posted:
    case dsdn_EVENT_quote_cancelled:
    case dsdn_EVENT_contract_collected:
    case dsdn_EVENT_usage_proof_submitted:
    case dsdn_EVENT_execution_committed:
    case dsdn_EVENT_redundant_result_posted:
    case dsdn_EVENT_optimistic_receipt_published:
    case dsdn_EVENT_result_held:
    case dsdn_EVENT_workload_failed:

    /* Challenges and disputes. */
    case dsdn_EVENT_challenge_opened:
    case dsdn_EVENT_bisection_move:
    case dsdn_EVENT_bisection_step_proof:
    case dsdn_EVENT_task_challenged:
    case dsdn_EVENT_dispute_vote_cast:
    case dsdn_EVENT_entry_refuted:
    case dsdn_EVENT_dispute_opened:
    case dsdn_EVENT_dispute_resolved:
    case dsdn_EVENT_slash_evidence_submitted:

    /* The duties of validators and of the committee. */
    case dsdn_EVENT_checkpoint_declared:
    case dsdn_EVENT_validator_reported:
    case dsdn_EVENT_unjail_requested:
    case dsdn_EVENT_audit_record_posted:
    case dsdn_EVENT_worm_segment_sealed:
    case dsdn_EVENT_fallback_activated:
    case dsdn_EVENT_fallback_deactivated:
    case dsdn_EVENT_authority_replaced:
    case dsdn_EVENT_quorum_validator_set_declared:
    case dsdn_EVENT_sequencer_dismissed:
    case dsdn_EVENT_dkg_round1_published:
    case dsdn_EVENT_dkg_round2_published:
    case dsdn_EVENT_dkg_complaint:

    /* Governance, with all that a proposal can execute. */
    case dsdn_EVENT_delegated:
    case dsdn_EVENT_undelegated:
    case dsdn_EVENT_proposal_submitted:
    case dsdn_EVENT_vote_cast:
    case dsdn_EVENT_community_vote_cast:
    case dsdn_EVENT_proposal_vetoed:
    case dsdn_EVENT_upgrade_scheduled:
    case dsdn_EVENT_upgrade_cancelled:
    case dsdn_EVENT_param_changed:
    case dsdn_EVENT_governance_mode_changed:
    case dsdn_EVENT_emergency_action_taken:
    case dsdn_EVENT_subsidy_extended:
    case dsdn_EVENT_treasury_spent:
    case dsdn_EVENT_whitelist_updated:
    case dsdn_EVENT_pointer_blocked:
    case dsdn_EVENT_pointer_unblocked: return true;
    default: return false;
    }
}

bool dsdn_protocol_takes(uint64_t version, uint32_t event)
{
    if (!dsdn_protocol_is_outdated(version)) return true;
    return is_needed_until_upgrade(event) && dsdn_event_table.events[event].since <= version;
}
