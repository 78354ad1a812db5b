/* Many shards in the simulator, with the real seats, reducers and duties.  Signatures and the stateless check are skipped.
 *
 * Without an argument: 3 shards of 4 seats with the default timers, across changes of all committees.
 * test_phantom_scale full: the throughput of 16 and then 64 saturated shards, in simulated time.  So that one core can saturate
 * them, a committee has 4 seats and a vertex 2 events.  Links and imports take a larger part of that capacity than of the default one.
 * test_phantom_scale committees: 64 shards of 21 seats and a hub of 64, under a light load. */
#include "products/phantom/duties/duties.h"
#include "tests/phantom/linked.h"
#include "tests/phantom/sim/sim.h"

enum { USER = 10, PAYEE = 11, PAYMENT = 10000, USER_FUNDS = 2000000, DUTY_MS = 250, FULL_VERTICES = 16 };

struct plan {
    uint32_t shards, seats, hub_seats, vertex_events, epoch_anchors;
    uint32_t groups, users; /* a shard has groups of so many users.  Each pays again as soon as the last payment is certified. */
    uint32_t warm_up_ms, load_ms;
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
static uint64_t events[SIM_SHARDS_MAX]; /* that vertices have carried */
static bool paying;
static uint64_t unordered, crossed; /* transactions that wait; payments to other shards that were ordered */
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

static void follow_payment(uint32_t shard, const struct dsdn_op *op);

static void applied(struct sim_node *node, const struct dsdn_prepared *batch)
{
    uint32_t shard = (uint32_t)phantom_profile(dsdn_engine_state(node->engine))->shard;
    if (node->user == &relayer) events[shard] += batch->op_cnt - batch->bundle_cnt;
    for (uint32_t i = 0; node->user == &relayer && i < batch->op_cnt; i++)
        if (batch->ops[i].event == phantom_EVENT_utxo_tx_submitted && !batch->outcomes[i]) follow_payment(shard, &batch->ops[i]);
    CHAIN_MUST(phantom_links_applied(((struct process *)node->user)->links, node->engine, &chain_error));
}

static void join(struct process *process, uint32_t number)
{
    struct sim_shard *shard = sim->shards[number];
    sim->disk_bytes = (number == PHANTOM_HUB ? plan.hub_seats / 4 : 1 + plan.seats / 16) << 20; /* enough rounds for a network without loss */
    struct sim_node *node = process->nodes[number] = sim_add_node(shard, process == &relayer ? NULL : &process->key);
    node->user = process;
    node->log_len = shard->log_len;
    node->options.batches_only = true;
    if (number == PHANTOM_HUB) node->options.witness_ms = 1000;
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
    p.vertex_events = plan.vertex_events, p.epoch_anchors = plan.epoch_anchors;
    p.mint_reward = p.cap / 2, p.halving_mints = 1;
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
    unordered++;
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

/* The coin of a group is split among its users.  One payment in four goes to another shard; the others only move the coin. */
static void pay(uint32_t shard, const struct chain_coin *coin)
{
    uint32_t choice = dsdn_load32(coin->id) + coin->index;
    uint8_t to = (uint8_t)((shard + 1 + choice / 4 % (plan.shards - 1)) % plan.shards), id[32];
    static struct phantom_tx tx = {.input_cnt = 1};
    tx.inputs[0] = chain_input(coin);
    tx.output_cnt = coin->value > USER_FUNDS ? plan.users : 1;
    for (uint32_t i = 0; i < tx.output_cnt; i++)
        tx.outputs[i] = (struct phantom_rec_output){.value = coin->value / tx.output_cnt - PAYMENT - CHAIN_FEE, .shard = (uint8_t)shard, .lock = user.key};
    if (choice % 4 == 0) tx.outputs[tx.output_cnt++] = (struct phantom_rec_output){.value = PAYMENT, .shard = to, .lock = payee.key};
    submit_unsigned(shard, &tx, id);
}

static void follow_payment(uint32_t shard, const struct dsdn_op *op)
{
    static struct phantom_tx tx;
    struct chain_coin coin = {.owner = user};
    unordered--;
    CHAIN_MUST(phantom_tx_decode(op->payload, op->len, &tx, &chain_error));
    phantom_tx_id(&tx, sim->shards[shard]->genesis.hash, coin.id);
    for (; coin.index < tx.output_cnt; coin.index++) {
        coin.value = tx.outputs[coin.index].value;
        if (dsdn_equal32(tx.outputs[coin.index].lock, payee.key)) crossed++;
        else if (paying) pay(shard, &coin);
    }
}

/* The funds are split in two steps, because transactions that are submitted together can be ordered either way. */
static void fund_shard(uint32_t hub, const struct chain_coin *coin)
{
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(coin)}, .output_cnt = plan.groups};
    uint8_t id[32];
    for (uint32_t i = 0; i < plan.groups; i++)
        tx.outputs[i] = (struct phantom_rec_output){.value = (uint64_t)plan.users * USER_FUNDS, .shard = (uint8_t)coin->index, .lock = user.key};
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
    for (uint32_t i = 0; i < plan.shards; i++) tx.outputs[i] = (struct phantom_rec_output){.value = (uint64_t)(plan.groups * plan.users + 1) * USER_FUNDS, .lock = treasurer.key};
    submit_unsigned(PHANTOM_HUB, &tx, id);
    RUN_UNTIL(outputs_of(PHANTOM_HUB, &treasurer, fund_shard));
    RUN_UNTIL(count_everywhere(&user) == (uint64_t)plan.shards * plan.groups);
}

