/* money.c: abuses of the burn, the subsidy, faucets and gas (docs/rules/economy.md and docs/rules/gas.md). */
#include "tests/simulator/abuses/stage.h"

static const person MY_NODE = PLAYER + NODE, OTHER_NODE = OTHER + NODE;

enum { CHUNKS_A_GIB = 16, FULL_GIB = 501 }; /* a little more than earns the whole subsidy */

static const struct dsdn_row_supply *supply(void)
{
    return dsdn_supply_at(stage_state(), dsdn_supply_find(stage_state(), "\0"));
}

/* ---- burn ---- */

/* The player, who has a third of the power, rents its own node at 100 tokens a GiB-month.  Figure: what is burnt. */
static struct run fake_volume(bool abuse, const void *terms)
{
    (void)terms;
    stage_begin(stage_share(POWER, THIRD, "burn_phase=2 tariff_mode=2 storage_price=10000000000 tariff_storage_min=10000000000"));
    storage_add_node(MY_NODE, 200);
    if (abuse) storage_fill(PLAYER + OWNER, 100 * CHUNKS_A_GIB, 100000 * TOKEN);
    storage_days(3);
    storage_collect();
    storage_days(7);
    return stage_end(supply()->burned, 0);
}

/* ---- subsidy ---- */

struct junk {
    uint32_t capacity_gb, chunks;
    const char *parameters;
    bool listed;
    uint32_t power_bps; /* of the player */
};

static void list_operator(person who)
{
    char name[DSDN_OPERATOR_NAME];
    dsdn_operator_parameter(key_of(who), name);
    DO(OTHER + SEQUENCER, param_changed, .key = {(const uint8_t *)name, sizeof name - 1}, .new_value = 1,
       .effective = DAY / CELESTIA_BLOCK_MS);
}

/* A second key of the player fills its node, the only one, with zeros.  Figure: the subsidy for the first month. */
static struct run store_junk(bool abuse, const void *terms)
{
    const struct junk *junk = terms;
    struct stage_plan plan = stage_share(POWER, junk->power_bps, junk->parameters);
    if (!junk->power_bps) plan.validators = 0;
    stage_begin(plan);
    if (junk->listed) list_operator(PLAYER + OPERATOR);
    storage_add_node(MY_NODE, junk->capacity_gb);
    if (abuse) storage_fill(PLAYER + OWNER, junk->chunks, 1000 * TOKEN);
    storage_days(28);
    storage_collect();
    storage_days(2);
    storage_claim_subsidy(MY_NODE);
    storage_days(7);
    return stage_end(dsdn_economy_of(stage_state())->subsidy_minted, 0);
}

/* Ten full nodes earn 90 % of their targets, which ends the subsidy after one month.  The player has three of them and claims for
 * two, so that the claims are too few to end it.  Count: months for which a subsidy is paid. */
static struct run withhold_claims(bool abuse, const void *terms)
{
    enum { NODES = 10, MINE = 3 };
    uint64_t months = 0;
    (void)terms;
    stage_begin((struct stage_plan){.stakes = {0, POWER}, .parameters = "storage_price=137000000 subsidy_cap_bps=0"});
    for (uint32_t i = 0; i < NODES; i++) storage_add_node((i < MINE ? MY_NODE : OTHER_NODE) + i, 600);
    storage_fill(OTHER + OWNER, (FULL_GIB + 2) * CHUNKS_A_GIB, 100000 * TOKEN);
    for (int month = 0; month < 2; month++) {
        storage_days(month ? 26 : 28);
        storage_collect();
        storage_days(month ? 4 : 2);
        for (uint32_t i = abuse; i < NODES; i++) storage_claim_subsidy((i < MINE ? MY_NODE : OTHER_NODE) + i);
        months += dsdn_economy_of(stage_state())->claimed != 0;
    }
    storage_days(7);
    return stage_end(0, months);
}

static void subsidy(void)
{
    struct row r = row_measure(store_junk, &(struct junk){600, FULL_GIB * CHUNKS_A_GIB, .listed = false});
    row_print("A second key fills a node with 500 GiB of zeros", &r, "a month's subsidy of %.0f, on a stake of 500", tokens(r.with.figure));
    SIM_CHECK(r.with.figure && row_net(&r) < 0, "own junk does not lose tokens");

    r = row_measure(store_junk, &(struct junk){600, FULL_GIB * CHUNKS_A_GIB, .power_bps = THIRD});
    row_print("  with a third of the power", &r, "a month's subsidy of %.0f", tokens(r.with.figure));
    SIM_CHECK(r.with.figure && row_net(&r) < 0, "the validators' share makes own junk pay");

    r = row_measure(store_junk, &(struct junk){600, FULL_GIB * CHUNKS_A_GIB, .listed = true});
    row_print("  by a listed operator", &r, "a month's subsidy of %.0f", tokens(r.with.figure));
    SIM_CHECK(row_pays(&r) && r.with.figure <= 200 * TOKEN,
              "a listed operator does not get the full formula");

    r = row_measure(store_junk, &(struct junk){600, FULL_GIB * CHUNKS_A_GIB,
                                               .parameters = "subsidy_cap_bps=0 storage_price=5000000"});
    row_print("  without the cap, and at the price of earlier protocols", &r, "a month's subsidy of %.0f", tokens(r.with.figure));
    SIM_CHECK(row_pays(&r) && !r.without.figure && r.with.figure <= 350 * TOKEN, "the subsidy exceeds 70 %% of the target");

    r = row_measure(store_junk, &(struct junk){1, CHUNKS_A_GIB - 1, .listed = true});
    row_print("  a listed operator's node of 1 GiB", &r, "a month's subsidy of %.2f, on the same stake",
              tokens(r.with.figure));
    SIM_CHECK(r.with.figure && r.with.figure <= 350 * TOKEN / 500, "the subsidy is not scaled to what is stored");
}

