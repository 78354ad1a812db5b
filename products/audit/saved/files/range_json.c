#include "products/audit/saved/range.h"

#include "products/audit/heights/evidence.h"
#include "log/typed.h"

#include <stdlib.h>

static const struct member extent_members[] = {
    MEMBER(struct range, done.first, NUMBER, "first"),
    MEMBER(struct range, done.next, NUMBER, "next"),
    MEMBER(struct range, first_root, HASH, "first_root"),
    MEMBER(struct range, last_root, HASH, "last_root"),
    MEMBER(struct range, digest, HASH, "digest"),
    MEMBER(struct range, done.events, NUMBER, "events"),
    MEMBER(struct range, done.bytes, NUMBER, "bytes"),
    MEMBER(struct range, done.event_id_sum, HASH, "event_id_sum"),
    MEMBERS_END(struct range),
};

static const struct member range_members[] = {
    MEMBER(struct range, done.signatures, NUMBER, "signatures"),
    MEMBER(struct range, done.attestations, NUMBER, "attestations"),
    MEMBER_OPTIONAL(struct range, done.first_ms, NUMBER, "first_ms"),
    MEMBER(struct range, done.sound_next, NUMBER, "sound_next"),
    MEMBER(struct range, first_joint, HASH, "first_joint"),
    MEMBER(struct range, last_joint, HASH, "last_joint"),
    MEMBER(struct range, anchor_time_ms, NUMBER, "anchor_time"),
    MEMBER(struct range, has_failover, FLAG, "failover"),
    MEMBER_OPTIONAL(struct range, headers.late, BYTES, "late_headers"),
    MEMBER(struct range, headers.signers, BYTES, "signers"),
    MEMBERS_END(struct range),
};

static const struct member root_members[] = {
    MEMBER(struct rooted, sequence, NUMBER, "seq"),
    MEMBER(struct rooted, root, HASH, "root"),
    MEMBERS_END(struct rooted),
};

static const struct member claim_members[] = {
    MEMBER(struct claim, sequence, NUMBER, "seq"),
    MEMBER(struct claim, signer, HASH, "signer"),
    MEMBER(struct claim, root, HASH, "root"),
    MEMBER(struct claim, batch, NUMBER, "batch"),
    MEMBER(struct claim, reported, FLAG, "reported"),
    MEMBER(struct claim, minor, FLAG, "minor"),
    MEMBER(struct claim, prevailing, HASH, "prevailing"),
    MEMBER_OPTIONAL(struct claim, rejected, FLAG, "rejected"),
    MEMBER_OPTIONAL(struct claim, computed, HASH, "computed"),
    MEMBERS_END(struct claim),
};

static const struct member gap_members[] = {
    MEMBER(struct gap, from, NUMBER, "from"),
    MEMBER(struct gap, to, NUMBER, "to"),
    MEMBER(struct gap, why, TEXT, "why"),
    MEMBERS_END(struct gap),
};

static const struct member ledger_members[] = {
    MEMBER(struct ledger_position, inherited_cnt, NUMBER, "inherited_cnt"),
    MEMBER(struct ledger_position, broken_first, NUMBER, "broken_first"),
    MEMBER(struct ledger_position, broken_cnt, NUMBER, "broken_cnt"),
    MEMBER(struct ledger_position, checked_next, NUMBER, "checked_next"),
    MEMBER(struct ledger_position, version, NUMBER, "version"),
    MEMBERS_END(struct ledger_position),
};

static const struct member note_members[] = {
    MEMBER(struct ledger_note, kind, NUMBER, "kind"),
    MEMBER(struct ledger_note, out_of_fuel, NUMBER, "out_of_fuel"),
    MEMBER(struct ledger_note, first, NUMBER, "first"),
    MEMBER(struct ledger_note, last, NUMBER, "last"),
    MEMBER(struct ledger_note, time_ms, NUMBER, "time_ms"),
    MEMBER(struct ledger_note, rules, NUMBER, "rules"),
    MEMBER(struct ledger_note, count, NUMBER, "count"),
    MEMBER_OPTIONAL(struct ledger_note, id, HASH, "id"),
    MEMBER_OPTIONAL(struct ledger_note, report, HASH, "report"),
    MEMBER_OPTIONAL(struct ledger_note, previous, HASH, "previous"),
    MEMBER(struct ledger_note, name, TEXT, "name"),
    MEMBER(struct ledger_note, text, TEXT, "text"),
    MEMBERS_END(struct ledger_note),
};

void range_write(struct dsdn_text *t, const struct range *range)
{
    const struct audited *a = &range->done;
    uint8_t bytes[EVIDENCE_CASE_LEN];
    members_write(t, extent_members, range);
    members_write(t, range_members, range);
    members_write_list(t, "roots", root_members, a->rooted, a->rooted_cnt);
    members_write_list(t, "wrong", claim_members, a->wrong.list, a->wrong.cnt);
    members_write_list(t, "unexpected", claim_members, a->unexpected.list, a->unexpected.cnt);
    members_write_list(t, "earlier", claim_members, a->earlier.list, a->earlier.cnt);
    members_write_list(t, "unverified", gap_members, a->gaps.list, a->gaps.cnt);
    dsdn_text_key(t, "evidence");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < range->evidence.cnt; i++) {
        evidence_encode(&range->evidence.list[i], bytes);
        dsdn_text_hex(t, bytes, sizeof bytes);
    }
    dsdn_text_close(t, ']');
    if (!a->ledger.at.version) return;
    dsdn_text_key(t, "ledger");
    dsdn_text_open(t, '{');
    members_write(t, ledger_members, &a->ledger.at);
    members_write_list(t, "notes", note_members, a->ledger.notes, (size_t)a->ledger.at.cnt);
    dsdn_text_close(t, '}');
}

