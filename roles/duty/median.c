/* median.c: the medians by power of a window's reports.  A binary search over the values needs no sorting and no memory. */
#include "roles/duty/duty.h"

struct ballots {
    const struct dsdn_testimony *reports;
    uint32_t cnt;
    enum dsdn_figure figure;
};

/* The power of the reports whose figure is from 1 to `most`. */
static dsdn_u128 power_up_to(const struct ballots *b, uint64_t most)
{
    dsdn_u128 power = 0;
    for (uint32_t i = 0; i < b->cnt; i++) power += b->reports[i].figure[b->figure] - 1 < most ? b->reports[i].power : 0;
    return power;
}

/* The lowest value from low to high that reports with at least this power do not exceed. */
static uint64_t lowest_reaching(const struct ballots *b, uint64_t low, uint64_t high, uint64_t power)
{
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (power_up_to(b, middle) >= power) high = middle;
        else low = middle + 1;
    }
    return low;
}

static uint64_t median(const struct dsdn_testimony *reports, uint32_t cnt, enum dsdn_figure figure, uint64_t all_power)
{
    const struct ballots b = {reports, cnt, figure};
    uint64_t low = UINT64_MAX, high = 0, power = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        uint64_t value = reports[i].figure[figure];
        if (!value) continue;
        if (value < low) low = value;
        if (value > high) high = value;
        power = dsdn_capped_add(power, reports[i].power);
    }
    if (!power || !dsdn_two_thirds(power, all_power)) return 0;
    uint64_t half = power - power / 2, lower = lowest_reaching(&b, low, high, half);
    if (power_up_to(&b, lower) * 2 != power) return lower;
    return lower + (lowest_reaching(&b, lower, high, half + 1) - lower) / 2;
}

struct dsdn_observed dsdn_window_medians(const struct dsdn_testimony *reports, uint32_t cnt, uint64_t all_power)
{
    return (struct dsdn_observed){
        .price = median(reports, cnt, DSDN_FIGURE_PRICE, all_power),
        .electricity = (uint16_t)median(reports, cnt, DSDN_FIGURE_ELECTRICITY, all_power),
        .storage = (uint16_t)median(reports, cnt, DSDN_FIGURE_STORAGE, all_power),
        .bandwidth = (uint16_t)median(reports, cnt, DSDN_FIGURE_BANDWIDTH, all_power),
    };
}
