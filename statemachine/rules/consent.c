/* consent.c: the approvers in the state: who they are, what they back, and what they have decided. */
#include "statemachine/consent.h"

#include "statemachine/partial.h"
#include "statemachine/rules/built_in.h"

#include <assert.h>

/* A clock that is far ahead silences its approver for no longer than this. */
static constexpr uint64_t AHEAD_MAX_MS = 86400000;

typedef struct dsdn_built_in_row_dsdn_approver_set set_row;
typedef struct dsdn_built_in_row_dsdn_approver approver_row;

static uint64_t bit(uint32_t position)
{
    return (uint64_t)1 << position;
}

static uint32_t count_of(uint64_t mask)
{
    return (uint32_t)__builtin_popcountll(mask);
}

static uint64_t sum_or_most(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

/* ---- sets ---- */

/* Its first four bytes are the key of the set. */
static const uint8_t *key_of(uint32_t set, uint32_t position, uint8_t key[5])
{
    const uint8_t bytes[] = {(uint8_t)(set >> 24), (uint8_t)(set >> 16), (uint8_t)(set >> 8), (uint8_t)set,
                             (uint8_t)position};
    return memcpy(key, bytes, sizeof bytes);
}

/* The table's name has a suffix if the catalogue uses that name itself. */
uint32_t dsdn_approver_set_cnt(const struct dsdn_state *s)
{
    enum { TABLE = dsdn_built_in_TABLE_dsdn_approver_set };
    const struct dsdn_table_desc *expected = &dsdn_built_in_tables[TABLE - DSDN_SYSTEM_TABLES];
    const struct dsdn_table *t = &s->tables[TABLE];
    if (s->table_cnt < DSDN_LEDGER_TABLES || dsdn_table_is_empty(t) || t->desc->id != expected->id ||
        strncmp(t->desc->name, expected->name, strlen(expected->name)) != 0)
        return 0;
    return dsdn_table_whole(s, TABLE)->live_cnt;
}

/* NULL only in a state that no log gives, such as that of a forged checkpoint. */
static const set_row *set_at(const struct dsdn_state *s, uint32_t set)
{
    uint8_t key[5];
    const uint32_t row = dsdn_built_in_dsdn_approver_set_find(s, key_of(set, 0, key));
    return row == DSDN_NO_ROW ? nullptr : dsdn_built_in_dsdn_approver_set_at(s, row);
}

static uint32_t find_approver(const struct dsdn_state *s, uint32_t set, uint32_t position)
{
    uint8_t key[5];
    if (!set || position >= DSDN_APPROVERS_MAX) return DSDN_NO_ROW;
    return dsdn_built_in_dsdn_approver_find(s, key_of(set, position, key));
}

/* NULL ends the set. */
static const approver_row *approver_at(const struct dsdn_state *s, uint32_t set, uint32_t position)
{
    const uint32_t row = find_approver(s, set, position);
    return row == DSDN_NO_ROW ? nullptr : dsdn_built_in_dsdn_approver_at(s, row);
}

static int position_in(const struct dsdn_state *s, uint32_t set, const uint8_t key[32])
{
    const approver_row *a;
    for (uint32_t i = 0; (a = approver_at(s, set, i)); i++)
        if (dsdn_equal32(a->approver, key)) return (int)i;
    return -1;
}

bool dsdn_approver_set_find(const struct dsdn_state *s, uint32_t number, struct dsdn_approver_set *set)
{
    const set_row *r = number && number <= dsdn_approver_set_cnt(s) ? set_at(s, number) : nullptr;
    *set = (struct dsdn_approver_set){0};
    if (!r) return false;
    set->number = number;
    set->is_from_genesis = r->from_genesis;
    set->rules = r->rules;
    set->decision = (struct dsdn_decision){number - 1, r->needed, r->backers, r->sequence, r->time_ms};
    struct dsdn_approvers *all = &set->approvers;
    all->threshold = r->threshold;
    all->notice_s = r->notice_s;
    for (const approver_row *a; (a = approver_at(s, number, all->cnt));)
        memcpy(all->keys[all->cnt++], a->approver, 32);
    return true;
}

bool dsdn_approvers_present(const struct dsdn_state *s, struct dsdn_approvers *a)
{
    struct dsdn_approver_set set;
    const bool exists = dsdn_approver_set_find(s, dsdn_approver_set_cnt(s), &set);
    *a = set.approvers;
    return exists;
}

bool dsdn_is_approver(const struct dsdn_state *s, const uint8_t key[32])
{
    return position_in(s, dsdn_approver_set_cnt(s), key) >= 0;
}

static uint16_t newest_rules(const struct dsdn_state *s)
{
    struct dsdn_rules_record record = {0};
    while (dsdn_rules_next(s, &record)) continue;
    return record.number;
}

/* Approvals do not carry over, but an approver's older words stay void. */
static set_row *appoint(struct dsdn_state *s, const struct dsdn_approvers *next,
                        const struct dsdn_decision *d)
{
    uint8_t key[5];
    const uint32_t present = dsdn_approver_set_cnt(s);
    assert(d->set == present);
    for (uint32_t i = 0; i < next->cnt; i++) {
        const int before = position_in(s, present, next->keys[i]);
        const uint64_t latest_ms = before < 0 ? 0 : approver_at(s, present, (uint32_t)before)->latest_ms;
        const uint32_t row = dsdn_built_in_dsdn_approver_insert(s, key_of(present + 1, i, key));
        approver_row *a = dsdn_built_in_dsdn_approver_edit(s, row);
        memcpy(a->approver, next->keys[i], 32);
        a->latest_ms = latest_ms;
    }
    const uint32_t row = dsdn_built_in_dsdn_approver_set_insert(s, key_of(present + 1, 0, key));
    set_row *r = dsdn_built_in_dsdn_approver_set_edit(s, row);
    r->threshold = (uint8_t)next->threshold;
    r->notice_s = next->notice_s;
    r->rules = newest_rules(s);
    r->needed = (uint8_t)d->needed;
    r->backers = d->backers;
    r->sequence = d->sequence;
    r->time_ms = d->time_ms;
    return r;
}

/* ---- decisions ---- */

bool dsdn_rules_decision(const struct dsdn_state *s, uint16_t rules, struct dsdn_decision *decision)
{
    const uint8_t key[] = {(uint8_t)(rules >> 8), (uint8_t)rules};
    const uint32_t row = dsdn_approver_set_cnt(s) ? dsdn_built_in_dsdn_consent_find(s, key) : DSDN_NO_ROW;
    *decision = (struct dsdn_decision){0};
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_built_in_row_dsdn_consent *r = dsdn_built_in_dsdn_consent_at(s, row);
    *decision = (struct dsdn_decision){r->approver_set, r->needed, r->backers, r->sequence, r->time_ms};
    return true;
}

bool dsdn_decision_is_by(const struct dsdn_state *s, const struct dsdn_decision *decision,
                         const uint8_t *keys, uint32_t cnt)
{
    uint64_t named = 0;
    for (size_t i = 0; i < cnt; i++) {
        const int position = position_in(s, decision->set, keys + 32 * i);
        if (position >= 0) named |= bit((uint32_t)position);
    }
    return decision->set && count_of(named & decision->backers) >= decision->needed;
}

/* ---- approvals ---- */

static bool read_approval(const approver_row *a, enum dsdn_proposal_kind kind, struct dsdn_approval *out)
{
    const bool of_rules = kind == DSDN_PROPOSAL_RULES;
    out->proposal.rules = of_rules ? a->rules : 0;
    memcpy(out->proposal.hash, of_rules ? a->identity : a->next_set, 32);
    out->since_ms = of_rules ? a->rules_ms : a->next_set_ms;
    out->waives_notice = of_rules ? a->rules_waives : a->next_set_waives;
    return of_rules ? a->rules != 0 : !dsdn_zero32(a->next_set);
}

static void write_approval(approver_row *a, enum dsdn_proposal_kind kind,
                           const struct dsdn_approval *approval)
{
    const bool of_rules = kind == DSDN_PROPOSAL_RULES;
    if (of_rules) a->rules = approval->proposal.rules;
    memcpy(of_rules ? a->identity : a->next_set, approval->proposal.hash, 32);
    *(of_rules ? &a->rules_ms : &a->next_set_ms) = approval->since_ms;
    *(of_rules ? &a->rules_waives : &a->next_set_waives) = approval->waives_notice;
}

static enum dsdn_proposal_kind kind_of(const struct dsdn_proposal *p)
{
    return p->rules ? DSDN_PROPOSAL_RULES : DSDN_PROPOSAL_APPROVERS;
}

static bool backs(const approver_row *a, const struct dsdn_proposal *p, struct dsdn_approval *out)
{
    return read_approval(a, kind_of(p), out) && out->proposal.rules == p->rules &&
           dsdn_equal32(out->proposal.hash, p->hash);
}

bool dsdn_approval_of(const struct dsdn_state *s, uint32_t position, enum dsdn_proposal_kind kind,
                      struct dsdn_approval *approval)
{
    const approver_row *a = approver_at(s, dsdn_approver_set_cnt(s), position);
    return a && read_approval(a, kind, approval) &&
           (kind != DSDN_PROPOSAL_RULES || approval->proposal.rules > newest_rules(s));
}

/* ---- consent ---- */

/* The time up to which the log has taken every forced transaction.  No sequencer can set it ahead. */
static uint64_t heard_until(const struct dsdn_state *s)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (!head->has_primary) return head->time_ms;
    const bool is_scanned =
        head->cursor_height == head->origin_height && head->cursor_index == DSDN_CURSOR_END;
    return is_scanned ? head->origin_time : 0;
}

