/* The log keeps a digest of the events, but a repeated payment seldom has the same ones: its fee falls once
 * the recipient has an account, and an amount in USD or `all` gives other tokens.  So the order is compared
 * with the first transaction itself.  Only without that is the digest tried, with each fee that the payment
 * can have had. */
#include "client/wallet/recall.h"

#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/dsdn.h"

enum {
    NEW_ROWS_MAX = 2,       /* the recipient's account, and the link */
    PRICE_DRIFT_SHARE = 100 /* between signing and the batch, the price may have moved by one such part */
};

/* ---- by its digest ---- */

static bool has_digest(const struct dsdn_state *s, const struct dsdn_ev_transfer *e,
                       const struct dsdn_reference_use *use)
{
    enum { AT_VERSION = 2, AT_LEN = 3 };
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_transfer];
    uint8_t payload[WALLET_PAYLOAD_MAX], frame[AT_LEN + DSDN_VARINT_MAX + WALLET_PAYLOAD_MAX];
    uint8_t digest[DSDN_REFERENCE_DIGEST_LEN];
    uint32_t len;
    dsdn_store16(frame, desc->type);
    frame[AT_VERSION] = dsdn_event_newest(desc, dsdn_head(s)->version);
    if (dsdn_event_encode(desc, frame[AT_VERSION], e, payload, sizeof payload, &len, NULL)) return false;
    const uint8_t *end = mempcpy(dsdn_varint_put(frame + AT_LEN, len), payload, len);
    dsdn_reference_digest((struct dsdn_view){frame, (size_t)(end - frame)}, digest);
    return memcmp(digest, use->digest, sizeof digest) == 0;
}

static bool gives_digest(const struct dsdn *a, const struct wallet_order *order,
                         const struct dsdn_reference_use *use)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_ev_transfer e = {.to = order->target, .memo_hash = order->request.memo ? order->memo : NULL};
    if (amount_units(order->amount, usd_rate_of(s, agent_now(a)), &e.amount.units, NULL)) return false;
    for (uint64_t rows = 0; rows <= NEW_ROWS_MAX; rows++) {
        e.max_fee.units = dsdn_capped_add(dsdn_whole(DSDN_SETTING(s, transfer_fee)), dsdn_row_price(s, rows));
        if (has_digest(s, &e, use)) return true;
    }
    return false;
}

/* ---- by the transaction ---- */

static int read_first(struct dsdn *a, const struct dsdn_reference_use *use, struct transaction *tx,
                      struct dsdn_error *error)
{
    struct wallet_log log;
    struct dsdn_buffer buffer = {.len = 0};
    struct dsdn_batch batch;
    struct dsdn_bundle bundle;
    int rc = wallet_log_open(a, &log, error);
    if (rc) return rc;
    if (use->sequence < log.first) return wallet_fail_pruned(&log, error);
    rc = wallet_log_read(&log, use->sequence, &buffer, &batch, error);
    const uint8_t *at = batch.body, *begin = at;
    for (uint32_t i = 0; !rc && i <= use->bundle; i++) {
        begin = at;
        rc = dsdn_bundle_next(batch.bytes, &at, batch.body + batch.header.body_len, &bundle, error);
    }
    if (!rc)
        rc = transaction_open(tx, a->follower.genesis.hash, (struct dsdn_view){begin, (size_t)(at - begin)},
                              error);
    dsdn_buffer_free(&buffer);
    if (rc) return rc;
    uint8_t digest[DSDN_REFERENCE_DIGEST_LEN];
    const bool has_reference =
        dsdn_equal32(tx->bundle.author, a->key.public_key) && dsdn_reference_find(&tx->bundle);
    if (has_reference) dsdn_reference_digest_in(follower_state(&a->follower), &tx->bundle, digest);
    if (!has_reference || memcmp(digest, use->digest, sizeof digest) != 0)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "that batch has just been rolled back");
    return wallet_trace(&log, use->sequence, tx, error);
}

static bool is_amount(struct amount asked, struct usd_rate rate, uint64_t paid)
{
    uint64_t units;
    if (asked.unit == AMOUNT_ALL) return true;
    if (amount_units(asked, rate, &units, NULL)) return false;
    const uint64_t gap = units > paid ? units - paid : paid - units;
    return gap <= (asked.unit == AMOUNT_USD ? paid / PRICE_DRIFT_SHARE : 0);
}

static bool carries_out(const struct transaction *tx, const struct wallet_order *order)
{
    const struct dsdn_view frames =
        dsdn_reference_frames(&tx->bundle, dsdn_event_table.events[dsdn_EVENT_fee_offered].type);
    const uint8_t *at = frames.bytes, *end = at + frames.len;
    struct dsdn_frame f;
    struct dsdn_ev_transfer e;
    if (at == end || dsdn_frame_next(frames.bytes, &at, end, &f, NULL) || at != end) return false;
    if (f.type != dsdn_event_table.events[dsdn_EVENT_transfer].type ||
        !dsdn_decode_transfer(f.payload, f.payload + f.len, f.version, &e))
        return false;
    const bool has_memo =
        order->request.memo ? e.memo_hash && dsdn_equal32(e.memo_hash, order->memo) : !e.memo_hash;
    return has_memo && dsdn_equal32(e.to, order->target) && !e.amount.asset &&
           is_amount(order->amount, tx->rate, e.amount.units);
}

int wallet_recall(struct dsdn *a, const struct wallet_order *order, const struct dsdn_reference_use *use,
                  struct transaction *tx, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const unsigned long long batch = use->sequence;
    const bool is_same = gives_digest(a, order, use);
    const int rc = read_first(a, use, tx, &why);
    if (!rc && (is_same || carries_out(tx, order))) return DSDN_OK;
    transaction_close(tx);
    if (!rc)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "this --reference was used in batch %llu for a payment with another recipient or amount, or another memo",
            batch);
    if (is_same && rc == DSDN_E_INCOMPLETE && a->connected) return DSDN_OK;
    return dsdn_fail(
        error, rc,
        "nothing was paid now: a transaction that was %s in batch %llu has used this --reference, but it cannot be compared with this payment: %s",
        use->rejected_cnt ? "rejected" : "applied", batch, why.message);
}
