/* moves.c: replicas move between nodes under protocol 3.0.0, and no chunk is ever short of a copy meanwhile. */
#include "tests/simulator/scenario.h"

#include "log/hash.h"
#include "net/server/server.h"
#include "roles/chain/queries.h"
#include "roles/duties/retire.h"
#include "roles/reducers.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"

#include <stdio.h>
#include <unistd.h>

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static uint32_t node_row(const struct daemon *d)
{
    return dsdn_node_find(state(), d->key.public_key);
}

static const struct dsdn_row_node *node_of(const struct daemon *d)
{
    return dsdn_node_at(state(), node_row(d));
}

static uint32_t first_chunk(const struct test_file *f)
{
    return dsdn_query_chunk(state(), dsdn_query_object(state(), network.users[0]->key.public_key, f->object), 0);
}

static struct daemon *holder_of(const struct test_file *f)
{
    for (uint32_t i = 0; i < network.node_cnt; i++)
        if (dsdn_query_replica(state(), first_chunk(f), node_row(network.nodes[i])) != DSDN_NO_ROW) return network.nodes[i];
    return NULL;
}

static bool has_file(const struct daemon *d, const struct test_file *f)
{
    char path[200], hex[65];
    dsdn_hex_encode(dsdn_chunk_content(dsdn_chunk_at(state(), first_chunk(f))), 32, hex);
    (void)snprintf(path, sizeof path, "%s/chunks/objects/%.2s/%s", d->data, hex, hex);
    return !access(path, F_OK);
}

/* Checks that every chunk has exactly rf live replicas, and returns true if none of them is leaving. */
static bool all_staying(void)
{
    const struct dsdn_table *t = &state()->tables[dsdn_TABLE_chunk];
    bool staying = true;
    for (uint32_t row = 0; row < t->row_end; row++) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(state(), row);
        SIM_CHECK(k->live_cnt == dsdn_object_at(state(), k->object)->rf, "a chunk has %u live replicas", k->live_cnt);
        staying &= dsdn_copies_staying(state(), row) == k->live_cnt;
    }
    return staying;
}

static int action_deregister(struct dsdn *client, void *node, struct dsdn_error *error)
{
    char json[200];
    int len = snprintf(json, sizeof json, "[{\"type\": \"NodeDeregistered\", \"payload\": {\"node_id\": \"%s\"}}]",
                       ((struct daemon *)node)->id);
    return dsdn_submit_events(client, json, (size_t)len, NULL, error);
}

struct query {
    struct dsdn_status_options options;
    struct dsdn_file_status status;
};

static int action_status(struct dsdn *client, void *query, struct dsdn_error *error)
{
    struct query *q = query;
    return dsdn_get_status(client, &q->options, &q->status, error);
}

static uint32_t operators_of(const struct test_file *f)
{
    struct query q = {{.struct_size = sizeof q.options, .file = f->name}, {.struct_size = sizeof q.status}};
    USER_DOES(network.users[0], action_status, &q);
    return q.status.operators;
}

static uint32_t chunk_cnt(void)
{
    return state()->tables[dsdn_TABLE_chunk].live_cnt;
}

SCENARIO(moves_leaving, 2)
{
    struct test_file single = {.name = "single", .seed = seed, .size = 5000, .copies = 1};
    struct test_file pair = {.name = "pair", .seed = seed + 1, .size = 300000, .copies = 2};
    network_create(seed, (struct network_plan){.nodes = 4, .users = 1});
    network_start();
    USER_DOES(network.users[0], action_put, &single);
    USER_DOES(network.users[0], action_put, &pair);

    struct daemon *d = holder_of(&single);
    USER_DOES(network.operator, action_retire, d);
    SIM_AWAIT(node_of(d)->status == DSDN_NODE_CLOSED, MINUTE); /* the operator may read the log before the coordinator */
    SIM_CHECK(all_staying() && !node_of(d)->replica_cnt, "the node still has replicas");
    machine_lose_power(d->machine);
    USER_DOES(network.users[0], action_get, &single);

    d = holder_of(&single); /* it leaves without retiring, and keeps running */
    USER_DOES(network.operator, action_deregister, d);
    SIM_AWAIT(all_staying() && !node_of(d)->replica_cnt, 10 * MINUTE);
    machine_lose_power(d->machine);
    USER_DOES(network.users[0], action_get, &single);
    USER_DOES(network.users[0], action_get, &pair);
    network_end();
}

