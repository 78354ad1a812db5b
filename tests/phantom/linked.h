/* linked.h: a hub and its shards, with real bonds, draws and link duties.  Each step is one anchor of every shard. */
#ifndef TESTS_PHANTOM_LINKED_H
#define TESTS_PHANTOM_LINKED_H

#include "tests/phantom/seats.h"

#include "products/phantom/duties/links.h"
#include "products/phantom/rules/shards/link.h"
#include "products/phantom/rules/shards/route.h"

#define LINKED_NODES_MAX 130u
#define LINKED_RICH      1u /* the account that has the rest of the first mint */

/* Node 0 has the hub's first seat, which has no bond. */
struct linked_node {
    struct linked *net;
    uint32_t number;
    struct dsdn_sign_key key;
    struct phantom_links *links;
};

struct linked {
    uint32_t shard_cnt, node_cnt;
    struct chain *shards[PHANTOM_SHARDS_MAX];
    struct linked_node nodes[LINKED_NODES_MAX];
    struct chain_coin rich;
    uint32_t relayers; /* nodes below this number follow all shards; the others follow the hub and the shards that they serve */
    uint64_t stalled;  /* a bit for each shard that makes no anchors and loses what is submitted */
    uint64_t now_ms;
    bool (*lose)(uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len); /* optional */
    void (*applied)(const struct chain *shard);                                       /* optional */
};

static inline const struct dsdn_state *linked_state(void *self, uint32_t shard)
{
    const struct linked_node *node = self;
    if (shard >= node->net->shard_cnt) return NULL;
    const struct dsdn_state *s = node->net->shards[shard]->s;
    if (shard == PHANTOM_HUB || node->number < node->net->relayers) return s;
    uint64_t epoch = phantom_epoch(s);
    bool serves = phantom_member_find(s, shard, epoch, node->key.public_key) >= 0 ||
                  (epoch && phantom_member_find(s, shard, epoch - 1, node->key.public_key) >= 0);
    return serves ? s : NULL;
}

static inline void linked_submit(void *self, uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len)
{
    struct linked *net = ((struct linked_node *)self)->net;
    if (net->stalled >> shard & 1 || (net->lose && net->lose(shard, type, payload, len))) return;
    chain_add_payload(net->shards[shard], type, payload, len);
}

/* Every node forgets what it has in memory. */
static inline void linked_restart(struct linked *net)
{
    for (struct linked_node *node = net->nodes; node < net->nodes + net->node_cnt; node++) {
        struct phantom_links_host host = {node, linked_state, linked_submit, NULL};
        phantom_links_free(node->links);
        CHAIN_MUST(phantom_links_new(&host, &node->key, 2000, &node->links, &chain_error));
    }
}

static inline void linked_heartbeat(struct chain *hub, const struct dsdn_sign_key *key)
{
    const struct phantom_row_seat *seat = phantom_seat_row(hub->s, key->public_key);
    uint8_t proof[DSDN_VRF_PROOF_LEN];
    if (!seat || !phantom_seat_eligible(hub->s, seat) || phantom_ticket(hub->s, phantom_epoch(hub->s), key->public_key)) return;
    phantom_ticket_prove(key, hub->genesis.hash, phantom_seating(hub->s)->seed, proof);
    chain_add(hub, PHANTOM_TYPE_seat_heartbeat,
              &(struct phantom_ev_seat_heartbeat){key->public_key, phantom_seating(hub->s)->seed, {proof, sizeof proof}});
}

