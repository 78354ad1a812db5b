/* s3_takeover.c: what an S3 gateway has confirmed outlasts the gateway and any one node.
 *
 * Clients write and delete without a pause, each its own keys.  At a random moment the gateway and a node
 * meet their fates together.  Afterwards each key must show its last confirmed change, or a later one whose
 * outcome the client never learned. */
#include "tests/simulator/scenario.h"

#include "tests/simulator/platform/s3.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CLIENTS = 4,
    KEYS_EACH = 6,
    KEYS = CLIENTS * KEYS_EACH,
    BUCKETS = 2,
    ROUNDS = 3,
    DOUBTS_MAX = 1024,
    SIZE_MAX_BYTES = 1500000,
    PATH_CAP = 64,
    QUICK_MS = 1000, /* less than any commit takes */
};

enum gateway_fate { GATEWAY_DESTROYED, GATEWAY_SURVIVES, GATEWAY_LOSES_POWER, GATEWAY_FATES };
enum node_fate { NODE_DESTROYED, NODE_WIPED, NODE_LOSES_POWER, NODE_FATES };

/* A content of size 0 stands for a deletion. */
struct content {
    uint64_t seed, size;
};

struct key {
    struct content confirmed;
    struct content doubts[DOUBTS_MAX]; /* sent since, and not confirmed */
    uint32_t doubt_cnt;
};

static struct story {
    struct machine *clients;
    struct s3_gateway *gateway; /* that the clients write to */
    struct key keys[KEYS];
    const struct process_status *writers[CLIENTS];
    bool is_replaced; /* a successor has answered a read */
    bool stops;
    uint32_t confirmed_cnt, quick_cnt, gateway_cnt;
} story;

static void name_key(const struct key *key, char path[PATH_CAP])
{
    const ptrdiff_t number = key - story.keys;
    (void)snprintf(path, PATH_CAP, "/bucket-%td/key-%td", number % BUCKETS, number);
}

static struct content draw_content(void)
{
    if (sim_chance(30)) return (struct content){};
    return (struct content){sim_random(UINT64_MAX), sim_between(16, sim_chance(3) ? SIZE_MAX_BYTES : 9000)};
}

static void change(struct key *key, uint8_t *bytes)
{
    const struct content content = draw_content();
    const bool comes_too_late = story.is_replaced;
    const uint64_t begun_ms = sim.now_ms;
    char path[PATH_CAP];
    name_key(key, path);
    test_file_read(&(struct test_file){.seed = content.seed, .size = content.size}, 0, bytes, content.size);
    const unsigned status = s3_request(story.gateway, content.size ? "PUT" : "DELETE", path,
                                       (struct dsdn_view){bytes, content.size}, NULL);
    if (sim.verbose)
        sim_note("%s with %llu bytes: %u after %llu ms", path, (unsigned long long)content.size, status,
                 (unsigned long long)(sim.now_ms - begun_ms));
    if (status / 100 == 2) {
        SIM_CHECK(!comes_too_late, "%s has confirmed a change of %s after the takeover",
                  story.gateway->machine->name, path);
        key->confirmed = content;
        key->doubt_cnt = 0;
        story.confirmed_cnt++;
        story.quick_cnt += sim.now_ms - begun_ms < QUICK_MS;
        return;
    }
    SIM_CHECK(key->doubt_cnt < DOUBTS_MAX, "the changes of %s keep failing, now with %u", path, status);
    if (!comes_too_late) key->doubts[key->doubt_cnt++] = content;
    sim_run(SECOND);
}

static int write_until_stopped(void *first_key, struct dsdn_error *)
{
    uint8_t *bytes = malloc(SIZE_MAX_BYTES);
    SIM_CHECK(bytes, "out of memory");
    while (!story.stops) {
        change((struct key *)first_key + sim_random(KEYS_EACH), bytes);
        sim_run(sim_random(sim_chance(20) ? 2 * SECOND : 20));
    }
    free(bytes);
    return DSDN_OK;
}

