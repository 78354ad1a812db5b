/* isolation.c: isolation probes with the real coordinator and nodes. */
#include "tests/simulator/players/players.h"

#include "roles/authority/isolation.h"
#include "sinks/transfer/frame.h"
#include "tests/simulator/players/disks.h"

#include <stdio.h>

enum { FILES = 12 };

static struct test_file files[FILES];

static int put_all(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    (void)unused;
    for (uint32_t i = 0; !rc && i < FILES; i++) {
        files[i] = (struct test_file){.seed = i, .size = 2000};
        (void)snprintf(files[i].name, sizeof files[i].name, "file-%u", i);
        rc = action_put(client, &files[i], error);
    }
    return rc;
}

static int get_all(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    (void)unused;
    for (uint32_t i = 0; !rc && i < FILES; i++) rc = action_get(client, &files[i], error);
    return rc;
}

/* With so few chunks, holders refuse many holds because of the pause between two.  A longer leave_ms makes up for that. */
static void begin(uint64_t seed, uint32_t committee)
{
    network_create(seed,
                   (struct network_plan){
                       .nodes = 4, .users = 1, .committee = committee, .parameters = "leave_ms=3600000"});
    network_start();
    USER_DOES(network.users[0], put_all, NULL);
    sim_set_idle(10 * SECOND);
}

static const struct dsdn_row_node *row_of(const struct daemon *node)
{
    const struct dsdn_state *s = daemon_state(network.nodes[3]);
    return dsdn_node_at(s, dsdn_node_find(s, node->key.public_key));
}

static void check_untouched(uint32_t first)
{
    for (uint32_t i = first; i < network.node_cnt; i++)
        SIM_CHECK(row_of(network.nodes[i])->status == DSDN_NODE_ACTIVE && row_of(network.nodes[i])->reason != DSDN_REASON_NOT_STORED,
                  "node %u was quarantined", i);
}

static void end(void)
{
    sim_set_idle(SECOND);
    USER_DOES(network.users[0], get_all, NULL);
    disks_end();
    network_end();
}

SCENARIO(isolation_finds_a_fetcher, 1)
{
    begin(seed, 0);
    struct disk disk = {.node = network.nodes[0], .dropped_percent = 100, .fetches = true};
    disk_add(&disk);
    SIM_AWAIT(dsdn_isolation_quarantined(row_of(disk.node)), 5 * HOUR);
    SIM_CHECK(disk.fetched > disk.held_back && disk.held_back >= DSDN_ISOLATION_EVIDENCE - 5, "it was caught by other means");
    SIM_CHECK(!row_of(disk.node)->fault1_ms, "it was slashed");

    daemon_stop(network.coordinator);
    daemon_start(network.coordinator);
    sim_run(10 * MINUTE);
    SIM_CHECK(dsdn_isolation_quarantined(row_of(disk.node)), "a restart of the coordinator ended the quarantine");
    SIM_AWAIT(row_of(network.nodes[1])->replica_cnt >= FILES, 2 * HOUR);
    check_untouched(1);
    end();
}

SCENARIO(isolation_releases_a_reformed_node, 1)
{
    begin(seed, 0);
    struct disk disk = {.node = network.nodes[0], .dropped_percent = 100, .fetches = true, .sulks_percent = 20};
    disk_add(&disk);
    SIM_AWAIT(dsdn_isolation_quarantined(row_of(disk.node)), 12 * HOUR);
    disk.dropped_percent = disk.sulks_percent = 0;
    sim_run(5 * MINUTE);
    SIM_CHECK(dsdn_isolation_quarantined(row_of(disk.node)), "a few probes ended the quarantine");
    SIM_AWAIT(row_of(disk.node)->status == DSDN_NODE_ACTIVE, HOUR);
    end();
}

SCENARIO(isolation_by_a_committee, 1)
{
    begin(seed, 3);
    struct disk disk = {.node = network.nodes[0], .dropped_percent = 100, .fetches = true};
    disk_add(&disk);
    SIM_AWAIT(disk.held_back >= 3, 3 * HOUR);
    check_untouched(1);
    end();
}

