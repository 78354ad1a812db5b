/* Many shards in the simulator, with the real seats, reducers and duties.  Signatures and the stateless check are skipped.
 *
 * Without an argument: 3 shards of 4 seats with the default timers, across changes of all committees.
 * test_phantom_scale full: 16 and then 64 shards of 21 seats, and a hub of 64. */
#include "phantom/duties/duties.h"
#include "tests/phantom/linked.h"
#include "tests/phantom/sim/sim.h"

enum { USER = 10, PAYEE = 11, PAYMENT = 10000, USER_FUNDS = 2000000, DUTY_MS = 250 };

struct plan {
    uint32_t shards, seats, hub_seats, users; /* each user of a shard pays again as soon as the last payment is certified */
    uint32_t epoch_anchors, link_anchors, hub_witness_ms;
    uint32_t load_ms;
};

/* The holder of a seat key.  It has a node in each shard that it serves or has served. */
struct process {
    struct dsdn_sign_key key;
    struct sim_node *nodes[SIM_SHARDS_MAX];
    struct phantom_links *links;
    struct phantom_duties *duties;
};

static struct plan plan;
static struct sim *sim;
static struct process *processes, relayer; /* the relayer follows all shards; the others read the hub through it */
static uint32_t process_cnt;
static struct chain_account user, payee;
static uint64_t staffed[SIM_SHARDS_MAX]; /* epochs of each shard whose members have nodes */

static const struct dsdn_state *state_of(uint32_t shard)
{
    return dsdn_engine_state(relayer.nodes[shard]->engine);
}

static const struct dsdn_state *followed_state(void *self, uint32_t shard)
{
    const struct sim_node *node = ((struct process *)self)->nodes[shard];
    return node ? dsdn_engine_state(node->engine) : shard == PHANTOM_HUB ? state_of(shard) : NULL;
}

static void submit(void *self, uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    struct sim_node *node = ((struct process *)self)->nodes[shard];
    CHAIN_MUST(phantom_seat_submit((node ? node : relayer.nodes[shard])->seat, type, 1, payload, len, &chain_error));
}

static void applied(struct sim_node *node, const struct dsdn_prepared *batch)
{
    (void)batch;
    CHAIN_MUST(phantom_links_applied(((struct process *)node->user)->links, node->engine, &chain_error));
}

static void join(struct process *process, uint32_t number)
{
    struct sim_shard *shard = sim->shards[number];
    sim->disk_bytes = number == PHANTOM_HUB ? 16u << 20 : 2u << 20; /* some 20 rounds, which is enough without loss */
    struct sim_node *node = process->nodes[number] = sim_add_node(shard, process == &relayer ? NULL : &process->key);
    node->user = process;
    node->log_len = shard->log_len;
    node->options.batches_only = true;
    if (number == PHANTOM_HUB) node->options.witness_ms = plan.hub_witness_ms;
    sim_start(node);
}

static void staff(uint32_t shard)
{
    if (staffed[shard] > phantom_epoch(state_of(shard))) return;
    staffed[shard] = phantom_epoch(state_of(shard)) + 1;
    struct phantom_members members;
    phantom_members_current(state_of(shard), &members);
    for (struct process *process = processes; process < processes + process_cnt; process++)
        if (!process->nodes[shard] && phantom_members_find(&members, process->key.public_key) >= 0) join(process, shard);
}

static void run_duties(void)
{
    sim_run(sim, DUTY_MS);
    for (uint32_t shard = 0; shard < plan.shards; shard++) staff(shard);
    phantom_links_tick(relayer.links, sim->now_ms);
    for (struct process *process = processes; process < processes + process_cnt; process++) {
        phantom_links_tick(process->links, sim->now_ms);
        phantom_duties_tick(process->duties, sim->now_ms);
    }
}

