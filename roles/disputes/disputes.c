/* disputes.c: who on a committee broke its rules (docs/rules/disputes.md).
 *
 * A member is judged by what its own key signed, and by nothing that others say of it. */
#include "log/hash.h"
#include "log/signer_lock.h"
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/disputes/queries.h"
#include "roles/disputes/word.h"
#include "roles/duty/effects.h"
#include "roles/governance/effects.h"
#include "roles/receipts/effects.h"
#include "roles/reducers.h"
#include "statemachine/clock.h"

enum { PROVEN = 1, NOT_PROVEN = 2, OPEN = 3 };

/* What a row is about: the same fault has the same key, whoever proves it by what. */
struct fault {
    uint8_t kind;
    const uint8_t *member, *receipt; /* 32 bytes */
    uint64_t epoch, sequence;
};

static const uint8_t none[32];

static void key_of(const struct fault *f, uint8_t key[32])
{
    uint8_t from[1 + 32 + 8 + 8 + 32] = {f->kind};
    memcpy(from + 1, f->member, 32);
    dsdn_store64(from + 33, f->epoch);
    dsdn_store64(from + 41, f->sequence);
    memcpy(from + 49, f->receipt, 32);
    dsdn_tagged("dsdn/dispute/2", from, sizeof from, key);
}

/* Evidence that proved nothing has a key of its own, so that it stands in the way of no other. */
static void key_of_evidence(struct dsdn_view evidence, uint8_t key[32])
{
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/dispute/2");
    dsdn_sha256_update(&sum, none, 1);
    dsdn_sha256_update(&sum, evidence.bytes, evidence.len);
    dsdn_sha256_final(&sum, key);
}

static struct dsdn_row_dispute *insert(struct dsdn_context *c, const uint8_t key[32], const struct fault *f,
                                       uint8_t result)
{
    struct dsdn_row_dispute *row = dsdn_dispute_edit(c->state, dsdn_dispute_insert(c->state, key));
    row->kind = f->kind;
    row->result = result;
    memcpy(row->member, f->member, 32);
    row->epoch = f->epoch;
    row->sequence = f->sequence;
    memcpy(row->receipt, f->receipt, 32);
    memcpy(row->opener, c->author, 32);
    row->time_ms = c->time_ms;
    return row;
}

/* ---- what members signed ---- */

struct accusation {
    uint8_t kind;
    struct dsdn_dispute_word word, other; /* other: of BATCHES */
    struct dsdn_view signers;             /* of PARTIAL */
    struct dsdn_committee_seat seat;
    struct fault fault;
    uint8_t key[32], in_vain[32]; /* of its row, when it is proven, and when it is not */
};

static bool read_evidence(const uint8_t genesis[32], struct dsdn_view evidence, struct accusation *a)
{
    const uint8_t *at = evidence.bytes, *end = at + evidence.len;
    if (!dsdn_dispute_word_read(genesis, &at, end, &a->word)) return false;
    if (a->kind == DSDN_DISPUTE_PARTIAL) {
        a->signers = (struct dsdn_view){at, (size_t)(end - at)};
        return dsdn_dispute_word_list(&a->word, a->signers);
    }
    if (a->kind == DSDN_DISPUTE_SIGNERS) return at == end && a->word.subject == DSDN_WORD_RECEIPT;
    return dsdn_dispute_word_read(genesis, &at, end, &a->other) && at == end &&
           a->word.subject == DSDN_WORD_BATCH && a->other.subject == DSDN_WORD_BATCH &&
           a->word.from == a->other.from && a->word.epoch == a->other.epoch &&
           a->word.batch.sequence == a->other.batch.sequence && dsdn_equal32(a->word.group, a->other.group) &&
           memcmp(a->word.digest, a->other.digest, 32) < 0;
}

/* Who is accused, and of what; all that costs little. */
static dsdn_outcome look(const struct dsdn_state *s, const uint8_t genesis[32], uint8_t kind,
                         struct dsdn_view evidence, struct accusation *a)
{
    a->kind = kind;
    if (!read_evidence(genesis, evidence, a)) return DSDN_UNMET(EVIDENCE_SHAPE);
    if (!dsdn_committee_seat(s, a->word.epoch, a->word.from, &a->seat) ||
        !dsdn_equal32(a->seat.committee.group, a->word.group))
        return DSDN_UNMET(SEAT_UNKNOWN);
    a->fault = (struct fault){.kind = kind,
                              .member = a->seat.coordinator,
                              .receipt = kind == DSDN_DISPUTE_SIGNERS ? a->word.receipt.receipt : none,
                              .epoch = a->word.epoch,
                              .sequence = kind == DSDN_DISPUTE_BATCHES ? a->word.batch.sequence : 0};
    key_of(&a->fault, a->key);
    key_of_evidence(evidence, a->in_vain);
    bool known =
        dsdn_dispute_find(s, a->key) != DSDN_NO_ROW || dsdn_dispute_find(s, a->in_vain) != DSDN_NO_ROW;
    return known ? DSDN_UNMET(EVIDENCE_USED) : DSDN_RESULT(OK);
}

