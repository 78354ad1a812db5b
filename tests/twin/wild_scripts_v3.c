/* wild_scripts_v3.c: the scripts of logs that reach protocol 3.0.0.
 *
 * The upgrade may come at any point of a script, so every scene also plays under the earlier versions, or is silent there. */
#include "tests/twin/wild_v6.h"

enum { ASSIGNED, LIVE, SUSPECT };

static const struct fact *row_at(struct wild *w, const char *table, uint32_t i)
{
    const struct fact_table *rows = facts_table(twin_facts(w->twin), table);
    return i < rows->cnt ? rows->rows[i] : NULL;
}

/* ---- time ---- */

/* A batch in which deadlines can fire. */
static bool scene_wait(struct wild *w, struct draft *d, uint32_t i)
{
    (void)i;
    wild_empty(w, d, dsdn_EVENT_node_heartbeat);
    make_node_heartbeat(w, d);
    return true;
}

/* The next batch comes a minute later. */
static bool scene_sleep(struct wild *w, struct draft *d, uint32_t i)
{
    if (at_3(w)) w->sleep_ms = 61000;
    return scene_wait(w, d, i);
}

static bool scene_nap(struct wild *w, struct draft *d, uint32_t i)
{
    return one_in(w, 3) && scene_sleep(w, d, i);
}

/* ---- replicas ---- */

bool scene_prove(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica || get(replica, "state") == SUSPECT || !get(replica, "deadline_ms") || one_in(w, 10)) return false;
    fill_true_proof(w, d, replica);
    return true;
}

static bool scene_recover(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica || get(replica, "state") != SUSPECT || one_in(w, 2)) return false;
    fill_true_proof(w, d, replica);
    return true;
}

static bool assign_next(struct wild *w, struct draft *d, const uint8_t *chunk)
{
    uint8_t nodes[16][32];
    if (!twin_planned(w->twin, w->now, chunk, nodes)) return false;
    wild_empty(w, d, dsdn_EVENT_replica_assigned);
    fill_assignment(w, d, row_id(w, chunk), row_id(w, nodes[0]));
    return true;
}

bool scene_refill(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *chunk = row_at(w, "chunk", i);
    return chunk && assign_next(w, d, chunk->key.bytes);
}

/* The sequencer tries to give an operator a second replica of a chunk. */
static bool scene_misplace(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i), *node;
    if (!replica || !at_3(w)) return false;
    const struct fact *holder = node_row(w, replica->key.bytes + 32);
    for (uint32_t k = 0; (node = row_at(w, "node", k)); k++) {
        if (node == holder || !same(get_bytes(node, "operator"), get_bytes(holder, "operator"))) continue;
        wild_empty(w, d, dsdn_EVENT_replica_assigned);
        fill_assignment(w, d, row_id(w, replica->key.bytes), row_id(w, node->key.bytes));
        return true;
    }
    return false;
}

/* Founders shorten the time for which a node that leaves keeps its replicas. */
static bool scene_hurry(struct wild *w, struct draft *d, uint32_t i)
{
    if (!at_3(w)) return false;
    wild_tune(w, d, i ? "retire_ms" : "leave_ms", 2000);
    return true;
}

static bool scene_lose_some(struct wild *w, struct draft *d, uint32_t i)
{
    return one_in(w, 5) && scene_missing(w, d, i);
}

static bool scene_give_up(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica || one_in(w, 2)) return false;
    wild_empty(w, d, dsdn_EVENT_replica_removed);
    struct dsdn_ev_replica_removed *e = EVENT_OF(d, replica_removed);
    e->chunk = row_id(w, replica->key.bytes);
    e->node = row_id(w, replica->key.bytes + 32);
    e->reason = 2;
    d->author = one_in(w, 4) ? WALLETS : who(e->node);
    return true;
}

