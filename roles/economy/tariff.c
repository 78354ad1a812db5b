/* tariff.c: the token price, the cost index, and the daily step of the prices that follow from the USD tariff. */
#include "roles/economy/tariff.h"

#include "roles/economy/economy.h"
#include "roles/governance/queries.h"

enum { BASE_BPS = 10000, COST_MIN = 5000, COST_MAX = 20000 };
enum { COPIES = 3, GIGACYCLES_PER_MINUTE = 60 }; /* what the USD prices of storage and of a processor buy */

const struct dsdn_row_tariff *dsdn_tariff_of(const struct dsdn_state *s)
{
    static const struct dsdn_row_tariff none = {.price = 0};
    uint32_t row = dsdn_tariff_find(s, "\0");
    return row == DSDN_NO_ROW ? &none : dsdn_tariff_at(s, row);
}

/* ---- the token price ---- */

void dsdn_tariff_observe(const struct dsdn_context *c, struct dsdn_row_tariff *tariff, const struct dsdn_observed *observed)
{
    if (observed->price) {
        tariff->price = observed->price;
        tariff->price_at = dsdn_clock(c);
    }
    if (observed->electricity) tariff->electricity = observed->electricity;
    if (observed->storage) tariff->storage = observed->storage;
    if (observed->bandwidth) tariff->bandwidth = observed->bandwidth;
}

static enum dsdn_price_source price_at(const struct dsdn_state *s, uint64_t time_ms, uint64_t *nano_usd)
{
    const struct dsdn_row_tariff *tariff = dsdn_tariff_of(s);
    uint64_t age = dsdn_capped_sub(dsdn_clock_at(s, time_ms), tariff->price_at), stale = dsdn_whole(DSDN_SETTING(s, price_stale_ms));
    if (tariff->price && age <= 2 * stale) {
        *nano_usd = tariff->price;
        return age <= stale ? DSDN_PRICE_FRESH : DSDN_PRICE_STALE;
    }
    *nano_usd = dsdn_whole(DSDN_SETTING(s, price_emergency));
    return *nano_usd ? DSDN_PRICE_EMERGENCY : DSDN_PRICE_NONE;
}

enum dsdn_price_source dsdn_token_price(const struct dsdn_state *s, uint64_t *nano_usd)
{
    return price_at(s, dsdn_head(s)->time_ms, nano_usd);
}

dsdn_outcome dsdn_tariff_refusal(const struct dsdn_state *s, uint64_t time_ms)
{
    uint64_t price;
    if (!dsdn_tariff_live(s) || dsdn_paused(s, DSDN_PAUSE_TARIFF, time_ms)) return DSDN_RESULT(OK);
    return price_at(s, time_ms, &price) == DSDN_PRICE_NONE ? DSDN_UNMET(STALE_PRICE) : DSDN_RESULT(OK);
}

/* ---- the daily step ---- */

static uint64_t within(uint64_t value, uint64_t least, uint64_t most)
{
    return dsdn_smaller(dsdn_larger(value, least), most);
}

static uint64_t cost(uint16_t reported)
{
    return reported ? within(reported, COST_MIN, COST_MAX) : BASE_BPS;
}

static uint16_t cost_index(const struct dsdn_state *s, const struct dsdn_row_tariff *tariff, uint64_t events)
{
    uint64_t load = dsdn_mul_div(BASE_BPS, events, dsdn_larger(1, dsdn_whole(DSDN_SETTING(s, load_target))));
    return (uint16_t)((40 * cost(tariff->electricity) + 30 * cost(tariff->storage) + 20 * cost(tariff->bandwidth) +
                       10 * within(load, COST_MIN, COST_MAX)) / 100);
}

uint64_t dsdn_tariff_toward(uint64_t from, uint64_t target)
{
    uint64_t step = dsdn_larger(1, from / 5);
    return within(target, dsdn_capped_sub(from, step), dsdn_capped_add(from, step));
}

/* One price of the tariff: its parameters and its two columns. */
struct line {
    int64_t fixed, usd, least, most;
    uint64_t parts; /* how many of the quantities that `fixed` prices the USD price buys */
    uint64_t *shadow, *live;
};

static uint64_t target_of(const struct line *line, uint64_t price, uint16_t index)
{
    enum { UNITS_PER_BPS = 100000000 / BASE_BPS };
    uint64_t exact = dsdn_mul_div(dsdn_whole(line->usd), (uint64_t)UNITS_PER_BPS * index, price) / line->parts;
    return within(exact, dsdn_whole(line->least), dsdn_whole(line->most));
}

