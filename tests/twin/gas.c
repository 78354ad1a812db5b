/* gas.c: gas fees, the allowance for duties and the sequencer's income. */
#include "tests/twin/rules_v6.h"

#include "roles/events.h"

#include <stdlib.h>

enum { BUNDLE_GAS = 21000 + 16 * 120, BYTE_GAS = 16, DAY_MS = 86400000 };
enum { PROOF_GAS = 14000, QUOTA = 288, QUOTA_STEP_MS = 300000 };

static const char *const answers[] = {"CheckpointDeclared", "SlashEvidenceSubmitted", "DkgRound1Published",
                                      "DkgRound2Published", "DkgComplaint", "BisectionMove", "BisectionStepProof",
                                      "OptimisticReceiptPublished", "ClaimSubmitted", "RentCollected", "ReplicaAdded",
                                      "ReplicaRemoved", "ReplicaHealed", "UsageProofSubmitted", "ExecutionCommitted",
                                      "RedundantResultPosted", "WorkloadFailed", "PieceRebuildFailed", "ReplicaReleased",
                                      "ValidatorReported", "UnjailRequested", "SubsidyMetricsSubmitted", "ContractCollected",
                                      "DisputeVoteCast", "EntryRefuted", "ResultHeld", "BenchResultSubmitted", "BenchOpened", NULL};
static const char *const routines[] = {"AuditRecordPosted", "WormSegmentSealed", "QuorumValidatorSetDeclared",
                                       "DisputeOpened", "DisputeResolved", "FallbackActivated", "FallbackDeactivated",
                                       "NodeTlsRotated", "NodeHeartbeat", "NodeStatusSet", "ReplicaMissingReported",
                                       "WorkerDeclared", "RewardCollected", "SequencerDismissed", "OfferPosted", "QuoteCancelled",
                                       "BidPlaced", "AttestationSubmitted", "MinerWeightSubmitted", "CeremonyRequested",
                                       "RenewalDeclined", NULL};
static const char *const governance[] = {"ParamChanged", "UpgradeScheduled", "UpgradeCancelled", "ProposalSubmitted",
                                         "VoteCast", "ProposalVetoed", "GovernanceModeChanged", "EmergencyActionTaken",
                                         "TreasurySpent", "SubsidyExtended", "PointerBlocked", "PointerUnblocked", "WhitelistUpdated",
                                         "FounderChanged", NULL};
static const char *const costly[] = {"OfferPosted", "OrderPosted", "ManifestDeclared", "PointerBlocked", "PointerUnblocked",
                                     "EntryRefuted", "ReferenceGiven", NULL};

/* ---- the events of a bundle ---- */

struct framed {
    const uint8_t *next; /* NULL before the first event */
    const struct dsdn_event_desc *desc;
    struct dsdn_frame frame;
    uint64_t gas;
};

static bool is(const struct framed *e, const char *name)
{
    return strcmp(e->desc->name, name) == 0;
}

static bool is_among(const struct framed *e, const char *const *names)
{
    return is_listed(e->desc->name, names);
}

static bool next_event(const struct dsdn_bundle *bundle, struct framed *e)
{
    const uint8_t *start = e->next ? e->next : bundle->events, *end = bundle->events + bundle->events_len;
    if (start == end) return false;
    e->next = start;
    if (dsdn_frame_next(bundle->events, &e->next, end, &e->frame, NULL)) abort();
    e->desc = &dsdn_event_table.events[dsdn_event_find(&dsdn_event_table, e->frame.type)];
    e->gas = is(e, "FeeOffered") ? 0 : is(e, "ReplicaMissingReported") ? 27000 : is(e, "ProposalSubmitted") ? 50000 : 5000;
    if (is(e, "PayerSet")) e->gas = 8000;
    if (is(e, "ObjectLocked")) e->gas = 50000;
    if (is(e, "RenewalSet")) e->gas = 100000;
    if (is_among(e, costly)) e->gas = 20000;
    if (is(e, "TaskChallenged") || is(e, "BenchOpened")) e->gas = 200000;
    e->gas += BYTE_GAS * (uint64_t)(e->next - start);
    return true;
}

static struct said fields_of(const struct framed *e)
{
    struct said said;
    said_walk(e->desc->fields(), e->frame.version, e->frame.payload, e->next, &said);
    return said;
}

