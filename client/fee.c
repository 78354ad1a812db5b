#include "client/fee.h"

#include "roles/amount.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"

enum { OFFER_LEN = 16, VALID_MS = 3600000 };

static uint64_t price_of(const struct dsdn *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    return a->options.gas_price && dsdn_gas_charged(s) ? a->options.gas_price : dsdn_gas_price(s);
}

static uint64_t offer_gas(void)
{
    return dsdn_frame_gas(&dsdn_catalogue.reducers[dsdn_EVENT_fee_offered], OFFER_LEN);
}

uint64_t client_fee_bound(const struct dsdn *a, uint32_t event, uint32_t payload_len, uint64_t cnt)
{
    uint64_t gas = DSDN_GAS_BUNDLE + DSDN_GAS_BYTE * DSDN_BUNDLE_LEN + offer_gas() + dsdn_frame_gas(&dsdn_catalogue.reducers[event], payload_len);
    return dsdn_capped_mul(dsdn_capped_mul(gas, cnt), price_of(a));
}

uint64_t client_fee_of(const struct dsdn *a, uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[4096], version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version);
    uint32_t len;
    if (dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, NULL)) len = sizeof payload;
    return client_fee_bound(a, event, len, 1);
}

/* *wanted: the bundle needs an offer, whose limit is *gas. */
static int weigh(const struct dsdn *a, const struct dsdn_bundle *b, bool *wanted, uint64_t *gas, struct dsdn_error *error)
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
    *wanted = a->options.gas_price || !weight.duties || !dsdn_gas_exempt(follower_state(&a->follower), b->author, agent_now(a), 0);
    return DSDN_OK;
}

static int sign_with_offer(const struct dsdn *a, const struct dsdn_bundle *b, const struct dsdn_ev_fee_offered *offer,
                           struct dsdn_batch_builder *builder, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_fee_offered];
    const uint8_t *at = b->events, *end = at + b->events_len;
    uint8_t payload[OFFER_LEN];
    uint32_t len;
    struct dsdn_frame frame;
    dsdn_batch_builder_reset(builder);
    int rc = dsdn_event_encode(desc, 1, offer, payload, sizeof payload, &len, error);
    if (!rc) rc = dsdn_batch_builder_begin(builder, b->kind, b->author, b->nonce, b->valid_until ? b->valid_until : agent_now(a) + VALID_MS, error);
    if (!rc) rc = dsdn_batch_builder_event(builder, desc->type, 1, payload, len, error);
    while (!rc && at < end && !(rc = dsdn_frame_next(b->events, &at, end, &frame, error)))
        rc = dsdn_batch_builder_event(builder, frame.type, frame.version, frame.payload, frame.len, error);
    return rc ? rc : dsdn_batch_builder_end(builder, a->follower.genesis.hash, &a->key, error);
}

int client_fee_offer(const struct dsdn *a, struct dsdn_batch_builder *builder, struct dsdn_view *bundle, struct dsdn_error *error)
{
    struct dsdn_ev_fee_offered offer = {.price = price_of(a)};
    struct dsdn_header header = {.sequence = 0};
    const uint8_t *at = bundle->bytes;
    struct dsdn_bundle b;
    struct dsdn_view batch;
    bool wanted;
    if (!offer.price) return DSDN_OK;
    int rc = dsdn_bundle_next(bundle->bytes, &at, at + bundle->len, &b, error);
    if (!rc) rc = weigh(a, &b, &wanted, &offer.limit, error);
    if (rc || !wanted) return rc;
    rc = sign_with_offer(a, &b, &offer, builder, error);
    if (!rc) rc = dsdn_batch_builder_finish(builder, &header, NULL, &batch, error);
    if (!rc) *bundle = (struct dsdn_view){batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN};
    return rc;
}