static void record(struct chain *hub)
{
    sim_append(sim->shards[PHANTOM_HUB], (struct dsdn_view){hub->prepared.batch.bytes, hub->prepared.batch.len}, (struct dsdn_view){0});
}

/* Makes the hub's history without a DAG: one mint, the bonds, and the epochs until all shards are open.  Returns the change. */
static struct chain_coin open_shards(void)
{
    struct phantom_row_profile p = chain_profile();
    p.shards = plan.shards, p.seats = plan.seats, p.hub_seats = plan.hub_seats;
    p.epoch_anchors = plan.epoch_anchors, p.link_anchors = plan.link_anchors;
    p.activation_epochs = p.maturity = 0;
    p.bond = PHANTOM_COIN / 100;
    struct chain *hub = chain_new(&p, 1);
    struct dsdn_genesis genesis;
    hub->unchecked = true;
    CHAIN_MUST(phantom_genesis_make(&genesis, &p, chain_seat(0).public_key, 1, &chain_error));
    sim_add_shard(sim, genesis);

    struct chain_coin coin = chain_mine(hub, LINKED_RICH);
    record(hub);
    for (uint32_t i = 0; i < process_cnt; i++) {
        seats_add_bond(hub, &coin, i + 1);
        if (i % 256 < 255 && i + 1 < process_cnt) continue;
        CHAIN_MUST((int)chain_anchor(hub));
        record(hub);
    }
    while (phantom_ledger(hub->s)->shards_open < plan.shards) {
        CHAIN_MUST(phantom_epoch(hub->s) > 5);
        for (uint32_t i = 0; i < process_cnt; i++) linked_heartbeat(hub, &processes[i].key);
        chain_anchor(hub);
        record(hub);
    }
    for (uint32_t shard = 1; shard < plan.shards; shard++) {
        CHAIN_MUST(phantom_shard_genesis(hub->s, shard, &genesis, &chain_error));
        sim_add_shard(sim, genesis);
    }
    chain_free(hub);
    return coin;
}

static void submit_unsigned(uint32_t shard, struct phantom_tx *tx, uint8_t id[32])
{
    static uint8_t payload[PHANTOM_TX_MAX], signature[64];
    uint32_t len;
    tx->witnesses[0] = (struct dsdn_view){signature, sizeof signature};
    phantom_tx_sort(tx);
    phantom_tx_id(tx, sim->shards[shard]->genesis.hash, id);
    CHAIN_MUST(phantom_tx_encode(tx, payload, sizeof payload, &len, &chain_error));
    submit(&relayer, shard, PHANTOM_TYPE_utxo_tx_submitted, payload, len);
}

/* Calls `visit` for each output of an account in a shard, and returns their number. */
static uint64_t outputs_of(uint32_t shard, const struct chain_account *account, void (*visit)(uint32_t, const struct chain_coin *))
{
    const struct dsdn_state *s = state_of(shard);
    struct dsdn_walk walk;
    uint64_t cnt = 0;
    dsdn_walk_begin(&walk, &s->tables[phantom_TABLE_output], 0, account->key, 8);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW; cnt++) {
        const struct phantom_row_output *output = phantom_output_at(s, row);
        struct chain_coin coin = {.index = __builtin_bswap32(dsdn_load32(output->index)), .value = output->value, .owner = *account};
        memcpy(coin.id, output->id, 32);
        if (visit) visit(shard, &coin);
    }
    return cnt;
}

/* One payment in four goes to another shard.  It depends only on the coin, so submitting it again does nothing. */
static void pay(uint32_t shard, const struct chain_coin *coin)
{
    uint32_t choice = dsdn_load32(coin->id) + coin->index;
    uint8_t to = (uint8_t)(choice % 4 ? shard : (shard + 1 + choice / 4 % (plan.shards - 1)) % plan.shards), id[32];
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(coin)}, .output_cnt = 2};
    tx.outputs[0] = (struct phantom_rec_output){.value = PAYMENT, .shard = to, .lock = payee.key};
    tx.outputs[1] = (struct phantom_rec_output){.value = coin->value - PAYMENT - CHAIN_FEE, .shard = (uint8_t)shard, .lock = user.key};
    submit_unsigned(shard, &tx, id);
}