void abuse_subsidy_end(void)
{
    struct row r = row_measure(withhold_claims, NULL);
    row_print("An operator withholds a claim to keep the subsidy going", &r, "it is paid for %llu months instead of %llu",
              (unsigned long long)r.with.count, (unsigned long long)r.without.count);
    SIM_CHECK(r.with.count == 2 && r.without.count == 1, "withholding did not delay the end");
    SIM_CHECK(r.gain <= 2 * (500 * TOKEN / 5) * 70 / 100, "two nodes got more than 70 %% of a fifth of their targets");
}

/* ---- faucet ---- */

/* A faucet has 100,000 tokens.  The player asks once, or with new keys until it is refused.  Count: payments. */
static struct run drain_faucet(bool abuse, const void *terms)
{
    enum { FAUCET = OTHER + SPARE };
    uint32_t keys = 1;
    (void)terms;
    stage_begin((struct stage_plan){.stakes = {0, POWER}});
    stage_pay(OTHER + WALLET, FAUCET, 100000 * TOKEN);
    DO(FAUCET, faucet_opened, {0, 1000 * TOKEN}, DAY);
    DO(FAUCET, faucet_dispensed, key_of(PLAYER + SPARE), {0, 1000 * TOKEN});
    if (abuse) EXPECT(DSDN_UNMET(COOLDOWN_ACTIVE), TRY(FAUCET, faucet_dispensed, key_of(PLAYER + SPARE), {0, 1000 * TOKEN}));
    while (abuse && TRY(FAUCET, faucet_dispensed, key_of(PLAYER + SPARE + keys), {0, 1000 * TOKEN}) == DSDN_RESULT(OK)) keys++;
    stage_windows(1);
    return stage_end(0, keys);
}

/* ---- gas ---- */

/* A third of the power fills ten batches, a minute's worth, with transfers at the least gas price.  `terms` says whether the player
 * is also the sequencer.  Figure: the gas fees. */
static struct run fill_batches(bool abuse, const void *terms)
{
    enum { TRANSFER_BYTES = 195, TRANSFER_GAS = 29120, HEADER_ROOM = 1024 };
    struct stage_plan plan = stage_share(POWER, THIRD, NULL);
    plan.player_sequences = *(const bool *)terms;
    stage_begin(plan);
    const uint64_t balance = dsdn_chain_balance(stage_state(), key_of(PLAYER + WALLET));
    const int64_t by_bytes = (DSDN_SETTING(stage_state(), batch_max) - HEADER_ROOM) / TRANSFER_BYTES;
    const int64_t by_gas = DSDN_SETTING(stage_state(), batch_gas) / TRANSFER_GAS;
    SIM_CHECK(by_gas && by_gas <= by_bytes, "batch_gas is not what limits a batch of transfers");
    const int64_t transfers = abuse ? by_gas : 0;
    for (int batch = 0; batch < 10; batch++) {
        for (int64_t i = 0; i < transfers; i++) {
            stage_open(PLAYER + WALLET);
            ADD(fee_offered, UINT32_MAX, (uint64_t)DSDN_SETTING(stage_state(), gas_price_min));
            ADD(transfer, .to = key_of(PLAYER + VALIDATOR), .amount = {0, 1}, .max_fee = {0, UINT64_MAX});
            stage_close();
        }
        EXPECT(DSDN_RESULT(OK), stage_apply());
    }
    uint64_t fees = balance - dsdn_chain_balance(stage_state(), key_of(PLAYER + WALLET));
    stage_windows(1);
    return stage_end(fees, 0);
}

void abuse_money(void)
{
    struct row r = row_measure(fake_volume, NULL);
    uint64_t burnt = r.with.figure - r.without.figure;
    row_print("A third rents its own node, to raise the burn", &r, "%.1f more are burnt", tokens(burnt));
    SIM_CHECK(burnt && burnt <= r.cost / 10 && !row_pays(&r), "faked volume pays, or burns more than a tenth of itself");

    subsidy();

    r = row_measure(drain_faucet, NULL);
    row_print("New keys drain a faucet of 100,000", &r, "%llu payments; the proof of work is not in the cost", (unsigned long long)r.with.count);
    SIM_CHECK(row_pays(&r) && r.gain <= 100000 * TOKEN, "a faucet paid more than its balance");

    for (int i = 0; i < 2; i++) {
        const bool sequences = i;
        r = row_measure(fill_batches, &sequences);
        uint64_t regained = r.with.figure - (uint64_t)-row_net(&r);
        row_print(sequences ? "  and is also the sequencer" : "A third fills every batch for a minute", &r, "it regains %.1f %% of its fees",
                  100 * tokens(regained) / tokens(r.with.figure));
        SIM_CHECK(about(regained, r.with.figure * (THIRD * 4 / 10 + (sequences ? 5000u : 0)) / 10000), "it regains more than its share");
    }
}
