#include "sinks/fallback/approve.h"

#include "log/fork_choice.h"
#include "log/hash.h"
#include "log/kind.h"
#include "roles/events.h"
#include "roles/tables.h"
#include "sinks/fallback/activations.h"
#include "sinks/fallback/petition.h"
#include "statemachine/catalogue.h"
#include "statemachine/system.h"
#include "roles/committee/queries.h"

enum { ENTRY_LEN = 32 + 64, TWO_THIRDS = 67 };
enum { NEAR = 30 /* heights that two readers of one chain may be apart */, CLOSED = 0 };

static enum dsdn_witness_answer refuse(struct dsdn_error *why, const char *text)
{
    dsdn_fail(why, DSDN_E_AUTHORITY, "%s", text);
    return DSDN_ANSWER_REFUSED;
}

static bool apart(uint64_t a, uint64_t b, uint64_t most)
{
    return (a < b ? b - a : a - b) > most;
}

void dsdn_manual_message(const uint8_t genesis[32], const uint8_t activation_id[32], uint64_t activated_at, uint8_t digest[32])
{
    uint8_t bytes[32 + 32 + 8];
    memcpy(bytes, genesis, 32);
    memcpy(bytes + 32, activation_id, 32);
    dsdn_store64(bytes + 64, activated_at);
    dsdn_tagged("dsdn/manual-fallback/1", bytes, sizeof bytes, digest);
}

static bool has_reason(const struct dsdn_ev_fallback_activated *e, const char *reason)
{
    return e->reason.len == strlen(reason) && memcmp(e->reason.bytes, reason, e->reason.len) == 0;
}

/* One member's word is enough for a record, but must not fill the state. */
static bool member_asks(const struct dsdn_approver *a, const uint8_t digest[32], const uint8_t *signature)
{
    enum { DAY_MS = 86400000, DAILY_MAX = 32 };
    uint8_t epoch[8];
    struct dsdn_walk w;
    if (dsdn_activations_since(a->state, a->time_ms - DAY_MS) >= DAILY_MAX) return false;
    dsdn_store64(epoch, __builtin_bswap64(dsdn_head(a->state)->authority_epoch));
    dsdn_walk_begin(&w, &a->state->tables[dsdn_sys_TABLE_committee_member], 0, epoch, sizeof epoch);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_verify(NULL, dsdn_sys_committee_member_at(a->state, row)->coordinator_id, digest, signature)) return true;
    return false;
}

static enum dsdn_witness_answer judge_activated(const struct dsdn_approver *a, const struct dsdn_bundle *b,
                                                const struct dsdn_ev_fallback_activated *e,
                                                struct dsdn_error *why)
{
    uint8_t digest[32];
    const bool is_of_posting = has_reason(e, DSDN_REASON_POSTING);
    if (is_of_posting || has_reason(e, DSDN_REASON_MANUAL)) {
        dsdn_manual_message(a->genesis, e->activation_id, e->activated_at, digest);
        if (!dsdn_verify(NULL, dsdn_head(a->state)->authority, digest, b->signature) && !member_asks(a, digest, b->signature))
            return refuse(why, is_of_posting ? "the sequencer has not said that it cannot post" : "the sequencer has not asked for a manual fallback");
        if (dsdn_fallback_find(a->state, e->activation_id) != DSDN_NO_ROW) return refuse(why, "the log already has this activation");
    } else if (!a->away) {
        dsdn_fail(why, DSDN_E_AGAIN, "this validator can reach the DA layer: it has read height %llu",
                  (unsigned long long)a->read);
        return DSDN_ANSWER_WAITS;
    } else if (!has_reason(e, DSDN_REASON_SILENT)) {
        return refuse(why, "this validator cannot confirm the given reason");
    }
    if (is_of_posting && a->included >= a->next) {
        dsdn_fail(why, DSDN_E_AGAIN, "this validator finds no batch missing from the DA layer");
        return DSDN_ANSWER_WAITS;
    }
    /* A sequencer whose own node is down is far behind. */
    if (is_of_posting ? e->celestia_last_height > a->read + NEAR : apart(e->celestia_last_height, a->read, NEAR))
        return refuse(why, "this validator last read a different height");
    return apart(e->activated_at, a->time_ms, DSDN_CLOCK_SLACK_MS)
               ? refuse(why, "its time is too far from this validator's clock")
               : DSDN_ANSWER_SIGNED;
}

