/* twin.c: what happens to a batch around its events: docs/rules/README.md, "Applying a batch". */
#include "tests/twin/rules_v6.h"
#include "tests/twin/rules_v8.h"

#include "roles/events.h"
#include "log/genesis.h"

#include <stdlib.h>

static const uint8_t nobody[32];

static const struct {
    const char *event;
    rule *decide;
} rules[] = {
    {"CheckpointDeclared", checkpoint_declared},
    {"ParamChanged", param_changed},
    {"WalletAffinityDeclared", wallet_affinity_declared},
    {"AuthorityReplaced", authority_replaced},
    {"NodeRegistered", node_registered},
    {"NodeUpdated", node_updated},
    {"OperatorBound", operator_bound},
    {"NodeTlsRotated", node_tls_rotated},
    {"NodeHeartbeat", node_heartbeat},
    {"NodeStatusSet", node_status_set},
    {"NodeDeregistered", node_deregistered},
    {"ObjectDeclared", object_declared},
    {"ChunkDeclared", chunk_declared},
    {"ReplicaAssigned", replica_assigned},
    {"ReplicaAdded", replica_added},
    {"ReplicaRemoved", replica_removed},
    {"DeleteRequested", delete_requested},
    {"ReplicaMissingReported", replica_missing_reported},
    {"ReplicaHealed", replica_healed},
    {"HealAssigned", heal_assigned},
    {"FallbackActivated", fallback_activated},
    {"FallbackDeactivated", fallback_deactivated},
    {"ReconciliationStarted", reconciliation_started},
    {"ReconciliationCompleted", reconciliation_completed},
    {"QuorumValidatorSetDeclared", quorum_validator_set_declared},
    {"CommitteeFormed", committee_formed},
    {"CommitteeHandoffStarted", committee_handoff_started},
    {"CommitteeHandoffCompleted", committee_handoff_completed},
    {"Transfer", transfer},
    {"StakeDeposited", stake_deposited},
    {"StakeWithdrawRequested", stake_withdraw_requested},
    {"SlashEvidenceSubmitted", slash_evidence_submitted},
    {"AuditRecordPosted", audit_record_posted},
    {"WormSegmentSealed", worm_segment_sealed},
    {"UpgradeScheduled", upgrade_scheduled},
    {"UpgradeCancelled", upgrade_cancelled},
    {"RentPaid", rent_paid},
    {"RentWithdrawn", rent_withdrawn},
    {"RentCollected", rent_collected},
    {"ReceiptSigned", receipt_signed},
    {"OptimisticReceiptPublished", optimistic_receipt_published},
    {"ClaimSubmitted", claim_submitted},
    {"WorkloadSubmitted", workload_submitted},
    {"WorkloadAssigned", workload_assigned},
    {"WorkloadFailed", workload_failed},
    {"WorkloadCancelled", workload_cancelled},
    {"WorkerDeclared", worker_declared},
    {"ExecutionCommitted", execution_committed},
    {"UsageProofSubmitted", usage_proof_submitted},
    {"DkgStarted", dkg_started},
    {"DkgRound1Published", dkg_round1_published},
    {"DkgRound2Published", dkg_round2_published},
    {"DkgComplaint", dkg_complaint},
    {"DisputeOpened", dispute_opened},
    {"DisputeResolved", dispute_resolved},
    {"RedundantResultPosted", redundant_result_posted},
    {"ChallengeOpened", challenge_opened},
    {"BisectionMove", bisection_move},
    {"BisectionStepProof", bisection_step_proof},
    {"UpgradeAdopted", upgrade_adopted},
    {"SequencerDismissed", sequencer_dismissed},
    {"FeeOffered", fee_offered},
    {"NodeRetiring", node_retiring},
    {"ReplicaReleased", replica_released},
    {"PieceRebuildFailed", piece_rebuild_failed},
    {"RewardCollected", reward_collected},
    {"ValidatorReported", validator_reported},
    {"UnjailRequested", unjail_requested},
    {"Delegated", delegated},
    {"Undelegated", undelegated},
    {"CommissionChanged", commission_changed},
    {"ValidatorMetadataUpdated", validator_metadata_updated},
    {"ProposalSubmitted", proposal_submitted},
    {"VoteCast", vote_cast},
    {"CommunityVoteCast", community_vote_cast},
    {"ProposalVetoed", proposal_vetoed},
    {"GovernanceModeChanged", governance_mode_changed},
    {"EmergencyActionTaken", emergency_action_taken},
    {"TreasurySpent", treasury_spent},
    {"FaucetOpened", faucet_opened},
    {"FaucetDispensed", faucet_dispensed},
    {"SubsidyMetricsSubmitted", subsidy_metrics_submitted},
    {"SubsidyExtended", subsidy_extended},
    {"BidPlaced", bid_placed},
    {"ModelPublished", model_published},
    {"TaskChallenged", task_challenged},
    {"DisputeVoteCast", dispute_vote_cast},
    {"ResultHeld", result_held},
    {"EntryRefuted", entry_refuted},
    {"AttestationSubmitted", attestation_submitted},
    {"WhitelistUpdated", whitelist_updated},
    {"BenchChallengeIssued", bench_challenge_issued},
    {"BenchResultSubmitted", bench_result_submitted},
    {"BenchOpened", bench_opened},
    {"MinerWeightSubmitted", miner_weight_submitted},
    {"OfferPosted", offer_posted},
    {"OrderPosted", order_posted},
    {"QuoteCancelled", quote_cancelled},
    {"ContractCollected", contract_collected},
    {"ContractCancelled", contract_cancelled},
    {"ManifestDeclared", manifest_declared},
    {"PointerBlocked", pointer_blocked},
    {"PointerUnblocked", pointer_unblocked},
    {"PayerSet", payer_set},
    {"FundsDrawn", funds_drawn},
    {"ObjectLocked", object_locked},
    {"RowErased", row_erased},
    {"FounderChanged", founder_changed},
    {"CeremonyRequested", ceremony_requested},
    {"RenewalSet", renewal_set},
    {"RenewalDeclined", renewal_declined},
    {"ReferenceGiven", reference_given},
};

