/* log.c: batches, transactions and events. */
#include "views/explorer/private.h"

#include "statemachine/gas.h"
#include "views/words/summary.h"

/* A page ends early once it has read READ_BUDGET bytes of the log or written TEXT_BUDGET bytes.  Lists leave out long payloads. */
enum { READ_BUDGET = 8 << 20, TEXT_BUDGET = 1 << 20, LISTED_PAYLOAD_MAX = 2048 };

/* A batch that has been read from the log. */
struct loaded {
    const struct dsdn_prepared *p; /* NULL: none yet */
    struct batch_record record;
    uint64_t sequence;
    uint64_t bytes_read; /* by all loads into this struct */
    const uint8_t *subject; /* whose history is being written, or NULL */
};

static int load_batch(struct reply *r, struct loaded *b, uint64_t sequence)
{
    if (!batch_at(r->e, sequence, &b->record))
        return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "this server does not have batch %llu", (unsigned long long)sequence);
    b->sequence = sequence;
    b->bytes_read += b->record.bytes;
    int rc = r->e->options.read(r->e->options.self, sequence, &b->p, r->error);
    if (!rc && !dsdn_equal32(b->p->batch.hash, b->record.hash)) rc = dsdn_fail(r->error, DSDN_E_AGAIN, "the log was rolled back; try again");
    return rc;
}

/* Loads the batch of an event, unless it is loaded, and sets *op to the event's number in it. */
static int load_event(struct reply *r, struct loaded *b, uint64_t ordinal, uint32_t *op)
{
    uint64_t sequence;
    int rc = DSDN_OK;
    if (!b->p || ordinal < b->record.first_event || ordinal - b->record.first_event >= b->record.events)
        rc = batch_of_event(r->e, ordinal, &sequence, &b->record) ? load_batch(r, b, sequence)
                                                                  : dsdn_fail(r->error, DSDN_E_NOT_FOUND, "this server does not have that event");
    *op = (uint32_t)(ordinal - b->record.first_event);
    return rc;
}

static const struct dsdn_prepared_bundle *bundle_of(const struct loaded *b, uint32_t op)
{
    uint32_t bundle, index;
    dsdn_prepared_position(b->p, op, &bundle, &index);
    return &b->p->bundles[bundle];
}

/* ---- events ---- */

/* Transactions of the sequencer have no ID. */
static void put_transaction_id(struct dsdn_text *t, const char *key, const struct loaded *b, const struct dsdn_bundle *bundle)
{
    uint8_t id[32];
    dsdn_text_key(t, key);
    if (bundle->kind == DSDN_BUNDLE_AUTHORITY) {
        dsdn_text_null(t);
        return;
    }
    dsdn_bundle_message(b->p->batch.header.genesis, bundle, id);
    dsdn_text_hex(t, id, 32);
}

static int put_event_members(struct reply *r, const struct loaded *b, uint32_t op, bool listed)
{
    const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(r->e->engine);
    struct shown event;
    int rc = DSDN_OK;
    event_show(&event, catalogue, b->p, op, b->record.first_event);
    if (listed && event.seen.len > LISTED_PAYLOAD_MAX)
        event_place_json(r->t, &event);
    else
        rc = event_json(r->t, &event, r->error);
    dsdn_text_member_string(r->t, "meaning", event_meaning(catalogue, b->p->outcomes[op]));
    if (!listed) dsdn_text_member_string(r->t, "description", event.desc->doc);
    if (!listed) put_cause(r, event.ordinal, b->p->outcomes[op]);
    struct movement moved = movement_of(r->e, event.ordinal);
    summary_write(r->t, &event, &(struct summary_context){r->s, b->subject, moved.reward});
    if (b->subject) put_signed(r->t, "balance_change", dsdn_equal32(b->subject, event.seen.author) ? moved.author : moved.payee);
    return rc;
}

static int put_event_with_transaction(struct reply *r, struct loaded *b, uint64_t ordinal, bool listed)
{
    uint32_t op;
    int rc = load_event(r, b, ordinal, &op);
    if (rc) return rc;
    const struct dsdn_bundle *bundle = &bundle_of(b, op)->bundle;
    dsdn_text_open(r->t, '{');
    put_transaction_id(r->t, "transaction", b, bundle);
    if (bundle->kind != DSDN_BUNDLE_AUTHORITY) b->bytes_read += bundle->events_len; /* they were hashed */
    rc = put_event_members(r, b, op, listed);
    dsdn_text_close(r->t, '}');
    return rc;
}

int put_event(struct reply *r, uint64_t ordinal)
{
    return put_event_with_transaction(r, &(struct loaded){0}, ordinal, false);
}