static enum dsdn_witness_answer judge_deactivated(const struct dsdn_approver *a,
                                                  const struct dsdn_ev_fallback_deactivated *e,
                                                  struct dsdn_error *why)
{
    uint32_t row = dsdn_fallback_find(a->state, e->activation_id);
    if (row == DSDN_NO_ROW || dsdn_fallback_at(a->state, row)->state == CLOSED)
        return refuse(why, "this validator knows no such active fallback");
    if (a->away || a->included < a->next) {
        dsdn_fail(why, DSDN_E_AGAIN,
                  a->away ? "this validator cannot reach the DA layer" : "this validator finds %llu batches missing from the DA layer",
                  (unsigned long long)(a->next - a->included));
        return DSDN_ANSWER_WAITS;
    }
    if (e->celestia_recovery_height > a->read + NEAR)
        return refuse(why, "it names a DA height that cannot exist yet");
    return apart(e->deactivated_at, a->time_ms, DSDN_CLOCK_SLACK_MS)
               ? refuse(why, "its time is too far from this validator's clock")
               : DSDN_ANSWER_SIGNED;
}

/* What an operator agreed to is not to be had a second time. */
bool dsdn_is_present_set(const struct dsdn_state *s, const struct dsdn_list *members)
{
    uint8_t prefix[4];
    uint32_t cnt = 0;
    struct dsdn_walk w;
    dsdn_store32(prefix, __builtin_bswap32(dsdn_head(s)->quorum_set));
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_quorum_member], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; cnt++)
        if (cnt == members->count ||
            !dsdn_equal32(dsdn_sys_quorum_member_at(s, row)->member, members->items + 32 * (size_t)cnt))
            return false;
    return cnt == members->count;
}

static enum dsdn_witness_answer judge_set(const struct dsdn_approver *a,
                                          const struct dsdn_ev_quorum_validator_set_declared *e,
                                          struct dsdn_error *why)
{
    if (e->set_id != dsdn_head(a->state)->quorum_set + 1) return refuse(why, "it is not the next quorum set");
    if (dsdn_is_present_set(a->state, &e->members)) return refuse(why, "the quorum set already has these members");
    /* Anybody can ask, and at 100 % each member would have a veto. */
    if (e->threshold_pct != TWO_THIRDS && e->threshold_pct != dsdn_head(a->state)->quorum_pct) return refuse(why, "it sets another threshold");
    return a->agreed && a->agreed(a->self, &e->members)
               ? DSDN_ANSWER_SIGNED
               : refuse(why, "the validator's operator has not agreed to these members (dsdn-validator agree)");
}

static enum dsdn_witness_answer judge_dismissal(const struct dsdn_approver *a, const struct dsdn_ev_sequencer_dismissed *e,
                                                struct dsdn_error *why)
{
    uint8_t heir[32];
    if (e->epoch != dsdn_head(a->state)->authority_epoch) return refuse(why, "it is not about the current sequencer");
    if (!dsdn_sequencer_overdue(a->state, dsdn_head(a->state)->time_ms))
        return refuse(why, "the sequencer's epoch is not overdue, and none of its seats has been resigned");
    return a->heir && a->heir(a->self, heir) && dsdn_equal32(heir, e->publisher)
               ? DSDN_ANSWER_SIGNED
               : refuse(why, "the validator's operator has not agreed to this sequencer (dsdn-validator agree)");
}

