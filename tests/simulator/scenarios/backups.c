/* backups.c: a locked snapshot outlasts the loss of half of the operators, and the theft of the only
 * operator's key. */
#include "tests/simulator/scenario.h"

#include "products/storage/client/backup/costs.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/bucket_recover.h"
#include "products/storage/client/buckets/chunk_list.h"
#include "client/operator/operator.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "products/storage/buckets/stream.h"
#include "sinks/transfer/search.h"
#include "tests/simulator/platform/buckets.h"

#include <stdio.h>
#include <stdlib.h>

enum { LOCK_S = 60 * 86400, OPERATORS = 20, HOLDERS = 3 };
#define BUCKET "files"

static struct test_file file;

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static const struct dsdn_row_node *row_of(const struct daemon *node)
{
    return dsdn_node_at(state(), dsdn_node_find(state(), node->key.public_key));
}

/* ---- the owner ---- */

static char *no_variable(const char *name)
{
    (void)name;
    return NULL;
}

static int choose_code(struct dsdn *client, void *code, struct dsdn_error *error)
{
    struct client_space *s;
    int rc = client_space_open(client, &(struct client_space_options){.writes = false}, &s, error);
    if (rc) return rc;
    struct folder_bucket usual = {.which = 0}, old = usual, chosen = {.which = BUCKET_SET_COPIES};
    backup_choose_layout(s, true, false, &usual);
    backup_choose_layout(s, false, false, &old);
    backup_choose_layout(s, true, false, &chosen);
    SIM_CHECK(!old.settings.features.erasure.data && !chosen.settings.features.erasure.data,
              "a choice was overruled");
    *(struct bucket_erasure *)code = usual.settings.features.erasure;
    client_space_close(s);
    return rc;
}

static int lock(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    struct client_space *s;
    struct bucket *b = NULL;
    struct locked_snapshot locked;
    (void)unused;
    int rc = client_space_open(client, &(struct client_space_options){.writes = true}, &s, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, BUCKET, &b, error));
    if (!rc) rc = client_snapshot_lock(s, b, "night", LOCK_S, no_variable, &locked, error);
    bucket_release(b);
    client_space_close(s);
    return rc;
}

static void back_up(struct user *owner, uint64_t seed, uint64_t size)
{
    struct bucket_erasure code;
    for (uint32_t i = 0; i < sim.machine_cnt; i++) sim.machines[i]->track_writes = false;
    USER_DOES(owner, choose_code, &code);
    file = (struct test_file){.name = "disk",
                              .seed = seed,
                              .size = size,
                              .in_bucket = true,
                              .data = code.data,
                              .parity = code.parity};
    USER_DOES(owner, action_put, &file);
    USER_DOES(owner, lock, NULL);
}

static int list_chunks(struct client_space *s, struct chunk_list *list, struct dsdn_error *error)
{
    struct bucket *b = NULL;
    struct bucket_entry *entry = NULL;
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, error, space_find(s->space, BUCKET, &b, error));
    struct bucket_needs *needs = bucket_needs_new(b);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_get(b, bucket_key_of(file.name), &entry, error));
    if (!rc) rc = bucket_needs_add(needs, entry, error);
    if (!rc) rc = client_chunks_of_needs(s, bucket_id(b), needs, list, error);
    free(entry);
    bucket_needs_free(needs);
    bucket_release(b);
    return rc;
}

static int ask_durability(struct dsdn *client, void *durability, struct dsdn_error *error)
{
    struct client_space *s;
    struct chunk_list list = {.cnt = 0};
    struct dsdn_file_status status = {.struct_size = sizeof status};
    int rc = client_space_open(client, &(struct client_space_options){.writes = false}, &s, error);
    if (!rc) rc = list_chunks(s, &list, error);
    client_space_close(s);
    if (!rc)
        rc = client_chunks_status(client, &list, &(struct dsdn_status_options){.verify = false}, &status,
                                  durability, error);
    SIM_CHECK(rc || status.erasure_data == file.data, "the volume has %u data pieces", status.erasure_data);
    free(list.keys);
    return rc;
}

/* ---- a new machine with another key ---- */

#define RESCUE_AWAIT(rc, r, error, call)                                                                     \
    do (rc) = (call);                                                                                        \
    while ((rc) == DSDN_E_AGAIN && !((rc) = client_rescue_wait((r), (error))))

