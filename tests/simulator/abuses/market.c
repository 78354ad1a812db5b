/* market.c: abuses of auctions, disputes, matrix products and benchmarks (docs/formats/v5-market.md). */
#include "tests/simulator/abuses/stage.h"

#include "log/chunk_tree.h"
#include "log/hash.h"
#include "roles/attestation/bench.h"
#include "roles/attestation/queries.h"
#include "roles/market/queries.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"

static const person MY_NODE = PLAYER + NODE, OTHER_NODE = OTHER + NODE, MY_BUYER = PLAYER + OWNER, OTHER_BUYER = OTHER + OWNER;

enum { SIDE = 32, ENTRIES = SIDE * SIDE }; /* a factor is one block of zeros, which also stands for the program of other tasks */
#define ESCROW (100 * TOKEN)
#define PRICE  (80 * TOKEN) /* what an honest node asks */

static const uint8_t zero[32], some[32] = {1}, factor[ENTRIES], unsigned_yet[64];
static uint8_t object[32], task[32];

/* ---- the steps of a task ---- */

static void add_worker(person node)
{
    storage_add_node(node, 100);
    stage_pay((node < OTHER ? PLAYER : OTHER) + WALLET, node, 90 * TOKEN);
    DO(node, worker_declared, .node_id = key_of(node), .slots = 1, .programs = 1, .cpu = 1, .memory_mb = 64);
}

static void store_factor(person owner)
{
    uint8_t root[32], content[32], chunk[32];
    dsdn_matrix_root(factor, sizeof factor, root);
    dsdn_sha256(factor, sizeof factor, content);
    DO(owner, rent_paid, key_of(owner), {0, TOKEN});
    DO(owner, object_declared, .object = some, .owner = key_of(owner), .size = sizeof factor, .chunk_count = 1, .rf = 2);
    DO(owner, chunk_declared, .chunk = content, .object = some, .size = sizeof factor, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = root);
    dsdn_object_key(key_of(owner), some, object);
    memcpy(chunk, dsdn_chunk_at(stage_state(), 0)->chunk, 32);
    DO(0, replica_assigned, chunk, key_of(OTHER_NODE), {(const uint8_t *)"zone", 4}, stage_now() + MINUTE);
    DO(OTHER_NODE, replica_added, .chunk = chunk, .node = key_of(OTHER_NODE), .leaf_root = root, .proof_path = {root, 1, 32},
       .block = {factor, sizeof factor});
}

/* Each side has one worker.  The player has this share of the voting power. */
static void market_begin(person buyer, uint32_t power_bps, const char *parameters)
{
    struct stage_plan plan = power_bps ? stage_share(POWER, power_bps, NULL) : (struct stage_plan){.stakes = {0, POWER}};
    plan.parameters = parameters;
    plan.market = true;
    stage_begin(plan);
    add_worker(MY_NODE);
    add_worker(OTHER_NODE);
    stage_pay((buyer < OTHER ? PLAYER : OTHER) + WALLET, buyer, 2000 * TOKEN);
    store_factor(buyer);
}

static const struct dsdn_row_workload *work(void)
{
    return dsdn_workload_at(stage_state(), dsdn_workload_find(stage_state(), task));
}

static void submit(person buyer, uint8_t kind, uint64_t escrow)
{
    const uint16_t side = kind == DSDN_WORK_MATRIX ? SIDE : 0;
    dsdn_work_key(key_of(buyer), some, task);
    DO(buyer, workload_submitted, .workload = some, .kind = kind, .module = object, .input = object, .store = zero, .program = zero,
       .input_hash = zero, .state_root_before = zero, .steps_max = 1000000000, .cpu = 1, .memory_mb = 64, .deadline = stage_now() + DAY,
       .max_fee = {0, escrow}, .pricing = DSDN_PRICING_AUCTION, .rows = side, .inner = side, .columns = side);
}

static void bid(person node, uint64_t price)
{
    DO(node, bid_placed, task, {0, price}, WINDOW * 2 / 3);
}