/* The holder of an only copy leaves and is switched off at once.  It is challenged, and comes back before its stake is slashed. */
SCENARIO(moves_last_copy, 1)
{
    struct test_file single = {.name = "single", .seed = seed, .size = 5000, .copies = 1};
    network_create(
        seed, (struct network_plan){.nodes = 3,
                                    .users = 1,
                                    .parameters = "answer_ms=120000 proof_rest_ms=60000 abandon_ms=1200000"});
    network_start();
    USER_DOES(network.users[0], action_put, &single);
    struct daemon *d = holder_of(&single);
    daemon_stop(d);
    USER_DOES(network.operator, action_deregister, d);
    SIM_AWAIT(!dsdn_chunk_at(state(), first_chunk(&single))->live_cnt, HOUR);
    daemon_start(d);
    SIM_AWAIT(!node_of(d)->replica_cnt, HOUR);
    sim_set_idle(MINUTE);
    sim_run(25 * MINUTE);
    sim_set_idle(SECOND);
    SIM_CHECK(all_staying(), "a replica is still leaving");
    SIM_CHECK(dsdn_stake_of(state(), d->key.public_key, network.operator->key.public_key, DSDN_NODE_ROLE_STORAGE) == NODE_STAKE,
              "the node was slashed");
    USER_DOES(network.users[0], action_get, &single);
    network_end();
}

static uint32_t lost_chunks(void)
{
    const struct dsdn_table *t = &state()->tables[dsdn_TABLE_chunk];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end; row++) cnt += dsdn_table_live(t, row) && !dsdn_chunk_at(state(), row)->live_cnt;
    return cnt;
}

static uint32_t live_on(const struct daemon *d)
{
    const struct dsdn_table *t = &state()->tables[dsdn_TABLE_replica];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end; row++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(state(), row);
        cnt += dsdn_table_live(t, row) && r->state == DSDN_REPLICA_LIVE && dsdn_equal32(r->node, d->key.public_key);
    }
    return cnt;
}

/* Every chunk has rf live replicas, and none of them is on this node. */
static bool rebuilt_without(const struct daemon *d)
{
    const struct dsdn_table *t = &state()->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_chunk_short(state(), row)) return false;
    return !live_on(d);
}

/* The coordinator quarantines both honest holders for three times retire_ms, and the file is rebuilt on two other nodes.  Then
 * the honest nodes' disks fill, which empties their trash, and the other two destroy the file. */
SCENARIO(moves_displaced, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 30000, .copies = 2};
    network_create(seed, (struct network_plan){.nodes = 2, .users = 1, .parameters = EARLY_REPAIR " retire_ms=43200000"});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    struct daemon *honest[2] = {network.nodes[0], network.nodes[1]}, *accomplices[2] = {node_add(), node_add()};
    for (int i = 0; i < 2; i++) {
        machine_cut(network.coordinator->machine, honest[i]->machine, true);
        SIM_AWAIT(rebuilt_without(honest[i]), 3 * HOUR);
    }
    SIM_CHECK(operators_of(&file) == 1, "the status fails for a file that has all its copies");
    sim_set_idle(10 * MINUTE);
    sim_run(36 * HOUR);
    sim_set_idle(SECOND);
    for (int i = 0; i < 2; i++) honest[i]->machine->disk_full = true;
    sim_run(3 * MINUTE);
    for (int i = 0; i < 2; i++) {
        honest[i]->machine->disk_full = false;
        machine_lose_power(accomplices[i]->machine);
        if (!daemon_running(honest[i])) daemon_start(honest[i]);
    }
    USER_DOES(network.users[0], action_get, &file);

    for (int i = 0; i < 2; i++) machine_cut(network.coordinator->machine, honest[i]->machine, false);
    SIM_AWAIT(rebuilt_without(accomplices[0]) && rebuilt_without(accomplices[1]) && all_staying(), 2 * HOUR);
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}