static effect *const effects[DEADLINE_KINDS] = {
    [BAN_END] = ban_end,
    [ASSIGNMENT_END] = assignment_end,
    [UNBONDING_END] = unbonding_end,
    [COOLDOWN_END] = cooldown_end,
    [REPLICA_SWEEP] = replica_sweep,
    [VALIDATOR_EPOCH] = validator_epoch,
    [TRANSFER_LINK_END] = transfer_link_end,
    [COMMITTEE_END] = committee_end,
    [LEAVE_END] = leave_end,
    [ANSWER_END] = answer_end,
    [RECEIPT_DRAW] = receipt_draw,
    [LEASE_LOOK] = lease_look,
    [RECEIPT_END] = receipt_end,
    [CLAIM_END] = claim_end,
    [WORKLOAD_END] = workload_end,
    [WORK_DUE] = work_due,
    [CEREMONY_END] = ceremony_end,
    [RESULT_FINAL] = result_final,
    [TURN_END] = turn_end,
    [RING_SALT] = ring_salt,
    [RETIRE_END] = retire_end,
    [ABSENCE_END] = absence_end,
    [ABANDON_END] = abandon_end,
    [LEASE_REVIEW] = lease_review,
    [POT_DRAW] = pot_draw,
    [POT_CHALLENGE] = pot_challenge,
    [SEALS_DUE] = seals_due,
    [WINDOW_END] = window_end,
    [DELEGATION_JOIN] = delegation_join,
    [UNDELEGATION_END] = undelegation_end,
    [COMMISSION_RISE] = commission_rise,
    [PROPOSAL_DUE] = proposal_due,
    [BALLOTS_REMOVAL] = ballots_removal,
    [SUBSIDY_DUE] = subsidy_due,
    [FAUCET_COOLDOWN_END] = faucet_cooldown_end,
    [AUCTION_CLOSE] = auction_close,
    [TASK_VOTE_END] = task_vote_end,
    [KEEPERS_DRAW] = keepers_draw,
    [KEEPERS_DUE] = keepers_due,
    [BENCH_STEP] = bench_step,
    [MINER_LAPSE] = miner_lapse,
    [QUOTE_END] = quote_end,
    [CONTRACT_END] = contract_end,
    [CONTRACT_GONE] = contract_gone,
    [RENEWAL_REVIEW] = renewal_review,
    [BLOCK_END] = block_end,
    [RETENTION_END] = retention_end,
    [BAR_END] = bar_end,
};

static const uint64_t version_1 = DSDN_PROTOCOL(1, 0, 0), version_2 = DSDN_PROTOCOL(2, 0, 0);
static const uint64_t version_3 = DSDN_PROTOCOL(3, 0, 0), version_4 = DSDN_PROTOCOL(4, 0, 0);
static const uint64_t version_5 = DSDN_PROTOCOL(5, 0, 0), version_6 = DSDN_PROTOCOL(6, 0, 0);

struct fact *head(struct twin *t)
{
    static const struct key zero = {{0}, 1};
    return facts_make(&t->facts, "head", &zero);
}

