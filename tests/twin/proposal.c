/* proposal.c: docs/rules/governance.md, "Proposals".  The sums of a proposal are counted anew from its ballots after every vote. */
#include "tests/twin/rules_v4.h"

#include "log/kind.h"
#include "roles/events.h"

enum { OPEN_MOST = 32, BALLOTS_MOST = 64512, PROPOSALS_MOST = 1024, ERASED_AT_ONCE = 256, LAPSE_MS = 1209600000 };
enum { VETO = 4 };

static struct key number_key(uint64_t number)
{
    struct key k = {.len = 0};
    key_number(&k, number, 8);
    return k;
}

static struct key voter_key(const struct fact *proposal, const uint8_t *voter)
{
    struct key k = proposal->key;
    key_bytes(&k, voter, 32);
    return k;
}

static struct fact *proposal_said(struct twin *t)
{
    struct key k = number_key(number(t, "proposal"));
    return facts_find(&t->facts, "proposal", &k);
}

static bool is_open(const struct fact *p)
{
    return get(p, "status") == VOTING || get(p, "status") == PASSED;
}

static bool is_locked(const struct fact *p)
{
    return get(p, "status") == PASSED && !get(p, "unlocked");
}

/* The type of an action, and its fields; NULL unless it is a canonical payload that the protocol enables. */
static const struct dsdn_event_desc *read_action(struct twin *t, uint64_t type, uint64_t version, const uint8_t *payload,
                                                 uint32_t len, struct said *action)
{
    union dsdn_decoded ignored;
    int index = dsdn_event_find(&dsdn_event_table, (uint16_t)type);
    if (index < 0) return NULL;
    const struct dsdn_event_desc *event = &dsdn_event_table.events[index];
    if (version == 0 || version > event->version || dsdn_event_since(event, (uint8_t)version) > get(head(t), "version")) return NULL;
    if (dsdn_event_decode(event, (uint8_t)version, payload, len, &ignored, NULL)) return NULL;
    said_walk(event->fields(), (uint8_t)version, payload, payload + len, action);
    return event;
}

/* The name of a proposal's event; "" for a text. */
static const char *action_of(struct twin *t, const struct fact *p, struct said *action)
{
    const struct dsdn_event_desc *event =
        read_action(t, get(p, "action_type"), get(p, "action_version"), fact_value(p, "action")->bytes, get_len(p, "action"), action);
    return event ? event->name : "";
}

/* ---- the life of a proposal ---- */

static uint64_t due_of(const struct fact *p)
{
    return get(p, "status") == VOTING ? get(p, "vote_end") : later(get(p, "lock_end"), get(p, "unlocked") ? LAPSE_MS : 0);
}

static void stop_waiting(struct twin *t, const struct fact *p)
{
    deadline_drop(t, CLOCK_OBJECTION, due_of(p), PROPOSAL_DUE, p->key.bytes, 8);
}

static void start_waiting(struct twin *t, const struct fact *p)
{
    deadline_set(t, CLOCK_OBJECTION, due_of(p), PROPOSAL_DUE, p->key.bytes, 8);
}

static void release(struct twin *t, struct fact *p)
{
    uint64_t deposit = get(p, "deposit");
    if (get(p, "status") == NO_QUORUM || get(p, "status") == VETOED)
        more(supply(t), "treasury", deposit);
    else if (deposit)
        more(account_of(t, get_bytes(p, "proposer")), "balance", deposit);
    set(p, "deposit", 0);
    deadline_set(t, CLOCK_TIME, later(t->now, 1), BALLOTS_REMOVAL, p->key.bytes, 8);
}

void proposal_closed(struct twin *t, struct fact *p, uint64_t status)
{
    static const enum sight sights[] = {[EXECUTED] = EXECUTED_IN_BOOTSTRAP, [REJECTED] = VOTE_LOST, [NO_QUORUM] = QUORUM_MISSED,
                                        [VETOED] = PROPOSAL_VETOED,         [LAPSED] = PROPOSAL_LAPSED};
    stop_waiting(t, p);
    set(p, "status", status);
    set(p, "closed_ms", t->now);
    if (!get(p, "unlocked")) release(t, p);
    if (status != EXECUTED || get(p, "action_type"))
        saw(t, (enum sight)(sights[status] + (status == EXECUTED ? get(p, "mode") - BOOTSTRAP : 0)));
}

