#include "products/audit/check/receipts.h"

#include "products/audit/tell/members.h"
#include "log/array.h"
#include "log/hash_table.h"
#include "views/tokens.h"
#include "log/hash.h"
#include "log/source.h"
#include "roles/dsdn.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "log/text/plural.h"
#include "statemachine/clock.h"

#include <stdlib.h>

enum { SUBJECT_AT = 11 /* in the key of a deadline: clock, time, kind */ };

enum part { BEFORE, MADE, SIGNED, PAID, BACK, DEDUCTED, PARTS };
struct sum {
    uint64_t cnt, units;
};

/* What every replay checks: the group's signature below each receipt, and the blocks that are shown for storage. */
enum check { SIGNATURE, PROOF, CHECKS };

/* A receipt that was there during the span. */
struct known {
    uint8_t key[32];
    uint64_t units;
    bool owed;
};

/* A deadline after which a receipt was paid or gone.  Events of its batch come first, and are looked at when that is over. */
struct ended {
    uint8_t key[32];
    bool paid;
};

/* A pooled receipt whose draws are undecided, so that its amount can still fall. */
struct pending {
    uint8_t key[32], node[32];
};

struct receipts {
    struct dsdn_engine *engine;
    struct known *known;
    size_t known_cnt, known_cap;
    struct dsdn_hash_table by_key; /* places in `known` */
    struct ended *ended;
    size_t ended_cnt, ended_cap;
    struct pending *pending;
    size_t pending_cnt, pending_cap;
    uint32_t draws;            /* rows of table draw after the latest step */
    struct dsdn_buffer decided; /* numbers (u32) of the events of this batch that decided a draw */
    bool refuted; /* a result may have been voided in this batch, and its receipt with it */
    bool no_memory;
    struct sum sums[PARTS];
    uint64_t checks[CHECKS][2]; /* wrong ones, good ones */
};

static void count(struct sum *s, uint64_t units)
{
    s->cnt++;
    s->units += units;
}

static struct known *find(const struct receipts *r, const uint8_t key[32])
{
    DSDN_HASH_TABLE_FIND(found, &r->by_key, key, 32)
        if (dsdn_equal32(r->known[found.value].key, key)) return &r->known[found.value];
    return NULL;
}

static uint64_t units_of(const struct receipts *r, const uint8_t key[32])
{
    const struct known *k = find(r, key);
    return k ? k->units : 0;
}

/* The receipt is not known yet. */
static void add(struct receipts *r, enum part part, const uint8_t key[32], uint64_t units)
{
    struct known k = {.units = units, .owed = true};
    memcpy(k.key, key, 32);
    if (!dsdn_hash_table_reserve(&r->by_key, r->known_cnt + 1) || !ARRAY_ADD(r->known, r->known_cnt, r->known_cap, k)) {
        r->no_memory = true;
        return;
    }
    dsdn_hash_table_add(&r->by_key, key, 32, r->known_cnt - 1);
    count(&r->sums[part], units);
}

static void add_row(struct receipts *r, enum part part, const struct dsdn_row_receipt *row)
{
    add(r, part, row->receipt, row->reward);
    if (!dsdn_receipt_pooled(row) || row->state >= DSDN_RECEIPT_READY) return;
    r->no_memory |= !ARRAY_ROOM(r->pending, r->pending_cnt, r->pending_cap);
    if (r->no_memory) return;
    memcpy(r->pending[r->pending_cnt].key, row->receipt, 32);
    memcpy(r->pending[r->pending_cnt++].node, row->node, 32);
}

/* It is owed no more. */
static void settle(struct receipts *r, enum part part, const uint8_t key[32])
{
    struct known *k = find(r, key);
    if (!k || !k->owed) return;
    k->owed = false;
    count(&r->sums[part], k->units);
}

static bool can_void_result(uint32_t deadline)
{
    return deadline == DSDN_DEADLINE_turn_end || deadline == DSDN_DEADLINE_task_vote_end || deadline == DSDN_DEADLINE_keepers_due;
}