bool v2(struct twin *t)
{
    return get(head(t), "version") >= version_2;
}

bool v3(struct twin *t)
{
    return get(head(t), "version") >= version_3;
}

int64_t twin_parameter(struct twin *t, const char *name)
{
    struct key k = {.len = 0};
    key_text(&k, name, (uint32_t)strlen(name), 48);
    const struct fact *row = facts_find(&t->facts, "parameter", &k);
    if (row) return (int64_t)get(row, "value");
    const struct dsdn_parameter_desc *known = dsdn_parameter_find(name, strlen(name));
    return known ? known->value : 0;
}

/* ---- deadlines ---- */

static struct key deadline_key(unsigned clock, uint64_t due, uint16_t kind, const void *subject, uint32_t len)
{
    struct key k = {.len = 0};
    key_number(&k, clock, 1);
    key_number(&k, due, 8);
    key_number(&k, kind, 2);
    key_text(&k, subject, len, 72);
    return k;
}

void deadline_set(struct twin *t, unsigned clock, uint64_t due, enum deadline_kind kind, const void *subject,
                  uint32_t len)
{
    struct key k = deadline_key(clock, due, (uint16_t)kind, subject, len);
    facts_make(&t->facts, "deadline", &k);
}

void deadline_drop(struct twin *t, unsigned clock, uint64_t due, enum deadline_kind kind, const void *subject,
                   uint32_t len)
{
    struct key k = deadline_key(clock, due, (uint16_t)kind, subject, len);
    struct fact *row = facts_find(&t->facts, "deadline", &k);
    if (row) facts_drop(&t->facts, "deadline", row);
}

static bool deadline_due(struct twin *t, const struct fact *row, const struct dsdn_header *b, uint64_t outage_ms)
{
    bool primary = get(head(t), "has_primary");
    uint64_t due = dsdn_load64_be(row->key.bytes + 1);
    switch (row->key.bytes[0]) {
    case CLOCK_OBJECTION:
        if (!primary) return due <= minus(b->time_ms, outage_ms);
        return due <= minus(b->origin.time_ms, outage_ms) && b->cursor.height == b->origin.height &&
               b->cursor.blob_index == DSDN_CURSOR_END;
    case CLOCK_HEIGHT: return primary && due <= b->origin.height;
    default: return due <= b->time_ms;
    }
}

static void drain(struct twin *t, const struct dsdn_header *b, uint64_t budget)
{
    for (uint8_t clock = 0; clock < 3; clock++)
        while (t->fired < budget) {
            struct fact_table *deadlines = facts_table(&t->facts, "deadline");
            struct fact *first = NULL;
            for (uint32_t i = 0; i < deadlines->cnt && !first; i++)
                if (deadlines->rows[i]->key.bytes[0] == clock) first = deadlines->rows[i];
            if (!first || !deadline_due(t, first, b, get(head(t), "outage_ms"))) break;
            struct key k = first->key;
            facts_drop(&t->facts, "deadline", first);
            unsigned kind = k.bytes[9] * 256u + k.bytes[10];
            if (kind < DEADLINE_KINDS && effects[kind]) effects[kind](t, k.bytes + 11);
            settle(t);
            t->fired++;
        }
}

/* ---- validity ---- */

static bool takeover_valid(struct twin *t, const struct dsdn_batch *batch, const struct dsdn_certificate *c)
{
    uint8_t members[32 * DSDN_QUORUM_MEMBER_MAX];
    uint32_t n = 0, set = (uint32_t)get(head(t), "quorum_set");
    const uint8_t *at = batch->body, *end = at + batch->header.body_len;
    struct dsdn_bundle bundle;
    struct dsdn_frame frame;
    if (!c || c->set_id != set || batch->header.bundle_count != 1) return false;
    if (batch->header.committee_epoch != get(head(t), "authority_epoch")) return false;
    if (batch->header.cursor.height != get(head(t), "cursor_height") ||
        batch->header.cursor.blob_index != get(head(t), "cursor_index"))
        return false;
    if (dsdn_bundle_next(batch->bytes, &at, end, &bundle, NULL)) return false;
    if (bundle.kind != DSDN_BUNDLE_AUTHORITY || bundle.event_count != 1) return false;
    at = bundle.events;
    if (dsdn_frame_next(batch->bytes, &at, end, &frame, NULL) || frame.type != 0x0006) return false;
    const struct fact_table *table = facts_table(&t->facts, "quorum_member");
    for (uint32_t i = 0; i < table->cnt; i++)
        if (__builtin_bswap32(dsdn_load32(table->rows[i]->key.bytes)) == set)
            memcpy(members + 32 * n++, get_bytes(table->rows[i], "member"), 32);
    return dsdn_certificate_verify(c, members, n, (uint8_t)get(head(t), "quorum_pct"), t->genesis,
                                   batch->header.sequence, batch->hash, t->keys, NULL) == 0;
}