static void unlock(struct twin *t, struct fact *p)
{
    release(t, p);
    set(p, "unlocked", 1);
    start_waiting(t, p);
    if (get(p, "action_type") == 0) proposal_closed(t, p, EXECUTED);
}

/* Objectors must be able to withdraw their stake before this action takes effect. */
static bool needs_long_lock(struct twin *t, const struct fact *p)
{
    static const char *const always[] = {
        "clock_step_ms", "commission_notice_ms", "duty_ms", "fault_window_ms", "jail_ms", "lock_ms", "max_validators",
        "power_max_bps", "proposal_deposit", "proposal_threshold", "stake_min_validator", "unbonding_ms", "validator_epoch_ms",
        "validator_absence_ms", "vote_approval_bps", "vote_ms", "vote_quorum_bps", NULL};
    struct said action;
    char name[49] = {0};
    const char *event = action_of(t, p, &action);
    if (strcmp(event, "ParamChanged") != 0) return strcmp(event, "GovernanceModeChanged") == 0;
    size_t len = said_field(&action, "key")->len;
    memcpy(name, said_bytes(&action, "key"), len);
    bool slash = strncmp(name, "slash_", 6) == 0 && strcmp(name + len - 4, "_bps") == 0 && strcmp(name, "slash_burn_bps") != 0;
    bool rises = (int64_t)said_number(&action, "new_value") > (int64_t)said_number(&action, "old_value");
    return is_listed(name, always) || (rises && (slash || strcmp(name, "uptime_min_bps") == 0));
}

static void pass(struct twin *t, struct fact *p)
{
    uint64_t lock = larger(setting(t, "lock_ms"), needs_long_lock(t, p) ? setting(t, "unbonding_ms") : 0);
    stop_waiting(t, p);
    set(p, "status", PASSED);
    set(p, "lock_end", later(clock_now(t), get(p, "urgent") ? 0 : lock));
    if (lock > setting(t, "lock_ms")) saw(t, LONG_LOCK);
    if (get(p, "urgent"))
        unlock(t, p);
    else
        start_waiting(t, p);
}

static uint64_t result_of(struct twin *t, const struct fact *p)
{
    struct said action;
    wide yes = get(p, "yes"), veto = get(p, "veto"), against = get(p, "no") + veto, total = get(p, "total");
    if ((yes + against + get(p, "abstain")) * 10000 < setting(t, "vote_quorum_bps") * total) return NO_QUORUM;
    if (get(p, "urgent") || yes == 0 || yes * 10000 < setting(t, "vote_approval_bps") * (yes + against)) return REJECTED;
    if (strcmp(action_of(t, p, &action), "GovernanceModeChanged") == 0 && 3 * yes < 2 * total) return REJECTED;
    return mode_of(t) == FULL && 3 * veto > total ? VETOED : PASSED;
}

void proposal_due(struct twin *t, const uint8_t *subject)
{
    struct key k = key_of(subject, 8);
    struct fact *p = facts_find(&t->facts, "proposal", &k);
    uint64_t status = get(p, "status") == VOTING ? result_of(t, p) : LAPSED;
    if (is_locked(p))
        unlock(t, p);
    else if (status == PASSED)
        pass(t, p);
    else
        proposal_closed(t, p, status);
}

void ballots_removal(struct twin *t, const uint8_t *subject)
{
    static const char *const tables[] = {"ballot", "community_vote"};
    uint32_t erased = 0;
    for (size_t k = 0; k < 2; k++) {
        const struct fact_table *rows = facts_table(&t->facts, tables[k]);
        for (uint32_t i = 0; i < rows->cnt && erased < ERASED_AT_ONCE;) {
            if (memcmp(rows->rows[i]->key.bytes, subject, 8) != 0) {
                i++;
                continue;
            }
            facts_drop(&t->facts, tables[k], rows->rows[i]);
            erased++;
        }
    }
    if (erased == ERASED_AT_ONCE) deadline_set(t, CLOCK_TIME, later(t->now, 1), BALLOTS_REMOVAL, subject, 8);
}

