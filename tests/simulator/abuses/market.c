/* market.c: abuses of auctions, contracts, disputes, matrix products and benchmarks (docs/rules/market.md). */
#include "tests/simulator/abuses/stage.h"

#include "log/chunk_tree.h"
#include "log/hash.h"
#include "roles/attestation/bench.h"
#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/market/queries.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"

static const person MY_NODE = PLAYER + NODE, OTHER_NODE = OTHER + NODE, MY_BUYER = PLAYER + OWNER, OTHER_BUYER = OTHER + OWNER;

enum { SIDE = 32, ENTRIES = SIDE * SIDE }; /* a factor is one block of zeros, which also stands for the program of other tasks */
#define ESCROW (100 * TOKEN)
#define PRICE  (80 * TOKEN) /* what an honest node asks */
#define BOND   (ESCROW * 75 / 1000)
#define EARNED (PRICE * 85 / 100)
#define SLASH  (25 * TOKEN)
#define FEE    (2 * OTHER_VALIDATORS * TOKEN / 100) /* for a vote */
#define UNATTESTED "worker_score_min=0 worker_vram_mb_min=0"

static const uint8_t zero[32], some[32] = {1}, factor[ENTRIES], unsigned_yet[64];
static uint8_t object[32], task[32];

/* ---- the steps of a task ---- */

