/* record.c: writes each applied batch into the index, and finds batches in it. */
#include "views/explorer/files.h"

#include "log/kind.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/economy/queries.h"
#include "roles/gas/queries.h"
#include "roles/market/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "views/tiers/level.h"

#include <stdlib.h>

static const struct series batches = {.kind = SERIES_BATCH}, costs = {.kind = SERIES_COST};

/* If the log begins at a checkpoint, it does not have the submissions of these. */
static void record_earlier_workloads(struct explorer *e)
{
    const struct dsdn_table *workloads = &e->state->tables[dsdn_TABLE_workload];
    for (uint32_t row = 0; row < workloads->row_end; row++)
        if (dsdn_table_live(workloads, row)) index_add(e->index, INDEX_WORKLOAD, dsdn_workload_at(e->state, row)->workload, 0);
}

int explorer_new(const struct explorer_options *options, struct dsdn_engine *engine, struct explorer **explorer, struct dsdn_error *error)
{
    struct explorer *e = *explorer = calloc(1, sizeof *e);
    if (!e) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the explorer");
    e->options = *options;
    e->engine = engine;
    e->state = dsdn_engine_state(engine);
    e->log_only = dsdn_engine_catalogue(engine)->loaded;
    e->first = dsdn_head(e->state)->sequence;
    int rc = index_open(options->directory, INDEX_RUN_WRITES, &e->index, error);
    if (rc) {
        free(e);
        *explorer = NULL;
        return rc;
    }
    if (e->log_only) return DSDN_OK;
    record_earlier_workloads(e);
    rewards_begin(e);
    return DSDN_OK;
}

void explorer_free(struct explorer *e)
{
    if (!e) return;
    index_close(e->index);
    dsdn_buffer_free(&e->nodes);
    dsdn_buffer_free(&e->files);
    dsdn_buffer_free(&e->chunks);
    tier_meter_free(e->tiers);
    free(e);
}

/* ---- events ---- */

void proposal_subject(uint64_t number, uint8_t id[32])
{
    memset(id, 0, 32);
    memcpy(id, "proposal", 8);
    dsdn_store64_be(id + 24, number);
}

/* The object that a hash field names, directly or by one of its chunks; DSDN_NO_ROW if there is none. */
static uint32_t object_named(const struct explorer *e, const char *field, const uint8_t author[32], const uint8_t hash[32])
{
    if (strcmp(field, "module") == 0 || strcmp(field, "input") == 0 || strcmp(field, "store") == 0) return dsdn_object_find(e->state, hash);
    bool either = strcmp(field, "target") == 0;
    uint32_t object = either || strcmp(field, "object") == 0 ? dsdn_query_object(e->state, author, hash) : DSDN_NO_ROW;
    return object == DSDN_NO_ROW && (either || strcmp(field, "chunk") == 0) ? e->chunk_object : object;
}

static void record_hash(struct explorer *e, const struct dsdn_op *op, const char *field, const uint8_t hash[32], uint64_t ordinal)
{
    const uint8_t *author = op->author;
    uint8_t key[32];
    if (strcmp(field, "quote") == 0 || strcmp(field, "contract") == 0 || strcmp(field, "model") == 0 ||
        (strcmp(field, "workload") == 0 && op->event != dsdn_EVENT_workload_submitted)) {
        index_add(e->index, INDEX_EVENTS, hash, ordinal);
    } else if (op->event == dsdn_EVENT_model_published && strcmp(field, "id") == 0) {
        dsdn_model_key(author, hash, key);
        index_add(e->index, INDEX_EVENTS, key, ordinal);
    } else if (op->event == dsdn_EVENT_offer_posted || op->event == dsdn_EVENT_order_posted) {
        dsdn_quote_key(author, hash, key);
        index_add(e->index, INDEX_EVENTS, key, ordinal);
    } else if (strcmp(field, "workload") != 0) {
        uint32_t object = object_named(e, field, author, hash);
        if (object != DSDN_NO_ROW) index_add(e->index, INDEX_EVENTS, dsdn_object_at(e->state, object)->object, ordinal);
    } else if (e->batch->outcomes[ordinal - e->last.first_event] == DSDN_OUTCOME_OK) {
        dsdn_work_key(author, hash, key);
        index_add(e->index, INDEX_WORKLOAD, key, ordinal);
        index_add(e->index, INDEX_EVENTS, key, ordinal);
    }
}