static bool is_first_module(const struct dsdn_state *s, const struct dsdn_proposal *p)
{
    struct dsdn_rules_record named;
    return p->rules && !newest_rules(s) && dsdn_rules_find(s, 0, &named) &&
           dsdn_equal32(named.identity, p->hash);
}

/* Whether these words could appoint other approvers before the batch publishes its rules. */
static bool might_replace(const struct dsdn_state *s, uint32_t set, const struct dsdn_speakers *speakers)
{
    uint64_t willing = speakers->replacing;
    const approver_row *a;
    for (uint32_t i = 0; (a = approver_at(s, set, i)); i++)
        if (!dsdn_zero32(a->next_set)) willing |= bit(i);
    return speakers->replacing && count_of(willing) >= set_at(s, set)->threshold;
}

static void insert_in_order(uint64_t *times, uint32_t cnt, uint64_t time)
{
    for (; cnt && times[cnt - 1] > time; cnt--) times[cnt] = times[cnt - 1];
    times[cnt] = time;
}

struct dsdn_consent dsdn_consent_to(const struct dsdn_state *s, const struct dsdn_proposal *proposal,
                                    const struct dsdn_speakers *speakers)
{
    const uint32_t set = dsdn_approver_set_cnt(s);
    if (!set || is_first_module(s, proposal)) return (struct dsdn_consent){.stage = DSDN_CONSENT_NEEDLESS};
    const set_row *terms = set_at(s, set);
    struct dsdn_consent c = {.stage = DSDN_CONSENT_LACKS_APPROVALS};
    if (!terms || !terms->threshold) return c;
    c.threshold = terms->threshold;

    const uint64_t ignored = !speakers ? 0 : might_replace(s, set, speakers) ? UINT64_MAX : speakers->all;
    uint64_t ends[DSDN_APPROVERS_MAX], all = 0, ripe = 0;
    for (const approver_row *a; (a = approver_at(s, set, c.approver_cnt)); c.approver_cnt++) {
        struct dsdn_approval approval;
        if (ignored & bit(c.approver_cnt) || !backs(a, proposal, &approval)) continue;
        const uint64_t end = sum_or_most(approval.since_ms, (uint64_t)terms->notice_s * 1000);
        insert_in_order(ends, c.approval_cnt++, end);
        c.waiver_cnt += approval.waives_notice;
        all |= bit(c.approver_cnt);
        if (!terms->notice_s || end <= heard_until(s)) ripe |= bit(c.approver_cnt);
    }
    if (c.approval_cnt < c.threshold) return c;

    c.notice_end_ms = ends[c.threshold - 1];
    if (count_of(ripe) >= c.threshold)
        c.decision = (struct dsdn_decision){.set = set, .needed = c.threshold, .backers = ripe};
    else if (c.waiver_cnt == c.approver_cnt)
        c.decision = (struct dsdn_decision){.set = set, .needed = c.approver_cnt, .backers = all};
    c.stage = c.decision.set ? DSDN_CONSENT_GIVEN : DSDN_CONSENT_IN_NOTICE;
    return c;
}