/* The node of the first replica passes to the operator of the second, after that operator has staked on it. */
static bool scene_merge(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *first = row_at(w, "replica", 0), *second = row_at(w, "replica", 1);
    if (!second) return false;
    const uint8_t *node = row_id(w, first->key.bytes + 32);
    const uint8_t *wallet = row_id(w, get_bytes(node_row(w, second->key.bytes + 32), "operator"));
    wild_empty(w, d, i ? dsdn_EVENT_operator_bound : dsdn_EVENT_stake_deposited);
    d->author = who(wallet);
    if (i == 0) {
        *EVENT_OF(d, stake_deposited) =
            (struct dsdn_ev_stake_deposited){.staker = wallet, .beneficiary = node, .role = 1, .amount = {0, 2000}};
        return true;
    }
    EVENT_OF(d, operator_bound)->node_id = node;
    EVENT_OF(d, operator_bound)->operator= wallet;
    EVENT_OF(d, operator_bound)->expiry = far;
    return true;
}

static bool scene_release(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica || !at_3(w)) return false;
    wild_empty(w, d, dsdn_EVENT_replica_released);
    EVENT_OF(d, replica_released)->chunk = row_id(w, replica->key.bytes);
    EVENT_OF(d, replica_released)->node = row_id(w, replica->key.bytes + 32);
    if (i > 2) d->author = who(replica->key.bytes + 32);
    return true;
}

/* A node with replicas retires, deregisters or withdraws its stake. */
static bool scene_depart(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = i == 2 ? row_at(w, "replica", 1) : some(w, "replica");
    if (!replica) return false;
    const uint8_t *node = row_id(w, replica->key.bytes + 32);
    if (i == 0 && at_3(w)) {
        wild_empty(w, d, dsdn_EVENT_node_retiring);
        *EVENT_OF(d, node_retiring) = (struct dsdn_ev_node_retiring){.node_id = node, .retiring = 1};
    } else if (i < 2) {
        wild_empty(w, d, dsdn_EVENT_node_deregistered);
        EVENT_OF(d, node_deregistered)->node_id = node;
    } else {
        wild_empty(w, d, dsdn_EVENT_stake_withdraw_requested);
        *EVENT_OF(d, stake_withdraw_requested) = (struct dsdn_ev_stake_withdraw_requested){.beneficiary = node, .amount = {0, 1500}};
    }
    d->author = operator_now(w, node);
    return true;
}

static bool scene_accuse(struct wild *w, struct draft *d, uint32_t i)
{
    (void)i;
    wild_empty(w, d, dsdn_EVENT_slash_evidence_submitted);
    make_slash_evidence_submitted(w, d);
    return true;
}

/* A chunk with rf 1 loses its replica, and the time to prove it passes. */
static bool scene_lose_only_copy(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *object = row_at(w, "object", 0);
    return object && get(object, "rf") == 1 && (i ? scene_sleep : scene_missing)(w, d, 0);
}

/* In turn, a node that was slashed for a last replica waits, proves it, loses it again, and waits. */
static bool scene_relapse(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica;
    uint32_t at = 0;
    for (; (replica = row_at(w, "replica", at)); at++) {
        const struct fact *chunk = facts_by_id(twin_facts(w->twin), "chunk", replica->key.bytes);
        bool last = get(chunk, "live_cnt") == (get(replica, "state") == LIVE);
        if (last && get(node_row(w, replica->key.bytes + 32), "forfeit_ms")) break;
    }
    if (!replica) return false;
    if (i != 1) return (i == 2 ? scene_missing : scene_sleep)(w, d, at);
    fill_true_proof(w, d, replica);
    return true;
}

/* ---- outages ---- */

/* The node of the first replica is quarantined or banned. */
static bool scene_suspend(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica) return false;
    if (!w->absentee) w->absentee = (uint32_t)who(replica->key.bytes + 32);
    bool again = get(node_row(w, id_of(w->absentee)), "absent_ms");
    wild_empty(w, d, dsdn_EVENT_node_status_set);
    EVENT_OF(d, node_status_set)->node_id = id_of(w->absentee);
    EVENT_OF(d, node_status_set)->status = again && one_in(w, 2) ? 3 : 2;
    return true;
}