/* An event is indexed under its author, and under each key, file, workload, proposal and entry of the market that a field of its payload names. */
static void record_event(struct explorer *e, const struct dsdn_op *op, const uint8_t author[32], uint64_t ordinal)
{
    const struct dsdn_event_desc *desc = &dsdn_engine_catalogue(e->engine)->events->events[op->event];
    union dsdn_decoded event;
    uint8_t subject[32];
    uint64_t number;
    if (!dsdn_zero32(author)) index_add(e->index, INDEX_EVENTS, author, ordinal);
    if (dsdn_event_decode(desc, op->version, op->payload, op->len, &event, NULL)) return;
    for (const struct dsdn_field *f = dsdn_event_fields(desc); f->name; f++) {
        if (f->since > op->version) continue;
        if (f->kind == DSDN_K_id || f->kind == DSDN_K_addr || f->kind == DSDN_K_opt_id ||
            (e->log_only && (f->kind == DSDN_K_hash || f->kind == DSDN_K_opt_hash))) {
            const uint8_t *id = dsdn_field_pointer(f, &event);
            if (id && !dsdn_zero32(id) && !dsdn_equal32(id, author)) index_add(e->index, INDEX_EVENTS, id, ordinal);
        } else if (f->kind == DSDN_K_hash || (f->kind == DSDN_K_opt_hash && op->event == dsdn_EVENT_workload_submitted && dsdn_field_pointer(f, &event))) {
            record_hash(e, op, f->name, dsdn_field_pointer(f, &event), ordinal);
        } else if (f->kind == DSDN_K_u64 && strcmp(f->name, "proposal") == 0 && dsdn_field_number(f, &event, &number)) {
            proposal_subject(number, subject);
            index_add(e->index, INDEX_EVENTS, subject, ordinal);
        }
    }
}

/* A transaction can be published again after it has run.  Its ID then keeps leading to the place where it ran. */
static void record_transaction(struct explorer *e, const struct dsdn_prepared_bundle *b)
{
    uint8_t id[32];
    uint64_t known;
    dsdn_bundle_message(e->batch->batch.header.genesis, &b->bundle, id);
    dsdn_outcome outcome = e->batch->outcomes[b->first_op];
    bool repeated = outcome == DSDN_OUTCOME_DUPLICATE || outcome == DSDN_OUTCOME_STALE;
    if (!repeated || !index_values(e->index, INDEX_TRANSACTION, id, UINT64_MAX, &known, 1))
        index_add(e->index, INDEX_TRANSACTION, id, e->last.first_event + b->first_op);
}

static void record_bundles(struct explorer *e)
{
    const struct dsdn_prepared *p = e->batch;
    for (const struct dsdn_prepared_bundle *b = p->bundles; b && b < p->bundles + p->bundle_cnt; b++) {
        if (b->bundle.kind != DSDN_BUNDLE_AUTHORITY) record_transaction(e, b);
        for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++) e->last.rejected += p->outcomes[op] != DSDN_OUTCOME_OK;
    }
}

/* ---- while the batch is applied ---- */

static void record_cost(struct explorer *e, const struct dsdn_prepared_bundle *b)
{
    struct cost_record cost = {e->gas_fee, (int64_t)(dsdn_chain_balance(e->state, b->bundle.author) - e->balance)};
    if (cost.gas_fee || cost.balance_change) series_put(e->index, &costs, e->last.first_event + b->first_op, &cost, sizeof cost);
}

