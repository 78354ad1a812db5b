#include "statemachine/engine/engine_internal.h"

#include "log/hash.h"
#include "log/sign.h"
#include "statemachine/approvers.h"
#include "statemachine/engine/choose.h"
#include "statemachine/engine/guard.h"
#include "statemachine/engine/hooks.h"
#include "statemachine/engine/meter.h"
#include "statemachine/engine/prepare_parts.h"
#include "statemachine/engine/reference.h"
#include "statemachine/engine/rule_watch.h"
#include "statemachine/gas.h"
#include "statemachine/ledger.h"
#include "statemachine/rules.h"
#include "statemachine/state/sparse.h"
#include "statemachine/step_fingerprint.h"

#include <assert.h>
#include <stdlib.h>

#define TRANSCRIPT_ENTRY 11u /* event ordinal u64, outcome u8, code u16 */

/* How far ahead of the reducer the memory of an event is asked for: its slots first, then its rows. Distances
 * were measured on 10^6 events (bench/): less leaves misses uncovered, more evicts what was fetched. */
enum { AHEAD_OPS = 40, AHEAD_SLOTS = 24, AHEAD_ROWS = 8 };

/* The same in bundles, for the nonces of their authors. */
enum { AHEAD_NONCE_SLOTS = 8, AHEAD_NONCES = 4 };

#define KEYS_KNOWN 1024u /* of signatures checked while applying: members of quorums and committees */

/* The newest system table that protocol version 1 had. */
enum { FORM_1_LAST = 14 };

/* The system's, then those of the catalogue as it lists them. */
static void list_form_1(struct dsdn_engine *e)
{
    const uint16_t *id = e->catalogue->form_1;
    for (uint32_t i = 0; i < e->table_cnt; i++)
        if (i < DSDN_SYSTEM_TABLES ? e->descs[i]->id <= FORM_1_LAST : !id) e->form_1[e->form_1_cnt++] = (uint8_t)i;
    for (; id && *id; id++)
        for (uint32_t i = DSDN_SYSTEM_TABLES; i < e->table_cnt; i++)
            if (e->descs[i]->id == *id) e->form_1[e->form_1_cnt++] = (uint8_t)i;
}

int dsdn_engine_new(const struct dsdn_catalogue *catalogue, const struct dsdn_engine_options *options,
                    struct dsdn_engine **engine, struct dsdn_error *error)
{
    struct dsdn_engine *e = calloc(1, sizeof *e);
    if (!e) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an engine");
    e->catalogue = e->schema = e->given = catalogue;
    e->is_ledger = catalogue->events && dsdn_is_ledger(catalogue);
    if (options) e->options = *options;
    e->table_cnt = DSDN_SYSTEM_TABLES + catalogue->table_cnt;
    dsdn_catalogue_tables(catalogue, e->descs);
    e->gate_level = -1;
    e->keys = dsdn_key_cache_new(KEYS_KNOWN);
    int rc = e->keys ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an engine");
    if (!rc)
        rc = dsdn_state_init(&e->state, e->descs, e->table_cnt, e->options.hash_seed, e->options.initial_rows,
                             error);
    if (!rc && (e->options.fingerprint || e->options.changes)) rc = dsdn_engine_track(e, error);
    if (!rc) list_form_1(e);
    if (!rc) dsdn_deadlines_list_inserts(e);
    if (rc) {
        dsdn_engine_free(e);
        return rc;
    }
    *engine = e;
    return DSDN_OK;
}

void dsdn_engine_free(struct dsdn_engine *e)
{
    if (!e) return;
    dsdn_guard_free(&e->state);
    dsdn_state_free(&e->state);
    dsdn_key_cache_free(e->keys);
    free(e->transcript);
    free(e->paused);
    free(e->movements.list);
    dsdn_buffer_free(&e->nonce_uses);
    dsdn_changed_rows_free(&e->changed_rows);
    free(e);
}

const struct dsdn_state *dsdn_engine_state(const struct dsdn_engine *e)
{
    return &e->state;
}
struct dsdn_state *dsdn_engine_state_for_restore(struct dsdn_engine *e)
{
    return &e->state;
}
const struct dsdn_catalogue *dsdn_engine_catalogue(const struct dsdn_engine *e)
{
    return e->schema;
}
const struct dsdn_catalogue *dsdn_engine_rules(const struct dsdn_engine *e)
{
    return e->catalogue;
}
const struct dsdn_catalogue *dsdn_engine_books(const struct dsdn_engine *e)
{
    const struct dsdn_catalogue *widest = dsdn_engine_catalogue(e);
    return widest->version > e->catalogue->version ? widest : e->catalogue;
}
uint64_t dsdn_engine_seed(const struct dsdn_engine *e)
{
    return e->state.seed;
}
uint64_t dsdn_engine_applied(const struct dsdn_engine *e)
{
    return e->applied;
}

void dsdn_engine_observe(struct dsdn_engine *e, dsdn_observer *step, void *self)
{
    e->observer = step;
    e->observer_self = self;
}

void dsdn_engine_choose(struct dsdn_engine *e, const struct dsdn_chooser *chooser)
{
    e->chooser = chooser;
}

const struct dsdn_table_desc *const *dsdn_engine_tables(const struct dsdn_engine *e, uint32_t *cnt)
{
    *cnt = e->table_cnt;
    return e->descs;
}

