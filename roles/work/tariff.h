/* tariff.h: the resources that a run at the tariff pays for, with their prices. */
#ifndef DSDN_ROLES_WORK_TARIFF_H
#define DSDN_ROLES_WORK_TARIFF_H

#include "roles/economy/queries.h"
#include "roles/events.h"

enum { DSDN_TARIFF_CYCLES, DSDN_TARIFF_MEMORY, DSDN_TARIFF_NETWORK, DSDN_TARIFF_GPU, DSDN_TARIFF_LINES };

/* `price` is in base units for `per` of what was used. */
struct dsdn_tariff_line {
    uint64_t used, per, price;
};

static inline void dsdn_tariff_lines(const struct dsdn_state *s,
                                     const struct dsdn_ev_usage_proof_submitted *u,
                                     struct dsdn_tariff_line lines[DSDN_TARIFF_LINES])
{
    lines[DSDN_TARIFF_CYCLES] = (struct dsdn_tariff_line){u->cycles, 1000000000, dsdn_cycle_price(s)};
    lines[DSDN_TARIFF_MEMORY] = (struct dsdn_tariff_line){u->memory_byte_s, UINT64_C(3600) << 30,
                                                          dsdn_whole(DSDN_SETTING(s, memory_price))};
    lines[DSDN_TARIFF_NETWORK] =
        (struct dsdn_tariff_line){u->network_out, UINT64_C(1) << 30, dsdn_network_price(s)};
    lines[DSDN_TARIFF_GPU] =
        (struct dsdn_tariff_line){u->gpu_cycles, 1000000000, dsdn_whole(DSDN_SETTING(s, gpu_price))};
}

#endif