static void add_worker(person node)
{
    storage_add_node(node, 100);
    stage_pay((node < OTHER ? PLAYER : OTHER) + WALLET, node, 90 * TOKEN);
    DO(node, worker_declared, .node_id = key_of(node), .slots = 1, .programs = 1, .cpu = 1, .memory_mb = 256);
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

/* The task is auctioned unless it has a contract. */
static void submit_to(const uint8_t *contract, person buyer, uint8_t kind, uint64_t escrow)
{
    const uint16_t side = kind == DSDN_WORK_MATRIX ? SIDE : 0;
    dsdn_work_key(key_of(buyer), some, task);
    DO(buyer, workload_submitted, .workload = some, .kind = kind, .module = object, .input = object, .store = zero, .program = zero,
       .input_hash = zero, .state_root_before = zero, .steps_max = 1000000000, .cpu = 1, .memory_mb = 64, .deadline = stage_now() + DAY,
       .max_fee = {0, escrow}, .pricing = contract ? DSDN_PRICING_CONTRACT : DSDN_PRICING_AUCTION, .contract = contract, .rows = side,
       .inner = side, .columns = side);
}

static void submit(person buyer, uint8_t kind, uint64_t escrow)
{
    submit_to(NULL, buyer, kind, escrow);
}

static void bid(person node, uint64_t price)
{
    DO(node, bid_placed, task, {0, price}, WINDOW * 2 / 3);
}

static person await_winner(void)
{
    while (work()->state == DSDN_WORK_QUEUED) stage_windows(1);
    stage_next_block();
    return dsdn_load32(work()->node);
}

/* The node's open receipt is signed and claimed. */
static void claim(person node)
{
    const struct dsdn_state *s = stage_state();
    const struct dsdn_row_receipt r = *dsdn_receipt_at(s, s->tables[dsdn_TABLE_receipt].row_end - 1);
    DO(0, receipt_signed, .receipt = r.receipt, .kind = r.kind, .workload = r.workload, .node = r.node, .payer = r.payer,
       .reward = {0, r.reward}, .made_ms = r.made_ms, .commitment = r.commitment, .epoch = dsdn_head(s)->authority_epoch,
       .group = dsdn_head(s)->authority, .signature = unsigned_yet);
    DO(node, claim_submitted, .receipt = r.receipt);
}

/* The winner commits to a result, reports so many cycles, and claims its price. */
static void deliver_using(const uint8_t output[32], uint64_t cycles)
{
    const person node = await_winner();
    DO(node, execution_committed, task, zero, output, zero, zero, zero, 4 * ENTRIES, 1, 1);
    DO(node, usage_proof_submitted, task, work()->assigned_ms, work()->done_ms, cycles, 0, 0, 0);
    claim(node);
}

static void deliver(const uint8_t output[32])
{
    deliver_using(output, 0);
}

static void give_up(void)
{
    DO(await_winner(), workload_failed, task, 1);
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

static void buy_reputation(void)
{
    submit(MY_BUYER, DSDN_WORK_VM, 800 * TOKEN);
    bid(MY_NODE, 800 * TOKEN);
    deliver(some);
}

/* A second wallet of the player buys from its node. */
static struct run deal_with_self(bool abuse, const void *power_bps)
{
    market_begin(MY_BUYER, *(const uint32_t *)power_bps, NULL);
    if (abuse) buy_reputation();
    return market_end(0);
}

struct stall {
    person buyer;
    bool gives_up;
};

/* The player's node underbids the honest one and does nothing.  It is a shill if the player is also the buyer.  Count: failed rounds. */
static struct run underbid(bool abuse, const void *terms)
{
    const struct stall *stall = terms;
    market_begin(stall->buyer, 0, "bid_ms=600000");
    submit(stall->buyer, DSDN_WORK_VM, ESCROW);
    bid(OTHER_NODE, PRICE);
    if (abuse) {
        bid(MY_NODE, PRICE / 2);
        EXPECT(DSDN_UNMET(WORKLOAD_STATE), TRY(stall->buyer, workload_cancelled, task));
        if (stall->gives_up) give_up();
        await_next_round();
        bid(OTHER_NODE, PRICE);
    }
    deliver(some);
    return market_end(work()->tries);
}

/* The player's node bids the least price and nearly all the time, so that nobody can beat it.  Count: the state of the task. */
static struct run block_bids(bool abuse, const void *terms)
{
    (void)terms;
    const uint64_t least = TOKEN / 100;
    market_begin(OTHER_BUYER, 0, NULL);
    submit(OTHER_BUYER, DSDN_WORK_VM, ESCROW);
    if (abuse) DO(MY_NODE, bid_placed, task, {0, least}, DAY - WINDOW);
    if (abuse) EXPECT(DSDN_UNMET(BID_BEATEN), TRY(OTHER_NODE, bid_placed, task, {0, least}, WINDOW));
    stage_windows(WINDOWS_A_DAY + 1);
    return market_end(work()->state);
}

/* The player posts a program that never ends. */
static struct run post_impossible(bool abuse, const void *terms)
{
    (void)terms;
    market_begin(MY_BUYER, 0, NULL);
    if (abuse) {
        submit(MY_BUYER, DSDN_WORK_VM, ESCROW);
        bid(OTHER_NODE, PRICE);
        give_up();
    }
    return market_end(0);
}

static struct run inflate_usage(bool abuse, const void *terms)
{
    (void)terms;
    market_begin(OTHER_BUYER, 0, NULL);
    submit(OTHER_BUYER, DSDN_WORK_VM, ESCROW);
    bid(MY_NODE, PRICE);
    deliver_using(some, abuse ? 1000000000 : 1);
    return market_end(0);
}

/* ---- contracts ---- */

/* The player's node sells a slot for a month, sends its heartbeats, and gives up the buyer's task.  Count: the hours that it lasted. */
static struct run sell_and_refuse(bool abuse, const void *terms)
{
    (void)terms;
    market_begin(OTHER_BUYER, 0, UNATTESTED);
    if (!abuse) return market_end(0);
    DO(MY_NODE, offer_posted, .id = some, .slots = 1, .hours = 720, .price = {0, TOKEN}, .expiry = stage_now() + WINDOW);
    DO(OTHER_BUYER, order_posted, .id = some, .slots = 1, .hours = 720, .price = {0, TOKEN}, .node = zero);
    const struct dsdn_row_contract k = *dsdn_contract_at(stage_state(), 0);
    submit_to(k.contract, OTHER_BUYER, DSDN_WORK_MATRIX, 0);
    while (work()->state == DSDN_WORK_QUEUED) {
        DO(0, workload_assigned, task, k.node, stage_now() + WINDOW);
        give_up();
    }
    for (int i = 0; i < WINDOWS_A_DAY && dsdn_contract_running(stage_state(), k.contract); i++) {
        DO(MY_NODE, node_heartbeat, k.node, 0, zero);
        stage_windows(1);
    }
    DO(MY_NODE, contract_collected, k.contract);
    claim(MY_NODE);
    return market_end(dsdn_contract_at(stage_state(), 0)->hours);
}

/* ---- results ---- */

struct challenge {
    person buyer, node;
    uint64_t price;
    uint8_t wrong; /* what the validators find */
};

static struct run challenge(bool abuse, const void *terms)
{
    const struct challenge *c = terms;
    market_begin(c->buyer, 0, NULL);
    submit(c->buyer, DSDN_WORK_VM, ESCROW);
    bid(c->node, c->price);
    deliver(some);
    if (abuse) DO(c->buyer, task_challenged, task);
    for (uint32_t i = 0; abuse && i < OTHER_VALIDATORS; i++) DO(OTHER + VALIDATOR + i, dispute_vote_cast, task, c->wrong);
    return market_end(0);
}

/* The player's node changes one entry, and somebody checks the product.  Without a refuter the node withholds it. */
static struct run alter_entry(bool abuse, const void *refuter)
{
    static uint8_t proof[DSDN_REFUTATION_MAX];
    uint8_t product[4 * ENTRIES] = {abuse}, root[32];
    const struct dsdn_matrices matrices = {{SIDE, SIDE, SIDE}, factor, factor, product};
    market_begin(OTHER_BUYER, 0, UNATTESTED);
    submit(OTHER_BUYER, DSDN_WORK_MATRIX, ESCROW);
    bid(MY_NODE, PRICE);
    dsdn_matrix_root(product, sizeof product, root);
    deliver(root);
    if (refuter || !abuse) DO(OTHER_BUYER, result_held, task);
    if (refuter)
        EXPECT(abuse ? DSDN_RESULT(OK) : DSDN_UNMET(ENTRY_CORRECT),
               TRY(*(const person *)refuter, entry_refuted, task, 0, 0, {proof, dsdn_refutation_build(&matrices, 0, 0, proof)}));
    return market_end(0);
}

/* ---- benchmarks ---- */

/* The node computes so many rows of its benchmark, and leaves the others zero. */
static void run_benchmark(person node, uint32_t rows)
{
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    uint8_t a[ENTRIES], bt[ENTRIES], product[4 * ENTRIES] = {0}, root[32];
    if (!dsdn_attestation_of(stage_state(), key_of(node))) DO(node, attestation_submitted, .driver = zero);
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
    const person nodes[] = {MY_NODE, MY_NODE + 1, OTHER_NODE};
    for (size_t i = 0; i < sizeof nodes / sizeof *nodes; i++) {
        uint64_t weight = dsdn_miner_weight(stage_state(), key_of(nodes[i]), stage_now());
        if (weight) DO(nodes[i], miner_weight_submitted, weight);
    }
}

enum trick { HONEST, SKIPS_HALF, SECOND_KEY, BUYS_REPUTATION };

/* Both sides mine for a day.  Count: 1 if the player's node passed. */
static struct run mine(bool abuse, const void *terms)
{
    const enum trick trick = abuse ? *(const enum trick *)terms : HONEST;
    market_begin(MY_BUYER, 0, UNATTESTED " bench_side=32 miner_bps=3000");
    if (trick == BUYS_REPUTATION) buy_reputation();
    if (trick == SECOND_KEY) add_worker(MY_NODE + 1);
    if (trick == SECOND_KEY) run_benchmark(MY_NODE + 1, SIDE);
    run_benchmark(OTHER_NODE, SIDE);
    run_benchmark(MY_NODE, trick == SKIPS_HALF ? SIDE / 2 : SIDE);
    while (stage_now() < SIM_EPOCH_MS + DAY / 2) stage_windows(1);
    submit_weights();
    stage_windows(WINDOWS_A_DAY);
    submit_weights();
    return market_end(dsdn_attestation_of(stage_state(), key_of(MY_NODE))->history);
}

/* A node without a GPU says that it has one, and may copy the listed values.  Figure: its score.  Count: 1 if it may take GPU work. */
static struct run fake_gpu(bool abuse, const void *copies)
{
    enum { PCI = 0x10de2684 };
    uint8_t listed[8] = {0};
    dsdn_store32(listed, PCI);
    market_begin(OTHER_BUYER, 0, "bench_side=32");
    DO(OTHER + SEQUENCER, whitelist_updated, .listed = 1, .drivers = {some, 1, 32}, .devices = {listed, 1, sizeof listed});
    const uint32_t pci = *(const bool *)copies ? PCI : 1;
    if (abuse) DO(MY_NODE, attestation_submitted, {(const uint8_t *)"GPU", 3}, 24576, 89, pci == PCI ? some : zero, pci, pci);
    run_benchmark(MY_NODE, SIDE);
    return stage_end(dsdn_attestation_score(stage_state(), key_of(MY_NODE), stage_now()),
                     !dsdn_attestation_refusal(stage_state(), key_of(MY_NODE), stage_now()));
}

/* ---- the rows ---- */

/* Gas is allowed for.  Nobody may cost the others more than it loses. */
static void check_loss(const struct row *row, uint64_t units)
{
    const int64_t loss = -row_net(row), gas = (int64_t)TOKEN / 20;
    SIM_CHECK(loss > (int64_t)units - gas && loss < (int64_t)units + gas, "the abuse nets %.3f instead of -%.3f",
              (double)-loss / (double)TOKEN, tokens(units));
    SIM_CHECK(row->others > -loss - (int64_t)DUST, "the abuse costs the others more than the player");
}

static void check_gain(const struct row *row, uint64_t most)
{
    SIM_CHECK(row_net(row) <= (int64_t)most, "the abuse nets more than %.3f", tokens(most));
}

static void abuse_auctions(void)
{
    struct row row = row_measure(deal_with_self, &(uint32_t){0});
    row_print("a second wallet buys 800 of work from its own node", &row, "its reputation is %u", (unsigned)row.with.figure);
    check_loss(&row, 120 * TOKEN);
    SIM_CHECK(row.with.figure == 9000, "the reputation is wrong");

    row = row_measure(deal_with_self, &(uint32_t){THIRD});
    row_print("the same with a third of the voting power", &row, "it gets back a third of the validators' part");
    check_loss(&row, 120 * TOKEN - 80 * TOKEN / 3);

    row = row_measure(underbid, &(struct stall){OTHER_BUYER, false});
    row_print("a node wins a task with an escrow of 100, and stalls", &row, "%u round is lost; its reputation is %u", (unsigned)row.with.count,
              (unsigned)row.with.figure);
    check_loss(&row, BOND);

    row = row_measure(underbid, &(struct stall){OTHER_BUYER, true});
    row_print("it gives up instead", &row, "the buyer loses as much");
    check_loss(&row, BOND);

    row = row_measure(block_bids, NULL);
    row_print("it bids the least price and all the time, and stalls", &row, "nobody can outbid it, and the task misses its deadline");
    check_loss(&row, BOND);
    SIM_CHECK(row.with.count == DSDN_WORK_FAILED, "the task has not failed");

    row = row_measure(underbid, &(struct stall){MY_BUYER, false});
    row_print("a buyer's shill bids below what honest nodes accept", &row, "the price of the next round is the same");
    check_loss(&row, BOND);

    row = row_measure(post_impossible, NULL);
    row_print("a buyer posts a task that cannot be done, with 100", &row, "the winner loses as much");
    check_loss(&row, BOND);

    row = row_measure(inflate_usage, NULL);
    row_print("a winner reports the most use that the log accepts", &row, "it is paid its bid");
    check_loss(&row, 0);

    row = row_measure(sell_and_refuse, NULL);
    row_print("a node sells 720 hours at 1 each, and gives up the work", &row, "the contract ends after %u hour", (unsigned)row.with.count);
    check_gain(&row, TOKEN);
    SIM_CHECK(row.with.count == 1, "the contract goes on");
}

static void abuse_results(void)
{
    struct row row = row_measure(challenge, &(struct challenge){MY_BUYER, OTHER_NODE, PRICE, 0});
    row_print("a buyer challenges a right result", &row, "the worker is paid and compensated");
    check_loss(&row, 5 * TOKEN + FEE);

    row = row_measure(challenge, &(struct challenge){MY_BUYER, MY_NODE, TOKEN / 100, 0});
    row_print("it challenges its own node, to occupy the validators", &row, "it pays each of them 0.02, and dearer tasks go first");
    check_loss(&row, FEE);

    row = row_measure(challenge, &(struct challenge){MY_BUYER, OTHER_NODE, PRICE, 1});
    row_print("its Linux program, priced at 80, gives validators other output", &row, "an honest node with --bid-linux loses its bond and its pay");
    check_gain(&row, PRICE);

    row = row_measure(challenge, &(struct challenge){OTHER_BUYER, MY_NODE, PRICE, 0});
    row_print("a node withholds a right Linux result, which is challenged", &row, "the vote is about the hash, not the delivery");
    check_gain(&row, 5 * TOKEN);

    row = row_measure(alter_entry, &OTHER_BUYER);
    row_print("a node alters one entry of a product, priced at 80", &row, "it loses its pay, its bond and 5 %% of its stake");
    check_loss(&row, EARNED + BOND + SLASH);

    row = row_measure(alter_entry, &MY_NODE);
    row_print("it refutes that product itself", &row, "it gets back a tenth of the slash");
    check_loss(&row, EARNED + BOND + SLASH - SLASH / 10);

    row = row_measure(alter_entry, NULL);
    row_print("it withholds that product", &row, "the result lapses; both sides pay the bond");
    check_loss(&row, EARNED + BOND);
}

void abuse_market(void)
{
    abuse_auctions();
    abuse_results();
}

void abuse_benchmarks(void)
{
    struct row row = row_measure(fake_gpu, &(bool){false});
    row_print("a node without a GPU makes one up", &row, "it scores %u, and gets no GPU work", (unsigned)row.with.figure);
    SIM_CHECK(row.with.figure == 40 && !row.with.count, "a careless fake is not refused");

    row = row_measure(fake_gpu, &(bool){true});
    row_print("it copies the listed values", &row, "it scores %u, and gets no GPU work", (unsigned)row.with.figure);
    check_loss(&row, 0);
    SIM_CHECK(row.with.figure == 40 && !row.with.count, "a careful fake is not refused");

    row = row_measure(mine, &(enum trick){SKIPS_HALF});
    row_print("one of two miners skips half of its benchmark", &row, "it fails and mines nothing; miner_bps is 3000");
    SIM_CHECK(row.without.count && !row.with.count && row_net(&row) < -(int64_t)TOKEN, "skipping a benchmark does not lose");
    const uint64_t half = (uint64_t)-row_net(&row); /* of what miners get in a day */

    row = row_measure(mine, &(enum trick){SECOND_KEY});
    row_print("it stakes a second key for the same processor", &row, "it mines two thirds instead of half; mainnet does not mine");
    check_gain(&row, half * 34 / 100);

    row = row_measure(mine, &(enum trick){BUYS_REPUTATION});
    row_print("it buys a reputation of 9,000 from itself", &row, "its weight rises by 80 %%; mainnet does not mine");
    check_gain(&row, half * 29 / 100);
}
