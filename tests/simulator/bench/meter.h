/* meter.h: divides what is posted to Celestia among the stages of a benchmark.
 *
 * A stage pays for the bytes of its events and of their transactions' headers.  The rest of the fee of a Celestia transaction that
 * carries such events is overhead: fixed gas, batch headers and padding.  Other Celestia transactions count only in `all`. */
#ifndef DSDN_TESTS_SIMULATOR_BENCH_METER_H
#define DSDN_TESTS_SIMULATOR_BENCH_METER_H

#include "roles/dsdn.h"
#include "tests/simulator/scenario.h"

enum { METER_STAGES = 8 };

struct meter_reading {
    uint64_t cnt; /* events; for the overhead and the total, Celestia transactions */
    uint64_t bytes, gas;
};

struct meter {
    struct meter_reading stages[METER_STAGES], overhead, total;
    struct meter_reading all; /* every Celestia transaction */
};

/* Returns the stage of an event, which is given by its index in the catalogue; 0: it is not counted. */
typedef uint32_t meter_stage_fn(uint32_t event);

/* Adds all further posts to `m`, until meter_stop. */
void meter_start(struct meter *m, meter_stage_fn *stage_of);
void meter_stop(void);

/* A number from the environment, which must be positive. */
double bench_setting(const char *name, double otherwise);

/* The prices are SIM_GAS_UTIA, in utia per gas, and SIM_TIA_USD. */
double meter_tia(uint64_t gas);
double meter_usd(uint64_t gas);
void meter_print_prices(void);

#endif