static bool said(const struct dsdn_context *c, const struct dsdn_dispute_word *w, const uint8_t member[32])
{
    uint8_t digest[32];
    const uint8_t *signature = dsdn_dispute_word_signed(w, digest);
    return dsdn_signature_valid(c, member, digest, signature);
}

/* So far apart the origins of two batches had to be at any time, for the second to be signed. */
static uint64_t least_lag(const struct dsdn_state *s)
{
    int64_t now = DSDN_SETTING(s, origin_lag_max), least = dsdn_parameter_named(s, DSDN_LEAST_LAG);
    return dsdn_whole(least && least < now ? least : now);
}

static bool guilty(const struct dsdn_state *s, const struct accusation *a)
{
    switch (a->kind) {
    case DSDN_DISPUTE_BATCHES: return dsdn_equivocation(&a->word.batch, &a->other.batch, least_lag(s));
    case DSDN_DISPUTE_PARTIAL: return dsdn_dispute_word_partial_wrong(&a->word, a->signers, a->seat.share);
    default: return !dsdn_committee_enough(&a->word.receipt.signers, &a->seat.committee);
    }
}

bool dsdn_dispute_proves(const struct dsdn_state *s, const uint8_t genesis[32], enum dsdn_dispute_kind kind,
                         struct dsdn_view evidence, struct dsdn_conviction *out)
{
    struct accusation a;
    if (look(s, genesis, (uint8_t)kind, evidence, &a)) return false;
    memcpy(out->member, a.fault.member, 32);
    memcpy(out->dispute, a.key, 32);
    out->epoch = a.fault.epoch;
    out->sequence = a.fault.sequence;
    return guilty(s, &a);
}

static dsdn_outcome accuse(struct dsdn_context *c, const struct dsdn_ev_dispute_opened *e)
{
    struct dsdn_state *s = c->state;
    struct accusation a;
    dsdn_outcome outcome = look(s, c->genesis, e->kind, e->evidence, &a);
    if (outcome) return outcome;
    uint64_t bond = dsdn_whole(DSDN_SETTING(s, dispute_bond));
    uint64_t needs = dsdn_capped_add(bond, dsdn_price_of(c, 1));
    if (needs > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, needs);
    if (!said(c, &a.word, a.fault.member) ||
        (a.kind == DSDN_DISPUTE_BATCHES && !said(c, &a.other, a.fault.member)))
        return DSDN_RESULT(BAD_SIGNATURE);

    /* From here on it costs work, and who had it done for nothing pays. */
    bool proven = guilty(s, &a);
    outcome = dsdn_price(c, 1);
    if (outcome) return outcome;
    struct dsdn_row_dispute *row =
        insert(c, proven ? a.key : a.in_vain, &a.fault, proven ? PROVEN : NOT_PROVEN);
    int64_t bps = a.kind == DSDN_DISPUTE_BATCHES ? DSDN_SETTING(s, slash_double_sign_bps)
                                                 : DSDN_SETTING(s, slash_ceremony_bps);
    if (!proven) {
        dsdn_chain_charge(s, c->author, bond, DSDN_MOVE_penalty);
    } else if (a.seat.validator) {
        memcpy(row->validator, a.seat.validator, 32);
        bool closes = a.kind == DSDN_DISPUTE_BATCHES; /* a member can repeat the other faults at will, so delegators are spared */
        row->slashed = dsdn_validator_slash(c, a.seat.validator, dsdn_whole(bps), closes ? dsdn_whole(bps) : 0);
        if (closes) dsdn_validator_close(c, a.seat.validator);
    }
    return DSDN_RESULT(OK);
}

bool dsdn_dispute_upheld(const struct dsdn_state *s, const uint8_t receipt[32])
{
    uint8_t key[32];
    key_of(&(struct fault){.kind = DSDN_DISPUTE_MISSING, .member = none, .receipt = receipt}, key);
    uint32_t row = dsdn_dispute_find(s, key);
    return row != DSDN_NO_ROW && dsdn_dispute_at(s, row)->result == PROVEN;
}

