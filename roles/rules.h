/* rules.h: names for the rules that depend on the protocol version.  A reducer asks for the rule:
 *
 *     if (dsdn_rule(c, payment_restarts_lease)) lease->over = 0;
 *
 * DSDN_RULE_SINCE(n, name) holds in major version n and later ones, and DSDN_RULE_BEFORE(n, name) in earlier
 * ones. Changing a released line changes the roots of existing logs. */
#ifndef DSDN_ROLES_RULES_H
#define DSDN_ROLES_RULES_H

#include "statemachine/catalogue.h"

/* Does the rule hold for the batch that is being applied, or after the last batch of a state? */
#define dsdn_rule(context, name)     dsdn_rule_##name((context)->version)
#define dsdn_state_rule(state, name) dsdn_rule_##name(dsdn_head(state)->version)

#define DSDN_RULE(name, comparison, major)                                                                   \
    static inline bool dsdn_rule_##name(uint64_t version)                                                    \
    {                                                                                                        \
        return version comparison DSDN_PROTOCOL(major, 0, 0);                                                \
    }
#define DSDN_RULE_SINCE(major, name)  DSDN_RULE(name, >=, major)
#define DSDN_RULE_BEFORE(major, name) DSDN_RULE(name, <, major)

/* ---- system ---- */

DSDN_RULE_SINCE(6, declared_roots_expire)
DSDN_RULE_SINCE(7, founders_can_change)

/* ---- committee ---- */

DSDN_RULE_SINCE(7, ceremonies_can_be_early)

/* ---- book ---- */

DSDN_RULE_SINCE(7, contracts_can_renew)
DSDN_RULE_SINCE(8, renewals_name_operators)

/* ---- duty ---- */

DSDN_RULE_SINCE(6, void_windows_add_up)

/* ---- chain ---- */

DSDN_RULE_SINCE(2, rows_cost_a_fee)

/* ---- registry ---- */

DSDN_RULE_BEFORE(2, zones_are_limited)
DSDN_RULE_SINCE(2, inactive_node_has_time_to_return) /* leave_ms, before it loses its replicas */
DSDN_RULE_SINCE(2, new_operator_stakes_first)
DSDN_RULE_SINCE(2, returning_node_keeps_role)
DSDN_RULE_SINCE(3, absences_are_counted)
DSDN_RULE_SINCE(3, replicas_outlast_service) /* a node answers for them until they are replaced (tenure.c) */
DSDN_RULE_SINCE(3, banned_holder_sends_heartbeats)
DSDN_RULE_SINCE(4, service_is_recorded) /* for the subsidy */
DSDN_RULE_SINCE(5, heartbeats_serve_contracts)
DSDN_RULE_SINCE(6, compute_fault_spares_storage)

/* ---- rent ---- */

DSDN_RULE_BEFORE(3, payment_restarts_lease)
DSDN_RULE_SINCE(3, lease_is_reviewed_when_due) /* instead of every rent_look_ms */
DSDN_RULE_SINCE(3, rent_is_pooled)             /* a node collects from all owners through its pot */
DSDN_RULE_SINCE(6, leases_have_payers)
DSDN_RULE_SINCE(6, objects_can_be_locked)

/* ---- storage ---- */

DSDN_RULE_SINCE(2, missing_replica_is_challenged) /* instead of becoming suspect on another node's report */
DSDN_RULE_SINCE(2, suspect_returns_by_proof)
DSDN_RULE_SINCE(2, deleted_chunk_ends_with_last_replica)
DSDN_RULE_SINCE(2, expired_assignment_moves_chunk)
DSDN_RULE_SINCE(2, owner_removes_needless_replicas) /* deleted or surplus ones, if rent is charged */
DSDN_RULE_SINCE(3, owner_removes_for_any_reason)
DSDN_RULE_SINCE(3, outage_extends_replica_deadlines)
DSDN_RULE_SINCE(3, log_manages_copies) /* it ranks them, trims the surplus and protects the last (copies.c) */
DSDN_RULE_SINCE(3, lost_replica_waits_for_room) /* if its chunk already has the most suspects allowed */
DSDN_RULE_SINCE(3, placement_spreads_operators)
DSDN_RULE_SINCE(3, proof_shows_bytes)
DSDN_RULE_SINCE(3, challenges_are_rate_limited)
DSDN_RULE_BEFORE(3, healing_needs_no_proof)
DSDN_RULE_SINCE(6, chunks_are_large)
DSDN_RULE_SINCE(6, assignments_can_be_withdrawn)
DSDN_RULE_SINCE(6, absent_holder_has_no_rest) /* the sequencer may challenge it within proof_rest_ms */
DSDN_RULE_SINCE(6, rows_are_erasable)
DSDN_RULE_SINCE(6, blocked_content_may_be_dropped)
DSDN_RULE_SINCE(7, displaced_replica_keeps_rent)
DSDN_RULE_SINCE(7, refused_chunk_asks_in_turn)

/* ---- work ---- */

DSDN_RULE_SINCE(6, images_are_workloads)
DSDN_RULE_SINCE(6, modules_are_large)
DSDN_RULE_SINCE(6, gpu_claims_are_measured)
DSDN_RULE_BEFORE(6, vote_on_linux_program_slashes)
DSDN_RULE_SINCE(7, failed_image_pays_for_use)

#undef DSDN_RULE
#undef DSDN_RULE_SINCE
#undef DSDN_RULE_BEFORE

#endif