/* Returns the first status that is no failure of the gateway or the connection. */
static unsigned insist(const struct s3_gateway *g, const char *method, const char *path,
                       struct dsdn_buffer *response)
{
    for (const uint64_t begun_ms = sim.now_ms;; sim_run(SECOND / 4)) {
        const unsigned status = s3_request(g, method, path, (struct dsdn_view){}, response);
        const struct process_status *gateway = process_status(g->process);
        if (status && status / 100 != 5) return status;
        SIM_CHECK(gateway->running, "%s has stopped: %s", g->machine->name, gateway->error.message);
        SIM_CHECK(sim.now_ms - begun_ms < 15 * MINUTE, "%s %s keeps failing with %u: %.*s", method, path,
                  status, (int)response->len, response->bytes);
    }
}

static int create_buckets(void *, struct dsdn_error *)
{
    struct dsdn_buffer response = {};
    for (int i = 0; i < BUCKETS; i++) {
        char path[PATH_CAP];
        (void)snprintf(path, sizeof path, "/bucket-%d", i);
        const unsigned status = insist(story.gateway, "PUT", path, &response);
        SIM_CHECK(status == 200, "%s cannot be created: %u %.*s", path, status, (int)response.len,
                  response.bytes);
    }
    dsdn_buffer_free(&response);
    return DSDN_OK;
}

static bool is_content(const struct content *content, unsigned status, const struct dsdn_buffer *response)
{
    if (!content->size) return status == 404;
    const struct test_file file = {.seed = content->seed, .size = content->size};
    return status == 200 && response->len == content->size &&
           test_file_matches(&file, 0, response->bytes, response->len);
}

/* A takeover is complete when the successor answers a read. */
static int await_takeover(void *gateway, struct dsdn_error *)
{
    struct dsdn_buffer response = {};
    char path[PATH_CAP];
    for (int i = 0; i < BUCKETS; i++) {
        (void)snprintf(path, sizeof path, "/bucket-%d/probe", i);
        const unsigned status = insist(gateway, "GET", path, &response);
        SIM_CHECK(status == 404, "%s cannot be read: %u %.*s", path, status, (int)response.len,
                  response.bytes);
    }
    dsdn_buffer_free(&response);
    return DSDN_OK;
}

/* What a client has read must stay too. */
static int read_all(void *, struct dsdn_error *)
{
    struct dsdn_buffer response = {};
    char path[PATH_CAP];
    for (struct key *key = story.keys; key < story.keys + KEYS; key++) {
        name_key(key, path);
        const unsigned status = insist(story.gateway, "GET", path, &response);
        for (uint32_t i = 0; i < key->doubt_cnt; i++)
            if (is_content(&key->doubts[i], status, &response)) key->confirmed = key->doubts[i];
        key->doubt_cnt = 0;
        SIM_CHECK(is_content(&key->confirmed, status, &response),
                  "%s gives status %u and %zu bytes, after a confirmed %s of %llu bytes", path, status,
                  response.len, key->confirmed.size ? "write" : "deletion",
                  (unsigned long long)key->confirmed.size);
    }
    dsdn_buffer_free(&response);
    return DSDN_OK;
}

static struct daemon *any_node(void)
{
    return network.nodes[sim_random(network.node_cnt)];
}

static struct s3_gateway *start_gateway(bool takes_over)
{
    char name[16];
    (void)snprintf(name, sizeof name, "s3-%u", story.gateway_cnt++);
    struct s3_gateway *g = s3_gateway_new(network.users[0], name);
    g->options.take_over = takes_over;
    g->options.commit_every_s = sim_chance(50) ? 0 : sim_between(5, 20);
    g->machine->latency_ms = (uint32_t)sim_random(20);
    g->machine->sync_ms = (uint32_t)sim_random(30);
    s3_gateway_start(g);
    return g;
}

/* The gateway now and then loses its link to one node, so that the copies of its tails differ. */
static void load(void)
{
    story.stops = story.is_replaced = false;
    for (size_t i = 0; i < CLIENTS; i++)
        story.writers[i] =
            process_status(process_start(story.clients, write_until_stopped, &story.keys[i * KEYS_EACH]));
    const uint32_t quick_cnt = story.quick_cnt;
    if (sim_chance(75))
        SIM_AWAIT(story.quick_cnt > quick_cnt, 15 * MINUTE); /* the first writes wait for the log */
    for (uint64_t phases = sim_between(1, 3); phases; phases--) {
        const struct machine *node = any_node()->machine;
        machine_cut(story.gateway->machine, node, sim_chance(50));
        sim_run(sim_random(40 * SECOND));
        if (phases > 1) machine_cut(story.gateway->machine, node, false);
    }
}