static void stepped(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct receipts *r = self;
    if (step->kind == DSDN_STEP_EVENT && s->tables[dsdn_TABLE_draw].live_cnt < r->draws)
        r->no_memory |= dsdn_buffer_add(&r->decided, (const uint8_t *)&step->number, sizeof step->number, NULL) != 0;
    r->draws = s->tables[dsdn_TABLE_draw].live_cnt;
    r->refuted |= step->kind == DSDN_STEP_DEADLINE && can_void_result(step->number);
    if (step->kind != DSDN_STEP_DEADLINE || (step->number != DSDN_DEADLINE_receipt_draw &&
                                             step->number != DSDN_DEADLINE_receipt_end && step->number != DSDN_DEADLINE_claim_end))
        return;
    uint32_t row = dsdn_receipt_find(s, step->key + SUBJECT_AT);
    bool paid = row != DSDN_NO_ROW && dsdn_receipt_at(s, row)->state == DSDN_RECEIPT_PAID;
    if (row != DSDN_NO_ROW && !paid) return;
    r->no_memory |= !ARRAY_ROOM(r->ended, r->ended_cnt, r->ended_cap);
    if (r->no_memory) return;
    r->ended[r->ended_cnt].paid = paid;
    memcpy(r->ended[r->ended_cnt++].key, step->key + SUBJECT_AT, 32);
}

struct receipts *receipts_begin(struct dsdn_engine *e)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_receipt];
    struct receipts *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    r->engine = e;
    for (uint32_t row = 0; row < t->row_end && !r->no_memory; row++)
        if (dsdn_table_live(t, row) && dsdn_receipt_at(s, row)->reward)
            add_row(r, BEFORE, dsdn_receipt_at(s, row));
    if (r->no_memory) {
        receipts_free(r);
        return NULL;
    }
    dsdn_engine_observe(e, stepped, r);
    return r;
}

void receipts_free(struct receipts *r)
{
    if (!r) return;
    free(r->known);
    dsdn_hash_table_free(&r->by_key);
    free(r->ended);
    free(r->pending);
    dsdn_buffer_free(&r->decided);
    free(r);
}

/* The receipt of a node that was made in this batch for an owner, a workload or a contract. */
static void made(struct receipts *r, const struct dsdn_prepared *p, const uint8_t about[32], const uint8_t node[32])
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    uint8_t message[72], key[32];
    memcpy(message, about, 32);
    memcpy(message + 32, node, 32);
    dsdn_store64(message + 64, p->batch.header.time_ms);
    dsdn_tagged("dsdn/receipt/2", message, sizeof message, key);
    uint32_t row = dsdn_receipt_find(s, key);
    if (row != DSDN_NO_ROW && !find(r, key)) add_row(r, MADE, dsdn_receipt_at(s, row));
}

/* What the author of an event is owed now; of a workload that several nodes computed, they too. */
static void owed_now(struct receipts *r, const struct dsdn_prepared *p, uint32_t op)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    const uint8_t *about = p->ops[op].payload;
    uint32_t bundle, index, row = dsdn_workload_find(s, about);
    dsdn_prepared_position(p, op, &bundle, &index);
    made(r, p, about, p->bundles[bundle].bundle.author);
    if (row == DSDN_NO_ROW || dsdn_workload_at(s, row)->replicas < 2) return;
    made(r, p, about, dsdn_workload_at(s, row)->second);
    made(r, p, about, dsdn_workload_at(s, row)->third);
}

/* An upheld dispute stands in for the signature of its receipt. */
static void count_upheld(struct receipts *r, const struct dsdn_op *op)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    struct dsdn_ev_dispute_resolved e;
    if (!dsdn_decode_dispute_resolved(op->payload, op->payload + op->len, op->version, &e) || !e.upheld)
        return;
    uint32_t row = dsdn_dispute_find(s, e.dispute);
    if (row != DSDN_NO_ROW) count(&r->sums[SIGNED], units_of(r, dsdn_dispute_at(s, row)->receipt));
}