/* ---- transactions ---- */

static bool has_type(const struct dsdn_bundle *bundle, uint16_t least, uint16_t most)
{
    const uint8_t *at = bundle->events, *end = at + bundle->events_len;
    struct dsdn_frame frame = {0};
    while (at < end && !dsdn_frame_next(bundle->events, &at, end, &frame, nullptr))
        if (frame.type >= least && frame.type <= most) return true;
    return false;
}

bool dsdn_has_approver_event(const struct dsdn_bundle *bundle)
{
    return has_type(bundle, DSDN_TYPE_RULES_APPROVED, DSDN_TYPE_APPROVAL_WITHDRAWN);
}

bool dsdn_is_approvers_word(const struct dsdn_state *s, const struct dsdn_bundle *bundle)
{
    return bundle->kind != DSDN_BUNDLE_AUTHORITY && bundle->event_count == 1 &&
           bundle->events_len >= sizeof(uint16_t) && dsdn_is_approver_event(dsdn_load16(bundle->events)) &&
           dsdn_is_approver(s, bundle->author);
}

void dsdn_speakers_note(struct dsdn_speakers *speakers, const struct dsdn_state *s,
                        const struct dsdn_bundle *bundle)
{
    if (bundle->kind == DSDN_BUNDLE_AUTHORITY || !dsdn_has_approver_event(bundle)) return;
    const int position = position_in(s, dsdn_approver_set_cnt(s), bundle->author);
    if (position < 0) return;
    speakers->all |= bit((uint32_t)position);
    if (has_type(bundle, DSDN_TYPE_APPROVERS_PROPOSED, DSDN_TYPE_APPROVERS_PROPOSED))
        speakers->replacing |= bit((uint32_t)position);
}