int put_history(struct reply *r, const uint8_t id[32])
{
    uint64_t ordinals[PAGE_ITEMS + 1];
    uint32_t cnt = index_values(r->e->index, INDEX_EVENTS, id, cursor_or(r, UINT64_MAX), ordinals, PAGE_ITEMS + 1), i = 0;
    struct loaded b = {.subject = id};
    int rc = DSDN_OK;
    open_member(r->t, "history", '{');
    open_member(r->t, "list", '[');
    for (; !rc && i < cnt && i < PAGE_ITEMS && b.bytes_read < READ_BUDGET; i++) rc = put_event_with_transaction(r, &b, ordinals[i], true);
    close_page(r->t, i < cnt, i ? ordinals[i - 1] : 0);
    dsdn_text_close(r->t, '}');
    return rc;
}

int route_history(struct reply *r)
{
    return put_history(r, r->id);
}

/* ---- transactions ---- */

static void put_transaction_members(struct reply *r, const struct loaded *b, const struct dsdn_prepared_bundle *bundle)
{
    static const char *const kinds[] = {"sequencer", "pool", "direct"};
    struct dsdn_text *t = r->t;
    struct cost_record cost;
    uint64_t ordinal = b->record.first_event + bundle->first_op, at = ordinal;
    uint32_t rejected = 0;
    if (!series_floor(r->e->index, &(struct series){.kind = SERIES_COST}, &at, &cost, sizeof cost) || at != ordinal) cost = (struct cost_record){0};
    for (uint32_t i = 0; i < bundle->op_cnt; i++) rejected += b->p->outcomes[bundle->first_op + i] != DSDN_OUTCOME_OK;
    put_transaction_id(t, "id", b, &bundle->bundle);
    dsdn_text_member_u64(t, "sequence", b->sequence);
    dsdn_text_member_u64(t, "bundle", (uint64_t)(bundle - b->p->bundles));
    dsdn_text_member_u64(t, "time_ms", b->record.time_ms);
    dsdn_text_member_string(t, "kind", kinds[bundle->bundle.kind]);
    dsdn_text_member_hex(t, "author", bundle->bundle.kind == DSDN_BUNDLE_AUTHORITY ? b->p->batch.header.publisher : bundle->bundle.author, 32);
    dsdn_text_member_u64(t, "event_count", bundle->op_cnt);
    dsdn_text_member_u64(t, "rejected", rejected);
    dsdn_text_member_decimal(t, "gas_fee", cost.gas_fee);
    put_signed(t, "balance_change", cost.balance_change);
}

/* A list shows one event of each transaction: the first that is not its fee offer. */
static int put_listed_transaction(struct reply *r, const struct loaded *b, const struct dsdn_prepared_bundle *bundle)
{
    bool offer = !r->e->log_only && bundle->op_cnt > 1 && b->p->ops[bundle->first_op].event == dsdn_EVENT_fee_offered;
    dsdn_text_open(r->t, '{');
    put_transaction_members(r, b, bundle);
    open_member(r->t, "event", '{');
    int rc = put_event_members(r, b, bundle->first_op + offer, true);
    dsdn_text_close(r->t, '}');
    dsdn_text_close(r->t, '}');
    return rc;
}

/* The cursor is an event ordinal: the page starts with the transaction of the event before it. */
int route_transactions(struct reply *r)
{
    struct batch_record oldest;
    struct loaded b = {0};
    uint64_t end = dsdn_head(r->s)->event_count, before = cursor_or(r, end) < end ? r->query->cursor : end;
    uint64_t first = batch_at(r->e, r->e->first, &oldest) ? oldest.first_event : end;
    int rc = DSDN_OK;
    dsdn_text_member_u64(r->t, "count", r->e->last.first_transaction + r->e->last.transactions);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0, op; !rc && before > first && cnt < PAGE_ITEMS && b.bytes_read < READ_BUDGET; cnt++) {
        if ((rc = load_event(r, &b, before - 1, &op))) break;
        const struct dsdn_prepared_bundle *bundle = bundle_of(&b, op);
        before = b.record.first_event + bundle->first_op;
        rc = put_listed_transaction(r, &b, bundle);
    }
    close_page(r->t, before > first, before);
    return rc;
}

