#include "products/storage/remote/payer.h"

#include "log/transaction.h"
#include "net/clock.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "services/host/block_time.h"
#include "statemachine/partial.h"

enum { OFFER_LEN = 16, VALID_MS = 3600000 };

uint64_t payer_now(const struct follower *f)
{
    uint64_t log_ms = dsdn_head(follower_state(f))->time_ms, now_ms = clock_time();
    return now_ms > log_ms ? now_ms : log_ms;
}

struct dsdn_rent_view payer_rent_view(const struct follower *f, const uint8_t owner[32])
{
    const struct dsdn_state *s = follower_state(f);
    const struct dsdn_ev_genesis_declared *genesis = &f->genesis.event;
    uint64_t height = dsdn_head(s)->origin_height, time_ms = dsdn_head(s)->origin_time;
    uint64_t block_ms = f->follow && dsdn_table_whole(s, dsdn_sys_TABLE_pending_param)->live_cnt ? follower_block_time(f) : 0;
    if (!block_ms && height > genesis->da_start && time_ms > genesis->genesis_time)
        block_ms = (time_ms - genesis->genesis_time) / (height - genesis->da_start);
    return (struct dsdn_rent_view){.state = s,
                                   .owner = owner,
                                   .now_ms = payer_now(f),
                                   .block_ms = block_ms};
}

static uint64_t price_of(const struct payer *p)
{
    const struct dsdn_state *s = follower_state(p->follower);
    return p->gas_price && dsdn_gas_charged(s) ? p->gas_price : dsdn_gas_price(s);
}

uint64_t payer_event_gas(uint32_t event, uint32_t payload_len)
{
    return dsdn_frame_gas(&dsdn_catalogue.reducers[event], payload_len);
}

static uint64_t offer_gas(void)
{
    return payer_event_gas(dsdn_EVENT_fee_offered, OFFER_LEN);
}

uint64_t payer_fee(const struct payer *p, uint64_t gas)
{
    return dsdn_capped_mul(DSDN_GAS_BUNDLE + DSDN_GAS_BYTE * DSDN_BUNDLE_LEN + offer_gas() + gas, price_of(p));
}

uint64_t payer_transfer_fees(const struct payer *p, const uint8_t to[32], uint64_t units)
{
    return dsdn_transfer_price(follower_state(p->follower), p->key->public_key, to, units);
}

/* *wanted: the bundle needs an offer, whose limit is *gas. */
static int weigh(const struct payer *p, const struct dsdn_bundle *b, bool *wanted, uint64_t *gas, struct dsdn_error *error)
{
    const uint8_t *at = b->events, *end = at + b->events_len;
    struct dsdn_weight weight = dsdn_weight_empty(b);
    struct dsdn_frame frame;
    *wanted = false;
    for (uint32_t i = 0; i < b->event_count; i++) {
        int rc = dsdn_frame_next(b->events, &at, end, &frame, error), event = rc ? -1 : dsdn_event_find(&dsdn_event_table, frame.type);
        if (event < 0 || event == dsdn_EVENT_fee_offered) return rc;
        dsdn_weight_add(&weight, &dsdn_catalogue.reducers[event]);
    }
    *gas = weight.gas + offer_gas();
    *wanted = p->gas_price || !weight.duties || !dsdn_gas_exempt(follower_state(p->follower), b->author, payer_now(p->follower), 0);
    return DSDN_OK;
}

static int copy_with_offer(const struct payer *p, const struct dsdn_bundle *b,
                           const struct dsdn_ev_fee_offered *offer, struct dsdn_batch_builder *builder,
                           struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_fee_offered];
    const uint8_t *at = b->events, *end = at + b->events_len;
    uint8_t payload[OFFER_LEN];
    uint32_t len;
    struct dsdn_frame frame;
    dsdn_batch_builder_reset(builder);
    int rc = dsdn_event_encode(desc, 1, offer, payload, sizeof payload, &len, error);
    if (!rc) rc = dsdn_batch_builder_begin(builder, b->kind, b->author, b->nonce, b->valid_until ? b->valid_until : payer_now(p->follower) + VALID_MS, error);
    if (!rc) rc = dsdn_batch_builder_event(builder, desc->type, 1, payload, len, error);
    while (!rc && at < end && !(rc = dsdn_frame_next(b->events, &at, end, &frame, error)))
        rc = dsdn_batch_builder_event(builder, frame.type, frame.version, frame.payload, frame.len, error);
    return rc;
}

int payer_offer(const struct payer *p, struct dsdn_batch_builder *builder, struct dsdn_view *bundle, struct dsdn_error *error)
{
    struct dsdn_ev_fee_offered offer = {.price = price_of(p)};
    const uint8_t *at = bundle->bytes;
    struct dsdn_bundle b;
    bool wanted;
    if (!offer.price) return DSDN_OK;
    int rc = dsdn_bundle_next(bundle->bytes, &at, at + bundle->len, &b, error);
    if (!rc) rc = weigh(p, &b, &wanted, &offer.limit, error);
    if (rc || !wanted) return rc;
    rc = copy_with_offer(p, &b, &offer, builder, error);
    return rc ? rc : dsdn_transaction_sign(builder, p->follower->genesis.hash, p->key, bundle, error);
}