int dsdn_engine_track(struct dsdn_engine *e, struct dsdn_error *error)
{
    e->state.fingerprint = e->options.fingerprint;
    e->state.changes = e->options.fingerprint || e->options.changes;
    for (uint32_t i = 0; i < e->table_cnt; i++) {
        int rc = dsdn_table_track(&e->state.tables[i], error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

void dsdn_engine_seen(struct dsdn_engine *e)
{
    for (uint32_t i = 0; i < e->table_cnt; i++) dsdn_table_unmark(&e->state.tables[i]);
}

/* ---- applying a batch ---- */

static bool revives_deadlines(const struct dsdn_engine *e, uint64_t before, uint64_t after)
{
    return before != after && dsdn_is_strict(e->catalogue, after);
}

/* Room for everything a batch can add, before anything changes.  One call a table: reserving twice is no
 * sum.  The outcomes of `earlier` parts of the batch are still to be counted. */
static int reserve(struct dsdn_engine *e, const struct dsdn_prepared *p, const struct dsdn_tick *tick,
                   uint32_t budget, uint32_t earlier, struct dsdn_error *error)
{
    uint32_t rows[DSDN_STATE_TABLES_MAX];
    size_t need = 32 + 32 + ((size_t)earlier + p->op_cnt) * TRANSCRIPT_ENTRY;
    if (need > e->transcript_cap) {
        uint8_t *grown = realloc(e->transcript, need + need / 4);
        if (!grown)
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the outcomes of %u events", p->op_cnt);
        e->transcript = grown;
        e->transcript_cap = need + need / 4;
    }
    memcpy(rows, p->reserve, e->table_cnt * sizeof *rows);
    rows[dsdn_sys_TABLE_nonce] += p->signed_cnt;
    rows[dsdn_sys_TABLE_parameter] += dsdn_schedules_rows(&e->state);
    rows[dsdn_sys_TABLE_outcome_count] += earlier + p->op_cnt; /* at worst each event is the first of its outcome */
    uint64_t before = dsdn_head(&e->state)->version, after = dsdn_version_at(&e->state, tick);
    dsdn_hook_migration_rows(e->catalogue, &e->state, after, rows);
    if (revives_deadlines(e, before, after)) rows[dsdn_sys_TABLE_deadline] += dsdn_deadlines_kept(&e->state, budget); /* due at once */
    if (after >= DSDN_PROTOCOL(3, 0, 0) && e->catalogue->fees) e->catalogue->fees->rows(&e->state, p->bundle_cnt, p->op_cnt, rows);
    dsdn_deadlines_rows(e, tick, budget, rows);
    int rc = e->options.changes ? dsdn_buffer_reserve(&e->nonce_uses, p->signed_cnt * sizeof(struct dsdn_nonce_use), error) : DSDN_OK;
    for (uint32_t t = 0; !rc && t < e->table_cnt; t++) {
        if (!rows[t]) continue;
        struct dsdn_table *table = &e->state.tables[t];
        uint32_t most = table->desc->most;
        if (most && rows[t] > most) rows[t] = most;
        rc = dsdn_table_make_room(table, rows[t], dsdn_sparse(table->row_end + p->reserve[t], rows[t]), error);
    }
    return rc;
}

struct run {
    struct dsdn_engine *e;
    struct dsdn_prepared *p;
    struct dsdn_context context;
    uint64_t ok;
    uint8_t *transcript;
    const struct dsdn_fees *fees; /* NULL: the batch's version has none */
    bool stepwise;                /* there is an observer or a guard */
    uint32_t ahead; /* first op that the catalogue was not told of yet (events_ahead) */
    uint32_t bundle_cnt;                 /* that have run, in all parts of the batch */
    struct dsdn_reference_run reference; /* of the running bundle */
};

static void refused(struct run *r, uint64_t ordinal, dsdn_outcome outcome)
{
    dsdn_store64(r->transcript, ordinal);
    r->transcript[8] = DSDN_OUTCOME_NUMBER(outcome);
    dsdn_store16(r->transcript + 9, DSDN_OUTCOME_CODE(outcome));
    r->transcript += TRANSCRIPT_ENTRY;
}

/* And the event itself, which was prepared a while ago or on another core.  Reducers seldom read far into a long one. */
__attribute__((always_inline)) static inline void prefetch_slots(const struct dsdn_state *s,
                                                                 const struct dsdn_op *op)
{
    enum { LINE = 64, HEAD = 5 * LINE };
    __builtin_prefetch(op->payload);
    if (op->len > LINE) __builtin_prefetch(op->payload + LINE);
    for (uint32_t at = 2 * LINE; op->len >= HEAD && at < HEAD; at += LINE) __builtin_prefetch(op->payload + at);
    if (op->hint) __builtin_prefetch(op->hint);
    for (uint32_t i = 0; i < op->touches; i++)
        dsdn_table_prefetch_slot(&s->tables[op->table[i]], op->hash[i]);
}

__attribute__((always_inline)) static inline void prefetch_rows(const struct dsdn_state *s,
                                                                const struct dsdn_op *op)
{
    for (uint32_t i = 0; i < op->touches; i++) {
        const struct dsdn_table *t = &s->tables[op->table[i]];
        uint32_t tag = (uint32_t)op->hash[i];
        uint64_t at = tag & t->slot_mask; /* up to a quarter of the keys are in a later slot */
        while (t->slots[at] >> 32 != tag && t->slots[at]) at = (at + 1) & t->slot_mask;
        dsdn_table_prefetch_whole(t, at);
    }
}

/* What prefetching is to the caches, for a state in files: while the thread has to read from the disk, the pages of a whole
 * batch are requested at once, slots first.  Waiting for them one fault at a time would leave the device idle. */
static void read_ahead(struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    uint64_t blocks = dsdn_pages_blocks_read();
    if (blocks == e->blocks_read || !p->op_cnt) return;
    e->blocks_read = blocks;
    for (int rows = 0; rows < 2; rows++)
        for (const struct dsdn_op *op = p->ops; op < p->ops + p->op_cnt; op++)
            for (uint32_t i = 0; i < op->touches; i++) {
                const struct dsdn_table *t = &e->state.tables[op->table[i]];
                uint64_t at = (uint32_t)op->hash[i] & t->slot_mask;
                if (!rows)
                    dsdn_pages_read_ahead(&t->pages[DSDN_PAGES_SLOTS], at * sizeof *t->slots, 1);
                else if (t->slots[at] && t->slots[at] >> 32 == (uint32_t)op->hash[i])
                    dsdn_pages_read_ahead(&t->pages[DSDN_PAGES_ROWS], ((size_t)(uint32_t)t->slots[at] - 1) * t->row_size, t->row_size);
            }
}

/* The author class decides before the feature level. */
static void make_gate(struct dsdn_engine *e, uint8_t level)
{
    const struct dsdn_event_table *events = e->catalogue->events;
    if (e->gate_level == level) return;
    e->gate_level = level;
    for (uint32_t i = 0; i < events->event_cnt && i < DSDN_EVENTS_MAX; i++) {
        const struct dsdn_event_desc *desc = &events->events[i];
        bool disabled = e->catalogue->level && e->catalogue->level(desc->type) > level;
        for (uint8_t kind = DSDN_BUNDLE_AUTHORITY; kind <= DSDN_BUNDLE_POOL; kind++)
            e->gate[kind][i] = !dsdn_author_fits(desc->author, kind) ? DSDN_OUTCOME_NOT_AUTHORISED
                               : disabled                            ? DSDN_OUTCOME_DISABLED
                                                                     : DSDN_OUTCOME_OK;
    }
}

static void tell_ahead(struct run *r, uint32_t from)
{
    uint32_t cnt = r->p->op_cnt - from < DSDN_AHEAD_MAX ? r->p->op_cnt - from : DSDN_AHEAD_MAX;
    if (r->e->catalogue->events_ahead) r->e->catalogue->events_ahead(&r->e->state, r->p->ops + from, cnt);
    r->ahead = from + cnt;
}

/* Events [from, end) of one bundle.  `fixed` is the outcome of all of them when the bundle's author or nonce decided
 * it. */
static void run_ops(struct run *r, const struct dsdn_prepared_bundle *b, uint32_t from, uint32_t end,
                    dsdn_outcome fixed)
{
    struct dsdn_state *s = &r->e->state;
    const struct dsdn_reducer *reducers = r->e->catalogue->reducers;
    const struct dsdn_event_desc *events = r->e->catalogue->events->events;
    const struct dsdn_op *ops = r->p->ops;
    const uint8_t *gate = r->e->gate[b->bundle.kind != DSDN_BUNDLE_AUTHORITY];
    struct dsdn_context *c = &r->context;
    uint32_t all = r->p->op_cnt;
    for (uint32_t i = from; i < end; i++) {
        const struct dsdn_op *op = &ops[i];
        if (i + AHEAD_OPS < all) __builtin_prefetch(op + AHEAD_OPS);
        if (i + AHEAD_SLOTS < all) prefetch_slots(s, op + AHEAD_SLOTS);
        if (i + AHEAD_ROWS < all) prefetch_rows(s, op + AHEAD_ROWS);
        if (i >= r->ahead) tell_ahead(r, i);
        dsdn_outcome outcome = fixed ? fixed : op->left_out ? DSDN_OUTCOME_NOT_AUTHORISED : gate[op->event];
        if (!outcome) {
            c->event = &events[op->event];
            c->event_version = op->version;
            c->payload = op->payload;
            c->payload_len = op->len;
            c->hash = op->hash;
            c->op = op;
            outcome = reducers[op->event].apply(c, op->payload, op->len, op->version);
            if (s->settling) dsdn_state_settle_event(s);
            if (s->movements) outcome = dsdn_guard_check(c, c->event->id, outcome);
            dsdn_moved_by(s, DSDN_CAUSE_EVENT, i);
        }
        r->p->outcomes[i] = outcome;
        if (DSDN_OUTCOME_NUMBER(outcome) == DSDN_OUTCOME_OK) r->ok++;
        else refused(r, c->ordinal, outcome);
        c->ordinal++;
    }
}

/* Authors are known as soon as bundles are, and most bundles are short. */
static void prefetch_nonces(const struct run *r, const struct dsdn_prepared_bundle *b)
{
    const struct dsdn_state *s = &r->e->state;
    const struct dsdn_table *nonces = &s->tables[dsdn_sys_TABLE_nonce];
    const struct dsdn_prepared_bundle *end = r->p->bundles + r->p->bundle_cnt;
    if (end - b > AHEAD_NONCE_SLOTS && b[AHEAD_NONCE_SLOTS].bundle.kind != DSDN_BUNDLE_AUTHORITY)
        dsdn_table_prefetch_slot(nonces, dsdn_key_hash(&s->hash_key, b[AHEAD_NONCE_SLOTS].bundle.author, 32));
    if (end - b > AHEAD_NONCES && b[AHEAD_NONCES].bundle.kind != DSDN_BUNDLE_AUTHORITY)
        dsdn_table_prefetch_row(nonces, dsdn_key_hash(&s->hash_key, b[AHEAD_NONCES].bundle.author, 32));
}

static const uint8_t nobody[32]; /* the author in bundles of the authority, and of deadlines */

/* Only a batch that has a reference reserves a row for one, so other batches are not searched. */
static bool has_reference(const struct run *r, const struct dsdn_bundle *b, const struct dsdn_op *ops)
{
    if (!r->p->reserve[dsdn_sys_TABLE_dsdn_reference]) return false;
    const int event = dsdn_event_find(r->e->catalogue->events, DSDN_TYPE_REFERENCE);
    for (const struct dsdn_op *op = ops; op < ops + b->event_count; op++)
        if (op->event == event && !op->left_out) return true;
    return false;
}

/* What becomes of all events of a signed bundle: OK when its author and nonce are good; then the nonce is used up.
 *
 * A bundle that is refused for its fee keeps its nonce.  The kind is not signed, so a sequencer could otherwise cancel a direct
 * bundle by publishing it as a pool bundle first. */
static dsdn_outcome admit(struct run *r, uint32_t bundle, const struct dsdn_op *ops, bool pays, bool *exempt)
{
    const struct dsdn_bundle *b = &r->p->bundles[bundle].bundle;
    struct dsdn_context *c = &r->context;
    uint32_t row;
    if (dsdn_v2(c)) {
        uint64_t fuel = 0;
        dsdn_outcome known = dsdn_hook_admits(r->e->catalogue, c->state, b->author, &fuel);
        if (fuel) dsdn_meter_admission(c->state, r->p, bundle, fuel);
        if (known && !dsdn_is_approvers_word(c->state, b)) return known;
    }
    dsdn_outcome outcome = dsdn_nonce_judge(c->state, b, c->time_ms, &row);
    const bool is_referenced = !outcome && has_reference(r, b, ops);
    if (is_referenced) outcome = dsdn_reference_admit(c->state, b, &r->reference);
    if (pays && !outcome && b->kind == DSDN_BUNDLE_POOL) {
        outcome = r->fees->charge(c, b, ops, exempt);
        if (c->state->settling) dsdn_state_settle_event(c->state);
    }
    if (outcome != DSDN_OUTCOME_OK) return outcome;
    if (r->e->options.changes) dsdn_nonce_note_use(r->e, bundle, row);
    dsdn_nonce_accept(c->state, b, row);
    if (!is_referenced) return DSDN_OUTCOME_OK;
    return dsdn_reference_accept(c->state, b, r->e->places ? r->e->places[bundle].bundle : r->bundle_cnt, &r->reference);
}

/* The bundle's events have their outcomes, and no rule is open.  A second call does nothing. */
static void conclude_reference(struct run *r, const struct dsdn_prepared_bundle *b)
{
    if (r->reference.row == DSDN_NO_ROW) return;
    dsdn_reference_conclude(&r->e->state, &b->bundle, r->p->outcomes + b->first_op, r->reference.row);
    r->reference.row = DSDN_NO_ROW;
}

void (*dsdn_rule_watcher)(const struct dsdn_rule_call *call);

static void run_step(struct run *r, const struct dsdn_prepared_bundle *b, uint32_t op, dsdn_outcome fixed)
{
    struct dsdn_state *s = &r->e->state;
    if (s->undo && s->undo->lost) return;
    dsdn_guard_begin(&r->context, DSDN_STEP_EVENT, op, NULL);
    DSDN_RULE_BEGINS(.step = DSDN_STEP_EVENT, .context = &r->context, .batch = r->p, .bundle = b, .op = op);
    run_ops(r, b, op, op + 1, fixed);
    dsdn_guard_end(&r->context, r->p->outcomes[op]);
    if (r->e->changed_rows.is_on) dsdn_changed_rows_note(r->e);
    if (op + 1 == b->first_op + b->op_cnt) conclude_reference(r, b); /* so that an observer sees it with its own transaction */
    if (r->e->observer || (s->undo && dsdn_guard_of(s)->undoes)) dsdn_state_settle(s);
    if (r->e->observer) r->e->observer(r->e->observer_self, s, &(struct dsdn_step){DSDN_STEP_EVENT, op, NULL, r->p->outcomes[op]});
}

static bool is_atomic(const struct run *r, const struct dsdn_prepared_bundle *b)
{
    if (!r->e->catalogue->rules) return false;
    for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++)
        if (r->e->catalogue->events->events[r->p->ops[op].event].type == DSDN_TYPE_ATOMIC) return true;
    return false;
}

/* Runs the bundle's events as one rule of the guard, up to the first that is not OK.  Returns that, or the bundle's end. */
static uint32_t try_events(struct run *r, const struct dsdn_prepared_bundle *b)
{
    uint32_t op = b->first_op;
    dsdn_guard_begin(&r->context, DSDN_STEP_EVENT, op, NULL);
    for (; op < b->first_op + b->op_cnt; op++) {
        dsdn_guard_of(&r->e->state)->step.number = op;
        DSDN_RULE_BEGINS(.step = DSDN_STEP_EVENT, .context = &r->context, .batch = r->p, .bundle = b, .op = op);
        run_ops(r, b, op, op + 1, DSDN_OUTCOME_OK);
        dsdn_state_settle(&r->e->state);
        if (DSDN_OUTCOME_NUMBER(r->p->outcomes[op])) break;
    }
    return op;
}

/* An observer must see each event alone, and only what lasts.  So for one, a transaction that has passed runs again. */
static void run_atomic(struct run *r, const struct dsdn_prepared_bundle *b)
{
    const uint64_t ok = r->ok;
    uint8_t *const transcript = r->transcript;
    const uint32_t end = b->first_op + b->op_cnt, rejected = try_events(r, b);
    if (rejected == end && !r->e->observer) {
        dsdn_guard_end(&r->context, DSDN_OUTCOME_OK);
        if (r->e->changed_rows.is_on) dsdn_changed_rows_note(r->e);
        return;
    }
    dsdn_guard_roll_back(&r->context);
    r->ok = ok;
    r->transcript = transcript;
    r->context.ordinal = r->context.bundle_ordinal;
    *dsdn_rule_fuel_owed(&r->context) = 0;
    const dsdn_outcome others = rejected == end ? DSDN_OUTCOME_OK : DSDN_PRECONDITION(DSDN_RULE_UNDONE);
    dsdn_guard_of(&r->e->state)->repeats = true;
    for (uint32_t op = b->first_op; op < end; op++) run_step(r, b, op, op == rejected ? r->p->outcomes[op] : others);
    dsdn_guard_of(&r->e->state)->repeats = false;
}

__attribute__((noinline)) static void run_stepwise(struct run *r, const struct dsdn_prepared_bundle *b, dsdn_outcome fixed)
{
    dsdn_engine_tell(r->e, DSDN_STEP_NONCE, (uint32_t)(b - r->p->bundles), NULL);
    if (!fixed && is_atomic(r, b) && !r->e->state.undo->lost)
        run_atomic(r, b);
    else
        for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++) run_step(r, b, op, fixed);
}

static void skip_removed_events(struct run *r, size_t bundle)
{
    if (r->e->places) r->context.ordinal = dsdn_head(&r->e->state)->event_count + r->e->places[bundle].first_event;
}

static void run_bundle(struct run *r, const struct dsdn_prepared_bundle *b)
{
    struct dsdn_context *c = &r->context;
    const struct dsdn_op *ops = r->p->ops + b->first_op;
    prefetch_nonces(r, b);
    skip_removed_events(r, (size_t)(b - r->p->bundles));
    c->bundle_kind = b->bundle.kind;
    c->bundle_ordinal = c->ordinal;
    c->nonce = b->bundle.nonce;
    c->author = nobody;
    dsdn_outcome fixed = DSDN_OUTCOME_OK;
    const bool pays = r->fees && !(r->e->is_ledger && dsdn_is_approvers_word(c->state, &b->bundle));
    bool exempt = false;
    r->reference.row = DSDN_NO_ROW;
    if (b->bundle.kind != DSDN_BUNDLE_AUTHORITY) {
        c->author = b->bundle.author;
        fixed = admit(r, (uint32_t)(b - r->p->bundles), ops, pays, &exempt);
        dsdn_moved_by(c->state, DSDN_CAUSE_TRANSACTION, (uint32_t)(b - r->p->bundles));
    } else if (dsdn_v3(c) && r->p->batch.header.committee_epoch != dsdn_head(c->state)->authority_epoch &&
               !r->e->catalogue->certified) {
        fixed = DSDN_OUTCOME_NOT_AUTHORISED; /* dismissed earlier in this batch: it must not appoint its successor */
    }
    if (r->stepwise) run_stepwise(r, b, fixed);
    else run_ops(r, b, b->first_op, b->first_op + b->op_cnt, fixed);
    conclude_reference(r, b);
    if (r->e->changed_rows.is_on) dsdn_changed_rows_conclude(r->e, b);
    r->bundle_cnt++;
    if (pays) r->fees->account(c, &b->bundle, ops, r->p->outcomes + b->first_op, exempt);
    dsdn_moved_by(c->state, DSDN_CAUSE_TRANSACTION, (uint32_t)(b - r->p->bundles));
}

static void count_outcome(struct dsdn_state *s, dsdn_outcome outcome, uint64_t cnt)
{
    uint16_t code = DSDN_OUTCOME_CODE(outcome);
    uint8_t key[3] = {DSDN_OUTCOME_NUMBER(outcome), (uint8_t)(code >> 8), (uint8_t)code};
    uint32_t row = dsdn_sys_outcome_count_find(s, key);
    if (row == DSDN_NO_ROW) row = dsdn_sys_outcome_count_insert(s, key);
    dsdn_sys_outcome_count_edit(s, row)->count += cnt;
}

static void count_outcomes(struct run *r, const uint8_t *entries)
{
    if (r->ok) count_outcome(r->context.state, DSDN_OUTCOME_OK, r->ok);
    for (; entries < r->transcript; entries += TRANSCRIPT_ENTRY)
        count_outcome(r->context.state, DSDN_OUTCOME(entries[8], dsdn_load16(entries + 9)), 1);
}

/* The first batch of the next epoch ends the hand-off (docs/rules/committee.md). */
static void change_epoch(struct dsdn_engine *e, const struct dsdn_header *h)
{
    struct dsdn_state *s = &e->state;
    if (dsdn_engine_right(e, h->publisher, h->committee_epoch) != DSDN_RIGHT_ANNOUNCED) return;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(s, 0);
    uint64_t epoch = head->next_epoch;
    memcpy(head->authority, head->next_authority, 32);
    head->authority_epoch = epoch;
    memset(head->next_authority, 0, 32);
    head->next_epoch = head->next_from = 0;
    uint8_t key[8];
    dsdn_store64_be(key, epoch);
    uint32_t row = dsdn_sys_committee_find(s, key);
    if (row != DSDN_NO_ROW) dsdn_sys_committee_edit(s, row)->state = 1;
    dsdn_store64_be(key, epoch - 1);
    row = dsdn_sys_committee_find(s, key);
    if (row != DSDN_NO_ROW) dsdn_sys_committee_edit(s, row)->state = 3;
}

static void write_head(struct run *r)
{
    const struct dsdn_header *h = &r->p->batch.header;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(r->context.state, 0);
    memcpy(r->e->transcript + 32, r->p->batch.hash, 32);
    dsdn_tagged("dsdn/outcomes/1", r->e->transcript, (size_t)(r->transcript - r->e->transcript),
                head->transcript);
    memcpy(head->batch_hash, r->p->batch.hash, 32);
    head->sequence = h->sequence + 1;
    head->time_ms = h->time_ms;
    head->origin_height = h->origin.height;
    head->origin_time = h->origin.time_ms;
    memcpy(head->origin_hash, h->origin.hash, 32);
    head->cursor_height = h->cursor.height;
    head->cursor_index = h->cursor.blob_index;
    head->committee_epoch = h->committee_epoch;
    head->event_count = r->context.ordinal;
}

static void point_context(struct run *r)
{
    struct dsdn_context *c = &r->context;
    c->genesis = r->p->batch.header.genesis;
    c->listed = r->p->listed;
    c->listed_cnt = r->p->listed_cnt;
    c->op_end = r->p->op_cnt ? r->p->ops + r->p->op_cnt : NULL;
}

/* The rest of the context is zero. */
static void begin_context(struct run *r)
{
    struct dsdn_context *c = &r->context;
    const struct dsdn_header *h = &r->p->batch.header;
    const struct dsdn_sys_row_head *head = dsdn_head(&r->e->state);
    c->state = &r->e->state;
    c->time_ms = h->time_ms;
    c->origin = h->origin;
    c->version = head->version;
    c->ordinal = head->event_count;
    c->has_primary = head->has_primary;
    c->reducers = r->e->catalogue->reducers;
    c->keys = r->e->keys;
    c->good = &r->e->good;
    point_context(r);
    c->author = nobody;
    c->bundle_kind = DSDN_BUNDLE_AUTHORITY;
}

/* A story's genesis records no rules, but a WebAssembly module behaves there as it would in its own ledger.
 * Where it replays the native past of a real ledger, it must undo as little as that did. */
static bool undoes(const struct dsdn_engine *e)
{
    const struct dsdn_rules *rules = e->catalogue->rules;
    if (dsdn_rules_recorded(e->catalogue, &e->state)) return true;
    return rules && rules->module.len && (rules->role == DSDN_RULES_TRIAL || !dsdn_head(&e->state)->has_primary);
}

static bool needs_guard(const struct dsdn_engine *e)
{
    return e->catalogue->rules || e->catalogue->bookkeeping || e->catalogue->strict_since || e->state.undo;
}

static void migrate(struct dsdn_engine *e, struct dsdn_context *c, uint64_t before)
{
    if (revives_deadlines(e, before, c->version)) dsdn_deadlines_revive(c->state);
    for (const struct dsdn_migration *m = e->catalogue->migrations; m && m->to; m++) {
        if (!dsdn_migrates(m, before, c->version)) continue;
        dsdn_guard_begin(c, DSDN_STEP_SCHEDULE, 0, NULL);
        DSDN_RULE_BEGINS(.step = DSDN_STEP_SCHEDULE, .context = c);
        dsdn_hook_migrate(e->catalogue, m, c);
        dsdn_guard_end(c, dsdn_guard_check(c, "migration", DSDN_OUTCOME_OK));
        dsdn_moved_by(c->state, DSDN_CAUSE_MIGRATION, 0);
        dsdn_state_settle(c->state);
    }
}

static bool runs_stepwise(const struct dsdn_engine *e)
{
    return dsdn_rule_watcher || e->observer || e->state.undo;
}

/* Runs all that comes before the first bundle that is not forced, and sets *next to that bundle.  *r is zero but for the engine
 * and the batch. */
static int begin_batch(struct run *r, uint32_t *next, struct dsdn_error *error)
{
    struct dsdn_engine *e = r->e;
    struct dsdn_prepared *p = r->p;
    struct dsdn_state *s = &e->state;
    const struct dsdn_header *h = &p->batch.header;
    struct dsdn_tick tick = dsdn_tick_of(s, h);
    uint32_t budget = dsdn_deadline_budget(s, &tick);
    for (uint32_t k = 0; k < AHEAD_OPS && k < p->op_cnt; k++) __builtin_prefetch(&p->ops[k].hint);
    for (uint32_t k = 0; k < AHEAD_NONCE_SLOTS && k < p->bundle_cnt; k++) __builtin_prefetch(&p->bundles[k]);
    int rc = e->is_ledger ? dsdn_rules_adopt(e, s, dsdn_version_at(s, &tick), error) : DSDN_OK;
    if (!rc && e->is_ledger) rc = dsdn_prepare_again(p, e->catalogue, s->seed, error);
    if (!rc) rc = reserve(e, p, &tick, budget, 0, error);
    if (!rc && needs_guard(e)) rc = dsdn_guard_prepare(e, p, dsdn_version_at(s, &tick), error);
    if (rc) return dsdn_error_in(error, h->sequence), rc;
    if (s->changes) dsdn_changes_forget(s);
    e->nonce_uses.len = 0;
    dsdn_changed_rows_begin(e, p);
    if (s->movements)
        e->movements = (struct dsdn_movements){.list = e->movements.list, .cap = e->movements.cap, .blame = e->movements.blame};
    read_ahead(e, p);
    for (uint32_t k = 0; k < AHEAD_SLOTS && k < p->op_cnt; k++) prefetch_slots(s, &p->ops[k]);

    make_gate(e, dsdn_head(s)->feature_level);
    memcpy(e->transcript, dsdn_head(s)->transcript, 32);
    dsdn_direct_charge(e, p, dsdn_version_at(s, &tick));
    change_epoch(e, h);
    uint64_t silence = (uint64_t)DSDN_SETTING(s, liveness_timeout_ms) / 4;
    uint64_t version_before = dsdn_head(s)->version;
    dsdn_schedules_run(s, &tick);
    if (tick.outage_ms != dsdn_head(s)->outage_ms) dsdn_sys_head_edit(s, 0)->outage_ms = tick.outage_ms;
    bool version_2 = dsdn_head(s)->version >= DSDN_PROTOCOL(2, 0, 0) && dsdn_head(s)->version < DSDN_PROTOCOL(3, 0, 0);
    if (version_2 && h->time_ms - dsdn_head(s)->time_ms >= silence)
        dsdn_sys_head_edit(s, 0)->resumed_ms = h->time_ms; /* nobody could be heard meanwhile */
    r->transcript = e->transcript + 64;
    r->stepwise = runs_stepwise(e);
    if (s->undo) dsdn_guard_of(s)->undoes = undoes(e);
    begin_context(r);
    if (dsdn_v3(&r->context)) r->fees = e->catalogue->fees;
    migrate(e, &r->context, version_before);
    dsdn_engine_tell(e, DSDN_STEP_SCHEDULE, 0, NULL);
    uint32_t i = 0;
    for (uint32_t k = 0; k < AHEAD_ROWS && k < p->op_cnt; k++) prefetch_rows(s, &p->ops[k]);
    for (; i < p->bundle_cnt && p->bundles[i].bundle.kind == DSDN_BUNDLE_DIRECT; i++)
        run_bundle(r, &p->bundles[i]);
    r->context.author = nobody; /* whatever bundle came before: none of it is seen by deadlines */
    r->context.bundle_kind = DSDN_BUNDLE_AUTHORITY;
    r->context.nonce = 0;
    r->context.op = NULL;
    dsdn_state_settle(s);
    dsdn_deadlines_drain(e, &r->context, &tick, budget);
    *next = i;
    return DSDN_OK;
}

/* The bundle after those up to *next, or the chooser's.  NULL: there is no more. */
static const struct dsdn_prepared_bundle *next_bundle(const struct run *r, uint32_t *next)
{
    const struct dsdn_chooser *chooser = r->e->chooser;
    if (chooser) return chooser->next(chooser->self, &r->e->state, r->p);
    return *next < r->p->bundle_cnt ? &r->p->bundles[(*next)++] : NULL;
}

static int end_batch(struct run *r, struct dsdn_error *error)
{
    struct dsdn_engine *e = r->e;
    struct dsdn_state *s = &e->state;
    skip_removed_events(r, r->p->bundle_cnt);
    e->places = NULL;
    DSDN_RULE_BEGINS(.step = DSDN_STEP_HEAD);
    const int rc = s->undo ? dsdn_guard_status(s, error) : DSDN_OK;
    if (rc) return dsdn_error_in(error, r->p->batch.header.sequence), rc;
    count_outcomes(r, e->transcript + 64);
    write_head(r);
    dsdn_state_settle(s);
    dsdn_engine_tell(e, DSDN_STEP_HEAD, 0, NULL);
    e->applied += r->ok;
    if (e->options.fingerprint) e->fingerprint_known = dsdn_fingerprint_batch(s, e->fingerprint);
    return DSDN_OK;
}

int dsdn_engine_apply(struct dsdn_engine *e, struct dsdn_prepared *p, struct dsdn_error *error)
{
    struct run r = {.e = e, .p = p};
    uint32_t next;
    assert(!e->paused);
    const int rc = begin_batch(&r, &next, error);
    if (rc) return rc;
    for (const struct dsdn_prepared_bundle *b; (b = next_bundle(&r, &next));) run_bundle(&r, b);
    return end_batch(&r, error);
}

/* ---- a batch in parts ---- */

static void add_to_load(const struct run *r, const struct dsdn_prepared_bundle *b)
{
    struct dsdn_batch_load *load = &r->e->load;
    load->bytes += DSDN_BUNDLE_LEN + (size_t)b->bundle.events_len;
    load->bundles++;
    if (b->bundle.kind != DSDN_BUNDLE_POOL) return;
    load->pool_bundles++;
    load->pool_events += b->op_cnt;
    load->pool_gas += dsdn_weigh(r->p->catalogue->reducers, &b->bundle, r->p->ops + b->first_op).gas;
}

/* Reads need the indexes, and must not see the rows of a rule that was abandoned. */
static int pause_batch(struct run *r, struct dsdn_error *error)
{
    DSDN_RULE_BEGINS(.step = DSDN_STEP_HEAD);
    r->p = NULL;
    const int rc = dsdn_guard_status(&r->e->state, error);
    if (!rc) dsdn_state_settle(&r->e->state);
    return rc;
}

int dsdn_engine_open(struct dsdn_engine *e, struct dsdn_prepared *forced, struct dsdn_error *error)
{
    uint32_t next;
    assert(!e->paused && !e->places);
    struct run *r = e->paused = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an open batch");
    r->e = e;
    r->p = forced;
    const int rc = begin_batch(r, &next, error);
    if (rc) return rc;
    assert(next == forced->bundle_cnt);
    e->load = (struct dsdn_batch_load){0};
    for (uint32_t i = 0; i < next; i++) add_to_load(r, &forced->bundles[i]);
    return pause_batch(r, error);
}

int dsdn_engine_continue(struct dsdn_engine *e, struct dsdn_prepared *part, struct dsdn_error *error)
{
    struct run *r = e->paused;
    assert(r && part->catalogue->reducers == e->catalogue->reducers && part->batch.header.time_ms == r->context.time_ms);
    const struct dsdn_tick tick = dsdn_tick_of(&e->state, &part->batch.header);
    const size_t transcript_len = (size_t)(r->transcript - e->transcript);
    const uint32_t refused_cnt = (uint32_t)((transcript_len - 64) / TRANSCRIPT_ENTRY);
    int rc = reserve(e, part, &tick, 0, refused_cnt + (r->ok != 0), error);
    if (!rc && e->state.undo) rc = dsdn_meter_reset(&e->state, part, error);
    if (rc) return rc;
    e->nonce_uses.len = 0;
    dsdn_changed_rows_begin(e, part);
    r->p = part;
    r->transcript = e->transcript + transcript_len;
    r->stepwise = runs_stepwise(e);
    r->ahead = 0;
    point_context(r);
    memset(r->context.carried, 0, sizeof r->context.carried); /* both may describe the events of the last part */
    memset(r->context.looked, 0, sizeof r->context.looked);
    uint32_t next = 0;
    for (const struct dsdn_prepared_bundle *b; (b = next_bundle(r, &next));) {
        run_bundle(r, b);
        add_to_load(r, b);
    }
    return pause_batch(r, error);
}

int dsdn_engine_close(struct dsdn_engine *e, struct dsdn_prepared *whole, struct dsdn_error *error)
{
    struct run *r = e->paused;
    const struct dsdn_header *h = &whole->batch.header;
    assert(r && h->time_ms == r->context.time_ms && h->origin.height == r->context.origin.height);
    assert(h->bundle_count == e->load.bundles && h->body_len == e->load.bytes);
    r->p = whole;
    const int rc = end_batch(r, error);
    e->paused = NULL;
    free(r);
    return rc;
}

const struct dsdn_batch_load *dsdn_engine_load(const struct dsdn_engine *e)
{
    return e->paused ? &e->load : NULL;
}

int dsdn_engine_changes(const struct dsdn_engine *e, const struct dsdn_old_value **rows, uint32_t *cnt,
                        struct dsdn_error *error)
{
    if (!e->options.changes || e->state.failed)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the changes of a batch, or none were asked for");
    *rows = e->state.old_values;
    *cnt = e->state.old_cnt;
    return DSDN_OK;
}

void dsdn_engine_forget_changes(struct dsdn_engine *e)
{
    dsdn_changes_forget(&e->state);
}

int dsdn_engine_fingerprint(const struct dsdn_engine *e, uint8_t out[32], struct dsdn_error *error)
{
    if (!e->fingerprint_known)
        return dsdn_fail(error, DSDN_E_NO_MEMORY,
                         "no memory for the row-change hash of a batch, or none was asked for");
    memcpy(out, e->fingerprint, 32);
    return DSDN_OK;
}

int dsdn_engine_step_fingerprint(struct dsdn_engine *e, uint8_t out[32], struct dsdn_error *error)
{
    bool known = dsdn_fingerprint_batch(&e->state, out);
    dsdn_changes_forget(&e->state);
    return known ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the row-change hash of an event");
}
