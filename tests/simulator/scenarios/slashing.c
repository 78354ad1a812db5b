/* slashing.c: who reports a fault of a storage node, and what it costs.  The faults of workloads need real
 * processes; docs/contributing/testing.md lists all tests of slashing. */
#include "tests/simulator/scenarios/desk.h"

#include "client/agent.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "sinks/transfer/frame.h"
#include "sinks/transfer/server.h"
#include "tests/simulator/platform/private.h"

enum { LIVENESS = 1, CORRUPTION = 2, REPEATED = 3, KINDS = 6 };

static const struct daemon *liar;

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static const struct dsdn_row_node *row_of(const struct daemon *node)
{
    return dsdn_node_at(state(), dsdn_node_find(state(), node->key.public_key));
}

static uint64_t stake_of(const struct daemon *node)
{
    return dsdn_stake_of(state(), node->key.public_key, network.operator->key.public_key,
                         DSDN_NODE_ROLE_STORAGE);
}

static void count_report(void *counts, const struct dsdn_bundle *bundle, const struct dsdn_frame *f)
{
    struct dsdn_ev_slash_evidence_submitted e;
    (void)bundle;
    if (f->type == dsdn_event_table.events[dsdn_EVENT_slash_evidence_submitted].type &&
        dsdn_decode_slash_evidence_submitted(f->payload, f->payload + f->len, f->version, &e))
        ((uint32_t *)counts)[e.kind]++;
}

/* Accepted or not. */
static uint32_t reports(uint8_t kind)
{
    uint32_t counts[KINDS] = {0};
    desk_walk_log(network.coordinator, count_report, counts);
    return counts[kind];
}

static void open_network(uint64_t seed)
{
    liar = NULL;
    network_create(seed, (struct network_plan){.profile = "mainnet",
                                               .validators = 4,
                                               .staked_quorum = true,
                                               .reporters = 2,
                                               .nodes = 2,
                                               .users = 1});
    network_start();
}

/* ---- silence ---- */

static int action_report_silence(struct dsdn *client, void *node, struct dsdn_error *error)
{
    const struct dsdn_ev_slash_evidence_submitted e = {.target = ((struct daemon *)node)->key.public_key,
                                                       .kind = LIVENESS};
    int rc = agent_begin(client, AGENT_WRITES, error);
    return rc ? rc : agent_end(client, agent_do(client, dsdn_EVENT_slash_evidence_submitted, &e, error));
}

/* A dead node is quarantined long before it could be slashed.  A silent validator is (reports_jail). */
SCENARIO(slash_liveness_failure, 1)
{
    static const char *const refusals[] = {"NODE_STATUS", "EVIDENCE_NOT_PROVEN"};
    open_network(seed);
    daemon_kill(network.nodes[0]);
    sim_run(10 * MINUTE);
    SIM_CHECK(row_of(network.nodes[0])->status == DSDN_NODE_QUARANTINED, "the dead node is in service");
    SIM_CHECK(!reports(LIVENESS), "a program has reported it");
    for (uint32_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        (void)user_run(network.users[0], action_report_silence, network.nodes[i], &error);
        SIM_CHECK(strstr(error.message, refusals[i]), "the report about node %u: %s", i, error.message);
        SIM_CHECK(stake_of(network.nodes[i]) == NODE_STAKE, "node %u has lost stake", i);
    }
    network_end();
}

/* ---- wrong data ---- */

/* The liar changes the leaves that it serves; all chunks here have one.  A node reports one wrong leaf at a
 * time, so the liar signs its change for one chunk, and after each slash for the next, if there is one. */