static int action_remove_replicas(struct dsdn *client, void *node, struct dsdn_error *error)
{
    const struct daemon *d = node;
    int rc = DSDN_OK;
    for (uint32_t row = 0; !rc && row < state()->tables[dsdn_TABLE_chunk].row_end; row++) {
        char json[300], chunk[65];
        if (dsdn_query_replica(state(), row, node_row(d)) == DSDN_NO_ROW) continue;
        dsdn_hex_encode(dsdn_chunk_at(state(), row)->chunk, 32, chunk);
        int len = snprintf(json, sizeof json, "[{\"type\": \"ReplicaRemoved\", \"payload\": {\"chunk\": \"%s\", \"node\": \"%s\", \"reason\": 2}}]",
                           chunk, d->id);
        rc = dsdn_submit_events(client, json, (size_t)len, NULL, error);
    }
    return rc;
}

/* A node is quarantined, and the owner removes its replicas once they are rebuilt. */
static void make_former_holder(struct daemon *d)
{
    machine_cut(network.coordinator->machine, d->machine, true);
    SIM_AWAIT(rebuilt_without(d), 3 * HOUR);
    USER_DOES(network.users[0], action_remove_replicas, d);
}

/* The new holders of a file lose it after the time of the trash is over.  The owner, a gateway and repair all get it from the
 * former holders. */
SCENARIO(moves_former_holders, 1)
{
    struct test_file kept = {.name = "kept", .seed = seed, .size = 300000, .copies = 2, .is_public = true};
    struct test_file deleted = {.name = "deleted", .seed = seed + 1, .size = 100000, .copies = 2};
    network_create(seed, (struct network_plan){.nodes = 2, .users = 1, .gateway = true, .parameters = EARLY_REPAIR});
    network_start();
    USER_DOES(network.users[0], action_put, &kept);
    USER_DOES(network.users[0], action_put, &deleted);
    struct daemon *honest[2] = {network.nodes[0], network.nodes[1]}, *accomplices[2] = {node_add(), node_add()};
    struct daemon *newcomers[2] = {node_new(), node_new()}; /* they follow the log, and register at the end */
    for (int i = 0; i < 2; i++) make_former_holder(honest[i]);
    for (int i = 0; i < 2; i++) { /* the owner follows the log before Celestia prunes it */
        sim_set_idle(HOUR);
        sim_run(4 * DAY);
        sim_set_idle(SECOND);
        USER_DOES(network.users[0], action_get, &deleted);
    }
    USER_DOES(network.users[0], action_delete, &deleted);
    for (int i = 0; i < 2; i++) {
        SIM_AWAIT(machine_disk_bytes(honest[i]->machine, "chunks/trash") < kept.size + deleted.size, 3 * HOUR);
        SIM_CHECK(machine_disk_bytes(honest[i]->machine, "chunks/trash") >= kept.size, "the former holder dropped the file");
        SIM_CHECK(!node_of(honest[i])->replica_cnt && !has_file(honest[i], &kept), "it is still a holder");
    }

    for (int i = 0; i < 2; i++) machine_lose_power(accomplices[i]->machine);
    USER_DOES(network.users[0], action_get, &kept);

    for (int i = 0; i < 4; i++) machine_cut(newcomers[i / 2]->machine, honest[i % 2]->machine, true); /* no repair yet */
    for (int i = 0; i < 2; i++) USER_DOES(network.users[0], action_register, newcomers[i]);
    SIM_AWAIT(lost_chunks() == chunk_cnt(), 6 * HOUR);
    char target[100] = "/object/";
    dsdn_hex_encode(kept.object, 32, target + strlen(target));
    struct response r = http_get(network.users[0]->machine, network.gateway, target);
    SIM_CHECK(r.status == 200 && r.len == kept.size && test_file_matches(&kept, 0, (const uint8_t *)r.body, r.len),
              "the gateway answers %ld", r.status);

    sim_set_idle(MINUTE);
    sim_run(10 * MINUTE);
    for (int i = 0; i < 4; i++) machine_cut(newcomers[i / 2]->machine, honest[i % 2]->machine, false);
    for (uint64_t begun_ms = sim.now_ms; lost_chunks();) { /* an assignment needs a fresh probe, and so prompt ticks */
        SIM_CHECK(sim.now_ms - begun_ms < 26 * HOUR, "the file was not repaired");
        sim_set_idle(MINUTE);
        sim_run(7 * MINUTE);
        sim_set_idle(SECOND);
        sim_run(2 * MINUTE);
    }
    USER_DOES(network.users[0], action_get, &kept);
    network_end();
}

