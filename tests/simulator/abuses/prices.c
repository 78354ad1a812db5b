/* prices.c: abuses of the token price and the cost index (docs/rules/economy.md). */
#include "tests/simulator/abuses/stage.h"

/* Storage starts at its target for HONEST_PRICE and an idle network. */
#define LIVE_TARIFF "tariff_mode=2 storage_price=63333333"

enum { GIB = 100, CHUNKS = 16 * GIB };

/* Returns the price of storage after so many days, in each of which it may move by a fifth at most. */
static uint64_t follow_price(uint32_t days)
{
    while (days--) {
        uint64_t before = dsdn_storage_price(stage_state());
        storage_days(1);
        uint64_t after = dsdn_storage_price(stage_state());
        SIM_CHECK(after >= before - before / 5 && after <= before + before / 5, "the price moved by more than a fifth in a day");
    }
    return dsdn_storage_price(stage_state());
}

static void rent_for_a_week(person owner)
{
    storage_fill(owner, CHUNKS, 1000 * TOKEN);
    storage_days(7);
    storage_collect();
    stage_windows(1);
}

struct lie {
    uint32_t bps;
    uint32_t abstaining; /* other validators that report no price */
};

/* The player reports 100 times the true price for a week, and then rents 100 GiB for a week.  Figure: the price of storage. */
static struct run move_price(bool abuse, const void *terms)
{
    const struct lie *lie = terms;
    stage_begin(stage_share(POWER, lie->bps, LIVE_TARIFF));
    storage_add_node(OTHER + NODE, 2 * GIB);
    for (uint32_t i = 0; i < lie->abstaining; i++) stage_reporter(OTHER + VALIDATOR + i)->price = 0;
    for (uint32_t i = 0; abuse && i < 4; i++) stage_reporter(PLAYER + VALIDATOR + i)->price = 100 * HONEST_PRICE;
    uint64_t price = follow_price(7);
    rent_for_a_week(PLAYER + OWNER);
    return stage_end(price, 0);
}

static double percent_change(const struct row *r)
{
    return 100 * ((double)r->with.figure / (double)r->without.figure - 1);
}

static void lie_about_price(const char *abuse, struct lie lie, bool succeeds)
{
    struct row r = row_measure(move_price, &lie);
    row_print(abuse, &r, "storage changes by %.0f %% in a week; it then rents 100 GiB", percent_change(&r));
    SIM_CHECK((r.with.figure != r.without.figure) == succeeds && row_pays(&r) == succeeds, "the median does not work as described");
}

/* Count: windows in which new objects and workloads are refused. */
static struct run withhold_price(bool abuse, const void *terms)
{
    uint64_t refused = 0;
    (void)terms;
    stage_begin(stage_share(POWER, THIRD, LIVE_TARIFF " price_emergency=0"));
    for (uint32_t i = 0; abuse && i < 4; i++) stage_reporter(PLAYER + VALIDATOR + i)->price = 0;
    for (int i = 0; i < WINDOWS_A_DAY; i++) {
        stage_windows(1);
        refused += dsdn_tariff_refusal(stage_state(), stage_now()) != DSDN_RESULT(OK);
    }
    return stage_end(0, refused);
}

/* Events in the sequencer's own bundles pay no gas, and count even if they are rejected. */
static void post_junk(uint64_t events)
{
    enum { BUNDLE_EVENTS = 1000 };
    for (uint64_t i = 0; i < events; i += BUNDLE_EVENTS) {
        stage_open(0);
        for (int k = 0; k < BUNDLE_EVENTS; k++) ADD(commission_changed, 0);
        stage_close();
        stage_apply();
    }
}

/* The player is the sequencer and has a node.  It posts more events in a day than the index counts, and somebody then rents
 * 100 GiB.  Figure: the price of storage.  Count: the cost index. */
static struct run raise_load(bool abuse, const void *terms)
{
    (void)terms;
    stage_begin((struct stage_plan){.stakes = {0, POWER}, .player_sequences = true, .parameters = LIVE_TARIFF});
    storage_add_node(PLAYER + NODE, 2 * GIB);
    if (abuse) post_junk((uint64_t)DSDN_SETTING(stage_state(), load_target) * 21 / 10);
    uint64_t price = follow_price(1), index = dsdn_tariff_of(stage_state())->cost_index;
    rent_for_a_week(OTHER + OWNER);
    return stage_end(price, index);
}

void abuse_prices(void)
{
    lie_about_price("A third reports 100 times the price", (struct lie){THIRD, 0}, false);
    lie_about_price("  while half of the others report none", (struct lie){THIRD, OTHER_VALIDATORS / 2}, true);
    lie_about_price("Half reports 100 times the price", (struct lie){HALF, 0}, true);
    lie_about_price("Two thirds report 100 times the price", (struct lie){TWO_THIRDS, 0}, true);

    struct row r = row_measure(withhold_price, NULL);
    row_print("A third reports no price, and there is no emergency price", &r, "uploads and workloads are refused for %.0f of 24 hours", (double)r.with.count / 4);
    SIM_CHECK(!r.without.count && r.with.count == WINDOWS_A_DAY - 8 && !r.gain, "the price does not expire after two hours");

    r = row_measure(raise_load, NULL);
    row_print("The sequencer posts 2.1 million junk events", &r, "index %llu instead of %llu, storage %+.1f %%; DA fees are not in the cost",
              (unsigned long long)r.with.count, (unsigned long long)r.without.count, percent_change(&r));
    SIM_CHECK(r.with.count > r.without.count && r.with.count <= r.without.count + 1500, "junk adds more than 1,500 to the index");
}