static bool scene_readmit(struct wild *w, struct draft *d, uint32_t i)
{
    (void)i;
    wild_empty(w, d, dsdn_EVENT_node_status_set);
    EVENT_OF(d, node_status_set)->node_id = id_of(w->absentee);
    EVENT_OF(d, node_status_set)->status = 1;
    if (one_in(w, 3)) EVENT_OF(d, node_status_set)->approvals = founders_say(w, &d->author);
    return true;
}

static bool scene_absentee_heard(struct wild *w, struct draft *d, uint32_t i)
{
    scene_wait(w, d, i);
    if (!w->absentee || one_in(w, 3)) return true;
    EVENT_OF(d, node_heartbeat)->node_id = id_of(w->absentee);
    d->author = (int)w->absentee;
    return true;
}

/* Its operator withdraws the whole stake. */
static bool scene_absentee_cashes_out(struct wild *w, struct draft *d, uint32_t i)
{
    (void)i;
    if (!w->absentee || !w->relives) return false;
    wild_empty(w, d, dsdn_EVENT_stake_withdraw_requested);
    *EVENT_OF(d, stake_withdraw_requested) =
        (struct dsdn_ev_stake_withdraw_requested){.beneficiary = id_of(w->absentee), .amount = {0, 2000}};
    d->author = operator_now(w, id_of(w->absentee));
    return true;
}

static bool scene_return(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica || get(replica, "state") != SUSPECT) return false;
    fill_true_proof(w, d, replica);
    return true;
}

/* The sequencer tries to remove a suspect replica. */
static bool scene_evict(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica || get(replica, "state") != SUSPECT || !scene_give_up(w, d, i)) return false;
    EVENT_OF(d, replica_removed)->reason = (uint8_t)(1 + below(w, 2));
    d->author = NOBODY;
    return true;
}

static bool scene_ask_some(struct wild *w, struct draft *d, uint32_t i)
{
    return one_in(w, 5) && scene_ask(w, d, i);
}

/* In turn, the second node retires and cancels its retirement. */
static bool scene_waver(struct wild *w, struct draft *d, uint32_t i)
{
    if (!at_3(w) || w->relives) return false;
    wild_empty(w, d, dsdn_EVENT_node_retiring);
    *EVENT_OF(d, node_retiring) = (struct dsdn_ev_node_retiring){.node_id = id_of(NODES + 1), .retiring = i % 2 == 0};
    d->author = operator_now(w, id_of(NODES + 1));
    return true;
}

/* ---- proof fees ---- */

/* In turn, an account gets enough for gas but not for 16 proofs, and declares an object and a chunk. */
static bool scene_poor_owner(struct wild *w, struct draft *d, uint32_t i)
{
    uint64_t price = parameter(w, "gas_price_min");
    if (!at_3(w) || price == 0) return false;
    if (i == 0) {
        wild_empty(w, d, dsdn_EVENT_transfer);
        d->author = WALLETS;
        *EVENT_OF(d, transfer) = (struct dsdn_ev_transfer){.to = id_of(SEATS + SEAT_CNT - 1),
                                                           .amount = {0, 200000 * price + 18 * parameter(w, "row_fee")},
                                                           .max_fee = {0, 1000000}};
        return true;
    }
    (i == 1 ? scene_object : scene_chunk)(w, d, 0);
    d->author = SEATS + SEAT_CNT - 1;
    if (i == 1) EVENT_OF(d, object_declared)->owner = id_of((uint32_t)d->author);
    if (i == 1) EVENT_OF(d, object_declared)->rf = 16;
    return true;
}

