/* operators.c: the operators of storage nodes, and what each earns and loses.  Each has a wallet of its own. */
#include "tests/simulator/players/players.h"

#include "roles/authority/isolation.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "tests/simulator/players/disks.h"

#include <stdio.h>

#define NODE_SHARE 0.7 /* of a reward; the rest goes to validators and the treasury */

enum strategy { HONEST, DELETES, FETCHES, KEEPS_HALF, SHARES_DISK, GRINDS };

static const struct {
    const char *name;
    enum strategy strategy;
} cast[OPERATORS] = {{"honest 1", HONEST},
                     {"honest 2", HONEST},
                     {"honest 3", HONEST},
                     {"honest 4", HONEST},
                     {"deletes everything", DELETES},
                     {"fetches on demand", FETCHES},
                     {"keeps half, fetches half", KEEPS_HALF},
                     {"shared disk, wallet 1", SHARES_DISK},
                     {"shared disk, wallet 2", SHARES_DISK},
                     {"grinds keys, 3 nodes", GRINDS}};

static struct operator {
    enum strategy strategy;
    struct user *wallet;
    struct daemon *nodes[GRINDER_NODES];
    uint32_t node_cnt;
    struct disk disk;
    uint64_t balance, earned;
    double due;         /* the node's share of the rent for its live replicas */
    uint64_t caught_ms; /* after cheating began; 0: not yet */
} operators[OPERATORS];

static uint64_t span_ms, cheating_ms, unrest_ms;

static bool drops_data(const struct operator *o)
{
    return o->strategy == DELETES || o->strategy == FETCHES || o->strategy == KEEPS_HALF;
}

static const struct dsdn_row_node *row_of(const struct daemon *node)
{
    return dsdn_node_at(players_state(), dsdn_node_find(players_state(), node->key.public_key));
}

static uint64_t balance_of(const struct operator *o)
{
    return dsdn_chain_balance(players_state(), o->wallet->key.public_key);
}

/* Nodes that drop data share a zone, so no chunk is placed on two of them.  Otherwise a chunk could have no real copy at all, which no
 * rule can prevent. */
void operators_begin(uint64_t span)
{
    span_ms = span;
    for (uint32_t i = 0; i < OPERATORS; i++) {
        struct operator *o = &operators[i];
        *o = (struct operator){.strategy = cast[i].strategy, .wallet = network.users[OWNERS + i], .node_cnt = 1};
        struct daemon *d = o->nodes[0] = node_new();
        d->machine->track_writes = false;
        /* By default a node would let such small rewards wait for six periods. */
        d->options.node.collect_s = (uint64_t)DSDN_SETTING(players_state(), collect_ms) / 1000;
        (void)snprintf(d->zone, sizeof d->zone, "zone-%u", drops_data(o) ? OPERATORS : i);
        USER_DOES(o->wallet, action_register, d);
        o->disk.node = d;
        disk_add(&o->disk);
    }
    sim_run((uint64_t)DSDN_SETTING(players_state(), ring_wait_ms) + MINUTE);
}

void operators_cheat(void)
{
    cheating_ms = unrest_ms = sim.now_ms;
    for (struct operator *o = operators; o < operators + OPERATORS; o++) {
        o->balance = balance_of(o);
        o->disk.dropped_percent = o->strategy == KEEPS_HALF ? 50 : drops_data(o) ? 100 : 0;
        o->disk.fetches = o->strategy != DELETES;
        if (o->strategy == SHARES_DISK && o[-1].strategy == SHARES_DISK) o->disk.shared = &o[-1].disk;
    }
}

bool operators_busy(void)
{
    return sim.now_ms < unrest_ms + HOUR;
}

static void count_due(const uint8_t owner[32], const struct dsdn_row_node *node, double rent)
{
    (void)owner;
    for (struct operator *o = operators; o < operators + OPERATORS; o++)
        if (dsdn_equal32(o->wallet->key.public_key, node->operator)) o->due += NODE_SHARE * rent;
}

/* A node that is caught stays up for a third of the run, to collect what it can. */
static void step_dropper(struct operator *o)
{
    if (!o->caught_ms && dsdn_isolation_quarantined(row_of(o->nodes[0]))) o->caught_ms = sim.now_ms - cheating_ms;
    SIM_CHECK(o->caught_ms || sim.now_ms < cheating_ms + DAY, "%s is not caught after a day", o->nodes[0]->machine->name);
    if (!o->caught_ms) unrest_ms = sim.now_ms;
    if (sim.now_ms > span_ms / 3) daemon_kill(o->nodes[0]);
}

static void step_grinder(struct operator *o)
{
    grinder_check(o->wallet);
    if (o->node_cnt == 1 && sim.now_ms > span_ms / 8) {
        sim_set_idle(10 * SECOND);
        grinder_attack(o->wallet, o->nodes);
        o->node_cnt = GRINDER_NODES;
        unrest_ms = sim.now_ms;
    } else if (daemon_running(o->nodes[0]) && sim.now_ms > span_ms / 3) {
        grinder_leave(o->wallet, o->nodes);
        unrest_ms = sim.now_ms;
    }
}

