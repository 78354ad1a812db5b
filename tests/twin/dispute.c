/* dispute.c: members of committees who break its rules: docs/rules/disputes.md. */
#include "tests/twin/rules_v4.h"

#include "log/batch.h"
#include "log/frost.h"
#include "log/kind.h"
#include "roles/events.h"

enum { PROVEN = 1, NOT_PROVEN, LEFT };
enum { MESSAGE = 260, SIGNER = 130 };

static const uint8_t nobody[32];

/* ---- who answers ---- */

bool disputes_are_judged(struct twin *t)
{
    return v2(t) && get(head(t), "feature_level") >= 2;
}

bool committee_answers(struct twin *t, uint64_t epoch)
{
    const struct fact *committee = committee_of(t, epoch);
    return committee && disputes_are_judged(t) &&
           (get(committee, "method") == 0 || get(committee, "method") == 2);
}

bool validator_answers(struct twin *t, const uint8_t *validator)
{
    const struct fact_table *seats = facts_table(&t->facts, "committee_member");
    for (uint32_t i = 0; i < seats->cnt; i++)
        if (same(get_bytes(seats->rows[i], "validator_id"), validator) &&
            committee_answers(t, dsdn_load64_be(seats->rows[i]->key.bytes)))
            return true;
    return false;
}

/* ---- words ---- */

struct word {
    const uint8_t *message, *content, *key; /* key: the group's */
    uint32_t len;
    uint64_t epoch, sequence;
    struct said receipt;
};

static uint64_t subject_of(const struct word *w)
{
    return w->message[6];
}

static bool about_batch(struct twin *t, struct word *w)
{
    struct dsdn_header h;
    uint8_t digest[32];
    if (w->len != DSDN_HEADER_LEN || dsdn_header_decode(w->content, w->len, &h, NULL)) return false;
    dsdn_tagged("dsdn/batch/1", w->content, w->len, digest);
    w->key = w->content + 153;
    w->sequence = h.sequence;
    return same(digest, w->message + 68) && same(h.genesis, t->genesis) &&
           h.sequence == dsdn_load64(w->message + 52) && h.committee_epoch == w->epoch;
}

static bool about_receipt(struct twin *t, struct word *w)
{
    const struct dsdn_event_desc *event =
        &dsdn_event_table.events[dsdn_event_find(&dsdn_event_table, 0x0604)];
    union dsdn_decoded decoded;
    uint8_t digest[32];
    if (dsdn_event_decode(event, 1, w->content, w->len, &decoded, NULL)) return false; /* not canonical */
    said_walk(event->fields(), 1, w->content, w->content + w->len, &w->receipt);
    twin_embedded(t->genesis, nobody, 0, 0x0604, 1, "signature", w->content, w->len, digest);
    w->key = said_bytes(&w->receipt, "group");
    return same(digest, w->message + 68) && said_number(&w->receipt, "epoch") == w->epoch;
}

/* The word that begins here; NULL when it is none, otherwise its end. */
static const uint8_t *word_at(struct twin *t, const uint8_t *at, const uint8_t *end, struct word *w)
{
    uint8_t hash[32];
    if (end - at < MESSAGE + 2 || memcmp(at, "DSDM\1\6", 6) != 0 || at[7] != 0 || !same(at + 12, t->genesis))
        return NULL;
    *w = (struct word){.message = at,
                       .content = at + MESSAGE + 2,
                       .len = dsdn_load16(at + MESSAGE),
                       .epoch = dsdn_load64(at + 44)};
    dsdn_sha256(at + 196, 64, hash);
    if (!same(hash, at + 100) || end - w->content < (ptrdiff_t)w->len) return NULL;
    bool fits = subject_of(w) == 1 ? about_batch(t, w) : subject_of(w) == 2 && about_receipt(t, w);
    return fits ? w->content + w->len : NULL;
}

static bool signed_by(struct twin *t, const struct word *w, const uint8_t *member)
{
    uint8_t digest[32];
    dsdn_tagged("dsdn/member/1", w->message, 132, digest);
    return dsdn_verify(t->keys, member, digest, w->message + 132);
}

/* ---- what is proven ---- */

static bool two_batches(struct twin *t, const struct word *a, const struct word *b)
{
    struct dsdn_header x, y;
    dsdn_header_decode(a->content, a->len, &x, NULL);
    dsdn_header_decode(b->content, b->len, &y, NULL);
    uint64_t one = x.origin.height, other = y.origin.height;
    uint64_t apart = one < other ? other - one : one - other,
             least = (uint64_t)twin_parameter(t, "origin_lag_max.least");
    return apart <= setting(t, "origin_lag_max") && (!least || apart <= least);
}