/* The batch is the first of the next epoch. */
static bool next_epoch(struct twin *t, const struct dsdn_header *b)
{
    const struct fact *h = head(t);
    if (same(get_bytes(h, "next_authority"), nobody)) return false;
    return b->committee_epoch == get(h, "next_epoch") && same(b->publisher, get_bytes(h, "next_authority")) &&
           b->time_ms >= get(h, "next_from");
}

static bool upgrade_reached(struct twin *t, const struct fact *row, const struct dsdn_header *b)
{
    uint64_t height = dsdn_load64_be(row->key.bytes);
    return height <= (get(head(t), "has_primary") ? b->origin.height : b->sequence);
}

static uint64_t version_for(struct twin *t, const struct dsdn_header *b)
{
    uint64_t version = get(head(t), "version");
    const struct fact_table *upgrades = facts_table(&t->facts, "upgrade");
    for (uint32_t i = 0; i < upgrades->cnt; i++) {
        uint64_t its = dsdn_load64_be(upgrades->rows[i]->key.bytes + 8);
        if (upgrade_reached(t, upgrades->rows[i], b) && its > version) version = its;
    }
    return version;
}

/* The sum of all outages, including that of this batch.  It is computed from the state before the batch. */
static uint64_t outage_with(struct twin *t, const struct dsdn_header *b)
{
    const struct fact *h = head(t);
    if (version_for(t, b) < version_3) return 0;
    uint64_t step = setting(t, "clock_step_ms"), origin = get(h, "has_primary") ? b->origin.time_ms : b->time_ms;
    uint64_t progress = get(h, "has_primary") && b->sequence ? minus(origin, get(h, "origin_time")) : 0;
    uint64_t counted = larger(minus(step, minus(get(h, "time_ms"), origin)), smaller(progress, step));
    return get(h, "outage_ms") + minus(b->time_ms - get(h, "time_ms"), counted);
}

static uint64_t budget_for(struct twin *t, const struct dsdn_header *b)
{
    return larger(setting(t, "deadline_budget"), version_for(t, b) >= version_3 ? 1000 : 0);
}

static bool within_limits(struct twin *t, uint64_t pool_bundles, uint64_t gas)
{
    uint64_t bundles_most = setting(t, "batch_bundles"), gas_most = setting(t, "batch_gas");
    if (pool_bundles <= 1 || !((bundles_most && pool_bundles > bundles_most) || (gas_most && gas > gas_most))) return true;
    saw(t, BATCH_TOO_LARGE);
    return false;
}

