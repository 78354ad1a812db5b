/* tariff.c: docs/rules/economy.md, "Token price and tariff". */
#include "tests/twin/rules_v4.h"

static const struct line {
    const char *parameter, *usd, *least, *most, *shadow, *live;
    uint64_t n;
} lines[] = {
    {"storage_price", "usd_storage", "tariff_storage_min", "tariff_storage_max", "shadow_storage", "live_storage", 3},
    {"cycle_price", "usd_compute", "tariff_compute_min", "tariff_compute_max", "shadow_compute", "live_compute", 60},
    {"network_price", "usd_network", "tariff_network_min", "tariff_network_max", "shadow_network", "live_network", 1},
};
enum { LINES = sizeof lines / sizeof *lines };

static bool is_live(struct twin *t)
{
    return v4(t) && setting(t, "tariff_mode") == 2;
}

static uint64_t token_price(struct twin *t)
{
    const struct fact *row = only_row(t, "tariff");
    bool recent = get(row, "price") && minus(clock_now(t), get(row, "price_at")) <= 2 * setting(t, "price_stale_ms");
    return recent ? get(row, "price") : setting(t, "price_emergency");
}

bool price_is_missing(struct twin *t)
{
    return is_live(t) && !is_paused(t, "tariff_paused_ms") && token_price(t) == 0;
}

uint64_t price_in_force(struct twin *t, const char *parameter)
{
    uint64_t price = setting(t, parameter);
    for (size_t i = 0; i < LINES && price && is_live(t); i++) {
        uint64_t live = get(only_row(t, "tariff"), lines[i].live);
        if (live && strcmp(lines[i].parameter, parameter) == 0) return live;
    }
    return price;
}

static uint64_t within(uint64_t value, uint64_t least, uint64_t most)
{
    return smaller(larger(value, least), most);
}

static uint64_t step(uint64_t from, uint64_t target)
{
    uint64_t most = larger(1, from / 5);
    return within(target, minus(from, most), from + most);
}

static uint64_t cost(const struct fact *row, const char *column)
{
    return get(row, column) ? within(get(row, column), 5000, 20000) : 10000;
}

void tariff_steps(struct twin *t, uint64_t events)
{
    struct fact *row = only_row_made(t, "tariff");
    uint64_t rent = price_in_force(t, "storage_price"), price = token_price(t);
    for (size_t i = 0; i < LINES && !is_live(t); i++) set(row, lines[i].live, 0);
    if (setting(t, "tariff_mode") == 0 || is_paused(t, "tariff_paused_ms") || price == 0) return;
    uint64_t load = within(scaled(10000, events, setting(t, "load_target")), 5000, 20000);
    uint64_t index = (40 * cost(row, "electricity") + 30 * cost(row, "storage") + 20 * cost(row, "bandwidth") + 10 * load) / 100;
    set(row, "cost_index", index);
    for (const struct line *l = lines; l < lines + LINES; l++) {
        uint64_t fixed = setting(t, l->parameter);
        uint64_t target = capped((wide)setting(t, l->usd) * 10000 * index / ((wide)price * l->n));
        target = within(target, setting(t, l->least), setting(t, l->most));
        set(row, l->shadow, step(get(row, l->shadow) ? get(row, l->shadow) : fixed, target));
        if (is_live(t)) set(row, l->live, fixed ? step(price_in_force(t, l->parameter), target) : 0);
    }
    saw(t, is_live(t) ? LIVE_STEP : SHADOW_STEP);
    if (get(row, "live_storage") <= rent) return;
    if (get(row, "storage_rose_ms") && t->now < later(get(row, "storage_rose_ms"), setting(t, "rent_grace_ms"))) {
        set(row, "live_storage", rent);
        saw(t, RISE_HELD);
    } else {
        set(row, "storage_rose_ms", t->now);
    }
}