static bool no_signature(const struct word *w, const uint8_t *list, uint32_t len, const uint8_t *share)
{
    struct dsdn_frost_commitment signers[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_frost_session session;
    uint32_t n = len / SIGNER;
    for (uint32_t i = 0; i < n; i++) {
        signers[i].id = dsdn_load16(list + i * SIGNER);
        memcpy(signers[i].hiding, list + i * SIGNER + 2, 32);
        memcpy(signers[i].binding, list + i * SIGNER + 34, 32);
    }
    return !dsdn_frost_begin(&session, w->key, w->message + 68, 32, signers, n, NULL) ||
           !dsdn_frost_partial_valid(&session, dsdn_load16(w->message + 8), share, w->message + 196);
}

static bool signers_without_right(struct twin *t, const struct word *w, uint32_t seats)
{
    const struct said_field *bits = said_field(&w->receipt, "signers");
    uint32_t signers = 0;
    for (uint32_t i = 0; i < 8 * bits->len; i++) {
        bool signs = bits->at[i / 8] >> i % 8 & 1;
        if (signs && i >= seats) return true;
        signers += signs;
    }
    return bits->len != (seats + 7) / 8 || signers < get(committee_of(t, w->epoch), "threshold");
}

/* ---- events ---- */

static struct key row_key(uint64_t kind, const uint8_t *member, uint64_t epoch, uint64_t sequence,
                          const uint8_t *receipt)
{
    uint8_t text[1 + 32 + 8 + 8 + 32], hash[32];
    text[0] = (uint8_t)kind;
    memcpy(text + 1, member, 32);
    dsdn_store64(text + 33, epoch);
    dsdn_store64(text + 41, sequence);
    memcpy(text + 49, receipt, 32);
    dsdn_tagged("dsdn/dispute/2", text, sizeof text, hash);
    return key_of(hash, 32);
}

static struct key vain_key(const uint8_t *evidence, uint32_t len)
{
    static uint8_t text[1 + 65536];
    uint8_t hash[32];
    memcpy(text + 1, evidence, len);
    dsdn_tagged("dsdn/dispute/2", text, 1 + len, hash);
    return key_of(hash, 32);
}

static struct fact *opened(struct twin *t, const struct key *k, uint64_t result)
{
    struct fact *row = facts_make(&t->facts, "dispute", k);
    set(row, "kind", number(t, "kind"));
    set(row, "result", result);
    put_bytes(row, "opener", t->author, 32);
    set(row, "time_ms", t->now);
    return row;
}

static verdict receipt_missing(struct twin *t)
{
    if (length(t, "evidence") != 32) return unmet("EVIDENCE_SHAPE");
    const struct fact *receipt = facts_by_id(&t->facts, "receipt", bytes(t, "evidence"));
    if (!receipt) return unmet("RECEIPT_UNKNOWN");
    if (get(receipt, "state") != 0) return unmet("RECEIPT_STATE");
    const struct fact *node = node_of(t, get_bytes(receipt, "node"));
    if (!same(t->author, node->key.bytes) && !same(t->author, get_bytes(node, "operator")) &&
        !same(t->author, get_bytes(receipt, "payer")))
        return NOT_AUTHORISED;
    struct key k = row_key(3, nobody, 0, 0, receipt->key.bytes);
    if (facts_find(&t->facts, "dispute", &k)) return NO_EFFECT;
    uint64_t since = minus(larger(get(receipt, "made_ms"), get(head(t), "resumed_ms")), get(receipt, "made_outage_ms"));
    if (later(since, setting(t, "answer_ms")) > clock_now(t)) return unmet("RECEIPT_NOT_DUE");
    verdict v = pay(t, 1);
    if (v) return v;
    put_bytes(opened(t, &k, LEFT), "receipt", receipt->key.bytes, 32);
    return OK;
}

verdict dispute_opened(struct twin *t)
{
    uint64_t kind = number(t, "kind");
    if (!disputes_are_judged(t)) return DISABLED;
    if (kind == 0) return unmet("EVIDENCE_KIND");
    if (kind == 3) return receipt_missing(t);

    const uint8_t *evidence = bytes(t, "evidence"), *end = evidence + length(t, "evidence");
    struct word a, b = {.len = 0};
    const uint8_t *rest = word_at(t, evidence, end, &a);
    if (!rest) return unmet("EVIDENCE_SHAPE");
    uint32_t left = (uint32_t)(end - rest);
    bool shaped = left == 0 && subject_of(&a) == 2; /* kind 4 */
    if (kind == 1)
        shaped = word_at(t, rest, end, &b) == end && subject_of(&a) == 1 && subject_of(&b) == 1 &&
                 memcmp(a.message + 8, b.message + 8, 2) == 0 && a.epoch == b.epoch &&
                 a.sequence == b.sequence && same(a.key, b.key) &&
                 memcmp(a.message + 68, b.message + 68, 32) < 0;
    if (kind == 2) {
        uint8_t hash[32];
        dsdn_sha256(rest, left, hash);
        shaped = left && left % SIGNER == 0 && left / SIGNER <= 255 && same(hash, a.message + 228);
    }
    if (!shaped) return unmet("EVIDENCE_SHAPE");

    const struct fact *committee = committee_of(t, a.epoch), *seat = NULL;
    const struct fact_table *seats = facts_table(&t->facts, "committee_member");
    uint32_t n = 0;
    for (uint32_t i = 0; i < seats->cnt; i++) {
        if (dsdn_load64_be(seats->rows[i]->key.bytes) != a.epoch) continue;
        if (get(seats->rows[i], "share_index") == dsdn_load16(a.message + 8)) seat = seats->rows[i];
        n++;
    }
    if (!committee || !seat || !same(get_bytes(committee, "group_public"), a.key))
        return unmet("SEAT_UNKNOWN");
    const uint8_t *member = get_bytes(seat, "coordinator_id");
    uint64_t sequence = kind == 1 ? a.sequence : 0, bond = setting(t, "dispute_bond");
    const uint8_t *receipt = kind == 4 ? said_bytes(&a.receipt, "receipt") : nobody;
    struct key k = row_key(kind, member, a.epoch, sequence, receipt),
               vain = vain_key(evidence, length(t, "evidence"));
    if (facts_find(&t->facts, "dispute", &k) || facts_find(&t->facts, "dispute", &vain))
        return unmet("EVIDENCE_USED");
    if (later(bond, price_of(t, 1)) > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    if (!signed_by(t, &a, member) || (kind == 1 && !signed_by(t, &b, member))) return BAD_SIGNATURE;

    bool proven = kind == 1   ? two_batches(t, &a, &b)
                  : kind == 2 ? no_signature(&a, rest, left, get_bytes(seat, "share_public"))
                              : signers_without_right(t, &a, n);
    pay(t, 1);
    struct fact *row = opened(t, proven ? &k : &vain, proven ? PROVEN : NOT_PROVEN);
    put_bytes(row, "member", member, 32);
    put_bytes(row, "receipt", receipt, 32);
    set(row, "epoch", a.epoch);
    set(row, "sequence", sequence);
    if (!proven) {
        pay_fee(t, t->author, bond);
    } else if (committee_answers(t, a.epoch)) {
        const uint8_t *validator = get_bytes(seat, "validator_id");
        put_bytes(row, "validator", validator, 32);
        set(row, "slashed",
            slash_validator(t, validator, kind == 1 ? "slash_double_sign_bps" : "slash_ceremony_bps"));
        if (kind == 1) close_key(t, validator);
    }
    return OK;
}

verdict dispute_resolved(struct twin *t)
{
    if (!disputes_are_judged(t)) return DISABLED;
    verdict v = authorised(t);
    if (v) return v;
    bool upheld = number(t, "upheld") == 1;
    struct fact *row = facts_by_id(&t->facts, "dispute", bytes(t, "dispute"));
    if (!row) return unmet("DISPUTE_UNKNOWN");
    if (get(row, "result") != LEFT)
        return get(row, "result") == (upheld ? PROVEN : NOT_PROVEN) ? NO_EFFECT : CONFLICT;
    if (upheld) {
        struct fact *receipt = facts_by_id(&t->facts, "receipt", get_bytes(row, "receipt"));
        if (!receipt) return unmet("RECEIPT_UNKNOWN");
        if (get(receipt, "state") != 0) return unmet("RECEIPT_STATE");
        receipt_is_signed(t, receipt, get(head(t), "authority_epoch"));
    }
    set(row, "result", upheld ? PROVEN : NOT_PROVEN);
    return OK;
}
