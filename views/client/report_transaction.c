#include "views/client/transaction.h"

#include "roles/dsdn.h"
#include "views/words/reasons.h"
#include "views/client/wallet.h"

enum { PAYLOAD_TEXT_MAX = 1 << 22, PAYLOAD_SHOWN_MAX = 1024 };

int transaction_open(struct transaction *tx, const uint8_t genesis[32], struct dsdn_view bundle, struct dsdn_error *error)
{
    transaction_close(tx);
    int rc = dsdn_buffer_add(&tx->bytes, bundle.bytes, bundle.len, error);
    const uint8_t *at = tx->bytes.bytes;
    if (!rc) rc = dsdn_bundle_next(at, &at, at + bundle.len, &tx->bundle, error);
    if (!rc) dsdn_bundle_message(genesis, &tx->bundle, tx->id);
    return rc;
}

void transaction_close(struct transaction *tx)
{
    dsdn_buffer_free(&tx->bytes);
    *tx = (struct transaction){.fee = UINT64_MAX};
}

bool transaction_id_begins(const uint8_t id[32], const char *prefix)
{
    char hex[65];
    dsdn_hex_encode(id, 32, hex);
    return strncmp(hex, prefix, strlen(prefix)) == 0;
}

/* Calls `visit` for each event that this program knows. */
typedef void visit_fn(const struct report *r, const struct transaction *tx, const struct dsdn_event_desc *desc, const struct dsdn_frame *frame);

static void each_event(const struct report *r, const struct transaction *tx, visit_fn *visit)
{
    const uint8_t *at = tx->bundle.events, *end = at + tx->bundle.events_len;
    for (struct dsdn_frame frame; at < end && !dsdn_frame_next(tx->bundle.events, &at, end, &frame, NULL);) {
        int event = dsdn_event_find(&dsdn_event_table, frame.type);
        if (event >= 0) visit(r, tx, &dsdn_event_table.events[event], &frame);
    }
}

/* ---- JSON ---- */

static void write_event(const struct report *r, const struct transaction *tx, const struct dsdn_event_desc *desc, const struct dsdn_frame *frame)
{
    (void)tx;
    (void)dsdn_json_write_event(r->json, desc, frame->version, frame->payload, frame->len, NULL);
}

void report_write_promise(const struct report *r, const struct transaction_promise *promise)
{
    if (!promise->held) return;
    dsdn_text_key(r->json, "soft");
    dsdn_text_open(r->json, '{');
    dsdn_text_member_u64(r->json, "sequence", promise->sequence);
    dsdn_text_member_hex(r->json, "hash", promise->hash, 32);
    dsdn_text_close(r->json, '}');
}

static void write_transaction(const struct report *r, const struct transaction *tx)
{
    static const char *const names[] = {"pending", "refused", "expired", "applied", "failed", "replaced"};
    struct dsdn_text *t = r->json;
    dsdn_text_key(t, "transaction");
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "id", tx->id, 32);
    dsdn_text_member_string(t, "status", names[tx->status]);
    dsdn_text_key(t, "final");
    dsdn_text_bool(t, tx->final);
    report_write_promise(r, &tx->promise);
    dsdn_text_member_hex(t, "author", tx->bundle.author, 32);
    dsdn_text_member_decimal(t, "nonce", tx->bundle.nonce);
    if (tx->bundle.valid_until) dsdn_text_member_u64(t, "valid_until_ms", tx->bundle.valid_until);
    if (tx->time_ms) {
        dsdn_text_member_u64(t, "sequence", tx->sequence);
        dsdn_text_member_u64(t, "time_ms", tx->time_ms);
        usd_rate_write(t, tx->rate);
    }
    if (tx->fee != UINT64_MAX) dsdn_text_member_decimal(t, "fee", tx->fee);
    if (tx->status == TRANSACTION_FAILED) dsdn_text_member_string(t, "reason", reason_of(tx->outcome).code);
    if (tx->status == TRANSACTION_REPLACED) dsdn_text_member_hex(t, "replaced_by", tx->replacement, 32);
    report_open_list(r, "events");
    each_event(r, tx, write_event);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* ---- text ---- */