/* An event may remove the chunk that it names, so the chunk's object is noted before.  A chunk is always the first field. */
static void note_chunk(struct explorer *e, const struct dsdn_op *op)
{
    uint32_t chunk = op->len < 32 ? DSDN_NO_ROW : dsdn_chunk_find(e->state, op->payload);
    e->chunk_object = chunk == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_chunk_at(e->state, chunk)->object;
}

/* The log does not say what a transaction paid, so it is taken from the state before and after each step. */
static void on_step(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct explorer *e = self;
    uint64_t fees_before = e->fees;
    e->fees = dsdn_fee_totals(s).fees;
    cause_note(e, step);
    if (step->kind != DSDN_STEP_NONCE && step->kind != DSDN_STEP_EVENT) return;
    if (step->kind == DSDN_STEP_NONCE) e->bundle = step->number;
    const struct dsdn_prepared_bundle *b = &e->batch->bundles[e->bundle];
    uint32_t next = step->kind == DSDN_STEP_NONCE ? b->first_op : step->number + 1;
    if (step->kind == DSDN_STEP_EVENT) {
        const struct dsdn_op *op = &e->batch->ops[step->number];
        /* These would double the length of a history. */
        bool is_envelope = (op->event == dsdn_EVENT_fee_offered || op->event == dsdn_EVENT_reference_given) && b->op_cnt > 1;
        if (!is_envelope) record_event(e, op, b->bundle.author, e->last.first_event + step->number);
        movement_after(e, b->bundle.author, e->last.first_event + step->number);
    }
    if (next < b->first_op + b->op_cnt) {
        note_chunk(e, &e->batch->ops[next]);
        movement_before(e, &e->batch->ops[next], b->bundle.author);
    }
    if (b->bundle.kind == DSDN_BUNDLE_AUTHORITY) return;
    if (step->kind == DSDN_STEP_NONCE) {
        e->gas_fee = e->fees - fees_before;
        e->last.gas_fees += e->gas_fee;
        e->balance = dsdn_chain_balance(s, b->bundle.author);
    } else {
        rewards_after(e);
    }
    if (next < b->first_op + b->op_cnt)
        rewards_before(e, &e->batch->ops[next]);
    else
        record_cost(e, b);
}

/* ---- rows ---- */

/* Accounts are never removed, so the new ones are at the end. */
static void record_new_accounts(struct explorer *e)
{
    const struct dsdn_state *s = e->state;
    for (; e->accounts < s->tables[dsdn_TABLE_account].row_end; e->accounts++)
        index_add(e->index, INDEX_ACCOUNT, dsdn_account_at(s, e->accounts)->account, e->accounts);
}

/* What a node contributes to the figures of a batch record. */
struct node_seen {
    uint64_t stored;
    uint32_t active, quarantined;
};

static int count_nodes(struct explorer *e, struct dsdn_error *error)
{
    const struct dsdn_table *nodes = &e->state->tables[dsdn_TABLE_node];
    static const struct node_seen unseen;
    while (e->nodes.len < nodes->row_end * sizeof unseen) {
        int rc = dsdn_buffer_add(&e->nodes, (const uint8_t *)&unseen, sizeof unseen, error);
        if (rc) return rc;
    }
    for (uint32_t i = 0; i < nodes->dirty_cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(e->state, nodes->dirty_rows[i]);
        struct node_seen *before = (struct node_seen *)(void *)e->nodes.bytes + nodes->dirty_rows[i];
        bool stores = n->role == DSDN_NODE_ROLE_STORAGE;
        struct node_seen now = {n->used_bytes, stores && n->status == DSDN_NODE_ACTIVE, stores && n->status == DSDN_NODE_QUARANTINED};
        e->last.stored += now.stored - before->stored;
        e->last.nodes_active += now.active - before->active;
        e->last.nodes_quarantined += now.quarantined - before->quarantined;
        *before = now;
    }
    return DSDN_OK;
}