/* Somebody uploads the same bytes to a former holder and deletes them. */
SCENARIO(moves_same_content, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 5000, .copies = 1, .is_public = true}, same = file;
    network_create(seed, (struct network_plan){.nodes = 1, .users = 2, .parameters = EARLY_REPAIR});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    struct daemon *former = network.nodes[0];
    for (int i = 0; i < 2; i++) node_add();
    make_former_holder(former);
    sim_set_idle(10 * MINUTE);
    SIM_AWAIT(!has_file(former, &file), 2 * DAY);
    sim_set_idle(SECOND);
    machine_cut(network.coordinator->machine, former->machine, false);
    SIM_AWAIT(node_of(former)->on_ring, HOUR);

    same.copies = 3;
    USER_DOES(network.users[1], action_put, &same);
    uint32_t other = dsdn_query_chunk(state(), dsdn_query_object(state(), network.users[1]->key.public_key, same.object), 0);
    SIM_CHECK(dsdn_equal32(dsdn_chunk_at(state(), other)->content, dsdn_chunk_at(state(), first_chunk(&file))->content),
              "the two files differ");
    USER_DOES(network.users[1], action_delete, &same);
    SIM_AWAIT(chunk_cnt() == 1, HOUR);
    sim_set_idle(10 * MINUTE);
    SIM_AWAIT(!has_file(former, &file), DAY); /* until the deletion is final */
    sim_set_idle(SECOND);
    SIM_CHECK(!node_of(former)->replica_cnt, "it is a holder again");
    SIM_CHECK(machine_disk_bytes(former->machine, "chunks/trash") >= file.size, "the file was erased");
    network_end();
}

enum { CENSOR_PORT = 8000, CENSORED_FILES = 20 };

static void accept_and_drop(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 202, "text/plain", "", 0);
}

static int censor_run(void *argument, struct dsdn_error *error)
{
    static const struct dsdn_route routes[] = {{.method = "POST", .path = "/bundles", .answer = accept_and_drop}, {.method = NULL}};
    uv_loop_t loop;
    struct dsdn_server *server;
    (void)argument;
    SIM_CHECK(!uv_loop_init(&loop), "no loop");
    int rc = dsdn_server_new(&(struct dsdn_server_options){.loop = &loop, .host = "0.0.0.0", .port = CENSOR_PORT, .routes = routes},
                             &server, error);
    if (rc) return rc;
    for (;;) { /* until the scenario kills the process */
        uv_run(&loop, UV_RUN_NOWAIT);
        sim_run(SECOND);
    }
}

/* Files with one copy cost no stake, so the deadlines themselves are checked.  Returns true. */
static bool no_deadline_missed(const struct daemon *d)
{
    for (uint32_t row = 0; row < state()->tables[dsdn_TABLE_chunk].row_end; row++) {
        uint32_t replica = dsdn_chunk_at(state(), row)->live_cnt ? DSDN_NO_ROW : dsdn_query_replica(state(), row, node_row(d));
        SIM_CHECK(replica == DSDN_NO_ROW || dsdn_replica_at(state(), replica)->deadline_ms, "a last replica was not proved in time");
    }
    return true;
}

/* The sequencer quarantines the only holder of some files, and accepts its transactions without ever including one, also from
 * validators.  The node's key has no tokens.  It must prove every replica in time by free forced inclusion. */