static void print_status(const struct report *r, const struct transaction *tx)
{
    const char *label = TR(r, "status"), *finality = tx->final ? TR(r, "final") : TR(r, "not final yet");
    unsigned long long batch = tx->sequence;
    char text[65];
    switch (tx->status) {
    case TRANSACTION_PENDING:
        if (tx->bundle.valid_until)
            report_field(r, label, TR(r, "pending; it can be applied until %s"), report_date(r->words, tx->bundle.valid_until, text));
        else
            report_field(r, label, "%s", TR(r, "pending"));
        break;
    case TRANSACTION_REFUSED:
        report_field(r, label, TR(r, "refused; whoever has a copy can still submit it until %s"), report_date(r->words, tx->bundle.valid_until, text));
        break;
    case TRANSACTION_EXPIRED: report_field(r, label, "%s", TR(r, "expired; it was not applied, and no longer can be")); break;
    case TRANSACTION_APPLIED:
        if (tx->time_ms)
            report_field(r, label, TR(r, "applied in batch %llu (%s)"), batch, finality);
        else
            report_field(r, label, "%s", TR(r, "applied before this home's copy of the log begins"));
        break;
    case TRANSACTION_FAILED: {
        const struct reason why = reason_of(tx->outcome);
        report_field(r, label, TR(r, "failed in batch %llu (%s): %s: %s"), batch, finality, why.code, r->indonesian ? why.meaning_id : why.meaning);
        break;
    }
    case TRANSACTION_REPLACED:
        dsdn_hex_encode(tx->replacement, 32, text);
        report_field(r, label, TR(r, "replaced in batch %llu (%s) by %s"), batch, finality, text);
        break;
    }
}

void report_promise(const struct report *r, const struct transaction_promise *promise)
{
    if (!promise->held) return;
    report_field(r, TR(r, "soft"), TR(r, "the sequencer has promised it a place in batch %llu"), (unsigned long long)promise->sequence);
    report_line(r, "%s", TR(r, "It is not applied yet.  The log may still reject it, and the promise may be withdrawn."));
}

void report_outcome(const struct report *r, const struct transaction *tx)
{
    char id[65];
    write_transaction(r, tx);
    dsdn_hex_encode(tx->id, 32, id);
    report_field(r, TR(r, "transaction"), "%s", id);
    print_status(r, tx);
    report_promise(r, &tx->promise);
}

static void print_payload(const struct report *r, const struct dsdn_event_desc *desc, const struct dsdn_frame *frame)
{
    struct dsdn_text t;
    dsdn_text_init(&t, PAYLOAD_TEXT_MAX, 0);
    bool fits = !dsdn_json_write_payload(&t, desc, frame->version, frame->payload, frame->len, NULL) && t.len <= PAYLOAD_SHOWN_MAX;
    report_field(r, TR(r, "event"), "%s %s", desc->name, fits ? t.bytes : "(--json)");
    dsdn_text_free(&t);
}

static void print_event(const struct report *r, const struct transaction *tx, const struct dsdn_event_desc *desc, const struct dsdn_frame *frame)
{
    const uint8_t *end = frame->payload + frame->len;
    ptrdiff_t event = desc - dsdn_event_table.events;
    struct dsdn_ev_fee_offered offer;
    struct dsdn_ev_transfer paid;
    struct dsdn_ev_delegated delegated;
    char amount[AMOUNT_TEXT_LEN], address[ADDRESS_TEXT_LEN];
    if (event == dsdn_EVENT_fee_offered && dsdn_decode_fee_offered(frame->payload, end, frame->version, &offer))
        report_field(r, TR(r, "gas price"), "%llu", (unsigned long long)offer.price);
    else if (event == dsdn_EVENT_transfer && dsdn_decode_transfer(frame->payload, end, frame->version, &paid) && !paid.amount.asset)
        report_field(r, TR(r, "event"), TR(r, "%s of %s to %s"), desc->name, amount_text(tx->rate, paid.amount.units, amount), address_text(paid.to, address));
    else if (event == dsdn_EVENT_delegated && dsdn_decode_delegated(frame->payload, end, frame->version, &delegated) && !delegated.amount.asset)
        report_field(r, TR(r, "event"), TR(r, "%s of %s to %s"), desc->name, amount_text(tx->rate, delegated.amount.units, amount),
                     address_text(delegated.validator, address));
    else
        print_payload(r, desc, frame);
}

void report_transaction(const struct report *r, const struct transaction *tx)
{
    char address[ADDRESS_TEXT_LEN], date[REPORT_DATE_LEN];
    report_outcome(r, tx);
    if (tx->time_ms) report_field(r, TR(r, "time"), "%s", report_date(r->words, tx->time_ms, date));
    report_field(r, TR(r, "author"), "%s", address_text(tx->bundle.author, address));
    report_field(r, TR(r, "nonce"), "%llu", (unsigned long long)tx->bundle.nonce);
    each_event(r, tx, print_event);
    if (tx->fee != UINT64_MAX) report_amount(r, TR(r, "fee"), tx->rate, tx->fee);
    report_rate(r, tx->rate);
}
