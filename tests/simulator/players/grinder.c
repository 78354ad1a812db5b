/* grinder.c: an operator who holds one copy of a chunk and wants all three, in order to destroy them.
 *
 * Under protocol 2.0.0 these moves succeed.  She registers two keys whose ring places come first in the chunk's walk.  Then she reports
 * her copy lost, so that it is rebuilt on her next node, and proves it again, which makes an honest copy surplus. */
#include "tests/simulator/players/players.h"

#include "client/operator/operator.h"
#include "log/hash.h"
#include "roles/events.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

#include <stdio.h>

enum { KEYS_TRIED = 200, RING_PLACES = 32, ROUNDS = 3 };

static uint8_t target[32];

/* How far from `place` the key's nearest ring place is, if places follow from the key alone. */
static uint64_t distance(uint64_t place, const uint8_t id[32])
{
    uint8_t message[33], hash[32];
    uint64_t nearest = UINT64_MAX;
    memcpy(message, id, 32);
    for (message[32] = 0; message[32] < RING_PLACES / 4; message[32]++) {
        dsdn_tagged("dsdn/ring/1", message, sizeof message, hash);
        for (uint32_t i = 0; i < 32; i += 8)
            if (dsdn_load64(hash + i) - place < nearest) nearest = dsdn_load64(hash + i) - place;
    }
    return nearest;
}

static struct dsdn_sign_key grind(uint64_t place)
{
    struct dsdn_sign_key best, key;
    uint64_t nearest = UINT64_MAX;
    uint8_t seed[32] = {0};
    for (int i = 0; i < KEYS_TRIED; i++) {
        dsdn_store64(seed, sim_random(UINT64_MAX));
        dsdn_sign_key_from_seed(&key, seed);
        if (i && distance(place, key.public_key) >= nearest) continue;
        nearest = distance(place, key.public_key);
        best = key;
    }
    return best;
}

static bool holds_live(uint32_t chunk, const struct daemon *node)
{
    const struct dsdn_state *s = players_state();
    uint32_t replica = dsdn_query_replica(s, chunk, dsdn_node_find(s, node->key.public_key));
    return replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == DSDN_REPLICA_LIVE;
}

static void choose_target(const struct daemon *holder)
{
    const struct dsdn_state *s = players_state();
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row) || !holds_live(row, holder)) continue;
        if (!dsdn_equal32(dsdn_object_at(s, dsdn_chunk_at(s, row)->object)->owner, network.users[0]->key.public_key)) continue;
        memcpy(target, dsdn_chunk_at(s, row)->chunk, 32);
        return;
    }
    SIM_CHECK(false, "the grinder holds no replica of the honest owner");
}

static int submit(struct dsdn *client, uint32_t event, const void *fields, struct dsdn_error *error)
{
    int rc = agent_begin(client, AGENT_WRITES, error);
    return rc ? rc : agent_end(client, agent_do(client, event, fields, error));
}

static int report_lost(struct dsdn *client, void *node, struct dsdn_error *error)
{
    const struct dsdn_ev_replica_missing_reported e = {.chunk = target, .node = ((struct daemon *)node)->key.public_key};
    return submit(client, dsdn_EVENT_replica_missing_reported, &e, error);
}

static int deregister(struct dsdn *client, void *node, struct dsdn_error *error)
{
    const struct dsdn_ev_node_deregistered e = {.node_id = ((struct daemon *)node)->key.public_key};
    return submit(client, dsdn_EVENT_node_deregistered, &e, error);
}

/* The node is paused, so that the copy is rebuilt before the node proves it again. */
static void pretend_loss(struct user *wallet, struct daemon *node)
{
    struct user as_node = *wallet;
    as_node.options.key_file = node->key_file;
    process_freeze(node->process, true);
    USER_DOES(&as_node, report_lost, node);
    sim_run(2 * MINUTE);
    process_freeze(node->process, false);
    sim_run(2 * MINUTE);
}

void grinder_attack(struct user *wallet, struct daemon *nodes[GRINDER_NODES])
{
    choose_target(nodes[0]);
    for (uint32_t i = 1; i < GRINDER_NODES; i++) {
        struct dsdn_sign_key key = grind(dsdn_placement_place(target));
        nodes[i] = node_with_key(&key);
        (void)snprintf(nodes[i]->zone, sizeof nodes[i]->zone, "grinder-%u", i);
        USER_DOES(wallet, action_register, nodes[i]);
    }
    sim_run((uint64_t)DSDN_SETTING(players_state(), ring_wait_ms) + MINUTE);
    for (int round = 0; round < ROUNDS; round++)
        for (uint32_t i = 0; i < GRINDER_NODES; i++) {
            if (holds_live(dsdn_chunk_find(players_state(), target), nodes[i])) pretend_loss(wallet, nodes[i]);
            grinder_check(wallet);
        }
}

void grinder_check(const struct user *wallet)
{
    const struct dsdn_state *s = players_state();
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        uint32_t hers = 0;
        for (uint32_t i = 0; dsdn_table_live(chunks, row) && i < dsdn_chunk_at(s, row)->holders_cnt; i++) {
            uint32_t node = dsdn_chunk_at(s, row)->holders[i];
            hers += dsdn_equal32(dsdn_node_at(s, node)->operator, wallet->key.public_key) &&
                    dsdn_replica_at(s, dsdn_query_replica(s, row, node))->state == DSDN_REPLICA_LIVE;
        }
        SIM_CHECK(hers <= 1, "one operator has %u copies of a chunk", hers);
    }
}

void grinder_leave(struct user *wallet, struct daemon *nodes[GRINDER_NODES])
{
    for (uint32_t i = 0; i < GRINDER_NODES; i++) daemon_kill(nodes[i]);
    for (uint32_t i = 0; i < GRINDER_NODES; i++) USER_DOES(wallet, deregister, nodes[i]);
}