uint64_t dsdn_tariff_storage_target(const struct dsdn_state *s, int64_t usd_storage)
{
    const struct line line = {.usd = usd_storage,
                              .least = DSDN_SETTING(s, tariff_storage_min),
                              .most = DSDN_SETTING(s, tariff_storage_max),
                              .parts = COPIES};
    uint16_t index = dsdn_tariff_of(s)->cost_index;
    uint64_t price;
    return dsdn_token_price(s, &price) == DSDN_PRICE_NONE ? 0
                                                          : target_of(&line, price, index ? index : BASE_BPS);
}

bool dsdn_tariff_targets(const struct dsdn_state *s, const int64_t *values,
                         struct dsdn_tariff_target targets[DSDN_TARIFF_PRICES])
{
    static const struct {
        uint32_t fixed, usd, least, most, parts;
    } prices[DSDN_TARIFF_PRICES] = {
        {DSDN_PARAMETER_storage_price, DSDN_PARAMETER_usd_storage, DSDN_PARAMETER_tariff_storage_min,
         DSDN_PARAMETER_tariff_storage_max, COPIES},
        {DSDN_PARAMETER_cycle_price, DSDN_PARAMETER_usd_compute, DSDN_PARAMETER_tariff_compute_min,
         DSDN_PARAMETER_tariff_compute_max, GIGACYCLES_PER_MINUTE},
        {DSDN_PARAMETER_network_price, DSDN_PARAMETER_usd_network, DSDN_PARAMETER_tariff_network_min,
         DSDN_PARAMETER_tariff_network_max, 1},
    };
    uint64_t price = 0;
    uint16_t index = s ? dsdn_tariff_of(s)->cost_index : 0;
    if (!s || dsdn_token_price(s, &price) == DSDN_PRICE_EMERGENCY || !price)
        price = dsdn_whole(values[DSDN_PARAMETER_price_emergency]);
    for (size_t i = 0; price && i < DSDN_TARIFF_PRICES; i++) {
        const struct line line = {.usd = values[prices[i].usd],
                                  .least = values[prices[i].least],
                                  .most = values[prices[i].most],
                                  .parts = prices[i].parts};
        targets[i] = (struct dsdn_tariff_target){prices[i].fixed, target_of(&line, price, index ? index : BASE_BPS)};
    }
    return price != 0;
}

static void step_line(const struct line *line, uint64_t price, uint16_t index, bool live)
{
    uint64_t target = target_of(line, price, index);
    *line->shadow = dsdn_tariff_toward(*line->shadow ? *line->shadow : dsdn_whole(line->fixed), target);
    if (live)
        *line->live =
            line->fixed > 0 ? dsdn_tariff_toward(dsdn_price_in_force(line->fixed, *line->live), target) : 0;
}

/* A lease that runs out loses its files, so an owner gets a whole grace period for each rise of the rent. */
static void limit_rent(const struct dsdn_context *c, struct dsdn_row_tariff *tariff, uint64_t before)
{
    if (tariff->live_storage <= before) return;
    if (tariff->storage_rose_ms && c->time_ms < dsdn_time_after(tariff->storage_rose_ms, DSDN_SETTING(c->state, rent_grace_ms)))
        tariff->live_storage = before;
    else
        tariff->storage_rose_ms = c->time_ms;
}

void dsdn_tariff_step(const struct dsdn_context *c, struct dsdn_row_tariff *tariff, uint64_t events)
{
    const struct dsdn_state *s = c->state;
    bool live = dsdn_tariff_live(s);
    uint64_t price, rent = dsdn_storage_price(s);
    if (!live) tariff->live_storage = tariff->live_compute = tariff->live_network = 0;
    if (DSDN_SETTING(s, tariff_mode) == DSDN_TARIFF_FIXED || dsdn_paused(s, DSDN_PAUSE_TARIFF, c->time_ms)) return;
    if (price_at(s, c->time_ms, &price) == DSDN_PRICE_NONE) return;

    const struct line lines[] = {
        {DSDN_SETTING(s, storage_price), DSDN_SETTING(s, usd_storage), DSDN_SETTING(s, tariff_storage_min),
         DSDN_SETTING(s, tariff_storage_max), COPIES, &tariff->shadow_storage, &tariff->live_storage},
        {DSDN_SETTING(s, cycle_price), DSDN_SETTING(s, usd_compute), DSDN_SETTING(s, tariff_compute_min),
         DSDN_SETTING(s, tariff_compute_max), GIGACYCLES_PER_MINUTE, &tariff->shadow_compute, &tariff->live_compute},
        {DSDN_SETTING(s, network_price), DSDN_SETTING(s, usd_network), DSDN_SETTING(s, tariff_network_min),
         DSDN_SETTING(s, tariff_network_max), 1, &tariff->shadow_network, &tariff->live_network},
    };
    tariff->cost_index = cost_index(s, tariff, events);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) step_line(&lines[i], price, tariff->cost_index, live);
    limit_rent(c, tariff, rent);
}