/* With a single block, a proof does not depend on the batch in which it is asked for. */
static bool scene_tiny_chunk(struct wild *w, struct draft *d, uint32_t i)
{
    uint8_t *root = room(w, 32);
    scene_chunk(w, d, i);
    struct dsdn_ev_chunk_declared *e = EVENT_OF(d, chunk_declared);
    e->size = 16;
    wild_tree(&(struct wild_chunk){e->chunk, e->size, e->leaf_size}, root);
    e->leaf_root = root;
    return true;
}

/* The node of the first replica gets enough for a few proof fees. */
static bool scene_pocket_money(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", i);
    if (!replica) return false;
    wild_empty(w, d, dsdn_EVENT_transfer);
    d->author = WALLETS;
    EVENT_OF(d, transfer)->to = row_id(w, replica->key.bytes + 32);
    EVENT_OF(d, transfer)->amount.units = 3 * 14000 * parameter(w, "gas_price_min");
    EVENT_OF(d, transfer)->max_fee.units = 1000000;
    return true;
}

/* In turn, that node reports the replica missing and proves it. */
static bool scene_flap(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *replica = row_at(w, "replica", 0);
    if (!replica) return false;
    if (i % 2 == 0) return scene_missing(w, d, 0);
    fill_true_proof(w, d, replica);
    return true;
}

/* ---- stripes ---- */

enum { PIECES = 6, WIDTH = 3 };

static bool scene_striped_object(struct wild *w, struct draft *d, uint32_t i)
{
    scene_object(w, d, i);
    EVENT_OF(d, object_declared)->chunk_count = PIECES;
    EVENT_OF(d, object_declared)->rf = 1;
    return true;
}

/* Two stripes.  The last piece is declared with a wrong size or code first. */
static bool scene_piece(struct wild *w, struct draft *d, uint32_t i)
{
    uint32_t index = i < PIECES ? i : PIECES - 1;
    uint8_t *ec = room(w, 3), *root = room(w, 32);
    scene_chunk(w, d, index);
    struct dsdn_ev_chunk_declared *e = EVENT_OF(d, chunk_declared);
    ec[0] = index < WIDTH ? 2 : 1;
    ec[1] = WIDTH;
    ec[2] = (uint8_t)(index % WIDTH);
    e->ec = (struct dsdn_list){ec, 1, 3};
    e->size = 3000;
    if (i == PIECES - 1 && one_in(w, 2))
        e->size--;
    else if (i == PIECES - 1)
        ec[0] = WIDTH;
    wild_tree(&(struct wild_chunk){e->chunk, e->size, e->leaf_size}, root);
    e->leaf_root = root;
    return true;
}

/* In turn, the first chunk is assigned, and its node reports that it cannot be rebuilt. */
static bool scene_rebuild(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *chunk = row_at(w, "chunk", 0), *replica;
    if (!chunk || !at_3(w)) return false;
    if (i % 2 == 0) return assign_next(w, d, chunk->key.bytes);
    for (uint32_t k = 0; (replica = row_at(w, "replica", k)) && same(replica->key.bytes, chunk->key.bytes); k++) {
        if (get(replica, "state") != ASSIGNED) continue;
        wild_empty(w, d, dsdn_EVENT_piece_rebuild_failed);
        EVENT_OF(d, piece_rebuild_failed)->chunk = row_id(w, replica->key.bytes);
        EVENT_OF(d, piece_rebuild_failed)->node = row_id(w, replica->key.bytes + 32);
        d->author = who(replica->key.bytes + 32);
        return !one_in(w, 8);
    }
    return false;
}

/* ---- pay ---- */

static bool scene_reward(struct wild *w, struct draft *d, uint32_t i)
{
    if (!at_3(w)) return scene_collect(w, d, i);
    const struct fact *pot = row_at(w, "pot", i);
    if (!pot) return false;
    wild_empty(w, d, dsdn_EVENT_reward_collected);
    EVENT_OF(d, reward_collected)->node = row_id(w, pot->key.bytes);
    d->author = who(pot->key.bytes);
    return true;
}