void operators_step(uint64_t step_ms)
{
    players_visit_replicas(step_ms, count_due);
    for (struct operator *o = operators; o < operators + OPERATORS; o++) {
        if (balance_of(o) > o->balance) o->earned += balance_of(o) - o->balance; /* fees and stakes are left out */
        if (drops_data(o)) step_dropper(o);
        if (o->strategy == GRINDS) step_grinder(o);
        o->balance = balance_of(o);
        SIM_CHECK(o->strategy != HONEST || row_of(o->nodes[0])->status == DSDN_NODE_ACTIVE, "an honest node is not Active");
    }
}

void operators_lose_shared_disk(void)
{
    for (struct operator *o = operators; o < operators + OPERATORS; o++)
        if (o->strategy == SHARES_DISK) daemon_kill(o->nodes[0]);
    unrest_ms = sim.now_ms;
}

/* ---- the result ---- */

struct result {
    double income; /* for each stake: earned, and what it could still collect at best */
    double pending;
    uint64_t forfeited, slashed;
    uint32_t live;
};

static const struct operator *counted;
static uint32_t live_cnt;

static void count_live(const uint8_t owner[32], const struct dsdn_row_node *node, double rent)
{
    (void)owner, (void)rent;
    live_cnt += dsdn_equal32(counted->wallet->key.public_key, node->operator);
}

static uint64_t unclaimed(const uint8_t node[32])
{
    const struct dsdn_state *s = players_state();
    const struct dsdn_table *receipts = &s->tables[dsdn_TABLE_receipt];
    uint64_t sum = 0;
    for (uint32_t row = 0; row < receipts->row_end; row++) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        if (dsdn_table_live(receipts, row) && dsdn_equal32(r->node, node) && r->state != DSDN_RECEIPT_PAID) sum += r->reward;
    }
    return sum;
}

static struct result result_of(const struct operator *o)
{
    const struct dsdn_state *s = players_state();
    struct result r = {.pending = 0};
    for (uint32_t i = 0; i < o->node_cnt; i++) {
        const struct dsdn_row_node *n = row_of(o->nodes[i]);
        uint32_t pot = dsdn_pot_find(s, n->id);
        r.slashed += NODE_STAKE - dsdn_stake_of(s, n->id, n->operator, n->role);
        r.pending += NODE_SHARE * (double)unclaimed(n->id);
        if (pot == DSDN_NO_ROW) continue;
        r.forfeited += dsdn_pot_at(s, pot)->forfeited;
        r.pending += NODE_SHARE * (double)dsdn_collection_of(s, n->id, dsdn_head(s)->time_ms).reward;
    }
    counted = o;
    live_cnt = 0;
    players_visit_replicas(0, count_live);
    r.live = live_cnt;
    r.income = ((double)o->earned + r.pending) / o->node_cnt;
    return r;
}

static void check(const struct operator *o, const char *name, double honest_income)
{
    struct result r = result_of(o);
    double total = r.income * o->node_cnt;
    if (o->strategy == HONEST) {
        SIM_CHECK(!r.slashed && !row_of(o->nodes[0])->fault1_ms, "%s lost stake", name);
        SIM_CHECK(o->earned && total > 0.9 * o->due, "%s got %.0f of %.0f", name, total, o->due);
        return;
    }
    SIM_CHECK(!r.live, "the replicas of \"%s\" were not rebuilt", name);
    if (o->strategy == SHARES_DISK) {
        /* It cannot be told from an honest node.  But each identity needs a stake, and gets no more than the rent of its replicas. */
        SIM_CHECK(total < 1.02 * o->due, "\"%s\" was paid more than an honest node for the same replicas", name);
        SIM_CHECK(!o->disk.shared || o->disk.borrowed, "the shared disk was not used");
        return;
    }
    SIM_CHECK(r.income < honest_income / (drops_data(o) ? 4 : 1), "\"%s\" earned too much", name);
    SIM_CHECK(!drops_data(o) || !o->disk.fetches || o->disk.held_back, "\"%s\" never met a hold", name);
}

void operators_report(void)
{
    double honest_income = 0;
    uint32_t honest_cnt = 0;
    for (const struct operator *o = operators; o->strategy == HONEST; o++, honest_cnt++) honest_income += result_of(o).income;
    honest_income /= honest_cnt;
    printf("%-26s %9s %11s %9s %13s %12s %12s\n", "operator", "earned", "uncollected", "forfeited", "stake lost", "vs. honest", "caught after");
    for (uint32_t i = 0; i < OPERATORS; i++) {
        const struct operator *o = &operators[i];
        struct result r = result_of(o);
        printf("%-26s %9llu %11.0f %9llu %13llu %10.2f %%", cast[i].name, (unsigned long long)o->earned, r.pending,
               (unsigned long long)r.forfeited, (unsigned long long)r.slashed, 100 * r.income / honest_income);
        if (o->caught_ms) printf(" %8llu min", (unsigned long long)(o->caught_ms / MINUTE));
        printf("\n");
    }
    for (uint32_t i = 0; i < OPERATORS; i++) check(&operators[i], cast[i].name, honest_income);
}