static void censor_only_holder(uint64_t seed, void (*meanwhile)(const struct daemon *node))
{
    for (uint32_t i = 0; i < CENSORED_FILES; i++) {
        struct test_file file = {.seed = seed + i, .size = 2000, .copies = 1};
        (void)snprintf(file.name, sizeof file.name, "file-%u", i);
        USER_DOES(network.users[0], action_put, &file);
    }
    struct daemon *d = network.nodes[0], *censor = daemon_new(DAEMON_GATEWAY, "censor");
    char url[40];
    (void)snprintf(url, sizeof url, "%.*s:%d", (int)(strrchr(censor->url, ':') - censor->url), censor->url, CENSOR_PORT);
    struct process *dropping = process_start(censor->machine, censor_run, NULL);
    machine_cut(network.coordinator->machine, d->machine, true);
    for (uint32_t i = 0; i <= network.plan.validators; i++) {
        struct daemon *censored = i ? network.validators[i - 1] : d;
        daemon_stop(censored);
        censored->options.host.coordinator = url;
        censored->options.host.fallback = network.plan.validators ? network.fallback : NULL;
        daemon_start(censored);
    }
    for (int i = 0; i < 2; i++) node_add();
    meanwhile(d);

    SIM_AWAIT(node_of(d)->prove_until, 3 * HOUR);
    sim_set_idle(MINUTE);
    SIM_AWAIT(no_deadline_missed(d) && rebuilt_without(d), DAY);
    sim_set_idle(SECOND);
    SIM_CHECK(!daemon_host(d)->post.away_ms && daemon_host(d)->post.direct, "the node was not censored");
    SIM_CHECK(!lost_chunks() && all_staying(), "a chunk is lost");
    SIM_CHECK(dsdn_stake_of(state(), d->key.public_key, network.operator->key.public_key, DSDN_NODE_ROLE_STORAGE) == NODE_STAKE,
              "the node lost stake");
    process_kill(dropping);
    network_end();
}

/* Its first heartbeat is posted before it expires in the log's time, which the sequencer could hold back. */
static void await_first_post(const struct daemon *node)
{
    SIM_AWAIT(daemon_host(node) && daemon_host(node)->post.direct, 8 * MINUTE);
}

SCENARIO(moves_censored, 1)
{
    network_create(seed, (struct network_plan){.nodes = 1, .users = 1, .parameters = EARLY_REPAIR " abandon_ms=3600000"});
    network_start();
    censor_only_holder(seed, await_first_post);
}

static uint32_t withheld, relayed, own_posts;

static bool has_node_blob(const struct dsdn_view *blobs, uint32_t cnt)
{
    struct dsdn_bundle b;
    for (uint32_t i = 0; i < cnt; i++)
        if (!dsdn_direct_decode(blobs[i].bytes, blobs[i].len, network.genesis, &b, NULL) &&
            dsdn_equal32(b.author, network.nodes[0]->key.public_key))
            return true;
    return false;
}

/* The node's account is empty.  The first validator accepts requests to relay, and none of its posts ever arrives. */
static void post_without_funds(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    bool nodes = has_node_blob(blobs, cnt);
    fate->refused = from == network.nodes[0]->machine;
    fate->lost = from == network.validators[0]->machine;
    withheld += nodes && fate->lost;
    relayed += nodes && !fate->lost && !fate->refused;
}

static bool cannot_submit(const struct daemon *node)
{
    const char *code = daemon_host(node)->health.code;
    return code && strcmp(code, "CANNOT_SUBMIT") == 0;
}

/* The honest validator is away at first. */
static void await_relay(const struct daemon *node)
{
    daemon_stop(network.validators[1]);
    SIM_AWAIT(withheld, HOUR);
    SIM_AWAIT(cannot_submit(node), 10 * MINUTE);
    daemon_start(network.validators[1]);
    SIM_AWAIT(relayed && !cannot_submit(node), 10 * MINUTE);
}

SCENARIO(moves_relayed, 1)
{
    network_create(seed, (struct network_plan){
                             .nodes = 1, .users = 1, .validators = 2, .parameters = EARLY_REPAIR " abandon_ms=3600000"});
    network_start();
    withheld = relayed = 0;
    celestia.on_post = post_without_funds;
    censor_only_holder(seed, await_relay);
}