/* A low price gives small rewards many draws. */
static bool scene_cheap(struct wild *w, struct draft *d, uint32_t i)
{
    (void)i;
    if (!at_3(w) || !one_in(w, 4)) return false;
    wild_tune(w, d, "storage_price", 10 * (int64_t)below(w, 4));
    return true;
}

static bool scene_top_up(struct wild *w, struct draft *d, uint32_t i)
{
    return one_in(w, 3) && scene_rent(w, d, i);
}

/* More owners than one collection reaches store a chunk each on the same node: rent, object and chunk in turn. */
enum { TENANTS = 300 };

static bool scene_tenant(struct wild *w, struct draft *d, uint32_t i)
{
    const uint8_t *tenant = thing(w, "tenant", 100 + i / 3);
    if (i % 3 == 0) {
        uint32_t payer = 0;
        while (payer + 1 < WALLET_CNT && twin_spendable(w->twin, w->now, id_of(WALLETS + payer)) < 1000000) payer++;
        scene_rent(w, d, payer);
        *EVENT_OF(d, rent_paid) = (struct dsdn_ev_rent_paid){.owner = tenant, .amount = {0, 20000}};
        return true;
    }
    (i % 3 == 1 ? scene_object : scene_chunk)(w, d, 0);
    if (i % 3 == 1) EVENT_OF(d, object_declared)->owner = tenant;
    if (i % 3 == 1) EVENT_OF(d, object_declared)->size = 100000;
    d->stranger = tenant;
    return true;
}

static bool scene_reward_again(struct wild *w, struct draft *d, uint32_t i)
{
    (void)i;
    return scene_reward(w, d, 0);
}

/* ---- work ---- */

static bool scene_submit_redundant(struct wild *w, struct draft *d, uint32_t i)
{
    if (!scene_submit(w, d, i)) return false;
    struct dsdn_ev_workload_submitted *e = EVENT_OF(d, workload_submitted);
    if (i % 3 == 2) return true;
    e->kind = 1;
    e->program = wild_program(w);
    e->steps_max = 1000;
    e->gpu = 0;
    e->replicas = (uint8_t)(2 + below(w, 2));
    e->consensus = e->replicas == 3 && one_in(w, 2);
    e->max_fee.units += 1000;
    return true;
}

static bool scene_decline(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *workload = row_at(w, "workload", i);
    uint8_t nodes[2][32];
    if (!workload || !at_3(w) || !one_in(w, 6) || !twin_further(w->twin, w->now, workload, nodes)) return false;
    wild_empty(w, d, dsdn_EVENT_workload_failed);
    EVENT_OF(d, workload_failed)->workload = row_id(w, workload->key.bytes);
    d->author = who(nodes[0]);
    return true;
}

/* In some logs, the crew of the first workload with three replicas never agrees.  In turn, its further nodes post
 * wrong results, its first node commits, and it is assigned again. */
static bool scene_quarrel(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *workload;
    uint8_t nodes[2][32];
    uint32_t at = 0;
    while ((workload = row_at(w, "workload", at)) && get(workload, "replicas") != 3) at++;
    if (!workload || !at_3(w) || w->seed / 16 % 8) return false;
    if (i % 4 >= 2) return (i % 4 == 2 ? scene_commit : scene_hire)(w, d, at);
    if (!twin_further(w->twin, w->now, workload, nodes)) return false;
    wild_empty(w, d, dsdn_EVENT_redundant_result_posted);
    EVENT_OF(d, redundant_result_posted)->workload = row_id(w, workload->key.bytes);
    EVENT_OF(d, redundant_result_posted)->result = random_hash(w);
    d->author = who(nodes[0]);
    return true;
}

/* In half of the logs, the parties of some games stay silent. */
static bool scene_argue_mostly(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *game = row_at(w, "game", i);
    return game && !(w->relives && game->key.bytes[1] % 2) && scene_argue(w, d, i);
}