uint64_t gas_of(const struct dsdn_bundle *bundle)
{
    uint64_t gas = BUNDLE_GAS;
    for (struct framed e = {0}; next_event(bundle, &e);) gas += e.gas;
    return gas;
}

bool is_governance(struct twin *t, const struct dsdn_bundle *bundle)
{
    for (struct framed e = {0}; next_event(bundle, &e);)
        if (!is_among(&e, governance)) return false;
    return bundle->kind == DSDN_BUNDLE_POOL && (is_founder(t, bundle->author) || (v4(t) && is_active_validator(t, bundle->author)));
}

verdict fee_offered(struct twin *t)
{
    return t->position == 0 ? OK : unmet("FEE_MISPLACED");
}

/* ---- the sequencer's income ---- */

static struct fact *fee_total(struct twin *t)
{
    static const struct key zero = {{0}, 1};
    return facts_make(&t->facts, "fee_total", &zero);
}

/* Returns the amount that was paid. */
static uint64_t pay_sequencer(struct twin *t, uint64_t amount)
{
    const struct fact_table *seats = facts_table(&t->facts, "committee_member");
    const uint8_t *recipients[256];
    uint32_t n = 0;
    for (uint32_t i = 0; i < seats->cnt; i++)
        if (dsdn_load64_be(seats->rows[i]->key.bytes) == get(head(t), "authority_epoch"))
            recipients[n++] = get_bytes(seats->rows[i], "coordinator_id");
    if (n && amount >= n) saw(t, COMMITTEE_PAID);
    if (n == 0) recipients[n++] = get_bytes(head(t), "authority");
    for (uint32_t i = 0; i < n && amount >= n; i++) more(account_of(t, recipients[i]), "balance", amount / n);
    return amount / n * n;
}

uint64_t sequencer_rewarded(struct twin *t, uint64_t reward)
{
    uint64_t paid = pay_sequencer(t, basis_points(reward, setting(t, "publisher_reward_bps")));
    if (paid == 0) return 0;
    more(fee_total(t), "publisher_rewards", paid);
    saw(t, SEQUENCER_REWARDED);
    return paid;
}

/* ---- charging ---- */

static bool has_allowance(struct twin *t, const uint8_t *author)
{
    const struct fact *node = node_of(t, author);
    if (has_part(t, author, true)) return true;
    if (!node || get(node, "role") != 1) return false;
    return stake_of(t, author, owner_of(node), 1) >= minimum(t, node) / 2;
}

static bool is_exempt(struct twin *t, const struct dsdn_bundle *bundle)
{
    const struct fact *row = facts_by_id(&t->facts, "allowance", bundle->author);
    for (struct framed e = {0}; next_event(bundle, &e);)
        if (!is_among(&e, answers) && !is_among(&e, routines) && !is_among(&e, governance)) return false;
    if (!has_allowance(t, bundle->author)) return false;
    bool exhausted = row && get(row, "full_ms") >= later(t->now, DAY_MS);
    saw(t, exhausted ? ALLOWANCE_EXHAUSTED : GAS_EXEMPT);
    return !exhausted;
}

void divide_fee(struct twin *t, uint64_t fee)
{
    uint64_t paid = pay_sequencer(t, basis_points(fee, 5000)), shared = basis_points(fee, 4000);
    more(supply(t), "shared", shared);
    more(supply(t), "treasury", fee - paid - shared);
    if (setting(t, "fee_model") == 1) {
        burn(t, fee - paid - shared);
        saw(t, FEE_BURNT);
    }
    more(fee_total(t), "fees", fee);
    more(fee_total(t), "publisher_fees", paid);
    epoch_due(t);
}

verdict gas_charge(struct twin *t, const struct dsdn_bundle *bundle, bool *exempt)
{
    struct framed first = {0};
    bool offers = next_event(bundle, &first) && is(&first, "FeeOffered");
    uint64_t least = setting(t, "gas_price_min");
    if (!judged(t) || (least == 0 && !offers)) return OK;
    if ((*exempt = is_exempt(t, bundle))) return OK;
    uint64_t gas = gas_of(bundle), limit = gas, price = least;
    if (offers) {
        struct said offer = fields_of(&first);
        limit = said_number(&offer, "limit");
        price = said_number(&offer, "price");
    }
    uint64_t fee = capped((wide)gas * price);
    if (price < least) return unmet("FEE_TOO_LOW");
    if (gas > limit) return unmet("OUT_OF_GAS");
    if (fee > twin_spendable(t, t->now, bundle->author)) return unmet("FEE_TOO_LOW");
    if (fee == 0) return OK;
    less(account_of(t, bundle->author), "balance", fee);
    divide_fee(t, fee);
    settle_chain(t);
    saw(t, GAS_PAID);
    return OK;
}