static int read_back(struct rescue *r, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    struct bucket_download *download = NULL;
    struct dsdn_view part = {NULL, 0};
    int rc;
    RESCUE_AWAIT(rc, r, error, bucket_get(r->recovery.state, bucket_key_of(file.name), &entry, error));
    if (!rc) rc = bucket_download_new(r->recovery.state, entry, 0, entry->size, &download, error);
    for (uint64_t at = 0; !rc && at < file.size; at += part.len) {
        RESCUE_AWAIT(rc, r, error, bucket_download_read(download, &part, error));
        SIM_CHECK(rc || (part.len && test_file_matches(&file, at, part.bytes, part.len)),
                  "other bytes came back");
    }
    if (download) bucket_download_free(download);
    free(entry);
    return rc;
}

static int recover(struct dsdn *client, void *owner, struct dsdn_error *error)
{
    struct rescue r = {.master = &((struct user *)owner)->key, .before_ms = UINT64_MAX};
    int rc = client_space_open(client, &(struct client_space_options){.nodes_only = true}, &r.space, error);
    if (!rc) rc = client_rescue_find(&r, BUCKET, error);
    if (!rc) rc = client_rescue_open(&r, &(struct recover_options){.snapshot = "night"}, error);
    if (!rc) rc = read_back(&r, error);
    client_rescue_close(&r);
    client_space_close(r.space);
    return rc;
}

/* ---- ten of twenty operators ---- */

static void add_operator(void)
{
    struct user *wallet = network.users[network.node_cnt];
    USER_DOES(wallet, action_register, node_new());
}

/* The worst case: each of the ten has a piece. */
SCENARIO(half_of_the_operators, 1)
{
    struct bucket_erasure code;
    struct durability durability;
    network_create(seed, (struct network_plan){.users = OPERATORS + 2, .parameters = "ring_wait_ms=0"});
    network_start();
    struct user *owner = network.users[OPERATORS], *rescuer = network.users[OPERATORS + 1];
    while (network.node_cnt < OPERATORS - 1) add_operator();
    SIM_AWAIT(network_is_placed(), HOUR);
    USER_DOES(owner, choose_code, &code);
    SIM_CHECK(!code.data, "19 operators got a code");
    add_operator();
    SIM_AWAIT(network_is_placed(), HOUR);
    back_up(owner, seed, VOLUME_MIN);
    SIM_CHECK(file.data == 6 && file.parity == 10, "the code is %u+%u", file.data, file.parity);
    USER_DOES(owner, ask_durability, &durability);
    SIM_CHECK(durability.may_vanish == 10, "%d operators may vanish", durability.may_vanish);

    for (uint32_t destroyed = 0; destroyed < OPERATORS / 2;) {
        struct daemon *node = network.nodes[sim_random(OPERATORS)];
        if (!daemon_running(node) || row_of(node)->used_bytes < file.size / file.data) continue;
        machine_lose_power(node->machine);
        destroyed++;
    }
    USER_DOES(owner, ask_durability, &durability);
    SIM_CHECK(durability.may_vanish == 0, "%d more operators may vanish", durability.may_vanish);
    USER_DOES(rescuer, recover, owner);
    network_end();
}

/* ---- the operator's key ---- */

static int readdress(struct dsdn *client, void *node, struct dsdn_error *error)
{
    struct daemon moved = *(struct daemon *)node;
    memcpy(strchr(moved.address, ':'), ":9", sizeof ":9");
    return action_update(client, &moved, error);
}

static int begin_retirement(struct dsdn *client, void *node, struct dsdn_error *error)
{
    struct retire_result result;
    return client_node_retire(
        client, &(struct retire_request){.prefix = ((struct daemon *)node)->id, .no_wait = true}, &result,
        error);
}

static int deregister_and_unstake(struct dsdn *client, void *node, struct dsdn_error *error)
{
    const uint8_t *id = ((struct daemon *)node)->key.public_key;
    int rc = agent_begin(client, AGENT_WRITES, error);
    if (rc) return rc;
    rc = agent_do(client, dsdn_EVENT_node_deregistered, &(struct dsdn_ev_node_deregistered){.node_id = id},
                  error);
    if (!rc) rc = client_stake(client, id, NODE_STAKE, true, error);
    return agent_end(client, rc);
}