/* All holders are probed at the same tick and have the same two leaves, so their trials often overlap. */
SCENARIO(isolation_trials_overlap, 1)
{
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1});
    network_start();
    for (uint32_t i = 0; i < 2; i++) {
        struct test_file file = {.name = {(char)('a' + i)}, .seed = i, .size = 2000};
        USER_DOES(network.users[0], action_put, &file);
    }
    sim_set_idle(MINUTE);
    sim_run(12 * HOUR);
    SIM_CHECK(isolated_probes("passed") > 20 && !isolated_probes("failed"), "honest nodes failed isolation probes");
    network_end();
}

static uint32_t agreements;

static void count_agreement(const struct machine *to, struct outgoing *response)
{
    struct dsdn_reply reply;
    (void)to;
    if (response->status || dsdn_reply_decode(response->body.bytes, response->body.len, &reply, NULL)) return;
    agreements += reply.kind == DSDN_ASK_HOLD && reply.status == DSDN_STATUS_OK;
}

/* A piece has no second holder, so every hold is one of another piece. */
SCENARIO(isolation_of_pieces, 1)
{
    struct test_file file = {.name = "coded", .seed = seed, .size = 30000, .data = 2, .parity = 2};
    struct test_file other = {.name = "also coded", .seed = seed + 1, .size = 30000, .data = 2, .parity = 2};
    network_create(seed, (struct network_plan){.nodes = 4, .users = 1});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    USER_DOES(network.users[0], action_put, &other);
    agreements = 0;
    for (uint32_t i = 0; i < network.node_cnt; i++) network.nodes[i]->machine->on_response = count_agreement;
    sim_set_idle(10 * SECOND);
    SIM_AWAIT(agreements >= 10, 3 * HOUR);
    check_untouched(0);
    network_end();
}

/* A node of an earlier release answers HOLD with an error that has no MAC. */
static void refuse_holds(const struct machine *to, struct outgoing *response)
{
    static uint8_t frame[DSDN_FRAME_HEAD + DSDN_FRAME_BODY_MAX];
    struct dsdn_reply reply;
    (void)to;
    if (response->status || dsdn_reply_decode(response->body.bytes, response->body.len, &reply, NULL) || reply.kind != DSDN_ASK_HOLD) return;
    reply.status = DSDN_STATUS_BAD_FRAME;
    response->body = (struct dsdn_view){frame, dsdn_reply_encode(&reply, frame)};
}

static uint64_t attack_end_ms, attacks;

/* The other holders learn of each trial from its HOLD, and then make the victim fail. */
static void start_attack(const struct machine *to, struct outgoing *response)
{
    (void)to;
    if (!response->status && response->body.len > 1 && response->body.bytes[1] == (DSDN_ASK_HOLD | 0x80) && sim.now_ms > attack_end_ms)
        attack_end_ms = sim.now_ms + 2 * SECOND;
}

static void suffer_attack(const struct machine *to, struct outgoing *response)
{
    (void)to;
    if (response->status || response->body.len < 2 || response->body.bytes[1] != (DSDN_ASK_CHALLENGE | 0x80)) return;
    response->broken = sim.now_ms < attack_end_ms;
    attacks += response->broken;
}

SCENARIO(isolation_spares_the_honest, 1)
{
    begin(seed, 0);
    attack_end_ms = attacks = 0;
    network.nodes[0]->machine->on_response = suffer_attack;
    network.nodes[1]->machine->on_response = network.nodes[2]->machine->on_response = start_attack;
    network.nodes[3]->machine->on_response = refuse_holds;
    network.nodes[3]->machine->latency_ms = 600;
    SIM_AWAIT(attacks >= 5 * DSDN_ISOLATION_EVIDENCE, DAY);
    check_untouched(0);
    end();
}