static void count_tokens(struct explorer *e)
{
    uint32_t row = dsdn_supply_find(e->state, "");
    dsdn_token_price(e->state, &e->last.price);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_supply *supply = dsdn_supply_at(e->state, row);
    e->last.issued = supply->issued;
    e->last.bonded = supply->staked + supply->delegated;
    e->last.treasury = supply->treasury;
}

/* ---- a batch ---- */

static void begin_record(struct explorer *e, const struct dsdn_prepared *p)
{
    struct batch_record *b = &e->last;
    memcpy(b->hash, p->batch.hash, 32);
    b->time_ms = p->batch.header.time_ms;
    b->height = p->batch.header.origin.height;
    b->first_event = dsdn_head(e->state)->event_count;
    b->first_transaction += b->transactions;
    b->first_rejected += b->rejected;
    b->transactions = p->bundle_cnt;
    b->events = p->op_cnt;
    b->bytes = (uint32_t)p->batch.len;
    b->rejected = 0;
    b->gas_fees = 0;

    uint64_t length = (uint64_t)DSDN_SETTING(e->state, validator_epoch_ms), start = length ? b->time_ms / length * length : b->time_ms;
    if (start > e->epoch_ms) e->epoch_ms = start;
}

int explorer_apply(struct explorer *e, struct dsdn_prepared *batch, struct dsdn_error *error)
{
    const struct batch_record before = e->last;
    if (!e->log_only && tiers_before(e, batch->batch.header.time_ms, error)) return DSDN_E_NO_MEMORY;
    begin_record(e, batch);
    e->batch = batch;
    if (!e->log_only) {
        e->fees = dsdn_fee_totals(e->state).fees;
        dsdn_engine_observe(e->engine, on_step, e);
        dsdn_engine_record_blame(e->engine, &e->blame);
    }
    int rc = dsdn_engine_apply(e->engine, batch, error);
    dsdn_engine_observe(e->engine, NULL, NULL);
    if (!e->log_only) dsdn_engine_record_blame(e->engine, NULL);
    if (rc) {
        e->last = before;
        return rc;
    }
    record_bundles(e);
    if (e->log_only) {
        for (uint32_t op = 0; op < batch->op_cnt; op++) record_event(e, &batch->ops[op], batch->ops[op].author, e->last.first_event + op);
    } else {
        record_new_accounts(e);
        rewards_batch(e);
        count_tokens(e);
        rc = count_nodes(e, error);
        if (!rc) rc = files_record(e, error);
        if (!rc) rc = tiers_after(e, error);
    }
    index_add(e->index, INDEX_BATCH, batch->batch.hash, batch->batch.header.sequence);
    series_put(e->index, &batches, batch->batch.header.sequence, &e->last, sizeof e->last);
    return rc;
}

/* ---- finding batches ---- */

bool batch_at(struct explorer *e, uint64_t sequence, struct batch_record *record)
{
    uint64_t at = sequence;
    return series_floor(e->index, &batches, &at, record, sizeof *record) && at == sequence;
}

/* Finds the last batch in which the ascending member at this offset is at most `value`. */
static bool batch_where(struct explorer *e, size_t offset, uint64_t value, uint64_t *sequence, struct batch_record *record)
{
    uint64_t low = e->first, high = dsdn_head(e->state)->sequence;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (!batch_at(e, middle, record)) return false;
        if (dsdn_load64((const uint8_t *)record + offset) <= value)
            low = middle + 1;
        else
            high = middle;
    }
    *sequence = low - 1;
    return low > e->first && batch_at(e, *sequence, record);
}

bool batch_of_event(struct explorer *e, uint64_t ordinal, uint64_t *sequence, struct batch_record *record)
{
    return batch_where(e, offsetof(struct batch_record, first_event), ordinal, sequence, record) &&
           ordinal - record->first_event < record->events;
}

bool batch_at_time(struct explorer *e, uint64_t time_ms, struct batch_record *record)
{
    uint64_t sequence;
    return batch_where(e, offsetof(struct batch_record, time_ms), time_ms, &sequence, record);
}