bool twin_valid(struct twin *t, const struct dsdn_batch *batch, const struct dsdn_certificate *certificate)
{
    const struct dsdn_header *b = &batch->header;
    const struct fact *h = head(t);
    bool primary = get(h, "has_primary");
    if (!same(b->genesis, t->genesis) || b->sequence != get(h, "sequence") ||
        !same(b->prev, get_bytes(h, "batch_hash")))
        return false;
    if (batch->len > setting(t, "batch_max")) return false;
    uint64_t version = version_for(t, b);
    if (version > DSDN_PROTOCOL(8, 0, 0) || version != DSDN_PROTOCOL(version >> 32, 0, 0)) return false;
    if (same(b->publisher, nobody)) {
        if (!takeover_valid(t, batch, certificate)) return false;
    } else if (!next_epoch(t, b) && (!same(b->publisher, get_bytes(h, "authority")) ||
                                     b->committee_epoch != get(h, "authority_epoch")))
        return false;
    uint64_t height = get(h, "origin_height"), cursor = get(h, "cursor_height");
    uint64_t index = get(h, "cursor_index");
    if (!primary && (b->origin.height || b->origin.time_ms || !same(b->origin.hash, nobody) ||
                     b->cursor.height || b->cursor.blob_index))
        return false;
    if (primary) {
        if (b->origin.height < height) return false;
        if (b->origin.height == height && !same(b->origin.hash, get_bytes(h, "origin_hash"))) return false;
        if (b->origin.height == height && b->sequence && b->origin.time_ms != get(h, "origin_time"))
            return false;
        if (b->cursor.height > b->origin.height || b->cursor.height < cursor ||
            (b->cursor.height == cursor && b->cursor.blob_index < index))
            return false;
    }
    if (b->time_ms < get(h, "time_ms") || b->time_ms < b->origin.time_ms) return false;
    const uint8_t *at = batch->body, *end = at + b->body_len;
    bool others = false, governs = version >= version_3;
    uint64_t pool_bundles = 0, gas = 0;
    while (at < end) {
        struct dsdn_bundle bundle;
        if (dsdn_bundle_next(batch->bytes, &at, end, &bundle, NULL)) return false;
        if (bundle.kind == DSDN_BUNDLE_DIRECT && (others || !primary)) return false;
        if (bundle.kind != DSDN_BUNDLE_DIRECT) others = true;
        const uint8_t *event = bundle.events;
        for (uint32_t i = 0; i < bundle.event_count; i++) {
            struct dsdn_frame frame;
            if (dsdn_frame_next(batch->bytes, &event, at, &frame, NULL)) return false;
            int type = dsdn_event_find(&dsdn_event_table, frame.type);
            bool adopts = frame.type == 0x0D03 && get(h, "founder_m") == 0;
            if (type < 0 || (dsdn_event_since(&dsdn_event_table.events[type], frame.version) > version && !adopts))
                return false;
            if (frame.type == 0x0006 && bundle.kind == DSDN_BUNDLE_AUTHORITY && !same(b->publisher, nobody))
                return false;
        }
        governs = governs && is_governance(t, &bundle);
        if (version >= version_3 && bundle.kind == DSDN_BUNDLE_POOL) pool_bundles++, gas += gas_of(&bundle);
    }
    if (same(b->publisher, nobody)) return true; /* a takeover ends any silence */
    struct dsdn_header unmoved = *b;
    unmoved.cursor = (struct dsdn_cursor){cursor, (uint32_t)index};
    uint64_t due = 0, outage_ms = outage_with(t, b);
    const struct fact_table *deadlines = facts_table(&t->facts, "deadline");
    for (uint32_t i = 0; i < deadlines->cnt; i++) due += deadline_due(t, deadlines->rows[i], &unmoved, outage_ms);
    bool backlog = due > budget_for(t, b);
    if (backlog && ((b->bundle_count && !governs) || b->cursor.height != cursor || b->cursor.blob_index != index))
        return false;
    if (backlog && b->bundle_count) saw(t, GOVERNED_IN_BACKLOG);
    return within_limits(t, pool_bundles, gas);
}

/* ---- who has a part ---- */

/* Whoever has a part in the network pays no fee for direct bundles under version 1, and is known under
 * version 2. Who answers for what he says has such a part too, but a node counts only when it is Active, with
 * role 1 or 2. */
bool has_part(struct twin *t, const uint8_t *author, bool answering)
{
    const struct fact *node = node_of(t, author), *h = head(t);
    if (node && !answering && get(node, "status") != CLOSED) return true;
    if (node && answering && get(node, "status") == ACTIVE &&
        (get(node, "role") == 1 || get(node, "role") == 2))
        return true;
    if (node && answering && v3(t) && holds_replicas(t, node) && (is_backed(t, node) || is_pledged(t, node))) return true;
    if (node && answering && v3(t) && (get(node, "role") == 1 || get(node, "role") == 2) && games_of(t, author)) return true;
    if (facts_by_id(&t->facts, "validator", author) || is_founder(t, author)) return true;
    if (same(author, get_bytes(h, "authority"))) return true;
    if (get(h, "next_epoch") && same(author, get_bytes(h, "next_authority"))) return true;
    const struct fact_table *seats = facts_table(&t->facts, "committee_member");
    for (uint32_t i = 0; i < seats->cnt; i++)
        if (same(author, get_bytes(seats->rows[i], "coordinator_id"))) return true;
    if (is_dealer(t, author)) return true;
    const struct fact_table *members = facts_table(&t->facts, "quorum_member");
    for (uint32_t i = 0; i < members->cnt; i++) {
        uint32_t set = __builtin_bswap32(dsdn_load32(members->rows[i]->key.bytes));
        if ((set == get(h, "quorum_set") || set == UINT32_MAX) &&
            same(author, get_bytes(members->rows[i], "member")))
            return true;
    }
    return false;
}

static bool is_known(struct twin *t, const uint8_t *author)
{
    return !rows_have_price(t) || facts_by_id(&t->facts, "nonce", author) ||
           facts_by_id(&t->facts, "account", author) || has_part(t, author, false);
}

/* ---- bundles ---- */

