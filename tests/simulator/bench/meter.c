#include "tests/simulator/bench/meter.h"

#include "adapters/celestia/cost.h"

#include <stdio.h>
#include <stdlib.h>

enum { GAS_PER_BYTE = DSDN_GAS_SHARE / 512, BLOBS_MAX = 256 };

static struct meter *meter;
static meter_stage_fn *stage_of_event;

static void add(struct meter_reading *r, uint64_t bytes, uint64_t gas)
{
    r->cnt++;
    r->bytes += bytes;
    r->gas += gas;
}

/* These return the bytes that belong to a stage.  The header and the fee offer go to the next event. */
static uint64_t count_bundle(const struct dsdn_bundle *b)
{
    uint64_t counted = 0, bytes = DSDN_BUNDLE_LEN;
    for (const uint8_t *at = b->events, *end = at + b->events_len; at < end;) {
        const uint8_t *start = at;
        struct dsdn_frame frame;
        SIM_CHECK(!dsdn_frame_next(b->events, &at, end, &frame, NULL), "a posted event is malformed");
        int event = dsdn_event_find(dsdn_catalogue.events, frame.type);
        bytes += (uint64_t)(at - start);
        if (event == dsdn_EVENT_fee_offered) continue;
        uint32_t stage = event < 0 ? 0 : stage_of_event((uint32_t)event);
        if (stage) {
            add(&meter->stages[stage], bytes, bytes * GAS_PER_BYTE);
            counted += bytes;
        }
        bytes = 0;
    }
    return counted;
}

static uint64_t count_blob(struct dsdn_view blob)
{
    struct dsdn_batch batch;
    struct dsdn_bundle bundle;
    uint64_t counted = 0;
    if (!dsdn_direct_decode(blob.bytes, blob.len, network.genesis, &bundle, NULL)) return count_bundle(&bundle);
    SIM_CHECK(!dsdn_batch_decode(blob.bytes, blob.len, &batch, NULL), "a posted blob is neither a batch nor a transaction");
    for (const uint8_t *at = batch.body, *end = at + batch.header.body_len; at < end; counted += count_bundle(&bundle))
        SIM_CHECK(!dsdn_bundle_next(batch.body, &at, end, &bundle, NULL), "a posted batch is malformed");
    return counted;
}

static void on_post(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    uint64_t lens[BLOBS_MAX] = {0}, bytes = 0, counted = 0;
    (void)from, (void)fate;
    SIM_CHECK(cnt <= BLOBS_MAX, "too many blobs");
    for (uint32_t i = 0; i < cnt; i++) {
        bytes += lens[i] = blobs[i].len;
        counted += count_blob(blobs[i]);
    }
    uint64_t gas = dsdn_celestia_gas(lens, cnt, 0);
    add(&meter->all, bytes, gas);
    if (!counted) return;
    add(&meter->total, bytes, gas);
    add(&meter->overhead, bytes - counted, gas - counted * GAS_PER_BYTE);
}

void meter_start(struct meter *m, meter_stage_fn *stage_of)
{
    meter = m;
    stage_of_event = stage_of;
    celestia.on_post = on_post;
}

void meter_stop(void)
{
    celestia.on_post = NULL;
}

double bench_setting(const char *name, double otherwise)
{
    const char *text = getenv(name);
    char *end;
    if (!text) return otherwise;
    double value = strtod(text, &end);
    SIM_CHECK(!*end && value > 0 && value < 1e9, "%s is \"%s\", which is not a positive number below 10^9", name, text);
    return value;
}

static double gas_utia(void)
{
    return bench_setting("SIM_GAS_UTIA", DSDN_PRICE_MIN / 1e9);
}

static double tia_usd(void)
{
    return bench_setting("SIM_TIA_USD", 0.9);
}

double meter_tia(uint64_t gas)
{
    return (double)gas * gas_utia() / DSDN_UTIA_PER_TIA;
}

double meter_usd(uint64_t gas)
{
    return meter_tia(gas) * tia_usd();
}

void meter_print_prices(void)
{
    printf("prices: %g utia per gas, %g USD per TIA\n", gas_utia(), tia_usd());
}