WRAP(uint32_t, dsdn_reply_encode, (const struct dsdn_reply *reply, uint8_t *out))
{
    if (!liar || !current || current->machine != liar->machine || reply->kind != DSDN_ASK_GET ||
        reply->status)
        return REAL(dsdn_reply_encode)(reply, out);
    const struct dsdn_table *chunks = &daemon_state(liar)->tables[dsdn_TABLE_chunk];
    uint8_t digest[32], served[32], signature[64];
    struct dsdn_reply lie = *reply;
    uint32_t slashes = row_of(liar)->fault2_ms ? 2 : row_of(liar)->fault1_ms ? 1 : 0;
    for (uint32_t row = 0; row < chunks->row_end; row++) {
        const uint8_t *chunk = dsdn_chunk_at(daemon_state(liar), row)->chunk;
        dsdn_served_digest(network.genesis, chunk, 0, reply->served, digest);
        if (!dsdn_verify(NULL, liar->key.public_key, digest, reply->signature)) continue;
        *(uint8_t *)(uintptr_t)reply->bytes.bytes ^= 1;
        if (row != slashes % chunks->row_end) break;
        dsdn_leaf_hash(reply->bytes.bytes, reply->bytes.len, served);
        dsdn_served_digest(network.genesis, chunk, 0, served, digest);
        dsdn_sign(&liar->key, digest, signature);
        lie.served = served;
        lie.signature = signature;
    }
    return REAL(dsdn_reply_encode)(&lie, out);
}

/* Both nodes hold each file.  The second loses its disk, and asks the first for the copies. */
static void repair_from_a_liar(uint64_t seed, uint32_t files)
{
    open_network(seed);
    for (uint32_t i = 0; i < files; i++) {
        struct test_file file = {.name = {(char)('a' + i)}, .seed = seed + i, .size = 5000, .copies = 2};
        USER_DOES(network.users[0], action_put, &file);
    }
    sim_run(MINUTE);
    liar = network.nodes[0];
    node_empty_disk(network.nodes[1]);
    daemon_start(network.nodes[1]);
}

static void check_the_honest_keep_their_stake(void)
{
    SIM_CHECK(stake_of(network.nodes[1]) == NODE_STAKE, "the honest node has lost stake");
    for (uint32_t i = 0; i < network.plan.validators; i++) {
        const uint8_t *key = network.validators[i]->key.public_key;
        SIM_CHECK(dsdn_stake_of(state(), key, key, DSDN_NODE_ROLE_VALIDATOR) == QUORUM_STAKE,
                  "validator %u has lost stake", i);
    }
}

/* One wrong leaf is one fault, however often it is served. */
SCENARIO(slash_data_corruption, 1)
{
    repair_from_a_liar(seed, 1);
    SIM_AWAIT(stake_of(liar) != NODE_STAKE, HOUR);
    sim_run(10 * MINUTE);
    SIM_CHECK(stake_of(liar) == NODE_STAKE - NODE_STAKE / 20, "the slash is not 5 %%");
    SIM_CHECK(row_of(liar)->status == DSDN_NODE_QUARANTINED && !reports(REPEATED), "one fault is enough");
    check_the_honest_keep_their_stake();
    network_end();
}

static int action_fund_the_quorum(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    uint64_t fee;
    int rc = DSDN_OK;
    (void)unused;
    for (uint32_t i = 0; !rc && i < network.plan.validators; i++)
        rc = dsdn_transfer_tokens(client, network.validators[i]->key.public_key, TOKEN, &fee, error);
    return rc;
}

/* Six validators see the third fault, of which two cannot pay for a report. */
SCENARIO(slash_repeated_faults, 2)
{
    repair_from_a_liar(seed, 3);
    USER_DOES(network.operator, action_fund_the_quorum, NULL);
    SIM_AWAIT(row_of(liar)->fault3_ms, 20 * MINUTE);
    SIM_AWAIT(row_of(liar)->status == DSDN_NODE_BANNED, 5 * MINUTE);
    uint64_t banned_ms = row_of(liar)->banned_until - dsdn_head(state())->time_ms;
    SIM_CHECK(banned_ms <= 30 * DAY && banned_ms > 30 * DAY - MINUTE, "the ban lasts %llu ms",
              ULL(banned_ms));
    SIM_CHECK(!stake_of(liar), "its stake is still bonded");
    sim_run(5 * MINUTE);
    SIM_CHECK(reports(REPEATED) == 1, "the fault was reported %u times", reports(REPEATED));
    check_the_honest_keep_their_stake();
    network_end();
}