static verdict nonce(struct twin *t, const struct dsdn_bundle *bundle, bool *exempt)
{
    struct key k = key_of(bundle->author, 32);
    const struct fact *row = facts_find(&t->facts, "nonce", &k);
    uint64_t highest = row ? get(row, "highest") : 0, window = row ? get(row, "window") : 0;
    uint64_t n = bundle->nonce;
    if (n > highest && n - highest > 65536) return LIMIT;
    if (n <= highest && highest - n >= 64) return STALE;
    if (n <= highest && window >> (highest - n) & 1) return DUPLICATE;
    if (bundle->valid_until && t->now > bundle->valid_until) return EXPIRED;
    verdict repeated = reference_is_free(t, bundle);
    if (repeated) return repeated;
    verdict charged = v3(t) && bundle->kind == DSDN_BUNDLE_POOL ? gas_charge(t, bundle, exempt) : OK;
    if (charged) return charged;
    if (n > highest) {
        window = n - highest >= 64 ? 0 : window << (n - highest);
        highest = n;
    }
    struct fact *new = facts_make(&t->facts, "nonce", &k);
    set(new, "highest", highest);
    set(new, "window", window | 1ull << (highest - n));
    return OK;
}

static verdict decide(struct twin *t)
{
    uint8_t family = (uint8_t)(t->event->type >> 8);
    if (t->event->author == DSDN_AUTHOR_NONE) return NOT_AUTHORISED;
    if (t->event->author == DSDN_AUTHOR_AUTHORITY && !t->from_authority) return NOT_AUTHORISED;
    if (t->event->author == DSDN_AUTHOR_SIGNED && t->from_authority) return NOT_AUTHORISED;
    if (((family >= 0x08 && family <= 0x0A) || family == 0x0C) && get(head(t), "feature_level") < 1) return DISABLED;
    if ((family == 0x06 || family == 0x07 || family == 0x0B || family == 0x0E) && get(head(t), "feature_level") < 2) return DISABLED;
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (strcmp(rules[i].event, t->event->name) == 0) return rules[i].decide(t);
    return DISABLED;
}

static bool bundle_apply(struct twin *t, const struct dsdn_batch *batch, const struct dsdn_bundle *bundle,
                         uint32_t place, verdict *verdicts, uint32_t *cnt, uint32_t cap)
{
    const uint8_t *at = bundle->events, *end = at + bundle->events_len;
    t->from_authority = bundle->kind == DSDN_BUNDLE_AUTHORITY;
    t->forced = bundle->kind == DSDN_BUNDLE_DIRECT;
    bool exempt = false;
    verdict refused = t->from_authority              ? OK
                      : !is_known(t, bundle->author) ? unmet("AUTHOR_UNKNOWN")
                                                     : nonce(t, bundle, &exempt);
    const bool used_nonce = !t->from_authority && refused == OK;
    if (used_nonce) refused = reference_is_placed(bundle);
    const verdict *first = verdicts + *cnt;
    if (t->from_authority && batch->header.committee_epoch != get(head(t), "authority_epoch")) {
        refused = NOT_AUTHORISED;
        saw(t, DISMISSED_IN_BATCH);
    }
    for (uint32_t i = 0; i < bundle->event_count; i++, t->ordinal++) {
        struct dsdn_frame frame;
        if (*cnt == cap || dsdn_frame_next(batch->bytes, &at, end, &frame, NULL)) return false;
        int index = dsdn_event_find(&dsdn_event_table, frame.type);
        if (index < 0) return false;
        t->author = bundle->author;
        t->nonce = bundle->nonce;
        t->position = i;
        t->event = &dsdn_event_table.events[index];
        t->version = frame.version;
        t->payload = frame.payload;
        t->len = frame.len;
        if (said_walk(t->event->fields(), frame.version, frame.payload, at, &t->said) != at) return false;
        t->proposal = NULL;
        verdicts[*cnt] = refused ? refused : decide(t);
        if (verdicts[*cnt] == OK && t->proposal) proposal_closed(t, t->proposal, EXECUTED);
        if (verdicts[(*cnt)++] == OK) settle(t);
    }
    if (used_nonce) reference_used_up(t, bundle, place, first);
    if (v3(t)) allowance_update(t, bundle, first, exempt);
    return true;
}

/* Bundles of the direct kind, or all others. */
static bool bundles(struct twin *t, const struct dsdn_batch *batch, bool direct, verdict *verdicts,
                    uint32_t *cnt, uint32_t cap)
{
    const uint8_t *at = batch->body, *end = at + batch->header.body_len;
    for (uint32_t place = 0; at < end; place++) {
        struct dsdn_bundle bundle;
        if (dsdn_bundle_next(batch->bytes, &at, end, &bundle, NULL)) return false;
        if ((bundle.kind == DSDN_BUNDLE_DIRECT) == direct &&
            !bundle_apply(t, batch, &bundle, place, verdicts, cnt, cap))
            return false;
    }
    return true;
}