/* ---- reducers.  Each checks everything before it writes. ---- */

void dsdn_consent_begin(struct dsdn_state *s, const struct dsdn_approvers *first)
{
    appoint(s, first, &(struct dsdn_decision){0})->from_genesis = true;
}

static bool can_serve(const struct dsdn_state *s, const struct dsdn_approvers *a)
{
    return !dsdn_approvers_check(a, dsdn_head(s)->authority, dsdn_head(s)->next_authority, nullptr);
}

static struct dsdn_decision in_this_batch(const struct dsdn_context *c, struct dsdn_decision d)
{
    d.sequence = dsdn_head(c->state)->sequence;
    d.time_ms = c->time_ms;
    return d;
}

dsdn_outcome dsdn_consent_adopt(struct dsdn_context *c, const struct dsdn_approvers *first)
{
    struct dsdn_rules_record record;
    if (dsdn_approver_set_cnt(c->state) || !can_serve(c->state, first) ||
        !dsdn_rules_find(c->state, DSDN_RULES_NUMBER(c->version), &record))
        return DSDN_OUTCOME_CONFLICT;
    const struct dsdn_decision adoption = in_this_batch(c, (struct dsdn_decision){0});
    appoint(c->state, first, &adoption);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome find_author(const struct dsdn_context *c, uint32_t *row)
{
    const uint32_t set = dsdn_approver_set_cnt(c->state);
    const int position = position_in(c->state, set, c->author);
    if (position < 0) return set ? DSDN_OUTCOME_NOT_AUTHORISED : DSDN_OUTCOME_DISABLED;
    *row = find_approver(c->state, set, (uint32_t)position);
    return DSDN_OUTCOME_OK;
}

static approver_row *hear(struct dsdn_context *c, uint32_t row, uint64_t signed_ms)
{
    approver_row *a = dsdn_built_in_dsdn_approver_edit(c->state, row);
    const uint64_t most = sum_or_most(c->time_ms, AHEAD_MAX_MS), heard = signed_ms < most ? signed_ms : most;
    if (a->latest_ms < heard) a->latest_ms = heard;
    return a;
}

/* Approving the same again keeps the time of the first approval. */
static dsdn_outcome approve(struct dsdn_context *c, const struct dsdn_proposal *proposal, bool is_possible,
                            bool waives_notice, uint64_t signed_ms)
{
    uint32_t row = DSDN_NO_ROW;
    const dsdn_outcome outcome = find_author(c, &row);
    if (outcome) return outcome;
    if (!is_possible || signed_ms <= dsdn_built_in_dsdn_approver_at(c->state, row)->latest_ms)
        return DSDN_OUTCOME_CONFLICT;
    approver_row *a = hear(c, row, signed_ms);
    struct dsdn_approval approval;
    if (!backs(a, proposal, &approval))
        approval = (struct dsdn_approval){*proposal, signed_ms > c->time_ms ? signed_ms : c->time_ms, false};
    approval.waives_notice = waives_notice;
    write_approval(a, kind_of(proposal), &approval);
    return DSDN_OUTCOME_OK;
}

dsdn_outcome dsdn_consent_approve(struct dsdn_context *c, const struct dsdn_proposal *rules,
                                  bool waives_notice, uint64_t signed_ms)
{
    return approve(c, rules, rules->rules > newest_rules(c->state), waives_notice, signed_ms);
}

/* Appointing it again would only erase its approvals. */
static bool is_present(const struct dsdn_state *s, const uint8_t set_hash[32])
{
    struct dsdn_approvers present;
    uint8_t hash[32];
    if (!dsdn_approvers_present(s, &present)) return false;
    dsdn_approvers_hash(&present, hash);
    return dsdn_equal32(hash, set_hash);
}

dsdn_outcome dsdn_consent_propose(struct dsdn_context *c, const struct dsdn_approvers *next,
                                  bool waives_notice, uint64_t signed_ms)
{
    struct dsdn_proposal proposal = {0};
    dsdn_approvers_hash(next, proposal.hash);
    const bool is_possible = can_serve(c->state, next) && !is_present(c->state, proposal.hash);
    const dsdn_outcome outcome = approve(c, &proposal, is_possible, waives_notice, signed_ms);
    if (outcome) return outcome;
    const struct dsdn_consent consent = dsdn_consent_to(c->state, &proposal, nullptr);
    const struct dsdn_decision decision = in_this_batch(c, consent.decision);
    if (consent.stage == DSDN_CONSENT_GIVEN) appoint(c->state, next, &decision);
    return DSDN_OUTCOME_OK;
}

/* It is OK also if nothing is approved, since the sequencer may be holding an approval back. */
dsdn_outcome dsdn_consent_withdraw(struct dsdn_context *c, uint64_t signed_ms)
{
    uint32_t row = DSDN_NO_ROW;
    const dsdn_outcome outcome = find_author(c, &row);
    if (outcome) return outcome;
    approver_row *a = hear(c, row, signed_ms);
    write_approval(a, DSDN_PROPOSAL_RULES, &(struct dsdn_approval){0});
    write_approval(a, DSDN_PROPOSAL_APPROVERS, &(struct dsdn_approval){0});
    return DSDN_OUTCOME_OK;
}

void dsdn_consent_note(struct dsdn_context *c, const struct dsdn_proposal *rules)
{
    const struct dsdn_consent consent = dsdn_consent_to(c->state, rules, nullptr);
    if (consent.stage != DSDN_CONSENT_GIVEN) return;
    const struct dsdn_decision d = in_this_batch(c, consent.decision);
    const uint8_t key[] = {(uint8_t)(rules->rules >> 8), (uint8_t)rules->rules};
    struct dsdn_built_in_row_dsdn_consent *r =
        dsdn_built_in_dsdn_consent_edit(c->state, dsdn_built_in_dsdn_consent_insert(c->state, key));
    r->approver_set = d.set;
    r->needed = (uint8_t)d.needed;
    r->backers = d.backers;
    r->sequence = d.sequence;
    r->time_ms = d.time_ms;
}