struct result {
    double per_anchor, per_second; /* transactions of all shards together */
    double least_events;           /* in an anchor of one shard, on average */
    double last_arrival_s;
    uint64_t imports, least_epoch;
};

static void run_for(uint64_t ms)
{
    for (uint64_t end = sim->now_ms + ms; sim->now_ms < end;) run_duties();
}

static struct result run_load(void)
{
    struct phantom_row_ledger before[SIM_SHARDS_MAX] = {0};
    struct result result = {.least_events = 1e9, .least_epoch = UINT64_MAX};
    paying = true;
    for (uint32_t shard = 0; shard < plan.shards; shard++) outputs_of(shard, &user, pay);
    run_for(plan.warm_up_ms);
    for (uint32_t shard = 0; shard < plan.shards; shard++) before[shard] = *phantom_ledger(state_of(shard));
    uint64_t arrived = count_everywhere(&payee);
    memset(events, 0, sizeof events);
    run_for(plan.load_ms);
    paying = false;
    result.imports = count_everywhere(&payee) - arrived;
    for (uint32_t shard = 0; shard < plan.shards; shard++) {
        const struct phantom_row_ledger *after = phantom_ledger(state_of(shard));
        CHAIN_MUST(after->anchors == before[shard].anchors);
        double transactions = (double)(after->transactions - before[shard].transactions);
        double anchors = (double)(after->anchors - before[shard].anchors), carried = (double)events[shard] / anchors;
        result.per_second += transactions * 1000 / plan.load_ms;
        result.per_anchor += transactions / anchors;
        if (carried < result.least_events) result.least_events = carried;
    }
    return result;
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
    struct phantom_links_host links_host = {process, followed_state, submit, NULL};
    struct phantom_duties_host duties_host = {.self = process, .state = followed_state, .submit = submit};
    if (key) process->key = *key;
    CHAIN_MUST(phantom_links_new(&links_host, key, 0, &process->links, &chain_error));
    if (key) CHAIN_MUST(phantom_duties_new(&duties_host, &(struct phantom_duties_options){.key = key}, &process->duties, &chain_error));
}

static struct result run(struct plan chosen)
{
    plan = chosen;
    sim = sim_new(1);
    sim->options = (struct phantom_seat_options){.witness_ms = 250, .vertex_ms = 100, .retry_ms = 1000, .skip_signatures = true};
    sim->applied = applied;
    sim->log_bytes = 2u << 20; /* the long run has no change of committees, so all its nodes start early */
    crossed = 0;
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
    struct result result = run_load();
    uint64_t stopped_ms = sim->now_ms;
    RUN_UNTIL(!unordered && count_everywhere(&payee) == crossed);
    result.last_arrival_s = (double)(sim->now_ms - stopped_ms) / 1000;
    RUN_UNTIL(supply_adds_up());
    CHAIN_MUST(!crossed || count_everywhere(&payee) != crossed);
    for (uint32_t shard = 0; shard < plan.shards; shard++)
        if (phantom_epoch(state_of(shard)) < result.least_epoch) result.least_epoch = phantom_epoch(state_of(shard));
    printf("%u shards of %u seats, %u users a shard, signatures skipped, in simulated time:\n"
           "  %.0f transactions a second and %.0f an anchor; no shard has under %.0f events an anchor; %.0f imports a second\n"
           "  all %llu payments between shards arrived, the last %.1f s after the load ended; the supply adds up\n",
           plan.shards, plan.seats, plan.groups * plan.users, result.per_second, result.per_anchor, result.least_events,
           (double)result.imports * 1000 / plan.load_ms, (unsigned long long)crossed, result.last_arrival_s);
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
        struct result small = run((struct plan){
            .shards = 3, .seats = 4, .hub_seats = 4, .vertex_events = 256, .epoch_anchors = 48, .groups = 2, .users = 4, .load_ms = 25000});
        CHAIN_MUST(small.least_epoch < 1 || small.last_arrival_s > 40);
        return 0;
    }
    if (strcmp(argv[1], "committees") == 0) {
        struct result all = run((struct plan){
            .shards = 64, .seats = 21, .hub_seats = 64, .vertex_events = 256, .epoch_anchors = 400, .groups = 2, .users = 8, .load_ms = 6000});
        return all.last_arrival_s > 40;
    }
    if (strcmp(argv[1], "full") != 0) return fputs("usage: test_phantom_scale [full | committees]\n", stderr), 1;
    /* The first imports come within the warm-up, and the load spans two links of the hub. */
    struct plan large = {.shards = 16, .seats = 4, .hub_seats = 4, .vertex_events = 2, .epoch_anchors = 400, .groups = 30, .users = 30,
                         .warm_up_ms = 24000, .load_ms = 32000};
    struct result few = run(large);
    large.shards = 64;
    struct result many = run(large);
    double by_anchor = many.per_anchor / few.per_anchor, by_time = many.per_second / few.per_second;
    printf("64 shards order %.2f times as many transactions an anchor as 16, and %.2f times as many a second (target: 3.5)\n", by_anchor, by_time);
    /* A seat with a backlog makes this many full vertices in a round without waiting. */
    double saturated = 0.95 * large.seats * FULL_VERTICES * large.vertex_events;
    if (few.least_events < saturated || many.least_events < saturated) return fputs("a shard was not saturated\n", stderr), 1;
    return by_anchor < 3.5 || by_time < 3.5;
}