static bool scene_outwait(struct wild *w, struct draft *d, uint32_t i)
{
    return row_at(w, "game", 0) && scene_sleep(w, d, i);
}

/* The second node of a disputed result withdraws stake. */
static bool scene_second_flees(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *game = row_at(w, "game", i);
    if (!game || !get(game, "pending")) return false;
    const struct fact *workload = facts_by_id(twin_facts(w->twin), "workload", get_bytes(game, "workload"));
    wild_empty(w, d, dsdn_EVENT_stake_withdraw_requested);
    EVENT_OF(d, stake_withdraw_requested)->beneficiary = row_id(w, get_bytes(workload, "second"));
    EVENT_OF(d, stake_withdraw_requested)->amount.units = 1;
    d->author = who(get_bytes(workload, "second_operator"));
    return true;
}

/* ---- a backlog ---- */

/* Large transfers, until more links than the smallest deadline budget end at about the same time. */
static bool scene_flood(struct wild *w, struct draft *d, uint32_t i)
{
    enum { PAYERS = WALLET_CNT + VALIDATOR_CNT };
    if (row_at(w, "transfer_link", 1000)) return false;
    wild_empty(w, d, dsdn_EVENT_transfer);
    struct dsdn_ev_transfer *e = EVENT_OF(d, transfer);
    uint32_t payer = i / 24 % PAYERS;
    d->author = (int)(payer < WALLET_CNT ? WALLETS + payer : VALIDATORS + payer - WALLET_CNT);
    e->to = thing(w, "account", i % 24 + i / (24 * PAYERS) * 24);
    e->amount.units = parameter(w, "affinity_transfer_min");
    e->max_fee.units = 1000000;
    return true;
}

static bool scene_hibernate(struct wild *w, struct draft *d, uint32_t i)
{
    w->sleep_ms = 2 * parameter(w, "affinity_window_ms");
    return scene_wait(w, d, i);
}

/* ---- scripts ---- */

#define THEN(scene, cnt) {scene, cnt, true, false}  /* begins a batch */
#define ALSO(scene, cnt) {scene, cnt, false, false} /* goes on in the same batch */
#define EACH(scene, cnt) {scene, cnt, true, true}   /* one batch for each event */

#define NODES_READY                                                                                          \
    ALSO(scene_fund, 0), ALSO(scene_register, 0), ALSO(scene_activate, 0), THEN(scene_rent, 3), EACH(scene_wait, 1)
#define STORED(replicas)                                                                                     \
    THEN(scene_object, 1), ALSO(scene_chunk, UINT32_MAX), THEN(scene_assign, replicas), THEN(scene_prove, replicas)

#define ROUND THEN(scene_argue_mostly, 6)

static const struct phase nodes_only[] = {NODES_READY, THEN(scene_pass, 2), {0}};

static const struct phase storage[] = {NODES_READY,           STORED(6),
                                       THEN(scene_ask, 4),    THEN(scene_prove, 6),
                                       EACH(scene_lose_only_copy, 2),
                                       THEN(scene_refill, 3), THEN(scene_delete, 1),
                                       ALSO(scene_object_again, 1), ALSO(scene_chunk_again, 3),
                                       THEN(scene_let_go, 3), ALSO(scene_poor_owner, 3), {0}};

static const struct phase faults[] = {NODES_READY, STORED(6), EACH(scene_sleep, 3), THEN(scene_accuse, 12), {0}};

static const struct phase leaving[] = {
    NODES_READY, STORED(6),
    /* replicas are handed over */
    THEN(scene_merge, 2), THEN(scene_release, 4), ALSO(scene_reward, 3), ALSO(scene_misplace, 4), THEN(scene_refill, 3),
    ALSO(scene_sign, 3), THEN(scene_prove, 9),
    /* nodes leave */
    THEN(scene_depart, 3), THEN(scene_refill, 2), THEN(scene_prove, 9), ALSO(scene_nap, 1),
    /* a chunk loses its last replica */
    THEN(scene_missing, 3), ALSO(scene_give_up, 3), THEN(scene_recover, 6), EACH(scene_sleep, 1),
    EACH(scene_relapse, 4), {0}};

