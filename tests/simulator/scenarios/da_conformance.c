/* da_conformance.c: the simulated Celestia passes the same cases as the real DA layers. */
#include "tests/support/da_conformance.h"

#include "adapters/primary.h"
#include "tests/simulator/scenario.h"

static struct dsdn_da *open_layer(void *self)
{
    struct dsdn_da *da = NULL;
    (void)self;
    (void)dsdn_primary_open(&(struct dsdn_primary_options){.url = CELESTIA_URL, .from = 1}, &da, NULL);
    return da;
}

static struct dsdn_view make_blob(void *bytes)
{
    dsdn_store64(bytes, sim_random(UINT64_MAX));
    return (struct dsdn_view){bytes, 8};
}

static bool step(void *self)
{
    (void)self;
    sim_run(SECOND / 10);
    return sim.now_ms < HOUR;
}

static void set_down(void *self, bool down)
{
    (void)self;
    celestia.down = down;
}

static int run_case(void *index, struct dsdn_error *error)
{
    const struct da_case *which = &da_cases[*(size_t *)index];
    uint8_t blob[8];
    const char *failure = da_case_run(
        which, &(struct da_fixture){.self = blob, .first = 1, .open = open_layer, .make_blob = make_blob, .step = step, .set_down = set_down});
    return failure ? dsdn_fail(error, DSDN_E_USAGE, "%s: %s", which->name, failure) : DSDN_OK;
}

SCENARIO(da_conformance, 1)
{
    for (size_t i = 0; i < DA_CASE_CNT; i++) {
        sim_begin(seed);
        SIM_CHECK(!process_run(machine_new("client"), run_case, &i, NULL), "a case failed");
        sim_end();
    }
}