static void stop_load(void)
{
    story.stops = true;
    for (size_t i = 0; i < CLIENTS; i++) SIM_AWAIT(!story.writers[i]->running, 20 * MINUTE);
}

static void strike_node(struct daemon *node, enum node_fate fate)
{
    if (fate == NODE_LOSES_POWER)
        machine_lose_power(node->machine);
    else
        node_empty_disk(node);
    if (fate != NODE_DESTROYED) daemon_start(node);
}

/* A gateway that survives goes on serving its clients, and may not see the log meanwhile. */
static void take_over(struct s3_gateway *old, bool survives)
{
    old->machine->celestia_cut = survives && sim_chance(70);
    struct s3_gateway *successor = start_gateway(true);
    SIM_CHECK(!process_run(story.clients, await_takeover, successor, NULL), "the successor does not serve");
    story.is_replaced = true;
    if (survives) sim_run(20 * SECOND);
    old->machine->celestia_cut = false;
    if (survives) sim_run(30 * SECOND);
    process_kill(old->process);
    stop_load();
    story.gateway = successor;
}

static void play_round(enum gateway_fate fate, enum node_fate node_fate)
{
    struct s3_gateway *old = story.gateway;
    struct daemon *node = any_node();
    load();
    sim_note("%s meets fate %d, and %s fate %d", old->machine->name, fate, node->machine->name, node_fate);
    if (fate == GATEWAY_DESTROYED) process_kill(old->process);
    if (fate == GATEWAY_LOSES_POWER) machine_lose_power(old->machine);
    strike_node(node, node_fate);
    if (fate == GATEWAY_LOSES_POWER) {
        for (uint32_t i = 0; i < network.node_cnt; i++)
            machine_cut(old->machine, network.nodes[i]->machine, false);
        s3_gateway_start(old);
        stop_load();
    } else {
        take_over(old, fate == GATEWAY_SURVIVES);
    }
    SIM_CHECK(!process_run(story.clients, read_all, NULL, NULL), "the keys cannot be read");
    if (!daemon_running(node)) daemon_start(node);
    sim_run(3 * MINUTE); /* the node gets its chunks back, since only one is lost at a time */
}

SCENARIO(s3_takeover, 3)
{
    network_create(seed, (struct network_plan){.nodes = 3 + (uint32_t)(seed % 3), .users = 1});
    network_start();
    story = (struct story){.clients = machine_new("clients")};
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        struct machine *m = network.nodes[i]->machine;
        m->sync_ms = (uint32_t)sim_random(40);
        m->latency_ms = (uint32_t)sim_random(30);
        m->track_names = true;
    }
    USER_DOES(network.users[0], action_fund_space, NULL);
    story.gateway = start_gateway(false);
    SIM_CHECK(!process_run(story.clients, create_buckets, NULL, NULL), "the buckets cannot be created");
    for (uint64_t round = 0; round < ROUNDS; round++)
        play_round((enum gateway_fate)((seed + round) % GATEWAY_FATES),
                   (enum node_fate)sim_random(NODE_FATES));
    sim_note("%u changes were confirmed, %u of them without the log", story.confirmed_cnt, story.quick_cnt);
    SIM_CHECK(story.quick_cnt > 0, "every confirmation has waited for the log");

    const struct process_status *last = process_status(story.gateway->process);
    process_terminate(story.gateway->process);
    SIM_AWAIT(!last->running, 90 * SECOND);
    SIM_CHECK(!last->rc && !last->leaked, "the gateway has stopped with %d and leaked %llu bytes", last->rc,
              (unsigned long long)last->leaked);
    story.gateway = start_gateway(true);
    SIM_CHECK(!process_run(story.clients, read_all, NULL, NULL), "the keys cannot be read");
    network_end();
}