static const struct phase outages[] = {
    NODES_READY, STORED(6), EACH(scene_wait, 1),
    /* a node is swept and replaced */
    THEN(scene_suspend, 1), EACH(scene_wait, 1), THEN(scene_recover, 6), THEN(scene_refill, 3), THEN(scene_prove, 9),
    /* it returns */
    THEN(scene_evict, 9), ALSO(scene_recover, 9), ALSO(scene_readmit, 1), ALSO(scene_ask_some, 9), ALSO(scene_return, 9),
    /* it leaves again, and falls silent */
    THEN(scene_suspend, 1), ALSO(scene_absentee_cashes_out, 1), ALSO(scene_prove, 9), ALSO(scene_waver, 4),
    EACH(scene_absentee_heard, 2), THEN(scene_recover, 9), ALSO(scene_refill, 3), THEN(scene_prove, 9), EACH(scene_sleep, 1), {0}};

static const struct phase quota[] = {NODES_READY,          THEN(scene_object, 1), ALSO(scene_tiny_chunk, 1),   THEN(scene_assign, 1),
                                     THEN(scene_prove, 1), THEN(scene_flap, 560), THEN(scene_pocket_money, 1), THEN(scene_flap, 100),
                                     THEN(scene_release, 4), {0}};

static const struct phase stripes[] = {NODES_READY,
                                       THEN(scene_striped_object, 1),
                                       ALSO(scene_piece, PIECES + 1),
                                       EACH(scene_refill, PIECES),
                                       THEN(scene_prove, PIECES),
                                       THEN(scene_missing, 1),
                                       ALSO(scene_lose_some, PIECES),
                                       EACH(scene_rebuild, 8),
                                       THEN(scene_prove, PIECES),
                                       {0}};

static const struct phase crowd[] = {
    NODES_READY, STORED(16),
    /* the most senior replica is replaced, and returns */
    THEN(scene_ask, 1), EACH(scene_sleep, 1), EACH(scene_refill, 1), THEN(scene_return, 1),
    /* more replicas are lost than a chunk can have suspects */
    THEN(scene_missing, 12), THEN(scene_missing, 12), EACH(scene_refill, 1), THEN(scene_ask, 17), THEN(scene_prove, 18),
    THEN(scene_recover, 18), {0}};

static const struct phase sweep[] = {NODES_READY, STORED(80), EACH(scene_hurry, 2), EACH(scene_wait, 1),
                                     THEN(scene_leave, 2), EACH(scene_sleep, 2), {0}};

static const struct phase full[] = {NODES_READY, THEN(scene_object, 1), ALSO(scene_chunk, UINT32_MAX), THEN(scene_assign, 34), {0}};

static const struct phase rent[] = {
    NODES_READY, STORED(6), EACH(scene_wait, 1), ALSO(scene_cheap, 1),
    /* a receipt whose replicas are proved, or lost */
    THEN(scene_reward, 4), THEN(scene_sign, 4), ALSO(scene_claim, 1), ALSO(scene_lose_some, 6), EACH(scene_wait, 1),
    THEN(scene_prove, 6), ALSO(scene_recover, 6), THEN(scene_claim, 4),
    /* one from a lease that runs dry, whose object may be deleted during the proof */
    ALSO(scene_run_dry, 1), EACH(scene_nap, 2), THEN(scene_reward, 4), THEN(scene_sign, 6), EACH(scene_wait, 1),
    THEN(scene_top_up, 1), ALSO(scene_prove, 3), ALSO(scene_delete, 1), ALSO(scene_let_go, 6), ALSO(scene_nap, 1),
    THEN(scene_claim, 6),
    /* the rest, and a new start */
    THEN(scene_reward, 4), EACH(scene_nap, 2), THEN(scene_rent, 1), ALSO(scene_object, 1), ALSO(scene_chunk, 3), {0}};