/* The funds are split in two steps, because transactions that are submitted together can be ordered either way. */
static void fund_shard(uint32_t hub, const struct chain_coin *coin)
{
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(coin)}, .output_cnt = plan.users};
    uint8_t id[32];
    for (uint32_t i = 0; i < plan.users; i++)
        tx.outputs[i] = (struct phantom_rec_output){.value = USER_FUNDS, .shard = (uint8_t)coin->index, .lock = user.key};
    submit_unsigned(hub, &tx, id);
}

static uint64_t count_everywhere(const struct chain_account *account)
{
    uint64_t cnt = 0;
    for (uint32_t shard = 0; shard < plan.shards; shard++) cnt += outputs_of(shard, account, NULL);
    return cnt;
}

#define RUN_UNTIL(condition) for (uint64_t end = sim->now_ms + 300000; !(condition); run_duties()) CHAIN_MUST(sim->now_ms > end)

static void fund_users(const struct chain_coin *rich)
{
    struct chain_account treasurer = chain_account(12);
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(rich)}, .output_cnt = plan.shards};
    uint8_t id[32];
    for (uint32_t i = 0; i < plan.shards; i++) tx.outputs[i] = (struct phantom_rec_output){.value = rich->value / 65, .lock = treasurer.key};
    submit_unsigned(PHANTOM_HUB, &tx, id);
    RUN_UNTIL(outputs_of(PHANTOM_HUB, &treasurer, fund_shard));
    RUN_UNTIL(count_everywhere(&user) == (uint64_t)plan.shards * plan.users);
}

/* Returns the transactions that all shards together order in the time of one anchor. */
static double run_load(void)
{
    struct phantom_row_ledger before[SIM_SHARDS_MAX] = {0};
    for (uint32_t shard = 0; shard < plan.shards; shard++) before[shard] = *phantom_ledger(state_of(shard));
    for (uint64_t end = sim->now_ms + plan.load_ms; sim->now_ms < end; run_duties())
        for (uint32_t shard = 0; shard < plan.shards; shard++) outputs_of(shard, &user, pay);
    double sum = 0;
    for (uint32_t shard = 0; shard < plan.shards; shard++) {
        const struct phantom_row_ledger *after = phantom_ledger(state_of(shard));
        CHAIN_MUST(after->anchors == before[shard].anchors);
        sum += (double)(after->transactions - before[shard].transactions) / (double)(after->anchors - before[shard].anchors);
    }
    return sum;
}

static uint64_t count_transactions(void)
{
    uint64_t cnt = 0;
    for (uint32_t shard = 0; shard < plan.shards; shard++) cnt += phantom_ledger(state_of(shard))->transactions;
    return cnt;
}

/* The shards hold what the hub says, and so together what was minted. */
static bool supply_adds_up(void)
{
    uint64_t sum = 0;
    for (uint32_t shard = 0; shard < plan.shards; shard++) {
        struct phantom_supply supply;
        CHAIN_MUST(phantom_supply_check(state_of(shard), &supply, &chain_error));
        if (supply.outputs + supply.held != phantom_shard(state_of(PHANTOM_HUB), shard)->balance) return false;
        sum += supply.outputs + supply.held;
    }
    return sum == phantom_ledger(state_of(PHANTOM_HUB))->minted;
}

static void start_process(struct process *process, const struct dsdn_sign_key *key)
{
    struct phantom_links_host links_host = {process, followed_state, submit};
    struct phantom_duties_host duties_host = {.self = process, .state = followed_state, .submit = submit};
    if (key) process->key = *key;
    CHAIN_MUST(phantom_links_new(&links_host, key, 0, &process->links, &chain_error));
    if (key) CHAIN_MUST(phantom_duties_new(&duties_host, &(struct phantom_duties_options){.key = key}, &process->duties, &chain_error));
}