static void await_spent_budget(const struct daemon *node)
{
    const struct daemon *validator = network.validators[0];
    SIM_AWAIT(relayed, HOUR);
    const struct post *post = &daemon_host(node)->post;
    uint8_t hash[32];
    dsdn_sha256(post->bundle, post->len, hash);
    SIM_CHECK(acceptances_find(&daemon_host(validator)->post.coordinators.accepted, hash), "the validator did not ask the sequencer first");
    SIM_CHECK(own_posts == 1 && daemon_host(node)->post.direct == 1, "the node paid for %u posts", own_posts);
    sim_run(30 * SECOND);
    const char *metrics = http_get(network.users[0]->machine, validator, "/metrics").body;
    SIM_CHECK(strstr(metrics, "\ndsdn_relay_taken_total 1\n") && strstr(metrics, "\ndsdn_relay_posted_total 1\n") &&
                  strstr(metrics, "\ndsdn_relay_budget_used 1\n") && strstr(metrics, "\ndsdn_relay_refused_total 0\n"),
              "wrong metrics: %s", strstr(metrics, "dsdn_relay_"));
}

static void count_posts(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    (void)fate;
    own_posts += from == network.nodes[0]->machine;
    relayed += from == network.validators[0]->machine && has_node_blob(blobs, cnt);
}

/* The node has funds, and may spend one unit a day. */
SCENARIO(moves_over_budget, 1)
{
    network_create(seed, (struct network_plan){
                             .nodes = 1, .users = 1, .validators = 1, .parameters = EARLY_REPAIR " abandon_ms=3600000"});
    network_start();
    network.nodes[0]->options.node.post_budget = 1;
    own_posts = relayed = 0;
    celestia.on_post = count_posts;
    censor_only_holder(seed, await_spent_budget);
}

SCENARIO(moves_second_operator, 1)
{
    struct test_file pair = {.name = "pair", .seed = seed, .size = 5000, .copies = 2};
    network_create(seed, (struct network_plan){.nodes = 2, .users = 2});
    network_start();
    USER_DOES(network.users[0], action_put, &pair);
    SIM_CHECK(operators_of(&pair) == 1, "the status counts another operator");
    struct daemon *d = node_new();
    USER_DOES(network.users[1], action_register, d);
    SIM_AWAIT(all_staying() && node_of(d)->replica_cnt == chunk_cnt(), 10 * MINUTE);
    SIM_CHECK(operators_of(&pair) == 2, "the status does not count both operators");
    SIM_AWAIT(has_file(network.nodes[0], &pair) != has_file(network.nodes[1], &pair), 6 * HOUR);
    USER_DOES(network.users[0], action_get, &pair);
    network_end();
}

/* With twelve chunks on two nodes and three newcomers, some chunk prefers a newcomer.  No chunk's first copy moves. */
SCENARIO(moves_rebalancing, 1)
{
    struct test_file files[12];
    network_create(seed, (struct network_plan){.nodes = 2, .users = 1});
    network_start();
    for (uint32_t i = 0; i < 12; i++) {
        files[i] = (struct test_file){.seed = seed + i, .size = 1000, .copies = i < 9 ? 2 : 1};
        (void)snprintf(files[i].name, sizeof files[i].name, "file-%u", i);
        USER_DOES(network.users[0], action_put, &files[i]);
    }
    uint32_t before = live_on(network.nodes[0]) + live_on(network.nodes[1]);
    for (int i = 0; i < 3; i++) node_add();
    SIM_AWAIT(all_staying() && live_on(network.nodes[0]) + live_on(network.nodes[1]) < before, 20 * MINUTE);
    sim_run(10 * MINUTE);
    for (uint32_t i = 0; i < 12; i++) {
        const struct daemon *d = holder_of(&files[i]);
        SIM_CHECK(d == network.nodes[0] || d == network.nodes[1], "all copies of %s have moved", files[i].name);
        USER_DOES(network.users[0], action_get, &files[i]);
    }
    network_end();
}