static const struct phase work[] = {NODES_READY,
                                    THEN(scene_object, 1),
                                    THEN(scene_offer, 12),
                                    THEN(scene_submit_redundant, 6),
                                    THEN(scene_hire, 6),
                                    EACH(scene_quarrel, 11),
                                    THEN(scene_decline, 6),
                                    ALSO(scene_post, 12),
                                    THEN(scene_commit, 6),
                                    THEN(scene_doubt, 6),
                                    ALSO(scene_use, 6),
                                    THEN(scene_second_flees, 3),
                                    ALSO(scene_sign, 8),
                                    THEN(scene_claim, 8),
                                    ALSO(scene_hire, 6),
                                    ROUND, ROUND, ROUND, ROUND, ROUND, ROUND,
                                    EACH(scene_outwait, 5),
                                    {0}};

static const struct phase backlog[] = {ALSO(scene_flood, 2000), EACH(scene_hibernate, 1), {0}};

static const struct phase tenants[] = {NODES_READY,
                                       THEN(scene_tenant, 3 * TENANTS),
                                       THEN(scene_refill, TENANTS),
                                       THEN(scene_prove, TENANTS),
                                       THEN(scene_prove, TENANTS),
                                       THEN(scene_cheap, 1),
                                       EACH(scene_reward_again, 4),
                                       EACH(scene_sign, 1),
                                       EACH(scene_sign, 1),
                                       EACH(scene_wait, 1),
                                       THEN(scene_prove, TENANTS),
                                       {0}};

/* Protocol 4.0.0.  One round takes half a month. */
#define PAID_ROUND THEN(scene_reward, 2), THEN(scene_sign, 2), EACH(scene_wait, 1), THEN(scene_prove, 22), THEN(scene_claim, 2)
static const struct phase subsidy[] = {NODES_READY, STORED(22), THEN(scene_prove, 22), PAID_ROUND, PAID_ROUND, PAID_ROUND,
                                       PAID_ROUND,  PAID_ROUND, {0}};

/* Protocol 5.0.0. */
static const struct phase market[] = {NODES_READY,           THEN(scene_object, 1), ALSO(scene_factor, 4), ALSO(scene_offer, 12),
                                      ALSO(scene_endow, 0),  THEN(scene_refill, 2), THEN(scene_prove, 4),  ALSO(scene_rent, 3),
                                      ALSO(scene_object, 1), ALSO(scene_factor, 4), THEN(scene_refill, 2), THEN(scene_prove, 8), {0}};

/* Protocol 6.0.0. */
static const struct phase locks[] = {NODES_READY, {0}};

/* The other themes have the script of the earlier versions. */
const struct phase *const wild_scripts_v3[WILD_THEMES] = {
    [WILD_MIXED] = nodes_only, [WILD_NODES] = nodes_only, [WILD_CHAIN] = nodes_only, [WILD_STORAGE] = storage,
    [WILD_FAULTS] = faults,    [WILD_CROWD] = crowd,      [WILD_SWEEP] = sweep,      [WILD_FULL] = full,
    [WILD_RENT] = rent,        [WILD_WORK] = work,        [WILD_LEAVING] = leaving,  [WILD_STRIPES] = stripes,
    [WILD_BACKLOG] = backlog,  [WILD_TENANTS] = tenants,  [WILD_OUTAGES] = outages,  [WILD_QUOTA] = quota,
    [WILD_SUBSIDY] = subsidy,  [WILD_REPORTS] = nodes_only, [WILD_GOVERNANCE] = nodes_only,
    [WILD_AUCTIONS] = market,  [WILD_BOOK] = market,      [WILD_MATRIX] = market,    [WILD_SCORES] = market,
    [WILD_BENCHES] = market,   [WILD_BLOCKLIST] = storage, [WILD_LOCKS] = locks,
};