/* Loads the transaction that the query names by its ID or as BATCH.NUMBER, and sets *op to its first event. */
static int load_transaction(struct reply *r, struct loaded *b, uint32_t *op)
{
    char text[EXPLORER_TEXT_MAX];
    uint8_t id[32];
    uint64_t sequence, number;
    memcpy(text, r->query->text, sizeof text);
    if (strlen(text) == 64 && dsdn_hex_decode(text, 32, id))
        return index_values(r->e->index, INDEX_TRANSACTION, id, UINT64_MAX, &number, 1)
                   ? load_event(r, b, number, op)
                   : dsdn_fail(r->error, DSDN_E_NOT_FOUND, "no transaction with this ID is in the log; it may not have been published yet");
    char *dot = strchr(text, '.');
    if (dot) *dot = 0;
    if (!dot || !parse_decimal(text, &sequence) || !parse_decimal(dot + 1, &number))
        return dsdn_fail(r->error, DSDN_E_USAGE, "id must be 64 hex digits, or a place such as 12.0");
    int rc = load_batch(r, b, sequence);
    if (rc) return rc;
    if (number >= b->p->bundle_cnt) return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "the batch has no transaction with this number");
    *op = b->p->bundles[number].first_op;
    return DSDN_OK;
}

int route_transaction(struct reply *r)
{
    struct loaded b = {0};
    uint32_t op = 0;
    int rc = load_transaction(r, &b, &op);
    if (rc) return rc;
    const struct dsdn_prepared_bundle *bundle = bundle_of(&b, op);
    struct dsdn_weight weight = dsdn_weigh(dsdn_engine_catalogue(r->e->engine)->reducers, &bundle->bundle, b.p->ops + bundle->first_op);
    uint64_t i = cursor_or(r, 0);
    put_transaction_members(r, &b, bundle);
    dsdn_text_member_decimal(r->t, "nonce", bundle->bundle.nonce);
    put_optional(r->t, "valid_until_ms", bundle->bundle.valid_until > 0, bundle->bundle.valid_until);
    dsdn_text_member_u64(r->t, "bytes", DSDN_BUNDLE_LEN + bundle->bundle.events_len);
    dsdn_text_member_u64(r->t, "gas", weight.gas);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0; !rc && i < bundle->op_cnt && cnt < PAGE_ITEMS && r->t->len < TEXT_BUDGET; cnt++, i++) {
        dsdn_text_open(r->t, '{');
        rc = put_event_members(r, &b, bundle->first_op + (uint32_t)i, false);
        dsdn_text_close(r->t, '}');
    }
    close_page(r->t, i < bundle->op_cnt, i);
    return rc;
}

/* ---- batches ---- */

static void put_batch_members(struct dsdn_text *t, uint64_t sequence, const struct batch_record *b)
{
    dsdn_text_member_u64(t, "sequence", sequence);
    dsdn_text_member_hex(t, "hash", b->hash, 32);
    dsdn_text_member_u64(t, "time_ms", b->time_ms);
    dsdn_text_member_u64(t, "height", b->height);
    dsdn_text_member_u64(t, "transactions", b->transactions);
    dsdn_text_member_u64(t, "events", b->events);
    dsdn_text_member_u64(t, "rejected", b->rejected);
    dsdn_text_member_u64(t, "bytes", b->bytes);
    dsdn_text_member_decimal(t, "gas_fees", b->gas_fees);
}

int route_batches(struct reply *r)
{
    struct batch_record record;
    uint64_t end = dsdn_head(r->s)->sequence, before = cursor_or(r, end) < end ? r->query->cursor : end;
    dsdn_text_member_u64(r->t, "first", r->e->first);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0; cnt < PAGE_ITEMS && before > r->e->first && batch_at(r->e, before - 1, &record); cnt++) {
        dsdn_text_open(r->t, '{');
        put_batch_members(r->t, --before, &record);
        dsdn_text_close(r->t, '}');
    }
    close_page(r->t, before > r->e->first, before);
    return DSDN_OK;
}

int route_batch(struct reply *r)
{
    const char *text = r->query->text;
    struct loaded b = {0};
    uint8_t hash[32];
    uint64_t sequence, i = cursor_or(r, 0);
    if (strlen(text) == 64 && dsdn_hex_decode(text, 32, hash)) {
        if (!index_values(r->e->index, INDEX_BATCH, hash, UINT64_MAX, &sequence, 1))
            return dsdn_fail(r->error, DSDN_E_NOT_FOUND, "no batch has this hash");
    } else if (!parse_decimal(text, &sequence)) {
        return dsdn_fail(r->error, DSDN_E_USAGE, "id must be the number or the hash of a batch");
    }
    int rc = load_batch(r, &b, sequence);
    if (rc) return rc;
    put_batch_members(r->t, sequence, &b.record);
    dsdn_text_member_hex(r->t, "previous", b.p->batch.header.prev, 32);
    dsdn_text_member_hex(r->t, "publisher", b.p->batch.header.publisher, 32);
    dsdn_text_member_u64(r->t, "committee_epoch", b.p->batch.header.committee_epoch);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0; !rc && i < b.p->bundle_cnt && cnt < PAGE_ITEMS; cnt++) rc = put_listed_transaction(r, &b, &b.p->bundles[i++]);
    close_page(r->t, i < b.p->bundle_cnt, i);
    return rc;
}