struct dsdn_dispute_losses dsdn_dispute_losses(const struct dsdn_state *s, const uint8_t key[32])
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_dispute];
    struct dsdn_dispute_losses sum = {0, 0};
    for (uint32_t i = 0; i < t->row_end; i++) {
        if (!dsdn_table_live(t, i)) continue;
        const struct dsdn_row_dispute *row = dsdn_dispute_at(s, i);
        if (row->kind == DSDN_DISPUTE_MISSING || row->result != PROVEN ||
            (!dsdn_equal32(row->member, key) && !dsdn_equal32(row->validator, key)))
            continue;
        sum.cnt++;
        sum.units = dsdn_capped_add(sum.units, row->slashed);
    }
    return sum;
}

/* ---- what nobody signed ---- */

uint64_t dsdn_dispute_waiting_since(const struct dsdn_state *s, const struct dsdn_row_receipt *r)
{
    uint64_t since = r->made_ms > dsdn_head(s)->resumed_ms ? r->made_ms : dsdn_head(s)->resumed_ms;
    return dsdn_capped_sub(since, r->made_outage_ms);
}

/* The receipt's place in the state, if it still waits for its signature. */
static dsdn_outcome waiting(const struct dsdn_state *s, const uint8_t receipt[32], uint32_t *row)
{
    *row = dsdn_receipt_find(s, receipt);
    if (*row == DSDN_NO_ROW) return DSDN_UNMET(RECEIPT_UNKNOWN);
    return dsdn_receipt_at(s, *row)->state == DSDN_RECEIPT_OPEN ? DSDN_RESULT(OK) : DSDN_UNMET(RECEIPT_STATE);
}

/* The state proves that it is late, and cannot prove whose fault that is: who was silent may not have been
 * asked. */
static dsdn_outcome miss(struct dsdn_context *c, const struct dsdn_ev_dispute_opened *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[32];
    uint32_t row;
    if (e->evidence.len != 32) return DSDN_UNMET(EVIDENCE_SHAPE);
    dsdn_outcome outcome = waiting(s, e->evidence.bytes, &row);
    if (outcome) return outcome;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
    uint32_t node = dsdn_node_find(s, r->node);
    if (!dsdn_equal32(c->author, r->node) && !dsdn_equal32(c->author, r->payer) &&
        (node == DSDN_NO_ROW || !dsdn_equal32(c->author, dsdn_node_at(s, node)->operator)))
        return DSDN_RESULT(NOT_AUTHORISED);
    const struct fault fault = {DSDN_DISPUTE_MISSING, none, r->receipt, 0, 0};
    key_of(&fault, key);
    if (dsdn_dispute_find(s, key) != DSDN_NO_ROW) return DSDN_RESULT(NO_EFFECT);
    if (dsdn_time_after(dsdn_dispute_waiting_since(s, r), DSDN_SETTING(s, answer_ms)) > dsdn_clock(c))
        return DSDN_UNMET(RECEIPT_NOT_DUE);
    outcome = dsdn_price(c, 1);
    if (outcome) return outcome;
    insert(c, key, &fault, OPEN);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_dispute_opened(struct dsdn_context *c, const struct dsdn_ev_dispute_opened *e)
{
    if (!dsdn_committee_judged(c->state)) return DSDN_RESULT(DISABLED);
    if (!e->kind) return DSDN_UNMET(EVIDENCE_KIND);
    return e->kind == DSDN_DISPUTE_MISSING ? miss(c, e) : accuse(c, e);
}

/* Nobody's stake is taken by decision.  But what a receipt owes follows from the state, so founders can stand
 * in for a committee that does not look. */
static dsdn_outcome resolve(struct dsdn_context *c, const struct dsdn_ev_dispute_resolved *e)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_dispute_find_hashed(s, e->dispute, c->hash[0]), receipt;
    uint8_t result = e->upheld ? PROVEN : NOT_PROVEN;
    if (row == DSDN_NO_ROW) return DSDN_UNMET(DISPUTE_UNKNOWN);
    if (dsdn_dispute_at(s, row)->result != OPEN)
        return dsdn_dispute_at(s, row)->result == result ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT);
    if (e->upheld) {
        dsdn_outcome outcome = waiting(s, dsdn_dispute_at(s, row)->receipt, &receipt);
        if (outcome) return outcome;
        dsdn_receipt_accept(c, receipt, dsdn_head(s)->authority_epoch, (struct dsdn_view){NULL, 0});
    }
    dsdn_dispute_edit(s, row)->result = result;
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_dispute_resolved(struct dsdn_context *c, const struct dsdn_ev_dispute_resolved *e)
{
    if (!dsdn_committee_judged(c->state)) return DSDN_RESULT(DISABLED);
    uint32_t proposal;
    dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
    return allowed ? allowed : dsdn_governed_end(c, proposal, resolve(c, e));
}