/* ---- the allowance ---- */

static struct fact *allowance_of(struct twin *t, const uint8_t *author)
{
    struct key k = key_of(author, 32);
    return facts_make(&t->facts, "allowance", &k);
}

/* Counts the proofs that an event requests or delivers, and returns whether the event is free. */
static bool count_event(struct twin *t, const uint8_t *author, const struct framed *e, bool ok)
{
    struct fact *row = facts_by_id(&t->facts, "allowance", author);
    if (is(e, "ReplicaAdded") && row && get(row, "requested")) {
        less(row, "requested", 1);
        return true;
    }
    if (!ok) return false;
    if (is(e, "ReplicaMissingReported") || is(e, "ReplicaAssigned") || is(e, "HealAssigned")) {
        struct said said = fields_of(e);
        const uint8_t *node = said_bytes(&said, is(e, "HealAssigned") ? "to" : "node");
        bool own = is(e, "ReplicaMissingReported") && same(node, author);
        more(allowance_of(t, node), "requested", 1);
        return own;
    }
    return is_among(e, answers);
}

void allowance_update(struct twin *t, const struct dsdn_bundle *bundle, const verdict *verdicts, bool exempt)
{
    uint64_t gas = 0;
    bool any_free = false;
    if (!judged(t) || setting(t, "gas_price_min") == 0) return;
    for (struct framed e = {0}; next_event(bundle, &e); verdicts++) {
        if (*verdicts != OK && !exempt) continue;
        if (count_event(t, bundle->author, &e, *verdicts == OK))
            any_free = true;
        else
            gas += e.gas;
    }
    if (!any_free) gas += BUNDLE_GAS;
    if (!exempt || gas == 0) return;
    struct fact *row = allowance_of(t, bundle->author);
    uint64_t per_day = setting(t, "duty_gas");
    set(row, "full_ms", later(larger(get(row, "full_ms"), t->now), (gas * DAY_MS + per_day - 1) / per_day));
}

/* ---- the proof fee ---- */

static uint64_t proof_fee(struct twin *t)
{
    return v3(t) && judged(t) ? capped((wide)PROOF_GAS * setting(t, "gas_price_min")) : 0;
}

static void pay_proof_fee(struct twin *t, uint64_t fee)
{
    less(account_of(t, t->author), "balance", fee);
    uint64_t paid = pay_sequencer(t, fee);
    more(supply(t), "treasury", fee - paid);
    more(fee_total(t), "fees", fee);
    more(fee_total(t), "publisher_fees", paid);
}

verdict declaration_paid(struct twin *t, uint64_t rf)
{
    uint64_t fee = capped((wide)rf * proof_fee(t));
    uint64_t deposit = (2 + rf) * row_deposit(t), rows = deposit ? 0 : 2 + rf;
    if ((fee || deposit) && later(fee, deposit + price_of(t, rows)) > twin_spendable(t, t->now, t->author)) {
        saw(t, PROOFS_TOO_DEAR);
        return unmet("BALANCE_TOO_LOW");
    }
    verdict v = pay(t, rows);
    if (v || fee == 0) return v;
    pay_proof_fee(t, fee);
    saw(t, PROOFS_PAID);
    return OK;
}

verdict giving_up_paid(struct twin *t, const struct fact *node)
{
    const struct fact *row = facts_by_id(&t->facts, "allowance", t->author);
    uint64_t fee = proof_fee(t), from = larger(row ? get(row, "quota_ms") : 0, t->now);
    if (fee == 0) return OK;
    if ((from - t->now + QUOTA_STEP_MS - 1) / QUOTA_STEP_MS < QUOTA + get(node, "replica_cnt")) {
        set(allowance_of(t, t->author), "quota_ms", later(from, QUOTA_STEP_MS));
        saw(t, QUOTA_USED);
        return OK;
    }
    if (fee > twin_spendable(t, t->now, t->author)) {
        saw(t, QUOTA_REFUSED);
        return unmet("BALANCE_TOO_LOW");
    }
    pay_proof_fee(t, fee);
    saw(t, QUOTA_EXCEEDED);
    return OK;
}