static bool has_ended(const struct receipts *r, const uint8_t key[32])
{
    for (size_t i = 0; i < r->ended_cnt; i++)
        if (dsdn_equal32(r->ended[i].key, key)) return true;
    return false;
}

/* Counts what decided draws took from their receipts.  A receipt counts as deducted only if nothing was left of it. */
static void settle_pending(struct receipts *r)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    for (size_t i = r->pending_cnt; i--;) {
        uint32_t row = dsdn_receipt_find(s, r->pending[i].key);
        struct known *k = find(r, r->pending[i].key);
        if (row != DSDN_NO_ROW && dsdn_receipt_at(s, row)->state < DSDN_RECEIPT_READY) continue;
        if (row != DSDN_NO_ROW) {
            uint64_t left = dsdn_receipt_at(s, row)->reward + dsdn_receipt_at(s, row)->paid;
            r->sums[DEDUCTED].units += k->units - left;
            k->units = left;
        } else if (!has_ended(r, k->key))
            settle(r, DEDUCTED, k->key);
        r->pending[i] = r->pending[--r->pending_cnt];
    }
}

/* Results that were refuted took their receipts along. */
static void settle_refuted(struct receipts *r)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    for (size_t i = 0; r->refuted && i < r->known_cnt; i++)
        if (r->known[i].owed && dsdn_receipt_find(s, r->known[i].key) == DSDN_NO_ROW)
            settle(r, BACK, r->known[i].key);
    r->refuted = false;
}

static bool has_pending(const struct receipts *r, const uint8_t node[32])
{
    for (size_t i = 0; i < r->pending_cnt; i++)
        if (dsdn_equal32(r->pending[i].node, node)) return true;
    return false;
}

/* Signatures and proofs are what the log refuses last: with another outcome they were not looked at. */
static void check(struct receipts *r, const struct dsdn_op *op, dsdn_outcome outcome)
{
    bool good = outcome == DSDN_RESULT(OK);
    if (op->event == dsdn_EVENT_receipt_signed && (good || outcome == DSDN_RESULT(BAD_SIGNATURE))) r->checks[SIGNATURE][good]++;
    if (op->event == dsdn_EVENT_replica_added && outcome == DSDN_UNMET(PROOF_PATH) &&
        has_pending(r, op->author))
        r->checks[PROOF][false]++;
    if (op->event != dsdn_EVENT_claim_submitted || (!good && outcome != DSDN_UNMET(PROOF_PATH))) return;
    if (good && op->len <= 34) return; /* receipt, no path, no block: nothing was to be shown */
    r->checks[PROOF][good]++;
}

int receipts_batch(struct receipts *r, const struct dsdn_prepared *p, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    static const uint8_t nobody[32];
    /* First, while `pending` still has the draws that this batch decided. */
    for (uint32_t i = 0; i < p->op_cnt; i++) check(r, &p->ops[i], p->outcomes[i]);
    settle_pending(r);
    for (size_t at = 0; at < r->decided.len; at += sizeof(uint32_t)) {
        const struct dsdn_op *op = &p->ops[dsdn_load32(r->decided.bytes + at)];
        r->checks[PROOF][true] += op->event == dsdn_EVENT_replica_added;
    }
    r->decided.len = 0;
    for (uint32_t i = 0; i < p->op_cnt; i++) {
        const uint8_t *key = p->ops[i].payload;
        if (p->outcomes[i] != DSDN_RESULT(OK)) continue;
        switch (p->ops[i].event) {
        case dsdn_EVENT_reward_collected: made(r, p, nobody, key); break;
        case dsdn_EVENT_rent_collected:
        case dsdn_EVENT_contract_collected:
        case dsdn_EVENT_usage_proof_submitted: owed_now(r, p, i); break;
        case dsdn_EVENT_entry_refuted:
        case dsdn_EVENT_bisection_step_proof: r->refuted = true; break;
        case dsdn_EVENT_receipt_signed: count(&r->sums[SIGNED], units_of(r, key)); break;
        case dsdn_EVENT_dispute_resolved: count_upheld(r, &p->ops[i]); break;
        case dsdn_EVENT_claim_submitted: {
            /* Computing is paid later.  A row that is gone has expired after its payment, or was refuted. */
            uint32_t row = dsdn_receipt_find(s, key);
            if (row == DSDN_NO_ROW ? has_ended(r, key) : dsdn_receipt_at(s, row)->state == DSDN_RECEIPT_PAID)
                settle(r, PAID, key);
            break;
        }
        default: break;
        }
    }
    for (size_t i = 0; i < r->ended_cnt; i++) settle(r, r->ended[i].paid ? PAID : BACK, r->ended[i].key);
    r->ended_cnt = 0;
    settle_refuted(r);
    return r->no_memory ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu receipts", r->known_cnt) : DSDN_OK;
}