static inline void linked_step(struct linked *net)
{
    struct chain *hub = net->shards[PHANTOM_HUB];
    net->now_ms += 1000;
    for (struct linked_node *node = net->nodes; node < net->nodes + net->node_cnt; node++) {
        linked_heartbeat(hub, &node->key);
        phantom_links_tick(node->links, net->now_ms);
    }
    for (uint32_t n = 0; n < net->shard_cnt; n++) {
        if (net->stalled >> n & 1) continue;
        chain_anchor(net->shards[n]);
        for (struct linked_node *node = net->nodes; node < net->nodes + net->node_cnt; node++)
            if (phantom_link_made(net->shards[n]->s) && linked_state(node, n))
                CHAIN_MUST(phantom_links_applied(node->links, net->shards[n]->engine, &chain_error));
        if (net->applied) net->applied(net->shards[n]);
    }
    for (; net->shard_cnt < phantom_ledger(hub->s)->shards_open; net->shard_cnt++) {
        net->shards[net->shard_cnt] = chain_shard(hub, net->shard_cnt);
        CHAIN_MUST(!dsdn_equal32(net->shards[net->shard_cnt]->genesis.hash, phantom_shard(hub->s, net->shard_cnt)->genesis));
    }
}

static inline void linked_run(struct linked *net, uint32_t steps)
{
    while (steps--) linked_step(net);
}

/* A link takes 4 steps, and an epoch 16. */
static inline struct phantom_row_profile linked_profile(uint32_t shards, uint32_t seats)
{
    struct phantom_row_profile p = chain_profile();
    p.shards = shards;
    p.seats = p.hub_seats = p.seats_least = seats;
    p.epoch_anchors = 16;
    p.link_anchors = 4;
    p.activation_epochs = 0;
    p.bond = PHANTOM_COIN / 2;
    return p;
}

/* Runs a network until all its shards are open and know of each other. */
static inline struct linked *linked_of(struct phantom_row_profile p, uint32_t relayers)
{
    const uint32_t shards = (uint32_t)p.shards, seats = (uint32_t)p.seats;
    struct linked *net = calloc(1, sizeof *net);
    CHAIN_MUST(!net || shards * seats >= LINKED_NODES_MAX);
    struct chain *hub = chain_new(&p, 1);
    *net = (struct linked){.shard_cnt = 1, .node_cnt = shards * seats + 1, .shards = {hub}, .relayers = relayers};
    for (uint32_t i = 0; i < net->node_cnt; i++) net->nodes[i] = (struct linked_node){net, i, chain_seat(i), NULL};
    linked_restart(net);
    net->rich = chain_mine(hub, LINKED_RICH);
    chain_wait(hub, p.maturity);
    for (uint32_t i = 1; i < net->node_cnt; i++) seats_add_bond(hub, &net->rich, i);
    CHAIN_MUST((int)chain_anchor(hub));
    while (net->shard_cnt < shards || !phantom_linking(net->shards[shards - 1]->s)->hub_sequence) {
        CHAIN_MUST(phantom_epoch(hub->s) > 5);
        linked_step(net);
    }
    return net;
}

static inline struct linked *linked_new(uint32_t shards, uint32_t seats, uint32_t relayers)
{
    return linked_of(linked_profile(shards, seats), relayers);
}

/* True if nothing is on its way: each shard holds exactly its balance in the hub, and has forgotten its exports. */
static inline bool linked_settled(const struct linked *net)
{
    bool settled = true;
    for (uint32_t n = 0; n < net->shard_cnt; n++) {
        struct phantom_supply supply = chain_supply(net->shards[n]);
        settled &= supply.outputs + supply.held == phantom_shard(net->shards[PHANTOM_HUB]->s, n)->balance &&
                   !net->shards[n]->s->tables[phantom_TABLE_export].live_cnt;
    }
    return settled;
}

/* Steps until that is so, and returns the number of steps. */
static inline uint32_t linked_settle(struct linked *net)
{
    uint32_t steps = 0;
    do {
        CHAIN_MUST(++steps > 500);
        linked_step(net);
    } while (!linked_settled(net));
    return steps;
}

static inline void linked_free(struct linked *net)
{
    for (uint32_t i = 0; i < net->node_cnt; i++) phantom_links_free(net->nodes[i].links);
    for (uint32_t n = 0; n < net->shard_cnt; n++) chain_free(net->shards[n]);
    free(net);
}

#endif