/* ---- a batch ---- */

static void schedules(struct twin *t, const struct dsdn_header *b)
{
    struct fact_table *table;
    while ((table = facts_table(&t->facts, "upgrade"))->cnt && upgrade_reached(t, table->rows[0], b)) {
        uint64_t version = dsdn_load64_be(table->rows[0]->key.bytes + 8);
        if (version > get(head(t), "version")) {
            set(head(t), "version", version);
            saw(t, MOVED);
        }
        facts_drop(&t->facts, "upgrade", table->rows[0]);
    }
    if (!get(head(t), "has_primary") && !v3(t)) return;
    while ((table = facts_table(&t->facts, "pending_param"))->cnt &&
           dsdn_load64_be(table->rows[0]->key.bytes) <= height_now(t)) {
        if (!get(head(t), "has_primary")) saw(t, CHANGED_WITHOUT_PRIMARY);
        const struct value *name = fact_value(table->rows[0], "name");
        struct key k = {.len = 0}, least = {.len = 0};
        key_text(&k, name->bytes, name->len, 48);
        key_text(&least, "origin_lag_max.least", 20, 48);
        uint64_t lag = setting(t, "origin_lag_max");
        const struct fact *lowest = facts_find(&t->facts, "parameter", &least);
        if (v2(t) && get(head(t), "feature_level") >= 2 && name->len == 14 &&
            memcmp(name->bytes, "origin_lag_max", 14) == 0 && get(table->rows[0], "value") > lag &&
            (!lowest || lag < get(lowest, "value")))
            set(facts_make(&t->facts, "parameter", &least), "value", lag);
        set(facts_make(&t->facts, "parameter", &k), "value", get(table->rows[0], "value"));
        facts_drop(&t->facts, "pending_param", table->rows[0]);
    }
}

/* Outcomes are counted, and what was not OK goes into the transcript. */
static void note(struct twin *t, const struct dsdn_batch *batch, uint64_t first, const verdict *verdicts,
                 uint32_t cnt)
{
    struct dsdn_sha256 h;
    uint8_t transcript[32], entry[11];
    dsdn_tag_init(&h, "dsdn/outcomes/1");
    dsdn_sha256_update(&h, get_bytes(head(t), "transcript"), 32);
    dsdn_sha256_update(&h, batch->hash, 32);
    for (uint32_t i = 0; i < cnt; i++) {
        uint8_t outcome = (uint8_t)verdicts[i];
        uint16_t code = (uint16_t)(verdicts[i] >> 8);
        struct key k = {.len = 0};
        key_number(&k, outcome, 1);
        key_number(&k, code, 2);
        struct fact *row = facts_make(&t->facts, "outcome_count", &k);
        set(row, "count", get(row, "count") + 1);
        dsdn_store64(entry, first + i);
        entry[8] = outcome;
        dsdn_store16(entry + 9, code);
        if (outcome != OK) dsdn_sha256_update(&h, entry, sizeof entry);
    }
    dsdn_sha256_final(&h, transcript);
    put_bytes(head(t), "transcript", transcript, 32);
}

/* Version 2: who answers for what he says has 16 KiB free every direct_free_ms, 32 times as much at once. */
static bool charged_to_free_room(struct twin *t, const uint8_t *author, uint64_t units)
{
    uint64_t step = setting(t, "direct_free_ms");
    if (!has_part(t, author, true)) return false;
    if (step == 0) return true;
    struct key k = key_of(author, 32);
    const struct fact *row = facts_find(&t->facts, "nonce", &k);
    uint64_t from = row && get(row, "free_ms") > t->now ? get(row, "free_ms") : t->now;
    if (from + units * step > t->now + 32 * step) {
        saw(t, DIRECT_FULL);
        return false;
    }
    set(facts_make(&t->facts, "nonce", &k), "free_ms", from + units * step);
    saw(t, DIRECT_FREE);
    return true;
}