/* What the state owes at the end, and whether that is what is left by the sums. */
static struct sum owed(const struct receipts *r, bool *adds_up)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_receipt];
    const struct sum *x = r->sums;
    struct sum after = {0, 0};
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_receipt_at(s, row)->reward) count(&after, dsdn_receipt_at(s, row)->reward);
    *adds_up = x[BEFORE].units + x[MADE].units == x[PAID].units + x[BACK].units + x[DEDUCTED].units + after.units &&
               x[BEFORE].cnt + x[MADE].cnt == x[PAID].cnt + x[BACK].cnt + x[DEDUCTED].cnt + after.cnt;
    return after;
}

static const char *const names[PARTS] = {[BEFORE] = "owed_before", [MADE] = "made", [SIGNED] = "signed", [PAID] = "paid", [BACK] = "given_back",
                                         [DEDUCTED] = "deducted"};

static const char *const check_names[CHECKS] = {[SIGNATURE] = "signatures", [PROOF] = "proofs"};

/* Nothing is deducted before protocol 3.0.0. */
static int parts(const struct receipts *r)
{
    return dsdn_state_v3(dsdn_engine_state(r->engine)) ? PARTS : DEDUCTED;
}

static void put(struct dsdn_text *t, const char *name, const struct sum *s)
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "count", s->cnt);
    dsdn_text_member_decimal(t, "units", s->units);
    dsdn_text_close(t, '}');
}

void receipts_json(const struct receipts *r, struct dsdn_text *t)
{
    bool adds_up;
    struct sum after = owed(r, &adds_up);
    dsdn_text_key(t, "receipts");
    dsdn_text_open(t, '{');
    for (int i = 0; i < parts(r); i++) put(t, names[i], &r->sums[i]);
    put(t, "owed_after", &after);
    member_bool(t, "adds_up", adds_up);
    for (int i = 0; i < CHECKS; i++) {
        dsdn_text_key(t, check_names[i]);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "good", r->checks[i][true]);
        dsdn_text_member_u64(t, "wrong", r->checks[i][false]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

static void line(struct dsdn_text *t, const char *name, const struct sum *s)
{
    char tokens[CLI_TOKENS_LEN];
    dsdn_text_format(t, "%-13s %s tokens, %s\n", name, cli_tokens_text(s->units, tokens), COUNTED(s->cnt, "receipt", "receipts"));
}

void receipts_lines(const struct receipts *r, struct dsdn_text *t)
{
    static const char *const words[PARTS] = {
        [BEFORE] = "owed before:", [MADE] = "made:", [SIGNED] = "signed:", [PAID] = "paid:", [BACK] = "given back:",
        [DEDUCTED] = "deducted:"};
    bool adds_up;
    struct sum after = owed(r, &adds_up);
    for (int i = 0; i < parts(r); i++) line(t, words[i], &r->sums[i]);
    line(t, "owed after:", &after);
    dsdn_text_format(t, "%-13s %s\n", "receipts:", adds_up ? "the sums add up" : "the sums do NOT add up");
    for (int i = 0; i < CHECKS; i++)
        dsdn_text_format(t, "%-13s %llu valid, %llu invalid and ignored\n", i == PROOF ? "proofs:" : "signatures:",
                         (unsigned long long)r->checks[i][true], (unsigned long long)r->checks[i][false]);
}