static enum dsdn_witness_answer judge(const struct dsdn_approver *a, const struct dsdn_bundle *b, int event,
                                      const union dsdn_decoded *e, struct dsdn_error *why)
{
    if (event == dsdn_EVENT_fallback_activated) return judge_activated(a, b, (const void *)e, why);
    if (event == dsdn_EVENT_fallback_deactivated) return judge_deactivated(a, (const void *)e, why);
    if (event == dsdn_EVENT_quorum_validator_set_declared) return judge_set(a, (const void *)e, why);
    if (event == dsdn_EVENT_sequencer_dismissed) return judge_dismissal(a, (const void *)e, why);
    return refuse(why, "validators do not co-sign this type of event");
}

/* Of all bundles with one nonce the log takes one: whoever has several signed gets nothing by it. */
static bool is_next_nonce(const struct dsdn_state *s, const uint8_t author[32], uint64_t nonce)
{
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return nonce == (row == DSDN_NO_ROW ? 1 : dsdn_sys_nonce_at(s, row)->highest + 1);
}

/* An event that the log refuses is on its author's account: he signs last, and looks whether the others did.
 */
static bool all_signed(const struct dsdn_approver *a, const struct dsdn_list *approvals,
                       const uint8_t digest[32])
{
    for (uint32_t i = 0; i < approvals->count; i++) {
        const uint8_t *entry = approvals->items + i * (size_t)ENTRY_LEN;
        if (!dsdn_verify(NULL, entry, digest, entry + 32)) return false;
    }
    return approvals->count + 1 >= a->needed;
}

enum dsdn_witness_answer dsdn_approve(const struct dsdn_approver *a, struct dsdn_view bytes,
                                      uint8_t signature[64], struct dsdn_error *why)
{
    const uint8_t *p = bytes.bytes, *end = p + bytes.len, *key = a->key->public_key;
    struct dsdn_bundle b;
    struct dsdn_frame f;
    union dsdn_decoded e;
    uint8_t digest[32];
    if (dsdn_bundle_next(bytes.bytes, &p, end, &b, why) || p != end || b.kind != DSDN_BUNDLE_POOL ||
        b.event_count != 1)
        return refuse(why, "not a transaction with exactly one event");
    p = b.events;
    if (dsdn_frame_next(b.events, &p, end, &f, why) || p != end)
        return refuse(why, "not a transaction with exactly one event");
    int event = dsdn_event_find(&dsdn_event_table, f.type);
    if (event < 0 || dsdn_event_decode(&dsdn_event_table.events[event], f.version, f.payload, f.len, &e, why))
        return refuse(why, "unknown event type");
    enum dsdn_witness_answer said = judge(a, &b, event, &e, why);
    if (said != DSDN_ANSWER_SIGNED) return said;
    bool dismissal = event == dsdn_EVENT_sequencer_dismissed;
    if (!is_next_nonce(a->state, b.author, b.nonce - (dismissal ? DSDN_DISMISSAL_NONCE_LEAD : 0)))
        return refuse(why, "it does not use its author's next nonce");
    if (dsdn_embedded_message(&dsdn_event_table.events[event], f.version, "approvals", a->genesis, b.author,
                              b.nonce, f.payload, f.len, digest, why))
        return DSDN_ANSWER_REFUSED;
    if (dsdn_equal32(b.author, key)) {
        if (!all_signed(a, dsdn_petition_approvals((uint32_t)event, &e), digest))
            return refuse(why, "too few members have signed before its author");
        if (!dismissal && (b.valid_until <= a->time_ms || b.valid_until > a->time_ms + DSDN_APPROVAL_MS))
            return refuse(why, "a transaction authored by this validator must expire within minutes");
        dsdn_bundle_message(a->genesis, &b, digest);
    }
    dsdn_sign(a->key, digest, signature);
    return DSDN_ANSWER_SIGNED;
}