/* The winner commits to a result, and claims its price. */
static void deliver(const uint8_t output[32])
{
    const struct dsdn_state *s = stage_state();
    while (work()->state == DSDN_WORK_QUEUED) stage_windows(1);
    stage_next_block();
    const person node = dsdn_load32(work()->node);
    DO(node, execution_committed, task, zero, output, zero, zero, zero, 4 * ENTRIES, 1, 1);
    DO(node, usage_proof_submitted, task, work()->assigned_ms, work()->done_ms, 0, 0, 0, 0);
    const struct dsdn_row_receipt r = *dsdn_receipt_at(s, dsdn_receipt_find(s, work()->receipt));
    DO(0, receipt_signed, .receipt = r.receipt, .kind = r.kind, .workload = r.workload, .node = r.node, .payer = r.payer,
       .reward = {0, r.reward}, .made_ms = r.made_ms, .commitment = r.commitment, .epoch = dsdn_head(s)->authority_epoch,
       .group = dsdn_head(s)->authority, .signature = unsigned_yet);
    DO(node, claim_submitted, .receipt = r.receipt);
}

/* Lets windows pass until the winner has defaulted. */
static void await_next_round(void)
{
    while (!work()->tries) stage_windows(1);
}

/* Every trial ends after two days, when the validators have their part.  Figure: the reputation of the player's node. */
static struct run market_end(uint64_t count)
{
    while (stage_now() < SIM_EPOCH_MS + 2 * DAY) stage_windows(1);
    SIM_CHECK(!stage_state()->tables[dsdn_TABLE_auction].live_cnt, "an auction has not ended");
    return stage_end(dsdn_reputation(stage_state(), key_of(MY_NODE), stage_now()), count);
}

/* ---- auctions ---- */

/* A second wallet of the player buys from its node. */
static struct run deal_with_self(bool abuse, const void *power_bps)
{
    market_begin(MY_BUYER, *(const uint32_t *)power_bps, NULL);
    if (abuse) {
        submit(MY_BUYER, DSDN_WORK_VM, 800 * TOKEN);
        bid(MY_NODE, 800 * TOKEN);
        deliver(some);
    }
    return market_end(0);
}

/* The player's node underbids the honest one and does nothing.  It is a shill if the player is also the buyer.  Count: failed rounds. */
static struct run underbid(bool abuse, const void *buyer)
{
    market_begin(*(const person *)buyer, 0, "bid_ms=600000");
    submit(*(const person *)buyer, DSDN_WORK_VM, ESCROW);
    bid(OTHER_NODE, PRICE);
    if (abuse) {
        bid(MY_NODE, PRICE / 2);
        EXPECT(DSDN_UNMET(WORKLOAD_STATE), TRY(*(const person *)buyer, workload_cancelled, task));
        await_next_round();
        bid(OTHER_NODE, PRICE);
    }
    deliver(some);
    return market_end(work()->tries);
}

/* The player posts a program that never ends. */
static struct run post_impossible(bool abuse, const void *terms)
{
    (void)terms;
    market_begin(MY_BUYER, 0, NULL);
    if (abuse) {
        submit(MY_BUYER, DSDN_WORK_VM, ESCROW);
        bid(OTHER_NODE, PRICE);
    }
    return market_end(0);
}

/* ---- results ---- */

static struct run challenge_falsely(bool abuse, const void *terms)
{
    (void)terms;
    market_begin(MY_BUYER, 0, NULL);
    submit(MY_BUYER, DSDN_WORK_VM, ESCROW);
    bid(OTHER_NODE, PRICE);
    deliver(some);
    if (abuse) DO(MY_BUYER, task_challenged, task);
    for (uint32_t i = 0; abuse && i < OTHER_VALIDATORS; i++) DO(OTHER + VALIDATOR + i, dispute_vote_cast, task, 0);
    return market_end(0);
}

/* The player's node changes one entry, and the buyer checks the product. */
static struct run alter_entry(bool abuse, const void *terms)
{
    (void)terms;
    static uint8_t proof[DSDN_REFUTATION_MAX];
    uint8_t product[4 * ENTRIES] = {abuse}, root[32];
    const struct dsdn_matrices matrices = {{SIDE, SIDE, SIDE}, factor, factor, product};
    market_begin(OTHER_BUYER, 0, "worker_score_min=0 worker_vram_mb_min=0");
    submit(OTHER_BUYER, DSDN_WORK_MATRIX, ESCROW);
    bid(MY_NODE, PRICE);
    dsdn_matrix_root(product, sizeof product, root);
    deliver(root);
    DO(OTHER_BUYER, result_held, task);
    EXPECT(abuse ? DSDN_RESULT(OK) : DSDN_UNMET(ENTRY_CORRECT),
           TRY(OTHER_BUYER, entry_refuted, task, 0, 0, {proof, dsdn_refutation_build(&matrices, 0, 0, proof)}));
    return market_end(0);
}