/* The thief's nodes take over all replicas, and the first ones are left with full disks. */
static void steal_replicas(struct user *wallet, bool readdresses)
{
    for (int i = 0; i < HOLDERS; i++) (void)node_add();
    SIM_AWAIT(network_is_placed(), HOUR);
    for (int i = 0; i < HOLDERS; i++) {
        struct daemon *node = network.nodes[i];
        node->machine->quota_full = true;
        USER_DOES(wallet, begin_retirement, node);
        SIM_AWAIT(!row_of(node)->replica_cnt, 6 * HOUR);
        if (readdresses) USER_DOES(wallet, readdress, node);
        USER_DOES(wallet, deregister_and_unstake, node);
    }
    sim_run(70 * MINUTE);
    for (int i = 0; i < HOLDERS; i++) node_empty_disk(network.nodes[HOLDERS + i]);
}

static void begin_theft(uint64_t seed, bool readdresses)
{
    network_create(
        seed,
        (struct network_plan){
            .nodes = HOLDERS,
            .users = 1,
            .parameters =
                "fork_window=20 ring_wait_ms=0 attest_every=400 answer_ms=600000 proof_rest_ms=60000 " EARLY_REPAIR});
    network_start();
    back_up(network.operator, seed, 600000);
    steal_replicas(network.operator, readdresses);
}

static int recover_from_first_nodes(void)
{
    for (int i = 0; i < HOLDERS; i++) {
        char name[100];
        (void)snprintf(name, sizeof name, "%s@%s", network.nodes[i]->id, network.nodes[i]->address);
        SIM_CHECK(search_name_node(name), "%s was refused", name);
    }
    int rc = user_run(network.users[0], recover, network.operator, NULL);
    search_forget_names();
    return rc;
}

SCENARIO(stolen_operator_key, 1)
{
    begin_theft(seed, true);
    daemon_kill(network.nodes[0]);
    daemon_start(network.nodes[0]);
    sim_set_idle(HOUR);
    sim_run(40 * DAY);
    sim_set_idle(SECOND);
    sim_run(2 * HOUR);
    SIM_CHECK(user_run(network.users[0], recover, network.operator, NULL), "the log still leads to the data");
    for (int i = HOLDERS; i--;) {
        struct daemon *node = network.nodes[i];
        SIM_CHECK(!recover_from_first_nodes(), "the snapshot is lost, although %d nodes should have it",
                  i + 1);
        SIM_CHECK(http_post(node->machine, node, "/scrub/release-locked", bucket_key_of("")).status == 200,
                  "the release was refused");
        sim_run(5 * MINUTE);
    }
    SIM_CHECK(recover_from_first_nodes(), "a full disk has kept released files");
    network_end();
}

static bool locked_chunks_are_on(const struct daemon *node)
{
    uint32_t holder = dsdn_node_find(state(), node->key.public_key);
    for (uint32_t row = 0; row < state()->tables[dsdn_TABLE_chunk].row_end; row++) {
        if (!dsdn_former_content(state(), row) ||
            !dsdn_object_at(state(), dsdn_chunk_at(state(), row)->object)->locked_ms)
            continue;
        uint32_t replica = dsdn_query_replica(state(), row, holder);
        if (replica == DSDN_NO_ROW || dsdn_replica_at(state(), replica)->state != DSDN_REPLICA_LIVE)
            return false;
    }
    return true;
}

SCENARIO(closed_nodes_are_asked, 1)
{
    begin_theft(seed, false);
    USER_DOES(network.users[0], recover,
              network.operator); /* the log still has the thief's replicas as live */
    const struct daemon *heir = node_add();
    (void)node_add(); /* the coordinator trusts its probes only if it reaches two nodes */
    for (int i = HOLDERS; i < 2 * HOLDERS; i++)
        SIM_AWAIT(row_of(network.nodes[i])->status != DSDN_NODE_ACTIVE, 2 * HOUR);
    /* A lost chunk is assigned during ten minutes of a day, and only after a fresh probe. */
    while (!locked_chunks_are_on(heir)) {
        SIM_CHECK(sim.now_ms < 30 * HOUR, "the snapshot was not repaired");
        sim_set_idle(MINUTE);
        sim_run(7 * MINUTE);
        sim_set_idle(SECOND);
        sim_run(2 * MINUTE);
    }
    network_end();
}