/* ---- reading ---- */

static bool read_roots(struct audited *a, const json_t *object)
{
    a->rooted = members_read_list(object, "roots", root_members, &a->rooted_cnt);
    a->rooted_cap = a->rooted_cnt;
    for (size_t i = 0; a->rooted && i < a->rooted_cnt; i++) {
        const struct rooted *r = &a->rooted[i];
        if (r->sequence < (i ? r[-1].sequence + 1 : a->begin) || r->sequence >= a->next) return false;
    }
    return a->rooted;
}

static bool read_claims(struct claims *claims, const json_t *object, const char *key)
{
    claims->list = members_read_list(object, key, claim_members, &claims->cnt);
    claims->cap = claims->cnt;
    return claims->list;
}

static bool are_claims_possible(const struct audited *a)
{
    for (size_t i = 0; i < a->wrong.cnt; i++) {
        const uint8_t *truth = audited_root(a, a->wrong.list[i].sequence);
        if (!truth || dsdn_equal32(truth, a->wrong.list[i].root)) return false;
    }
    for (size_t i = 0; i < a->unexpected.cnt; i++) {
        const struct claim *c = &a->unexpected.list[i];
        if (c->sequence < a->begin || c->sequence > c->batch || c->batch >= a->next) return false;
        if (i && c->batch < c[-1].batch) return false;
    }
    return true;
}

/* The texts of gaps and notes go into reports as they are. */
static bool read_gaps(struct gaps *gaps, const json_t *object)
{
    size_t cnt;
    struct gap *list = members_read_list(object, "unverified", gap_members, &cnt);
    bool good = list && cnt <= GAPS_MAX;
    for (size_t i = 0; good && i < cnt; i++) {
        for (const char *c = list[i].why; *c; c++) good = good && *c >= ' ' && *c <= '~';
        gaps->list[gaps->cnt++] = list[i];
    }
    free(list);
    return good;
}

static bool read_ledger(struct ledger_checks *checks, const json_t *ledger, uint64_t next)
{
    struct ledger_position *at = &checks->at;
    if (!ledger) return true;
    checks->notes = members_read_list(ledger, "notes", note_members, &checks->cap);
    if (!checks->notes || !members_read(ledger, ledger_members, at)) return false;
    at->cnt = checks->cap;
    for (struct ledger_note *n = checks->notes; n < checks->notes + at->cnt; n++) {
        if (n->kind >= NOTE_KINDS || n->first > n->last || n->last >= next) return false;
        n->out_of_fuel = *(const uint8_t *)&n->out_of_fuel != 0; /* it is stored as a number */
        n->name[dsdn_shown(n->name, strlen(n->name))] = 0;
        n->text[dsdn_shown(n->text, strlen(n->text))] = 0;
    }
    return at->version && at->checked_next <= next && at->inherited_cnt <= at->cnt &&
           at->broken_first <= at->cnt && at->broken_cnt <= at->cnt - at->broken_first;
}

static bool read_evidence(struct conduct *evidence, const json_t *list)
{
    uint8_t bytes[EVIDENCE_CASE_LEN];
    struct misconduct m;
    bool good = json_is_array(list);
    for (size_t i = 0; good && i < json_array_size(list); i++)
        good = dsdn_json_hex(json_array_get(list, i), bytes, sizeof bytes) && evidence_decode(bytes, &m) &&
               !conduct_add(evidence, &m, NULL, NULL);
    return good;
}

bool range_read_extent(struct range *range, const json_t *object)
{
    const bool good = members_read(object, extent_members, range) && range->done.first <= range->done.next;
    range->started = range->done.next > range->done.first;
    return good;
}

bool range_read_from_base(struct range *range, const json_t *object)
{
    struct audited *a = &range->done;
    return range_read_extent(range, object) && a->begin <= a->first &&
           members_read(object, range_members, range) && range->headers.late.len % LATE_HEADER_LEN == 0 &&
           range->headers.signers.len % 32 == 0 && read_roots(a, object) &&
           read_claims(&a->wrong, object, "wrong") && read_claims(&a->unexpected, object, "unexpected") &&
           read_claims(&a->earlier, object, "earlier") && are_claims_possible(a) &&
           read_gaps(&a->gaps, object) &&
           read_ledger(&a->ledger, json_object_get(object, "ledger"), a->next) &&
           read_evidence(&range->evidence, json_object_get(object, "evidence"));
}

bool range_read(struct range *range, const json_t *object)
{
    range->done.defers = true;
    return member_number(object, "first", &range->done.begin) && range_read_from_base(range, object);
}