/* The node computes so many rows of its benchmark, and leaves the others zero. */
static void run_benchmark(person node, uint32_t rows)
{
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    uint8_t a[ENTRIES], bt[ENTRIES], product[4 * ENTRIES] = {0}, root[32];
    DO(node, attestation_submitted, .driver = zero);
    DO(0, bench_challenge_issued, key_of(node));
    struct dsdn_row_device asked = *dsdn_attestation_of(stage_state(), key_of(node));
    dsdn_bench_matrices(asked.seed, SIDE, a, bt);
    for (uint32_t i = 0; i < rows * SIDE; i++)
        dsdn_store32(product + 4 * i, (uint32_t)dsdn_matrix_entry(a + i / SIDE * SIDE, bt + i % SIDE * SIDE, SIDE));
    dsdn_matrix_root(product, sizeof product, root);
    DO(node, bench_result_submitted, asked.seed, root);
    stage_windows(1);
    asked = *dsdn_attestation_of(stage_state(), key_of(node));
    DO(node, bench_opened, asked.seed, {proof, dsdn_bench_opening_build(asked.draw, SIDE, product, proof)});
}

static void submit_weights(void)
{
    for (person node = MY_NODE; node <= OTHER_NODE; node += OTHER - PLAYER) {
        uint64_t weight = dsdn_miner_weight(stage_state(), key_of(node), stage_now());
        if (weight) DO(node, miner_weight_submitted, weight);
    }
}

/* Both nodes mine for a day.  Count: 1 if the player's node passed. */
static struct run skip_benchmark(bool abuse, const void *terms)
{
    (void)terms;
    market_begin(OTHER_BUYER, 0, "worker_score_min=0 worker_vram_mb_min=0 bench_side=32 miner_bps=3000");
    run_benchmark(OTHER_NODE, SIDE);
    run_benchmark(MY_NODE, abuse ? SIDE / 2 : SIDE);
    submit_weights();
    stage_windows(WINDOWS_A_DAY);
    submit_weights();
    return market_end(dsdn_attestation_of(stage_state(), key_of(MY_NODE))->history);
}

static void check_loss(const struct row *row, uint64_t units)
{
    SIM_CHECK(row_net(row) < 0 && about((uint64_t)-row_net(row), units), "the abuse nets %.3f instead of -%.3f",
              (double)row_net(row) / (double)TOKEN, tokens(units));
}

void abuse_market(void)
{
    struct row row = row_measure(deal_with_self, &(uint32_t){0});
    row_print("a second wallet buys 800 of work from its own node", &row, "its reputation is %u", (unsigned)row.with.figure);
    check_loss(&row, 120 * TOKEN);
    SIM_CHECK(row.with.figure == 9000, "the reputation is wrong");

    row = row_measure(deal_with_self, &(uint32_t){THIRD});
    row_print("the same with a third of the voting power", &row, "it gets back a third of the validators' part");
    check_loss(&row, 120 * TOKEN - 80 * TOKEN / 3);

    row = row_measure(underbid, &OTHER_BUYER);
    row_print("a node wins a task with an escrow of 100, and stalls", &row, "%u round is lost; its reputation is %u", (unsigned)row.with.count,
              (unsigned)row.with.figure);
    check_loss(&row, ESCROW * 75 / 1000);

    row = row_measure(underbid, &MY_BUYER);
    row_print("a buyer's shill bids below what honest nodes accept", &row, "the price of the next round is the same");
    check_loss(&row, ESCROW * 75 / 1000);

    row = row_measure(post_impossible, NULL);
    row_print("a buyer posts a task that cannot be done, with 100", &row, "the winner loses its bond");
    SIM_CHECK(!row_pays(&row) && row.others >= -(int64_t)(ESCROW / 10), "an impossible task pays, or costs more than a bond");

    row = row_measure(challenge_falsely, NULL);
    row_print("a buyer challenges a right result", &row, "the worker is paid and compensated");
    check_loss(&row, 5 * TOKEN);

    row = row_measure(alter_entry, NULL);
    row_print("a node alters one entry of a product, priced at 80", &row, "it loses its pay, its bond and 5 %% of its stake");
    check_loss(&row, PRICE * 85 / 100 + ESCROW * 75 / 1000 + 25 * TOKEN);

    row = row_measure(skip_benchmark, NULL);
    row_print("one of two miners skips half of its benchmark", &row, "it fails and mines nothing; miner_bps is 3000");
    SIM_CHECK(row.without.count && !row.with.count && row_net(&row) < -(int64_t)TOKEN, "skipping a benchmark does not lose");
}