/* The fees of direct bundles, as far as their authors can pay. */
static void charge(struct twin *t, const struct dsdn_batch *batch)
{
    enum { BLOB_FRONT = 36, STEP = 16384 }; /* magic and genesis before the bundle; the fee is for 16 KiB */
    bool two = version_for(t, &batch->header) >= version_2;
    const uint8_t *at = batch->body, *end = at + batch->header.body_len;
    while (at < end) {
        struct dsdn_bundle bundle;
        if (dsdn_bundle_next(batch->bytes, &at, end, &bundle, NULL)) return;
        if (bundle.kind != DSDN_BUNDLE_DIRECT) continue;
        uint64_t units = (BLOB_FRONT + DSDN_BUNDLE_LEN + bundle.events_len + STEP - 1) / STEP;
        uint64_t fee = units * setting(t, "direct_fee");
        if (two ? charged_to_free_room(t, bundle.author, units) : has_part(t, bundle.author, false)) continue;
        if (two) saw(t, fee > twin_spendable(t, t->now, bundle.author) ? DIRECT_TOO_DEAR : DIRECT_PAID);
        pay_fee(t, bundle.author, fee);
    }
}

uint32_t twin_apply(struct twin *t, const struct dsdn_batch *batch, verdict *verdicts, uint32_t cap)
{
    const struct dsdn_header *b = &batch->header;
    uint64_t budget = budget_for(t, b), first = get(head(t), "event_count");
    uint64_t outage_ms = outage_with(t, b), version = get(head(t), "version");
    uint64_t silence = setting(t, "liveness_timeout_ms") / 4;
    uint32_t cnt = 0;
    t->now = b->time_ms;
    t->origin = b->origin;
    t->ordinal = first;
    t->fired = 0;
    charge(t, batch);
    if (next_epoch(t, b)) committee_takes_over(t);
    schedules(t, b);
    if (outage_ms > get(head(t), "outage_ms")) saw(t, OUTAGE);
    set(head(t), "outage_ms", outage_ms);
    if (v3(t) && version < version_3) {
        saw(t, version == version_1 ? FROM_1 : FROM_2);
        migrate(t);
    }
    if (v4(t) && version < version_4) saw(t, version == version_3 ? FROM_3 : SKIPPED_3);
    if (v5(t) && version < version_5) saw(t, FROM_4);
    if (v6(t) && version < version_6) {
        saw(t, version == version_5 ? FROM_5 : SKIPPED_5);
        migrate_v6(t);
    }
    if (v7(t) && version == version_6) saw(t, FROM_6);
    if (v8(t) && version == DSDN_PROTOCOL(7, 0, 0)) saw(t, FROM_7);
    if (v3(t) && version != get(head(t), "version")) settle(t);
    if (v2(t) && !v3(t) && b->time_ms - get(head(t), "time_ms") >= silence) {
        set(head(t), "resumed_ms", b->time_ms);
        saw(t, LOG_SILENT);
    }
    if (!bundles(t, batch, true, verdicts, &cnt, cap)) return UINT32_MAX;
    drain(t, b, budget);
    if (!bundles(t, batch, false, verdicts, &cnt, cap)) return UINT32_MAX;
    note(t, batch, first, verdicts, cnt);
    struct fact *h = head(t);
    set(h, "sequence", get(h, "sequence") + 1);
    put_bytes(h, "batch_hash", batch->hash, 32);
    set(h, "time_ms", b->time_ms);
    set(h, "origin_height", b->origin.height);
    set(h, "origin_time", b->origin.time_ms);
    put_bytes(h, "origin_hash", b->origin.hash, 32);
    set(h, "cursor_height", b->cursor.height);
    set(h, "cursor_index", b->cursor.blob_index);
    set(h, "committee_epoch", b->committee_epoch);
    set(h, "event_count", first + cnt);
    return cnt;
}

/* ---- life of a twin ---- */

struct twin *twin_new(const uint8_t *genesis, size_t len)
{
    struct twin *t = calloc(1, sizeof *t);
    int index = dsdn_event_find(&dsdn_event_table, 0x0001);
    if (!t || index < 0 || !(t->keys = dsdn_key_cache_new(256))) abort();
    t->event = &dsdn_event_table.events[index];
    dsdn_tagged("dsdn/genesis/1", genesis, len, t->genesis);
    if (said_walk(t->event->fields(), 1, genesis, genesis + len, &t->said) != genesis + len) abort();
    genesis_state(t);
    genesis_chain(t);
    settle(t);
    return t;
}

void twin_free(struct twin *t)
{
    if (!t) return;
    facts_free(&t->facts);
    dsdn_key_cache_free(t->keys);
    free(t);
}

struct facts *twin_facts(struct twin *t)
{
    return &t->facts;
}

const uint8_t *twin_genesis(const struct twin *t)
{
    return t->genesis;
}

uint32_t twin_fired(const struct twin *t)
{
    return t->fired;
}

const uint64_t *twin_sights(const struct twin *t)
{
    return t->sights;
}