struct result {
    double per_anchor, last_arrival_s;
    uint64_t least_epoch;
};

static struct result run(struct plan chosen)
{
    plan = chosen;
    sim = sim_new(1);
    sim->options = (struct phantom_seat_options){.witness_ms = 250, .vertex_ms = 100, .retry_ms = 1000, .skip_signatures = true};
    sim->applied = applied;
    process_cnt = plan.hub_seats + (plan.shards - 1) * plan.seats;
    CHAIN_MUST(!(processes = calloc(process_cnt + 1, sizeof *processes)));
    relayer = (struct process){0};
    memset(staffed, 0, sizeof staffed);
    start_process(&relayer, NULL);
    for (uint32_t i = 0; i < process_cnt; i++) {
        struct dsdn_sign_key key = chain_seat(i + 1);
        start_process(&processes[i], &key);
    }
    struct chain_coin rich = open_shards();
    struct dsdn_sign_key founder = chain_seat(0);
    start_process(&processes[process_cnt++], &founder);
    for (uint32_t shard = 0; shard < plan.shards; shard++) join(&relayer, shard);

    fund_users(&rich);
    uint64_t funding = count_transactions();
    struct result result = {.per_anchor = run_load(), .least_epoch = UINT64_MAX};
    uint64_t stopped_ms = sim->now_ms;
    RUN_UNTIL(sim->now_ms >= stopped_ms + 16 * (uint64_t)plan.hub_witness_ms); /* the last payments are ordered by then */
    RUN_UNTIL(count_everywhere(&payee) == count_transactions() - funding);
    result.last_arrival_s = (double)(sim->now_ms - stopped_ms) / 1000;
    RUN_UNTIL(supply_adds_up());
    CHAIN_MUST(count_everywhere(&payee) != count_transactions() - funding);
    for (uint32_t shard = 0; shard < plan.shards; shard++)
        if (phantom_epoch(state_of(shard)) < result.least_epoch) result.least_epoch = phantom_epoch(state_of(shard));
    printf("%u shards, %u seats, %u users a shard, signatures skipped: %.0f transactions an anchor; all %llu payments arrived, the last "
           "after %.1f simulated seconds; the supply adds up\n", plan.shards, process_cnt - 1, plan.users, result.per_anchor,
           (unsigned long long)count_everywhere(&payee), result.last_arrival_s);
    fflush(stdout);

    for (uint32_t i = 0; i < process_cnt; i++) {
        phantom_links_free(processes[i].links);
        phantom_duties_free(processes[i].duties);
    }
    phantom_links_free(relayer.links);
    free(processes);
    sim_free(sim);
    return result;
}

int main(int argc, char **argv)
{
    user = chain_account(USER);
    payee = chain_account(PAYEE);
    if (argc == 1) {
        struct result small = run((struct plan){.shards = 3, .seats = 4, .hub_seats = 4, .users = 8, .epoch_anchors = 48,
                                                .link_anchors = 16, .hub_witness_ms = 1000, .load_ms = 25000});
        CHAIN_MUST(small.least_epoch < 1 || small.last_arrival_s > 40);
        return 0;
    }
    if (strcmp(argv[1], "full") != 0) return fputs("usage: test_phantom_scale [full]\n", stderr), 1;
    struct plan large = {.shards = 16, .seats = 21, .hub_seats = 64, .users = 63, .epoch_anchors = 400, .link_anchors = 4,
                         .hub_witness_ms = 250, .load_ms = 6000};
    double few = run(large).per_anchor;
    large.shards = 64;
    double ratio = run(large).per_anchor / few;
    printf("64 shards order %.2f times as many transactions an anchor as 16 (target: at least 3.5)\n", ratio);
    return ratio < 3.5;
}