/* ---- submitting ---- */

/* Checks 1 to 4.  *oldest becomes the closed proposal with the lowest number. */
static verdict may_propose(struct twin *t, struct fact **oldest)
{
    const struct fact_table *proposals = facts_table(&t->facts, "proposal");
    uint32_t voting = 0;
    if (!is_active_validator(t, t->author)) return unmet("VALIDATOR_INACTIVE");
    if (get(row_of(t, "validator", t->author), "stake") < setting(t, "proposal_threshold")) return unmet("PROPOSER_TOO_SMALL");
    for (uint32_t i = proposals->cnt; i--;) {
        struct fact *p = proposals->rows[i];
        if (!is_open(p)) *oldest = p;
        if (get(p, "status") != VOTING) continue;
        if (same(get_bytes(p, "proposer"), t->author)) return unmet("PROPOSER_BUSY");
        voting++;
    }
    bool full = proposals->cnt >= PROPOSALS_MOST && !*oldest;
    return voting >= OPEN_MOST || facts_table(&t->facts, "ballot")->cnt > BALLOTS_MOST || full ? LIMIT : OK;
}

/* Checks 5 to 7. */
static verdict check_action(struct twin *t, uint8_t hash[32], bool *urgent)
{
    struct said action;
    uint64_t version = number(t, "action_version");
    if (number(t, "action_type") == 0) return version || length(t, "action") ? unmet("PROPOSAL_ACTION") : OK;
    const struct dsdn_event_desc *event = read_action(t, number(t, "action_type"), version, bytes(t, "action"), length(t, "action"), &action);
    if (!event || class_of(event->name, &action) == NOT_GOVERNED || said_field(&action, "approvals")->count)
        return unmet("PROPOSAL_ACTION");
    verdict v = early_checks(t, event, &action);
    if (v) return v;
    *urgent = class_of(event->name, &action) == URGENT;
    action_hash(event, (uint8_t)version, bytes(t, "action"), &action, hash);
    return proposal_for(t, VOTING, hash) || proposal_for(t, PASSED, hash) ? CONFLICT : OK;
}

verdict proposal_submitted(struct twin *t)
{
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    struct fact *oldest = NULL;
    uint8_t hash[32] = {0};
    uint64_t deposit = setting(t, "proposal_deposit");
    bool urgent = false;
    verdict v = may_propose(t, &oldest);
    if (!v) v = check_action(t, hash, &urgent);
    if (v) return v;
    if (deposit > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");

    if (facts_table(&t->facts, "proposal")->cnt >= PROPOSALS_MOST) facts_drop(&t->facts, "proposal", oldest);
    more(only_row_made(t, "governance"), "proposals", 1);
    struct key k = number_key(get(only_row(t, "governance"), "proposals"));
    struct fact *p = facts_make(&t->facts, "proposal", &k);
    put_bytes(p, "proposer", t->author, 32);
    put_bytes(p, "action_hash", hash, 32);
    set(p, "action_type", number(t, "action_type"));
    set(p, "action_version", number(t, "action_version"));
    put_text(t, "action", p);
    put_text(t, "title", p);
    set(p, "urgent", urgent);
    set(p, "mode", mode_of(t));
    set(p, "ordinal", t->ordinal);
    set(p, "created_ms", t->now);
    set(p, "vote_end", clock_after(t, "vote_ms"));
    set(p, "total", total_power(t));
    set(p, "deposit", deposit);
    if (deposit) less(account_of(t, t->author), "balance", deposit);
    for (uint32_t i = 0; i < validators->cnt; i++) {
        struct key voter = voter_key(p, validators->rows[i]->key.bytes);
        if (get(validators->rows[i], "status") == 1) set(facts_make(&t->facts, "ballot", &voter), "power", get(validators->rows[i], "stake"));
    }
    start_waiting(t, p);
    return OK;
}

/* ---- voting ---- */

static void recount(struct twin *t, struct fact *p, const char *table, const char *weight, const char *const *sums)
{
    const struct fact_table *votes = facts_table(&t->facts, table);
    for (const char *const *sum = sums; *sum; sum++) set(p, *sum, 0);
    for (uint32_t i = 0; i < votes->cnt; i++) {
        const struct fact *v = votes->rows[i];
        if (memcmp(v->key.bytes, p->key.bytes, 8) == 0 && get(v, "vote")) more(p, sums[get(v, "vote") - 1], get(v, weight));
    }
}

verdict vote_cast(struct twin *t)
{
    static const char *const sums[] = {"yes", "no", "abstain", "veto", NULL};
    struct fact *p = proposal_said(t);
    uint64_t vote = number(t, "vote");
    if (!p) return unmet("PROPOSAL_UNKNOWN");
    if (get(p, "status") != VOTING && !(is_locked(p) && vote == VETO)) return unmet("VOTE_ENDED");
    if (is_locked(p) && mode_of(t) != FULL) return unmet("GOVERNANCE_MODE");
    struct key k = voter_key(p, t->author);
    struct fact *ballot = facts_find(&t->facts, "ballot", &k);
    if (!ballot) return unmet("VOTER_UNKNOWN");
    if (vote == 0 || vote == get(ballot, "vote")) return NO_EFFECT;
    set(ballot, "vote", vote);
    recount(t, p, "ballot", "power", sums);
    if (is_locked(p) && (wide)3 * get(p, "veto") > get(p, "total")) {
        saw(t, VETOED_IN_LOCK);
        proposal_closed(t, p, VETOED);
    } else if (get(p, "status") == VOTING && get(p, "urgent") && (wide)3 * get(p, "yes") > (wide)2 * get(p, "total")) {
        saw(t, URGENT_PASSED);
        pass(t, p);
    }
    return OK;
}

verdict proposal_vetoed(struct twin *t)
{
    if (mode_of(t) == FULL) return unmet("GOVERNANCE_MODE");
    verdict v = founders_agree(t);
    if (v) return v;
    struct fact *p = proposal_said(t);
    if (!p) return unmet("PROPOSAL_UNKNOWN");
    if (get(p, "status") == VETOED) return NO_EFFECT;
    if (!is_open(p)) return unmet("VOTE_ENDED");
    if (mode_of(t) == TRANSITION && !is_locked(p)) return unmet("GOVERNANCE_MODE");
    proposal_closed(t, p, VETOED);
    return OK;
}

static uint64_t community_weight(struct twin *t, const struct fact *p)
{
    const struct fact_table *delegations = facts_table(&t->facts, "delegation");
    uint64_t units = 0, root = 0;
    for (uint32_t i = 0; i < delegations->cnt; i++) {
        const struct fact *d = delegations->rows[i];
        if (same(d->key.bytes, t->author) && get(d, "created_ms") < get(p, "created_ms")) units += bonded_worth(t, d);
    }
    while ((root + 1) * (root + 1) <= units / nusa) root++;
    return root;
}

verdict community_vote_cast(struct twin *t)
{
    static const char *const sums[] = {"community_yes", "community_no", "community_abstain", NULL};
    struct fact *p = proposal_said(t);
    if (!p) return unmet("PROPOSAL_UNKNOWN");
    if (get(p, "status") != VOTING) return unmet("VOTE_ENDED");
    struct key k = voter_key(p, t->author);
    struct fact *row = facts_find(&t->facts, "community_vote", &k);
    if (number(t, "vote") == 0 || number(t, "vote") == get(or_zeros(row), "vote")) return NO_EFFECT;
    if (!row) {
        uint64_t weight = community_weight(t, p);
        verdict v = weight ? pay(t, 1) : unmet("VOTER_UNKNOWN");
        if (v) return v;
        row = facts_make(&t->facts, "community_vote", &k);
        set(row, "weight", weight);
    }
    set(row, "vote", number(t, "vote"));
    recount(t, p, "community_vote", "weight", sums);
    return OK;
}
